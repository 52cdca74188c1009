// Recordings: any moment of them, their end, and their steps.
import assert from 'node:assert/strict';
import test from 'node:test';

import { explanationOf, newExplanations } from '../../raft/service/page/lesson.js';
import { Recording, parseRecords } from '../../raft/service/page/recording.js';

function longRun(count) {
  const records = [{ is: 'start', t: 0 }];
  for (let i = 1; i < count; i++) records.push({ is: 'server', t: i, id: 1 + (i % 3), term: i });
  return new Recording(records);
}

test('a recording that ends within a record has those before it', () => {
  const text = '\n{"is":"start","t":0}\n{"is":"line","t":1,"number":3}\n{"is":"li';
  assert.deepEqual(parseRecords(text).map(({ is }) => is), ['start', 'line']);
  assert.deepEqual(parseRecords(''), []);
});

test('an empty recording has one moment', () => {
  const recording = new Recording([]);
  assert.equal(recording.duration, 0);
  assert.equal(recording.after(recording.countAt(5)).servers.size, 0);
});

test('a recording may begin in the middle of a run', () => {
  const recording = new Recording([{ is: 'start', t: 500 }, { is: 'server', t: 500, id: 1 }, { is: 'end', t: 900 }]);
  assert.equal(recording.beginning, 500);
  assert.equal(recording.after(recording.countAt(500)).servers.size, 1);
});

test('every moment is the result of the records before it', () => {
  const recording = longRun(5000);
  for (const time of [0, 1, 999, 1000, 1001, 2500, 4999, 9999]) {
    const cluster = recording.after(recording.countAt(time));
    const terms = [...cluster.servers.values()].map((server) => server.term);
    assert.equal(Math.max(0, ...terms), Math.min(time, 4999), `at ${time}`);
  }
});

test('steps stop at sentences', () => {
  const recording = new Recording([{ is: 'start', t: 0 }, { is: 'note', t: 5, text: 'a' },
    { is: 'server', t: 6, id: 1 }, { is: 'violation', t: 7, text: 'b' }]);
  assert.equal(recording.stepAfter(0), 2);
  assert.equal(recording.stepAfter(2), 4);
  assert.equal(recording.stepAfter(4), undefined);
  assert.equal(recording.stepBefore(4), 2);
  assert.equal(recording.stepBefore(2), undefined);
});

test('faults, elections and violations are marked', () => {
  const recording = new Recording([{ is: 'note', t: 1, about: 'fault', text: '' },
    { is: 'server', t: 2, id: 1, role: 'leader' }, { is: 'server', t: 3, id: 1, role: 'leader', term: 2 },
    { is: 'violation', t: 4, text: '' }]);
  assert.deepEqual(recording.marks, [{ kind: 'fault', time: 1 }, { kind: 'election', time: 2 },
    { kind: 'violation', time: 4 }]);
});

test('the comment above a line explains it', () => {
  const lines = ['# One', '# two.', 'cluster 3', 'start', '', '# Three.', 'run 1s'];
  assert.equal(explanationOf(lines, 1), 'One two.');
  assert.equal(explanationOf(lines, 4), 'One two.');
  assert.equal(explanationOf(lines, 7), 'Three.');
  assert.equal(explanationOf(['start'], 1), '');
  assert.equal(explanationOf([], 1), '');
});

test('an explanation begins when its first statement has ended', () => {
  const lines = ['# One.', 'cluster 3', 'start', '# Two.', 'run 1s', 'run 2s'];
  const records = [{ is: 'start' }, { is: 'line', number: 2 }, { is: 'line', number: 3 }, { is: 'note' },
    { is: 'line', number: 5 }, { is: 'line', number: 6 }];
  assert.deepEqual(newExplanations(records, lines), [5]);
  assert.deepEqual(newExplanations([...records.slice(0, 5), { is: 'end' }], lines), [5]);
  assert.deepEqual(newExplanations([{ is: 'note' }], []), []);
});
