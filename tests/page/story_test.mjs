// What the page says about entries, clients and missing leaders, and what it keeps of its past.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { gunzipSync } from 'node:zlib';

import { wayOf } from '../../raft/service/page/client.js';
import { Logs, cellOf, isTorn } from '../../raft/service/page/logs.js';
import { Past } from '../../raft/service/page/past.js';
import { phasesOf, whyNoLeader } from '../../raft/service/page/reasons.js';
import { Recording, parseRecords } from '../../raft/service/page/recording.js';
import { briefly } from '../../raft/service/page/words.js';

const server = (id, fields) => ({ is: 'server', t: 0, id, term: 1, ...fields });
const down = (id) => server(id, { state: 'down' });
const cut = (from, to) => ({ is: 'link', t: 0, from, to, state: 'cut' });
const atEnd = (records) => new Recording(records).after(records.length);
const three = (...records) => atEnd([server(1), server(2), server(3), ...records]);

test('a cell knows its term, its command and how far it has come', () => {
  const one = { log: [[2, 1], [4, 3]], last: 5, durable: 4, commit: 3, applied: 2, commands: ['e', 'd', 'c'] };
  const cells = (of) => [1, 2, 3, 4, 5, 6].map((index) => cellOf(of, index)).map((cell) => cell && `${cell.term ?? ''}${cell.text} ${cell.stage}`).join();
  assert.equal(cells(one), '(snapshot) in a snapshot,1 applied,1c committed,3d on disk,3e in memory,');
  assert.equal(cells({ ...one, state: 'down' }), '(snapshot) in a snapshot,1 on disk,1c on disk,3d on disk,,');
  assert.equal(briefly('submit {"id":"a,b","tries":3}'), 'submit a,b 3');
  assert.equal(briefly('x={"a":1}'), 'x={"a":1}');
});

test('pictures of different moments are recognized', () => {
  const has = (id, last, fields) => server(id, { last, commit: 4, log: [[1, 2]], term: 2, voters: [1, 2, 3], ...fields });
  const pictured = (...records) => atEnd([{ is: 'start', t: 0, sampled: true }, has(1, 5, { role: 'leader' }), has(2, 4), has(3, 4), ...records]);
  const torn = (...records) => isTorn(pictured(...records));
  assert.equal(torn(), false);
  assert.equal(torn(has(1, 5, { commit: 5 })), true);
  assert.equal(torn(has(1, 5, { commit: 5 }), has(2, 5)), false);
  assert.equal(torn(has(1, 5, { commit: 5 }), has(2, 5, { durable: 4 })), true);
  assert.equal(torn(has(2, 6)), true);
  assert.equal(torn(has(2, 6, { log: [[1, 1]] })), false);
  const waits = Logs.prototype.draw.call({ width: 500, drawn: 0 }, pictured(has(2, 6)), 60_000);
  assert.equal(waits, true, 'also after a quiet minute');
});

test('without a leader, the page says what helps', () => {
  const why = (...records) => whyNoLeader(three(...records))?.text;
  const leads = server(1, { role: 'leader' });
  assert.equal(why(down(3), cut(1, 2)), 'A leader needs two connected servers: heal the link or start server 3.');
  assert.match(why(down(3), server(2, { state: 'paused' }), leads), /^A commit .*: resume server 2 or start server 3\.$/);
  assert.match(why(down(1), down(2), down(3), cut(1, 2)), /: start server 1, start server 2 and heal the link\.$/);
  assert.match(why(down(1), server(2, { stalls: ['disk'] })), /unstall server 2/);
  assert.match(why(leads, cut(1, 2), cut(3, 1)), /^Server 1 reaches no majority/);
  assert.match(why(down(3)), /election timeout runs out/);
  assert.match(why(server(2, { role: 'candidate' })), /2 of 3 votes/);
  const slow = [[1, 2], [2, 1]].map(([from, to]) => ({ is: 'link', from, to, state: 'slow', delay: 100 }));
  assert.match(why(...slow, down(3)), /slow links/);
  assert.doesNotMatch(why(...slow), /slow links/);
  assert.match(why({ ...leads, stalls: ['apply'] }), /apply\(\) hangs/);
  assert.equal(why(leads, down(3)), undefined);
  assert.equal(why(leads, server(1, { voters: [1] }), down(2), down(3)), undefined);
});

test('a failover has four steps, in whichever order its records come', () => {
  const gap = { is: 'gap', t: 170, elapsed: 160, noticed: 150, asked: 150, stood: 151, won: 154, term: 2 };
  const commit = { is: 'first_commit', t: 169, term: 2 };
  const times = (...records) => phasesOf(three(...records)).map(([, ms]) => ms);
  assert.deepEqual(times(gap, commit), [150, 1, 3, 5]);
  assert.deepEqual(times({ ...gap, noticed: 10 }, commit), [10, 140, 1, 3, 5]);
  assert.deepEqual(times(commit, gap), [150, 1, 3, 5]);
  assert.deepEqual(times({ ...commit, term: 1 }, gap), [150, 1, 3, undefined]);
});

test('a follower forwards writes', () => {
  const cluster = three(server(2, { leader: 1 }), { is: 'client', server: 2, writes: true });
  assert.equal(wayOf(cluster, cluster.request), 'Server 2, which forwards it to server 1');
});

test('a step shows what its sentence says', () => {
  const recording = new Recording([server(1), { is: 'note', t: 1 }, { ...down(1), t: 1 }, server(1, { t: 2 })]);
  assert.equal(recording.stepAfter(0), 3);
  assert.equal(new Recording([{ is: 'start', sampled: true }, server(1), server(1, { last: 1 })]).stepAfter(0), 3);
});

test('the past is bounded, and still describes the whole cluster when it is saved', () => {
  const past = new Past({ controls: true }, 10);
  past.add([server(1, { holds: '</script><!--' }), down(2), cut(1, 2)]);
  for (let t = 1; t <= 100; t++) past.add([server(1, { t, last: t })]);
  past.resume();
  past.add([server(1, { t: 50, last: 50 })]);
  const [, saved] = past.page('<body></body>').split('id="recording">');
  assert(!saved.includes('<') && parseRecords(saved).length < 20);
  const cluster = atEnd(parseRecords(saved));
  assert.deepEqual([cluster.servers.get(1).holds, cluster.servers.get(1).last, cluster.servers.get(2).state, cluster.link(1, 2).state, cluster.about.controls],
    ['</script><!--', 100, 'down', 'cut', undefined]);
});

test('the past begins when the page is opened, and keeps earlier failovers', () => {
  const past = new Past({});
  past.add([{ is: 'gap', t: 1 }, { is: 'gap', t: 2 }, server(1, { t: 900 })]);
  assert.equal(past.recorded()[0].t, 900);
  assert.equal(past.recorded().filter(({ is }) => is === 'gap').length, 2);
});

test('the demo has the current lessons: run raft/lessons/record', () => {
  const folder = new URL('../../raft/lessons/', import.meta.url);
  const read = (name) => readFileSync(new URL(name, folder));
  const starts = String(gunzipSync(read('recorded.gz'))).match(/^\{"is":"start".*/gm);
  assert.deepEqual(starts.map((line) => JSON.parse(line).script),
    readdirSync(folder).filter((name) => name.endsWith('.txt')).sort().map((name) => String(read(name))));
});
