// What the user's own rules allow, each with a way to do it.
import { useState } from 'preact/hooks';

import { Names } from '../parts/names.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { link } from '../base/route.ts';
import { fullUnitName, partsOf, type Rule } from '../access/rules.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime } from '../base/units.ts';

const t = texts({
  en: { title: 'Your rules', as: 'as {account}', ports: 'ports {ports}', on: 'on', until: 'until {time}', group: 'through {group}', nowhere: 'no machine at present', commandLine: 'use p2p_admin {command}', unit: 'Unit name', open: 'Open',
    cluster: 'in the whole cluster', review: 'use `p2p_admin export` and `p2p_admin apply --dry-run`' },
  ru: { title: 'Ваши правила', as: 'от имени {account}', ports: 'порты {ports}', on: 'машины:', until: 'до {time}', group: 'от группы {group}', nowhere: 'сейчас ни одной', commandLine: 'через p2p_admin {command}', unit: 'Имя юнита', open: 'Открыть',
    cluster: 'во всём кластере', review: 'через `p2p_admin export` и `p2p_admin apply --dry-run`' },
});

const isGlob = (text: string): boolean => /[*?[]/.test(text);

/** The page on which a rule is used; null if there is none. */
function pageOf({ action, machines, as }: Rule, node: string): string | null {
  const [kind, object] = partsOf(action);
  switch (kind) {
    case 'unit': return isGlob(object) ? null : link(['units', fullUnitName(object)], { nodes: node });
    case 'run': return link(['run']);
    case 'runbook': return link(isGlob(object) ? ['runbooks'] : ['runbooks', object], { nodes: node });
    case 'reboot': return link(['reboot'], { nodes: node });
    case 'logs': return link(['logs'], { source: 'journal' });
    case 'shell': return machines.length === 1 ? link(['nodes', machines[0]!, 'shell'], { as: as ?? '' }) : link(['nodes']);
    case 'deploy': return link(['deployments']);
    case 'own': return link(['services', ...(isGlob(object) ? [] : [object])]);
    case 'call': return link(['services', ...(isGlob(object) ? [] : object.split('/'))]);
    case 'audit': return link(['audit']);
    case 'rights': return link(['access']);
    case 'mute': return link(['notifications'], { nodes: node });
    default: return null;
  }
}

/** `node`: the links act on this machine only. */
export function OwnRules({ rules, node = '' }: { rules: Rule[]; node?: string }) {
  if (rules.length === 0) return null;
  return (
    <section aria-labelledby="own-rules">
      <h2 id="own-rules">{t('title')}</h2>
      <ul class="past">
        {rules.map((rule) => {
          const href = pageOf(rule, node);
          return (
            <li key={rule.id}>
              {href ? <a href={href}>{rule.action}</a> : <b>{rule.action}</b>} {rule.as && t('as', { account: rule.as })} {rule.ports.length > 0 && t('ports', { ports: rule.ports.join(', ') })}{' '}
              {['rights', 'review'].includes(rule.action) ? t('cluster') : <>{t('on')} {rule.machines.length > 0 ? <Names of={rule.machines} /> : t('nowhere')}</>}{' '}
              {rule.expires && t('until', { time: dateAndTime(rule.expires) })}{' '}
              {rule.group && <small>({t('group', { group: rule.group })})</small>}{' '}
              {!href && !rule.action.startsWith('unit:') && <small>({rule.action === 'review' ? <Sentence text={t('review')} /> : t('commandLine', { command: rule.action })})</small>}
            </li>
          );
        })}
      </ul>
      {rules.some(({ action }) => action.startsWith('unit:') && isGlob(action)) && <UnitForm node={node} />}
    </section>
  );
}

/** A rule with a glob does not let its user list the units that it matches. */
function UnitForm({ node }: { node: string }) {
  const [name, setName] = useState('');
  const open = (event: Event) => {
    event.preventDefault();
    location.hash = link(['units', fullUnitName(name.trim())], { nodes: node });
  };
  return (
    <form class="row" onSubmit={open}>
      <label>{t('unit')} <input required autocapitalize="off" spellcheck={false} value={name} onInput={(event) => setName(event.currentTarget.value)} /></label>
      <button>{t('open')}</button>
    </form>
  );
}
