import { RpcError } from './errors';
/** For an absent key, `value` is null and `version` is empty. */
export interface Entry<Value = unknown> {
    value: Value | null;
    version: string;
}
export interface Page<Value = unknown> {
    entries: {
        key: string;
        value: Value;
        version: string;
    }[];
    /** `after` for the next page; null on the last. */
    next: string | null;
}
export type Change = {
    op: 'put';
    key: string;
    value: unknown;
    version?: string;
} | {
    op: 'delete';
    key: string;
    version?: string;
};
/** The outcome of an event for one subscriber. */
export interface Delivery {
    service: string;
    node: string;
    error: RpcError | null;
}
export interface JobNode {
    id: string;
    status: string;
    outcome: string | null;
    return_code: number | null;
    error: string | null;
    last_line: string | null;
}
export interface Job {
    id: string;
    runbook: string;
    status: string;
    running: boolean;
    /** It has ended, and has succeeded on every machine. */
    ok: boolean;
    nodes: JobNode[];
}
export interface Machine {
    id: string;
    address: string;
    role: string;
    status: string;
    labels: Record<string, string>;
}
export declare function store_get<Value = unknown>(service: object, key: string): Promise<Entry<Value>>;
/** Returns the new version. With a `version`, fails with `conflict` unless the key has it; '' means absent. */
export declare function store_put(service: object, key: string, value: unknown, version?: string): Promise<string>;
export declare function store_delete(service: object, key: string, version?: string): Promise<void>;
/** Sorted. Fails beyond 1 MiB; `store_scan` has no such limit. */
export declare function store_keys(service: object, prefix?: string): Promise<string[]>;
/** One page of entries, sorted by key. A short page need not be the last. */
export declare function store_scan<Value = unknown>(service: object, options?: {
    prefix?: string;
    after?: string | null;
    limit?: number;
}): Promise<Page<Value>>;
/** Applies all changes or none, and returns each key's new version, which is '' after a deletion. */
export declare function store_write(service: object, changes: readonly Change[]): Promise<string[]>;
/** A number that is higher for the copy that replaces this one; 0 unless deployed with a number of copies. */
export declare function epoch(service: object): Promise<number>;
/** Calls one copy of each subscriber of "SERVICE.name". Fails with `unavailable` unless all services in `require` succeed. */
export declare function emit(service: object, name: string, data?: unknown, options?: {
    require?: readonly string[];
}): Promise<Delivery[]>;
/** Starts a runbook that was granted to this service, and returns the job's id. A repeated `key` returns the same id. */
export declare function start_runbook(service: object, name: string, options?: {
    nodes?: readonly string[];
    params?: object;
    key?: string;
}): Promise<string>;
/** Waits up to `wait` seconds for the job to end. It may still be running then, so check `ok`. */
export declare function job(service: object, id: string, options?: {
    wait?: number;
}): Promise<Job>;
/** All machines, including those that are off, sorted by id. */
export declare function nodes(service: object): Promise<Machine[]>;
/** Raises a problem that `status` lists. The same name replaces the text. */
export declare function raise_problem(service: object, name: string, text: string): Promise<void>;
/** Returns whether the problem was raised. */
export declare function clear_problem(service: object, name: string): Promise<boolean>;
