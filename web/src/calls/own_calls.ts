// What this browser remembers for its user, for each cluster: favourite methods, and the last calls without their secrets.
import { effect, signal } from '@preact/signals';

import { get, type Schemas } from '../api/api.ts';
import type { Parameters } from './call.ts';
import { jsonText, parseExact } from '../api/exact_json.ts';
import { forgetAtLogout } from '../cluster/live.ts';
import { session } from '../access/session.ts';

export interface PastCall {
  method: string;
  params: Parameters;
  target: string;
  at: number;
  outcome: string;
}
interface Memory {
  favourites: string[];
  calls: PastCall[];
}

const mostCalls = 50;
const longestParams = 10_000; // of all calls together a browser keeps some megabytes
const none: Memory = { favourites: [], calls: [] };

const place = signal(''); // in the browser's storage; empty: the cluster is not known yet
export const memory = signal<Memory>(none);
forgetAtLogout(place, memory);

function read(): Memory {
  try {
    return { ...none, ...(parseExact(localStorage.getItem(place.value) ?? '{}') as Partial<Memory>) };
  } catch {
    return none;
  }
}

/** Reads first: other tabs write as well. */
function change(edit: (before: Memory) => Partial<Memory>): void {
  if (!place.value) return;
  const before = read();
  memory.value = { ...before, ...edit(before) };
  try {
    localStorage.setItem(place.value, jsonText(memory.value));
  } catch {
    // the storage is full or forbidden: then this tab alone remembers
  }
}

export function setFavourite(method: string, wanted: boolean): void {
  change(({ favourites }) => ({ favourites: [...favourites.filter((one) => one !== method), ...(wanted ? [method] : [])].toSorted() }));
}

/** `call.params` must be without secrets. The same call again replaces the earlier one. */
export function rememberCall(call: PastCall): void {
  const textOf = ({ method, params, target }: PastCall) => jsonText([method, params, target]);
  const text = textOf(call);
  if (text.length > longestParams) return;
  change(({ calls }) => ({ calls: [call, ...calls.filter((one) => textOf(one) !== text)].slice(0, mostCalls) }));
}

/** Those of one method, or all. */
export function forgetCalls(method?: string): void {
  change(({ calls }) => ({ calls: method ? calls.filter((one) => one.method !== method) : [] }));
}

effect(() => {
  if (!session.value || place.peek()) return;
  get<Schemas['ClusterStatus']>('/cluster/status').then(
    ({ cluster_id }) => {
      place.value = `p2p.calls.${cluster_id}`;
      memory.value = read();
    },
    () => {}, // without a cluster nothing is remembered
  );
});
addEventListener('storage', (event) => {
  if (event.key === place.value) memory.value = read();
});
