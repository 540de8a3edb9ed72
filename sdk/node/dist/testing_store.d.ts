import type { Handlers } from './testing_calls';
import { type Faults } from './testing_errors';
import type { Untyped } from './types';
/** Reading returns a copy, and `set` gives the key a new version. */
export declare class Store {
    #private;
    constructor(values?: Record<string, unknown>);
    /** Undefined if the key is absent. */
    get(key: string): Untyped;
    set(key: string, value: unknown): void;
    delete(key: string): void;
    version(key: string): string;
    /** Sorted as UTF-8, unlike JavaScript's strings. */
    keys(prefix?: string, after?: string): string[];
    /** For the harness: the methods of `_node`. */
    handlers(faults: Faults): Handlers;
}
