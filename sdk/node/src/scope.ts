// Scope: the call or background task to which the running code belongs. It follows promises and callbacks.
import { AsyncLocalStorage } from 'node:async_hooks';
import { setMaxListeners } from 'node:events';
import type { RpcError } from './errors';
import type { Call, Caller, Members } from './types';

export class Scope implements Call {
  #reason: RpcError | undefined;
  #controller: AbortController | undefined; // these two are created on demand: most calls need neither
  #listeners: Set<(reason: RpcError) => void> | undefined;

  get caller(): Caller {
    return { user: '', role: '', node: '' };
  }

  get proxy(): Call['proxy'] {
    throw new TypeError('proxy: no method is running; take it from the call in the method, or use the option as_service here');
  }

  get remaining(): number {
    return Infinity;
  }

  get traceparent(): string {
    return '';
  }

  get tracestate(): string {
    return '';
  }

  get trace_id(): string {
    return this.traceparent.slice(3, 35);
  }

  get progress(): Call['progress'] {
    return () => {};
  }

  get cancelled(): boolean {
    return this.#reason !== undefined;
  }

  get signal(): AbortSignal {
    if (!this.#controller) {
      this.#controller = new AbortController();
      setMaxListeners(Infinity, this.#controller.signal); // many concurrent calls may share it
    }
    if (this.#reason) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  /** The `parent` of messages that are sent over this connection. */
  parent_for(_peer: object): number | undefined {
    return undefined;
  }

  /** Once its method has ended, the members of a call from which the node decides whose rights that has. */
  late_members_for(_peer: object, _is_bound: boolean): string {
    return '';
  }

  /** Returns a function that removes the listener. */
  on_cancel(listener: (reason: RpcError) => void): () => void {
    this.#listeners ??= new Set();
    this.#listeners.add(listener);
    return () => this.#listeners?.delete(listener);
  }

  cancel(reason: RpcError): void {
    if (this.#reason) return;
    this.#reason = reason;
    for (const listener of this.#listeners ?? []) listener(reason);
    shared.scope.run(this, () => this.#controller?.abort(reason));
  }
}

/**
 * A service may install its own copy of this package, of another release than the host's. The copies meet only here, and
 * through the public interfaces, so keep these members compatible.
 */
interface Shared {
  scope: { getStore(): Scope | undefined; run<T>(scope: Scope | undefined, work: () => T): T };
  /** What the host provides, by service. */
  members: WeakMap<object, Members>;
  /** Of the service whose constructor is running. */
  constructing?: Members | undefined;
}

const SHARED = Symbol.for('p2p-admin-service.shared');
const globals = globalThis as { [SHARED]?: Shared };
globals[SHARED] ??= { scope: new AsyncLocalStorage<Scope | undefined>(), members: new WeakMap() };
export const shared: Shared = globals[SHARED];

/** The running call. Outside of a call, its caller and trace are empty. */
export function context(): Call {
  return shared.scope.getStore() ?? new Scope();
}
