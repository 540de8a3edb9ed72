// A runbook of the test kit: its parameters, and what its jobs report.
import type { Job, JobNode, Machine } from './cluster';
import { check_options } from './options';
import { check, is_text } from './testing_errors';
import { is_object } from './values';

export type Params = Record<string, string>;

/** How a runbook ends on one machine. */
export interface Outcome {
  /** 0 by default. Null: the machine was lost, and the outcome is unknown. */
  return_code?: number | null;
  last_line?: string;
  error?: string;
}

export interface Runbook {
  /** Called at a job's start for each machine that is on. Returning nothing means success. */
  run?: ((node: string, params: Params) => Outcome | undefined) | ((node: string, params: Params) => void);
  /** The machines that it selects; by default all. */
  nodes?: readonly string[];
  /** The pattern of each parameter. */
  params?: Params;
  defaults?: Params;
  batch?: number;
  /** How long a job runs; 1 by default. */
  seconds?: number;
}

export function values_for({ params: patterns = {}, defaults }: Runbook, given: unknown): Params {
  check(is_object(given), 'params: expected an object of strings');
  for (const name of Object.keys(given))
    check(Object.hasOwn(patterns, name), `unknown parameter ${name}; it takes ${Object.keys(patterns).join(', ') || 'none'}`);
  const values: Params = {};
  for (const [param, pattern] of Object.entries(patterns)) {
    const value = { ...defaults, ...given }[param];
    check(value !== undefined, `parameter ${param}: has no default, and needs a value that matches ${pattern}`);
    const is_valid = is_text(value, 0, 2048) && !value.includes('\0');
    check(is_valid, `parameter ${param}: the value must be a string of at most 2,048 bytes, without NUL bytes`, { param });
    check(new RegExp(`^(?:${pattern})$`).test(value), `parameter ${param}: the value does not match ${pattern}`, { param });
    values[param] = value;
  }
  return values;
}

export function result_on({ id, status }: Machine, runbook: Runbook, params: Params): JobNode {
  if (status === 'dead' || status === 'left')
    return { ...row(id, 'unreachable', 'not_run'), error: `not run: the machine is off (${status})` };
  const ended: Outcome = runbook.run?.(id, { ...params }) ?? {};
  if (ended instanceof Promise) throw new TypeError('grant: run cannot be async; set the duration with seconds');
  check_options('grant: the result of run', ended, ['return_code', 'last_line', 'error']);
  const { return_code = 0, last_line = null, error = null } = ended;
  if (return_code === 0 && error === null) return { ...row(id, 'done', 'ok'), return_code, last_line };
  return { ...row(id, 'failed', return_code === null ? 'unknown' : 'failed'), return_code, last_line, error };
}

export function was_reached(result: JobNode): boolean {
  return result.outcome !== 'not_run';
}

export function finished(nodes: JobNode[]): Pick<Job, 'status' | 'nodes'> {
  if (nodes.some(({ outcome }) => outcome === 'unknown')) return { status: 'interrupted', nodes };
  return { status: nodes.every(({ outcome }) => outcome === 'ok') ? 'done' : 'failed', nodes };
}

export function unfinished(results: JobNode[], status: 'running' | 'cancelled'): Pick<Job, 'status' | 'nodes'> {
  const outcome = status === 'running' ? null : 'failed';
  return { status, nodes: results.map((result) => (was_reached(result) ? row(result.id, status, outcome) : result)) };
}

function row(id: string, status: string, outcome: string | null): JobNode {
  return { id, status, outcome, return_code: null, error: null, last_line: null };
}
