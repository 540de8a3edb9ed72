// What a user lacks for a part of the page, and the rule that would give it to them.
import { Lock } from 'lucide';

import { Icon } from '../../parts/icon.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { texts } from '../../texts.ts';

const t = texts({
  en: { rule: 'An administrator can also make you an owner of this service, with the rule `own:{service}`.' },
  ru: { rule: 'Администратор также может сделать вас владельцем этого сервиса правилом `own:{service}`.' },
});

/** `text` names the role. The built-in service has no owners. */
export function Lacking({ service, text }: { service: string; text: string }) {
  return <p class="lacking"><Icon of={Lock} /> <span><span>{text}</span> {service !== 'system' && <Sentence text={t('rule', { service })} />}</span></p>;
}
