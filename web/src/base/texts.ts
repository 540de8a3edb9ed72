// Texts in English and Russian. Each module keeps its own, both languages side by side: a missing one does not compile.
import { signal } from '@preact/signals';

export type Language = 'en' | 'ru';
/** A text, or one for each plural form of the value `n`. `{name}` is replaced by the value with that name. */
type Text = string | { one: string; few?: string; many?: string; other: string };
type Values = Record<string, string | number>;

export const languages: Record<Language, string> = { en: 'English', ru: 'Русский' };
export const chosenLanguage = signal<Language | ''>(stored('language', ['en', 'ru', '']) as Language | '');

export function language(): Language {
  return chosenLanguage.value || (navigator.language.startsWith('ru') ? 'ru' : 'en');
}

/** The reader's own kind of the language that the page has: en-GB for an English page in a British browser. */
export function locale(): string {
  return navigator.languages.find((one) => one.split('-')[0] === language()) ?? language();
}

/** A setting of this browser, if it is one of the allowed values, else the last of them. */
export function stored(name: string, allowed: string[]): string {
  const value = localStorage.getItem(`p2p.${name}`) ?? '';
  return allowed.includes(value) ? value : (allowed.at(-1) ?? '');
}
export function store(name: string, value: string): void {
  if (value) localStorage.setItem(`p2p.${name}`, value);
  else localStorage.removeItem(`p2p.${name}`);
}

export function texts<Key extends string>(all: { en: Record<Key, Text>; ru: Record<NoInfer<Key>, Text> }) {
  return (key: Key, values: Values = {}): string => {
    const text = all[language()][key];
    return fill(typeof text === 'string' ? text : plural(text, Number(values['n'] ?? 0)), values);
  };
}

function plural(forms: Exclude<Text, string>, n: number): string {
  const form = new Intl.PluralRules(language()).select(n);
  return (forms as Record<string, string | undefined>)[form] ?? forms.other;
}

export function fill(text: string, values: Values): string {
  return text.replace(/\{(\w+)\}/g, (whole, name: string) => {
    const value = values[name];
    return value === undefined ? whole : typeof value === 'number' ? number(value) : value;
  });
}

const numberFormats: Record<string, Intl.NumberFormat> = {}; // creating one takes far longer than using it

export function number(value: number, digits = 0): string {
  return (numberFormats[language() + digits] ??= new Intl.NumberFormat(language(), { maximumFractionDigits: digits })).format(value);
}
