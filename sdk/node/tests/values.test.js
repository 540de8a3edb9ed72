const assert = require('node:assert/strict');
const { test } = require('node:test');
const { decode, encode } = require('../dist/values');
const { seeded } = require('./random');

test('values outside JSON keep their content', () => {
  for (const [value, text] of [
    [new Map([['a', new Set([1, 2])]]), '{"a":[1,2]}'],
    [Buffer.from('abcd').subarray(1), '"YmNk"'],
    [new Date(0), '"1970-01-01T00:00:00.000Z"'],
    [2n ** 63n - 1n, '9223372036854775807'],
    [2 ** 60, '1.152921504606847e+18'],
    [{ absent: undefined, list: [undefined], big: 1n }, '{"list":[null],"big":1}'],
    [undefined, 'null'],
  ]) {
    assert.equal(encode(value, 'result'), text);
  }
});

test('what would arrive changed is refused with its place', () => {
  const cycle = [];
  cycle.push(cycle, cycle);
  const objects = [
    new Date(NaN),
    new Map([[1, 1]]),
    Promise.resolve(),
    /x/,
    new Error('x'),
    new Float32Array(1),
    [].values(),
    cycle,
  ];
  for (const value of [NaN, -Infinity, 2n ** 63n, () => 1, Symbol('x'), '😀'[0], { toJSON: () => NaN }, ...objects]) {
    assert.throws(() => encode({ rows: [0, value] }, 'result'), /^TypeError: result\.rows\[1\].* cannot be sent/);
  }
});

// Fails on Node.js 24.16, whose own JSON.parse confuses keys; see docs/reference/node-sdk.md.
test('random documents with large integers and look-alikes survive a round trip', () => {
  const numbers = [0, 2 ** 53 - 1, 2n ** 53n, -(2n ** 63n), 2 ** 60, 0.1234567890123456, 1234567890123456.5, 1e300, null];
  const pieces = ['"', '\\', '\\ud800', ':', ' ', '9007199254740993', '😀', '\n', '__proto__'];
  const random = seeded(1);
  const several = (make) => Array.from({ length: random(4) }, make);
  const text = () => several(() => pieces[random(pieces.length)]).join('');
  const kinds = [
    text,
    () => numbers[random(numbers.length)],
    (inner) => several(inner),
    (inner) => Object.fromEntries(several(() => [text(), inner()])),
  ];
  const draw = (depth) => kinds[random(depth > 0 ? 4 : 2)](() => draw(depth - 1));
  for (let i = 0; i < 5000; i++) {
    const value = draw(4);
    assert.deepEqual(decode(encode(value, 'value')), value);
  }
});
