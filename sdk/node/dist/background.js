"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Background = void 0;
// Background: the tasks and timers of a service. They call under the service's own identity, and end before cleanup().
const node_util_1 = require("node:util");
const clock_1 = require("./clock");
const errors_1 = require("./errors");
const failure_1 = require("./failure");
const scope_1 = require("./scope");
const values_1 = require("./values");
const FAILURES_GAUGE = 'p2p_timer_failures:'; // followed by the name of the timer
const LONG_RUN_MS = 1000; // the node hears of timers whose run has taken longer
const STEADY_RUN_MS = 10_000; // a task that has run this long has replaced a crashed one with its name
const MOST_CRASHES = 1000; // names of tasks; further ones share the name "other"
class Background {
    clock;
    log;
    metrics;
    service;
    #tasks = new Map(); // with their names
    #failures = new Map(); // in a row, of the timers that are failing
    #changed;
    #state = 'running';
    #ticking = new Map(); // timers in the middle of a run
    #crashes = new Map(); // the last one of each name
    constructor(clock, log, metrics, service) {
        this.clock = clock;
        this.log = log;
        this.metrics = metrics;
        this.service = service;
        this.#changed = new clock_1.Condition(clock);
    }
    get tasks() {
        return this.#tasks.keys();
    }
    spawn = (work) => {
        check_work('spawn', work);
        return this.#start(name_of(work, this.spawn), (scope) => this.#run(work, scope));
    };
    every = (seconds, tick, name) => {
        check_seconds('every', seconds);
        check_work('every', tick);
        return this.#start(name ?? name_of(tick, this.every), (scope) => this.#repeat(scope, seconds, tick));
    };
    sleep = (seconds) => new Promise((resolve, reject) => {
        check_seconds('sleep', seconds);
        const scope = scope_1.shared.scope.getStore();
        if (scope?.cancelled) {
            setImmediate(reject, scope.signal.reason); // a loop that catches every error must not block the process
            return;
        }
        const cancel_timer = this.clock.after(seconds * 1000, () => {
            leave_scope?.();
            resolve();
        });
        const leave_scope = scope?.on_cancel((reason) => {
            cancel_timer();
            reject(reason);
        });
    });
    /** The response to `ping`. */
    report() {
        const runs = [...this.#ticking]
            .map(([timer, { seconds, began }]) => ({
            name: (0, values_1.well_formed)(String(this.#tasks.get(timer))),
            interval_ms: Math.min(Math.round(seconds * 1000), Number.MAX_SAFE_INTEGER),
            duration_ms: Math.round(this.clock.now() - began),
        }))
            .filter((run) => run.duration_ms > LONG_RUN_MS);
        const crashed = [...this.#crashes].filter(([, crash]) => this.clock.now() - crash.restarted_at < STEADY_RUN_MS);
        const lists = { running_timers: runs, crashed_tasks: crashed.map(([name]) => (0, values_1.well_formed)(name)) };
        return Object.fromEntries(Object.entries(lists).filter(([, entries]) => entries.length > 0));
    }
    /** No timer begins a run until `resume_timers`. Resolves when those that are running have finished. */
    hold_timers() {
        if (this.#state === 'running')
            this.#state = 'held';
        return this.#changed.until(() => this.#ticking.size === 0 || this.#state !== 'held');
    }
    resume_timers() {
        if (this.#state === 'held')
            this.#state = 'running';
        this.#changed.notify();
    }
    /** Cancels all tasks, and waits up to `grace_ms` for them to end. */
    async stop(grace_ms) {
        this.#state = 'stopped';
        for (const scope of this.#tasks.keys())
            this.#cancel(scope, 'the service is stopping');
        await this.#changed.until(() => this.#tasks.size === 0, grace_ms);
        for (const name of this.#tasks.values())
            this.log.logger.warn(`${name}: still running when the service stopped; make it observe its signal`);
    }
    #start(name, body) {
        if (this.#state === 'stopped')
            throw new errors_1.RpcError(errors_1.Errc.unavailable, `${name}: not started, because the service is stopping`);
        const scope = new scope_1.Scope();
        this.#tasks.set(scope, name);
        const done = scope_1.shared.scope.run(scope, () => this.#supervise(scope, body));
        void this.#watch(name, scope, done);
        return { done, cancel: () => this.#cancel(scope, 'the task was cancelled') };
    }
    /** A task counts as crashed until one with the same name, started after the crash, has succeeded or keeps running. */
    async #watch(name, scope, done) {
        const earlier_crash = this.#crashes.get(name);
        if (earlier_crash)
            earlier_crash.restarted_at = Math.min(earlier_crash.restarted_at, this.clock.now());
        try {
            await done;
            if (!scope.cancelled && this.#crashes.get(name) === earlier_crash)
                this.#crashes.delete(name);
        }
        catch (error) {
            if (!scope.cancelled)
                this.#crashes.set(this.#crashes.size < MOST_CRASHES ? name : 'other', { restarted_at: Infinity });
            this.log.failure(`background task failed: ${name}`, error);
        }
    }
    async #supervise(scope, body) {
        try {
            await undefined; // the code that has started the task, perhaps a constructor, finishes first
            if (!scope.cancelled)
                await body(scope);
        }
        catch (error) {
            if (!scope.cancelled || !(0, failure_1.is_cancellation)(error))
                throw error;
        }
        finally {
            this.#set_failures(scope, 0);
            this.#tasks.delete(scope);
            this.#changed.notify();
        }
    }
    #cancel(scope, why) {
        scope.cancel(new errors_1.RpcError(errors_1.Errc.cancelled, why));
        this.#changed.notify();
    }
    async #repeat(scope, seconds, tick) {
        while (!scope.cancelled) {
            if (this.#state === 'held') {
                await this.#changed.until(() => this.#state !== 'held' || scope.cancelled);
            }
            else {
                await this.#tick(scope, seconds, tick);
                if (!scope.cancelled)
                    await this.sleep(seconds);
            }
        }
    }
    async #tick(scope, seconds, tick) {
        this.#ticking.set(scope, { seconds, began: this.clock.now() });
        try {
            await this.#run(tick, scope);
            this.#set_failures(scope, 0);
        }
        catch (error) {
            if (scope.cancelled)
                throw error;
            this.#set_failures(scope, (this.#failures.get(scope) ?? 0) + 1);
            this.log.failure(`timer failed and will run again as scheduled: ${this.#tasks.get(scope)}`, error);
        }
        finally {
            this.#ticking.delete(scope);
            this.#changed.notify();
        }
    }
    /** Of several timers with one name, the node learns about the one that has failed most often. */
    #set_failures(timer, count) {
        if (count > 0)
            this.#failures.set(timer, count);
        else if (!this.#failures.delete(timer))
            return;
        const name = this.#tasks.get(timer);
        let most = 0;
        for (const [other, failures] of this.#failures)
            if (this.#tasks.get(other) === name)
                most = Math.max(most, failures);
        this.metrics.gauge(FAILURES_GAUGE + name).set(most);
    }
    /** `this` is the service, so that `this.every(60, this.scan)` works. */
    async #run(work, scope) {
        if (node_util_1.types.isGeneratorObject(await work.call(this.service(), scope.signal)))
            throw new TypeError('a generator does not run by itself; pass a function that iterates over it');
    }
}
exports.Background = Background;
function check_work(subject, work) {
    if (typeof work !== 'function')
        throw new TypeError(`${subject}: expected a function, such as () => this.scan()`);
}
function check_seconds(subject, seconds) {
    if (typeof seconds !== 'number' || !(seconds >= 0))
        throw new TypeError(`${subject}: expected a number of seconds, 0 or more, as the first argument`);
}
/** `scan`, or `function at main.js:12`, where `entry` was called. */
function name_of(work, entry) {
    if (work.name)
        return work.name.replace(/^bound /, '');
    const site = { stack: '' };
    Error.captureStackTrace(site, entry);
    return `function at ${/([^/\n]+:\d+):\d+/.exec(site.stack)?.[1] ?? 'an unknown place'}`;
}
