// The copies of a service on all nodes: their health and metrics, and charts of their calls.
import { useComputed } from '@preact/signals';
import { useEffect } from 'preact/hooks';

import type { Schemas } from '../api/api.ts';
import { useActivity } from '../cluster/activity.ts';
import { services } from '../cluster/live.ts';
import { isOff } from '../api/model.ts';
import { Chart, type Points } from '../parts/chart.tsx';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { type Loaded, useDocument, useEvery } from '../parts/loaded.ts';
import { Missing } from '../parts/incomplete.tsx';
import { Names } from '../parts/names.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { reported } from '../problems/problems.ts';
import { link } from '../base/route.ts';
import { number, texts } from '../base/texts.ts';
import { bytes, clockOrDate, duration } from '../base/units.ts';
import { versionName } from '../services/version_name.ts';

const t = texts({
  en: {
    copies: 'Copies', address: 'Address', node: 'Node', status: 'Status', health: 'Health', version: 'Version', calls: 'Calls', errors: 'Errors', latency: 'Latency, p95', memory: 'Memory', restarts: 'Restarts',
    since: 'since {time}', timers: 'Failing timers: {names}', methods: 'Failing methods: {names}', none: 'No node reports a copy of this service.',
    about: 'Metrics cover the time since each node started. Memory is known for services that run in a process of their own.',
    bystanders: 'These machines are off and have no known copy, so this page lacks only their earlier crashes and log lines:',
    hour: 'Calls in the last hour', rates: 'Calls and errors per second', slow: '95th percentile of the slowest copy, ms',
  },
  ru: {
    copies: 'Копии', address: 'Адрес', node: 'Узел', status: 'Состояние', health: 'Исправность', version: 'Версия', calls: 'Вызовы', errors: 'Ошибки', latency: 'Задержка, p95', memory: 'Память', restarts: 'Перезапуски',
    since: 'с {time}', timers: 'Таймеры со сбоями: {names}', methods: 'Методы со сбоями: {names}', none: 'Ни один узел не сообщил о копии этого сервиса.',
    about: 'Метрики считаются с запуска каждого узла. Память известна для сервисов, которые работают в отдельном процессе.',
    bystanders: 'Эти машины выключены, и копий на них не числится, поэтому на странице нет только их прежних сбоев и строк лога:',
    hour: 'Вызовы за последний час', rates: 'Вызовы и ошибки в секунду', slow: '95-й процентиль самой медленной копии, мс',
  },
});

export const copiesInterval = 10_000;

export type Totals = Schemas['ServiceTotals'];
type Metric = 'calls' | 'errors' | 'p95_ms' | 'memory_bytes' | 'restarts';
type Copy = Schemas['ServiceCopy'];
export type Copies = Schemas['ServiceCopies'];

/** A document that all nodes contribute to. It is loaded regularly, and when a service or `cause` changes. */
export function useGathered<T>(from: string | null, cause = ''): Loaded<T> {
  const loaded = useDocument<T>(from, cause);
  useEvery(copiesInterval, loaded.refresh);
  useEffect(loaded.refresh, [services.value, reported.value]);
  return loaded;
}

function reasons({ reason, health }: Copy): string {
  const failing = (what: 'timers' | 'methods', names: string[] = []) => names.length > 0 && t(what, { names: names.join(', ') });
  return [health?.reason, health?.warning, failing('timers', health?.failing_timers), failing('methods', health?.failing_methods), reason].filter(Boolean).join('\n');
}

function Health({ copy: { health } }: { copy: Copy }) {
  if (!health) return <>–</>;
  return <><Status of={health.warming_up ? 'warming_up' : health.state} /> {health.reason && health.since && <small>{t('since', { time: clockOrDate(health.since) })}</small>}</>;
}

const whyOf = (copy: Copy) => reasons(copy) && <span class="wrap"><Sentence text={reasons(copy)} /></span>;

export function CopyTable({ service }: { service: Copies }) {
  const metric = (id: Metric, title: string, text: (value: number) => string): Column<Copy> => ({
    id, title, numeric: true, value: (copy) => copy[id], cell: (copy) => (copy[id] === null ? '–' : text(copy[id])),
  });
  const holders = new Set(service.copies.map((copy) => copy.node_id));
  const isBystander = ({ node_id, outcome }: Copies['nodes'][number]) => isOff({ status: outcome }) && !holders.has(node_id);
  const bystanders = service.nodes.filter(isBystander).map((node) => node.node_id);
  const ofCalls = [metric('calls', t('calls'), number), metric('errors', t('errors'), number), metric('p95_ms', t('latency'), (ms) => duration(ms / 1000))];
  const ofProgram: Column<Copy>[] = [
    { id: 'address', title: t('address'), value: (copy) => copy.process?.address },
    { id: 'pid', title: 'PID', value: (copy) => copy.process?.pid?.toString() },
  ];
  const columns: Column<Copy>[] = [
    { id: 'node', title: t('node'), value: (copy) => copy.node_id, cell: (copy) => <a href={link(['nodes', copy.node_id])}>{copy.node_id}</a> },
    { id: 'status', title: t('status'), value: (copy) => copy.status, cell: (copy) => <Status of={copy.status} /> },
    { id: 'health', title: t('health'), value: (copy) => `${copy.health?.state ?? ''} ${reasons(copy)}`, cell: (copy) => <Health copy={copy} /> },
    { id: 'version', title: t('version'), value: (copy) => versionName(copy, service.copies), cell: (copy) => <code>{versionName(copy, service.copies) ?? '–'}</code> },
    ...(service.kind === 'program' ? ofProgram : ofCalls),
    metric('memory_bytes', t('memory'), bytes),
    metric('restarts', t('restarts'), number),
  ];
  return (
    <section>
      <h2>{t('copies')}</h2>
      <Table label={t('copies')} rows={service.copies} columns={columns} id={(copy) => copy.node_id} detail={whyOf} most={20} empty={<Empty title={t('none')} />} />
      <Missing nodes={service.nodes.filter((node) => !isBystander(node))} />
      {bystanders.length > 0 && <p><small>{t('bystanders')} <Names of={bystanders} /></small></p>}
      {service.kind !== 'program' && <p><small>{t('about')}</small></p>}
      <CommandLine command={`p2p_admin services ${quoted(service.name)}`} />
    </section>
  );
}

export function ServiceCharts({ service }: { service: Copies }) {
  const { points, nodes, error } = useActivity({ service: service.name }, copiesInterval);
  const rates = useComputed(() => points.value.slice(0, 3) as Points);
  const latency = useComputed((): Points => [points.value[0], points.value[3]!]);
  const namedAbove = new Set(service.nodes.filter((node) => node.outcome !== 'ok' || node.warning).map((node) => node.node_id));
  return (
    <section>
      <h2>{t('hour')}</h2>
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={nodes?.filter((node) => !namedAbove.has(node.node_id))} />
      <div class="charts">
        <Chart label={t('rates')} points={rates} lines={[{ label: t('calls'), unit: '1/s', colour: '#2f6feb' }, { label: t('errors'), unit: '1/s', colour: '#cf222e' }]} />
        <Chart label={t('slow')} points={latency} lines={[{ label: t('latency'), unit: 'ms', colour: '#bc6c00' }]} />
      </div>
    </section>
  );
}
