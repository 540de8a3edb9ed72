// What should run where, what does, and who said so; of one service also its rollout, step by step.
import { useState } from 'preact/hooks';
import { path, type Schemas } from '../api/api.ts';
import { copyCount, type DeployedNode, type Deployment, differing, failedVersion, isRolling, shortHash, statusOf, type Step, stepsOf, unready, wantedOn } from '../services/deployments.ts';
import { ActButton } from '../parts/allowed.tsx';
import { CommandLine } from '../parts/copy.tsx';
import { Back, WarningIcon } from '../parts/icon.tsx';
import { askWithImpact } from '../parts/impact.ts';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Problems } from '../parts/problem_list.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { ofWork, Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { repairTitle } from '../problems/repairs.tsx';
import { planRollback, whyNoRollback } from '../services/rollback.tsx';
import { link } from '../base/route.ts';
import { mayByRoleOrRule } from '../access/rules.ts';
import { machinesText } from '../machines/selection_text.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime, duration } from '../base/units.ts';

const t = texts({
  en: {
    title: 'Deployments', role: 'Viewing deployments requires the operator role.', none: 'No services have been deployed yet. To deploy a service folder to all nodes, run:', service: 'Service', version: 'Version', runs: 'Running on', of: '{n} of {total}',
    by: 'User', at: 'Time', all: 'All deployments', about: 'Version {version}, deployed by {by} on {at}', removed: 'Removed by {by} on {at}', where: 'Target nodes', page: 'Crashes, log and charts', before: 'Previous version', remove: 'Remove',
    removeEffect: 'The service {service} will be stopped and its folder removed from these nodes. Calls to it will fail.',
    steps: 'Steps', step: 'Step {n}', running: '{n} of {total} running', healthy: ', healthy for {time}', node: 'Node', wanted: 'Desired version', has: 'Running version', state: 'State', why: 'Reason', nodes: 'Nodes',
    other: '{node} runs {has} instead of {wanted}', nothing: 'no version', going: 'Rolling back', copies: 'Copies', onEach: 'one on every matching node',
    unready: 'The copy on {node} is not ready: {why}', replace: 'Unhealthy copies are replaced after', failover: 'Failover time', data: 'Machines with data',
    edited: 'Files were edited on {node}: {files}', canary: '{node} runs the canary version {version}', trial: 'This version is on trial until one copy has passed.',
    failed: 'The rollout of {version} has failed.', undone: 'The rollout of {version} was undone.', tried: 'Started by {by} on {at}.', current: 'Version {version}',
    never: 'No version is deployed.',
  },
  ru: {
    title: 'Развёртывания', role: 'Для развёртываний нужна роль operator.', none: 'Пока ничего не развёрнуто. Так папка сервиса попадёт на все узлы:', service: 'Сервис', version: 'Версия', runs: 'Работает', of: '{n} из {total}',
    by: 'Кто', at: 'Когда', all: 'Все развёртывания', about: '{version}, развёрнуто пользователем {by}, {at}', removed: 'Удалено пользователем {by}, {at}', where: 'На узлах', page: 'Сбои, лог и графики', before: 'Прежняя версия', remove: 'Удалить',
    removeEffect: 'Сервис {service} остановится, его папка будет удалена с этих узлов. Его вызовы перестанут работать.',
    steps: 'Шаги', step: 'Шаг {n}', running: 'работает {n} из {total}', healthy: ', исправен {time}', node: 'Узел', wanted: 'Должна быть', has: 'Работает', state: 'Состояние', why: 'Причина', nodes: 'Узлы',
    other: '{node}: {has} вместо {wanted}', nothing: 'нет версии', going: 'Возврат к прежней', copies: 'Копии', onEach: 'по одной на каждом подходящем узле',
    unready: 'Копия на {node} не готова: {why}', replace: 'Неисправные копии заменяются через', failover: 'Время переключения', data: 'Машины с данными',
    edited: '{node}: изменены файлы {files}', canary: '{node}: пробная версия {version}', trial: 'Версия на испытании, пока одна копия не пройдёт проверку.',
    failed: 'Развёртывание версии {version} не удалось.', undone: 'Развёртывание версии {version} отменено.', tried: 'Запустил {by}, {at}.', current: 'Версия {version}',
    never: 'Ни одна версия не развёрнута.',
  },
});

const interval = 5000;
const intervalOfRollout = 1000;

export function Deployments() {
  return (
    <>
      <h1>{t('title')}</h1>
      {mayByRoleOrRule('operator', 'deploy') ? <List /> : <p class="note warn">{t('role')}</p>}
    </>
  );
}

const Gap = ({ text }: { text: string }) => <div class="warn"><span class="wrap"><WarningIcon /> <Sentence text={text} /></span></div>;

