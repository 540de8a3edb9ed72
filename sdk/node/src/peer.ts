// Peer: JSON-RPC with the node, over any transport. `requests` and `notifications` hold the handlers of the node's messages.
import type { CallSite } from './call_site';
import { type Clock, Condition } from './clock';
import type { Trim } from './declared_result';
import { Errc, type ErrorDocument, RpcError } from './errors';
import { error_document, shortened, summary } from './failure';
import { LARGEST_FRAME, MOST_BYTES_PER_UNIT } from './frames';
import { decode, encode, is_object } from './values';

export const INITIAL_CREDIT = 64; // items of a stream that may be sent before the reader grants more

export interface Transport {
  /** Without `at_once`, the message may wait for the end of the tick. */
  send(text: string, at_once?: boolean): void;
  close(exit_code: number): void;
  /** Bytes that wait for the node to read them. */
  readonly backlog: number;
  /** Resolves when a large backlog has been sent. */
  drained(): Promise<void>;
}

/** Receives the outcome of one request. */
export interface Pending {
  resolve(result: unknown): void;
  reject(error: unknown): void;
  take?(items: unknown[]): void;
  /** Of a call through the proxy. */
  site?: CallSite;
}

interface Message {
  id?: number;
  method?: string;
  params?: unknown;
  result?: unknown;
  error?: ErrorDocument;
}

export class Peer {
  readonly requests = new Map<string, (id: number, params: never) => void>();
  readonly notifications = new Map<string, (params: never) => void>();
  readonly #pending = new Map<number, Pending>();
  readonly #answered: Condition;
  #last_id = 0;
  /** Known after `hello`. */
  node_id = '';

  constructor(
    readonly transport: Transport,
    readonly clock: Clock,
  ) {
    this.#answered = new Condition(clock);
    this.notifications.set('$/item', ({ id, items }: { id: number; items: unknown[] }) => this.#pending.get(id)?.take?.(items));
  }

  /** While this holds, no method begins and no stream continues. */
  get is_congested(): boolean {
    return this.transport.backlog > LARGEST_FRAME;
  }

  /** Throws if `text` is not a message. */
  receive(text: string): void {
    const message = decode(text);
    if (!is_object(message)) throw new TypeError('the node sent a frame that is not a JSON object');
    const { id, method, params, result, error } = message as Message;
    if (id === undefined) this.notifications.get(method ?? '')?.((params ?? {}) as never);
    else if (method !== undefined) this.#serve(id, method, params ?? {});
    else if (error) this.#reject(id, RpcError.read(error));
    else this.#take(id)?.resolve(result);
  }

  /** `params` is JSON text. Returns the id of the request. */
  request(method: string, params: string, pending: Pending): number {
    const id = ++this.#last_id;
    this.#send(`{"jsonrpc":"2.0","id":${id},"method":"${method}","params":${params}}`, 'the request');
    this.#pending.set(id, pending);
    return id;
  }

  /** Rejects the request with `reason`, or returns false if it has ended. */
  cancel(id: number, reason: unknown): boolean {
    const pending = this.#take(id);
    if (!pending) return false;
    this.notify('$/cancel', { id, reason: 'caller' });
    pending.reject(reason);
    return true;
  }

  /** Waits for the responses to all requests, and returns how many are still missing. */
  async settle(limit_ms: number): Promise<number> {
    await this.#answered.until(() => this.#pending.size === 0, limit_ms);
    return this.#pending.size;
  }

  /** `params` is an object or its JSON text. */
  notify(method: string, params: object | string, at_once?: boolean): void {
    const text = typeof params === 'string' ? params : encode(params, method);
    this.#send(`{"jsonrpc":"2.0","method":"${method}","params":${text}}`, method === '$/item' ? 'an item' : method, at_once);
  }

  /** If the result cannot be sent, responds with an error and returns false. */
  respond(id: number, result: unknown, trim?: Trim): boolean {
    try {
      this.#send(`{"jsonrpc":"2.0","id":${id},"result":${encode(trim ? trim(result) : result, 'result')}}`, 'the result');
      return true;
    } catch (error) {
      this.respond_error(id, error);
      return false;
    }
  }

  respond_error(id: number, thrown: unknown): void {
    const error = error_document(thrown);
    try {
      this.#send_error(id, error);
    } catch (why) {
      // All of the message or none: the node cannot mask a part of a secret.
      const message = error.message.length < LARGEST_FRAME / 8 ? error.message : 'the method failed';
      const mark = error.data?.unexpected === true && { data: { unexpected: true } }; // or every caller would get the message
      this.#send_error(id, { code: error.code, message: `${message} [details omitted: ${shortened(summary(why))}]`, ...mark });
    }
  }

  #send_error(id: number, error: ErrorDocument): void {
    this.#send(`{"jsonrpc":"2.0","id":${id},"error":${encode(error, 'error')}}`, 'the error');
  }

  #send(text: string, what: string, at_once?: boolean): void {
    if (text.length * MOST_BYTES_PER_UNIT > LARGEST_FRAME && Buffer.byteLength(text) > LARGEST_FRAME) {
      throw new RpcError(Errc.too_large, `${what} is too large: a message is limited to 16 MiB; send the data in smaller parts`);
    }
    this.transport.send(text, at_once);
  }

  #serve(id: number, method: string, params: unknown): void {
    const handler = this.requests.get(method);
    if (handler) handler(id, params as never);
    else this.respond_error(id, new RpcError(Errc.method_not_found, `unknown request ${method}`));
  }

  #reject(id: number, error: RpcError): void {
    const pending = this.#take(id);
    pending?.site?.add_to(error, this.node_id);
    pending?.reject(error);
  }

  #take(id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    this.#answered.notify();
    return pending;
  }
}
