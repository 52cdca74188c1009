// The times without a leader, and the strips of the logs.
import assert from 'node:assert/strict';
import test from 'node:test';

import { Cluster, oldestFirst } from '../../raft/service/page/model.js';
import { GROUPS, csvOf, rangesOf, timesOf } from '../../raft/service/page/series.js';

function clusterWith(gaps) {
  const cluster = new Cluster();
  cluster.apply({ is: 'timing', t: 0, heartbeat: 50, shortest: 150, longest: 300 });
  for (const id of [1, 2, 3]) cluster.apply({ is: 'server', t: 0, id });
  for (const gap of gaps) cluster.apply({ is: 'gap', t: 0, ...gap });
  return cluster;
}

const group = (id) => GROUPS.find((candidate) => candidate.id === id);

test('killed leaders are a series of their own', () => {
  const cluster = clusterWith([{ elapsed: 5, cause: 'kill' }, { elapsed: 160, cause: 'silence', timeouts: '150-300' },
    { elapsed: 6, cause: 'kill' }, { elapsed: 170, cause: 'pause', timeouts: '150-300' }, { elapsed: 9, cause: 'other' }]);
  assert.deepEqual(timesOf(cluster, group('killed')), [5, 6]);
  assert.deepEqual(timesOf(cluster, group('silent')), [160, 170]);
  assert.deepEqual(timesOf(cluster, group('handover')), []);
});

test('each range of timeouts has its own times', () => {
  const cluster = clusterWith([{ elapsed: 30, cause: 'silence', timeouts: '25-50' },
    { elapsed: 160, cause: 'silence', timeouts: '150-300' }]);
  assert.deepEqual(timesOf(cluster, group('silent')), [160]);
  cluster.apply({ is: 'timing', t: 1, heartbeat: 8.3, shortest: 25, longest: 50 });
  assert.deepEqual(timesOf(cluster, group('silent')), [30]);
  assert.deepEqual(rangesOf(cluster), ['25-50', '150-300']);
  assert.deepEqual(timesOf(cluster, group('silent'), '150-300'), [160]);
});

test('accounts come in any order, and replace those of the same term', () => {
  const cluster = new Cluster();
  cluster.apply({ is: 'start', t: 0, accounts: true });
  for (const [term, cause, elapsed] of [[4, 'silence', 170], [2, 'kill', 5], [6, 'other'], [4, 'pause', 171]]) {
    cluster.apply({ is: 'gap', t: 1, term, cause, elapsed, why: 'Because.' });
  }
  assert.deepEqual(oldestFirst(cluster.gaps).map(({ cause }) => cause), ['kill', 'pause', 'other']);
  assert.deepEqual(['silent', 'other'].map((id) => timesOf(cluster, group(id))), [[171], []]);
});

test('the CSV has the columns of the benchmark', () => {
  const { gaps } = clusterWith([{ elapsed: 160.25, cause: 'silence', timeouts: '150-300', failed_rounds: 1 },
    { elapsed: 5, cause: 'kill' }]);
  assert.equal(csvOf(oldestFirst(gaps)),
    'servers,timeout,elapsed_ms,failed_rounds,cause\n3,150-300,160.25,1,silence\n3,,5,,kill\n');
});
