/** What has the same key stands together, in the order in which the keys appear. */
export function groupsBy<T>(items: Iterable<T>, keyOf: (item: T) => string): [key: string, same: T[]][] {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const same = groups.get(key);
    if (same) same.push(item);
    else groups.set(key, [item]);
  }
  return [...groups];
}
