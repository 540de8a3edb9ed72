// Resolves this package's name to this copy, for services that have not installed one. register.ts activates it.
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { source_for } from './typescript';

export { load } from './typescript';

const FILES = new Map([
  ['p2p-admin-service', 'index.js'],
  ['p2p-admin-service/testing', 'testing.js'],
]);

/** The file for a name whose usual resolution has failed. Throws `error` for other packages. */
export function own_file(specifier: string, error: unknown): string {
  const file = FILES.get(specifier);
  if (file === undefined) throw error;
  return join(__dirname, file);
}

/** The hook for `import`. `next` is asynchronous under `module.register`, but not under `module.registerHooks`. */
export function resolve(
  specifier: string,
  context: { parentURL?: string },
  next: (specifier: string, context: object) => object,
): object {
  const fall_back = (error: unknown): object => ({ url: pathToFileURL(own_file(specifier, error)).href, shortCircuit: true });
  try {
    const found = next(source_for(specifier, context.parentURL), context);
    return found instanceof Promise ? found.catch(fall_back) : found;
  } catch (error) {
    return fall_back(error);
  }
}
