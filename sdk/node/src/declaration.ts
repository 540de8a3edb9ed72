// Reads and checks the static members of a service's class. The node checks the values of the options.
import { basename } from 'node:path';
import { types } from 'node:util';
import { type Trim, trimmer } from './declared_result';
import { check_options } from './options';
import type { MethodOptions, Methods, ServiceClass } from './types';
import { validator } from './validation';
import { is_object } from './values';

const INFO = ['description', 'version', 'domain', 'dependencies', 'metadata', 'folder_name', 'hand_over'];
const OPTIONS: (keyof MethodOptions)[] = [
  'description',
  'public',
  'role',
  'params',
  'result',
  'stream',
  'timeout',
  'idempotent',
  'broadcastable',
  'cache_ttl',
  'cache_scope',
  'cache_tags',
  'max_concurrency',
  'max_body',
  'failed_if',
  'secret',
];

/** A service may define these without declaring them. Otherwise the node adds its own. */
const BUILT_IN = {
  health_check: 'Checks whether this service is healthy',
  get_service_info: 'Describes this service and its methods',
};

export interface Method {
  options: MethodOptions;
  validate: ((args: unknown) => void) | undefined;
  trim: Trim | undefined;
}

export class Declaration {
  readonly name: string;
  readonly methods = new Map<string, Method>();

  /** Throws a TypeError that names the mistake. */
  constructor(
    readonly kind: ServiceClass,
    folder: string,
  ) {
    this.name = kind.SERVICE_NAME ?? basename(folder);
    check_options('static info', kind.info ?? {}, INFO);
    for (const [name, options] of Object.entries(this.#declared())) this.methods.set(name, this.#read(name, options));
  }

  /** `service` of `hello`. */
  get document(): object {
    const methods = [...this.methods].map(([name, { options }]) => ({ name, ...options }));
    const hooks = { hand_over: this.#defines('hand_over'), config_changed: this.#defines('config_changed') };
    return { name: this.name, ...hooks, ...this.kind.info, methods };
  }

  /** Fails if the object has gained a built-in method that the node does not know, and so would never call. */
  check_instance(service: object): void {
    for (const name of Object.keys(BUILT_IN)) {
      if (name in service && !this.methods.has(name))
        throw new TypeError(`${name}: the node cannot see it; define it in the class`);
    }
  }

  #declared(): Methods {
    const { methods = {} } = this.kind;
    if (!is_object(methods)) throw new TypeError('static methods: expected an object such as { greet: { public: true } }');
    const declared = { ...methods } as Methods;
    for (const [name, description] of Object.entries(BUILT_IN)) {
      if (this.#defines(name)) declared[name] ??= { description, public: true, role: 'viewer', idempotent: true };
    }
    return declared;
  }

  #read(name: string, options: MethodOptions): Method {
    check_options(`methods.${name}`, options, OPTIONS);
    try {
      this.#check(name, options);
      return { options, validate: options.params && validator(options.params), trim: trimmer(options.result) };
    } catch (error) {
      throw new TypeError(`methods.${name}: ${(error as Error).message}`);
    }
  }

  #check(name: string, { stream, secret = [], params }: MethodOptions): void {
    if (!this.#defines(name)) throw new TypeError('the class has no such method; define it, or remove this entry');
    if (!stream && types.isGeneratorFunction(this.#in_class(name))) throw new TypeError('it is a generator; add stream: true');
    if (!Array.isArray(secret)) throw new TypeError('secret must be a list of parameters');
    for (const parameter of secret) {
      if (!Object.hasOwn(params?.properties ?? {}, parameter))
        throw new TypeError(`secret: ${parameter} is not in params; add it there`);
    }
  }

  /** The object is created only after `hello`, so a function in a field shows only in the source of its class. */
  #defines(name: string): boolean {
    if (typeof this.#in_class(name) === 'function') return true;
    for (let kind = this.kind; kind.prototype; kind = Object.getPrototypeOf(kind)) {
      const assignments = Function.prototype.toString.call(kind).matchAll(/(?:[{};\n]\s*|this\.)(\w+)\s*=[^=]/g);
      if ([...assignments].some((found) => found[1] === name)) return true;
    }
    return false;
  }

  /** Runs no getter. */
  #in_class(name: string): unknown {
    for (let prototype = this.kind.prototype; prototype; prototype = Object.getPrototypeOf(prototype)) {
      const found = Object.getOwnPropertyDescriptor(prototype, name);
      if (found) return found.value;
    }
    return undefined;
  }
}
