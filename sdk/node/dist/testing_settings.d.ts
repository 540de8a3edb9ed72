import { Rights } from './testing_rights';
import { type Table } from './testing_toml';
import type { MethodOptions } from './types';
export declare class Settings {
    #private;
    constructor(folder: string);
    /** A given `config` stands for the variables too, unless `vars` is also given. */
    config(given: Table | undefined, vars: Record<string, string> | undefined): Table;
    /** "reset" goes to all handlers of the node's own events, whose names have a colon. */
    handlers_of(event: string): string[];
    /** Whether a node would cache one result of the method for all callers. */
    shares_results(method: string, declared: MethodOptions | undefined): boolean;
    rights(node_id: string): Rights;
    methods(): Table;
}
