// Connects a terminal to a shell on a node, and reconnects when the connection is lost. Both sides count bytes, so that
// none is lost or repeated; src/features/shell/shell_stream.hpp in the repository has the same rules and limits.
import { signal } from '@preact/signals';
import type { Terminal } from '@xterm/xterm';

import { ApiError } from '../api/api.ts';
import { Channel, joined, type Message } from '../api/channel.ts';
import { checkSession } from '../access/session.ts';

const windowSize = 256 << 10;
const heartbeat = 5_000;
const maxSilence = 15_000;
const gracePeriod = 600_000;
const retryPause = 1_000;
/** Retrying does not help after these, nor after status 403. The code `forbidden` alone may come from a node that has just restarted. */
const refusals = ['not_found', 'conflict', 'invalid_params', 'parse_error'];

export type ShellState =
  | { is: 'connecting' | 'open' | 'reconnecting' | 'closing' | 'closed' | 'lost' | 'left' }
  | { is: 'exited'; status: number }
  | { is: 'failed'; error: unknown };

export class ShellSession {
  readonly state = signal<ShellState>({ is: 'connecting' });
  readonly id = signal('');
  readonly warning = signal('');

  private channel: Channel | undefined;
  private attachment = 0;
  private status = 255;
  private isOver = false;
  private heardAt = Date.now();
  private waitingSince = 0;
  // Output: bytes that have arrived, that the terminal has processed, and that the shell was told of.
  private received = 0;
  private shown = 0;
  private reported = 0;
  // Keys: those that the shell has not confirmed, how many of them were sent, and how many came before.
  private keys = new Uint8Array();
  private sent = 0;
  private confirmed = 0;
  private readonly timer = setInterval(() => this.beat(), heartbeat);

  /** `attach`: the id of an open shell to take over; empty: a new one. */
  constructor(private readonly node: string, private readonly account: string, private readonly attach: string, private readonly terminal: Terminal) {
    terminal.onData((text) => this.type(new TextEncoder().encode(text)));
    terminal.onBinary((text) => this.type(Uint8Array.from(text, (byte) => byte.charCodeAt(0))));
    terminal.onResize(({ cols, rows }) => this.channel?.tell({ columns: cols, rows }));
    this.connect();
  }

  /** Ends the shell. Without a connection it ends by itself, ten minutes after it was lost. */
  close(): void {
    if (this.isOver || this.state.peek().is === 'closing') return;
    if (this.state.peek().is !== 'open') {
      this.finish({ is: 'left' });
      return;
    }
    this.channel?.tell({ close: true });
    this.state.value = { is: 'closing' };
  }

  private async connect(): Promise<void> {
    if (this.isOver) return;
    const attach = this.id.peek() || this.attach;
    try {
      const channel = await Channel.open(this.node, 'shell', this.account, attach ? { attach } : {}, {
        data: (bytes) => this.show(bytes),
        end: () => this.finish({ is: 'exited', status: this.status }),
        message: (message) => this.take(message),
        closed: (error) => this.lose(error),
      });
      if (this.isOver) return channel.close();
      this.channel = channel;
      this.waitingSince = Date.now();
      const position: Message = this.attachment ? { attachment: this.attachment, received: this.received } : {};
      channel.tell({ term: 'xterm-256color', columns: this.terminal.cols, rows: this.terminal.rows, ...position });
    } catch (error) {
      this.lose(error);
    }
  }

  private take(message: Message): void {
    this.heardAt = Date.now();
    const { id, attachment, position, received, status, warning } = message;
    if (typeof id === 'string') {
      if (!this.attachment) {
        this.received = this.shown = Number(position);
        this.confirmed = Number(received);
      }
      this.attachment = Number(attachment);
      this.reported = this.received;
      this.id.value = id;
      this.state.value = { is: 'open' };
    }
    if (typeof received === 'number') {
      const bytes = received - this.confirmed;
      this.keys = this.keys.subarray(bytes);
      this.sent = typeof id === 'string' ? 0 : this.sent - bytes;
      this.confirmed = received;
      this.sendKeys();
      this.report(); // timers of a hidden tab run rarely, so the shell's heartbeat drives ours
    }
    if (typeof status === 'number') this.status = status;
    if (typeof warning === 'string') this.warning.value = warning;
  }

  private show(bytes: Uint8Array): void {
    this.heardAt = Date.now();
    this.received += bytes.length;
    this.terminal.write(bytes, () => {
      this.shown += bytes.length;
      if (this.shown - this.reported >= windowSize / 4) this.report();
    });
  }

  private report(): void {
    if (this.state.peek().is !== 'open') return;
    this.reported = Math.max(this.reported, this.shown);
    this.channel?.tell({ received: this.reported });
  }

  private type(bytes: Uint8Array): void {
    this.keys = joined(this.keys, bytes);
    this.sendKeys();
  }

  private sendKeys(): void {
    const allowed = Math.min(this.keys.length, windowSize);
    if (this.state.peek().is !== 'open' || allowed <= this.sent) return;
    this.channel?.send('D', this.keys.subarray(this.sent, allowed));
    this.sent = allowed;
  }

  private beat(): void {
    if (this.channel && Date.now() - Math.max(this.heardAt, this.waitingSince) > maxSilence) this.lose();
  }

  private lose(error?: unknown): void {
    this.channel?.close();
    this.channel = undefined;
    const { code = '', status = 0 } = error instanceof ApiError ? error.problem : {};
    if (this.state.peek().is === 'closing') this.finish({ is: code === 'not_found' ? 'closed' : 'left' });
    else if (refusals.includes(code) || status === 403 || (error && !this.attachment)) this.finish({ is: 'failed', error });
    else if (!this.attachment || Date.now() - this.heardAt > gracePeriod) this.finish({ is: 'lost' });
    else if (!this.isOver) {
      this.state.value = { is: 'reconnecting' };
      setTimeout(() => this.connect(), retryPause);
    }
  }

  private finish(state: ShellState): void {
    if (this.isOver) return;
    this.isOver = true;
    clearInterval(this.timer);
    this.channel?.tell({ close: true });
    this.channel?.close();
    this.channel = undefined;
    this.state.value = state;
    if (state.is === 'failed') checkSession(); // the end of the login may be the cause
  }
}
