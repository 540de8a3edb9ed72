// What runs on one machine now: its processes and its units. They are loaded again only on request, since the audit log
// records each such call.
import type { ResultOf } from '../api/api.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { type Loaded, useCall } from '../parts/loaded.ts';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Search, Table } from '../parts/table.tsx';
import { link } from '../base/route.ts';
import { mayOn, rulesFor } from '../access/rules.ts';
import type { ListedUnit } from '../machines/systemd.ts';
import { number, texts } from '../base/texts.ts';
import { ago } from '../base/units.ts';
import { OwnRules } from './own_rules.tsx';

const t = texts({
  en: {
    processes: 'Processes', name: 'Name', user: 'User', state: 'State', cpu: 'CPU, %', memory: 'Memory, %', started: 'Started', searchProcesses: 'Search processes', processRole: 'Viewing processes requires the operator role.',
    units: 'Units', unit: 'Unit', about: 'Description', searchUnits: 'Search units', unitRole: 'Listing all units requires the operator role.', journal: 'journal', noUnits: 'The machine reports no units.',
    loading: 'Loading …', truncated: 'Only {listed} of {total} are listed.', refresh: 'Refresh',
  },
  ru: {
    processes: 'Процессы', name: 'Имя', user: 'Пользователь', state: 'Состояние', cpu: 'ЦП, %', memory: 'Память, %', started: 'Запущен', searchProcesses: 'Поиск процессов', processRole: 'Для процессов нужна роль operator.',
    units: 'Юниты', unit: 'Юнит', about: 'Описание', searchUnits: 'Поиск юнитов', unitRole: 'Для списка всех юнитов нужна роль operator.', journal: 'логи', noUnits: 'На машине не найдено юнитов.',
    loading: 'Загрузка …', truncated: 'Показано только {listed} из {total}.', refresh: 'Обновить',
  },
});

type Process = ResultOf<'system_list_processes'>['processes'][number];

function ListState({ list, listed, total }: { list: Loaded<unknown>; listed: number; total: number }) {
  return (
    <>
      {list.error !== null && <ProblemBox error={list.error} />}
      {list.error === null && list.data === null && <p class="mute" role="status">{t('loading')}</p>}
      {total > listed && <p class="note warn">{t('truncated', { listed, total })}</p>}
    </>
  );
}

export function Processes({ node }: { node: string }) {
  return mayOn(node, 'operator', 'call:system/list_processes') ? <ProcessList node={node} /> : <p class="note warn">{t('processRole')}</p>;
}

function ProcessList({ node }: { node: string }) {
  const list = useCall<ResultOf<'system_list_processes'>>('system/list_processes', { sort: 'cpu', limit: 5000 }, node);
  const { processes = [], total = 0, not_read = 0 } = list.data ?? {};
  const columns: Column<Process>[] = [
    { id: 'name', title: t('name'), value: (one) => one.name },
    { id: 'pid', title: 'PID', value: (one) => one.pid, numeric: true },
    { id: 'user', title: t('user'), value: (one) => one.username },
    { id: 'state', title: t('state'), value: (one) => one.status },
    { id: 'cpu', title: t('cpu'), value: (one) => one.cpu_percent, cell: (one) => number(one.cpu_percent, 1), numeric: true },
    { id: 'memory', title: t('memory'), value: (one) => one.memory_percent, cell: (one) => number(one.memory_percent, 1), numeric: true },
    { id: 'started', title: t('started'), value: (one) => new Date(one.create_time * 1000).toISOString(), cell: (one) => ago(one.create_time * 1000), numeric: true },
  ];
  return (
    <>
      <Search title={t('searchProcesses')}><button type="button" onClick={list.reload}>{t('refresh')}</button></Search>
      <ListState list={list} listed={processes.length} total={total + not_read} />
      {list.data && <Table label={t('processes')} rows={processes} columns={columns} id={(one) => String(one.pid)} file={`${node}-processes`} />}
      <CommandLine command={`p2p_admin call system.list_processes sort=cpu --target ${quoted(node)}`} />
    </>
  );
}

export function NodeUnits({ node }: { node: string }) {
  if (mayOn(node, 'operator', 'call:system/list_services')) return <UnitList node={node} />;
  return (
    <>
      <OwnRules rules={rulesFor('unit').filter((rule) => rule.machines.includes(node))} node={node} />
      <p class="note warn">{t('unitRole')}</p>
    </>
  );
}

function UnitList({ node }: { node: string }) {
  const list = useCall<ResultOf<'system_list_services'>>('system/list_services', { pattern: '*', limit: 1000 }, node);
  const { services = [], total = 0 } = list.data ?? {};
  const rank = (unit: ListedUnit) => (unit.active === 'failed' ? 0 : unit.name.endsWith('.service') ? 1 : 2);
  const columns: Column<ListedUnit>[] = [
    { id: 'unit', title: t('unit'), value: (unit) => unit.name, cell: (unit) => <a class="cell-text" title={unit.name} href={link(['units', unit.name], { nodes: node })}>{unit.name}</a> },
    { id: 'state', title: t('state'), value: (unit) => `${unit.active} ${unit.sub}`, cell: (unit) => <><Status of={unit.active} /> <small>{unit.sub === unit.active ? '' : unit.sub}</small></> },
    { id: 'about', title: t('about'), value: (unit) => unit.description, cell: (unit) => <span class="wrap">{unit.description}</span> },
  ];
  if (mayOn(node, 'admin', 'logs')) columns.push({ id: 'journal', title: '', value: () => '', cell: (unit) => <a class="button small" href={link(['nodes', node, 'journal'], { unit: unit.name })}>{t('journal')}</a> });
  return (
    <>
      <Search title={t('searchUnits')}><button type="button" onClick={list.reload}>{t('refresh')}</button></Search>
      <ListState list={list} listed={services.length} total={total} />
      {list.data && <Table label={t('units')} rows={services.toSorted((a, b) => rank(a) - rank(b))} columns={columns} id={(unit) => unit.name} file={`${node}-units`} empty={<Empty title={t('noUnits')} />} />}
      <CommandLine command={`p2p_admin unit ls --node ${quoted(node)}`} />
    </>
  );
}
