// The tokens that open the cluster. Nodes store no access token, but their audit logs tell which were issued and revoked.
import type { Schemas } from '../api/api.ts';
import type { Account } from '../api/model.ts';
import { texts } from '../base/texts.ts';

const t = texts({ en: { uses: { one: '1 use left', other: '{n} uses left' } }, ru: { uses: 'осталось использований: {n}' } });

export type AuditRecord = Schemas['AuditRecord'] & { params?: { expires?: string; issued_by?: string; scopes?: string[] } };
export interface AuditPage {
  audit: AuditRecord[];
  nodes?: Account[];
}
export type User = Schemas['User'];
export type Enrolment = Schemas['listJoinTokens']['tokens'][number];

export type Kind = 'access' | 'key' | 'join' | 'claim';
export interface Token {
  kind: Kind;
  id: string; // of an access token the first characters, which suffice to revoke it
  subject: string;
  rights: string;
  until: string | null;
  by: string;
  node: string;
}

const longestLife = 24 * 3600 * 1000;

/** Those that still count, the newest first. */
export function accessTokens(records: AuditRecord[], now = Date.now()): Token[] {
  const revoked = records.filter((record) => record.action === 'token.revoke' && record.outcome === 'ok');
  const endOf = (record: AuditRecord) => record.params?.expires ?? new Date(new Date(record.ts).getTime() + longestLife).toISOString();
  const counts = (record: AuditRecord) =>
    record.action === 'token.issue' && record.outcome === 'ok' && new Date(endOf(record)).getTime() > now &&
    !revoked.some((end) => record.jti === end.object || (record.actor === end.object && record.ts <= end.ts));
  return records.filter(counts).map((record) => ({
    kind: 'access',
    id: record.jti,
    subject: record.actor,
    rights: [record.role, ...(record.params?.scopes ?? [])].join(' '),
    until: endOf(record),
    by: record.params?.issued_by ?? '',
    node: record.node,
  }));
}

export function otherTokens(users: User[], enrolments: Enrolment[]): Token[] {
  const nobody = { by: '', node: '' };
  return [
    ...users.flatMap((user) => (user.api_keys ?? []).map((key) => ({ ...nobody, kind: 'key' as const, id: key.id, subject: user.name, rights: user.role, until: key.expires }))),
    ...enrolments.map((one) => ({ ...nobody, kind: one.purpose === 'join' ? ('join' as const) : ('claim' as const), id: one.id, subject: '', rights: t('uses', { n: one.uses_left }), until: one.expires })),
  ];
}
