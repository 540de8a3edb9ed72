// Converts whatever a service throws: for the caller of a method, for the log, and for a service that cannot start.
import { existsSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { unescape as unescape_url } from 'node:querystring';
import { pathToFileURL } from 'node:url';
import { inspect, types } from 'node:util';
import { Errc, type ErrorDocument, RpcError } from './errors';
import { well_formed } from './values';

const LONGEST_TEXT = 16 * 1024; // characters, as in the node's log
const MOST_CAUSES = 5;

/** The node recognizes the mark, and masks the beginning of a secret before it. */
export function shortened(text: string): string {
  return well_formed(text.length > LONGEST_TEXT ? `${text.slice(0, LONGEST_TEXT)}\n[truncated]\n` : text);
}

export function is_error(thrown: unknown): thrown is Error {
  return thrown instanceof Error || types.isNativeError(thrown);
}

/** `TypeError: fetch failed: connect ECONNREFUSED`. Node.js often gives the reason only in the cause. */
export function summary(thrown: unknown): string {
  return with_causes(thrown)
    .map(own_summary)
    .reduce((text, cause) => (text.includes(cause) ? text : `${text}: ${cause}`));
}

/** The first error of an AggregateError counts as its cause. */
function with_causes(thrown: unknown): unknown[] {
  const chain = [thrown];
  for (let error = thrown; is_error(error) && chain.length < MOST_CAUSES; ) {
    error = error.cause ?? (error as AggregateError).errors?.[0];
    if (is_error(error)) chain.push(error);
  }
  return chain;
}

function own_summary(thrown: unknown): string {
  if (!is_error(thrown)) return well_formed(typeof thrown === 'string' ? thrown : inspect(thrown));
  if (!thrown.message) return well_formed(String(thrown.name));
  return well_formed(thrown.name === 'Error' ? String(thrown.message) : `${thrown.name}: ${thrown.message}`);
}

export function traceback_of(thrown: unknown): string | undefined {
  const errors = with_causes(thrown).filter(is_error);
  const stacks = errors.map((error) => error.stack);
  return stacks.length > 0 ? shortened(stacks.join('\nCaused by: ')) : undefined;
}

/** A library's error may have a `code` too, even one of JSON-RPC, but its text was not written for the caller. */
export function error_document(thrown: unknown): ErrorDocument {
  if (thrown instanceof RpcError && Number.isSafeInteger(thrown.code)) {
    return { code: thrown.code, message: well_formed(String(thrown.message)), data: thrown.data };
  }
  const type = is_error(thrown) ? thrown.name : typeof thrown;
  return {
    code: Errc.method_failed,
    message: summary(thrown),
    data: { type, traceback: traceback_of(thrown), unexpected: true },
  };
}

/** Whether this is how cancelled work normally ends. */
export function is_cancellation(thrown: unknown): boolean {
  if (thrown instanceof RpcError) return thrown.code === Errc.cancelled;
  return is_error(thrown) && thrown.name === 'AbortError';
}

/** The params of `failed`, with the innermost place in the service's own files. */
export function start_failure(thrown: unknown, folder: string): object {
  const traceback = traceback_of(thrown);
  const real_folder = join(existsSync(folder) ? realpathSync(folder) : folder, '/'); // as in stack traces
  const place = traceback
    ?.split('\n')
    .map((line) => place_in(line, real_folder))
    .find(Boolean);
  const mark = is_shown_to_viewers(thrown) ? {} : { unexpected: true };
  return { message: shortened(summary(thrown)), ...place, traceback, ...mark };
}

/** Whether the text only describes the code, or was written to be read. A SyntaxError of JSON.parse quotes data. */
function is_shown_to_viewers(thrown: unknown): boolean {
  if (thrown instanceof RpcError) return thrown.data?.unexpected !== true;
  if (!is_error(thrown)) return false;
  if (thrown.name === 'SyntaxError') return !thrown.message.includes('JSON');
  return thrown.name === 'ReferenceError' || String((thrown as { code?: unknown }).code).endsWith('MODULE_NOT_FOUND');
}

function place_in(frame: string, folder: string): { file: string; line: number } | undefined {
  const in_url = frame.split(pathToFileURL(folder).href)[1];
  const [, file, line] = /^([^:]+):(\d+)/.exec(in_url ?? frame.split(folder)[1] ?? '') ?? [];
  if (file === undefined || file.includes('node_modules/')) return undefined;
  return { file: in_url ? unescape_url(file) : file, line: Number(line) };
}
