// Rules, and what they add to the role of the user who is logged in. The page uses them only to offer what will work; the
// nodes decide.
import { signal } from '@preact/signals';

import { get, type Schemas } from '../api/api.ts';
import { globTest } from '../machines/globs.ts';
import { forgetAtLogout, poll } from '../cluster/live.ts';
import { may } from './session.ts';

export type Rule = Schemas['listRules']['rules'][number] & { machines: string[] }; // absent only with `counts`

const ruleInterval = 30_000;

export const ownRules = signal<Rule[]>([]);
forgetAtLogout(ownRules);

poll(ruleInterval, async () => {
  ownRules.value = may('admin') ? [] : (await get<{ rules: Rule[] }>('/auth/rules')).rules;
});

/** "unit:nginx" → ["unit", "nginx"] */
export function partsOf(action: string): [kind: string, object: string] {
  const [kind = '', ...rest] = action.split(':');
  return [kind, rest.join(':')];
}

export const fullUnitName = (name: string): string =>
  /\.(service|socket|device|mount|automount|swap|target|path|timer|slice|scope)$/.test(name) ? name : `${name}.service`;

/** The user's rules for an action such as `shell` or `unit:nginx`. `unit` alone stands for every unit. `own:shop` implies `deploy:shop`. */
export function rulesFor(action: string): Rule[] {
  const [kind, object] = partsOf(action);
  const full = kind === 'unit' ? fullUnitName : (name: string) => name;
  return ownRules.value.filter((rule) => {
    const [ruleKind, pattern] = partsOf(rule.action);
    return (ruleKind === kind || (ruleKind === 'own' && kind === 'deploy')) && (!object || globTest(full(pattern), '').test(full(object)));
  });
}

export const mayByRoleOrRule = (role: string, action: string): boolean => may(role) || rulesFor(action).length > 0;

/** The machines on which the user may do this; null if the role allows it everywhere. */
export function allowedMachines(role: string, action: string, account?: string): Set<string> | null {
  if (may(role)) return null;
  return new Set(rulesFor(action).filter((rule) => account === undefined || rule.as === account).flatMap((rule) => rule.machines));
}

export const mayOn = (node: string, role: string, action: string): boolean => allowedMachines(role, action)?.has(node) ?? true;

/** The accounts that the user's rules name for an action, on one machine or on any. */
export function accountsFor(action: string, node?: string): string[] {
  return [...new Set(rulesFor(action).flatMap((rule) => (rule.as && (!node || rule.machines.includes(node)) ? [rule.as] : [])))];
}
