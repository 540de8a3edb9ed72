// The buttons for the actions that the node names for a problem.
import { useState } from 'preact/hooks';

import { path, type Schemas } from '../api/api.ts';
import { type Reported, reported } from '../problems/problems.ts';
import { commandService, dismissRun, type Done, muteNodes, repairTitle, resumeNodes, retryRun } from '../problems/repairs.tsx';
import { planRollback } from '../services/rollback.tsx';
import { link } from '../base/route.ts';
import { allowedMachines, mayByRoleOrRule, mayOn } from '../access/rules.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import { ActButton } from './allowed.tsx';
import { useDocument } from './loaded.ts';
import { ProblemBox } from './problem.tsx';
import { Sentence } from './sentence.tsx';

const t = texts({
  en: { copy: 'Reload this copy', copies: 'Reload these copies', exit: 'exit status {code}', others: 'It failed on {n} machines.', job: 'Open the job', unread: 'Some actions are missing: {why}' },
  ru: { copy: 'Перезагрузить эту копию', copies: 'Перезагрузить эти копии', exit: 'код выхода {code}', others: 'Машин со сбоем: {n}.', job: 'Открыть задание', unread: 'Показаны не все действия: {why}' },
});

function FirstFailure({ id }: { id: string }) {
  const failed = useDocument<Schemas['Job']>(path`/jobs/${id}`).data?.nodes?.filter((node) => node.status === 'failed') ?? [];
  const [first] = failed;
  return (
    <>
      {first && <p>{first.node_id}: {first.error ? <Sentence text={first.error} /> : <code>{first.last_line || t('exit', { code: first.return_code ?? '–' })}</code>}</p>}
      <p>{failed.length > 1 && t('others', { n: failed.length })} <a href={link(['jobs', id])}>{t('job')}</a></p>
    </>
  );
}

/** `nodes`: those of the problem's machines to act on. */
export function ProblemActions({ row, nodes, done }: { row: Reported; nodes: string[]; done: Done }) {
  const { actions = [], scope: { service = '', runbook = '' } } = row;
  const [refusal, setRefusal] = useState<unknown>(null);
  const seesDeployment = actions.includes('rollback') && mayByRoleOrRule('operator', `deploy:${service}`);
  const deployments = useDocument<Schemas['listDeployments']>(seesDeployment ? '/deployments' : null, reported.value);
  const deployment = deployments.data?.deployments.find((one) => one.service === service);
  const seesRunbook = actions.includes('retry') && mayByRoleOrRule('admin', `runbook:${runbook}`);
  const book = useDocument<Schemas['Runbook']>(seesRunbook ? path`/runbooks/${runbook}` : null, reported.value);
  const run = book.data?.schedule?.recent?.find(({ result }) => result !== 'starting' && result !== 'running');
  const unmuted = nodes.filter((node) => !row.muted?.[node]);
  const mutable = allowedMachines('admin', 'mute');
  const toMute = unmuted.filter((node) => mutable?.has(node) ?? true);
  const ownsCopies = nodes.every((node) => mayOn(node, 'operator', `own:${service}`)) && mayByRoleOrRule('operator', `own:${service}`);
  const unread = deployments.error ?? book.error;
  const plan = (planning: Promise<void>) => void planning.then(() => setRefusal(null), setRefusal);

  const button = (action: string) => {
    switch (action) {
      case 'reload': return <ActButton needs="operator" byRule={ownsCopies} onClick={() => commandService(action, service, nodes, done)}>{t(nodes.length > 1 ? 'copies' : 'copy')}</ActButton>;
      case 'enable': return <ActButton needs="operator" byRule={ownsCopies} onClick={() => commandService(action, service, nodes, done)}>{repairTitle(action)}</ActButton>;
      case 'resume': return <ActButton needs="operator" onClick={() => resumeNodes(nodes, done)}>{repairTitle(action)}</ActButton>;
      case 'rollback':
        return deployment?.can_roll_back && <ActButton needs="admin" byRule={mayByRoleOrRule('admin', `deploy:${service}`)} onClick={() => plan(planRollback(service, done))}>{repairTitle(action)}</ActButton>;
      // A rule does not give access to the jobs of a schedule.
      case 'retry': return <ActButton needs="admin" disabled={!run} onClick={() => run && plan(retryRun(runbook, run.job_id))}>{repairTitle(action)}</ActButton>;
      case 'dismiss': return <ActButton needs="admin" onClick={() => dismissRun(runbook, done)}>{repairTitle(action)}</ActButton>;
      case 'mute': return unmuted.length > 0 && <ActButton needs="admin" byRule={toMute.length > 0} onClick={() => muteNodes(toMute, done)}>{repairTitle(action)}</ActButton>;
      default: return null;
    }
  };
  return (
    <>
      {run?.reason && <p><Sentence text={run.reason} /></p>}
      {run?.job_id && may('admin') && <FirstFailure id={run.job_id} />}
      {actions.length > 0 && <div class="row">{actions.map(button)}</div>}
      {unread instanceof Error && <p class="mute"><Sentence text={t('unread', { why: unread.message })} /></p>}
      {refusal !== null && <ProblemBox error={refusal} />}
    </>
  );
}
