// Asks for a token where there is no local trust. The page behind it stays as it is.
import { useState } from 'preact/hooks';

import { CommandLine } from '../parts/copy.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { logIn } from '../session.ts';
import { texts } from '../texts.ts';

const t = texts({
  en: { title: 'Log in', ui: 'This command opens the dashboard with you logged in:', about: 'Or paste an access token. To create one, run this command on a machine where you are already logged in:', token: 'Token', role: 'Use the admin role to manage users and to see settings and the audit log. Use the viewer role for read-only access. Such a token has only its role; to use your rules, log in with p2p_admin ui.', go: 'Log in' },
  ru: { title: 'Вход', ui: 'Эта команда откроет панель без ввода токена:', about: 'Или вставьте токен. Его напечатает эта команда там, где вы уже вошли:', token: 'Токен', role: 'Для пользователей, настроек и журнала аудита нужна роль admin, только для просмотра — viewer. У такого токена есть только роль; для прав по правилам входите через p2p_admin ui.', go: 'Войти' },
});

export function LogIn() {
  const [token, setToken] = useState('');
  const [error, setError] = useState<unknown>(null);
  const go = (event: Event) => {
    event.preventDefault();
    logIn(token.trim()).catch(setError);
  };
  return (
    <Dialog title={t('title')}>
      <form onSubmit={go}>
        <p>{t('ui')}</p>
        <CommandLine command="p2p_admin ui" />
        <p>{t('about')}</p>
        <CommandLine command="p2p_admin token issue --role operator" />
        <p class="mute">{t('role')}</p>
        <div class="field">
          <label for="token">{t('token')}</label>
          <input id="token" type="password" autocomplete="off" required value={token} onInput={(event) => setToken(event.currentTarget.value)} />
        </div>
        {error !== null && <ProblemBox error={error} />}
        <button class="primary">{t('go')}</button>
      </form>
    </Dialog>
  );
}
