export declare const LARGEST_FRAME: number;
export declare const MOST_BYTES_PER_UNIT = 3;
/** The socket reads directly into `space()`, and then calls `filled`. Only the beginning of an incomplete frame is ever copied. */
export declare class FrameReader {
    #private;
    private readonly receive;
    constructor(receive: (text: string) => void);
    space(): Buffer;
    /** Throws on an invalid length. */
    filled(bytes: number): void;
}
/** Collects frames until `flush`, or until its buffer is full. It never overwrites bytes that it has passed to `write`. */
export declare class FrameWriter {
    #private;
    private readonly write;
    constructor(write: (bytes: Buffer) => void);
    add(text: string): void;
    flush(): void;
}
