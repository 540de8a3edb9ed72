// The jobs of the cluster, newest first. The node filters them, so an old failure is found among many later successes.
import { query } from '../api/api.ts';
import type { Job, JobList } from '../jobs/jobs.ts';
import { CommandLine } from '../parts/copy.tsx';
import { WarningIcon } from '../parts/icon.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { Incomplete, Missing } from '../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { ofWork, Status } from '../parts/status.tsx';
import { type Column, Search, Table } from '../parts/table.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { mayByRoleOrRule } from '../access/rules.ts';
import { texts } from '../base/texts.ts';
import { ago } from '../base/units.ts';
import { Retry } from './job_retry.tsx';

const t = texts({
  en: {
    jobs: 'Jobs', job: 'Job', status: 'Status', ok: 'Succeeded', of: '{ok} of {total}', warned: '{n} with warnings', by: 'User', account: 'Run as', service: 'service {service}', started: 'Started', what: 'Command',
    none: 'No jobs have been run yet.', noMatch: 'There are no such jobs.', role: 'Viewing jobs requires the admin role or a rule.', retryOf: 'retry of {id}', newest: 'Only the newest {n} of {total} jobs are listed and searched.', more: 'Load more',
    all: 'All', failed: 'Failed', running: 'Running', search: 'Search jobs', kind: 'Kind',
    any: 'All kinds', command: 'Commands', unit: 'Units', reboot: 'Reboots', patch: 'Updates', upgrade: 'Upgrades', config: 'Settings',
  },
  ru: {
    jobs: 'Задания', job: 'Задание', status: 'Состояние', ok: 'Успешно', of: '{ok} из {total}', warned: 'с предупреждениями: {n}', by: 'Кто', account: 'От имени', service: 'сервис {service}', started: 'Начато', what: 'Команда',
    none: 'Пока ничего не выполнялось.', noMatch: 'Таких заданий нет.', role: 'Для просмотра заданий нужна роль admin или правило.', retryOf: 'повтор {id}', newest: 'Список и поиск охватывают только последние задания: {n} из {total}.', more: 'Загрузить ещё',
    all: 'Все', failed: 'Со сбоем', running: 'Выполняются', search: 'Поиск заданий', kind: 'Вид',
    any: 'Все виды', command: 'Команды', unit: 'Юниты', reboot: 'Перезагрузки', patch: 'Обновления', upgrade: 'Смена версии', config: 'Настройки',
  },
});

const listInterval = 5000;
const [usualLimit, highestLimit] = ['200', '1000'];
const views = [['all', ''], ['failed', 'failed,interrupted'], ['running', 'running']] as const;
const kinds = ['command', 'unit', 'reboot', 'patch', 'upgrade', 'config'] as const;

export const maySeeJobs = (): boolean => ['run', 'reboot', 'unit', 'runbook'].some((action) => mayByRoleOrRule('admin', action));

export function JobsPage() {
  const [shown, state] = views.find(([name]) => name === parameter('show')) ?? views[0];
  const kind = kinds.find((one) => one === parameter('kind')) ?? '';
  if (!maySeeJobs()) return <><h1>{t('jobs')}</h1><p class="note warn">{t('role')}</p></>;
  return (
    <>
      <h1>{t('jobs')}</h1>
      <div class="row" role="group" aria-label={t('status')}>
        {views.map(([name]) => <button key={name} type="button" aria-pressed={name === shown} onClick={() => setParameters({ show: name })}>{t(name)}</button>)}
      </div>
      <Search title={t('search')}>
        <select aria-label={t('kind')} value={kind} onChange={(event) => setParameters({ kind: event.currentTarget.value })}>
          <option value="">{t('any')}</option>
          {kinds.map((one) => <option key={one} value={one}>{t(one)}</option>)}
        </select>
      </Search>
      <Jobs state={state} kind={kind} />
      <CommandLine command={state ? `p2p_admin jobs ls --state ${state}` : 'p2p_admin jobs ls'} />
    </>
  );
}

/** `node`: only the jobs that selected this node, each with its result there. */
export function Jobs({ node = '', runbook = '', state = '', kind = '' }: { node?: string; runbook?: string; state?: string; kind?: string }) {
  const limit = parameter('limit') || usualLimit;
  const { data, error, refresh } = useDocument<JobList>(`/jobs?${query({ limit, node, runbook, state, kind })}`);
  useEvery(listInterval, refresh);
  const statusOf = (job: Job) => {
    const here = job.nodes?.find((one) => one.node_id === node);
    return here?.outcome === 'unknown' ? 'unknown' : (here ?? job).status;
  };
  const columns: Column<Job>[] = [
    { id: 'job', title: t('job'), value: (job) => job.job_id, cell: (job) => <><a href={link(['jobs', job.job_id])}>{job.job_id}</a>{job.retry_of && <div><small>{t('retryOf', { id: job.retry_of })}</small></div>}</> },
    { id: 'status', title: t('status'), value: statusOf, cell: (job) => <Status of={ofWork(statusOf(job))} /> },
    { id: 'command', title: t('what'), value: (job) => job.title ?? job.command, cell: (job) => <code class="short-text">{job.title ?? job.command}</code> },
    { id: 'ok', title: t('ok'), value: (job) => job.success_count, cell: (job) => <>{t('of', { ok: job.success_count, total: job.total_count })}{job.warning_count ? <div class="warn"><WarningIcon /> {t('warned', { n: job.warning_count })}</div> : null}</> },
    { id: 'by', title: t('by'), value: (job) => job.by },
    { id: 'as', title: t('account'), value: (job) => (job.in ? t('service', { service: job.in }) : job.as) },
    { id: 'started', title: t('started'), value: (job) => -new Date(job.started_at).getTime(), cell: (job) => ago(job.started_at), saved: (job) => job.started_at },
    { id: 'retry', title: '', value: () => '', cell: (job) => ['failed', 'interrupted'].includes(job.status) && !job.stdin && <Retry job={job} isInList /> },
  ];
  return (
    <>
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={data?.nodes} />
      {data && data.total > data.jobs.length && (
        <Incomplete>
          {t('newest', { n: data.jobs.length, total: data.total })} {limit !== highestLimit && <button type="button" class="small" onClick={() => setParameters({ limit: highestLimit })}>{t('more')}</button>}
        </Incomplete>
      )}
      {data && <Table label={t('jobs')} rows={data.jobs} columns={columns} id={(job) => job.job_id} file="jobs" empty={<Empty title={t(state || kind ? 'noMatch' : 'none')} />} />}
    </>
  );
}
