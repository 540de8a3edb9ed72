"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Host = void 0;
// Host: one service's side of the host protocol (docs/protocol/service-host.md). Call `start`, and pass each message of the node
// to `receive`. It changes nothing in the process, so a test can run several.
const clock_1 = require("./clock");
const declaration_1 = require("./declaration");
const failure_1 = require("./failure");
const life_1 = require("./life");
const log_1 = require("./log");
const peer_1 = require("./peer");
const scope_1 = require("./scope");
const values_1 = require("./values");
class Host {
    options;
    log;
    #peer;
    #life; // once the node has responded to `hello`
    #is_ready = false;
    #configured = Promise.resolve(); // changes of settings wait for the start, and for each other
    constructor(options) {
        this.options = options;
        const peer = new peer_1.Peer(options.transport, options.clock ?? clock_1.system_clock);
        this.#peer = peer;
        this.log = new log_1.Log(peer);
        peer.requests.set('ping', (id) => peer.respond(id, this.#life?.background.report() ?? {}));
        peer.requests.set('config', (id, { config }) => {
            this.#configured = this.#configured.then(() => this.#answer(id, () => this.#life?.change(config)));
        });
        peer.requests.set('hold_timers', (id) => this.#answer(id, () => this.#life?.background.hold_timers()));
        peer.notifications.set('resume_timers', () => this.#life?.background.resume_timers());
        peer.requests.set('shutdown', (id, { grace_ms = 10_000 }) => this.#shut_down(id, grace_ms));
    }
    get service() {
        return this.#life?.service;
    }
    get tasks() {
        return this.#life?.background.tasks ?? [];
    }
    /** Resolves when it has sent `ready` or `failed`. */
    async start(load) {
        this.#configured = outside_calls(() => this.#start(load));
        await this.#configured;
    }
    receive(text) {
        this.#peer.receive(text);
    }
    flush_metrics() {
        this.#life?.metrics.flush();
    }
    async #start(load) {
        try {
            const declaration = new declaration_1.Declaration(await load(), this.options.folder);
            const welcome = await this.#hello(declaration);
            this.#peer.node_id = welcome.node;
            this.log.set_level(welcome.log_level ?? 'info');
            this.#life = new life_1.Life(this.#peer, this.log, declaration, welcome);
            await this.#life.begin();
            this.#is_ready = true;
            this.#peer.notify('ready', {});
        }
        catch (error) {
            this.#peer.notify('failed', (0, failure_1.start_failure)(error, this.options.folder));
            this.#close(1);
        }
    }
    #hello({ document: service }) {
        const { token = '' } = this.options;
        const hello = { protocol: 1, token, pid: process.pid, language: `node ${process.version}`, timers: true, service };
        return new Promise((resolve, reject) => this.#peer.request('hello', (0, values_1.encode)(hello, 'hello'), { resolve, reject }));
    }
    /** A service that has not started has nothing to clean up. */
    async #shut_down(id, grace_ms) {
        await this.#answer(id, () => (this.#is_ready ? this.#life?.end(grace_ms) : { state: null }));
        this.#close(0);
    }
    async #answer(id, work) {
        try {
            this.#peer.respond(id, (await outside_calls(work)) ?? {});
        }
        catch (error) {
            this.#peer.respond_error(id, error);
        }
    }
    #close(exit_code) {
        if (!this.#is_ready)
            void this.#life?.background.stop(0);
        this.log.report_loss();
        this.options.transport.close(exit_code);
    }
}
exports.Host = Host;
/** A transport in memory delivers messages in the scope of their sender. */
function outside_calls(work) {
    return scope_1.shared.scope.run(undefined, work);
}
