// The SDK for services of p2p_admin in JavaScript and TypeScript; see docs/reference/node-sdk.md.
export { BaseService, type Hooks } from './base_service';
export * as cluster from './cluster';
export { Errc, RpcError } from './errors';
export type { BroadcastOptions, CallOptions, NodeAnswer, ServiceProxy } from './proxy_types';
export { type Infer, type Schema, takes } from './schema';
export { context } from './scope';
export type {
  CachedResults,
  Call,
  Caller,
  Counter,
  Gauge,
  Logger,
  MethodOptions,
  Methods,
  Role,
  ServiceClass,
  ServiceInfo,
  Task,
} from './types';

/** The services that `proxy` offers. `p2p_admin stubs --lang typescript` fills it in; while it is empty, `proxy` is untyped. */
// biome-ignore lint/suspicious/noEmptyInterface: only an interface can be augmented
export interface Services {}
