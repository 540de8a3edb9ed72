// Work on many nodes: a job continues without this page, which reads its output from the beginning and follows it.
import { ApiError, get, isRefusal, type Json, lines, path, post, send, unlessSilent, type Schemas } from '../api/api.ts';
import { numberOr } from '../calls/broadcast.ts';
import { withoutEscapes } from '../terminal/escapes.ts';
import { groupsBy } from '../base/groups.ts';
import { append } from '../base/ring.ts';
import { acceptMember, type Planned, planWithRisks } from '../api/risks.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: { mayRun: 'The job may have started. Check the list of jobs before you try again.' },
  ru: { mayRun: 'Задание могло начаться. Прежде чем повторять, проверьте список заданий.' },
});

export type JobNode = Schemas['JobNode'];
export type Job = Schemas['Job'];
export type Plan = Schemas['JobPlan'] & { warnings: string[] };
export type JobList = Schemas['listJobs'];
export type OutputLine = Schemas['JobOutput']['output'][number] & { text: string };

/** What a browser keeps of an output. For each node as much, so that equal outputs stay equal. */
export interface Output {
  lines: OutputLine[];
  ofNode: Map<string, OutputLine[]>;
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
    ofNode.set(node, append(known, rows, mostOfNode));
  }
  return { lines: append(before.lines, added, mostLines), ofNode, isCut, hashes, hasGap: before.hasGap || added.some((line) => line.dropped !== undefined) };
}

/** Nodes with the same output, the most frequent first. */
export function equalOutputs(output: Output): { nodes: string[]; text: string }[] {
  const texts = [...output.ofNode].map(([node, rows]) => ({ node, text: rows.map((line) => line.text).join('\n') }));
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

/** The members of a request that say where a job runs, and at what pace. */
export function targetMembers({ select, batch, maxFailures }: { select: Schemas['Selector']; batch: string; maxFailures: string }): object {
  return { select, strict_select: true, ...(batch ? { batch: numberOr(batch) } : {}), ...(maxFailures ? { max_failures: numberOr(maxFailures) } : {}) };
}

export const planJob = (request: object, route = '/jobs'): Promise<Planned<Plan>> =>
  planWithRisks((accept) => post<Plan>(route, { ...request, ...acceptMember(accept), dry_run: true }));

/** The id of the new job; empty if a retry has nothing to do. */
export async function startJob(request: object, route = '/jobs'): Promise<string> {
  try {
    return (await unlessSilent((signal) => post<{ job_id: string | null }>(route, request, { signal }))).job_id ?? '';
  } catch (error) {
    const problem = error instanceof ApiError ? error.problem : { title: String(error), status: 0 };
    throw [0, 502, 504].includes(problem.status) ? new ApiError({ ...problem, hint: t('mayRun') }) : error;
  }
}

/** Starts the job on exactly the machines of its plan, whatever its selectors match by now. */
export const startAsPlanned = (request: object) => (nodes: string[], answer: object): Promise<string> => startJob({ ...request, ...answer, select: { nodes } });

/** Tells `update` all that has happened, and then what happens, until the job ends. It reconnects when the connection is lost. */
export async function followJob(id: string, update: (news: News, isLost: boolean) => void, signal: AbortSignal): Promise<void> {
  const known = await unlessSilent((watched) => get<Job>(pathOf(id), { signal: watched }), signal);
  const hasEnded = known.status !== 'running';
  let after = 0;
  let news: News = { lines: [], nodes: [], job: known };
  let timer = 0;
  const flush = (isLost = false) => {
    clearTimeout(timer);
    timer = 0;
    if (!signal.aborted) update(news, isLost);
    news = { lines: [], nodes: [], job: null };
  };
  const read = async (watched: AbortSignal, heard: () => void) => {
    const response = await send('GET', `${pathOf(id)}/output?follow=1&after=${after}`, undefined, { signal: watched, headers: { Accept: 'application/x-ndjson' } });
    flush();
    for await (const line of lines(response, false, heard)) {
      const row = line as Record<string, Json>;
      if (row['job']) news.job = row['job'] as unknown as Job;
      if (row['job'] || row['error']) return;
      if (row['node']) {
        if (!hasEnded) news.nodes.push(row['node'] as unknown as JobNode); // else the job tells how each has ended
      } else if (row['text'] !== undefined) {
        news.lines.push({ ...(row as unknown as OutputLine), text: withoutEscapes(String(row['text'])) });
        after = Number(row['position']);
      }
      timer ||= setTimeout(() => flush(), drawInterval);
    }
  };
  flush();
  while (!signal.aborted) {
    try {
      await unlessSilent(read, signal);
    } catch (error) {
      // A node that has restarted does not know the other nodes for a moment.
      if (isRefusal(error) && error.problem.code !== 'node_not_found') throw error;
    }
    if (news.job) return flush();
    flush(true);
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
