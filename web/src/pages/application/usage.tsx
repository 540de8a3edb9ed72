// Charts of the CPU and memory of each copy, with deployments and crashes marked.
import { useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';

import { path } from '../../api/api.ts';
import { type Deployment, shortHash } from '../../services/deployments.ts';
import { byteCount, Chart, coreShare, type Mark, type Points } from '../../parts/chart.tsx';
import { type Loaded, useDocument, useEvery } from '../../parts/loaded.ts';
import { Missing } from '../../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../../parts/problem.tsx';
import { parameter, setParameters } from '../../base/route.ts';
import { texts } from '../../base/texts.ts';
import { copiesInterval } from '../service_copies.tsx';
import { completeSince, type CrashList, type Figure, lacksOlder, secondsOf, type Usage } from './records.ts';

const t = texts({
  en: {
    title: 'CPU and memory', period: 'Period', hour: '1 hour', day: '24 hours', cpu_percent: 'CPU, % of one core', memory_bytes: 'Memory', copy: 'Copy', first: 'The {n} with the most memory',
    none: 'No copy has had a process of its own in this period.', omitted: 'Further copies that are not shown: {n}',
    deployment: { one: '{n} deployment', other: '{n} deployments' }, crash: { one: '{n} crash', other: '{n} crashes' }, deploymentOrMore: '{n}+ deployments', crashOrMore: '{n}+ crashes', about: 'A node’s history begins when it starts.',
  },
  ru: {
    title: 'Процессор и память', period: 'Период', hour: '1 час', day: '24 часа', cpu_percent: 'Процессор, % одного ядра', memory_bytes: 'Память', copy: 'Копия', first: '{n} с наибольшей памятью',
    none: 'За это время ни у одной копии не было своего процесса.', omitted: 'Не показано ещё копий: {n}',
    deployment: { one: '{n} развёртывание', few: '{n} развёртывания', many: '{n} развёртываний', other: '{n} развёртывания' }, crash: { one: '{n} сбой', few: '{n} сбоя', many: '{n} сбоев', other: '{n} сбоя' }, deploymentOrMore: 'развёртываний: {n}+', crashOrMore: 'сбоев: {n}+', about: 'История узла начинается с его запуска.',
  },
});

const periods = { hour: 3600, day: 86_400 };
/** They are legible in both themes. Red is for crashes. */
const colours = ['#4c6ef5', '#12a594', '#d98a06', '#a35ce6', '#2ba3d9', '#6da324', '#d957a8', '#8a8f9c'];

const chosenPeriod = () => (parameter('period') === 'day' ? 'day' : 'hour');

export function useUsage(service: string | null): Loaded<Usage> {
  const loaded = useDocument<Usage>(service && `${path`/services/${service}/usage`}?seconds=${periods[chosenPeriod()]}`);
  useEvery(copiesInterval, loaded.refresh);
  return loaded;
}

function marksOf(usage: Usage, nodes: string[] | null, deployment: Deployment | null, crashes: CrashList | null): Mark[] {
  const marks: Mark[] = [
    ...(deployment?.recent ?? []).map((one): Mark => ({ at: secondsOf(one.at), kind: 'deployment', label: one.kind === 'copies' || !one.package ? '' : shortHash(one.package) })),
    ...(crashes?.crashes ?? []).filter((crash) => nodes?.includes(crash.node_id) ?? true).map((crash): Mark => ({ at: secondsOf(crash.at), kind: 'crash', label: '' })),
  ];
  return marks.filter((mark) => mark.at >= secondsOf(usage.start));
}

/** From just before the first measurement or mark, until the end of the newest step. */
function pointsOf(usage: Usage, copies: Usage['copies'], figure: Figure, marks: Mark[]): Points {
  const { steps, step_seconds: step } = usage;
  const start = secondsOf(usage.start);
  const firsts = [...copies.map((copy) => copy.memory_bytes.findIndex((value) => value !== null)), ...marks.map((mark) => Math.floor((mark.at - start) / step))];
  const first = Math.max(0, Math.min(steps - 5, ...firsts) - 1);
  const times = Array.from({ length: steps + 1 }, (_, at) => start + at * step);
  return [times.slice(first), ...copies.map((copy) => [null, ...copy[figure]].slice(first))];
}

function UsageChart({ usage, copies, figure, marks }: { usage: Usage; copies: Usage['copies']; figure: Figure; marks: Mark[] }) {
  const points = useSignal(pointsOf(usage, copies, figure, marks));
  const lines = copies.map((copy, at) => ({ label: copy.node_id, unit: figure === 'cpu_percent' ? coreShare : byteCount, colour: colours[at]! }));
  useLayoutEffect(() => {
    points.value = pointsOf(usage, copies, figure, marks);
  }, [usage, JSON.stringify(marks)]);
  return <Chart label={t(figure)} lines={lines} points={points} marks={marks} />;
}

function Charts({ usage, deployment, crashes }: { usage: Usage; deployment: Deployment | null; crashes: CrashList | null }) {
  const peak = (copy: Usage['copies'][number]) => Math.max(...copy.memory_bytes.map(Number));
  const chosen = usage.copies.filter((copy) => copy.node_id === parameter('copy'));
  const largest = usage.copies.toSorted((a, b) => peak(b) - peak(a)).slice(0, colours.length);
  const copies = chosen.length > 0 ? chosen : usage.copies.filter((copy) => largest.includes(copy));
  const nodes = copies.map((copy) => copy.node_id);
  const marks = marksOf(usage, chosen.length > 0 ? nodes : null, deployment, crashes);
  const oldest = deployment?.recent?.at(-1);
  const isCut = {
    deployment: deployment && lacksOlder(deployment) && (!oldest || secondsOf(oldest.at) > secondsOf(usage.start)),
    crash: crashes && completeSince(crashes) > secondsOf(usage.start),
  };
  const count = (kind: Mark['kind']) => <span class={`mark ${kind}`}>{t(isCut[kind] ? `${kind}OrMore` : kind, { n: marks.filter((mark) => mark.kind === kind).length })}</span>;
  return (
    <>
      {usage.copies.length > colours.length && (
        <p>
          <label>
            {t('copy')}
            <select value={chosen[0]?.node_id ?? ''} onChange={(event) => setParameters({ copy: event.currentTarget.value })}>
              <option value="">{t('first', { n: colours.length })}</option>
              {usage.copies.map((copy) => <option key={copy.node_id}>{copy.node_id}</option>)}
            </select>
          </label>
        </p>
      )}
      <div class="charts usage" key={nodes.join()}>
        {(['cpu_percent', 'memory_bytes'] as const).map((figure) => <UsageChart key={figure} usage={usage} copies={copies} figure={figure} marks={marks} />)}
      </div>
      <p class="marks">{deployment && count('deployment')} {crashes && count('crash')} <span>{t('about')}</span></p>
      {usage.omitted > 0 && <p class="note warn">{t('omitted', { n: usage.omitted })}</p>}
    </>
  );
}

/** `silent`: nodes that the page has named already. */
export function UsageCharts({ usage: { data, error }, deployment, crashes, silent }: { usage: Loaded<Usage>; deployment: Deployment | null; crashes: CrashList | null; silent: Set<string> }) {
  return (
    <section>
      <div class="row spread">
        <h2>{t('title')}</h2>
        <div class="controls" role="group" aria-label={t('period')}>
          {(['hour', 'day'] as const).map((period) => (
            <button key={period} type="button" class="small" aria-pressed={period === chosenPeriod()} onClick={() => setParameters({ period: period === 'day' ? period : '' })}>{t(period)}</button>
          ))}
        </div>
      </div>
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={data?.nodes.filter((node) => !silent.has(node.node_id))} />
      {data && (data.copies.length > 0 ? <Charts usage={data} deployment={deployment} crashes={crashes} /> : <Empty title={t('none')} />)}
    </section>
  );
}
