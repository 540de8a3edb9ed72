"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.ServiceHarness = exports.Store = exports.Fleet = exports.ServiceFailure = void 0;
// ServiceHarness: runs a service in a test, without a node (docs/reference/node-test-kit.md).
//
//   const shop = await ServiceHarness.start('services/shop', { config: { tax: 20 }, replace: { 'prices.get': 100 } });
//   assert.equal(await shop.call('total', { item: 'tea' }), 120);
//   await shop.advance(3600); // runs the timers of an hour at once
//   await shop.stop();
//
// Errors: a failed call rejects with its RpcError. What a node would only log rejects the current or next step with ServiceFailure.
// Limits: only `every`, `sleep`, jobs and deadlines use the simulated clock. Roles and the result cache do not apply.
const node_fs_1 = require("node:fs");
const node_os_1 = require("node:os");
const node_path_1 = require("node:path");
const node_url_1 = require("node:url");
const options_1 = require("./options");
const source_1 = require("./source");
const testing_health_1 = require("./testing_health");
const testing_calls_1 = require("./testing_calls");
const testing_errors_1 = require("./testing_errors");
const testing_fleet_1 = require("./testing_fleet");
Object.defineProperty(exports, "Fleet", { enumerable: true, get: function () { return testing_fleet_1.Fleet; } });
const testing_node_1 = require("./testing_node");
const testing_reports_1 = require("./testing_reports");
const testing_settings_1 = require("./testing_settings");
const testing_store_1 = require("./testing_store");
Object.defineProperty(exports, "Store", { enumerable: true, get: function () { return testing_store_1.Store; } });
var testing_errors_2 = require("./testing_errors");
Object.defineProperty(exports, "ServiceFailure", { enumerable: true, get: function () { return testing_errors_2.ServiceFailure; } });
const OPTIONS = ['config', 'vars', 'replace', 'state', 'store', 'fleet', 'epoch', 'data_dir', 'node_id', 'folder', 'io_wait'];
class ServiceHarness {
    source;
    options;
    store;
    fleet;
    /** Those that the service has made. */
    calls;
    /** Whose identity each of them had. */
    callers;
    /** Those that the service has emitted. */
    events;
    logs;
    progress;
    /** Of cached results. */
    invalidations;
    #folder;
    #settings;
    #node;
    #reports;
    #store_faults = new testing_errors_1.Faults('store');
    #unread = new Map(); // results of `begin`, with their methods
    #state = 'new';
    #temporary;
    static async start(source, options) {
        return new ServiceHarness(source, options).start();
    }
    /** Does not start the service, so that the test can first prepare what initialize() needs. */
    constructor(source, options = {}) {
        this.source = source;
        this.options = options;
        (0, options_1.check_options)('ServiceHarness', options, OPTIONS);
        const { store, fleet = new testing_fleet_1.Fleet(), node_id = 'test-node', folder = '.', io_wait = 5 } = options;
        const place = typeof source === 'function' ? folder : source;
        this.#folder = (0, node_path_1.resolve)(typeof place === 'string' ? place : (0, node_url_1.fileURLToPath)(place));
        this.#settings = new testing_settings_1.Settings(this.#folder);
        this.#node = new testing_node_1.SimulatedNode(node_id, this.#folder, io_wait, this.#settings.rights(node_id), this.#settings.methods());
        this.#node.shares_results = (method) => this.#settings.shares_results(method, this.#node.options_of(method));
        this.#reports = new testing_reports_1.Reports(node_id, () => this.#node.declared.name, (message) => this.logs.push({ level: 'warn', message, fields: {} }));
        this.store = store instanceof testing_store_1.Store ? store : new testing_store_1.Store(store);
        this.fleet = fleet;
        this.calls = this.#node.replacements.calls;
        this.callers = this.#node.replacements.callers;
        this.events = this.#reports.events;
        this.logs = this.#node.logs;
        this.progress = this.#node.progress;
        this.invalidations = this.#node.invalidations;
        this.#add_node_methods();
        for (const [method, answer] of Object.entries(options.replace ?? {}))
            this.replace(method, answer);
    }
    get service() {
        return this.#node.host.service;
    }
    /** Counters and gauges by name. */
    get metrics() {
        return Object.fromEntries(this.#node.metrics);
    }
    /** The texts of the raised problems by name. */
    get problems() {
        return Object.fromEntries(this.#reports.problems);
    }
    /** Simulated seconds since the start. */
    get elapsed() {
        return this.#node.clock.now() / 1000;
    }
    /** Answers the service's calls to `method` ("prices.get"). A broadcast gets one answer for each `node`. */
    replace(method, answer, options = {}) {
        (0, options_1.check_options)('replace', options, ['node']);
        this.#node.replacements.add(method, answer, options.node ?? this.#node.id);
    }
    /** For a replacement that takes simulated time. */
    sleep(seconds) {
        return this.#node.clock.sleep(milliseconds('sleep', seconds));
    }
    /** Fails the next requests to the store; "outcome_unknown" affects only writes. */
    fail_store(reason, options) {
        this.#store_faults.plan(reason, options);
    }
    /** Makes `subscriber` receive the service's `event` ("sold"). It succeeds unless `answer` is or throws an RpcError. */
    subscribe(subscriber, event, answer) {
        this.#reports.subscribe(subscriber, event, answer);
    }
    /** Makes it miss all events, like a subscriber that is down, until it subscribes again. */
    stop_subscriber(subscriber) {
        this.#reports.stop_subscriber(subscriber);
    }
    /** Sets the caller of later calls; at first "test" with the role "admin". */
    call_as(user, role) {
        this.#node.caller = { user, role, node: this.#node.id };
    }
    /** Runs initialize() and the first run of the timers. If it rejects, the service does not run. */
    async start() {
        if (this.#state !== 'new')
            throw new Error('start: a harness starts only once; create another one');
        const kind = typeof this.source === 'function' ? this.source : await (0, source_1.load_service)(this.#folder);
        const welcome = this.#welcome();
        this.#state = 'running';
        try {
            await this.#step(() => this.#node.start(kind, welcome));
        }
        catch (error) {
            await this.stop().catch(() => { }); // the first error is the cause
            throw error;
        }
        return this;
    }
    /** Ends timers and tasks, and runs cleanup(). Returns the result of hand_over(). */
    async stop() {
        if (this.#state !== 'running')
            return null;
        for (const [result, method] of this.#unread)
            result.catch((error) => this.#node.fail(`${method} failed unnoticed`, error));
        try {
            return await this.#step(() => this.#node.stop());
        }
        finally {
            this.#state = 'stopped';
            if (this.#temporary)
                (0, node_fs_1.rmSync)(this.#temporary, { recursive: true, force: true });
        }
    }
    /** Returns the result, or a stream's items. If the method sleeps, the clock moves until it returns or times out. */
    call(method, args = {}) {
        return this.#step(() => {
            const { id, result } = this.#node.call(method, args);
            return this.#node.clock.finish(id, result);
        });
    }
    /** Runs `health_check`, and returns what a node makes of it. */
    health() {
        return this.#step(() => {
            const { id, result } = this.#node.call('health_check', {});
            return this.#node.clock.finish(id, result.then(testing_health_1.verdict_of_check, () => 'unhealthy'));
        });
    }
    /** Yields the items of a stream. Leaving the loop cancels the call. */
    async *stream(method, args = {}) {
        if (!this.#node.options_of(method)?.stream)
            throw new TypeError(`the service has no method ${method} with stream: true`);
        const { id, items } = await this.#step(async () => this.#node.stream(method, args));
        const next = () => this.#step(() => this.#node.clock.finish(id, items.next()));
        try {
            for (let item = await next(); !item.done; item = await next())
                yield item.value;
        }
        finally {
            await this.#node.clock.finish(id, items.return(null));
        }
    }
    /** Runs a call until it waits, without moving the clock: for calls that overlap or are cancelled. */
    async begin(method, args = {}) {
        const { id, result } = await this.#step(async () => this.#node.call(method, args));
        const call = {
            done: false,
            result: () => {
                this.#unread.delete(result);
                return this.#step(() => this.#node.clock.finish(id, result));
            },
            cancel: () => {
                if (!call.done)
                    this.#unread.delete(result);
                this.#node.cancel(id, (0, testing_calls_1.cancelled)());
                return this.advance(0);
            },
        };
        this.#unread.set(result, method);
        void Promise.allSettled([result]).then(() => Object.assign(call, { done: true }));
        await this.advance(0);
        return call;
    }
    /** Moves the clock, and runs all timers and sleeps that become due, in order. */
    advance(seconds) {
        return this.#step(() => this.#node.clock.advance(milliseconds('advance', seconds)));
    }
    /** Replaces `config` and runs config_changed(). If that throws, this rejects, and the old settings stay. */
    configure(config) {
        return this.#step(() => this.#node.configure(config));
    }
    /** Calls the method that `events` in service.toml gives for `name`. */
    async deliver(name, data = name === 'reset' ? {} : null) {
        for (const method of this.#settings.handlers_of(name))
            await this.call(method, { name, data });
    }
    async #step(work) {
        if (this.#state !== 'running')
            throw new Error('the service is not running; use `await ServiceHarness.start(...)`');
        try {
            return await work();
        }
        finally {
            this.#node.throw_failures();
        }
    }
    #add_node_methods() {
        const { id, clock, replacements } = this.#node;
        const epoch = () => this.options.epoch ?? 0;
        const all = {
            epoch,
            ...this.store.handlers(this.#store_faults),
            ...this.fleet.handlers(id, clock),
            ...this.#reports.handlers,
        };
        for (const [name, handler] of Object.entries(all))
            replacements.defaults.set(`_node.${name}`, handler);
    }
    #welcome() {
        const config = this.#settings.config(this.options.config, this.options.vars);
        this.#temporary = (0, node_fs_1.mkdtempSync)((0, node_path_1.join)((0, node_os_1.tmpdir)(), 'p2p-test-'));
        const { data_dir = this.#temporary, state = null } = this.options;
        const node_version = require('../package.json').version;
        return {
            node: this.#node.id,
            role: 'worker',
            port: 0,
            node_version,
            generation: 1,
            log_level: 'debug',
            data_dir,
            config,
            state,
        };
    }
}
exports.ServiceHarness = ServiceHarness;
function milliseconds(subject, seconds) {
    if (Number.isFinite(seconds) && seconds >= 0)
        return seconds * 1000;
    throw new TypeError(`${subject}: expected a finite number of seconds, 0 or more, got ${seconds}`);
}
