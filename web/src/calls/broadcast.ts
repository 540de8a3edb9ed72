// One method on many nodes: a row for each from the start, filled as the nodes answer.
import { getExact, isRefusal, type Json, lines, noResponse, path, post, type Problem, type Schemas, send, unlessSilent } from '../api/api.ts';
import type { Parameters } from './call.ts';
import { jsonText } from '../api/exact_json.ts';

export interface Row {
  node: string;
  outcome: string; // "calling" until the node has answered
  result?: Json;
  problem?: Problem;
  ms?: number;
}
export interface Order {
  method: string;
  params: Parameters;
  nodes: string[];
  batch?: string;
  maxFailures?: string;
  exact?: boolean; // long integers of the results are bigints
  skipOff?: boolean; // machines that are off take no place in a batch, and do not count as failures
  /** With it, the node continues without this page. It gets the id with which to follow or cancel the broadcast. */
  onDetached?: (id: string) => void;
}

export const numberOr = (text: string): string | number => (/^\d+$/.test(text) ? Number(text) : text);

/** Returns the roaming machines that were not reached, which the node does not count as failures. */
export async function broadcast(order: Order, update: (row: Row) => void, signal: AbortSignal): Promise<string[]> {
  if (order.nodes.length === 0) return [];
  for (const node of order.nodes) update({ node, outcome: 'calling' });
  const body = {
    method: order.method,
    params: order.params,
    select: { nodes: order.nodes },
    ...(order.skipOff ? { skip_off: true } : {}),
    ...(order.onDetached ? { detached: true } : {}),
    ...(order.batch ? { batch: numberOr(order.batch) } : {}),
    ...(order.maxFailures ? { max_failures: numberOr(order.maxFailures) } : {}),
  };
  let detached = '';
  const streamed = unlessSilent(async (watched, heard) => {
    const response = await send('POST', '/admin/broadcast', body, { signal: watched, headers: { Accept: 'application/x-ndjson' } });
    for await (const line of lines(response, order.exact, heard)) {
      const row = line as Record<string, Json>;
      if (typeof row['node_id'] === 'string') update(rowOf(row));
      else if (row['start']) order.onDetached?.((detached = String((row['start'] as Record<string, Json>)['broadcast_id'])));
      else if (row['summary']) return (row['summary'] as { away?: string[] }).away ?? [];
    }
    throw noResponse();
  }, signal);
  return streamed.catch((error: unknown) => (detached && !signal.aborted ? followBroadcast(detached, update, signal) : Promise.reject(error)));
}

const pollPause = 1000;
const mostFailedPolls = 5;

/** As `broadcast`, for one that is detached, and has begun earlier. */
export async function followBroadcast(id: string, update: (row: Row) => void, signal: AbortSignal): Promise<string[]> {
  for (let failures = 0; ; await new Promise((resolve) => setTimeout(resolve, pollPause))) {
    try {
      const { results, unfinished = [], running, away = [] } = await unlessSilent((watched) => getExact<Schemas['Broadcast']>(path`/admin/broadcast/${id}`, { signal: watched }), signal);
      for (const node of unfinished) update({ node, outcome: 'calling' });
      for (const row of results) update(rowOf(row as Record<string, Json>));
      if (!running) return away;
      failures = 0;
    } catch (error) {
      if (signal.aborted || isRefusal(error) || ++failures === mostFailedPolls) throw error;
    }
  }
}

/** Fails if the node refuses the selectors, for example because of a mistyped name. */
export const checkSelectors = ({ method, params }: Order, select: Schemas['Selector']): Promise<unknown> =>
  post('/admin/broadcast', { method, params, select, strict_select: true, include_left: true, dry_run: true });

export function rowOf(row: Record<string, Json>): Row {
  const error = row['error'] as { message: string; data?: Problem } | undefined;
  const problem = error && { title: error.message, status: 0, ...error.data };
  return {
    node: String(row['node_id']),
    outcome: String(row['outcome']),
    ms: Number(row['duration_ms']),
    ...('result' in row ? { result: row['result']! } : {}),
    ...(problem ? { problem } : {}),
  };
}

/** Nodes with the same answer, the most frequent answer first. */
export function grouped(rows: Row[]): { answer: Row; nodes: string[] }[] {
  const groups = new Map<string, { answer: Row; nodes: string[] }>();
  for (const row of rows) {
    if (row.outcome === 'calling') continue;
    const key = jsonText([row.outcome, row.result, row.problem?.detail ?? row.problem?.title]);
    const group = groups.get(key) ?? { answer: row, nodes: [] };
    group.nodes.push(row.node);
    groups.set(key, group);
  }
  return [...groups.values()].sort((a, b) => b.nodes.length - a.nodes.length);
}
