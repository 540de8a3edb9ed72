// Connects a service in Node.js to the node, by the host protocol (docs/protocol/service-host.md). Needs no packages.
//
//   node host.js FOLDER SOCKET          FOLDER/main.js exports the service, a class:
//
//   static SERVICE_NAME                 default: the name of the folder
//   static info                         { description, version, dependencies, ... }; optional
//   static methods                      { name: { description, public, role, params, ... } }: the callable methods
//   name({ param = 1 }, call)           a method; with `stream: true` in its entry, an async generator
//   initialize() cleanup()              run before the first call and after the last one; optional, like the following
//   config_changed(config)              runs when the settings have changed; if it throws, the old ones stay;
//                                       without this method, the node reloads the service instead
//   hand_over() take_over(state)        pass state from the old version to the new one when the service is reloaded
//
// The object has `config`, `node` (the node's response to `hello`) and `proxy`, which calls other services. Output of
// `console` goes to the node's log, with the trace of the call. An error with an integer `code` reaches the caller
// unchanged, any other as method_failed.
'use strict';
const { AsyncLocalStorage } = require('node:async_hooks');
const net = require('node:net');
const path = require('node:path');
const { format } = require('node:util');

const [folder, address] = process.argv.slice(2);
const largest = 16 * 1024 * 1024; // bytes of a frame
const room = 64; // items of a stream that may be sent before the reader grants more

const socket = net.connect(address);
const asked = new Map(); // our requests without a response yet, by id
const running = new Map(); // running calls of our methods, by id
const current = new AsyncLocalStorage(); // the call that the current code belongs to
let last = 0; // id of our last request
let service;

const failure = (code, message, data) => Object.assign(new Error(message), { code, data });

// ---- Frames. An invalid frame throws an uncaught error, which ends the process, as the protocol requires.
let size = 0; // of the frame being received; 0: its length comes next
socket.on('readable', () => {
  for (let bytes; (bytes = socket.read(size || 4)) !== null; ) {
    if (size > 0) {
      size = 0;
      receive(JSON.parse(bytes));
    } else {
      size = bytes.readUInt32BE();
      if (size === 0 || size > largest) throw new Error(`a frame of ${size} bytes`);
    }
  }
});
socket.on('close', () => process.exit()); // the node has ended, or we have shut down

function send(message) {
  const text = JSON.stringify({ jsonrpc: '2.0', ...message });
  const length = Buffer.byteLength(text);
  if (length > largest) throw failure(-32009, `a message of ${length} bytes exceeds the frame size limit`);
  const frame = Buffer.allocUnsafe(4 + length);
  frame.writeUInt32BE(length);
  frame.write(text, 4);
  socket.write(frame);
}

function request(method, params) {
  return new Promise((resolve, reject) => {
    send({ id: ++last, method, params });
    asked.set(last, { resolve, reject });
  });
}

function receive({ id, method, params, result, error }) {
  if (method !== undefined) return id === undefined ? notifications[method]?.(params) : answer(id, method, params);
  if (error) asked.get(id)?.reject(failure(error.code, error.message, error.data));
  else asked.get(id)?.resolve(result);
  asked.delete(id);
}

async function answer(id, method, params) {
  try {
    if (!requests[method]) throw failure(-32601, `${method}: no such request`);
    send({ id, result: (await requests[method](params, id)) ?? null });
  } catch (error) {
    send({ id, error: described(error) });
  }
  running.get(id)?.ended();
  if (method === 'shutdown') socket.destroySoon();
}

function described(error) {
  const message = String(error?.message ?? error);
  if (Number.isInteger(error?.code)) return { code: error.code, message, data: error.data };
  return { code: -32000, message, data: { traceback: error?.stack } };
}

// ---- Messages from the node. The objects have no prototype, or `toString` would be a valid request.
const notifications = {
  __proto__: null,
  '$/cancel': ({ id }) => running.get(id)?.cancel(),
  '$/credit': ({ id, items }) => running.get(id)?.grant(items),
};

const requests = {
  __proto__: null,
  ping: () => ({}),
  invoke: (params, id) => new Call(id, params).run(),
  async config({ config }) {
    await service.config_changed?.(config);
    if (typeof service.config !== 'function') Reflect.set(service, 'config', config);
    return {};
  },
  async shutdown() {
    await Promise.all([...running.values()].map((call) => call.end));
    await service?.cleanup?.();
    return { state: (await service?.hand_over?.()) ?? null };
  },
};

