// Asks before an act with consequences: which nodes, what will happen, and the command that does the same.
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import { forgetAtLogout } from '../cluster/live.ts';
import { useAction } from './action.ts';
import { Sentence } from './sentence.tsx';
import { furtherRisks, namesOf, type Risk } from '../api/risks.ts';
import { texts } from '../base/texts.ts';
import { ClusterTitle } from './cluster_title.tsx';
import { CommandLine, quoted } from './copy.tsx';
import { WarningIcon } from './icon.tsx';
import { ProblemBox } from './problem.tsx';
import { RiskList } from './risk_list.tsx';

const t = texts({
  en: { cancel: 'Cancel', nodes: { one: 'Node: {names}', other: '{n} nodes: {names}' }, count: 'Type {n} to confirm', anyway: '{title} anyway' },
  ru: {
    cancel: 'Отмена',
    nodes: { one: '{n} узел: {names}', few: '{n} узла: {names}', many: '{n} узлов: {names}', other: '{n} узла: {names}' },
    count: 'Для подтверждения введите {n}', anyway: '{title}, несмотря на риск',
  },
});

const mostWithoutCount = 5;

export interface Act {
  title: string;
  effect: string;
  /** Shown before the warnings. */
  lead?: ComponentChildren;
  warnings?: string[];
  /** Expected effects, as the node words them. */
  notes?: string[];
  /** It removes or interrupts something, so its button is red. */
  danger?: boolean;
  /** Those of its dry run. If the node refuses `run` for others, they are added, and the user must answer again. */
  risks?: Risk[];
  nodes: string[];
  command: string;
  details?: ComponentChildren;
  /** The text of the button that changes nothing, where "Cancel" would be ambiguous. */
  decline?: string;
  /** The error of a dry run. The dialog then only shows it. */
  refusal?: unknown;
  /** `form` has the fields of `details`, and `accept` names the risks that the user has seen. Without it, the button is disabled. */
  run?: (form: FormData, accept: string[]) => Promise<unknown>;
}
const asked = signal<Act | null>(null);
forgetAtLogout(asked);
export const isAsked = (act: Act): boolean => asked.value === act;
export function ask(act: Act): void {
  asked.value = act;
}

/** A dialog that is open as long as it is rendered. The browser returns the focus to where it was. */
export function Dialog({ title, onClose, children }: { title: string; onClose?: () => void; children: ComponentChildren }) {
  const element = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const dialog = element.current!;
    dialog.showModal();
    return () => dialog.close();
  }, []);
  const cancel = (event: Event) => {
    event.preventDefault();
    onClose?.();
  };
  // A browser closes a dialog when Escape is pressed repeatedly, whatever the page says.
  const reopen = () => {
    if (element.current?.open !== false) return;
    if (onClose) onClose();
    else element.current.showModal();
  };
  return (
    <dialog ref={element} aria-labelledby="dialog-title" onCancel={cancel} onClose={reopen}>
      <ClusterTitle />
      <h2 id="dialog-title">{title}</h2>
      {children}
    </dialog>
  );
}

export function Question() {
  const act = asked.value;
  return act && <Asked key={act.command} act={act} />;
}

function Asked({ act }: { act: Act }) {
  const [count, setCount] = useState('');
  const [lateRisks, setLateRisks] = useState<Risk[]>([]);
  const action = useAction();
  const error = act.refusal ?? action.error;
  const n = act.nodes.length;
  const needsCount = n > mostWithoutCount;
  const risks = [...(act.risks ?? []), ...lateRisks];
  const accept = namesOf(risks);
  const isNoRisk = (text: string) => !risks.some((risk) => risk.text === text); // a plan repeats the risks that it has accepted
  // Over another page, the question would seem to be about that page. Work that has begun keeps its dialog, to show a failure.
  useLayoutEffect(() => {
    const withdraw = () => {
      if (!action.isBusy) asked.value = null;
    };
    addEventListener('hashchange', withdraw);
    return () => removeEventListener('hashchange', withdraw);
  }, [action.isBusy]);
  const answer = async (form: FormData) => {
    try {
      await act.run?.(form, accept);
      if (isAsked(act)) asked.value = null;
    } catch (problem) {
      const further = furtherRisks(problem, risks);
      if (further.length === 0) throw problem;
      setLateRisks([...lateRisks, ...further]);
    }
  };
  return (
    <Dialog title={act.title} onClose={() => (asked.value = null)}>
      <form onSubmit={(event) => action.submit(() => answer(new FormData(event.currentTarget)))(event)}>
        <p>{act.effect}</p>
        {act.lead}
        {risks.length > 0 && <RiskList risks={risks} isLate={lateRisks.length > 0} />}
        {act.warnings?.filter(isNoRisk).map((warning) => <p key={warning} class="note bad" role="alert"><WarningIcon /> <Sentence text={warning} /></p>)}
        {act.notes?.filter(isNoRisk).map((note) => <p key={note} class="note"><Sentence text={note} /></p>)}
        {n > 0 && <p>{t('nodes', { n, names: act.nodes.join(', ') })}</p>}
        {act.details}
        {act.command && <CommandLine command={accept.length > 0 ? `${act.command} --accept ${quoted(accept.join(','))}` : act.command} />}
        {needsCount && (
          <label>
            {t('count', { n })}
            <input value={count} inputMode="numeric" onInput={(event) => setCount(event.currentTarget.value)} />
          </label>
        )}
        {error !== null && <ProblemBox error={error} />}
        <div class="row">
          <button class={act.danger || risks.length > 0 ? 'primary danger' : 'primary'} disabled={action.isBusy || !act.run || (needsCount && count !== String(n))}>
            {risks.length > 0 ? t('anyway', { title: act.title }) : act.title}
          </button>
          <button type="button" onClick={() => (asked.value = null)}>{act.decline ?? t('cancel')}</button>
        </div>
      </form>
    </Dialog>
  );
}
