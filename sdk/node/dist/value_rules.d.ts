/** Returns what is wrong with the value, if anything. */
type Rule = (value: unknown) => string | undefined;
/** Returns undefined for an annotation, such as `description` or `format`. */
export declare function value_rule(keyword: string, argument: unknown): Rule | undefined;
export declare function matcher(pattern: string): (text: string) => boolean;
export {};
