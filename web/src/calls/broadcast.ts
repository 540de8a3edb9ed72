// One method on many nodes: a row for each from the start, filled as the nodes answer.
import { type Json, lines, type Problem, send, unlessSilent } from '../api/api.ts';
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
}

export const numberOr = (text: string): string | number => (/^\d+$/.test(text) ? Number(text) : text);

/** Returns the roaming machines that were not reached, which the node does not count as failures. */
export async function broadcast(order: Order, update: (row: Row) => void, signal: AbortSignal): Promise<string[]> {
  let away: string[] = [];
  if (order.nodes.length === 0) return away;
  for (const node of order.nodes) update({ node, outcome: 'calling' });
  const body = {
    method: order.method,
    params: order.params,
    select: { nodes: order.nodes },
    ...(order.skipOff ? { skip_off: true } : {}),
    ...(order.batch ? { batch: numberOr(order.batch) } : {}),
    ...(order.maxFailures ? { max_failures: numberOr(order.maxFailures) } : {}),
  };
  await unlessSilent(async (watched, heard) => {
    const response = await send('POST', '/admin/broadcast', body, { signal: watched, headers: { Accept: 'application/x-ndjson' } });
    for await (const line of lines(response, order.exact, heard)) {
      const row = line as Record<string, Json>;
      if (typeof row['node_id'] === 'string') update(rowOf(row));
      else if (row['summary']) away = (row['summary'] as { away?: string[] }).away ?? [];
    }
  }, signal);
  return away;
}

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
