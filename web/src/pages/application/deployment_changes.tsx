// A rollback, and a change of the number of copies. Each shows the node's plan, and starts a rollout that rollout.tsx follows.
import { useState } from 'preact/hooks';

import { ApiError, get, path, post, query } from '../../api.ts';
import { copyCount, type Deployment, isUnfinished, shortHash } from '../../deployments.ts';
import { ask, Dialog } from '../../parts/dialog.tsx';
import { ProblemBox } from '../../parts/problem.tsx';
import { repairTitle } from '../../repairs.tsx';
import { machinesText } from '../../selection_text.ts';
import { texts } from '../../texts.ts';

const t = texts({
  en: {
    back: 'The service will return to its previous deployment.', stop: 'The rollout will stop, and its nodes will return to their previous state.', canaries: 'The canary copies will return to the deployed version.',
    title: 'Change copies', count: 'Number of copies', all: 'One on every selected machine', among: 'The copies run on {machines}.', plan: 'Show the plan', cancel: 'Cancel', effect: 'The version stays the same, and the node chooses the machines.',
    version: 'Version', copies: 'Copies', onEach: 'one per machine', starts: 'Starts on', stops: 'Stops on', batches: 'Batches', to: 'becomes', off: 'Not reachable now', dropped: 'The canary versions on {nodes} will be replaced.',
    outdated: 'The deployment has changed since this plan was made', again: 'Nothing was rolled back. Close this dialog, and ask for a new plan.',
  },
  ru: {
    back: 'Сервис вернётся к предыдущему развёртыванию.', stop: 'Раскатка остановится, и её узлы вернутся к тому, что у них было.', canaries: 'Пробные копии вернутся к основной версии.',
    title: 'Изменить число копий', count: 'Число копий', all: 'По одной на каждой выбранной машине', among: 'Где работают копии: {machines}.', plan: 'Показать план', cancel: 'Отмена', effect: 'Версия останется прежней, а машины выберет узел.',
    version: 'Версия', copies: 'Копии', onEach: 'по одной на машину', starts: 'Запустится на', stops: 'Остановится на', batches: 'Шагов', to: 'станет', off: 'Сейчас недоступны', dropped: 'Пробные версии на {nodes} будут заменены.',
    outdated: 'Развёртывание изменилось после составления плана', again: 'Ничего не возвращено. Закройте это окно и запросите план заново.',
  },
});

const wantedCopies = ({ copies }: Deployment): string => (typeof copies?.wanted === 'number' ? String(copies.wanted) : t('onEach'));
const lastStep = ({ rollout }: Deployment): number => (rollout.rolling_back ? rollout.step : rollout.steps);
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

const questionOf = (now: Deployment, plan: Deployment) => ({
  lead: <Plan now={now} plan={plan} />,
  warnings: [...(plan.warnings ?? []), ...(plan.copies?.shortfall ? [plan.copies.shortfall] : [])],
  nodes: [...new Set([...plannedNodes(plan).map((node) => node.node_id), ...plan.rollout.removes])],
});

export async function planRollback(deployment: Deployment, started: () => void): Promise<void> {
  const target = path`/deployments/${deployment.service}/rollback`;
  const plan = await post<Deployment>(target, { dry_run: true });
  const effect = plan.rollout.rolling_back || isUnfinished(deployment) ? 'stop' : Object.keys(deployment.canaries).length > 0 ? 'canaries' : 'back';
  // A rollback undoes whatever is the last deployment, and somebody may make another while the plan is shown.
  const run = async () => {
    const now = await get<Deployment>(path`/deployments/${deployment.service}`);
    if (now.at !== deployment.at || now.digest !== deployment.digest || isUnfinished(now) !== isUnfinished(deployment) || now.rollout.package !== deployment.rollout.package)
      throw new ApiError({ title: t('outdated'), status: 409, detail: t('again') });
    await post(target);
    started();
  };
  ask({ ...questionOf(deployment, plan), title: repairTitle('rollback'), effect: t(effect), command: `p2p_admin deploy rollback ${deployment.service}`, run });
}

/** The request names a version, so `if_match` keeps it from undoing a deployment that somebody makes meanwhile. */
async function planCopies(deployment: Deployment, copies: number | 'all', started: () => void): Promise<void> {
  const target = `/deployments?${query({ if_match: deployment.digest ?? '' })}`;
  const body = { service: deployment.service, package: deployment.package, copies, same_nodes: true };
  const plan = await post<Deployment>(target, { ...body, dry_run: true });
  const question = questionOf(deployment, plan);
  const replaced = Object.keys(deployment.canaries).filter((node) => !plan.canaries[node]);
  if (replaced.length > 0) question.warnings.push(t('dropped', { nodes: replaced.join(', ') }));
  const command = `p2p_admin deploy FOLDER --name ${deployment.service} --same-nodes --copies ${copies}`;
  ask({ ...question, title: t('title'), effect: t('effect'), danger: plan.rollout.removes.length > 0, command, run: () => post(target, body).then(started) });
}

export function CopiesDialog({ deployment, close, started }: { deployment: Deployment; close: () => void; started: () => void }) {
  const [count, setCount] = useState(String(Math.max(1, copyCount(deployment).total)));
  const [isOnAll, setOnAll] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const submit = (event: Event) => {
    event.preventDefault();
    planCopies(deployment, isOnAll ? 'all' : Number(count), started).then(close, setError);
  };
  return (
    <Dialog title={t('title')} onClose={close}>
      <form onSubmit={submit}>
        <p>{t('among', { machines: machinesText(deployment.copies?.select ?? deployment.select) })}</p>
        <p><label>{t('count')} <input class="short" type="number" min={1} max={1000} required disabled={isOnAll} value={count} onInput={(event) => setCount(event.currentTarget.value)} /></label></p>
        <p><label><input type="checkbox" checked={isOnAll} onChange={() => setOnAll(!isOnAll)} /> {t('all')}</label></p>
        {error !== null && <ProblemBox error={error} />}
        <div class="row">
          <button class="primary">{t('plan')}</button>
          <button type="button" onClick={close}>{t('cancel')}</button>
        </div>
      </form>
    </Dialog>
  );
}
