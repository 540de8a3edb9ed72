import type { CallSite } from './call_site';
import { type Clock } from './clock';
import type { Trim } from './declared_result';
export declare const INITIAL_CREDIT = 64;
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
export declare class Peer {
    #private;
    readonly transport: Transport;
    readonly clock: Clock;
    readonly requests: Map<string, (id: number, params: never) => void>;
    readonly notifications: Map<string, (params: never) => void>;
    /** Known after `hello`. */
    node_id: string;
    constructor(transport: Transport, clock: Clock);
    /** While this holds, no method begins and no stream continues. */
    get is_congested(): boolean;
    /** Throws if `text` is not a message. */
    receive(text: string): void;
    /** `params` is JSON text. Returns the id of the request. */
    request(method: string, params: string, pending: Pending): number;
    /** Rejects the request with `reason`, or returns false if it has ended. */
    cancel(id: number, reason: unknown): boolean;
    /** Waits for the responses to all requests, and returns how many are still missing. */
    settle(limit_ms: number): Promise<number>;
    /** `params` is an object or its JSON text. */
    notify(method: string, params: object | string, at_once?: boolean): void;
    /** If the result cannot be sent, responds with an error and returns false. */
    respond(id: number, result: unknown, trim?: Trim): boolean;
    respond_error(id: number, thrown: unknown): void;
}
