// One job: how far each node is, and its output as it comes. The address names the job, so a reload goes on with it.
import { path, query } from '../api/api.ts';
import { equalOutputs, type Job, type JobList, type JobNode, type Output } from '../jobs/jobs.ts';
import { CommandLine } from '../parts/copy.tsx';
import { CancelButton, ConnectionNote, useJob } from '../parts/followed_job.tsx';
import { Back, WarningIcon } from '../parts/icon.tsx';
import { Incomplete } from '../parts/incomplete.tsx';
import { JobOptions } from '../parts/job_plan.tsx';
import { useDocument } from '../parts/loaded.ts';
import { LogView } from '../parts/log_view.tsx';
import { Empty } from '../parts/problem.tsx';
import { ofWork, Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime, duration } from '../base/units.ts';
import { JobPackages } from './job_packages.tsx';
import { Retry } from './job_retry.tsx';

const t = texts({
  en: {
    all: 'All jobs', job: 'Job {id}', account: 'Run as {account}, outside the node’s sandbox.', service: 'Run in the environment of the service {service}.',
    queued: 'Queued: {why}', node: 'Node', state: 'State', code: 'Exit status', time: 'Duration', last: 'Last line', nodes: 'Nodes', output: 'Output', view: 'Output view',
    coming: 'In order of arrival', together: 'Group identical output', of: 'Output from', every: 'all nodes', none: 'No output yet.', silent: 'The command produced no output.', same: { one: '{n} node: {names}', other: '{n} nodes: {names}' },
    cut: 'Earlier output is not shown here. To see all stored output, run:', stopped: 'The failure limit was exceeded, so the remaining nodes were skipped.',
    left: 'The client that started the job disconnected, so the remaining nodes were skipped.',
    incomplete: 'The output is incomplete: part of it was dropped.', unsaved: 'The job could not be saved, so it was not started on the remaining nodes.', unknown: 'The outcome is unknown on {names}. The job may have run there.',
    about: '{ok} of {total} ok, {failed} failed, {other} not run or unknown.', cancelled: '{n} cancelled.', started: 'Started by {by} on {at}.', nowhere: 'The job has not run on any machine.',
    silentNode: 'There is no output from {node}.', retryOf: 'This is a retry of', retries: 'Retries:',
  },
  ru: {
    all: 'Все задания', job: 'Задание {id}', account: 'От имени {account}, вне песочницы узла.', service: 'В окружении сервиса {service}.',
    queued: 'В очереди: {why}', node: 'Узел', state: 'Состояние', code: 'Код', time: 'Время', last: 'Последняя строка', nodes: 'Узлы', output: 'Вывод', view: 'Вид вывода',
    coming: 'По мере поступления', together: 'Одинаковый вывод вместе', of: 'Вывод узла', every: 'всех', none: 'Вывода пока нет.', silent: 'Ничего не выведено.',
    same: { one: '{n} узел: {names}', few: '{n} узла: {names}', many: '{n} узлов: {names}', other: '{n} узла: {names}' },
    cut: 'Начало здесь опущено. Всё, что сохранило задание:', stopped: 'Сбоев больше, чем разрешено, поэтому остальные узлы пропущены.',
    left: 'Клиент, начавший задание, отключился, поэтому остальные узлы пропущены.',
    incomplete: 'Вывод неполный: часть его потеряна.', unsaved: 'Задание не удалось сохранить, поэтому на остальных узлах оно не начато.', unknown: 'Результат неизвестен на узлах: {names}. Задание могло там выполниться.',
    about: 'Успешно: {ok} из {total}, с ошибкой: {failed}, не выполнено или неизвестно: {other}.', cancelled: 'Отменено: {n}.', started: 'Запустил {by}, {at}.',
    nowhere: 'Задание не выполнялось ни на одной машине.', silentNode: 'От узла {node} вывода нет.', retryOf: 'Это повтор задания', retries: 'Повторы:',
  },
});

