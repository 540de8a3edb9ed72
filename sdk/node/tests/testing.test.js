// The test kit. tests/api/store_kits_test.py and fleet_kits_test.py compare its store and jobs with a real node's.
const assert = require('node:assert/strict');
const { scrypt } = require('node:crypto');
const fs = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { test } = require('node:test');
const { setTimeout: delay } = require('node:timers/promises');
const { promisify } = require('node:util');
const { BaseService, cluster, Errc, RpcError } = require('../dist');
const { ServiceHarness } = require('../dist/testing');

class Shop extends BaseService {
  static SERVICE_NAME = 'shop';
  static methods = { run: {}, nap: { timeout: 100 }, count: { stream: true }, on_event: {} };
  seen = [];
  run(_, call) {
    return this.work(this, call);
  }
  nap({ seconds }) {
    return this.sleep(seconds);
  }
  *count({ to }) {
    try {
      for (let n = 0; n < to; n++) yield n;
    } finally {
      this.seen.push('closed');
    }
  }
  on_event({ name, data }) {
    this.seen.push([name, data]);
  }
  health_check() {
    return this.config.health;
  }
  config_changed({ refused }) {
    assert(!refused, 'refused');
  }
  hand_over() {
    return this.seen;
  }
  take_over(seen) {
    this.seen = seen;
  }
}

/** Returns the harness, and a function that runs code as a method of the service. */
async function start(t, options) {
  const kit = await ServiceHarness.start(Shop, options);
  t.after(() => kit.stop());
  const run = (work) => {
    kit.service.work = work;
    return kit.call('run');
  };
  return { kit, run };
}

const warnings = (kit) => kit.logs.filter(({ level }) => level === 'warn').map(({ message }) => message);

test('timers run in order, and the clock waits for their real work', async (t) => {
  const { kit } = await start(t);
  const times = [];
  kit.service.every(1000, async () => {
    kit.service.counter('runs').add();
    await delay(5);
    times.push(kit.elapsed);
  });
  kit.service.every(1400, () => times.push(kit.elapsed));
  await kit.advance(3000);
  assert.deepEqual(times, [0, 0, 1000, 1400, 2000, 2800, 3000]);
  assert.deepEqual(kit.metrics, { runs: 4 });
});

test('a sleeping call moves the clock up to its deadline, also through a call to itself', async (t) => {
  const { kit, run } = await start(t, { io_wait: 600 });
  await run(({ proxy }) => proxy.shop.nap({ seconds: 20 }));
  await assert.rejects(kit.call('nap', { seconds: 101 }), { code: Errc.timeout });
  assert.equal(kit.elapsed, 120);
});

test('real work does not time out, even after io_wait and beside a timer', async (t) => {
  const { kit, run } = await start(t, { io_wait: 0 });
  kit.service.every(1, () => {});
  assert.equal(await run(async () => (await promisify(scrypt)('a', 'b', 8)).length), 8);
  kit.replace('slow.get', () => new Promise(() => {}));
  await assert.rejects(
    run(({ proxy }) => proxy.slow.get({}, { timeout_ms: 20 })),
    { code: Errc.timeout },
  );
});

test('replacements answer calls, streams and broadcasts, and are recorded', async (t) => {
  const { kit, run } = await start(t, { replace: { 'prices.get': ({ n }) => n * 2, 'prices.all': Array(200).fill(1) } });
  assert.equal(await run(({ proxy }) => proxy.prices.get({ n: 2 }, { target: 'a' })), 4);
  assert.deepEqual(kit.calls, [{ method: 'prices.get', args: { n: 2 }, target: 'a' }]);
  await run(async ({ proxy, seen }) => {
    for await (const item of proxy.prices.all({}, { stream: true })) seen.push(item);
  });
  assert.equal(kit.service.seen.length, 200);
  kit.replace('prices.get', new RpcError(Errc.forbidden, 'no'), { node: 'b' });
  kit.replace('prices.get', () => kit.sleep(6), { node: 'a' });
  const rows = await run(({ proxy }) => proxy.prices.get({ n: 1 }, { all: true, timeout_ms: 5000 }));
  assert.deepEqual(
    rows.map((row) => `${row.node_id} ${row.outcome}`),
    ['a timeout', 'b denied', 'test-node ok'],
  );
});

