// The recent crashes of a service, each with its last lines.
import { shortHash } from '../../services/deployments.ts';
import { CommandLine, quoted } from '../../parts/copy.tsx';
import type { Loaded } from '../../parts/loaded.ts';
import { Missing } from '../../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../../parts/problem.tsx';
import { texts } from '../../base/texts.ts';
import { ago, dateAndTime } from '../../base/units.ts';
import { Lacking, Uncovered } from './lacking.tsx';
import { completeSince, type Crash, type CrashList, runsOf, secondsOf } from './records.ts';
import { useFirstOf } from './show_more.tsx';

const t = texts({
  en: {
    title: 'Crashes', role: 'Viewing crashes requires the operator role.', none: 'No crashes are recorded.', memory: 'Out of memory', signal: 'Killed by signal {n}', status: 'Exit status {n}', start: 'Failed to start', ended: 'Ended unexpectedly',
    starting: 'while starting', lines: 'Last lines on {node}, {time}', quiet: 'It wrote nothing.', times: '{n} times', timesOrMore: '{n}+ times', omitted: 'Older crashes that are not listed: {n}',
    earlier: { one: '{n} earlier crash like this', other: '{n} earlier crashes like this' },
  },
  ru: {
    title: 'Сбои', role: 'Для просмотра сбоев нужна роль operator.', none: 'Сбоев не было.', memory: 'Не хватило памяти', signal: 'Завершён сигналом {n}', status: 'Код выхода {n}', start: 'Не запустился', ended: 'Неожиданно завершился',
    starting: 'при запуске', lines: 'Последние строки на {node}, {time}', quiet: 'Процесс ничего не вывел.', times: '×{n}', timesOrMore: '×{n}+', omitted: 'Не показано более ранних сбоев: {n}',
    earlier: { one: 'Ещё {n} такой сбой', few: 'Ещё {n} таких сбоя', many: 'Ещё {n} таких сбоев', other: 'Ещё {n} таких сбоя' },
  },
});

function verdictOf({ out_of_memory, signal, exit_status, starting }: Crash): string {
  const how = out_of_memory ? t('memory') : signal !== null ? t('signal', { n: signal }) : exit_status !== null ? t('status', { n: exit_status }) : '';
  if (!how) return t(starting ? 'start' : 'ended');
  return starting ? `${how} ${t('starting')}` : how;
}

function LastLines({ crash }: { crash: Crash }) {
  return crash.last_lines.length > 0 ? <pre>{crash.last_lines.join('\n')}</pre> : <p class="mute">{t('quiet')}</p>;
}

const placeOf = (crash: Crash) => t('lines', { node: crash.node_id, time: dateAndTime(crash.at) });
const idOf = (crash: Crash) => `${crash.node_id} ${crash.number}`;

function Run({ run, isOpen, isCut }: { run: Crash[]; isOpen: boolean; isCut: boolean }) {
  const [crash, ...earlier] = run as [Crash, ...Crash[]];
  return (
    <li class="bad">
      <div class="entry">
        <b>{verdictOf(crash)}</b>
        {crash.package && <code class="chip">{shortHash(crash.package)}</code>}
        {run.length > 1 && <span class="chip">{t(isCut ? 'timesOrMore' : 'times', { n: run.length })}</span>}
        <time dateTime={crash.at} title={dateAndTime(crash.at)}>{ago(crash.at)}</time>
      </div>
      <p lang="en">{crash.reason}</p>
      <details open={isOpen}>
        <summary>{placeOf(crash)}</summary>
        <LastLines crash={crash} />
      </details>
      {earlier.length > 0 && (
        <details>
          <summary>{t('earlier', { n: earlier.length })}</summary>
          {earlier.map((one) => <details key={idOf(one)}><summary>{placeOf(one)}</summary><LastLines crash={one} /></details>)}
        </details>
      )}
    </li>
  );
}

/** `silent`: nodes that the page has named already. */
export function Crashes({ service, nodes, silent, crashes: { data, error }, isAllowed }: { service: string; nodes: string[]; silent: Set<string>; crashes: Loaded<CrashList>; isAllowed: boolean }) {
  const [runs, more] = useFirstOf(runsOf(data?.crashes ?? []), 3);
  const since = data ? completeSince(data) : 0;
  return (
    <section id="crashes" aria-label={t('title')}>
      <h2>{t('title')}</h2>
      {isAllowed ? <Uncovered service={service} nodes={nodes} /> : <Lacking service={service} text={t('role')} />}
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={data?.nodes.filter((node) => !silent.has(node.node_id))} />
      {data && runs.length === 0 && <Empty title={t('none')} />}
      {runs.length > 0 && <ol class="timeline">{runs.map((run, at) => <Run key={idOf(run.at(-1)!)} run={run} isOpen={at === 0} isCut={secondsOf(run.at(-1)!.at) <= since} />)}</ol>}
      {more}
      {data && data.omitted > 0 && <p><small>{t('omitted', { n: data.omitted })}</small></p>}
      {runs.length > 0 && <CommandLine command={`p2p_admin crashes ${quoted(service)}`} />}
    </section>
  );
}
