/** `declared` is the name of the variable, or a table with its name and type. */
export declare function value_of_var(where: string, declared: unknown, values: Record<string, string>): unknown;
