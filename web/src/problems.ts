// What needs attention, the worst first: the first thing that an administrator wants to know.
import { computed, signal } from '@preact/signals';

import { get, getAll, type Schemas } from './api.ts';
import { factsPath, factText, listOf, type MachineFacts } from './facts.ts';
import { failures } from './failures.ts';
import { events, nodes, poll } from './live.ts';
import { isOff } from './model.ts';
import { link } from './route.ts';
import { texts } from './texts.ts';
import { ago } from './units.ts';

const t = texts({
  en: {
    dead: '{name} is dead, last seen {when}',
    left: '{name} has left the cluster, last seen {when}',
    suspected: '{name} is not responding, last seen {when}',
    warning: 'Warning: {text}',
    unread: 'The list of problems could not be read: {why}',
  },
  ru: {
    dead: '{name} не работает, последний ответ {when}',
    left: '{name} остановлен, последний ответ {when}',
    suspected: '{name} не отвечает, последний ответ {when}',
    warning: 'Предупреждение: {text}',
    unread: 'Не удалось получить список проблем: {why}',
  },
});

/** The kinds of trouble that have a list of their own in the overview. */
export type Topic = 'missing' | 'disks' | 'units' | 'reboots';

export interface Trouble {
  level: 'bad' | 'warn';
  text: string;
  href: string;
  place: 'nodes' | 'services' | 'runbooks';
  topic?: Topic;
  /** Why the fact behind it may be out of date. */
  stale?: string | undefined;
}

/** A row of `summary` in /cluster/problems. */
type Reported = Schemas['ClusterProblem'];

const reportInterval = 30_000; // each request for problems is a call on every node
const eventDelay = 1000; // after an event, so that a burst of them makes one request

/** Null until the node has answered. */
export const reported = signal<Reported[] | null>(null);
const reportError = signal<string | null>(null);
/** The facts that say what needs attention on each machine. */
export const conditions = signal<MachineFacts[] | null>(null);
export const conditionsError = signal<unknown>(null);

async function loadProblems(): Promise<void> {
  try {
    reported.value = (await get<Schemas['ClusterProblems']>('/cluster/problems')).summary;
    reportError.value = null;
  } catch (error) {
    reportError.value = error instanceof Error ? error.message : String(error);
  }
}
poll(reportInterval, loadProblems);

// No event tells that a node has finished starting, or that a failed service was removed from another node.
const states = computed(() => JSON.stringify([nodes.value?.map((node) => node.state), failures.value]));
let pending = 0;
for (const source of [events, states])
  source.subscribe(() => {
    if (pending || !nodes.peek()) return;
    pending = setTimeout(() => {
      pending = 0;
      void loadProblems();
    }, eventDelay + 10 * (nodes.peek()?.length ?? 0));
  });

export type Quorum = NonNullable<Schemas['listCoordinators']['quorum']>;

/** Null with fewer than three coordinators. */
export const quorum = signal<Quorum | null>(null);
const mayHaveQuorum = computed(() => (nodes.value ?? []).filter((node) => node.role === 'coordinator').length > 2);

async function loadQuorum(): Promise<void> {
  quorum.value = mayHaveQuorum.value ? ((await get<Schemas['listCoordinators']>('/cluster/coordinators')).quorum ?? null) : null;
}
poll(5000, loadQuorum);
mayHaveQuorum.subscribe(() => void loadQuorum().catch(() => {}));

export async function loadConditions(): Promise<void> {
  try {
    const path = factsPath(['disks.full', 'disks.*.used_percent', 'units.failed', 'reboot.*']);
    conditions.value = (await getAll<Schemas['listFacts']>(path, 'machines')).machines;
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

function missingMachine(name: string, otherwise: string): Trouble {
  const node = nodes.value?.find((one) => one.node_id === name);
  const text = node && node.status !== 'alive' ? t(node.status, { name, when: ago(node.last_seen) }) : otherwise;
  return { level: 'bad', place: 'nodes', topic: 'missing', text, href: link(['nodes', name]) };
}

function troublesOf({ severity, kind, service, nodes: where, ...row }: Reported): Trouble[] {
  const text = row.short_text ?? row.text;
  if (kind === 'missing') return where.map((name) => missingMachine(name, text));
  const place = kind.startsWith('schedule') || kind === 'runbook' ? 'runbooks' : service || kind === 'folder' ? 'services' : 'nodes';
  const href = link([place, ...(service ? [service] : place === 'nodes' && where.length === 1 ? where : [])]);
  if (severity === 'warning') return [{ level: 'warn', place, href, text: t('warning', { text }) }];
  const topic = ({ disk: 'disks', unit: 'units' } as Record<string, Topic>)[kind];
  const hasOwnList = topic && machineTroubles.value.some((one) => one.topic === topic);
  return [{ level: 'bad', place, href, text, ...(hasOwnList ? { topic } : {}) }];
}

/** The node's list, as `p2p_admin status` shows it. */
export const problems = computed<Trouble[]>(() => {
  const found = (reported.value ?? []).flatMap(troublesOf);
  if (reportError.value !== null) found.unshift({ level: 'bad', place: 'nodes', href: link(['nodes']), text: t('unread', { why: reportError.value }) });
  return found;
});
