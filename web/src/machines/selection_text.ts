// A selection of machines in words. Flags such as --label appear only in the commands that a page offers to copy.
import { wordsOf } from './globs.ts';
import { language, texts } from '../base/texts.ts';

const phrases = {
  en: {
    nodes: 'named {terms}', except: 'except {terms}', role: 'with the role {terms}', service: 'with the service {terms}', status: 'with the status {terms}', where: 'where {terms}',
    tags: { one: 'with the tag {terms}', other: 'with the tags {terms}' }, labels: { one: 'with the label {terms}', other: 'with the labels {terms}' },
  },
  ru: {
    nodes: 'с именами {terms}', except: 'кроме {terms}', role: 'с ролью {terms}', service: 'с сервисом {terms}', status: 'в состоянии {terms}', where: 'где {terms}',
    tags: { one: 'с тегом {terms}', other: 'с тегами {terms}' }, labels: { one: 'с меткой {terms}', other: 'с метками {terms}' },
  },
};
const phrase = texts(phrases);
const hasPhrase = (kind: string): kind is keyof typeof phrases.en => Object.hasOwn(phrases.en, kind);

const t = texts({
  en: { all: 'all machines', some: 'machines {which}', on: '{name} on {machines}' },
  ru: { all: 'все машины', some: 'машины {which}', on: '{name} ({machines})' },
});

/** The terms of each kind that narrows the selection. Excluded names are a kind of their own, and come last. */
function narrowing(select: object): [kind: string, terms: string[]][] {
  const { nodes = [], ...others } = Object.fromEntries(Object.entries(select).map(([kind, terms]) => [kind, [terms ?? []].flat().map(String).filter(Boolean)]));
  const named = nodes.filter((name) => !name.startsWith('!'));
  const except = nodes.filter((name) => name.startsWith('!')).map((name) => name.slice(1));
  return Object.entries({ nodes: named.includes('*') ? [] : named, ...others, except }).filter(([, terms]) => terms.length > 0);
}

/** A machine must have all labels, tags and conditions, but only one of the names, roles, services or states. */
function listOf(kind: string, terms: string[]): string {
  const isChoice = ['nodes', 'role', 'service', 'status'].includes(kind);
  return new Intl.ListFormat(language(), { type: isChoice ? 'disjunction' : 'conjunction' }).format(terms);
}

/** "named web-*, with the label env=prod", to follow the word "machines". Empty for all machines. */
export function selectionText(select: object): string {
  return narrowing(select).map(([kind, terms]) => (hasPhrase(kind) ? phrase(kind, { terms: listOf(kind, terms), n: terms.length }) : `${kind}: ${terms.join(', ')}`)).join(', ');
}

/** "all machines", "web-1, web-2" or "machines with the label env=prod". */
export function machinesText(select: object): string {
  const [first, ...others] = narrowing(select);
  if (!first) return t('all');
  if (first[0] === 'nodes' && others.length === 0 && !first[1].some((name) => /[*?[]/.test(name))) return first[1].join(', ');
  return first[0] === 'except' ? `${t('all')} ${selectionText(select)}` : t('some', { which: selectionText(select) });
}

const kindsOfFlags: Record<string, string> = { node: 'nodes', label: 'labels', tag: 'tags' };

/** The same for a selection that the node has written as flags, such as "--node 'web-*' --label env=prod". */
export function flagsText(flags: string): string {
  const select: Record<string, string[]> = {};
  for (const [, flag, word] of flags.matchAll(/--([a-z]+) ((?:'[^']*'|\S)+)/g)) {
    const value = word!.replaceAll("'", '');
    (select[kindsOfFlags[flag!] ?? flag!] ??= []).push(...(flag === 'node' ? wordsOf(value) : [value]));
  }
  return Object.keys(select).length === 0 && flags ? flags : machinesText(select);
}

/** "KEY --label env=prod", as the node names a variable, becomes "KEY on machines with the label env=prod". */
export function variableText(entry: string): string {
  const at = entry.indexOf(' --');
  return at < 0 ? entry : t('on', { name: entry.slice(0, at), machines: flagsText(entry.slice(at)) });
}
