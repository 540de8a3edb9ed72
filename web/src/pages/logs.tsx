// The log of all nodes, merged by time, which goes on by itself until one scrolls up.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import { wordsOf } from '../machines/globs.ts';
import { optionsOf } from '../machines/selection.ts';
import { useAction } from '../parts/action.ts';
import { useSettled } from '../parts/loaded.ts';
import { type Entry, useLog, wholeLog } from '../records/follow_log.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { Incomplete, Missing } from '../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { rulesFor } from '../access/rules.ts';
import { may } from '../access/session.ts';
import { download } from '../base/table_file.ts';
import { number, texts } from '../base/texts.ts';
import { clockOrDate, dateAndTime } from '../base/units.ts';
import { Journal } from './journal.tsx';

const t = texts({
  en: {
    title: 'Logs', own: 'p2p_admin', journal: 'Machine logs', source: 'Source', level: 'Level', nodes: 'Nodes', logger: 'Logger', text: 'Text', role: 'Viewing logs requires the operator role.', none: 'No lines match.', lines: 'Log lines',
    later: { one: '{n} new line', other: '{n} new lines' }, end: 'Follow', save: 'Download', dropped: '{n} lines were dropped here',
    earlier: 'Show earlier lines', trace: 'trace', cut: 'Only the last {n} lines are kept on this page.',
    reach: 'A node keeps only its latest lines, and none from before its start. Machine logs has older ones.',
  },
  ru: {
    title: 'Логи', own: 'p2p_admin', journal: 'Логи машин', source: 'Источник', level: 'Уровень', nodes: 'Узлы', logger: 'Модуль', text: 'Текст', role: 'Для логов нужна роль operator.', none: 'Нет подходящих строк.', lines: 'Строки лога',
    later: { one: '{n} новая строка', few: '{n} новые строки', many: '{n} новых строк', other: '{n} новой строки' }, end: 'Следить', save: 'Скачать',
    dropped: 'Здесь пропущено строк: {n}', earlier: 'Показать более ранние', trace: 'трассировка', cut: 'На странице остаются только последние строки ({n}).',
    reach: 'Узел хранит только последние строки и только с момента своего запуска. Более старые есть в логах машины.',
  },
});

const mostLines = 10_000;
const page = 500;
const levels = ['debug', 'info', 'warn', 'error'];

interface Filter {
  level: string;
  nodes: string;
  logger: string;
  text: string;
}
export function Logs() {
  const source = parameter('source') || (!may('operator') && rulesFor('logs').length > 0 ? 'journal' : 'own');
  return (
    <>
      <h1>{t('title')}</h1>
      <div class="tabs" role="group" aria-label={t('source')}>
        {(['own', 'journal'] as const).map((one) => (
          <a key={one} href={link(['logs'], { source: one, nodes: parameter('nodes') })} aria-current={one === source ? 'page' : undefined}>{t(one)}</a>
        ))}
      </div>
      {source === 'journal' ? <Journal /> : may('operator') ? <Viewer /> : <p class="note warn">{t('role')}</p>}
    </>
  );
}

function Viewer() {
  const filter: Filter = { level: parameter('level') || 'info', nodes: parameter('nodes'), logger: parameter('logger'), text: parameter('text') };
  const search = { level: filter.level, node: wordsOf(useSettled(filter.nodes)), logger: wordsOf(useSettled(filter.logger)), q: useSettled(filter.text) };
  const log = useLog(search, true, { page, mostLines });
  const saving = useAction();
  const lines = log.lines ?? [];
  const [following, setFollowing] = useState(true);
  const seen = useRef(0);
  const view = useRef<HTMLDivElement>(null);
  const top = useRef(0);

  useLayoutEffect(() => {
    if (!following) return;
    seen.current = log.added;
    view.current?.scrollTo({ top: view.current.scrollHeight });
  }, [log.lines, following]);

  const later = log.added - seen.current;
  const onScroll = () => {
    if (!view.current) return; // the event has arrived after the page was left
    const { scrollTop, scrollHeight, clientHeight } = view.current;
    if (scrollTop + clientHeight > scrollHeight - 30) setFollowing(true);
    else if (scrollTop < top.current) setFollowing(false);
    top.current = scrollTop;
  };
  const command = ['p2p_admin logs -f', `--level ${filter.level}`, ...optionsOf('node', search.node), ...optionsOf('logger', search.logger), filter.text && `--grep ${quoted(filter.text)}`].filter(Boolean).join(' ');
  const asText = (line: Entry) => `${line.timestamp} ${line.level} ${line.node} ${line.logger} ${line.message}`;
  const save = () => saving.run(async () => {
    const { logs, nodes: asked } = await wholeLog(search);
    download(asked.every((node) => node.outcome === 'ok') ? 'p2p_admin.log' : 'p2p_admin-incomplete.log', 'text/plain', logs.map(asText).join('\n'));
  });
  return (
    <>
      <div class="row filters">
        <label>
          {t('level')}
          <select value={filter.level} onChange={(event) => setParameters({ level: event.currentTarget.value })}>
            {levels.map((level) => <option key={level}>{level}</option>)}
          </select>
        </label>
        {(['nodes', 'logger', 'text'] as const).map((name) => (
          <label key={name}>
            {t(name)} <input value={filter[name]} onInput={(event) => setParameters({ [name]: event.currentTarget.value })} />
          </label>
        ))}
        <button type="button" disabled={saving.isBusy} onClick={save}>{t('save')}</button>
      </div>
      {(log.error ?? saving.error) !== null && <ProblemBox error={log.error ?? saving.error} />}
      <Missing nodes={log.nodes} />
      <div class="log" ref={view} onScroll={onScroll} tabIndex={0} role="region" aria-label={t('lines')}>
        {log.cursor && <button type="button" class="more" onClick={log.showEarlier}>{t('earlier')}</button>}
        {log.isCut && <Incomplete>{t('cut', { n: mostLines })}</Incomplete>}
        {log.lines?.length === 0 && <Empty title={t('none')}><p>{t('reach')}</p></Empty>}
        {lines.slice(following ? -2 * page : 0).map((line, at) => <Line key={line.position ? line.node + line.position : `dropped${at}`} line={line} />)}
      </div>
      {!following && <button type="button" class="primary" onClick={() => setFollowing(true)}>{t('end')}{later > 0 && `: ${t('later', { n: later })}`}</button>}
      <CommandLine command={command} />
    </>
  );
}

export function Line({ line }: { line: Entry }) {
  if (line.dropped !== undefined) return <div class="dropped">{t('dropped', { n: number(line.dropped) })}</div>;
  return (
    <div class={`line ${line.level.toLowerCase()}`}>
      <time dateTime={line.timestamp} title={dateAndTime(line.timestamp)}>{clockOrDate(line.timestamp)}</time> <b>{line.level}</b>{' '}
      <a href={link(['nodes', line.node])}>{line.node}</a> <i>{line.logger}</i> {line.message}{' '}
      {line.trace_id && <a href={link(['traces', line.trace_id], { node: line.node })}>{t('trace')}</a>}
    </div>
  );
}
