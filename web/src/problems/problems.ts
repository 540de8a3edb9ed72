// What needs attention, the worst first: the first thing that an administrator wants to know.
import { computed, signal } from '@preact/signals';

import { get, getAll, type Schemas } from '../api/api.ts';
import { factsPath, factText, listOf, type MachineFacts } from '../machines/facts.ts';
import { failures } from '../services/failures.ts';
import { events, forgetAtLogout, nodes, poll } from '../cluster/live.ts';
import { isOff } from '../api/model.ts';
import { groupProblems, type ProblemGroup } from './problem_groups.ts';
import { link } from '../base/route.ts';
import { texts } from '../base/texts.ts';
import { ago } from '../base/units.ts';

const t = texts({
  en: {
    dead: '{name} is dead, last seen {when}',
    left: '{name} has left the cluster, last seen {when}',
    suspected: '{name} is not responding, last seen {when}',
  },
  ru: {
    dead: '{name} не работает, последний ответ {when}',
    left: '{name} остановлен, последний ответ {when}',
    suspected: '{name} не отвечает, последний ответ {when}',
  },
});

/** The kinds of trouble that have a list of their own in the overview. */
export type Topic = 'missing' | 'disks' | 'units' | 'reboots';

export interface Trouble {
  level: 'bad' | 'warn';
  text: string;
  href: string;
  place: 'nodes' | 'services' | 'runbooks' | 'notifications';
  topic?: Topic;
  /** Why the fact behind it may be out of date. */
  stale?: string | undefined;
  isMuted?: boolean;
}

/** A row of `summary` in /cluster/problems. */
export type Reported = Schemas['ClusterProblem'];

const reportInterval = 30_000; // each request for problems is a call on every node
const eventDelay = 1000; // after an event, so that a burst of them makes one request
const followDelays = [0, 2000, 5000, 10_000, 15_000, 20_000];

/** Null until the node has answered. */
export const reported = signal<Reported[] | null>(null);
export const reportError = signal<string | null>(null);
/** The facts that say what needs attention on each machine. */
export const conditions = signal<MachineFacts[] | null>(null);
export const conditionsError = signal<unknown>(null);
forgetAtLogout(reported, reportError, conditions, conditionsError);

/** Outages first, and warnings last. */
function rankOf({ severity, code, scope }: Reported): number {
  if (severity === 'warning') return 3;
  if (['no_coordinator', 'no_majority', 'writer_missing', 'node_missing'].includes(code)) return 0;
  return scope.service ? 1 : 2;
}

let requested = 0;
let answered = 0;
export async function loadProblems(): Promise<void> {
  const request = ++requested;
  try {
    const { summary } = await get<Schemas['ClusterProblems']>('/cluster/problems');
    if (request < answered) return;
    answered = request;
    reported.value = summary.toSorted((a, b) => rankOf(a) - rankOf(b));
    reportError.value = null;
  } catch (error) {
    if (request > answered) reportError.value = error instanceof Error ? error.message : String(error);
  }
}
poll(reportInterval, loadProblems);

/** After a repair, whose effect may show only with the next health check. */
export function followProblems(): void {
  for (const delay of followDelays) setTimeout(loadProblems, delay);
}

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
forgetAtLogout(quorum);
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

const mutedMachines = computed(() => new Set(reported.value?.flatMap((row) => Object.keys(row.muted ?? {}))));

/** What the live machines report. A machine that is off is listed as missing instead. */
export const machineTroubles = computed<Trouble[]>(() =>
  (conditions.value ?? []).filter((machine) => !isOff(machine)).flatMap(({ node_id: name, facts, stale = {} }): Trouble[] => {
    const trouble = (topic: Topic, key: string, what: string, tab: string[] = []): Trouble =>
      ({ level: topic === 'reboots' ? 'warn' : 'bad', place: 'nodes', topic, text: what ? `${name}: ${what}` : name, href: link(['nodes', name, ...tab]), stale: stale[key], isMuted: mutedMachines.value.has(name) });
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
  return { level: 'bad', place: 'nodes', topic: 'missing', text, href: link(['nodes', name]), isMuted: mutedMachines.value.has(name) };
}

function pageOf({ code, kind, scope, nodes: where }: Reported): [Trouble['place'], ...string[]] {
  if (scope.service) return ['services', scope.service];
  if (scope.runbook) return ['runbooks', scope.runbook];
  if (scope.receiver) return ['notifications'];
  if (kind === 'schedule' || kind === 'runbook') return ['runbooks'];
  if (where.length !== 1) return ['nodes'];
  return code === 'unit_failed' ? ['nodes', ...where, 'units'] : ['nodes', ...where];
}
export const hrefOf = (row: Reported): string => link(pageOf(row));

/** What a page is about. */
export interface Subject {
  node?: string;
  service?: string;
  runbook?: string;
  receivers?: boolean;
}

export function concerns({ scope, nodes: where }: Reported, { node, service, runbook }: Subject): boolean {
  if (service) return scope.service === service;
  if (runbook) return scope.runbook === runbook;
  if (!node) return Boolean(scope.receiver);
  const isOnlyReporter = !scope.machine && (scope.service ?? scope.runbook ?? scope.receiver);
  return scope.hub === node || (where.includes(node) && !isOnlyReporter);
}

const servicesByMachine = computed(() => new Map(nodes.value?.map((node) => [node.node_id, node.services])));
export const groupsOf = (rows: Reported[]): ProblemGroup[] => groupProblems(rows, (id) => servicesByMachine.value.get(id) ?? []);

/** Whether one of these machines could have a problem that the list lacks. */
export function hasBlindSpot(machines: Set<string>): boolean {
  const silent = (reported.value ?? []).filter(({ code }) => ['node_missing', 'node_silent', 'node_starting'].includes(code)).flatMap((row) => row.nodes);
  const off = (nodes.value ?? []).filter(isOff).map((node) => node.node_id);
  return [...silent, ...off].some((id) => machines.has(id));
}

/** Whether the overview shows it under a topic. */
export function hasTopic({ kind }: Reported): boolean {
  const topic = ({ disk: 'disks', unit: 'units' } as Record<string, Topic>)[kind];
  return kind === 'missing' || machineTroubles.value.some((one) => one.topic === topic);
}

function troublesOf(row: Reported): Trouble[] {
  const text = row.short_text ?? row.text;
  if (row.kind === 'missing') return row.nodes.map((name) => missingMachine(name, text));
  return [{ level: row.severity === 'warning' ? 'warn' : 'bad', place: pageOf(row)[0], href: hrefOf(row), text }];
}

/** The node's list, as `p2p_admin status` shows it. */
export const problems = computed<Trouble[]>(() => (reported.value ?? []).flatMap(troublesOf));
