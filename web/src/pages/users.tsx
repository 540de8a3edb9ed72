// Users, groups and devices. Only administrators get the controls.
import { useState } from 'preact/hooks';

import { Names } from '../parts/names.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { link } from '../base/route.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import type { User } from '../access/tokens.ts';
import { dateAndTime } from '../base/units.ts';
import { askToChange, type Change, deviceRemoval, type Outcome, OutcomeNote, roleChange, userRemoval, type UsersDevice } from './user_changes.tsx';
import { rolesFor, UserForm } from './user_form.tsx';

const t = texts({
  en: {
    users: 'Users', groups: 'Groups', devices: 'Devices', name: 'Name', role: 'Role', own: 'own role: {role}', kind: 'Type', local: 'local', sso: 'single sign-on', waiting: 'single sign-on, not used yet', since: 'Created', remove: 'Remove',
    change: 'Change role …', changeOf: 'Change the role of {name}', value: 'Name at the provider', members: 'Members', aboutGroups: 'Members get the group’s role and rules. The provider reports a user’s groups at each login.',
    user: 'User', device: 'Device', id: 'ID', loggedIn: 'Logged in', invitedBy: 'Invited by', ends: 'Login ends', noDevices: 'Nobody has logged in from another machine or a browser.',
    blocked: 'Blocked users', aboutBlocked: 'These users were removed, and cannot return through single sign-on until they are added again.', readmit: 'Add again',
  },
  ru: {
    users: 'Пользователи', groups: 'Группы', devices: 'Устройства', name: 'Имя', role: 'Роль', own: 'своя роль: {role}', kind: 'Вид', local: 'локальный', sso: 'единый вход', waiting: 'единый вход, ещё не входил', since: 'Создан', remove: 'Удалить',
    change: 'Сменить роль …', changeOf: 'Сменить роль: {name}', value: 'Имя у провайдера', members: 'Участники', aboutGroups: 'Участники получают роль и правила группы. Провайдер сообщает группы пользователя при каждом входе.',
    user: 'Пользователь', device: 'Устройство', id: 'ID', loggedIn: 'Вход', invitedBy: 'Кто пригласил', ends: 'Действует до', noDevices: 'С других машин и из браузеров ещё никто не входил.',
    blocked: 'Заблокированные пользователи', aboutBlocked: 'Эти пользователи удалены и не смогут воспользоваться единым входом, пока их не добавят снова.', readmit: 'Добавить снова',
  },
});

type Section = 'users' | 'groups' | 'devices';
type Propose = (change: Change) => void;

export function Users({ users, blocked, reload }: { users: User[]; blocked: string[]; reload: () => void }) {
  const [last, setLast] = useState<{ section: Section; outcome?: Outcome; error?: unknown } | null>(null);
  const [returning, setReturning] = useState<{ name: string } | null>(null);
  const proposeIn = (section: Section): Propose => (change) => {
    setLast(null);
    const done = (outcome: Outcome) => {
      setLast({ section, outcome });
      reload();
    };
    askToChange(change, done).catch((error: unknown) => setLast({ section, error }));
  };
  const resultIn = (section: Section) => last?.section === section && (last.outcome ? <OutcomeNote {...last.outcome} /> : <ProblemBox error={last.error} />);
  const groups = users.filter((user) => user.kind === 'group');
  const devices = users.flatMap((user) => (user.devices ?? []).map((device) => ({ ...device, user: user.name })));
  return (
    <>
      <section>
        <h2>{t('users')}</h2>
        <Table label={t('users')} rows={users.filter((user) => user.kind !== 'group')} columns={userColumns(users, proposeIn('users'))} id={(user) => user.name} file="users" />
        {users.flatMap((user) => user.warnings ?? []).map((warning) => <p key={warning} class="note warn"><Sentence text={warning} /></p>)}
        {resultIn('users')}
        {may('admin') && <UserForm returning={returning} reload={reload} />}
      </section>
      {blocked.length > 0 && <Blocked names={blocked} readmit={(name) => setReturning({ name })} />}
      {(groups.length > 0 || last?.section === 'groups') && (
        <section>
          <h2>{t('groups')}</h2>
          <p class="mute">{t('aboutGroups')}</p>
          <Table label={t('groups')} rows={groups} columns={groupColumns(proposeIn('groups'))} id={(group) => group.name} />
          {resultIn('groups')}
        </section>
      )}
      <section>
        <h2>{t('devices')}</h2>
        <Table label={t('devices')} rows={devices} columns={deviceColumns(proposeIn('devices'))} id={(device) => device.id} most={20} empty={<p>{t('noDevices')}</p>} />
        {resultIn('devices')}
      </section>
    </>
  );
}

