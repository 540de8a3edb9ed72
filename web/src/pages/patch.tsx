// The updates that wait on each machine, and a job that installs them after showing the node's plan.
import type { Schemas } from '../api/api.ts';
import { factsPath, listOf, type MachineFacts, plainFact } from '../machines/facts.ts';
import { milliseconds, planJob, startAsPlanned, startJob, targetMembers } from '../jobs/jobs.ts';
import { nodes } from '../cluster/live.ts';
import { useAction } from '../parts/action.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { useDraft } from '../parts/draft.ts';
import { FactValue } from '../parts/fact.tsx';
import { format } from '../parts/formats.ts';
import { WarningIcon } from '../parts/icon.tsx';
import { Incomplete } from '../parts/incomplete.tsx';
import { confirmPlan, noRestartOptions, openJob, restartOptions, Switch } from '../parts/job_plan.tsx';
import { useEvery, useList } from '../parts/loaded.ts';
import { Names } from '../parts/names.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { Status } from '../parts/status.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { fleetOf, TargetPicker, type Targets, useTargets } from '../parts/targets.tsx';
import { link } from '../base/route.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import { duration } from '../base/units.ts';

const t = texts({
  en: {
    title: 'Updates', role: 'Installing updates requires the admin role.', install: 'Install updates', plan: 'Show the plan', preview: 'List what would be installed', onlySecurity: 'Only security updates', reboot: 'Reboot where needed',
    timeout: 'Time limit per machine', wait: 'Wait for machines that are off', check: 'Command that must succeed afterwards (runs as root)', confirm: { one: 'Patch {n} machine', other: 'Patch {n} machines' },
    effect: 'Each machine refreshes its package lists and installs the updates, except for held packages and p2p-admin. The job continues if you close this page.', reboots: 'Machines that need a reboot will be rebooted.',
    machine: 'Machine', count: 'Waiting', security: 'Security', age: 'Age of the lists', pending: 'Needs a reboot', packages: 'Packages, security updates first', fresh: 'under 1 h',
    unknown: 'Not known: the machine has no apt or dnf, or has not reported its updates.',
    chosen: 'Only the machines that are selected below are shown: {n} of {total}.',
  },
  ru: {
    title: 'Обновления', role: 'Для установки обновлений нужна роль admin.', install: 'Установка обновлений', plan: 'Показать план', preview: 'Показать, что будет установлено', onlySecurity: 'Только обновления безопасности', reboot: 'Перезагрузить, где нужно',
    timeout: 'Предел времени на каждой машине', wait: 'Ждать выключенные машины', check: 'Команда проверки после установки (от имени root)', confirm: { one: 'Обновить {n} машину', many: 'Обновить {n} машин', other: 'Обновить {n} машины' },
    effect: 'Каждая машина обновляет списки пакетов и устанавливает обновления, кроме зафиксированных пакетов и p2p-admin. Задание продолжается и без этой страницы.', reboots: 'Машины, которым нужна перезагрузка, будут перезагружены.',
    machine: 'Машина', count: 'Ожидают', security: 'Безопасность', age: 'Возраст списков', pending: 'Нужна перезагрузка', packages: 'Пакеты, сначала обновления безопасности', fresh: 'менее 1 ч',
    unknown: 'Нет данных: на машине нет apt и dnf, или она не сообщила об обновлениях.',
    chosen: 'Показаны только выбранные ниже машины: {n} из {total}.',
  },
});

export function Patch() {
  const targets = useTargets(fleetOf(nodes.value), null, true);
  return (
    <>
      <h1>{t('title')}</h1>
      <WaitingUpdates targets={targets} />
      <section>
        <h2>{t('install')}</h2>
        {may('admin') ? <PatchForm targets={targets} /> : <p class="note warn">{t('role')}</p>}
      </section>
    </>
  );
}

const oldListHours = 7 * 24;
const packagesOf = ({ facts }: MachineFacts) => [...new Set([...listOf(facts['updates.security']), ...listOf(facts['updates.packages'])])];

function listAge({ facts }: MachineFacts) {
  const hours = facts['updates.lists_age_hours'];
  if (typeof hours !== 'number') return '–';
  const text = hours < 1 ? t('fresh') : duration(hours * 3600);
  return hours > oldListHours ? <span class="warn"><WarningIcon /> {text}</span> : text;
}

