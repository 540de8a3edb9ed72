// Puts the problems that have one cause together, so that they share a row.
import type { Schemas } from '../api/api.ts';
import { groupsBy } from '../base/groups.ts';

type Problem = Schemas['ClusterProblem'];

export interface ProblemGroup {
  key: string;
  /** They have one code, and differ in their machines or services. */
  causes: Problem[];
  /** What follows from them. */
  effects: Problem[];
}

/** These quote a service's own reason, so two of them have one cause only if they end with the same words. */
const quotingCodes = ['service_not_running', 'service_unhealthy', 'service_update_failed', 'service_impaired', 'health_warning', 'service_raised', 'unclassified'];
/** The codes that explain why a service lacks copies, restarts, or has two versions. */
const copyFailures = ['service_not_running', 'service_unhealthy', 'service_update_failed', 'service_waiting', 'deployed_version_missing', 'stateful_data_missing'];
const copyEffects = ['copies_missing', 'service_runs_nowhere', 'service_restarting', 'service_versions_differ'];

const keyOf = ({ severity, code, text }: Problem): string => [severity, code, quotingCodes.includes(code) ? text.split(': ').at(-1) : ''].join(' ');

/** `servicesOn`: the services that a machine had when it was last seen. */
function causeOf(row: Problem, all: Problem[], servicesOn: (node: string) => string[]): Problem | undefined {
  const { service = '', hub = '' } = row.scope;
  const failure = copyEffects.includes(row.code) && all.find((one) => copyFailures.includes(one.code) && one.scope.service === service);
  if (failure) return failure;
  const missing = all.filter((one) => one.code === 'node_missing');
  switch (row.caused_by) {
    case 'missing_holders': case 'all_holders_missing': return missing.find((one) => one.nodes.some((node) => servicesOn(node).includes(service)));
    case 'missing_hub': return missing.find((one) => one.nodes.includes(hub));
    case 'missing_machines': case 'missing_coordinators': return missing[0];
    default: return undefined; // a lost majority stops all changes, and keeps a row of its own
  }
}

/** Each problem is in exactly one group. The groups keep the order of their first causes. */
export function groupProblems(all: Problem[], servicesOn: (node: string) => string[]): ProblemGroup[] {
  const causes = new Map(all.map((row) => [row, causeOf(row, all, servicesOn)]));
  const effects = new Map(groupsBy(all.filter((row) => causes.get(row)), (row) => keyOf(causes.get(row)!)));
  return groupsBy(all.filter((row) => !causes.get(row)), keyOf).map(([key, same]) => ({ key, causes: same, effects: effects.get(key) ?? [] }));
}
