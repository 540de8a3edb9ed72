// Tests @NAME@ without a node: run ./test.sh.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Errc } from 'p2p-admin-service';
import { ServiceHarness } from 'p2p-admin-service/testing';

test('it uses the greeting that was set', async (t) => {
  const service = await ServiceHarness.start(new URL('.', import.meta.url));
  t.after(() => service.stop());
  assert.deepEqual(await service.call('greet'), { greeting: 'hello, world', node_id: 'test-node' });
  await service.call('set_greeting', { greeting: 'hi' });
  assert.deepEqual(await service.call('greet', { name: 'you' }), { greeting: 'hi, you', node_id: 'test-node' });
  assert.equal(service.logs.at(-1)?.message, 'greeting changed to hi');
});

test('it refuses an empty greeting', async (t) => {
  const service = await ServiceHarness.start(new URL('.', import.meta.url));
  t.after(() => service.stop());
  await assert.rejects(service.call('set_greeting', { greeting: '' }), { code: Errc.invalid_params });
});
