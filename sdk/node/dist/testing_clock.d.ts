import type { Clock } from './clock';
import { type Scope } from './scope';
/** A task, the id of a call, or a hook such as initialize(). */
export type Activity = Scope | number | 'hook';
interface Observed {
    readonly tasks: Iterable<Scope>;
    flush_metrics(): void;
}
export declare class SimulatedClock implements Clock {
    #private;
    private readonly host;
    private readonly io_wait;
    /** The calls behind which an activity is queued. */
    ahead_of: (activity: Activity) => Activity[];
    /** The clock waits for a busy activity for up to `io_wait` real seconds. */
    constructor(host: () => Observed, io_wait: number);
    now(): number;
    after(ms: number, run: () => void): () => void;
    /** Like `after`, but the running code does not count as sleeping. */
    deadline(ms: number, run: () => void): () => void;
    sleep(ms: number): Promise<void>;
    /** While that call sleeps, so does the running code. */
    follow(call: number): void;
    /** Runs the service until it waits, without moving the clock. */
    settle(): Promise<void>;
    advance(ms: number): Promise<void>;
    /** Moves the clock until `work` ends. If its activity stays busy, the clock runs no faster than the real one. */
    finish<T>(activity: Activity, work: Promise<T>): Promise<T>;
}
export {};
