// The last entries of something that goes on without end, so that a page left open for a week holds no more than one
// opened now.
export function append<T>(list: readonly T[], added: readonly T[], most: number): T[] {
  return added.length >= most ? added.slice(-most) : [...list.slice(-(most - added.length)), ...added];
}
