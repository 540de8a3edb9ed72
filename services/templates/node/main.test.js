// Tests @NAME@ without a node: run ./test.sh.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { Errc } = require('p2p-admin-service');
const { ServiceHarness } = require('p2p-admin-service/testing');

test('it uses the greeting that was set', async (t) => {
  const service = await ServiceHarness.start(__dirname);
  t.after(() => service.stop());
  assert.deepEqual(await service.call('greet'), { greeting: 'hello, world', node_id: 'test-node' });
  await service.call('set_greeting', { greeting: 'hi' });
  assert.deepEqual(await service.call('greet', { name: 'you' }), { greeting: 'hi, you', node_id: 'test-node' });
  assert.equal(service.logs.at(-1)?.message, 'greeting changed to hi');
});

test('it refuses an empty greeting', async (t) => {
  const service = await ServiceHarness.start(__dirname);
  t.after(() => service.stop());
  await assert.rejects(service.call('set_greeting', { greeting: '' }), { code: Errc.invalid_params });
});
