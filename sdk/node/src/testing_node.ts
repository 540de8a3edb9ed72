// SimulatedNode: the node's side of the host protocol, for the test kit. The service runs on the same Host as in production, and
// every message passes as JSON.
import { randomBytes } from 'node:crypto';
import { Inbox } from './callee';
import { RpcError } from './errors';
import { summary } from './failure';
import { Host } from './host';
import { Peer, type Pending, type Transport } from './peer';
import { cancelled, collected, Replacements } from './testing_calls';
import { SimulatedClock } from './testing_clock';
import { named, node_error, ServiceFailure } from './testing_errors';
import { CheckHistory } from './testing_health';
import { Limits } from './testing_limits';
import type { Rights } from './testing_rights';
import type { Caller, LogLevel, MethodOptions, ServiceClass, Untyped, Welcome } from './types';
import { encode } from './values';

const CALL_SECONDS = 30; // the defaults of a node
const HOOK_MS = 30_000;
const GRACE_MS = 10_000;
const TIMER_GAUGE = 'p2p_timer_failures:'; // a report to the node, not a metric of the service

export interface LogLine {
  level: LogLevel;
  message: string;
  fields: Record<string, unknown>;
}

interface Declared {
  name: string;
  methods: (MethodOptions & { name: string })[];
}

