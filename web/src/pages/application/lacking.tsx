// What a user lacks for a part of the page, and the rule that would give it to them.
import { Lock } from 'lucide';

import { Icon } from '../../parts/icon.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { mayOn } from '../../access/rules.ts';
import { texts } from '../../base/texts.ts';

const t = texts({
  en: { rule: 'An administrator can also make you an owner of this service, with the rule `own:{service}`.', uncovered: 'Your rules do not cover the copies on {nodes}.' },
  ru: { rule: 'Администратор также может сделать вас владельцем этого сервиса правилом `own:{service}`.', uncovered: 'Ваши правила не охватывают копии на {nodes}.' },
});

/** `text` names the role. The built-in service has no owners. */
export function Lacking({ service, text }: { service: string; text: string }) {
  return <p class="lacking"><Icon of={Lock} /> <span><span>{text}</span> {service !== 'system' && <Sentence text={t('rule', { service })} />}</span></p>;
}

/** An owner gets the crashes and the log only of the machines that the rule selects. `nodes`: those with copies. */
export function Uncovered({ service, nodes }: { service: string; nodes: string[] }) {
  const others = nodes.filter((node) => !mayOn(node, 'operator', `own:${service}`));
  return others.length > 0 ? <p class="note warn">{t('uncovered', { nodes: others.join(', ') })}</p> : null;
}
