// All services of the cluster, and one of them with its copies and methods.
import { useEffect, useState } from 'preact/hooks';

import { path, type Schemas } from '../api.ts';
import { allServices, reasonsOf } from '../failures.ts';
import { services } from '../live.ts';
import type { Method, Service } from '../model.ts';
import { ActButton } from '../parts/allowed.tsx';
import { CommandLine } from '../parts/copy.tsx';
import { type Loaded, useDocument, useEvery } from '../parts/loaded.ts';
import { Missing } from '../parts/missing.tsx';
import { Favourites, PastCalls } from '../parts/past_calls.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Problems } from '../parts/problem_list.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { followProblems, reported, serviceState } from '../problems.ts';
import { commandService, repairTitle, type ServiceCommand } from '../repairs.tsx';
import { link } from '../route.ts';
import { may } from '../session.ts';
import { texts } from '../texts.ts';
import { duration } from '../units.ts';
import { Accounts } from './service_accounts.tsx';
import { type Copies, copiesInterval, CopyTable, OverallHealth, RecentLog, ServiceCharts, type Totals } from './service_copies.tsx';
import { Endpoints } from './service_endpoints.tsx';
import { ServiceVars } from './service_vars.tsx';

const t = texts({
  en: {
    services: 'Services', service: 'Service', status: 'Status', version: 'Version', methods: 'Methods', calls: 'Calls', errors: 'Errors', health: 'Health', nodes: 'Nodes', why: 'Reason',
    none: 'There are no services yet. To create one, run:', method: 'Method', about: 'Description', role: 'Role', cache: 'Cached for',
    program: 'program', page: 'Service page', all: 'All services', log: 'View log', noMethods: 'Methods are listed once the service is running.',
  },
  ru: {
    services: 'Сервисы', service: 'Сервис', status: 'Состояние', version: 'Версия', methods: 'Методы', calls: 'Вызовы', errors: 'Ошибки', health: 'Исправность', nodes: 'Узлы', why: 'Причина',
    none: 'Сервисов пока нет. Создайте первый:', method: 'Метод', about: 'Описание', role: 'Роль', cache: 'Кешируется',
    program: 'программа', page: 'Страница сервиса', all: 'Все сервисы', log: 'Его лог', noMethods: 'Методы появятся здесь, когда сервис заработает.',
  },
});

/** A document that all nodes contribute to. It is loaded regularly, and when a service changes. */
function useGathered<T>(from: string): Loaded<T> {
  const loaded = useDocument<T>(from);
  useEvery(copiesInterval, loaded.refresh);
  useEffect(loaded.refresh, [services.value, reported.value]);
  return loaded;
}

/** The row of a service that no catalogue lists, because it is stopped or its machines are off. */
const unlisted = ({ name, status }: Totals, nodes: string[] = []): Service => ({ name, status: status as Service['status'], version: null, methods: 0, calls: 0, nodes });

export function Services() {
  const { data, error } = useGathered<Schemas['listServiceTotals']>('/cluster/services');
  const totals = new Map(data?.services.map((one) => [one.name, one]));
  const rows = new Map(allServices.value?.map((one) => [one.name, one]));
  for (const [name, one] of totals) if (!rows.has(name)) rows.set(name, unlisted(one));
  const isProgram = (s: Service) => (s.kind ?? totals.get(s.name)?.kind) === 'program';
  const counted = (s: Service) => (isProgram(s) ? undefined : totals.get(s.name));
  const columns: Column<Service>[] = [
    { id: 'service', title: t('service'), value: (s) => s.name, cell: (s) => <><a href={link(['services', s.name])}>{s.name}</a>{isProgram(s) && <small> {t('program')}</small>}</> },
    { id: 'status', title: t('status'), value: (s) => s.status, cell: (s) => <Status of={s.status} /> },
    { id: 'health', title: t('health'), value: (s) => totals.get(s.name)?.health?.state, cell: (s) => (totals.get(s.name)?.health ? <OverallHealth of={totals.get(s.name)!} /> : '–') },
    { id: 'version', title: t('version'), value: (s) => s.versions?.join(', ') ?? s.version },
    { id: 'methods', title: t('methods'), value: (s) => (isProgram(s) ? null : s.methods), numeric: true },
    { id: 'calls', title: t('calls'), value: (s) => counted(s)?.calls, numeric: true },
    { id: 'errors', title: t('errors'), value: (s) => counted(s)?.errors, numeric: true },
    { id: 'nodes', title: t('nodes'), value: (s) => s.nodes.join(', ') },
    { id: 'why', title: t('why'), value: reasonsOf, cell: (s) => <span class="wrap"><Sentence text={reasonsOf(s)} /></span> },
  ];
  return (
    <>
      <h1>{t('services')}</h1>
      {allServices.value && (
        <Table label={t('services')} rows={[...rows.values()]} columns={columns} id={(service) => service.name} empty={<NoService />} />
      )}
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={data?.nodes} />
      <Favourites />
      <PastCalls />
    </>
  );
}

