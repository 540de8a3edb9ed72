// Charts of the history that a machine keeps. Times without data stay gaps.
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

import { path, type Schemas } from '../api/api.ts';
import { byteRate, Chart, type Line, type Points } from '../parts/chart.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { parameter, setParameters } from '../base/route.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    period: 'Period', '1h': 'Hour', '6h': '6 hours', '24h': 'Day', '7d': 'Week', cpu: 'CPU', space: 'Memory and disk space', disk: 'Disk traffic', network: 'Network traffic',
    average: 'average', peak: 'peak', memory: 'memory', fullest: 'fullest disk', read: 'read', written: 'written', received: 'received', sent: 'sent',
    damaged: { one: '{n} minute of the history is unreadable and appears as a gap.', other: '{n} minutes of the history are unreadable and appear as gaps.' },
  },
  ru: {
    period: 'Период', '1h': 'Час', '6h': '6 часов', '24h': 'Сутки', '7d': 'Неделя', cpu: 'ЦП', space: 'Память и место на диске', disk: 'Обмен с диском', network: 'Сетевой трафик',
    average: 'среднее', peak: 'пик', memory: 'память', fullest: 'самый полный диск', read: 'чтение', written: 'запись', received: 'приём', sent: 'передача',
    damaged: 'Часть истории не читается и показана как пропуски, минут: {n}.',
  },
});

type Recorded = Schemas['getNodeHistory'];

type Name = Parameters<typeof t>[0];
type Curve = [label: Name, series: string, of: 'avg' | 'max'];

const periods = ['1h', '6h', '24h', '7d'] as const;
const historyInterval = 60_000;
const colours = ['#2f6feb', '#bc6c00'];
const charts: [title: Name, unit: string, curves: Curve[]][] = [
  ['cpu', '%', [['average', 'cpu_percent', 'avg'], ['peak', 'cpu_percent', 'max']]],
  ['space', '%', [['memory', 'memory_percent', 'avg'], ['fullest', 'disk_percent', 'max']]],
  ['disk', byteRate, [['read', 'disk_read_bytes_per_second', 'avg'], ['written', 'disk_write_bytes_per_second', 'avg']]],
  ['network', byteRate, [['received', 'network_received_bytes_per_second', 'avg'], ['sent', 'network_sent_bytes_per_second', 'avg']]],
];

function pointsOf(history: Recorded, curves: Curve[]): Points {
  const start = new Date(history.start).getTime() / 1000;
  const times = Array.from({ length: history.steps }, (_, step) => start + step * history.step_seconds);
  return [times, ...curves.map(([, series, of]) => history.series[series]?.[of] ?? times.map(() => null))];
}

function HistoryChart({ history, chart: [title, unit, curves] }: { history: Recorded; chart: (typeof charts)[number] }) {
  const points = useSignal(pointsOf(history, curves));
  useEffect(() => {
    points.value = pointsOf(history, curves);
  }, [history]);
  const lines = curves.map(([label], at): Line => ({ label: t(label), unit, colour: colours[at]!, thin: label === 'peak' }));
  return <Chart label={t(title)} points={points} lines={lines} />;
}

export function History({ node }: { node: string }) {
  const period = periods.find((one) => one === parameter('period')) ?? '24h';
  const { data: history, error, reload } = useDocument<Recorded>(path`/cluster/nodes/${node}/history?since=${period}`);
  useEvery(historyInterval, reload);
  return (
    <>
      <div class="row" role="group" aria-label={t('period')}>
        {periods.map((one) => <button key={one} type="button" class="small" aria-pressed={one === period} onClick={() => setParameters({ period: one })}>{t(one)}</button>)}
      </div>
      {error !== null && <ProblemBox error={error} />}
      {history?.problem && <p class="note warn"><Sentence text={history.problem} /></p>}
      {history?.damaged_records ? <p class="note warn">{t('damaged', { n: history.damaged_records })}</p> : null}
      <div class={error === null ? 'charts history' : 'charts'}>{history && charts.map((chart) => <HistoryChart key={chart[0]} history={history} chart={chart} />)}</div>
    </>
  );
}
