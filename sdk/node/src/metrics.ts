// Metrics: the counters and gauges of a service. Changes are sent once per second, so frequent updates are cheap.
import type { Peer } from './peer';
import type { Counter, Gauge } from './types';
import { well_formed } from './values';

const INTERVAL_MS = 1000;
const LARGEST_GAUGE = 1e18; // the node ignores larger values

export class Metrics {
  readonly #counters = new Map<string, number>(); // added since the last message
  readonly #gauges = new Map<string, number>();
  #cancel_timer: (() => void) | undefined;

  constructor(private readonly peer: Peer) {}

  counter(name: string): Counter {
    const key = well_formed(name);
    return {
      add: (amount = 1) => {
        if (!Number.isSafeInteger(amount) || amount < 0)
          throw new TypeError(`counter ${name}: expected an integer, 0 or more, got ${amount}`);
        this.#change(this.#counters, key, (this.#counters.get(key) ?? 0) + amount);
      },
    };
  }

  gauge(name: string): Gauge {
    const key = well_formed(name);
    return {
      set: (value) => {
        if (!Number.isFinite(value) || Math.abs(value) > LARGEST_GAUGE)
          throw new TypeError(`gauge ${name}: expected a number from -1e18 to 1e18, got ${value}`);
        this.#change(this.#gauges, key, value);
      },
    };
  }

  flush(): void {
    if (!this.#cancel_timer) return;
    this.#cancel_timer();
    this.#cancel_timer = undefined;
    this.peer.notify('metric', { counters: this.#counters, gauges: this.#gauges });
    this.#counters.clear();
    this.#gauges.clear();
  }

  #change(values: Map<string, number>, name: string, value: number): void {
    values.set(name, value);
    this.#cancel_timer ??= this.peer.clock.after(INTERVAL_MS, () => this.flush());
  }
}
