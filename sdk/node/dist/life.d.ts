import { Background } from './background';
import type { Declaration } from './declaration';
import type { Log } from './log';
import { Metrics } from './metrics';
import type { Peer } from './peer';
import type { Untyped, Welcome } from './types';
type Config = Record<string, unknown>;
export declare class Life {
    #private;
    private readonly peer;
    private readonly log;
    private readonly declaration;
    readonly metrics: Metrics;
    readonly background: Background;
    readonly service: Untyped;
    constructor(peer: Peer, log: Log, declaration: Declaration, welcome: Welcome);
    begin(): Promise<void>;
    /** A class without BaseService may compare the argument with `this.config`, so that changes only afterwards. */
    change(config: Config): Promise<void>;
    /** Returns the response to `shutdown`. */
    end(grace_ms: number): Promise<object>;
}
export {};
