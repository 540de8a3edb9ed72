import { type Peer } from './peer';
import type { BroadcastOptions, CallOptions } from './proxy_types';
interface Options extends CallOptions {
    stream?: boolean;
    all?: boolean | BroadcastOptions;
    explain?: boolean;
    outcome?: boolean;
}
export declare class Callee {
    #private;
    private readonly peer;
    constructor(peer: Peer, names: string[]);
    call(args?: unknown, options?: Options): Promise<unknown> | AsyncIterableIterator<unknown>;
}
export {};
