"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.values_for = values_for;
exports.result_on = result_on;
exports.was_reached = was_reached;
exports.finished = finished;
exports.unfinished = unfinished;
const options_1 = require("./options");
const testing_errors_1 = require("./testing_errors");
const values_1 = require("./values");
function values_for({ params: patterns = {}, defaults }, given) {
    (0, testing_errors_1.check)((0, values_1.is_object)(given), 'params: expected an object of strings');
    for (const name of Object.keys(given))
        (0, testing_errors_1.check)(Object.hasOwn(patterns, name), `unknown parameter ${name}; it takes ${Object.keys(patterns).join(', ') || 'none'}`);
    const values = {};
    for (const [param, pattern] of Object.entries(patterns)) {
        const value = { ...defaults, ...given }[param];
        (0, testing_errors_1.check)(value !== undefined, `parameter ${param}: has no default, and needs a value that matches ${pattern}`);
        const is_valid = (0, testing_errors_1.is_text)(value, 0, 2048) && !value.includes('\0');
        (0, testing_errors_1.check)(is_valid, `parameter ${param}: the value must be a string of at most 2,048 bytes, without NUL bytes`, { param });
        (0, testing_errors_1.check)(new RegExp(`^(?:${pattern})$`).test(value), `parameter ${param}: the value does not match ${pattern}`, { param });
        values[param] = value;
    }
    return values;
}
function result_on({ id, status }, runbook, params) {
    if (status === 'dead' || status === 'left')
        return { ...row(id, 'unreachable', 'not_run'), error: `not run: the machine is off (${status})` };
    const ended = runbook.run?.(id, { ...params }) ?? {};
    if (ended instanceof Promise)
        throw new TypeError('grant: run cannot be async; set the duration with seconds');
    (0, options_1.check_options)('grant: the result of run', ended, ['return_code', 'last_line', 'error']);
    const { return_code = 0, last_line = null, error = null } = ended;
    if (return_code === 0 && error === null)
        return { ...row(id, 'done', 'ok'), return_code, last_line };
    return { ...row(id, 'failed', return_code === null ? 'unknown' : 'failed'), return_code, last_line, error };
}
function was_reached(result) {
    return result.outcome !== 'not_run';
}
function finished(nodes) {
    if (nodes.some(({ outcome }) => outcome === 'unknown'))
        return { status: 'interrupted', nodes };
    return { status: nodes.every(({ outcome }) => outcome === 'ok') ? 'done' : 'failed', nodes };
}
function unfinished(results, status) {
    const outcome = status === 'running' ? null : 'failed';
    return { status, nodes: results.map((result) => (was_reached(result) ? row(result.id, status, outcome) : result)) };
}
function row(id, status, outcome) {
    return { id, status, outcome, return_code: null, error: null, last_line: null };
}
