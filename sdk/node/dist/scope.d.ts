import type { RpcError } from './errors';
import type { Call, Caller, Members } from './types';
export declare class Scope implements Call {
    #private;
    get caller(): Caller;
    get proxy(): Call['proxy'];
    get remaining(): number;
    get traceparent(): string;
    get tracestate(): string;
    get trace_id(): string;
    get progress(): Call['progress'];
    get cancelled(): boolean;
    get signal(): AbortSignal;
    /** The `parent` of messages that are sent over this connection. */
    parent_for(_peer: object): number | undefined;
    /** Once its method has ended, the members of a call from which the node decides whose rights that has. */
    late_members_for(_peer: object, _is_bound: boolean): string;
    /** Returns a function that removes the listener. */
    on_cancel(listener: (reason: RpcError) => void): () => void;
    cancel(reason: RpcError): void;
}
/**
 * A service may install its own copy of this package, of another release than the host's. The copies meet only here, and
 * through the public interfaces, so keep these members compatible.
 */
interface Shared {
    scope: {
        getStore(): Scope | undefined;
        run<T>(scope: Scope | undefined, work: () => T): T;
    };
    /** What the host provides, by service. */
    members: WeakMap<object, Members>;
    /** Of the service whose constructor is running. */
    constructing?: Members | undefined;
}
export declare const shared: Shared;
/** The running call. Outside of a call, its caller and trace are empty. */
export declare function context(): Call;
export {};
