"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Settings = void 0;
// What the test kit takes from service.toml: `config`, `vars`, `events`, `methods` and `role`.
const node_fs_1 = require("node:fs");
const node_path_1 = require("node:path");
const testing_rights_1 = require("./testing_rights");
const testing_toml_1 = require("./testing_toml");
const testing_vars_1 = require("./testing_vars");
const values_1 = require("./values");
class Settings {
    #file;
    #document;
    constructor(folder) {
        this.#file = (0, node_path_1.join)(folder, 'service.toml');
        this.#document = (0, node_fs_1.existsSync)(this.#file) ? (0, testing_toml_1.read_toml)((0, node_fs_1.readFileSync)(this.#file, 'utf8'), this.#file) : {};
    }
    /** A given `config` stands for the variables too, unless `vars` is also given. */
    config(given, vars) {
        const config = { ...(given ?? this.#table('config')) };
        if (given && !vars)
            return config;
        for (const [key, declared] of Object.entries(this.#table('vars')))
            config[key] = (0, testing_vars_1.value_of_var)(`${this.#file}: vars.${key}`, declared, (0, testing_vars_1.implied_type)(this.#table('config'), key), vars ?? {});
        return config;
    }
    /** "reset" goes to all handlers of the node's own events, whose names have a colon. */
    handlers_of(event) {
        const table = this.#table('events');
        const key = Object.hasOwn(table, event) ? event : event.replace(/:.*/, ':*');
        const keys = Object.keys(table).filter((each) => (event === 'reset' ? each.includes(':') : each === key));
        if (keys.length === 0)
            throw new TypeError(`deliver: events in ${this.#file} has no handler for ${event}`);
        return [...new Set(keys.map((each) => String(table[each])))].sort();
    }
    /** Whether a node would cache one result of the method for all callers. */
    shares_results(method, declared) {
        const { cache_ttl = 0, cache_scope, role, stream } = { ...declared, ...this.#table('methods')[method] };
        const is_cached = /[1-9]/.test(String(cache_ttl)); // a number, or a text such as "30s"
        return is_cached && cache_scope !== 'caller' && role !== 'admin' && !stream;
    }
    rights(node_id) {
        return new testing_rights_1.Rights(node_id, (this.#document.role ?? 'operator'));
    }
    methods() {
        return this.#table('methods');
    }
    #table(name) {
        const table = this.#document[name] ?? {};
        if (!(0, values_1.is_object)(table))
            throw new TypeError(`${this.#file}: ${name} must be a table`);
        return table;
    }
}
exports.Settings = Settings;
