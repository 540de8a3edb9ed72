import type { Transport } from './peer';
export declare class SocketTransport implements Transport {
    #private;
    constructor(path: string, receive: (text: string) => void);
    get backlog(): number;
    send(text: string, at_once?: boolean): void;
    drained(): Promise<void>;
    close(exit_code: number): void;
}
