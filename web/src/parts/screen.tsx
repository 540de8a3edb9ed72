// A terminal on the page. xterm.js is as large as the rest of the dashboard, so it is loaded only here.
import type { Terminal } from '@xterm/xterm';
import { useEffect, useRef, useState } from 'preact/hooks';

import { ProblemBox } from './problem.tsx';

const script = '/ui/xterm.js';
let styles: Promise<unknown> | undefined;

async function loadEmulator(): Promise<typeof import('../terminal/xterm.ts')> {
  styles ??= new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement('link'), { rel: 'stylesheet', href: '/ui/xterm.css', onload, onerror }));
  });
  return (await Promise.all([import(script), styles]))[0];
}

/** `fitted`: its size follows the window. `onReady` returns the function that stops using the terminal. */
export function Screen({ label, fitted = false, onReady }: { label: string; fitted?: boolean; onReady: (terminal: Terminal) => () => void }) {
  const element = useRef<HTMLDivElement>(null);
  const [error, setError] = useState<unknown>(null);
  useEffect(() => {
    let isShown = true;
    let close = () => {};
    loadEmulator().then(({ FitAddon, Terminal }) => {
      if (!isShown) return;
      const terminal = new Terminal({ fontFamily: "ui-monospace, 'DejaVu Sans Mono', monospace", fontSize: 14, scrollback: 10_000, disableStdin: !fitted });
      const fit = new FitAddon();
      terminal.loadAddon(fit);
      terminal.open(element.current!);
      const sizes = new ResizeObserver(() => fit.fit());
      if (fitted) {
        fit.fit();
        sizes.observe(element.current!);
      }
      const stop = onReady(terminal);
      close = () => {
        stop();
        sizes.disconnect();
        terminal.dispose();
      };
    }, setError);
    return () => {
      isShown = false;
      close();
    };
  }, []);
  if (error !== null) return <ProblemBox error={error} />;
  return <div class={fitted ? 'screen fitted' : 'screen'} role="group" aria-label={label}><div ref={element} /></div>;
}
