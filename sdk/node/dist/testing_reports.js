"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Reports = void 0;
const errors_1 = require("./errors");
const testing_calls_1 = require("./testing_calls");
const testing_errors_1 = require("./testing_errors");
const values_1 = require("./values");
const EVENT_NAME = /^[\w.-]{1,128}$/;
const SERVICE_NAME = /^[a-z][a-z0-9_-]{0,63}$/;
const PROBLEM_NAME = /^[\w.:@/-]{1,128}$/;
const MOST_EVENT_BYTES = 1 << 20;
const MOST_PROBLEMS = 50;
class Reports {
    node_id;
    service_name;
    warn;
    events = [];
    problems = new Map();
    #subscribers = new Map(); // by event and service
    #stopped = new Set(); // subscribers
    handlers = {
        emit: ({ name, data, require }) => this.#emit(name, data ?? null, require ?? []),
        raise_problem: ({ name, text }) => this.#raise(problem_name(name), text),
        clear_problem: ({ name }) => this.problems.delete(problem_name(name)),
    };
    constructor(node_id, service_name, warn) {
        this.node_id = node_id;
        this.service_name = service_name;
        this.warn = warn;
    }
    subscribe(service, event, answer) {
        this.#check_event_name(event);
        this.#subscribers.set(event, { ...this.#subscribers.get(event), [service]: answer });
        this.#stopped.delete(service);
    }
    stop_subscriber(service) {
        if (![...this.#subscribers.values()].some((subscribers) => Object.hasOwn(subscribers, service)))
            throw new TypeError(`stop_subscriber: ${service} is no subscriber; call subscribe first`);
        this.#stopped.add(service);
    }
    #raise(name, text) {
        (0, testing_errors_1.check)((0, testing_errors_1.is_text)(text, 1, 500), 'text: expected 1 to 500 bytes');
        if (!this.problems.has(name) && this.problems.size >= MOST_PROBLEMS) {
            const advice = 'clear some, or report several under one name';
            throw (0, testing_errors_1.node_error)('conflict', `raise_problem: the service has ${MOST_PROBLEMS} problems, which is the limit; ${advice}`);
        }
        this.problems.set(name, text);
    }
    #check_event_name(name) {
        const prefix = `${this.service_name()}.`;
        (0, testing_errors_1.check)(matches(EVENT_NAME, name), "name: expected 1 to 128 letters, digits, '_', '-' or '.'");
        (0, testing_errors_1.check)(!name.startsWith(prefix), `name: omit "${prefix}", because the node adds the service's name`);
    }
    async #emit(name, data, required) {
        this.#check_event_name(name);
        const are_names = Array.isArray(required) && required.every((each) => matches(SERVICE_NAME, each));
        (0, testing_errors_1.check)(are_names && required.length <= 100, 'require: expected a list of at most 100 service names');
        (0, testing_errors_1.check)((0, testing_errors_1.is_text)((0, values_1.encode)(data, 'data'), 0, MOST_EVENT_BYTES), 'data: over the limit of 1 MiB of JSON');
        this.events.push({ name, data });
        const event = { name: `${this.service_name()}.${name}`, data };
        const subscribers = this.#subscribers.get(name) ?? {};
        const deliveries = [];
        for (const service of Object.keys(subscribers).sort())
            deliveries.push(await this.#deliver(service, subscribers[service], event));
        for (const service of required) {
            const error = deliveries.find((row) => row.service === service)?.error;
            if (error === null)
                continue;
            const why = error?.message ?? 'no running copy subscribes to it';
            throw (0, testing_errors_1.node_error)('unavailable', `event ${event.name}: not confirmed by ${service}: ${why}`, { deliveries });
        }
        return deliveries;
    }
    async #deliver(service, answer, event) {
        const is_down = this.#stopped.has(service);
        const why = `${service} is down: it is not running on ${this.node_id}`;
        const error = is_down
            ? (0, testing_errors_1.node_error)('unavailable', why, { retry_after: 1, sent: false, reason: 'no_copy' })
            : await error_of(answer, event);
        if (error)
            this.warn(`event ${event.name}: ${service} ${is_down ? 'missed it' : 'failed'}: ${error.data?.code}`);
        return { service, node: is_down ? '' : this.node_id, error };
    }
}
exports.Reports = Reports;
async function error_of(answer, event) {
    try {
        await (0, testing_calls_1.answered)(answer, event);
        return null;
    }
    catch (error) {
        if (error instanceof errors_1.RpcError)
            return (0, testing_errors_1.named)(error);
        throw error;
    }
}
function matches(pattern, text) {
    return typeof text === 'string' && pattern.test(text);
}
function problem_name(name) {
    (0, testing_errors_1.check)(matches(PROBLEM_NAME, name), 'name: expected 1 to 128 of A-Z a-z 0-9 _ . : @ / -');
    return name;
}
