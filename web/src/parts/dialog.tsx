// Asks before an act with consequences: which nodes, what will happen, and the command that does the same.
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

import { forgetAtLogout } from '../live.ts';
import { Sentence } from '../parts/sentence.tsx';
import { texts } from '../texts.ts';
import { ClusterTitle } from './cluster_title.tsx';
import { CommandLine } from './copy.tsx';
import { WarningIcon } from './icon.tsx';
import { ProblemBox } from './problem.tsx';

const t = texts({
  en: { cancel: 'Cancel', nodes: { one: 'Node: {names}', other: '{n} nodes: {names}' }, count: 'Type {n} to confirm', keep: 'Refuse if a service would lose its last ready copy' },
  ru: {
    cancel: 'Отмена',
    nodes: { one: '{n} узел: {names}', few: '{n} узла: {names}', many: '{n} узлов: {names}', other: '{n} узла: {names}' },
    count: 'Для подтверждения введите {n}', keep: 'Отказаться, если сервис потеряет последнюю готовую копию',
  },
});

const mostWithoutCount = 5;

export interface Act {
  title: string;
  effect: string;
  /** Shown before the warnings. */
  lead?: ComponentChildren;
  warnings?: string[];
  /** It removes or interrupts something, so its button is red. */
  danger?: boolean;
  /** Offers the field `keep_available`. */
  mayKeepAvailable?: boolean;
  nodes: string[];
  command: string;
  details?: ComponentChildren;
  /** `form` has the fields of `details`. */
  run: (form: FormData) => Promise<unknown>;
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
  return (
    <dialog ref={element} aria-labelledby="dialog-title" onCancel={cancel}>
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
  const [keeps, setKeeps] = useState(false);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>(null);
  const n = act.nodes.length;
  const needsCount = n > mostWithoutCount;
  // Over another page, the question would seem to be about that page. Work that has begun keeps its dialog, to show a failure.
  useLayoutEffect(() => {
    const withdraw = () => {
      if (!busy) asked.value = null;
    };
    addEventListener('hashchange', withdraw);
    return () => removeEventListener('hashchange', withdraw);
  }, [busy]);
  const run = async (event: Event) => {
    event.preventDefault();
    setBusy(true);
    try {
      await act.run(new FormData(event.currentTarget as HTMLFormElement));
      if (isAsked(act)) asked.value = null;
    } catch (problem) {
      setError(problem);
    }
    setBusy(false);
  };
  return (
    <Dialog title={act.title} onClose={() => (asked.value = null)}>
      <form onSubmit={run}>
        <p>{act.effect}</p>
        {act.lead}
        {act.warnings?.map((warning) => <p key={warning} class="note bad" role="alert"><WarningIcon /> <Sentence text={warning} /></p>)}
        {n > 0 && <p>{t('nodes', { n, names: act.nodes.join(', ') })}</p>}
        {act.details}
        {act.mayKeepAvailable && <p><label><input type="checkbox" name="keep_available" checked={keeps} onChange={(event) => setKeeps(event.currentTarget.checked)} /> {t('keep')}</label></p>}
        <CommandLine command={keeps ? `${act.command} --keep-available` : act.command} />
        {needsCount && (
          <label>
            {t('count', { n })}
            <input value={count} inputMode="numeric" onInput={(event) => setCount(event.currentTarget.value)} />
          </label>
        )}
        {error !== null && <ProblemBox error={error} />}
        <div class="row">
          <button class={act.danger ? 'primary danger' : 'primary'} disabled={busy || (needsCount && count !== String(n))}>{act.title}</button>
          <button type="button" onClick={() => (asked.value = null)}>{t('cancel')}</button>
        </div>
      </form>
    </Dialog>
  );
}
