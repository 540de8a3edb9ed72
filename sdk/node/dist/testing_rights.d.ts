import { Scope } from './scope';
import type { Caller, Role } from './types';
export declare const LATE_CALL_ADVICE = "await the call before the method ends, or use spawn or as_service for work of the service itself";
/** The members of a call that decide it. */
export interface Origin {
    service: string;
    method: string;
    as_service?: boolean;
    parent?: number;
    after?: {
        id: number;
    };
}
export declare class Rights {
    #private;
    constructor(node: string, role: Role);
    declare(service: string, methods: {
        name: string;
        role?: Role;
    }[]): void;
    begin(id: number, caller: Caller): void;
    /** Of an `invoke`. Cancelling it cancels the calls that the method makes. */
    scope_of(id: number | undefined): Scope | undefined;
    /** Throws for a late call that a node would refuse. */
    caller_of({ service, method, as_service, parent, after }: Origin): Caller;
}
