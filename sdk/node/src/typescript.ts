// Runs TypeScript from its source, by removing the types while a module loads. There is no compiled output that could be outdated.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const TYPESCRIPT = /^file:.*\.m?ts$/;

interface Sucrase {
  transform(source: string, options: object): { code: string };
}

/** In TypeScript, "./util.js" means util.ts. So it does here, even if a compiler has left a util.js. */
export function source_for(specifier: string, importer = ''): string {
  if (!TYPESCRIPT.test(importer) || !specifier.startsWith('.')) return specifier;
  const source = specifier.replace(/(\.m?)js$/, '$1ts');
  return existsSync(new URL(source, importer)) ? source : specifier;
}

/** The hook for `import`. It prefers the service's sucrase, which behaves the same on every release of Node.js. */
export function load(url: string, context: object, next: (url: string, context: object) => object): object {
  if (!TYPESCRIPT.test(url)) return next(url, context);
  const sucrase = sucrase_for(url);
  if (sucrase) return { format: 'module', source: without_types(sucrase, url), shortCircuit: true };
  if (Reflect.get(process.features, 'typescript')) return next(url, context);
  const advice = "run `npm install sucrase` in the service's folder, or use Node.js 22.18 or later";
  throw new Error(`Node.js ${process.versions.node} cannot run TypeScript by itself; ${advice}`);
}

export function sucrase_for(url: string): Sucrase | undefined {
  const require_there = createRequire(url);
  try {
    require_there.resolve('sucrase');
  } catch {
    return undefined;
  }
  return require_there('sucrase');
}

/** Every line keeps its number. */
export function without_types(sucrase: Sucrase, url: string): string {
  const source = readFileSync(new URL(url), 'utf8');
  try {
    return sucrase.transform(source, { transforms: ['typescript'], disableESTransforms: true }).code;
  } catch (thrown) {
    const error = thrown as Error & { loc?: { line: number } };
    error.stack = `${url}:${error.loc?.line ?? 1}\n${error.stack}`;
    throw error;
  }
}
