// Callee: a method of another service, and the three ways to call it: for its result, for its items, and on many nodes.
import { CallSite } from './call_site';
import { Condition } from './clock';
import { type ErrorDocument, RpcError } from './errors';
import { check_options } from './options';
import { INITIAL_CREDIT, type Peer, type Pending } from './peer';
import type { BroadcastOptions, CallOptions } from './proxy_types';
import { type Scope, shared } from './scope';
import { encode, is_object } from './values';

interface Options extends CallOptions {
  stream?: boolean;
  all?: boolean | BroadcastOptions;
  explain?: boolean;
  outcome?: boolean;
}

const FLAGS = ['idempotent', 'as_service', 'stream', 'explain', 'outcome'] as const;
const OPTIONS = ['target', 'timeout_ms', 'signal', 'all', ...FLAGS];
const CREDIT_STEP = INITIAL_CREDIT / 2;

export class Callee {
  readonly #name: string;
  readonly #method: string; // without the target
  readonly #target: string | undefined;
  readonly #head: string; // the members of `params` that all calls share

  constructor(
    private readonly peer: Peer,
    names: string[],
    private readonly bound?: Scope,
  ) {
    this.#name = names.join('.');
    this.#method = `${names[0]}.${names.at(-1)}`;
    this.#target = names.length > 2 ? this.#checked_target(names.slice(1, -1).join('.')) : undefined;
    this.#head = encode({ service: names[0], method: names.at(-1), target: this.#target }, 'proxy').slice(0, -1);
  }

  call(args?: unknown, options?: Options): Promise<unknown> | AsyncIterableIterator<unknown> {
    const scope = this.bound ?? shared.scope.getStore();
    const site = new CallSite(this.#method, options?.target ?? this.#target, this.call);
    if (options?.stream) return this.#items(scope, args, options, site);
    const response = new Promise((resolve, reject) => this.#send(scope, args, options, { resolve, reject, site }));
    return options?.all ? response.then(answers_in) : response;
  }

  /** The call starts with the iteration, and is cancelled when that ends early. */
  async *#items(scope: Scope | undefined, args: unknown, options: Options, site: CallSite): AsyncIterableIterator<unknown> {
    const inbox = new Inbox(this.peer, site);
    const id = this.#send(scope, args, options, inbox);
    try {
      for (let count = 1; inbox.items.length > 0 || (await inbox.has_more()); count++) {
        yield inbox.items.shift();
        if (count % CREDIT_STEP === 0) this.peer.notify('$/credit', { id, items: CREDIT_STEP });
      }
    } finally {
      this.peer.cancel(id, null);
    }
  }

  #send(scope: Scope | undefined, args: unknown, options: Options | undefined, pending: Pending): number {
    if (args !== undefined && typeof args !== 'object') {
      throw new TypeError(`${this.#name}: pass the arguments in an object, such as { name: value }`);
    }
    const parent = options?.as_service && scope?.cancelled ? undefined : scope?.parent_for(this.peer);
    const inherited = parent === undefined ? this.#late_members(scope, options) : `,"parent":${parent},"outlive":true`;
    const chosen = options === undefined ? '' : this.#members_for(options);
    const params = `${this.#head},"args":${encode(args ?? {}, 'args')}${chosen}${inherited}}`;
    const method = options?.all ? 'broadcast' : 'call';
    const task = parent === undefined ? scope : undefined; // the node itself cancels the calls of a parent
    if (!task && !options?.signal) return this.peer.request(method, params, pending);
    return this.#send_cancellable(method, params, pending, task, options?.signal);
  }

  /** The store and events always have the service's identity. */
  #late_members(scope: Scope | undefined, options: Options | undefined): string {
    if (!scope || options?.as_service || this.#method.startsWith('_node.')) return '';
    return scope.late_members_for(this.peer, this.bound !== undefined);
  }

  #send_cancellable(method: string, params: string, pending: Pending, task?: Scope, signal?: AbortSignal): number {
    signal?.throwIfAborted();
    const ending = (how: 'resolve' | 'reject') => (outcome: unknown) => {
      leave_task?.();
      signal?.removeEventListener('abort', abort);
      pending[how](outcome);
    };
    const { take, site } = pending;
    const id = this.peer.request(method, params, { resolve: ending('resolve'), reject: ending('reject'), take, site });
    const abort = (): boolean => this.peer.cancel(id, signal?.reason);
    const leave_task = task?.on_cancel((reason) => this.peer.cancel(id, reason));
    signal?.addEventListener('abort', abort);
    return id;
  }

  /** The options as members of `params`. The node would ignore those of a wrong type. */
  #members_for(options: Options): string {
    check_options(this.#name, options, OPTIONS);
    const { target, timeout_ms, all } = options;
    let text = '';
    for (const flag of FLAGS) if (options[flag]) text += `,"${flag}":true`;
    if (target !== undefined) text += `,"target":${encode(this.#checked_target(target), 'target')}`;
    const timeout = timeout_ms === undefined ? undefined : this.#checked_timeout(timeout_ms);
    if (!all) return timeout === undefined ? text : `${text},"timeout_ms":${timeout}`;
    if (all !== true && !is_object(all)) this.#refuse('all must be true or an object of options; select nodes with target');
    if (options.stream || options.explain) this.#refuse('all cannot be combined with stream or explain');
    return `${text},"options":${encode({ timeout_ms: timeout, ...(all === true ? {} : all) }, 'all')}`;
  }

  #checked_target(target: unknown): string {
    if (this.#target !== undefined) this.#refuse('the name already selects a node; leave out target');
    if (typeof target !== 'string' || target === '') this.#refuse('target must be a string such as "web-1" or "role:worker"');
    return target;
  }

  #checked_timeout(ms: unknown): number {
    if (typeof ms !== 'number' || !(ms >= 0)) this.#refuse('timeout_ms must be a number, 0 or more');
    return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
  }

  #refuse(why: string): never {
    throw new TypeError(`${this.#name}: ${why}`);
  }
}

/** The unread items of a stream, and how it has ended. */
export class Inbox implements Pending {
  readonly items: unknown[] = [];
  readonly #changed: Condition;
  #end: { error?: unknown } | undefined;

  constructor(
    peer: Peer,
    readonly site?: CallSite,
  ) {
    this.#changed = new Condition(peer.clock);
  }

  readonly take = (items: unknown[]): void => {
    this.items.push(...items);
    this.#changed.notify();
  };

  resolve(): void {
    this.#end = {};
    this.#changed.notify();
  }

  reject(error: unknown): void {
    this.#end = { error };
    this.#changed.notify();
  }

  /** Throws the stream's error after its last item. */
  async has_more(): Promise<boolean> {
    await this.#changed.until(() => this.items.length > 0 || this.#end !== undefined);
    if (this.items.length > 0) return true;
    if (this.#end && 'error' in this.#end) throw this.#end.error;
    return false;
  }
}

function answers_in(response: unknown): object[] {
  const { results } = response as { results: { error?: ErrorDocument }[] };
  return results.map((row) => ({ result: null, duration_ms: 0, ...row, error: row.error ? RpcError.read(row.error) : null }));
}
