export type Table = Record<string, unknown>;
/** Throws a SyntaxError with the file and line. */
export declare function read_toml(text: string, file: string): Table;
