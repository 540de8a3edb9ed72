// Work that a user starts, such as a request that changes something. It is done once, however often the user clicks.
import { useRef, useState } from 'preact/hooks';

export interface Action {
  /** Does nothing while earlier work is running. */
  run: (work: () => Promise<unknown>) => Promise<void>;
  /** The same, as the handler of a form. */
  submit: (work: () => Promise<unknown>) => (event: Event) => void;
  isBusy: boolean;
  /** Why the last work has failed, or null. */
  error: unknown;
}

export function useAction(): Action {
  const isRunning = useRef(false); // the state follows only with the next rendering
  const [state, setState] = useState<Pick<Action, 'isBusy' | 'error'>>({ isBusy: false, error: null });
  const run = async (work: () => Promise<unknown>) => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ isBusy: true, error: null });
    let error: unknown = null;
    try {
      await work();
    } catch (problem) {
      error = problem;
    }
    isRunning.current = false;
    setState({ isBusy: false, error });
  };
  const submit = (work: () => Promise<unknown>) => (event: Event) => {
    event.preventDefault();
    void run(work);
  };
  return { ...state, run, submit };
}

/**
 * A node may respond between the two halves of a double click. The second half would then repeat the change, answer a question
 * that nobody has read, or hit the row that has moved up. Only buttons that change the view take it.
 */
export function ignoreDoubleClicks(): void {
  const ignore = (event: MouseEvent) => {
    const button = event.target instanceof Element ? event.target.closest('button') : null;
    if (event.detail < 2 || !button || button.matches('[aria-pressed], [aria-expanded], [data-repeats], th *')) return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener('click', ignore, { capture: true });
}
