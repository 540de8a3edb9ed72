// Nodes by name, as --node selects them: "web-* !web-3 db-[1-10]". Without any word that includes, all are meant.
const mostNames = 4096;

/** A comma between brackets separates no words. */
export const wordsOf = (text: string): string[] => text.match(/(?:\[[^\]]*\]|[^\s,])+/g) ?? [];

export interface Selection<T> {
  chosen: T[];
  unmatched: string[]; // words, and names of ranges, that match nothing
  invalid: string[]; // words with an invalid or ambiguous range; then nothing is chosen
}

export function select<T>(items: T[], name: (item: T) => string, text: string, host: (item: T) => string = () => ''): Selection<T> {
  const words = wordsOf(text);
  const included = new Set(words.every((word) => word.startsWith('!')) ? items : []);
  const excluded = new Set<T>();
  const unmatched: string[] = [];
  const invalid: string[] = [];
  for (const word of words) {
    const mark = word.startsWith('!') ? '!' : '';
    const globs = expandRanges(word.slice(mark.length));
    if (!globs) invalid.push(word);
    for (const glob of globs ?? []) {
      const found = find(items, glob.toLowerCase(), name, (item) => host(item).toLowerCase());
      if (found.length === 0) unmatched.push(mark + glob);
      for (const item of found) (mark ? excluded : included).add(item);
    }
  }
  return { chosen: invalid.length > 0 ? [] : items.filter((item) => included.has(item) && !excluded.has(item)), unmatched, invalid };
}

export const chosenBy = <T>(items: T[], name: (item: T) => string, text: string): T[] => select(items, name, text).chosen;

/** By name, or else by host name. */
function find<T>(items: T[], glob: string, name: (item: T) => string, host: (item: T) => string): T[] {
  const test = globTest(glob);
  const named = items.filter((item) => test.test(name(item)));
  if (named.length > 0 || glob === '') return named;
  const onHost = items.filter((item) => host(item) === glob);
  if (onHost.length > 0 || /[*?[]|^[\d.]+$/.test(glob)) return onHost;
  const [label] = glob.split('.');
  if (label !== glob) return items.filter((item) => !host(item).includes('.') && name(item) === label);
  const inDomain = items.filter((item) => host(item).startsWith(`${glob}.`));
  return new Set(inDomain.map(host)).size === 1 ? inDomain : [];
}

/** The globs that a pattern stands for; null when a range is invalid. src/calls/bridge/name_ranges.hpp has the rules. */
function expandRanges(pattern: string): string[] | null {
  let globs = [''];
  for (const part of pattern.split(/(\[[^\]]*\])/)) {
    const choices = /^\[.*\]$/.test(part) ? alternatives(part.slice(1, -1)) : [part];
    if (!choices || globs.length * choices.length > mostNames) return null;
    globs = globs.flatMap((glob) => choices.map((choice) => glob + choice));
  }
  return globs;
}

function alternatives(text: string): string[] | null {
  if (/^[a-z]:[a-z]$/i.test(text)) return [`[${text.replace(':', '-')}]`];
  const hasLongRange = /^[!^]?\d+-\d+$/.test(text) && !/^[!^]?\d-\d$/.test(text);
  if (!hasLongRange && !/^[!^]?\d[\d ,:.-]*$/.test(text)) return [`[${text}]`];
  if (!hasLongRange && !/[,:]|\.\./.test(text)) return [`[${text}]`];
  const digits = [...text.replace('-', '')];
  if (hasLongRange && digits.every((digit, at) => at === 0 || digit > digits[at - 1]!)) return null; // [1-35] may be 1, 2, 3, 5
  const numbers: string[] = [];
  for (const item of text.split(',')) {
    const [, first, last = first] = /^ *(\d{1,9})(?:(?:-|:|\.\.)(\d{1,9}))?$/.exec(item) ?? [];
    if (!first || Number(last) < Number(first) || numbers.length + Number(last) - Number(first) >= mostNames) return null;
    for (let n = Number(first); n <= Number(last); n++) numbers.push(String(n).padStart(first.startsWith('0') ? first.length : 1, '0'));
  }
  return numbers;
}

export function globTest(glob: string, flags = 'i'): RegExp {
  const text = glob.replace(/\[[!^]?[\w.-]+\]|\W/g, (part) => {
    if (part.length > 1) return part.replace('!', '^');
    return part === '*' ? '.*' : part === '?' ? '.' : `\\${part}`;
  });
  try {
    return new RegExp(`^${text}$`, flags);
  } catch {
    return /(?!)/; // a descending class such as [z-a] matches nothing
  }
}
