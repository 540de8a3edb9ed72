// All nodes of the cluster.
import { nodes, samples } from '../live.ts';
import type { Node } from '../model.ts';
import { CommandLine } from '../parts/copy.tsx';
import { Empty } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { link, parameter, setParameters } from '../route.ts';
import { number, texts } from '../texts.ts';
import { ago, percent } from '../units.ts';

const t = texts({
  en: {
    nodes: 'Nodes', node: 'Node', status: 'Status', role: 'Role', address: 'Address', cpu: 'CPU', memory: 'Memory', services: 'Services',
    rtt: 'Round trip', seen: 'Last seen', version: 'Version', tags: 'Tags', all: 'all', filter: 'Filter by status',
    alone: 'This is the only node in the cluster. To add a worker, run:',
  },
  ru: {
    nodes: 'Узлы', node: 'Узел', status: 'Состояние', role: 'Роль', address: 'Адрес', cpu: 'ЦП', memory: 'Память', services: 'Сервисы',
    rtt: 'Задержка', seen: 'Ответ', version: 'Версия', tags: 'Теги', all: 'все', filter: 'Фильтр по состоянию',
    alone: 'Пока это единственный узел. Запустите ещё один:',
  },
});

/** What the node says of itself, or what the others say of it when it is not there. */
export function stateOf(node: Node): string {
  return node.status !== 'alive' ? node.status : node.state === 'ready' ? 'alive' : node.state;
}

function Meter({ value, label }: { value: number | null | undefined; label: string }) {
  if (value == null) return <>–</>;
  return (
    <span class="meter">
      <meter min={0} max={100} high={80} optimum={20} value={value} aria-label={label} /> {percent(value)}
    </span>
  );
}

export function NodeTable({ rows, most }: { rows: Node[]; most?: number }) {
  const now = samples.value.at(-1)?.nodes ?? {};
  const cpu = (node: Node) => now[node.node_id]?.cpu_percent ?? node.cpu_percent;
  const memory = (node: Node) => now[node.node_id]?.memory_percent ?? node.memory_percent;
  const columns: Column<Node>[] = [
    { id: 'node', title: t('node'), value: (n) => n.node_id, cell: (n) => <a href={link(['nodes', n.node_id])}>{n.node_id}</a> },
    { id: 'status', title: t('status'), value: stateOf, cell: (n) => <Status of={stateOf(n)} /> },
    { id: 'role', title: t('role'), value: (n) => n.role },
    { id: 'address', title: t('address'), value: (n) => `${n.address}:${n.port}`, cell: (n) => <code>{`${n.address}:${n.port}`}</code> },
    { id: 'cpu', title: t('cpu'), value: cpu, cell: (n) => <Meter value={cpu(n)} label={`${t('cpu')}, ${n.node_id}`} /> },
    { id: 'memory', title: t('memory'), value: memory, cell: (n) => <Meter value={memory(n)} label={`${t('memory')}, ${n.node_id}`} /> },
    { id: 'services', title: t('services'), value: (n) => n.services.length, numeric: true },
    { id: 'rtt', title: t('rtt'), value: (n) => n.rtt_ms, cell: (n) => (n.rtt_ms == null ? '–' : `${number(n.rtt_ms, 1)} ms`), numeric: true },
    { id: 'seen', title: t('seen'), value: (n) => -new Date(n.last_seen).getTime(), cell: (n) => ago(n.last_seen), numeric: true },
    { id: 'version', title: t('version'), value: (n) => n.metadata.version, cell: (n) => <code>{n.metadata.version}</code> },
  ];
  if (rows.some((node) => Object.keys(node.tags).length > 0)) {
    const tags = (node: Node) => Object.entries(node.tags).map(([key, value]) => `${key}=${value}`).join(' ');
    columns.push({ id: 'tags', title: t('tags'), value: tags, cell: (node) => <code>{tags(node)}</code> });
  }
  return <Table label={t('nodes')} rows={rows} columns={columns} id={(node) => node.node_id} {...(most ? { most } : {})} />;
}

export function Nodes() {
  const all = nodes.value ?? [];
  const chosen = parameter('status');
  const states = [...new Set(all.map(stateOf))].sort();
  return (
    <>
      <h1>{t('nodes')}</h1>
      <div class="row" role="group" aria-label={t('filter')}>
        {['', ...states].map((state) => (
          <button key={state} type="button" class="small" aria-pressed={chosen === state} onClick={() => setParameters({ status: state })}>
            {state ? <Status of={state} /> : t('all')} {number(state ? all.filter((node) => stateOf(node) === state).length : all.length)}
          </button>
        ))}
      </div>
      <NodeTable rows={all.filter((node) => !chosen || stateOf(node) === chosen)} />
      {all.length === 1 && <AddNode />}
    </>
  );
}

export function AddNode() {
  return (
    <Empty title={t('alone')}>
      <CommandLine command={`p2p_admin worker --coord ${location.host}`} />
    </Empty>
  );
}
