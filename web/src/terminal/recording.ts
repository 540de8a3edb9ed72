// The recording of a shell (asciicast v2): fetches it from its node, and plays it on a terminal.
import { signal } from '@preact/signals';
import type { Terminal } from '@xterm/xterm';

import { Channel } from '../api/channel.ts';

const maxSize = 65 << 20;
const longestPause = 2; // seconds
const maxSide = 1000; // columns or rows; a recording must not exhaust the browser's memory
/** xterm.js refuses input when much of it is waiting. */
const batchSize = 1 << 20;

export interface Recording {
  text: string;
  isRunning: boolean;
  size: string;
  /** Their times leave out long pauses. */
  events: { time: number; code: string; text: string }[];
  /** Why the shell ended; undefined when that was not recorded. */
  end: string | undefined;
  gaps: string[];
  damagedLines: number;
}

function parseLine(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return null;
  }
}

function parseRecording(text: string, isRunning: boolean): Recording {
  const [header = '', ...lines] = text.split('\n');
  if (isRunning) lines.pop(); // it may be half written
  const { width = 80, height = 24 } = (parseLine(header) ?? {}) as { width?: number; height?: number };
  const recording: Recording = { text, isRunning, size: `${width}x${height}`, events: [], end: undefined, gaps: [], damagedLines: 0 };
  let [time, previous] = [0, 0];
  for (const event of lines.filter(Boolean).map(parseLine)) {
    const [at, code, text] = Array.isArray(event) ? (event as unknown[]) : [];
    if (typeof at !== 'number' || typeof code !== 'string' || typeof text !== 'string') {
      recording.damagedLines++;
      continue;
    }
    time += Math.max(0, Math.min(at - previous, longestPause));
    previous = at;
    recording.events.push({ time, code, text });
    if (code === 'm' && text.startsWith('end: ')) recording.end = text.slice('end: '.length);
    if (code === 'm' && text.startsWith('not recorded: ')) recording.gaps.push(text);
  }
  return recording;
}

export function fetchRecording(node: string, id: string): Promise<Recording> {
  return new Promise((resolve, reject) => {
    const decoder = new TextDecoder();
    let [text, isRunning] = ['', false];
    const close = () => opened.then((channel) => channel.close());
    const opened = Channel.open(node, 'recording', '', { id }, {
      message: (facts) => (isRunning = facts['running'] === true),
      data: (bytes) => {
        text += decoder.decode(bytes, { stream: true });
        if (text.length > maxSize) close().then(() => reject(new Error('the node sent a recording of more than 64 MiB')));
      },
      end: () => close().then(() => resolve(parseRecording(text + decoder.decode(), isRunning))),
      closed: (error) => reject(error ?? new Error('the connection was lost before the recording was complete')),
    });
    opened.catch(reject);
  });
}

export class Player {
  readonly time = signal(0);
  readonly isPlaying = signal(true);
  readonly speed = signal(1);
  readonly duration: number;

  private next = 0; // the first event that the terminal has not got
  private isWriting = false;
  private tickedAt = performance.now();
  private readonly timer = setInterval(() => this.tick(), 30);

  constructor(private readonly recording: Recording, private readonly terminal: Terminal) {
    this.duration = recording.events.at(-1)?.time ?? 0;
    this.resize(recording.size);
  }

  stop(): void {
    clearInterval(this.timer);
  }

  toggle(): void {
    if (!this.isPlaying.value && this.time.value >= this.duration) this.time.value = 0;
    this.isPlaying.value = !this.isPlaying.value;
  }

  private resize(size: string): void {
    const [columns, rows] = size.split('x').map((side) => Math.min(Number.parseInt(side, 10), maxSide));
    if (columns && rows) this.terminal.resize(columns, rows);
  }

  private tick(): void {
    const passed = (performance.now() - this.tickedAt) / 1000;
    this.tickedAt = performance.now();
    if (this.isPlaying.value) this.time.value = Math.min(this.time.value + passed * this.speed.value, this.duration);
    if (this.time.value >= this.duration) this.isPlaying.value = false;
    if (!this.isWriting) this.show();
  }

  /** Brings the terminal closer to `time`. To go back, it starts again from the beginning. */
  private show(): void {
    const { events, size } = this.recording;
    if ((events[this.next - 1]?.time ?? 0) > this.time.value) {
      this.next = 0;
      this.terminal.reset();
      this.resize(size);
    }
    let output = '';
    for (let event = events[this.next]; event && event.time <= this.time.value && output.length < batchSize; event = events[++this.next]) {
      if (event.code === 'r' && output) break; // the terminal must process that output at the old size
      if (event.code === 'r') this.resize(event.text);
      if (event.code === 'o') output += event.text;
    }
    if (!output) return;
    this.isWriting = true;
    this.terminal.write(output, () => (this.isWriting = false));
  }
}
