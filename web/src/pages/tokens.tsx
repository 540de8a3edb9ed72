// Tokens: issue one for somebody else, see those that count, and end them before their time.
import { useState } from 'preact/hooks';

import { path, post, type Schemas } from '../api/api.ts';
import { nodes } from '../cluster/live.ts';
import { milliseconds } from '../jobs/jobs.ts';
import { useAction } from '../parts/action.ts';
import { Once, CommandLine, quoted } from '../parts/copy.tsx';
import { format } from '../parts/formats.ts';
import { useDocument, useList } from '../parts/loaded.ts';
import { Missing } from '../parts/incomplete.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { askToRemove } from '../parts/removal.ts';
import { type Column, Table } from '../parts/table.tsx';
import { isLocal, session } from '../access/session.ts';
import { withAccept } from '../api/risks.ts';
import { texts } from '../base/texts.ts';
import { accessToken, isRecorded, otherTokens, type Token, type User } from '../access/tokens.ts';
import { dateAndTime } from '../base/units.ts';
import { askToChange, type Change, type Outcome, OutcomeNote } from './user_changes.tsx';

const t = texts({
  en: {
    issue: 'Issue a token', subject: 'Subject', role: 'Role', life: 'Valid for', longest: 'maximum allowed', scopes: 'Scopes', scopesHint: 'leave empty for no restriction', go: 'Issue',
    issued: 'This token for {name} has the {role} role. Copy it now, because it will not be shown again:', own: 'In a cluster of several machines, you can issue tokens only for yourself. To give access to another person or a program, add a user.',
    tokens: 'Tokens', kind: 'Type', access: 'access token', key: 'API key', join: 'join token', id: 'ID', rights: 'Permissions', until: 'Valid until', by: 'Issued by', node: 'Node', ever: 'no expiry',
    local: 'In a cluster on one machine, tokens cannot be revoked. They remain valid until they expire.',
    revoke: 'Revoke', what: 'What to revoke', which: 'ID or name', token: 'one token', user: 'all tokens of a user', machine: 'a machine’s access',
    tokenEffect: 'All nodes will reject the token {name}. Actions that were already taken with it are not undone.', userEffect: 'All nodes will reject every existing token of {name}. The user can log in again.',
    machineEffect: 'The certificate of {name} will be revoked, its connections will be closed, and the other nodes will rotate their keys. The machine will need a new join token to return.',
    joinEffect: 'The token {name} can no longer be used. Machines and users that have already used it keep their access.', done: '{name} was revoked.',
    about: 'Nodes do not store access tokens. The ones listed here were found in the audit logs. Logins of browsers are listed under Devices.', claim: 'invitation',
    userDone: 'The tokens of {name} were revoked.', unsure: 'Nothing is known to have ended.',
    unknownId: 'No node that responds knows a token with the id {name}. Check its spelling. If there is one, it is refused from now on.',
    unknownUser: 'There is no user {name}, and no token of that name is known. Check its spelling.',
  },
  ru: {
    issue: 'Выдать токен', subject: 'Кому', role: 'Роль', life: 'Срок', longest: 'наибольший', scopes: 'Области', scopesHint: 'пусто — всё, что может роль', go: 'Выдать',
    issued: 'Токен для {name} с ролью {role}. Он показывается только один раз:', own: 'В сети токен принадлежит тому, кто его выдал. Для других людей и программ добавьте пользователя.',
    tokens: 'Токены', kind: 'Вид', access: 'токен доступа', key: 'ключ API', join: 'токен для машины', id: 'ID', rights: 'Права', until: 'Действует до', by: 'Кто выдал', node: 'Узел', ever: 'без срока',
    local: 'На одной машине токены нельзя отозвать: они действуют до конца срока.',
    revoke: 'Отозвать', what: 'Что отозвать', which: 'ID или имя', token: 'один токен', user: 'все токены пользователя', machine: 'доступ машины',
    tokenEffect: 'Все узлы перестанут принимать токен {name}. Сделанное с ним останется.', userEffect: 'Все узлы перестанут принимать нынешние токены {name}. Пользователь может войти снова.',
    machineEffect: 'Сертификат {name} будет отозван, соединения закроются, остальные узлы сменят ключи. Машина вернётся только с новым токеном.',
    joinEffect: 'Токен {name} станет недействительным. Машины и пользователи, которые уже им воспользовались, сохранят доступ.', done: '{name}: отозвано.',
    about: 'Узлы не хранят токены доступа. Перечисленные здесь найдены в журналах аудита. Входы из браузеров показаны в разделе устройств.', claim: 'приглашение',
    userDone: 'Токены {name} отозваны.', unsure: 'Неизвестно, было ли что-то отозвано.',
    unknownId: 'Ни один из ответивших узлов не знает токена с идентификатором {name}. Проверьте написание. Если он существует, он больше не принимается.',
    unknownUser: 'Пользователя {name} нет, и токены с таким именем неизвестны. Проверьте написание.',
  },
});

