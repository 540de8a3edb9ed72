// The settings of single sign-on, which are changed on the command line.
import type { Schemas } from '../api/api.ts';
import { nodes } from '../cluster/live.ts';
import { CommandLine, Copy } from '../parts/copy.tsx';
import { useDocument } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { texts } from '../base/texts.ts';
import type { User } from '../access/tokens.ts';
import { dateAndTime } from '../base/units.ts';

const t = texts({
  en: {
    title: 'Single sign-on', off: 'Single sign-on is off. An administrator can set it up with `p2p_admin sso set`.', worker: 'Only coordinators know these settings and the devices of single sign-on. Open this page on a coordinator.',
    issuer: 'Provider', client: 'Client ID', secret: 'Client secret', ca: 'CA of the provider', set: 'set', unset: 'not set', scopes: 'Extra scopes', name: 'Claim with the name', groups: 'Claim with the groups', logins: 'Current logins', changed: 'Last changed',
    redirects: 'Register these redirect addresses at the provider:', command: 'On the command line, people log in with:', change: 'To change these settings, use `p2p_admin sso set`.',
  },
  ru: {
    title: 'Единый вход', off: 'Единый вход выключен. Администратор может настроить его командой `p2p_admin sso set`.', worker: 'Эти настройки и устройства единого входа известны только координаторам. Откройте эту страницу на координаторе.',
    issuer: 'Провайдер', client: 'ID клиента', secret: 'Секрет клиента', ca: 'CA провайдера', set: 'задан', unset: 'не задан', scopes: 'Дополнительные области', name: 'Поле с именем', groups: 'Поле с группами', logins: 'Действующих входов', changed: 'Изменено',
    redirects: 'Зарегистрируйте у провайдера эти адреса возврата:', command: 'Вход из командной строки:', change: 'Настройки меняет команда `p2p_admin sso set`.',
  },
});

type Status = Schemas['SsoStatus'];

/** It is loaded again when `users` changes. */
export function SsoState({ users }: { users: User[] }) {
  const isWorker = nodes.value?.some((node) => node.self && node.role === 'worker');
  const { data, error } = useDocument<Status>(isWorker === false ? '/admin/sso' : null, users);
  return (
    <section aria-label={t('title')}>
      <h2>{t('title')}</h2>
      {isWorker && <p class="mute">{t('worker')}</p>}
      {error !== null && <ProblemBox error={error} />}
      {data?.warnings?.map((warning) => <p key={warning} class="note warn"><Sentence text={warning} /></p>)}
      {data && (data.provider ? <Provider provider={data.provider} status={data} /> : <p><Sentence text={t('off')} /></p>)}
    </section>
  );
}

function Provider({ provider, status }: { provider: Schemas['SsoProvider']; status: Status }) {
  const facts: [Parameters<typeof t>[0], string | number][] = [
    ['issuer', provider.issuer],
    ['client', provider.client_id],
    ['secret', t(status.has_client_secret ? 'set' : 'unset')],
    ['ca', t(status.has_ca ? 'set' : 'unset')],
    ['scopes', provider.scopes.join(' ') || '–'],
    ['name', provider.name_claim],
    ['groups', provider.groups_claim],
    ['logins', status.logins],
    ['changed', `${dateAndTime(provider.updated_at)}, ${provider.updated_by}`],
  ];
  return (
    <>
      <dl class="facts">{facts.map(([name, value]) => <div key={name}><dt>{t(name)}</dt><dd>{value}</dd></div>)}</dl>
      <p>{t('redirects')}</p>
      <ul class="past">{status.redirect_uris.map((uri) => <li key={uri}><code>{uri}</code> <Copy text={uri} /></li>)}</ul>
      {status.login_command && <><p>{t('command')}</p><CommandLine command={status.login_command} /></>}
      <p class="mute"><Sentence text={t('change')} /></p>
    </>
  );
}
