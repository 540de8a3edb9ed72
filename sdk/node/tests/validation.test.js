const assert = require('node:assert/strict');
const { test } = require('node:test');
const { Errc, takes } = require('../dist');
const { validator } = require('../dist/validation');

const integer = { type: 'integer' };

test('each keyword accepts and refuses', () => {
  for (const [schema, good, ...bad] of [
    [integer, 2n ** 60n, 1.5, '1', null, 1e300],
    [{ type: ['number', 'null'] }, 1, [], true],
    [{ enum: [1, { a: 1, b: 2 }] }, { b: 2, a: 1 }, '1'],
    [{ const: null }, null, 0],
    [{ minimum: 1, maximum: 1 }, 1, 0, 2],
    [{ exclusiveMinimum: 0, exclusiveMaximum: 2 }, 1, 0, 2],
    [{ multipleOf: 0.1 }, 0.3, 0.35],
    [{ multipleOf: 2 }, 4, 2n ** 60n + 1n],
    [{ minLength: 1, maxLength: 1 }, '😀', '', 'ab'],
    [{ pattern: '^a' }, 'ab', 'ba'],
    [{ pattern: '^[a-z]\\-\\_$' }, 'a-_', 'a'],
    [{ minItems: 1, maxItems: 2, uniqueItems: true }, [1, '1'], [], [1, 2, 3], [{}, {}]],
    [{ prefixItems: [{ type: 'string' }], items: integer }, ['a', 1], [1], ['a', 'b']],
    [{ minProperties: 1, maxProperties: 1, propertyNames: { maxLength: 1 } }, { a: 1 }, {}, { a: 1, b: 1 }, { ab: 1 }],
    [{ patternProperties: { '^n': integer }, additionalProperties: false }, { n1: 1 }, { n1: '' }, { toString: 1 }],
    [{ required: ['constructor'] }, { constructor: 1 }, {}],
    [{ anyOf: [integer, { type: 'null' }] }, null, ''],
    [{ oneOf: [integer, { minimum: 5 }] }, 1, 6, 0.5],
    [{ allOf: [integer, { not: { const: 1 } }] }, 2, 1, ''],
    [{ $ref: '#/$defs/tree', $defs: { tree: { type: 'array', items: { $ref: '#' } } } }, [[[]]], [[[1]]]],
  ]) {
    const validate = validator(schema);
    validate(good);
    for (const value of bad) assert.throws(() => validate(value), { code: Errc.invalid_params }, JSON.stringify(schema));
  }
});

test('errors name the place but not the value, and their number is bounded', () => {
  const validate = validator(takes({ rows: { items: takes({ 'a/b': integer }, 'a/b') } }));
  const detail = 'expected integer, got string';
  assert.throws(() => validate({ rows: [{ 'a/b': 'secret' }] }), {
    message: `rows[0].a/b: ${detail}`,
    data: { errors: [{ pointer: '#/rows/0/a~1b', detail }] },
  });
  assert.throws(() => validate({ rows: Array(1000).fill({}) }), /is missing; and 980 more$/);
});

test('each call gets its own defaults, from the alternative that matches', () => {
  const choice = { anyOf: [takes({ a: integer, wrong: { default: 1 } }, 'a'), takes({ right: { default: 2 } })] };
  const validate = validator(takes({ list: { default: [] }, choice }));
  for (const args of [{ choice: {} }, { choice: {} }]) {
    validate(args);
    assert.deepEqual(args, { list: [], choice: { right: 2 } });
    args.list.push(1);
  }
});

test('a schema that cannot be enforced is refused', () => {
  for (const schema of [
    { type: 'int' },
    { contains: {} },
    { $ref: 'other.json' },
    { items: 'string' },
    { minimum: '1' },
    { required: true },
  ]) {
    assert.throws(() => validator(schema), TypeError);
  }
});
