"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.Store = void 0;
// The test kit's store. Limits and errors follow the node's, which tests/api/store_kits_test.py checks.
const node_crypto_1 = require("node:crypto");
const testing_errors_1 = require("./testing_errors");
const values_1 = require("./values");
const MOST_KEYS = 50_000;
const MOST_BYTES = 32 << 20;
const KEY_OVERHEAD = 33;
const MOST_BATCH_KEYS = 256; // of a write, and of a page
const MOST_BATCH_BYTES = 512 << 10;
const MOST_LISTED_BYTES = 1 << 20;
const MOST_VALUE_BYTES = 256 << 10;
const MOST_LEVELS = 32;
const MOST_VALUES = 90_000;
const ABSENT = { text: '', version: '' };
const bytes = Buffer.byteLength;
/** Reading returns a copy, and `set` gives the key a new version. */
class Store {
    #entries = new Map();
    #bytes = 0;
    constructor(values = {}) {
        for (const [key, value] of Object.entries(values))
            this.set(key, value);
    }
    /** Undefined if the key is absent. */
    get(key) {
        const entry = this.#entries.get(key);
        return entry && (0, values_1.decode)(entry.text);
    }
    set(key, value) {
        this.#apply([read_change({ op: 'put', key, value })]);
    }
    delete(key) {
        this.#apply([read_change({ op: 'delete', key })]);
    }
    version(key) {
        return this.#entry(key).version;
    }
    /** Sorted as UTF-8, unlike JavaScript's strings. */
    keys(prefix = '', after = '') {
        const start = Buffer.from(after);
        const keys = [...this.#entries.keys()].filter((key) => key.startsWith(prefix)).map((key) => Buffer.from(key));
        return keys
            .filter((key) => key.compare(start) > 0)
            .sort(Buffer.compare)
            .map(String);
    }
    /** For the harness: the methods of `_node`. */
    handlers(faults) {
        const commit = (changes, is_batch = false) => faults.write(() => this.#apply(changes, is_batch));
        return {
            store_get: ({ key }) => faults.read(() => ({ value: this.get(read_key('key', key)) ?? null, version: this.version(key) })),
            store_keys: ({ prefix }) => faults.read(() => this.#list(read_key('prefix', prefix))),
            store_scan: ({ prefix, after, limit }) => faults.read(() => this.#page(this.keys(read_key('prefix', prefix), read_key('after', after)), limit ?? 100)),
            store_put: (args) => commit([read_change({ ...args, op: 'put' })])[0],
            store_delete: (args) => commit([read_change({ ...args, op: 'delete' })])[0],
            store_write: ({ changes }) => ({ versions: commit(read_changes(changes), true) }),
        };
    }
    #entry(key) {
        return this.#entries.get(key) ?? ABSENT;
    }
    #list(prefix) {
        const keys = this.keys(prefix);
        const fits = bytes(keys.join('')) <= MOST_LISTED_BYTES;
        (0, testing_errors_1.check)(fits, 'the keys have more than 1 MiB; read them in pages with store_scan', { reason: 'needs_paging' });
        return keys;
    }
    #page(keys, limit) {
        (0, testing_errors_1.check)(Number.isInteger(limit) && limit >= 1 && limit <= MOST_BATCH_KEYS, 'limit must be an integer from 1 to 256');
        const entries = [];
        let [size, values] = [0, 0];
        for (const key of keys) {
            const { text, version } = this.#entry(key);
            size += bytes(key + text);
            values += 5 + (text.match(/[,[{]/g)?.length ?? 0); // the node's estimate
            const last = entries.at(-1);
            if (last && (entries.length === limit || size > MOST_BATCH_BYTES || values > MOST_VALUES))
                return { entries, next: last.key };
            entries.push({ key, value: (0, values_1.decode)(text), version });
        }
        return { entries, next: null };
    }
    #apply(changes, is_batch = false) {
        for (const change of changes)
            this.#check_version(change, is_batch);
        this.#bytes = this.#size_after(changes);
        const version = (0, node_crypto_1.randomBytes)(12).toString('hex');
        for (const { key, text } of changes) {
            if (text)
                this.#entries.set(key, { text, version });
            else
                this.#entries.delete(key);
        }
        return changes.map(({ text }) => (text ? version : null));
    }
    #check_version({ key, expected }, is_batch) {
        if (expected === null || expected === this.version(key))
            return;
        const difference = expected ? 'has changed' : 'exists already';
        const why = this.#entries.has(key) ? difference : 'does not exist';
        throw (0, testing_errors_1.node_error)('conflict', `store: the key ${key} ${why}; read it again`, is_batch ? { key } : {});
    }
    #size_after(changes) {
        let [keys, size] = [this.#entries.size, this.#bytes];
        for (const { key, text } of changes) {
            const added = Number(text !== '') - Number(this.#entries.has(key));
            keys += added;
            size += bytes(text) - bytes(this.#entry(key).text) + added * (bytes(key) + KEY_OVERHEAD);
        }
        (0, testing_errors_1.check)(size <= MOST_BYTES, `the store would have ${size} bytes, but its limit is 32 MiB`, { reason: 'store_full' });
        (0, testing_errors_1.check)(keys <= MOST_KEYS, `the store would have ${keys} keys, but its limit is 50,000`, { reason: 'store_full' });
        return size;
    }
}
exports.Store = Store;
function read_key(what, key) {
    if (what !== 'key' && (key ?? '') === '')
        return '';
    (0, testing_errors_1.check)((0, testing_errors_1.is_text)(key, 1, 256) && !/\p{Cc}/u.test(key), `${what} must be a string of 1 to 256 bytes without control characters`);
    return key;
}
function read_change(row) {
    (0, testing_errors_1.check)((0, values_1.is_object)(row) && (row.op === 'put' || row.op === 'delete'), 'op must be "put" or "delete"');
    const key = read_key('key', row.key);
    const expected = row.version ?? null;
    (0, testing_errors_1.check)(expected === null || (0, testing_errors_1.is_text)(expected, 0, 64), 'version must be null, or a string that the store has returned');
    if (row.op === 'delete')
        return { key, text: '', expected };
    const text = (0, values_1.encode)(row.value, 'value');
    (0, testing_errors_1.check)(bytes(text) <= MOST_VALUE_BYTES, `the value has ${bytes(text)} bytes, but the limit of a value is 256 KiB`);
    (0, testing_errors_1.check)(count_values((0, values_1.decode)(text), MOST_LEVELS) <= MOST_VALUES, `value: more than ${MOST_VALUES} values`);
    return { key, text, expected };
}
function read_changes(rows) {
    (0, testing_errors_1.check)(Array.isArray(rows) && rows.length <= MOST_BATCH_KEYS, 'changes must be a list of at most 256 changes');
    const changes = rows.map(read_change);
    const seen = new Set();
    let size = 0;
    for (const { key, text } of changes) {
        (0, testing_errors_1.check)(!seen.has(key), `the key ${key} occurs twice`);
        seen.add(key);
        size += bytes(key + text);
    }
    (0, testing_errors_1.check)(size <= MOST_BATCH_BYTES, `the keys and values have ${size} bytes, but the limit of a write is 512 KiB`);
    return changes;
}
function count_values(value, levels) {
    if (typeof value !== 'object' || value === null)
        return 1;
    (0, testing_errors_1.check)(levels > 0, `value: more than ${MOST_LEVELS} levels`);
    return Object.values(value).reduce((sum, each) => sum + count_values(each, levels - 1), 1);
}
