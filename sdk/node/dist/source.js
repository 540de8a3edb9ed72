"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.load_service = load_service;
// Loads the class of a service from its folder.
const node_child_process_1 = require("node:child_process");
const node_fs_1 = require("node:fs");
const node_path_1 = require("node:path");
const node_url_1 = require("node:url");
const ENTRIES = ['main.js', 'main.mjs', 'main.cjs', 'main.ts', 'main.mts'];
const LOCATE_MS = 10_000;
async function load_service(folder) {
    const [entry, other] = ENTRIES.filter((name) => (0, node_fs_1.existsSync)((0, node_path_1.join)(folder, name)));
    if (!entry)
        throw new Error(`the folder has no service; create one of ${ENTRIES.join(', ')}`);
    if (other)
        throw new Error(`the folder has both ${entry} and ${other}; remove the one that should not run`);
    const url = (0, node_url_1.pathToFileURL)((0, node_path_1.join)(folder, entry)).href;
    const exported = await import(url).catch((error) => {
        throw located(error, url);
    });
    // What a compiler turns into CommonJS has its exports one level down.
    const candidates = [exported.default, exported.Run, exported.default?.default, exported.default?.Run];
    const kind = candidates.find((candidate) => typeof candidate === 'function' && candidate.prototype);
    if (!kind)
        throw new Error(`${entry} exports no class; write "export default class Run" or "module.exports = class Run"`);
    return kind;
}
/**
 * Node.js reveals the place of a syntax error in an ES module only when the error ends a process. So a second process parses the
 * modules. It exits before any of them runs.
 */
function located(error, url) {
    if (!(error instanceof SyntaxError) || !error.stack?.startsWith('SyntaxError'))
        return error;
    const script = `import 'data:text/javascript,process.exit()'; import ${JSON.stringify(url)};`;
    const words = ['--require', (0, node_path_1.join)(__dirname, 'register.js'), '--input-type=module', '--eval', script];
    const { stderr } = (0, node_child_process_1.spawnSync)(process.execPath, words, { encoding: 'utf8', timeout: LOCATE_MS });
    const place = /^file:.*:\d+$/m.exec(stderr ?? '');
    if (place)
        error.stack = `${place[0]}\n${error.stack}`;
    return error;
}
