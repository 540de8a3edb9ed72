// A shell command or a script on many nodes, and the jobs that were started so.
import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';

import { query } from '../api.ts';
import { type Job, type JobList, milliseconds, startJob, targetMembers } from '../jobs.ts';
import { nodes } from '../live.ts';
import { AccountField, accountAmong } from '../parts/account.tsx';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { Missing } from '../parts/missing.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { fleetOf, TargetPicker, useTargets } from '../parts/targets.tsx';
import { link } from '../route.ts';
import { accountsFor, allowedMachines, mayByRoleOrRule } from '../rules.ts';
import { texts } from '../texts.ts';
import { ago } from '../units.ts';

const t = texts({
  en: {
    title: 'Run', what: 'Command or script', command: 'Command', script: 'Script', arguments: 'Arguments, one per line', timeout: 'Time limit per node', folder: 'Working directory', account: 'Run as',
    run: { one: 'Run on {n} node', other: 'Run on {n} nodes' }, role: 'Running commands requires the admin role or a rule.', jobs: 'Jobs', job: 'Job', status: 'Status', ok: 'Succeeded',
    of: '{ok} of {total}', warned: '{n} with warnings', by: 'User', started: 'Started', none: 'No jobs have been run yet.', effect: 'This will run as the node’s user: {text}', effectAs: 'This will run as {account}, outside the node’s sandbox: {text}', about: 'The command runs as the node’s user unless you name another account, and continues if you close this page. Its text is recorded in the audit log.',
  },
  ru: {
    title: 'Команды', what: 'Что выполнить', command: 'Команда', script: 'Скрипт', arguments: 'Аргументы, по одному в строке', timeout: 'Предел времени на каждом узле', folder: 'Рабочий каталог', account: 'От имени',
    run: { one: 'Выполнить на {n} узле', other: 'Выполнить на {n} узлах' }, role: 'Для команд нужна роль admin или правило.', jobs: 'Задания', job: 'Задание', status: 'Состояние', ok: 'Успешно',
    of: '{ok} из {total}', warned: 'с предупреждениями: {n}', by: 'Кто', started: 'Начато', none: 'Пока ничего не выполнялось.', effect: 'Выполнит от имени пользователя узла: {text}', effectAs: 'Выполнит от имени {account}, вне песочницы узла: {text}', about: 'Выполняется от имени пользователя узла, если не указан другой, продолжается и без этой страницы, текст записывается в журнал.',
  },
});

type Kind = 'command' | 'script';
/** What the form holds, also after a look at another page. */
const draft = signal<{ kind: Kind; text: string; words: string; account?: string }>({ kind: 'command', text: '', words: '' });
const listInterval = 5000;

export function Run() {
  return (
    <>
      <h1>{t('title')}</h1>
      {!mayByRoleOrRule('admin', 'run') && <p class="note warn">{t('role')}</p>}
      <Starter />
      {maySeeJobs() && <section><h2>{t('jobs')}</h2><Jobs /></section>}
    </>
  );
}

