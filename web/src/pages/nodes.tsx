// All machines of the cluster, with the facts that the user has chosen as columns.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

import { get, query, type Schemas } from '../api/api.ts';
import { factTitle } from '../machines/fact_titles.ts';
import { factsPath, type MachineFacts, plainFact } from '../machines/facts.ts';
import { nodes, ownAddress, samples } from '../cluster/live.ts';
import { isOff, type Node, routeOf } from '../api/model.ts';
import { useAction } from '../parts/action.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { FactValue, Meter } from '../parts/fact.tsx';
import { LabelForm, Labels, pairsOf } from '../parts/labels.tsx';
import { useDocument, useEvery, useList, useSettled } from '../parts/loaded.ts';
import { MissingFacts } from '../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { SelectionFields, SelectionNotes } from '../parts/selection.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, matching, Table } from '../parts/table.tsx';
import { link, parameter, setParameters } from '../base/route.ts';
import { selectionOptions, useSelection } from '../machines/selection.ts';
import { isLocal, may } from '../access/session.ts';
import { number, texts } from '../base/texts.ts';
import { ago } from '../base/units.ts';

const t = texts({
  en: {
    nodes: 'Nodes', node: 'Node', status: 'Status', role: 'Role', address: 'Address', cpu: 'CPU', memory: 'Memory', services: 'Services',
    rtt: 'Round trip', seen: 'Last seen', version: 'Version', tags: 'Tags', labels: 'Labels', all: 'all', missing: 'missing', filter: 'Filter by status',
    alone: 'This is the only node in the cluster. To add a worker, run:', none: 'No machines match.', asOf: 'Facts as of',
    columns: 'Columns', fact: 'Fact to add as a column', add: 'Add column', remove: 'Remove the column {key}', exact: 'One key, without wildcards', details: 'Cluster details',
    relabel: { one: 'Labels of this machine', other: 'Labels of these {n} machines' },
    unknown: 'No machine has the fact {key}.',
  },
  ru: {
    nodes: 'Узлы', node: 'Узел', status: 'Состояние', role: 'Роль', address: 'Адрес', cpu: 'ЦП', memory: 'Память', services: 'Сервисы',
    rtt: 'Задержка', seen: 'Ответ', version: 'Версия', tags: 'Теги', labels: 'Метки', all: 'все', missing: 'недоступные', filter: 'Фильтр по состоянию',
    alone: 'Пока это единственный узел. Запустите ещё один:', none: 'Нет подходящих машин.', asOf: 'Факты на момент',
    columns: 'Столбцы', fact: 'Факт для нового столбца', add: 'Добавить столбец', remove: 'Убрать столбец {key}', exact: 'Один ключ, без масок', details: 'Данные кластера',
    relabel: 'Метки этих машин ({n})',
    unknown: 'Ни у одной машины нет факта {key}.',
  },
});

const defaultKeys = ['os.name', 'disks./.used_percent'];
/** A glob could stand for thousands of columns. */
const exactKey = String.raw`[^!*?\[,][^*?\[,]*`;
const factInterval = 30_000;

/** What the node says of itself, or what the others say of it when it is not there. */
export function stateOf(node: Node): string {
  return node.status !== 'alive' ? node.status : node.state === 'ready' ? 'alive' : node.state;
}

type Load = 'cpu_percent' | 'memory_percent';

/** Follows the samples by itself, so that a new sample does not render the whole table again. */
export function LoadMeter({ node, load }: { node: Node; load: Load }) {
  return <Meter value={samples.value.at(-1)?.nodes[node.node_id]?.[load] ?? node[load]} />;
}

function loadColumn(id: 'cpu' | 'memory'): Column<Node> {
  const load: Load = `${id}_percent`;
  const now = samples.peek().at(-1)?.nodes ?? {};
  return { id, title: t(id), value: (n) => now[n.node_id]?.[load] ?? n[load], cell: (n) => <LoadMeter node={n} load={load} /> };
}

function factColumns(keys: string[], machines: MachineFacts[], rows: Node[]): Column<Node>[] {
  const byName = new Map(machines.map((machine) => [machine.node_id, machine]));
  const of = (node: Node) => byName.get(node.node_id);
  const columns = keys.map((key): Column<Node> => ({
    id: `fact.${key}`,
    title: factTitle(key),
    savedTitle: key,
    value: (n) => plainFact(of(n)?.facts[key]),
    cell: (n) => <span class="cell-text"><FactValue machine={of(n)} name={key} /></span>,
  }));
  if (keys.length > 0 && rows.some(isOff))
    columns.push({ id: 'as_of', title: t('asOf'), value: (n) => of(n)?.as_of, cell: (n) => <span class={isOff(n) ? 'warn' : 'mute'}>{of(n)?.as_of ? ago(of(n)!.as_of!) : '–'}</span> });
  return columns;
}

function nodeColumns(rows: Node[], facts: Column<Node>[], withDetails: boolean): Column<Node>[] {
  const any = (member: 'labels' | 'tags') => rows.some((node) => pairsOf(node[member]).length > 0);
  const code = (id: 'address' | 'version' | 'tags', value: (node: Node) => string | undefined): Column<Node> => ({ id, title: t(id), value, cell: (n) => <code>{value(n)}</code> });
  const columns: (Column<Node> | false)[] = [
    { id: 'node', title: t('node'), value: (n) => n.node_id, cell: (n) => <a href={link(['nodes', n.node_id])}>{n.node_id}</a> },
    { id: 'status', title: t('status'), value: stateOf, cell: (n) => <Status of={stateOf(n)} /> },
    any('labels') && { id: 'labels', title: t('labels'), value: (n) => pairsOf(n.labels).join(' '), cell: (n) => <Labels node={n} /> },
    ...facts,
    loadColumn('cpu'),
    loadColumn('memory'),
    code('address', routeOf),
    any('tags') && code('tags', (n) => pairsOf(n.tags).join(' ')),
  ];
  if (withDetails)
    columns.push(
      { id: 'role', title: t('role'), value: (n) => n.role },
      { id: 'services', title: t('services'), value: (n) => n.services.length, numeric: true },
      { id: 'rtt', title: t('rtt'), value: (n) => n.rtt_ms, cell: (n) => (n.rtt_ms == null ? '–' : `${number(n.rtt_ms, 1)} ms`), numeric: true },
      { id: 'seen', title: t('seen'), value: (n) => -new Date(n.last_seen).getTime(), cell: (n) => ago(n.last_seen), saved: (n) => n.last_seen, numeric: true },
      code('version', (n) => n.metadata.version),
    );
  return columns.filter((column) => column !== false);
}

