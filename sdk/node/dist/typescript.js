"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.source_for = source_for;
exports.load = load;
exports.sucrase_for = sucrase_for;
exports.without_types = without_types;
// Runs TypeScript from its source, by removing the types while a module loads. There is no compiled output that could be outdated.
const node_fs_1 = require("node:fs");
const node_module_1 = require("node:module");
const TYPESCRIPT = /^file:.*\.m?ts$/;
/** In TypeScript, "./util.js" means util.ts. So it does here, even if a compiler has left a util.js. */
function source_for(specifier, importer = '') {
    if (!TYPESCRIPT.test(importer) || !specifier.startsWith('.'))
        return specifier;
    const source = specifier.replace(/(\.m?)js$/, '$1ts');
    return (0, node_fs_1.existsSync)(new URL(source, importer)) ? source : specifier;
}
/** The hook for `import`. It prefers the service's sucrase, which behaves the same on every release of Node.js. */
function load(url, context, next) {
    if (!TYPESCRIPT.test(url))
        return next(url, context);
    const sucrase = sucrase_for(url);
    if (sucrase)
        return { format: 'module', source: without_types(sucrase, url), shortCircuit: true };
    if (Reflect.get(process.features, 'typescript'))
        return next(url, context);
    const advice = "run `npm install sucrase` in the service's folder, or use Node.js 22.18 or later";
    throw new Error(`Node.js ${process.versions.node} cannot run TypeScript by itself; ${advice}`);
}
function sucrase_for(url) {
    const require_there = (0, node_module_1.createRequire)(url);
    try {
        require_there.resolve('sucrase');
    }
    catch {
        return undefined;
    }
    return require_there('sucrase');
}
/** Every line keeps its number. */
function without_types(sucrase, url) {
    const source = (0, node_fs_1.readFileSync)(new URL(url), 'utf8');
    try {
        return sucrase.transform(source, { transforms: ['typescript'], disableESTransforms: true }).code;
    }
    catch (thrown) {
        const error = thrown;
        error.stack = `${url}:${error.loc?.line ?? 1}\n${error.stack}`;
        throw error;
    }
}
