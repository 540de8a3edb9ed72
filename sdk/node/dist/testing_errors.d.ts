import { Errc, RpcError } from './errors';
type Detail = Record<string, unknown>;
/** What a node would only log: an exception in a timer, a task or cleanup(). Also a call that the test has not replaced. */
export declare class ServiceFailure extends Error {
    name: string;
}
export declare function node_error(code: keyof typeof Errc, message: string, data?: Detail): RpcError;
/** With `data.code`, which a node adds. */
export declare function named(error: RpcError): RpcError;
export declare function check(is_valid: unknown, message: string, data?: Detail): asserts is_valid;
export declare function is_text(value: unknown, least_bytes: number, most_bytes: number): value is string;
declare const FAULTS: {
    readonly no_writer: readonly ['unavailable', 'there is no writer', {
        readonly sent: false;
        readonly retry_after: 1;
    }];
    readonly outcome_unknown: readonly ['unavailable', 'outcome unknown: the response was lost', {
        readonly sent: true;
    }];
    readonly not_placed: readonly ['forbidden', 'this copy has been replaced', {}];
};
export type Fault = keyof typeof FAULTS;
export interface FaultOptions {
    times?: number;
    /** Whether a request with an unknown outcome takes effect; by default it does. */
    applied?: boolean;
}
/** The failures that a test has planned for requests to the writer. */
export declare class Faults {
    #private;
    private readonly subject;
    constructor(subject: string);
    plan(reason: Fault, { times, applied }?: FaultOptions): void;
    read<T>(request: () => T): T;
    write<T>(request: () => T, detail?: Detail): T;
}
export {};
