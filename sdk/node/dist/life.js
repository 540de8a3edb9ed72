"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Life = void 0;
// Life: runs a service from its constructor to cleanup().
const node_fs_1 = require("node:fs");
const background_1 = require("./background");
const failure_1 = require("./failure");
const metrics_1 = require("./metrics");
const proxy_1 = require("./proxy");
const scope_1 = require("./scope");
const serving_1 = require("./serving");
const values_1 = require("./values");
const LAST_CALLS_MS = 1000; // for calls that nobody awaits, before the process ends
class Life {
    peer;
    log;
    declaration;
    metrics;
    background;
    service;
    #members;
    #serving;
    #extends_base;
    constructor(peer, log, declaration, welcome) {
        this.peer = peer;
        this.log = log;
        this.declaration = declaration;
        this.metrics = new metrics_1.Metrics(peer);
        this.background = new background_1.Background(peer.clock, log, this.metrics, () => this.service);
        this.#members = this.#make_members(welcome);
        this.service = this.#construct();
        this.#extends_base = scope_1.shared.members.has(this.service);
        scope_1.shared.members.set(this.service, this.#members);
        this.#serving = new serving_1.Serving(peer, log, declaration, this.service);
    }
    async begin() {
        const { config, node } = this.#members;
        this.declaration.check_instance(this.service);
        // A class without BaseService gets only these, so that no other name of its own changes its meaning.
        for (const name of ['config', 'node', 'proxy']) {
            if (this.service[name] === undefined)
                Reflect.set(this.service, name, this.#members[name]);
        }
        if (Object.keys(config).length > 0)
            this.#set_config(config);
        if (node.state !== null && node.state !== undefined)
            await this.#run('take_over', node.state);
        await this.#run('initialize');
    }
    /** A class without BaseService may compare the argument with `this.config`, so that changes only afterwards. */
    async change(config) {
        const previous = this.service.config;
        try {
            if (this.#extends_base)
                this.#set_config(config);
            await this.#run('config_changed', config, previous);
            if (!this.#extends_base)
                this.#set_config(config);
        }
        catch (error) {
            this.#set_config(previous);
            throw error;
        }
    }
    /** Returns the response to `shutdown`. */
    async end(grace_ms) {
        await Promise.all([this.background.stop(grace_ms), this.#serving.finish(grace_ms)]);
        await this.#clean_up();
        const response = await this.#hand_over();
        const unanswered = await this.peer.settle(LAST_CALLS_MS);
        if (unanswered > 0)
            this.log.logger.warn(`stopping cancels ${unanswered} of the service's own calls; await them in cleanup()`);
        this.metrics.flush();
        return response;
    }
    async #clean_up() {
        try {
            await this.#run('cleanup');
        }
        catch (error) {
            this.log.failure('cleanup() failed', error);
        }
    }
    async #hand_over() {
        try {
            const state = (await this.#run('hand_over')) ?? null;
            (0, values_1.encode)(state, 'state');
            return { state };
        }
        catch (error) {
            this.log.failure('hand_over() failed', error);
            return { state: null, state_error: (0, failure_1.summary)(error) };
        }
    }
    #construct() {
        scope_1.shared.constructing = this.#members;
        try {
            return new this.declaration.kind();
        }
        finally {
            scope_1.shared.constructing = undefined;
        }
    }
    #set_config(config) {
        this.#members.config = config;
        if (typeof this.service.config !== 'function')
            Reflect.set(this.service, 'config', config);
    }
    /** A declared method that needs other arguments, such as `cleanup({ days })`, is not a hook. */
    #run(name, ...args) {
        const hook = this.service[name];
        if (typeof hook !== 'function' || (this.declaration.methods.has(name) && hook.length > args.length))
            return undefined;
        return hook.apply(this.service, args);
    }
    #make_members(node) {
        const invalidate = (results) => this.peer.notify('invalidate', { results });
        const { every, spawn, sleep } = this.background;
        return {
            node,
            node_id: node.node,
            generation: node.generation,
            config: node.config ?? {},
            service_name: this.declaration.name,
            get data_dir() {
                (0, node_fs_1.mkdirSync)(node.data_dir, { recursive: true, mode: 0o700 });
                return node.data_dir;
            },
            proxy: (0, proxy_1.make_proxy)(this.peer),
            logger: this.log.logger,
            cache: {
                invalidate: (method, params) => invalidate({ method, params }),
                invalidate_service: (service) => invalidate({ service }),
                invalidate_tag: (tag) => invalidate({ tag }),
            },
            counter: (name) => this.metrics.counter(name),
            gauge: (name) => this.metrics.gauge(name),
            every,
            spawn,
            sleep,
        };
    }
}
exports.Life = Life;
