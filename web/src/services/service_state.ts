// The one word for how a service is doing, which every page shows for it.
import type { Schemas } from '../api/api.ts';

export type Headline = 'healthy' | 'running' | 'starting' | 'stopping' | 'stopped' | 'degraded' | 'unhealthy' | 'failed' | 'down' | 'unknown';

/** A row of /cluster/services. A row of /services will do until that has arrived. */
export type ServiceFacts = Pick<Schemas['ServiceTotals'], 'name' | 'status'> & Partial<Pick<Schemas['ServiceTotals'], 'total' | 'running' | 'health'>>;
type Problem = Pick<Schemas['ClusterProblem'], 'severity' | 'code' | 'scope'>;

/**
 * `problems`: those of the whole cluster. They decide whether a copy that does not run is missed, because only the node
 * knows whether another copy has replaced it. A warning changes nothing.
 */
export function headlineOf({ name, status, total, running, health }: ServiceFacts, problems: Problem[]): Headline {
  const own = problems.filter((row) => row.severity === 'problem' && row.scope.service === name);
  switch (status) {
    case 'running': break;
    case 'failed': case 'error': return 'failed';
    case 'starting': case 'pending': return 'starting';
    case 'stopping': case 'stopped': return status;
    default: return own.some((row) => row.code === 'service_runs_nowhere') ? 'down' : 'unknown';
  }
  if (health?.state === 'unhealthy') return health.copies === running ? 'unhealthy' : 'degraded';
  if (own.length > 0) return 'degraded';
  // Each machine has its own copy of the built-in service, which no other can replace.
  if (name === 'system' && running !== total) return 'degraded';
  return health?.state === 'healthy' && running === total ? 'healthy' : 'running';
}
