"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Metrics = void 0;
const values_1 = require("./values");
const INTERVAL_MS = 1000;
const LARGEST_GAUGE = 1e18; // the node ignores larger values
class Metrics {
    peer;
    #counters = new Map(); // added since the last message
    #gauges = new Map();
    #cancel_timer;
    constructor(peer) {
        this.peer = peer;
    }
    counter(name) {
        const key = (0, values_1.well_formed)(name);
        return {
            add: (amount = 1) => {
                if (!Number.isSafeInteger(amount) || amount < 0)
                    throw new TypeError(`counter ${name}: expected an integer, 0 or more, got ${amount}`);
                this.#change(this.#counters, key, (this.#counters.get(key) ?? 0) + amount);
            },
        };
    }
    gauge(name) {
        const key = (0, values_1.well_formed)(name);
        return {
            set: (value) => {
                if (!Number.isFinite(value) || Math.abs(value) > LARGEST_GAUGE)
                    throw new TypeError(`gauge ${name}: expected a number from -1e18 to 1e18, got ${value}`);
                this.#change(this.#gauges, key, value);
            },
        };
    }
    flush() {
        if (!this.#cancel_timer)
            return;
        this.#cancel_timer();
        this.#cancel_timer = undefined;
        this.peer.notify('metric', { counters: this.#counters, gauges: this.#gauges });
        this.#counters.clear();
        this.#gauges.clear();
    }
    #change(values, name, value) {
        values.set(name, value);
        this.#cancel_timer ??= this.peer.clock.after(INTERVAL_MS, () => this.flush());
    }
}
exports.Metrics = Metrics;
