// Shows the node's plan for a job, and starts the job on exactly those machines once the user has confirmed it.
import { useState } from 'preact/hooks';

import type { Plan } from '../jobs.ts';
import { link } from '../route.ts';
import { texts } from '../texts.ts';
import { quoted } from './copy.tsx';
import { ask } from './dialog.tsx';
import { Names } from './names.tsx';
import { Obstacles, obstaclesOf } from './obstacles.tsx';

const t = texts({
  en: {
    batches: 'Batches, in order', arguments: 'Arguments', folder: 'Working directory', account: 'Run as', service: 'In the service', failures: 'Maximum failures', off: 'These machines are off:',
    left: 'Left out, because the job may have run there:', env: 'The values of the job’s variables are never stored. Enter them again.', empty: 'empty value',
    outage: 'Allow an outage of the coordinators or of the machines behind a hub', waitJobs: 'Wait for other jobs on the machine',
    force: 'Force: restart despite locks, package managers, or a node that would not start again',
    services: 'Deployed services', as_saved: 'As the runbook defines', usual: 'Avoid an outage where possible', keep_available: 'Never stop the last ready copy', ignore_services: 'Do not wait for them',
  },
  ru: {
    batches: 'Группы по порядку', arguments: 'Аргументы', folder: 'Рабочий каталог', account: 'От имени', service: 'В сервисе', failures: 'Допустимое число сбоев', off: 'Эти машины выключены:',
    left: 'Пропущены, так как задание могло там выполниться:', env: 'Значения переменных задания не сохраняются. Введите их снова.', empty: 'пустое значение',
    outage: 'Разрешить простой координаторов или машин за хабом', waitJobs: 'Ждать другие задания на машине',
    force: 'Принудительно: несмотря на блокировки, менеджеры пакетов и узел, который не запустится снова',
    services: 'Развёрнутые сервисы', as_saved: 'Как сохранено', usual: 'По возможности без простоя', keep_available: 'Сохранять последнюю копию', ignore_services: 'Не ждать их',
  },
});

interface Proposal {
  title: string;
  effect: string;
  command: string;
  warnings?: string[];
  danger?: boolean;
  start: (nodes: string[], env: Record<string, string> | undefined) => Promise<string>;
  follow?: (job: string) => void;
}

export const openJob = (id: string): void => location.assign(link(['jobs', id]));

/** `start` returns the id of the job, whose page is then opened unless there is a `follow`. */
export function confirmPlan(plan: Plan, { start, follow = openJob, warnings = [], ...words }: Proposal): void {
  const nodes = plan.nodes.map((node) => node.node_id);
  const names = Object.keys(plan.request.env ?? {});
  const run = async (form: FormData) => {
    const env = names.length > 0 ? Object.fromEntries(names.map((name) => [name, String(form.get(`env.${name}`) ?? '')])) : undefined;
    follow(await start(nodes, env));
  };
  const others = plan.warnings.filter((text) => !obstaclesOf(plan).some((obstacle) => obstacle.warning === text));
  ask({ ...words, nodes, warnings: [...warnings, ...others], lead: <Obstacles plan={plan} />, details: <Details plan={plan} variables={names} />, run });
}

function Details({ plan, variables }: { plan: Plan; variables: string[] }) {
  const { request, batches, left_unknown: left = [] } = plan;
  const reached = new Set(batches.flat());
  const off = plan.nodes.map((node) => node.node_id).filter((id) => !reached.has(id));
  const options = [[t('arguments'), request.arguments?.map(quoted).join(' ')], [t('folder'), request.working_dir], [t('account'), request.as ?? plan.as], [t('service'), plan.in], [t('failures'), plan.max_failures?.toString()]];
  return (
    <>
      <p><code class="wrap">{plan.title}</code></p>
      <dl class="facts">{options.filter(([, value]) => value).map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>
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
export const OutageSwitch = (state: SwitchState) => <Switch title={t('outage')} {...state} />;
export const ForceSwitch = (state: SwitchState) => <Switch title={t('force')} {...state} />;

type ServiceCare = 'usual' | 'as_saved' | 'keep_available' | 'ignore_services';

/** How a restart treats deployed services. The first of `choices` is the default. */
export function useServiceCare(choices: ServiceCare[] = ['usual', 'keep_available', 'ignore_services']) {
  const [care, setCare] = useState(choices[0]!);
  const isOption = care !== 'usual' && care !== 'as_saved';
  return {
    members: isOption ? { [care]: true } : {},
    option: isOption && `--${care.replace('_', '-')}`,
    field: (
      <label>
        {t('services')}
        <select value={care} onChange={(event) => setCare(event.currentTarget.value as ServiceCare)}>
          {choices.map((choice) => <option key={choice} value={choice}>{t(choice)}</option>)}
        </select>
      </label>
    ),
  };
}

/** The options of a job that reboots machines: as switches, as members of the request, and for the command line. */
export function useRestartOptions() {
  const [outage, setOutage] = useState(false);
  const [waitJobs, setWaitJobs] = useState(false);
  const [force, setForce] = useState(false);
  const care = useServiceCare();
  return {
    members: { allow_outage: outage, ...(waitJobs ? { wait_jobs: true } : {}), ...(force ? { force } : {}), ...care.members },
    options: [outage && '--allow-outage', waitJobs && '--wait-jobs', force && '--force', care.option].filter(Boolean).join(' '),
    switches: (
      <div class="row">
        <Switch title={t('waitJobs')} isOn={waitJobs} change={setWaitJobs} />
        <OutageSwitch isOn={outage} change={setOutage} />
        <ForceSwitch isOn={force} change={setForce} />
        {care.field}
      </div>
    ),
  };
}
