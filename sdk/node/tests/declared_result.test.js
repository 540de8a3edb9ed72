// A result has only the members that its schema declares.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { BaseService } = require('../dist');
const { keeping_failure, trimmer } = require('../dist/declared_result');
const { ServiceHarness } = require('../dist/testing');
const { encode } = require('../dist/values');

const USER = { type: 'object', properties: { name: { type: 'string' } } };
const SHOWN = { name: 'ann' };
const ROW = Object.freeze({ password_hash: 'secret', name: 'ann' });

class Stored {
  name = 'ann';
  password_hash = 'secret';
}

function check(schema, value, wanted) {
  assert.deepEqual(JSON.parse(encode(trimmer(schema)(value), 'result')), wanted);
}

test('whatever stands for an object loses its other members', () => {
  const bare = Object.assign(Object.create(null), ROW);
  for (const value of [ROW, bare, new Stored(), new Map(Object.entries(ROW)), { toJSON: () => ROW }]) check(USER, value, SHOWN);
  check(USER, [ROW], [SHOWN]);
});

test('nested values are trimmed', () => {
  check({ type: 'array', items: USER }, new Set([ROW, null]), [SHOWN, null]);
  check({ prefixItems: [{}, USER] }, [ROW, ROW], [ROW, SHOWN]);
  check({ type: 'object', additionalProperties: USER }, { a: ROW }, { a: SHOWN });
  check({ patternProperties: { '^a': USER } }, { a: ROW, b: 1 }, { a: SHOWN });
  check({ allOf: [USER, { properties: { id: {} } }] }, { ...ROW, id: 1 }, { ...SHOWN, id: 1 });
  const tree = { properties: { user: { $ref: '#/$defs/user' }, next: { $ref: '#' } }, $defs: { user: USER } };
  check(tree, { user: ROW, next: { user: ROW, more: 1 } }, { user: SHOWN, next: { user: SHOWN } });
  const cycle = {};
  cycle.next = cycle;
  assert.throws(() => encode(trimmer(tree)(cycle), 'result'), /nested more than 60 levels/);
});

test('a union uses the alternative that fits', () => {
  check({ anyOf: [{ type: 'null' }, { const: 'none' }, USER] }, ROW, SHOWN);
  check({ anyOf: [{ type: 'array', items: USER }, USER] }, [ROW], [SHOWN]);
  const pet = (kind, member) => ({ properties: { kind: { const: kind }, [member]: {} } });
  const pets = { oneOf: [pet('cat', 'lives'), pet('dog', 'owner')] };
  check(pets, { kind: 'dog', lives: 9, owner: 'ann' }, { kind: 'dog', owner: 'ann' });
  check({ anyOf: [USER, { properties: { error: {} }, required: ['error'] }] }, { error: 'x', sql: 'y' }, { error: 'x' });
});

test('an object is refused where a single value is declared', () => {
  const text = { type: 'string' };
  for (const [schema, value] of [
    [text, ROW],
    [{ items: text, type: 'array' }, [ROW]],
    [{ properties: { owner: text } }, { owner: new Stored() }],
  ])
    assert.throws(() => trimmer(schema)(value), /declares a single value/);
});

test('what a schema leaves open is sent whole, and what fits is not copied', () => {
  assert.equal(trimmer({ type: 'object' }), undefined);
  check({ ...USER, additionalProperties: true }, ROW, ROW);
  check(
    { properties: { any: { type: 'object' }, at: {} } },
    { any: ROW, at: new Date(0) },
    { any: ROW, at: new Date(0).toJSON() },
  );
  const rows = [SHOWN];
  assert.equal(trimmer({ items: USER })(rows), rows);
});

test('the member that failed_if names is kept', () => {
  assert.deepEqual(keeping_failure(trimmer(USER), '!ok')({ ...ROW, ok: false }), { ...SHOWN, ok: false });
});

test('results and items of streams are trimmed in the test kit', async () => {
  class Users extends BaseService {
    static SERVICE_NAME = 'users';
    static methods = { plain: { result: USER }, awaited: { result: USER }, items: { result: USER, stream: true } };
    plain() {
      return ROW;
    }
    async awaited() {
      return new Stored();
    }
    *items() {
      yield ROW;
    }
  }
  const users = new ServiceHarness(Users);
  await users.start();
  assert.deepEqual([await users.call('plain'), await users.call('awaited'), await users.call('items')], [SHOWN, SHOWN, [SHOWN]]);
  await users.stop();
});
