// Host: one service's side of the host protocol (docs/protocol/service-host.md). Call `start`, and pass each message of the node
// to `receive`. It changes nothing in the process, so a test can run several.
import { type Clock, system_clock } from './clock';
import { Declaration } from './declaration';
import { start_failure } from './failure';
import { Life } from './life';
import { Log } from './log';
import { Peer, type Transport } from './peer';
import { type Scope, shared } from './scope';
import type { ServiceClass, Welcome } from './types';
import { encode } from './values';

export interface HostOptions {
  transport: Transport;
  /** The service's folder, as an absolute path. */
  folder: string;
  clock?: Clock;
  token?: string;
}

type Load = () => ServiceClass | Promise<ServiceClass>;

export class Host {
  readonly log: Log;
  readonly #peer: Peer;
  #life: Life | undefined; // once the node has responded to `hello`
  #is_ready = false;
  #configured: Promise<unknown> = Promise.resolve(); // changes of settings wait for the start, and for each other

  constructor(private readonly options: HostOptions) {
    const peer = new Peer(options.transport, options.clock ?? system_clock);
    this.#peer = peer;
    this.log = new Log(peer);
    peer.requests.set('ping', (id) => peer.respond(id, this.#life?.background.report() ?? {}));
    peer.requests.set('config', (id, { config }: Pick<Welcome, 'config'>) => {
      this.#configured = this.#configured.then(() => this.#answer(id, () => this.#life?.change(config)));
    });
    peer.requests.set('hold_timers', (id) => this.#answer(id, () => this.#life?.background.hold_timers()));
    peer.notifications.set('resume_timers', () => this.#life?.background.resume_timers());
    peer.requests.set('shutdown', (id, { grace_ms = 10_000 }: { grace_ms?: number }) => this.#shut_down(id, grace_ms));
  }

  get service(): object | undefined {
    return this.#life?.service;
  }

  get tasks(): Iterable<Scope> {
    return this.#life?.background.tasks ?? [];
  }

  /** Resolves when it has sent `ready` or `failed`. */
  async start(load: Load): Promise<void> {
    this.#configured = outside_calls(() => this.#start(load));
    await this.#configured;
  }

  receive(text: string): void {
    this.#peer.receive(text);
  }

  flush_metrics(): void {
    this.#life?.metrics.flush();
  }

  async #start(load: Load): Promise<void> {
    try {
      const declaration = new Declaration(await load(), this.options.folder);
      const welcome = await this.#hello(declaration);
      this.#peer.node_id = welcome.node;
      this.log.set_level(welcome.log_level ?? 'info');
      this.#life = new Life(this.#peer, this.log, declaration, welcome);
      await this.#life.begin();
      this.#is_ready = true;
      this.#peer.notify('ready', {});
    } catch (error) {
      this.#peer.notify('failed', start_failure(error, this.options.folder));
      this.#close(1);
    }
  }

  #hello({ document: service }: Declaration): Promise<Welcome> {
    const { token = '' } = this.options;
    const hello = { protocol: 1, token, pid: process.pid, language: `node ${process.version}`, timers: true, service };
    return new Promise((resolve, reject) => this.#peer.request('hello', encode(hello, 'hello'), { resolve, reject }));
  }

  /** A service that has not started has nothing to clean up. */
  async #shut_down(id: number, grace_ms: number): Promise<void> {
    await this.#answer(id, () => (this.#is_ready ? this.#life?.end(grace_ms) : { state: null }));
    this.#close(0);
  }

  async #answer(id: number, work: () => unknown): Promise<void> {
    try {
      this.#peer.respond(id, (await outside_calls(work)) ?? {});
    } catch (error) {
      this.#peer.respond_error(id, error);
    }
  }

  #close(exit_code: number): void {
    if (!this.#is_ready) void this.#life?.background.stop(0);
    this.log.report_loss();
    this.options.transport.close(exit_code);
  }
}

/** A transport in memory delivers messages in the scope of their sender. */
function outside_calls<T>(work: () => T): T {
  return shared.scope.run(undefined, work);
}
