import { RpcError } from './errors';
import type { Peer } from './peer';
import type { SimulatedClock } from './testing_clock';
import { type Rights } from './testing_rights';
import type { Caller, Untyped } from './types';
type Handler = (args: Untyped) => unknown;
export type Handlers = Record<string, Handler>;
/** A result, an RpcError, or a function of the arguments. For a stream, a list or a generator function. */
export type Answer = Handler | object | string | number | bigint | boolean | null | undefined;
export interface RecordedCall {
    /** "prices.get" */
    method: string;
    args: Untyped;
    /** The node or selector; empty if the service gave none. */
    target: string;
}
interface Surroundings {
    readonly id: string;
    readonly peer: Peer;
    readonly clock: SimulatedClock;
    readonly rights: Rights;
    fail(what: string, cause?: unknown): void;
    warn(text: string): void;
}
export declare function answered(answer: Answer, args: unknown): Promise<unknown>;
export declare class Replacements {
    #private;
    private readonly node;
    readonly calls: RecordedCall[];
    /** One for each of `calls`. */
    readonly callers: Caller[];
    /** The methods of `_node` and of the service itself, unless the test replaces them. */
    readonly defaults: Map<string, (args: Untyped, caller: Caller) => unknown>;
    constructor(node: Surroundings);
    add(method: string, answer: Answer, node: string): void;
}
export declare const cancelled: () => RpcError;
export declare function collected(items: AsyncIterable<unknown>): Promise<unknown[]>;
export {};
