// Trims a result to the members that its schema declares, so that a subclass or a database's row cannot add any. It refuses an
// object where a single value is declared, and checks nothing else. A value without other members is not copied.
import { types } from 'node:util';
import type { Schema } from './schema';
import type { Untyped } from './types';
import { referenced } from './validation';
import { matcher } from './value_rules';
import { is_object } from './values';

export type Trim = (value: unknown) => unknown;

const RESTRICTIONS = /"(properties|patternProperties|additionalProperties)":|"(string|number|integer|boolean)"/;
const MOST_LEVELS = 64; // beyond what can be sent

/** Schemas that all apply to a value. `anyOf` and `oneOf` give a schema several such variants. */
type Variant = Untyped[];

/** Undefined for a schema that restricts no object's members. */
export function trimmer(schema: Schema | undefined): Trim | undefined {
  if (!schema || !RESTRICTIONS.test(JSON.stringify(schema))) return undefined;
  const shape = new Shapes(schema).of([[schema]]);
  return (value) => shape.trim(value, MOST_LEVELS);
}

/** Also keeps the member that `failed_if` names, or a failure would count as a success. */
export function keeping_failure(trim: Trim | undefined, failed_if: string | undefined): Trim | undefined {
  if (!trim || typeof failed_if !== 'string') return trim;
  const member = failed_if.replace(/^!/, '');
  return (value) => {
    const trimmed = trim(value);
    return is_object(value) && is_object(trimmed) && !(member in trimmed) ? { ...trimmed, [member]: value[member] } : trimmed;
  };
}

class Shapes {
  readonly #numbers = new Map<unknown, number>();
  readonly #known = new Map<string, Shape>(); // lets a `$ref` lead back to a schema around it

  constructor(private readonly root: Schema) {}