function namesColumn(id: 'groups' | 'members'): Column<User> {
  return { id, title: t(id), value: (user) => user[id]?.join(' '), cell: (user) => (user[id]?.length ? <span class="cell-text"><Names of={user[id]} most={5} /></span> : '–') };
}

function timeColumn<Row>(id: 'since' | 'loggedIn' | 'ends', value: (row: Row) => string | null | undefined): Column<Row> {
  return { id, title: t(id), value, cell: (row) => (value(row) ? dateAndTime(value(row)!) : '–') };
}

const controlsColumn = <Row,>(cell: NonNullable<Column<Row>['cell']>): Column<Row>[] => (may('admin') ? [{ id: 'controls', title: '', value: () => '', cell }] : []);

function userColumns(users: User[], propose: Propose): Column<User>[] {
  const kindOf = (user: User) => t(user.kind !== 'sso' ? 'local' : user.has_logged_in ? 'sso' : 'waiting');
  const otherName = (user: User) => user.claim_value && user.claim_value !== user.name && <small class="steps">{t('value')}: {user.claim_value}</small>;
  const ownRole = (user: User) => user.own_role && user.own_role !== user.role && <small class="steps">{t('own', { role: user.own_role })}</small>;
  return [
    { id: 'name', title: t('name'), value: (user) => user.name },
    { id: 'role', title: t('role'), value: (user) => user.role, cell: (user) => <>{user.role}{ownRole(user)}</> },
    { id: 'kind', title: t('kind'), value: kindOf, cell: (user) => <>{kindOf(user)}{otherName(user)}</> },
    ...(users.some((user) => user.kind === 'group') ? [namesColumn('groups')] : []),
    { id: 'devices', title: t('devices'), value: (user) => user.keys, cell: (user) => (user.keys ? <a href={link(['access'], { q: user.name })}>{user.keys}</a> : 0) },
    timeColumn('since', (user) => user.created),
    ...controlsColumn<User>((user) => <Controls user={user} propose={propose} />),
  ];
}

function groupColumns(propose: Propose): Column<User>[] {
  return [
    { id: 'name', title: t('name'), value: (group) => group.name },
    { id: 'role', title: t('role'), value: (group) => group.role },
    { id: 'value', title: t('value'), value: (group) => group.claim_value },
    namesColumn('members'),
    ...controlsColumn<User>((group) => <Controls user={group} propose={propose} />),
  ];
}

function deviceColumns(propose: Propose): Column<UsersDevice>[] {
  return [
    { id: 'user', title: t('user'), value: (device) => device.user },
    { id: 'device', title: t('device'), value: (device) => device.name },
    timeColumn('loggedIn', (device) => device.logged_in),
    timeColumn('ends', (device) => device.expires),
    { id: 'invitedBy', title: t('invitedBy'), value: (device) => device.invited_by },
    { id: 'id', title: t('id'), value: (device) => device.id, cell: (device) => <code>{device.id}</code> },
    ...controlsColumn<UsersDevice>((device) => <button type="button" class="danger" onClick={() => propose(deviceRemoval(device))}>{t('remove')}</button>),
  ];
}

function Controls({ user, propose }: { user: User; propose: Propose }) {
  const choose = ({ currentTarget: select }: { currentTarget: HTMLSelectElement }) => {
    propose(roleChange(user, select.value));
    select.value = '';
  };
  return (
    <span class="controls">
      <select aria-label={t('changeOf', { name: user.name })} onChange={choose}>
        <option value="">{t('change')}</option>
        {rolesFor(user.kind).filter((role) => role !== (user.own_role ?? user.role)).map((role) => <option key={role}>{role}</option>)}
      </select>
      <button type="button" class="danger" onClick={() => propose(userRemoval(user))}>{t('remove')}</button>
    </span>
  );
}

function Blocked({ names, readmit }: { names: string[]; readmit: (name: string) => void }) {
  const columns: Column<string>[] = [
    { id: 'name', title: t('name'), value: (name) => name },
    ...controlsColumn<string>((name) => <button type="button" onClick={() => readmit(name)}>{t('readmit')}</button>),
  ];
  return (
    <section>
      <h2>{t('blocked')}</h2>
      <p class="mute">{t('aboutBlocked')}</p>
      <Table label={t('blocked')} rows={names} columns={columns} id={(name) => name} most={10} />
    </section>
  );
}
