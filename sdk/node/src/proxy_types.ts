// The type of `proxy`, derived from the interface Services.
import type { RpcError } from './errors';
import type { Services } from './index';
import type { Untyped } from './types';

export interface CallOptions {
  /** A node id, a role, `role:NAME`, `tag:KEY=VALUE` or `local`. */
  target?: string;
  /** For a broadcast, this limits the call on each node. */
  timeout_ms?: number;
  /** Allows a retry on a second node. */
  idempotent?: boolean;
  /** Uses the service's own identity instead of the caller's. */
  as_service?: boolean;
  signal?: AbortSignal;
}

/** The options of a broadcast over HTTP. */
export interface BroadcastOptions {
  select?: Record<string, unknown>;
  within?: readonly string[];
  include_self?: boolean;
  include_left?: boolean;
  skip_off?: boolean;
  total_timeout_ms?: number;
  batch?: number | string;
  batch_wait_ms?: number;
  first?: number;
  quorum?: number | string;
  max_failures?: number;
}

/** The response of one node to a broadcast. A result that matches `failed_if` is a failure without an error. */
export type NodeAnswer<Result = Untyped> = { node_id: string; outcome: string; duration_ms: number } & (
  | { success: true; result: Result; error: null }
  | { success: false; result: Result | null; error: RpcError | null }
);

type Arguments<Params> =
  Record<never, never> extends Params ? [args?: Params, options?: CallOptions] : [args: Params, options?: CallOptions];

interface Method<Params, Result> {
  (args: Params, options: CallOptions & { all: true | BroadcastOptions }): Promise<NodeAnswer<Result>[]>;
  (args: Partial<Params>, options: CallOptions & { explain: true }): Promise<Record<string, unknown>>;
  (...given: Arguments<Params>): Promise<Result>;
}

interface StreamMethod<Params, Item> extends Method<Params, Item[]> {
  (args: Params, options: CallOptions & { stream: true }): AsyncIterableIterator<Item>;
}

type MethodOf<Stub> = Stub extends { params: infer Params; result: infer Result }
  ? Stub extends { stream: true }
    ? StreamMethod<Params, Result>
    : Method<Params, Result>
  : never;

export type ServiceProxy = [keyof Services] extends [never]
  ? Untyped
  : { readonly [Service in keyof Services]: { readonly [Name in keyof Services[Service]]: MethodOf<Services[Service][Name]> } };
