// The documents of the API that the page shows; docs/reference/http-api.md describes them.
import type { Json } from './api.ts';

export interface Node {
  node_id: string;
  address: string;
  port: number;
  role: string;
  status: 'alive' | 'suspected' | 'dead' | 'left';
  state: string;
  degraded?: string;
  self: boolean;
  last_seen: string;
  hostname?: string | null;
  in_inventory?: boolean;
  ephemeral?: boolean;
  /** Only for a machine that dials out: the hubs through which it is connected. */
  via?: string[];
  roaming?: boolean;
  metadata: { started_at?: string; version?: string };
  tags: Record<string, string>;
  labels?: Record<string, string>;
  services: string[];
  rtt_ms: number | null;
  cpu_percent: number | null;
  memory_percent: number | null;
}

/** How other nodes reach it: "10.0.0.6:8001", or "via dmz1,dmz2". */
export const routeOf = (node: Node): string =>
  node.via ? `via ${node.via.join(',') || '-'}` : `${node.address}:${node.port}`;

export const isOff = (node: { status: string }): boolean => node.status === 'dead' || node.status === 'left';

export interface Service {
  name: string;
  status: string;
  version: string | null;
  versions?: string[];
  methods: number;
  calls: number;
  nodes: string[];
  reason?: string;
  failures?: Record<string, string>; // by node
  step?: string;
  ui?: boolean;
}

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

export interface Method {
  method: string;
  service: string;
  name: string;
  description: string;
  role: string;
  nodes: string[];
  stream: boolean;
  timeout_ms: number;
  cache_ttl_ms: number;
  broadcastable: boolean;
  params_schema?: Schema;
  result_schema?: Schema;
  statistics?: { calls: number; failed: number; running: number; average_ms: number };
}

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

export interface LogLine {
  timestamp: string;
  level: string;
  logger: string;
  message: string;
  node: string;
  /** Together with `node` it names the line. */
  position: string;
  trace_id?: string;
}

/** Whether a node has answered when all were asked. */
export interface Account {
  node_id: string;
  outcome: string;
  error?: { message: string };
  warning?: string;
  note?: string;
}

export interface ClusterEvent {
  node_id: string;
  change: string;
  timestamp: string;
  service?: string;
  status?: string;
  degraded?: string;
  reason?: Json;
}
