"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Rights = exports.LATE_CALL_ADVICE = void 0;
// Rights: whose identity each call of a service under test has, by the rules of a node (src/runtime/host/late_calls.hpp).
const scope_1 = require("./scope");
const testing_errors_1 = require("./testing_errors");
const ROLES = ['', 'viewer', 'operator', 'admin'];
exports.LATE_CALL_ADVICE = 'await the call before the method ends, or use spawn or as_service for work of the service itself';
class Rights {
    #own;
    #needed = new Map(); // by the service's own methods
    #invoked = new Map();
    constructor(node, role) {
        this.#own = { user: '', role, node };
    }
    declare(service, methods) {
        this.#own.user = `service:${service}@${this.#own.node}`;
        for (const { name, role = 'operator' } of methods)
            this.#needed.set(`${service}.${name}`, role);
    }
    begin(id, caller) {
        this.#invoked.set(id, { caller, scope: new scope_1.Scope() });
    }
    /** Of an `invoke`. Cancelling it cancels the calls that the method makes. */
    scope_of(id) {
        return this.#invoked.get(id ?? 0)?.scope;
    }
    /** Throws for a late call that a node would refuse. */
    caller_of({ service, method, as_service, parent, after }) {
        const caller = this.#invoked.get(parent ?? after?.id ?? 0)?.caller;
        if (!caller || as_service || service === '_node')
            return this.#own;
        if (!after)
            return caller;
        const role = ROLES.indexOf(caller.role) < ROLES.indexOf(this.#own.role) ? caller.role : this.#own.role;
        const needed = this.#needed.get(`${service}.${method}`) ?? '';
        if (ROLES.indexOf(role) < ROLES.indexOf(needed))
            throw (0, testing_errors_1.node_error)('forbidden', `${service}.${method} needs role ${needed}, ${caller.user} has ${role}; ${exports.LATE_CALL_ADVICE}`);
        return { ...caller, role };
    }
}
exports.Rights = Rights;
