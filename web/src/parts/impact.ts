// Asks before a change, with the node's answer to what it would cost the deployed services.
import { ApiError, type Schemas, send } from '../api/api.ts';
import { type Planned, planWithRisks, withAccept } from '../api/risks.ts';
import { texts } from '../base/texts.ts';
import { type Act, ask, isAsked } from './dialog.tsx';

const t = texts({
  en: { unchecked: 'Could not check the effect on services.' },
  ru: { unchecked: 'Не удалось проверить, как это затронет сервисы.' },
});

type Impact = Pick<Schemas['NodeResults'], 'warnings'>;

interface Change<T> extends Omit<Act, 'run'> {
  verb: 'POST' | 'DELETE';
  target: string;
  body?: unknown;
  /** While this holds and the dialog is open, the request is repeated. */
  isPending?: (response: T) => boolean;
  done: (response: T) => unknown;
  /** The question is asked only if this one is still open when the plan arrives. */
  replaces?: Act;
}

/** Other errors may only mean that a node of an earlier release has no dry run. */
const isFinalRefusal = (error: unknown) => error instanceof ApiError && ['invalid_params', 'forbidden', 'not_found', 'node_not_found'].includes(error.problem.code ?? '');

export async function askWithImpact<T>({ verb, target, body, isPending, done, replaces, ...act }: Change<T>): Promise<void> {
  const request = async (to: string, accept: string[]) => (await send(verb, withAccept(to, accept), body)).json();
  const dryRun = `${target}${target.includes('?') ? '&' : '?'}dry_run=1`;
  const show = (question: Act) => (!replaces || isAsked(replaces)) && ask(question);
  // Without a plan, the node still refuses the real request for its risks.
  let planned: Planned<Impact> = { plan: { warnings: [t('unchecked')] }, risks: [] };
  try {
    planned = await planWithRisks((accept) => request(dryRun, accept));
  } catch (refusal) {
    if (isFinalRefusal(refusal)) return void show({ ...act, refusal });
  }
  const { plan, risks } = planned;
  const run = async (_: FormData, accept: string[]) => {
    let response: T;
    do response = await request(target, accept);
    while (isPending?.(response) && isAsked(question));
    done(response);
  };
  const question: Act = { danger: verb === 'DELETE', ...act, warnings: plan.warnings ?? [], risks, run };
  show(question);
}
