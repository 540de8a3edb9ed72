import type { ServiceProxy } from './proxy_types';
import type { Schema } from './schema';
export type Untyped = any;
export type Role = 'viewer' | 'operator' | 'admin';
export interface MethodOptions {
    description?: string;
    /** Callable from outside this node. */
    public?: boolean;
    /** The caller's minimum role; `operator` by default. */
    role?: Role;
    params?: Schema;
    /** Members that it does not declare are not sent. For a stream, it describes one item. */
    result?: Schema;
    /** The method is a generator. */
    stream?: boolean;
    /** Seconds. */
    timeout?: number;
    idempotent?: boolean;
    broadcastable?: boolean;
    /** Seconds. */
    cache_ttl?: number;
    cache_scope?: 'node' | 'cluster' | 'caller';
    cache_tags?: string;
    max_concurrency?: number;
    max_body?: number;
    failed_if?: string;
    /** Parameters to keep out of logs and audit records. */
    secret?: readonly string[];
}
export type Methods = Record<string, MethodOptions>;
export interface ServiceInfo {
    description?: string;
    version?: string;
    domain?: string;
    /** Services that must run on this node before this one starts. */
    dependencies?: readonly string[];
    metadata?: Record<string, unknown>;
}
export interface ServiceClass<Service extends object = object> {
    new (): Service;
    SERVICE_NAME?: string;
    info?: ServiceInfo;
    /** `Methods`; checked when the service loads. */
    methods?: object;
}
/** The node's response to `hello`. */
export interface Welcome {
    node: string;
    role: string;
    port: number;
    node_version: string;
    generation: number;
    data_dir: string;
    config: Record<string, unknown>;
    log_level: string;
    state: unknown;
}
export interface Caller {
    user: string;
    role: Role | '';
    /** The node that received the original request. */
    node: string;
}
/** The second parameter of a method. */
export interface Call {
    /** Throws in a method whose cached results are shared between callers; see `cache_scope`. */
    readonly caller: Caller;
    /** Calls for this caller wherever it is used. Give it to shared queues and callbacks, where `this.proxy` may act for another. */
    readonly proxy: ServiceProxy;
    /** Aborted when the caller cancels, the deadline passes, or the service stops. */
    readonly signal: AbortSignal;
    readonly cancelled: boolean;
    /** Seconds until the deadline; Infinity without one. */
    readonly remaining: number;
    readonly trace_id: string;
    /** W3C Trace Context headers for requests to other programs. */
    readonly traceparent: string;
    readonly tracestate: string;
    /** Reports progress, from 0 to 1, to the caller. */
    readonly progress: (value: number, text?: string) => void;
}
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error';
/** `details` is an object with fields for the line, or an Error. */
export type Logger = Record<LogLevel, (message: string, details?: unknown) => void>;
export interface Counter {
    add(amount?: number): void;
}
export interface Gauge {
    set(value: number): void;
}
/** Drops cached results on all nodes. */
export interface CachedResults {
    /** All results of `method` ("service/method"), or only those for `params`. */
    invalidate(method: string, params?: object): void;
    invalidate_service(service: string): void;
    invalidate_tag(tag: string): void;
}
export type Work = (signal: AbortSignal) => unknown;
export interface Task {
    /** Aborts its signal, its `sleep` and its calls in flight. */
    cancel(): void;
    /** Rejects if the work has failed, but not if it was cancelled. It need not be awaited. */
    readonly done: Promise<void>;
}
/** What a service inherits from BaseService. */
export interface Members<Config = Record<string, Untyped>> {
    /** `config` and `vars` of service.toml. */
    config: Config;
    /** Calls other services. */
    proxy: ServiceProxy;
    logger: Logger;
    cache: CachedResults;
    node: Welcome;
    node_id: string;
    service_name: string;
    /** Each reload increases it. */
    generation: number;
    /** A folder for the service's own files, which is kept across reloads and restarts. */
    data_dir: string;
    counter(name: string): Counter;
    gauge(name: string): Gauge;
    /** Runs `tick` now, and again `seconds` after each run has ended. A failure is logged under `name`, and the timer continues. */
    every(seconds: number, tick: Work, name?: string): Task;
    /** Runs `work` under the service's own identity, until it ends or the service stops. */
    spawn(work: Work): Task;
    /** Rejects when the current call or task is cancelled. */
    sleep(seconds: number): Promise<void>;
}
