// The methods of a service.
import { query, type Schemas } from '../../api/api.ts';
import { services } from '../../cluster/live.ts';
import type { Method } from '../../api/model.ts';
import { useDocument } from '../../parts/loaded.ts';
import { Empty, ProblemBox } from '../../parts/problem.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { link } from '../../base/route.ts';
import { texts } from '../../base/texts.ts';
import { duration } from '../../base/units.ts';

const t = texts({
  en: { methods: 'Methods', method: 'Method', about: 'Description', role: 'Role', cache: 'Cached for', nodes: 'Nodes', none: 'Methods are listed once the service is running.' },
  ru: { methods: 'Методы', method: 'Метод', about: 'Описание', role: 'Роль', cache: 'Кешируется', nodes: 'Узлы', none: 'Методы появятся здесь, когда сервис заработает.' },
});

export function Methods({ service }: { service: string }) {
  const { data, error } = useDocument<Schemas['MethodList']>(`/methods?${query({ limit: '1000', service })}`, services.value);
  const columns: Column<Method>[] = [
    { id: 'method', title: t('method'), value: (m) => m.name, cell: (m) => <a href={link(['services', service, m.name])}>{m.name}</a> },
    { id: 'about', title: t('about'), value: (m) => m.description, cell: (m) => <span class="wrap"><Sentence text={m.description} /></span> },
    { id: 'role', title: t('role'), value: (m) => m.role },
    { id: 'cache', title: t('cache'), value: (m) => m.cache_ttl_ms, cell: (m) => (m.cache_ttl_ms ? duration(m.cache_ttl_ms / 1000) : '–'), numeric: true },
    { id: 'nodes', title: t('nodes'), value: (m) => m.nodes.length, numeric: true },
  ];
  return (
    <section>
      <h2>{t('methods')}</h2>
      {error !== null && <ProblemBox error={error} />}
      {data && <Table label={t('methods')} rows={data.methods} columns={columns} id={(method) => method.method} empty={<Empty title={t('none')} />} />}
    </section>
  );
}
