import type { Declaration } from './declaration';
import type { Log } from './log';
import type { Peer } from './peer';
import type { Untyped } from './types';
export declare class Serving {
    #private;
    private readonly peer;
    private readonly log;
    private readonly declaration;
    private readonly service;
    constructor(peer: Peer, log: Log, declaration: Declaration, service: Untyped);
    /** Gives running calls `grace_ms` to end, and cancels the rest. */
    finish(grace_ms: number): Promise<void>;
}
