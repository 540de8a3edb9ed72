import { type Answer, type Handlers } from './testing_calls';
import type { Untyped } from './types';
export interface EmittedEvent {
    /** Without the service's name. */
    name: string;
    data: Untyped;
}
export declare class Reports {
    #private;
    private readonly node_id;
    private readonly service_name;
    private readonly warn;
    readonly events: EmittedEvent[];
    readonly problems: Map<string, string>;
    readonly handlers: Handlers;
    constructor(node_id: string, service_name: () => string, warn: (line: string) => void);
    subscribe(service: string, event: string, answer: Answer): void;
    stop_subscriber(service: string): void;
}
