// A byte channel to a node, over a WebSocket. docs/protocol/channels.md defines its frames.
import { ApiError, get, type Json, path } from './api.ts';

export type Message = { [name: string]: Json };
export interface Listener {
  data(bytes: Uint8Array): void;
  end(): void;
  message(message: Message): void;
  /** The last call. Without an error, the connection was lost. */
  closed(error?: ApiError): void;
}

const headSize = 5;
const maxBody = 1 << 20;

export class Channel {
  private input = new Uint8Array();

  /** Fails with an ApiError when the user may not open channels; later errors reach `listener.closed`. */
  static async open(node: string, kind: string, account: string, params: Message, listener: Listener): Promise<Channel> {
    // A WebSocket hides why it was refused. This request shows it, and renews an expired login.
    await get(path`/channels?node=${node}`, { signal: AbortSignal.timeout(10_000) });
    const query = path`params=${JSON.stringify(params)}` + (account && path`&as=${account}`);
    return new Channel(new WebSocket(`${location.origin.replace(/^http/, 'ws')}${path`/channels/${node}/${kind}`}?${query}`), listener);
  }

  private readonly waiting: Uint8Array<ArrayBuffer>[] = [];

  private constructor(private readonly socket: WebSocket, private readonly listener: Listener) {
    socket.binaryType = 'arraybuffer';
    socket.onopen = () => this.waiting.splice(0).forEach((frame) => socket.send(frame));
    socket.onmessage = (event) => this.receive(new Uint8Array(event.data as ArrayBuffer));
    socket.onclose = () => listener.closed();
  }

  send(type: 'D' | 'M', body: Uint8Array): void {
    const frame = new Uint8Array(headSize + body.length);
    frame[0] = type.charCodeAt(0);
    new DataView(frame.buffer).setUint32(1, body.length);
    frame.set(body, headSize);
    if (this.socket.readyState === WebSocket.CONNECTING) this.waiting.push(frame);
    if (this.socket.readyState === WebSocket.OPEN) this.socket.send(frame);
  }

  tell(message: Message): void {
    this.send('M', new TextEncoder().encode(JSON.stringify(message)));
  }

  /** The listener gets no more calls. */
  close(): void {
    this.socket.onmessage = this.socket.onclose = null;
    this.socket.close();
  }

  private receive(bytes: Uint8Array): void {
    this.input = joined(this.input, bytes);
    try {
      while (this.input.length >= headSize && this.socket.onmessage) {
        const length = new DataView(this.input.buffer, this.input.byteOffset).getUint32(1);
        if (length > maxBody) throw new Error('a frame has more than 1 MiB');
        if (this.input.length < headSize + length) return;
        const frame = this.input.subarray(0, headSize + length);
        this.input = this.input.subarray(frame.length);
        this.take(String.fromCharCode(frame[0]!), frame.subarray(headSize));
      }
    } catch (error) {
      this.close();
      this.listener.closed(error instanceof ApiError ? error : new ApiError({ title: 'The node sent invalid data', status: 0, code: 'parse_error', detail: String(error) }));
    }
  }

  private take(type: string, body: Uint8Array): void {
    if (type === 'D') this.listener.data(body);
    else if (type === 'E') this.listener.end();
    else {
      const message = JSON.parse(new TextDecoder().decode(body)) as Message;
      if (type !== 'M') throw new ApiError({ title: String(message['message']), status: 0, code: String(message['code']) });
      this.listener.message(message);
    }
  }
}

export function joined(first: Uint8Array, second: Uint8Array): Uint8Array<ArrayBuffer> {
  const all = new Uint8Array(first.length + second.length);
  all.set(first);
  all.set(second, first.length);
  return all;
}
