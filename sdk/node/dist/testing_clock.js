"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.SimulatedClock = void 0;
// The test kit's clock. It jumps to the next timer only when the service's tasks, and the call that the test awaits, all sleep on
// it. Work that does not sleep waits for something real, such as a file, and a jump would make it time out.
const node_timers_1 = require("node:timers");
const node_util_1 = require("node:util");
const invocation_1 = require("./invocation");
const scope_1 = require("./scope");
// Taken now, because the test may install fake timers.
const next_turn = (0, node_util_1.promisify)(node_timers_1.setImmediate);
const pause = (0, node_util_1.promisify)(node_timers_1.setTimeout);
const { uptime } = process;
const POLL_MS = 2;
class SimulatedClock {
    host;
    io_wait;
    #timers = []; // in the order in which they run
    #busy_since = new Map(); // real seconds
    #callers = new Map(); // of the calls that the service makes to itself
    #awaited = new Set();
    #now = 0;
    /** The calls behind which an activity is queued. */
    ahead_of = () => [];
    /** The clock waits for a busy activity for up to `io_wait` real seconds. */
    constructor(host, io_wait) {
        this.host = host;
        this.io_wait = io_wait;
    }
    now() {
        return this.#now;
    }
    after(ms, run) {
        return this.#add(ms, run, this.#current());
    }
    /** Like `after`, but the running code does not count as sleeping. */
    deadline(ms, run) {
        return this.#add(ms, run, undefined);
    }
    sleep(ms) {
        return new Promise((resolve) => this.after(ms, resolve));
    }
    /** While that call sleeps, so does the running code. */
    follow(call) {
        this.#callers.set(call, this.#current());
    }
    /** Runs the service until it waits, without moving the clock. */
    async settle() {
        for (;;) {
            await next_turn();
            this.host().flush_metrics(); // their timer is no sleep
            const busy = [...this.host().tasks, ...this.#awaited].filter((activity) => this.#holds_clock(activity));
            if (busy.length === 0)
                return;
            await pause(POLL_MS);
        }
    }
    async advance(ms) {
        const end = rounded(this.#now + ms);
        do
            await this.settle();
        while (this.#run_next(end));
        this.#now = Math.max(this.#now, end);
    }
    /** Moves the clock until `work` ends. If its activity stays busy, the clock runs no faster than the real one. */
    async finish(activity, work) {
        const end = () => {
            this.#awaited.delete(activity);
            this.#busy_since.delete(activity);
        };
        this.#awaited.add(activity);
        work.then(end, end);
        for (await this.settle(); this.#awaited.has(activity); await this.settle()) {
            if ([...this.#awaited].every((each) => this.#sleeps(each)))
                this.#run_next(Infinity);
            else
                await this.#pass_real_time();
        }
        return work;
    }
    async #pass_real_time() {
        const end = this.#now + POLL_MS;
        await pause(POLL_MS);
        if (!this.#run_next(end))
            this.#now = Math.max(this.#now, end);
    }
    #current() {
        const scope = scope_1.shared.scope.getStore();
        return scope instanceof invocation_1.Invocation ? (this.#callers.get(scope.id) ?? scope.id) : (scope ?? 'hook');
    }
    #sleeps(activity) {
        const ahead = this.ahead_of(activity);
        if (ahead.length > 0)
            return ahead.every((each) => this.#sleeps(each));
        return this.#timers.some((timer) => timer.sleeper === activity);
    }
    #holds_clock(activity) {
        if (this.#sleeps(activity))
            return false;
        const since = this.#busy_since.get(activity) ?? uptime();
        this.#busy_since.set(activity, since);
        return uptime() - since < this.io_wait;
    }
    #add(ms, run, sleeper) {
        const timer = { at: rounded(this.#now + Math.max(ms, 1)), run, sleeper }; // 1 ms, as with setTimeout
        this.#timers.splice(this.#timers.findLastIndex((other) => other.at <= timer.at) + 1, 0, timer);
        return () => {
            const index = this.#timers.indexOf(timer);
            if (index >= 0)
                this.#timers.splice(index, 1);
        };
    }
    #run_next(end) {
        const [timer] = this.#timers;
        if (!timer || timer.at > end)
            return false;
        this.#timers.shift();
        this.#now = Math.max(this.#now, timer.at);
        if (timer.sleeper)
            this.#busy_since.delete(timer.sleeper);
        timer.run();
        return true;
    }
}
exports.SimulatedClock = SimulatedClock;
/** To microseconds, so that sums of fractions meet. */
function rounded(ms) {
    return Math.round(ms * 1000) / 1000;
}
