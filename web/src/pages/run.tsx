// A shell command or a script on many nodes.
import { milliseconds, planJob, startAsPlanned, targetMembers } from '../jobs/jobs.ts';
import { nodes } from '../cluster/live.ts';
import { AccountField, accountAmong } from '../parts/account.tsx';
import { useAction } from '../parts/action.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { useDraft } from '../parts/draft.ts';
import { format } from '../parts/formats.ts';
import { confirmPlan, openJob } from '../parts/job_plan.tsx';
import { obstaclesOf } from '../parts/obstacles.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { fleetOf, TargetPicker, useTargets } from '../parts/targets.tsx';
import { link } from '../base/route.ts';
import { accountsFor, allowedMachines, mayByRoleOrRule } from '../access/rules.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import { maySeeJobs } from './jobs.tsx';

const t = texts({
  en: {
    title: 'Run', what: 'Command or script', command: 'Command', script: 'Script', arguments: 'Arguments, one per line', timeout: 'Time limit per node', folder: 'Working directory', account: 'Run as', service: 'In the service',
    run: { one: 'Run on {n} node', other: 'Run on {n} nodes' }, role: 'Running commands requires the admin role or a rule.', jobs: 'Earlier commands and their output',
    effect: 'This will run as the node’s user.', effectAs: 'This will run as {account}, outside the node’s sandbox.', effectIn: 'This will run in the environment of the service {service}.', about: 'The command runs as the node’s user unless you name another account, and continues if you close this page. Its text is recorded in the audit log.',
    unlimited: 'none',
  },
  ru: {
    title: 'Команды', what: 'Что выполнить', command: 'Команда', script: 'Скрипт', arguments: 'Аргументы, по одному в строке', timeout: 'Предел времени на каждом узле', folder: 'Рабочий каталог', account: 'От имени', service: 'В сервисе',
    run: { one: 'Выполнить на {n} узле', other: 'Выполнить на {n} узлах' }, role: 'Для команд нужна роль admin или правило.', jobs: 'Прежние команды и их вывод',
    effect: 'Выполнит от имени пользователя узла.', effectAs: 'Выполнит от имени {account}, вне песочницы узла.', effectIn: 'Выполнит в окружении сервиса {service}.', about: 'Выполняется от имени пользователя узла, если не указан другой, продолжается и без этой страницы, текст записывается в журнал.',
    unlimited: 'нет',
  },
});

type Kind = 'command' | 'script';
const blank = { kind: 'command' as Kind, text: '', words: '', account: '', service: '', timeout: '', folder: '' };

export function Run() {
  return (
    <>
      <h1>{t('title')}</h1>
      {!mayByRoleOrRule('admin', 'run') && <p class="note warn">{t('role')}</p>}
      <Starter />
      {maySeeJobs() && <p><a href={link(['jobs'], { kind: 'command' })}>{t('jobs')}</a></p>}
    </>
  );
}

function Starter() {
  const [draft, change] = useDraft('run', blank);
  const { kind, text, words, timeout, folder } = draft;
  const service = may('admin') ? draft.service : '';
  const account = service ? '' : accountAmong(accountsFor('run'), draft.account);
  const action = useAction();
  const targets = useTargets(fleetOf(nodes.value), allowedMachines('admin', 'run', account), true);
  const isOneCopy = service !== '' && !targets.isNamed; // the node chooses the machine
  const count = isOneCopy ? 1 : targets.nodes.length;
  const listed = words.split('\n').filter(Boolean);
  const request = {
    ...(kind === 'command' ? { command: text } : { script: text, arguments: listed }),
    ...(isOneCopy ? {} : targetMembers(targets)),
    ...(service ? { in: service } : {}),
    ...(account ? { as: account } : {}),
    ...(timeout ? { timeout_ms: milliseconds(timeout) } : {}),
    ...(folder ? { working_dir: folder } : {}),
  };
  const what = kind === 'command' ? ['--', quoted(text || 'uptime')] : ['--script FILE', ...(listed.length ? ['--', ...listed.map(quoted)] : [])];
  const command = ['p2p_admin run', account && `--as ${quoted(account)}`, service && `--in ${quoted(service)}`, targets.options, timeout && `--timeout ${timeout}`, folder && `--dir ${quoted(folder)}`, ...what].filter(Boolean).join(' ');
  const propose = async () => {
    if (!targets.isReady) return; // Ctrl+Enter submits although the button is disabled
    const planned = await planJob(request);
    const start = startAsPlanned(request);
    const machines = planned.plan.nodes.map((node) => node.node_id);
    const isAsShown = isOneCopy || machines.toSorted().join() === targets.nodes.toSorted().join();
    const isChosen = count === 1 || (targets.isNamed && Object.values(targets.select).flat().some((term) => !term.startsWith('!')));
    if (isAsShown && isChosen && obstaclesOf(planned.plan).length === 0 && planned.risks.length === 0) return openJob(await start(machines, {}));
    confirmPlan(planned, { title: t('run', { n: machines.length }), effect: service ? t('effectIn', { service }) : t(account ? 'effectAs' : 'effect', { account }), command, start });
  };
  const onKey = (event: KeyboardEvent & { currentTarget: HTMLFormElement }) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
  };
  return (
    <form class="call" onSubmit={action.submit(propose)} onKeyDown={onKey}>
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
        <label>{t('timeout')} <input class="short" value={timeout} placeholder={t('unlimited')} {...format('duration')} onInput={(event) => change({ timeout: event.currentTarget.value })} /></label>
        {!service && <AccountField title={t('account')} value={account} choices={accountsFor('run')} change={(name) => change({ account: name })} />}
        {may('admin') && <label>{t('service')} <input class="short" value={service} autocapitalize="off" spellcheck={false} onInput={(event) => change({ service: event.currentTarget.value.trim() })} /></label>}
        <label>{t('folder')} <input value={folder} placeholder={service ? '' : '/'} {...format('folder')} onInput={(event) => change({ folder: event.currentTarget.value })} /></label>
      </div>
      <div class="row">
        <button class="primary" disabled={action.isBusy || !targets.isReady}>{t('run', { n: count })}</button>
      </div>
      <CommandLine command={command} />
      {action.error !== null && <ProblemBox error={action.error} />}
    </form>
  );
}
