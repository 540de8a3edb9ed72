"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.implied_type = implied_type;
exports.value_of_var = value_of_var;
// Converts the text of a variable to its type for the test kit, by the same rules as a node.
const testing_toml_1 = require("./testing_toml");
const values_1 = require("./values");
const RULES = new Map([
    ['string', 'text'],
    ['boolean', 'a boolean (true, false, yes, no, on, off, 1 or 0)'],
    ['integer', 'an integer (such as 42 or -7, without leading zeros, below 2^53)'],
    ['number', 'a number (such as 42, -0.5 or 1e6)'],
    ['array', 'an array in JSON (such as ["a", "b"])'],
    ['table', 'a table in JSON (such as {"a": 1})'],
]);
const DECLARABLE = ['string', 'boolean', 'integer', 'number'];
const NUMBER = /^-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d{1,2})?$/;
const MOST_CHARACTERS = 64;
/** The type of a variable that declares none, by the value that `[config]` has for its key. */
function implied_type(config, key) {
    const value = config[key];
    if (typeof value === 'boolean')
        return 'boolean';
    if (typeof value === 'number' || typeof value === 'bigint')
        return (0, testing_toml_1.is_float)(config, key) ? 'number' : 'integer';
    if (Array.isArray(value))
        return 'array';
    return (0, values_1.is_object)(value) ? 'table' : 'string';
}
/** `declared` is the name of the variable, or a table with its name and type. */
function value_of_var(where, declared, implied, values) {
    const { name, type } = (0, values_1.is_object)(declared) ? declared : { name: declared, type: implied };
    if ((0, values_1.is_object)(declared) && !DECLARABLE.includes(type))
        throw new TypeError(`${where}.type must be string, boolean, integer or number`);
    const text = values[String(name)];
    if (typeof text !== 'string')
        throw new TypeError(`${where} needs a text; pass vars: { ${name}: '...' }`);
    const value = type === 'string' ? text : converted(type, text.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, ''));
    if (value === undefined)
        throw new TypeError(`${where}: the variable ${name} is not ${RULES.get(type)}`);
    return value;
}
function document_of(type, text) {
    try {
        const value = JSON.parse(text);
        return implied_type({ value }, 'value') === type ? value : undefined;
    }
    catch {
        return undefined;
    }
}
function converted(type, text) {
    if (type === 'array' || type === 'table')
        return document_of(type, text);
    if (type === 'boolean') {
        if (/^(true|yes|on|1)$/i.test(text))
            return true;
        return /^(false|no|off|0)$/i.test(text) ? false : undefined;
    }
    const parts = text.length <= MOST_CHARACTERS ? NUMBER.exec(text) : null;
    if (!parts)
        return undefined;
    if (!parts[1] && !parts[2] && Number.isSafeInteger(Number(text)))
        return Number(text) + 0; // never -0
    return type === 'number' ? Number(text) : undefined;
}
