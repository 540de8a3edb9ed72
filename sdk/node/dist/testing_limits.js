"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Limits = void 0;
// Limits: max_concurrency in the test kit, by the rules of a node (src/calls/registry/concurrency_limiter.hpp). It stands between
// the simulated node and the host, and holds back the requests that must wait.
const errors_1 = require("./errors");
class Limits {
    host;
    node;
    #limits = new Map(); // by method
    #running = new Map();
    #waiting = new Map(); // in the order of their arrival
    constructor(host, node) {
        this.host = host;
        this.node = node;
    }
    /** `overrides` is `methods` of service.toml. */
    declare(methods, overrides) {
        for (const { name, max_concurrency } of methods) {
            const limit = overrides[name]?.max_concurrency ?? max_concurrency;
            if (limit)
                this.#limits.set(name, limit);
        }
    }
    applies_to(method) {
        return this.#limits.has(method);
    }
    /** The running calls for which this one waits. */
    ahead_of(id) {
        const request = this.#waiting.get(id);
        return request ? of_method(this.#running, request.method).map((each) => each.id) : [];
    }
    to_host(text) {
        const { id, method, params } = this.#limits.size > 0 ? JSON.parse(text) : {};
        if (method === 'invoke' && params.limited)
            this.#admit({ id, method: params.method, text });
        else if (method !== '$/cancel' || !this.#waiting.delete(params.id))
            this.host(text);
    }
    to_node(text) {
        this.node(text);
        if (this.#running.size === 0)
            return;
        const { id, method, params } = JSON.parse(text);
        const request = this.#running.get(method === undefined ? id : params?.id);
        if (!request)
            return;
        if (method === '$/continues')
            request.continues = true;
        if (method === '$/ended' || (method === undefined && !request.continues))
            this.#release(request);
    }
    #admit(request) {
        const limit = this.#limits.get(request.method) ?? 0;
        if (of_method(this.#running, request.method).length < limit)
            this.#start(request);
        else if (of_method(this.#waiting, request.method).length < 2 * limit)
            this.#waiting.set(request.id, request);
        else {
            const message = `${request.method} is at its max_concurrency; retry later`;
            this.node(JSON.stringify({ id: request.id, error: { code: errors_1.Errc.overloaded, message, data: { retry_after: 1 } } }));
        }
    }
    #start(request) {
        this.#waiting.delete(request.id);
        this.#running.set(request.id, request);
        this.host(request.text);
    }
    #release({ id, method }) {
        this.#running.delete(id);
        const [next] = of_method(this.#waiting, method);
        if (next)
            this.#start(next);
    }
}
exports.Limits = Limits;
function of_method(requests, method) {
    return [...requests.values()].filter((request) => request.method === method);
}
