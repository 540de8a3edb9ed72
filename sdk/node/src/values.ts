// Converts values to and from JSON text. Unlike JSON.stringify and JSON.parse, it never changes a value silently: what cannot be
// sent is an error that names its place, and integers beyond 2^53 travel as bigint.
import { types } from 'node:util';

const MOST_LEVELS = 60; // the node accepts 64, and the message around the value needs some
const LONE_SURROGATES = /\p{Surrogate}/gu;
const MAY_HAVE_LARGE_INTEGER = /(?<![\w".])\d{16}/;

export function well_formed(text: string): string {
  return text.replace(LONE_SURROGATES, '\ufffd');
}

export function is_object(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Throws a TypeError whose message calls the value `what`. */
export function encode(value: unknown, what: string): string {
  if (is_plain(value, MOST_LEVELS)) {
    const text = JSON.stringify(value ?? null);
    if (!text.includes('\\ud')) return text; // that is how it writes a lone surrogate
  }
  return write(value, what, MOST_LEVELS);
}

/** Whether JSON.stringify, which is much faster than `write`, gives the right text. */
function is_plain(value: unknown, levels: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || value === undefined) return true;
  if (levels === 0) return false;
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Array.prototype) {
    for (const item of value as unknown[]) if (!is_plain(item, levels - 1)) return false;
    return true;
  }
  if (prototype !== Object.prototype) return false;
  for (const name in value) if (!is_plain((value as Record<string, unknown>)[name], levels - 1)) return false;
  return true;
}

function refuse(place: string, what: string, advice: string): never {
  throw new TypeError(`${place}: ${what} cannot be sent; ${advice}`);
}

function write(value: unknown, place: string, levels: number): string {
  if (value === null || value === undefined) return 'null';
  switch (typeof value) {
    case 'boolean':
      return String(value);
    case 'string':
      if (well_formed(value) !== value) refuse(place, 'a string with half a surrogate pair', 'cut strings between characters');
      return JSON.stringify(value);
    case 'number':
      if (!Number.isFinite(value)) refuse(place, String(value), 'use null or a string');
      // Written in full, it would look like an exact integer.
      return Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);
    case 'bigint':
      if (!fits_64_bits(value)) refuse(place, 'an integer beyond 64 bits', 'use a string');
      return String(value);
    case 'object':
      if (levels === 0) refuse(place, `a value nested more than ${MOST_LEVELS} levels deep`, 'check it for a cycle');
      return write_object(value, place, levels - 1);
    default:
      return refuse(place, `a ${typeof value}`, 'leave it out');
  }
}

function write_object(value: object, place: string, levels: number): string {
  if (types.isUint8Array(value)) return `"${Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')}"`;
  if (types.isDate(value) && Number.isNaN(value.getTime())) refuse(place, 'an invalid Date', 'use null');
  if ('toJSON' in value && typeof value.toJSON === 'function') return write(value.toJSON(), place, levels);
  if (Array.isArray(value) || types.isSet(value)) {
    return `[${Array.from(value, (item, index) => write(item, `${place}[${index}]`, levels)).join()}]`;
  }
  if (types.isMap(value)) return write_members(value as Map<unknown, unknown>, place, levels);
  const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (kind !== 'Object') refuse(place, kind, kind === 'Promise' ? 'await it' : 'convert it to plain data');
  return write_members(Object.entries(value), place, levels);
}

function write_members(members: Iterable<[unknown, unknown]>, place: string, levels: number): string {
  const written = [];
  for (const [name, value] of members) {
    if (typeof name !== 'string') refuse(place, `a Map with a key of type ${typeof name}`, 'use strings as keys');
    if (value !== undefined) written.push(`${write(name, place, levels)}:${write(value, `${place}.${name}`, levels)}`);
  }
  return `{${written.join()}}`;
}

function fits_64_bits(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

export function decode(text: string): unknown {
  return MAY_HAVE_LARGE_INTEGER.test(text) ? decode_exactly(text) : JSON.parse(text);
}

/** Before Node.js 21, a reviver cannot see a number's digits. So large integers pass through the parser as marked strings. */
function decode_exactly(text: string): unknown {
  const mark = `${Math.random()}:${Math.random()}:`;
  let in_string = false;
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]{15,}/g, (token) => {
    if (token === '"') in_string = !in_string;
    return !in_string && is_large_integer(token) ? `"${mark}${token}"` : token;
  });
  if (marked.length === text.length) return JSON.parse(text);
  return JSON.parse(marked, (_, value) =>
    typeof value === 'string' && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

function is_large_integer(token: string): boolean {
  return /^-?[1-9]\d{15,18}$/.test(token) && !Number.isSafeInteger(Number(token)) && fits_64_bits(BigInt(token));
}
