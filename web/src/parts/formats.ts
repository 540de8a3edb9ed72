// The formats of text fields. Spread one into an input: the browser shows its title when the text does not fit.
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    duration: 'A number with s, m, h or d, such as 10m.', count: 'A number or a percentage, such as 2 or 25%.', folder: 'An absolute path, such as /srv/shop.',
    account: 'The name of an account, without spaces or colons.', ports: 'Port numbers, such as 5432, 6379.', user: 'Lower-case letters, digits, and . _ @ -',
  },
  ru: {
    duration: 'Число с s, m, h или d, например 10m.', count: 'Число или процент, например 2 или 25%.', folder: 'Абсолютный путь, например /srv/shop.',
    account: 'Имя учётной записи без пробелов и двоеточий.', ports: 'Номера портов, например 5432, 6379.', user: 'Строчные латинские буквы, цифры и . _ @ -',
  },
});

const patterns = { duration: /\d+[smhd]/, count: /\d+%?/, folder: /\/.*/, account: /[^ :]+/, ports: /\d+([ ,]+\d+)*/, user: /(group:)?([a-z0-9._@]|-)+/ };

export const format = (kind: keyof typeof patterns): { pattern: string; title: string } => ({ pattern: patterns[kind].source, title: t(kind) });
