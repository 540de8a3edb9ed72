export interface Clock {
    /** Monotonic milliseconds. */
    now(): number;
    /** Returns a function that cancels the timer. */
    after(ms: number, run: () => void): () => void;
}
export declare const system_clock: Clock;
/** Lets code wait until a condition holds. Whatever may have made it true calls `notify`. */
export declare class Condition {
    #private;
    private readonly clock;
    constructor(clock: Clock);
    notify(): void;
    /** Also returns after `limit_ms`. */
    until(holds: () => boolean, limit_ms?: number): Promise<void>;
}
