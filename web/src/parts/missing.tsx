// The nodes whose part a merged list lacks, and why.
import type { Account } from '../model.ts';
import { texts } from '../texts.ts';

const t = texts({ en: { missing: '{node} did not respond: {why}' }, ru: { missing: '{node} не отвечает: {why}' } });

export function Missing({ nodes }: { nodes: Account[] | undefined }) {
  return (
    <>
      {nodes?.filter((node) => node.outcome !== 'ok').map((node) => (
        <p key={node.node_id} class="note warn">{t('missing', { node: node.node_id, why: node.error?.message ?? node.outcome })}</p>
      ))}
    </>
  );
}
