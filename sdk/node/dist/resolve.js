"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.load = void 0;
exports.own_file = own_file;
exports.resolve = resolve;
// Resolves this package's name to this copy, for services that have not installed one. register.ts activates it.
const node_path_1 = require("node:path");
const node_url_1 = require("node:url");
const typescript_1 = require("./typescript");
var typescript_2 = require("./typescript");
Object.defineProperty(exports, "load", { enumerable: true, get: function () { return typescript_2.load; } });
const FILES = new Map([
    ['p2p-admin-service', 'index.js'],
    ['p2p-admin-service/testing', 'testing.js'],
]);
/** The file for a name whose usual resolution has failed. Throws `error` for other packages. */
function own_file(specifier, error) {
    const file = FILES.get(specifier);
    if (file === undefined)
        throw error;
    return (0, node_path_1.join)(__dirname, file);
}
/** The hook for `import`. `next` is asynchronous under `module.register`, but not under `module.registerHooks`. */
function resolve(specifier, context, next) {
    const fall_back = (error) => ({ url: (0, node_url_1.pathToFileURL)(own_file(specifier, error)).href, shortCircuit: true });
    try {
        const found = next((0, typescript_1.source_for)(specifier, context.parentURL), context);
        return found instanceof Promise ? found.catch(fall_back) : found;
    }
    catch (error) {
        return fall_back(error);
    }
}
