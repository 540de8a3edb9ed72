// What the test kit takes from service.toml: `config`, `vars`, `events`, `methods` and `role`.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Rights } from './testing_rights';
import { read_toml, type Table } from './testing_toml';
import { implied_type, value_of_var } from './testing_vars';
import type { MethodOptions, Role } from './types';
import { is_object } from './values';

export class Settings {
  readonly #file: string;
  readonly #document: Table;

  constructor(folder: string) {
    this.#file = join(folder, 'service.toml');
    this.#document = existsSync(this.#file) ? read_toml(readFileSync(this.#file, 'utf8'), this.#file) : {};
  }

  /** A given `config` stands for the variables too, unless `vars` is also given. */
  config(given: Table | undefined, vars: Record<string, string> | undefined): Table {
    const config = { ...(given ?? this.#table('config')) };
    if (given && !vars) return config;
    for (const [key, declared] of Object.entries(this.#table('vars')))
      config[key] = value_of_var(`${this.#file}: vars.${key}`, declared, implied_type(this.#table('config'), key), vars ?? {});
    return config;
  }

  /** "reset" goes to all handlers of the node's own events, whose names have a colon. */
  handlers_of(event: string): string[] {
    const table = this.#table('events');
    const key = Object.hasOwn(table, event) ? event : event.replace(/:.*/, ':*');
    const keys = Object.keys(table).filter((each) => (event === 'reset' ? each.includes(':') : each === key));
    if (keys.length === 0) throw new TypeError(`deliver: events in ${this.#file} has no handler for ${event}`);
    return [...new Set(keys.map((each) => String(table[each])))].sort();
  }

  /** Whether a node would cache one result of the method for all callers. */
  shares_results(method: string, declared: MethodOptions | undefined): boolean {
    const { cache_ttl = 0, cache_scope, role, stream } = { ...declared, ...(this.#table('methods')[method] as MethodOptions) };
    const is_cached = /[1-9]/.test(String(cache_ttl)); // a number, or a text such as "30s"
    return is_cached && cache_scope !== 'caller' && role !== 'admin' && !stream;
  }

  rights(node_id: string): Rights {
    return new Rights(node_id, (this.#document.role ?? 'operator') as Role);
  }

  methods(): Table {
    return this.#table('methods');
  }

  #table(name: string): Table {
    const table = this.#document[name] ?? {};
    if (!is_object(table)) throw new TypeError(`${this.#file}: ${name} must be a table`);
    return table;
  }
}
