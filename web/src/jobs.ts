// Commands on many nodes: a job goes on without this page, which reads its output from the beginning and follows it.
import { ApiError, get, type Json, lines, path, send } from './api.ts';
import { withoutEscapes } from './escapes.ts';
import { groupsBy } from './groups.ts';
import type { Account } from './model.ts';
import { append } from './ring.ts';

export interface JobNode {
  node_id: string;
  status: string;
  outcome?: 'ok' | 'failed' | 'not_run' | 'unknown' | null;
  return_code: number | null;
  duration_ms: number;
  last_line: string | null;
  error: string | null;
}
export interface Job {
  job_id: string;
  command: string;
  status: string;
  node_id: string;
  by: string;
  as?: string;
  stdin?: boolean;
  reboot?: object;
  started_at: string;
  ended_at: string | null;
  total_count: number;
  success_count: number;
  failed_count: number;
  stopped_by: string | null;
  output_complete?: boolean;
  write_error?: string;
  nodes?: JobNode[];
}
export interface JobList {
  jobs: Job[];
  nodes: Account[];
}
export interface OutputLine {
  position: number;
  node_id: string;
  stream: 'stdout' | 'stderr';
  text: string;
  /** Output is missing here. */
  dropped?: number;
}

/** What a browser keeps of an output. For each node as much, so that equal outputs stay equal. */
export interface Output {
  lines: OutputLine[];
  ofNode: Map<string, string[]>;
  isCut: boolean;
  hasGap: boolean;
  /** Of all lines of each node, also those that are no longer kept here. */
  hashes: Map<string, number>;
}
export const emptyOutput: Output = { lines: [], ofNode: new Map(), isCut: false, hasGap: false, hashes: new Map() };
const mostLines = 5000;
const mostOfNode = 1000;

/** FNV-1a. */
function withHashOf(hash: number, line: OutputLine): number {
  for (const character of `${line.text}\n`) hash = Math.imul(hash ^ character.codePointAt(0)!, 0x01000193);
  return hash;
}

export function withLines(before: Output, added: OutputLine[]): Output {
  const ofNode = new Map(before.ofNode);
  const hashes = new Map(before.hashes);
  let isCut = before.isCut || before.lines.length + added.length > mostLines;
  for (const [node, rows] of groupsBy(added, (line) => line.node_id)) {
    if (node === '') continue; // a notice about the whole job
    hashes.set(node, rows.reduce(withHashOf, hashes.get(node) ?? 0x811c9dc5));
    const known = ofNode.get(node) ?? [];
    isCut ||= known.length + rows.length > mostOfNode;
    ofNode.set(node, append(known, rows.map((line) => line.text), mostOfNode));
  }
  return { lines: append(before.lines, added, mostLines), ofNode, isCut, hashes, hasGap: before.hasGap || added.some((line) => line.dropped !== undefined) };
}

/** Nodes with the same output, the most frequent first. */
export function equalOutputs(output: Output): { nodes: string[]; text: string }[] {
  const texts = [...output.ofNode].map(([node, rows]) => ({ node, text: rows.join('\n') }));
  const groups = groupsBy(texts, (one) => `${output.hashes.get(one.node)} ${one.text}`).map(([, same]) => ({ text: same[0]!.text, nodes: same.map((one) => one.node).sort() }));
  return groups.sort((a, b) => b.nodes.length - a.nodes.length);
}

export interface News {
  lines: OutputLine[];
  nodes: JobNode[];
  job: Job | null;
}
const drawInterval = 100;
const pause = 2000;
const pathOf = (id: string) => path`/jobs/${id}`;

/** Tells `update` all that has happened, and then what happens, until the job ends. A broken connection is taken up again. */
export async function followJob(id: string, update: (news: News) => void, signal: AbortSignal): Promise<void> {
  const known = await get<Job>(pathOf(id), { signal });
  update({ lines: [], nodes: [], job: known });
  const hasEnded = known.status !== 'running';
  let after = 0;
  let news: News = { lines: [], nodes: [], job: null };
  let timer = 0;
  const flush = () => {
    clearTimeout(timer);
    timer = 0;
    if (!signal.aborted) update(news);
    news = { lines: [], nodes: [], job: null };
  };
  while (!signal.aborted) {
    try {
      const response = await send('GET', `${pathOf(id)}/output?follow=1&after=${after}`, undefined, { signal, headers: { Accept: 'application/x-ndjson' } });
      for await (const line of lines(response)) {
        const row = line as Record<string, Json>;
        if (row['error']) throw new ApiError({ title: String(row['error']), status: 502 });
        if (row['job']) news.job = row['job'] as unknown as Job;
        else if (row['node']) {
          if (!hasEnded) news.nodes.push(row['node'] as unknown as JobNode); // else the job tells how each has ended
        } else if (row['text'] !== undefined) {
          news.lines.push({ ...(row as unknown as OutputLine), text: withoutEscapes(String(row['text'])) });
          after = Number(row['position']);
        }
        if (row['job']) return flush();
        timer ||= setTimeout(flush, drawInterval);
      }
    } catch (error) {
      if (error instanceof ApiError && error.problem.status !== 0) {
        flush();
        throw error;
      }
      // the connection ended, or the node is not there
    }
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}

/** The job with newer rows of its nodes. */
export function withNodes(job: Job, rows: JobNode[]): Job {
  const nodes = (job.nodes ?? []).map((node) => rows.findLast((row) => row.node_id === node.node_id) ?? node);
  const count = (...states: string[]) => nodes.filter((node) => states.includes(node.status)).length;
  return { ...job, nodes, success_count: count('done'), failed_count: count('failed', 'unreachable') };
}

/** "10m" in milliseconds; null when it is no duration. */
export function milliseconds(text: string): number | null {
  const found = /^(\d+)(s|m|h|d)$/.exec(text.trim());
  const factors: Record<string, number> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
  return found ? Number(found[1]) * factors[found[2]!]! : null;
}
