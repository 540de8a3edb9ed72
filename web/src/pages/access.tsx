// Who may do what.
import { ApiError, type Schemas } from '../api/api.ts';
import { useAction } from '../parts/action.ts';
import { useDocument } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { link } from '../base/route.ts';
import { mayByRoleOrRule, ownRules } from '../access/rules.ts';
import { hasKey, isLocal, logOut, may, type Session, session } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import type { User } from '../access/tokens.ts';
import { dateAndTime } from '../base/units.ts';
import { OwnRules } from './own_rules.tsx';
import { Rules } from './rules.tsx';
import { SsoState } from './sso_state.tsx';
import { Tokens } from './tokens.tsx';
import { Users } from './users.tsx';

const t = texts({
  en: {
    title: 'Access', me: 'You are logged in as {name} with the {role} role until {until}.', meWithKey: 'You are logged in as {name} with the {role} role. If you log out, you will need a new invitation.', out: 'Log out',
    meWithSso: 'You are logged in as {name} with the {role} role. Your single sign-on ends at {until}. Logging out here does not log you out at the identity provider.',
    admin: 'Managing users, rules and tokens requires the admin role.', audit: 'Audit log', local: 'This cluster runs on one machine. The user who runs the node needs no token. You can issue tokens for other users of this machine.',
    stillIn: 'You are still logged in. Try again when the node responds.',
  },
  ru: {
    title: 'Доступ', me: 'Вы — {name}, роль {role}, до {until}.', meWithKey: 'Вы — {name}, роль {role}. После выхода нужно новое приглашение.', out: 'Выйти',
    meWithSso: 'Вы — {name}, роль {role}. Единый вход действует до {until}. Выход из панели не завершает сеанс у провайдера.',
    admin: 'Чтобы управлять пользователями, правилами и токенами, нужна роль admin.', audit: 'Журнал аудита', local: 'Кластер работает на одной машине, и её пользователю токен не нужен. Другим на ней можно выдать токен.',
    stillIn: 'Вы всё ещё в системе. Повторите, когда узел ответит.',
  },
});

export function Access() {
  return (
    <>
      <h1>{t('title')}</h1>
      {session.value && <OwnLogin me={session.value} />}
      <OwnRules rules={ownRules.value} />
      {!may('admin') && <p class="note">{t('admin')}</p>}
      {mayByRoleOrRule('admin', 'rights') && <Rights />}
      {mayByRoleOrRule('admin', 'audit') && <p><a href={link(['audit'])}>{t('audit')}</a></p>}
    </>
  );
}

function OwnLogin({ me }: { me: Session }) {
  const kind = hasKey.value ? 'meWithKey' : me.login_expires_at ? 'meWithSso' : 'me';
  const { run, error } = useAction();
  return (
    <>
      <p class="row">
        {t(kind, { name: me.subject, role: me.role, until: dateAndTime(me.login_expires_at ?? me.expires_at) })} <button type="button" class={hasKey.value ? 'danger' : ''} onClick={() => run(logOut)}>{t('out')}</button>
      </p>
      {error !== null && <ProblemBox error={error instanceof ApiError ? new ApiError({ ...error.problem, hint: t('stillIn') }) : error} />}
    </>
  );
}

const noUsers: User[] = [];

function Rights() {
  const list = useDocument<Schemas['listUsers']>(isLocal() ? null : '/admin/users');
  return (
    <>
      {isLocal() && <p class="note">{t('local')}</p>}
      {list.error !== null && <ProblemBox error={list.error} />}
      {list.data && <Users users={list.data.users} blocked={list.data.blocked ?? []} reload={list.reload} />}
      {list.data && <Rules users={list.data.users} />}
      {list.data && <SsoState users={list.data.users} />}
      {may('admin') && <Tokens users={list.data?.users ?? noUsers} reloadUsers={list.reload} />}
    </>
  );
}
