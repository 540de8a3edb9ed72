import { RpcError } from './errors';
import { Host } from './host';
import { Peer } from './peer';
import { Replacements } from './testing_calls';
import { SimulatedClock } from './testing_clock';
import type { Rights } from './testing_rights';
import type { Caller, LogLevel, MethodOptions, ServiceClass, Welcome } from './types';
export interface LogLine {
    level: LogLevel;
    message: string;
    fields: Record<string, unknown>;
}
interface Declared {
    name: string;
    methods: (MethodOptions & {
        name: string;
    })[];
}
export declare class SimulatedNode {
    #private;
    readonly id: string;
    readonly rights: Rights;
    private readonly method_settings;
    readonly logs: LogLine[];
    readonly metrics: Map<string, number>;
    readonly progress: {
        value: number;
        text: string;
    }[];
    readonly invalidations: object[];
    readonly clock: SimulatedClock;
    readonly host: Host;
    readonly peer: Peer;
    readonly replacements: Replacements;
    caller: Caller;
    shares_results: (method: string) => boolean;
    declared: Declared;
    constructor(id: string, folder: string, io_wait: number, rights: Rights, method_settings: object);
    fail(what: string, cause?: unknown): void;
    /** Throws those that have not been thrown yet. */
    throw_failures(): void;
    warn(message: string): void;
    start(kind: ServiceClass, welcome: Welcome): Promise<void>;
    configure(config: object): Promise<void>;
    stop(): Promise<unknown>;
    /** Cancels a call of the service, and those that it makes, unless it has ended. */
    cancel(id: number, reason: RpcError): void;
    options_of(method: string): MethodOptions | undefined;
    /** The result of a stream is the list of its items. */
    call(method: string, args: object, caller?: Caller): {
        id: number;
        result: Promise<unknown>;
    };
    stream(method: string, args: object, caller?: Caller): {
        id: number;
        items: AsyncGenerator<unknown>;
    };
}
export {};
