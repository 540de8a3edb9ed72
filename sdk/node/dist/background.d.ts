import { type Clock } from './clock';
import type { Log } from './log';
import type { Metrics } from './metrics';
import { Scope } from './scope';
import type { Task, Work } from './types';
export declare class Background {
    #private;
    private readonly clock;
    private readonly log;
    private readonly metrics;
    private readonly service;
    constructor(clock: Clock, log: Log, metrics: Metrics, service: () => object);
    get tasks(): Iterable<Scope>;
    readonly spawn: (work: Work) => Task;
    readonly every: (seconds: number, tick: Work, name?: string) => Task;
    readonly sleep: (seconds: number) => Promise<void>;
    /** The response to `ping`. */
    report(): object;
    /** No timer begins a run until `resume_timers`. Resolves when those that are running have finished. */
    hold_timers(): Promise<void>;
    resume_timers(): void;
    /** Cancels all tasks, and waits up to `grace_ms` for them to end. */
    stop(grace_ms: number): Promise<void>;
}
