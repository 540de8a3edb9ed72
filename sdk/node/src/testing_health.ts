// Health checks that count as healthy although they suggest otherwise. The rules are those of the node, in
// src/core/model/check_warnings.cpp.
import { encode, is_object } from './values';

const MAX_TEXT = 300;
const NEGATION = /^(no|not|0|without)$/;
const GOOD_WORD = /^(ok|healthy|ready|running|available|connected|connection|database)$/;
const GOOD_KEY = /^(ok|healthy|health|status|success|ready|alive|up|connected)$/;
const BAD_WORDS = `down error fail failed failing failure false unhealthy unavailable unreachable broken dead critical
  offline degraded disconnected refused timeout cannot`.split(/\s+/);

function text_means_failure(text: unknown): boolean {
  if (typeof text !== 'string') return false;
  const words: string[] =
    text
      .slice(0, MAX_TEXT)
      .toLowerCase()
      .match(/[a-z0-9]+/g) ?? [];
  if (words[0] === 'ok' || words[0] === 'healthy') return false;
  return words.some((word, at) => (NEGATION.test(words[at - 1] ?? '') ? GOOD_WORD.test(word) : BAD_WORDS.includes(word)));
}

function member_means_failure([key, value]: [string, unknown]): boolean {
  if (key === 'error' || key === 'errors') return value === true || Object.keys(value ?? {}).length > 0;
  if (key === 'status' && typeof value === 'number') return value >= 400;
  return value === 0 || value === false ? GOOD_KEY.test(key) : text_means_failure(value);
}

function has_failed(result: unknown): boolean {
  const { healthy, status } = is_object(result) ? result : { healthy: result, status: result };
  return healthy === false || (typeof status === 'string' && status.toLowerCase() === 'unhealthy');
}

function is_misleading(result: unknown): boolean {
  if (has_failed(result)) return false;
  if (Array.isArray(result)) return result[0] === false;
  if (!is_object(result)) return text_means_failure(result);
  if (typeof result.status === 'string' || result.healthy === true || result.ok === true) return false;
  return Object.entries(result).some(member_means_failure);
}

export class CheckHistory {
  private results = ' '.repeat(11); // "F" for a failure; the last ten, and the one before them

  constructor(private readonly warn: (text: string) => void) {}

  add(result: unknown): void {
    this.results = this.results.slice(1) + (has_failed(result) ? 'F' : ' ');
    const single_failures = this.results.match(/ F\b/g)?.length ?? 0;
    if (is_misleading(result)) {
      const advice = 'return {"status": "unhealthy"} to report a failure';
      this.warn(`its health check returns ${encode(result, 'result')}, which counts as healthy; ${advice}`);
    } else if (single_failures >= 3) {
      this.warn('its health check alternates between passing and failing, which counts as healthy');
    }
  }
}
