// Retries a job that has ended. The node chooses the machines and keeps the options.
import { useState } from 'preact/hooks';

import { ApiError, path } from '../api/api.ts';
import { type Job, planJob, startJob } from '../jobs/jobs.ts';
import { CommandLine } from '../parts/copy.tsx';
import { type Answer, confirmPlan, ForceSwitch, ServicesSwitch, Switch } from '../parts/job_plan.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    retry: 'Retry where it failed or did not run', title: 'Retry', effect: 'The job will run again with the same options, except where an attempt has succeeded.',
    unknown: 'Also where the outcome is unknown', twice: 'Where the outcome is unknown, the job may run twice.', nothing: 'There is nothing to retry.', left: 'The outcome is unknown on {names}.',
    stdin: 'This job read standard input, which is never stored. Retry it from the command line:', old: 'The node that stores this job runs an earlier release. Retry it from the command line: {command}',
  },
  ru: {
    retry: 'Повторить там, где не выполнено', title: 'Повторить', effect: 'Задание выполнится снова с теми же параметрами, кроме узлов, где оно уже прошло успешно.',
    unknown: 'И там, где результат неизвестен', twice: 'Там, где результат неизвестен, задание может выполниться дважды.', nothing: 'Повторять нечего.', left: 'Результат неизвестен на узлах: {names}.',
    stdin: 'Задание читало стандартный ввод, а он не сохраняется. Повторите его из командной строки:', old: 'Задание хранится на узле прежней версии. Повторите его из командной строки: {command}',
  },
});

export function Retry({ job, isInList }: { job: Job; isInList?: boolean }) {
  const [unknown, setUnknown] = useState(false);
  const [offersUnknown, setOffersUnknown] = useState(job.nodes?.some((node) => node.outcome === 'unknown'));
  const [force, setForce] = useState(false);
  const [ignoresServices, setIgnoresServices] = useState(false);
  const [note, setNote] = useState('');
  const [error, setError] = useState<unknown>(null);
  const command = ['p2p_admin jobs retry', job.job_id, unknown && '--unknown', force && '--force', ignoresServices && '--ignore-services'].filter(Boolean).join(' ');
  if (job.stdin) return <><p class="mute">{t('stdin')}</p><CommandLine command={`${command} --stdin < FILE`} /></>;

  const route = path`/jobs/${job.job_id}/retry`;
  const options = { unknown, ...(force ? { force } : {}), ...(ignoresServices ? { ignore_services: true } : {}) };
  const restarts = job.kind === 'reboot' || job.kind === 'upgrade' || (job.patch?.reboot && !job.patch.preview);
  const start = async (nodes: string[], answer: Answer) => {
    const id = await startJob({ ...options, nodes, ...answer }, route);
    if (!id) throw new ApiError({ title: t('nothing'), status: 409 }); // another retry has succeeded since the plan
    return id;
  };
  const propose = async () => {
    setNote('');
    setError(null);
    try {
      const { plan, risks } = await planJob(options, route);
      const left = plan.left_unknown?.join(', ');
      if (left) setOffersUnknown(true); // perhaps of another attempt
      if (plan.nodes.length === 0) setNote(`${t('nothing')} ${left ? t('left', { names: left }) : ''}`);
      else confirmPlan({ plan, risks }, { title: t('title'), effect: t('effect'), warnings: unknown ? [t('twice')] : [], command, start });
    } catch (problem) {
      if (problem instanceof ApiError && problem.problem.code === 'method_not_found') setNote(t('old', { command }));
      else setError(problem);
    }
  };
  if (isInList)
    return (
      <>
        <button type="button" class="small" onClick={propose}>{t('title')}</button>
        {note && <div class="cell-text warn" role="status">{note}</div>}
        {error !== null && <div class="cell-text"><ProblemBox error={error} /></div>}
      </>
    );
  return (
    <>
      <div class="row">
        <button type="button" onClick={propose}>{t('retry')}</button>
        {offersUnknown && <Switch title={t('unknown')} isOn={unknown} change={setUnknown} />}
        {restarts && <ForceSwitch isOn={force} change={setForce} />}
        {restarts && <ServicesSwitch isOn={ignoresServices} change={setIgnoresServices} />}
      </div>
      {note && <p class="note warn" role="status">{note}</p>}
      {error !== null && <ProblemBox error={error} />}
    </>
  );
}
