// Replacements: answers the calls that a service under test makes, and records them.
import { Errc, RpcError } from './errors';
import { summary } from './failure';
import { Invocation } from './invocation';
import type { Peer } from './peer';
import type { SimulatedClock } from './testing_clock';
import { named, node_error } from './testing_errors';
import { LATE_CALL_ADVICE, type Origin, type Rights } from './testing_rights';
import type { Caller, Untyped } from './types';
import { decode, encode } from './values';

/** Of a broadcast, as in src/mesh/fleet/fan_out.cpp. */
const OUTCOMES: Record<number, string> = {
  [Errc.timeout]: 'timeout',
  [Errc.node_not_found]: 'unreachable',
  [Errc.node_unreachable]: 'unreachable',
  [Errc.draining]: 'draining',
  [Errc.forbidden]: 'denied',
  [Errc.unauthenticated]: 'denied',
  [Errc.method_not_found]: 'no_such_method',
  [Errc.cancelled]: 'cancelled',
};
/** Of `system`, as in src/core/model/admin_methods.hpp. */
const ADMIN_METHODS = `execute_command start_command read_command follow_command stop_command list_jobs get_job read_job
  cancel_job retry_job terminate_process service_action read_journal read_audit verify_audit`.split(/\s+/);
const REFUSAL =
  'other nodes refuse this call, unless a service on a coordinator makes it for an administrator; to act on machines, ' +
  'grant the service a runbook (p2p_admin runbook set NAME ... --for SERVICE) and call cluster.start_runbook';

type Handler = (args: Untyped) => unknown;
export type Handlers = Record<string, Handler>;
/** A result, an RpcError, or a function of the arguments. For a stream, a list or a generator function. */
export type Answer = Handler | object | string | number | bigint | boolean | null | undefined;

export interface RecordedCall {
  /** "prices.get" */
  method: string;
  args: Untyped;
  /** The node or selector; empty if the service gave none. */
  target: string;
}

interface Request extends Origin {
  args: Untyped;
  target?: string;
  timeout_ms?: number;
  stream?: boolean;
  explain?: boolean;
  outcome?: boolean;
  options?: { timeout_ms?: number };
}

interface Surroundings {
  readonly id: string;
  readonly peer: Peer;
  readonly clock: SimulatedClock;
  readonly rights: Rights;
  fail(what: string, cause?: unknown): void;
  warn(text: string): void;
}

type Answers = [[string, Answer], ...[string, Answer][]]; // with their nodes

export async function answered(answer: Answer, args: unknown): Promise<unknown> {
  if (answer instanceof Error) throw answer;
  return typeof answer === 'function' ? answer(decode(encode(args, 'args'))) : answer; // the recorded ones must not change
}

export class Replacements {
  readonly calls: RecordedCall[] = [];
  /** One for each of `calls`. */
  readonly callers: Caller[] = [];
  /** The methods of `_node` and of the service itself, unless the test replaces them. */
  readonly defaults = new Map<string, (args: Untyped, caller: Caller) => unknown>();
  readonly #answers = new Map<string, Map<string, Answer>>(); // by method and node
  readonly #running = new Map<number, Invocation>();