  /** For a value that has all the schemas of one of the choices. */
  of(choices: unknown[][]): Shape {
    const key = choices.map((all) => all.map((schema) => this.#number(schema))).join(';');
    const shape =
      this.#known.get(key) ??
      new Shape(
        this,
        choices.flatMap((all) => this.#variants({ allOf: all }, [])),
      );
    this.#known.set(key, shape);
    return shape;
  }

  #number(schema: unknown): number | undefined {
    if (!this.#numbers.has(schema)) this.#numbers.set(schema, this.#numbers.size);
    return this.#numbers.get(schema);
  }

  #variants(schema: Untyped, around: unknown[]): Variant[] {
    if (!is_object(schema) || around.includes(schema)) return [[]];
    const inside = (part: unknown) => this.#variants(part, [...around, schema]);
    const { $ref, allOf = [], anyOf, oneOf } = schema as Untyped;
    const factors: Variant[][] = allOf.map(inside);
    if (typeof $ref === 'string') factors.push(inside(referenced(this.root, $ref)));
    for (const choices of [anyOf, oneOf]) if (choices) factors.push(choices.flatMap(inside));
    return factors.reduce((made, next) => made.flatMap((left) => next.map((right) => [...left, ...right])), [[schema]]);
  }
}

function allows(variant: Variant, type: string): boolean {
  return variant.every((part) => {
    const values: unknown[] | undefined = 'const' in part ? [part.const] : part.enum;
    if (values && !values.some((value) => typeof value === 'object' && value !== null)) return false;
    return part.type === undefined || [part.type].flat().includes(type);
  });
}

class Shape {
  readonly #objects: ObjectShape[];
  readonly #arrays: Variant[];
  readonly #prefix: number; // items that have a schema of their own
  readonly #items: Shape[] = [];

  constructor(
    private readonly shapes: Shapes,
    variants: Variant[],
  ) {
    this.#objects = variants.filter((each) => allows(each, 'object')).map((each) => new ObjectShape(shapes, each));
    this.#arrays = variants.filter((each) => allows(each, 'array'));
    this.#prefix = Math.max(0, ...this.#arrays.flat().map((part) => part.prefixItems?.length ?? 0));
  }

  trim(value: Untyped, levels: number): unknown {
    if (typeof value !== 'object' || value === null || levels === 0) return value;
    if (Array.isArray(value)) return this.#trim_items(value, levels - 1);
    if (Object.getPrototypeOf(value) !== Object.prototype || 'toJSON' in value) {
      if (types.isUint8Array(value) || types.isDate(value)) return value;
      if (typeof value.toJSON === 'function') return this.trim(value.toJSON(), levels - 1);
      if (types.isSet(value)) return this.#trim_items([...value], levels - 1);
      if (types.isMap(value) && [...value.keys()].every((key) => typeof key === 'string'))
        return this.trim(Object.fromEntries(value as Map<string, unknown>), levels);
      if (Object.prototype.toString.call(value) !== '[object Object]') return value; // it cannot be sent
    }
    // One row where a list is declared is still trimmed.
    if (this.#objects.length === 0 && this.#arrays.length > 0) return this.#item(this.#prefix).trim(value, levels - 1);
    if (this.#objects.length === 0)
      throw new TypeError('result: an object cannot be sent where the schema declares a single value');
    return this.#objects.reduce((best, next) => (next.fit(value) > best.fit(value) ? next : best)).trim(value, levels - 1);
  }

  #trim_items(items: unknown[], levels: number): unknown[] {
    let trimmed = items;
    for (let index = 0; index < items.length; index++) {
      const item = items[index];
      if (typeof item !== 'object') continue;
      const kept = this.#item(Math.min(index, this.#prefix)).trim(item, levels);
      if (kept === item) continue;
      if (trimmed === items) trimmed = [...items];
      trimmed[index] = kept;
    }
    return trimmed;
  }

  /** Where one row is declared, each of a list is trimmed. */
  #item(index: number): Shape {
    if (this.#arrays.length === 0) return this;
    this.#items[index] ??= this.shapes.of(
      this.#arrays.map((variant) => variant.flatMap((part) => part.prefixItems?.[index] ?? part.items ?? [])),
    );
    return this.#items[index];
  }
}

class ObjectShape {
  readonly #declared = new Map<string, Untyped[]>(); // the schemas of each member
  readonly #members = new Map<string, Shape>();
  readonly #patterns: { fits: (name: string) => boolean; schema: unknown }[];
  readonly #required: string[];
  readonly #additional: unknown[] | undefined; // undefined: other members are left out
  #others: Shape | undefined;

  constructor(
    private readonly shapes: Shapes,
    parts: Variant,
  ) {
    for (const [name, schema] of parts.flatMap((part) => Object.entries(part.properties ?? {})))
      this.#declared.set(name, [...(this.#declared.get(name) ?? []), schema]);
    this.#required = parts.flatMap((part) => (Array.isArray(part.required) ? part.required : []));
    for (const name of this.#required) if (!this.#declared.has(name)) this.#declared.set(name, []);
    this.#patterns = parts
      .flatMap((part) => Object.entries(part.patternProperties ?? {}))
      .map(([pattern, schema]) => ({ fits: matcher(pattern), schema }));
    const additional = parts.flatMap((part) => part.additionalProperties ?? []);
    const lists_members = parts.some((part) => part.properties || part.patternProperties);
    const is_open = additional.length > 0 ? !additional.includes(false) : !lists_members;
    this.#additional = is_open ? additional : undefined;
  }

  /** Ranks the variants of a union: by their constants, then by their required members, then by the members that they keep. */
  fit(value: Record<string, unknown>): number {
    const names = Object.keys(value);
    const has_other_constant = (name: string) =>
      this.#declared
        .get(name)
        ?.some((schema) => (schema?.const === undefined ? schema?.enum : [schema.const])?.includes(value[name]) === false);
    const kept = names.filter((name) => this.#declared.has(name)).length + (this.#additional ? 0.5 : 0);
    const is_complete = this.#required.every((name) => value[name] !== undefined);
    return (names.some(has_other_constant) ? 0 : 4) + (is_complete ? 2 : 0) + kept / (names.length + 1);
  }

  trim(value: Record<string, unknown>, levels: number): unknown {
    const names = Object.keys(value);
    let trimmed: Record<string, unknown> | undefined;
    for (let index = 0; index < names.length; index++) {
      const name = names[index] as string;
      const shape = this.#members.get(name) ?? this.#member(name);
      const member = shape && value[name];
      const kept = typeof member === 'object' ? shape?.trim(member, levels) : member;
      if (!trimmed && (!shape || !Object.is(kept, member))) {
        trimmed = {};
        for (const before of names.slice(0, index)) put(trimmed, before, value[before]);
      }
      if (trimmed && shape) put(trimmed, name, kept);
    }
    return trimmed ?? value;
  }

  /** Undefined for a member that is left out. */
  #member(name: string): Shape | undefined {
    const declared = this.#declared.get(name);
    if (declared) return this.#members.set(name, this.shapes.of([declared])).get(name);
    const pattern = this.#patterns.find(({ fits }) => fits(name));
    if (pattern) return this.shapes.of([[pattern.schema]]);
    if (this.#additional) this.#others ??= this.shapes.of([this.#additional]);
    return this.#others;
  }
}

function put(object: Record<string, unknown>, name: string, value: unknown): void {
  if (name === '__proto__') Object.defineProperty(object, name, { value, enumerable: true });
  else object[name] = value;
}
