// SocketTransport: the Unix socket to the node. The messages of one tick share writes. The process ends with the connection.
import { connect, type Socket } from 'node:net';
import { FrameReader, FrameWriter } from './frames';
import type { Transport } from './peer';

const FAREWELL_MS = 5000; // to send the last messages
// With larger batches, concurrent calls travel as one group, and each process on their way waits for the previous one.
const MESSAGES_PER_WRITE = 20;

export class SocketTransport implements Transport {
  readonly #socket: Socket;
  readonly #writer = new FrameWriter((bytes) => this.#socket.writable && this.#socket.write(bytes));
  #unsent = 0; // messages
  #drained: Promise<void> | undefined;
  #exit_code = 0;

  constructor(path: string, receive: (text: string) => void) {
    const reader = new FrameReader(receive);
    const callback = (bytes: number): boolean => {
      try {
        reader.filled(bytes);
      } catch (error) {
        this.#socket.destroy(error as Error); // the service's own handler of uncaught exceptions must not keep it open
      }
      return true;
    };
    this.#socket = connect({ path, onread: { buffer: () => reader.space(), callback } });
    this.#socket.on('error', (error) => this.#report(error));
    this.#socket.on('close', () => process.exit(this.#exit_code));
    process.on('exit', this.#flush);
  }

  get backlog(): number {
    return this.#socket.writableLength;
  }

  send(text: string, at_once?: boolean): void {
    this.#writer.add(text);
    this.#unsent += 1;
    if (at_once || this.#unsent === MESSAGES_PER_WRITE) this.#flush();
    else if (this.#unsent === 1) process.nextTick(this.#flush);
  }

  drained(): Promise<void> {
    this.#drained ??= new Promise((resolve) => {
      this.#socket.once('drain', () => {
        this.#drained = undefined;
        resolve();
      });
    });
    return this.#drained;
  }

  close(exit_code: number): void {
    this.#exit_code = exit_code;
    this.#flush();
    this.#socket.destroySoon();
    setTimeout(() => this.#socket.destroy(), FAREWELL_MS);
  }

  readonly #flush = (): void => {
    this.#unsent = 0;
    this.#writer.flush();
  };

  #report(error: NodeJS.ErrnoException): void {
    if (error.code === 'EPIPE' || error.code === 'ECONNRESET') return; // the node has ended
    process.stderr.write(`the connection to the node failed: ${error.stack}\n`);
    this.#exit_code = 1;
  }
}