// A running call; the method gets it as its second parameter. It has `caller`, `signal`, which is aborted when the call
// is cancelled, and `progress(0.4, 'copying')`, which reports progress to the caller.
class Call {
  #credit = room;
  #abort = new AbortController();
  #wake = () => {};

  constructor(id, { method, args = {}, caller, trace, deadline_ms }) {
    Object.assign(this, { id, method, args, caller, trace, deadline_ms, signal: this.#abort.signal });
    this.end = new Promise((resolve) => (this.ended = () => resolve(running.delete(id))));
    running.set(id, this);
  }

  run() {
    if (!Object.hasOwn(Run.methods, this.method)) throw failure(-32601, `${this.method}: no such method`);
    const cancelled = new Promise((_, no) => this.signal.addEventListener('abort', () => no(this.signal.reason)));
    const work = async () => {
      const own = service[this.method]; // may be data of the same name
      const result = (typeof own === 'function' ? own : Run.prototype[this.method]).call(service, this.args, this);
      return Run.methods[this.method].stream ? this.#pass_on(result) : result;
    };
    this.work = current.run(this, work);
    return Promise.race([cancelled, this.work]);
  }

  async #pass_on(items) {
    for await (const item of items) {
      while (this.#credit === 0 && !this.signal.aborted) await new Promise((resolve) => (this.#wake = resolve));
      this.signal.throwIfAborted(); // also ends the generator
      this.#credit -= 1;
      send({ method: '$/item', params: { id: this.id, items: [item] } });
    }
  }

  progress = (value, text) => send({ method: '$/progress', params: { id: this.id, value, text } });

  // The response is sent at once, but the method counts against max_concurrency until it has ended.
  cancel() {
    const ended = () => send({ method: '$/ended', params: { id: this.id } });
    send({ method: '$/continues', params: { id: this.id } });
    Promise.resolve(this.work).then(ended, ended);
    this.#abort.abort(failure(-32010, 'cancelled'));
    this.#wake();
  }

  grant(items) {
    this.#credit += items;
    this.#wake();
  }
}

// ---- Messages from the service. proxy.system.get_system_info({}) calls a method of the service `system`; a name in
// between selects the node: proxy.system.coordinator.get_system_info({}). A second argument has options of the
// protocol's `call` request: { timeout_ms: 500 }.
const proxy = (...names) =>
  new Proxy(() => {}, {
    get: (_, name) => (name === 'then' || typeof name === 'symbol' ? undefined : proxy(...names, name)),
    apply(_, self, [args = {}, more]) {
      const [service, method, target] = [names[0], names.at(-1), names.slice(1, -1).join('.') || undefined];
      return request('call', { service, method, target, args, parent: current.getStore()?.id, ...more });
    },
  });

for (const word of ['debug', 'log', 'info', 'warn', 'error']) {
  const level = word === 'log' ? 'info' : word;
  console[word] = (...words) =>
    send({ method: 'log', params: { level, message: format(...words), parent: current.getStore()?.id } });
}

// ---- Start.
// The node sends SIGUSR1 to a service that does not respond; without a handler Node.js would open its debugger's port.
process.on('SIGUSR1', () => {});
const Run = require(path.resolve(folder, 'main.js'));

// The service may use these names itself. Only settings in service.toml replace a `config` that it has set.
function give(name, value) {
  const own = service[name];
  const settings = name === 'config' && typeof own !== 'function' && Object.keys(value ?? {}).length > 0;
  if (own === undefined || settings) Reflect.set(service, name, value);
}

async function start() {
  const methods = Object.entries(Run.methods).map(([name, options]) => ({ name, ...options }));
  const config_changed = typeof Run.prototype.config_changed === 'function';
  const node = await request('hello', {
    protocol: 1,
    token: process.env.P2P_TOKEN,
    pid: process.pid,
    language: `node ${process.version}`,
    service: { name: Run.SERVICE_NAME ?? path.basename(path.resolve(folder)), ...Run.info, methods, config_changed },
  });
  try {
    service = new Run();
    Object.entries({ config: node.config, node, proxy: proxy() }).forEach((one) => give(...one));
    if (node.state != null) await service.take_over?.(node.state);
    await service.initialize?.();
    send({ method: 'ready' });
  } catch (error) {
    send({ method: 'failed', params: { message: String(error), traceback: error?.stack } });
    process.exitCode = 1;
    socket.destroySoon();
  }
}
start();
