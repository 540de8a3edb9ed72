// A form for parameters, made from their JSON Schema. A field that is left empty is not sent.
import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';

import type { Json, Problem } from '../api/api.ts';
import type { Parameters } from '../calls/call.ts';
import { jsonText, parseExact, parseNumber } from '../api/exact_json.ts';
import { forgetAtLogout } from '../cluster/live.ts';
import type { Schema } from '../api/model.ts';
import { useDraft } from './draft.ts';
import { Sentence } from './sentence.tsx';
import { parameter, setParameters } from '../base/route.ts';
import { kindOf, typeText, withObjects } from '../calls/schema.ts';
import { hasSecrets, isSecret, withMaskedSecrets } from '../calls/secrets.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    required: 'required', unset: '(not set)', lines: 'one per line', bad: 'Invalid JSON: {why}', byDefault: 'default {value}',
    integer: 'Enter a whole number, such as 42.', number: 'Enter a number, such as 0.05.', range: 'The number is out of range ({range}).', show: 'Show secrets, also in copied commands',
  },
  ru: {
    required: 'обязательно', unset: '(не задано)', lines: 'по одному в строке', bad: 'Это не JSON: {why}', byDefault: 'по умолчанию {value}',
    integer: 'Введите целое число, например 42.', number: 'Введите число с точкой, например 0.05.', range: 'Число вне диапазона ({range}).', show: 'Показать секреты, в том числе в копируемых командах',
  },
});

/** What a form starts with. Parameters in the address come from links, such as "call on many nodes". */
function givenParameters(schema: Schema = {}): Parameters {
  try {
    return withObjects(schema, parseExact(parameter('params') || '{}') as Parameters);
  } catch {
    return withObjects(schema, {});
  }
}

/** The parameters of a method's form. An edit takes the link's out of the address, so that a reload does not bring them back. */
export function useParameters(draft: string, schema: Schema | undefined): [Parameters, (params: Parameters) => void] {
  const [{ params }, change] = useDraft(draft, { params: givenParameters(schema) });
  const edit = (edited: Parameters) => {
    setParameters({ params: '' });
    change({ params: edited });
  };
  return [params, edit];
}

const showsSecrets = signal(false);
forgetAtLogout(showsSecrets);

/** The parameters as commands show them. */
export function shownParameters(params: Parameters, schema: Schema | undefined): Parameters {
  return showsSecrets.value ? params : withMaskedSecrets(params, schema);
}

/** Appears once a secret has been entered. The choice lasts until the form is left. */
export function SecretSwitch({ params, schema }: { params: Parameters; schema: Schema | undefined }) {
  const show = (wanted: boolean) => {
    showsSecrets.value = wanted;
  };
  useEffect(() => () => show(false), []);
  if (!showsSecrets.value && !hasSecrets(params, schema)) return null;
  return <label><input type="checkbox" checked={showsSecrets.value} onChange={(event) => show(event.currentTarget.checked)} /> {t('show')}</label>;
}

type Change = (value: Json | undefined) => void;
interface FieldProps {
  name: string;
  schema: Schema;
  value: Json | undefined;
  change: Change;
  pointer: string;
  required: boolean;
  /** The field is a secret, or a member of one. */
  secret?: boolean;
  errors: NonNullable<Problem['errors']>;
}

