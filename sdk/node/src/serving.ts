// Serving: runs the methods that the node requests. Each request gets exactly one response; a cancelled one gets it at once.
// The node counts a call against max_concurrency until its method's promise has settled.
// A method that returns a plain value costs no promise.
import { Condition } from './clock';
import type { Declaration } from './declaration';
import { keeping_failure } from './declared_result';
import { Errc, RpcError } from './errors';
import { is_cancellation } from './failure';
import { Invocation, type Invoke } from './invocation';
import type { Log } from './log';
import type { Peer } from './peer';
import { shared } from './scope';
import type { Untyped } from './types';

const UNWIND_MS = 1000; // for cancelled methods to end when the service stops
/** If a method passes such an error of a nested call on, its own caller cannot tell where that came from. */
const MISTAKES: number[] = [Errc.invalid_params, Errc.method_not_found, Errc.method_failed];

export class Serving {
  readonly #running = new Map<number, Invocation>(); // without a response yet
  readonly #counted = new Set<Invocation>(); // those with a max_concurrency whose promise has not settled
  readonly #changed: Condition;
  #unsettled = 0; // promises of methods, including cancelled ones

  constructor(
    private readonly peer: Peer,
    private readonly log: Log,
    private readonly declaration: Declaration,
    private readonly service: Untyped,
  ) {
    this.#changed = new Condition(peer.clock);
    peer.requests.set('invoke', (id, asked: Invoke) => this.#begin(new Invocation(peer, id, asked)));
    peer.notifications.set('$/cancel', ({ id, reason }: { id: number; reason?: string }) => this.#cancel(id, reason ?? 'caller'));
    peer.notifications.set('$/credit', ({ id, items }: { id: number; items: number }) => this.#running.get(id)?.grant(items));
  }

  /** Gives running calls `grace_ms` to end, and cancels the rest. */
  async finish(grace_ms: number): Promise<void> {
    await this.#changed.until(() => this.#running.size === 0, grace_ms);
    for (const id of this.#running.keys()) this.#cancel(id, 'the service is stopping');
    await this.#changed.until(() => this.#unsettled === 0, UNWIND_MS);
  }

  #begin(call: Invocation): void {
    if (call.cancelled) return;
    if (this.peer.is_congested) {
      this.#running.set(call.id, call);
      void this.peer.transport.drained().then(() => this.#begin(call));
      return;
    }
    try {
      const result = shared.scope.run(call, () => this.#run(call));
      if (result instanceof Promise) this.#await(call, result);
      else this.#succeed(call, result);
    } catch (error) {
      this.#fail(call, error);
    }
  }

  #run(call: Invocation): unknown {
    const { method: name, args } = call;
    const method = this.declaration.methods.get(name);
    if (!method) throw new RpcError(Errc.method_not_found, `no method ${name}`);
    method.validate?.(args);
    call.trim = keeping_failure(method.trim, call.failed_if ?? method.options.failed_if);
    const own = this.service[name]; // may be data of the same name
    const body = typeof own === 'function' ? own : this.declaration.kind.prototype[name];
    if (typeof body !== 'function') throw new TypeError(`${name} is declared in static methods, but is not a function`);
    const result = body.call(this.service, args, call);
    if (method.options.stream) return call.stream(result);
    return typeof result?.then === 'function' ? Promise.resolve(result) : result; // a lazy thenable must start in this scope
  }

  #await(call: Invocation, result: Promise<unknown>): void {
    this.#running.set(call.id, call);
    this.#unsettled += 1;
    if (call.is_limited) this.#counted.add(call);
    result.then(
      (value) => {
        this.#settle(call);
        this.#succeed(call, value);
      },
      (error) => {
        this.#settle(call);
        this.#fail(call, error);
      },
    );
  }

  #settle(call: Invocation): void {
    this.#unsettled -= 1;
    if (call.is_limited && this.#counted.delete(call) && call.cancelled) this.peer.notify('$/ended', { id: call.id });
  }

  #succeed(call: Invocation, result: unknown): void {
    if (this.#end(call)) this.peer.respond(call.id, result, call.trim);
  }

  #fail(call: Invocation, error: unknown): void {
    if (error instanceof RpcError && error.method && MISTAKES.includes(error.code))
      this.log.logger.warn(`${call.method} passes on ${error.stack?.replace(/\n +/g, ' ')}`);
    if (this.#end(call)) this.peer.respond_error(call.id, error);
    else if (!is_cancellation(error)) this.log.failure(`${call.method} failed after it was cancelled`, error);
  }

  #end(call: Invocation): boolean {
    this.#running.delete(call.id);
    this.#changed.notify();
    return call.end();
  }

  #cancel(id: number, why: string): void {
    const call = this.#running.get(id);
    if (!call) return;
    const reason = new RpcError(Errc.cancelled, `cancelled: ${why}`);
    if (this.#counted.has(call)) this.peer.notify('$/continues', { id });
    this.#fail(call, reason);
    call.cancel(reason);
  }
}