test('what a node would only log fails the test, even if the service catches it', async (t) => {
  const { kit, run } = await start(t, { replace: { 'a.broken': () => assert.fail('wrong') } });
  await assert.rejects(
    run(({ proxy }) => proxy.a.absent().catch(() => {})),
    /ServiceFailure.*a.absent.*not replaced/,
  );
  await assert.rejects(
    run(({ proxy }) => proxy.a.broken().catch(() => {})),
    /replacement of a.broken failed.*wrong/,
  );
  kit.service.every(60, () => assert.equal(kit.elapsed, 0), 'scan');
  await assert.rejects(kit.advance(60), /timer failed.*scan/);
  await kit.begin('nap', { seconds: -1 });
  kit.service.cleanup = () => assert.fail('dirty');
  await assert.rejects(kit.stop(), /nap failed unnoticed.*\n.*dirty/);
  await assert.rejects(kit.call('run'), /not running/);
});

test('a failed start rejects, and leaves no folder', async () => {
  let folder;
  class Broken extends Shop {
    initialize() {
      folder = this.data_dir;
      throw new Error('no database');
    }
  }
  await assert.rejects(ServiceHarness.start(Broken), /no database/);
  assert(!fs.existsSync(folder));
});

test('calls overlap, and calls and streams can be cancelled', async (t) => {
  const { kit } = await start(t);
  const [short, long] = [await kit.begin('nap', { seconds: 1 }), await kit.begin('nap', { seconds: 9 })];
  await kit.advance(1);
  assert.deepEqual([short.done, long.done], [true, false]);
  await long.cancel();
  await assert.rejects(long.result(), { code: Errc.cancelled });
  for await (const n of kit.stream('count', { to: 1e9 })) if (n === 100) break;
  assert.deepEqual(kit.service.seen, ['closed']);
  assert.deepEqual(await kit.call('count', { to: 2 }), [0, 1]);
});

test('the caller, progress and invalidations are visible', async (t) => {
  const { kit, run } = await start(t);
  kit.call_as('ops', 'viewer');
  await run(({ cache }, { caller, progress }) => [progress(0.5, caller.user), cache.invalidate_tag('stock')]);
  assert.deepEqual([kit.progress, kit.invalidations], [[{ value: 0.5, text: 'ops' }], [{ tag: 'stock' }]]);
});

test('service.toml gives settings, variables and the handlers of events', async (t) => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'kit-'));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  fs.writeFileSync(join(folder, 'service.toml'), 'vars.key = "KEY"\nevents = { "node:*" = "on_event" }\n[config]\ntax = 20');
  await assert.rejects(start(t, { folder }), /pass vars: \{ KEY/);
  const { kit } = await start(t, { folder, vars: { KEY: 'k' } });
  await assert.rejects(kit.configure({ refused: true }), /refused/);
  assert.deepEqual(kit.service.config, { tax: 20, key: 'k' });
  await kit.deliver('node:dead', 1);
  await kit.deliver('reset');
  await assert.rejects(kit.deliver('other.sold'), /no handler/);
  assert.deepEqual(kit.service.seen, [
    ['node:dead', 1],
    ['reset', {}],
  ]);
});

