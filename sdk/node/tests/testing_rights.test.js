// The test kit gives the calls of a service the identities that a node gives them.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { BaseService, Errc, RpcError } = require('../dist');
const { ServiceHarness } = require('../dist/testing');

const OWN = 'service:desk@test-node';

class Desk extends BaseService {
  static SERVICE_NAME = 'desk';
  static methods = { ask: { role: 'viewer' }, restart: {}, finish: {}, inspect_failure: {} };
  gate = new Promise((resolve) => {
    this.open = resolve;
  });
  restart(_, { caller }) {
    this.restarted_by = caller.user;
  }
  async ask({ end, how }, call) {
    const proxy = how === 'bound' ? call.proxy : this.proxy;
    const options = { as_service: how === 'as_service' };
    this.work = this.gate.then(() => Promise.allSettled([proxy.stock.count({}, options), proxy.desk.restart({}, options)]));
    if (end === 'hang') await this.sleep(50);
    assert.notEqual(end, 'fail');
    return end === 'unsendable' ? Symbol('result') : null;
  }
  async finish() {
    this.open();
    await this.work;
  }
  inspect_failure() {
    return this.proxy.stock.count().catch(({ message, method, node, stack }) => ({ message, method, node, stack }));
  }
}

for (const [end, how, users] of [
  ['return', 'plain', ['eve']],
  ['fail', 'plain', ['eve']],
  ['unsendable', 'plain', ['eve']],
  ['hang', 'plain', []],
  ['return', 'bound', ['eve']],
  ['hang', 'bound', []],
  ['hang', 'as_service', [OWN, OWN]],
]) {
  test(`a late ${how} call after "${end}" has the identity of ${users[0] ?? 'nobody'}`, async (t) => {
    const desk = await new ServiceHarness(Desk, { replace: { 'stock.count': 1 } }).start();
    t.after(() => desk.stop());
    desk.call_as('eve', 'viewer');
    await (end === 'return' ? assert.doesNotReject : assert.rejects)(desk.call('ask', { end, how }));
    await desk.call('finish');
    assert.deepEqual(
      desk.callers.map(({ user }) => user),
      users,
    );
    assert.equal(desk.service.restarted_by, users[1]);
  });
}

test('the refusal of a late call names spawn and as_service', async (t) => {
  const desk = await new ServiceHarness(Desk, { replace: { 'stock.count': 1 } }).start();
  t.after(() => desk.stop());
  desk.call_as('eve', 'viewer');
  for (const end of ['return', 'hang']) {
    await desk.call('ask', { end, how: 'plain' }).catch(() => {});
    await desk.call('finish');
    assert.match((await desk.service.work)[1].reason.message, /spawn or as_service/);
    desk.service.gate = new Promise((resolve) => {
      desk.service.open = resolve;
    });
  }
});

test('the error of a call names its method, node and line, and keeps its message', async (t) => {
  const replace = { 'stock.count': new RpcError(Errc.conflict, 'sold out', { node_id: 'web-2' }) };
  const desk = await new ServiceHarness(Desk, { replace }).start();
  t.after(() => desk.stop());
  const { stack, ...error } = await desk.call('inspect_failure');
  assert.deepEqual(error, { message: 'sold out', method: 'stock.count', node: 'web-2' });
  assert.match(stack, /stock.count on web-2\n.*inspect_failure.*testing_rights.test.js:\d+/);
});
