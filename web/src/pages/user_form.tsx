// Adds a user, a group or a machine.
import { useEffect, useRef, useState } from 'preact/hooks';

import { post, type Schemas } from '../api/api.ts';
import { ownAddress } from '../cluster/live.ts';
import { useAction } from '../parts/action.ts';
import { Once } from '../parts/copy.tsx';
import { format } from '../parts/formats.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { texts } from '../base/texts.ts';
import { type Outcome, OutcomeNote } from './user_changes.tsx';

const t = texts({
  en: {
    name: 'Name', role: 'Role', add: 'Add a user', addGroup: 'Add a group', join: 'Add a machine', joinAbout: 'Run this command on the new machine to start a worker. It can be used once and expires in one hour:',
    use: 'User type', person: 'person (gets an invitation)', program: 'program (uses an API key)', sso: 'person (single sign-on)', group: 'group (single sign-on)', value: 'Name at the provider', differs: 'if it differs',
    none: 'none (only those of groups)', added: '{name} was added.', apiKey: 'Copy the API key now. It will not be shown again:',
    login: 'Give this invitation to the user, to run as a command or to paste into the dashboard. It will not be shown again:',
  },
  ru: {
    name: 'Имя', role: 'Роль', add: 'Добавить пользователя', addGroup: 'Добавить группу', join: 'Добавить машину', joinAbout: 'Выполните эту команду на новой машине, чтобы запустить worker. Она одноразовая и действует один час:',
    use: 'Для кого', person: 'человек с приглашением', program: 'программа с ключом API', sso: 'человек (единый вход)', group: 'группа (единый вход)', value: 'Имя у провайдера', differs: 'если отличается',
    none: 'none (только роли групп)', added: '{name}: добавлено.', apiKey: 'Ключ API для программы. Он показывается один раз:',
    login: 'Передайте пользователю эту команду для входа. Она показывается один раз:',
  },
});

const kinds = ['person', 'program', 'sso', 'group'] as const;
export const rolesFor = (kind: string | undefined): string[] => [...(kind === 'sso' ? ['none'] : []), 'viewer', 'operator', 'admin'];

/** `returning`: a blocked user, whose name goes into the form. */
export function UserForm({ returning, reload }: { returning: { name: string } | null; reload: () => void }) {
  const [form, setForm] = useState({ name: '', role: 'viewer', kind: 'person', value: '' });
  const [result, setResult] = useState<{ secret?: { about: string; text: string }; outcome?: Outcome }>({});
  const { run, submit, isBusy, error } = useAction();
  const nameField = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (!returning) return;
    setForm({ name: returning.name, role: 'none', kind: 'sso', value: '' });
    nameField.current?.focus();
  }, [returning]);
  const { kind } = form;
  const isForSso = kind === 'sso' || kind === 'group';
  const role = rolesFor(kind).includes(form.role) ? form.role : 'viewer';

  const add = async () => {
    const name = kind === 'group' ? form.name.replace(/^(group:)?/, 'group:') : form.name;
    const more = isForSso ? { sso: true, claim_value: form.value.trim() } : { api_key: kind === 'program' };
    const added = await post<Schemas['UserCredential']>('/admin/users', { name, role, ...more });
    if (added.api_key) setResult({ secret: { about: t('apiKey'), text: added.api_key } });
    else if (added.claim) setResult({ secret: { about: t('login'), text: `p2p_admin login ${ownAddress()} --claim ${added.claim}` } });
    else setResult({ outcome: { text: t('added', { name }), response: added } });
    setForm((now) => ({ ...now, name: '', value: '' }));
    reload();
  };
  const join = async () => {
    const made = await post<Schemas['createJoinToken']>('/admin/join-tokens');
    setResult({ secret: { about: t('joinAbout'), text: `p2p_admin worker --coord ${ownAddress()} --join-token ${made.token}` } });
    reload();
  };
  const bound = (name: keyof typeof form) => ({ value: form[name], onInput: (event: { currentTarget: { value: string } }) => setForm({ ...form, [name]: event.currentTarget.value }) });
  return (
    <>
      <form class="fields" aria-label={t('add')} onSubmit={submit(add)}>
        <label class="field">{t('use')}<select {...bound('kind')}>{kinds.map((one) => <option key={one} value={one}>{t(one)}</option>)}</select></label>
        <label class="field">{t('name')}<input ref={nameField} required autocapitalize="off" spellcheck={false} {...format('user')} {...bound('name')} /></label>
        <label class="field">{t('role')}<select {...bound('role')} value={role}>{rolesFor(kind).map((one) => <option key={one} value={one}>{one === 'none' ? t('none') : one}</option>)}</select></label>
        {isForSso && <label class="field">{t('value')}<input placeholder={t('differs')} autocapitalize="off" spellcheck={false} {...bound('value')} /></label>}
        <button disabled={isBusy}>{t(kind === 'group' ? 'addGroup' : 'add')}</button>
        <button type="button" disabled={isBusy} onClick={() => run(join)}>{t('join')}</button>
      </form>
      {error !== null && <ProblemBox error={error} />}
      {result.secret && <Once {...result.secret} />}
      {result.outcome && <OutcomeNote {...result.outcome} />}
    </>
  );
}
