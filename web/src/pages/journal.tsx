// The journal of one machine, or of all that are selected.
import { query } from '../api/api.ts';
import { withZone } from '../base/typed_time.ts';
import { withoutEscapes } from '../terminal/escapes.ts';
import { wordsOf } from '../machines/globs.ts';
import { type Entry, mostRows, type Row, useJournal } from '../records/journal.ts';
import { CommandLine } from '../parts/copy.tsx';
import { useSettled } from '../parts/loaded.ts';
import { LogView } from '../parts/log_view.tsx';
import { Incomplete, Missing } from '../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { ParameterField, SelectionFields, SelectionNotes } from '../parts/selection.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { allowedMachines } from '../access/rules.ts';
import { optionsOf, selectionOptions, useSelection } from '../machines/selection.ts';
import { download } from '../base/table_file.ts';
import { texts } from '../base/texts.ts';
import { bytes, clockOrDate } from '../base/units.ts';

const t = texts({
  en: {
    role: 'Reading machine logs requires the admin role or a rule for the machine.', nodes: 'Nodes', unit: 'Unit', priority: 'Priority', all: 'all', text: 'Text', since: 'Since', follow: 'Follow', refresh: 'Refresh', save: 'Download',
    entries: 'Journal entries', none: 'No entries match.', loading: 'Loading …', earlier: 'Show earlier entries', cut: 'This page keeps only the last {n} entries. Narrow the filter to see others.',
    ended: 'The connection has ended, so no new entries arrive. Press Refresh to continue.', long: '[cut; the message has {size}]',
  },
  ru: {
    role: 'Для логов машины нужна роль admin или правило для неё.', nodes: 'Узлы', unit: 'Юнит', priority: 'Важность', all: 'все', text: 'Текст', since: 'За период', follow: 'Следить', refresh: 'Обновить', save: 'Скачать',
    entries: 'Записи журнала', none: 'Нет подходящих записей.', loading: 'Загрузка …', earlier: 'Показать более ранние', cut: 'Страница хранит только последние записи ({n}). Сузьте фильтр, чтобы увидеть другие.',
    ended: 'Соединение закрыто, новые записи не поступают. Нажмите «Обновить», чтобы продолжить.', long: '[обрезано; полный размер {size}]',
  },
});

const priorities = ['emerg', 'alert', 'crit', 'err', 'warning', 'notice', 'info', 'debug'];

export function Journal({ node }: { node?: string }) {
  const allowed = allowedMachines('admin', 'logs');
  if (allowed && (node ? !allowed.has(node) : allowed.size === 0)) return <p class="note warn">{t('role')}</p>;
  return <Viewer node={node} allowed={allowed} />;
}

function Viewer({ node, allowed }: { node: string | undefined; allowed: Set<string> | null }) {
  const selection = useSelection();
  const { label, where } = selection;
  const named = node ? [node] : wordsOf(parameter('nodes'));
  const nodes = allowed && named.length === 0 && !selection.ids ? [...allowed] : named;
  const filter = { unit: wordsOf(parameter('unit')), priority: [parameter('priority')], grep: [parameter('text')], since: [withZone(parameter('since'))] };
  const follows = parameter('follow') === '1';
  const settled = useSettled(query({ node: nodes.join(','), label, where, ...filter }));
  const journal = useJournal(selection.error === null ? settled : null, follows);
  const { rows, state } = journal;
  const options = Object.entries({ ...filter, node: [nodes.join(',')] }).flatMap(([name, values]) => optionsOf(name, values.filter(Boolean)));
  const command = ['p2p_admin logs', filter.unit.length === 0 && '--journal', ...options, ...selectionOptions(selection), follows && '-f'].filter(Boolean).join(' ');
  return (
    <>
      {!node && <div class="fields"><ParameterField name="nodes" title={t('nodes')} example="web-*" /><SelectionFields /></div>}
      <div class="fields many">
        <ParameterField name="unit" title={t('unit')} example="nginx" />
        <label class="field">
          {t('priority')}
          <select value={parameter('priority')} onChange={(event) => setParameters({ priority: event.currentTarget.value })}>
            <option value="">{t('all')}</option>
            {priorities.map((one) => <option key={one}>{one}</option>)}
          </select>
        </label>
        <ParameterField name="text" title={t('text')} />
        <ParameterField name="since" title={t('since')} example="1h" />
        <button type="button" aria-pressed={follows} onClick={() => setParameters({ follow: follows ? '' : '1' })}>{t('follow')}</button>
        <button type="button" onClick={journal.restart}>{t('refresh')}</button>
        <button type="button" onClick={() => download(journal.isCut || journal.cursor ? `journal-last-${rows.length}.log` : 'journal.log', 'text/plain', rows.map(asText).join(''))}>{t('save')}</button>
      </div>
      <SelectionNotes selection={selection} />
      {journal.error !== null && <ProblemBox error={journal.error} />}
      <Missing nodes={journal.nodes} />
      {state === 'ended' && <p class="note warn" role="alert">{t('ended')}</p>}
      {(rows.length > 0 || (journal.error ?? selection.error) === null) && (
        <LogView label={t('entries')}>
          {(journal.isCut || (journal.cursor && rows.length >= mostRows)) && <Incomplete>{t('cut', { n: rows.length })}</Incomplete>}
          {journal.cursor && rows.length < mostRows && <button type="button" class="more" disabled={state === 'loading'} onClick={journal.earlier}>{t('earlier')}</button>}
          {rows.length === 0 && <Empty title={t(state === 'loading' ? 'loading' : 'none')} />}
          {rows.map((row) => <Line key={row.id} row={row} showsNode={!node} />)}
        </LogView>
      )}
      <CommandLine command={command} />
    </>
  );
}

const sourceOf = ({ identifier, unit, pid }: Entry): string => `${identifier ?? unit ?? ''}${pid ? `[${pid}]` : ''}`;

/** Further lines are indented, so that a message cannot pass for another entry. */
const messageOf = ({ message, message_bytes }: Entry): string =>
  withoutEscapes(message).replace(/\r\n?|\n/g, '\n    ') + (message_bytes ? ` ${t('long', { size: bytes(message_bytes) })}` : '');

const asText = (row: Row): string =>
  'notice' in row ? `-- ${row.node ?? ''} ${row.reason}\n` : `${row.timestamp} ${row.node} ${row.priority} ${sourceOf(row)}: ${messageOf(row)}\n`;

function Line({ row, showsNode }: { row: Row; showsNode: boolean }) {
  if ('notice' in row) return <div class="dropped">{row.node && `${row.node}: `}{row.reason}</div>;
  const severity = priorities.indexOf(row.priority);
  return (
    <div class={`line ${severity < 4 ? 'error' : severity === 4 ? 'warn' : ''}`}>
      <time dateTime={row.timestamp} title={row.timestamp}>{clockOrDate(row.timestamp)}</time> {showsNode && <a href={link(['nodes', row.node])}>{row.node}</a>}{showsNode && ' '}
      <b>{row.priority}</b> <i title={row.unit ?? ''}>{sourceOf(row)}</i> {messageOf(row)}
    </div>
  );
}
