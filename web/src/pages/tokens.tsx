// Tokens: issue one for somebody else, see those that count, and end them before their time.
import { useState } from 'preact/hooks';

import { path, post, send, type Schemas } from '../api/api.ts';
import { nodes } from '../cluster/live.ts';
import { Once, CommandLine, quoted } from '../parts/copy.tsx';
import { type Act, ask } from '../parts/dialog.tsx';
import { useDocument } from '../parts/loaded.ts';
import { Missing } from '../parts/missing.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { askToRemove } from '../parts/removal.ts';
import { type Column, Table } from '../parts/table.tsx';
import { isLocal, session } from '../access/session.ts';
import { withAccept } from '../api/risks.ts';
import { texts } from '../base/texts.ts';
import { accessTokens, type AuditPage, otherTokens, type Token, type User } from '../access/tokens.ts';
import { dateAndTime, duration } from '../base/units.ts';

const t = texts({
  en: {
    issue: 'Issue a token', subject: 'Subject', role: 'Role', life: 'Valid for', longest: 'maximum allowed', scopes: 'Scopes', scopesHint: 'leave empty for no restriction', go: 'Issue',
    issued: 'This token for {name} has the {role} role. Copy it now, because it will not be shown again:', own: 'In a cluster of several machines, you can issue tokens only for yourself. To give access to another person or a program, add a user.',
    tokens: 'Tokens', kind: 'Type', access: 'access token', key: 'API key', join: 'join token', claim: 'claim token', id: 'ID', rights: 'Permissions', until: 'Valid until', by: 'Issued by', node: 'Node', ever: 'no expiry',
    about: 'Nodes do not store access tokens. The ones listed here were found in the audit logs.', local: 'In a cluster on one machine, tokens cannot be revoked. They remain valid until they expire.',
    revoke: 'Revoke', what: 'What to revoke', which: 'ID or name', token: 'one token', user: 'all tokens of a user', machine: 'a machine’s access',
    tokenEffect: 'All nodes will reject the token {name}. Actions that were already taken with it are not undone.', userEffect: 'All nodes will reject every existing token of {name}. The user can log in again.',
    machineEffect: 'The certificate of {name} will be revoked, its connections will be closed, and the other nodes will rotate their keys. The machine will need a new join token to return.',
    joinEffect: 'The token {name} can no longer be used. Machines and users that have already used it keep their access.', done: '{name} was revoked.', late: '{name} was revoked. These nodes are unreachable and will be updated when they return: {nodes}',
    slow: '{name} was revoked. These nodes have not confirmed the change, and get it as soon as they respond: {nodes}',
  },
  ru: {
    issue: 'Выдать токен', subject: 'Кому', role: 'Роль', life: 'Срок', longest: 'наибольший', scopes: 'Области', scopesHint: 'пусто — всё, что может роль', go: 'Выдать',
    issued: 'Токен для {name} с ролью {role}. Он показывается только один раз:', own: 'В сети токен принадлежит тому, кто его выдал. Для других людей и программ добавьте пользователя.',
    tokens: 'Токены', kind: 'Вид', access: 'токен доступа', key: 'ключ API', join: 'токен для машины', claim: 'токен для входа', id: 'ID', rights: 'Права', until: 'Действует до', by: 'Кто выдал', node: 'Узел', ever: 'без срока',
    about: 'Узлы не хранят токены доступа: этот список составлен по журналам аудита.', local: 'На одной машине токены нельзя отозвать: они действуют до конца срока.',
    revoke: 'Отозвать', what: 'Что отозвать', which: 'ID или имя', token: 'один токен', user: 'все токены пользователя', machine: 'доступ машины',
    tokenEffect: 'Все узлы перестанут принимать токен {name}. Сделанное с ним останется.', userEffect: 'Все узлы перестанут принимать нынешние токены {name}. Пользователь может войти снова.',
    machineEffect: 'Сертификат {name} будет отозван, соединения закроются, остальные узлы сменят ключи. Машина вернётся только с новым токеном.',
    joinEffect: 'Токен {name} станет недействительным. Машины и пользователи, которые уже им воспользовались, сохранят доступ.', done: '{name}: отозвано.', late: '{name}: отозвано. Эти узлы недоступны и получат изменение, когда вернутся: {nodes}',
    slow: '{name}: отозвано. Эти узлы не подтвердили изменение и получат его, как только ответят: {nodes}',
  },
});

const lives = [600, 3600, 8 * 3600, 24 * 3600];

