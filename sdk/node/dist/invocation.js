"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Invocation = void 0;
// Invocation: one running call of a method of this service.
const clock_1 = require("./clock");
const errors_1 = require("./errors");
const failure_1 = require("./failure");
const peer_1 = require("./peer");
const proxy_1 = require("./proxy");
const scope_1 = require("./scope");
const values_1 = require("./values");
const NO_CALLER = "caller: not available, because all callers share this method's cached results; " +
    'set cache_scope = "caller" to cache a result for each caller';
class Invocation extends scope_1.Scope {
    id;
    /** For its result, or for each item of its stream. */
    trim;
    #peer;
    #asked;
    #began;
    #has_ended = false;
    #proxy;
    #credit = peer_1.INITIAL_CREDIT;
    #granted;
    #unsent_progress;
    constructor(peer, id, asked) {
        super();
        this.id = id;
        this.#peer = peer;
        this.#asked = asked;
        this.#began = peer.clock.now();
    }
    get method() {
        return this.#asked.method;
    }
    get failed_if() {
        return this.#asked.failed_if;
    }
    get args() {
        return this.#asked.args ?? {};
    }
    get deadline_ms() {
        return this.#asked.deadline_ms;
    }
    /** Whether its method has a max_concurrency. */
    get is_limited() {
        return this.#asked.limited === true;
    }
    get trace() {
        return this.#asked.trace;
    }
    get caller() {
        if (this.#asked.shared)
            throw new errors_1.RpcError(errors_1.Errc.method_failed, NO_CALLER);
        return this.#asked.caller ?? super.caller;
    }
    get proxy() {
        this.#proxy ??= (0, proxy_1.make_proxy)(this.#peer, this);
        return this.#proxy;
    }
    get remaining() {
        return Math.max(0, this.#began + (this.deadline_ms ?? Infinity) - this.#peer.clock.now()) / 1000;
    }
    get traceparent() {
        return this.trace === undefined || /^00-0{32}/.test(this.trace) ? '' : this.trace;
    }
    get tracestate() {
        return this.#asked.tracestate ?? '';
    }
    /** A getter, so that a method can take it out of its parameter. Of the reports in one tick, the last is sent. */
    get progress() {
        return (value, text = '') => {
            if (!Number.isFinite(value))
                throw new TypeError(`progress: expected a number from 0 to 1, got ${value}`);
            if (this.#has_ended)
                return;
            if (this.#unsent_progress === undefined)
                process.nextTick(() => this.#send_progress());
            this.#unsent_progress = (0, values_1.encode)({ id: this.id, value, text: (0, failure_1.shortened)(String(text)) }, 'progress');
        };
    }
    /** JavaScript cannot stop a cancelled method. So its calls keep their parent, and the node refuses them. */
    parent_for(peer) {
        return peer === this.#peer && (!this.#has_ended || this.cancelled) ? this.id : undefined;
    }
    late_members_for(peer, is_bound) {
        if (peer !== this.#peer)
            return '';
        const { ticket, method, trace } = this.#asked;
        return `,"parent":${this.id},"after":${(0, values_1.encode)({ id: this.id, ticket, method, trace, bound: is_bound }, 'after')}`;
    }
    /** Returns false if the call has already had its response. */
    end() {
        if (this.#has_ended)
            return false;
        this.#has_ended = true;
        this.#send_progress();
        return true;
    }
    cancel(reason) {
        super.cancel(reason);
        this.#granted?.notify();
    }
    grant(items) {
        this.#credit += items;
        this.#granted?.notify();
    }
    /** Sends the items as the reader asks for them. Cancellation closes the generator. */
    async stream(source) {
        const items = await source;
        if (typeof items !== 'object' || items === null || !(Symbol.asyncIterator in items || Symbol.iterator in items)) {
            throw new TypeError(`${this.method}: it has stream: true, so it must be a generator or return an iterable`);
        }
        this.#granted = new clock_1.Condition(this.#peer.clock);
        for await (const item of items) {
            if (this.#credit <= 0)
                await this.#granted.until(() => this.#credit > 0 || this.cancelled);
            while (this.#peer.is_congested)
                await this.#peer.transport.drained();
            if (this.cancelled)
                return;
            this.#credit -= 1;
            this.#peer.notify('$/item', `{"id":${this.id},"items":[${(0, values_1.encode)(this.trim ? this.trim(item) : item, 'item')}]}`);
        }
    }
    #send_progress() {
        if (this.#unsent_progress !== undefined)
            this.#peer.notify('$/progress', this.#unsent_progress);
        this.#unsent_progress = undefined;
    }
}
exports.Invocation = Invocation;
