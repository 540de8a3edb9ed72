// Which version of a service is to run where, and how far a rollout is.
import type { Schemas } from './api.ts';

export type DeployedNode = Deployment['nodes'][number];
export type Deployment = Schemas['Deployment'];

export const shortHash = (hash: string | null | undefined): string => hash?.slice(0, 7) ?? '–';
export const isRolling = (deployment: Deployment): boolean => deployment.rollout.status === 'running';
/** Of the rollout, unless the service is to run nowhere. */
export const statusOf = ({ package: wanted, rollout }: Deployment): string => (wanted === null && rollout.status === 'done' ? 'removed' : rollout.status);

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

export function runningAsWanted(deployment: Deployment, nodes = deployment.nodes): number {
  return nodes.filter((node) => node.state === 'running' && !node.edits && node.running === wantedOn(deployment, node)).length;
}

export interface Step {
  number: number;
  nodes: DeployedNode[];
  running: number;
  state: 'done' | 'running' | 'waiting' | 'skipped' | 'failed' | 'rolled_back';
}

export function stepsOf(deployment: Deployment): Step[] {
  const { rollout, nodes } = deployment;
  return Array.from({ length: rollout.steps }, (_, at) => {
    const number = at + 1;
    const own = nodes.filter((node) => node.step === number);
    const isBack = rollout.rolling_back || rollout.status === 'rolled_back';
    const state = number > rollout.step ? (rollout.status === 'running' && !isBack ? 'waiting' : 'skipped')
      : own.some((node) => node.state === 'failed') ? 'failed'
      : isBack ? 'rolled_back'
      : number === rollout.step && rollout.status === 'running' ? 'running'
      : 'done';
    return { number, nodes: own, running: runningAsWanted(deployment, own), state };
  });
}