function StatusFilter({ all, chosen }: { all: Node[]; chosen: string }) {
  const button = (state: string, title: ComponentChildren) => (
    <button key={state} type="button" class="small" aria-pressed={chosen === state} onClick={() => setParameters({ status: state })}>
      {title} {number(all.filter((node) => hasState(node, state)).length)}
    </button>
  );
  return (
    <div class="row" role="group" aria-label={t('filter')}>
      {button('', t('all'))}
      {[...new Set(all.map(stateOf))].sort().map((state) => button(state, <Status of={state} />))}
      {chosen === 'missing' && button(chosen, t('missing'))}
    </div>
  );
}

const hasState = (node: Node, state: string): boolean => !state || (state === 'missing' ? node.status !== 'alive' : stateOf(node) === state);

/** The address has no empty parameters, so "," stands for no columns. */
function chosenKeys(): string[] {
  const given = parameter('columns');
  return given ? [...new Set(given.split(','))].filter((key) => new RegExp(`^${exactKey}$`).test(key)) : defaultKeys;
}

function ColumnPicker({ keys }: { keys: string[] }) {
  const [text, setText] = useState('');
  // There are too many packages to offer them all.
  const prefix = useSettled(/^packages\.[\w.+-]{2,}$/.test(text) ? `${text}*` : '');
  const known = useDocument<Schemas['listFactKeys']>(`/cluster/facts/keys?${query({ keys: prefix })}`);
  const choose = (chosen: string[]) => setParameters({ columns: chosen.join(',') || ',' });
  const { submit, error } = useAction();
  const add = async () => {
    const key = text.trim();
    if ((await get<Schemas['listFactKeys']>(`/cluster/facts/keys?${query({ keys: key })}`)).keys.length === 0) throw new Error(t('unknown', { key }));
    choose([...keys, key]);
    setText('');
  };
  return (
    <form class="row" aria-label={t('columns')} onSubmit={submit(add)}>
      <input required list="fact-keys" aria-label={t('fact')} title={t('exact')} pattern={exactKey} placeholder="packages.openssl" autocapitalize="off" spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
      <datalist id="fact-keys">{known.data?.keys.map(({ key }) => <option key={key} value={key} label={factTitle(key)} />)}</datalist>
      <button>{t('add')}</button>
      <span>
        {keys.map((key) => (
          <button key={key} type="button" class="chip" aria-label={t('remove', { key: factTitle(key) })} title={key} onClick={() => choose(keys.filter((one) => one !== key))}>{factTitle(key)} ×</button>
        ))}
      </span>
      <label><input type="checkbox" checked={parameter('details') === '1'} onChange={(event) => setParameters({ details: event.currentTarget.checked ? '1' : '' })} /> {t('details')}</label>
      {error instanceof Error && <strong class="bad" role="alert">{error.message}</strong>}
    </form>
  );
}

export function Nodes() {
  const all = nodes.value ?? [];
  const selection = useSelection();
  const keys = chosenKeys();
  const facts = useList<Schemas['listFacts']>(keys.length > 0 ? factsPath(keys) : null, 'machines');
  useEvery(factInterval, facts.reload);
  const state = parameter('status');
  const selected = all.filter((node) => selection.ids?.has(node.node_id) ?? true);
  const rows = selected.filter((node) => hasState(node, state));
  const columns = nodeColumns(rows, factColumns(keys, facts.data?.machines ?? [], rows), parameter('details') === '1');
  const shown = new Set(matching(rows, columns, parameter('q')).map((node) => node.node_id));
  return (
    <>
      <h1>{t('nodes')}</h1>
      <div class="fields"><SelectionFields /></div>
      <ColumnPicker keys={keys} />
      <StatusFilter all={selected} chosen={state} />
      <SelectionNotes selection={selection} />
      {facts.error !== null && <ProblemBox error={facts.error} />}
      <MissingFacts machines={facts.data?.machines.filter((machine) => shown.has(machine.node_id))} />
      {nodes.value && !selection.isPending && selection.error === null && (
        <Table label={t('nodes')} rows={rows} columns={columns} id={(node) => node.node_id} file="nodes" compares={Boolean(parameter('columns') || parameter('details'))} empty={<Empty title={t('none')} />} />
      )}
      {may('admin') && !isLocal() && (
        <details>
          <summary>{t('relabel', { n: shown.size })}</summary>
          <LabelForm nodes={[...shown]} />
        </details>
      )}
      <div class="row"><CommandLine command={[keys.length > 0 ? 'p2p_admin facts' : 'p2p_admin nodes', ...keys.map(quoted), ...selectionOptions(selection)].join(' ')} /></div>
      {all.length === 1 && <AddNode />}
    </>
  );
}

export function AddNode() {
  return (
    <Empty title={t('alone')}>
      <CommandLine command={`p2p_admin worker --coord ${ownAddress()}`} />
    </Empty>
  );
}
