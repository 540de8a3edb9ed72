// `proxy.service.method(args, options)`. Names between the service and the method select a node.
import { inspect } from 'node:util';
import { Callee } from './callee';
import type { Peer } from './peer';
import type { Scope } from './scope';
import type { Untyped } from './types';

const MOST_CACHED = 1000; // members of one proxy; names may come from a caller
const PROBED_BY_JAVASCRIPT = ['then', 'toJSON'];

/**
 * Calls belong to `bound`, or else to the scope in which they are made.
 * A member that was used once becomes an ordinary property. Only new names reach the Proxy, which is slow.
 */
export function make_proxy(peer: Peer, bound?: Scope): Untyped {
  let cached = 0;
  const member = (names: string[]): object => {
    const callee = new Callee(peer, names, bound);
    const self = names.length < 2 ? {} : callee.call.bind(callee);
    for (const own of ['name', 'length']) Reflect.deleteProperty(self, own);
    const get = (_: object, name: string | symbol): object | undefined => {
      if (name === inspect.custom || name === Symbol.toPrimitive) return () => ['proxy', ...names].join('.');
      if (typeof name === 'symbol' || PROBED_BY_JAVASCRIPT.includes(name)) return undefined;
      const value = member([...names, name]);
      if (cached++ < MOST_CACHED) Object.defineProperty(self, name, { value, configurable: true, writable: true });
      return value;
    };
    return Object.setPrototypeOf(self, new Proxy({}, { get }));
  };
  return member([]);
}
