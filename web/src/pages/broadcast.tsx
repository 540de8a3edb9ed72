// Calls one method on many nodes, and shows who answered what.
import { useEffect, useState } from 'preact/hooks';

import { isRefusal, path, type Schemas, send } from '../api/api.ts';
import { ApiError } from '../api/api.ts';
import { broadcast, checkSelectors, followBroadcast, grouped, type Order, type Row } from '../calls/broadcast.ts';
import { commandWords, type Parameters } from '../calls/call.ts';
import { jsonText } from '../api/exact_json.ts';
import { nodes } from '../cluster/live.ts';
import type { Method } from '../api/model.ts';
import { useAction } from '../parts/action.ts';
import { CommandLine } from '../parts/copy.tsx';
import { ask } from '../parts/dialog.tsx';
import { Fields, SecretSwitch, shownParameters, useParameters } from '../parts/form.tsx';
import { Icon } from '../parts/icon.tsx';
import { useDocument, useExactDocument } from '../parts/loaded.ts';
import { Names } from '../parts/names.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { lookOf, Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { fleetOf, TargetPicker, useTargets } from '../parts/targets.tsx';
import { ValueView } from '../parts/value.tsx';
import { parameter, setParameters } from '../base/route.ts';
import { allowedMachines } from '../access/rules.ts';
import { csv, download } from '../base/table_file.ts';
import { number, texts } from '../base/texts.ts';

const t = texts({
  en: {
    title: 'Broadcast', method: 'Method', run: { one: 'Call on {n} node', other: 'Call on {n} nodes' }, stop: 'Cancel',
    complete: 'The broadcast is complete: {n} of {total} succeeded.', incomplete: 'The broadcast is incomplete: {n} of {total} succeeded.', away: 'Roaming machines that are away:',
    node: 'Node', state: 'State', time: 'Duration', answer: 'Result', retry: { one: 'Retry the failed node', other: 'Retry the {n} failed nodes' }, answers: 'Results',
    same: { one: '{n} node: {names}', other: '{n} nodes with the same result: {names}' }, role: 'Broadcasts require the operator role, and this method requires the {role} role.', rows: 'Results by node',
    effect: '{method} will run on each of these nodes. It requires the admin role, and may change them.', continues: 'The node continues the broadcast if you leave this page.', call: 'Call {id}',
  },
  ru: {
    title: 'Рассылка', method: 'Метод', run: { one: 'Вызвать на {n} узле', other: 'Вызвать на {n} узлах' }, stop: 'Отменить', node: 'Узел', state: 'Состояние', time: 'Время', answer: 'Ответ',
    complete: 'Рассылка выполнена: успешно {n} из {total}.', incomplete: 'Рассылка выполнена не полностью: успешно {n} из {total}.', away: 'Мобильные машины не на связи:',
    retry: { one: 'Повторить на {n} узле со сбоем', other: 'Повторить на {n} узлах со сбоем' }, answers: 'Ответы',
    same: { one: '{n} узел: {names}', few: '{n} узла с одним ответом: {names}', many: '{n} узлов с одним ответом: {names}', other: '{n} узла с одним ответом: {names}' },
    role: 'Вызовы на многих узлах требуют роли operator, а этот метод — роли {role}.', rows: 'Узлы и их ответы',
    effect: '{method} выполнится на каждом из этих узлов. Метод требует роли admin и может их изменить.', continues: 'Узел продолжит рассылку, даже если вы уйдёте с этой страницы.',
    call: 'Вызов {id}',
  },
});

export function Broadcast() {
  const list = useDocument<Schemas['MethodList']>('/methods?limit=1000');
  const name = parameter('method') || 'system/ping';
  const methods = list.data?.methods.filter((method) => method.broadcastable) ?? [];
  const [service = '', short = ''] = name.split('/');
  const known = methods.some((method) => method.method === name);
  const detail = useExactDocument<Method>(known ? `/methods/${encodeURIComponent(service)}/${encodeURIComponent(short)}` : null);
  return (
    <>
      <h1>{t('title')}</h1>
      {list.error !== null && <ProblemBox error={list.error} />}
      <div class="field">
        <label for="method">{t('method')}</label>
        <select id="method" value={name} onChange={(event) => setParameters({ method: event.currentTarget.value, params: '', id: '' })}>
          {methods.map((method) => <option key={method.method}>{method.method}</option>)}
        </select>
      </div>
      {detail.data && <Sender key={detail.data.method} method={detail.data} />}
    </>
  );
}

