"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.value_rule = value_rule;
exports.matcher = matcher;
const values_1 = require("./values");
const TYPES = ['string', 'integer', 'number', 'boolean', 'null', 'array', 'object'];
const amount = (value) => (typeof value === 'number' || typeof value === 'bigint' ? value : undefined);
const characters = (value) => (typeof value === 'string' ? value.replace(/[\udc00-\udfff]/g, '').length : undefined);
const items = (value) => (Array.isArray(value) ? value.length : undefined);
const members = (value) => ((0, values_1.is_object)(value) ? Object.keys(value).length : undefined);
const RULES = {
    type: type_rule,
    enum: one_of,
    const: (only) => one_of([only]),
    minimum: bound(amount, (size, limit) => size >= limit, 'must be at least %'),
    maximum: bound(amount, (size, limit) => size <= limit, 'must be at most %'),
    exclusiveMinimum: bound(amount, (size, limit) => size > limit, 'must be greater than %'),
    exclusiveMaximum: bound(amount, (size, limit) => size < limit, 'must be less than %'),
    multipleOf: bound(amount, is_multiple, 'must be a multiple of %'),
    minLength: bound(characters, (size, limit) => size >= limit, 'must have a length of at least %'),
    maxLength: bound(characters, (size, limit) => size <= limit, 'must have a length of at most %'),
    minItems: bound(items, (size, limit) => size >= limit, 'must have % or more items'),
    maxItems: bound(items, (size, limit) => size <= limit, 'must have % or fewer items'),
    minProperties: bound(members, (size, limit) => size >= limit, 'must have % or more members'),
    maxProperties: bound(members, (size, limit) => size <= limit, 'must have % or fewer members'),
    pattern(pattern) {
        const fits = matcher(pattern);
        return (value) => (typeof value === 'string' && !fits(value) ? `must match ${pattern}` : undefined);
    },
    uniqueItems: (wanted) => (value) => wanted && Array.isArray(value) && new Set(value.map(canonical)).size < value.length ? 'must not repeat an item' : undefined,
};
/** Returns undefined for an annotation, such as `description` or `format`. */
function value_rule(keyword, argument) {
    return Object.hasOwn(RULES, keyword) ? RULES[keyword]?.(argument) : undefined;
}
function matcher(pattern) {
    let expression;
    try {
        expression = new RegExp(pattern, 'u');
    }
    catch {
        expression = new RegExp(pattern); // Unicode mode refuses common escapes such as \-
    }
    return (text) => expression.test(text);
}
function type_of(value) {
    if (value === null)
        return 'null';
    if (Array.isArray(value))
        return 'array';
    return typeof value === 'bigint' || Number.isSafeInteger(value) ? 'integer' : typeof value;
}
function type_rule(type) {
    const names = [type].flat();
    for (const name of names)
        if (!TYPES.includes(name))
            throw new TypeError(`unknown type ${name}; use one of ${TYPES.join(', ')}`);
    const allowed = names.includes('number') ? [...names, 'integer'] : names;
    return (value) => (allowed.includes(type_of(value)) ? undefined : `expected ${names.join(' or ')}, got ${type_of(value)}`);
}
function one_of(choices) {
    const texts = new Set(choices.map(canonical));
    const complaint = `must be one of ${[...texts].join(', ')}`;
    return (value) => (texts.has(canonical(value)) ? undefined : complaint);
}
function bound(measure, holds, text) {
    return (limit) => {
        if (amount(limit) === undefined)
            throw new TypeError(`a limit must be a number, got ${type_of(limit)}`);
        return (value) => {
            const size = measure(value);
            return size === undefined || holds(size, limit) ? undefined : text.replace('%', String(limit));
        };
    };
}
function is_multiple(size, step) {
    if (type_of(size) === 'integer' && type_of(step) === 'integer')
        return BigInt(size) % BigInt(step) === 0n;
    return Number.isInteger(Number((Number(size) / Number(step)).toPrecision(15))); // 0.3 / 0.1 is not exactly 3
}
/** Equal values have equal texts, whatever the order of their members. */
function canonical(value) {
    if (Array.isArray(value))
        return `[${value.map(canonical)}]`;
    if (!(0, values_1.is_object)(value))
        return typeof value === 'string' ? JSON.stringify(value) : String(value);
    const names = Object.keys(value).sort();
    return `{${names.map((name) => `${canonical(name)}:${canonical(value[name])}`)}}`;
}
