// The test kit's clock. It jumps to the next timer only when the service's tasks, and the call that the test awaits, all sleep on
// it. Work that does not sleep waits for something real, such as a file, and a jump would make it time out.
import { setImmediate, setTimeout } from 'node:timers';
import { promisify } from 'node:util';
import type { Clock } from './clock';
import { Invocation } from './invocation';
import { type Scope, shared } from './scope';

// Taken now, because the test may install fake timers.
const next_turn = promisify(setImmediate);
const pause = promisify(setTimeout);
const { uptime } = process;
const POLL_MS = 2;

/** A task, the id of a call, or a hook such as initialize(). */
export type Activity = Scope | number | 'hook';

interface Timer {
  at: number;
  run: () => void;
  sleeper: Activity | undefined;
}

interface Observed {
  readonly tasks: Iterable<Scope>;
  flush_metrics(): void;
}

export class SimulatedClock implements Clock {
  readonly #timers: Timer[] = []; // in the order in which they run
  readonly #busy_since = new Map<Activity, number>(); // real seconds
  readonly #callers = new Map<Activity, Activity>(); // of the calls that the service makes to itself
  readonly #awaited = new Set<Activity>();
  #now = 0;
  /** The calls behind which an activity is queued. */
  ahead_of: (activity: Activity) => Activity[] = () => [];

  /** The clock waits for a busy activity for up to `io_wait` real seconds. */
  constructor(
    private readonly host: () => Observed,
    private readonly io_wait: number,
  ) {}

  now(): number {
    return this.#now;
  }

  after(ms: number, run: () => void): () => void {
    return this.#add(ms, run, this.#current());
  }

  /** Like `after`, but the running code does not count as sleeping. */
  deadline(ms: number, run: () => void): () => void {
    return this.#add(ms, run, undefined);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** While that call sleeps, so does the running code. */
  follow(call: number): void {
    this.#callers.set(call, this.#current());
  }

  /** Runs the service until it waits, without moving the clock. */
  async settle(): Promise<void> {
    for (;;) {
      await next_turn();
      this.host().flush_metrics(); // their timer is no sleep
      const busy = [...this.host().tasks, ...this.#awaited].filter((activity) => this.#holds_clock(activity));
      if (busy.length === 0) return;
      await pause(POLL_MS);
    }
  }

  async advance(ms: number): Promise<void> {
    const end = rounded(this.#now + ms);
    do await this.settle();
    while (this.#run_next(end));
    this.#now = Math.max(this.#now, end);
  }

  /** Moves the clock until `work` ends. If its activity stays busy, the clock runs no faster than the real one. */
  async finish<T>(activity: Activity, work: Promise<T>): Promise<T> {
    const end = (): void => {
      this.#awaited.delete(activity);
      this.#busy_since.delete(activity);
    };
    this.#awaited.add(activity);
    work.then(end, end);
    for (await this.settle(); this.#awaited.has(activity); await this.settle()) {
      if ([...this.#awaited].every((each) => this.#sleeps(each))) this.#run_next(Infinity);
      else await this.#pass_real_time();
    }
    return work;
  }

  async #pass_real_time(): Promise<void> {
    const end = this.#now + POLL_MS;
    await pause(POLL_MS);
    if (!this.#run_next(end)) this.#now = Math.max(this.#now, end);
  }

  #current(): Activity {
    const scope = shared.scope.getStore();
    return scope instanceof Invocation ? (this.#callers.get(scope.id) ?? scope.id) : (scope ?? 'hook');
  }

  #sleeps(activity: Activity): boolean {
    const ahead = this.ahead_of(activity);
    if (ahead.length > 0) return ahead.every((each) => this.#sleeps(each));
    return this.#timers.some((timer) => timer.sleeper === activity);
  }

  #holds_clock(activity: Activity): boolean {
    if (this.#sleeps(activity)) return false;
    const since = this.#busy_since.get(activity) ?? uptime();
    this.#busy_since.set(activity, since);
    return uptime() - since < this.io_wait;
  }

  #add(ms: number, run: () => void, sleeper: Activity | undefined): () => void {
    const timer = { at: rounded(this.#now + Math.max(ms, 1)), run, sleeper }; // 1 ms, as with setTimeout
    this.#timers.splice(this.#timers.findLastIndex((other) => other.at <= timer.at) + 1, 0, timer);
    return () => {
      const index = this.#timers.indexOf(timer);
      if (index >= 0) this.#timers.splice(index, 1);
    };
  }

  #run_next(end: number): boolean {
    const [timer] = this.#timers;
    if (!timer || timer.at > end) return false;
    this.#timers.shift();
    this.#now = Math.max(this.#now, timer.at);
    if (timer.sleeper) this.#busy_since.delete(timer.sleeper);
    timer.run();
    return true;
  }
}

/** To microseconds, so that sums of fractions meet. */
function rounded(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}
