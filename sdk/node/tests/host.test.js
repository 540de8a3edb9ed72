// The host's messages, one by one, over a transport in memory and on a manual clock.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { setImmediate: turn } = require('node:timers/promises');
const { inspect } = require('node:util');
const { BaseService, Errc, RpcError } = require('../dist');
const { Host } = require('../dist/host');

class Wire {
  sent = [];
  backlog = 0;
  time = 0;
  timers = new Set();
  drain = gate();
  host = new Host({ transport: this, clock: this, folder: __dirname });

  send(text) {
    this.sent.push(JSON.parse(text));
    if (this.backlog > 0) this.backlog += text.length;
  }
  close(code) {
    this.exit_code = code;
  }
  drained() {
    return this.drain.promise;
  }
  now() {
    return this.time;
  }
  after(ms, run) {
    const timer = { at: this.time + ms, run };
    this.timers.add(timer);
    return () => this.timers.delete(timer);
  }
  async pass(seconds) {
    await turn();
    this.time += seconds * 1000;
    for (const timer of [...this.timers]) if (timer.at <= this.time && this.timers.delete(timer)) timer.run();
    await turn();
  }
  async tell(message) {
    this.host.receive(JSON.stringify(message));
    await turn();
    return this.response(message.id);
  }
  invoke(id, body) {
    this.host.service.work = (_, call) => body(call);
    return this.tell({ id, method: 'invoke', params: { method: 'work' } });
  }
  response(id) {
    return this.sent.find((message) => message.id === id && !message.method);
  }
  all(method) {
    return this.sent.filter((message) => message.method === method).map(({ id, params }) => ({ id, ...params }));
  }
}

function gate() {
  const made = {};
  made.promise = new Promise((resolve) => {
    made.open = resolve;
  });
  return made;
}

class Run extends BaseService {
  static methods = { work: {} };
  work() {}
}

async function start(kind = Run, welcome = {}) {
  const wire = new Wire();
  wire.host.start(() => kind);
  await turn();
  await wire.tell({ id: 1, result: { config: { size: 1 }, ...welcome } });
  return [wire, wire.host.service];
}

test('a cancelled method does not gain the identity of the service unless it asks', async () => {
  const [wire, { proxy }] = await start();
  const later = gate();
  await wire.invoke(7, async (call) => {
    await later.promise;
    proxy.a.b({ aborted: call.signal.aborted });
    proxy.a.b({}, { as_service: true });
    throw new Error('late');
  });
  await wire.tell({ method: '$/cancel', params: { id: 7 } });
  later.open();
  await turn();
  assert.deepEqual(
    wire.all('call').map(({ parent, args }) => [parent, args]),
    [
      [7, { aborted: true }],
      [undefined, {}],
    ],
  );
  assert.equal(wire.all('log')[0].message, 'work failed after it was cancelled: late');
});

test('anything thrown becomes one error response', async () => {
  const [wire] = await start();
  let id = 0;
  for (const [thrown, code, message] of [
    [null, Errc.method_failed, /null/],
    [Object.assign(new Error('exit'), { code: 1 }), Errc.method_failed, /exit/],
    [Object.assign(new Error('bad'), { code: -32602 }), Errc.method_failed, /bad/],
    [new RpcError(Errc.conflict, 'full', { size: NaN }), Errc.conflict, /full .*size: NaN/],
    [new Error('x'.repeat(2 ** 24)), Errc.method_failed, /too large/],
    [new Error('😀'[0]), Errc.method_failed, /^\ufffd$/],
  ]) {
    const { error } = await wire.invoke(++id, () => Promise.reject(thrown));
    assert.equal(error.code, code);
    assert.match(error.message, message);
  }
});

test('the last progress report precedes the response', async () => {
  const [wire] = await start();
  await wire.invoke(7, ({ progress }) => {
    progress(0.1);
    progress(0.9, 'nearly');
  });
  assert.deepEqual(
    wire.sent.slice(2).map((message) => message.params ?? message.id),
    [{ id: 7, value: 0.9, text: 'nearly' }, 7],
  );
});

test('the proxy reserves no names, and sends nothing for wrong options', async () => {
  const [wire, { proxy }] = await start();
  assert.equal(inspect([await proxy, proxy.a.b]), '[ proxy, proxy.a.b ]');
  for (const options of [{ timeout: 1 }, { timeout_ms: '1' }, { target: [] }, { target: '' }, { all: 'web-*' }, 5]) {
    await assert.rejects(proxy.a.b({}, options), TypeError);
  }
  await assert.rejects(proxy.a.b('text'), TypeError);
  await assert.rejects(proxy.a.web.b({}, { target: 'db' }), TypeError);
  const names = ['name', 'length', 'call', 'apply', 'constructor'];
  for (const name of names) proxy.a.web[name]({}, { timeout_ms: 1.5 });
  assert.deepEqual(
    wire.all('call').map((call) => [call.method, call.target, call.timeout_ms]),
    names.map((name) => [name, 'web', 2]),
  );
});

test('a signal, a cancelled task and leaving a stream each cancel their call', async () => {
  const [wire, { proxy, spawn }] = await start();
  const controller = new AbortController();
  const aborted = assert.rejects(proxy.a.b({}, { signal: controller.signal }), { name: 'AbortError' });
  const items = proxy.a.b({}, { stream: true });
  const first = items.next();
  const task = spawn(() => proxy.a.b());
  await wire.tell({ method: '$/item', params: { id: 3, items: [1] } });
  controller.abort();
  await Promise.all([aborted, first, items.return()]);
  task.cancel();
  await task.done;
  assert.deepEqual(
    wire.all('$/cancel').map(({ id }) => id),
    [2, 3, 4],
  );
  assert.deepEqual(wire.all('log'), []);
});

