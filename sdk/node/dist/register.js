"use strict";
var __importDefault = (this && this.__importDefault) || function (mod) {
    return (mod && mod.__esModule) ? mod : { "default": mod };
};
Object.defineProperty(exports, "__esModule", { value: true });
// Loading this file lets `require` and `import` find this package without node_modules, and `import` load TypeScript:
// node --require register.js ...
const node_module_1 = __importDefault(require("node:module"));
const node_url_1 = require("node:url");
const node_worker_threads_1 = require("node:worker_threads");
const resolve_1 = require("./resolve");
const typescript_1 = require("./typescript");
const loader = node_module_1.default;
const resolve_filename = loader._resolveFilename.bind(loader);
loader._resolveFilename = (specifier, ...rest) => {
    try {
        return resolve_filename(specifier, ...rest);
    }
    catch (error) {
        return (0, resolve_1.own_file)(specifier, error);
    }
};
/**
 * In earlier releases, a `load` hook from `registerHooks` keeps CommonJS from requiring an ES module that has imports. The
 * dependencies of express and axios do that.
 */
function has_working_hooks() {
    const version = process.versions.node;
    const first = { 22: '22.22.3', 24: '24.11.1' }[Number.parseInt(version, 10)] ?? '25.2.1';
    const rank = (text) => text.split('.', 3).reduce((sum, part) => sum * 1000 + Number.parseInt(part, 10), 0);
    return rank(version) >= rank(first);
}
/** The hooks of the thread do not apply to `require`. */
function let_require_use_sucrase() {
    for (const extension of ['.ts', '.mts']) {
        const standard = loader._extensions[extension] ?? loader._extensions['.js'];
        loader._extensions[extension] = (module, file) => {
            const url = (0, node_url_1.pathToFileURL)(file).href;
            const sucrase = (0, typescript_1.sucrase_for)(url);
            if (sucrase)
                module._compile((0, typescript_1.without_types)(sucrase, url), file, 'module');
            else
                standard?.(module, file);
        };
    }
}
if (loader.registerHooks && !has_working_hooks())
    let_require_use_sucrase();
if (loader.registerHooks && has_working_hooks())
    loader.registerHooks({ resolve: resolve_1.resolve, load: resolve_1.load });
else if (node_worker_threads_1.isMainThread)
    loader.register?.((0, node_url_1.pathToFileURL)(require.resolve('./resolve')).href);
