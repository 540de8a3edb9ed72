// The time of a host. The test kit replaces it.

export interface Clock {
  /** Monotonic milliseconds. */
  now(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, run: () => void): () => void;
}

const LONGEST_TIMEOUT_MS = 2 ** 31 - 1; // setTimeout turns a longer one into 1 ms

export const system_clock: Clock = {
  now: () => process.uptime() * 1000,
  after(ms, run) {
    let timer: NodeJS.Timeout;
    const wait = (left: number): void => {
      timer = left > LONGEST_TIMEOUT_MS ? setTimeout(wait, LONGEST_TIMEOUT_MS, left - LONGEST_TIMEOUT_MS) : setTimeout(run, left);
    };
    wait(ms);
    return () => clearTimeout(timer);
  },
};

/** Lets code wait until a condition holds. Whatever may have made it true calls `notify`. */
export class Condition {
  readonly #waiting = new Set<() => void>();

  constructor(private readonly clock: Clock) {}

  notify(): void {
    if (this.#waiting.size > 0) for (const check of this.#waiting) check();
  }

  /** Also returns after `limit_ms`. */
  until(holds: () => boolean, limit_ms?: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waiting.delete(check);
        cancel?.();
        resolve();
      };
      const check = (): void => {
        if (holds()) end();
      };
      const cancel = limit_ms === undefined ? undefined : this.clock.after(limit_ms, end);
      this.#waiting.add(check);
      check();
    });
  }
}
