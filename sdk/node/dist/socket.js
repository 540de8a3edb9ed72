"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.SocketTransport = void 0;
// SocketTransport: the Unix socket to the node. The messages of one tick share writes. The process ends with the connection.
const node_net_1 = require("node:net");
const frames_1 = require("./frames");
const FAREWELL_MS = 5000; // to send the last messages
// With larger batches, concurrent calls travel as one group, and each process on their way waits for the previous one.
const MESSAGES_PER_WRITE = 20;
class SocketTransport {
    #socket;
    #writer = new frames_1.FrameWriter((bytes) => this.#socket.writable && this.#socket.write(bytes));
    #unsent = 0; // messages
    #drained;
    #exit_code = 0;
    constructor(path, receive) {
        const reader = new frames_1.FrameReader(receive);
        const callback = (bytes) => {
            try {
                reader.filled(bytes);
            }
            catch (error) {
                this.#socket.destroy(error); // the service's own handler of uncaught exceptions must not keep it open
            }
            return true;
        };
        this.#socket = (0, node_net_1.connect)({ path, onread: { buffer: () => reader.space(), callback } });
        this.#socket.on('error', (error) => this.#report(error));
        this.#socket.on('close', () => process.exit(this.#exit_code));
        process.on('exit', this.#flush);
    }
    get backlog() {
        return this.#socket.writableLength;
    }
    send(text, at_once) {
        this.#writer.add(text);
        this.#unsent += 1;
        if (at_once || this.#unsent === MESSAGES_PER_WRITE)
            this.#flush();
        else if (this.#unsent === 1)
            process.nextTick(this.#flush);
    }
    drained() {
        this.#drained ??= new Promise((resolve) => {
            this.#socket.once('drain', () => {
                this.#drained = undefined;
                resolve();
            });
        });
        return this.#drained;
    }
    close(exit_code) {
        this.#exit_code = exit_code;
        this.#flush();
        this.#socket.destroySoon();
        setTimeout(() => this.#socket.destroy(), FAREWELL_MS);
    }
    #flush = () => {
        this.#unsent = 0;
        this.#writer.flush();
    };
    #report(error) {
        if (error.code === 'EPIPE' || error.code === 'ECONNRESET')
            return; // the node has ended
        process.stderr.write(`the connection to the node failed: ${error.stack}\n`);
        this.#exit_code = 1;
    }
}
exports.SocketTransport = SocketTransport;
