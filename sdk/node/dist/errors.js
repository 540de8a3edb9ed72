"use strict";
// RpcError: the error of a failed call. A method throws it, and its caller, local or remote, gets it.
// Any other exception reaches the caller as `method_failed`. An HTTP caller without the admin role does not get its text.
Object.defineProperty(exports, "__esModule", { value: true });
exports.RpcError = exports.Errc = void 0;
/** The API's error codes that can occur in services; GET /errors/{name} explains each. */
exports.Errc = {
    invalid_request: -32600,
    method_not_found: -32601,
    invalid_params: -32602,
    internal: -32603,
    method_failed: -32000,
    unauthenticated: -32001,
    forbidden: -32002,
    node_not_found: -32003,
    node_unreachable: -32004,
    timeout: -32005,
    overloaded: -32006,
    draining: -32007,
    conflict: -32008,
    too_large: -32009,
    cancelled: -32010,
    unavailable: -32011,
    rate_limited: -32012,
    audit_unavailable: -32013,
    not_found: 0, // it has no JSON-RPC number, so a node recognizes it by `code` in the data
};
class RpcError extends Error {
    code;
    data;
    name = 'RpcError';
    /** `message` is for people; `data` is for programs, with members such as `reason`, `errors` or `retry_after`. */
    constructor(code, message, data) {
        super(message);
        this.code = code;
        this.data = data;
        if (code === exports.Errc.not_found)
            this.data = { code: 'not_found', ...data };
    }
    static read(error) {
        return new RpcError(error.code, error.message, error.data);
    }
    toJSON() {
        return { code: this.code, message: this.message, data: this.data };
    }
}
exports.RpcError = RpcError;
// `instanceof RpcError` must also hold for errors from another copy of this package, such as the host's.
const BRAND = Symbol.for('p2p-admin-service.RpcError');
Object.defineProperty(RpcError.prototype, BRAND, { value: true });
Object.defineProperty(RpcError, Symbol.hasInstance, {
    value(candidate) {
        return this === RpcError ? BRAND in Object(candidate) : Function.prototype[Symbol.hasInstance].call(this, candidate);
    },
});
