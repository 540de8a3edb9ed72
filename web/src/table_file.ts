// Rows as a file for spreadsheets (CSV, RFC 4180).
import { jsonText } from './exact_json.ts';

/** A text that a spreadsheet would run as a formula gets an apostrophe, with which it stays text. */
function cell(value: unknown): string {
  const text = value == null ? '' : typeof value === 'string' ? value : jsonText(value);
  const safe = typeof value === 'string' && /^(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/.test(text) ? `'${text}` : text;
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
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
