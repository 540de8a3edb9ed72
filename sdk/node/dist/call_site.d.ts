import type { RpcError } from './errors';
export declare class CallSite {
    private readonly method;
    private readonly target;
    readonly stack: string;
    /** Records the callers of `entry`. They are converted to text only if the call fails. */
    constructor(method: string, target: string | undefined, entry: (...args: never[]) => unknown);
    /** The message stays as it is, because programs compare it, and a method passes it on to its own caller. */
    add_to(error: RpcError, own_node: string): void;
}