/** The results of one broadcast and its retries. The address has their ids, so that they return after a reload. */
function useResults() {
  const [rows, setRows] = useState<Row[]>([]);
  const [away, setAway] = useState<string[]>([]);
  const action = useAction();
  const [page] = useState(() => new AbortController());
  const update = (row: Row) => setRows((before) => [...before.filter((one) => one.node !== row.node), row]);
  const read = (work: () => Promise<string[]>, earlier = '') => action.run(async () => {
    let unanswered = 'unknown'; // the call may have run
    setAway([]);
    try {
      setAway(await work());
    } catch (problem) {
      if (isRefusal(problem) && parameter('id') === earlier) unanswered = 'skipped';
      throw problem;
    } finally {
      setRows((before) => before.map((row) => (row.outcome === 'calling' ? { ...row, outcome: unanswered } : row)));
    }
  });
  const start = (order: Order, isRetry: boolean) => {
    const earlier = isRetry ? parameter('id') : '';
    return read(() => {
      if (!isRetry) setRows([]);
      setParameters({ id: earlier });
      return broadcast({ ...order, onDetached: (id) => setParameters({ id: earlier ? `${earlier},${id}` : id }) }, update, page.signal);
    }, earlier);
  };
  const followAll = async () => {
    let lastAway: string[] = [];
    for (const id of parameter('id').split(',')) lastAway = await followBroadcast(id, update, page.signal);
    return lastAway;
  };
  useEffect(() => {
    if (parameter('id')) void read(followAll);
    return () => page.abort();
  }, []);
  return { rows, away, start, isRunning: action.isBusy, error: action.error };
}

function Sender({ method }: { method: Method }) {
  const [params, setParams] = useParameters(`broadcast/${method.method}`, method.params_schema);
  const { rows, away, start, isRunning, error } = useResults();
  /** A retry repeats this, whatever the form holds by now. */
  const [sent, setSent] = useState<{ order: Order; command: string } | null>(null);
  const action = useAction();
  const offering = fleetOf(nodes.value).filter((node) => method.nodes.includes(node.node_id) || node.status !== 'alive');
  const machines = allowedMachines(method.role === 'admin' ? 'admin' : 'operator', `call:${method.method}`);
  const targets = useTargets(offering, machines);
  const { nodes: chosen, batch, maxFailures } = targets;
  const name = method.method.replace('/', '.');
  const command = ['p2p_admin broadcast', name, ...commandWords(shownParameters(params, method.params_schema)), '--include-self', targets.options].filter(Boolean).join(' ');
  const propose = async () => {
    if (isRunning || !targets.isReady) return;
    const order = { method: method.method, params, nodes: chosen, batch, maxFailures, exact: true, skipOff: true };
    if (targets.isNamed) await checkSelectors(order, targets.select);
    const run = async () => {
      setSent({ order, command });
      void start(order, false);
    };
    if (method.role !== 'admin') return run();
    ask({ title: t('run', { n: chosen.length }), effect: t('effect', { method: name }), nodes: chosen, command, run });
  };
  const id = parameter('id').split(',').at(-1)!;
  const failed = rows.filter((row) => !['ok', 'calling', 'unknown'].includes(row.outcome)).map((row) => row.node);
  return (
    <>
      <p><Sentence text={method.description} /></p>
      {machines?.size === 0 && <p class="note warn">{t('role', { role: method.role })}</p>}
      <form class="call" onSubmit={action.submit(propose)}>
        {method.params_schema && <Fields schema={method.params_schema} value={params} change={(value) => setParams((value ?? {}) as Parameters)} pointer="" errors={rows.find((row) => row.problem?.errors)?.problem?.errors ?? []} />}
        <SecretSwitch params={params} schema={method.params_schema} />
        <TargetPicker targets={targets} most={64} />
        <div class="row">
          <button class="primary" disabled={isRunning || !targets.isReady}>{t('run', { n: chosen.length })}</button>
          {isRunning && id && <button type="button" onClick={() => action.run(() => send('DELETE', path`/admin/broadcast/${id}`))}>{t('stop')}</button>}
          {!isRunning && sent && failed.length > 0 && <button type="button" onClick={() => start({ ...sent.order, nodes: failed }, true)}>{t('retry', { n: failed.length })}</button>}
          {isRunning && id && <small>{t('continues')}</small>}
        </div>
        <CommandLine command={command} />
      </form>
      {(action.error ?? error) !== null && <ProblemBox error={action.error ?? error} />}
      {rows.length > 0 && !isRunning && <Verdict rows={rows} away={away} />}
      {rows.length > 0 && <Answers rows={rows} name={name} call={sent?.command ?? t('call', { id })} />}
    </>
  );
}

