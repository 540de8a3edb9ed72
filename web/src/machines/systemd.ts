// Units of systemd on all nodes, as the service `system` of each node tells them.
import type { Json, ResultOf } from '../api/api.ts';
import type { Row } from '../calls/broadcast.ts';
import { groupsBy } from '../base/groups.ts';

export interface UnitState {
  state: string; // active, failed, inactive …
  sub: string; // running, exited …
  nodes: string[];
}
export interface Unit {
  name: string;
  description: string;
  states: UnitState[];
}
export type ListedUnit = ResultOf<'system_list_services'>['services'][number];

const rank = (unit: Unit) => (unit.states.some((one) => one.state === 'failed') ? 0 : unit.states.length > 1 ? 1 : 2);

/** One row for each unit: first those that have failed somewhere, then those that nodes have in different states. */
export function unitsOf(rows: Row[]): Unit[] {
  const found = rows.flatMap((row) => {
    const list = (row.result as { services?: ListedUnit[] } | undefined)?.services ?? [];
    return list.map((unit) => ({ ...unit, node: row.node }));
  });
  const units = groupsBy(found, (unit) => unit.name).map(([name, same]): Unit => {
    const states = groupsBy(same, (unit) => `${unit.active} ${unit.sub}`).map(([, equal]) => ({ state: equal[0]!.active, sub: equal[0]!.sub, nodes: equal.map((unit) => unit.node).sort() }));
    return { name, description: same[0]!.description, states: states.sort((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed')) };
  });
  return units.sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
}

/** The nodes that have more units than they have listed. */
export function truncatedLists(rows: Row[]): { node: string; listed: number; total: number }[] {
  return rows.flatMap((row) => {
    const { services = [], total = 0 } = (row.result ?? {}) as { services?: Json[]; total?: number };
    return total > services.length ? [{ node: row.node, listed: services.length, total }] : [];
  });
}

/** What `service_action` tells of one unit. */
export type UnitResult = ResultOf<'system_service_action'>;
export function unitResult(row: Row): UnitResult | null {
  const result = row.result as { [name: string]: Json } | undefined;
  return result && 'active_state' in result ? (result as unknown as UnitResult) : null;
}

/** The last log lines of the unit where something is wrong; equal ones once. */
export function unitLogs(rows: Row[]): { nodes: string[]; text: string }[] {
  const withLog = rows.flatMap((row) => {
    const result = unitResult(row);
    return result?.log?.length && (!result.success || result.reason) ? [{ node: row.node, text: result.log.join('\n') }] : [];
  });
  return groupsBy(withLog, (one) => one.text).map(([text, same]) => ({ text, nodes: same.map((one) => one.node) }));
}
