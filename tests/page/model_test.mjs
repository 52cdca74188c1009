// What the page knows after a sequence of records.
import assert from 'node:assert/strict';
import test from 'node:test';

import { isTorn } from '../../raft/service/page/logs.js';
import { Cluster, newestFirst } from '../../raft/service/page/model.js';

function clusterOf(...records) {
  const cluster = new Cluster();
  for (const record of records) cluster.apply(record);
  return cluster;
}

const server = (t, id, fields) => ({ is: 'server', t, id, ...fields });
const texts = (items) => [...newestFirst(items)].map(({ text }) => text);

test('later records of a server only have what has changed', () => {
  const cluster = clusterOf(server(1, 2, { role: 'follower', term: 3, commit: 5 }), server(2, 2, { term: 4 }));
  assert.equal(cluster.servers.get(2).role, 'follower');
  assert.equal(cluster.servers.get(2).term, 4);
  assert.equal(cluster.servers.get(2).commit, 5);
});

test('a read replica counts in no majority and in no election, until it is promoted', () => {
  const cluster = clusterOf({ is: 'start', live: true },
    server(1, 1, { role: 'leader', voters: [1, 2, 3], read_replicas: [4], last: 5, commit: 5 }), server(1, 2), server(1, 3),
    server(500, 4, { leader: 1, timeout: 200, deadline: 200, last: 5 }), { is: 'gap', t: 500, leader: 1, elapsed: 1 });
  assert.equal(cluster.missedSince(), Infinity);
  assert.equal(cluster.gaps.servers, 3);
  assert.equal(isTorn(cluster), true);
  cluster.apply(server(501, 1, { voters: [1, 2, 3, 4], read_replicas: [] }));
  assert.equal(cluster.missedSince(), 100);
});

test('a server that has never answered says nothing about roles', () => {
  const cluster = clusterOf(server(1, 1, { state: 'down' }), server(1, 2, { voters: [1], read_replicas: [2] }));
  assert.equal(cluster.isReplica({ id: 2 }), true);
});

test('the leader is the one with the latest term', () => {
  const cluster = clusterOf(server(1, 1, { role: 'leader', term: 3 }), server(2, 2, { role: 'leader', term: 4 }));
  assert.equal(cluster.leader().id, 2);
  cluster.apply(server(3, 2, { state: 'down' }));
  assert.equal(cluster.leader().id, 1);
  cluster.apply(server(4, 1, { state: 'paused' }));
  assert.equal(cluster.leader(), undefined);
});

test('a new start forgets everything', () => {
  const cluster = clusterOf(server(1, 1, {}), { is: 'note', t: 1, text: 'old' }, { is: 'start', t: 0, title: 'new' });
  assert.equal(cluster.about.title, 'new');
  assert.equal(cluster.servers.size, 0);
  assert.deepEqual(texts(cluster.notes), []);
});

test('a change of the tasks replaces some lines', () => {
  const cluster = clusterOf({ is: 'tasks', t: 1, id: 1, from: 0, removed: 0, lines: ['a', 'b', 'c'] },
    { is: 'tasks', t: 2, id: 1, from: 1, removed: 1, lines: ['x', 'y'] });
  assert.deepEqual(cluster.tasks.get(1), ['a', 'x', 'y', 'c']);
});

test('links have two directions', () => {
  const cluster = clusterOf({ is: 'link', t: 1, from: 1, to: 2, state: 'cut' });
  assert.equal(cluster.link(1, 2).state, 'cut');
  assert.equal(cluster.link(2, 1).state, 'open');
});

test('a copy does not change with the original', () => {
  const cluster = clusterOf(server(1, 1, { term: 1 }), { is: 'note', t: 1, text: 'first' });
  const copy = cluster.copy();
  cluster.apply(server(2, 1, { term: 2 }));
  cluster.apply({ is: 'note', t: 2, text: 'second' });
  assert.equal(copy.servers.get(1).term, 1);
  assert.deepEqual(texts(copy.notes), ['first']);
  assert.deepEqual(texts(cluster.notes), ['second', 'first']);
});

test('a violation is part of the timeline', () => {
  const cluster = clusterOf({ is: 'violation', t: 1, text: 'two leaders' });
  assert.deepEqual(texts(cluster.notes), ['two leaders']);
  assert.equal(cluster.notes.about, 'violation');
});

test('a time without a leader is part of the timeline', () => {
  const cluster = clusterOf(server(1, 2, { name: '2' }), server(1, 3, { name: 'C' }),
    { is: 'gap', t: 9, elapsed: 5.83, cause: 'kill', lost: 2, leader: 3 });
  assert.deepEqual(texts(cluster.notes), ['All follow C: the failover has taken 5.83 ms.']);
});

test('elections that a server repeats are one item', () => {
  const note = (t, text, more) => ({ is: 'note', t, about: 'election', server: 2, text, ...more });
  const { notes } = clusterOf(note(1, 'Server 2 steps down.'), note(2, "Server 2's timeout of 216 ms ran out."),
    note(3, "Server 2's timeout of 160.5 ms ran out."));
  assert.deepEqual(texts(notes), ["Server 2's timeout of 160.5 ms ran out.", 'Server 2 steps down.']);
  assert.equal(notes.times, 2);
  assert.equal(clusterOf(note(1, 'asks'), note(2, 'asks', { server: 3 })).notes.times, undefined);
});

test('a page that stays open does not keep all notes', () => {
  const cluster = new Cluster();
  for (let i = 0; i < 20000; i++) cluster.apply({ is: 'note', t: i, text: `${i}` });
  const kept = texts(cluster.notes);
  assert.equal(kept[0], '19999');
  assert.ok(kept.length >= 5000 && kept.length <= 10000, `${kept.length} are kept`);
});

test('a leader is missed after two heartbeats', () => {
  const timing = { is: 'timing', t: 0, heartbeat: 50, shortest: 150, longest: 300 };
  const follower = { state: 'up', role: 'follower', leader: 1, timeout: 200, deadline: 1200 };
  const recorded = clusterOf(timing, server(1000, 2, follower));
  assert.equal(recorded.missedSince(), 1100);
  // A live server is only asked now and then: at 1000, it had just heard its leader.
  const live = clusterOf({ is: 'start', t: 0, live: true }, timing, server(1000, 2, follower));
  assert.equal(live.missedSince(), Infinity);
  live.apply(server(1101, 2, {}));
  assert.equal(live.missedSince(), 1100);
});

test('unknown records are ignored', () => {
  assert.equal(clusterOf({ is: 'surprise', t: 7 }).time, 7);
});
