// What the page says about releases while a cluster is upgraded.
import assert from 'node:assert/strict';
import test from 'node:test';

import { Cluster } from '../../raft/service/page/model.js';
import { releaseOf, whyNotNext } from '../../raft/service/page/release.js';

const OLD = { release: 1, knows: 1, accepts: 1 };
const NEW = { release: 1, knows: 2, accepts: 2 };
const KEPT = { release: 1, knows: 2, accepts: 1 };
const DONE = { release: 2, knows: 2, accepts: 2 };
const LEADS = { role: 'leader', term: 3 };

// Servers 1, 2, ...
function clusterOf(...servers) {
  const cluster = new Cluster();
  servers.forEach((server, i) => cluster.apply({ is: 'server', t: 1, id: i + 1, ...server }));
  return cluster;
}

function expectReason(cluster, reason) {
  assert.equal(whyNotNext(cluster),
    reason && `The cluster works by release 1, and goes on to release 2 once ${reason}.`);
}

test('a cluster with one release needs no explanation', () => {
  const cluster = clusterOf({ ...DONE, ...LEADS }, DONE, DONE);
  expectReason(cluster, '');
  assert.equal(releaseOf(cluster), 2);
  expectReason(clusterOf({ ...OLD, ...LEADS }, OLD, OLD), '');
});

test('a release waits for servers with an earlier program', () => {
  expectReason(clusterOf({ ...NEW, ...LEADS, waits_for: [3] }, NEW, OLD), 'server 3 knows it');
  expectReason(clusterOf({ ...NEW, ...LEADS, waits_for: [2, 3] }, OLD, OLD), 'servers 2 and 3 know it');
});

test('a leader with an earlier program does not say whom the release waits for', () => {
  expectReason(clusterOf({ ...OLD, ...LEADS }, NEW, NEW), 'server 1 knows it');
});

test('a release waits for servers that are down or cut off, even if nobody has heard of them', () => {
  const leader = { ...NEW, ...LEADS, waits_for: [2, 3] };
  expectReason(clusterOf(leader, { ...NEW, state: 'down' }, OLD), 'server 3 knows it and server 2 answers');
  expectReason(clusterOf(leader, { state: 'down' }, NEW), 'servers 2 and 3 answer');
});

test('an operator can keep the release', () => {
  expectReason(clusterOf({ ...NEW, ...LEADS, waits_for: [3] }, NEW, KEPT), 'server 3 runs without --keep-release');
  expectReason(clusterOf({ ...KEPT, ...LEADS, waits_for: [1] }, NEW, NEW), 'server 1 runs without --keep-release');
});

test('the cluster is about to go on', () => {
  expectReason(clusterOf({ ...NEW, ...LEADS }, NEW, NEW), '');
});

test('recordings of earlier programs have no releases', () => {
  const cluster = clusterOf(LEADS, {}, {});
  expectReason(cluster, '');
  assert.equal(releaseOf(cluster), 0);
});
