// All routes and methods of the HTTP API, out of /openapi.json, to read and to try.
import { useEffect, useRef, useState } from 'preact/hooks';

import { explainCut, type Json, send } from '../api/api.ts';
import { jsonText, parseExact } from '../api/exact_json.ts';
import type { Schema } from '../api/model.ts';
import { acceptMember, planWithRisks } from '../api/risks.ts';
import type { Parameters } from '../calls/call.ts';
import { useAction } from '../parts/action.ts';
import { ask } from '../parts/dialog.tsx';
import { Field, shownParameters } from '../parts/form.tsx';
import { Incomplete } from '../parts/incomplete.tsx';
import { useDocument } from '../parts/loaded.ts';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { ValueView } from '../parts/value.tsx';
import { parameter, setParameters } from '../base/route.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: { effect: 'This request may change the cluster.', plan: 'The response to its dry run', stop: 'Stop', open: 'The response has not ended.', cut: 'The response was not read to its end.', title: 'API', about: 'These are all routes of the HTTP API, which the dashboard and the command line also use. OpenAPI document:', send: 'Send', body: 'Body', answer: 'Responses', find: 'Search', none: 'No routes match.' },
  ru: { effect: 'Этот запрос может изменить кластер.', plan: 'Ответ на пробный запуск', stop: 'Остановить', open: 'Ответ ещё не закончился.', cut: 'Ответ прочитан не до конца.', title: 'API', about: 'Все запросы, которые посылают эта страница, командная строка и ваши программы. Полное описание:', send: 'Отправить', body: 'Тело', answer: 'Ответы', find: 'Найти', none: 'Ничего не найдено.' },
});

interface Parameter {
  name: string;
  in: 'path' | 'query' | 'header';
  required?: boolean;
  description?: string;
  schema?: Schema;
}
interface Content {
  content?: Record<string, { schema?: Schema & { $ref?: string }; example?: Json }>;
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
  components?: { parameters?: Record<string, Parameter>; schemas?: Record<string, Schema> };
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

const mostCharacters = 2 ** 20;

/** A browser opens only a few connections to a node, so each request ends the stream of the one before. */
let reading = new AbortController();

interface Answer {
  value: Json;
  state: 'open' | 'cut' | 'whole';
}

/** Shows the response as it arrives, since a stream may never end. */
async function readAnswer(response: Response, signal: AbortSignal, show: (answer: Answer) => void): Promise<void> {
  if (/^application\/(problem\+)?json/.test(response.headers.get('Content-Type') ?? '')) return show({ value: parseExact(await response.text().catch(explainCut)), state: 'whole' });
  const reader = response.body?.pipeThrough(new TextDecoderStream(), { signal }).getReader();
  let [text, state]: [string, Answer['state']] = ['', reader ? 'open' : 'whole'];
  while (reader && state === 'open') {
    show({ value: text, state });
    const piece = await reader.read().catch(() => null);
    text += piece?.value ?? '';
    state = piece?.done ? 'whole' : !piece || text.length > mostCharacters ? 'cut' : 'open';
  }
  reader?.cancel().catch(() => {});
  show({ value: text || `${response.status} ${response.statusText}`, state });
}

function Trial({ entry: { verb, path, operation }, description }: { entry: Entry; description: Description }) {
  const parameters = (operation.parameters ?? [])
    .map((one) => ('$ref' in one ? description.components?.parameters?.[one.$ref.split('/').at(-1)!] : one))
    .filter((one): one is Parameter => one !== undefined && one.in !== 'header');
  const content = operation.requestBody?.content?.['application/json'];
  const [values, setValues] = useState<Record<string, Json | undefined>>({});
  const [body, setBody] = useState<Json | undefined>(content?.example);
  const [answer, setAnswer] = useState<Answer | null>(null);
  const [cut, setCut] = useState<unknown>(null);
  const action = useAction();
  const own = useRef<AbortController | null>(null);
  useEffect(() => () => own.current?.abort(), []);
  const bodySchema = description.components?.schemas?.[content?.schema?.$ref?.split('/').at(-1) ?? ''] ?? content?.schema;
  const inQuery = (name: string) => parameters.some((one) => one.in === 'query' && one.name === name);
  const inBody = (name: string) => !inQuery(name) && bodySchema?.properties?.[name] !== undefined;
  const filled = path.replace(/\{([^}]+)\}/g, (_, name: string) => encodeURIComponent(String(values[name] ?? '')));
  /** `more` goes into the query or the body, wherever this route takes it. */
  const targetWith = (more: Record<string, Json>) => {
    const query = new URLSearchParams(Object.entries({ ...values, ...more }).filter(([name, value]) => inQuery(name) && value !== undefined).map(([name, value]) => [name, String(value)]));
    return query.size ? `${filled}?${query}` : filled;
  };
  const request = (more: Record<string, Json>, signal?: AbortSignal) => {
    const members = Object.entries(more).filter(([name]) => inBody(name));
    const sent = members.length > 0 ? { ...(body as object), ...Object.fromEntries(members) } : body;
    return send(verb, targetWith(more), verb === 'GET' ? undefined : sent, signal ? { signal } : {});
  };
  const start = async (accept: string[]) => {
    reading.abort();
    const { signal } = (own.current = reading = new AbortController());
    setAnswer(null);
    setCut(null);
    const isLatest = () => own.current?.signal === signal;
    readAnswer(await request(acceptMember(accept), signal), signal, (next) => isLatest() && setAnswer(next)).catch((error: unknown) => isLatest() && setCut(error));
  };
  const propose = async () => {
    if (verb === 'GET') return start([]);
    const hasDryRun = inQuery('dry_run') || inBody('dry_run');
    const planned = hasDryRun ? await planWithRisks(async (accept) => parseExact(await (await request({ ...acceptMember(accept), dry_run: true })).text())) : null;
    const details = planned && <details open><summary>{t('plan')}</summary><pre tabIndex={0}>{jsonText(planned.plan, 2)}</pre></details>;
    const lead = <><p><code class="wrap">{verb} {targetWith({})}</code></p>{body !== undefined && <pre tabIndex={0}>{jsonText(shownParameters(body as Parameters, bodySchema), 2)}</pre>}</>;
    ask({ title: t('send'), effect: t('effect'), lead, danger: verb === 'DELETE', risks: planned?.risks ?? [], details, nodes: [], command: '', run: (_, accept) => start(accept) });
  };
  const error = action.error ?? cut;
  return (
    <form class="call" onSubmit={action.submit(propose)}>
      {operation.description && <p><Sentence text={operation.description} /></p>}
      {parameters.map((one) => (
        <Field key={one.name} name={one.name} schema={{ description: one.description ?? '', ...one.schema }} value={values[one.name]} required={one.required ?? false}
          pointer={`/${verb}${path}/${one.name}`} errors={[]} change={(value) => setValues((before) => ({ ...before, [one.name]: value }))} />
      ))}
      {content && <Field name={t('body')} schema={{}} value={body} required={false} pointer={`/${verb}${path}`} errors={[]} change={setBody} />}
      <div class="row">
        <button disabled={action.isBusy}>{t('send')}</button>
        {answer?.state === 'open' && <button type="button" onClick={() => own.current?.abort()}>{t('stop')}</button>}
        <small>{t('answer')}: <Sentence text={Object.entries(operation.responses).map(([status, one]) => `${status} ${one.description ?? ''}`).join(' · ')} /></small>
      </div>
      {error !== null && <ProblemBox error={error} />}
      {answer && answer.state !== 'whole' && <Incomplete>{t(answer.state)}</Incomplete>}
      {answer && <ValueView value={answer.value} />}
    </form>
  );
}
