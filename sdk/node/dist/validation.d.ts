import type { Schema } from './schema';
/** Throws a TypeError for a schema that it cannot enforce. The returned function throws `invalid_params`. */
export declare function validator(schema: Schema): (args: unknown) => void;
/** What a `$ref` points to; undefined if that is not in `root`. */
export declare function referenced(root: Schema, reference: string): unknown;
