// All services of the cluster.
import type { Schemas } from '../api/api.ts';
import { shortHash } from '../services/deployments.ts';
import { allServices, reasonsOf } from '../services/failures.ts';
import type { Service } from '../api/model.ts';
import { CommandLine } from '../parts/copy.tsx';
import { Missing } from '../parts/incomplete.tsx';
import { Favourites, PastCalls } from '../parts/past_calls.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { ServiceState, stateOfService } from '../parts/service_state.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { link } from '../base/route.ts';
import { texts } from '../base/texts.ts';
import { type Totals, useGathered } from './service_copies.tsx';

export { ServicePage } from './application/page.tsx';

const t = texts({
  en: {
    services: 'Services', service: 'Service', status: 'Status', version: 'Version', methods: 'Methods', calls: 'Calls', errors: 'Errors', nodes: 'Nodes', why: 'Reason',
    none: 'There are no services yet. To create one, run:', program: 'program',
  },
  ru: {
    services: 'Сервисы', service: 'Сервис', status: 'Состояние', version: 'Версия', methods: 'Методы', calls: 'Вызовы', errors: 'Ошибки', nodes: 'Узлы', why: 'Причина',
    none: 'Сервисов пока нет. Создайте первый:', program: 'программа',
  },
});

/** The row of a service that no catalogue lists, because it is stopped or its machines are off. */
const unlisted = ({ name, status }: Totals): Service => ({ name, status: status as Service['status'], version: null, methods: 0, calls: 0, nodes: [] });

/** A deployed version is named by its package. */
const versionsOf = (s: Service) => (s.package ? (s.packages ?? [s.package]).map(shortHash).join(', ') : (s.versions?.join(', ') ?? s.version));

export function Services() {
  const { data, error } = useGathered<Schemas['listServiceTotals']>('/cluster/services');
  const totals = new Map(data?.services.map((one) => [one.name, one]));
  const rows = new Map(allServices.value?.map((one) => [one.name, one]));
  for (const [name, one] of totals) if (!rows.has(name)) rows.set(name, unlisted(one));
  const isProgram = (s: Service) => (s.kind ?? totals.get(s.name)?.kind) === 'program';
  const counted = (s: Service) => (isProgram(s) ? undefined : totals.get(s.name));
  const columns: Column<Service>[] = [
    { id: 'service', title: t('service'), value: (s) => s.name, cell: (s) => <><a href={link(['services', s.name])}>{s.name}</a>{isProgram(s) && <small> {t('program')}</small>}</> },
    { id: 'status', title: t('status'), value: (s) => stateOfService(totals.get(s.name) ?? s), cell: (s) => <ServiceState of={totals.get(s.name) ?? s} /> },
    { id: 'version', title: t('version'), value: versionsOf, cell: (s) => (s.package ? <code>{versionsOf(s)}</code> : (versionsOf(s) ?? '–')) },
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
