// One node: what it is, how it does, what runs on it.
import { useMemo } from 'preact/hooks';

import { path, post, send } from '../api.ts';
import { failures } from '../failures.ts';
import { series } from '../figures.ts';
import { nodes } from '../live.ts';
import type { Node } from '../model.ts';
import { ActButton } from '../parts/allowed.tsx';
import { Chart } from '../parts/chart.tsx';
import { ask } from '../parts/dialog.tsx';
import { useDocument } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { link } from '../route.ts';
import { texts } from '../texts.ts';
import { ago, dateAndTime } from '../units.ts';
import { stateOf } from './nodes.tsx';

const t = texts({
  en: {
    all: 'All nodes', drain: 'Drain', resume: 'Resume', forget: 'Forget', drainEffect: 'The node will finish its running calls and reject new ones until you resume it.',
    resumeEffect: 'The node will accept calls again.', forgetEffect: 'The machine will be removed from the inventory, and its name can be reused. If it reconnects, it will be listed again.',
    usage: 'CPU and memory', cpu: 'CPU', memory: 'memory', traffic: 'Call rate and duration', calls: 'calls', errors: 'errors', slow: '95th percentile', services: 'Services',
    address: 'Address', role: 'Role', version: 'Version', started: 'Started', seen: 'Last seen', tags: 'Tags', problem: 'Problem', logs: 'View log', shell: 'Open shell', reach: 'Check connectivity between nodes', about: 'About this node',
  },
  ru: {
    all: 'Все узлы', drain: 'Вывести', resume: 'Вернуть', forget: 'Забыть', drainEffect: 'Узел закончит текущие вызовы и не примет новых, пока его не вернут.',
    resumeEffect: 'Узел снова принимает вызовы.', forgetEffect: 'Узел удаляется из списка машин, его имя освобождается. Если он вернётся, то появится снова.',
    usage: 'ЦП и память', cpu: 'ЦП', memory: 'память', traffic: 'Вызовы и их длительность', calls: 'вызовы', errors: 'ошибки', slow: '95-й процентиль', services: 'Сервисы',
    address: 'Адрес', role: 'Роль', version: 'Версия', started: 'Запущен', seen: 'Последний ответ', tags: 'Теги', problem: 'Проблема', logs: 'Его лог', shell: 'Открыть терминал', reach: 'Видят ли узлы друг друга?', about: 'Об этом узле',
  },
});

type Order = 'drain' | 'resume' | 'forget';

function order(node: Node, what: Order): void {
  const { node_id } = node;
  const run = what === 'forget' ? () => send('DELETE', path`/admin/nodes/${node_id}`) : () => post(path`/admin/nodes/${node_id}/${what}`);
  ask({ title: t(what), effect: t(`${what}Effect`), nodes: [node_id], command: `p2p_admin ${what} ${node_id}`, run });
}

export function NodePage({ id }: { id: string }) {
  const known = nodes.value?.find((node) => node.node_id === id);
  const detail = useDocument<Node>(path`/cluster/nodes/${id}`, known?.status, known?.state);
  const node = known ?? detail.data;
  const usage = useMemo(() => series(['cpu_percent', 'memory_percent'], 3600, id), [id]);
  const traffic = useMemo(() => series(['calls_per_second', 'errors_per_second', 'p95_ms'], 3600, id), [id]);
  const gone = node?.status === 'dead' || node?.status === 'left';
  return (
    <>
      <p><a href={link(['nodes'])}>← {t('all')}</a></p>
      <h1>{id} {node && <Status of={stateOf(node)} />}</h1>
      {!node && detail.error !== null && <ProblemBox error={detail.error} />}
      {node && (
        <>
          <div class="row">
            <ActButton needs="operator" disabled={gone} onClick={() => order(node, node.state === 'draining' ? 'resume' : 'drain')}>
              {t(node.state === 'draining' ? 'resume' : 'drain')}
            </ActButton>
            {gone && <ActButton needs="admin" onClick={() => order(node, 'forget')}>{t('forget')}</ActButton>}
            <a class="button" href={link(['logs'], { nodes: id })}>{t('logs')}</a>
            {!gone && <a class="button" href={link(['shell', id])}>{t('shell')}</a>}
          </div>
          <Facts node={node} />
          {!gone && (
            <div class="charts">
              <section><Chart label={t('usage')} points={usage} lines={[{ label: t('cpu'), unit: '%', colour: '#2f6feb' }, { label: t('memory'), unit: '%', colour: '#8250df' }]} /></section>
              <section><Chart label={t('traffic')} points={traffic} lines={[{ label: t('calls'), unit: '1/s', colour: '#2f6feb' }, { label: t('errors'), unit: '1/s', colour: '#cf222e' }, { label: t('slow'), unit: 'ms', colour: '#bc6c00' }]} /></section>
            </div>
          )}
          <section>
            <h2>{t('services')}</h2>
            {failures.value.filter((one) => one.nodes.includes(id)).map(({ service, reason }) => (
              <p key={service} class="note bad"><a href={link(['services', service])}>{service}</a>: {reason}</p>
            ))}
            <ul class="names">{node.services.toSorted((a, b) => a.localeCompare(b, undefined, { numeric: true })).map((service) => <li key={service}><a href={link(['services', service])}>{service}</a></li>)}</ul>
          </section>
        </>
      )}
    </>
  );
}

function Facts({ node }: { node: Node }) {
  const facts: [string, string | undefined][] = [
    [t('problem'), node.degraded],
    [t('address'), `${node.address}:${node.port}`],
    [t('role'), node.role],
    [t('version'), node.metadata.version],
    [t('started'), node.metadata.started_at && dateAndTime(node.metadata.started_at)],
    [t('seen'), `${ago(node.last_seen)} (${dateAndTime(node.last_seen)})`],
    [t('tags'), Object.entries(node.tags).map(([key, value]) => `${key}=${value}`).join(', ')],
  ];
  return (
    <section aria-label={t('about')}>
      <dl class="facts">
        {facts.filter(([, value]) => value).map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
