// JSON whose integers keep all their digits: those that a number would round are bigints.
import type { Json } from './api.ts';

/** A bigint passes through the browser's JSON functions as a string with this prefix, which no document can guess. */
const mark = `bigint-${crypto.getRandomValues(new Uint32Array(4)).join('-')}:`;
const marked = new RegExp(`"${mark}(-?\\d+)"`, 'g');
const isLong = (text: string): boolean => /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(Number(text));

/** A decimal number; undefined if the text is none, or is out of range. */
export function parseNumber(text: string): number | bigint | undefined {
  if (isLong(text)) return BigInt(text);
  return /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text) && Number.isFinite(Number(text)) ? Number(text) : undefined;
}

export function parseExact(text: string): Json {
  const plain = JSON.parse(text) as Json; // its errors name positions in the original text
  if (!/\d{16}|\de\+?\d{3}/i.test(text)) return plain;
  let inString = false;
  const quoted = text.replace(/\\.|"|-?\d[\d.e+-]*/gi, (token) => {
    if (token === '"') inString = !inString;
    if (inString || token === '"') return token;
    if (parseNumber(token) === undefined) throw new RangeError(`${token} is too large`);
    return isLong(token) ? `"${mark}${token}"` : token;
  });
  return JSON.parse(quoted, (_, value: unknown) => (typeof value === 'string' && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value)) as Json;
}

export function jsonText(value: unknown, indent?: number): string {
  return JSON.stringify(value ?? null, (_, one: unknown) => (typeof one === 'bigint' ? mark + one : one), indent).replace(marked, '$1');
}
