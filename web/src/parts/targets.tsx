// Chooses nodes by their names, labels and facts, and how many work at the same time. All of it is in the address.
import { select, wordsOf } from '../machines/globs.ts';
import { nodes as known } from '../cluster/live.ts';
import { isOff, type Node } from '../api/model.ts';
import { parameter, setParameters } from '../base/route.ts';
import { optionsOf, type Selection, selectionOptions, useSelection } from '../machines/selection.ts';
import { texts } from '../base/texts.ts';
import { SelectionFields, SelectionNotes } from './selection.tsx';

const t = texts({
  en: {
    nodes: 'Nodes', hint: 'Enter names, globs, ranges or exclusions, such as web-* db-[1-10] !web-3. Leave empty for all nodes.', batch: 'Batch size', failures: 'Maximum failures', none: 'No nodes match.',
    match: { one: '{n} node: {names}', other: '{n} nodes: {names}' }, all: 'all', pending: 'Selecting nodes …',
    beyond: 'Your rules do not allow this on: {names}', limited: 'These are the nodes on which your rules allow it.',
    idle: 'These exclusions match no node: {names}. Correct or remove them.',
    unmatched: 'No nodes match: {names}', invalid: 'Invalid or ambiguous range: {names}. Write [1:35] or [1,3,5-7].', off: 'These machines are off and cannot be reached: {names}',
  },
  ru: {
    nodes: 'Узлы', hint: 'имена, можно *, диапазоны и !: web-* db-[1-10] !web-3; пусто — все', batch: 'Одновременно', failures: 'Допустимое число сбоев', none: 'Нет подходящих узлов.',
    match: { one: '{n} узел: {names}', few: '{n} узла: {names}', many: '{n} узлов: {names}', other: '{n} узла: {names}' }, all: 'все', pending: 'Выбор узлов …',
    beyond: 'Ваши правила не разрешают этого на: {names}', limited: 'Это узлы, на которых действие разрешено вашими правилами.',
    idle: 'Эти исключения не подходят ни к одному узлу: {names}. Исправьте или уберите их.',
    unmatched: 'Нет таких узлов: {names}', invalid: 'Неверный или неоднозначный диапазон: {names}. Пишите [1:35] или [1,3,5-7].', off: 'Выключены и не будут затронуты: {names}',
  },
});

const shownNames = 20;

const listed = (names: string[]) => names.slice(0, shownNames).join(', ') + (names.length > shownNames ? ` … (${names.length})` : '');

/** A mistyped exclusion would reach the machine that it should spare. */
const idleExclusions = (unmatched: string[]) => unmatched.filter((word) => word.startsWith('!'));

/** The machines that a command for the whole fleet must account for: also those that are off, unless they were ephemeral. */
export const fleetOf = (all: Node[] | null): Node[] => (all ?? []).filter((node) => !isOff(node) || node.in_inventory !== false);

export interface Targets {
  nodes: string[];
  off: string[]; // machines that match but are off, whether they are among `nodes` or not
  unmatched: string[];
  invalid: string[];
  beyond: string[]; // those of `nodes` that the user's rules do not cover
  isNamed: boolean; // somebody has written which nodes
  isLimited: boolean; // nobody has, so they are those of the user's rules
  isReady: boolean; // there are nodes, each exclusion matches one, and the user may act on all of them
  selection: Selection;
  named: Set<string>; // by the names alone
  batch: string;
  maxFailures: string;
  options: string; // of the command line
}

/** `allowed`: as `allowedMachines` returns it. `stops`: batches stop at the first failure, as with `run` and `unit`. */
export function useTargets(offering: Node[], allowed: Set<string> | null, stops = false): Targets {
  const selection = useSelection();
  const words = wordsOf(parameter('nodes'));
  const { chosen: named, unmatched, invalid } = select(known.value ?? [], (node) => node.node_id, words.join(' '), (node) => node.hostname ?? '');
  const isNamed = words.length > 0 || selection.ids !== null;
  const isLimited = !isNamed && allowed !== null && allowed.size > 0;
  const chosen = named.filter((node) => (isLimited ? allowed : selection.ids)?.has(node.node_id) ?? true);
  const ids = new Set(chosen.map((node) => node.node_id));
  const nodes = offering.map((node) => node.node_id).filter((id) => ids.has(id));
  const beyond = allowed?.size ? nodes.filter((id) => !allowed.has(id)) : [];
  const batch = parameter('batch');
  const given = parameter('max_failures');
  const selectors = [...optionsOf('node', isLimited ? [nodes.join(',')] : words), ...selectionOptions(selection)];
  return {
    nodes,
    off: fleetOf(chosen).filter(isOff).map((node) => node.node_id),
    unmatched,
    invalid,
    beyond,
    isNamed,
    isLimited,
    isReady: nodes.length > 0 && idleExclusions(unmatched).length === 0 && beyond.length === 0 && allowed?.size !== 0,
    selection,
    named: new Set(named.map((node) => node.node_id)),
    batch,
    maxFailures: given || (stops && batch ? '0' : ''),
    options: [...selectors, batch && `--batch ${batch}`, given && `--max-failures ${given}`].filter(Boolean).join(' '),
  };
}

export function TargetPicker({ targets, most }: { targets: Targets; most?: number | string }) {
  const { nodes, off, invalid, beyond, selection, batch, maxFailures } = targets;
  const idle = idleExclusions(targets.unmatched);
  const unmatched = targets.unmatched.filter((word) => !idle.includes(word));
  return (
    <>
      <div class="field">
        <label for="nodes">{t('nodes')} <small>{t('hint')}</small></label>
        <input id="nodes" value={parameter('nodes')} onInput={(event) => setParameters({ nodes: event.currentTarget.value })} />
      </div>
      <div class="fields"><SelectionFields /></div>
      <small aria-live="polite">
        {nodes.length ? t('match', { n: nodes.length, names: listed(nodes) }) : t(selection.isPending ? 'pending' : 'none')}
        {targets.isLimited && `. ${t('limited')}`}
      </small>
      <SelectionNotes selection={selection} among={targets.named} />
      {beyond.length > 0 && <p class="note bad">{t('beyond', { names: listed(beyond) })}</p>}
      {nodes.length > 0 && idle.length > 0 && <p class="note bad">{t('idle', { names: listed(idle) })}</p>}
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
