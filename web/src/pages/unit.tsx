// One unit of systemd on all nodes: its state, and actions on it, some nodes at a time.
import { useEffect, useRef, useState } from 'preact/hooks';

import type { Json } from '../api/api.ts';
import { broadcast, type Row, rowOf } from '../calls/broadcast.ts';
import { type JobNode, type Plan, planJob, startAsPlanned, targetMembers } from '../jobs/jobs.ts';
import { nodes } from '../cluster/live.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { CancelButton, ConnectionNote, useJob } from '../parts/followed_job.tsx';
import { Back } from '../parts/icon.tsx';
import { confirmPlan } from '../parts/job_plan.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { fleetOf, TargetPicker, useTargets } from '../parts/targets.tsx';
import type { Planned } from '../api/risks.ts';
import { link } from '../base/route.ts';
import { allowedMachines } from '../access/rules.ts';
import { may } from '../access/session.ts';
import { unitLogs, unitResult, unitsOf } from '../machines/systemd.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    all: 'All units', restart: 'Restart', start: 'Start', stop: 'Stop', status: 'Check status', node: 'Node', state: 'State', why: 'Reason', nodes: 'Nodes', log: 'Last log lines', cancel: 'Cancel', job: 'Job {id}',
    restartEffect: 'Restarts the unit {unit}. Each node waits until the unit is running.', startEffect: 'Starts the unit {unit}. Each node waits until the unit is running.', stopEffect: 'Stops the unit {unit}. If it is enabled, it will start again at the next boot.',
    reload: 'Reload', enable: 'Enable', disable: 'Disable', reloadEffect: 'Reloads the configuration of the unit {unit} without restarting it.',
    enableEffect: 'Makes the unit {unit} start at boot. This does not start it now.', disableEffect: 'Prevents the unit {unit} from starting at boot. This does not stop it now.',
    batches: ' The batch size is {batch}. The action stops if the number of failures exceeds {failures}.', looks: 'Viewing this unit requires the operator role or a rule.', role: 'Changing this unit requires the admin role or a rule.',
  },
  ru: {
    all: 'Все юниты', restart: 'Перезапустить', start: 'Запустить', stop: 'Остановить', status: 'Показать состояние', node: 'Узел', state: 'Состояние', why: 'Причина', nodes: 'Узлы', log: 'Последние строки лога', cancel: 'Отменить', job: 'Задание {id}',
    restartEffect: 'Перезапускает юнит {unit}. Каждый узел ждёт, пока он заработает.', startEffect: 'Запускает юнит {unit}. Каждый узел ждёт, пока он заработает.', stopEffect: 'Останавливает юнит {unit}. Вместе с машиной он может запуститься снова.',
    reload: 'Перечитать настройки', enable: 'Включить автозапуск', disable: 'Отключить автозапуск', reloadEffect: 'Юнит {unit} перечитает настройки без перезапуска.',
    enableEffect: 'Юнит {unit} будет запускаться при загрузке. Сейчас он не запускается.', disableEffect: 'Юнит {unit} не будет запускаться при загрузке. Сейчас он не останавливается.',
    batches: ' Одновременно: {batch}; при числе сбоев больше {failures} всё прекращается.', looks: 'Для просмотра юнита нужна роль operator или правило.', role: 'Для действий с юнитом нужна роль admin или правило.',
  },
});

const actions = ['restart', 'reload', 'start', 'stop', 'enable', 'disable'] as const;
type Action = (typeof actions)[number];
const isDestructive = (action: Action) => action === 'stop' || action === 'disable';

function rowOfJob(node: JobNode, isLost: boolean): Row {
  const isUnknown = node.outcome === 'unknown' || (isLost && !node.outcome);
  if (node.call && node.outcome && !isUnknown) return rowOf(node.call as Record<string, Json>);
  const why = node.waits_for ?? node.error;
  return { node: node.node_id, outcome: isUnknown ? 'unknown' : node.status === 'running' ? 'calling' : node.status, ...(why ? { problem: { title: why, status: 0 } } : {}) };
}

