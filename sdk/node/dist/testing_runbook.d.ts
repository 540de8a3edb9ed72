import type { Job, JobNode, Machine } from './cluster';
export type Params = Record<string, string>;
/** How a runbook ends on one machine. */
export interface Outcome {
    /** 0 by default. Null: the machine was lost, and the outcome is unknown. */
    return_code?: number | null;
    last_line?: string;
    error?: string;
}
export interface Runbook {
    /** Called at a job's start for each machine that is on. Returning nothing means success. */
    run?: ((node: string, params: Params) => Outcome | undefined) | ((node: string, params: Params) => void);
    /** The machines that it selects; by default all. */
    nodes?: readonly string[];
    /** The pattern of each parameter. */
    params?: Params;
    defaults?: Params;
    batch?: number;
    /** How long a job runs; 1 by default. */
    seconds?: number;
}
export declare function values_for({ params: patterns, defaults }: Runbook, given: unknown): Params;
export declare function result_on({ id, status }: Machine, runbook: Runbook, params: Params): JobNode;
export declare function was_reached(result: JobNode): boolean;
export declare function finished(nodes: JobNode[]): Pick<Job, 'status' | 'nodes'>;
export declare function unfinished(results: JobNode[], status: 'running' | 'cancelled'): Pick<Job, 'status' | 'nodes'>;