  constructor(private readonly node: Surroundings) {
    const { requests, notifications } = node.peer;
    for (const kind of ['call', 'broadcast']) requests.set(kind, (id, request: Request) => this.#serve(id, request));
    notifications.set('$/cancel', ({ id }: { id: number }) => this.#running.get(id)?.cancel(cancelled()));
    notifications.set('$/credit', ({ id, items }: { id: number; items: number }) => this.#running.get(id)?.grant(items));
  }

  add(method: string, answer: Answer, node: string): void {
    if (!/^[^./]+[./][^./]+$/.test(method)) throw new TypeError(`replace: expected SERVICE.METHOD, got ${method}`);
    const name = method.replace('/', '.');
    this.#answers.set(name, new Map(this.#answers.get(name)).set(node, answer));
  }

  /** Runs in the scope of the code that has made the call. */
  async #serve(id: number, request: Request): Promise<void> {
    const { peer } = this.node;
    const call = new Invocation(peer, id, { method: `${request.service}.${request.method}` });
    const parent = this.node.rights.scope_of(request.parent);
    const leave_parent = parent?.on_cancel((reason) => call.cancel(reason));
    this.#running.set(id, call);
    try {
      if (parent?.cancelled)
        throw node_error('cancelled', `the call was not run, because its method was cancelled; ${LATE_CALL_ADVICE}`);
      peer.respond(id, await this.#result(call, request));
    } catch (error) {
      peer.respond_error(id, error);
    }
    leave_parent?.();
    call.cancel(cancelled()); // closes a stream that has timed out
    this.#running.delete(id);
  }

  async #result(call: Invocation, request: Request): Promise<unknown> {
    const { args, target = '' } = request;
    const caller = this.node.rights.caller_of(request);
    if (!request.explain) {
      this.calls.push({ method: call.method, args, target });
      this.callers.push(caller);
    }
    if (this.#is_refused_by_nodes(request)) this.node.warn(`${call.method}: ${REFUSAL}`);
    const answers = this.#find(call.method, target, caller);
    const [chosen, answer] = answers.find(([node]) => node === this.node.id) ?? answers[0];
    if (request.explain) return { chosen, candidates: answers.map(([node_id]) => ({ node_id })), excluded: [] };
    if (request.options)
      return { results: await Promise.all(answers.map(([id, each]) => row(id, this.#in_time(call, request, each)))) };
    const result = await this.#in_time(call, request, answer);
    return request.outcome ? { result, outcome: 'ok' } : result;
  }

  #is_refused_by_nodes({ service, method, args, target = 'local', options }: Request): boolean {
    if (service !== 'system' || !ADMIN_METHODS.includes(method)) return false;
    const only_looks = method === 'service_action' && args.action === 'status';
    return options !== undefined || (!['local', 'auto', this.node.id].includes(target) && !only_looks);
  }

  #find(method: string, target: string, caller: Caller): Answers {
    const answers = this.#answers.get(method);
    if (answers?.has(target)) return [[target, answers.get(target)]];
    if (answers) return [...answers].sort(([one], [other]) => (one < other ? -1 : 1)) as Answers;
    const standard = this.defaults.get(method);
    if (standard) return [[this.node.id, (args: Untyped) => standard(args, caller)]];
    const message = `the service called ${method}, which the test has not replaced; add replace('${method}', ...)`;
    this.node.fail(message);
    throw node_error('method_not_found', message);
  }

  #in_time(call: Invocation, request: Request, answer: Answer): Promise<unknown> {
    const { timeout_ms } = request.options ?? request;
    return new Promise((resolve, reject) => {
      const expire = (): void => reject(node_error('timeout', 'the deadline has passed'));
      if (timeout_ms !== undefined) call.on_cancel(this.node.clock.deadline(timeout_ms, expire));
      call.on_cancel(reject);
      this.#run(call, request, answer).then(resolve, reject);
    });
  }

  async #run(call: Invocation, { args, stream }: Request, answer: Answer): Promise<unknown> {
    try {
      const result = await answered(answer, args);
      if (stream) return await call.stream(result);
      const whole = is_iterator(result) ? await collected(result) : result;
      return decode(encode(whole, 'result'));
    } catch (error) {
      if (error instanceof RpcError) throw named(error);
      this.node.fail(`the replacement of ${call.method} failed`, error);
      throw node_error('method_failed', summary(error));
    }
  }
}

export const cancelled = (): RpcError => node_error('cancelled', 'cancelled: caller');

export async function collected(items: AsyncIterable<unknown>): Promise<unknown[]> {
  const all = [];
  for await (const item of items) all.push(item);
  return all;
}

function is_iterator(value: Untyped): value is AsyncIterable<unknown> {
  return typeof value?.next === 'function';
}

function row(node_id: string, work: Promise<unknown>): Promise<object> {
  return work.then(
    (result) => ({ node_id, success: true, outcome: 'ok', result }),
    (error: RpcError) => {
      const is_dead = error.code === Errc.node_unreachable && error.data?.reason === 'dead';
      return { node_id, success: false, outcome: is_dead ? 'dead' : (OUTCOMES[error.code] ?? 'method_failed'), error };
    },
  );
}
