// A shell command or a script on many nodes, and the jobs that were started so.
import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';

import { post } from '../api.ts';
import { type Job, type JobList, milliseconds } from '../jobs.ts';
import { nodes } from '../live.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';
import { Missing } from '../parts/missing.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { chosenTargets, fleetOf, TargetPicker } from '../parts/targets.tsx';
import { link } from '../route.ts';
import { may } from '../session.ts';
import { texts } from '../texts.ts';
import { ago } from '../units.ts';

const t = texts({
  en: {
    title: 'Run', what: 'Command or script', command: 'Command', script: 'Script', arguments: 'Arguments, one per line', timeout: 'Time limit per node', folder: 'Working directory', account: 'Run as',
    run: { one: 'Run on {n} node', other: 'Run on {n} nodes' }, role: 'Running commands requires the admin role.', jobs: 'Jobs', job: 'Job', status: 'Status', ok: 'Succeeded',
    of: '{ok} of {total}', by: 'User', started: 'Started', none: 'No jobs have been run yet.', effect: 'This will run as the node’s user: {text}', effectAs: 'This will run as {account}, outside the node’s sandbox: {text}', about: 'The command runs as the node’s user unless you name another account, and continues if you close this page. Its text is recorded in the audit log.',
  },
  ru: {
    title: 'Команды', what: 'Что выполнить', command: 'Команда', script: 'Скрипт', arguments: 'Аргументы, по одному в строке', timeout: 'Предел времени на каждом узле', folder: 'Рабочий каталог', account: 'От имени',
    run: { one: 'Выполнить на {n} узле', other: 'Выполнить на {n} узлах' }, role: 'Команды выполняют только администраторы: нужна роль admin.', jobs: 'Задания', job: 'Задание', status: 'Состояние', ok: 'Успешно',
    of: '{ok} из {total}', by: 'Кто', started: 'Начато', none: 'Пока ничего не выполнялось.', effect: 'Выполнит от имени пользователя узла: {text}', effectAs: 'Выполнит от имени {account}, вне песочницы узла: {text}', about: 'Выполняется от имени пользователя узла, если не указан другой, продолжается и без этой страницы, текст записывается в журнал.',
  },
});

type Kind = 'command' | 'script';
/** What the form holds, also after a look at another page. */
export const draft = signal<{ kind: Kind; text: string; words: string; account?: string }>({ kind: 'command', text: '', words: '' });
const listInterval = 5000;

export function Run() {
  return (
    <>
      <h1>{t('title')}</h1>
      {!may('admin') && <p class="note warn">{t('role')}</p>}
      <Starter />
      {may('admin') && <Jobs />}
    </>
  );
}

function Starter() {
  const { kind, text, words, account = '' } = draft.value;
  const [timeout, setTimeLimit] = useState('');
  const [folder, setFolder] = useState('');
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const targets = chosenTargets(fleetOf(nodes.value), true);
  const { nodes: chosen, batch, maxFailures } = targets;
  const listed = words.split('\n').filter(Boolean);
  const change = (part: Partial<typeof draft.value>) => (draft.value = { ...draft.value, ...part });
  const amount = (value: string) => (/^\d+$/.test(value) ? Number(value) : value);

  const start = async () => {
    const job = await post<Job>('/jobs', {
      ...(kind === 'command' ? { command: text } : { script: text, arguments: listed }),
      select: { nodes: chosen },
      ...(account ? { as: account } : {}),
      ...(batch ? { batch: amount(batch) } : {}),
      ...(maxFailures ? { max_failures: amount(maxFailures) } : {}),
      ...(timeout ? { timeout_ms: milliseconds(timeout) } : {}),
      ...(folder ? { working_dir: folder } : {}),
    });
    location.hash = link(['run', job.job_id]);
  };
  const what = kind === 'command' ? ['--', quoted(text || 'uptime')] : ['--script FILE', ...(listed.length ? ['--', ...listed.map(quoted)] : [])];
  const command = ['p2p_admin run', account && `--as ${quoted(account)}`, targets.options, timeout && `--timeout ${timeout}`, folder && `--dir ${quoted(folder)}`, ...what].filter(Boolean).join(' ');
  const submit = async (event: Event) => {
    event.preventDefault();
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
        <label>{t('account')} <input class="short" value={account} pattern="[^ :]+" autocapitalize="off" spellcheck={false} onInput={(event) => change({ account: event.currentTarget.value })} /></label>
        <label>{t('folder')} <input value={folder} placeholder="/" pattern="/.*" onInput={(event) => setFolder(event.currentTarget.value)} /></label>
      </div>
      <div class="row">
        <button class="primary" disabled={busy || !may('admin') || chosen.length === 0}>{t('run', { n: chosen.length })}</button>
      </div>
      <CommandLine command={command} />
      {error !== null && <ProblemBox error={error} />}
    </form>
  );
}

function Jobs() {
  const list = useDocument<JobList>('/jobs?limit=200');
  useEvery(listInterval, list.reload);
  const columns: Column<Job>[] = [
    { id: 'job', title: t('job'), value: (job) => job.job_id, cell: (job) => <a href={link(['run', job.job_id])}>{job.job_id}</a> },
    { id: 'status', title: t('status'), value: (job) => job.status, cell: (job) => <Status of={job.status} /> },
    { id: 'ok', title: t('ok'), value: (job) => job.success_count, cell: (job) => t('of', { ok: job.success_count, total: job.total_count }) },
    { id: 'by', title: t('by'), value: (job) => job.by },
    { id: 'as', title: t('account'), value: (job) => job.as ?? '' },
    { id: 'started', title: t('started'), value: (job) => -new Date(job.started_at).getTime(), cell: (job) => ago(job.started_at) },
    { id: 'command', title: t('command'), value: (job) => job.command, cell: (job) => <code class="short-text">{job.command}</code> },
  ];
  return (
    <section>
      <h2>{t('jobs')}</h2>
      {list.error !== null && <ProblemBox error={list.error} />}
      <Missing nodes={list.data?.nodes} />
      {list.data && <Table label={t('jobs')} rows={list.data.jobs} columns={columns} id={(job) => job.job_id} empty={<Empty title={t('none')} />} />}
    </section>
  );
}
