// What needs attention, the worst first: the first thing that an administrator wants to know.
import { computed, effect, signal } from '@preact/signals';

import { get } from './api.ts';
import { failures } from './failures.ts';
import { nodes, serviceProblems, services } from './live.ts';
import { link } from './route.ts';
import { session } from './session.ts';
import { texts } from './texts.ts';
import { ago } from './units.ts';

const t = texts({
  en: {
    dead: '{name} is dead, last seen {when}',
    left: '{name} has left the cluster, last seen {when}',
    suspected: '{name} is not responding, last seen {when}',
    degraded: '{name} is degraded: {why}',
    draining: '{name} is drained and does not accept new calls',
    service: 'Service {name} on {where}: {why}',
    folder: 'Services folder: {why}',
    versions: 'Nodes run different versions: {why}',
    mixed: 'Nodes run different versions of the service {name}: {why}',
  },
  ru: {
    dead: '{name} не работает, последний ответ {when}',
    left: '{name} остановлен, последний ответ {when}',
    suspected: '{name} не отвечает, последний ответ {when}',
    degraded: 'У {name} проблема: {why}',
    draining: '{name} выведен из работы и не принимает новых вызовов',
    service: 'Сервис {name} на {where}: {why}',
    folder: 'Папка сервисов: {why}',
    versions: 'На узлах разные версии: {why}',
    mixed: 'На узлах разные версии сервиса {name}: {why}',
  },
});

export interface Trouble {
  level: 'bad' | 'warn';
  text: string;
  href: string;
  place: 'nodes' | 'services';
}

interface Reported {
  kind: string;
  reason: string;
  nodes: string[];
}

const reportInterval = 30_000; // each request is a call on every node

/** What only the nodes themselves know, and no event tells: a refused configuration, an unsaved or diverged table. */
const reported = signal<Reported[]>([]);

async function loadReported(): Promise<void> {
  const { problems: all } = await get<{ problems: Reported[] }>('/cluster/problems');
  reported.value = all.filter(({ kind }) => ['config', 'inventory', 'access'].includes(kind));
}

effect(() => {
  if (!session.value) return;
  const load = () => {
    if (!document.hidden) loadReported().catch(() => {}); // the page already shows when the node is unreachable
  };
  const first = setTimeout(load, 200);
  const timer = setInterval(load, reportInterval);
  return () => {
    clearTimeout(first);
    clearInterval(timer);
  };
});

export const problems = computed<Trouble[]>(() => {
  const found: Trouble[] = [];
  const add = (level: Trouble['level'], place: Trouble['place'], text: string, ...parts: string[]) =>
    found.push({ level, place, text, href: link([place, ...parts]) });
  for (const node of nodes.value ?? []) {
    const name = node.node_id;
    const when = ago(node.last_seen);
    if (node.status === 'dead' ? node.ephemeral : node.status === 'left' && !node.in_inventory) continue;
    if (node.status === 'dead' || node.status === 'left') add('bad', 'nodes', t(node.status, { name, when }), name);
    else if (node.status === 'suspected') add('bad', 'nodes', t('suspected', { name, when }), name);
    else if (node.degraded) add('warn', 'nodes', t('degraded', { name, why: node.degraded }), name);
    else if (node.state === 'draining') add('warn', 'nodes', t('draining', { name }), name);
  }
  for (const { reason: why, nodes: where } of reported.value)
    for (const name of where) add('warn', 'nodes', t('degraded', { name, why }), name);
  for (const { service, nodes: where, reason: why } of failures.value)
    add('bad', 'services', t('service', { name: service, where: where.join(', '), why }), service);
  for (const why of serviceProblems.value) add('warn', 'services', t('folder', { why }));
  for (const { name, versions } of services.value ?? [])
    if (versions) add('warn', 'services', t('mixed', { name, why: versions.join(', ') }), name);
  const versions = new Set((nodes.value ?? []).filter((node) => node.status === 'alive').map((n) => n.metadata.version));
  if (versions.size > 1) add('warn', 'nodes', t('versions', { why: [...versions].join(', ') }));
  return found.sort((a, b) => Number(a.level === 'warn') - Number(b.level === 'warn'));
});
