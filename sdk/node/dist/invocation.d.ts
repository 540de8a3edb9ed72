import type { Trim } from './declared_result';
import { RpcError } from './errors';
import { type Peer } from './peer';
import { Scope } from './scope';
import type { Call, Caller } from './types';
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
export declare class Invocation extends Scope {
    #private;
    readonly id: number;
    /** For its result, or for each item of its stream. */
    trim: Trim | undefined;
    constructor(peer: Peer, id: number, asked: Invoke);
    get method(): string;
    get failed_if(): string | undefined;
    get args(): unknown;
    get deadline_ms(): number | undefined;
    /** Whether its method has a max_concurrency. */
    get is_limited(): boolean;
    get trace(): string | undefined;
    get caller(): Caller;
    get proxy(): Call['proxy'];
    get remaining(): number;
    get traceparent(): string;
    get tracestate(): string;
    /** A getter, so that a method can take it out of its parameter. Of the reports in one tick, the last is sent. */
    get progress(): Call['progress'];
    /** JavaScript cannot stop a cancelled method. So its calls keep their parent, and the node refuses them. */
    parent_for(peer: object): number | undefined;
    late_members_for(peer: object, is_bound: boolean): string;
    /** Returns false if the call has already had its response. */
    end(): boolean;
    cancel(reason: RpcError): void;
    grant(items: number): void;
    /** Sends the items as the reader asks for them. Cancellation closes the generator. */
    stream(source: unknown): Promise<void>;
}