function WaitingUpdates({ targets: { nodes: among, isNamed } }: { targets: Targets }) {
  const { data, error, refresh } = useList<Schemas['listFacts']>(factsPath(['updates.*', 'reboot.pending']), 'machines');
  useEvery(30_000, refresh);
  const rows = data?.machines.filter((one) => among.includes(one.node_id)) ?? [];
  const fact = (id: string, title: string): Column<MachineFacts> => ({ id, title, value: (one) => plainFact(one.facts[id]), cell: (one) => <FactValue machine={one} name={id} />, numeric: true });
  const whyUnknown = (one: MachineFacts) => <span class="mute"><Sentence text={one.error ?? one.errors?.['updates'] ?? t('unknown')} /></span>;
  const columns: Column<MachineFacts>[] = [
    { id: 'node', title: t('machine'), value: (one) => one.node_id, cell: (one) => <><a href={link(['nodes', one.node_id])}>{one.node_id}</a> {one.status !== 'alive' && <Status of={one.status} />}</> },
    fact('updates.count', t('count')),
    fact('updates.security_count', t('security')),
    { ...fact('updates.lists_age_hours', t('age')), cell: listAge },
    { ...fact('reboot.pending', t('pending')), numeric: false },
    { id: 'packages', title: t('packages'), value: (one) => packagesOf(one).join(', '), cell: (one) => <span class="wrap">{'updates.count' in one.facts ? <Names of={packagesOf(one)} most={4} /> : whyUnknown(one)}</span> },
  ];
  return (
    <>
      {error !== null && <ProblemBox error={error} />}
      {data && isNamed && rows.length < data.machines.length && <Incomplete>{t('chosen', { n: rows.length, total: data.machines.length })}</Incomplete>}
      {data && <Table label={t('title')} rows={rows} columns={columns} id={(one) => one.node_id} most={15} file="updates" />}
    </>
  );
}

function PatchForm({ targets }: { targets: Targets }) {
  const [draft, change] = useDraft('patch', { security: false, reboot: false, check: '', timeout: '', wait: '', ...noRestartOptions });
  const { security, reboot, check, timeout, wait } = draft;
  const action = useAction();
  const restart = restartOptions(draft, change);
  const command = ['p2p_admin patch', targets.options, security && '--security', reboot && '--reboot', reboot && restart.options, check && `--check ${quoted(check)}`, timeout && `--timeout ${timeout}`, wait && `--wait-offline ${wait}`].filter(Boolean).join(' ');
  const propose = async () => {
    const request = {
      patch: { security, reboot, ...(check ? { check } : {}) },
      ...(reboot ? restart.members : {}),
      ...targetMembers(targets),
      ...(timeout ? { timeout_ms: milliseconds(timeout) } : {}),
      ...(wait ? { wait_offline_ms: milliseconds(wait) } : {}),
    };
    const warnings = reboot ? [t('reboots')] : [];
    const planned = await planJob(request);
    confirmPlan(planned, { title: t('confirm', { n: planned.plan.nodes.length }), effect: t('effect'), danger: true, warnings, command, start: startAsPlanned(request) });
  };
  const preview = () => action.run(async () => openJob(await startJob({ patch: { security, preview: true }, select: targets.select, strict_select: true })));
  return (
    <form class="call" onSubmit={action.submit(propose)}>
      <p class="mute">{t('effect')}</p>
      <TargetPicker targets={{ ...targets, maxFailures: targets.maxFailures || '0', off: wait ? [] : targets.off }} most="10%" />
      <label class="field">{t('check')} <input value={check} placeholder="systemctl is-active nginx" autocapitalize="off" spellcheck={false} onInput={(event) => change({ check: event.currentTarget.value })} /></label>
      <div class="row">
        <label>{t('timeout')} <input class="short" value={timeout} placeholder="1h" {...format('duration')} onInput={(event) => change({ timeout: event.currentTarget.value })} /></label>
        <label>{t('wait')} <input class="short" value={wait} placeholder="0d" {...format('duration')} onInput={(event) => change({ wait: event.currentTarget.value })} /></label>
      </div>
      <div class="row">
        <Switch title={t('onlySecurity')} isOn={security} change={(isOn) => change({ security: isOn })} />
        <Switch title={t('reboot')} isOn={reboot} change={(isOn) => change({ reboot: isOn })} />
      </div>
      {reboot && restart.switches}
      <div class="row">
        <button class="primary" disabled={!targets.isReady}>{t('plan')}</button>
        <button type="button" disabled={!targets.isReady} onClick={preview}>{t('preview')}</button>
      </div>
      <CommandLine command={command} />
      {action.error !== null && <ProblemBox error={action.error} />}
    </form>
  );
}