function NoService() {
  return (
    <Empty title={t('none')}>
      <CommandLine command="p2p_admin new service hello" />
    </Empty>
  );
}

function Commands({ service: { name, nodes, status, ui } }: { service: Service }) {
  const [outcome, setOutcome] = useState('');
  const done = (sentence: string) => {
    setOutcome(sentence);
    followProblems();
  };
  const commands: ServiceCommand[] = ['reload', status === 'stopped' ? 'enable' : 'disable'];
  return (
    <>
      <div class="row">
        {commands.map((what) => <ActButton key={what} needs="operator" danger={what === 'disable'} disabled={nodes.length === 0} onClick={() => commandService(what, name, nodes, done)}>{repairTitle(what)}</ActButton>)}
        <a class="button" href={link(['logs'], { text: name })}>{t('log')}</a>
        {ui && <a class="button" href={link(['pages', name])}>{t('page')}</a>}
      </div>
      {outcome && <p class="note" role="status">{outcome}</p>}
    </>
  );
}

export function ServicePage({ name }: { name: string }) {
  const list = useDocument<Schemas['MethodList']>(`/methods?limit=1000&service=${encodeURIComponent(name)}`, services.value);
  const { data: copies, error } = useGathered<Copies>(path`/cluster/services/${name}`);
  const reporting = copies?.copies.filter((copy) => copy.status !== 'unknown').map((copy) => copy.node_id) ?? [];
  const service = allServices.value?.find((one) => one.name === name) ?? (copies && reporting.length > 0 ? unlisted(copies, reporting) : undefined);
  const isProgram = (copies?.kind ?? service?.kind) === 'program';
  const columns: Column<Method>[] = [
    { id: 'method', title: t('method'), value: (m) => m.name, cell: (m) => <a href={link(['services', name, m.name])}>{m.name}</a> },
    { id: 'about', title: t('about'), value: (m) => m.description, cell: (m) => <span class="wrap"><Sentence text={m.description} /></span> },
    { id: 'role', title: t('role'), value: (m) => m.role },
    { id: 'cache', title: t('cache'), value: (m) => m.cache_ttl_ms, cell: (m) => (m.cache_ttl_ms ? duration(m.cache_ttl_ms / 1000) : '–'), numeric: true },
    { id: 'nodes', title: t('nodes'), value: (m) => m.nodes.length, numeric: true },
  ];
  return (
    <>
      <p><a href={link(['services'])}>← {t('all')}</a></p>
      <h1>{name} {isProgram && <small>{t('program')} </small>}{service && <Status of={serviceState(service)} />} {copies && <OverallHealth of={copies} />}</h1>
      <Problems of={{ service: name }} />
      {service && <Commands service={service} />}
      {error !== null && <ProblemBox error={error} />}
      {copies && <CopyTable service={copies} />}
      {copies && isProgram && <Endpoints service={copies} />}
      {copies && <Accounts service={copies} />}
      {!isProgram && <>
        {copies && <ServiceCharts service={copies} />}
        <h2>{t('methods')}</h2>
        {list.error !== null && <ProblemBox error={list.error} />}
        {list.data && <Table label={t('methods')} rows={list.data.methods} columns={columns} id={(method) => method.method} empty={<Empty title={t('noMethods')} />} />}
      </>}
      {may('admin') && <ServiceVars key={name} service={name} />}
      {copies && <RecentLog service={copies} />}
    </>
  );
}
