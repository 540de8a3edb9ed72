export type Table = Record<string, unknown>;
/** Throws a SyntaxError with the file and line. */
export declare function read_toml(text: string, file: string): Table;
/** Whether the member was written as a float. JavaScript cannot tell 1.0 from 1. */
export declare function is_float(table: Table, key: string): boolean;
