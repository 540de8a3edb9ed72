"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.shortened = shortened;
exports.is_error = is_error;
exports.summary = summary;
exports.traceback_of = traceback_of;
exports.error_document = error_document;
exports.is_cancellation = is_cancellation;
exports.start_failure = start_failure;
// Converts whatever a service throws: for the caller of a method, for the log, and for a service that cannot start.
const node_fs_1 = require("node:fs");
const node_path_1 = require("node:path");
const node_querystring_1 = require("node:querystring");
const node_url_1 = require("node:url");
const node_util_1 = require("node:util");
const errors_1 = require("./errors");
const values_1 = require("./values");
const LONGEST_TEXT = 16 * 1024; // characters, as in the node's log
const MOST_CAUSES = 5;
/** The node recognizes the mark, and masks the beginning of a secret before it. */
function shortened(text) {
    return (0, values_1.well_formed)(text.length > LONGEST_TEXT ? `${text.slice(0, LONGEST_TEXT)}\n[truncated]\n` : text);
}
function is_error(thrown) {
    return thrown instanceof Error || node_util_1.types.isNativeError(thrown);
}
/** `TypeError: fetch failed: connect ECONNREFUSED`. Node.js often gives the reason only in the cause. */
function summary(thrown) {
    return with_causes(thrown)
        .map(own_summary)
        .reduce((text, cause) => (text.includes(cause) ? text : `${text}: ${cause}`));
}
/** The first error of an AggregateError counts as its cause. */
function with_causes(thrown) {
    const chain = [thrown];
    for (let error = thrown; is_error(error) && chain.length < MOST_CAUSES;) {
        error = error.cause ?? error.errors?.[0];
        if (is_error(error))
            chain.push(error);
    }
    return chain;
}
function own_summary(thrown) {
    if (!is_error(thrown))
        return (0, values_1.well_formed)(typeof thrown === 'string' ? thrown : (0, node_util_1.inspect)(thrown));
    if (!thrown.message)
        return (0, values_1.well_formed)(String(thrown.name));
    return (0, values_1.well_formed)(thrown.name === 'Error' ? String(thrown.message) : `${thrown.name}: ${thrown.message}`);
}
function traceback_of(thrown) {
    const errors = with_causes(thrown).filter(is_error);
    const stacks = errors.map((error) => error.stack);
    return stacks.length > 0 ? shortened(stacks.join('\nCaused by: ')) : undefined;
}
/** A library's error may have a `code` too, even one of JSON-RPC, but its text was not written for the caller. */
function error_document(thrown) {
    if (thrown instanceof errors_1.RpcError && Number.isSafeInteger(thrown.code)) {
        return { code: thrown.code, message: (0, values_1.well_formed)(String(thrown.message)), data: thrown.data };
    }
    const type = is_error(thrown) ? thrown.name : typeof thrown;
    return {
        code: errors_1.Errc.method_failed,
        message: summary(thrown),
        data: { type, traceback: traceback_of(thrown), unexpected: true },
    };
}
/** Whether this is how cancelled work normally ends. */
function is_cancellation(thrown) {
    if (thrown instanceof errors_1.RpcError)
        return thrown.code === errors_1.Errc.cancelled;
    return is_error(thrown) && thrown.name === 'AbortError';
}
/** The params of `failed`, with the innermost place in the service's own files. */
function start_failure(thrown, folder) {
    const traceback = traceback_of(thrown);
    const real_folder = (0, node_path_1.join)((0, node_fs_1.existsSync)(folder) ? (0, node_fs_1.realpathSync)(folder) : folder, '/'); // as in stack traces
    const place = traceback
        ?.split('\n')
        .map((line) => place_in(line, real_folder))
        .find(Boolean);
    const mark = is_shown_to_viewers(thrown) ? {} : { unexpected: true };
    return { message: shortened(summary(thrown)), ...place, traceback, ...mark };
}
/** Whether the text only describes the code, or was written to be read. A SyntaxError of JSON.parse quotes data. */
function is_shown_to_viewers(thrown) {
    if (thrown instanceof errors_1.RpcError)
        return thrown.data?.unexpected !== true;
    if (!is_error(thrown))
        return false;
    if (thrown.name === 'SyntaxError')
        return !thrown.message.includes('JSON');
    return thrown.name === 'ReferenceError' || String(thrown.code).endsWith('MODULE_NOT_FOUND');
}
function place_in(frame, folder) {
    const in_url = frame.split((0, node_url_1.pathToFileURL)(folder).href)[1];
    const [, file, line] = /^([^:]+):(\d+)/.exec(in_url ?? frame.split(folder)[1] ?? '') ?? [];
    if (file === undefined || file.includes('node_modules/'))
        return undefined;
    return { file: in_url ? (0, node_querystring_1.unescape)(file) : file, line: Number(line) };
}
