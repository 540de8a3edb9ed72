"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.SimulatedNode = void 0;
// SimulatedNode: the node's side of the host protocol, for the test kit. The service runs on the same Host as in production, and
// every message passes as JSON.
const node_crypto_1 = require("node:crypto");
const callee_1 = require("./callee");
const errors_1 = require("./errors");
const failure_1 = require("./failure");
const host_1 = require("./host");
const peer_1 = require("./peer");
const testing_calls_1 = require("./testing_calls");
const testing_clock_1 = require("./testing_clock");
const testing_errors_1 = require("./testing_errors");
const testing_health_1 = require("./testing_health");
const testing_limits_1 = require("./testing_limits");
const values_1 = require("./values");
const CALL_SECONDS = 30; // the defaults of a node
const HOOK_MS = 30_000;
const GRACE_MS = 10_000;
const TIMER_GAUGE = 'p2p_timer_failures:'; // a report to the node, not a metric of the service
class SimulatedNode {
    id;
    rights;
    method_settings;
    logs = [];
    metrics = new Map();
    progress = [];
    invalidations = [];
    clock;
    host;
    peer;
    replacements;
    caller;
    shares_results = () => false;
    declared = { name: '', methods: [] };
    #failures = new Map(); // with their causes
    #limits = new testing_limits_1.Limits((text) => this.host.receive(text), (text) => this.peer.receive(text));
    #warned = new Set();
    #checks = new testing_health_1.CheckHistory((text) => this.warn(text));
    constructor(id, folder, io_wait, rights, method_settings) {
        this.id = id;
        this.rights = rights;
        this.method_settings = method_settings;
        this.caller = { user: 'test', role: 'admin', node: id };
        this.clock = new testing_clock_1.SimulatedClock(() => this.host, io_wait);
        this.clock.ahead_of = (activity) => this.#limits.ahead_of(activity);
        this.peer = new peer_1.Peer(transport_to((text) => this.#limits.to_host(text)), this.clock);
        this.host = new host_1.Host({ transport: transport_to((text) => this.#limits.to_node(text)), folder, clock: this.clock });
        this.host.log.failure = (what, thrown) => this.fail(what, thrown);
        this.replacements = new testing_calls_1.Replacements(this);
        this.#on('log', ({ level, message, fields = {} }) => this.logs.push({ level, message, fields }));
        this.#on('metric', ({ counters, gauges }) => this.#add_metrics(counters, gauges));
        this.#on('invalidate', ({ results }) => this.invalidations.push(results));
        this.#on('$/progress', ({ value, text }) => this.progress.push({ value, text }));
    }
    fail(what, cause) {
        const message = cause === undefined ? what : `${what}: ${(0, failure_1.summary)(cause)}`;
        this.logs.push({ level: 'error', message, fields: {} });
        this.#failures.set(message, cause);
    }
    /** Throws those that have not been thrown yet. */
    throw_failures() {
        if (this.#failures.size === 0)
            return;
        const failure = new testing_errors_1.ServiceFailure([...this.#failures.keys()].join('\n'), {
            cause: [...this.#failures.values()].find(Boolean),
        });
        this.#failures.clear();
        throw failure;
    }
    warn(message) {
        if (this.#warned.has(message))
            return;
        this.#warned.add(message);
        this.logs.push({ level: 'warn', message, fields: {} });
        process.emitWarning(`${this.declared.name}: ${message}`);
    }
    async start(kind, welcome) {
        this.peer.requests.set('hello', (id, { service }) => {
            this.declared = service;
            this.rights.declare(service.name, service.methods);
            this.#limits.declare(service.methods, this.method_settings);
            for (const { name } of service.methods)
                this.replacements.defaults.set(`${service.name}.${name}`, (args, caller) => this.#call_itself(name, args, caller));
            this.peer.respond(id, welcome);
        });
        await this.#hook('initialize()', ({ resolve, reject }) => {
            this.#on('ready', resolve);
            this.#on('failed', ({ message, traceback }) => reject(new testing_errors_1.ServiceFailure(message, { cause: traceback })));
            void this.host.start(() => kind);
        });
    }
    async configure(config) {
        await this.#hook('config_changed()', (pending) => this.peer.request('config', (0, values_1.encode)({ config }, 'configure'), pending));
    }
    async stop() {
        const { state } = await this.#hook('cleanup()', (pending) => this.peer.request('shutdown', `{"grace_ms":${GRACE_MS}}`, pending));
        return state;
    }
    /** Cancels a call of the service, and those that it makes, unless it has ended. */
    cancel(id, reason) {
        if (this.peer.cancel(id, reason))
            this.rights.scope_of(id)?.cancel((0, testing_calls_1.cancelled)());
    }
    options_of(method) {
        return this.declared.methods.find(({ name }) => name === method);
    }
    /** The result of a stream is the list of its items. */
    call(method, args, caller = this.caller) {
        if (this.options_of(method)?.stream) {
            const { id, items } = this.stream(method, args, caller);
            return { id, result: (0, testing_calls_1.collected)(items) };
        }
        let id = 0;
        const result = new Promise((resolve, reject) => {
            if (method === 'health_check' && !this.options_of(method))
                resolve({ status: 'healthy' });
            else
                id = this.#invoke(method, args, caller, { resolve, reject });
        });
        if (method === 'health_check')
            void result.catch(() => false).then((found) => this.#checks.add(found));
        return { id, result };
    }
    stream(method, args, caller = this.caller) {
        const inbox = new callee_1.Inbox(this.peer);
        const id = this.#invoke(method, args, caller, inbox);
        return { id, items: this.#read(id, inbox) };
    }
    async *#read(id, inbox) {
        try {
            while (await inbox.has_more()) {
                yield inbox.items.shift();
                this.peer.notify('$/credit', { id, items: 1 });
            }
        }
        finally {
            this.cancel(id, (0, testing_calls_1.cancelled)());
        }
    }
    #call_itself(method, args, caller) {
        const call = this.options_of(method)?.stream ? this.stream(method, args, caller) : this.call(method, args, caller);
        this.clock.follow(call.id);
        return 'items' in call ? call.items : call.result;
    }
    #invoke(method, args, caller, pending) {
        const deadline_ms = (this.options_of(method)?.timeout || CALL_SECONDS) * 1000;
        const trace = `00-${(0, node_crypto_1.randomBytes)(16).toString('hex')}-${(0, node_crypto_1.randomBytes)(8).toString('hex')}-01`;
        const ending = (how) => (outcome) => {
            cancel_timer();
            pending[how](outcome instanceof errors_1.RpcError ? (0, testing_errors_1.named)(outcome) : outcome);
        };
        const limited = this.#limits.applies_to(method) || undefined;
        const params = (0, values_1.encode)({ method, args, deadline_ms, caller, trace, limited, shared: this.shares_results(method) }, method);
        const id = this.peer.request('invoke', params, { resolve: ending('resolve'), reject: ending('reject'), take: pending.take });
        this.rights.begin(id, caller);
        const expire = () => this.cancel(id, (0, testing_errors_1.node_error)('timeout', `${method}: the deadline has passed`));
        const cancel_timer = this.clock.deadline(deadline_ms, expire);
        return id;
    }
    #hook(name, begin) {
        let cancel_timer = () => { };
        const ended = new Promise((resolve, reject) => {
            cancel_timer = this.clock.deadline(HOOK_MS, () => reject((0, testing_errors_1.node_error)('timeout', `${name}: the deadline has passed`)));
            begin({ resolve, reject });
        });
        return this.clock.finish('hook', ended.finally(cancel_timer));
    }
    #on(notification, handler) {
        this.peer.notifications.set(notification, handler);
    }
    #add_metrics(counters, gauges) {
        for (const [name, value] of Object.entries(gauges))
            if (!name.startsWith(TIMER_GAUGE))
                this.metrics.set(name, value);
        for (const [name, amount] of Object.entries(counters))
            this.metrics.set(name, (this.metrics.get(name) ?? 0) + amount);
    }
}
exports.SimulatedNode = SimulatedNode;
/** Delivers each message in the scope of its sender. */
function transport_to(receive) {
    return {
        send: (text) => void Promise.resolve().then(() => receive(text)),
        close: () => { },
        backlog: 0,
        drained: async () => { },
    };
}
