import type { Schema } from './schema';
export type Trim = (value: unknown) => unknown;
/** Undefined for a schema that restricts no object's members. */
export declare function trimmer(schema: Schema | undefined): Trim | undefined;
