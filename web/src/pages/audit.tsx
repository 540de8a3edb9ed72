// Who did what, where and when, on all nodes. Each look is recorded as well, so the list is asked for only on request.
import { Download } from 'lucide';
import { useEffect, useMemo, useState } from 'preact/hooks';

import { getExact } from '../api/api.ts';
import { withZone } from '../base/typed_time.ts';
import { useAction } from '../parts/action.ts';
import { Icon } from '../parts/icon.tsx';
import { type AuditEntry, type AuditList, recordingOf, textOfAct, whoDid, withMergedShells } from '../records/audit.ts';
import { nodes } from '../cluster/live.ts';
import { AuditFacts, factsOf } from '../parts/audit_facts.tsx';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { Incomplete, Missing, Reasons } from '../parts/incomplete.tsx';
import { Names } from '../parts/names.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { allowedMachines, mayByRoleOrRule } from '../access/rules.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import { clockOrDate } from '../base/units.ts';
import { downloadAudit } from '../records/audit_file.ts';

const t = texts({
  en: {
    retired: 'the records of retired machines are missing ({total} in all)',
    title: 'Audit log', role: 'Viewing the audit log requires the admin role or a rule.', user: 'User', action: 'Action', node: 'Node', since: 'Since', until: 'Until', about: 'About', limited: 'Your rules allow reading the records of:', show: 'Show', when: 'Time', who: 'User', outcome: 'Outcome', what: 'Action',
    none: 'No records match.', earlier: 'Show earlier records', denied: 'denied', unknown: 'outcome unknown', times: '{n} times', trace: 'trace', replay: 'replay', records: 'Records', hint: 'User is who acted, and About is the user or group whose access is concerned. Action also accepts a command, such as user rm or cp. Names accept wildcards, such as web-*. Since and Until accept 2h, 7d, or a date or time in this browser’s zone.', loading: 'Loading records from the nodes …',
    save: 'Download CSV', saving: '{n} records read …', lacking: 'The file lacks the records of',
  },
  ru: {
    retired: 'записи выведенных из кластера машин отсутствуют (всего машин: {total})',
    title: 'Журнал аудита', role: 'Для просмотра журнала нужна роль admin или правило.', user: 'Пользователь', action: 'Действие', node: 'Узел', since: 'С', until: 'По', about: 'О ком', limited: 'Ваши правила разрешают читать записи машин:', show: 'Показать', when: 'Время', who: 'Кто', outcome: 'Итог', what: 'Что',
    none: 'Нет подходящих записей.', earlier: 'Показать более ранние', denied: 'отказано', unknown: 'итог неизвестен', times: 'раз: {n}', trace: 'трассировка', replay: 'запись', records: 'Записи', hint: 'Пользователь — кто действовал; «О ком» — чей доступ затронут. Действием может быть команда: user rm, cp. В именах можно писать *: web-*. «С» и «По»: 2h, 7d или дата.', loading: 'Загрузка записей с узлов …',
    save: 'Скачать CSV', saving: 'Прочитано записей: {n} …', lacking: 'В файле нет записей узлов',
  },
});

const filters = ['user', 'about', 'action', 'node', 'since', 'until'] as const;
type Filter = Record<(typeof filters)[number], string>;
const placeholders: Filter = { user: 'alice', about: 'eve', action: 'deploy*', node: 'web-*', since: '2h', until: '1h' };
const pageSize = 200;

export function Audit() {
  return (
    <>
      <h1>{t('title')}</h1>
      {mayByRoleOrRule('admin', 'audit') ? (may('admin') || nodes.value) && <Viewer /> : <p class="note warn">{t('role')}</p>}
    </>
  );
}

function Details({ entry }: { entry: AuditEntry }) {
  const recording = recordingOf(entry);
  if (recording) return may('admin') && <a href={link(['recordings', entry.object, recording])}>{t('replay')}</a>;
  return entry.action === 'rpc' && entry.trace_id ? <a href={link(['traces', entry.trace_id], { node: entry.node })}>{t('trace')}</a> : null;
}

/** The machines whose records the user's rules open; null if that is all of them. */
function ownMachines(): string[] | null {
  const allowed = allowedMachines('admin', 'audit');
  return allowed && nodes.value?.some((node) => !allowed.has(node.node_id)) ? [...allowed] : null;
}

function DownloadButton({ filter }: { filter: string }) {
  const { run, isBusy, error } = useAction();
  const [count, setCount] = useState(0);
  const [missing, setMissing] = useState<string[]>([]);
  const save = () => run(async () => setMissing((await downloadAudit(filter, setCount)).map((node) => node.node_id)));
  return (
    <>
      <p class="row">
        <button type="button" class="quiet" disabled={isBusy} onClick={save}><Icon of={Download} /> {t('save')}</button>
        {isBusy && <span class="mute" role="status">{t('saving', { n: count })}</span>}
      </p>
      {missing.length > 0 && <Incomplete>{t('lacking')} <Names of={missing} /></Incomplete>}
      {error !== null && <ProblemBox error={error} />}
    </>
  );
}

