"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Peer = exports.INITIAL_CREDIT = void 0;
const clock_1 = require("./clock");
const errors_1 = require("./errors");
const failure_1 = require("./failure");
const frames_1 = require("./frames");
const values_1 = require("./values");
exports.INITIAL_CREDIT = 64; // items of a stream that may be sent before the reader grants more
class Peer {
    transport;
    clock;
    requests = new Map();
    notifications = new Map();
    #pending = new Map();
    #answered;
    #last_id = 0;
    /** Known after `hello`. */
    node_id = '';
    constructor(transport, clock) {
        this.transport = transport;
        this.clock = clock;
        this.#answered = new clock_1.Condition(clock);
        this.notifications.set('$/item', ({ id, items }) => this.#pending.get(id)?.take?.(items));
    }
    /** While this holds, no method begins and no stream continues. */
    get is_congested() {
        return this.transport.backlog > frames_1.LARGEST_FRAME;
    }
    /** Throws if `text` is not a message. */
    receive(text) {
        const message = (0, values_1.decode)(text);
        if (!(0, values_1.is_object)(message))
            throw new TypeError('the node sent a frame that is not a JSON object');
        const { id, method, params, result, error } = message;
        if (id === undefined)
            this.notifications.get(method ?? '')?.((params ?? {}));
        else if (method !== undefined)
            this.#serve(id, method, params ?? {});
        else if (error)
            this.#reject(id, errors_1.RpcError.read(error));
        else
            this.#take(id)?.resolve(result);
    }
    /** `params` is JSON text. Returns the id of the request. */
    request(method, params, pending) {
        const id = ++this.#last_id;
        this.#send(`{"jsonrpc":"2.0","id":${id},"method":"${method}","params":${params}}`, 'the request');
        this.#pending.set(id, pending);
        return id;
    }
    /** Rejects the request with `reason`, or returns false if it has ended. */
    cancel(id, reason) {
        const pending = this.#take(id);
        if (!pending)
            return false;
        this.notify('$/cancel', { id, reason: 'caller' });
        pending.reject(reason);
        return true;
    }
    /** Waits for the responses to all requests, and returns how many are still missing. */
    async settle(limit_ms) {
        await this.#answered.until(() => this.#pending.size === 0, limit_ms);
        return this.#pending.size;
    }
    /** `params` is an object or its JSON text. */
    notify(method, params, at_once) {
        const text = typeof params === 'string' ? params : (0, values_1.encode)(params, method);
        this.#send(`{"jsonrpc":"2.0","method":"${method}","params":${text}}`, method === '$/item' ? 'an item' : method, at_once);
    }
    /** If the result cannot be sent, responds with an error and returns false. */
    respond(id, result, trim) {
        try {
            this.#send(`{"jsonrpc":"2.0","id":${id},"result":${(0, values_1.encode)(trim ? trim(result) : result, 'result')}}`, 'the result');
            return true;
        }
        catch (error) {
            this.respond_error(id, error);
            return false;
        }
    }
    respond_error(id, thrown) {
        const error = (0, failure_1.error_document)(thrown);
        try {
            this.#send_error(id, error);
        }
        catch (why) {
            // All of the message or none: the node cannot mask a part of a secret.
            const message = error.message.length < frames_1.LARGEST_FRAME / 8 ? error.message : 'the method failed';
            const mark = error.data?.unexpected === true && { data: { unexpected: true } }; // or every caller would get the message
            this.#send_error(id, { code: error.code, message: `${message} [details omitted: ${(0, failure_1.shortened)((0, failure_1.summary)(why))}]`, ...mark });
        }
    }
    #send_error(id, error) {
        this.#send(`{"jsonrpc":"2.0","id":${id},"error":${(0, values_1.encode)(error, 'error')}}`, 'the error');
    }
    #send(text, what, at_once) {
        if (text.length * frames_1.MOST_BYTES_PER_UNIT > frames_1.LARGEST_FRAME && Buffer.byteLength(text) > frames_1.LARGEST_FRAME) {
            throw new errors_1.RpcError(errors_1.Errc.too_large, `${what} is too large: a message is limited to 16 MiB; send the data in smaller parts`);
        }
        this.transport.send(text, at_once);
    }
    #serve(id, method, params) {
        const handler = this.requests.get(method);
        if (handler)
            handler(id, params);
        else
            this.respond_error(id, new errors_1.RpcError(errors_1.Errc.method_not_found, `unknown request ${method}`));
    }
    #reject(id, error) {
        const pending = this.#take(id);
        pending?.site?.add_to(error, this.node_id);
        pending?.reject(error);
    }
    #take(id) {
        const pending = this.#pending.get(id);
        this.#pending.delete(id);
        this.#answered.notify();
        return pending;
    }
}
exports.Peer = Peer;