export function Tokens({ users, reloadUsers }: { users: User[]; reloadUsers: () => void }) {
  const log = useList<Schemas['listAccessTokens']>('/admin/tokens', 'tokens', users);
  const enrolments = useDocument<Schemas['listJoinTokens']>(isLocal() ? null : '/admin/join-tokens', users);
  const known = [...otherTokens(users, enrolments.data?.tokens ?? []), ...(log.data?.tokens ?? []).map(accessToken)];
  const [outcome, setOutcome] = useState<Outcome | null>(null);
  const action = useAction();
  const done = (result: Outcome) => {
    setOutcome(result);
    reloadUsers(); // the other lists follow
  };
  const revoke = (what: Revoked, name: string) => action.run(async () => {
    setOutcome(null);
    await (what === 'machine' ? askToRemoveMachine(name, done) : askToChange(await revocationOf(what, name, known, users), done));
  });
  const columns: Column<Token>[] = [
    { id: 'whose', title: t('subject'), value: (token) => token.subject },
    { id: 'kind', title: t('kind'), value: (token) => t(token.kind) },
    { id: 'rights', title: t('rights'), value: (token) => token.rights },
    { id: 'until', title: t('until'), value: (token) => token.until, cell: (token) => (token.until ? dateAndTime(token.until) : t('ever')) },
    { id: 'by', title: t('by'), value: (token) => token.by },
    { id: 'id', title: t('id'), value: (token) => token.id, cell: (token) => <code>{token.id}</code> },
    { id: 'at', title: t('node'), value: (token) => token.node },
  ];
  if (!isLocal()) columns.push({ id: 'revoke', title: '', value: () => '', cell: (token) => <button type="button" class="danger" onClick={() => revoke('token', token.id)}>{t('revoke')}</button> });
  return (
    <>
      <Issue onIssued={log.reload} />
      <section>
        <h2>{t('tokens')}</h2>
        <p class="mute">{t('about')} {isLocal() && t('local')}</p>
        {(log.error ?? enrolments.error) !== null && <ProblemBox error={log.error ?? enrolments.error} />}
        <Missing nodes={log.data?.nodes} />
        {log.data && <Table label={t('tokens')} rows={known} columns={columns} id={(token) => token.node + token.id} most={20} />}
        {!isLocal() && <Revoke revoke={revoke} />}
        {outcome && <OutcomeNote {...outcome} />}
        {action.error !== null && <ProblemBox error={action.error} />}
      </section>
    </>
  );
}

