// Says that a result is only a part of the whole: it is cut, or lacks the part of some nodes.
import type { ComponentChildren } from 'preact';

import type { MachineFacts } from '../machines/facts.ts';
import { groupsBy } from '../base/groups.ts';
import type { Account } from '../api/model.ts';
import { WarningIcon } from './icon.tsx';
import { Sentence } from './sentence.tsx';
import { texts } from '../base/texts.ts';
import { Names } from './names.tsx';

const t = texts({
  en: { more: '{n} more notes about nodes', missing: 'No data from', facts: 'No facts from', off: 'the machine is off', older: 'the node runs an older release that does not support this' },
  ru: { more: 'Ещё замечаний об узлах: {n}', missing: 'Нет данных от', facts: 'Нет фактов от', off: 'машина выключена', older: 'на узле старая версия, в которой этого нет' },
});

export function Incomplete({ children }: { children: ComponentChildren }) {
  return <p class="note warn incomplete"><WarningIcon /> {children}</p>;
}

const mostReasons = 5;

/** `reasons`: the name of a node, and its reason if it has one. Nodes with the same reason share a note. */
export function Reasons({ lead = '', reasons }: { lead?: string; reasons: [node: string, why: string | undefined][] }) {
  const notes = groupsBy(reasons.filter(([, why]) => why), ([, why]) => why!).map(([why, same]) => (
    <Incomplete key={why}>{lead} <Names of={same.map(([node]) => node)} />: <Sentence text={why} /></Incomplete>
  ));
  const rest = notes.slice(mostReasons);
  return <>{notes.slice(0, mostReasons)}{rest.length > 0 && <details><summary>{t('more', { n: rest.length })}</summary>{rest}</details>}</>;
}

function whyMissing({ outcome, error }: Account): string | undefined {
  if (outcome === 'dead' || outcome === 'left') return t('off');
  if (outcome === 'no_such_method') return t('older');
  return outcome === 'ok' ? undefined : (error?.message ?? outcome);
}

export function Missing({ nodes = [] }: { nodes: Account[] | undefined }) {
  return (
    <>
      <Reasons lead={t('missing')} reasons={nodes.map((node) => [node.node_id, whyMissing(node)])} />
      <Reasons reasons={nodes.map((node) => [node.node_id, node.warning])} />
      <Reasons reasons={nodes.map((node) => [node.node_id, node.note])} />
    </>
  );
}

export function MissingFacts({ machines = [] }: { machines: MachineFacts[] | undefined }) {
  return <Reasons lead={t('facts')} reasons={machines.map((machine) => [machine.node_id, machine.error])} />;
}
