// The buttons that change a service.
import { Layers, RotateCw, Undo2 } from 'lucide';
import { useState } from 'preact/hooks';

import { type Deployment, isUnfinished } from '../../services/deployments.ts';
import { Icon } from '../../parts/icon.tsx';
import { ProblemBox } from '../../parts/problem.tsx';
import { commandService, type Done, repairTitle } from '../../problems/repairs.tsx';
import { planRollback, whyNoRollback } from '../../services/rollback.tsx';
import { link } from '../../base/route.ts';
import { mayByRoleOrRule, mayOn } from '../../access/rules.ts';
import { texts } from '../../base/texts.ts';
import type { Copies } from '../service_copies.tsx';
import { CopiesDialog } from './change_copies.tsx';
import { Lacking } from './lacking.tsx';
import { planRestart } from './restart.tsx';

const t = texts({
  en: {
    actions: 'Actions', copies: 'Change copies', restart: 'Restart', page: 'Service page',
    both: 'Rolling back and changing the number of copies require the admin role, and the other actions require the operator role.',
    deploy: 'Rolling back and changing the number of copies require the admin role.', control: 'Restarting, reloading and disabling require the operator role.',
    unfinished: 'The number of copies can be changed once the rollout has finished or was rolled back.',
  },
  ru: {
    actions: 'Действия', copies: 'Число копий', restart: 'Перезапустить', page: 'Страница сервиса',
    both: 'Для возврата версии и изменения числа копий нужна роль admin, для остальных действий — роль operator.',
    deploy: 'Для возврата версии и изменения числа копий нужна роль admin.', control: 'Для перезапуска, перезагрузки и отключения нужна роль operator.',
    unfinished: 'Число копий можно изменить, когда раскатка завершится или будет отменена.',
  },
});

export function Actions({ service, hasPage, deployment, isByHand, done }: { service: Copies; hasPage: boolean; deployment: Deployment | null; isByHand: boolean; done: Done }) {
  const { name, copies, status } = service;
  const [refusal, setRefusal] = useState<unknown>(null);
  const [choosesCopies, setChoosesCopies] = useState(false);
  const plan = (planning: Promise<void>) => void planning.then(() => setRefusal(null), setRefusal);
  const mayDeploy = mayByRoleOrRule('admin', `deploy:${name}`);
  const mayControl = mayByRoleOrRule('operator', `own:${name}`);
  const nodes = copies.filter((copy) => copy.status !== 'unknown' && mayOn(copy.node_id, 'operator', `own:${name}`)).map((copy) => copy.node_id);
  const others = copies.map((copy) => copy.node_id).filter((node) => !nodes.includes(node));
  const mayBeDeployed = name !== 'system' && !isByHand;
  const lacksDeploy = mayBeDeployed && !mayDeploy;
  const lacking = lacksDeploy ? (mayControl ? 'deploy' : 'both') : !mayControl && 'control';
  const toggle = status === 'stopped' ? 'enable' : 'disable';
  const started = () => done(''); // the note about the rollout says the rest
  return (
    <>
      <div class="row actions" role="group" aria-label={t('actions')}>
        {mayBeDeployed && (
          <>
            <button type="button" disabled={!mayDeploy || !deployment?.can_roll_back} title={(deployment && whyNoRollback(deployment)) || undefined} onClick={() => plan(planRollback(name, started))}>
              <Icon of={Undo2} /> {repairTitle('rollback')}
            </button>
            <button type="button" disabled={!mayDeploy || !deployment?.package || isUnfinished(deployment)} title={deployment && isUnfinished(deployment) ? t('unfinished') : undefined} onClick={() => setChoosesCopies(true)}>
              <Icon of={Layers} /> {t('copies')}
            </button>
          </>
        )}
        <button type="button" disabled={nodes.length === 0} onClick={() => plan(planRestart(name, nodes, others, done))}><Icon of={RotateCw} /> {t('restart')}</button>
        <button type="button" disabled={nodes.length === 0} onClick={() => commandService('reload', name, nodes, done)}>{repairTitle('reload')}</button>
        <button type="button" class={toggle === 'disable' ? 'danger' : ''} disabled={nodes.length === 0} onClick={() => commandService(toggle, name, nodes, done)}>{repairTitle(toggle)}</button>
        {hasPage && <a class="button" href={link(['pages', name])}>{t('page')}</a>}
      </div>
      <div class="refusals">
        {lacking && <Lacking service={name} text={t(lacking)} />}
        {refusal !== null && <ProblemBox error={refusal} />}
      </div>
      {choosesCopies && deployment && <CopiesDialog deployment={deployment} close={() => setChoosesCopies(false)} started={started} />}
    </>
  );
}
