// Requests to the node that serves this page. The session cookie is the credential; scripts cannot read it.
import { jsonText, parseExact } from './exact_json.ts';
import type { components } from './openapi.d.ts';

/** The schemas of /openapi.json. A response without a name is listed under its operationId. */
export type Schemas = components['schemas'];
type Complete<T> = { [Name in keyof T]-?: Complete<T[Name]> };
/** A built-in method returns all members, although its schema requires none. */
export type ResultOf<Id extends keyof Schemas & `system_${string}`> = Complete<Schemas[Id]['result']>;

/** A problem document (RFC 9457), as every error of the API has it. Those that the page makes itself have fewer members. */
export type Problem = Partial<Schemas['Problem']> & Pick<Schemas['Problem'], 'title' | 'status'>;

export class ApiError extends Error {
  constructor(readonly problem: Problem) {
    super(problem.detail ?? problem.title);
  }
}

/** Whether the node has rejected a request. After any other error, the request may have taken effect. */
export const isRefusal = (error: unknown): error is ApiError => error instanceof ApiError && error.problem.status >= 400 && error.problem.status < 500;

/** Only documents that are read exactly contain bigints (exact_json.ts). */
export type Json = null | boolean | number | bigint | string | Json[] | { [name: string]: Json };

interface Options {
  headers?: Record<string, string>;
  signal?: AbortSignal;
}

let logins = 0; // that the node has accepted
let onUnauthenticated = async () => {};
/** `act` is called when a request was refused because nobody is logged in, and may log in again. */
export function whenUnauthenticated(act: () => Promise<void>): void {
  onUnauthenticated = act;
}

async function problemOf(response: Response): Promise<Problem> {
  const body = (await response.json().catch(() => null)) as { error?: { data?: Problem; message?: string } } & Problem;
  const problem = body?.error?.data ?? body;
  return problem?.title ? problem : { title: body?.error?.message ?? response.statusText, status: response.status };
}

/** The browser's own words for this, such as "Failed to fetch", tell a user nothing. */
export const noResponse = (detail = 'The connection to the node has failed or was cut.'): ApiError => new ApiError({ title: 'The node is not responding', status: 0, detail });

/** For the error with which the reading of a body ends. */
export function explainCut(error: unknown): never {
  throw error instanceof TypeError ? noResponse() : error;
}

const longestSilence = 32_000; // a node sends a keep-alive on a stream every 15 s

/** Runs requests that fail with status 0 when the node is silent for too long. `heard` starts that time again. */
export async function unlessSilent<T>(work: (signal: AbortSignal, heard: () => void) => Promise<T>, outer?: AbortSignal): Promise<T> {
  const silence = new AbortController();
  let timer = 0;
  const heard = () => {
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), longestSilence);
  };
  heard();
  try {
    return await work(outer ? AbortSignal.any([outer, silence.signal]) : silence.signal, heard);
  } catch (error) {
    throw silence.signal.aborted ? noResponse(`no response for ${longestSilence / 1000} s`) : error;
  } finally {
    clearTimeout(timer);
  }
}

/** The response, or an ApiError when it is not a success or there is none. */
export async function send(verb: string, path: string, body?: unknown, options: Options = {}, mayRepeat = true): Promise<Response> {
  const headers: Record<string, string> = { Accept: 'application/json', ...options.headers };
  const loginsBefore = logins;
  if (verb !== 'GET') headers['X-P2P-CSRF'] = '1';
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  let response: Response;
  try {
    const content = body === undefined ? null : jsonText(body);
    response = await fetch(path, { method: verb, headers, body: content, signal: options.signal ?? null });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw noResponse();
  }
  const isLogin = /^\/auth\/(session|claim|sso)/.test(path);
  if (response.ok && isLogin && verb === 'POST') logins++;
  if (response.ok) return response;
  const problem = await problemOf(response);
  if (response.status === 401 && !isLogin && mayRepeat) {
    await onUnauthenticated();
    if (logins !== loginsBefore) return send(verb, path, body, options, false); // else the refusal had another cause
  }
  throw new ApiError(problem);
}

export async function get<T>(path: string, options?: Options): Promise<T> {
  return (await send('GET', path, undefined, options)).json().catch(explainCut);
}
export async function getExact<T>(path: string, options?: Options): Promise<T> {
  return parseExact(await (await send('GET', path, undefined, options)).text().catch(explainCut)) as T;
}
export async function post<T>(path: string, body: unknown = {}, options?: Options): Promise<T> {
  return (await send('POST', path, body, options)).json().catch(explainCut);
}

/** The accounts of the nodes for two pages of one list. A node that either page lacks stays missing. */
export function mergedNodes<Account extends { node_id: string; outcome: string }>(first: Account[], second: Account[]): Account[] {
  const nodes = new Map(first.map((node) => [node.node_id, node]));
  for (const node of second) if ((nodes.get(node.node_id)?.outcome ?? 'ok') === 'ok') nodes.set(node.node_id, { ...nodes.get(node.node_id), ...node });
  return [...nodes.values()];
}

/** A list with the rows of all its pages in `member`. */
export async function getAll<T>(path: string, member: keyof T, options?: Options): Promise<T> {
  type Page = T & { next_cursor?: string | null; nodes?: { node_id: string; outcome: string }[] };
  const first = `${path}${path.includes('?') ? '&' : '?'}limit=1000`;
  const all = await get<Page>(first, options);
  for (let cursor = all.next_cursor; cursor; ) {
    const page = await get<Page>(`${first}&${query({ cursor })}`, options);
    (all[member] as unknown[]).push(...(page[member] as unknown[]));
    if (member !== 'nodes' && all.nodes && page.nodes) Object.assign(all, { nodes: mergedNodes(all.nodes, page.nodes) });
    cursor = page.next_cursor;
  }
  return all;
}

/** A query string without the empty parameters. A list repeats its parameter. */
export function query(parameters: Record<string, string | string[]>): string {
  return Object.entries(parameters).flatMap(([name, values]) => [values].flat().filter(Boolean).map((value) => `${name}=${encodeURIComponent(value)}`)).join('&');
}

/** The lines of a streamed response, as they come. `heard` is also called for keep-alives. */
export async function* lines(response: Response, exact = false, heard = () => {}): AsyncGenerator<Json> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(explainCut);
      heard();
      const whole = (rest + (value ?? '')).split('\n');
      rest = done ? '' : (whole.pop() ?? '');
      for (const line of whole) if (line.trim()) yield exact ? parseExact(line) : (JSON.parse(line) as Json);
      if (done) return;
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** A path with its parts and parameters escaped: path`/methods/${name}` */
export function path(parts: TemplateStringsArray, ...values: string[]): string {
  return parts.reduce((all, part, at) => all + encodeURIComponent(values[at - 1] ?? '') + part);
}
