"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.serve = serve;
// Makes this process the host of a service.
require("./register");
const node_util_1 = require("node:util");
const host_1 = require("./host");
const socket_1 = require("./socket");
const source_1 = require("./source");
function serve(folder, socket) {
    const token = process.env.P2P_TOKEN;
    delete process.env.P2P_TOKEN; // the service's child processes must not see it
    const transport = new socket_1.SocketTransport(socket, (text) => host.receive(text));
    const host = new host_1.Host({ transport, folder, token });
    for (const name of ['debug', 'log', 'info', 'warn', 'error']) {
        console[name] = (...words) => host.log.logger[name === 'log' ? 'info' : name]((0, node_util_1.format)(...words));
    }
    process.on('unhandledRejection', (error) => host.log.failure('a promise was rejected, and nothing awaited it', error));
    process.on('SIGUSR1', () => { }); // the node sends it to a hung service; by default, Node.js would open its debugger's port
    process.setSourceMapsEnabled(true);
    Error.stackTraceLimit = 30; // the module loader alone can fill the usual 10 frames
    void host.start(() => (0, source_1.load_service)(folder));
}
