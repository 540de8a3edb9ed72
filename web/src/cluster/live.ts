// What changes by itself: the lists of nodes and services, and the stream of events that keeps them up to date.
//
// A browser opens at most six connections to a node, so each tab has this one stream, and the log one more while it is
// shown.
import { effect, type Signal, signal } from '@preact/signals';

import { get, getAll, type Schemas } from '../api/api.ts';
import type { Activity, ClusterEvent, Node, Service } from '../api/model.ts';
import { append } from '../base/ring.ts';
import { begin, checkSession, isRelayed, session } from '../access/session.ts';

const mostSamples = 1800; // an hour
const mostActivities = 100_000; // in all samples together, so that a large cluster keeps fewer samples
const mostEvents = 500;
const listInterval = 10_000; // what no event tells: when a node was seen last

export const nodes = signal<Node[] | null>(null);
export const services = signal<Service[] | null>(null);
export const events = signal<ClusterEvent[]>([]);
export interface Sample {
  at: number; // seconds since 1970
  nodes: Record<string, Activity>;
}
export const samples = signal<Sample[]>([]);

/** Since when nothing has arrived; null while the stream is open. */
export const lostSince = signal<number | null>(Date.now());

/** Returns these signals to their present values whenever a login ends, so that the page keeps nothing of the cluster. */
export function forgetAtLogout(...all: Signal<unknown>[]): void {
  const empty = all.map((one) => one.peek());
  effect(() => {
    if (session.value === null) all.forEach((one, at) => (one.value = empty[at]));
  });
}
forgetAtLogout(nodes, services, events, samples);

let stream: EventSource | null = null;
let retry = 0;

async function loadNodes(): Promise<void> {
  nodes.value = (await getAll<{nodes: Node[]}>('/cluster/nodes', 'nodes')).nodes;
}
async function loadServices(): Promise<void> {
  const list = await get<Schemas['ServiceList']>('/services?limit=1000');
  services.value = list.services;
}

/**
 * Runs `load` soon, once for all calls in between. A slow load, as in a large fleet, is followed by a longer pause.
 * Errors are left to the next run: the stream tells of lost nodes.
 */
function soon(load: () => Promise<void>): () => void {
  let isBusy = false;
  let isWanted = false;
  const run = async () => {
    const began = performance.now();
    isWanted = false;
    await Promise.race([load().catch(() => {}), new Promise((done) => setTimeout(done, listInterval))]);
    isBusy = isWanted;
    if (isWanted) setTimeout(run, Math.min(200 + 4 * (performance.now() - began), listInterval));
  };
  return () => {
    if (!isBusy) setTimeout(run, 200);
    isBusy = isWanted = true;
  };
}
export const reloadNodes = soon(loadNodes);
export const reloadServices = soon(loadServices);

function on<T>(name: string, act: (data: T) => void): void {
  stream?.addEventListener(name, (event) => act(JSON.parse((event as MessageEvent<string>).data) as T));
}

function open(): void {
  stream?.close();
  clearTimeout(retry);
  stream = new EventSource('/events?topics=nodes,services,samples');
  stream.onopen = () => {
    lostSince.value = null;
    reloadNodes();
    reloadServices();
  };
  stream.onerror = () => {
    lostSince.value ??= Date.now();
    if (isRelayed() && stream?.readyState === EventSource.CONNECTING) void checkSession();
    // The browser tries again by itself unless the node refused the request: the login may have ended.
    if (stream?.readyState === EventSource.CLOSED) retry = setTimeout(() => begin().then(() => session.value && open()), 3000);
  };
  on<ClusterEvent>('node', (event) => {
    events.value = append(events.value, [event], mostEvents);
    reloadNodes();
  });
  on<ClusterEvent>('service', (event) => {
    events.value = append(events.value, [event], mostEvents);
    reloadServices();
  });
  on<{ at: string; nodes: Record<string, Activity> }>('samples', (sample) => {
    const at = new Date(sample.at).getTime() / 1000;
    const most = Math.min(mostSamples, Math.ceil(mostActivities / Object.keys(sample.nodes).length));
    samples.value = append(samples.value, [{ at, nodes: sample.nodes }], most);
  });
  on<never>('reset', () => {
    reloadNodes();
    reloadServices();
  });
}

/** Runs `load` when somebody logs in, and then regularly while the page is seen. Errors are left to the next run. */
export function poll(milliseconds: number, load: () => Promise<void>): void {
  effect(() => {
    if (!session.value) return;
    const run = () => void load().catch(() => {});
    const first = setTimeout(run);
    const timer = setInterval(() => !document.hidden && run(), milliseconds);
    return () => {
      clearTimeout(first);
      clearInterval(timer);
    };
  });
}

/** Where other machines reach this node. The page itself may come through `p2p_admin ui`, from another address. */
export function ownAddress(): string {
  const self = nodes.value?.find((node) => node.self);
  if (!self || location.protocol === 'https:') return location.host;
  return `${self.address.includes(':') ? `[${self.address}]` : self.address}:${self.port}`;
}

/** Opens the stream as soon as somebody is logged in. */
export function start(): void {
  effect(() => {
    const known = Boolean(session.value);
    if (known) open();
    else {
      stream?.close();
      stream = null;
    }
  });
  setInterval(() => {
    if (stream && !document.hidden) reloadNodes();
  }, listInterval);
}

