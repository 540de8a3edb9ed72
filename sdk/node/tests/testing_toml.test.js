// Compares the test kit's TOML reader with Python's, on a sample and on seeded mutations of it.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { test } = require('node:test');
const { read_toml } = require('../dist/testing_toml');

const SAMPLE = String.raw`a . "b.c" = 'x\n' # comment
n = [1_000, -2.5e3, 0xff, 0o7, 0b1, +4, [true, false], # more
]
s = ["\u00e9\U0001F600\t\"#", """
one \
  two"""", '''
'a'''', ""]
[__proto__.t]
i = { x.y = 1, z = {} }
[[r]]
[r.k]
[[r]]
`;
const PYTHON = `import json, sys, tomllib
def read(text):
    try:
        return json.loads(json.dumps(tomllib.loads(text), allow_nan=False))
    except (ValueError, TypeError):
        return None
print(json.dumps([read(text) for text in json.load(sys.stdin)]))`;

let seed = 1;
function below(limit) {
  seed = (seed * 48271) % 2147483647;
  return seed % limit;
}

function mutated(text) {
  const [at, from] = [below(text.length), below(text.length)];
  return text.slice(0, at) + text.slice(from, from + below(4)) + text.slice(at + below(3));
}

test('valid TOML has the same value as in Python, and other text throws nothing but SyntaxError', () => {
  const texts = [SAMPLE, ...Array.from({ length: 3000 }, () => mutated(mutated(SAMPLE)))];
  const values = JSON.parse(execFileSync('python3', ['-c', PYTHON], { input: JSON.stringify(texts) }));
  assert(values.filter(Boolean).length > 200);
  for (const [index, text] of texts.entries()) {
    try {
      const value = JSON.stringify(read_toml(text, 'f'));
      if (values[index]) assert.equal(value, JSON.stringify(values[index]), text);
    } catch (error) {
      if (values[index] || !/^SyntaxError: f:\d+:/.test(error)) throw error;
    }
  }
});

test('a byte order mark, CRLF and large integers are read, and depth is limited', () => {
  assert.equal(read_toml('\uFEFFa = 9007199254740993\r\n', 'f').a, 9007199254740993n);
  assert.throws(() => read_toml(`\na = ${'['.repeat(1e5)}`, 'f'), /f:2: the value is nested too deeply/);
});