export class SimulatedNode {
  readonly logs: LogLine[] = [];
  readonly metrics = new Map<string, number>();
  readonly progress: { value: number; text: string }[] = [];
  readonly invalidations: object[] = [];
  readonly clock: SimulatedClock;
  readonly host: Host;
  readonly peer: Peer;
  readonly replacements: Replacements;
  caller: Caller;
  shares_results: (method: string) => boolean = () => false;
  declared: Declared = { name: '', methods: [] };
  readonly #failures = new Map<string, unknown>(); // with their causes
  readonly #limits = new Limits(
    (text) => this.host.receive(text),
    (text) => this.peer.receive(text),
  );
  readonly #warned = new Set<string>();
  readonly #checks = new CheckHistory((text) => this.warn(text));

  constructor(
    readonly id: string,
    folder: string,
    io_wait: number,
    readonly rights: Rights,
    private readonly method_settings: object,
  ) {
    this.caller = { user: 'test', role: 'admin', node: id };
    this.clock = new SimulatedClock(() => this.host, io_wait);
    this.clock.ahead_of = (activity) => this.#limits.ahead_of(activity);
    this.peer = new Peer(
      transport_to((text) => this.#limits.to_host(text)),
      this.clock,
    );
    this.host = new Host({ transport: transport_to((text) => this.#limits.to_node(text)), folder, clock: this.clock });
    this.host.log.failure = (what, thrown) => this.fail(what, thrown);
    this.replacements = new Replacements(this);
    this.#on('log', ({ level, message, fields = {} }) => this.logs.push({ level, message, fields }));
    this.#on('metric', ({ counters, gauges }) => this.#add_metrics(counters, gauges));
    this.#on('invalidate', ({ results }) => this.invalidations.push(results));
    this.#on('$/progress', ({ value, text }) => this.progress.push({ value, text }));
  }

  fail(what: string, cause?: unknown): void {
    const message = cause === undefined ? what : `${what}: ${summary(cause)}`;
    this.logs.push({ level: 'error', message, fields: {} });
    this.#failures.set(message, cause);
  }

  /** Throws those that have not been thrown yet. */
  throw_failures(): void {
    if (this.#failures.size === 0) return;
    const failure = new ServiceFailure([...this.#failures.keys()].join('\n'), {
      cause: [...this.#failures.values()].find(Boolean),
    });
    this.#failures.clear();
    throw failure;
  }

  warn(message: string): void {
    if (this.#warned.has(message)) return;
    this.#warned.add(message);
    this.logs.push({ level: 'warn', message, fields: {} });
    process.emitWarning(`${this.declared.name}: ${message}`);
  }

  async start(kind: ServiceClass, welcome: Welcome): Promise<void> {
    this.peer.requests.set('hello', (id, { service }: { service: Declared }) => {
      this.declared = service;
      this.rights.declare(service.name, service.methods);
      this.#limits.declare(service.methods, this.method_settings);
      for (const { name } of service.methods)
        this.replacements.defaults.set(`${service.name}.${name}`, (args, caller) => this.#call_itself(name, args, caller));
      this.peer.respond(id, welcome);
    });
    await this.#hook('initialize()', ({ resolve, reject }) => {
      this.#on('ready', resolve);
      this.#on('failed', ({ message, traceback }) => reject(new ServiceFailure(message, { cause: traceback })));
      void this.host.start(() => kind);
    });
  }

  async configure(config: object): Promise<void> {
    await this.#hook('config_changed()', (pending) => this.peer.request('config', encode({ config }, 'configure'), pending));
  }

  async stop(): Promise<unknown> {
    const { state } = await this.#hook('cleanup()', (pending) =>
      this.peer.request('shutdown', `{"grace_ms":${GRACE_MS}}`, pending),
    );
    return state;
  }

  /** Cancels a call of the service, and those that it makes, unless it has ended. */
  cancel(id: number, reason: RpcError): void {
    if (this.peer.cancel(id, reason)) this.rights.scope_of(id)?.cancel(cancelled());
  }

  options_of(method: string): MethodOptions | undefined {
    return this.declared.methods.find(({ name }) => name === method);
  }

  /** The result of a stream is the list of its items. */
  call(method: string, args: object, caller = this.caller): { id: number; result: Promise<unknown> } {
    if (this.options_of(method)?.stream) {
      const { id, items } = this.stream(method, args, caller);
      return { id, result: collected(items) };
    }
    let id = 0;
    const result = new Promise((resolve, reject) => {
      if (method === 'health_check' && !this.options_of(method)) resolve({ status: 'healthy' });
      else id = this.#invoke(method, args, caller, { resolve, reject });
    });
    if (method === 'health_check') void result.catch(() => false).then((found) => this.#checks.add(found));
    return { id, result };
  }

  stream(method: string, args: object, caller = this.caller): { id: number; items: AsyncGenerator<unknown> } {
    const inbox = new Inbox(this.peer);
    const id = this.#invoke(method, args, caller, inbox);
    return { id, items: this.#read(id, inbox) };
  }

  async *#read(id: number, inbox: Inbox): AsyncGenerator<unknown> {
    try {
      while (await inbox.has_more()) {
        yield inbox.items.shift();
        this.peer.notify('$/credit', { id, items: 1 });
      }
    } finally {
      this.cancel(id, cancelled());
    }
  }

  #call_itself(method: string, args: object, caller: Caller): unknown {
    const call = this.options_of(method)?.stream ? this.stream(method, args, caller) : this.call(method, args, caller);
    this.clock.follow(call.id);
    return 'items' in call ? call.items : call.result;
  }

  #invoke(method: string, args: object, caller: Caller, pending: Pending): number {
    const deadline_ms = (this.options_of(method)?.timeout || CALL_SECONDS) * 1000;
    const trace = `00-${randomBytes(16).toString('hex')}-${randomBytes(8).toString('hex')}-01`;
    const ending = (how: 'resolve' | 'reject') => (outcome: unknown) => {
      cancel_timer();
      pending[how](outcome instanceof RpcError ? named(outcome) : outcome);
    };
    const limited = this.#limits.applies_to(method) || undefined;
    const params = encode({ method, args, deadline_ms, caller, trace, limited, shared: this.shares_results(method) }, method);
    const id = this.peer.request('invoke', params, { resolve: ending('resolve'), reject: ending('reject'), take: pending.take });
    this.rights.begin(id, caller);
    const expire = (): void => this.cancel(id, node_error('timeout', `${method}: the deadline has passed`));
    const cancel_timer = this.clock.deadline(deadline_ms, expire);
    return id;
  }

  #hook(name: string, begin: (pending: Pending) => void): Promise<Untyped> {
    let cancel_timer = (): void => {};
    const ended = new Promise((resolve, reject) => {
      cancel_timer = this.clock.deadline(HOOK_MS, () => reject(node_error('timeout', `${name}: the deadline has passed`)));
      begin({ resolve, reject });
    });
    return this.clock.finish('hook', ended.finally(cancel_timer));
  }

  #on(notification: string, handler: (params: Untyped) => void): void {
    this.peer.notifications.set(notification, handler);
  }

  #add_metrics(counters: Record<string, number>, gauges: Record<string, number>): void {
    for (const [name, value] of Object.entries(gauges)) if (!name.startsWith(TIMER_GAUGE)) this.metrics.set(name, value);
    for (const [name, amount] of Object.entries(counters)) this.metrics.set(name, (this.metrics.get(name) ?? 0) + amount);
  }
}

/** Delivers each message in the scope of its sender. */
function transport_to(receive: (text: string) => void): Transport {
  return {
    send: (text) => void Promise.resolve().then(() => receive(text)),
    close: () => {},
    backlog: 0,
    drained: async () => {},
  };
}
