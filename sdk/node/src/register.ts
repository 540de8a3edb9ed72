// Loading this file lets `require` and `import` find this package without node_modules, and `import` load TypeScript:
// node --require register.js ...
import Module from 'node:module';
import { pathToFileURL } from 'node:url';
import { isMainThread } from 'node:worker_threads';
import { load, own_file, resolve } from './resolve';
import { sucrase_for, without_types } from './typescript';

const loader = Module as unknown as {
  _resolveFilename(specifier: string, ...rest: unknown[]): string;
  _extensions: Record<string, (module: { _compile(source: string, file: string, format: string): void }, file: string) => void>;
  /** Since Node.js 22.15. */
  registerHooks?(hooks: object): void;
  /** Since Node.js 18.19 and 20.6. It starts a thread, in which `--require` loads this file again. */
  register?(url: string): void;
};

const resolve_filename = loader._resolveFilename.bind(loader);
loader._resolveFilename = (specifier, ...rest) => {
  try {
    return resolve_filename(specifier, ...rest);
  } catch (error) {
    return own_file(specifier, error);
  }
};

/**
 * In earlier releases, a `load` hook from `registerHooks` keeps CommonJS from requiring an ES module that has imports. The
 * dependencies of express and axios do that.
 */
function has_working_hooks(): boolean {
  const version = process.versions.node;
  const first = { 22: '22.22.3', 24: '24.11.1' }[Number.parseInt(version, 10)] ?? '25.2.1';
  const rank = (text: string): number => text.split('.', 3).reduce((sum, part) => sum * 1000 + Number.parseInt(part, 10), 0);
  return rank(version) >= rank(first);
}

/** The hooks of the thread do not apply to `require`. */
function let_require_use_sucrase(): void {
  for (const extension of ['.ts', '.mts']) {
    const standard = loader._extensions[extension] ?? loader._extensions['.js'];
    loader._extensions[extension] = (module, file) => {
      const url = pathToFileURL(file).href;
      const sucrase = sucrase_for(url);
      if (sucrase) module._compile(without_types(sucrase, url), file, 'module');
      else standard?.(module, file);
    };
  }
}

if (loader.registerHooks && !has_working_hooks()) let_require_use_sucrase();
if (loader.registerHooks && has_working_hooks()) loader.registerHooks({ resolve, load });
else if (isMainThread) loader.register?.(pathToFileURL(require.resolve('./resolve')).href);
