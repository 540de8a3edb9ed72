// Offers single sign-on, and asks for an invitation or a token, where there is no local trust.
import { useEffect, useState } from 'preact/hooks';

import { get, type Schemas } from '../api/api.ts';
import { CommandLine } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { hasEnded, logIn, loginError } from '../access/session.ts';
import { startSso } from '../access/sso.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    title: 'Log in', about: 'Paste the invitation that an administrator made for you with `p2p_admin user add`. This browser then stays logged in.', token: 'Invitation or access token', ui: 'If you use the command line, this command opens the dashboard with you logged in:', go: 'Log in',
    ended: 'Your login has expired or was ended. Log in again to continue.', sso: 'Use single sign-on', provider: 'You will log in at {issuer}.', elsewhere: 'Single sign-on is not set up for this address. It works at:',
    nowhere: 'Single sign-on is set up only for the command line. An administrator can add this address with `p2p_admin sso set --url {origin}`.', unknown: 'Could not check whether single sign-on is offered: {why}',
  },
  ru: {
    title: 'Вход', about: 'Вставьте приглашение от администратора (`p2p_admin user add`). Браузер запомнит вход.', token: 'Приглашение или токен', ui: 'Эта команда откроет панель без ввода токена:', go: 'Войти',
    ended: 'Срок вашего входа истёк, или он был завершён. Войдите снова.', sso: 'Войти через единый вход', provider: 'Вы войдёте на сайте {issuer}.', elsewhere: 'Для этого адреса единый вход не настроен. Он работает здесь:',
    nowhere: 'Единый вход настроен только для командной строки. Администратор может добавить этот адрес: `p2p_admin sso set --url {origin}`.', unknown: 'Не удалось узнать, настроен ли единый вход: {why}',
  },
});

type Offer = Schemas['SsoOffer'];

export function LogIn() {
  const [token, setToken] = useState('');
  const [isBusy, setBusy] = useState(false); // a second click would find the invitation used
  // Undefined until it is known, because the dialog puts the focus on its first control.
  const [offer, setOffer] = useState<Offer | Error | null | undefined>(location.protocol === 'https:' ? undefined : null);
  useEffect(() => {
    if (offer === undefined) get<Offer>('/auth/sso', { signal: AbortSignal.timeout(5000) }).then(setOffer, setOffer);
  }, []);
  const attempt = async (work: Promise<void>) => {
    setBusy(true);
    loginError.value = null;
    await work.catch((error: unknown) => {
      loginError.value = error;
    });
    setBusy(false);
  };
  const go = (event: Event) => {
    event.preventDefault();
    attempt(logIn(token.trim()));
  };
  if (offer === undefined) return null;
  const sso = !(offer instanceof Error) && offer?.enabled ? offer : null;
  const isHere = sso?.urls.includes(location.origin);
  return (
    <Dialog title={t('title')}>
      {loginError.value !== null ? <ProblemBox error={loginError.value} /> : hasEnded.value && <p class="note warn" role="status">{t('ended')}</p>}
      {offer instanceof Error && <p class="mute">{t('unknown', { why: offer.message })}</p>}
      {sso && isHere && (
        <div class="row">
          <button type="button" class="primary" disabled={isBusy} onClick={() => attempt(startSso(location.hash))}>{t('sso')}</button>
          <span class="mute">{t('provider', { issuer: sso.issuer ?? '' })}</span>
        </div>
      )}
      {sso && !isHere && <Elsewhere urls={sso.urls} />}
      {sso && <hr />}
      <form onSubmit={go}>
        <p><Sentence text={t('about')} /></p>
        <div class="field">
          <label for="token">{t('token')}</label>
          <input id="token" type="password" autocomplete="off" required value={token} onInput={(event) => setToken(event.currentTarget.value)} />
        </div>
        <div class="row"><button class={isHere ? '' : 'primary'} disabled={isBusy}>{t('go')}</button></div>
        <p class="mute">{t('ui')}</p>
        <CommandLine command="p2p_admin ui" />
      </form>
    </Dialog>
  );
}

/** A login key belongs to one origin, so the login must begin where the provider will return to. */
function Elsewhere({ urls }: { urls: string[] }) {
  if (urls.length === 0) return <p><Sentence text={t('nowhere', { origin: location.origin })} /></p>;
  return (
    <>
      <p>{t('elsewhere')}</p>
      <div class="row">{urls.map((url) => <a key={url} class="button" href={`${url}/ui/${location.hash}`}>{url}</a>)}</div>
    </>
  );
}
