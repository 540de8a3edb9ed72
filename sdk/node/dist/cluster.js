"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.store_get = store_get;
exports.store_put = store_put;
exports.store_delete = store_delete;
exports.store_keys = store_keys;
exports.store_scan = store_scan;
exports.store_write = store_write;
exports.epoch = epoch;
exports.emit = emit;
exports.start_runbook = start_runbook;
exports.job = job;
exports.nodes = nodes;
exports.raise_problem = raise_problem;
exports.clear_problem = clear_problem;
// What a service asks of the cluster: the store, events, runbooks, machines and problems.
//
//   const { value, version } = await cluster.store_get<number>(this, 'count');
//   await cluster.store_put(this, 'count', (value ?? 0) + 1, version);
//
// All of these use the service's own identity. `timeout`, and `unavailable` with `data.reason === 'outcome_unknown'`, mean that a
// write may have been applied.
const base_service_1 = require("./base_service");
const errors_1 = require("./errors");
const options_1 = require("./options");
const JOB_MARGIN_SECONDS = 30; // beyond `wait`, for the node to reach a coordinator
function store_get(service, key) {
    return ask(service, 'store_get', { key });
}
/** Returns the new version. With a `version`, fails with `conflict` unless the key has it; '' means absent. */
function store_put(service, key, value, version) {
    return ask(service, 'store_put', { key, value, version });
}
async function store_delete(service, key, version) {
    await ask(service, 'store_delete', { key, version });
}
/** Sorted. Fails beyond 1 MiB; `store_scan` has no such limit. */
function store_keys(service, prefix = '') {
    return ask(service, 'store_keys', { prefix });
}
/** One page of entries, sorted by key. A short page need not be the last. */
async function store_scan(service, options = {}) {
    (0, options_1.check_options)('cluster.store_scan', options, ['prefix', 'after', 'limit']);
    return ask(service, 'store_scan', { ...options, after: options.after ?? '' });
}
/** Applies all changes or none, and returns each key's new version, which is '' after a deletion. */
async function store_write(service, changes) {
    const { versions } = await ask(service, 'store_write', { changes });
    return versions.map((version) => version ?? '');
}
/** A number that is higher for the copy that replaces this one; 0 unless deployed with a number of copies. */
function epoch(service) {
    return ask(service, 'epoch', {});
}
/** Calls one copy of each subscriber of "SERVICE.name". Fails with `unavailable` unless all services in `require` succeed. */
async function emit(service, name, data = null, options = {}) {
    (0, options_1.check_options)('cluster.emit', options, ['require']);
    const rows = await ask(service, 'emit', { name, data, ...options });
    return rows.map((row) => ({ ...row, error: row.error && errors_1.RpcError.read(row.error) }));
}
/** Starts a runbook that was granted to this service, and returns the job's id. A repeated `key` returns the same id. */
async function start_runbook(service, name, options = {}) {
    (0, options_1.check_options)('cluster.start_runbook', options, ['nodes', 'params', 'key']);
    return ask(service, 'start_runbook', { name, ...options });
}
/** Waits up to `wait` seconds for the job to end. It may still be running then, so check `ok`. */
async function job(service, id, options = {}) {
    (0, options_1.check_options)('cluster.job', options, ['wait']);
    const wait = Math.max(Number(options.wait) || 0, 0); // the node checks the value
    return ask(service, 'job', { id, ...options }, { timeout_ms: (wait + JOB_MARGIN_SECONDS) * 1000 });
}
/** All machines, including those that are off, sorted by id. */
function nodes(service) {
    return ask(service, 'nodes', {});
}
/** Raises a problem that `status` lists. The same name replaces the text. */
async function raise_problem(service, name, text) {
    await ask(service, 'raise_problem', { name, text });
}
/** Returns whether the problem was raised. */
function clear_problem(service, name) {
    return ask(service, 'clear_problem', { name });
}
async function ask(service, method, args, options) {
    try {
        return await (0, base_service_1.members_of)(service, `cluster.${method}`).proxy._node[method](args, options);
    }
    catch (error) {
        if (!(error instanceof errors_1.RpcError) || error.code !== errors_1.Errc.method_not_found)
            throw error;
        throw new errors_1.RpcError(errors_1.Errc.unavailable, `cluster.${method}: p2p_admin on this node is too old; upgrade it`);
    }
}