const order = ['failed', 'unreachable', 'running', 'waiting', 'cancelled', 'skipped', 'done'];
const remarkOf = (node: JobNode) => (node.waits_for ? t('queued', { why: node.waits_for }) : (node.error ?? node.last_line));

export function JobPage({ id }: { id: string }) {
  const followed = useJob(id);
  const { job, output, isLost, error } = followed;
  return (
    <>
      <Back href={link(['jobs'])}>{t('all')}</Back>
      <h1>{t('job', { id })} {job && <Status of={job.status === 'running' && (isLost || error !== null) ? 'unknown' : ofWork(job.status)} />}</h1>
      <ConnectionNote of={followed} />
      {job && <Overview job={job} />}
      {job?.kind === 'patch' && <JobPackages job={job} />}
      {job && <OutputView job={job} output={output} />}
    </>
  );
}

function Overview({ job }: { job: Job }) {
  const nodes = (job.nodes ?? []).toSorted((a, b) => order.indexOf(a.status) - order.indexOf(b.status));
  const unknown = nodes.filter((node) => node.outcome === 'unknown');
  const ended = nodes.filter((node) => !['done', 'running', 'waiting'].includes(node.status));
  const other = ended.filter((node) => node.outcome === 'unknown' || node.outcome === 'not_run').length;
  const cancelled = ended.filter((node) => node.status === 'cancelled' && node.outcome !== 'unknown' && node.outcome !== 'not_run').length;
  const hasSkipped = nodes.some((node) => node.status === 'skipped');
  const request = useDocument<Job>(path`/jobs/${job.job_id}?request=1`).data?.request;
  const columns: Column<JobNode>[] = [
    { id: 'node', title: t('node'), value: (node) => node.node_id, cell: (node) => <a href={link(['nodes', node.node_id])}>{node.node_id}</a> },
    { id: 'state', title: t('state'), value: (node) => node.status, cell: (node) => <Status of={node.outcome === 'unknown' ? 'unknown' : ofWork(node.status)} /> },
    { id: 'code', title: t('code'), value: (node) => node.return_code, numeric: true },
    { id: 'time', title: t('time'), value: (node) => node.duration_ms, cell: (node) => (node.duration_ms ? duration(node.duration_ms / 1000) : '–'), numeric: true },
    { id: 'last', title: t('last'), value: remarkOf, cell: (node) => <><code class="wrap">{remarkOf(node)}</code>{node.warnings?.map((warning) => <div key={warning} class="warn"><span class="wrap"><WarningIcon /> {warning}</span></div>)}</> },
  ];
  return (
    <>
      {job.runbook && <p><a href={link(['runbooks', job.runbook])}>{job.title}</a></p>}
      {job.name && !job.runbook && job.kind !== 'upgrade' && <p><b>{job.title}</b></p>}
      {!(job.runbook && job.command === job.title) && <pre tabIndex={0} aria-label={t('job', { id: job.job_id })}>{job.kind === 'upgrade' ? job.title : job.command}</pre>}
      <p aria-live="polite">
        {t('about', { ok: job.success_count, total: job.total_count, failed: ended.length - other - cancelled, other })} {cancelled > 0 && `${t('cancelled', { n: cancelled })} `}
        {t('started', { by: job.by, at: dateAndTime(job.started_at) })}
      </p>
      {request && <JobOptions request={request} job={job} />}
      <Attempts job={job} />
      {[...new Set(nodes.flatMap((node) => node.warnings ?? []))].map((warning) => <p key={warning} class="note warn"><WarningIcon /> {warning}</p>)}
      {job.as && <p>{t('account', { account: job.as })}</p>}
      {job.in && <p>{t('service', { service: job.in })}</p>}
      {hasSkipped && job.stopped_by === 'max_failures' && <p class="note warn">{t('stopped')}</p>}
      {job.stopped_by === 'write_failed' && <p class="note warn">{t('unsaved')}</p>}
      {hasSkipped && job.stopped_by === 'client' && <p class="note warn">{t('left')}</p>}
      {job.write_error && <p class="note warn">{job.write_error}</p>}
      {unknown.length > 0 && <p class="note warn">{t('unknown', { names: unknown.map((node) => node.node_id).join(', ') })}</p>}
      {job.status === 'running' ? <div class="row"><CancelButton job={job} /></div> : ended.length > 0 && <Retry job={job} />}
      <CommandLine command={`p2p_admin jobs attach ${job.job_id}`} />
      <Table label={t('nodes')} rows={nodes} columns={columns} id={(node) => node.node_id} />
    </>
  );
}

