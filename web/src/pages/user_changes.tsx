// Changes of a user, group or device. A dry run shows their consequences before they are confirmed.
import { path, type Schemas, send } from '../api/api.ts';
import { quoted } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { WarningIcon } from '../parts/icon.tsx';
import { Names } from '../parts/names.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { texts } from '../base/texts.ts';
import type { User } from '../access/tokens.ts';

const t = texts({
  en: {
    remove: 'Remove', removeEffect: 'All nodes will reject the logins and tokens of {name}.', removeGroupEffect: 'The members of {name} will lose its role and its rules.', removed: '{name} was removed.',
    role: 'Change role', roleEffect: 'The role of {name} will change from {old} to {role}. Devices, API keys and rules remain.', roleDone: 'The role of {name} was set to {role}.',
    device: 'Remove device', deviceEffect: 'The device {name} of {user} will no longer be able to log in. The user’s other devices remain.',
    ends: 'This ends the tokens and running work of:', blocked: 'The user is then blocked, and cannot return through single sign-on until added again.', left: 'These remain, and keep working. Each command ends one of them:',
    unreachable: 'These nodes could not be reached, and will be updated when they return:', slow: 'These nodes have not confirmed the change, and get it as soon as they respond:',
    invitations: 'These invitations and join tokens end too:', endedTokens: 'These invitations and join tokens have ended too:',
  },
  ru: {
    remove: 'Удалить', removeEffect: 'Все узлы перестанут принимать входы и токены пользователя {name}.', removeGroupEffect: 'Участники {name} потеряют роль и правила этой группы.', removed: '{name}: удалено.',
    role: 'Сменить роль', roleEffect: 'Роль {name} изменится с {old} на {role}. Устройства, ключи API и правила сохранятся.', roleDone: '{name}: назначена роль {role}.',
    device: 'Удалить устройство', deviceEffect: 'Устройство {name} пользователя {user} больше не сможет войти. Другие его устройства сохранятся.',
    ends: 'Будут отозваны токены и прервана работа пользователей:', blocked: 'Пользователь будет заблокирован и не сможет воспользоваться единым входом, пока его не добавят снова.', left: 'Это остаётся и продолжает работать. Убрать можно указанной командой:',
    unreachable: 'Эти узлы недоступны и получат изменение, когда вернутся:', slow: 'Эти узлы не подтвердили изменение и получат его, как только ответят:',
    invitations: 'Эти приглашения и токены присоединения тоже перестанут действовать:', endedTokens: 'Эти приглашения и токены присоединения тоже отозваны:',
  },
});

type Consequences = Partial<Pick<Schemas['AccessChange'], 'warnings' | 'ended_work' | 'ended_tokens' | 'blocked' | 'left_behind' | 'unreachable' | 'slow'>>;
export type UsersDevice = Schemas['Device'] & { user: string };

export interface Change {
  title: string;
  effect: string;
  command: string;
  /** Said afterwards. */
  done: string;
  /** What the node cannot know. It is shown before and afterwards. */
  warnings?: string[];
  isRemoval: boolean;
  request: [verb: string, target: string, body?: object];
}
export interface Outcome {
  text: string;
  response: Consequences;
}

export function userRemoval({ name, kind }: User): Change {
  const effect = t(kind === 'group' ? 'removeGroupEffect' : 'removeEffect', { name });
  return { title: t('remove'), effect, done: t('removed', { name }), isRemoval: true, command: `p2p_admin user rm ${quoted(name)}`, request: ['DELETE', path`/admin/users/${name}`] };
}

export function roleChange(user: User, role: string): Change {
  const values = { name: user.name, old: user.own_role ?? user.role, role };
  const command = `p2p_admin user set ${quoted(user.name)} --role ${role}`;
  return { title: t('role'), effect: t('roleEffect', values), done: t('roleDone', values), isRemoval: false, command, request: ['POST', path`/admin/users/${user.name}`, { role }] };
}

export function deviceRemoval({ id, name, user }: UsersDevice): Change {
  const values = { name: name ? `${name} (${id})` : id, user };
  const command = `p2p_admin token revoke ${id}`;
  return { title: t('device'), effect: t('deviceEffect', values), done: t('removed', values), isRemoval: true, command, request: ['POST', '/admin/tokens/revoke', { id }] };
}

/** Fails if the dry run does, so that nobody confirms a change without knowing its consequences. */
export async function askToChange({ request: [verb, target, body], title, effect, command, warnings = [], ...change }: Change, done: (outcome: Outcome) => void): Promise<void> {
  const request = async (to: string): Promise<Consequences> => (await send(verb, to, body)).json();
  const planned = await request(`${target}?dry_run=1`);
  const ended = planned.ended_work ?? [];
  ask({
    title,
    effect,
    command,
    nodes: [],
    danger: change.isRemoval || ended.length > 0,
    lead: <>{ended.length > 0 && <p>{t('ends')} <Names of={ended} /></p>}{planned.blocked && <p>{t('blocked')}</p>}</>,
    warnings: [...warnings, ...(planned.warnings ?? [])],
    details: <>{Boolean(planned.ended_tokens?.length) && <p class="note warn">{t('invitations')} <Names of={planned.ended_tokens!} /></p>}<LeftBehind items={planned.left_behind} /></>,
    run: async () => {
      const response = await request(target);
      done({ text: change.done, response: { ...response, warnings: [...warnings, ...(response.warnings ?? [])] } });
    },
  });
}

function LeftBehind({ items = [] }: { items: Schemas['LeftBehind'][] | undefined }) {
  if (items.length === 0) return null;
  return (
    <>
      <p>{t('left')}</p>
      <ul class="left-behind">{items.map(({ kind, name, removal }) => <li key={`${kind} ${name}`}>{kind} {name}<code class="steps">{removal}</code></li>)}</ul>
    </>
  );
}

export function OutcomeNote({ text, response: { warnings = [], unreachable = [], slow, ended_tokens: ended = [], left_behind: left } }: Outcome) {
  return (
    <div class={warnings.length > 0 || unreachable.length > 0 || left?.length ? 'note warn' : 'note ok'} role="status">
      <b>{text}</b>
      {warnings.map((warning) => <p key={warning}><WarningIcon /> <Sentence text={warning} /></p>)}
      {unreachable.length > 0 && <p>{t(slow ? 'slow' : 'unreachable')} <Names of={unreachable} /></p>}
      {ended.length > 0 && <p>{t('endedTokens')} <Names of={ended} /></p>}
      <LeftBehind items={left} />
    </div>
  );
}
