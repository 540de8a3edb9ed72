"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Inbox = exports.Callee = void 0;
// Callee: a method of another service, and the three ways to call it: for its result, for its items, and on many nodes.
const call_site_1 = require("./call_site");
const clock_1 = require("./clock");
const errors_1 = require("./errors");
const options_1 = require("./options");
const peer_1 = require("./peer");
const scope_1 = require("./scope");
const values_1 = require("./values");
const FLAGS = ['idempotent', 'as_service', 'stream', 'explain', 'outcome'];
const OPTIONS = ['target', 'timeout_ms', 'signal', 'all', ...FLAGS];
const CREDIT_STEP = peer_1.INITIAL_CREDIT / 2;
class Callee {
    peer;
    bound;
    #name;
    #method; // without the target
    #target;
    #head; // the members of `params` that all calls share
    constructor(peer, names, bound) {
        this.peer = peer;
        this.bound = bound;
        this.#name = names.join('.');
        this.#method = `${names[0]}.${names.at(-1)}`;
        this.#target = names.length > 2 ? this.#checked_target(names.slice(1, -1).join('.')) : undefined;
        this.#head = (0, values_1.encode)({ service: names[0], method: names.at(-1), target: this.#target }, 'proxy').slice(0, -1);
    }
    call(args, options) {
        const scope = this.bound ?? scope_1.shared.scope.getStore();
        const site = new call_site_1.CallSite(this.#method, options?.target ?? this.#target, this.call);
        if (options?.stream)
            return this.#items(scope, args, options, site);
        const response = new Promise((resolve, reject) => this.#send(scope, args, options, { resolve, reject, site }));
        return options?.all ? response.then(answers_in) : response;
    }
    /** The call starts with the iteration, and is cancelled when that ends early. */
    async *#items(scope, args, options, site) {
        const inbox = new Inbox(this.peer, site);
        const id = this.#send(scope, args, options, inbox);
        try {
            for (let count = 1; inbox.items.length > 0 || (await inbox.has_more()); count++) {
                yield inbox.items.shift();
                if (count % CREDIT_STEP === 0)
                    this.peer.notify('$/credit', { id, items: CREDIT_STEP });
            }
        }
        finally {
            this.peer.cancel(id, null);
        }
    }
    #send(scope, args, options, pending) {
        if (args !== undefined && typeof args !== 'object') {
            throw new TypeError(`${this.#name}: pass the arguments in an object, such as { name: value }`);
        }
        const parent = options?.as_service && scope?.cancelled ? undefined : scope?.parent_for(this.peer);
        const inherited = parent === undefined ? this.#late_members(scope, options) : `,"parent":${parent},"outlive":true`;
        const chosen = options === undefined ? '' : this.#members_for(options);
        const params = `${this.#head},"args":${(0, values_1.encode)(args ?? {}, 'args')}${chosen}${inherited}}`;
        const method = options?.all ? 'broadcast' : 'call';
        const task = parent === undefined ? scope : undefined; // the node itself cancels the calls of a parent
        if (!task && !options?.signal)
            return this.peer.request(method, params, pending);
        return this.#send_cancellable(method, params, pending, task, options?.signal);
    }
    /** The store and events always have the service's identity. */
    #late_members(scope, options) {
        if (!scope || options?.as_service || this.#method.startsWith('_node.'))
            return '';
        return scope.late_members_for(this.peer, this.bound !== undefined);
    }
    #send_cancellable(method, params, pending, task, signal) {
        signal?.throwIfAborted();
        const ending = (how) => (outcome) => {
            leave_task?.();
            signal?.removeEventListener('abort', abort);
            pending[how](outcome);
        };
        const { take, site } = pending;
        const id = this.peer.request(method, params, { resolve: ending('resolve'), reject: ending('reject'), take, site });
        const abort = () => this.peer.cancel(id, signal?.reason);
        const leave_task = task?.on_cancel((reason) => this.peer.cancel(id, reason));
        signal?.addEventListener('abort', abort);
        return id;
    }
    /** The options as members of `params`. The node would ignore those of a wrong type. */
    #members_for(options) {
        (0, options_1.check_options)(this.#name, options, OPTIONS);
        const { target, timeout_ms, all } = options;
        let text = '';
        for (const flag of FLAGS)
            if (options[flag])
                text += `,"${flag}":true`;
        if (target !== undefined)
            text += `,"target":${(0, values_1.encode)(this.#checked_target(target), 'target')}`;
        const timeout = timeout_ms === undefined ? undefined : this.#checked_timeout(timeout_ms);
        if (!all)
            return timeout === undefined ? text : `${text},"timeout_ms":${timeout}`;
        if (all !== true && !(0, values_1.is_object)(all))
            this.#refuse('all must be true or an object of options; select nodes with target');
        if (options.stream || options.explain)
            this.#refuse('all cannot be combined with stream or explain');
        return `${text},"options":${(0, values_1.encode)({ timeout_ms: timeout, ...(all === true ? {} : all) }, 'all')}`;
    }
    #checked_target(target) {
        if (this.#target !== undefined)
            this.#refuse('the name already selects a node; leave out target');
        if (typeof target !== 'string' || target === '')
            this.#refuse('target must be a string such as "web-1" or "role:worker"');
        return target;
    }
    #checked_timeout(ms) {
        if (typeof ms !== 'number' || !(ms >= 0))
            this.#refuse('timeout_ms must be a number, 0 or more');
        return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
    }
    #refuse(why) {
        throw new TypeError(`${this.#name}: ${why}`);
    }
}
exports.Callee = Callee;
/** The unread items of a stream, and how it has ended. */
class Inbox {
    site;
    items = [];
    #changed;
    #end;
    constructor(peer, site) {
        this.site = site;
        this.#changed = new clock_1.Condition(peer.clock);
    }
    take = (items) => {
        this.items.push(...items);
        this.#changed.notify();
    };
    resolve() {
        this.#end = {};
        this.#changed.notify();
    }
    reject(error) {
        this.#end = { error };
        this.#changed.notify();
    }
    /** Throws the stream's error after its last item. */
    async has_more() {
        await this.#changed.until(() => this.items.length > 0 || this.#end !== undefined);
        if (this.items.length > 0)
            return true;
        if (this.#end && 'error' in this.#end)
            throw this.#end.error;
        return false;
    }
}
exports.Inbox = Inbox;
function answers_in(response) {
    const { results } = response;
    return results.map((row) => ({ result: null, duration_ms: 0, ...row, error: row.error ? errors_1.RpcError.read(row.error) : null }));
}