export function Tokens({ users }: { users: User[] }) {
  const log = useDocument<AuditPage>('/cluster/audit?limit=1000&q=token.');
  const enrolments = useDocument<Schemas['listJoinTokens']>(isLocal() ? null : '/admin/join-tokens', users);
  const known = [...otherTokens(users, enrolments.data?.tokens ?? []), ...accessTokens(log.data?.audit ?? [])];
  const [done, setDone] = useState('');
  const reload = () => {
    log.reload();
    enrolments.reload();
  };
  const revoke = (what: Revoked, name: string) => askToRevoke(known, what, name, (text) => {
    setDone(text);
    reload();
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
      <Issue onIssued={reload} />
      <section>
        <h2>{t('tokens')}</h2>
        <p class="mute">{t('about')} {isLocal() && t('local')}</p>
        {log.error !== null && <ProblemBox error={log.error} />}
        <Missing nodes={log.data?.nodes} />
        {log.data && <Table label={t('tokens')} rows={known} columns={columns} id={(token) => token.node + token.id} most={20} />}
        {!isLocal() && <Revoke revoke={revoke} />}
        {done && <p class="note ok" role="status">{done}</p>}
      </section>
    </>
  );
}

function Issue({ onIssued }: { onIssued: () => void }) {
  const me = session.value?.subject ?? '';
  const [subject, setSubject] = useState('');
  const [role, setRole] = useState('viewer');
  const [life, setLife] = useState(0);
  const [scopes, setScopes] = useState('');
  const [issued, setIssued] = useState<{ about: string; text: string } | null>(null);
  const [error, setError] = useState<unknown>(null);
  const name = isLocal() ? subject.trim() : me;
  const chosen = scopes.split(/[\s,]+/).filter(Boolean);
  const issue = async (event: Event) => {
    event.preventDefault();
    const wanted = { node_id: name, role, ...(life && { ttl_seconds: life }), ...(chosen.length > 0 && { scopes: chosen }) };
    try {
      const { access_token } = await post<Schemas['Token']>('/auth/token', wanted);
      setIssued({ about: t('issued', { name, role }), text: access_token });
      setError(null);
      onIssued();
    } catch (problem) {
      setIssued(null);
      setError(problem);
    }
  };
  const command = ['p2p_admin token issue', `--subject ${quoted(name || 'NAME')}`, `--role ${role}`, life && `--ttl ${life}s`, ...chosen.map((scope) => `--scope ${quoted(scope)}`)];
  return (
    <section>
      <h2>{t('issue')}</h2>
      {!isLocal() && <p class="mute">{t('own')}</p>}
      <form class="row" onSubmit={issue}>
        <label>{t('subject')} <input required maxLength={128} value={isLocal() ? subject : me} disabled={!isLocal()} onInput={(event) => setSubject(event.currentTarget.value)} /></label>
        <label>
          {t('role')}
          <select value={role} onChange={(event) => setRole(event.currentTarget.value)}>
            <option>viewer</option>
            <option>operator</option>
            <option>admin</option>
          </select>
        </label>
        <label>
          {t('life')}
          <select value={life} onChange={(event) => setLife(Number(event.currentTarget.value))}>
            <option value={0}>{t('longest')}</option>
            {lives.map((seconds) => <option key={seconds} value={seconds}>{duration(seconds)}</option>)}
          </select>
        </label>
        <label>{t('scopes')} <input value={scopes} placeholder={t('scopesHint')} size={28} onInput={(event) => setScopes(event.currentTarget.value)} /></label>
        <button class="primary">{t('go')}</button>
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

/** Says what will happen, does it, and passes on a sentence about its outcome. */
function askToRevoke(known: Token[], what: Revoked, name: string, onDone: (text: string) => void): void {
  const letsIn = what === 'token' && known.some((token) => token.id === name && (token.kind === 'join' || token.kind === 'claim'));
  const command = { token: 'token revoke', user: 'token revoke --user', machine: 'forget --remove' }[what];
  const removal = path`/admin/nodes/${name}/remove`;
  const order = (accept: string[]) => {
    if (letsIn) return send('DELETE', path`/admin/join-tokens/${name}`);
    if (what === 'machine') return send('POST', withAccept(removal, accept), {});
    return send('POST', '/admin/tokens/revoke', what === 'user' ? { subject: name } : { id: name });
  };
  const act: Act = {
    danger: true,
    title: t('revoke'),
    effect: t(letsIn ? 'joinEffect' : `${what}Effect`, { name }),
    nodes: what === 'machine' ? [name] : [],
    command: `p2p_admin ${command} ${quoted(name)}`,
    run: async (_, accept) => {
      const { unreachable = [], slow } = (await (await order(accept)).json()) as { unreachable?: string[]; slow?: string[] };
      const partial = slow ? 'slow' : 'late';
      onDone(t(unreachable.length > 0 ? partial : 'done', { name, nodes: unreachable.join(', ') }));
    },
  };
  if (what === 'machine') void askToRemove(act, removal);
  else ask(act);
}
