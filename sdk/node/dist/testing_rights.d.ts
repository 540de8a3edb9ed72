import { Scope } from './scope';
import type { Caller, Role } from './types';
/** The members of a call that decide it. */
export interface Origin {
    service: string;
    method: string;
    as_service?: boolean;
    parent?: number;
    after?: {
        id: number;
        returned: boolean;
    };
}
export declare class Rights {
    #private;
    private readonly promotes;
    constructor(node: string, role: Role, promotes: boolean);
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