/** An optional object that is left empty is not sent either, and then none of its members is required. */
export function Fields(props: Omit<FieldProps, 'name' | 'required'> & { required?: boolean }) {
  const members = (props.value ?? {}) as Record<string, Json>;
  const change = (name: string, value: Json | undefined) => {
    const { [name]: _, ...rest } = members;
    const now = value === undefined ? rest : { ...members, [name]: value };
    const empty = Object.values(now).every((one) => jsonText(one) === '{}');
    props.change(empty && props.required === false ? undefined : withObjects(props.schema, now));
  };
  const isRequired = (name: string) => props.schema.required?.includes(name) ?? false;
  return (
    <>
      {Object.entries(props.schema.properties ?? {}).toSorted(([a], [b]) => Number(isRequired(b)) - Number(isRequired(a))).map(([name, schema]) => (
        <Field
          key={name}
          name={name}
          schema={schema}
          value={members[name]}
          change={(value) => change(name, value)}
          pointer={`${props.pointer}/${name}`}
          required={props.value !== undefined && isRequired(name)}
          secret={props.secret || isSecret(name, schema)}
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
        {schema.description && <small><Sentence text={schema.description} /></small>}
        {error && <strong class="bad">{error}</strong>}
        <Fields {...props} />
      </fieldset>
    );
  const notes = [typeText(schema), required ? t('required') : '', schema.default != null && (!props.secret || showsSecrets.value) ? t('byDefault', { value: jsonText(schema.default) }) : ''];
  return (
    <div class={`field ${error ? 'wrong' : ''}`}>
      <label for={id}>
        <b>{name}</b> <small>{notes.filter(Boolean).join(', ')}</small>
      </label>
      <Input {...props} id={id} invalid={Boolean(error)} />
      {schema.description && <small id={`${id}-about`}><Sentence text={schema.description} /></small>}
      {error && <strong class="bad" role="alert">{error}</strong>}
    </div>
  );
}

const inputType = (masked: boolean | undefined) => (masked ? ({ type: 'password' } as const) : ({ type: 'text' } as const));

function Input({ id, schema, value, change, required, secret, invalid }: FieldProps & { id: string; invalid: boolean }) {
  const masked = secret && !showsSecrets.value;
  const common = {
    id,
    required,
    class: maskClass(masked, value, schema),
    ...(secret ? { autocomplete: 'off', spellcheck: false } : {}),
    'aria-invalid': invalid,
    'aria-describedby': schema.description ? `${id}-about` : undefined,
  };
  const kind = kindOf(schema);
  const text = ['string', 'number', 'bigint'].includes(typeof value) ? String(value) : '';
  if (kind === 'choice' || kind === 'boolean') {
    const choices = schema.enum ?? [true, false];
    const chosen = value === undefined ? '' : jsonText(value);
    return (
      <select {...common} value={chosen} onChange={(event) => change(event.currentTarget.value ? parseExact(event.currentTarget.value) : undefined)}>
        <option value="">{t('unset')}</option>
        {choices.map((choice) => <option key={String(choice)} value={jsonText(choice)}>{String(choice)}</option>)}
      </select>
    );
  }
  if (kind === 'integer' || kind === 'number') return <NumberInput {...common} masked={masked} kind={kind} schema={schema} first={text} change={change} />;
  if (kind === 'text' && (schema.maxLength ?? 0) <= 1024)
    return <input {...common} {...inputType(masked)} value={text} maxLength={schema.maxLength} onInput={(event) => change(event.currentTarget.value || undefined)} />;
  if (kind === 'text')
    return <textarea {...common} rows={2} value={text} maxLength={schema.maxLength} onInput={(event) => change(event.currentTarget.value || undefined)} />;
  if (kind === 'lines') return <LinesInput {...common} value={value} change={change} />;
  return <JsonInput {...common} value={value} change={change} />;
}

/** A field that is a secret is always masked. One that contains a secret is masked unless it is being edited. */
export function maskClass(masked: boolean | undefined, value: Json | undefined, schema: Schema | undefined): string {
  return masked ? 'masked' : !showsSecrets.value && hasSecrets(value, schema) ? 'holds-secret' : '';
}

function numberProblem(text: string, kind: 'integer' | 'number', schema: Schema): string {
  const value = parseNumber(text);
  if (value === undefined || (kind === 'integer' && /[.e]/i.test(text))) return t(kind);
  return value < (schema.minimum ?? value) || value > (schema.maximum ?? value) ? t('range', { range: typeText(schema) }) : '';
}

/** Keeps the text as it is typed. A field of the type "number" drops characters, so that 0,05 would become 5. */
function NumberInput({ kind, schema, first, change, masked, ...common }: { id: string; masked: boolean | undefined; kind: 'integer' | 'number'; schema: Schema; first: string; change: Change }) {
  const [text, setText] = useState(first);
  const read = (input: HTMLInputElement) => {
    const typed = input.value.trim();
    const why = input.value && numberProblem(typed, kind, schema);
    setText(input.value);
    input.setCustomValidity(why);
    change(why ? undefined : parseNumber(typed));
  };
  return <input {...common} {...inputType(masked)} value={text} onInput={(event) => read(event.currentTarget)} />;
}

/** A line end closes an item, and begins none. */
function LinesInput({ value, change, ...common }: { id: string; value: Json | undefined; change: Change }) {
  const [text, setText] = useState(Array.isArray(value) ? value.join('\n') : '');
  const read = (typed: string) => {
    const items = typed.replace(/\n+$/, '');
    setText(typed);
    change(items ? items.split('\n') : undefined);
  };
  return <textarea {...common} rows={3} placeholder={t('lines')} value={text} onInput={(event) => read(event.currentTarget.value)} />;
}

/** Any value as JSON. What cannot be read is not sent, and the field says why. */
export function JsonInput({ value, change, rows = 3, ...common }: { id: string; value: Json | undefined; change: Change; rows?: number; required?: boolean; class: string }) {
  const [text, setText] = useState(value === undefined ? '' : jsonText(value, 2));
  const [problem, setProblem] = useState('');
  const read = (input: HTMLTextAreaElement) => {
    setText(input.value);
    let why = '';
    try {
      change(input.value.trim() ? parseExact(input.value) : undefined);
    } catch (error) {
      why = t('bad', { why: (error as Error).message });
    }
    setProblem(why);
    input.setCustomValidity(why);
  };
  return (
    <>
      <textarea {...common} class={`code ${common.class}`} rows={rows} spellcheck={false} value={text} onInput={(event) => read(event.currentTarget)} />
      {problem && <strong class="bad">{problem}</strong>}
    </>
  );
}
