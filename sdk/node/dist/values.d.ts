export declare function well_formed(text: string): string;
export declare function is_object(value: unknown): value is Record<string, unknown>;
/** Throws a TypeError whose message calls the value `what`. */
export declare function encode(value: unknown, what: string): string;
export declare function decode(text: string): unknown;
