"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.CallSite = void 0;
const FRAMES = 3; // reaches through the functions of `cluster`; each costs about half a microsecond in every call
class CallSite {
    method;
    target;
    /** Records the callers of `entry`. They are converted to text only if the call fails. */
    constructor(method, target, entry) {
        this.method = method;
        this.target = target;
        const limit = Error.stackTraceLimit;
        Error.stackTraceLimit = FRAMES;
        Error.captureStackTrace(this, entry);
        Error.stackTraceLimit = limit;
    }
    /** The message stays as it is, because programs compare it, and a method passes it on to its own caller. */
    add_to(error, own_node) {
        const node = String(error.data?.node_id ?? (this.target === 'local' ? undefined : this.target) ?? own_node);
        for (const [name, value] of Object.entries({ method: this.method, node }))
            Object.defineProperty(error, name, { value, writable: true, configurable: true });
        const frames = String(this.stack).split('\n').slice(1);
        error.stack = [`${error.name}: ${error.message}`, `    in the call of ${this.method} on ${node}`, ...frames].join('\n');
    }
}
exports.CallSite = CallSite;
