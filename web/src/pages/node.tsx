// One machine: a summary, and a tab for each of its parts.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

import { path, post, send, type Schemas } from '../api/api.ts';
import { factText, listOf } from '../machines/facts.ts';
import { nodes } from '../cluster/live.ts';
import { isOff, type Node, routeOf } from '../api/model.ts';
import { ActButton } from '../parts/allowed.tsx';
import { Back, WarningIcon } from '../parts/icon.tsx';
import { TrafficChart } from '../parts/traffic.tsx';
import { ask } from '../parts/dialog.tsx';
import { FactValue, StaleMark } from '../parts/fact.tsx';
import { askWithImpact } from '../parts/impact.ts';
import { LabelForm, Labels, pairsOf } from '../parts/labels.tsx';
import { useDocument } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { Problems } from '../parts/problem_list.tsx';
import { askToRemove } from '../parts/removal.ts';
import { Sentence } from '../parts/sentence.tsx';
import { Status } from '../parts/status.tsx';
import { link } from '../base/route.ts';
import { texts } from '../base/texts.ts';
import { ago, dateAndTime } from '../base/units.ts';
import { Journal } from './journal.tsx';
import { AllFacts, Disks, FactsState, Packages, useFacts } from './node_facts.tsx';
import { History } from './node_history.tsx';
import { NodeUnits, Processes } from './node_lists.tsx';
import { stateOf } from './nodes.tsx';
import { Jobs, maySeeJobs } from './jobs.tsx';
import { NodeShell } from './shell.tsx';

const t = texts({
  en: {
    all: 'All nodes', drain: 'Drain', resume: 'Resume', forget: 'Forget', drainEffect: 'The node will finish its running calls and reject new ones until you resume it, even after a restart. Services with a number of copies move to other nodes first.',
    stuck: '{service} cannot move: {why}', resumeEffect: 'The node will accept calls again.', forgetEffect: 'The machine will be removed from the inventory, and its name can be reused. If it reconnects, it will be listed again.',
    traffic: 'Call rate and duration', calls: 'calls', errors: 'errors', slow: '95th percentile', services: 'Services',
    address: 'Address', role: 'Role', version: 'Version', started: 'Started', seen: 'Last seen', tags: 'Tags', logs: 'View log', rebootIt: 'Reboot the machine', about: 'About this node',
    summary: 'Summary', facts: 'Facts', packages: 'Packages', processes: 'Processes', units: 'Units', jobs: 'Jobs', journal: 'Journal', shell: 'Shell', machine: 'Machine', labels: 'Labels', history: 'History',
    off: 'This is not available while the machine is off. It was last seen {when}.', jobsRole: 'Viewing jobs requires the admin role or a rule.', failed: 'Failed units: {names}', updates: 'Waiting updates: {all}, for security: {security}', reboot: 'Pending reboot: {why}',
    hostname: 'Host name', 'os.name': 'Operating system', kernel: 'Kernel', arch: 'Architecture', 'cpu.model': 'Processor', 'cpu.count': 'CPUs', 'memory.total': 'Memory', virtualization: 'Virtualisation', boot_time: 'Booted', addresses: 'Addresses',
  },
  ru: {
    all: 'Все узлы', drain: 'Вывести', resume: 'Вернуть', forget: 'Забыть', drainEffect: 'Узел закончит текущие вызовы и не примет новых, пока его не вернут, даже после перезапуска. Сначала сервисы с заданным числом копий переедут на другие узлы.',
    stuck: '{service} не может переехать: {why}', resumeEffect: 'Узел снова принимает вызовы.', forgetEffect: 'Узел удаляется из списка машин, его имя освобождается. Если он вернётся, то появится снова.',
    traffic: 'Вызовы и их длительность', calls: 'вызовы', errors: 'ошибки', slow: '95-й процентиль', services: 'Сервисы',
    address: 'Адрес', role: 'Роль', version: 'Версия', started: 'Запущен', seen: 'Последний ответ', tags: 'Теги', logs: 'Его лог', rebootIt: 'Перезагрузить машину', about: 'Об этом узле',
    summary: 'Сводка', facts: 'Факты', packages: 'Пакеты', processes: 'Процессы', units: 'Юниты', jobs: 'Задания', journal: 'Логи машины', shell: 'Терминал', machine: 'Машина', labels: 'Метки', history: 'История',
    off: 'Недоступно, пока машина выключена. Последний ответ: {when}.', jobsRole: 'Для заданий нужна роль admin или правило.', failed: 'Юниты со сбоем: {names}', updates: 'Ожидают обновления: {all}, из них по безопасности: {security}', reboot: 'Требуется перезагрузка: {why}',
    hostname: 'Имя хоста', 'os.name': 'Операционная система', kernel: 'Ядро', arch: 'Архитектура', 'cpu.model': 'Процессор', 'cpu.count': 'Число ЦП', 'memory.total': 'Память', virtualization: 'Виртуализация', boot_time: 'Загружена', addresses: 'Адреса',
  },
});

