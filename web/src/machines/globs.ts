// The words of a selection by name, such as "web-* !web-3 db-[1-10]". The node evaluates them; globs are matched here only for rules.

/** A comma between brackets separates no words. */
export const wordsOf = (text: string): string[] => text.match(/(?:\[[^\]]*\]|[^\s,])+/g) ?? [];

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
