// Log: sends lines to the node's log, with the trace of the current call. It never blocks.
// Limits: while the node does not read, lines beyond MOST_UNREAD are dropped, and the node is told how many.
import { format } from 'node:util';
import { is_error, shortened, summary, traceback_of } from './failure';
import type { Peer } from './peer';
import { shared } from './scope';
import type { Logger, LogLevel } from './types';
import { encode, is_object } from './values';

const LEVELS: LogLevel[] = ['trace', 'debug', 'info', 'warn', 'error'];
const MOST_UNREAD = 4 * 1024 * 1024; // characters
const MOST_FIELDS = 32; // as in the node

export class Log {
  readonly logger = Object.fromEntries(LEVELS.map((level) => [level, this.#write.bind(this, level)])) as Logger;
  #least = LEVELS.indexOf('info');
  #unread = 0;
  #lost = 0;

  constructor(private readonly peer: Peer) {}

  /** An unknown level turns logging off. */
  set_level(level: string): void {
    const index = LEVELS.indexOf(level.toLowerCase() as LogLevel);
    this.#least = index < 0 ? LEVELS.length : index;
  }

  failure(what: string, thrown: unknown): void {
    try {
      this.#write('error', what, is_error(thrown) ? thrown : summary(thrown));
    } catch {
      this.#write('error', what, 'an error that cannot be converted to text');
    }
  }

  #write(level: LogLevel, message: unknown, details?: unknown): void {
    if (LEVELS.indexOf(level) < this.#least || this.#drops()) return;
    const fields = fields_of(details);
    const text = fields || details === undefined ? format(message) : `${format(message)}: ${summary(details)}`;
    const traceback = level === 'error' ? traceback_of(details) : undefined;
    const parent = shared.scope.getStore()?.parent_for(this.peer);
    const line = encode({ level, message: shortened(text), fields, traceback, parent }, 'log');
    this.#unread += line.length;
    this.peer.notify('log', line, true); // at once, because the code after it may hang or crash
  }

  #drops(): boolean {
    this.#unread = Math.min(this.#unread, this.peer.transport.backlog);
    if (this.#unread < MOST_UNREAD) return false;
    if (this.#lost++ === 0) void this.peer.transport.drained().then(() => this.report_loss());
    return true;
  }

  report_loss(): void {
    const lost = this.#lost;
    this.#lost = 0;
    if (lost > 0)
      this.peer.notify('log', { level: 'warn', message: `${lost} lines were dropped: the log was not read in time`, lost });
  }
}

/** Details that cannot be fields become part of the message. */
function fields_of(details: unknown): object | undefined {
  if (!is_object(details) || is_error(details)) return undefined;
  const entries = Object.entries(details);
  if (entries.length > MOST_FIELDS || (entries.length === 0 && details.constructor !== Object)) return undefined;
  return Object.fromEntries(entries.map(([name, value]) => [shortened(name), field(value)]));
}

/** A value that cannot be sent is logged as text. */
function field(value: unknown): unknown {
  try {
    const text = encode([[value]], 'field'); // as deep as in the line
    if (shortened(text) === text) return value;
  } catch {}
  return shortened(summary(value));
}
