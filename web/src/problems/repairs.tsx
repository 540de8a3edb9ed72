// The changes that help with a problem. Each asks first, and passes a sentence about what has happened to `done`.
import { ApiError, path, post, query, type Schemas } from '../api/api.ts';
import { planJob, startJob } from '../jobs/jobs.ts';
import { reloadServices } from '../cluster/live.ts';
import { type Act, ask } from '../parts/dialog.tsx';
import { askWithImpact } from '../parts/impact.ts';
import { type Answer, confirmPlan } from '../parts/job_plan.tsx';
import { optionsOf } from '../machines/selection.ts';
import { texts } from '../base/texts.ts';
import { dateAndTime } from '../base/units.ts';

const t = texts({
  en: {
    reload: 'Reload', enable: 'Enable', disable: 'Disable', rollback: 'Roll back', resume: 'Resume', retry: 'Retry', dismiss: 'Dismiss', mute: 'Mute',
    reloadEffect: 'The service will be reloaded from its folder. Calls will wait until the reload is complete.', enableEffect: 'The service will start.',
    disableEffect: 'The copies on these nodes will stop, and stay stopped until you enable them.', which: 'Copies', choose: 'Choose', all: 'All {n} copies', chooseEffect: 'The service has several copies. Choose which of them to stop.',
    reloadDone: 'Reloaded {service} on {nodes}.', enableDone: 'Enabled {service} on {nodes}.', disableDone: 'Disabled {service} on {nodes}.',
    partly: 'It succeeded on {n} of {total}', unlisted: 'the node is not available',
    resumeEffect: 'These nodes will accept calls again.', resumeDone: 'Resumed {nodes}.',
    retryEffect: 'The runbook will run where this run has not succeeded. The problem stays until you dismiss it, or the next scheduled run succeeds.',
    nothing: 'There is nothing to retry', unknown: 'The outcome is unknown on {nodes}; open the job to retry it there.',
    dismissEffect: 'This run will no longer be listed as a problem. If the schedule is paused, it will resume.', dismissDone: 'Dismissed the last run of {runbook}.',
    muteEffect: 'No new problem of these machines will be sent, whichever service it concerns. The dashboard will still show their problems.',
    muteFor: 'Mute for', hours: { one: '{n} hour', other: '{n} hours' }, muteDone: 'Muted {nodes} until {time}.', lacking: 'The change has not yet reached {nodes}.',
  },
  ru: {
    reload: 'Перезагрузить', enable: 'Включить', disable: 'Отключить', rollback: 'Вернуть прежнюю', resume: 'Вернуть', retry: 'Повторить', dismiss: 'Снять проблему', mute: 'Заглушить',
    reloadEffect: 'Сервис загрузится из своей папки заново. Вызовы подождут.', enableEffect: 'Сервис запустится.',
    disableEffect: 'Копии на этих узлах остановятся и не запустятся, пока их не включат.', which: 'Копии', choose: 'Выберите', all: 'Все копии ({n})', chooseEffect: 'У сервиса несколько копий. Выберите, какие остановить.',
    reloadDone: 'Сервис {service} перезагружен на {nodes}.', enableDone: 'Сервис {service} включён на {nodes}.', disableDone: 'Сервис {service} отключён на {nodes}.',
    partly: 'Выполнено на {n} из {total}', unlisted: 'узел недоступен',
    resumeEffect: 'Эти узлы снова будут принимать вызовы.', resumeDone: 'Возвращены в работу: {nodes}.',
    retryEffect: 'Сценарий выполнится там, где этот запуск не удался. Проблема останется, пока вы её не снимете или не пройдёт следующий запуск по расписанию.',
    nothing: 'Повторять нечего', unknown: 'Результат неизвестен на {nodes}; чтобы повторить там, откройте задание.',
    dismissEffect: 'Этот запуск больше не будет считаться проблемой. Если расписание приостановлено, оно возобновится.', dismissDone: 'Проблема последнего запуска {runbook} снята.',
    muteEffect: 'Уведомлений о новых проблемах этих машин не будет, какого бы сервиса они ни касались. В панели проблемы останутся видны.',
    muteFor: 'Заглушить на', hours: { one: '{n} час', few: '{n} часа', many: '{n} часов', other: '{n} часа' }, muteDone: 'Уведомления о {nodes} заглушены до {time}.', lacking: 'Изменение ещё не дошло до {nodes}.',
  },
});

export type Done = (sentence: string) => void;
export type ServiceCommand = 'reload' | 'enable' | 'disable';
export const repairTitle = (action: ServiceCommand | 'rollback' | 'resume' | 'retry' | 'dismiss' | 'mute'): string => t(action);

const withLacking = (sentence: string, lacking: string[] = []) => (lacking.length > 0 ? `${sentence} ${t('lacking', { nodes: lacking.join(', ') })}` : sentence);

/** `errors` has a message for each of the nodes on which a change has failed. */
function throwIfAny(nodes: string[], errors: (string | null)[]): void {
  const failed = nodes.flatMap((node, i) => (errors[i] === null ? [] : [`${node}: ${errors[i]}`]));
  if (failed.length > 0) throw new ApiError({ title: t('partly', { n: nodes.length - failed.length, total: nodes.length }), status: 409, detail: failed.join('; ') });
}

