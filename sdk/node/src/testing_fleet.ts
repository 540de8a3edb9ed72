// The test kit's machines and jobs. Limits and errors follow the node's, which tests/api/fleet_kits_test.py checks.
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Job, JobNode, Machine } from './cluster';
import { check_options } from './options';
import { context } from './scope';
import type { Handlers } from './testing_calls';
import type { SimulatedClock } from './testing_clock';
import { check, type Fault, type FaultOptions, Faults, is_text, node_error } from './testing_errors';
import { finished, type Params, type Runbook, result_on, unfinished, values_for, was_reached } from './testing_runbook';

const MOST_RUNNING = 4;
const MOST_DAILY_STARTS = 200;
const MOST_FINISHED = 20;
const MOST_WAIT = 3600;
const DAY_MS = 86_400_000;
const DEADLINE_MARGIN = 2; // seconds that a wait leaves to its caller, or a quarter of the caller's time
const STATUSES = ['alive', 'suspected', 'dead', 'left'];

export interface StartedJob {
  id: string;
  runbook: string;
  nodes: string[];
  /** With the defaults. */
  params: Params;
  /** Generated if the service gave none. */
  key: string;
}

interface Request {
  name: string;
  nodes: Set<string> | null;
  params: unknown;
}

interface KeptJob extends StartedJob {
  request: Request;
  results: JobNode[];
  began: number;
  ends: number;
  end: Pick<Job, 'status' | 'nodes'>;
}

/** What the copies of one service see of the cluster. Time passes with the clock of each harness that uses it. */
export class Fleet {
  readonly started: StartedJob[] = [];
  readonly #machines = new Map<string, Machine>();
  readonly #runbooks = new Map<string, Runbook>();
  readonly #jobs: KeptJob[] = [];
  readonly #clocks: SimulatedClock[] = [];
  readonly #faults = new Faults('start_runbook');

  /** Adds or replaces a machine. At first there is only the service's own. */
  set_node(id: string, facts: Partial<Omit<Machine, 'id'>> = {}): void {
    check_options('set_node', facts, ['status', 'labels', 'address', 'role']);
    const { address = '127.0.0.1', role = 'worker', status = 'alive', labels = {} } = facts;
    if (!STATUSES.includes(status)) throw new TypeError(`set_node: expected one of ${STATUSES.join(', ')}, got ${status}`);
    this.#machines.set(id, { id, address, role, status, labels });
  }

  remove_node(id: string): void {
    if (!this.#machines.delete(id)) throw new TypeError(`remove_node: there is no machine ${id}`);
  }

  /** Lets the service start this runbook. */
  grant(name: string, runbook: Runbook = {}): void {
    check_options('grant', runbook, ['run', 'nodes', 'params', 'defaults', 'batch', 'seconds']);
    this.#runbooks.set(name, runbook);
  }

  /** Also cancels the runbook's jobs. */
  revoke(name: string): void {
    if (!this.#runbooks.delete(name)) throw new TypeError(`revoke: ${name} was not granted`);
    for (const job of this.#running().filter(({ runbook }) => runbook === name)) {
      job.ends = this.#now();
      job.end = unfinished(job.results, 'cancelled');
    }
  }

  /** Fails the next starts. */
  fail_start(reason: Fault, options?: FaultOptions): void {
    this.#faults.plan(reason, options);
  }

  /** For the harness: the methods of `_node`. */
  handlers(node_id: string, clock: SimulatedClock): Handlers {
    if (!this.#machines.has(node_id)) this.set_node(node_id);
    this.#clocks.push(clock);
    return {
      nodes: () => this.#nodes(),
      start_runbook: ({ name, nodes, params, key }) => this.#start(name, nodes ?? null, params ?? {}, key ?? randomUUID()),
      job: ({ id, wait }) => this.#follow(clock, id, wait ?? 0),
    };
  }

  #now(): number {
    return this.#clocks.reduce((sum, clock) => sum + clock.now(), 0);
  }

  #running(): KeptJob[] {
    return this.#jobs.filter((job) => this.#now() < job.ends);
  }

  #of_last_day(): KeptJob[] {
    return this.#jobs.filter((job) => this.#now() < job.began + DAY_MS);
  }

