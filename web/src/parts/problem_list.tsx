// The problems of the cluster, or of one machine, service or runbook, with what helps. Those with one cause share a row.
import { type IconNode, OctagonAlert, TriangleAlert } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import './problem_list.css';
import { groupsBy } from '../base/groups.ts';
import type { ProblemGroup } from '../problems/problem_groups.ts';
import { concerns, followProblems, groupsOf, hrefOf, loadProblems, type Reported, reported, reportError, type Subject } from '../problems/problems.ts';
import type { Done } from '../problems/repairs.tsx';
import { link } from '../base/route.ts';
import { may } from '../access/session.ts';
import { number, texts } from '../base/texts.ts';
import { dateAndTime } from '../base/units.ts';
import { CommandLine } from './copy.tsx';
import { Icon } from './icon.tsx';
import { Names } from './names.tsx';
import { ProblemActions } from './problem_actions.tsx';
import { type EndView, ProblemEnd } from './problem_end.tsx';
import { Sentence } from './sentence.tsx';

const t = texts({
  en: {
    problems: 'Problems', problem: 'Problem', warning: 'Warning', more: 'and {n} more', remedy: 'What to do', muted: 'Muted until {time}:', mutes: 'Mutes', effects: 'As a result',
    unread: 'The list of problems could not be read: {why}',
  },
  ru: {
    problems: 'Проблемы', problem: 'Проблема', warning: 'Предупреждение', more: 'и ещё {n}', remedy: 'Что делать', muted: 'Заглушено до {time}:', mutes: 'Заглушённые машины', effects: 'Как следствие',
    unread: 'Не удалось получить список проблем: {why}',
  },
});

/** For the common codes. The node's own text is always in English. */
const headlines = {
  en: {
    node_missing: 'Missing machine', node_silent: 'Silent machine', node_draining: 'Drained machine', unit_failed: 'Failed unit', disk_full: 'Full disk', inodes_full: 'Few free inodes',
    service_not_running: 'Copy is down', service_update_failed: 'Failed update', service_unhealthy: 'Failed health check', service_restarting: 'Repeated restarts',
    service_runs_nowhere: 'Service is down', copies_missing: 'Too few copies', service_versions_differ: 'Different versions',
    scheduled_run_failed: 'Unsuccessful scheduled run', schedule_blocked: 'Blocked schedule', receiver_failing: 'Undelivered notifications', no_majority: 'No majority of coordinators',
    service_raised: 'Raised by a service', health_warning: 'Warning of a health check', method_failing: 'Failing method', method_broken: 'Broken method', runbook_accepts_outage: 'Runbook accepts outages', limit_without_controller: 'Limits are not enforced',
    not_started_at_boot: 'Not started at boot', security_updates_left_out: 'Security updates were left out', releases_differ: 'Different releases',
  },
  ru: {
    node_missing: 'Машина недоступна', node_silent: 'Машина не отвечает', node_draining: 'Машина выведена', unit_failed: 'Сбой юнита', disk_full: 'Диск заполнен', inodes_full: 'Мало свободных inode',
    service_not_running: 'Копия не работает', service_update_failed: 'Обновление не удалось', service_unhealthy: 'Копия неисправна', service_restarting: 'Частые перезапуски',
    service_runs_nowhere: 'Сервис нигде не работает', copies_missing: 'Не хватает копий', service_versions_differ: 'Версии различаются',
    scheduled_run_failed: 'Запуск по расписанию не удался', schedule_blocked: 'Расписание не выполняется', receiver_failing: 'Уведомления не доходят', no_majority: 'Нет большинства координаторов',
    service_raised: 'Сообщение сервиса', health_warning: 'Предупреждение проверки', method_failing: 'Сбои метода', method_broken: 'Метод не работает', runbook_accepts_outage: 'Сценарий допускает простой', limit_without_controller: 'Лимиты не действуют',
    not_started_at_boot: 'Нет запуска при загрузке', security_updates_left_out: 'Пропущены обновления безопасности', releases_differ: 'Выпуски различаются',
  },
};
const headline = texts(headlines);
const hasHeadline = (code: string): code is keyof typeof headlines.en => Object.hasOwn(headlines.en, code);

const shownRows = 5;
const shownLines = 3;
const shownSubjects = 5;
const keyOf = (row: Reported) => JSON.stringify([row.code, row.subject, row.scope, row.nodes, row.text.replace(/\d/g, '')]);

/** The frame of a row in a `ProblemList`. With `href`, it is a region that its linked title names. */
export function ProblemRow({ level, icon, title, remark, href, children }: { level: 'bad' | 'warn'; icon?: IconNode; title: string; remark?: string | false; href?: string; children: ComponentChildren }) {
  return (
    <li class={level}>
      <Icon of={icon ?? (level === 'bad' ? OctagonAlert : TriangleAlert)} />
      <div role={href ? 'region' : undefined} aria-label={href && title}>
        <h2>{href ? <a href={href}>{title}</a> : title} {remark && <small>{remark}</small>}</h2>
        {children}
      </div>
    </li>
  );
}

/** The first `most` list items, and the others on request. */
export function Lines({ most, children: items }: { most: number; children: ComponentChildren[] }) {
  const [showsAll, setShowsAll] = useState(false);
  return (
    <>
      <ul>{showsAll ? items : items.slice(0, most)}</ul>
      {!showsAll && items.length > most && <button type="button" class="quiet" onClick={() => setShowsAll(true)}>{t('more', { n: items.length - most })}</button>}
    </>
  );
}

