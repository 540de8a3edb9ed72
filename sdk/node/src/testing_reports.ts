// What a service under test tells the cluster: events and problems. Limits and errors follow the node's.
import type { Delivery } from './cluster';
import { RpcError } from './errors';
import { type Answer, answered, type Handlers } from './testing_calls';
import { check, is_text, named, node_error } from './testing_errors';
import type { Untyped } from './types';
import { encode } from './values';

const EVENT_NAME = /^[\w.-]{1,128}$/;
const SERVICE_NAME = /^[a-z][a-z0-9_-]{0,63}$/;
const PROBLEM_NAME = /^[\w.:@/-]{1,128}$/;
const MOST_EVENT_BYTES = 1 << 20;
const MOST_PROBLEMS = 50;

export interface EmittedEvent {
  /** Without the service's name. */
  name: string;
  data: Untyped;
}

export class Reports {
  readonly events: EmittedEvent[] = [];
  readonly problems = new Map<string, string>();
  readonly #subscribers = new Map<string, Record<string, Answer>>(); // by event and service
  readonly #stopped = new Set<string>(); // subscribers
  readonly handlers: Handlers = {
    emit: ({ name, data, require }) => this.#emit(name, data ?? null, require ?? []),
    raise_problem: ({ name, text }) => this.#raise(problem_name(name), text),
    clear_problem: ({ name }) => this.problems.delete(problem_name(name)),
  };

  constructor(
    private readonly node_id: string,
    private readonly service_name: () => string,
    private readonly warn: (line: string) => void,
  ) {}

  subscribe(service: string, event: string, answer: Answer): void {
    this.#check_event_name(event);
    this.#subscribers.set(event, { ...this.#subscribers.get(event), [service]: answer });
    this.#stopped.delete(service);
  }

  stop_subscriber(service: string): void {
    if (![...this.#subscribers.values()].some((subscribers) => Object.hasOwn(subscribers, service)))
      throw new TypeError(`stop_subscriber: ${service} is no subscriber; call subscribe first`);
    this.#stopped.add(service);
  }

  #raise(name: string, text: unknown): void {
    check(is_text(text, 1, 500), 'text: expected 1 to 500 bytes');
    if (!this.problems.has(name) && this.problems.size >= MOST_PROBLEMS) {
      const advice = 'clear some, or report several under one name';
      throw node_error('conflict', `raise_problem: the service has ${MOST_PROBLEMS} problems, which is the limit; ${advice}`);
    }
    this.problems.set(name, text);
  }

  #check_event_name(name: string): void {
    const prefix = `${this.service_name()}.`;
    check(matches(EVENT_NAME, name), "name: expected 1 to 128 letters, digits, '_', '-' or '.'");
    check(!name.startsWith(prefix), `name: omit "${prefix}", because the node adds the service's name`);
  }

  async #emit(name: string, data: unknown, required: string[]): Promise<Delivery[]> {
    this.#check_event_name(name);
    const are_names = Array.isArray(required) && required.every((each) => matches(SERVICE_NAME, each));
    check(are_names && required.length <= 100, 'require: expected a list of at most 100 service names');
    check(is_text(encode(data, 'data'), 0, MOST_EVENT_BYTES), 'data: over the limit of 1 MiB of JSON');
    this.events.push({ name, data });
    const event = { name: `${this.service_name()}.${name}`, data };
    const subscribers = this.#subscribers.get(name) ?? {};
    const deliveries: Delivery[] = [];
    for (const service of Object.keys(subscribers).sort())
      deliveries.push(await this.#deliver(service, subscribers[service], event));
    for (const service of required) {
      const error = deliveries.find((row) => row.service === service)?.error;
      if (error === null) continue;
      const why = error?.message ?? 'no running copy subscribes to it';
      throw node_error('unavailable', `event ${event.name}: not confirmed by ${service}: ${why}`, { deliveries });
    }
    return deliveries;
  }

  async #deliver(service: string, answer: Answer, event: { name: string }): Promise<Delivery> {
    const is_down = this.#stopped.has(service);
    const why = `${service} is down: it is not running on ${this.node_id}`;
    const error = is_down
      ? node_error('unavailable', why, { retry_after: 1, sent: false, reason: 'no_copy' })
      : await error_of(answer, event);
    if (error) this.warn(`event ${event.name}: ${service} ${is_down ? 'missed it' : 'failed'}: ${error.data?.code}`);
    return { service, node: is_down ? '' : this.node_id, error };
  }
}

async function error_of(answer: Answer, event: object): Promise<RpcError | null> {
  try {
    await answered(answer, event);
    return null;
  } catch (error) {
    if (error instanceof RpcError) return named(error);
    throw error;
  }
}

function matches(pattern: RegExp, text: unknown): text is string {
  return typeof text === 'string' && pattern.test(text);
}

function problem_name(name: unknown): string {
  check(matches(PROBLEM_NAME, name), 'name: expected 1 to 128 of A-Z a-z 0-9 _ . : @ / -');
  return name;
}
