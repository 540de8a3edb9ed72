import { RpcError } from './errors';
import type { Peer } from './peer';
import type { SimulatedClock } from './testing_clock';
import type { Untyped } from './types';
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
    fail(what: string, cause?: unknown): void;
    warn(text: string): void;
}
export declare function answered(answer: Answer, args: unknown): Promise<unknown>;
export declare class Replacements {
    #private;
    private readonly node;
    readonly calls: RecordedCall[];
    /** The methods of `_node` and of the service itself, unless the test replaces them. */
    readonly defaults: Map<string, Handler>;
    constructor(node: Surroundings);
    add(method: string, answer: Answer, node: string): void;
}
export declare const cancelled: () => RpcError;
export declare function collected(items: AsyncIterable<unknown>): Promise<unknown[]>;
export {};
