// Calls of methods, and the same call as text for the command line and for programs.
import { ApiError, type Json, lines, noResponse, path, type Problem, send } from '../api/api.ts';
import { jsonText } from '../api/exact_json.ts';
import { quoted } from '../parts/copy.tsx';

export type Parameters = { [name: string]: Json };

export interface Outcome {
  /** Beside a problem: the items that a stream has sent before it. */
  result?: Json;
  problem?: Problem;
  node: string;
  via: string;
  trace: string;
  ms: number;
}
interface Watcher {
  item?: (item: Json) => void;
  progress?: (value: number, text: string) => void;
  signal?: AbortSignal;
  /** Long integers of the result are bigints. */
  exact?: boolean;
}

/** Only the last line tells that a stream is complete. */
async function readResult(response: Response, items: Json[], watcher: Watcher): Promise<Json> {
  for await (const line of lines(response, watcher.exact)) {
    const entry = line as Record<string, Json>;
    if ('item' in entry) {
      items.push(entry['item']!);
      watcher.item?.(entry['item']!);
    } else if ('progress' in entry) {
      const progress = entry['progress'] as { value: number; text: string };
      watcher.progress?.(progress.value, progress.text);
    } else if (entry['error']) throw new ApiError((entry['error'] as unknown as { data: Problem }).data);
    else return items.length > 0 ? items : (entry['result'] ?? null);
  }
  throw noResponse();
}

/** `target`: a node, a role, or empty for the node's own choice. Items of a stream become the result at the end. */
export async function callMethod(method: string, params: Parameters, target: string, watcher: Watcher = {}): Promise<Outcome> {
  const [service = '', name = ''] = method.split('/');
  const started = performance.now();
  const headers: Record<string, string> = { Accept: 'application/x-ndjson' };
  if (target) headers['X-P2P-Target'] = target;
  const options = watcher.signal ? { headers, signal: watcher.signal } : { headers };
  let response: Response;
  try {
    response = await send('POST', path`/rpc/${service}/${name}`, { params }, options);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const trace = error.problem.trace_id ?? '';
    return { problem: error.problem, node: '', via: '', trace, ms: performance.now() - started };
  }
  const outcome: Outcome = {
    node: response.headers.get('X-P2P-Node') ?? '',
    via: response.headers.get('X-P2P-Path') ?? '',
    trace: response.headers.get('X-Trace-Id') ?? '',
    ms: 0,
  };
  const items: Json[] = [];
  try {
    outcome.result = await readResult(response, items, watcher);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    outcome.problem = error.problem;
    if (items.length > 0) outcome.result = items;
  }
  outcome.ms = performance.now() - started;
  return outcome;
}

/** `key=value`, as the command line reads it back to the same value. */
export function commandWords(params: Parameters): string[] {
  return Object.entries(params).map(([name, value]) => {
    const plain = typeof value === 'string' ? !value.startsWith('@') : typeof value !== 'object';
    return quoted(plain ? `${name}=${String(value)}` : `${name}:=${jsonText(value)}`);
  });
}

export function asCommand(method: string, params: Parameters, target: string): string {
  const words = ['p2p_admin', 'call', method.replace('/', '.'), ...commandWords(params)];
  if (target) words.push('--target', quoted(target));
  return words.join(' ');
}

export function asCurl(method: string, params: Parameters, target: string): string {
  const header = target ? ` -H ${quoted(`X-P2P-Target: ${target}`)}` : '';
  return (
    `curl ${quoted(`${location.origin}/rpc/${method}`)} -H "Authorization: Bearer $TOKEN"` +
    ` -H 'Content-Type: application/json'${header} -d ${quoted(jsonText({ params }))}`
  );
}

export function asPython(method: string, params: Parameters, target: string): string {
  const [service, name] = method.split('/');
  const words = Object.entries(params).map(([key, value]) => `${key}=${pythonText(value)}`);
  return `await self.proxy.${service}${target ? `[${jsonText(target)}]` : ''}.${name}(${words.join(', ')})`;
}

function pythonText(value: Json): string {
  if (value === null) return 'None';
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  if (Array.isArray(value)) return `[${value.map(pythonText).join(', ')}]`;
  if (typeof value === 'object')
    return `{${Object.entries(value).map(([key, one]) => `${jsonText(key)}: ${pythonText(one)}`).join(', ')}}`;
  return jsonText(value);
}
