// What a service asks of the cluster: the store, events, runbooks, machines and problems.
//
//   const { value, version } = await cluster.store_get<number>(this, 'count');
//   await cluster.store_put(this, 'count', (value ?? 0) + 1, version);
//
// All of these use the service's own identity. `timeout`, and `unavailable` with `data.reason === 'outcome_unknown'`, mean that a
// write may have been applied.
import { members_of } from './base_service';
import { Errc, type ErrorDocument, RpcError } from './errors';
import { check_options } from './options';
import type { CallOptions } from './proxy_types';

const JOB_MARGIN_SECONDS = 30; // beyond `wait`, for the node to reach a coordinator

/** For an absent key, `value` is null and `version` is empty. */
export interface Entry<Value = unknown> {
  value: Value | null;
  version: string;
}

export interface Page<Value = unknown> {
  entries: { key: string; value: Value; version: string }[];
  /** `after` for the next page; null on the last. */
  next: string | null;
}

export type Change =
  { op: 'put'; key: string; value: unknown; version?: string } | { op: 'delete'; key: string; version?: string };

/** The outcome of an event for one subscriber. */
export interface Delivery {
  service: string;
  node: string;
  error: RpcError | null;
}

export interface JobNode {
  id: string;
  status: string;
  outcome: string | null;
  return_code: number | null;
  error: string | null;
  last_line: string | null;
}

export interface Job {
  id: string;
  runbook: string;
  status: string;
  running: boolean;
  /** It has ended, and has succeeded on every machine. */
  ok: boolean;
  nodes: JobNode[];
}

export interface Machine {
  id: string;
  address: string;
  role: string;
  status: string;
  labels: Record<string, string>;
}

export function store_get<Value = unknown>(service: object, key: string): Promise<Entry<Value>> {
  return ask(service, 'store_get', { key });
}

/** Returns the new version. With a `version`, fails with `conflict` unless the key has it; '' means absent. */
export function store_put(service: object, key: string, value: unknown, version?: string): Promise<string> {
  return ask(service, 'store_put', { key, value, version });
}

export async function store_delete(service: object, key: string, version?: string): Promise<void> {
  await ask(service, 'store_delete', { key, version });
}

/** Sorted. Fails beyond 1 MiB; `store_scan` has no such limit. */
export function store_keys(service: object, prefix = ''): Promise<string[]> {
  return ask(service, 'store_keys', { prefix });
}

/** One page of entries, sorted by key. A short page need not be the last. */
export async function store_scan<Value = unknown>(
  service: object,
  options: { prefix?: string; after?: string | null; limit?: number } = {},
): Promise<Page<Value>> {
  check_options('cluster.store_scan', options, ['prefix', 'after', 'limit']);
  return ask(service, 'store_scan', { ...options, after: options.after ?? '' });
}

/** Applies all changes or none, and returns each key's new version, which is '' after a deletion. */
export async function store_write(service: object, changes: readonly Change[]): Promise<string[]> {
  const { versions } = await ask<{ versions: (string | null)[] }>(service, 'store_write', { changes });
  return versions.map((version) => version ?? '');
}

/** A number that is higher for the copy that replaces this one; 0 unless deployed with a number of copies. */
export function epoch(service: object): Promise<number> {
  return ask(service, 'epoch', {});
}

/** Calls one copy of each subscriber of "SERVICE.name". Fails with `unavailable` unless all services in `require` succeed. */
export async function emit(
  service: object,
  name: string,
  data: unknown = null,
  options: { require?: readonly string[] } = {},
): Promise<Delivery[]> {
  check_options('cluster.emit', options, ['require']);
  type Row = Omit<Delivery, 'error'> & { error: ErrorDocument | null };
  const rows = await ask<Row[]>(service, 'emit', { name, data, ...options });
  return rows.map((row) => ({ ...row, error: row.error && RpcError.read(row.error) }));
}

/** Starts a runbook that was granted to this service, and returns the job's id. A repeated `key` returns the same id. */
export async function start_runbook(
  service: object,
  name: string,
  options: { nodes?: readonly string[]; params?: object; key?: string } = {},
): Promise<string> {
  check_options('cluster.start_runbook', options, ['nodes', 'params', 'key']);
  return ask(service, 'start_runbook', { name, ...options });
}

/** Waits up to `wait` seconds for the job to end. It may still be running then, so check `ok`. */
export async function job(service: object, id: string, options: { wait?: number } = {}): Promise<Job> {
  check_options('cluster.job', options, ['wait']);
  const wait = Math.max(Number(options.wait) || 0, 0); // the node checks the value
  return ask(service, 'job', { id, ...options }, { timeout_ms: (wait + JOB_MARGIN_SECONDS) * 1000 });
}

/** All machines, including those that are off, sorted by id. */
export function nodes(service: object): Promise<Machine[]> {
  return ask(service, 'nodes', {});
}

/** Raises a problem that `status` lists. The same name replaces the text. */
export async function raise_problem(service: object, name: string, text: string): Promise<void> {
  await ask(service, 'raise_problem', { name, text });
}

/** Returns whether the problem was raised. */
export function clear_problem(service: object, name: string): Promise<boolean> {
  return ask(service, 'clear_problem', { name });
}

async function ask<Result>(service: object, method: string, args: object, options?: CallOptions): Promise<Result> {
  try {
    return await members_of(service, `cluster.${method}`).proxy._node[method](args, options);
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== Errc.method_not_found) throw error;
    throw new RpcError(Errc.unavailable, `cluster.${method}: p2p_admin on this node is too old; upgrade it`);
  }
}