test('an event fails unless the required subscribers succeed', async (t) => {
  const { kit, run } = await start(t);
  const emit = (...require) => run((shop) => cluster.emit(shop, 'sold', 3, { require }));
  kit.subscribe('billing', 'sold', (event) => assert.deepEqual(event, { name: 'shop.sold', data: 3 }));
  kit.subscribe('mail', 'sold', new RpcError(Errc.conflict, 'full'));
  assert.deepEqual(
    (await emit('billing')).map(({ error }) => error?.data.code),
    [undefined, 'conflict'],
  );
  assert.deepEqual(kit.events, [{ name: 'sold', data: 3 }]);
  await assert.rejects(emit('mail'), /not confirmed by mail: full/);
  await assert.rejects(emit('absent'), /no running copy/);
});

test('a subscriber that is down misses events, and failures are logged', async (t) => {
  const { kit, run } = await start(t);
  const emit = (...require) => run((shop) => cluster.emit(shop, 'sold', 3, { require }));
  assert.throws(() => kit.stop_subscriber('billing'), /no subscriber/);
  kit.subscribe('billing', 'sold', () => assert.fail('it is down'));
  kit.subscribe('mail', 'sold', new RpcError(Errc.conflict, 'full'));
  kit.stop_subscriber('billing');
  const [{ node, error }] = await emit();
  assert.deepEqual([node, error.data.code, error.data.reason], ['', 'unavailable', 'no_copy']);
  assert.deepEqual(
    kit.logs.filter(({ level }) => level === 'warn').map(({ message }) => message),
    ['event shop.sold: billing missed it: unavailable', 'event shop.sold: mail failed: conflict'],
  );
  await assert.rejects(emit('billing'), /not confirmed by billing: billing is down/);
  kit.subscribe('billing', 'sold');
  await emit('billing');
});

test('a successor finds the writes and jobs whose responses were lost', async (t) => {
  const { kit, run } = await start(t, { state: ['old'] });
  const heal = (shop) => cluster.start_runbook(shop, 'heal', { key: 'incident' });
  for (const applied of [true, false]) {
    kit.fail_store('outcome_unknown', { applied });
    await assert.rejects(
      run((shop) => cluster.store_put(shop, String(applied), 1)),
      /outcome unknown/,
    );
  }
  kit.fleet.grant('heal', { seconds: 20 });
  kit.fleet.fail_start('outcome_unknown');
  await assert.rejects(run(heal), /outcome unknown/);
  await kit.advance(5);
  const next = await start(t, { store: kit.store, fleet: kit.fleet, state: await kit.stop() });
  assert.deepEqual(await next.run((shop) => cluster.store_keys(shop)), ['true']);
  const job = await next.run(async (shop) => cluster.job(shop, await heal(shop), { wait: 60 }));
  assert.deepEqual([job.ok, kit.fleet.started.length, next.kit.elapsed, next.kit.service.seen], [true, 1, 15, ['old']]);
});

test('it judges a health check as a node does', async (t) => {
  const { kit } = await start(t);
  for (const [verdict, results] of Object.entries(require('../../../src/core/model/check_verdict_test.json'))) {
    for (const health of results) {
      await kit.configure({ health });
      assert.equal(await kit.health(), verdict, JSON.stringify(health));
    }
  }
});

test('it warns of a health check that alternates', async (t) => {
  const { kit } = await start(t);
  for (const health of [{ database: 'down' }, 'no errors', { status: 'unhealthy' }, { errors: [] }, false]) {
    await kit.configure({ health });
    assert.deepEqual(await kit.call('health_check'), health);
  }
  assert.match(warnings(kit).join('\n'), /^.*alternates.*$/);
});

test('it warns once that other nodes refuse an admin method of system', async (t) => {
  const { kit, run } = await start(t, { replace: { 'system.service_action': null } });
  const act = (action, options) => run(({ proxy }) => proxy.system.service_action({ action }, options));
  await act('restart');
  await act('status', { target: 'web-1' });
  assert.deepEqual(warnings(kit), []);
  await act('restart', { target: 'web-1' });
  await act('restart', { all: true });
  assert.match(warnings(kit).join('\n'), /^system.service_action: .*--for SERVICE.*$/);
});
