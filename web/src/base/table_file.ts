// Rows as a file for spreadsheets (CSV, RFC 4180).
import { jsonText } from '../api/exact_json.ts';

/**
 * A text that a spreadsheet would run as a formula gets an apostrophe, with which it stays text. Where the list separator is a
 * semicolon or a tab, a new cell starts there and after a line break, even inside our quotes. So each such part is checked.
 */
const withoutFormulas = (text: string): string =>
  text.replace(/[^;\t\n]*[;\t\n]?/g, (part, at) => (/^[\s"]*[=+\-@＝＋－＠]/.test(part) || (at === 0 && /^[\t\n]/.test(part)) ? `'${part}` : part));

/** The file may be printed on a terminal. */
const withoutControls = (text: string): string => text.replace(/(?![\t\n])\p{Cc}/gu, (c) => (c === '\r' ? '\\r' : `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`));

function cell(value: unknown): string {
  const text = value == null ? '' : typeof value === 'string' ? value : jsonText(value);
  const isNumber = typeof value !== 'string' && /^-?\d/.test(text);
  const safe = isNumber ? text : withoutFormulas(withoutControls(text));
  return /[",;\t\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}

export function csv(names: string[], rows: unknown[][]): string {
  return `\uFEFF${[names, ...rows].map((row) => row.map(cell).join(',')).join('\r\n')}\r\n`;
}

export function download(name: string, type: string, text: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 1000);
}
