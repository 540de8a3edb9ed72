// BaseService: the base class of services. A service may use any of its names for a field or method of its own.
import { shared } from './scope';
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

const NAMES: (keyof Members)[] = [
  'config',
  'proxy',
  'logger',
  'cache',
  'node',
  'node_id',
  'service_name',
  'generation',
  'data_dir',
  'counter',
  'gauge',
  'every',
  'spawn',
  'sleep',
];

export function members_of(service: object, wanted: string): Members {
  const members = shared.members.get(service);
  if (members) return members;
  throw new TypeError(`${wanted}: this object is not a running service; use \`this\` of a service on a node or in the test kit`);
}

export type BaseService<Config = Record<string, Untyped>> = Members<Config>;

export const BaseService = class BaseService {
  constructor() {
    if (shared.constructing) shared.members.set(this, shared.constructing);
  }
} as new <Config = Record<string, Untyped>>() => Members<Config>;

for (const name of NAMES) {
  Object.defineProperty(BaseService.prototype, name, {
    configurable: true,
    get(this: object): unknown {
      return members_of(this, name)[name];
    },
    set(this: object, value: unknown): void {
      Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
    },
  });
}
