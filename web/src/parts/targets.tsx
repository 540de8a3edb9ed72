// Chooses nodes by their names, labels and facts, and how many work at the same time. All of it is in the address.
import type { Schemas } from '../api/api.ts';
import { wordsOf } from '../machines/globs.ts';
import { nodes as known } from '../cluster/live.ts';
import { isOff, type Node } from '../api/model.ts';
import { parameter, setParameters } from '../base/route.ts';
import { optionsOf, type Selection, selectionOptions, useSelection } from '../machines/selection.ts';
import { texts } from '../base/texts.ts';
import { format } from './formats.ts';
import { SelectionFields, SelectionNotes } from './selection.tsx';

const t = texts({
  en: {
    nodes: 'Nodes', hint: 'Enter names, globs, ranges or exclusions, such as web-* db-[1-10] !web-3. Leave empty for all nodes.', batch: 'Batch size', failures: 'Maximum failures', none: 'No nodes match.',
    match: { one: '{n} node: {names}', other: '{n} nodes: {names}' }, all: 'all', pending: 'Selecting nodes …',
    beyond: 'Your rules do not allow this on: {names}', limited: 'These are the nodes on which your rules allow it.',
    off: 'These machines are off and cannot be reached: {names}',
    role: 'Role', any: 'any',
  },
  ru: {
    nodes: 'Узлы', hint: 'имена, можно *, диапазоны и !: web-* db-[1-10] !web-3; пусто — все', batch: 'Одновременно', failures: 'Допустимое число сбоев', none: 'Нет подходящих узлов.',
    match: { one: '{n} узел: {names}', few: '{n} узла: {names}', many: '{n} узлов: {names}', other: '{n} узла: {names}' }, all: 'все', pending: 'Выбор узлов …',
    beyond: 'Ваши правила не разрешают этого на: {names}', limited: 'Это узлы, на которых действие разрешено вашими правилами.',
    off: 'Выключены и не будут затронуты: {names}',
    role: 'Роль', any: 'любая',
  },
});

const shownNames = 20;

const listed = (names: string[]) => names.slice(0, shownNames).join(', ') + (names.length > shownNames ? ` … (${names.length})` : '');

/** The machines that a command for the whole fleet must account for: also those that are off, unless they were ephemeral. */
export const fleetOf = (all: Node[] | null): Node[] => (all ?? []).filter((node) => !isOff(node) || node.in_inventory !== false);

export interface Targets {
  nodes: string[];
  off: string[]; // machines that match but are off, whether they are among `nodes` or not
  /** As the user has written them, so that the node can refuse a mistyped name. */
  select: Schemas['Selector'];
  beyond: string[]; // those of `nodes` that the user's rules do not cover
  isNamed: boolean; // somebody has written which nodes
  isLimited: boolean; // nobody has, so they are those of the user's rules
  isReady: boolean; // there are nodes, and the user may act on all of them
  selection: Selection;
  batch: string;
  maxFailures: string;
  options: string; // of the command line
}

/** `allowed`: as `allowedMachines` returns it. `stops`: batches stop at the first failure, as with `run` and `unit`. */
export function useTargets(offering: Node[], allowed: Set<string> | null, stops = false): Targets {
  const [words, role] = [wordsOf(parameter('nodes')), wordsOf(parameter('role'))];
  const selection = useSelection({ node: words, role });
  const isNamed = selection.ids !== null;
  const isLimited = !isNamed && allowed !== null && allowed.size > 0;
  const chosen = (known.value ?? []).filter((node) => (isLimited ? allowed : selection.ids)?.has(node.node_id) ?? true);
  const ids = new Set(chosen.map((node) => node.node_id));
  const nodes = offering.map((node) => node.node_id).filter((id) => ids.has(id));
  const beyond = allowed?.size ? nodes.filter((id) => !allowed.has(id)) : [];
  const batch = parameter('batch');
  const given = parameter('max_failures');
  const selectors = [...optionsOf('node', isLimited ? [nodes.join(',')] : words), ...optionsOf('role', role), ...selectionOptions(selection)];
  return {
    nodes,
    off: fleetOf(chosen).filter(isOff).map((node) => node.node_id),
    select: isNamed ? Object.fromEntries(Object.entries({ nodes: words, role, labels: selection.label, where: selection.where }).filter(([, terms]) => terms.length > 0)) : { nodes },
    beyond,
    isNamed,
    isLimited,
    isReady: nodes.length > 0 && beyond.length === 0 && allowed?.size !== 0,
    selection,
    batch,
    maxFailures: given || (stops && batch ? '0' : ''),
    options: [...selectors, batch && `--batch ${batch}`, given && `--max-failures ${given}`].filter(Boolean).join(' '),
  };
}

export function TargetPicker({ targets, most }: { targets: Targets; most?: number | string }) {
  const { nodes, off, beyond, selection, batch, maxFailures } = targets;
  return (
    <>
      <div class="field">
        <label for="nodes">{t('nodes')} <small>{t('hint')}</small></label>
        <input id="nodes" value={parameter('nodes')} onInput={(event) => setParameters({ nodes: event.currentTarget.value })} />
      </div>
      <div class="fields">
        <SelectionFields />
        <label class="field">
          {t('role')}
          <select value={parameter('role')} onChange={(event) => setParameters({ role: event.currentTarget.value })}>
            {['', 'coordinator', 'worker'].map((one) => <option key={one} value={one}>{one || t('any')}</option>)}
          </select>
        </label>
      </div>
      <small aria-live="polite">
        {nodes.length ? t('match', { n: nodes.length, names: listed(nodes) }) : t(selection.isPending ? 'pending' : 'none')}
        {targets.isLimited && `. ${t('limited')}`}
      </small>
      <SelectionNotes selection={selection} />
      {beyond.length > 0 && <p class="note bad">{t('beyond', { names: listed(beyond) })}</p>}
      {off.length > 0 && <p class="note warn">{t('off', { names: listed(off) })}</p>}
      <div class="row">
        <label>{t('batch')} <input class="short" value={batch} placeholder={most ? String(most) : t('all')} {...format('count')} onInput={(event) => setParameters({ batch: event.currentTarget.value })} /></label>
        <label>{t('failures')} <input class="short" value={parameter('max_failures')} placeholder={maxFailures} {...format('count')} onInput={(event) => setParameters({ max_failures: event.currentTarget.value })} /></label>
      </div>
    </>
  );
}
