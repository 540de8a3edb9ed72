// Lets node import the TypeScript sources, for `npm test`.
import { register } from 'node:module';
import { fileURLToPath } from 'node:url';
import { isMainThread } from 'node:worker_threads';
import { build } from 'esbuild';

if (isMainThread) register(import.meta.url);

export async function load(url, context, next) {
  if (!/\.tsx?$/.test(url)) return next(url, context);
  const { outputFiles } = await build({ entryPoints: [fileURLToPath(url)], write: false, format: 'esm', sourcemap: 'inline' });
  return { format: 'module', source: outputFiles[0].text, shortCircuit: true };
}
