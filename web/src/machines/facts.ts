// Facts of machines as the API returns them, and how the page writes their values. docs/reference/facts.md lists the keys.
import { query, type Schemas } from '../api/api.ts';
import { number, texts } from '../base/texts.ts';
import { bytes, dateAndTime, percent } from '../base/units.ts';

const t = texts({ en: { yes: 'yes', no: 'no', none: 'none' }, ru: { yes: 'да', no: 'нет', none: 'нет' } });

export type Fact = Schemas['Fact'];

export type MachineFacts = Schemas['listFacts']['machines'][number];

/** A machine that a condition left out because it lacks the fact. */
export type Lacking = Schemas['Lacking'][number];

export const factsPath = (keys: string[], node = ''): string => `/cluster/facts?${query({ keys: keys.join(','), node })}`;

export const listOf = (fact: Fact | undefined): string[] => (Array.isArray(fact) ? fact.map(String) : []);

/** The exact value, for sorting and for CSV files. */
export const plainFact = (fact: Fact | undefined): string | number | undefined =>
  Array.isArray(fact) ? fact.join(', ') : typeof fact === 'boolean' ? String(fact) : fact;

export const isDiskUsage = (key: string): boolean => /^disks\..*\.used_percent$/.test(key);

export function factText(key: string, fact: Fact | undefined): string {
  if (fact === undefined) return '–';
  if (typeof fact === 'boolean') return t(fact ? 'yes' : 'no');
  if (Array.isArray(fact)) return fact.join(', ') || t('none');
  if (typeof fact === 'string') return key === 'boot_time' ? dateAndTime(fact) : fact;
  if (/^(memory|swap)\.total$|^disks\..*\.(size|available)$/.test(key)) return bytes(fact);
  return isDiskUsage(key) ? percent(fact) : key === 'cpu.count' ? number(fact) : String(fact);
}

export function mountPoints(facts: Record<string, Fact>): string[] {
  return Object.keys(facts).flatMap((key) => /^disks\.(\/.*)\.size$/s.exec(key)?.[1] ?? []);
}