function Verdict({ rows, away }: { rows: Row[]; away: string[] }) {
  const n = rows.filter((row) => row.outcome === 'ok').length;
  const isComplete = n > 0 && n + away.length === rows.length;
  const { tone, icon } = lookOf(isComplete ? 'ok' : 'failed');
  return (
    <p class={`note ${tone}`} role="status">
      <b><Icon of={icon} /> {t(isComplete ? 'complete' : 'incomplete', { n, total: rows.length })}</b> {away.length > 0 && <>{t('away')} <Names of={away} /></>}
    </p>
  );
}

function shortText(row: Row): string {
  const text = row.problem ? (row.problem.detail ?? row.problem.title) : row.outcome === 'calling' ? '' : jsonText(row.result ?? null);
  return text.length > 200 ? `${text.slice(0, 200)} …` : text;
}

/** `call`: which one these are the results of, since the form may have changed. */
function Answers({ rows, name, call }: { rows: Row[]; name: string; call: string }) {
  const columns: Column<Row>[] = [
    { id: 'node', title: t('node'), value: (row) => row.node },
    { id: 'state', title: t('state'), value: (row) => row.outcome, cell: (row) => <Status of={row.outcome} /> },
    { id: 'time', title: t('time'), value: (row) => row.ms, cell: (row) => (row.ms == null ? '' : `${number(row.ms, 1)} ms`), numeric: true },
    { id: 'answer', title: t('answer'), value: shortText, cell: (row) => <code class="wrap">{shortText(row)}</code> },
  ];
  const sorted = rows.toSorted((a, b) => a.node.localeCompare(b.node, undefined, { numeric: true }));
  const groups = grouped(sorted);
  const saveJson = () => download(`${name}.json`, 'application/json', jsonText(sorted, 2));
  const saveCsv = () => download(`${name}.csv`, 'text/csv', csv(['node', 'outcome', 'ms', 'answer'], sorted.map((row) => [row.node, row.outcome, row.ms, row.problem?.detail ?? row.result])));
  return (
    <section>
      <div class="row">
        <h2>{t('answers')}</h2>
        <button type="button" class="small" onClick={saveJson}>JSON</button>
        <button type="button" class="small" onClick={saveCsv}>CSV</button>
      </div>
      <p><small><code class="wrap">{call}</code></small></p>
      <Table label={t('rows')} rows={sorted} columns={columns} id={(row) => row.node} />
      {groups.map(({ answer, nodes: same }) => (
        <details key={same[0]} open={groups.length === 1}>
          <summary>
            <Status of={answer.outcome} /> {t('same', { n: same.length, names: same.join(', ') })}
          </summary>
          {answer.problem ? <ProblemBox error={new ApiError(answer.problem)} /> : <ValueView value={answer.result ?? null} />}
        </details>
      ))}
    </section>
  );
}