export function UnitPage({ name }: { name: string }) {
  const [states, setRows] = useState<Row[]>([]);
  const [error, setError] = useState<unknown>(null);
  const [isLooking, setBusy] = useState(false);
  const [isPlanning, setPlanning] = useState(false);
  const running = useRef(new AbortController());
  const machines = fleetOf(nodes.value);
  const changeable = allowedMachines('admin', `unit:${name}`);
  const readable = allowedMachines('operator', `unit:${name}`);
  const visible = machines.map((node) => node.node_id).filter((id) => readable?.has(id) ?? true);
  const targets = useTargets(machines, changeable, true);
  const [jobId, setJobId] = useState('');
  const followed = useJob(jobId);
  const { job } = followed;
  const changes = (job?.nodes ?? []).map((node) => rowOfJob(node, followed.isLost || followed.error !== null));
  const rows = [...new Map([...states, ...changes].map((row) => [row.node, row])).values()];
  const busy = isLooking || isPlanning || (jobId !== '' && followed.error === null && (job?.status ?? 'running') === 'running');

  const look = async () => {
    running.current.abort();
    const mine = (running.current = new AbortController());
    setBusy(true);
    setError(null);
    const refusing: string[] = [];
    const update = (row: Row) => {
      if (row.outcome === 'denied') refusing.push(row.node);
      if (!mine.signal.aborted) setRows((before) => [...before.filter((one) => one.node !== row.node), row]);
    };
    try {
      await broadcast({ method: 'system/service_action', params: { service_name: name, action: 'status' }, nodes: visible, skipOff: true }, update, mine.signal);
      // Older releases tell an operator only the state that their list of units has.
      if (refusing.length > 0 && may('operator'))
        await broadcast({ method: 'system/list_services', params: { pattern: name }, nodes: [...refusing] }, update, mine.signal);
    } catch (problem) {
      if (!mine.signal.aborted) setError(problem);
    }
    if (running.current !== mine) return;
    setRows((before) => before.map((row) => (row.outcome === 'calling' ? { ...row, outcome: 'unknown' } : row)));
    setBusy(false);
  };
  const known = visible.length > 0;
  const lookAgain = () => {
    setJobId('');
    look();
  };
  useEffect(() => {
    if (known) look();
    return () => running.current.abort();
  }, [known]);

  const act = async (action: Action) => {
    const { batch, maxFailures } = targets;
    const request = { unit: { name, action }, ...targetMembers(targets) };
    const confirm = (planned: Planned<Plan>) => confirmPlan(planned, {
      title: t(action),
      effect: t(`${action}Effect`, { unit: name }) + (batch ? t('batches', { batch, failures: maxFailures }) : ''),
      command: ['p2p_admin unit', action, quoted(name), targets.options].filter(Boolean).join(' '),
      danger: isDestructive(action),
      start: startAsPlanned(request),
      follow: (id) => {
        setRows(rows); // with the results of the job before
        setJobId(id);
      },
    });
    setError(null);
    setPlanning(true);
    await planJob(request).then(confirm).catch(setError);
    setPlanning(false);
  };
  const stateOf = (row: Row) => unitResult(row)?.active_state ?? unitsOf([row])[0]?.states[0]?.state ?? row.outcome;
  // "active running, enabled", but not "failed failed"
  const subOf = (row: Row) => [unitResult(row)?.sub_state.replace(stateOf(row), ''), unitResult(row)?.unit_file_state].filter(Boolean).join(', ');
  const reasonOf = (row: Row) => [unitResult(row)?.reason || (row.problem?.detail ?? row.problem?.title), unitResult(row)?.warning].filter(Boolean).join('; ');
  const columns: Column<Row>[] = [
    { id: 'node', title: t('node'), value: (row) => row.node, cell: (row) => <a href={link(['nodes', row.node])}>{row.node}</a> },
    { id: 'state', title: t('state'), value: stateOf, cell: (row) => <>{row.outcome === 'failed' && stateOf(row) !== 'failed' && <><Status of="failed" /> </>}<Status of={stateOf(row)} /> <small>{subOf(row)}</small></> },
    { id: 'why', title: t('why'), value: reasonOf, cell: (row) => <span class="wrap">{reasonOf(row)}</span> },
  ];
  const sorted = rows.toSorted((a, b) => Number(!reasonOf(a)) - Number(!reasonOf(b)) || a.node.localeCompare(b.node, undefined, { numeric: true }));
  const hints = new Set(rows.map((row) => (row.problem as { hint?: string } | undefined)?.hint).filter(Boolean));
  return (
    <>
      <Back href={link(['units'])}>{t('all')}</Back>
      <h1>{name}</h1>
      {changeable?.size === 0 && <p class="note warn">{t(readable?.size === 0 ? 'looks' : 'role')}</p>}
      <form class="call" onSubmit={(event) => event.preventDefault()}>
        <TargetPicker targets={targets} most={64} />
        <div class="row">
          {actions.map((action) => (
            <button key={action} type="button" class={isDestructive(action) ? 'danger' : ''} disabled={busy || !targets.isReady} onClick={() => act(action)}>{t(action)}</button>
          ))}
          <button type="button" disabled={busy || !known} onClick={lookAgain}>{t('status')}</button>
          {job?.status === 'running' && <CancelButton job={job} />}
          {isLooking && <button type="button" onClick={() => running.current.abort()}>{t('cancel')}</button>}
        </div>
        <CommandLine command={`p2p_admin unit status ${quoted(name)}${readable?.size ? ` --node ${quoted(visible.join(','))}` : ''}`} />
      </form>
      {error !== null && <ProblemBox error={error} />}
      {jobId && <p><a href={link(['jobs', jobId])}>{t('job', { id: jobId })}</a></p>}
      <ConnectionNote of={followed} />
      {sorted.length > 0 && <Table label={t('nodes')} rows={sorted} columns={columns} id={(row) => row.node} />}
      {[...hints].map((hint) => <p key={hint} class="note warn">→ {hint}</p>)}
      {unitLogs(sorted).map(({ nodes: same, text }) => (
        <figure key={same[0]}>
          <figcaption>{t('log')}: {same.join(', ')}</figcaption>
          <pre tabIndex={0} aria-label={`${t('log')}: ${same.join(', ')}`}>{text}</pre>
        </figure>
      ))}
    </>
  );
}
