// How fast time passes on the page.
import assert from 'node:assert/strict';
import test from 'node:test';

import { Cluster } from '../../raft/service/page/model.js';
import { Pace } from '../../raft/service/page/pace.js';

const FRAME = 33;

// Plays records up to `until`, frame by frame. Returns when each message appeared, by its kind, and
// how long everything took.
function play(records, until, { speed = 1, frames = 1000 } = {}) {
  const launched = [];
  const pace = new Pace({ clear() {}, launch: (_, record, start) => launched.push([record.kind, start]) });
  pace.speed = speed;
  const cluster = new Cluster();
  let [next, now] = [0, 0];
  for (; frames > 0; frames--, now += FRAME) {
    next = pace.advance(cluster, records, next, records.length, until, now);
    if (!pace.waiting) break;
  }
  return { launched, took: now, cluster, next };
}

const up = (id, fields) => ({ is: 'server', t: 0, id, state: 'up', role: 'follower', ...fields });
const message = (kind, from, to, sent, t, more) => ({ is: 'message', kind, from, to, sent, t, ...more });

const ELECTION = [up(1, { role: 'candidate' }), up(2), up(3),
  message('request_vote', 1, 2, 1.0, 1.1), message('request_vote', 1, 3, 1.0, 1.2),
  message('request_vote_reply', 2, 1, 2.1, 2.2, { granted: true }),
  { is: 'server', t: 2.2, id: 1, role: 'leader' }];

test('a vote that takes a millisecond takes a second on the page', () => {
  const { launched, took, cluster } = play(ELECTION, 3);
  assert.equal(cluster.leader().id, 1);
  assert.ok(took > 800 && took < 1300, `${took} ms`);
  // Both questions are on their way together, the answer follows them.
  assert.equal(launched[0][1], launched[1][1]);
  assert.ok(launched[2][1] >= launched[0][1] + 400);
});

test('a leader is not seen asking for votes', () => {
  const shown = (role) => play([up(1, { role }), up(2), message('pre_vote', 1, 2, 1, 2, { lost: true })], 3).launched.length;
  assert.deepEqual([shown('pre-candidate'), shown('leader')], [1, 0]);
});

test('at a high speed, nothing waits', () => {
  assert.equal(play(ELECTION, 3, { speed: 10 }).took, 0);
});

test('messages that were only counted keep the order of an election', () => {
  const counted = ELECTION.map(({ sent, ...record }) => record);
  const { launched } = play(counted, 3);
  assert.equal(launched[0][1], launched[1][1]);
  assert.ok(launched[2][1] >= launched[0][1] + 400);
});

test('a page that lags behind shows elections faster', () => {
  const { took } = play(ELECTION, 4000);
  assert.ok(took > 200 && took < 500, `${took} ms`);
});

test('a page that lags far behind catches up at once', () => {
  const late = ELECTION.map((record) => ({ ...record, t: record.t + 100 }));
  assert.equal(play(late, 20000).took, 0);
});

test('time passes slowly while a leader is missed', () => {
  const timing = { is: 'timing', t: 0, heartbeat: 50, shortest: 150, longest: 300 };
  const follower = up(2, { leader: 1, timeout: 200, deadline: 200 });
  const { took } = play([timing, up(1), follower, { is: 'note', t: 200, text: 'its timeout ran out' }], 200);
  assert.ok(took >= 350 && took < 500, `${took} ms`);  // the second half of it, at a quarter of the speed
});

test('of all heartbeats, a few are shown', () => {
  const beats = Array.from({ length: 200 }, (_, i) => message('append_entries', 1, 2, i * 50, i * 50 + 0.1));
  const records = [up(1, { role: 'leader' }), up(2, { leader: 1 }), ...beats];
  assert.equal(play(records, 10000).launched.length, 1);
});
