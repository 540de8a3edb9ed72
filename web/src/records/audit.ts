// Records of the audit log, told with the words of the command line.
import { commandWords } from '../calls/call.ts';
import type { Json, Schemas } from '../api/api.ts';
import { quoted } from '../parts/copy.tsx';

export type AuditEntry = Schemas['AuditRecord'];
export type AuditList = Schemas['listAudit'] & Partial<Schemas['listClusterAudit']>;

/** Hashes as `deploy` shows them. */
const withShortHashes = (text: string) => text.replace(/\b([0-9a-f]{7})[0-9a-f]{57}\b/g, '$1');

/** For a token the actor is whom it is for. */
export function whoDid({ action, actor, params }: AuditEntry): string {
  const issuer = params?.['issued_by'];
  return action === 'token.issue' && typeof issuer === 'string' ? issuer : actor;
}

/** A job, or its command on one node. The node that keeps the job has the command in the record of its start. */
function textOfJob(params: NonNullable<AuditEntry['params']>, job: string): string {
  const { command, script, runbook } = params;
  const { unit, reboot, patch, config, params: values = {} } = params as Record<string, Record<string, Json> | undefined>;
  if (runbook) return `${['run --runbook', runbook, ...commandWords(values)].join(' ')}: job ${job}`;
  if (unit) return `${String(unit['action'])} the unit ${String(unit['name'])}: job ${job}`;
  if (config) return `${['config', ...commandWords(config)].join(' ')}: job ${job}`;
  if (patch) return `${['patch', ...commandWords(patch)].join(' ')}: job ${job}`;
  if (reboot) return `${['reboot', ...commandWords(reboot)].join(' ')}: job ${job}`;
  const words = params['args'] ?? params['arguments'];
  const given = Array.isArray(words) && words.length > 0 ? ` with arguments ${words.map((word) => quoted(String(word))).join(' ')}` : '';
  if (typeof command === 'string') return `run${given} -- ${command}`;
  return typeof script === 'string' ? `run a script${given}: ${script}` : `run${given}, for job ${job}`;
}

/** The id of the shell that a record is about. Its recording is on the node that is the record's object. */
export function recordingOf({ starts, action: recorded, params = {} }: AuditEntry): string | undefined {
  const action = starts ?? recorded;
  const given = params['params'] as { attach?: Json; id?: Json } | undefined;
  const id = action === 'channel.recording' ? given?.id : action === 'channel.shell' || action === 'shell.end' ? (given?.attach ?? params['id']) : undefined;
  return typeof id === 'string' ? id : undefined;
}

const startOf = ({ ts, params }: AuditEntry): string => String(params?.['opened_at'] ?? ts);
const opensShell = (entry: AuditEntry): boolean => entry.action !== 'shell.end' && recordingOf(entry) === entry.params?.['id'];
/** How much a record says about the state of its shell. A failed attempt to reconnect says the least. */
const weightOf = ({ outcome, state }: AuditEntry): number => (state === 'running' ? 2 : ({ ended: 4, revoked: 3, closed: 1, started: 1 }[outcome] ?? 0));

/** Replaces the records of each user and shell by one, at the time of its start. Newest first, as `entries` are. */
export function withMergedShells(entries: AuditEntry[]): AuditEntry[] {
  const merged: AuditEntry[] = [];
  const shells = new Map<string, AuditEntry[]>();
  for (const entry of entries) {
    const id = entry.decision !== 'deny' && (entry.starts ?? entry.action) !== 'channel.recording' && recordingOf(entry);
    const key = JSON.stringify([entry.actor, entry.object, id]);
    if (id) shells.set(key, [...(shells.get(key) ?? []), entry]);
    else merged.push(entry);
  }
  for (const records of shells.values()) {
    const last = records.reduce((best, entry) => (weightOf(entry) > weightOf(best) ? entry : best));
    const first = (records.some(opensShell) ? records.filter(opensShell) : records).reduce((best, entry) => (startOf(entry) < startOf(best) ? entry : best));
    merged.push({ ...last, ts: startOf(first), node: last.object, params: { ...first.params, reason: last.params?.['reason'] ?? null } });
  }
  return merged.sort((a, b) => Number(a.ts < b.ts) - Number(a.ts > b.ts));
}

export function textOfAct(entry: AuditEntry): string {
  const { starts, action: recorded, object, params = {} } = entry;
  const action = starts ?? recorded;
  const shell = recordingOf(entry);
  if (shell && action === 'channel.recording') return `read the recording ${shell} on ${object}`;
  if (shell) {
    const service = params['in'] ?? (params['params'] as { in?: Json } | undefined)?.in;
    const notes = [shell !== params['id'] && 'attached again', params['as'] && `as ${params['as']}`, service && `in ${service}`, params['reason'] && `ended: ${params['reason']}`];
    return [`used a shell, see: shell ${object} --replay ${shell}`, ...notes.filter(Boolean).map((note) => `(${note})`)].join(' ');
  }
  if (action === 'recording.removed') return `removed the recording ${object}: ${String(params['reason'])}`;
  if (action === 'files.write' || action === 'files.read') {
    const count = Number(params['file_count'] ?? 0);
    return `cp ${action === 'files.write' ? 'wrote' : 'read'} ${count} ${count === 1 ? 'file' : 'files'} on ${object}`;
  }
  const at = object.lastIndexOf('@');
  const name = at < 0 ? object : object.slice(0, at); // system/ping@web-1, or of a broadcast system/ping@3
  const method = name.replace('/', '.');
  if (action === 'job.start') return textOfJob(params, object);
  if (action === 'job.read') return `read the output of job ${object}`;
  if (action === 'job.end') {
    const listOf = (name: string): string[] => (Array.isArray(params[name]) ? params[name].map(String) : []);
    const phrase = (words: string, nodes: string[]): string => (nodes.length > 0 ? `, ${words} ${nodes.join(', ')}` : '');
    const notRun = listOf('not_run');
    const failed = phrase('failed on', listOf('failed').filter((node) => !notRun.includes(node))) + phrase('not run on', notRun);
    return `${String(params['ok'])} of ${String(params['nodes'])} ok${failed}: job ${object}`;
  }
  if (action === 'broadcast' && at >= 0) return `broadcast ${method} on ${object.slice(at + 1)} nodes`;
  if (action !== 'rpc') return object && object !== '-' ? `${action} ${withShortHashes(object)}` : action;
  if (method === 'system.execute_command' && typeof params['command'] === 'string') return `run -- ${params['command']}`;
  if (method === 'system.start_command') return textOfJob(params, String(params['job']));
  if (method === 'system.service_action' && typeof params['action'] === 'string') return `unit ${params['action']} ${String(params['service_name'])}`;
  const given = Object.fromEntries(Object.entries(params).filter(([, value]) => value !== null));
  return ['call', method, ...commandWords(given as Record<string, Json>)].join(' ');
}
