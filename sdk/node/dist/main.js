"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
// The process of a service: node main.js FOLDER SOCKET
// An old Node.js must be able to parse this file, so that it can say that it is too old.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const [folder, socket, ...rest] = process.argv.slice(2);
if (!(major > 20 || (major === 20 && minor >= 6) || (major === 18 && minor >= 19))) {
    console.error(`Node.js ${process.versions.node} is too old for services; install 18.19, 20.6 or a later version`);
    process.exitCode = 1;
}
else if (folder && socket && rest.length === 0) {
    const { serve } = require('./serve');
    serve(require('node:path').resolve(folder), socket);
}
else {
    console.error('usage: node main.js FOLDER SOCKET; a node of p2p_admin runs this for each Node.js service');
    process.exitCode = 2;
}
