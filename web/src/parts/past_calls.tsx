// Favourite methods and the last calls of this browser, to take up again.
import { jsonText } from '../api/exact_json.ts';
import { forgetCalls, memory, type PastCall, setFavourite } from '../calls/own_calls.ts';
import { link } from '../base/route.ts';
import { texts } from '../base/texts.ts';
import { clockOrDate } from '../base/units.ts';
import { Status } from './status.tsx';

const t = texts({
  en: {
    favourite: 'Favourite', favourites: 'Favourites', calls: 'Recent calls', clear: 'Clear', again: 'Reuse', about: 'Calls are stored only in this browser, with secrets removed.', plain: 'no parameters',
  },
  ru: {
    favourite: 'В избранном', favourites: 'Избранное', calls: 'Последние вызовы', clear: 'Очистить', again: 'Повторить', about: 'Их хранит только этот браузер, без секретов.', plain: 'без параметров',
  },
});

export function Star({ method }: { method: string }) {
  const chosen = memory.value.favourites.includes(method);
  return (
    <button type="button" class="small" aria-pressed={chosen} onClick={() => setFavourite(method, !chosen)}>
      <span aria-hidden="true">{chosen ? '★' : '☆'}</span> {t('favourite')}
    </button>
  );
}

const dotted = (method: string) => method.replace('/', '.');
const hrefOf = (method: string, call?: PastCall) => link(['services', ...method.split('/')], call && { params: jsonText(call.params), target: call.target });

export function Favourites() {
  const { favourites } = memory.value;
  if (favourites.length === 0) return null;
  return (
    <section>
      <h2>{t('favourites')}</h2>
      <ul class="names">
        {favourites.map((method) => <li key={method}><a href={hrefOf(method)}>{dotted(method)}</a></li>)}
      </ul>
    </section>
  );
}

function paramsText(call: PastCall): string {
  const text = Object.keys(call.params).length > 0 ? jsonText(call.params) : t('plain');
  return (text.length > 200 ? `${text.slice(0, 200)} …` : text) + (call.target && ` → ${call.target}`);
}

/** Of one method, whose form `take` fills, or of all, with links to their forms. */
export function PastCalls({ method, take }: { method?: string; take?: (call: PastCall) => void }) {
  const calls = memory.value.calls.filter((call) => !method || call.method === method);
  if (calls.length === 0) return null;
  return (
    <section>
      <div class="row">
        <h2>{t('calls')}</h2>
        <button type="button" class="small" onClick={() => forgetCalls(method)}>{t('clear')}</button>
        <small>{t('about')}</small>
      </div>
      <ul class="past">
        {calls.map((call) => (
          <li key={call.at + call.method}>
            {take ? <button type="button" class="small" onClick={() => take(call)}>{t('again')}</button> : <a href={hrefOf(call.method, call)}>{dotted(call.method)}</a>}{' '}
            <code>{paramsText(call)}</code> <Status of={call.outcome} /> <time dateTime={new Date(call.at).toISOString()}>{clockOrDate(call.at)}</time>
          </li>
        ))}
      </ul>
    </section>
  );
}
