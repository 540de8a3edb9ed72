// Selects machines by labels and by conditions on facts, as --label and --where do. Both are in the address. The node evaluates
// them, and any names and roles, so that a page selects what the command line does.
import { query } from '../api/api.ts';
import type { Lacking } from './facts.ts';
import { nodes } from '../cluster/live.ts';
import { quoted } from '../parts/copy.tsx';
import { useList, useSettled } from '../parts/loaded.ts';
import { parameter } from '../base/route.ts';

export interface Selection {
  label: string[];
  where: string[];
  /** null: there are no selectors. Empty until the node has responded. */
  ids: Set<string> | null;
  isPending: boolean;
  lacking: Lacking[];
  /** Machines that a stale fact has selected. */
  stale: string[];
  /** About conditions that probably mislead. */
  warnings: string[];
  error: unknown;
}

/** Spaces separate terms, except around an operator and between double quotes. */
export function termsOf(text: string): string[] {
  const terms = text.match(/(?:"[^"]*"?|\s*(?:!=|[<>]=?|=)\s*|[^\s"])+/g) ?? [];
  return terms.map((term) => term.replace(/\s*(!=|[<>]=?|=)\s*/, '$1').replaceAll('"', ''));
}

/** The members of a request. A node refuses an empty one. */
export const selectorMembers = (nodes: string[], labels: string[]): { nodes?: string[]; labels?: string[] } =>
  ({ ...(nodes.length > 0 ? { nodes } : {}), ...(labels.length > 0 ? { labels } : {}) });

export const optionsOf = (name: string, words: string[]): string[] => words.map((word) => `--${name} ${quoted(word)}`);
export const selectionOptions = ({ label, where }: Selection): string[] => [...optionsOf('label', label), ...optionsOf('where', where)];

export function useSelection(more: { node?: string[]; role?: string[] } = {}): Selection {
  const label = termsOf(parameter('label'));
  const where = termsOf(parameter('where'));
  const wanted = query({ ...more, label, where });
  const asked = useSettled(wanted);
  type Response = { nodes: { node_id: string }[]; lacking?: Lacking[]; stale_facts?: string[]; where_warnings?: string[] };
  const { data, error } = useList<Response>(wanted && asked === wanted ? `/cluster/nodes?fields=node_id&${asked}` : null, 'nodes', nodes.value);
  const current = error === null ? data : null;
  return {
    label,
    where,
    ids: wanted ? new Set(current?.nodes.map((node) => node.node_id)) : null,
    isPending: wanted !== '' && data === null && error === null,
    lacking: current?.lacking ?? [],
    stale: current?.stale_facts ?? [],
    warnings: current?.where_warnings ?? [],
    error,
  };
}
