// What the parts of the page derive from the usage, the crashes and the deployments of a service.
import type { Schemas } from '../../api/api.ts';
import type { Deployment } from '../../services/deployments.ts';

export type Usage = Schemas['getServiceUsage'];
export type Figure = 'cpu_percent' | 'memory_bytes';
export type Crash = Schemas['ServiceCrash'];
export type CrashList = Schemas['ServiceCrashes'];
export type PastDeployment = NonNullable<Deployment['recent']>[number];

export const secondsOf = (time: string): number => Date.parse(time) / 1000;

/** The sum over the copies in the newest step. That may have only just begun, so the one before stands in. Null if no process runs. */
export function latestTotal({ copies }: Usage, figure: Figure): number | null {
  const values = copies.flatMap((copy) => copy[figure].at(-1) ?? copy[figure].at(-2) ?? []);
  return values.length === 0 ? null : values.reduce((sum, value) => sum + value);
}

/** Runs of crashes with the same version and cause, as a crash loop makes them. The order stays. */
export function runsOf(crashes: Crash[]): Crash[][] {
  const causeOf = (crash: Crash) => [crash.package, crash.starting, crash.reason].join();
  const runs: Crash[][] = [];
  for (const crash of crashes) {
    const last = runs.at(-1);
    if (last && causeOf(last[0]!) === causeOf(crash)) last.push(crash);
    else runs.push([crash]);
  }
  return runs;
}

/** For each deployment, newest first, how many crashes its version has had until it was deployed the next time. */
export function crashCounts(recent: PastDeployment[], crashes: Crash[]): number[] {
  const counts = recent.map(() => 0);
  for (const crash of crashes) {
    const at = recent.findIndex((one) => one.package === crash.package && secondsOf(one.at) <= secondsOf(crash.at));
    if (at >= 0) counts[at]!++;
  }
  return counts;
}

/** The list has every crash after this time, in seconds. A count that reaches further back may be too low. */
export function completeSince({ crashes, omitted }: CrashList): number {
  if (omitted === 0) return -Infinity;
  const oldestOfNodes = [...new Map(crashes.map((crash) => [crash.node_id, crash])).values()];
  return Math.max(...[...oldestOfNodes.filter((crash) => crash.number > 1), ...crashes.slice(-1)].map((crash) => secondsOf(crash.at)));
}

export const keptDeployments = 20;
/** Whether there may have been deployments before those that are listed. */
export const lacksOlder = ({ recent = [], recent_is_cut }: Deployment): boolean => Boolean(recent_is_cut) || recent.length >= keptDeployments;
