// A form for parameters, made from their JSON Schema. A field that is left empty is not sent.
import { useState } from 'preact/hooks';

import type { Json, Problem } from '../api.ts';
import type { Parameters } from '../call.ts';
import type { Schema } from '../model.ts';
import { parameter } from '../route.ts';
import { kindOf, typeText, withObjects } from '../schema.ts';
import { texts } from '../texts.ts';

const t = texts({
  en: { required: 'required', unset: '(not set)', lines: 'one per line', bad: 'Invalid JSON: {why}', byDefault: 'default {value}' },
  ru: { required: 'обязательно', unset: '(не задано)', lines: 'по одному в строке', bad: 'Это не JSON: {why}', byDefault: 'по умолчанию {value}' },
});

/** What a form starts with. Parameters in the address come from links, such as "call on many nodes". */
export function givenParameters(schema: Schema = {}): Parameters {
  try {
    return withObjects(schema, JSON.parse(parameter('params') || '{}') as Parameters);
  } catch {
    return withObjects(schema, {});
  }
}

type Change = (value: Json | undefined) => void;
interface FieldProps {
  name: string;
  schema: Schema;
  value: Json | undefined;
  change: Change;
  pointer: string;
  required: boolean;
  errors: NonNullable<Problem['errors']>;
}

/** An optional object that is left empty is not sent either, and then none of its members is required. */
export function Fields(props: Omit<FieldProps, 'name' | 'required'> & { required?: boolean }) {
  const members = (props.value ?? {}) as Record<string, Json>;
  const change = (name: string, value: Json | undefined) => {
    const { [name]: _, ...rest } = members;
    const now = value === undefined ? rest : { ...members, [name]: value };
    const empty = Object.values(now).every((one) => JSON.stringify(one) === '{}');
    props.change(empty && props.required === false ? undefined : withObjects(props.schema, now));
  };
  return (
    <>
      {Object.entries(props.schema.properties ?? {}).map(([name, schema]) => (
        <Field
          key={name}
          name={name}
          schema={schema}
          value={members[name]}
          change={(value) => change(name, value)}
          pointer={`${props.pointer}/${name}`}
          required={props.value !== undefined && (props.schema.required?.includes(name) ?? false)}
          errors={props.errors}
        />
      ))}
    </>
  );
}

export function Field(props: FieldProps) {
  const { name, schema, pointer, required } = props;
  const id = `field${pointer}`;
  const error = props.errors.find((one) => one.pointer === `#${pointer}`)?.detail;
  if (kindOf(schema) === 'object')
    return (
      <fieldset>
        <legend>{name}</legend>
        {schema.description && <small>{schema.description}</small>}
        {error && <strong class="bad">{error}</strong>}
        <Fields {...props} />
      </fieldset>
    );
  const notes = [typeText(schema), required ? t('required') : '', schema.default != null ? t('byDefault', { value: JSON.stringify(schema.default) }) : ''];
  return (
    <div class={`field ${error ? 'wrong' : ''}`}>
      <label for={id}>
        <b>{name}</b> <small>{notes.filter(Boolean).join(', ')}</small>
      </label>
      <Input {...props} id={id} invalid={Boolean(error)} />
      {schema.description && <small id={`${id}-about`}>{schema.description}</small>}
      {error && <strong class="bad" role="alert">{error}</strong>}
    </div>
  );
}

function Input({ id, schema, value, change, required, invalid }: FieldProps & { id: string; invalid: boolean }) {
  const common = {
    id,
    required,
    'aria-invalid': invalid,
    'aria-describedby': schema.description ? `${id}-about` : undefined,
  };
  const kind = kindOf(schema);
  const text = typeof value === 'string' || typeof value === 'number' ? String(value) : '';
  if (kind === 'choice' || kind === 'boolean') {
    const choices = schema.enum ?? [true, false];
    const chosen = value === undefined ? '' : JSON.stringify(value);
    return (
      <select {...common} value={chosen} onChange={(event) => change(event.currentTarget.value ? (JSON.parse(event.currentTarget.value) as Json) : undefined)}>
        <option value="">{t('unset')}</option>
        {choices.map((choice) => <option key={String(choice)} value={JSON.stringify(choice)}>{String(choice)}</option>)}
      </select>
    );
  }
  if (kind === 'integer' || kind === 'number')
    return (
      <input {...common} type="number" value={text} step={kind === 'integer' ? 1 : 'any'} min={schema.minimum} max={schema.maximum}
        onInput={(event) => change(event.currentTarget.value === '' ? undefined : event.currentTarget.valueAsNumber)} />
    );
  if (kind === 'text' && (schema.maxLength ?? 0) <= 1024)
    return <input {...common} type="text" value={text} maxLength={schema.maxLength} onInput={(event) => change(event.currentTarget.value || undefined)} />;
  if (kind === 'text')
    return <textarea {...common} rows={2} value={text} maxLength={schema.maxLength} onInput={(event) => change(event.currentTarget.value || undefined)} />;
  if (kind === 'lines')
    return (
      <textarea {...common} rows={3} placeholder={t('lines')} value={Array.isArray(value) ? value.join('\n') : ''}
        onInput={(event) => change(event.currentTarget.value ? event.currentTarget.value.split('\n') : undefined)} />
    );
  return <JsonInput {...common} value={value} change={change} />;
}

/** Any value as JSON. What cannot be read is not sent, and the field says why. */
export function JsonInput({ value, change, rows = 3, ...common }: { id: string; value: Json | undefined; change: Change; rows?: number; required?: boolean }) {
  const [text, setText] = useState(value === undefined ? '' : JSON.stringify(value, null, 2));
  const [problem, setProblem] = useState('');
  const read = (input: HTMLTextAreaElement) => {
    setText(input.value);
    let why = '';
    try {
      change(input.value.trim() ? (JSON.parse(input.value) as Json) : undefined);
    } catch (error) {
      why = t('bad', { why: (error as Error).message });
    }
    setProblem(why);
    input.setCustomValidity(why);
  };
  return (
    <>
      <textarea {...common} class="code" rows={rows} spellcheck={false} value={text} onInput={(event) => read(event.currentTarget)} />
      {problem && <strong class="bad">{problem}</strong>}
    </>
  );
}
