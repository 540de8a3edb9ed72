import type { Schema } from './schema';
export type Trim = (value: unknown) => unknown;
/** Undefined for a schema that restricts no object's members. The member that `failed_if` names is always kept. */
export declare function trimmer(schema: Schema | undefined, failed_if?: string): Trim | undefined;
