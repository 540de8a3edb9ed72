// Which version of a service is to run where, and how far a rollout is.
import type { Schemas } from '../api/api.ts';

export type DeployedNode = Deployment['nodes'][number];
export type Deployment = Schemas['Deployment'];

export const shortHash = (hash: string | null | undefined): string => hash?.slice(0, 7) ?? '–';
/** Longer than a version's name, so that the two do not look alike. */
export const shortCommit = (commit: string): string => commit.slice(0, 10);
export const isRolling = (deployment: Deployment): boolean => deployment.rollout.status === 'running';
/** The version whose rollout has failed or was undone. It is not the deployment's own version once that is back. */
export const failedVersion = ({ rollout }: Deployment): string | null => (['failed', 'rolled_back'].includes(rollout.status) ? rollout.package : null);
/** A rollback then returns each node to what it had. */
export const isUnfinished = (deployment: Deployment): boolean => isRolling(deployment) || deployment.rollout.status === 'failed';

/** The version that the current one has replaced. Null if a rollback or a failure lies between them. */
export function replacedVersion({ package: current, previous, recent = [] }: Deployment): string | null {
  const other = recent.find((past) => past.package !== current || past.outcome !== 'done' || past.kind === 'rollback');
  return other?.package === previous && other.outcome === 'done' ? previous : null;
}

/** That of the rollout, and once it is done, that of the copies. */
export function statusOf(deployment: Deployment): string {
  if (deployment.rollout.status !== 'done') return deployment.rollout.status;
  if (deployment.rollout.on_trial) return 'on_trial';
  if (deployment.unmet?.length) return deployment.package === null ? 'pending' : 'degraded';
  if (deployment.package === null) return 'removed';
  const { n, total } = copyCount(deployment);
  return n < total || unready(deployment).length > 0 ? 'degraded' : 'done';
}

/** Whether a rollout ended before it came to this node, which keeps what it had. */
const isLeftOut = ({ rollout }: Deployment, node: DeployedNode): boolean =>
  ['failed', 'cancelled'].includes(rollout.status) && (node.step ?? 0) > rollout.step;

/** What the node is to run. During a rollout that is what it has, until its turn comes. */
export const wantedOn = (deployment: Deployment, node: DeployedNode): string | null => (isLeftOut(deployment, node) ? deployment.rollout.package : node.wanted);

/** Nodes that run another version than they should. */
export function differing(deployment: Deployment): DeployedNode[] {
  return deployment.nodes.filter((node) => node.running !== wantedOn(deployment, node));
}

/** Copies that run, but cannot serve calls. */
export const unready = ({ nodes }: Deployment): DeployedNode[] => nodes.filter((node) => node.ready === false && node.wanted && ['running', 'rolled_back'].includes(node.state));

/** How many copies run as they should, of how many. */
type Count = { n: number; total: number };

function countOn(deployment: Deployment, nodes: DeployedNode[]): Count {
  const holders = nodes.filter((node) => wantedOn(deployment, node) !== null);
  return { n: holders.filter((node) => ['running', 'rolled_back'].includes(node.state) && !node.edits && node.running === wantedOn(deployment, node)).length, total: holders.length };
}

export function copyCount(deployment: Deployment): Count {
  const { copies, nodes } = deployment;
  return typeof copies?.wanted === 'number' ? { n: copies.running, total: copies.wanted } : countOn(deployment, nodes);
}

/** Whether a rollout that has ended has left nothing to do: every copy runs its version and is ready, and no node is still to be reached. */
export function isComplete(deployment: Deployment): boolean {
  const { n, total } = copyCount(deployment);
  const isOpen = (node: DeployedNode) => node.pending || node.unresponsive;
  return n >= total && !deployment.unmet?.length && !deployment.copies?.shortfall && !deployment.rollout.on_trial && ![...unready(deployment), ...differing(deployment), ...deployment.nodes.filter(isOpen)].length;
}

export interface Step {
  number: number;
  nodes: DeployedNode[];
  running: Count;
  state: 'done' | 'degraded' | 'running' | 'waiting' | 'skipped' | 'failed' | 'rolled_back';
}

export function stepsOf(deployment: Deployment): Step[] {
  const { rollout, nodes } = deployment;
  return Array.from({ length: rollout.steps }, (_, at) => {
    const number = at + 1;
    const own = nodes.filter((node) => node.step === number);
    const running = countOn(deployment, own);
    const isBack = rollout.rolling_back || rollout.status === 'rolled_back';
    const state = number > rollout.step ? (rollout.status === 'running' && !isBack ? 'waiting' : 'skipped')
      : own.some((node) => node.state === 'failed') ? 'failed'
      : isBack ? 'rolled_back'
      : number === rollout.step && rollout.status === 'running' ? 'running'
      : running.n < running.total || unready(deployment).some((node) => node.step === number) ? 'degraded'
      : 'done';
    return { number, nodes: own, running, state };
  });
}
