// The page of one service: its state, its copies, what they use, how they have crashed, its deployments and its log.
import { useState } from 'preact/hooks';

import { path, type Schemas } from '../../api/api.ts';
import { isRolling } from '../../services/deployments.ts';
import { allServices } from '../../services/failures.ts';
import { Back } from '../../parts/icon.tsx';
import { useDocument, useEvery } from '../../parts/loaded.ts';
import { Empty, ProblemBox } from '../../parts/problem.tsx';
import { Problems } from '../../parts/problem_list.tsx';
import { ServiceState } from '../../parts/service_state.tsx';
import { followProblems } from '../../problems/problems.ts';
import { link } from '../../base/route.ts';
import { mayByRoleOrRule } from '../../access/rules.ts';
import { texts } from '../../base/texts.ts';
import { Accounts } from '../service_accounts.tsx';
import { type Copies, copiesInterval, CopyTable, ServiceCharts, useGathered } from '../service_copies.tsx';
import { Endpoints } from '../service_endpoints.tsx';
import { ServiceVars } from '../service_vars.tsx';
import { Actions } from './actions.tsx';
import { Crashes } from './crashes.tsx';
import { History } from './history.tsx';
import { ServiceLog } from './log.tsx';
import { Methods } from './methods.tsx';
import { RolloutNote } from './rollout.tsx';
import { Summary } from './summary.tsx';
import { UsageCharts, useUsage } from './usage.tsx';
import './page.css';

const t = texts({ en: { absent: 'No machine has a service of this name.', all: 'All services', program: 'program' }, ru: { absent: 'Ни на одной машине нет сервиса с таким именем.', all: 'Все сервисы', program: 'программа' } });

const rolloutInterval = 1000;

/** The list is asked first, because a service that was installed by hand has no deployment. */
function useDeployment(name: string) {
  const isAllowed = mayByRoleOrRule('operator', `deploy:${name}`);
  const list = useDocument<Schemas['listDeployments']>(isAllowed ? '/deployments?brief=1' : null);
  const isDeployed = list.data?.deployments.some((one) => one.service === name);
  const { data, error, reload, refresh } = useDocument<Schemas['Deployment']>(isDeployed ? path`/deployments/${name}` : null);
  useEvery(data && isRolling(data) ? rolloutInterval : copiesInterval / 2, isDeployed ? refresh : list.refresh);
  return { data, error: list.error ?? error, reload, isAllowed, isByHand: isDeployed === false };
}

export function ServicePage({ name }: { name: string }) {
  const deployment = useDeployment(name);
  const progress = [deployment.data?.at, deployment.data?.rollout.status, deployment.data?.rollout.step].join();
  const copies = useGathered<Copies>(path`/cluster/services/${name}`, progress);
  const readsLog = mayByRoleOrRule('operator', `own:${name}`);
  const hasProcess = name !== 'system';
  const crashes = useGathered<Schemas['ServiceCrashes']>(readsLog && hasProcess ? path`/services/${name}/crashes` : null, progress);
  const usage = useUsage(hasProcess ? name : null);
  const [outcome, setOutcome] = useState('');
  const changed = (sentence: string) => {
    setOutcome(sentence);
    deployment.reload();
    copies.reload();
    followProblems();
  };
  const listed = allServices.value?.find((one) => one.name === name);
  const isAbsent = copies.data?.total === 0 && copies.data.copies.length === 0 && !deployment.data?.package && copies.data.nodes.every((node) => node.outcome === 'ok');
  const present = isAbsent ? null : copies.data;
  const facts = isAbsent ? undefined : (copies.data ?? listed);
  const isProgram = (copies.data?.kind ?? listed?.kind) === 'program';
  const nodes = copies.data?.copies.map((copy) => copy.node_id) ?? [];
  // The table of copies has named these already.
  const silent = new Set(copies.data?.nodes.filter((node) => node.outcome !== 'ok').map((node) => node.node_id));
  return (
    <>
      <Back href={link(['services'])}>{t('all')}</Back>
      <div class="application-head">
        <h1>{name} {facts && <ServiceState of={facts} />} {isProgram && <small>{t('program')}</small>}</h1>
        <div class="attention"><Problems of={{ service: name }} shown={copies.data ? 'rollback' : ''} /></div>
        {present && <Actions service={present} hasPage={Boolean(listed?.ui)} deployment={deployment.data} isByHand={deployment.isByHand} done={changed} />}
      </div>
      {outcome && <p class="note" role="status">{outcome}</p>}
      {deployment.data && <RolloutNote deployment={deployment.data} />}
      {copies.error !== null && <ProblemBox error={copies.error} />}
      {isAbsent && <Empty title={t('absent')} />}
      {present && hasProcess && <Summary service={present} deployment={deployment.data} usage={usage.data} crashes={crashes.data} />}
      {present && <CopyTable service={present} />}
      {hasProcess && !isAbsent && <UsageCharts usage={usage} deployment={deployment.data} crashes={crashes.data} silent={silent} />}
      {hasProcess && (
        <div class="application-records">
          <Crashes service={name} nodes={nodes} silent={silent} crashes={crashes} isAllowed={readsLog} />
          <History service={name} deployment={deployment.data} error={deployment.error} isAllowed={deployment.isAllowed} isByHand={deployment.isByHand && nodes.length > 0} crashes={crashes.data} started={() => changed('')} />
        </div>
      )}
      {facts && !isProgram && <>{copies.data && <ServiceCharts service={copies.data} />}<Methods service={name} /></>}
      <ServiceLog service={name} nodes={nodes} silent={silent} isAllowed={readsLog} />
      {copies.data && isProgram && <Endpoints service={copies.data} />}
      {mayByRoleOrRule('admin', `own:${name}`) && <ServiceVars service={name} />}
      {copies.data && <Accounts service={copies.data} />}
    </>
  );
}
