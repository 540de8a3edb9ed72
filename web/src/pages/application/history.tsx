// The last deployments of a service: who has made each, when, and how it has ended.
import { GitCommitHorizontal, Undo2 } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

import { type Deployment, shortCommit, shortHash } from '../../services/deployments.ts';
import { CommandLine, quoted } from '../../parts/copy.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Empty, ProblemBox } from '../../parts/problem.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { lookOf } from '../../parts/status.tsx';
import { planRollback } from '../../services/rollback.tsx';
import { link } from '../../base/route.ts';
import { mayByRoleOrRule } from '../../access/rules.ts';
import { texts } from '../../base/texts.ts';
import { ago, dateAndTime, duration } from '../../base/units.ts';
import { Lacking } from './lacking.tsx';
import { completeSince, crashCounts, type CrashList, keptDeployments, lacksOlder, type PastDeployment, secondsOf } from './records.ts';
import { useFirstOf } from './show_more.tsx';

const t = texts({
  en: {
    title: 'Deployments', role: 'Viewing deployments requires the operator role.', byHand: 'This service was not deployed: its folder was put on its machines by hand.', older: 'This node’s release keeps no list of deployments.', details: 'Steps and nodes',
    deploy: 'Deployment', rollback: 'Rollback', canary: 'Canary', copies: 'Copies: {n}', remove: 'Removal', all: 'all', dirty: 'with uncommitted changes', took: 'took {time}', crashes: { one: '{n} crash', other: '{n} crashes' },
    running: 'in progress', done: 'done', failed: 'failed', rolled_back: 'undone', superseded: 'superseded', on_trial: 'on trial', incomplete: 'incomplete', crashesOrMore: '{n}+ crashes', back: 'Roll back to this version',
    cut: 'Older deployments were dropped, because the cluster’s table of deployments has no room for them.', kept: 'Only the last {n} deployments are kept.',
  },
  ru: {
    title: 'Развёртывания', role: 'Для развёртываний нужна роль operator.', byHand: 'Этот сервис не развёртывали: его папку положили на машины вручную.', older: 'Версия этого узла не хранит список развёртываний.', details: 'Шаги и узлы',
    deploy: 'Развёртывание', rollback: 'Возврат', canary: 'Пробная версия', copies: 'Копий: {n}', remove: 'Удаление', all: 'все', dirty: 'с незафиксированными правками', took: 'заняло {time}', crashes: { one: '{n} сбой', few: '{n} сбоя', many: '{n} сбоев', other: '{n} сбоя' },
    running: 'идёт', done: 'выполнено', failed: 'не удалось', rolled_back: 'отменено', superseded: 'заменено другим', on_trial: 'на испытании', incomplete: 'выполнено не полностью', crashesOrMore: 'сбоев: {n}+', back: 'Вернуть эту версию',
    cut: 'Более ранние развёртывания удалены: для них нет места в таблице развёртываний кластера.', kept: 'Хранятся только последние развёртывания ({n}).',
  },
});

const states = { running: 'starting', done: 'done', failed: 'failed', rolled_back: 'rolled_back', superseded: 'skipped', on_trial: 'on_trial', incomplete: 'degraded' };

function RollBackTo({ service, to, started }: { service: string; to: string; started: () => void }) {
  const [refusal, setRefusal] = useState<unknown>(null);
  const plan = () => void planRollback(service, started, { to }).then(() => setRefusal(null), setRefusal);
  return (
    <>
      <p><button type="button" class="small" onClick={plan}><Icon of={Undo2} /> {t('back')}</button></p>
      {refusal !== null && <ProblemBox error={refusal} />}
    </>
  );
}

/** `isCut`: it may have had more crashes than are listed. `isUnmet`: it is the latest, and a part of it is missing. */
function Entry({ past, crashes, isCut, isUnmet, children }: { past: PastDeployment; crashes: number; isCut: boolean; isUnmet: boolean; children: ComponentChildren }) {
  const outcome = past.on_trial ? 'on_trial' : isUnmet && past.outcome === 'done' ? 'incomplete' : past.outcome;
  const { tone, icon } = lookOf(states[outcome]);
  const took = past.finished_at ? secondsOf(past.finished_at) - secondsOf(past.at) : 0;
  return (
    <li class={tone}>
      <div class="entry">
        <b>{t(past.kind, { n: typeof past.copies === 'number' ? past.copies : t('all') })}</b>
        {past.package && <code class="chip">{shortHash(past.package)}</code>}
        <span class={`status ${tone}`}><Icon of={icon} />{t(outcome)}</span>
        {crashes > 0 && <span class="chip bad">{t(isCut ? 'crashesOrMore' : 'crashes', { n: crashes })}</span>}
        <time dateTime={past.at} title={dateAndTime(past.at)}>{ago(past.at)}</time>
      </div>
      <p>
        {past.by}
        {took >= 1 && ` · ${t('took', { time: duration(took) })}`}
        {past.commit && <> · <Icon of={GitCommitHorizontal} /> <code title={past.commit}>git {shortCommit(past.commit)}</code> {past.commit_is_dirty && t('dirty')}</>}
      </p>
      {past.error && <p class="lines" lang="en"><Sentence text={past.error} /></p>}
      {children}
    </li>
  );
}

export function History(props: { service: string; deployment: Deployment | null; error: unknown; isAllowed: boolean; isByHand: boolean; crashes: CrashList | null; started: () => void }) {
  const { service, deployment } = props;
  const all = deployment?.recent ?? [];
  const counts = crashCounts(all, props.crashes?.crashes ?? []);
  const since = props.crashes ? completeSince(props.crashes) : 0;
  // A version may have several entries. The newest has the button.
  const offersRollback = (past: PastDeployment) => mayByRoleOrRule('admin', `deploy:${service}`) && past === all.find((one) => one.can_roll_back_to && one.package === past.package);
  const [shown, more] = useFirstOf(all, 6);
  return (
    <section aria-label={t('title')}>
      <div class="row spread">
        <h2>{t('title')}</h2>
        {deployment && <a href={link(['deployments', service])}>{t('details')}</a>}
      </div>
      {!props.isAllowed && <Lacking service={service} text={t('role')} />}
      {props.error !== null && <ProblemBox error={props.error} />}
      {props.isByHand && <Empty title={t('byHand')} />}
      {deployment && !deployment.recent && <Empty title={t('older')} />}
      {shown.length > 0 && (
        <ol class="timeline">
          {shown.map((past, at) => (
            <Entry key={past.at + past.kind + past.package} past={past} crashes={counts[at]!} isCut={secondsOf(past.at) < since} isUnmet={at === 0 && Boolean(deployment?.unmet?.length)}>
              {offersRollback(past) && <RollBackTo service={service} to={past.package} started={props.started} />}
            </Entry>
          ))}
        </ol>
      )}
      {more}
      {deployment && !more && lacksOlder(deployment) && <p><small>{t(deployment.recent_is_cut ? 'cut' : 'kept', { n: keptDeployments })}</small></p>}
      {shown.length > 0 && <CommandLine command={`p2p_admin deploy ls ${quoted(service)}`} />}
    </section>
  );
}
