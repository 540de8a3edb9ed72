// Asks before a change, with the node's answer to what it would cost the deployed services.
import { send, type Schemas } from '../api/api.ts';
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

export async function askWithImpact<T>({ verb, target, body, isPending, done, replaces, ...act }: Change<T>): Promise<void> {
  const request = async (to: string, accept: string[]) => (await send(verb, withAccept(to, accept), body)).json();
  const dryRun = `${target}${target.includes('?') ? '&' : '?'}dry_run=1`;
  // Without a plan, the node still refuses the real request for its risks.
  const { plan, risks } = await planWithRisks<Impact>((accept) => request(dryRun, accept)).catch((): Planned<Impact> => ({ plan: { warnings: [t('unchecked')] }, risks: [] }));
  const run = async (_: FormData, accept: string[]) => {
    let response: T;
    do response = await request(target, accept);
    while (isPending?.(response) && isAsked(question));
    done(response);
  };
  const question: Act = { danger: verb === 'DELETE', ...act, warnings: plan.warnings ?? [], risks, run };
  if (!replaces || isAsked(replaces)) ask(question);
}
