import { type Trim } from './declared_result';
import type { MethodOptions, ServiceClass } from './types';
export interface Method {
    options: MethodOptions;
    validate: ((args: unknown) => void) | undefined;
    trim: Trim | undefined;
}
export declare class Declaration {
    #private;
    readonly kind: ServiceClass;
    readonly name: string;
    readonly methods: Map<string, Method>;
    /** Throws a TypeError that names the mistake. */
    constructor(kind: ServiceClass, folder: string);
    /** `service` of `hello`. */
    get document(): object;
    /** Fails if the object has gained a built-in method that the node does not know, and so would never call. */
    check_instance(service: object): void;
}
