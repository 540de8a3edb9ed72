import type { Peer } from './peer';
import type { Logger } from './types';
export declare class Log {
    #private;
    private readonly peer;
    readonly logger: Logger;
    constructor(peer: Peer);
    /** An unknown level turns logging off. */
    set_level(level: string): void;
    failure(what: string, thrown: unknown): void;
    report_loss(): void;
}
