import { CallSite } from './call_site';
import { type Peer, type Pending } from './peer';
import type { BroadcastOptions, CallOptions } from './proxy_types';
import { type Scope } from './scope';
interface Options extends CallOptions {
    stream?: boolean;
    all?: boolean | BroadcastOptions;
    explain?: boolean;
    outcome?: boolean;
}
export declare class Callee {
    #private;
    private readonly peer;
    private readonly bound?;
    constructor(peer: Peer, names: string[], bound?: Scope | undefined);
    call(args?: unknown, options?: Options): Promise<unknown> | AsyncIterableIterator<unknown>;
}
/** The unread items of a stream, and how it has ended. */
export declare class Inbox implements Pending {
    #private;
    readonly site?: CallSite | undefined;
    readonly items: unknown[];
    constructor(peer: Peer, site?: CallSite | undefined);
    readonly take: (items: unknown[]) => void;
    resolve(): void;
    reject(error: unknown): void;
    /** Throws the stream's error after its last item. */
    has_more(): Promise<boolean>;
}
export {};
