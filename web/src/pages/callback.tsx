// Where the identity provider sends the browser back to. It finishes the login, and stays only to show a refusal or a warning.
import { useEffect, useState } from 'preact/hooks';

import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { forgetSession } from '../access/session.ts';
import { callbackPath, finishSso, startSso, takeAttempt } from '../access/sso.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: { busy: 'Logging in …', refused: 'The login has failed', done: 'You are logged in', again: 'Start the login again', open: 'Open the dashboard' },
  ru: { busy: 'Вход …', refused: 'Не удалось войти', done: 'Вы вошли', again: 'Начать вход заново', open: 'Открыть панель' },
});

/** The provider's response. Its code leaves the address bar and this tab's history. */
export function takeResponse(): URLSearchParams {
  const response = new URLSearchParams(location.search);
  history.replaceState(null, '', callbackPath);
  return response;
}

export function Callback({ response }: { response: URLSearchParams }) {
  const [page, setPage] = useState('');
  const [warnings, setWarnings] = useState<string[]>([]);
  const [error, setError] = useState<unknown>(null);
  const finish = async () => {
    if (!response.toString()) return location.replace('/ui/'); // after a reload
    const attempt = await takeAttempt(response);
    const wanted = attempt?.page ?? '';
    setPage(wanted);
    const notes = await finishSso(response, attempt);
    forgetSession();
    if (notes.length > 0) setWarnings(notes);
    else location.replace(`/ui/${wanted}`);
  };
  useEffect(() => void finish().catch(setError), []);
  const state = error !== null ? 'refused' : warnings.length > 0 ? 'done' : 'busy';
  return (
    <>
      <header class="alone"><span class="logo">P2P Admin</span></header>
      <main class="narrow">
        <h1>{t(state)}</h1>
        {error !== null && <ProblemBox error={error} />}
        {warnings.map((warning) => <p key={warning} class="note warn" role="status"><Sentence text={warning} /></p>)}
        {state !== 'busy' && (
          <div class="row">
            {state === 'refused' && <button type="button" class="primary" onClick={() => startSso(page).catch(setError)}>{t('again')}</button>}
            <a class="button" href={`/ui/${page}`}>{t('open')}</a>
          </div>
        )}
      </main>
    </>
  );
}
