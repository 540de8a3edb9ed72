// What a form needs to know of a JSON Schema.
import type { Json } from '../api/api.ts';
import type { Schema } from '../api/model.ts';

export type Kind = 'choice' | 'boolean' | 'integer' | 'number' | 'text' | 'lines' | 'object' | 'json';

export function kindsOf(schema: Schema): string[] {
  return (Array.isArray(schema.type) ? schema.type : schema.type ? [schema.type] : []).filter((kind) => kind !== 'null');
}

/** How a value is entered. `lines`: a list of texts, one a line. `json`: everything that has no simple form. */
export function kindOf(schema: Schema): Kind {
  if (schema.enum) return 'choice';
  const [kind, ...others] = kindsOf(schema);
  if (others.length > 0 || !kind) return 'json';
  if (kind === 'string') return 'text';
  if (kind === 'boolean' || kind === 'integer' || kind === 'number') return kind;
  if (kind === 'array' && schema.items && kindOf(schema.items) === 'text') return 'lines';
  return kind === 'object' && schema.properties ? 'object' : 'json';
}

/** The same members, with an empty object for each required one that is missing: all of its own may have defaults. */
export function withObjects(schema: Schema, members: Record<string, Json>): Record<string, Json> {
  const all = { ...members };
  for (const name of schema.required ?? []) {
    const member = schema.properties?.[name];
    if (member && kindOf(member) === 'object') all[name] = withObjects(member, (all[name] ?? {}) as Record<string, Json>);
  }
  return all;
}

/** "integer, 1 to 590" */
export function typeText(schema: Schema): string {
  const kind = schema.enum ? '' : kindsOf(schema).join(' | ') || 'JSON';
  const { minimum, maximum } = schema;
  const range = minimum != null && maximum != null ? `${minimum} … ${maximum}` : minimum != null ? `≥ ${minimum}` : maximum != null ? `≤ ${maximum}` : '';
  return [kind, range, schema.format ?? ''].filter(Boolean).join(', ');
}

const isObject = (value: Json | undefined): value is Record<string, Json> => value !== null && typeof value === 'object' && !Array.isArray(value);
const isRows = (value: Json | undefined): value is Record<string, Json>[] => Array.isArray(value) && value.length > 0 && value.every(isObject);

/** Rows for a table: the value itself, or the first list of objects in it, with that member's name and the other members. */
export function tableOf(value: Json): { rows: Record<string, Json>[]; name: string; rest: Record<string, Json> } | null {
  if (isRows(value)) return { rows: value, name: '', rest: {} };
  const name = isObject(value) ? Object.keys(value).find((key) => isRows(value[key])) : undefined;
  if (name === undefined) return null;
  const { [name]: rows, ...rest } = value as Record<string, Json>;
  return { rows: rows as Record<string, Json>[], name, rest };
}
