// Builds the page into dist/, which is committed: whoever builds the program needs no node.js. The same sources give the
// same bytes. `node build.mjs DIR` builds into another folder; web/check.sh compares the two.
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const here = dirname(fileURLToPath(import.meta.url));
const to = process.argv[2] ?? join(here, 'dist');
const inside = ['preact', '@preact/signals-core', '@preact/signals', 'uplot', '@xterm/xterm', '@xterm/addon-fit', 'lucide', '@fontsource-variable/inter'];

// xterm.js writes inline styles, which the page's Content-Security-Policy forbids. These edits make it use the CSS object
// model instead; src/terminal/xterm.ts defines the element.
const xtermEdits = [
  [/createElement\("style"\)/g, 'createElement("adopted-style")', 3],
  [/\.setAttribute\("style",/g, '.style.cssText=(', 1],
];
const withoutInlineStyles = {
  name: 'xterm.js without inline styles',
  setup: (bundler) =>
    bundler.onLoad({ filter: /xterm\.mjs$/ }, async ({ path }) => {
      let contents = await readFile(path, 'utf8');
      for (const [pattern, replacement, count] of xtermEdits) {
        if (contents.match(pattern)?.length !== count) throw new Error(`xterm.js: expected ${pattern} ${count} times; update build.mjs`);
        contents = contents.replace(pattern, replacement);
      }
      return { contents };
    }),
};

await mkdir(to, { recursive: true });
await build({
  entryPoints: { app: join(here, 'src/main.tsx'), xterm: join(here, 'src/terminal/xterm.ts') },
  plugins: [withoutInlineStyles],
  outdir: to,
  bundle: true,
  minify: true,
  charset: 'utf8', // escapes would triple the size of the Russian texts
  format: 'esm',
  target: 'es2022',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  loader: { '.woff2': 'file' },
  assetNames: '[name]',
  legalComments: 'none',
});
// The identity provider returns to callback.html. It is the same page, which tells the two apart by its address.
for (const name of ['index.html', 'callback.html']) await copyFile(join(here, 'src/index.html'), join(to, name));

const licences = await Promise.all(
  inside.map(async (name) => `${name}\n\n${(await readFile(join(here, 'node_modules', name, 'LICENSE'), 'utf8')).trim()}\n`),
);
await writeFile(join(to, 'LICENSES.txt'), licences.join('\n----\n\n'));
