// ServiceHarness: runs a service in a test, without a node (docs/reference/node-test-kit.md).
//
//   const shop = await ServiceHarness.start('services/shop', { config: { tax: 20 }, replace: { 'prices.get': 100 } });
//   assert.equal(await shop.call('total', { item: 'tea' }), 120);
//   await shop.advance(3600); // runs the timers of an hour at once
//   await shop.stop();
//
// Errors: a failed call rejects with its RpcError. What a node would only log rejects the current or next step with ServiceFailure.
// Limits: only `every`, `sleep`, jobs and deadlines use the simulated clock. Roles and the result cache do not apply.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { check_options } from './options';
import { load_service } from './source';
import { type Health, verdict_of_check } from './testing_health';
import { type Answer, cancelled, type RecordedCall } from './testing_calls';
import { type Fault, type FaultOptions, Faults } from './testing_errors';
import { Fleet } from './testing_fleet';
import { type LogLine, SimulatedNode } from './testing_node';
import { type EmittedEvent, Reports } from './testing_reports';
import { Settings } from './testing_settings';
import { Store } from './testing_store';
import type { Caller, Role, ServiceClass, Untyped, Welcome } from './types';

export { ServiceFailure } from './testing_errors';
export type { StartedJob } from './testing_fleet';
export type { Outcome, Runbook } from './testing_runbook';
export { type Answer, type EmittedEvent, Fleet, type LogLine, type RecordedCall, Store };

const OPTIONS = ['config', 'vars', 'replace', 'state', 'store', 'fleet', 'epoch', 'data_dir', 'node_id', 'folder', 'io_wait'];

export interface HarnessOptions {
  /** By default, `config` of service.toml. */
  config?: Record<string, unknown>;
  /** The values of the variables that service.toml names. */
  vars?: Record<string, string>;
  replace?: Record<string, Answer>;
  /** Goes to take_over(). */
  state?: unknown;
  /** The first values, or the `store` of another harness to share. */
  store?: Store | Record<string, unknown>;
  fleet?: Fleet;
  epoch?: number;
  /** By default, a temporary folder. */
  data_dir?: string;
  node_id?: string;
  /** Where service.toml is, if the service is given as a class; by default, the current directory. */
  folder?: string | URL;
  /** Real seconds for which the clock waits for work that does not sleep; 5 by default. */
  io_wait?: number;
}

/** A call from `begin`. If it fails, and neither `result` nor `cancel` was called, `stop` rejects. */
export interface RunningCall {
  readonly done: boolean;
  result(): Promise<Untyped>;
  cancel(): Promise<void>;
}

/** A service's folder or class. */
type Source = string | URL | ServiceClass;

export class ServiceHarness {
  readonly store: Store;
  readonly fleet: Fleet;
  /** Those that the service has made. */
  readonly calls: RecordedCall[];
  /** Whose identity each of them had. */
  readonly callers: Caller[];
  /** Those that the service has emitted. */
  readonly events: EmittedEvent[];
  readonly logs: LogLine[];
  readonly progress: { value: number; text: string }[];
  /** Of cached results. */
  readonly invalidations: object[];
  readonly #folder: string;
  readonly #settings: Settings;
  readonly #node: SimulatedNode;
  readonly #reports: Reports;
  readonly #store_faults = new Faults('store');
  readonly #unread = new Map<Promise<unknown>, string>(); // results of `begin`, with their methods
  #state: 'new' | 'running' | 'stopped' = 'new';
  #temporary: string | undefined;

  static async start(source: Source, options?: HarnessOptions): Promise<ServiceHarness> {
    return new ServiceHarness(source, options).start();
  }

