import { type Health } from './testing_health';
import { type Answer, type RecordedCall } from './testing_calls';
import { type Fault, type FaultOptions } from './testing_errors';
import { Fleet } from './testing_fleet';
import { type LogLine } from './testing_node';
import { type EmittedEvent } from './testing_reports';
import { Store } from './testing_store';
import type { Caller, Role, ServiceClass, Untyped } from './types';
export { ServiceFailure } from './testing_errors';
export type { StartedJob } from './testing_fleet';
export type { Outcome, Runbook } from './testing_runbook';
export { type Answer, type EmittedEvent, Fleet, type LogLine, type RecordedCall, Store };
export interface HarnessOptions {
    /** By default, `config` of service.toml. */
    config?: Record<string, unknown>;
    /** The values of the variables that service.toml names. */
    vars?: Record<string, string>;
    replace?: Record<string, Answer>;
    /** Goes to take_over(). */
    state?: unknown;
    /** The first values, or the `store` of another harness to share. */
    store?: Store | Record<string, unknown>;
    fleet?: Fleet;
    epoch?: number;
    /** By default, a temporary folder. */
    data_dir?: string;
    node_id?: string;
    /** Where service.toml is, if the service is given as a class; by default, the current directory. */
    folder?: string | URL;
    /** Real seconds for which the clock waits for work that does not sleep; 5 by default. */
    io_wait?: number;
}
/** A call from `begin`. If it fails, and neither `result` nor `cancel` was called, `stop` rejects. */
export interface RunningCall {
    readonly done: boolean;
    result(): Promise<Untyped>;
    cancel(): Promise<void>;
}
/** A service's folder or class. */
type Source = string | URL | ServiceClass;
export declare class ServiceHarness {
    #private;
    private readonly source;
    private readonly options;
    readonly store: Store;
    readonly fleet: Fleet;
    /** Those that the service has made. */
    readonly calls: RecordedCall[];
    /** Whose identity each of them had. */
    readonly callers: Caller[];
    /** Those that the service has emitted. */
    readonly events: EmittedEvent[];
    readonly logs: LogLine[];
    readonly progress: {
        value: number;
        text: string;
    }[];
    /** Of cached results. */
    readonly invalidations: object[];
    static start(source: Source, options?: HarnessOptions): Promise<ServiceHarness>;
    /** Does not start the service, so that the test can first prepare what initialize() needs. */
    constructor(source: Source, options?: HarnessOptions);
    get service(): Untyped;
    /** Counters and gauges by name. */
    get metrics(): Record<string, number>;
    /** The texts of the raised problems by name. */
    get problems(): Record<string, string>;
    /** Simulated seconds since the start. */
    get elapsed(): number;
    /** Answers the service's calls to `method` ("prices.get"). A broadcast gets one answer for each `node`. */
    replace(method: string, answer: Answer, options?: {
        node?: string;
    }): void;
    /** For a replacement that takes simulated time. */
    sleep(seconds: number): Promise<void>;
    /** Fails the next requests to the store; "outcome_unknown" affects only writes. */
    fail_store(reason: Fault, options?: FaultOptions): void;
    /** Makes `subscriber` receive the service's `event` ("sold"). It succeeds unless `answer` is or throws an RpcError. */
    subscribe(subscriber: string, event: string, answer?: Answer): void;
    /** Makes it miss all events, like a subscriber that is down, until it subscribes again. */
    stop_subscriber(subscriber: string): void;
    /** Sets the caller of later calls; at first "test" with the role "admin". */
    call_as(user: string, role: Role): void;
    /** Runs initialize() and the first run of the timers. If it rejects, the service does not run. */
    start(): Promise<this>;
    /** Ends timers and tasks, and runs cleanup(). Returns the result of hand_over(). */
    stop(): Promise<Untyped>;
    /** Returns the result, or a stream's items. If the method sleeps, the clock moves until it returns or times out. */
    call(method: string, args?: object): Promise<Untyped>;
    /** Runs `health_check`, and returns what a node makes of it. */
    health(): Promise<Health>;
    /** Yields the items of a stream. Leaving the loop cancels the call. */
    stream(method: string, args?: object): AsyncGenerator<Untyped>;
    /** Runs a call until it waits, without moving the clock: for calls that overlap or are cancelled. */
    begin(method: string, args?: object): Promise<RunningCall>;
    /** Moves the clock, and runs all timers and sleeps that become due, in order. */
    advance(seconds: number): Promise<void>;
    /** Replaces `config` and runs config_changed(). If that throws, this rejects, and the old settings stay. */
    configure(config: Record<string, unknown>): Promise<void>;
    /** Calls the method that `events` in service.toml gives for `name`. */
    deliver(name: string, data?: unknown): Promise<void>;
}
