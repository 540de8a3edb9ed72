// In the test kit as on a node, a method whose cached results are shared cannot read its caller.
const assert = require('node:assert/strict');
const fs = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { test } = require('node:test');
const { BaseService, context } = require('../dist');
const { ServiceHarness } = require('../dist/testing');

class People extends BaseService {
  static SERVICE_NAME = 'people';
  static methods = {
    plain: {},
    shared: { cache_ttl: 0.5 },
    mine: { cache_ttl: 60, cache_scope: 'caller' },
    nested: { cache_ttl: 60 },
  };
  plain(_, { caller }) {
    return caller.user;
  }
  shared() {
    return context().caller.user;
  }
  mine(_, { caller }) {
    return caller.user;
  }
  nested(_, { remaining }) {
    return remaining > 0 && this.proxy.people.mine();
  }
}

async function refused(t, toml) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'p2p-kit-'));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(join(folder, 'service.toml'), toml);
  const kit = await ServiceHarness.start(People, { folder });
  const found = [];
  for (const method of Object.keys(People.methods))
    await kit.call(method).catch(({ message }) => {
      assert.match(message, /set cache_scope = "caller"/);
      found.push(method);
    });
  await kit.stop();
  return found;
}

test('the declaration decides whether a method can read its caller', async (t) => {
  assert.deepEqual(await refused(t, ''), ['shared']);
});

test('service.toml overrides it', async (t) => {
  const toml = '[methods]\nplain.cache_ttl = "30s"\nshared.cache_ttl = "0s"\nmine.cache_scope = "cluster"\n';
  assert.deepEqual(await refused(t, toml), ['plain', 'mine', 'nested']);
});
