// JavaScript ignores a misspelt option, which could make a call run on the wrong machines. So every object of options is checked.
import { is_object } from './values';

export function check_options(subject: string, options: unknown, known: readonly string[]): void {
  if (!is_object(options)) throw new TypeError(`${subject}: expected an object with any of ${known.join(', ')}`);
  for (const name in options) {
    if (!known.includes(name)) throw new TypeError(`${subject}: unknown option ${name}; use one of ${known.join(', ')}`);
  }
}
