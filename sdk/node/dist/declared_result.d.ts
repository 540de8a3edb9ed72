import type { Schema } from './schema';
export type Trim = (value: unknown) => unknown;
/** Undefined for a schema that restricts no object's members. */
export declare function trimmer(schema: Schema | undefined): Trim | undefined;
/** Also keeps the member that `failed_if` names, or a failure would count as a success. */
export declare function keeping_failure(trim: Trim | undefined, failed_if: string | undefined): Trim | undefined;