function Attempts({ job }: { job: Job }) {
  const mayHaveRetries = job.status !== 'running' && job.status !== 'done';
  const later = useDocument<JobList>(mayHaveRetries ? `/jobs?${query({ limit: '1000', since: job.started_at })}` : null).data?.jobs ?? [];
  const retries = later.filter((one) => one.retry_of === job.job_id).toReversed();
  const jobLink = (id: string) => <a href={link(['jobs', id])}>{id}</a>;
  return (
    <>
      {job.retry_of && <p>{t('retryOf')} {jobLink(job.retry_of)}.</p>}
      {retries.length > 0 && <p class="row">{t('retries')} {retries.map((one) => <span key={one.job_id}>{jobLink(one.job_id)} <Status of={ofWork(one.status)} /></span>)}</p>}
    </>
  );
}

function OutputView({ job, output }: { job: Job; output: Output }) {
  const isTogether = parameter('view') === 'together';
  const only = parameter('node');
  const hasRun = job.nodes?.some((node) => node.outcome !== 'not_run' && node.status !== 'skipped');
  return (
    <section>
      <div class="row">
        <h2>{t('output')}</h2>
        <span class="row" role="group" aria-label={t('view')}>
          <button type="button" class="small" aria-pressed={!isTogether} onClick={() => setParameters({ view: '' })}>{t('coming')}</button>
          <button type="button" class="small" aria-pressed={isTogether} onClick={() => setParameters({ view: 'together' })}>{t('together')}</button>
        </span>
        {!isTogether && (
          <label>
            {t('of')}
            <select value={only} onChange={(event) => setParameters({ node: event.currentTarget.value })}>
              <option value="">{t('every')}</option>
              {job.nodes?.map((node) => <option key={node.node_id}>{node.node_id}</option>)}
            </select>
          </label>
        )}
      </div>
      {(output.hasGap || job.output_complete === false) && <Incomplete>{t('incomplete')}</Incomplete>}
      {output.isCut && <Incomplete>{t('cut')} <code>p2p_admin jobs log {job.job_id}</code></Incomplete>}
      {output.lines.length === 0 && <Empty title={t(job.status === 'running' ? 'none' : hasRun ? 'silent' : 'nowhere')} />}
      {output.lines.length > 0 && (isTogether ? <Together output={output} /> : <Lines output={output} only={only} />)}
    </section>
  );
}

function Together({ output }: { output: Output }) {
  return (
    <>
      {equalOutputs(output).map(({ nodes, text }) => (
        <figure key={nodes[0]}>
          <figcaption>{t('same', { n: nodes.length, names: nodes.join(', ') })}</figcaption>
          <pre tabIndex={0} aria-label={nodes.join(', ')}>{text}</pre>
        </figure>
      ))}
    </>
  );
}

function Lines({ output, only }: { output: Output; only: string }) {
  const lines = only ? output.ofNode.get(only) : output.lines; // those of all nodes may have lost this one's
  if (!lines) return <Empty title={t('silentNode', { node: only })} />;
  return (
    <LogView label={t('output')}>
      {lines.map((line) => (
        <div key={line.position} class={`line ${line.stream}`}><i>{line.node_id} |</i> {line.text}</div>
      ))}
    </LogView>
  );
}
