import { type ErrorDocument } from './errors';
/** The node recognizes the mark, and masks the beginning of a secret before it. */
export declare function shortened(text: string): string;
export declare function is_error(thrown: unknown): thrown is Error;
/** `TypeError: fetch failed: connect ECONNREFUSED`. Node.js often gives the reason only in the cause. */
export declare function summary(thrown: unknown): string;
export declare function traceback_of(thrown: unknown): string | undefined;
/** A library's error may have a `code` too, even one of JSON-RPC, but its text was not written for the caller. */
export declare function error_document(thrown: unknown): ErrorDocument;
/** Whether this is how cancelled work normally ends. */
export declare function is_cancellation(thrown: unknown): boolean;
/** The params of `failed`, with the innermost place in the service's own files. */
export declare function start_failure(thrown: unknown, folder: string): object;
