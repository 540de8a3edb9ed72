// A change of the number of copies. It shows the node's plan, and starts a rollout that rollout.tsx follows.
import { useState } from 'preact/hooks';

import { post, query, type Schemas } from '../../api/api.ts';
import { wordsOf } from '../../machines/globs.ts';
import { optionsOf, selectorMembers, termsOf } from '../../machines/selection.ts';
import { useAction } from '../../parts/action.ts';
import { copyCount, type Deployment } from '../../services/deployments.ts';
import { questionOf } from '../../parts/deployment_plan.tsx';
import { ask, Dialog } from '../../parts/dialog.tsx';
import { ProblemBox } from '../../parts/problem.tsx';
import { acceptMember, planWithRisks } from '../../api/risks.ts';
import { machinesText } from '../../machines/selection_text.ts';
import { texts } from '../../base/texts.ts';

const t = texts({
  en: {
    title: 'Change copies', count: 'Number of copies', all: 'One on every selected machine', among: 'The copies run on {machines}.', plan: 'Show the plan', cancel: 'Cancel', effect: 'The version stays the same, and the node chooses the machines.',
    dropped: 'The canary versions on {nodes} will be replaced.', stopped: 'The last rollout has stopped halfway. Roll it back, or deploy again, before you change the number of copies.',
    nodes: 'Nodes that may run a copy', labels: 'Their labels',
  },
  ru: {
    title: 'Изменить число копий', count: 'Число копий', all: 'По одной на каждой выбранной машине', among: 'Где работают копии: {machines}.', plan: 'Показать план', cancel: 'Отмена', effect: 'Версия останется прежней, а машины выберет узел.',
    dropped: 'Пробные версии на {nodes} будут заменены.', stopped: 'Последняя раскатка остановилась на полпути. Сначала отмените её или разверните сервис заново.',
    nodes: 'Узлы, на которых может работать копия', labels: 'Их метки',
  },
});

/** The request names a version, so `if_match` keeps it from undoing a deployment that somebody makes meanwhile. */
async function planCopies(deployment: Deployment, copies: number | 'all', select: Schemas['Selector'] | null, started: () => void): Promise<void> {
  // It would give all machines the version that has just failed on some.
  if (deployment.rollout.status === 'failed') throw new Error(t('stopped'));
  const target = `/deployments?${query({ if_match: deployment.digest ?? '' })}`;
  const body = { service: deployment.service, package: deployment.package, copies, ...(select ? { select } : { same_nodes: true }), replace: deployment.definition?.replace === true };
  const { plan, risks } = await planWithRisks((accept) => post<Deployment>(target, { ...body, ...acceptMember(accept), dry_run: true }));
  const question = questionOf(deployment, plan);
  const replaced = Object.keys(deployment.canaries).filter((node) => !plan.canaries[node]);
  if (replaced.length > 0) question.warnings.push(t('dropped', { nodes: replaced.join(', ') }));
  const selectors = [...optionsOf('node', [select?.nodes ?? []].flat()), ...optionsOf('label', [select?.labels ?? []].flat())];
  const command = select ? [`p2p_admin deploy FOLDER --name ${deployment.service} --copies ${copies}`, ...selectors].join(' ') : `p2p_admin deploy scale ${deployment.service} ${copies}`;
  const run = (_: FormData, accept: string[]) => post(target, { ...body, ...acceptMember(accept) }).then(started);
  ask({ ...question, risks, title: t('title'), effect: t('effect'), danger: plan.rollout.removes.length > 0, command, run });
}

export function CopiesDialog({ deployment, close, started }: { deployment: Deployment; close: () => void; started: () => void }) {
  const present = deployment.copies?.select ?? deployment.select;
  const [first] = useState({ count: String(Math.max(1, copyCount(deployment).total)), isOnAll: false, nodes: [present.nodes ?? []].flat().join(' '), labels: [present.labels ?? []].flat().join(' ') });
  const [form, setForm] = useState(first);
  const { count, isOnAll } = form;
  const { submit, error } = useAction();
  const propose = async () => {
    const { nodes: _, labels: __, ...others } = present;
    const isSame = form.nodes === first.nodes && form.labels === first.labels;
    await planCopies(deployment, isOnAll ? 'all' : Number(count), isSame ? null : { ...others, ...selectorMembers(wordsOf(form.nodes), termsOf(form.labels)) }, started);
    close();
  };
  const field = (name: 'nodes' | 'labels') => (
    <label class="field">{t(name)} <input autocapitalize="off" spellcheck={false} value={form[name]} onInput={(event) => setForm({ ...form, [name]: event.currentTarget.value })} /></label>
  );
  return (
    <Dialog title={t('title')} onClose={close}>
      <form onSubmit={submit(propose)}>
        <p>{t('among', { machines: machinesText(present) })}</p>
        <div class="fields">{field('nodes')}{field('labels')}</div>
        <p><label>{t('count')} <input class="short" type="number" min={1} max={1000} required disabled={isOnAll} value={count} onInput={(event) => setForm({ ...form, count: event.currentTarget.value })} /></label></p>
        <p><label><input type="checkbox" checked={isOnAll} onChange={() => setForm({ ...form, isOnAll: !isOnAll })} /> {t('all')}</label></p>
        {error !== null && <ProblemBox error={error} />}
        <div class="row">
          <button class="primary">{t('plan')}</button>
          <button type="button" onClick={close}>{t('cancel')}</button>
        </div>
      </form>
    </Dialog>
  );
}