type Order = 'drain' | 'resume' | 'forget';

type Drained = Schemas['Node'];
const isMoving = ({ copies = [], waits_for }: Drained) => waits_for !== undefined || copies.some((copy) => copy.state === 'moving');
const remarksOf = ({ warnings = [], copies = [] }: Drained) =>
  [...copies.filter((copy) => copy.state === 'stuck').map((copy) => t('stuck', { service: copy.service, why: copy.reason ?? '' })), ...warnings];

function order(node: Node, what: Order, report: (remarks: string[]) => void): void {
  const { node_id } = node;
  const act = { title: t(what), danger: what !== 'resume', effect: t(`${what}Effect`), nodes: [node_id], command: `p2p_admin ${what} ${node_id}` };
  const target = path`/admin/nodes/${node_id}`;
  if (what === 'drain') void askWithImpact({ ...act, verb: 'POST', target: `${target}/drain?wait=2s`, body: {}, isPending: isMoving, done: (drained) => report(remarksOf(drained)) });
  else if (what === 'resume') ask({ ...act, run: () => post(`${target}/resume`).then(() => report([])) });
  else void askToRemove({ ...act, run: () => send('DELETE', target) });
}

const tabs = ['summary', 'facts', 'packages', 'processes', 'units', 'jobs', 'journal', 'shell'] as const;

export function NodePage({ id, tab }: { id: string; tab: string }) {
  const known = nodes.value?.find((node) => node.node_id === id);
  const detail = useDocument<Node>(path`/cluster/nodes/${id}`, known?.status, known?.state);
  const node = known ?? detail.data;
  const current = tabs.find((one) => one === tab) ?? 'summary';
  return (
    <>
      <Back href={link(['nodes'])}>{t('all')}</Back>
      <h1>{id} {node && <Status of={stateOf(node)} />}</h1>
      {!node && detail.error !== null && <ProblemBox error={detail.error} />}
      {current === 'summary' && <Problems of={{ node: id }} />}
      {node && (
        <>
          <div class="tabs" role="group" aria-label={t('about')}>
            {tabs.map((one) => <a key={one} href={link(one === 'summary' ? ['nodes', id] : ['nodes', id, one])} aria-current={one === current ? 'page' : undefined}>{t(one)}</a>)}
          </div>
          <Tab node={node} tab={current} />
        </>
      )}
    </>
  );
}

function Tab({ node, tab }: { node: Node; tab: (typeof tabs)[number] }) {
  const id = node.node_id;
  const off = isOff(node) && <Off node={node} />;
  switch (tab) {
    case 'summary': return <Summary node={node} />;
    case 'facts': return <AllFacts node={node} />;
    case 'packages': return <Packages node={node} />;
    case 'processes': return off || <Processes node={id} />;
    case 'units': return off || <NodeUnits node={id} />;
    case 'jobs': return maySeeJobs() ? <Jobs node={id} /> : <p class="note warn">{t('jobsRole')}</p>;
    case 'journal': return off || <Journal node={id} />;
    case 'shell': return <>{off}<NodeShell node={id} /></>; // an open shell waits for its node to return
  }
}

function Off({ node }: { node: Node }) {
  return <p class="note warn">{t('off', { when: ago(node.last_seen) })}</p>;
}

