"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Serving = void 0;
// Serving: runs the methods that the node requests. Each request gets exactly one response; a cancelled one gets it at once.
// The node counts a call against max_concurrency until its method's promise has settled.
// A method that returns a plain value costs no promise.
const clock_1 = require("./clock");
const declared_result_1 = require("./declared_result");
const errors_1 = require("./errors");
const failure_1 = require("./failure");
const invocation_1 = require("./invocation");
const scope_1 = require("./scope");
const UNWIND_MS = 1000; // for cancelled methods to end when the service stops
/** If a method passes such an error of a nested call on, its own caller cannot tell where that came from. */
const MISTAKES = [errors_1.Errc.invalid_params, errors_1.Errc.method_not_found, errors_1.Errc.method_failed];
class Serving {
    peer;
    log;
    declaration;
    service;
    #running = new Map(); // without a response yet
    #counted = new Set(); // those with a max_concurrency whose promise has not settled
    #changed;
    #unsettled = 0; // promises of methods, including cancelled ones
    constructor(peer, log, declaration, service) {
        this.peer = peer;
        this.log = log;
        this.declaration = declaration;
        this.service = service;
        this.#changed = new clock_1.Condition(peer.clock);
        peer.requests.set('invoke', (id, asked) => this.#begin(new invocation_1.Invocation(peer, id, asked)));
        peer.notifications.set('$/cancel', ({ id, reason }) => this.#cancel(id, reason ?? 'caller'));
        peer.notifications.set('$/credit', ({ id, items }) => this.#running.get(id)?.grant(items));
    }
    /** Gives running calls `grace_ms` to end, and cancels the rest. */
    async finish(grace_ms) {
        await this.#changed.until(() => this.#running.size === 0, grace_ms);
        for (const id of this.#running.keys())
            this.#cancel(id, 'the service is stopping');
        await this.#changed.until(() => this.#unsettled === 0, UNWIND_MS);
    }
    #begin(call) {
        if (call.cancelled)
            return;
        if (this.peer.is_congested) {
            this.#running.set(call.id, call);
            void this.peer.transport.drained().then(() => this.#begin(call));
            return;
        }
        try {
            const result = scope_1.shared.scope.run(call, () => this.#run(call));
            if (result instanceof Promise)
                this.#await(call, result);
            else
                this.#succeed(call, result);
        }
        catch (error) {
            this.#fail(call, error);
        }
    }
    #run(call) {
        const { method: name, args } = call;
        const method = this.declaration.methods.get(name);
        if (!method)
            throw new errors_1.RpcError(errors_1.Errc.method_not_found, `no method ${name}`);
        method.validate?.(args);
        call.trim = (0, declared_result_1.keeping_failure)(method.trim, call.failed_if ?? method.options.failed_if);
        const own = this.service[name]; // may be data of the same name
        const body = typeof own === 'function' ? own : this.declaration.kind.prototype[name];
        if (typeof body !== 'function')
            throw new TypeError(`${name} is declared in static methods, but is not a function`);
        const result = body.call(this.service, args, call);
        if (method.options.stream)
            return call.stream(result);
        return typeof result?.then === 'function' ? Promise.resolve(result) : result; // a lazy thenable must start in this scope
    }
    #await(call, result) {
        this.#running.set(call.id, call);
        this.#unsettled += 1;
        if (call.is_limited)
            this.#counted.add(call);
        result.then((value) => {
            this.#settle(call);
            this.#succeed(call, value);
        }, (error) => {
            this.#settle(call);
            this.#fail(call, error);
        });
    }
    #settle(call) {
        this.#unsettled -= 1;
        if (call.is_limited && this.#counted.delete(call) && call.cancelled)
            this.peer.notify('$/ended', { id: call.id });
    }
    #succeed(call, result) {
        if (this.#end(call))
            this.peer.respond(call.id, result, call.trim);
    }
    #fail(call, error) {
        if (error instanceof errors_1.RpcError && error.method && MISTAKES.includes(error.code))
            this.log.logger.warn(`${call.method} passes on ${error.stack?.replace(/\n +/g, ' ')}`);
        if (this.#end(call))
            this.peer.respond_error(call.id, error);
        else if (!(0, failure_1.is_cancellation)(error))
            this.log.failure(`${call.method} failed after it was cancelled`, error);
    }
    #end(call) {
        this.#running.delete(call.id);
        this.#changed.notify();
        return call.end();
    }
    #cancel(id, why) {
        const call = this.#running.get(id);
        if (!call)
            return;
        const reason = new errors_1.RpcError(errors_1.Errc.cancelled, `cancelled: ${why}`);
        if (this.#counted.has(call))
            this.peer.notify('$/continues', { id });
        this.#fail(call, reason);
        call.cancel(reason);
    }
}
exports.Serving = Serving;
