// The node's plan for a change of a deployment, as a part of the question before it.
import { type Deployment, shortHash } from '../services/deployments.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: { version: 'Version', copies: 'Copies', onEach: 'one per machine', starts: 'Starts on', stops: 'Stops on', batches: 'Batches', to: 'becomes', off: 'Not reachable now' },
  ru: { version: 'Версия', copies: 'Копии', onEach: 'по одной на машину', starts: 'Запустится на', stops: 'Остановится на', batches: 'Шагов', to: 'станет', off: 'Сейчас недоступны' },
});

const wantedCopies = ({ copies }: Deployment): string => (typeof copies?.wanted === 'number' ? String(copies.wanted) : t('onEach'));
export const lastStep = ({ rollout }: Deployment): number => (rollout.rolling_back ? rollout.step : rollout.steps);
const plannedNodes = (plan: Deployment) => plan.nodes.filter((node) => node.step !== undefined && node.step <= lastStep(plan));

function Change({ from, to }: { from: string; to: string }) {
  return from === to ? <b>{to}</b> : <>{from} <span aria-hidden="true">→</span><span class="unseen">{t('to')}</span> <b>{to}</b></>;
}

function Plan({ now, plan }: { now: Deployment; plan: Deployment }) {
  const planned = plannedNodes(plan);
  // Where a rollout is undone, each node returns to what it had.
  const from = plan.rollout.rolling_back ? [now.rollout.package] : planned.flatMap((node) => node.running ?? []);
  const to = plan.rollout.rolling_back ? planned.flatMap((node) => node.before ?? []) : [plan.package];
  const versions = (hashes: (string | null)[]) => [...new Set(hashes.map(shortHash))].join(', ');
  const lists = [
    ['starts', plan.rollout.rolling_back ? [] : planned.filter((node) => !node.running).map((node) => node.node_id)],
    ['stops', plan.rollout.removes],
    ['off', plan.nodes.filter((node) => node.pending).map((node) => node.node_id)],
  ] as const;
  return (
    <dl class="facts plan">
      <div><dt>{t('version')}</dt><dd><code><Change from={versions(from) || shortHash(now.package)} to={versions(to) || '–'} /></code></dd></div>
      <div><dt>{t('copies')}</dt><dd><Change from={wantedCopies(now)} to={wantedCopies(plan)} /></dd></div>
      {lastStep(plan) > 0 && <div><dt>{t('batches')}</dt><dd>{lastStep(plan)}</dd></div>}
      {lists.map(([what, nodes]) => nodes.length > 0 && <div key={what}><dt>{t(what)}</dt><dd>{nodes.join(', ')}</dd></div>)}
    </dl>
  );
}

export const questionOf = (now: Deployment, plan: Deployment) => ({
  lead: <Plan now={now} plan={plan} />,
  warnings: [...(plan.warnings ?? []), ...(plan.copies?.shortfall ? [plan.copies.shortfall] : [])],
  notes: plan.notes ?? [],
  nodes: [...new Set([...plannedNodes(plan).map((node) => node.node_id), ...plan.rollout.removes])],
});