  /** Does not start the service, so that the test can first prepare what initialize() needs. */
  constructor(
    private readonly source: Source,
    private readonly options: HarnessOptions = {},
  ) {
    check_options('ServiceHarness', options, OPTIONS);
    const { store, fleet = new Fleet(), node_id = 'test-node', folder = '.', io_wait = 5 } = options;
    const place = typeof source === 'function' ? folder : source;
    this.#folder = resolve(typeof place === 'string' ? place : fileURLToPath(place));
    this.#settings = new Settings(this.#folder);
    this.#node = new SimulatedNode(node_id, this.#folder, io_wait, this.#settings.rights(node_id), this.#settings.methods());
    this.#node.shares_results = (method) => this.#settings.shares_results(method, this.#node.options_of(method));
    this.#reports = new Reports(
      node_id,
      () => this.#node.declared.name,
      (message) => this.logs.push({ level: 'warn', message, fields: {} }),
    );
    this.store = store instanceof Store ? store : new Store(store);
    this.fleet = fleet;
    this.calls = this.#node.replacements.calls;
    this.callers = this.#node.replacements.callers;
    this.events = this.#reports.events;
    this.logs = this.#node.logs;
    this.progress = this.#node.progress;
    this.invalidations = this.#node.invalidations;
    this.#add_node_methods();
    for (const [method, answer] of Object.entries(options.replace ?? {})) this.replace(method, answer);
  }

  get service(): Untyped {
    return this.#node.host.service;
  }

  /** Counters and gauges by name. */
  get metrics(): Record<string, number> {
    return Object.fromEntries(this.#node.metrics);
  }

  /** The texts of the raised problems by name. */
  get problems(): Record<string, string> {
    return Object.fromEntries(this.#reports.problems);
  }

  /** Simulated seconds since the start. */
  get elapsed(): number {
    return this.#node.clock.now() / 1000;
  }

  /** Answers the service's calls to `method` ("prices.get"). A broadcast gets one answer for each `node`. */
  replace(method: string, answer: Answer, options: { node?: string } = {}): void {
    check_options('replace', options, ['node']);
    this.#node.replacements.add(method, answer, options.node ?? this.#node.id);
  }

  /** For a replacement that takes simulated time. */
  sleep(seconds: number): Promise<void> {
    return this.#node.clock.sleep(milliseconds('sleep', seconds));
  }

  /** Fails the next requests to the store; "outcome_unknown" affects only writes. */
  fail_store(reason: Fault, options?: FaultOptions): void {
    this.#store_faults.plan(reason, options);
  }

  /** Makes `subscriber` receive the service's `event` ("sold"). It succeeds unless `answer` is or throws an RpcError. */
  subscribe(subscriber: string, event: string, answer?: Answer): void {
    this.#reports.subscribe(subscriber, event, answer);
  }

  /** Makes it miss all events, like a subscriber that is down, until it subscribes again. */
  stop_subscriber(subscriber: string): void {
    this.#reports.stop_subscriber(subscriber);
  }

  /** Sets the caller of later calls; at first "test" with the role "admin". */
  call_as(user: string, role: Role): void {
    this.#node.caller = { user, role, node: this.#node.id };
  }

  /** Runs initialize() and the first run of the timers. If it rejects, the service does not run. */
  async start(): Promise<this> {
    if (this.#state !== 'new') throw new Error('start: a harness starts only once; create another one');
    const kind = typeof this.source === 'function' ? this.source : await load_service(this.#folder);
    const welcome = this.#welcome();
    this.#state = 'running';
    try {
      await this.#step(() => this.#node.start(kind, welcome));
    } catch (error) {
      await this.stop().catch(() => {}); // the first error is the cause
      throw error;
    }
    return this;
  }

  /** Ends timers and tasks, and runs cleanup(). Returns the result of hand_over(). */
  async stop(): Promise<Untyped> {
    if (this.#state !== 'running') return null;
    for (const [result, method] of this.#unread) result.catch((error) => this.#node.fail(`${method} failed unnoticed`, error));
    try {
      return await this.#step(() => this.#node.stop());
    } finally {
      this.#state = 'stopped';
      if (this.#temporary) rmSync(this.#temporary, { recursive: true, force: true });
    }
  }

  /** Returns the result, or a stream's items. If the method sleeps, the clock moves until it returns or times out. */
  call(method: string, args: object = {}): Promise<Untyped> {
    return this.#step(() => {
      const { id, result } = this.#node.call(method, args);
      return this.#node.clock.finish(id, result);
    });
  }

  /** Runs `health_check`, and returns what a node makes of it. */
  health(): Promise<Health> {
    return this.#step(() => {
      const { id, result } = this.#node.call('health_check', {});
      return this.#node.clock.finish(
        id,
        result.then(verdict_of_check, (): Health => 'unhealthy'),
      );
    });
  }

  /** Yields the items of a stream. Leaving the loop cancels the call. */
  async *stream(method: string, args: object = {}): AsyncGenerator<Untyped> {
    if (!this.#node.options_of(method)?.stream) throw new TypeError(`the service has no method ${method} with stream: true`);
    const { id, items } = await this.#step(async () => this.#node.stream(method, args));
    const next = () => this.#step(() => this.#node.clock.finish(id, items.next()));
    try {
      for (let item = await next(); !item.done; item = await next()) yield item.value;
    } finally {
      await this.#node.clock.finish(id, items.return(null));
    }
  }

  /** Runs a call until it waits, without moving the clock: for calls that overlap or are cancelled. */
  async begin(method: string, args: object = {}): Promise<RunningCall> {
    const { id, result } = await this.#step(async () => this.#node.call(method, args));
    const call = {
      done: false,
      result: () => {
        this.#unread.delete(result);
        return this.#step(() => this.#node.clock.finish(id, result));
      },
      cancel: () => {
        if (!call.done) this.#unread.delete(result);
        this.#node.cancel(id, cancelled());
        return this.advance(0);
      },
    };
    this.#unread.set(result, method);
    void Promise.allSettled([result]).then(() => Object.assign(call, { done: true }));
    await this.advance(0);
    return call;
  }

  /** Moves the clock, and runs all timers and sleeps that become due, in order. */
  advance(seconds: number): Promise<void> {
    return this.#step(() => this.#node.clock.advance(milliseconds('advance', seconds)));
  }

  /** Replaces `config` and runs config_changed(). If that throws, this rejects, and the old settings stay. */
  configure(config: Record<string, unknown>): Promise<void> {
    return this.#step(() => this.#node.configure(config));
  }

  /** Calls the method that `events` in service.toml gives for `name`. */
  async deliver(name: string, data: unknown = name === 'reset' ? {} : null): Promise<void> {
    for (const method of this.#settings.handlers_of(name)) await this.call(method, { name, data });
  }

  async #step<T>(work: () => Promise<T>): Promise<T> {
    if (this.#state !== 'running') throw new Error('the service is not running; use `await ServiceHarness.start(...)`');
    try {
      return await work();
    } finally {
      this.#node.throw_failures();
    }
  }

  #add_node_methods(): void {
    const { id, clock, replacements } = this.#node;
    const epoch = (): number => this.options.epoch ?? 0;
    const all = {
      epoch,
      ...this.store.handlers(this.#store_faults),
      ...this.fleet.handlers(id, clock),
      ...this.#reports.handlers,
    };
    for (const [name, handler] of Object.entries(all)) replacements.defaults.set(`_node.${name}`, handler);
  }

  #welcome(): Welcome {
    const config = this.#settings.config(this.options.config, this.options.vars);
    this.#temporary = mkdtempSync(join(tmpdir(), 'p2p-test-'));
    const { data_dir = this.#temporary, state = null } = this.options;
    const node_version = require('../package.json').version;
    return {
      node: this.#node.id,
      role: 'worker',
      port: 0,
      node_version,
      generation: 1,
      log_level: 'debug',
      data_dir,
      config,
      state,
    };
  }
}

function milliseconds(subject: string, seconds: number): number {
  if (Number.isFinite(seconds) && seconds >= 0) return seconds * 1000;
  throw new TypeError(`${subject}: expected a finite number of seconds, 0 or more, got ${seconds}`);
}
