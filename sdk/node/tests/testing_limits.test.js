// The test kit enforces max_concurrency as a node does.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { setTimeout: pause } = require('node:timers/promises');
const { BaseService, Errc } = require('../dist');
const { ServiceHarness } = require('../dist/testing');

class Bank extends BaseService {
  static SERVICE_NAME = 'bank';
  static methods = { withdraw: { max_concurrency: 1 }, nap: { max_concurrency: 1, timeout: 3000 } };
  balance = 100;
  gate = new Promise((resolve) => {
    this.open = resolve;
  });
  nap() {
    return this.sleep(1000);
  }
  async withdraw() {
    if (this.balance < 100) return 'refused';
    await this.gate;
    this.balance -= 100;
    return 'paid';
  }
}

test('a cancelled method counts until it has ended, and twice the limit may wait', async (t) => {
  const bank = await new ServiceHarness(Bank).start();
  t.after(() => bank.stop());
  await (await bank.begin('withdraw')).cancel();
  const leaves = await bank.begin('withdraw');
  const retry = await bank.begin('withdraw');
  await assert.rejects(bank.call('withdraw'), { code: Errc.overloaded });
  await leaves.cancel();
  bank.service.open();
  await pause(0);
  assert.deepEqual([await retry.result(), bank.service.balance], ['refused', 0]);
});

test('a call that waits for a sleeping one takes no real time', { timeout: 60_000 }, async (t) => {
  const bank = await new ServiceHarness(Bank).start();
  t.after(() => bank.stop());
  await bank.begin('nap');
  await bank.call('nap');
  assert.equal(bank.elapsed, 2000);
});
