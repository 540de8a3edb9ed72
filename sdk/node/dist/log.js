"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Log = void 0;
// Log: sends lines to the node's log, with the trace of the current call. It never blocks.
// Limits: while the node does not read, lines beyond MOST_UNREAD are dropped, and the node is told how many.
const node_util_1 = require("node:util");
const failure_1 = require("./failure");
const scope_1 = require("./scope");
const values_1 = require("./values");
const LEVELS = ['trace', 'debug', 'info', 'warn', 'error'];
const MOST_UNREAD = 4 * 1024 * 1024; // characters
const MOST_FIELDS = 32; // as in the node
class Log {
    peer;
    logger = Object.fromEntries(LEVELS.map((level) => [level, this.#write.bind(this, level)]));
    #least = LEVELS.indexOf('info');
    #unread = 0;
    #lost = 0;
    constructor(peer) {
        this.peer = peer;
    }
    /** An unknown level turns logging off. */
    set_level(level) {
        const index = LEVELS.indexOf(level.toLowerCase());
        this.#least = index < 0 ? LEVELS.length : index;
    }
    failure(what, thrown) {
        try {
            this.#write('error', what, (0, failure_1.is_error)(thrown) ? thrown : (0, failure_1.summary)(thrown));
        }
        catch {
            this.#write('error', what, 'an error that cannot be converted to text');
        }
    }
    #write(level, message, details) {
        if (LEVELS.indexOf(level) < this.#least || this.#drops())
            return;
        const fields = fields_of(details);
        const text = fields || details === undefined ? (0, node_util_1.format)(message) : `${(0, node_util_1.format)(message)}: ${(0, failure_1.summary)(details)}`;
        const traceback = level === 'error' ? (0, failure_1.traceback_of)(details) : undefined;
        const parent = scope_1.shared.scope.getStore()?.parent_for(this.peer);
        const line = (0, values_1.encode)({ level, message: (0, failure_1.shortened)(text), fields, traceback, parent }, 'log');
        this.#unread += line.length;
        this.peer.notify('log', line, true); // at once, because the code after it may hang or crash
    }
    #drops() {
        this.#unread = Math.min(this.#unread, this.peer.transport.backlog);
        if (this.#unread < MOST_UNREAD)
            return false;
        if (this.#lost++ === 0)
            void this.peer.transport.drained().then(() => this.report_loss());
        return true;
    }
    report_loss() {
        const lost = this.#lost;
        this.#lost = 0;
        if (lost > 0)
            this.peer.notify('log', { level: 'warn', message: `${lost} lines were dropped: the log was not read in time`, lost });
    }
}
exports.Log = Log;
/** Details that cannot be fields become part of the message. */
function fields_of(details) {
    if (!(0, values_1.is_object)(details) || (0, failure_1.is_error)(details))
        return undefined;
    const entries = Object.entries(details);
    if (entries.length > MOST_FIELDS || (entries.length === 0 && details.constructor !== Object))
        return undefined;
    return Object.fromEntries(entries.map(([name, value]) => [(0, failure_1.shortened)(name), field(value)]));
}
/** A value that cannot be sent is logged as text. */
function field(value) {
    try {
        const text = (0, values_1.encode)([[value]], 'field'); // as deep as in the line
        if ((0, failure_1.shortened)(text) === text)
            return value;
    }
    catch { }
    return (0, failure_1.shortened)((0, failure_1.summary)(value));
}
