// The rollback of a service, for every page that offers one. It shows the node's plan first.
import { ApiError, get, path, post } from '../api/api.ts';
import { format } from '../parts/formats.ts';
import { type Deployment, isUnfinished, replacedVersion, shortHash } from './deployments.ts';
import { lastStep, questionOf } from '../parts/deployment_plan.tsx';
import { ask } from '../parts/dialog.tsx';
import { type Done, repairTitle } from '../problems/repairs.tsx';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    version: 'These nodes will return from version {version} to version {before}.', settings: 'Version {version} stays. Its previous settings will be restored.',
    stop: 'The rollout will stop, and these nodes will return to their previous state.', canaries: 'The canary copies will return to version {before}.', started: 'The rollback of {service} has started.',
    batch: 'Nodes per batch, such as 1 or 25%', steps: { one: 'now {n} batch', other: 'now {n} batches' },
    first: 'There is no previous version.', undone: 'The last deployment is already rolled back. To go further back, choose a version on the service’s page.',
    outdated: 'The deployment has changed since this plan was made', again: 'Nothing was rolled back. Close this dialog, and ask for a new plan.',
  },
  ru: {
    version: 'На этих узлах снова заработает {before} вместо {version}.', settings: 'Версия {version} останется. Вернутся её прежние настройки.',
    stop: 'Раскатка остановится, и эти узлы вернутся к тому, что у них было.', canaries: 'Пробные копии вернутся к версии {before}.', started: 'Возврат {service} к прежней версии начался.',
    batch: 'Узлов за шаг, например 1 или 25%', steps: { one: 'сейчас {n} шаг', few: 'сейчас {n} шага', many: 'сейчас {n} шагов', other: 'сейчас {n} шага' },
    first: 'Прежней версии нет.', undone: 'Последнее развёртывание уже отменено. Чтобы вернуться дальше, выберите версию на странице сервиса.',
    outdated: 'Развёртывание изменилось после составления плана', again: 'Ничего не возвращено. Закройте это окно и запросите план заново.',
  },
});

interface Choices {
  /** A kept version. Without it, the service returns to its previous version. */
  to?: string;
  batch?: string;
}

function effectOf(now: Deployment, plan: Deployment) {
  if (plan.rollout.rolling_back || isUnfinished(now)) return 'stop';
  if (plan.package !== now.package) return 'version';
  return Object.keys(now.canaries).length > 0 ? 'canaries' : 'settings';
}

/** Why the button is disabled; empty if it is not, or while a rollout is unfinished. */
export function whyNoRollback(deployment: Deployment): string {
  if (deployment.can_roll_back || isUnfinished(deployment)) return '';
  return t(deployment.previous ? 'undone' : 'first');
}

const stateOf = (deployment: Deployment) => [deployment.at, deployment.digest, isUnfinished(deployment), deployment.rollout.package].join();

export async function planRollback(service: string, done: Done, { to = '', batch = '' }: Choices = {}): Promise<void> {
  const target = path`/deployments/${service}`;
  const body = { ...(to ? { to } : {}), ...(batch ? { batch } : {}) };
  const now = await get<Deployment>(target);
  const plan = await post<Deployment>(`${target}/rollback`, { ...body, dry_run: true });
  const effect = effectOf(now, plan);
  // The last deployment has kept the version, for example to change the number of copies.
  const earlier = effect === 'settings' && !to ? replacedVersion(now) : null;
  if (earlier) return planRollback(service, done, { to: earlier, batch });
  const question = questionOf(now, plan);
  const run = async (form: FormData) => {
    const chosen = String(form.get('batch') ?? batch).trim();
    // Another batch size may leave a gap, so its plan is shown first.
    if (chosen !== batch) return planRollback(service, done, { to, batch: chosen });
    // Somebody may have made another deployment while the plan was shown.
    if (stateOf(await get<Deployment>(target)) !== stateOf(now)) throw new ApiError({ title: t('outdated'), status: 409, detail: t('again') });
    await post(`${target}/rollback`, body);
    done(t('started', { service }));
  };
  ask({
    ...question,
    title: repairTitle('rollback'),
    effect: t(effect, { version: shortHash(now.package), before: shortHash(plan.package) }),
    details: question.nodes.length > 1 && <label>{t('batch')} <input name="batch" defaultValue={batch} {...format('count')} placeholder={t('steps', { n: lastStep(plan) })} /></label>,
    command: ['p2p_admin deploy rollback', service, to && `--to ${shortHash(to)}`, batch && `--batch ${batch}`].filter(Boolean).join(' '),
    run,
  });
}
