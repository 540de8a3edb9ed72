import { type Clock } from './clock';
import { Log } from './log';
import { type Transport } from './peer';
import { type Scope } from './scope';
import type { ServiceClass } from './types';
export interface HostOptions {
    transport: Transport;
    /** The service's folder, as an absolute path. */
    folder: string;
    clock?: Clock;
    token?: string;
}
type Load = () => ServiceClass | Promise<ServiceClass>;
export declare class Host {
    #private;
    private readonly options;
    readonly log: Log;
    constructor(options: HostOptions);
    get service(): object | undefined;
    get tasks(): Iterable<Scope>;
    /** Resolves when it has sent `ready` or `failed`. */
    start(load: Load): Promise<void>;
    receive(text: string): void;
    flush_metrics(): void;
}
export {};