function Starter() {
  const { kind, text, words } = draft.value;
  const account = accountAmong(accountsFor('run'), draft.value.account ?? '');
  const [timeout, setTimeLimit] = useState('');
  const [folder, setFolder] = useState('');
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const targets = useTargets(fleetOf(nodes.value), allowedMachines('admin', 'run', account), true);
  const chosen = targets.nodes;
  const listed = words.split('\n').filter(Boolean);
  const change = (part: Partial<typeof draft.value>) => (draft.value = { ...draft.value, ...part });

  const start = async () => {
    const id = await startJob({
      ...(kind === 'command' ? { command: text } : { script: text, arguments: listed }),
      ...targetMembers(targets),
      ...(account ? { as: account } : {}),
      ...(timeout ? { timeout_ms: milliseconds(timeout) } : {}),
      ...(folder ? { working_dir: folder } : {}),
    });
    location.hash = link(['run', id]);
  };
  const what = kind === 'command' ? ['--', quoted(text || 'uptime')] : ['--script FILE', ...(listed.length ? ['--', ...listed.map(quoted)] : [])];
  const command = ['p2p_admin run', account && `--as ${quoted(account)}`, targets.options, timeout && `--timeout ${timeout}`, folder && `--dir ${quoted(folder)}`, ...what].filter(Boolean).join(' ');
  const submit = async (event: Event) => {
    event.preventDefault();
    if (busy || !targets.isReady) return; // Ctrl+Enter submits although the button is disabled
    if (!targets.isNamed && chosen.length > 1)
      return ask({ title: t('run', { n: chosen.length }), effect: t(account ? 'effectAs' : 'effect', { account, text: text.length > 200 ? `${text.slice(0, 200)} …` : text }), nodes: chosen, command, run: start });
    setBusy(true);
    setError(null);
    await start().catch(setError);
    setBusy(false);
  };
  const onKey = (event: KeyboardEvent & { currentTarget: HTMLFormElement }) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
  };
  return (
    <form class="call" onSubmit={submit} onKeyDown={onKey}>
      <p class="mute">{t('about')}</p>
      <div class="row" role="group" aria-label={t('what')}>
        {(['command', 'script'] as const).map((one) => (
          <button key={one} type="button" class="small" aria-pressed={kind === one} onClick={() => change({ kind: one })}>{t(one)}</button>
        ))}
      </div>
      <div class="field">
        <label for="text">{t(kind)}</label>
        <textarea id="text" class="code" required rows={kind === 'command' ? 2 : 10} spellcheck={false} placeholder={kind === 'command' ? 'uptime' : '#!/bin/sh'} value={text} onInput={(event) => change({ text: event.currentTarget.value })} />
      </div>
      {kind === 'script' && (
        <div class="field">
          <label for="words">{t('arguments')}</label>
          <textarea id="words" class="code" rows={2} spellcheck={false} value={words} onInput={(event) => change({ words: event.currentTarget.value })} />
        </div>
      )}
      <TargetPicker targets={targets} />
      <div class="row">
        <label>{t('timeout')} <input class="short" value={timeout} placeholder="10m" pattern="\d+[smhd]" onInput={(event) => setTimeLimit(event.currentTarget.value)} /></label>
        <AccountField title={t('account')} value={account} choices={accountsFor('run')} change={(name) => change({ account: name })} />
        <label>{t('folder')} <input value={folder} placeholder="/" pattern="/.*" onInput={(event) => setFolder(event.currentTarget.value)} /></label>
      </div>
      <div class="row">
        <button class="primary" disabled={busy || !targets.isReady}>{t('run', { n: chosen.length })}</button>
      </div>
      <CommandLine command={command} />
      {error !== null && <ProblemBox error={error} />}
    </form>
  );
}

export const maySeeJobs = (): boolean => ['run', 'reboot', 'unit', 'runbook'].some((action) => mayByRoleOrRule('admin', action));

/** `node`: only the jobs that selected this node, each with its result there. */
export function Jobs({ node = '', runbook = '' }: { node?: string; runbook?: string }) {
  const list = useDocument<JobList>(`/jobs?${query({ limit: '200', node, runbook })}`);
  const statusOf = (job: Job) => {
    const here = job.nodes?.find((one) => one.node_id === node);
    return here?.outcome === 'unknown' ? 'unknown' : (here ?? job).status;
  };
  useEvery(listInterval, list.reload);
  const columns: Column<Job>[] = [
    { id: 'job', title: t('job'), value: (job) => job.job_id, cell: (job) => <a href={link(['run', job.job_id])}>{job.job_id}</a> },
    { id: 'status', title: t('status'), value: statusOf, cell: (job) => <Status of={statusOf(job)} /> },
    { id: 'ok', title: t('ok'), value: (job) => job.success_count, cell: (job) => <>{t('of', { ok: job.success_count, total: job.total_count })}{job.warning_count ? <div class="warn">▲ {t('warned', { n: job.warning_count })}</div> : null}</> },
    { id: 'by', title: t('by'), value: (job) => job.by },
    { id: 'as', title: t('account'), value: (job) => job.as ?? '' },
    { id: 'started', title: t('started'), value: (job) => -new Date(job.started_at).getTime(), cell: (job) => ago(job.started_at), saved: (job) => job.started_at },
    { id: 'command', title: t('command'), value: (job) => job.title ?? job.command, cell: (job) => <code class="short-text">{job.title ?? job.command}</code> },
  ];
  return (
    <>
      {list.error !== null && <ProblemBox error={list.error} />}
      <Missing nodes={list.data?.nodes} />
      {list.data && <Table label={t('jobs')} rows={list.data.jobs} columns={columns} id={(job) => job.job_id} file="jobs" empty={<Empty title={t('none')} />} />}
    </>
  );
}