test('a failed stream throws after its last item', async () => {
  const [wire, { proxy }] = await start();
  const items = proxy.a.b({}, { stream: true });
  items.next();
  await wire.tell({ method: '$/item', params: { id: 2, items: [1, 2] } });
  await wire.tell({ id: 2, error: { code: Errc.unavailable, message: 'gone' } });
  assert.equal((await items.next()).value, 2);
  await assert.rejects(items.next(), { code: Errc.unavailable });
});

test('a timer reports its failures in a row, and its recovery', async () => {
  const [wire, service] = await start();
  service.runs = 0;
  service.every(10, function scan() {
    assert.ok(++this.runs > 2);
  });
  for (const seconds of [1, 9, 1, 9, 1]) await wire.pass(seconds);
  assert.deepEqual(
    wire.all('metric').map(({ gauges }) => gauges['p2p_timer_failures:scan']),
    [1, 2, 0],
  );
});

test('holding timers waits for the current run and defers the next', async () => {
  const [wire, service] = await start();
  let runs = 0;
  service.every(10, () => service.sleep(++runs));
  await turn();
  assert.equal(await wire.tell({ id: 7, method: 'hold_timers' }), undefined);
  await wire.pass(1);
  assert.deepEqual(wire.response(7).result, {});
  await wire.pass(100);
  assert.equal(runs, 1);
  await wire.tell({ method: 'resume_timers' });
  assert.equal(runs, 2);
});

test('refused settings are restored, and a plain class sees the old ones in its hook', async () => {
  for (const [kind, during] of [
    [Run, [2, 3]],
    [class {}, [1, 2]],
  ]) {
    const [wire, service] = await start(kind);
    const seen = [];
    service.config_changed = ({ size }) => {
      seen.push(service.config.size);
      assert.ok(size < 3);
    };
    for (const size of [2, 3]) await wire.tell({ id: size, method: 'config', params: { config: { size } } });
    assert.deepEqual([seen, service.config.size, wire.response(3).error.code], [during, 2, Errc.method_failed]);
  }
});

test('shutdown cancels what outlasts the grace period, says so, and hands over', async () => {
  class Keeper extends Run {
    stops = this.counter('stops');
    take_over(state) {
      this.cache = state;
    }
    cleanup() {
      this.stops.add();
    }
    hand_over() {
      return this.cache + 1;
    }
  }
  const [wire, service] = await start(Keeper, { state: 0 });
  service.spawn(() => gate().promise);
  service.proxy.a.b();
  await wire.invoke(7, () => service.sleep(100));
  await wire.tell({ id: 8, method: 'shutdown', params: { grace_ms: 5000 } });
  assert.equal(wire.response(7), undefined);
  for (const seconds of [5, 1]) await wire.pass(seconds);
  assert.deepEqual([wire.response(7).error.code, wire.response(8).result, wire.exit_code], [Errc.cancelled, { state: 1 }, 0]);
  assert.match(
    wire
      .all('log')
      .map(({ message }) => message)
      .join(),
    /function at host.test.js:\d+: still running.*cancels 1 /,
  );
  assert.deepEqual(wire.all('metric')[0].counters, { stops: 1 });
});

test('shutdown says why there is no state, and hands over although cleanup() fails', async () => {
  const fail = () => {
    throw new Error('closed');
  };
  for (const [hand_over, expected] of [
    [() => 7, { state: 7 }],
    [fail, { state: null, state_error: 'closed' }],
  ]) {
    class Keeper extends Run {
      cleanup() {
        fail();
      }
      hand_over() {
        return hand_over();
      }
    }
    const [wire] = await start(Keeper);
    await wire.tell({ id: 8, method: 'shutdown', params: { grace_ms: 5000 } });
    await wire.pass(1);
    assert.deepEqual(wire.response(8).result, expected);
  }
});

test('while the node does not read, methods wait and dropped lines are counted', async () => {
  const [wire, { logger }] = await start();
  wire.backlog = 2 ** 25;
  assert.equal(await wire.invoke(7, () => 1), undefined);
  for (let i = 0; i < 400; i++) logger.info('x'.repeat(20_000), { ratio: NaN });
  wire.backlog = 0;
  wire.drain.open();
  await turn();
  const lines = wire.all('log');
  assert.equal(lines.pop().lost + lines.length, 400);
  assert.deepEqual([lines[0].fields, wire.response(7).result], [{ ratio: 'NaN' }, 1]);
});

test('mistakes in a declaration fail before hello', async () => {
  for (const [methods, message] of [
    [{ work: { rol: 'admin' } }, /methods.work: unknown option rol/],
    [{ other: {} }, /methods.other: the class has no such method/],
    [{ work: { secret: ['password'] } }, /password is not in params/],
    [{ items: {} }, /add stream: true/],
    [['work'], /static methods/],
  ]) {
    const [wire] = await start(
      class extends Run {
        static methods = methods;
        async *items() {}
      },
    );
    assert.match(wire.sent[0].params.message, message);
  }
});

test('health_check needs no declaration, as a method or as a field', async () => {
  for (const kind of [
    class {
      health_check() {
        return false;
      }
    },
    class {
      health_check = () => false;
    },
  ]) {
    const [wire] = await start(class extends kind {});
    assert.equal(wire.all('hello')[0].service.methods[0].role, 'viewer');
    assert.equal((await wire.tell({ id: 7, method: 'invoke', params: { method: 'health_check' } })).result, false);
  }
});
