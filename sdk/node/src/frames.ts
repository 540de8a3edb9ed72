// Frames of the host protocol: a length of 4 bytes, big endian, followed by that many bytes of UTF-8.

export const LARGEST_FRAME = 16 * 1024 * 1024;
export const MOST_BYTES_PER_UNIT = 3; // in UTF-8, for one UTF-16 code unit
const HEAD = 4;
const BUFFER = 64 * 1024;

/** The socket reads directly into `space()`, and then calls `filled`. Only the beginning of an incomplete frame is ever copied. */
export class FrameReader {
  readonly #usual = Buffer.allocUnsafeSlow(BUFFER);
  #buffer = this.#usual;
  #end = 0;

  constructor(private readonly receive: (text: string) => void) {}

  space(): Buffer {
    return this.#end === 0 ? this.#buffer : this.#buffer.subarray(this.#end);
  }

  /** Throws on an invalid length. */
  filled(bytes: number): void {
    this.#end += bytes;
    let start = 0;
    let size = this.#size_at(start);
    while (start + size <= this.#end) {
      this.receive(this.#buffer.toString('utf8', start + HEAD, start + size));
      start += size;
      size = this.#size_at(start);
    }
    if (start > 0 || size > this.#buffer.length) this.#keep_rest(start, size);
  }

  /** With the head, and as far as it is known. */
  #size_at(start: number): number {
    if (this.#end - start < HEAD) return HEAD;
    const length = this.#buffer.readUInt32BE(start);
    if (length === 0 || length > LARGEST_FRAME) throw new RangeError(`the node sent an invalid frame of ${length} bytes`);
    return HEAD + length;
  }

  #keep_rest(start: number, size: number): void {
    const next = size > BUFFER ? Buffer.allocUnsafeSlow(size) : this.#usual;
    this.#end = this.#buffer.copy(next, 0, start, this.#end);
    this.#buffer = next;
  }
}

/** Collects frames until `flush`, or until its buffer is full. It never overwrites bytes that it has passed to `write`. */
export class FrameWriter {
  #buffer = Buffer.allocUnsafeSlow(BUFFER);
  #start = 0;
  #end = 0;

  constructor(private readonly write: (bytes: Buffer) => void) {}

  add(text: string): void {
    if (this.#end + HEAD + text.length * MOST_BYTES_PER_UNIT > this.#buffer.length) this.#reserve(HEAD + Buffer.byteLength(text));
    const length = this.#buffer.write(text, this.#end + HEAD);
    this.#end = this.#buffer.writeUInt32BE(length, this.#end) + length;
    if (this.#end === this.#buffer.length) this.#reserve(HEAD); // releases the buffer of a large frame
  }

  flush(): void {
    if (this.#start === this.#end) return;
    this.write(this.#buffer.subarray(this.#start, this.#end));
    this.#start = this.#end;
  }

  #reserve(size: number): void {
    if (this.#end + size <= this.#buffer.length) return;
    this.flush();
    this.#buffer = Buffer.allocUnsafeSlow(Math.max(size, BUFFER));
    this.#start = this.#end = 0;
  }
}
