// The documents of the API that the page shows; docs/reference/http-api.md describes them.
import type { Json, Schemas } from './api.ts';

// The schema also allows null in these two, which no node sends.
export type Node = Schemas['Node'] & {state: string; last_seen: string};

/** How other nodes reach it: "10.0.0.6:8001", or "via dmz1,dmz2". */
export const routeOf = (node: Node): string =>
  node.via ? `via ${node.via.join(',') || '-'}` : `${node.address}:${node.port}`;

export const isOff = (node: { status: string }): boolean => node.status === 'dead' || node.status === 'left';

export type Service = Schemas['Service'];

export interface Schema {
  type?: string | string[];
  enum?: Json[];
  default?: Json;
  description?: string;
  properties?: Record<string, Schema>;
  required?: string[];
  items?: Schema;
  minimum?: number | bigint;
  maximum?: number | bigint;
  minLength?: number;
  maxLength?: number;
  format?: string;
  writeOnly?: boolean;
  additionalProperties?: Schema | boolean;
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
  examples?: Json[];
}

export type Method = Schemas['Method'] & Partial<Pick<Schemas['MethodDetail'], 'statistics'>> & { params_schema?: Schema; result_schema?: Schema };

/** What a node did in the last seconds. */
export interface Activity {
  cpu_percent?: number;
  memory_percent?: number;
  calls_per_second?: number;
  errors_per_second?: number;
  p50_ms?: number;
  p95_ms?: number;
  running?: number;
  /** Why each of them does not run. */
  failed_services?: Record<string, string>;
}

export type LogLine = Schemas['LogLine'];

/** Whether a node has answered when all were asked. */
export type Account = Schemas['ReadNodes'][number];

export interface ClusterEvent {
  node_id: string;
  change: string;
  timestamp: string;
  service?: string;
  status?: string;
  degraded?: string;
  reason?: Json;
}
