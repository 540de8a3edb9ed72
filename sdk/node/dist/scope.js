"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.shared = exports.Scope = void 0;
exports.context = context;
// Scope: the call or background task to which the running code belongs. It follows promises and callbacks.
const node_async_hooks_1 = require("node:async_hooks");
const node_events_1 = require("node:events");
class Scope {
    #reason;
    #controller; // these two are created on demand: most calls need neither
    #listeners;
    get caller() {
        return { user: '', role: '', node: '' };
    }
    get proxy() {
        throw new TypeError('proxy: no method is running; take it from the call in the method, or use the option as_service here');
    }
    get remaining() {
        return Infinity;
    }
    get traceparent() {
        return '';
    }
    get tracestate() {
        return '';
    }
    get trace_id() {
        return this.traceparent.slice(3, 35);
    }
    get progress() {
        return () => { };
    }
    get cancelled() {
        return this.#reason !== undefined;
    }
    get signal() {
        if (!this.#controller) {
            this.#controller = new AbortController();
            (0, node_events_1.setMaxListeners)(Infinity, this.#controller.signal); // many concurrent calls may share it
        }
        if (this.#reason)
            this.#controller.abort(this.#reason);
        return this.#controller.signal;
    }
    /** The `parent` of messages that are sent over this connection. */
    parent_for(_peer) {
        return undefined;
    }
    /** Once its method has ended, the members of a call from which the node decides whose rights that has. */
    late_members_for(_peer, _is_bound) {
        return '';
    }
    /** Returns a function that removes the listener. */
    on_cancel(listener) {
        this.#listeners ??= new Set();
        this.#listeners.add(listener);
        return () => this.#listeners?.delete(listener);
    }
    cancel(reason) {
        if (this.#reason)
            return;
        this.#reason = reason;
        for (const listener of this.#listeners ?? [])
            listener(reason);
        exports.shared.scope.run(this, () => this.#controller?.abort(reason));
    }
}
exports.Scope = Scope;
const SHARED = Symbol.for('p2p-admin-service.shared');
const globals = globalThis;
globals[SHARED] ??= { scope: new node_async_hooks_1.AsyncLocalStorage(), members: new WeakMap() };
exports.shared = globals[SHARED];
/** The running call. Outside of a call, its caller and trace are empty. */
function context() {
    return exports.shared.scope.getStore() ?? new Scope();
}
