"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.cancelled = exports.Replacements = void 0;
exports.answered = answered;
exports.collected = collected;
// Replacements: answers the calls that a service under test makes, and records them.
const errors_1 = require("./errors");
const failure_1 = require("./failure");
const invocation_1 = require("./invocation");
const testing_errors_1 = require("./testing_errors");
const testing_rights_1 = require("./testing_rights");
const values_1 = require("./values");
/** Of a broadcast, as in src/mesh/fleet/fan_out.cpp. */
const OUTCOMES = {
    [errors_1.Errc.timeout]: 'timeout',
    [errors_1.Errc.node_not_found]: 'unreachable',
    [errors_1.Errc.node_unreachable]: 'unreachable',
    [errors_1.Errc.draining]: 'draining',
    [errors_1.Errc.forbidden]: 'denied',
    [errors_1.Errc.unauthenticated]: 'denied',
    [errors_1.Errc.method_not_found]: 'no_such_method',
    [errors_1.Errc.cancelled]: 'cancelled',
};
/** Of `system`, as in src/core/model/admin_methods.hpp. */
const ADMIN_METHODS = `execute_command start_command read_command follow_command stop_command list_jobs get_job read_job
  cancel_job retry_job terminate_process service_action read_journal read_audit verify_audit`.split(/\s+/);
const REFUSAL = 'other nodes refuse this call, unless a service on a coordinator makes it for an administrator; to act on machines, ' +
    'grant the service a runbook (p2p_admin runbook set NAME ... --for SERVICE) and call cluster.start_runbook';
async function answered(answer, args) {
    if (answer instanceof Error)
        throw answer;
    return typeof answer === 'function' ? answer((0, values_1.decode)((0, values_1.encode)(args, 'args'))) : answer; // the recorded ones must not change
}
class Replacements {
    node;
    calls = [];
    /** One for each of `calls`. */
    callers = [];
    /** The methods of `_node` and of the service itself, unless the test replaces them. */
    defaults = new Map();
    #answers = new Map(); // by method and node
    #running = new Map();
    constructor(node) {
        this.node = node;
        const { requests, notifications } = node.peer;
        for (const kind of ['call', 'broadcast'])
            requests.set(kind, (id, request) => this.#serve(id, request));
        notifications.set('$/cancel', ({ id }) => this.#running.get(id)?.cancel((0, exports.cancelled)()));
        notifications.set('$/credit', ({ id, items }) => this.#running.get(id)?.grant(items));
    }
    add(method, answer, node) {
        if (!/^[^./]+[./][^./]+$/.test(method))
            throw new TypeError(`replace: expected SERVICE.METHOD, got ${method}`);
        const name = method.replace('/', '.');
        this.#answers.set(name, new Map(this.#answers.get(name)).set(node, answer));
    }
    /** Runs in the scope of the code that has made the call. */
    async #serve(id, request) {
        const { peer } = this.node;
        const call = new invocation_1.Invocation(peer, id, { method: `${request.service}.${request.method}` });
        const parent = this.node.rights.scope_of(request.parent);
        const leave_parent = parent?.on_cancel((reason) => call.cancel(reason));
        this.#running.set(id, call);
        try {
            if (parent?.cancelled)
                throw (0, testing_errors_1.node_error)('cancelled', `the call was not run, because its method was cancelled; ${testing_rights_1.LATE_CALL_ADVICE}`);
            peer.respond(id, await this.#result(call, request));
        }
        catch (error) {
            peer.respond_error(id, error);
        }
        leave_parent?.();
        call.cancel((0, exports.cancelled)()); // closes a stream that has timed out
        this.#running.delete(id);
    }
    async #result(call, request) {
        const { args, target = '' } = request;
        const caller = this.node.rights.caller_of(request);
        if (!request.explain) {
            this.calls.push({ method: call.method, args, target });
            this.callers.push(caller);
        }
        if (this.#is_refused_by_nodes(request))
            this.node.warn(`${call.method}: ${REFUSAL}`);
        const answers = this.#find(call.method, target, caller);
        const [chosen, answer] = answers.find(([node]) => node === this.node.id) ?? answers[0];
        if (request.explain)
            return { chosen, candidates: answers.map(([node_id]) => ({ node_id })), excluded: [] };
        if (request.options)
            return { results: await Promise.all(answers.map(([id, each]) => row(id, this.#in_time(call, request, each)))) };
        const result = await this.#in_time(call, request, answer);
        return request.outcome ? { result, outcome: 'ok' } : result;
    }
    #is_refused_by_nodes({ service, method, args, target = 'local', options }) {
        if (service !== 'system' || !ADMIN_METHODS.includes(method))
            return false;
        const only_looks = method === 'service_action' && args.action === 'status';
        return options !== undefined || (!['local', 'auto', this.node.id].includes(target) && !only_looks);
    }
    #find(method, target, caller) {
        const answers = this.#answers.get(method);
        if (answers?.has(target))
            return [[target, answers.get(target)]];
        if (answers)
            return [...answers].sort(([one], [other]) => (one < other ? -1 : 1));
        const standard = this.defaults.get(method);
        if (standard)
            return [[this.node.id, (args) => standard(args, caller)]];
        const message = `the service called ${method}, which the test has not replaced; add replace('${method}', ...)`;
        this.node.fail(message);
        throw (0, testing_errors_1.node_error)('method_not_found', message);
    }
    #in_time(call, request, answer) {
        const { timeout_ms } = request.options ?? request;
        return new Promise((resolve, reject) => {
            const expire = () => reject((0, testing_errors_1.node_error)('timeout', 'the deadline has passed'));
            if (timeout_ms !== undefined)
                call.on_cancel(this.node.clock.deadline(timeout_ms, expire));
            call.on_cancel(reject);
            this.#run(call, request, answer).then(resolve, reject);
        });
    }
    async #run(call, { args, stream }, answer) {
        try {
            const result = await answered(answer, args);
            if (stream)
                return await call.stream(result);
            const whole = is_iterator(result) ? await collected(result) : result;
            return (0, values_1.decode)((0, values_1.encode)(whole, 'result'));
        }
        catch (error) {
            if (error instanceof errors_1.RpcError)
                throw (0, testing_errors_1.named)(error);
            this.node.fail(`the replacement of ${call.method} failed`, error);
            throw (0, testing_errors_1.node_error)('method_failed', (0, failure_1.summary)(error));
        }
    }
}
exports.Replacements = Replacements;
const cancelled = () => (0, testing_errors_1.node_error)('cancelled', 'cancelled: caller');
exports.cancelled = cancelled;
async function collected(items) {
    const all = [];
    for await (const item of items)
        all.push(item);
    return all;
}
function is_iterator(value) {
    return typeof value?.next === 'function';
}
function row(node_id, work) {
    return work.then((result) => ({ node_id, success: true, outcome: 'ok', result }), (error) => {
        const is_dead = error.code === errors_1.Errc.node_unreachable && error.data?.reason === 'dead';
        return { node_id, success: false, outcome: is_dead ? 'dead' : (OUTCOMES[error.code] ?? 'method_failed'), error };
    });
}
