// Numbers and times as people read them.
import { locale, number, texts } from './texts.ts';

const t = texts({
  en: { now: 'now', ago: '{time} ago', s: 's', min: 'min', h: 'h', d: 'd', ms: 'ms' },
  ru: { now: 'сейчас', ago: '{time} назад', s: 'с', min: 'мин', h: 'ч', d: 'дн.', ms: 'мс' },
});

/** 90 → "1.5 min" */
export function duration(seconds: number): string {
  if (seconds < 1) return `${number(seconds * 1000, seconds < 0.01 ? 2 : 0)} ${t('ms')}`;
  if (seconds < 90) return `${number(seconds, seconds < 10 ? 1 : 0)} ${t('s')}`;
  if (seconds < 5400) return `${number(seconds / 60, seconds < 600 ? 1 : 0)} ${t('min')}`;
  if (seconds < 129_600) return `${number(seconds / 3600, 1)} ${t('h')}`;
  return `${number(seconds / 86_400, 1)} ${t('d')}`;
}

export function ago(when: string | number, now = Date.now()): string {
  const seconds = (now - new Date(when).getTime()) / 1000;
  return seconds < 2 ? t('now') : t('ago', { time: duration(seconds) });
}

const timeOfDay = { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' } as const;

const dateFormats: Record<string, Intl.DateTimeFormat> = {}; // creating one takes far longer than using it

function formatted(when: string | number, options: Intl.DateTimeFormatOptions): string {
  const date = new Date(when);
  if (Number.isNaN(date.getTime())) return String(when);
  return (dateFormats[locale() + JSON.stringify(options)] ??= new Intl.DateTimeFormat(locale(), options)).format(date);
}

export const clock = (when: string | number): string => formatted(when, timeOfDay);
export const hourAndMinute = (when: number): string => formatted(when, { ...timeOfDay, second: undefined });
export const day = (when: number): string => formatted(when, { day: 'numeric', month: 'short' });

/** With the month by name: 12/11 is another day in each country. */
export function dateAndTime(when: string | number): string {
  const date = formatted(when, { day: 'numeric', month: 'short', year: 'numeric' });
  return `${date.replace(/\sг\.$/, '')}, ${clock(when)}`; // Russian adds the word for "year"
}

/** For lists of what has just happened: the date only if it was another day. */
export function clockOrDate(when: string | number): string {
  return new Date(when).toDateString() === new Date().toDateString() ? clock(when) : dateAndTime(when);
}

/** 1536 → "1.5 KiB" */
export function bytes(count: number): string {
  const power = Math.min(5, Math.floor(Math.log2(Math.max(count, 1)) / 10));
  return `${number(count / 1024 ** power, 1)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`;
}

export function percent(value: number | null | undefined): string {
  return value == null ? '–' : `${number(value)} %`;
}
