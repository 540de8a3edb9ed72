// The addresses of a program's copies, and whether proxies send requests to them.
import type { Schemas } from '../api/api.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { WarningIcon } from '../parts/icon.tsx';
import { useDocument } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { texts } from '../base/texts.ts';
import type { Copies } from './service_copies.tsx';

const t = texts({
  en: { title: 'Endpoints', node: 'Node', address: 'Address', listed: 'Gets requests', yes: 'Yes', no: 'No', relay: 'Through the relay' },
  ru: { title: 'Адреса для прокси', node: 'Узел', address: 'Адрес', listed: 'Получает запросы', yes: 'Да', no: 'Нет', relay: 'Через relay' },
});

type Endpoint = Schemas['EndpointList']['endpoints'][number];

const url = ({ protocol, address, port }: Endpoint) => address && `${protocol}://${address.includes(':') ? `[${address}]` : address}:${port}`;
const verdict = (row: Endpoint) => t(row.listed ? 'yes' : 'no');

export function Endpoints({ service }: { service: Copies }) {
  // Not filtered by the node, for which a program without a port is an error.
  const { data, error } = useDocument<Schemas['EndpointList']>('/endpoints', service);
  const rows = data?.endpoints.filter((row) => row.service === service.name) ?? [];
  if (error !== null) return <ProblemBox error={error} />;
  if (rows.length === 0) return null;
  const columns: Column<Endpoint>[] = [
    { id: 'node', title: t('node'), value: (row) => row.node },
    { id: 'address', title: t('address'), value: url },
    { id: 'listed', title: t('listed'), value: verdict, cell: (row) => <><div>{verdict(row)}</div>{row.note && <small class="wrap warn"><WarningIcon /> <Sentence text={row.note} /></small>}</> },
    { id: 'relay', title: t('relay'), value: (row) => row.relay && `127.0.0.1:${row.relay}` },
  ];
  return (
    <section>
      <h2>{t('title')}</h2>
      <Table label={t('title')} rows={rows} columns={columns} id={(row) => row.node} most={20} />
      <CommandLine command={`p2p_admin endpoints ${quoted(service.name)}`} />
    </section>
  );
}
