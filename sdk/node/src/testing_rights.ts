// Rights: whose identity each call of a service under test has, by the rules of a node (src/runtime/host/late_calls.hpp).
import { Scope } from './scope';
import { node_error } from './testing_errors';
import type { Caller, Role } from './types';

const ROLES = ['', 'viewer', 'operator', 'admin'];
export const LATE_CALL_ADVICE =
  'await the call before the method ends, or use spawn or as_service for work of the service itself';

/** The members of a call that decide it. */
export interface Origin {
  service: string;
  method: string;
  as_service?: boolean;
  parent?: number;
  after?: { id: number };
}

export class Rights {
  readonly #own: Caller;
  readonly #needed = new Map<string, Role>(); // by the service's own methods
  readonly #invoked = new Map<number, { caller: Caller; scope: Scope }>();

  constructor(node: string, role: Role) {
    this.#own = { user: '', role, node };
  }

  declare(service: string, methods: { name: string; role?: Role }[]): void {
    this.#own.user = `service:${service}@${this.#own.node}`;
    for (const { name, role = 'operator' } of methods) this.#needed.set(`${service}.${name}`, role);
  }

  begin(id: number, caller: Caller): void {
    this.#invoked.set(id, { caller, scope: new Scope() });
  }

  /** Of an `invoke`. Cancelling it cancels the calls that the method makes. */
  scope_of(id: number | undefined): Scope | undefined {
    return this.#invoked.get(id ?? 0)?.scope;
  }

  /** Throws for a late call that a node would refuse. */
  caller_of({ service, method, as_service, parent, after }: Origin): Caller {
    const caller = this.#invoked.get(parent ?? after?.id ?? 0)?.caller;
    if (!caller || as_service || service === '_node') return this.#own;
    if (!after) return caller;
    const role = ROLES.indexOf(caller.role) < ROLES.indexOf(this.#own.role) ? caller.role : this.#own.role;
    const needed = this.#needed.get(`${service}.${method}`) ?? '';
    if (ROLES.indexOf(role) < ROLES.indexOf(needed))
      throw node_error('forbidden', `${service}.${method} needs role ${needed}, ${caller.user} has ${role}; ${LATE_CALL_ADVICE}`);
    return { ...caller, role };
  }
}