/** After a rollout, the node says what is missing. Otherwise, the page compares the nodes itself. */
function gapsOf(deployment: Deployment): string[] {
  if (deployment.rollout.status === 'done' && deployment.unmet?.length) return deployment.unmet;
  const version = (hash: string | null) => (hash ? shortHash(hash) : t('nothing'));
  return [
    ...(deployment.copies?.shortfall ? [deployment.copies.shortfall] : []),
    ...(deployment.proxy_problems ?? []),
    ...unready(deployment).map((node) => t('unready', { node: node.node_id, why: node.unready_reason ?? '' })),
    ...differing(deployment).map((node) => t('other', { node: node.node_id, has: version(node.running), wanted: version(wantedOn(deployment, node)) })),
  ];
}

export function Differences({ deployment }: { deployment: Deployment }) {
  return (
    <>
      {deployment.rollout.on_trial && <div>{t('trial')}</div>}
      {gapsOf(deployment).map((text) => <Gap key={text} text={text} />)}
      {deployment.nodes.filter((node) => node.edits).map((node) => (
        <div key={node.node_id} class="warn"><WarningIcon /> {t('edited', { node: node.node_id, files: node.edits ?? '' })}</div>
      ))}
      {Object.entries(deployment.canaries ?? {}).map(([node, hash]) => (
        <div key={node}>{t('canary', { node, version: shortHash(hash) })}</div>
      ))}
    </>
  );
}

function failureOf(deployment: Deployment): string {
  const version = failedVersion(deployment);
  return version ? t(deployment.rollout.status === 'failed' ? 'failed' : 'undone', { version: shortHash(version) }) : '';
}

/** After a failure, the deployment's user and time are those of the failed rollout. */
function headlineOf(deployment: Deployment): string {
  const values = { version: shortHash(deployment.package), by: deployment.by, at: dateAndTime(deployment.at) };
  if (failedVersion(deployment)) return t(deployment.package ? 'current' : 'never', values);
  return t(deployment.package ? 'about' : 'removed', values);
}

function List() {
  const list = useDocument<Schemas['listDeployments']>('/deployments');
  useEvery(list.data?.deployments.some(isRolling) ? intervalOfRollout : interval, list.reload);
  const columns: Column<Deployment>[] = [
    { id: 'service', title: t('service'), value: (one) => one.service, cell: (one) => <a href={link(['deployments', one.service])}>{one.service}</a> },
    { id: 'version', title: t('version'), value: (one) => shortHash(one.package), cell: (one) => <code>{shortHash(one.package)}</code> },
    { id: 'runs', title: t('runs'), value: (one) => copyCount(one).n, cell: (one) => <>{t('of', copyCount(one))} <Differences deployment={one} /></> },
    { id: 'rollout', title: t('state'), value: statusOf, cell: (one) => <><Status of={ofWork(statusOf(one))} /><div class="cell-text"><small>{failureOf(one)}</small></div></> },
    { id: 'by', title: t('by'), value: (one) => one.by },
    { id: 'at', title: t('at'), value: (one) => one.at, cell: (one) => dateAndTime(one.at) },
  ];
  return (
    <>
      {list.error !== null && <ProblemBox error={list.error} />}
      {list.data && <Table label={t('title')} rows={list.data.deployments} columns={columns} id={(one) => one.service} empty={<Empty title={t('none')} />} />}
      <CommandLine command="p2p_admin deploy services/hello --batch 25%" />
    </>
  );
}

export function DeploymentPage({ service }: { service: string }) {
  const isAllowed = mayByRoleOrRule('operator', `deploy:${service}`);
  const known = useDocument<Deployment>(isAllowed ? path`/deployments/${service}` : null);
  const deployment = known.data;
  useEvery(deployment && isRolling(deployment) ? intervalOfRollout : interval, known.reload);
  return (
    <>
      <Back href={link(['deployments'])}>{t('all')}</Back>
      <h1>{service} {deployment && <Status of={ofWork(statusOf(deployment))} />}</h1>
      <Problems of={{ service }} shown="rollback" />
      {!isAllowed && <p class="note warn">{t('role')}</p>}
      {known.error !== null && <ProblemBox error={known.error} />}
      {deployment && <Shown deployment={deployment} reload={known.reload} />}
    </>
  );
}

