// What needs attention, the worst first: the first thing that an administrator wants to know.
import { computed, signal } from '@preact/signals';

import { get, getAll } from './api.ts';
import { factsPath, factText, listOf, type MachineFacts } from './facts.ts';
import { failures } from './failures.ts';
import { nodes, poll, serviceProblems, services } from './live.ts';
import { isOff } from './model.ts';
import { link } from './route.ts';
import { texts } from './texts.ts';
import { ago } from './units.ts';

const t = texts({
  en: {
    dead: '{name} is dead, last seen {when}',
    left: '{name} has left the cluster, last seen {when}',
    suspected: '{name} is not responding, last seen {when}',
    degraded: '{name} is degraded: {why}',
    reports: '{name} reports: {why}',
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
    reports: '{name} сообщает: {why}',
    draining: '{name} выведен из работы и не принимает новых вызовов',
    service: 'Сервис {name} на {where}: {why}',
    folder: 'Папка сервисов: {why}',
    versions: 'На узлах разные версии: {why}',
    mixed: 'На узлах разные версии сервиса {name}: {why}',
  },
});

/** The kinds of trouble that have a list of their own in the overview. */
export type Topic = 'missing' | 'disks' | 'units' | 'reboots';

export interface Trouble {
  level: 'bad' | 'warn';
  text: string;
  href: string;
  place: 'nodes' | 'services';
  topic?: Topic;
  /** Why the fact behind it may be out of date. */
  stale?: string | undefined;
}

interface Reported {
  kind: string;
  reason: string;
  nodes: string[];
}

const reportInterval = 30_000; // each request for problems is a call on every node

/** What only the nodes themselves know, and no event tells: a refused configuration, an unsaved or diverged table. */
const reported = signal<Reported[]>([]);
/** The facts that say what needs attention on each machine. */
export const conditions = signal<MachineFacts[] | null>(null);
export const conditionsError = signal<unknown>(null);

poll(reportInterval, async () => {
  const { problems: all } = await get<{ problems: Reported[] }>('/cluster/problems');
  reported.value = all.filter(({ kind }) => ['config', 'inventory', 'access', 'coordinators', 'history', 'hubs', 'network'].includes(kind));
});

export interface Quorum {
  state: 'starting' | 'ok' | 'no_majority';
  members: number;
  voters: number;
  may_fail: number;
}

/** Null with fewer than three coordinators. */
export const quorum = signal<Quorum | null>(null);
const mayHaveQuorum = computed(() => (nodes.value ?? []).filter((node) => node.role === 'coordinator').length > 2);

async function loadQuorum(): Promise<void> {
  quorum.value = mayHaveQuorum.value ? ((await get<{ quorum?: Quorum }>('/cluster/coordinators')).quorum ?? null) : null;
}
poll(5000, loadQuorum);
mayHaveQuorum.subscribe(() => void loadQuorum().catch(() => {}));

export async function loadConditions(): Promise<void> {
  try {
    const path = factsPath(['disks.full', 'disks.*.used_percent', 'units.failed', 'reboot.*']);
    conditions.value = (await getAll<{ machines: MachineFacts[] }>(path, 'machines')).machines;
    conditionsError.value = null;
  } catch (error) {
    conditionsError.value = error;
  }
}
poll(reportInterval, loadConditions);

/** What the live machines report. A machine that is off is listed as missing instead. */
export const machineTroubles = computed<Trouble[]>(() =>
  (conditions.value ?? []).filter((machine) => !isOff(machine)).flatMap(({ node_id: name, facts, stale = {} }): Trouble[] => {
    const trouble = (topic: Topic, key: string, what: string, tab: string[] = []): Trouble =>
      ({ level: topic === 'reboots' ? 'warn' : 'bad', place: 'nodes', topic, text: what ? `${name}: ${what}` : name, href: link(['nodes', name, ...tab]), stale: stale[key] });
    const usage = (mount: string) => `disks.${mount}.used_percent`;
    return [
      ...listOf(facts['disks.full']).map((mount) => trouble('disks', 'disks.full', `${mount} (${factText(usage(mount), facts[usage(mount)])})`)),
      ...listOf(facts['units.failed']).map((unit) => trouble('units', 'units.failed', unit, ['units'])),
      ...(facts['reboot.pending'] === true ? [trouble('reboots', 'reboot.pending', String(facts['reboot.reason'] ?? ''))] : []),
    ];
  }),
);

/** As `p2p_admin status` counts them: a pending reboot is not a problem. */
export const problems = computed<Trouble[]>(() => {
  const found = machineTroubles.value.filter((one) => one.topic !== 'reboots');
  const add = (level: Trouble['level'], place: Trouble['place'], text: string, ...parts: string[]) =>
    found.push({ level, place, text, href: link([place, ...parts]) });
  for (const node of nodes.value ?? []) {
    const name = node.node_id;
    if (node.roaming && node.status !== 'alive') continue;
    if (node.status === 'dead' ? node.ephemeral : node.status === 'left' && !node.in_inventory) continue;
    if (node.status !== 'alive') found.push({ level: 'bad', place: 'nodes', topic: 'missing', text: t(node.status, { name, when: ago(node.last_seen) }), href: link(['nodes', name]) });
    else if (node.degraded) add('warn', 'nodes', t('degraded', { name, why: node.degraded }), name);
    else if (node.state === 'draining') add('warn', 'nodes', t('draining', { name }), name);
  }
  for (const { kind, reason: why, nodes: where } of reported.value)
    for (const name of where) add('warn', 'nodes', t(kind === 'coordinators' ? 'reports' : 'degraded', { name, why }), name);
  for (const { service, nodes: where, reason: why } of failures.value)
    add('bad', 'services', t('service', { name: service, where: where.join(', '), why }), service);
  for (const why of serviceProblems.value) add('warn', 'services', t('folder', { why }));
  for (const { name, versions } of services.value ?? [])
    if (versions) add('warn', 'services', t('mixed', { name, why: versions.join(', ') }), name);
  const versions = new Set((nodes.value ?? []).filter((node) => node.status === 'alive').map((n) => n.metadata.version));
  if (versions.size > 1) add('warn', 'nodes', t('versions', { why: [...versions].join(', ') }));
  return found.sort((a, b) => Number(a.level === 'warn') - Number(b.level === 'warn'));
});
