"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.read_toml = read_toml;
exports.is_float = is_float;
// Reads service.toml for the test kit, since Node.js has no TOML parser and this package has no dependencies.
// It accepts a few texts that TOML forbids, such as a repeated table header; `p2p_admin lint` reports those.
const values_1 = require("./values");
const MOST_LEVELS = 64;
const SPACE = /[ \t]*/y;
const BLANK = /(?:[ \t\n]|#[^\n]*)*/y;
const LITERAL_STRING = /'''\n?([\s\S]*?'{0,2})'''|'([^'\n]*)'/y;
const BASIC_STRING = /"""\n?((?:[^\\]|\\[\s\S])*?"{0,2})"""|"((?:[^"\\\n]|\\.)*)"/y;
const ESCAPE = /\\(?:[ \t]*\n[ \t\n]*|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|([\s\S]))/g;
const ESCAPED = { b: '\b', t: '\t', n: '\n', f: '\f', r: '\r', '"': '"', '\\': '\\' };
const NUMBER = /0x[\da-fA-F][\da-fA-F_]*|0o[0-7][0-7_]*|0b[01][01_]*|[+-]?\d[\d_]*(\.\d[\d_]*)?([eE][+-]?\d[\d_]*)?/y;
const FLOAT = /^[+-]?[\d_]+[.eE]/;
/** Throws a SyntaxError with the file and line. */
function read_toml(text, file) {
    return new Reader(text.replace(/^\uFEFF/, '').replaceAll('\r\n', '\n'), file).document();
}
const floats = new WeakMap();
/** Whether the member was written as a float. JavaScript cannot tell 1.0 from 1. */
function is_float(table, key) {
    return floats.get(table)?.has(key) ?? false;
}
const new_table = () => Object.create(null); // a key may be `__proto__`
class Reader {
    text;
    file;
    at = 0;
    constructor(text, file) {
        this.text = text;
        this.file = file;
    }
    document() {
        const root = new_table();
        let table = root;
        for (this.take(BLANK); this.at < this.text.length; this.take(BLANK)) {
            if (this.take(/\[\[/y))
                table = this.list_header(root);
            else if (this.take(/\[/y))
                table = this.descend(root, this.path(/\]/y, ']'));
            else
                this.pair(table, 0);
            this.expect(/[ \t]*(?=#|\n|$)/y, 'the end of the line');
        }
        return root;
    }
    list_header(root) {
        const [parent, key] = this.place(root, this.path(/\]\]/y, ']]'));
        const list = parent[key] ?? [];
        if (!Array.isArray(list))
            this.fail(`${key} is not a list`);
        const table = new_table();
        parent[key] = [...list, table];
        return table;
    }
    pair(table, level) {
        const [parent, key] = this.place(table, this.path(/=[ \t]*/y, '='));
        if (key in parent)
            this.fail(`${key} is set twice`);
        const start = this.at;
        parent[key] = this.value(level);
        if (FLOAT.test(this.text.slice(start, this.at)))
            floats.set(parent, (floats.get(parent) ?? new Set()).add(key));
    }
    path(end, shown) {
        const keys = [];
        do {
            this.take(SPACE);
            keys.push(this.string() ?? this.expect(/[\w-]+/y, 'a key')[0]);
            this.take(SPACE);
        } while (keys.length < MOST_LEVELS && this.take(/\./y));
        this.expect(end, shown);
        return keys;
    }
    place(table, path) {
        return [this.descend(table, path.slice(0, -1)), path.at(-1) ?? ''];
    }
    descend(table, path) {
        return path.reduce((parent, key) => {
            parent[key] ??= new_table();
            const child = Array.isArray(parent[key]) ? parent[key].at(-1) : parent[key];
            return (0, values_1.is_object)(child) ? child : this.fail(`${key} is not a table`);
        }, table);
    }
    value(level) {
        if (level > MOST_LEVELS)
            this.fail('the value is nested too deeply');
        if (this.take(/true/y))
            return true;
        if (this.take(/false/y))
            return false;
        if (this.take(/\[/y)) {
            const list = [];
            this.items(/\]/y, () => list.push(this.value(level + 1)));
            return list;
        }
        if (this.take(/\{/y)) {
            const table = new_table();
            this.items(/\}/y, () => this.pair(table, level + 1));
            return table;
        }
        return this.string() ?? this.number();
    }
    items(end, read) {
        for (this.take(BLANK); !this.take(end); this.take(BLANK)) {
            read();
            this.take(BLANK);
            this.expect(/,|(?=[\]}])/y, 'a comma');
        }
    }
    number() {
        const [text, fraction, exponent] = this.expect(NUMBER, 'a value');
        const digits = text.replaceAll('_', '');
        return fraction || exponent || Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits);
    }
    string() {
        const literal = this.take(LITERAL_STRING);
        if (literal)
            return literal[1] ?? literal[2];
        const basic = this.take(BASIC_STRING);
        return (basic?.[1] ?? basic?.[2])?.replace(ESCAPE, (whole, short, long, letter) => {
            if (letter)
                return ESCAPED[letter] ?? this.fail(`unknown escape ${whole}`);
            return short || long ? String.fromCodePoint(Number.parseInt(short ?? long, 16)) : '';
        });
    }
    take(pattern) {
        pattern.lastIndex = this.at;
        const found = pattern.exec(this.text);
        if (found)
            this.at = pattern.lastIndex;
        return found;
    }
    expect(pattern, what) {
        return this.take(pattern) ?? this.fail(`expected ${what}`);
    }
    fail(what) {
        const line = this.text.slice(0, this.at).split('\n').length;
        throw new SyntaxError(`${this.file}:${line}: ${what}; check the file with p2p_admin lint`);
    }
}
