// The picture of which service runs on which machine: a tile for each machine, and in it a chip for each copy.
import { Layers, Server } from 'lucide';
import { useMemo, useState } from 'preact/hooks';

import { nodes } from '../../cluster/live.ts';
import { isOff, type Node } from '../../api/model.ts';
import { Icon, WarningIcon } from '../../parts/icon.tsx';
import { lookOf, Status, stateWord } from '../../parts/status.tsx';
import { type Copy, needsAttention, type Tile, tilesOf } from '../../services/placement.ts';
import { reported, reportError } from '../../problems/problems.ts';
import { link, parameter } from '../../base/route.ts';
import { texts } from '../../base/texts.ts';
import { ago } from '../../base/units.ts';
import { AddNode, LoadMeter, stateOf } from '../nodes.tsx';
import { UnknownConditions } from './troubles.tsx';

const t = texts({
  en: {
    title: 'What runs where', all: 'All nodes', idle: 'No services', cpu: 'CPU', memory: 'Memory', seen: 'last seen {when}', alike: '{n} machines', more: 'and {n} more', none: 'No machine or service matches “{q}”.',
    rest: { one: 'Show {n} more machine', other: 'Show {n} more machines' }, restWell: 'None of their copies needs attention.', restIll: { one: '{n} of them needs attention.', other: '{n} of them need attention.' },
  },
  ru: {
    title: 'Что где работает', all: 'Все узлы', idle: 'Нет сервисов', cpu: 'ЦП', memory: 'Память', seen: 'последний ответ {when}', alike: { one: '{n} машина', few: '{n} машины', many: '{n} машин', other: '{n} машины' }, more: 'и ещё {n}',
    none: 'Нет машин и сервисов по запросу «{q}».', rest: 'Показать остальные машины ({n})', restWell: 'Их копии не требуют внимания.', restIll: 'Из них требуют внимания: {n}.',
  },
});

const shownTiles = 12;
const shownCopies = 8; // and all that need attention
const shownNames = 4;

function CopyChip({ copy }: { copy: Copy }) {
  const { tone, icon } = lookOf(copy.state);
  return (
    <li>
      <a class={`copy ${tone}`} href={link(['services', copy.service])} title={stateWord(copy.state)}>
        <Icon of={icon} />
        <span>{copy.service} <small class={copy.state === 'running' ? 'unseen' : ''}>{stateWord(copy.state)}</small></span>
      </a>
    </li>
  );
}

function More({ n, show }: { n: number; show: () => void }) {
  return n > 0 ? <li><button type="button" class="quiet" onClick={show}>{t('more', { n })}</button></li> : null;
}

const machineLink = ({ node_id }: Node) => <a href={link(['nodes', node_id])}>{node_id}</a>;

function Alike({ machines }: { machines: Node[] }) {
  const [most, setMost] = useState(shownNames);
  return (
    <ul class="names">
      {machines.slice(0, most).map((machine) => <li key={machine.node_id}>{machineLink(machine)}</li>)}
      <More n={machines.length - most} show={() => setMost(Infinity)} />
    </ul>
  );
}

function Load({ node }: { node: Node }) {
  if (isOff(node)) return <small>{t('seen', { when: ago(node.last_seen) })}</small>;
  return <div class="load"><small>{t('cpu')}</small><LoadMeter node={node} load="cpu_percent" /><small>{t('memory')}</small><LoadMeter node={node} load="memory_percent" /></div>;
}

/** Every node has the service `system`, so a tile shows it only if it has a problem of its own. */
const isImplied = ({ service, state }: Copy): boolean => service === 'system' && (state === 'running' || state === 'unknown');

function MachineTile({ tile }: { tile: Tile<Node> }) {
  const { machines } = tile;
  const copies = tile.copies.filter((copy) => !isImplied(copy));
  const [showsAll, setShowsAll] = useState(false);
  const first = machines[0]!;
  const isOne = machines.length === 1;
  const shown = copies.filter((copy, at) => showsAll || at < shownCopies || (needsAttention(copy) && !isOff(first)));
  return (
    <li class={isOff(first) ? 'tile off' : 'tile'}>
      <div class="tile-head">
        <h3><Icon of={isOne ? Server : Layers} />{isOne ? machineLink(first) : t('alike', { n: machines.length })}</h3>
        <Status of={stateOf(first)} />
      </div>
      {isOne ? <Load node={first} /> : <Alike machines={machines} />}
      <ul class="copies">
        {shown.map((copy) => <CopyChip key={copy.service} copy={copy} />)}
        {copies.length === 0 && <li><small>{t('idle')}</small></li>}
        <More n={copies.length - shown.length} show={() => setShowsAll(true)} />
      </ul>
    </li>
  );
}

/** The header's filter keeps the machines whose names match, with all their copies, and the copies of the services that match. */
function filtered(machines: Node[], copies: Copy[], text: string): [Node[], Copy[]] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return [machines, copies];
  const matches = (line: string) => words.every((word) => line.toLowerCase().includes(word));
  const kept = copies.filter((copy) => matches(`${copy.node} ${copy.service} ${stateWord(copy.state)}`));
  const holders = new Set(kept.map((copy) => copy.node));
  return [machines.filter(({ node_id }) => holders.has(node_id) || matches(node_id)), kept];
}

export function MachineMap({ copies }: { copies: Copy[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const q = parameter('q');
  const isLoaded = nodes.value !== null && (reported.value !== null || reportError.value !== null);
  const tiles = useMemo(() => (isLoaded ? tilesOf(...filtered(nodes.value ?? [], copies, q), shownTiles) : []), [copies, q, isLoaded]);
  const rest = showsAll ? [] : tiles.slice(shownTiles);
  const count = (some: Tile<Node>[]) => some.reduce((sum, tile) => sum + tile.machines.length, 0);
  const ill = count(rest.filter((tile) => tile.needsAttention));
  return (
    <section class="map" aria-labelledby="map">
      <div class="section-head"><h2 id="map">{t('title')}</h2><a href={link(['nodes'])}>{t('all')}</a></div>
      {isLoaded && q && tiles.length === 0 && <p class="mute">{t('none', { q })}</p>}
      <ul class="tiles">{tiles.slice(0, tiles.length - rest.length).map((tile) => <MachineTile key={tile.machines[0]!.node_id} tile={tile} />)}</ul>
      {rest.length > 0 && (
        <p class="row">
          <button type="button" class="quiet" onClick={() => setShowsAll(true)}>{t('rest', { n: count(rest) })}</button>
          {ill > 0 ? <b class="bad"><WarningIcon /> {t('restIll', { n: ill })}</b> : <small>{t('restWell')}</small>}
        </p>
      )}
      <UnknownConditions />
      {nodes.value?.length === 1 && <AddNode />}
    </section>
  );
}