function Line({ row, node, done }: { row: Reported; node?: string | undefined; done: Done }) {
  const nodes = node && row.nodes.includes(node) ? [node] : row.nodes;
  const text = <Sentence text={row.short_text ?? row.text} />;
  const href = hrefOf(row);
  return (
    <li>
      <p lang="en">{href === location.hash ? text : <a href={href}>{text}</a>}</p>
      {groupsBy(nodes.filter((id) => row.muted?.[id]), (id) => row.muted![id]!).map(([until, ids]) => (
        <p key={until} class="mute">{t('muted', { time: dateAndTime(until) })} <Names of={ids} />. {may('admin') && <a href={link(['notifications'])}>{t('mutes')}</a>}</p>
      ))}
      <ProblemActions row={row} nodes={nodes} done={done} />
    </li>
  );
}

/** What follows from a group's causes, without the buttons that those have already. */
export function Effects({ of: { causes, effects }, node, done }: { of: ProblemGroup; node?: string | undefined; done: Done }) {
  const isOffered = (row: Reported, action: string) => causes.some((cause) => cause.scope.service === row.scope.service && cause.actions?.includes(action));
  if (effects.length === 0) return null;
  return (
    <div class="effects">
      <small>{t('effects')}</small>
      <Lines most={shownLines}>
        {effects.map((row) => <Line key={keyOf(row)} row={{ ...row, actions: (row.actions ?? []).filter((action) => !isOffered(row, action)) }} node={node} done={done} />)}
      </Lines>
    </div>
  );
}

export function Remedies({ of: { causes, effects } }: { of: ProblemGroup }) {
  return (
    <details>
      <summary>{t('remedy')}</summary>
      {groupsBy([...causes, ...effects], (row) => row.remedy ?? '').map(([remedy, [first]]) => (
        <div key={remedy}>
          <p lang="en"><Sentence text={remedy} /></p>
          <CommandLine command={first!.hint} />
        </div>
      ))}
    </details>
  );
}

export function GroupRow({ group, node, done }: { group: ProblemGroup; node?: string | undefined; done: Done }) {
  const { code, severity } = group.causes[0]!;
  const subjects = [...new Set(group.causes.flatMap(({ scope, nodes }) => scope.service ?? scope.runbook ?? scope.receiver ?? nodes))];
  return (
    <ProblemRow level={severity === 'warning' ? 'warn' : 'bad'} title={hasHeadline(code) ? headline(code) : t(severity)} remark={group.causes.length > 1 && (subjects.length > shownSubjects ? number(group.causes.length) : subjects.join(', '))}>
      <Lines most={severity === 'warning' ? 1 : shownLines}>{group.causes.map((row) => <Line key={keyOf(row)} row={row} node={node} done={done} />)}</Lines>
      <Effects of={group} node={node} done={done} />
      <Remedies of={group} />
    </ProblemRow>
  );
}

/** `rows` makes the rows, and gives their buttons the function that reports a repair. */
export function ProblemList({ rows, most = shownRows }: { rows: (done: Done) => ComponentChildren[]; most?: number | undefined }) {
  const [showsAll, setShowsAll] = useState(false);
  const [outcome, setOutcome] = useState('');
  useEffect(() => {
    if (reported.value) void loadProblems(); // a message may be newer than the list
  }, []);
  const all = rows((sentence) => {
    setOutcome(sentence);
    followProblems();
  });
  const shown = showsAll ? all : all.slice(0, most);
  return (
    <>
      {reportError.value !== null && <p class="note bad"><Sentence text={t('unread', { why: reportError.value })} /></p>}
      {outcome && <p class="note" role="status">{outcome}</p>}
      {all.length > 0 && (
        <ul class="problems" aria-label={t('problems')}>
          {shown}
          {all.length > shown.length && <li class="rest"><button type="button" class="quiet" onClick={() => setShowsAll(true)}>{t('more', { n: all.length - shown.length })}</button></li>}
        </ul>
      )}
    </>
  );
}

/** Says when the last of `rows` has ended; null if there has been none. */
export function useProblemEnd(rows: Reported[], { node, view }: { node?: string | undefined; view?: EndView }) {
  const seen = useRef(new Map<string, Reported>()).current; // by service
  for (const row of rows) {
    const key = row.scope.machine ? (row.scope.service ?? '') : '';
    seen.set(key, { ...row, nodes: node ? [node] : [...new Set([...(seen.get(key)?.nodes ?? []), ...row.nodes])] });
  }
  return rows.length === 0 && seen.size > 0 && reportError.value === null ? <ProblemEnd former={[...seen.values()]} view={view} /> : null;
}

/** `shown`: an action for which the page has a button of its own. */
export function Problems({ of: subject, shown }: { of: Subject; shown?: string }) {
  const rows = (reported.value ?? []).filter((row) => concerns(row, subject)).map((row) => ({ ...row, actions: (row.actions ?? []).filter((action) => action !== shown) }));
  const end = useProblemEnd(rows, subject);
  return (
    <>
      <ProblemList rows={(done) => groupsOf(rows).map((group) => <GroupRow key={group.key} group={group} node={subject.node} done={done} />)} />
      {end}
    </>
  );
}