function Shown({ deployment, reload }: { deployment: Deployment; reload: () => void }) {
  const { service, rollout, release, by, copies } = deployment;
  const at = dateAndTime(deployment.at);
  const select = machinesText(copies?.select ?? deployment.select);
  const mayChange = mayByRoleOrRule('admin', `deploy:${service}`);
  const [refusal, setRefusal] = useState<unknown>(null);
  const goBack = () => void planRollback(service, reload).then(() => setRefusal(null), setRefusal);
  const remove = () =>
    void askWithImpact({ title: t('remove'), effect: t('removeEffect', { service }), nodes: deployment.nodes.filter((node) => node.running).map((node) => node.node_id), command: `p2p_admin deploy rm ${service}`, verb: 'DELETE', target: path`/deployments/${service}`, done: reload });
  const columns: Column<DeployedNode>[] = [
    { id: 'node', title: t('node'), value: (node) => node.node_id, cell: (node) => <a href={link(['nodes', node.node_id])}>{node.node_id}</a> },
    { id: 'state', title: t('state'), value: (node) => node.state, cell: (node) => <Status of={node.state} /> },
    { id: 'wanted', title: t('wanted'), value: (node) => shortHash(wantedOn(deployment, node)), cell: (node) => <code>{shortHash(wantedOn(deployment, node))}</code> },
    { id: 'has', title: t('has'), value: (node) => shortHash(node.running), cell: (node) => <code>{shortHash(node.running)}</code> },
    { id: 'why', title: t('why'), value: (node) => node.error ?? node.unready_reason, cell: (node) => <><span class="wrap"><Sentence text={node.error ?? node.unready_reason ?? ''} /></span>{node.output && <pre>{node.output}</pre>}</> },
  ];
  return (
    <>
      <p>{headlineOf(deployment)} {deployment.package && <>· <a href={link(['services', service])}>{t('page')}</a></>}</p>
      {deployment.package && (
        <dl class="facts flowing">
          <div><dt>{t('where')}</dt><dd>{select}</dd></div>
          {copies && <div><dt>{t('copies')}</dt><dd>{copies.wanted === 'all' ? t('onEach') : t('of', { n: copies.running, total: copies.wanted })}</dd></div>}
          {copies?.failover_ms ? <div><dt>{t('failover')}</dt><dd>{duration(copies.failover_ms / 1000)}</dd></div> : null}
          {deployment.data_nodes && <div><dt>{t('data')}</dt><dd>{deployment.data_nodes.join(', ')}</dd></div>}
          {copies?.replace_unhealthy_ms ? <div><dt>{t('replace')}</dt><dd>{duration(copies.replace_unhealthy_ms / 1000)}</dd></div> : null}
          <div><dt>{t('before')}</dt><dd><code>{shortHash(deployment.previous)}</code></dd></div>
        </dl>
      )}
      {rollout.stalled && <p class="note bad lines"><Sentence text={rollout.stalled} /></p>}
      {refusal !== null && <ProblemBox error={refusal} />}
      {(rollout.error || failedVersion(deployment)) && (
        <div class="note bad">
          {failedVersion(deployment) && <b>{failureOf(deployment)} {t('tried', { by, at })}</b>}
          {rollout.error && <p class="lines"><Sentence text={rollout.error} /></p>}
        </div>
      )}
      {release?.output && release.status !== 'done' && <pre>{release.output}</pre>}
      {(deployment.package !== null || isRolling(deployment)) && (
        <div class="row">
          <ActButton needs="admin" byRule={mayChange} disabled={!deployment.can_roll_back} onClick={goBack}>{repairTitle('rollback')}</ActButton>
          {whyNoRollback(deployment) && <small class="mute">{whyNoRollback(deployment)}</small>}
          <ActButton needs="admin" byRule={mayChange} danger onClick={remove}>{t('remove')}</ActButton>
        </div>
      )}
      <Differences deployment={deployment} />
      {rollout.steps > 0 && <Steps deployment={deployment} />}
      {deployment.nodes.length > 0 && <Table label={t('nodes')} rows={deployment.nodes} columns={columns} id={(node) => node.node_id} />}
      <CommandLine command={`p2p_admin deploy watch ${service}`} />
    </>
  );
}

function Steps({ deployment }: { deployment: Deployment }) {
  const { rollout } = deployment;
  const healthy = rollout.healthy_for_ms > 0 ? t('healthy', { time: duration(rollout.healthy_for_ms / 1000) }) : '';
  const text = ({ running, state }: Step) =>
    ['waiting', 'skipped'].includes(state) || running.total === 0 ? '' : t('running', running) + (state === 'done' ? healthy : '');
  return (
    <section>
      <h2>{t('steps')}</h2>
      {rollout.rolling_back && isRolling(deployment) && <p role="status">{t('going')}</p>}
      <progress class="wide" value={rollout.status === 'running' ? rollout.step - 1 : rollout.step} max={rollout.steps} aria-label={t('steps')} />
      <ol class="names steps">
        {stepsOf(deployment).map((step) => (
          <li key={step.number}>
            <b>{t('step', { n: step.number })}</b> <Status of={ofWork(step.state)} /> {text(step)} <small>{step.nodes.map((node) => node.node_id).join(', ')}</small>
          </li>
        ))}
      </ol>
    </section>
  );
}
