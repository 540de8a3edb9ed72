"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.validator = validator;
exports.referenced = referenced;
// Checks arguments against a JSON Schema, and fills in defaults. The node checks only the names and types of the top level.
// A schema is compiled once, when the service loads. Messages never quote a value, which may be a secret.
const errors_1 = require("./errors");
const value_rules_1 = require("./value_rules");
const values_1 = require("./values");
const MOST_ERRORS = 20;
const UNSUPPORTED = /^(if|contains|dependen.*|unevaluated.*|additionalItems|\$dynamicRef|\$recursiveRef)$/;
class Walk {
    is_trial;
    path = [];
    errors = [];
    count = 0;
    /** A trial only finds out whether an alternative matches, and changes nothing. */
    constructor(is_trial) {
        this.is_trial = is_trial;
    }
    fail(detail, ...below) {
        if (this.count++ < MOST_ERRORS)
            this.errors.push({ path: [...this.path, ...below], detail });
    }
    enter(step, value, check) {
        this.path.push(step);
        check(value, this);
        this.path.pop();
    }
}
/** Throws a TypeError for a schema that it cannot enforce. The returned function throws `invalid_params`. */
function validator(schema) {
    const check = new Compiler(schema).compile(schema);
    return (args) => {
        const walk = new Walk(false);
        check(args, walk);
        if (walk.count > 0)
            throw invalid_params(walk);
    };
}
function invalid_params({ errors, count }) {
    const place = (path) => path
        .map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
        .join('')
        .replace(/^\./, '');
    const pointer = (path) => ['#', ...path.map((step) => String(step).replaceAll('~', '~0').replaceAll('/', '~1'))].join('/');
    const texts = errors.map(({ path, detail }) => `${place(path) || 'params'}: ${detail}`);
    if (count > errors.length)
        texts.push(`and ${count - errors.length} more`);
    return new errors_1.RpcError(errors_1.Errc.invalid_params, texts.join('; '), {
        errors: errors.map(({ path, detail }) => ({ pointer: pointer(path), detail })),
    });
}
function matches(check, value) {
    const trial = new Walk(true);
    check(value, trial);
    return trial.count === 0;
}
function all_of(checks) {
    return (value, walk) => {
        for (const check of checks)
            check(value, walk);
    };
}
function alternatives(choices, only_one) {
    return (value, walk) => {
        const [first, second] = choices.filter((check) => matches(check, value));
        if (!first)
            walk.fail('matches none of the allowed alternatives');
        else if (second && only_one)
            walk.fail('matches more than one alternative');
        else if (!walk.is_trial)
            first(value, walk);
    };
}
function rule_check(rule) {
    return (value, walk) => {
        const detail = rule(value);
        if (detail !== undefined)
            walk.fail(detail);
    };
}
/** What a `$ref` points to; undefined if that is not in `root`. */
function referenced(root, reference) {
    const [start, ...steps] = reference
        .split('/')
        .map((step) => decodeURIComponent(step).replaceAll('~1', '/').replaceAll('~0', '~'));
    return steps.reduce((at, step) => at?.[step], start === '#' ? root : undefined);
}
class Compiler {
    root;
    #compiled = new Map(); // lets a `$ref` lead back to a schema around it
    constructor(root) {
        this.root = root;
    }
    compile = (schema = true) => {
        if (typeof schema === 'boolean')
            return rule_check(() => (schema ? undefined : 'is not allowed'));
        if (!(0, values_1.is_object)(schema))
            throw new TypeError(`expected a JSON Schema such as { type: 'string' }, got ${JSON.stringify(schema)}`);
        const known = this.#compiled.get(schema);
        if (known)
            return known;
        const checks = [];
        const check = all_of(checks);
        this.#compiled.set(schema, check);
        const given = Object.entries(schema).filter(([, argument]) => argument !== undefined);
        checks.push(...given.flatMap(([keyword, argument]) => this.#keyword(keyword, argument, schema) ?? []));
        if (schema.properties || schema.required)
            checks.push(presence(schema));
        return check;
    };
    #keyword(keyword, argument, schema) {
        if (UNSUPPORTED.test(keyword))
            throw new TypeError(`the keyword ${keyword} is not supported; check this in the method`);
        switch (keyword) {
            case '$ref':
                return this.compile(this.#resolve(argument));
            case 'allOf':
                return all_of(argument.map(this.compile));
            case 'anyOf':
            case 'oneOf':
                return alternatives(argument.map(this.compile), keyword === 'oneOf');
            case 'not': {
                const excluded = this.compile(argument);
                return rule_check((value) => (matches(excluded, value) ? 'is not allowed' : undefined));
            }
            case 'prefixItems':
                return all_of(argument.map((item, index) => this.#items(item, index, index + 1)));
            case 'items':
                return this.#items(argument, schema.prefixItems?.length ?? 0, Infinity);
            case 'properties':
                return all_of(Object.entries(argument).map(([name, member]) => this.#member(name, member)));
            case 'patternProperties':
                return all_of(Object.entries(argument).map(([pattern, member]) => this.#members(member, (0, value_rules_1.matcher)(pattern))));
            case 'additionalProperties':
                return this.#members(argument, is_additional(schema));
            case 'propertyNames': {
                const allowed = this.compile(argument);
                return this.#members(false, (name) => !matches(allowed, name));
            }
            default: {
                const rule = (0, value_rules_1.value_rule)(keyword, argument);
                return rule && rule_check(rule);
            }
        }
    }
    #resolve(reference) {
        const found = referenced(this.root, reference);
        if (found === undefined)
            throw new TypeError(`$ref ${reference} is not in this schema; use #/$defs/NAME`);
        return found;
    }
    #items(schema, from, to) {
        const check = this.compile(schema);
        return (value, walk) => {
            if (!Array.isArray(value))
                return;
            for (let index = from; index < Math.min(to, value.length); index++)
                walk.enter(index, value[index], check);
        };
    }
    #member(name, schema) {
        const check = this.compile(schema);
        return (value, walk) => {
            if ((0, values_1.is_object)(value) && Object.hasOwn(value, name))
                walk.enter(name, value[name], check);
        };
    }
    #members(schema, applies) {
        const check = this.compile(schema);
        return (value, walk) => {
            if (!(0, values_1.is_object)(value))
                return;
            for (const name in value)
                if (applies(name))
                    walk.enter(name, value[name], check);
        };
    }
}
function is_additional(schema) {
    const names = new Set(Object.keys(schema.properties ?? {}));
    const patterns = Object.keys(schema.patternProperties ?? {}).map(value_rules_1.matcher);
    return (name) => !names.has(name) && !patterns.some((fits) => fits(name));
}
/** Handles absent members. As in the node, one that has a default is never missing. */
function presence({ properties = {}, required = [] }) {
    if (!Array.isArray(required))
        throw new TypeError('required must be a list of names, beside properties');
    const defaults = Object.entries(properties).filter(([, member]) => member.default !== undefined);
    const needed = required.filter((name) => !defaults.some(([other]) => other === name));
    return (value, walk) => {
        if (!(0, values_1.is_object)(value))
            return;
        for (const name of needed)
            if (!Object.hasOwn(value, name))
                walk.fail('is missing', name);
        if (walk.is_trial)
            return;
        for (const [name, { default: fallback }] of defaults) {
            if (!Object.hasOwn(value, name))
                value[name] = typeof fallback === 'object' ? structuredClone(fallback) : fallback;
        }
    };
}