export function commandService(what: ServiceCommand, service: string, nodes: string[], done: Done): void {
  if (what === 'disable' && nodes.length > 1) chooseCopies(service, nodes, done);
  else if (nodes.length > 0) askAboutCopies(what, service, nodes, done); // a request without a node would reach them all
}

const allCopies = '*';

/** Nothing is chosen at first, so that one click cannot stop every copy. */
function chooseCopies(service: string, possible: string[], done: Done, chosen = ''): void {
  const details = (
    <p>
      <label>
        {t('which')}{' '}
        <select required onChange={(event) => chooseCopies(service, possible, done, event.currentTarget.value)}>
          <option value="" selected={!chosen} disabled>{t('choose')}</option>
          {[...possible, allCopies].map((one) => <option key={one} value={one} selected={one === chosen}>{one === allCopies ? t('all', { n: possible.length }) : one}</option>)}
        </select>
      </label>
    </p>
  );
  const nodes = chosen === allCopies ? possible : [chosen];
  // Until the plan of a choice has arrived, the question cannot be answered.
  const choice: Act = { title: t('disable'), danger: true, effect: t('chooseEffect'), nodes: [], command: `p2p_admin service disable ${service} --node NODE`, details };
  ask(choice);
  if (chosen) askAboutCopies('disable', service, nodes, done, { details, replaces: choice });
}

function askAboutCopies(what: ServiceCommand, service: string, nodes: string[], done: Done, more: { details?: Act['details']; replaces?: Act } = {}): void {
  const act = { title: t(what), danger: what === 'disable', effect: t(`${what}Effect`), nodes, command: ['p2p_admin service', what, service, ...optionsOf('node', nodes)].join(' ') };
  const target = `${path`/admin/services/${service}/${what}`}?${query({ node: nodes })}`;
  // The status is 200 even if every node has failed.
  const conclude = ({ results }: Schemas['NodeResults']) => {
    void reloadServices();
    const rows = nodes.map((node) => results.find((row) => row.node_id === node));
    throwIfAny(nodes, rows.map((row) => (row?.success ? null : (row?.error?.message ?? t('unlisted')))));
    done(t(`${what}Done`, { service, nodes: nodes.join(', ') }));
  };
  if (what === 'disable') void askWithImpact({ ...act, ...more, verb: 'POST', target, body: {}, done: conclude });
  else ask({ ...act, run: () => post<Schemas['NodeResults']>(target).then(conclude) });
}

export function resumeNodes(nodes: string[], done: Done): void {
  const resume = (node: string) => post(path`/admin/nodes/${node}/resume`).then(() => null, (error: Error) => error.message);
  const run = async () => {
    throwIfAny(nodes, await Promise.all(nodes.map(resume)));
    done(t('resumeDone', { nodes: nodes.join(', ') }));
  };
  ask({ title: t('resume'), effect: t('resumeEffect'), nodes, command: nodes.map((node) => `p2p_admin resume ${node}`).join('; '), run });
}

/** Opens the page of the new job. `job` is null for a run that never started. */
export async function retryRun(runbook: string, job: string | null): Promise<void> {
  const route = job ? path`/jobs/${job}/retry` : '/jobs';
  const { plan, risks } = await planJob(job ? {} : { runbook }, route);
  const left = plan.left_unknown?.join(', ');
  const nothing = new ApiError({ title: t('nothing'), status: 409, detail: left ? t('unknown', { nodes: left }) : '' });
  if (plan.nodes.length === 0) throw nothing;
  const start = async (nodes: string[], answer: Answer) => {
    const id = await startJob({ ...(job ? { nodes } : { runbook, select: { nodes } }), ...answer }, route);
    if (!id) throw nothing;
    return id;
  };
  confirmPlan({ plan, risks }, { title: t('retry'), effect: t('retryEffect'), command: job ? `p2p_admin jobs retry ${job}` : `p2p_admin run --runbook ${runbook}`, start });
}

export function dismissRun(runbook: string, done: Done): void {
  const run = async () => {
    const { unreachable } = await post<Schemas['Schedule']>(path`/runbooks/${runbook}/resume`, {});
    done(withLacking(t('dismissDone', { runbook }), unreachable));
  };
  ask({ title: t('dismiss'), effect: t('dismissEffect'), nodes: [], command: `p2p_admin runbook resume ${runbook}`, run });
}

export function muteNodes(nodes: string[], done: Done, hours = 1): void {
  const run = async () => {
    const mute = await post<Schemas['Mute']>('/notify/mute', { nodes, duration_ms: hours * 3_600_000 });
    done(withLacking(t('muteDone', { nodes: nodes.join(', '), time: dateAndTime(mute.until) }), mute.unreachable));
  };
  const details = (
    <p>
      <label>
        {t('muteFor')}
        <select value={hours} onChange={(event) => muteNodes(nodes, done, Number(event.currentTarget.value))}>
          {[1, 4, 12, 24, 72].map((n) => <option key={n} value={n}>{t('hours', { n })}</option>)}
        </select>
      </label>
    </p>
  );
  ask({ title: t('mute'), effect: t('muteEffect'), nodes, command: ['p2p_admin notify mute', ...optionsOf('node', nodes), `--for ${hours}h`].join(' '), details, run });
}
