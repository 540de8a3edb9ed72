// Units of systemd on all nodes, those with a problem first.
import { useCallback, useEffect, useState } from 'preact/hooks';

import { broadcast, type Row } from '../calls/broadcast.ts';
import { nodes } from '../cluster/live.ts';
import { CommandLine } from '../parts/copy.tsx';
import { Incomplete, Missing } from '../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { fleetOf } from '../parts/targets.tsx';
import { link } from '../base/route.ts';
import { rulesFor } from '../access/rules.ts';
import { may } from '../access/session.ts';
import { truncatedLists, type Unit, unitsOf, type UnitState } from '../machines/systemd.ts';
import { texts } from '../base/texts.ts';
import { OwnRules } from './own_rules.tsx';

const t = texts({
  en: {
    title: 'Units', role: 'Listing all units requires the operator role.', unit: 'Unit', nodes: 'State and nodes', about: 'Description', every: { one: '{n} node', other: 'all {n} nodes' }, again: 'Refresh', loading: 'Loading units from the nodes …',
    none: 'No node reported any units.', truncated: '{node}: only {listed} of {total} units are listed.',
  },
  ru: {
    title: 'Юниты', role: 'Для списка всех юнитов нужна роль operator.', unit: 'Юнит', nodes: 'Состояние и узлы', about: 'Описание',
    every: { one: 'все узлы ({n})', few: 'все узлы ({n})', many: 'все узлы ({n})', other: 'все узлы ({n})' }, again: 'Загрузить снова', loading: 'Загрузка юнитов с узлов …',
    none: 'На узлах не найдено юнитов.', truncated: '{node}: показано только {listed} из {total} юнитов.',
  },
});

export function Units() {
  return (
    <>
      <h1>{t('title')}</h1>
      <OwnRules rules={rulesFor('unit')} />
      {may('operator') ? <List /> : <p class="note warn">{t('role')}</p>}
    </>
  );
}

function List() {
  const [rows, setRows] = useState<Row[] | null>(null);
  const [error, setError] = useState<unknown>(null);
  const [times, setTimes] = useState(0);
  const known = nodes.value !== null;
  const load = useCallback(async (signal: AbortSignal) => {
    const machines = fleetOf(nodes.peek()).map((node) => node.node_id);
    const answers = new Map<string, Row>();
    await broadcast({ method: 'system/list_services', params: { limit: 1000 }, nodes: machines, skipOff: true }, (row) => answers.set(row.node, row), signal);
    setRows([...answers.values()]);
  }, []);
  useEffect(() => {
    if (!known) return;
    const stop = new AbortController();
    setRows(null);
    setError(null);
    load(stop.signal).catch((problem: unknown) => !stop.signal.aborted && setError(problem));
    return () => stop.abort();
  }, [known, times]);
  const answered = rows?.filter((row) => row.outcome === 'ok') ?? [];
  const where = ({ nodes: names }: UnitState) => (names.length === answered.length ? t('every', { n: names.length }) : names.join(', '));
  const columns: Column<Unit>[] = [
    { id: 'unit', title: t('unit'), value: (unit) => unit.name, cell: (unit) => <a href={link(['units', unit.name])}>{unit.name}</a> },
    {
      id: 'nodes',
      title: t('nodes'),
      value: (unit) => unit.states.map((one) => `${one.state} ${one.sub} ${one.nodes.join(' ')}`).join(' '),
      cell: (unit) => unit.states.map((one) => <div key={one.state + one.sub}><Status of={one.state} /> <small>{one.sub === one.state ? '' : one.sub}</small> {where(one)}</div>),
    },
    { id: 'about', title: t('about'), value: (unit) => unit.description, cell: (unit) => <span class="wrap">{unit.description}</span> },
  ];
  return (
    <>
      {error !== null && <ProblemBox error={error} />}
      {!rows && error === null && <p class="mute" role="status">{t('loading')}</p>}
      <Missing nodes={rows?.map((row) => ({ node_id: row.node, outcome: row.outcome, error: { message: row.problem?.detail ?? row.problem?.title ?? row.outcome } }))} />
      {truncatedLists(answered).map((list) => <Incomplete key={list.node}>{t('truncated', list)}</Incomplete>)}
      {rows && <Table label={t('title')} rows={unitsOf(answered)} columns={columns} id={(unit) => unit.name} file="units" empty={<Empty title={t('none')} />} />}
      <div class="row">
        <button type="button" disabled={!rows && error === null} onClick={() => setTimes(times + 1)}>{t('again')}</button>
      </div>
      <CommandLine command="p2p_admin unit ls" />
    </>
  );
}