const mainFacts = ['hostname', 'os.name', 'kernel', 'arch', 'cpu.model', 'cpu.count', 'memory.total', 'virtualization', 'boot_time', 'addresses'] as const;

function Summary({ node }: { node: Node }) {
  const id = node.node_id;
  const facts = useFacts(node, ['*', '!packages.*']);
  const { machine } = facts;
  const [all, security] = [machine?.facts['updates.count'], machine?.facts['updates.security_count']];
  const failed = listOf(machine?.facts['units.failed']);
  return (
    <>
      {failed.length > 0 && <p class="note bad"><a href={link(['nodes', id, 'units'])}>{t('failed', { names: failed.join(', ') })}</a><StaleMark why={machine?.stale?.['units.failed']} /></p>}
      {machine?.facts['reboot.pending'] === true && <p class="note warn">{t('reboot', { why: factText('reboot.reason', machine.facts['reboot.reason']) })}</p>}
      {Number(all) > 0 && <p class={security ? 'note warn' : 'note'}><a href={link(['patch'], { nodes: id })}>{t('updates', { all: String(all), security: String(security ?? '–') })}</a></p>}
      <section aria-labelledby="machine">
        <h2 id="machine">{t('machine')}</h2>
        <dl class="facts">
          {mainFacts.filter((key) => machine?.facts[key] !== undefined).map((key) => <div key={key}><dt>{t(key)}</dt><dd><FactValue machine={machine} name={key} /></dd></div>)}
        </dl>
        <FactsState node={node} facts={facts} />
      </section>
      <section aria-labelledby="labels">
        <h2 id="labels">{t('labels')}</h2>
        <Labels node={node} />
        <LabelForm nodes={[id]} />
      </section>
      {machine && !machine.error && <Disks machine={machine} />}
      <section aria-labelledby="history">
        <h2 id="history">{t('history')}</h2>
        {isOff(node) ? <Off node={node} /> : <History node={id} />}
      </section>
      <Daemon node={node} />
    </>
  );
}

/** The node as a member of the cluster. */
function Daemon({ node }: { node: Node }) {
  const id = node.node_id;
  const change = node.state === 'draining' ? 'resume' : 'drain';
  const details: [string, ComponentChildren][] = [
    [t('address'), routeOf(node)],
    [t('role'), node.role],
    [t('version'), node.metadata.version],
    [t('started'), node.metadata.started_at && dateAndTime(node.metadata.started_at)],
    [t('seen'), `${ago(node.last_seen)} (${dateAndTime(node.last_seen)})`],
    [t('tags'), pairsOf(node.tags).join(', ')],
    [t('services'), node.services.length > 0 && <ul class="names">{node.services.toSorted((a, b) => a.localeCompare(b, undefined, { numeric: true })).map((service) => <li key={service}><a href={link(['services', service])}>{service}</a></li>)}</ul>],
  ];
  const [remarks, setRemarks] = useState<string[]>([]);
  return (
    <section aria-labelledby="daemon">
      <h2 id="daemon">p2p_admin</h2>
      <dl class="facts">{details.filter(([, value]) => value).map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>
      <div class="row">
        <ActButton needs="operator" danger={change === 'drain'} disabled={isOff(node)} onClick={() => order(node, change, setRemarks)}>{t(change)}</ActButton>
        {isOff(node) && <ActButton needs="admin" danger onClick={() => order(node, 'forget', setRemarks)}>{t('forget')}</ActButton>}
        {!isOff(node) && <a class="button" href={link(['reboot'], { nodes: id })}>{t('rebootIt')}</a>}
        <a class="button" href={link(['logs'], { nodes: id })}>{t('logs')}</a>
      </div>
      {remarks.map((remark) => <p key={remark} class="note warn" role="alert"><WarningIcon /> <Sentence text={remark} /></p>)}
      {!isOff(node) && <TrafficChart label={t('traffic')} seconds={3600} node={id} lines={[{ label: t('calls'), unit: '1/s', colour: '#2f6feb' }, { label: t('errors'), unit: '1/s', colour: '#cf222e' }, { label: t('slow'), unit: 'ms', colour: '#bc6c00' }]} />}
    </section>
  );
}
