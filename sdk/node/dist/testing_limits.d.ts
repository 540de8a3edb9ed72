import type { Untyped } from './types';
type Deliver = (text: string) => void;
export declare class Limits {
    #private;
    private readonly host;
    private readonly node;
    constructor(host: Deliver, node: Deliver);
    /** `overrides` is `methods` of service.toml. */
    declare(methods: {
        name: string;
        max_concurrency?: number;
    }[], overrides: Untyped): void;
    applies_to(method: string): boolean;
    /** The running calls for which this one waits. */
    ahead_of(id: unknown): number[];
    to_host(text: string): void;
    to_node(text: string): void;
}
export {};
