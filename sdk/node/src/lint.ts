// The checks of `p2p_admin lint` that need Node.js itself. It runs none of the files, and prints its findings as JSON:
// node --experimental-vm-modules lint.js FOLDER FILE...
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import Module, { createRequire, isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import vm from 'node:vm';
import { sucrase_for, without_types } from './typescript';

const LARGEST_FILE = 4 * 1024 * 1024; // bytes
const LOCATE_MS = 5000;
/** It also matches in comments, so a match counts only if it leads to something that exists. */
const IMPORT = /\b(?:from|import|require)[\s(]{0,80}['"]([^'"\s]{1,500})['"]/g;
const TOOLING = /(^|\/)(tests?|__tests__)\/|\.(test|spec|config)\.\w+$/;
const OUTSIDE = "is outside the service's folder, so deploy does not upload it";
const INSTALL = 'list it in package.json, and run `npm install --install-links --workspaces=false` in the folder';

interface Place {
  file: string;
  line?: number;
}

interface Manifest {
  dependencies?: Record<string, string>;
  optionalDependencies?: Record<string, string>;
}

class Checks {
  readonly findings: (Place & { message: string })[] = [];
  readonly #seen = new Set<string>(); // folders of packages

  constructor(private readonly folder: string) {}

  check_source(file: string): void {
    const path = join(this.folder, file);
    try {
      const code = parsed(path);
      if (TOOLING.test(file)) return;
      for (const [index, line] of code.split('\n').entries()) {
        for (const [, specifier = ''] of line.matchAll(IMPORT)) this.#check_import(specifier, { file, line: index + 1 });
      }
    } catch (thrown) {
      const { name, message, stack } = thrown as Error;
      if (name === 'SyntaxError') this.findings.push({ file, line: line_in(stack), message: `${name}: ${message}` });
      else this.findings.push({ file, message: `its syntax was not checked: ${message}` });
    }
  }

  /** `owner` is the service's folder, or that of a package in it. */
  check_dependencies(owner: string): void {
    const place = { file: relative(this.folder, join(owner, 'package.json')) };
    const { dependencies, optionalDependencies: optional } = this.#manifest(place);
    for (const [name, version] of Object.entries({ ...dependencies, ...optional })) {
      if (this.#check_package(name, place) || owner !== this.folder || optional?.[name]) continue;
      const local = /^(?:file:|link:|(?=[./]))(.*)/.exec(String(version))?.[1];
      const is_outside = local ? this.#is_outside(resolve(owner, local)) : String(version).startsWith('workspace:');
      const problem = is_outside ? `(${version}) ${OUTSIDE}; ${INSTALL}` : 'is not installed; run `npm install` in the folder';
      this.findings.push({ ...place, message: `the package ${name} ${problem}` });
    }
  }

  #manifest(place: Place): Manifest {
    const path = join(this.folder, place.file);
    try {
      return existsSync(path) ? Object(JSON.parse(text_of(path))) : {};
    } catch (error) {
      this.findings.push({ ...place, message: `its dependencies were not checked: ${(error as Error).message}` });
      return {};
    }
  }

  #check_import(specifier: string, place: Place): void {
    if (isBuiltin(specifier)) return;
    if (!/^[./]/.test(specifier)) {
      this.#check_package(specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/'), place);
      return;
    }
    const path = resolve(this.folder, dirname(place.file), specifier);
    const ends = ['', '.js', '.json', '/index.js', '/package.json'];
    if (this.#is_outside(path) && [path.replace(/js$/, 'ts'), ...ends.map((end) => path + end)].some(is_file)) {
      this.findings.push({ ...place, message: `${specifier} ${OUTSIDE}; copy it into the folder` });
    }
  }

  /** Returns whether Node.js finds the package. */
  #check_package(name: string, place: Place): boolean {
    if (name === 'p2p-admin-service') return true; // every node has it
    const searched = createRequire(join(this.folder, place.file)).resolve.paths(`${name}/`) ?? [];
    const found = searched.map((folder) => join(folder, name)).find(existsSync);
    if (!found) return false;
    const real = realpathSync(found);
    if (this.#seen.has(real) || real === this.folder) return true;
    this.#seen.add(real);
    if (this.#is_outside(real)) {
      this.findings.push({ ...place, message: `the package ${name} (${relative(this.folder, real)}) ${OUTSIDE}; ${INSTALL}` });
    } else {
      this.check_dependencies(real);
    }
    return true;
  }

  #is_outside(path: string): boolean {
    return !join(path, '/').startsWith(join(this.folder, '/'));
  }
}

function is_file(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

function text_of(path: string): string {
  if (statSync(path).size > LARGEST_FILE) throw new Error('the file is larger than 4 MiB');
  return readFileSync(path, 'utf8').replace(/^\ufeff/, '');
}

/** Node.js begins the report of a syntax error with FILE:LINE. */
function line_in(report = ''): number {
  return Number(/^\S.*:(\d+)$/m.exec(report)?.[1] ?? 0);
}

/** Returns the file as JavaScript, or throws its syntax error. */
function parsed(path: string): string {
  const source = text_of(path);
  if (path.endsWith('ts')) return from_typescript(path, source);
  const as_script = path.endsWith('.mjs') ? undefined : error_of(() => vm.compileFunction(source, [], { filename: path }));
  if (!as_script && !path.endsWith('.mjs')) return source;
  if (path.endsWith('.cjs')) throw as_script;
  const as_module = error_of(() => new vm.SourceTextModule(source));
  if (!as_module) return source;
  // Only a process that fails reveals the line in an ES module.
  const options = { input: source, encoding: 'utf8', timeout: LOCATE_MS } as const;
  as_module.stack = spawnSync(process.execPath, ['--input-type=module', '--check'], options).stderr ?? '';
  // A .js file may be of either kind, and the right parser gets further.
  throw as_script && line_in(as_script.stack) > line_in(as_module.stack) ? as_script : as_module;
}

function from_typescript(path: string, source: string): string {
  const url = pathToFileURL(path).href;
  const sucrase = sucrase_for(url);
  if (sucrase) return without_types(sucrase, url);
  const strip = Reflect.get(Module, 'stripTypeScriptTypes'); // since Node.js 22.13
  const advice = "run `npm install sucrase` in the service's folder";
  if (!strip) throw new Error(`Node.js ${process.versions.node} cannot parse TypeScript; ${advice}`);
  try {
    return strip(source, { sourceUrl: url });
  } catch (thrown) {
    const { code, message } = thrown as NodeJS.ErrnoException;
    throw code === 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX' ? new Error(`${message}; ${advice}`) : thrown;
  }
}

function error_of(work: () => unknown): Error | undefined {
  try {
    work();
  } catch (error) {
    return error as Error;
  }
}

const [folder = '.', ...files] = process.argv.slice(2);
const checks = new Checks(realpathSync(folder));
checks.check_dependencies(realpathSync(folder));
for (const file of files) checks.check_source(file);
console.log(JSON.stringify({ findings: checks.findings }));
