// Integers keep their digits, and texts stay texts.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import { parseJson, printJson } from '../../clients/javascript/src/json.js';

const randomHex = (bytes) => randomBytes(bytes).toString('hex');
const LEAVES = [0, -1, 2 ** 53 - 1, 1 - 2 ** 53, 2n ** 53n, -(2n ** 53n), 2n ** 64n - 1n, -(2n ** 63n), 1e300, 1.5e-7,
  0.12345678901234568, null, true, '', '18446744073709551615', '"', '\\', '\\"18446744073709551615', 'ü\n😀', '$1'];

test('any value survives', () => {
  let seed = 1;
  const below = (count) => (seed = seed * 48271 % 2147483647) % count;
  const leaf = () => LEAVES[below(LEAVES.length)];
  const several = (make) => Array.from({ length: below(5) }, make);
  const any = (depth) => [
    leaf,
    () => several(() => any(depth - 1)),
    () => Object.fromEntries(several(() => [String(leaf()), any(depth - 1)])),
  ][depth ? below(3) : 0]();
  for (let round = 0; round < 5000; round += 1) {
    const value = { any: any(3) };
    assert.deepEqual(parseJson(printJson(value, randomHex), randomHex), value);
  }
});

test('an integer beyond 2^53 is a number in JSON', () => {
  assert.equal(printJson({ a: 2n ** 64n - 1n, b: 5n }, randomHex), '{"a":18446744073709551615,"b":5}');
  assert.equal(parseJson('9007199254740993\n', randomHex), 9007199254740993n);
});

test('a long text with many escapes is no problem', () => {
  const value = { text: '"\\1'.repeat(1e6), number: 2n ** 60n };
  assert.deepEqual(parseJson(printJson(value, randomHex), randomHex), value);
});

test('nothing is dropped silently', () => {
  assert.equal(printJson({ a: new Map([['k', new Set([1])]]) }, randomHex), '{"a":{"k":[1]}}');
  assert.throws(() => printJson({ price: NaN }, randomHex), /"price"/);
});
