"use strict";
var __createBinding = (this && this.__createBinding) || (Object.create ? (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    var desc = Object.getOwnPropertyDescriptor(m, k);
    if (!desc || ("get" in desc ? !m.__esModule : desc.writable || desc.configurable)) {
      desc = { enumerable: true, get: function() { return m[k]; } };
    }
    Object.defineProperty(o, k2, desc);
}) : (function(o, m, k, k2) {
    if (k2 === undefined) k2 = k;
    o[k2] = m[k];
}));
var __setModuleDefault = (this && this.__setModuleDefault) || (Object.create ? (function(o, v) {
    Object.defineProperty(o, "default", { enumerable: true, value: v });
}) : function(o, v) {
    o["default"] = v;
});
var __importStar = (this && this.__importStar) || (function () {
    var ownKeys = function(o) {
        ownKeys = Object.getOwnPropertyNames || function (o) {
            var ar = [];
            for (var k in o) if (Object.prototype.hasOwnProperty.call(o, k)) ar[ar.length] = k;
            return ar;
        };
        return ownKeys(o);
    };
    return function (mod) {
        if (mod && mod.__esModule) return mod;
        var result = {};
        if (mod != null) for (var k = ownKeys(mod), i = 0; i < k.length; i++) if (k[i] !== "default") __createBinding(result, mod, k[i]);
        __setModuleDefault(result, mod);
        return result;
    };
})();
var __importDefault = (this && this.__importDefault) || function (mod) {
    return (mod && mod.__esModule) ? mod : { "default": mod };
};
Object.defineProperty(exports, "__esModule", { value: true });
// The checks of `p2p_admin lint` that need Node.js itself. It runs none of the files, and prints its findings as JSON:
// node --experimental-vm-modules lint.js FOLDER FILE...
const node_child_process_1 = require("node:child_process");
const node_fs_1 = require("node:fs");
const node_module_1 = __importStar(require("node:module"));
const node_path_1 = require("node:path");
const node_url_1 = require("node:url");
const node_vm_1 = __importDefault(require("node:vm"));
const typescript_1 = require("./typescript");
const LARGEST_FILE = 4 * 1024 * 1024; // bytes
const LOCATE_MS = 5000;
/** It also matches in comments, so a match counts only if it leads to something that exists. */
const IMPORT = /\b(?:from|import|require)[\s(]{0,80}['"]([^'"\s]{1,500})['"]/g;
const TOOLING = /(^|\/)(tests?|__tests__)\/|\.(test|spec|config)\.\w+$/;
const OUTSIDE = "is outside the service's folder, so deploy does not upload it";
const INSTALL = 'list it in package.json, and run `npm install --install-links --workspaces=false` in the folder';
class Checks {
    folder;
    findings = [];
    #seen = new Set(); // folders of packages
    constructor(folder) {
        this.folder = folder;
    }
    check_source(file) {
        const path = (0, node_path_1.join)(this.folder, file);
        try {
            const code = parsed(path);
            if (TOOLING.test(file))
                return;
            for (const [index, line] of code.split('\n').entries()) {
                for (const [, specifier = ''] of line.matchAll(IMPORT))
                    this.#check_import(specifier, { file, line: index + 1 });
            }
        }
        catch (thrown) {
            const { name, message, stack } = thrown;
            if (name === 'SyntaxError')
                this.findings.push({ file, line: line_in(stack), message: `${name}: ${message}` });
            else
                this.findings.push({ file, message: `its syntax was not checked: ${message}` });
        }
    }
    /** `owner` is the service's folder, or that of a package in it. */
    check_dependencies(owner) {
        const place = { file: (0, node_path_1.relative)(this.folder, (0, node_path_1.join)(owner, 'package.json')) };
        const { dependencies, optionalDependencies: optional } = this.#manifest(place);
        for (const [name, version] of Object.entries({ ...dependencies, ...optional })) {
            if (this.#check_package(name, place) || owner !== this.folder || optional?.[name])
                continue;
            const local = /^(?:file:|link:|(?=[./]))(.*)/.exec(String(version))?.[1];
            const is_outside = local ? this.#is_outside((0, node_path_1.resolve)(owner, local)) : String(version).startsWith('workspace:');
            const problem = is_outside ? `(${version}) ${OUTSIDE}; ${INSTALL}` : 'is not installed; run `npm install` in the folder';
            this.findings.push({ ...place, message: `the package ${name} ${problem}` });
        }
    }
    #manifest(place) {
        const path = (0, node_path_1.join)(this.folder, place.file);
        try {
            return (0, node_fs_1.existsSync)(path) ? Object(JSON.parse(text_of(path))) : {};
        }
        catch (error) {
            this.findings.push({ ...place, message: `its dependencies were not checked: ${error.message}` });
            return {};
        }
    }
    #check_import(specifier, place) {
        if ((0, node_module_1.isBuiltin)(specifier))
            return;
        if (!/^[./]/.test(specifier)) {
            this.#check_package(specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/'), place);
            return;
        }
        const path = (0, node_path_1.resolve)(this.folder, (0, node_path_1.dirname)(place.file), specifier);
        const ends = ['', '.js', '.json', '/index.js', '/package.json'];
        if (this.#is_outside(path) && [path.replace(/js$/, 'ts'), ...ends.map((end) => path + end)].some(is_file)) {
            this.findings.push({ ...place, message: `${specifier} ${OUTSIDE}; copy it into the folder` });
        }
    }
    /** Returns whether Node.js finds the package. */
    #check_package(name, place) {
        if (name === 'p2p-admin-service')
            return true; // every node has it
        const searched = (0, node_module_1.createRequire)((0, node_path_1.join)(this.folder, place.file)).resolve.paths(`${name}/`) ?? [];
        const found = searched.map((folder) => (0, node_path_1.join)(folder, name)).find(node_fs_1.existsSync);
        if (!found)
            return false;
        const real = (0, node_fs_1.realpathSync)(found);
        if (this.#seen.has(real) || real === this.folder)
            return true;
        this.#seen.add(real);
        if (this.#is_outside(real)) {
            this.findings.push({ ...place, message: `the package ${name} (${(0, node_path_1.relative)(this.folder, real)}) ${OUTSIDE}; ${INSTALL}` });
        }
        else {
            this.check_dependencies(real);
        }
        return true;
    }
    #is_outside(path) {
        return !(0, node_path_1.join)(path, '/').startsWith((0, node_path_1.join)(this.folder, '/'));
    }
}
function is_file(path) {
    return (0, node_fs_1.existsSync)(path) && (0, node_fs_1.statSync)(path).isFile();
}
function text_of(path) {
    if ((0, node_fs_1.statSync)(path).size > LARGEST_FILE)
        throw new Error('the file is larger than 4 MiB');
    return (0, node_fs_1.readFileSync)(path, 'utf8').replace(/^\ufeff/, '');
}
/** Node.js begins the report of a syntax error with FILE:LINE. */
function line_in(report = '') {
    return Number(/^\S.*:(\d+)$/m.exec(report)?.[1] ?? 0);
}
/** Returns the file as JavaScript, or throws its syntax error. */
function parsed(path) {
    const source = text_of(path);
    if (path.endsWith('ts'))
        return from_typescript(path, source);
    const as_script = path.endsWith('.mjs') ? undefined : error_of(() => node_vm_1.default.compileFunction(source, [], { filename: path }));
    if (!as_script && !path.endsWith('.mjs'))
        return source;
    if (path.endsWith('.cjs'))
        throw as_script;
    const as_module = error_of(() => new node_vm_1.default.SourceTextModule(source));
    if (!as_module)
        return source;
    // Only a process that fails reveals the line in an ES module.
    const options = { input: source, encoding: 'utf8', timeout: LOCATE_MS };
    as_module.stack = (0, node_child_process_1.spawnSync)(process.execPath, ['--input-type=module', '--check'], options).stderr ?? '';
    // A .js file may be of either kind, and the right parser gets further.
    throw as_script && line_in(as_script.stack) > line_in(as_module.stack) ? as_script : as_module;
}
function from_typescript(path, source) {
    const url = (0, node_url_1.pathToFileURL)(path).href;
    const sucrase = (0, typescript_1.sucrase_for)(url);
    if (sucrase)
        return (0, typescript_1.without_types)(sucrase, url);
    const strip = Reflect.get(node_module_1.default, 'stripTypeScriptTypes'); // since Node.js 22.13
    const advice = "run `npm install sucrase` in the service's folder";
    if (!strip)
        throw new Error(`Node.js ${process.versions.node} cannot parse TypeScript; ${advice}`);
    try {
        return strip(source, { sourceUrl: url });
    }
    catch (thrown) {
        const { code, message } = thrown;
        throw code === 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX' ? new Error(`${message}; ${advice}`) : thrown;
    }
}
function error_of(work) {
    try {
        work();
    }
    catch (error) {
        return error;
    }
}
const [folder = '.', ...files] = process.argv.slice(2);
const checks = new Checks((0, node_fs_1.realpathSync)(folder));
checks.check_dependencies((0, node_fs_1.realpathSync)(folder));
for (const file of files)
    checks.check_source(file);
console.log(JSON.stringify({ findings: checks.findings }));
