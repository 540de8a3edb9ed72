// What the result of a health check says. The rules are those of the node, in src/core/model/check_verdict.cpp.
import { is_object } from './values';

export type Health = 'healthy' | 'warning' | 'unhealthy';

const MAX_TEXT = 300;
const MAX_PART_DEPTH = 2;
const NEGATION = /^(no|not|0|without)$/;
const GOOD_WORD = /^(ok|healthy|ready|running|serving|available|reachable|responding|connected|connection|database)$/;
const BAD_WORDS = `down error err fail failed failing failure fatal false unhealthy unavailable unreachable broken dead
  critical offline disconnected refused timeout cannot`.split(/\s+/);
// The worst is first.
const STATUSES: [Health, RegExp][] = [
  ['unhealthy', /^(bad|ko|no|nok|notok|notready|outofservice|red|stopped)$/],
  ['warning', /^(degraded|warn|warning)$/],
  ['healthy', /^(ok|healthy|up|pass|passing|success|ready|running|serving|alive|good|green|true)$/],
];

function words_of(text: string): string[] {
  const judged = text.slice(0, MAX_TEXT).toLowerCase();
  return judged.match(/[a-z0-9]+/g) ?? [];
}

function members_of(result: object): [string, unknown][] {
  return Object.entries(result).map(([key, value]) => [words_of(key).join('').replace(/^is/, ''), value]);
}

function word_means_failure(word: string, at: number, words: string[]): boolean {
  const previous = words[at - 1] ?? '';
  if (NEGATION.test(previous)) return GOOD_WORD.test(word);
  const is_count = (word === 'failed' && /^\d+$/.test(previous)) || words[at + 1] === '0';
  return BAD_WORDS.includes(word) && !is_count;
}

function text_means_failure(text: unknown): boolean {
  const words = typeof text === 'string' ? words_of(text) : [];
  return words[0] !== 'ok' && words[0] !== 'healthy' && words.some(word_means_failure);
}

function verdict_of_text(text: string): Health | undefined {
  if (text_means_failure(text)) return 'unhealthy';
  return STATUSES.find(([, words]) => words.test(words_of(text).join('')))?.[0];
}

function verdict_of_member([key, value]: [string, unknown]): Health | undefined {
  if (!/^(ok|healthy|health|status|success)$/.test(key)) return undefined;
  if (typeof value === 'boolean') return value ? 'healthy' : 'unhealthy';
  if (value === null && /^(ok|healthy)$/.test(key)) return 'unhealthy';
  if (typeof value === 'string') return verdict_of_text(value) ?? (key === 'status' ? 'warning' : undefined);
  if (typeof value !== 'number') return undefined;
  const has_failed = key === 'status' ? value >= 400 : key !== 'success' && value === 0;
  return has_failed ? 'unhealthy' : undefined;
}

function part_means_failure(key: string, value: unknown, depth: number): boolean {
  if (/^last|(level|mode)$/.test(key)) return false;
  if (depth === 0 && (key === 'error' || key === 'errors')) return value === true || Object.keys(value ?? {}).length > 0;
  if (value === false) return /^(ready|alive|up|connected|reachable|db|database|postgres|mysql|redis)$/.test(key);
  if (key === 'statuscode') return typeof value === 'number' && value >= 400;
  if (!is_object(value)) return text_means_failure(value);
  return depth < MAX_PART_DEPTH && verdict_of_object(value, depth + 1) === 'unhealthy';
}

function verdict_of_object(result: object, depth: number): Health {
  const members = members_of(result);
  const stated = members.map(verdict_of_member);
  const worst = STATUSES.find(([verdict]) => stated.includes(verdict));
  if (worst) return worst[0];
  return members.some(([key, value]) => part_means_failure(key, value, depth)) ? 'unhealthy' : 'healthy';
}

export function verdict_of_check(result: unknown): Health {
  if (typeof result === 'string') return verdict_of_text(result) ?? 'healthy';
  if (is_object(result)) return verdict_of_object(result, 0);
  return (Array.isArray(result) ? result[0] : result) === false ? 'unhealthy' : 'healthy';
}

export class CheckHistory {
  private results = ' '.repeat(11); // "F" for a failure; the last ten, and the one before them

  constructor(private readonly warn: (text: string) => void) {}

  add(result: unknown): void {
    this.results = this.results.slice(1) + (verdict_of_check(result) === 'unhealthy' ? 'F' : ' ');
    const single_failures = this.results.match(/ F\b/g)?.length ?? 0;
    if (single_failures >= 3) this.warn('its health check alternates between passing and failing, which counts as healthy');
  }
}
