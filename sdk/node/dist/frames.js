"use strict";
// Frames of the host protocol: a length of 4 bytes, big endian, followed by that many bytes of UTF-8.
Object.defineProperty(exports, "__esModule", { value: true });
exports.FrameWriter = exports.FrameReader = exports.MOST_BYTES_PER_UNIT = exports.LARGEST_FRAME = void 0;
exports.LARGEST_FRAME = 16 * 1024 * 1024;
exports.MOST_BYTES_PER_UNIT = 3; // in UTF-8, for one UTF-16 code unit
const HEAD = 4;
const BUFFER = 64 * 1024;
/** The socket reads directly into `space()`, and then calls `filled`. Only the beginning of an incomplete frame is ever copied. */
class FrameReader {
    receive;
    #usual = Buffer.allocUnsafeSlow(BUFFER);
    #buffer = this.#usual;
    #end = 0;
    constructor(receive) {
        this.receive = receive;
    }
    space() {
        return this.#end === 0 ? this.#buffer : this.#buffer.subarray(this.#end);
    }
    /** Throws on an invalid length. */
    filled(bytes) {
        this.#end += bytes;
        let start = 0;
        let size = this.#size_at(start);
        while (start + size <= this.#end) {
            this.receive(this.#buffer.toString('utf8', start + HEAD, start + size));
            start += size;
            size = this.#size_at(start);
        }
        if (start > 0 || size > this.#buffer.length)
            this.#keep_rest(start, size);
    }
    /** With the head, and as far as it is known. */
    #size_at(start) {
        if (this.#end - start < HEAD)
            return HEAD;
        const length = this.#buffer.readUInt32BE(start);
        if (length === 0 || length > exports.LARGEST_FRAME)
            throw new RangeError(`the node sent an invalid frame of ${length} bytes`);
        return HEAD + length;
    }
    #keep_rest(start, size) {
        const next = size > BUFFER ? Buffer.allocUnsafeSlow(size) : this.#usual;
        this.#end = this.#buffer.copy(next, 0, start, this.#end);
        this.#buffer = next;
    }
}
exports.FrameReader = FrameReader;
/** Collects frames until `flush`, or until its buffer is full. It never overwrites bytes that it has passed to `write`. */
class FrameWriter {
    write;
    #buffer = Buffer.allocUnsafeSlow(BUFFER);
    #start = 0;
    #end = 0;
    constructor(write) {
        this.write = write;
    }
    add(text) {
        if (this.#end + HEAD + text.length * exports.MOST_BYTES_PER_UNIT > this.#buffer.length)
            this.#reserve(HEAD + Buffer.byteLength(text));
        const length = this.#buffer.write(text, this.#end + HEAD);
        this.#end = this.#buffer.writeUInt32BE(length, this.#end) + length;
        if (this.#end === this.#buffer.length)
            this.#reserve(HEAD); // releases the buffer of a large frame
    }
    flush() {
        if (this.#start === this.#end)
            return;
        this.write(this.#buffer.subarray(this.#start, this.#end));
        this.#start = this.#end;
    }
    #reserve(size) {
        if (this.#end + size <= this.#buffer.length)
            return;
        this.flush();
        this.#buffer = Buffer.allocUnsafeSlow(Math.max(size, BUFFER));
        this.#start = this.#end = 0;
    }
}
exports.FrameWriter = FrameWriter;
