// The nodes whose part a merged list lacks, and why. Nodes with the same reason share a note.
import type { MachineFacts } from '../machines/facts.ts';
import { groupsBy } from '../base/groups.ts';
import type { Account } from '../api/model.ts';
import { Sentence } from './sentence.tsx';
import { texts } from '../base/texts.ts';
import { Names } from './names.tsx';

const t = texts({
  en: { missing: 'No data from', facts: 'No facts from', off: 'the machine is off', older: 'the node runs an older release that does not support this' },
  ru: { missing: 'Нет данных от', facts: 'Нет фактов от', off: 'машина выключена', older: 'на узле старая версия, в которой этого нет' },
});

/** `reasons`: the name of a node, and its reason if it has one. */
export function Reasons({ lead = '', reasons }: { lead?: string; reasons: [node: string, why: string | undefined][] }) {
  return (
    <>
      {groupsBy(reasons.filter(([, why]) => why), ([, why]) => why!).map(([why, same]) => (
        <p key={why} class="note warn">{lead} <Names of={same.map(([node]) => node)} />: <Sentence text={why} /></p>
      ))}
    </>
  );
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
