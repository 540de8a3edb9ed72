// The last calls of all nodes, and one of them with all that it called.
import { path, query, type Schemas } from '../api/api.ts';
import { CommandLine } from '../parts/copy.tsx';
import { Back } from '../parts/icon.tsx';
import { Incomplete, Missing, Reasons } from '../parts/incomplete.tsx';
import { useDocument } from '../parts/loaded.ts';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { placed, type Span } from '../records/spans.ts';
import { texts } from '../base/texts.ts';
import { clockOrDate, duration } from '../base/units.ts';

const t = texts({
  en: {
    title: 'Traces', all: 'All calls', failed: 'Failed', slow: 'Over 100 ms', filter: 'Filter calls', refresh: 'Refresh', when: 'Time', method: 'Method', node: 'Node', caller: 'Caller',
    outcome: 'Outcome', time: 'Duration', none: 'No calls yet', one: 'Trace', back: 'All calls', log: 'View log lines for this trace', span: 'Call timeline', forgotten: 'This trace is no longer available. Each node keeps only its last 1,000 calls.',
    newest: 'Only the newest {n} calls are listed.', silent: 'it has not responded', lacking: 'No calls from',
  },
  ru: {
    title: 'Трассировка', all: 'Все вызовы', failed: 'Со сбоем', slow: 'Дольше 100 мс', filter: 'Какие вызовы', refresh: 'Обновить', when: 'Время', method: 'Метод', node: 'Узел', caller: 'Кто',
    outcome: 'Итог', time: 'Длительность', none: 'Вызовов пока нет', one: 'Трассировка', back: 'Все вызовы', log: 'Строки лога этой трассировки', span: 'Вызовы по порядку', forgotten: 'Этой трассировки уже нет ни на одном узле: каждый хранит последнюю тысячу вызовов.',
    newest: 'Показаны только последние вызовы: {n}.', silent: 'узел не ответил', lacking: 'Нет вызовов от',
  },
});

const filters = { all: '', failed: 'errors=1', slow: 'slow=100ms' } as const;

export function Traces() {
  const chosen = (parameter('calls') || 'all') as keyof typeof filters;
  const list = useDocument<Schemas['listClusterTraces']>(`/cluster/traces?limit=500&${filters[chosen]}`);
  const columns: Column<Span>[] = [
    { id: 'when', title: t('when'), value: (s) => s.started_at, cell: (s) => <a href={link(['traces', s.trace_id], { node: s.node_id })}>{clockOrDate(s.started_at)}</a> },
    { id: 'method', title: t('method'), value: (s) => s.method },
    { id: 'outcome', title: t('outcome'), value: (s) => s.outcome, cell: (s) => <Status of={s.outcome} /> },
    { id: 'time', title: t('time'), value: (s) => s.duration_ms, cell: (s) => duration(s.duration_ms / 1000), numeric: true },
    { id: 'node', title: t('node'), value: (s) => s.ran_on ?? s.node_id },
    { id: 'caller', title: t('caller'), value: (s) => s.caller },
  ];
  return (
    <>
      <h1>{t('title')}</h1>
      <div class="row" role="group" aria-label={t('filter')}>
        {(Object.keys(filters) as (keyof typeof filters)[]).map((one) => (
          <button key={one} type="button" class="small" aria-pressed={chosen === one} onClick={() => setParameters({ calls: one === 'all' ? '' : one })}>{t(one)}</button>
        ))}
        <button type="button" class="small" onClick={list.reload}>{t('refresh')}</button>
      </div>
      {list.error !== null && <ProblemBox error={list.error} />}
      <Missing nodes={list.data?.nodes} />
      {list.data?.next_cursor && <Incomplete>{t('newest', { n: list.data.traces.length })}</Incomplete>}
      {list.data && <Table label={t('title')} isPart={list.data.next_cursor !== null} rows={list.data.traces} columns={columns} id={(span) => span.span_id ?? `${span.node_id}/${span.position}`} empty={<Empty title={t('none')} />} />}
      <CommandLine command={`p2p_admin trace${chosen === 'failed' ? ' --errors' : chosen === 'slow' ? ' --slow 100ms' : ''}`} />
    </>
  );
}

export function TracePage({ id }: { id: string }) {
  const trace = useDocument<Schemas['getTrace']>(`${path`/traces/${id}`}?${query({ node: parameter('node') })}`);
  const rows = placed(trace.data?.spans ?? []);
  return (
    <>
      <Back href={link(['traces'])}>{t('back')}</Back>
      <h1>{t('one')} <code>{id}</code></h1>
      {trace.error !== null && <ProblemBox error={trace.error} />}
      <Reasons lead={t('lacking')} reasons={trace.data?.unreachable?.map((node) => [node, t('silent')]) ?? []} />
      {trace.data && rows.length === 0 && <Empty title={t('forgotten')} />}
      <ol class="waterfall" aria-label={t('span')}>
        {rows.map(({ span, depth, start, length }) => (
          <li key={span.span_id}>
            <span class="what" style={{ paddingInlineStart: `${depth}rem` }}>
              <b>{span.method}</b> {span.ran_on ?? span.node_id} <Status of={span.outcome} /> {duration(span.duration_ms / 1000)}
            </span>
            <span class="time" aria-hidden="true">
              <i class={span.outcome === 'ok' ? '' : 'bad'} style={{ marginInlineStart: `${start * 100}%`, inlineSize: `max(2px, ${length * 100}%)` }} />
            </span>
          </li>
        ))}
      </ol>
      <p><a href={link(['logs'], { text: id, level: 'debug' })}>{t('log')}</a></p>
      <CommandLine command={`p2p_admin trace ${id}`} />
    </>
  );
}
