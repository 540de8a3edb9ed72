"use strict";
// The time of a host. The test kit replaces it.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Condition = exports.system_clock = void 0;
const LONGEST_TIMEOUT_MS = 2 ** 31 - 1; // setTimeout turns a longer one into 1 ms
exports.system_clock = {
    now: () => process.uptime() * 1000,
    after(ms, run) {
        let timer;
        const wait = (left) => {
            timer = left > LONGEST_TIMEOUT_MS ? setTimeout(wait, LONGEST_TIMEOUT_MS, left - LONGEST_TIMEOUT_MS) : setTimeout(run, left);
        };
        wait(ms);
        return () => clearTimeout(timer);
    },
};
/** Lets code wait until a condition holds. Whatever may have made it true calls `notify`. */
class Condition {
    clock;
    #waiting = new Set();
    constructor(clock) {
        this.clock = clock;
    }
    notify() {
        if (this.#waiting.size > 0)
            for (const check of this.#waiting)
                check();
    }
    /** Also returns after `limit_ms`. */
    until(holds, limit_ms) {
        return new Promise((resolve) => {
            const end = () => {
                this.#waiting.delete(check);
                cancel?.();
                resolve();
            };
            const check = () => {
                if (holds())
                    end();
            };
            const cancel = limit_ms === undefined ? undefined : this.clock.after(limit_ms, end);
            this.#waiting.add(check);
            check();
        });
    }
}
exports.Condition = Condition;
