import type { Peer } from './peer';
import type { Counter, Gauge } from './types';
export declare class Metrics {
    #private;
    private readonly peer;
    constructor(peer: Peer);
    counter(name: string): Counter;
    gauge(name: string): Gauge;
    flush(): void;
}