function Viewer() {
  const given = Object.fromEntries(filters.map((name) => [name, parameter(name)])) as Filter;
  const [typed, setTyped] = useState(given);
  const [times, setTimes] = useState(0);
  const [entries, setEntries] = useState<AuditEntry[] | null>(null);
  const [last, setLast] = useState<AuditList | null>(null);
  const [error, setError] = useState<unknown>(null);
  const own = ownMachines();
  const asked = { ...given, node: given.node || (own?.join(',') ?? ''), since: withZone(given.since), until: withZone(given.until, true) };
  const chosen = new URLSearchParams(Object.entries(asked).filter(([, value]) => value)).toString();

  const stop = useMemo(() => new AbortController(), [chosen, times]);
  const load = (before: AuditEntry[], cursor: string) =>
    getExact<AuditList>(`/cluster/audit?limit=${pageSize}&${chosen}${cursor && `&cursor=${encodeURIComponent(cursor)}`}`, { signal: stop.signal }).then(
      (list) => {
        setLast(list);
        setEntries([...before, ...list.audit]);
        setError(null);
      },
      (problem: unknown) => !stop.signal.aborted && setError(problem),
    );
  useEffect(() => {
    setTyped(given); // after Back, the fields must be those of the records
    setEntries(null);
    setLast(null);
    load([], '');
    return () => stop.abort();
  }, [stop]);

  const outcomeOf = (entry: AuditEntry) => [entry.decision === 'deny' ? `${t('denied')}: ${entry.outcome}` : entry.outcome, entry.state === 'unknown' && t('unknown'), entry.count && t('times', { n: entry.count })].filter(Boolean).join(', ');
  const columns: Column<AuditEntry>[] = [
    { id: 'when', title: t('when'), value: (entry) => entry.ts, cell: (entry) => <time dateTime={entry.ts}>{clockOrDate(entry.ts)}</time> },
    { id: 'who', title: t('who'), value: whoDid },
    { id: 'node', title: t('node'), value: (entry) => entry.node, cell: (entry) => <a href={link(['nodes', entry.node])}>{entry.node}</a> },
    { id: 'outcome', title: t('outcome'), value: outcomeOf, cell: (entry) => (entry.outcome === 'ok' && !entry.count ? <Status of="ok" /> : <span class={entry.decision === 'deny' || entry.outcome === 'failed' ? 'bad' : ''}><Sentence text={outcomeOf(entry)} /></span>) },
    {
      id: 'what',
      title: t('what'),
      value: (entry) => [textOfAct(entry), ...factsOf(entry)].join('\n'),
      cell: (entry) => <span class="wrap"><code>{textOfAct(entry)}</code> <Details entry={entry} /><AuditFacts entry={entry} /></span>,
    },
  ];
  const show = (event: Event) => {
    event.preventDefault();
    setParameters(Object.fromEntries(filters.map((name) => [name, typed[name].trim()])));
    setTimes(times + 1);
  };
  const options = filters.filter((name) => asked[name]).map((name) => `--${name} ${quoted(asked[name])}`);
  return (
    <>
      <form class="row filters" onSubmit={show}>
        {filters.map((name) => (
          <label key={name}>
            {t(name)} <input class="word" value={typed[name]} placeholder={placeholders[name]} aria-describedby="filter-hint" onInput={(event) => setTyped({ ...typed, [name]: event.currentTarget.value })} />
          </label>
        ))}
        <button class="primary">{t('show')}</button>
      </form>
      <p class="mute" id="filter-hint">{t('hint')}</p>
      {own && <p class="mute">{t('limited')} <Names of={own} /></p>}
      {last?.warnings?.map((warning) => <p key={warning} class="note warn"><Sentence text={warning} /></p>)}
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={last?.nodes} />
      {last?.retired && <Reasons reasons={last.retired.map(({ node_id }) => [node_id, t('retired', { total: last.retired_total ?? 0 })])} />}
      {!entries && error === null && <p class="mute" role="status">{t('loading')}</p>}
      {entries && <div class="audit"><Table label={t('records')} isPart={Boolean(last?.next_cursor)} rows={withMergedShells(entries)} columns={columns} id={(entry) => `${entry.node} ${entry.seq} ${entry.ts}`} empty={<Empty title={t('none')} />} /></div>}
      {last?.next_cursor && entries && <button type="button" class="more" onClick={() => load(entries, last.next_cursor!)}>{t('earlier')}</button>}
      {Boolean(entries?.length) && <DownloadButton key={chosen} filter={chosen} />}
      <CommandLine command={['p2p_admin audit', ...options].join(' ')} />
    </>
  );
}
