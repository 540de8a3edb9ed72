// Chooses nodes by their names, and how many work at the same time. All of it is in the address.
import { select, wordsOf } from '../globs.ts';
import { nodes as known } from '../live.ts';
import type { Node } from '../model.ts';
import { parameter, setParameters } from '../route.ts';
import { texts } from '../texts.ts';
import { quoted } from './copy.tsx';

const t = texts({
  en: {
    nodes: 'Nodes', hint: 'Enter names, globs, ranges or exclusions, such as web-* db-[1-10] !web-3. Leave empty for all nodes.', batch: 'Batch size', failures: 'Maximum failures', none: 'No nodes match.',
    match: { one: '{n} node: {names}', other: '{n} nodes: {names}' }, all: 'all',
    unmatched: 'No nodes match: {names}', invalid: 'Invalid or ambiguous range: {names}. Write [1:35] or [1,3,5-7].', off: 'These machines are off and cannot be reached: {names}',
  },
  ru: {
    nodes: 'Узлы', hint: 'имена, можно *, диапазоны и !: web-* db-[1-10] !web-3; пусто — все', batch: 'Одновременно', failures: 'Допустимое число сбоев', none: 'Нет подходящих узлов.',
    match: { one: '{n} узел: {names}', few: '{n} узла: {names}', many: '{n} узлов: {names}', other: '{n} узла: {names}' }, all: 'все',
    unmatched: 'Нет таких узлов: {names}', invalid: 'Неверный или неоднозначный диапазон: {names}. Пишите [1:35] или [1,3,5-7].', off: 'Выключены и не будут затронуты: {names}',
  },
});

const shownNames = 20;

type Machine = Node & { hostname?: string | null; in_inventory?: boolean };

const isOff = (node: Node) => node.status === 'dead' || node.status === 'left';
const listed = (names: string[]) => names.slice(0, shownNames).join(', ') + (names.length > shownNames ? ` … (${names.length})` : '');

/** The machines that a command for the whole fleet must account for: also those that are off, unless they were ephemeral. */
export const fleetOf = (all: Machine[] | null): Node[] => (all ?? []).filter((node) => !isOff(node) || node.in_inventory !== false);

export interface Targets {
  nodes: string[];
  off: string[]; // machines that match but are off, whether they are among `nodes` or not
  unmatched: string[];
  invalid: string[];
  isNamed: boolean; // somebody has written which nodes
  batch: string;
  maxFailures: string;
  options: string; // of the command line
}

/** `stops`: batches stop at the first failure, as with `run` and `unit`. */
export function chosenTargets(offering: Node[], stops = false): Targets {
  const words = wordsOf(parameter('nodes'));
  const { chosen, unmatched, invalid } = select<Machine>(known.value ?? [], (node) => node.node_id, words.join(' '), (node) => node.hostname ?? '');
  const ids = new Set(chosen.map((node) => node.node_id));
  const batch = parameter('batch');
  const given = parameter('max_failures');
  return {
    nodes: offering.map((node) => node.node_id).filter((id) => ids.has(id)),
    off: fleetOf(chosen).filter(isOff).map((node) => node.node_id),
    unmatched,
    invalid,
    isNamed: words.length > 0,
    batch,
    maxFailures: given || (stops && batch ? '0' : ''),
    options: [...words.map((word) => `--node ${quoted(word)}`), batch && `--batch ${batch}`, given && `--max-failures ${given}`].filter(Boolean).join(' '),
  };
}

export function TargetPicker({ targets: { nodes, off, unmatched, invalid, batch, maxFailures }, most }: { targets: Targets; most?: number }) {
  const names = listed(nodes);
  return (
    <>
      <div class="field">
        <label for="nodes">{t('nodes')} <small>{t('hint')}</small></label>
        <input id="nodes" value={parameter('nodes')} onInput={(event) => setParameters({ nodes: event.currentTarget.value })} />
        <small aria-live="polite">{nodes.length ? t('match', { n: nodes.length, names }) : t('none')}</small>
      </div>
      {invalid.length > 0 && <p class="note warn">{t('invalid', { names: listed(invalid) })}</p>}
      {nodes.length > 0 && unmatched.length > 0 && <p class="note warn">{t('unmatched', { names: listed(unmatched) })}</p>}
      {off.length > 0 && <p class="note warn">{t('off', { names: listed(off) })}</p>}
      <div class="row">
        <label>{t('batch')} <input class="short" value={batch} placeholder={most ? String(most) : t('all')} pattern="\d+%?" onInput={(event) => setParameters({ batch: event.currentTarget.value })} /></label>
        <label>{t('failures')} <input class="short" value={parameter('max_failures')} placeholder={maxFailures} pattern="\d+%?" onInput={(event) => setParameters({ max_failures: event.currentTarget.value })} /></label>
      </div>
    </>
  );
}
