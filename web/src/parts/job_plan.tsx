// Shows the node's plan for a job, and starts the job on exactly those machines once the user has confirmed it.
import { useState } from 'preact/hooks';

import { ApiError, type Schemas } from '../api/api.ts';
import { duration } from '../base/units.ts';
import type { Job, Plan } from '../jobs/jobs.ts';
import { acceptMember, type Planned } from '../api/risks.ts';
import { link } from '../base/route.ts';
import { texts } from '../base/texts.ts';
import { quoted } from './copy.tsx';
import { ask } from './dialog.tsx';
import { Names } from './names.tsx';
import { Obstacles, obstaclesOf } from './obstacles.tsx';

const t = texts({
  en: {
    batches: 'Batches, in order', arguments: 'Arguments', folder: 'Working directory', account: 'Run as', service: 'In the service', failures: 'Maximum failures', off: 'These machines are off:',
    left: 'Left out, because the job may have run there:', env: 'The values of the job’s variables are never stored. Enter them again.', empty: 'empty value',
    nothing: 'No selected machine needs this job', waitJobs: 'Wait for other jobs on the machine',
    force: 'Force: restart despite locks, package managers, or a node that would not start again',
    ignoreServices: 'Do not wait for deployed services',
    limit: 'Time limit per node', batch: 'Batch size',
  },
  ru: {
    batches: 'Группы по порядку', arguments: 'Аргументы', folder: 'Рабочий каталог', account: 'От имени', service: 'В сервисе', failures: 'Допустимое число сбоев', off: 'Эти машины выключены:',
    left: 'Пропущены, так как задание могло там выполниться:', env: 'Значения переменных задания не сохраняются. Введите их снова.', empty: 'пустое значение',
    nothing: 'Ни одной из выбранных машин это задание не нужно', waitJobs: 'Ждать другие задания на машине',
    force: 'Принудительно: несмотря на блокировки, менеджеры пакетов и узел, который не запустится снова',
    ignoreServices: 'Не ждать развёрнутые сервисы',
    limit: 'Лимит времени на узел', batch: 'Размер партии',
  },
});

/** The members of the request that the user has given in the question. */
export interface Answer {
  env?: Record<string, string>;
  accept?: string[];
}

interface Proposal {
  title: string;
  effect: string;
  command: string;
  warnings?: string[];
  danger?: boolean;
  start: (nodes: string[], answer: Answer) => Promise<string>;
  follow?: (job: string) => void;
}

export const openJob = (id: string): void => location.assign(link(['jobs', id]));

/** `start` returns the id of the job, whose page is then opened unless there is a `follow`. */
export function confirmPlan({ plan, risks }: Planned<Plan>, { start, follow = openJob, warnings = [], ...words }: Proposal): void {
  const nodes = plan.nodes.map((node) => node.node_id);
  if (nodes.length === 0) throw new ApiError({ title: t('nothing'), status: 409, detail: plan.warnings.join('; ') });
  const names = Object.keys(plan.request.env ?? {});
  const run = async (form: FormData, accept: string[]) => {
    const env = Object.fromEntries(names.map((name) => [name, String(form.get(`env.${name}`) ?? '')]));
    follow(await start(nodes, { ...(names.length > 0 ? { env } : {}), ...acceptMember(accept) }));
  };
  const others = plan.warnings.filter((text) => !obstaclesOf(plan).some((obstacle) => obstacle.warning === text));
  ask({ ...words, nodes, risks, notes: plan.notes ?? [], warnings: [...warnings, ...others], lead: <Obstacles plan={plan} />, details: <Details plan={plan} variables={names} />, run });
}

/** How a job will run, or has run. */
export function JobOptions({ request, job }: { request: Schemas['JobRequest']; job: Pick<Job, 'as' | 'in' | 'max_failures' | 'timeout_ms'> }) {
  const limit = job.timeout_ms ?? request.timeout_ms;
  const options = [
    [t('arguments'), request.arguments?.map(quoted).join(' ')],
    [t('folder'), request.working_dir],
    [t('account'), request.as ?? job.as],
    [t('service'), job.in],
    [t('limit'), limit ? duration(limit / 1000) : ''],
    [t('batch'), request.batch?.toString()],
    [t('failures'), (job.max_failures ?? request.max_failures)?.toString()],
  ].filter(([, value]) => value);
  return options.length > 0 && <dl class="facts">{options.map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>;
}

function Details({ plan, variables }: { plan: Plan; variables: string[] }) {
  const { request, batches, left_unknown: left = [] } = plan;
  const reached = new Set(batches.flat());
  const off = plan.nodes.map((node) => node.node_id).filter((id) => !reached.has(id));
  return (
    <>
      <p><code class="wrap">{plan.title}</code></p>
      <JobOptions request={request} job={plan} />
      {batches.length > 0 && (
        <>
          <p id="batches"><b>{t('batches')}</b></p>
          <ol class="batches" tabIndex={0} aria-labelledby="batches">{batches.map((batch) => <li key={batch[0]}><Names of={batch} /></li>)}</ol>
        </>
      )}
      {off.length > 0 && <p class="note warn">{t('off')} <Names of={off} /></p>}
      {left.length > 0 && <p class="note warn">{t('left')} <Names of={left} /></p>}
      {variables.length > 0 && <p>{t('env')}</p>}
      {variables.map((name) => <Variable key={name} name={name} />)}
    </>
  );
}

/** A forgotten value must not become an empty one: `rm -r "$DIR/"`. */
function Variable({ name }: { name: string }) {
  const [isEmpty, setEmpty] = useState(false);
  return (
    <div class="row">
      <label>{name} <input name={`env.${name}`} type="password" autocomplete="new-password" required disabled={isEmpty} /></label>
      <Switch title={t('empty')} isOn={isEmpty} change={setEmpty} />
    </div>
  );
}

interface SwitchState {
  isOn: boolean;
  change: (isOn: boolean) => void;
}
export function Switch({ title, isOn, change }: SwitchState & { title: string }) {
  return <label><input type="checkbox" checked={isOn} onChange={(event) => change(event.currentTarget.checked)} /> {title}</label>;
}
export const ForceSwitch = (state: SwitchState) => <Switch title={t('force')} {...state} />;
export const ServicesSwitch = (state: SwitchState) => <Switch title={t('ignoreServices')} {...state} />;

export const noRestartOptions = { waitJobs: false, force: false, ignoresServices: false };
type RestartOptions = typeof noRestartOptions;

/** The options of a job that reboots machines: as switches, as members of the request, and for the command line. */
export function restartOptions({ waitJobs, force, ignoresServices }: RestartOptions, change: (part: Partial<RestartOptions>) => void) {
  return {
    members: { ...(waitJobs ? { wait_jobs: true } : {}), ...(force ? { force } : {}), ...(ignoresServices ? { ignore_services: true } : {}) },
    options: [waitJobs && '--wait-jobs', force && '--force', ignoresServices && '--ignore-services'].filter(Boolean).join(' '),
    switches: (
      <div class="row">
        <Switch title={t('waitJobs')} isOn={waitJobs} change={(isOn) => change({ waitJobs: isOn })} />
        <ForceSwitch isOn={force} change={(isOn) => change({ force: isOn })} />
        <ServicesSwitch isOn={ignoresServices} change={(isOn) => change({ ignoresServices: isOn })} />
      </div>
    ),
  };
}
