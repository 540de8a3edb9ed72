// Which service runs on which machine, and how each copy is doing. The states come from the cluster's problems, so the picture
// and the list of problems cannot disagree.
import type { Schemas } from '../api/api.ts';
import { groupsBy } from '../base/groups.ts';

/** The worst first. */
const copyStates = ['failed', 'down', 'unhealthy', 'degraded', 'unknown', 'warning', 'pending', 'starting', 'running'] as const;
export type CopyState = (typeof copyStates)[number];

export interface Copy {
  service: string;
  node: string;
  state: CopyState;
}

type Machine = Pick<Schemas['Node'], 'node_id' | 'status' | 'state' | 'services'>;
type Service = Pick<Schemas['Service'], 'name' | 'status' | 'nodes' | 'failures'>;
type Problem = Pick<Schemas['ClusterProblem'], 'severity' | 'kind' | 'code' | 'scope' | 'nodes'>;

export const rankOf = (state: CopyState): number => copyStates.indexOf(state);
export const needsAttention = ({ state }: { state: CopyState }): boolean => state !== 'running' && state !== 'starting';

const collator = new Intl.Collator(undefined, { numeric: true });
const statesOfCodes: Record<string, CopyState> = { service_not_running: 'down', service_unhealthy: 'unhealthy', service_waiting: 'pending' };
/** Other warnings, such as a limit that is not enforced, say nothing about how a copy works. */
const kindsOfHealth = ['health', 'timer', 'method'];

/** All copies, the worst first. `problems`: null if they could not be read; then no copy is known to be well. */
export function copiesOf(machines: Machine[], services: Service[], problems: Problem[] | null): Copy[] {
  const found = new Map(machines.map(({ node_id }) => [node_id, new Map<string, CopyState>()]));
  const note = (node: string, service: string, state: CopyState) => {
    const known = found.get(node)?.get(service);
    if (!known || rankOf(state) < rankOf(known)) found.get(node)?.set(service, state);
  };
  for (const { name, status, nodes, failures = {} } of services) {
    if (status === 'starting') for (const node of nodes) note(node, name, 'starting');
    for (const node of Object.keys(failures)) note(node, name, 'failed');
  }
  for (const { severity, kind, code, scope, nodes } of problems ?? []) {
    if (!scope.service || !scope.machine || (severity === 'warning' && !kindsOfHealth.includes(kind))) continue;
    for (const node of nodes) note(node, scope.service, severity === 'warning' ? 'warning' : (statesOfCodes[code] ?? 'degraded'));
  }
  const silent = new Set(problems?.filter(({ code }) => code === 'node_silent').flatMap((row) => row.nodes));
  for (const { node_id, status, services: offered } of machines) {
    const isHeard = problems !== null && status === 'alive' && !silent.has(node_id);
    for (const service of offered) note(node_id, service, isHeard ? 'running' : 'unknown');
  }
  const copies = [...found].flatMap(([node, states]) => [...states].map(([service, state]) => ({ service, node, state })));
  const names = [...new Set(copies.map((copy) => copy.service))].sort(collator.compare);
  const places = new Map(names.map((name, at) => [name, at]));
  return copies.sort((a, b) => rankOf(a.state) - rankOf(b.state) || places.get(a.service)! - places.get(b.service)!);
}

/** Machines in one state, whose copies are of the same services and in the same states. */
export interface Tile<M> {
  machines: M[];
  /** Of the first machine. */
  copies: Copy[];
  needsAttention: boolean;
}

/** One tile for each machine or, with more than `mostApart`, for each kind of machine. Those that need attention come first. */
export function tilesOf<M extends Machine>(machines: M[], copies: Copy[], mostApart: number): Tile<M>[] {
  const byMachine = new Map(groupsBy(copies, (copy) => copy.node));
  const on = ({ node_id }: M) => byMachine.get(node_id) ?? [];
  const kindOf = (machine: M) => [machine.status, machine.state, ...on(machine).map((copy) => `${copy.service} ${copy.state}`)].join();
  const sorted = machines.toSorted((a, b) => collator.compare(a.node_id, b.node_id));
  const tiles = groupsBy(sorted, (machine) => (machines.length > mostApart ? kindOf(machine) : machine.node_id)).map(([, same]) => {
    const first = same[0]!;
    return { machines: same, copies: on(first), needsAttention: first.status !== 'alive' || first.state !== 'ready' || on(first).some(needsAttention) };
  });
  const worstOf = (tile: Tile<M>) => (tile.needsAttention ? Math.min(rankOf(tile.copies[0]?.state ?? 'running'), rankOf('warning')) : copyStates.length);
  return tiles.sort((a, b) => worstOf(a) - worstOf(b) || b.machines.length - a.machines.length);
}