function Issue({ onIssued }: { onIssued: () => void }) {
  const me = session.value?.subject ?? '';
  const [subject, setSubject] = useState('');
  const [role, setRole] = useState('viewer');
  const [life, setLife] = useState('');
  const [scopes, setScopes] = useState('');
  const [issued, setIssued] = useState<{ about: string; text: string } | null>(null);
  const { submit, isBusy, error } = useAction();
  const name = isLocal() ? subject.trim() : me;
  const chosen = scopes.split(/[\s,]+/).filter(Boolean);
  const issue = async () => {
    setIssued(null);
    const wanted = { node_id: name, role, ...(life && { ttl_seconds: (milliseconds(life) ?? 0) / 1000 }), ...(chosen.length > 0 && { scopes: chosen }) };
    const { access_token } = await post<Schemas['Token']>('/auth/token', wanted);
    setIssued({ about: t('issued', { name, role }), text: access_token });
    onIssued();
  };
  const command = ['p2p_admin token issue', `--subject ${quoted(name || 'NAME')}`, `--role ${role}`, life && `--ttl ${life}`, ...chosen.map((scope) => `--scope ${quoted(scope)}`)];
  return (
    <section>
      <h2>{t('issue')}</h2>
      {!isLocal() && <p class="mute">{t('own')}</p>}
      <form class="row" onSubmit={submit(issue)}>
        <label>{t('subject')} <input required maxLength={128} value={isLocal() ? subject : me} disabled={!isLocal()} onInput={(event) => setSubject(event.currentTarget.value)} /></label>
        <label>
          {t('role')}
          <select value={role} onChange={(event) => setRole(event.currentTarget.value)}>
            <option>viewer</option>
            <option>operator</option>
            <option>admin</option>
          </select>
        </label>
        <label>{t('life')} <input size={16} value={life} placeholder={t('longest')} {...format('duration')} onInput={(event) => setLife(event.currentTarget.value)} /></label>
        <label>{t('scopes')} <input value={scopes} placeholder={t('scopesHint')} size={28} onInput={(event) => setScopes(event.currentTarget.value)} /></label>
        <button class="primary" disabled={isBusy}>{t('go')}</button>
      </form>
      <CommandLine command={command.filter(Boolean).join(' ')} />
      {error !== null && <ProblemBox error={error} />}
      {issued && <Once {...issued} />}
    </section>
  );
}

const choices = ['token', 'user', 'machine'] as const;
type Revoked = (typeof choices)[number];

function Revoke({ revoke }: { revoke: (what: Revoked, name: string) => void }) {
  const [what, setWhat] = useState<Revoked>('token');
  const [name, setName] = useState('');
  const go = (event: Event) => {
    event.preventDefault();
    revoke(what, name.trim());
  };
  return (
    <form class="row" onSubmit={go}>
      <label>
        {t('what')}
        <select value={what} onChange={(event) => setWhat(event.currentTarget.value as Revoked)}>
          {choices.map((one) => <option key={one} value={one}>{t(one)}</option>)}
        </select>
      </label>
      <label>{t('which')} <input required value={name} list={what === 'machine' ? 'machines' : undefined} onInput={(event) => setName(event.currentTarget.value)} /></label>
      <datalist id="machines">{nodes.value?.map((node) => <option key={node.node_id} value={node.node_id} />)}</datalist>
      <button class="danger">{t('revoke')}</button>
    </form>
  );
}

/** A node accepts the revocation of any name or id, since the record of a token may be lost. So this looks for a typing error. */
async function revocationOf(what: 'token' | 'user', name: string, known: Token[], users: User[]): Promise<Change> {
  const isUser = what === 'user';
  const listed = isUser ? undefined : known.find((token) => token.id === name);
  const letsIn = listed?.kind === 'join' || listed?.kind === 'claim';
  const body = isUser ? { subject: name } : { id: name };
  const isKnown = listed !== undefined || users.some((user) => (isUser ? user.name === name : user.devices?.some(({ id }) => id === name))) || (await isRecorded(body));
  return {
    title: t('revoke'),
    effect: t(letsIn ? 'joinEffect' : `${what}Effect`, { name }),
    command: `p2p_admin token revoke ${isUser ? '--user ' : ''}${quoted(name)}`,
    done: t(isKnown ? (isUser ? 'userDone' : 'done') : 'unsure', { name }),
    warnings: isKnown ? [] : [t(isUser ? 'unknownUser' : 'unknownId', { name })],
    isRemoval: true,
    request: letsIn ? ['DELETE', path`/admin/join-tokens/${name}`] : ['POST', '/admin/tokens/revoke', body],
  };
}

function askToRemoveMachine(name: string, done: (outcome: Outcome) => void): Promise<void> {
  const removal = path`/admin/nodes/${name}/remove`;
  const run = async (_: FormData, accept: string[]) => done({ text: t('done', { name }), response: await post(withAccept(removal, accept)) });
  return askToRemove({ title: t('revoke'), effect: t('machineEffect', { name }), nodes: [name], command: `p2p_admin forget --remove ${quoted(name)}`, run }, removal);
}
