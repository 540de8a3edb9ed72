import type { Peer } from './peer';
import type { Untyped } from './types';
/** A member that was used once becomes an ordinary property. Only new names reach the Proxy, which is slow. */
export declare function make_proxy(peer: Peer): Untyped;
