// Converts the text of a variable to its type for the test kit, by the same rules as a node.
import { is_float, type Table } from './testing_toml';
import { is_object } from './values';

const RULES = new Map<unknown, string>([
  ['string', 'text'],
  ['boolean', 'a boolean (true, false, yes, no, on, off, 1 or 0)'],
  ['integer', 'an integer (such as 42 or -7, without leading zeros, below 2^53)'],
  ['number', 'a number (such as 42, -0.5 or 1e6)'],
  ['array', 'an array in JSON (such as ["a", "b"])'],
  ['table', 'a table in JSON (such as {"a": 1})'],
]);
const DECLARABLE: unknown[] = ['string', 'boolean', 'integer', 'number'];
const NUMBER = /^-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d{1,2})?$/;
const MOST_CHARACTERS = 64;

/** The type of a variable that declares none, by the value that `[config]` has for its key. */
export function implied_type(config: Table, key: string): string {
  const value = config[key];
  if (typeof value === 'boolean') return 'boolean';
  if (typeof value === 'number' || typeof value === 'bigint') return is_float(config, key) ? 'number' : 'integer';
  if (Array.isArray(value)) return 'array';
  return is_object(value) ? 'table' : 'string';
}

/** `declared` is the name of the variable, or a table with its name and type. */
export function value_of_var(where: string, declared: unknown, implied: string, values: Record<string, string>): unknown {
  const { name, type } = is_object(declared) ? declared : { name: declared, type: implied };
  if (is_object(declared) && !DECLARABLE.includes(type))
    throw new TypeError(`${where}.type must be string, boolean, integer or number`);
  const text = values[String(name)];
  if (typeof text !== 'string') throw new TypeError(`${where} needs a text; pass vars: { ${name}: '...' }`);
  const value = type === 'string' ? text : converted(type, text.replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, ''));
  if (value === undefined) throw new TypeError(`${where}: the variable ${name} is not ${RULES.get(type)}`);
  return value;
}

function document_of(type: unknown, text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return implied_type({ value }, 'value') === type ? value : undefined;
  } catch {
    return undefined;
  }
}

function converted(type: unknown, text: string): unknown {
  if (type === 'array' || type === 'table') return document_of(type, text);
  if (type === 'boolean') {
    if (/^(true|yes|on|1)$/i.test(text)) return true;
    return /^(false|no|off|0)$/i.test(text) ? false : undefined;
  }
  const parts = text.length <= MOST_CHARACTERS ? NUMBER.exec(text) : null;
  if (!parts) return undefined;
  if (!parts[1] && !parts[2] && Number.isSafeInteger(Number(text))) return Number(text) + 0; // never -0
  return type === 'number' ? Number(text) : undefined;
}
