// Which parameters are secrets: forms hide them, and the browser keeps none of them, neither in its storage nor in an address.
import type { Json } from '../api/api.ts';
import type { Parameters } from './call.ts';
import { jsonText } from '../api/exact_json.ts';
import type { Schema } from '../api/model.ts';

const secretName = /pass(word|wd|phrase|code)|pwd|secret|token|credential|(api|private|access|auth|ssh|sign(ing)?|encryption)[_-]?key|authori[sz]ation|cookie|(^|_)(pin|otp)($|_)/i;

/** The schema with its alternatives, each of which may apply. */
function alternatives(schema: Schema): Schema[] {
  return [schema, ...[schema.anyOf, schema.oneOf, schema.allOf].flatMap((some) => some ?? []).flatMap(alternatives)];
}

function membersNamed(name: string, schemas: Schema[]): Schema[] {
  const found = schemas.map((schema) => schema.properties?.[name] ?? schema.additionalProperties);
  return found.filter((schema) => typeof schema === 'object').flatMap(alternatives);
}

const isMarked = (schemas: Schema[]) => schemas.some((schema) => schema.writeOnly || schema.format === 'password');

export const isSecret = (name: string, schema: Schema): boolean => secretName.test(name) || isMarked(alternatives(schema));

/** Secrets are replaced by `mask`, or left out if there is none. */
function stripped(value: Json, schemas: Schema[], mask?: string): Json {
  if (Array.isArray(value)) {
    const items = schemas.flatMap((schema) => (schema.items ? alternatives(schema.items) : []));
    return isMarked(items) ? value.flatMap(() => mask ?? []) : value.map((item) => stripped(item, items, mask));
  }
  if (value === null || typeof value !== 'object') return value;
  const members = Object.entries(value).map(([name, member]) => {
    const own = membersNamed(name, schemas);
    return [name, secretName.test(name) || isMarked(own) ? mask : stripped(member, own, mask)];
  });
  return Object.fromEntries(members.filter(([, member]) => member !== undefined));
}

/** The parameters without those that their schema marks as secret, or whose name says so. */
export function withoutSecrets(params: Parameters, schema: Schema = {}): Parameters {
  return stripped(params, alternatives(schema)) as Parameters;
}

/** The parameters with a placeholder for each secret. */
export function withMaskedSecrets(params: Parameters, schema: Schema = {}): Parameters {
  return stripped(params, alternatives(schema), '<secret>') as Parameters;
}

export function hasSecrets(value: Json | undefined, schema: Schema = {}): boolean {
  return value !== undefined && jsonText(stripped(value, alternatives(schema))) !== jsonText(value);
}
