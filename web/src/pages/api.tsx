// All routes and methods of the HTTP API, out of /openapi.json, to read and to try.
import { useState } from 'preact/hooks';

import { ApiError, type Json, send } from '../api/api.ts';
import { parseExact } from '../api/exact_json.ts';
import type { Schema } from '../api/model.ts';
import { Field } from '../parts/form.tsx';
import { useDocument } from '../parts/loaded.ts';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { ValueView } from '../parts/value.tsx';
import { parameter, setParameters } from '../base/route.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: { title: 'API', about: 'These are all routes of the HTTP API, which the dashboard and the command line also use. OpenAPI document:', send: 'Send', body: 'Body', answer: 'Responses', find: 'Search', none: 'No routes match.' },
  ru: { title: 'API', about: 'Все запросы, которые посылают эта страница, командная строка и ваши программы. Полное описание:', send: 'Отправить', body: 'Тело', answer: 'Ответы', find: 'Найти', none: 'Ничего не найдено.' },
});

interface Parameter {
  name: string;
  in: 'path' | 'query' | 'header';
  required?: boolean;
  description?: string;
  schema?: Schema;
}
interface Content {
  content?: Record<string, { schema?: Schema; example?: Json }>;
}
interface Operation {
  summary?: string;
  description?: string;
  tags?: string[];
  parameters?: (Parameter | { $ref: string })[];
  requestBody?: Content;
  responses: Record<string, { description?: string }>;
}
interface Description {
  paths: Record<string, Record<string, Operation>>;
  components?: { parameters?: Record<string, Parameter> };
}
interface Entry {
  verb: string;
  path: string;
  operation: Operation;
}

const verbs = ['get', 'post', 'put', 'delete'];

export function Api() {
  const { data, error } = useDocument<Description>('/openapi.json');
  const words = parameter('find').toLowerCase();
  const entries: Entry[] = Object.entries(data?.paths ?? {}).flatMap(([path, all]) =>
    verbs.flatMap((verb) => (all[verb] ? [{ verb: verb.toUpperCase(), path, operation: all[verb] }] : [])),
  );
  const found = entries.filter((entry) => `${entry.path} ${entry.operation.summary}`.toLowerCase().includes(words));
  const tags = [...new Set(found.map((entry) => entry.operation.tags?.[0] ?? ''))];
  return (
    <>
      <h1>{t('title')}</h1>
      <p>{t('about')} <a href="/openapi.json">/openapi.json</a></p>
      {error !== null && <ProblemBox error={error} />}
      <label>{t('find')} <input type="search" value={parameter('find')} onInput={(event) => setParameters({ find: event.currentTarget.value })} /></label>
      {data && found.length === 0 && <Empty title={t('none')} />}
      {tags.map((tag) => (
        <section key={tag}>
          <h2>{tag}</h2>
          {found.filter((entry) => (entry.operation.tags?.[0] ?? '') === tag).map((entry) => <Route key={entry.verb + entry.path} entry={entry} description={data!} />)}
        </section>
      ))}
    </>
  );
}

function Route({ entry, description }: { entry: Entry; description: Description }) {
  const [open, setOpen] = useState(false);
  return (
    <details class="operation" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <code>{entry.verb} {entry.path}</code> <span><Sentence text={entry.operation.summary ?? ''} /></span>
      </summary>
      {open && <Trial entry={entry} description={description} />}
    </details>
  );
}

function Trial({ entry: { verb, path, operation }, description }: { entry: Entry; description: Description }) {
  const parameters = (operation.parameters ?? [])
    .map((one) => ('$ref' in one ? description.components?.parameters?.[one.$ref.split('/').at(-1)!] : one))
    .filter((one): one is Parameter => one !== undefined && one.in !== 'header');
  const content = operation.requestBody?.content?.['application/json'];
  const [values, setValues] = useState<Record<string, Json | undefined>>({});
  const [body, setBody] = useState<Json | undefined>(content?.example);
  const [answer, setAnswer] = useState<{ status: number; value: Json } | null>(null);
  const [error, setError] = useState<unknown>(null);

  const run = async (event: Event) => {
    event.preventDefault();
    const filled = path.replace(/\{([^}]+)\}/g, (_, name: string) => encodeURIComponent(String(values[name] ?? '')));
    const query = new URLSearchParams(parameters.filter((one) => one.in === 'query' && values[one.name] !== undefined).map((one) => [one.name, String(values[one.name])]));
    setError(null);
    try {
      const response = await send(verb, query.size ? `${filled}?${query}` : filled, verb === 'GET' ? undefined : body);
      const text = await response.text();
      const isJson = response.headers.get('Content-Type')?.includes('json');
      setAnswer({ status: response.status, value: isJson ? parseExact(text) : text });
    } catch (problem) {
      setAnswer(null);
      setError(problem instanceof ApiError ? problem : String(problem));
    }
  };
  return (
    <form class="call" onSubmit={run}>
      {operation.description && <p><Sentence text={operation.description} /></p>}
      {parameters.map((one) => (
        <Field key={one.name} name={one.name} schema={{ description: one.description ?? '', ...one.schema }} value={values[one.name]} required={one.required ?? false}
          pointer={`/${verb}${path}/${one.name}`} errors={[]} change={(value) => setValues((before) => ({ ...before, [one.name]: value }))} />
      ))}
      {content && <Field name={t('body')} schema={{}} value={body} required={false} pointer={`/${verb}${path}`} errors={[]} change={setBody} />}
      <div class="row">
        <button>{t('send')}</button>
        <small>{t('answer')}: <Sentence text={Object.entries(operation.responses).map(([status, one]) => `${status} ${one.description ?? ''}`).join(' · ')} /></small>
      </div>
      {error !== null && <ProblemBox error={error} />}
      {answer && <ValueView value={answer.value} />}
    </form>
  );
}
