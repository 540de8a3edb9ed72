// The tokens that open the cluster, as rows of one table.
import { getAll, query, type Schemas } from '../api/api.ts';
import { texts } from '../base/texts.ts';

const t = texts({ en: { first: 'not named, as for the first administrator', uses: { one: '1 use left', other: '{n} uses left' } }, ru: { first: 'не указан, как у первого администратора', uses: 'осталось использований: {n}' } });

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

export const accessToken = ({ id, subject, role, scopes, expires, issued_by: by, node }: Schemas['AccessToken']): Token =>
  ({ kind: 'access', id, subject, rights: [role, ...scopes].join(' '), until: expires, by, node });

/** Whether any node has a record of such an access token, even a revoked one. A failure must not prevent its revocation. */
export function isRecorded(filter: { id: string } | { subject: string }): Promise<boolean> {
  return getAll<Schemas['listAccessTokens']>(`/admin/tokens?${query({ ...filter, all: '1' })}`, 'tokens').then(({ tokens }) => tokens.length > 0, () => false);
}

export function otherTokens(users: User[], enrolments: Enrolment[]): Token[] {
  const nobody = { by: '', node: '' };
  return [
    ...users.flatMap((user) => (user.api_keys ?? []).map((key) => ({ ...nobody, kind: 'key' as const, id: key.id, subject: user.name, rights: user.role, until: key.expires }))),
    ...enrolments.map((one) => ({ ...nobody, kind: one.purpose === 'join' ? ('join' as const) : ('claim' as const), id: one.id, subject: one.user ?? one.replace ?? (one.purpose === 'join' ? '' : t('first')), by: one.issued_by ?? '', rights: t('uses', { n: one.uses_left }), until: one.expires })),
  ];
}
