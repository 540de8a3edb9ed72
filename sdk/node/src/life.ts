// Life: runs a service from its constructor to cleanup().
import { mkdirSync } from 'node:fs';
import { Background } from './background';
import type { Hooks } from './base_service';
import type { Declaration } from './declaration';
import { summary } from './failure';
import type { Log } from './log';
import { Metrics } from './metrics';
import type { Peer } from './peer';
import { make_proxy } from './proxy';
import { shared } from './scope';
import { Serving } from './serving';
import type { Members, Untyped, Welcome } from './types';
import { encode } from './values';

const LAST_CALLS_MS = 1000; // for calls that nobody awaits, before the process ends

type Config = Record<string, unknown>;

export class Life {
  readonly metrics: Metrics;
  readonly background: Background;
  readonly service: Untyped;
  readonly #members: Members;
  readonly #serving: Serving;
  readonly #extends_base: boolean;

  constructor(
    private readonly peer: Peer,
    private readonly log: Log,
    private readonly declaration: Declaration,
    welcome: Welcome,
  ) {
    this.metrics = new Metrics(peer);
    this.background = new Background(peer.clock, log, this.metrics, () => this.service);
    this.#members = this.#make_members(welcome);
    this.service = this.#construct();
    this.#extends_base = shared.members.has(this.service);
    shared.members.set(this.service, this.#members);
    this.#serving = new Serving(peer, log, declaration, this.service);
  }

  async begin(): Promise<void> {
    const { config, node } = this.#members;
    this.declaration.check_instance(this.service);
    // A class without BaseService gets only these, so that no other name of its own changes its meaning.
    for (const name of ['config', 'node', 'proxy'] as const) {
      if (this.service[name] === undefined) Reflect.set(this.service, name, this.#members[name]);
    }
    if (Object.keys(config).length > 0) this.#set_config(config);
    if (node.state !== null && node.state !== undefined) await this.#run('take_over', node.state);
    await this.#run('initialize');
  }

  /** A class without BaseService may compare the argument with `this.config`, so that changes only afterwards. */
  async change(config: Config): Promise<void> {
    const previous = this.service.config;
    try {
      if (this.#extends_base) this.#set_config(config);
      await this.#run('config_changed', config, previous);
      if (!this.#extends_base) this.#set_config(config);
    } catch (error) {
      this.#set_config(previous);
      throw error;
    }
  }

  /** Returns the response to `shutdown`. */
  async end(grace_ms: number): Promise<object> {
    await Promise.all([this.background.stop(grace_ms), this.#serving.finish(grace_ms)]);
    await this.#clean_up();
    const response = await this.#hand_over();
    const unanswered = await this.peer.settle(LAST_CALLS_MS);
    if (unanswered > 0)
      this.log.logger.warn(`stopping cancels ${unanswered} of the service's own calls; await them in cleanup()`);
    this.metrics.flush();
    return response;
  }

  async #clean_up(): Promise<void> {
    try {
      await this.#run('cleanup');
    } catch (error) {
      this.log.failure('cleanup() failed', error);
    }
  }

  async #hand_over(): Promise<object> {
    try {
      const state = (await this.#run('hand_over')) ?? null;
      encode(state, 'state');
      return { state };
    } catch (error) {
      this.log.failure('hand_over() failed', error);
      return { state: null, state_error: summary(error) };
    }
  }

  #construct(): object {
    shared.constructing = this.#members;
    try {
      return new this.declaration.kind();
    } finally {
      shared.constructing = undefined;
    }
  }

  #set_config(config: Config): void {
    this.#members.config = config;
    if (typeof this.service.config !== 'function') Reflect.set(this.service, 'config', config);
  }

  /** A declared method that needs other arguments, such as `cleanup({ days })`, is not a hook. */
  #run(name: keyof Hooks, ...args: unknown[]): unknown {
    const hook = this.service[name];
    if (typeof hook !== 'function' || (this.declaration.methods.has(name) && hook.length > args.length)) return undefined;
    return hook.apply(this.service, args);
  }

  #make_members(node: Welcome): Members {
    const invalidate = (results: object): void => this.peer.notify('invalidate', { results });
    const { every, spawn, sleep } = this.background;
    return {
      node,
      node_id: node.node,
      generation: node.generation,
      config: node.config ?? {},
      service_name: this.declaration.name,
      get data_dir(): string {
        mkdirSync(node.data_dir, { recursive: true, mode: 0o700 });
        return node.data_dir;
      },
      proxy: make_proxy(this.peer),
      logger: this.log.logger,
      cache: {
        invalidate: (method, params) => invalidate({ method, params }),
        invalidate_service: (service) => invalidate({ service }),
        invalidate_tag: (tag) => invalidate({ tag }),
      },
      counter: (name) => this.metrics.counter(name),
      gauge: (name) => this.metrics.gauge(name),
      every,
      spawn,
      sleep,
    };
  }
}