  #is_kept(job: KeptJob): boolean {
    return this.#jobs.filter(({ ends }) => job.ends < ends && ends <= this.#now()).length < MOST_FINISHED;
  }

  #nodes(): Machine[] {
    return [...this.#machines.values()].sort((one, other) => (one.id < other.id ? -1 : 1));
  }

  #start(name: unknown, nodes: unknown, params: unknown, key: unknown): string {
    check(typeof name === 'string' && /^[a-z][a-z0-9_-]{0,55}$/.test(name), 'name: expected the name of a runbook');
    check(nodes === null || (Array.isArray(nodes) && nodes.length > 0), 'nodes: expected a list of at least one machine');
    check(is_text(key, 1, 255), 'key: expected 1 to 255 bytes');
    const request = { name, nodes: nodes && new Set<string>(nodes), params };
    return this.#faults.write(() => this.#start_once(request, key), { key });
  }

  #start_once(request: Request, key: string): string {
    const runbook = this.#granted(request.name);
    const job = this.#of_last_day().find((each) => each.key === key);
    if (!job) return this.#begin(runbook, request, key);
    const job_id = job.id;
    if (!isDeepStrictEqual(job.request, request))
      throw node_error('conflict', `key: it has started job ${job_id} with another request; use a new key`, { job_id });
    if (!this.#is_kept(job))
      throw node_error('conflict', `key: it was used for job ${job_id}, which is no longer kept`, { reason: 'key_used', job_id });
    return job_id;
  }

  #granted(name: string): Runbook {
    const runbook = this.#runbooks.get(name);
    if (runbook) return runbook;
    const advice = `a cluster needs \`runbook set --for\`, and a test fleet.grant('${name}')`;
    throw node_error('forbidden', `runbook ${name}: it is not granted to this service; ${advice}`, { reason: 'not_granted' });
  }

  #begin(runbook: Runbook, request: Request, key: string): string {
    const machines = this.#select(runbook, request);
    const params = values_for(runbook, request.params);
    const id = `${String(this.#jobs.length + 1).padStart(8, '0')}-test`;
    const start = { id, runbook: request.name, nodes: machines.map((machine) => machine.id), params, key };
    this.#check_limits(start, runbook.batch);
    const results = machines.map((machine) => result_on(machine, runbook, params));
    const began = this.#now();
    const ends = results.some(was_reached) ? began + Math.round((runbook.seconds ?? 1) * 1000) : began;
    this.started.push(start);
    this.#jobs.push({ ...start, request, results, began, ends, end: finished(results) });
    return id;
  }

  #select(runbook: Runbook, { name, nodes }: Request): Machine[] {
    const selection = this.#nodes().filter(({ id }) => runbook.nodes?.includes(id) ?? true);
    if (selection.length === 0) throw node_error('node_not_found', 'no node matches');
    const outside = [...(nodes ?? [])].filter((node) => !selection.some(({ id }) => id === node));
    check(outside.length === 0, `runbook ${name}: it does not select ${outside.join(', ')}`);
    return selection.filter(({ id }) => nodes?.has(id) ?? true);
  }

  #check_limits({ runbook, nodes }: StartedJob, batch = Infinity): void {
    if (this.#running().length >= MOST_RUNNING)
      throw node_error('rate_limited', `a service may have at most ${MOST_RUNNING} running jobs`, {
        reason: 'running',
        retry_after: 10,
      });
    if (this.#of_last_day().length >= MOST_DAILY_STARTS)
      throw node_error('rate_limited', `a service may start at most ${MOST_DAILY_STARTS} jobs per day`, {
        reason: 'daily',
        retry_after: 600,
      });
    const busy = this.#running().flatMap((job) => (job.runbook === runbook ? job.results.filter(was_reached) : []));
    if (busy.length > 0 && busy.length + nodes.length > batch)
      throw node_error('conflict', `runbook ${runbook}: another job would exceed its batch; try again when the last has ended`);
  }

  async #follow(clock: SimulatedClock, id: unknown, wait: unknown): Promise<Job> {
    check(is_text(id, 1, Infinity), 'id: expected the id of a job');
    check(typeof wait === 'number' && wait >= 0 && wait <= MOST_WAIT, `wait: expected 0 to ${MOST_WAIT} seconds`);
    const job = this.#jobs.find((each) => each.id === id);
    if (!job || !this.#is_kept(job)) throw node_error('not_found', `this service has no job ${id}`);
    const { remaining } = context();
    const until = clock.now() + Math.min(wait, remaining - Math.min(remaining / 4, DEADLINE_MARGIN)) * 1000;
    const left = (): number => Math.min(until - clock.now(), job.ends - this.#now());
    while (left() > 0 && !context().cancelled) await clock.sleep(Math.min(left(), 1000)); // the test may revoke it meanwhile
    const running = this.#now() < job.ends;
    const { status, nodes } = running ? unfinished(job.results, 'running') : job.end;
    return { id, runbook: job.runbook, status, running, ok: status === 'done', nodes };
  }
}
