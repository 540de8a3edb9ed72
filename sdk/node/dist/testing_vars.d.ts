import { type Table } from './testing_toml';
/** The type of a variable that declares none, by the value that `[config]` has for its key. */
export declare function implied_type(config: Table, key: string): string;
/** `declared` is the name of the variable, or a table with its name and type. */
export declare function value_of_var(where: string, declared: unknown, implied: string, values: Record<string, string>): unknown;
