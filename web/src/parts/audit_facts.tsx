// What an audit record says besides its action: old and new values, copied files, and the circumstances of a login.
import { useState } from 'preact/hooks';

import type { AuditEntry } from '../records/audit.ts';
import { jsonText } from '../api/exact_json.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    add: 'added', remove: 'removed', unset: '(not set)', failed: 'failed: {path}', unrecorded: '{n} more were not recorded', cut: 'The record was too long, and is truncated.', more: 'and {n} more',
    role: 'role', device: 'device', invited_by: 'invited by', groups: 'groups', issuer: 'provider', refusal: 'refused', as: 'account',
  },
  ru: {
    add: 'добавлено', remove: 'удалено', unset: '(не задано)', failed: 'сбой: {path}', unrecorded: 'не записано ещё: {n}', cut: 'Запись слишком длинная и сокращена.', more: 'и ещё {n}',
    role: 'роль', device: 'устройство', invited_by: 'кто пригласил', groups: 'группы', issuer: 'провайдер', refusal: 'отказ', as: 'учётная запись',
  },
});

type Params = NonNullable<AuditEntry['params']>;
type Difference = { object: string; action: string; member: string | null; old: unknown; new: unknown };

const mostShown = 5;
const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
const isDifference = (row: unknown): row is Difference => typeof (row as Difference | null)?.object === 'string';

function shown(value: unknown): string {
  if (value == null) return t('unset');
  if (Array.isArray(value) && value.length > 0) return value.map(shown).join(', ');
  return typeof value === 'string' && value ? value : jsonText(value);
}

function unrecorded(count: unknown, recorded: unknown[]): string[] {
  const n = Number(count) - recorded.length;
  return n > 0 ? [t('unrecorded', { n })] : [];
}

/** One line for each object. A truncated record has texts in place of rows. */
function changeLines({ changes, change_count: count }: Params): string[] {
  const rows = listOf(changes);
  const objects = new Map<string, string[]>();
  for (const { object, action, member, old, new: next } of rows.filter(isDifference)) {
    const title = action === 'add' || action === 'remove' ? `${object} (${t(action)})` : object;
    const values = action === 'add' ? [next] : action === 'remove' ? [old] : [old, next];
    objects.set(title, [...(objects.get(title) ?? []), ...(member ? [`${member}: ${values.map(shown).join(' → ')}`] : [])]);
  }
  const lines = [...objects].map(([title, members]) => (members.length > 0 ? `${title} — ${members.join('; ')}` : title));
  return [...lines, ...rows.filter((row) => !isDifference(row)).map(shown), ...unrecorded(count, rows)];
}

function fileLines(params: Params): string[] {
  const [files, failed] = [listOf(params['files']), listOf(params['failed'])];
  return [
    ...failed.map((path) => t('failed', { path: shown(path) })),
    ...unrecorded(params['failed_count'], failed).map((path) => t('failed', { path })),
    ...files.map(shown),
    ...unrecorded(params['file_count'], files),
  ];
}

function membersLine(params: Params, names: Parameters<typeof t>[0][]): string[] {
  const line = names.filter((name) => String(params[name] ?? '')).map((name) => `${t(name)}: ${shown(params[name])}`).join('; ');
  return line ? [line] : [];
}

export function factsOf({ action, params = {}, params_cut: isCut }: AuditEntry): string[] {
  // The parameters of these are the caller's, who could imitate the members that the node writes.
  if (['rpc', 'broadcast', 'call.start'].includes(action)) return [];
  return [
    ...(action === 'user.login' ? membersLine(params, ['role', 'groups', 'device', 'invited_by', 'issuer', 'refusal']) : []),
    ...(action.startsWith('files.') ? [...membersLine(params, ['as']), ...fileLines(params)] : changeLines(params)),
    ...(isCut ? [t('cut')] : []),
  ];
}

export function AuditFacts({ entry }: { entry: AuditEntry }) {
  const [showsAll, setShowsAll] = useState(false);
  const lines = factsOf(entry);
  const hidden = showsAll ? 0 : lines.length - mostShown;
  return (
    <>
      {(hidden > 0 ? lines.slice(0, mostShown) : lines).map((line, at) => <code key={at} class="steps mute">{line}</code>)}
      {hidden > 0 && <button type="button" class="small" onClick={() => setShowsAll(true)}>{t('more', { n: hidden })}</button>}
    </>
  );
}
