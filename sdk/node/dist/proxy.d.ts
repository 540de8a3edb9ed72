import type { Peer } from './peer';
import type { Scope } from './scope';
import type { Untyped } from './types';
/**
 * Calls belong to `bound`, or else to the scope in which they are made.
 * A member that was used once becomes an ordinary property. Only new names reach the Proxy, which is slow.
 */
export declare function make_proxy(peer: Peer, bound?: Scope): Untyped;
