// All audit records that match a filter, as a file for spreadsheets.
import { getExact, query } from '../api/api.ts';
import { csv, download } from '../base/table_file.ts';
import { factsOf } from '../parts/audit_facts.tsx';
import { type AuditEntry, type AuditList, textOfAct, whoDid } from './audit.ts';

const columns: Record<string, (entry: AuditEntry) => unknown> = {
  time: (entry) => entry.ts,
  node: (entry) => entry.node,
  user: whoDid,
  role: (entry) => entry.role,
  address: (entry) => entry.peer,
  action: (entry) => entry.action,
  object: (entry) => entry.object,
  decision: (entry) => entry.decision,
  outcome: (entry) => entry.outcome,
  count: (entry) => entry.count,
  what: textOfAct,
  changes: (entry) => factsOf(entry).join('\n'),
  parameters: (entry) => entry.params,
};

/** Returns the nodes whose records are missing in the file, which its name also says. */
export async function downloadAudit(filter: string, onProgress: (records: number) => void): Promise<NonNullable<AuditList['nodes']>> {
  const rows: unknown[][] = [];
  const missing = new Map<string, NonNullable<AuditList['nodes']>[number]>();
  let cursor = '';
  do {
    const page = await getExact<AuditList>(`/cluster/audit?${query({ limit: '1000', cursor })}&${filter}`);
    rows.push(...page.audit.map((entry) => Object.values(columns).map((value) => value(entry))));
    for (const node of page.nodes ?? []) if (node.outcome !== 'ok') missing.set(node.node_id, node);
    onProgress(rows.length);
    cursor = page.next_cursor ?? '';
  } while (cursor);
  download(missing.size > 0 ? 'audit-incomplete.csv' : 'audit.csv', 'text/csv', csv(Object.keys(columns), rows));
  return [...missing.values()];
}
