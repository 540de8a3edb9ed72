// Times as a user types them into a filter. The page shows times in the browser's zone, while a node would read them in its own.
import { locale } from './texts.ts';

/** Year, month from 0, and day. It reads 2027-01-09, and dates as `dateAndTime` writes them. */
function dateIn(text: string, now: Date): [number, number, number] | null {
  if (text === '') return [now.getFullYear(), now.getMonth(), now.getDate()];
  const iso = /^(\d{4})-(\d\d)-(\d\d)$/.exec(text);
  if (iso) return [Number(iso[1]), Number(iso[2]) - 1, Number(iso[3])];
  const [year, day] = [/\b\d{4}\b/, /\b\d\d?\b/].map((pattern) => Number(pattern.exec(text)));
  const names = new Intl.DateTimeFormat(locale(), { day: 'numeric', month: 'short' });
  const nameOf = (month: number) => names.formatToParts(new Date(2000, month)).find((part) => part.type === 'month')!.value.replace('.', '');
  const month = [...Array(12).keys()].find((one) => text.toLowerCase().includes(nameOf(one).toLowerCase()));
  return year && day && month !== undefined ? [year, month, day] : null;
}

/** An absolute time for a local one. Other texts, such as 2h, are left to the node. An `isEnd` time includes its whole second. */
export function withZone(typed: string, isEnd = false, now = new Date()): string {
  const text = typed.trim();
  const [, before = '', hour = '0', minute = '0', second] = /^(.*?)(?:(?:^|[T, ]+)(\d\d?):(\d\d)(?::(\d\d))?)?$/.exec(text) ?? [];
  const date = text && !before.includes(':') ? dateIn(before, now) : null;
  if (!date) return text;
  const time = new Date(...date, Number(hour), Number(minute), Number(second ?? 0), isEnd && second ? 999 : 0);
  return time.getMonth() === date[1] && time.getDate() === date[2] && Number(minute) < 60 ? time.toISOString() : text;
}
