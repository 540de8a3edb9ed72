// The rollout that is running, is on trial, has failed, or has ended while the page was open, whoever has started it.
import { useRef } from 'preact/hooks';

import { copyCount, type Deployment, isComplete, isRolling, shortHash } from '../../services/deployments.ts';
import { Icon } from '../../parts/icon.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { lookOf } from '../../parts/status.tsx';
import { link } from '../../base/route.ts';
import { texts } from '../../base/texts.ts';
import { Differences } from '../deployments.tsx';

const t = texts({
  en: {
    label: 'Rollout', deploy: 'Rolling out {version}', rollback: 'Rolling back to {version}', undoing: 'Undoing the rollout of {version}', copies: 'Changing the number of copies', remove: 'Removing the service', step: 'batch {n} of {total}',
    done: { one: 'Version {version} runs in {n} copy.', other: 'Version {version} runs in all {n} copies.' }, canary: 'The canary {version} is running.', back: 'The rollback is complete.', removed: 'The service was removed.',
    trial: 'Version {version} is on trial.', incomplete: 'The rollout has ended, but not every node is as it should be.', failed: 'The rollout of {version} has failed.', undone: 'The rollout of {version} was undone.', pending: 'Not reachable: {nodes}. A machine catches up when it returns.', stopping: 'Stopping the copies that are no longer needed', more: 'Steps and nodes',
  },
  ru: {
    label: 'Раскатка', deploy: 'Раскатка версии {version}', rollback: 'Возврат к версии {version}', undoing: 'Отмена раскатки {version}', copies: 'Изменение числа копий', remove: 'Удаление сервиса', step: 'шаг {n} из {total}',
    done: { one: 'Версия {version} работает в {n} копии.', other: 'Версия {version} работает во всех {n} копиях.' }, canary: 'Пробная версия {version} работает.', back: 'Возврат завершён.', removed: 'Сервис удалён.',
    trial: 'Версия {version} на испытании.', incomplete: 'Раскатка закончилась, но не все узлы в нужном состоянии.', failed: 'Раскатка версии {version} не удалась.', undone: 'Раскатка версии {version} отменена.', pending: 'Недоступны: {nodes}. Машина получит изменения, когда вернётся.', stopping: 'Остановка копий, которые больше не нужны', more: 'Шаги и узлы',
  },
});

/** A copy that the rollout has removed takes some seconds to stop, which is no fault. */
function withoutStopping(deployment: Deployment): Deployment {
  const isStopping = (node: Deployment['nodes'][number]) => deployment.rollout.removes.includes(node.node_id) && !node.pending && !node.error;
  return { ...deployment, nodes: deployment.nodes.filter((node) => !isStopping(node)) };
}

function verdictOf(deployment: Deployment): [state: string, text: string] {
  const { rollout } = deployment;
  const version = shortHash(rollout.package);
  if (isRolling(deployment)) {
    const kind = deployment.recent?.[0]?.kind;
    const what = rollout.rolling_back ? 'undoing' : rollout.is_rollback ? 'rollback' : kind === 'copies' || kind === 'remove' ? kind : 'deploy';
    const step = rollout.steps > 1 && !rollout.rolling_back ? `: ${t('step', { n: rollout.step, total: rollout.steps })}` : '';
    return ['starting', t(what, { version }) + step];
  }
  if (rollout.status === 'failed') return ['failed', t('failed', { version })];
  if (rollout.status === 'rolled_back') return ['rolled_back', t('undone', { version })];
  if (rollout.on_trial) return ['on_trial', t('trial', { version })];
  if (!isComplete(withoutStopping(deployment))) return ['degraded', t('incomplete')];
  if (!isComplete(deployment)) return ['starting', t('stopping')];
  if (rollout.canary) return ['done', t('canary', { version })];
  if (!deployment.package) return ['done', t('removed')];
  const runs = t('done', { version, n: copyCount(deployment).n });
  return ['done', rollout.is_rollback ? `${t('back')} ${runs}` : runs];
}

export function RolloutNote({ deployment }: { deployment: Deployment }) {
  const { rollout, release } = deployment;
  const now = [deployment.at, deployment.digest, rollout.package, rollout.status].join();
  const atFirst = useRef(now).current;
  if (now === atFirst && !rollout.on_trial && !['running', 'failed'].includes(rollout.status)) return null;
  const [state, text] = verdictOf(deployment);
  const { tone, icon } = lookOf(state);
  const pending = deployment.nodes.filter((node) => node.pending).map((node) => node.node_id);
  return (
    <div class={`note rollout ${tone}`} role="status" aria-label={t('label')}>
      <div class="row"><b><Icon of={icon} /> {text}</b> <a href={link(['deployments', deployment.service])}>{t('more')}</a></div>
      {isRolling(deployment) && <progress class="wide" aria-label={text} {...(rollout.steps > 1 && !rollout.rolling_back ? { value: rollout.step - 0.5, max: rollout.steps } : {})} />}
      {[rollout.stalled, rollout.error].map((why) => why && <p key={why} class="lines"><Sentence text={why} /></p>)}
      {release?.output && release.status !== 'done' && <pre>{release.output}</pre>}
      {pending.length > 0 && <p>{t('pending', { nodes: pending.join(', ') })}</p>}
      {!isRolling(deployment) && <Differences deployment={withoutStopping(deployment)} />}
    </div>
  );
}
