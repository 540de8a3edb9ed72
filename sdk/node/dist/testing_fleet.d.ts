import type { Machine } from './cluster';
import type { Handlers } from './testing_calls';
import type { SimulatedClock } from './testing_clock';
import { type Fault, type FaultOptions } from './testing_errors';
import { type Params, type Runbook } from './testing_runbook';
export interface StartedJob {
    id: string;
    runbook: string;
    nodes: string[];
    /** With the defaults. */
    params: Params;
    /** Generated if the service gave none. */
    key: string;
}
/** What the copies of one service see of the cluster. Time passes with the clock of each harness that uses it. */
export declare class Fleet {
    #private;
    readonly started: StartedJob[];
    /** Adds or replaces a machine. At first there is only the service's own. */
    set_node(id: string, facts?: Partial<Omit<Machine, 'id'>>): void;
    remove_node(id: string): void;
    /** Lets the service start this runbook. */
    grant(name: string, runbook?: Runbook): void;
    /** Also cancels the runbook's jobs. */
    revoke(name: string): void;
    /** Fails the next starts. */
    fail_start(reason: Fault, options?: FaultOptions): void;
    /** For the harness: the methods of `_node`. */
    handlers(node_id: string, clock: SimulatedClock): Handlers;
}
