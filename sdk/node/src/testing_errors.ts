// The errors of the test kit's node.
import { Errc, RpcError } from './errors';

type Detail = Record<string, unknown>;

/** What a node would only log: an exception in a timer, a task or cleanup(). Also a call that the test has not replaced. */
export class ServiceFailure extends Error {
  override name = 'ServiceFailure';
}

export function node_error(code: keyof typeof Errc, message: string, data: Detail = {}): RpcError {
  return new RpcError(Errc[code], message, { ...data, code });
}

/** With `data.code`, which a node adds. */
export function named(error: RpcError): RpcError {
  const code = Object.entries(Errc).find(([, number]) => number === error.code)?.[0] ?? 'method_failed';
  return new RpcError(error.code, error.message, { code, ...error.data });
}

export function check(is_valid: unknown, message: string, data?: Detail): asserts is_valid {
  if (!is_valid) throw node_error('invalid_params', message, data);
}

export function is_text(value: unknown, least_bytes: number, most_bytes: number): value is string {
  return typeof value === 'string' && Buffer.byteLength(value) >= least_bytes && Buffer.byteLength(value) <= most_bytes;
}

const FAULTS = {
  no_writer: ['unavailable', 'there is no writer', { sent: false, retry_after: 1 }],
  outcome_unknown: ['unavailable', 'outcome unknown: the response was lost', { sent: true }],
  not_placed: ['forbidden', 'this copy has been replaced', {}],
} as const;

export type Fault = keyof typeof FAULTS;

export interface FaultOptions {
  times?: number;
  /** Whether a request with an unknown outcome takes effect; by default it does. */
  applied?: boolean;
}

/** The failures that a test has planned for requests to the writer. */
export class Faults {
  #plan = { reason: 'no_writer' as Fault, times: 0, applied: true };

  constructor(private readonly subject: string) {}

  plan(reason: Fault, { times = 1, applied = true }: FaultOptions = {}): void {
    if (!Object.hasOwn(FAULTS, reason)) throw new TypeError(`${reason}: expected one of ${Object.keys(FAULTS).join(', ')}`);
    this.#plan = { reason, times, applied };
  }

  read<T>(request: () => T): T {
    if (this.#plan.reason !== 'outcome_unknown') this.#fail();
    return request();
  }

  write<T>(request: () => T, detail?: Detail): T {
    if (!this.#plan.applied) this.#fail(detail);
    const result = this.read(request);
    this.#fail(detail);
    return result;
  }

  #fail(detail?: Detail): void {
    if (this.#plan.times-- <= 0) return;
    const [code, text, data] = FAULTS[this.#plan.reason];
    throw node_error(code, `${this.subject}: ${text}`, { reason: this.#plan.reason, ...data, ...detail });
  }
}
