// Invocation: one running call of a method of this service.
import { Condition } from './clock';
import type { Trim } from './declared_result';
import { Errc, RpcError } from './errors';
import { shortened } from './failure';
import { INITIAL_CREDIT, type Peer } from './peer';
import { make_proxy } from './proxy';
import { Scope } from './scope';
import type { Call, Caller } from './types';
import { encode } from './values';

const NO_CALLER =
  "caller: not available, because all callers share this method's cached results; " +
  'set cache_scope = "caller" to cache a result for each caller';

/** The params of `invoke`. */
export interface Invoke {
  method: string;
  args?: unknown;
  caller?: Caller;
  /** The result is cached for all callers. */
  shared?: boolean;
  /** The rule in force, which service.toml may have set. */
  failed_if?: string;
  ticket?: number;
  limited?: boolean;
  deadline_ms?: number;
  trace?: string;
  tracestate?: string;
}

export class Invocation extends Scope {
  readonly id: number;
  /** For its result, or for each item of its stream. */
  trim: Trim | undefined;
  readonly #peer: Peer;
  readonly #asked: Invoke;
  readonly #began: number;
  #has_ended = false;
  #proxy: Call['proxy'] | undefined;
  #credit = INITIAL_CREDIT;
  #granted: Condition | undefined;
  #unsent_progress: string | undefined;

  constructor(peer: Peer, id: number, asked: Invoke) {
    super();
    this.id = id;
    this.#peer = peer;
    this.#asked = asked;
    this.#began = peer.clock.now();
  }

  get method(): string {
    return this.#asked.method;
  }

  get failed_if(): string | undefined {
    return this.#asked.failed_if;
  }

  get args(): unknown {
    return this.#asked.args ?? {};
  }

  get deadline_ms(): number | undefined {
    return this.#asked.deadline_ms;
  }

  /** Whether its method has a max_concurrency. */
  get is_limited(): boolean {
    return this.#asked.limited === true;
  }

  get trace(): string | undefined {
    return this.#asked.trace;
  }

  override get caller(): Caller {
    if (this.#asked.shared) throw new RpcError(Errc.method_failed, NO_CALLER);
    return this.#asked.caller ?? super.caller;
  }

  override get proxy(): Call['proxy'] {
    this.#proxy ??= make_proxy(this.#peer, this);
    return this.#proxy;
  }

  override get remaining(): number {
    return Math.max(0, this.#began + (this.deadline_ms ?? Infinity) - this.#peer.clock.now()) / 1000;
  }

  override get traceparent(): string {
    return this.trace === undefined || /^00-0{32}/.test(this.trace) ? '' : this.trace;
  }

  override get tracestate(): string {
    return this.#asked.tracestate ?? '';
  }

  /** A getter, so that a method can take it out of its parameter. Of the reports in one tick, the last is sent. */
  override get progress(): Call['progress'] {
    return (value, text = '') => {
      if (!Number.isFinite(value)) throw new TypeError(`progress: expected a number from 0 to 1, got ${value}`);
      if (this.#has_ended) return;
      if (this.#unsent_progress === undefined) process.nextTick(() => this.#send_progress());
      this.#unsent_progress = encode({ id: this.id, value, text: shortened(String(text)) }, 'progress');
    };
  }

  /** JavaScript cannot stop a cancelled method. So its calls keep their parent, and the node refuses them. */
  override parent_for(peer: object): number | undefined {
    return peer === this.#peer && (!this.#has_ended || this.cancelled) ? this.id : undefined;
  }

  override late_members_for(peer: object, is_bound: boolean): string {
    if (peer !== this.#peer) return '';
    const { ticket, method, trace } = this.#asked;
    return `,"parent":${this.id},"after":${encode({ id: this.id, ticket, method, trace, bound: is_bound }, 'after')}`;
  }

  /** Returns false if the call has already had its response. */
  end(): boolean {
    if (this.#has_ended) return false;
    this.#has_ended = true;
    this.#send_progress();
    return true;
  }

  override cancel(reason: RpcError): void {
    super.cancel(reason);
    this.#granted?.notify();
  }

  grant(items: number): void {
    this.#credit += items;
    this.#granted?.notify();
  }

  /** Sends the items as the reader asks for them. Cancellation closes the generator. */
  async stream(source: unknown): Promise<void> {
    const items = await source;
    if (typeof items !== 'object' || items === null || !(Symbol.asyncIterator in items || Symbol.iterator in items)) {
      throw new TypeError(`${this.method}: it has stream: true, so it must be a generator or return an iterable`);
    }
    this.#granted = new Condition(this.#peer.clock);
    for await (const item of items as AsyncIterable<unknown>) {
      if (this.#credit <= 0) await this.#granted.until(() => this.#credit > 0 || this.cancelled);
      while (this.#peer.is_congested) await this.#peer.transport.drained();
      if (this.cancelled) return;
      this.#credit -= 1;
      this.#peer.notify('$/item', `{"id":${this.id},"items":[${encode(this.trim ? this.trim(item) : item, 'item')}]}`);
    }
  }

  #send_progress(): void {
    if (this.#unsent_progress !== undefined) this.#peer.notify('$/progress', this.#unsent_progress);
    this.#unsent_progress = undefined;
  }
}
