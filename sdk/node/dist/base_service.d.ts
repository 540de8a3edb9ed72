import type { Members, Untyped } from './types';
/** The optional methods that the host calls. Each may be async. */
export interface Hooks<Config = Record<string, Untyped>> {
    /** Runs before the first call. If it throws, the service does not start. */
    initialize?(): unknown;
    /** Runs after the last call, when timers and tasks have ended. */
    cleanup?(): unknown;
    /** If it throws, the previous settings stay in effect. */
    config_changed?(config: Config, previous: Config): unknown;
    /** Returns state for the next version. Runs after `cleanup`. */
    hand_over?(): unknown;
    /** Receives that state, unless it is null. Runs before `initialize`. */
    take_over?(state: unknown): unknown;
}
export declare function members_of(service: object, wanted: string): Members;
export type BaseService<Config = Record<string, Untyped>> = Members<Config>;
export declare const BaseService: new <Config = Record<string, Untyped>>() => Members<Config>;
