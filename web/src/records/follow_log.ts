// The lines of the cluster's log that match a filter, and those that follow. The nodes search, so a match may be older than the lines that were shown.
import { useEffect, useRef, useState } from 'preact/hooks';

import { get, getAll, isRefusal, lines as rowsOf, mergedNodes, query, type Schemas, send, unlessSilent } from '../api/api.ts';
import type { Account, LogLine } from '../api/model.ts';

export type Entry = LogLine & { dropped?: number };

const longestTail = 10_000; // that a node accepts
const reconnectPause = 2000;
const drawInterval = 250;

type Page = Schemas['ClusterLogPage'];
export interface Log {
  /** Null until the first page has arrived. */
  lines: Entry[] | null;
  nodes: Account[];
  /** For the page before the first line. */
  cursor: string | null;
  /** Older lines have made room for new ones. */
  isCut: boolean;
  /** How many lines have followed the first page. */
  added: number;
  error: unknown;
}

const unread: Log = { lines: null, nodes: [], cursor: null, isCut: false, added: 0, error: null };
const idOf = (line: Entry) => line.node + line.position;

/** `rows` are lines, notes of dropped lines, and the outcomes of nodes. A new connection repeats some lines. */
export function withRows(log: Log, rows: (Entry | Account)[], mostLines: number): Log {
  const lines = [...(log.lines ?? [])];
  const known = new Set(lines.map(idOf));
  const nodes = new Map(log.nodes.map((node) => [node.node_id, node]));
  for (const row of rows as (Entry & Partial<Account>)[]) {
    if (row.outcome) nodes.set(row.node, { ...(row.outcome === 'ok' && nodes.get(row.node)), ...row, node_id: row.node, outcome: row.outcome });
    else if (row.dropped || (row.message !== undefined && !known.has(idOf(row)))) lines.push(row);
    known.add(idOf(row));
  }
  const isCut = log.isCut || lines.length > mostLines;
  const added = log.added + lines.length - (log.lines?.length ?? 0);
  return { lines: lines.slice(-mostLines), nodes: [...nodes.values()], cursor: isCut ? null : log.cursor, isCut, added, error: null };
}

/** All lines that the nodes keep for a filter, the oldest first. */
export async function wholeLog(filter: Record<string, string | string[]>): Promise<Page> {
  const all = await getAll<Page>(`/cluster/logs?${query({ ...filter, sort: '-timestamp' })}`, 'logs');
  return { ...all, logs: all.logs.toReversed() };
}

/** `page` lines are read at a time, and `mostLines` are kept. */
export function useLog(filter: Record<string, string | string[]>, follows: boolean, { page, mostLines }: { page: number; mostLines: number }): Log & { showEarlier: () => void } {
  const target = `/cluster/logs?${query(filter)}`;
  const [log, setLog] = useState(unread);
  const latest = useRef({ target, log });
  latest.current = { target, log };
  const fail = (error: unknown) => setLog((before) => ({ ...before, error }));

  // Following brings only new lines, so the first page is read again when a node that it lacks has returned.
  const missed = useRef<string[]>([]);
  const [round, setRound] = useState(0);
  const hasReturned = log.nodes.some((node) => node.outcome === 'ok' && missed.current.includes(node.node_id));
  useEffect(() => {
    if (hasReturned) setRound((before) => before + 1);
  }, [hasReturned]);

  useEffect(() => {
    const stop = new AbortController();
    missed.current = [];
    setLog(unread);
    const load = (): void =>
      void get<Page>(`${target}&limit=${page}`, { signal: stop.signal }).then(
        (first) => {
          missed.current = first.nodes.filter((node) => node.outcome !== 'ok').map((node) => node.node_id);
          setLog({ ...unread, lines: first.logs, nodes: first.nodes, cursor: first.next_cursor });
        },
        (error: unknown) => {
          if (stop.signal.aborted) return;
          fail(error);
          if (!isRefusal(error) || error.problem.status === 429) setTimeout(load, 5 * reconnectPause);
        },
      );
    load();
    return () => stop.abort();
  }, [target, round]);

  const isLoaded = log.lines !== null;
  useEffect(() => {
    if (!follows || !isLoaded) return;
    const stop = new AbortController();
    let arrived: Entry[] = [];
    const timer = setInterval(() => {
      const rows = arrived;
      arrived = [];
      if (rows.length > 0) setLog((before) => withRows(before, rows, mostLines));
    }, drawInterval);
    const read = async (signal: AbortSignal, heard: () => void) => {
      const since = latest.current.log.lines?.findLast((line) => line.timestamp)?.timestamp ?? '';
      const response = await send('GET', `${target}&${query({ follow: '1', tail: String(Math.min(mostLines + 1, longestTail)), since })}`, undefined, { signal, headers: { Accept: 'application/x-ndjson' } });
      fail(null);
      for await (const row of rowsOf(response, false, heard)) arrived.push(row as unknown as Entry);
    };
    void (async () => {
      while (!stop.signal.aborted) {
        await unlessSilent(read, stop.signal).catch((error: unknown) => stop.signal.aborted || fail(error));
        await new Promise((resolve) => setTimeout(resolve, reconnectPause));
      }
    })();
    return () => {
      stop.abort();
      clearInterval(timer);
    };
  }, [target, follows, isLoaded]);

  const showEarlier = () =>
    void get<Page>(`${target}&${query({ limit: String(page), cursor: log.cursor ?? '' })}`).then((more) => {
      if (latest.current.target !== target) return;
      setLog((before) => (before.cursor === log.cursor ? { ...before, lines: [...more.logs, ...(before.lines ?? [])], cursor: more.next_cursor, nodes: mergedNodes(before.nodes, more.nodes) } : before));
    }, fail);
  return { ...log, showEarlier };
}
