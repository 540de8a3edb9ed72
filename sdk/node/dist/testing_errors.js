"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Faults = exports.ServiceFailure = void 0;
exports.node_error = node_error;
exports.named = named;
exports.check = check;
exports.is_text = is_text;
// The errors of the test kit's node.
const errors_1 = require("./errors");
/** What a node would only log: an exception in a timer, a task or cleanup(). Also a call that the test has not replaced. */
class ServiceFailure extends Error {
    name = 'ServiceFailure';
}
exports.ServiceFailure = ServiceFailure;
function node_error(code, message, data = {}) {
    return new errors_1.RpcError(errors_1.Errc[code], message, { ...data, code });
}
/** With `data.code`, which a node adds. */
function named(error) {
    const code = Object.entries(errors_1.Errc).find(([, number]) => number === error.code)?.[0] ?? 'method_failed';
    return new errors_1.RpcError(error.code, error.message, { code, ...error.data });
}
function check(is_valid, message, data) {
    if (!is_valid)
        throw node_error('invalid_params', message, data);
}
function is_text(value, least_bytes, most_bytes) {
    return typeof value === 'string' && Buffer.byteLength(value) >= least_bytes && Buffer.byteLength(value) <= most_bytes;
}
const FAULTS = {
    no_writer: ['unavailable', 'there is no writer', { sent: false, retry_after: 1 }],
    outcome_unknown: ['unavailable', 'outcome unknown: the response was lost', { sent: true }],
    not_placed: ['forbidden', 'this copy has been replaced', {}],
};
/** The failures that a test has planned for requests to the writer. */
class Faults {
    subject;
    #plan = { reason: 'no_writer', times: 0, applied: true };
    constructor(subject) {
        this.subject = subject;
    }
    plan(reason, { times = 1, applied = true } = {}) {
        if (!Object.hasOwn(FAULTS, reason))
            throw new TypeError(`${reason}: expected one of ${Object.keys(FAULTS).join(', ')}`);
        this.#plan = { reason, times, applied };
    }
    read(request) {
        if (this.#plan.reason !== 'outcome_unknown')
            this.#fail();
        return request();
    }
    write(request, detail) {
        if (!this.#plan.applied)
            this.#fail(detail);
        const result = this.read(request);
        this.#fail(detail);
        return result;
    }
    #fail(detail) {
        if (this.#plan.times-- <= 0)
            return;
        const [code, text, data] = FAULTS[this.#plan.reason];
        throw node_error(code, `${this.subject}: ${text}`, { reason: this.#plan.reason, ...data, ...detail });
    }
}
exports.Faults = Faults;
