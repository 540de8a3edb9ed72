// Saved jobs: their list, and for each a form, its schedule and its jobs. The node checks the parameters.
import { useState } from 'preact/hooks';

import { path, post, query, type Schemas } from '../api/api.ts';
import { wordsOf } from '../machines/globs.ts';
import { planJob, startAsPlanned } from '../jobs/jobs.ts';
import { useAction } from '../parts/action.ts';
import { ActButton } from '../parts/allowed.tsx';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { useDraft } from '../parts/draft.ts';
import { Back } from '../parts/icon.tsx';
import { confirmPlan } from '../parts/job_plan.tsx';
import { useDocument, useEvery, useList } from '../parts/loaded.ts';
import { Names } from '../parts/names.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Problems } from '../parts/problem_list.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { ofWork, Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { loadProblems } from '../problems/problems.ts';
import { link, parameter, setParameters } from '../base/route.ts';
import { allowedMachines, mayByRoleOrRule } from '../access/rules.ts';
import { optionsOf } from '../machines/selection.ts';
import { selectionText } from '../machines/selection_text.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime } from '../base/units.ts';
import { Jobs } from './jobs.tsx';

const t = texts({
  en: {
    title: 'Runbooks', role: 'Runbooks require the admin role or a rule.', none: 'There are no runbooks.', name: 'Name', about: 'Description', schedule: 'Schedule', next: 'Next run (your time)', last: 'Last scheduled run',
    paused: 'Paused by {by}', pause: 'Pause', resume: 'Resume', due: 'Due', result: 'Result', job: 'Job', jobs: 'Jobs', reason: 'Reason', never: 'No run has been due yet.', pattern: 'must match the runbook’s format', formats: 'Formats of the parameters', nodes: 'Nodes',
    among: 'Leave empty for all machines {which}', one: 'It runs on one machine that has {service}', limited: 'Your rules cover only some of the runbook’s machines.', plan: 'Show the plan', run: { one: 'Run on {n} node', other: 'Run on {n} nodes' }, definition: 'Definition', services: 'Services that may start it',
    accepts: 'Every run accepts these risks without asking:', lacking: 'The change has not yet reached {nodes}.',
  },
  ru: {
    title: 'Сценарии', role: 'Для сценариев нужна роль admin или правило.', none: 'Сценариев нет.', name: 'Имя', about: 'Описание', schedule: 'Расписание', next: 'Следующий запуск (ваше время)', last: 'Последний по расписанию',
    paused: 'Приостановлено: {by}', pause: 'Приостановить', resume: 'Возобновить', due: 'Время', result: 'Результат', job: 'Задание', jobs: 'Задания', reason: 'Причина', never: 'Запусков пока не было.', pattern: 'в формате, который задан в сценарии', formats: 'Форматы параметров', nodes: 'Узлы',
    among: 'пусто — все машины {which}', one: 'выполняется на одной машине с сервисом {service}', limited: 'Ваши правила разрешают только часть машин сценария.', plan: 'Показать план', run: { one: 'Выполнить на {n} узле', other: 'Выполнить на {n} узлах' }, definition: 'Определение', services: 'Сервисы, которые могут его запускать',
    accepts: 'Каждый запуск без вопроса принимает эти риски:', lacking: 'Изменение ещё не дошло до {nodes}.',
  },
});

type Run = Schedule['recent'][number];
type Schedule = Required<Schemas['Schedule']>;
type Runbook = Required<Omit<Schemas['Runbook'], 'job' | 'schedule'>> & Pick<Schemas['Runbook'], 'job'> & { schedule: Schedule | null };

const interval = 5000;
const whenOf = ({ when, cron, zone }: Schedule) => when || `${cron} (${zone})`; // the node has no words for an expression that it cannot read
const nextOf = ({ paused, paused_by, next }: Schedule) => (paused ? t('paused', { by: paused_by ?? '' }) : next[0] ? dateAndTime(next[0]) : '–');

export function Runbooks() {
  const isAllowed = mayByRoleOrRule('admin', 'runbook');
  const list = useDocument<{ runbooks: Runbook[] }>(isAllowed ? '/runbooks' : null);
  useEvery(interval, list.refresh);
  const columns: Column<Runbook>[] = [
    { id: 'name', title: t('name'), value: ({ name }) => name, cell: ({ name }) => <a href={link(['runbooks', name])}>{name}</a> },
    { id: 'about', title: t('about'), value: (book) => book.description ?? '', cell: (book) => <span class="wrap">{book.description}</span> },
    { id: 'schedule', title: t('schedule'), value: ({ schedule }) => schedule && whenOf(schedule), cell: ({ schedule }) => schedule && <span class="wrap">{whenOf(schedule)} <span class="warn">{schedule.warnings?.join(' ')}</span></span> },
    { id: 'next', title: t('next'), value: ({ schedule }) => Date.parse(schedule?.next[0] ?? '') || null, cell: ({ schedule }) => schedule && <>{nextOf(schedule)} <span class="wrap bad"><Sentence text={schedule.problem ?? ''} /></span></> },
    { id: 'last', title: t('last'), value: ({ schedule }) => schedule?.recent[0]?.result ?? '', cell: ({ schedule }) => schedule?.recent[0] && <><Status of={ofWork(schedule.recent[0].result)} /> <span class="wrap warn"><Sentence text={schedule.recent[0].warning ?? ''} /></span></> },
  ];
  const empty = <Empty title={t('none')}><CommandLine command="p2p_admin runbook set uptime -- uptime" /></Empty>;
  return (
    <>
      <h1>{t('title')}</h1>
      {!isAllowed && <p class="note warn">{t('role')}</p>}
      {list.error !== null && <ProblemBox error={list.error} />}
      {list.data && <Table label={t('title')} rows={list.data.runbooks} columns={columns} id={({ name }) => name} empty={empty} />}
    </>
  );
}

export function RunbookPage({ name }: { name: string }) {
  const { data: book, error, refresh, reload } = useDocument<Runbook>(path`/runbooks/${name}`);
  useEvery(interval, refresh);
  return (
    <>
      <Back href={link(['runbooks'])}>{t('title')}</Back>
      <h1>{name}</h1>
      <Problems of={{ runbook: name }} />
      {error !== null && <ProblemBox error={error} />}
      {book && <Starter book={book} />}
      {book && book.for?.length > 0 && <Grants book={book} changed={reload} />}
      {book?.schedule && <ScheduleView book={book} schedule={book.schedule} changed={reload} />}
      {book && <section><h2>{t('jobs')}</h2><Jobs runbook={name} /></section>}
    </>
  );
}

function Starter({ book }: { book: Runbook }) {
  const [{ typed }, change] = useDraft(`runbooks/${book.name}`, { typed: new Map<string, string>() });
  const action = useAction();
  // A forgotten value stays undefined, and is refused even if its pattern allows an empty one.
  const params = Object.fromEntries(book.params.map((one) => [one.name, typed.get(one.name) ?? one.default ?? undefined]));
  const selectors = Object.entries(book.select ?? {}).map(([key, terms]) => [key === 'status' ? key : key.replace(/s$/, ''), [terms].flat()] as const);
  const allowed = allowedMachines('admin', `runbook:${book.name}`);
  const selected = useList<{ nodes: { node_id: string }[] }>(allowed && `/cluster/nodes?${query({ fields: 'node_id', ...Object.fromEntries(selectors) })}`, 'nodes').data?.nodes ?? [];
  const own = selected.map((node) => node.node_id).filter((id) => allowed?.has(id));
  const isLimited = own.length > 0 && own.length < selected.length;
  const words = wordsOf(parameter('nodes'));
  const nodes = words.length === 0 && isLimited ? own : words;
  const command = ['p2p_admin run --runbook', book.name, ...Object.entries(params).map((pair) => quoted(pair.join('='))), ...optionsOf('node', nodes)].join(' ');
  const propose = async () => {
    const request = { runbook: book.name, revision: book.revision, params, ...(nodes.length > 0 ? { select: { nodes }, strict_select: true } : {}) };
    const planned = await planJob(request);
    confirmPlan(planned, { title: t('run', { n: planned.plan.nodes.length }), effect: book.description ?? '', command, start: startAsPlanned(request) });
  };
  return (
    <form class="call" onSubmit={action.submit(propose)}>
      {book.description && <p>{book.description}</p>}
      {book.params.map(({ name }) => (
        <label key={name} class="field">
          <span>{name} <small>{t('pattern')}</small></span>
          <input value={params[name] ?? ''} autocapitalize="off" spellcheck={false} onInput={(event) => change({ typed: new Map(typed).set(name, event.currentTarget.value) })} />
        </label>
      ))}
      <label class="field">
        <span>{t('nodes')} <small>{book.in && selectors.length === 0 ? t('one', { service: book.in }) : t('among', { which: selectionText(isLimited ? { nodes: own } : (book.select ?? {})) })}</small></span>
        <input value={parameter('nodes')} autocapitalize="off" spellcheck={false} onInput={(event) => setParameters({ nodes: event.currentTarget.value })} />
      </label>
      {isLimited && <small>{t('limited')}</small>}
      {book.accept?.length > 0 && <p class="note warn">{t('accepts')} <Names of={book.accept} /></p>}
      <div class="row"><button class="primary">{t('plan')}</button></div>
      <CommandLine command={command} />
      {action.error !== null && <ProblemBox error={action.error} />}
      {book.params.length > 0 && (
        <details>
          <summary>{t('formats')}</summary>
          <dl class="facts">{book.params.map(({ name, pattern }) => <div key={name}><dt>{name}</dt><dd><code>{pattern}</code></dd></div>)}</dl>
        </details>
      )}
      {book.job && <details><summary>{t('definition')}</summary><pre tabIndex={0}>{JSON.stringify({ ...book.job, script: undefined }, null, 2)}{'\n'}{book.job.script}</pre></details>}
    </form>
  );
}

function PauseButton({ name, isPaused, changed }: { name: string; isPaused: boolean; changed: () => void }) {
  const { run, error } = useAction();
  const [lacking, setLacking] = useState<string[]>([]);
  const verb = isPaused ? 'resume' : 'pause';
  const toggle = () => run(async () => {
    setLacking((await post<Schedule>(path`/runbooks/${name}/${verb}`, {})).unreachable);
    changed();
    await loadProblems();
  });
  return (
    <>
      {lacking.length > 0 && <p class="note warn">{t('lacking', { nodes: lacking.join(', ') })}</p>}
      <p><ActButton needs="admin" onClick={toggle}>{t(verb)}</ActButton></p>
      {error !== null && <ProblemBox error={error} />}
    </>
  );
}

/** With a schedule, its button pauses both. */
function Grants({ book, changed }: { book: Runbook; changed: () => void }) {
  return (
    <section>
      <h2>{t('services')}</h2>
      <p>{book.for.join(', ')}</p>
      {book.paused_by && <p class="note warn">{t('paused', { by: book.paused_by })}</p>}
      {!book.schedule && <PauseButton name={book.name} isPaused={book.paused_by !== null} changed={changed} />}
    </section>
  );
}

function ScheduleView({ book, schedule, changed }: { book: Runbook; schedule: Schedule; changed: () => void }) {
  const columns: Column<Run>[] = [
    { id: 'due', title: t('due'), value: (run) => Date.parse(run.due), cell: (run) => dateAndTime(run.due) },
    { id: 'result', title: t('result'), value: (run) => run.result, cell: (run) => <Status of={ofWork(run.result)} /> },
    { id: 'job', title: t('job'), value: (run) => run.job_id, cell: ({ job_id: id }) => (id && book.job ? <a href={link(['jobs', id])}>{id}</a> : id) },
    { id: 'reason', title: t('reason'), value: (run) => run.reason, cell: (run) => <span class="wrap long"><Sentence text={[run.reason, run.warning].filter(Boolean).join(' ')} /></span> },
  ];
  return (
    <section>
      <h2>{t('schedule')}</h2>
      <dl class="facts">
        <div><dt><code>{schedule.cron}</code></dt><dd>{whenOf(schedule)}</dd></div>
        <div><dt>{t('next')}</dt><dd>{nextOf(schedule)}</dd></div>
      </dl>
      {schedule.warnings?.map((text) => <p key={text} class="note warn">{text}</p>)}
      <PauseButton name={book.name} isPaused={schedule.paused} changed={changed} />
      <Table label={t('schedule')} rows={schedule.recent} columns={columns} id={(run) => run.due + run.result} empty={<p class="mute">{t('never')}</p>} />
    </section>
  );
}
