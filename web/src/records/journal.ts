// Reads the journals of machines, merged by time: page by page, or live.
import { useEffect, useRef, useState } from 'preact/hooks';

import { get, lines, query, send, type Schemas } from '../api/api.ts';
import type { Account } from '../api/model.ts';

export type Entry = Page['entries'][number];
/** Says that entries are missing at this place. */
export interface Notice {
  node: string | null;
  notice: string;
  reason: string;
}
/** `id` is unique among the rows of one reading. */
export type Row = (Entry | Notice) & { id: number };

export interface Reading {
  rows: Row[];
  nodes: Account[];
  state: 'loading' | 'ready' | 'following' | 'ended';
  /** Leads to earlier entries. */
  cursor: string | null;
  /** The earliest rows were dropped to stay within `mostRows`. */
  isCut: boolean;
  error: unknown;
}

type Page = Schemas['JournalPage'];

export const mostRows = 5000;
const pageSize = '200';
const drawInterval = 250;
const unread: Reading = { rows: [], nodes: [], state: 'loading', cursor: null, isCut: false, error: null };

type Update = (change: (before: Reading) => Partial<Reading>) => void;

async function readPage(filter: string, cursor: string, update: Update, signal: AbortSignal): Promise<void> {
  const page = await get<Page>(`/cluster/journal?${query({ limit: pageSize, sort: 'timestamp', cursor })}&${filter}`, { signal });
  update(({ rows }) => ({
    rows: [...page.entries.map((entry, at) => ({ ...entry, id: -rows.length - at - 1 })), ...rows],
    nodes: page.nodes,
    cursor: page.next_cursor,
    state: 'ready',
  }));
}

async function follow(filter: string, update: Update, signal: AbortSignal): Promise<void> {
  const response = await send('GET', `/cluster/journal?follow=1&tail=${pageSize}&${filter}`, undefined, { signal, headers: { Accept: 'application/x-ndjson' } });
  update(() => ({ state: 'following' }));
  const nodes = new Map<string, Account>();
  const arrived: Row[] = [];
  let id = 0;
  let timer = 0;
  const draw = () => {
    clearTimeout(timer);
    timer = 0;
    const added = arrived.splice(0);
    update(({ rows, isCut }) => ({ rows: rows.concat(added).slice(-mostRows), isCut: isCut || rows.length + added.length > mostRows, nodes: [...nodes.values()] }));
  };
  try {
    for await (const line of lines(response)) {
      const row = line as unknown as Entry | Notice | { node: string; outcome: string; reason?: string } | { end: string };
      if ('message' in row || 'notice' in row) arrived.push({ ...row, id: id++ });
      else if ('outcome' in row) nodes.set(row.node, { node_id: row.node, outcome: row.outcome, error: { message: row.reason ?? row.outcome } });
      if (arrived.length > mostRows) draw(); // a hidden tab's timers are slow
      timer ||= setTimeout(draw, drawInterval);
    }
  } catch {
    // a broken connection ends the stream as the node does
  }
  draw();
  update(() => ({ state: 'ended' }));
}

/** `filter`: the query string; with null, nothing is read. */
export function useJournal(filter: string | null, follows: boolean): Reading & { earlier: () => void; restart: () => void } {
  const [reading, setReading] = useState(unread);
  const [times, setTimes] = useState(0);
  const running = useRef(new AbortController());
  const read = (step: (update: Update, signal: AbortSignal) => Promise<void>) => {
    const { signal } = running.current;
    const update: Update = (change) => !signal.aborted && setReading((before) => ({ ...before, ...change(before) }));
    update(() => ({ state: 'loading', error: null }));
    step(update, signal).catch((error: unknown) => update(() => ({ state: 'ready', error })));
  };
  useEffect(() => {
    running.current = new AbortController();
    setReading(unread);
    if (filter !== null) read((update, signal) => (follows ? follow(filter, update, signal) : readPage(filter, '', update, signal)));
    return () => running.current.abort();
  }, [filter, follows, times]);
  return { ...reading, earlier: () => read((update, signal) => readPage(filter!, reading.cursor!, update, signal)), restart: () => setTimes(times + 1) };
}
