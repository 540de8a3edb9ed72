// Reboots machines as a job, after showing the node's plan.
import { milliseconds, planJob, startAsPlanned, targetMembers } from '../jobs/jobs.ts';
import { nodes } from '../cluster/live.ts';
import { useAction } from '../parts/action.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { useDraft } from '../parts/draft.ts';
import { format } from '../parts/formats.ts';
import { confirmPlan, noRestartOptions, restartOptions, Switch } from '../parts/job_plan.tsx';
import { ProblemBox } from '../parts/problem.tsx';
import { fleetOf, TargetPicker, useTargets } from '../parts/targets.tsx';
import { allowedMachines, mayByRoleOrRule } from '../access/rules.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    title: 'Reboot', role: 'Rebooting requires the admin role or a rule.', plan: 'Show the plan', ifNeeded: 'Only machines that need a reboot', timeout: 'Time limit per machine',
    check: 'Command that must succeed after the boot (runs as root)', confirm: { one: 'Reboot {n} machine', other: 'Reboot {n} machines' },
    effect: 'Each machine is drained and rebooted, and the job waits until it is back. Coordinators and hubs go last, one at a time. The job continues if you close this page.',
  },
  ru: {
    title: 'Перезагрузка', role: 'Для перезагрузки нужна роль admin или правило.', plan: 'Показать план', ifNeeded: 'Только машины, которым нужна перезагрузка', timeout: 'Предел времени на каждой машине',
    check: 'Команда проверки после загрузки (от имени root)', confirm: { one: 'Перезагрузить {n} машину', many: 'Перезагрузить {n} машин', other: 'Перезагрузить {n} машины' },
    effect: 'Каждая машина выводится из работы и перезагружается, а задание ждёт её возвращения. Координаторы и хабы идут последними, по одному. Задание продолжается и без этой страницы.',
  },
});

export function Reboot() {
  const [draft, change] = useDraft('reboot', { check: '', timeout: '', ifNeeded: false, ...noRestartOptions });
  const { check, timeout, ifNeeded } = draft;
  const restart = restartOptions(draft, change);
  const action = useAction();
  const targets = useTargets(fleetOf(nodes.value), allowedMachines('admin', 'reboot'), true);
  const command = ['p2p_admin reboot', targets.options, ifNeeded && '--if-needed', check && `--check ${quoted(check)}`, timeout && `--timeout ${timeout}`, restart.options].filter(Boolean).join(' ');
  const propose = async () => {
    const request = { reboot: { if_needed: ifNeeded, ...(check ? { check } : {}) }, ...restart.members, ...targetMembers(targets), ...(timeout ? { timeout_ms: milliseconds(timeout) } : {}) };
    const planned = await planJob(request);
    confirmPlan(planned, { title: t('confirm', { n: planned.plan.nodes.length }), effect: t('effect'), danger: true, command, start: startAsPlanned(request) });
  };
  return (
    <>
      <h1>{t('title')}</h1>
      {!mayByRoleOrRule('admin', 'reboot') && <p class="note warn">{t('role')}</p>}
      <form class="call" onSubmit={action.submit(propose)}>
        <p class="mute">{t('effect')}</p>
        <TargetPicker targets={{ ...targets, maxFailures: targets.maxFailures || '0' }} most={1} />
        <label class="field">{t('check')} <input value={check} placeholder="systemctl is-active nginx" autocapitalize="off" spellcheck={false} onInput={(event) => change({ check: event.currentTarget.value })} /></label>
        <div class="row">
          <label>{t('timeout')} <input class="short" value={timeout} placeholder="10m" {...format('duration')} onInput={(event) => change({ timeout: event.currentTarget.value })} /></label>
          <Switch title={t('ifNeeded')} isOn={ifNeeded} change={(isOn) => change({ ifNeeded: isOn })} />
        </div>
        {restart.switches}
        <div class="row"><button class="primary" disabled={!targets.isReady}>{t('plan')}</button></div>
        <CommandLine command={command} />
        {action.error !== null && <ProblemBox error={action.error} />}
      </form>
    </>
  );
}
