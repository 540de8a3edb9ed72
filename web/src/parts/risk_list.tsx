// The risks of a change, as a part of the question whose answer accepts them.
import { useEffect, useRef } from 'preact/hooks';

import type { Risk } from '../api/risks.ts';
import { texts } from '../base/texts.ts';
import { WarningIcon } from './icon.tsx';
import { Sentence } from './sentence.tsx';

const t = texts({
  en: {
    risks: 'Risks', lead: 'By continuing, you accept these risks:', one: 'By continuing, you accept this risk:', late: 'The node has refused the request because of a risk that was not listed.',
    outage: 'Outage of a service', cluster: 'Outage of the cluster', data: 'Loss of data', removal: 'Removal of a service',
  },
  ru: {
    risks: 'Риски', lead: 'Продолжая, вы принимаете эти риски:', one: 'Продолжая, вы принимаете этот риск:', late: 'Узел отклонил запрос из-за риска, которого не было в списке.',
    outage: 'Простой сервиса', cluster: 'Простой кластера', data: 'Потеря данных', removal: 'Удаление сервиса',
  },
});

const kinds = ['outage', 'cluster', 'data', 'removal'] as const;

/** `isLate`: some of them were found only after the user had answered. */
export function RiskList({ risks, isLate }: { risks: Risk[]; isLate: boolean }) {
  const note = useRef<HTMLDivElement>(null);
  // Taking the focus from the button keeps a held key from accepting what nobody has read.
  useEffect(() => {
    if (isLate) note.current?.focus();
  }, [isLate, risks.length]);
  return (
    <div ref={note} class="note bad" role="alert" aria-label={t('risks')} tabIndex={-1}>
      <b><WarningIcon /> {isLate && `${t('late')} `}{t(risks.length > 1 ? 'lead' : 'one')}</b>
      <ul>
        {risks.map((risk) => {
          const kind = kinds.find((one) => one === risk.kind);
          return <li key={risk.accept + risk.text}><b>{kind ? t(kind) : risk.kind}:</b> <Sentence text={risk.text} /></li>;
        })}
      </ul>
    </div>
  );
}
