// Says that a page's problems have ended. Leaving the list is not enough: a silent machine reports nothing, and a reload
// discards the results of health checks.
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import { get, path, type Schemas } from '../api/api.ts';
import { hasBlindSpot, loadProblems, type Reported } from '../problems/problems.ts';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    ended: 'No problems are reported here any more.', blind: 'The problem is no longer listed, but its machine is not reporting.',
    unchecked: 'No health check has confirmed the repair yet.',
  },
  ru: {
    ended: 'Сообщений о проблемах здесь больше нет.', blind: 'Проблемы нет в списке, но её машина не присылает данные.',
    unchecked: 'Проверка исправности ещё не подтвердила, что проблема устранена.',
  },
});

const longestPause = 30_000;

async function hasPassed({ scope, nodes }: Reported): Promise<boolean> {
  if (!scope.service || !scope.machine) return true;
  const { copies } = await get<Schemas['ServiceCopies']>(path`/cluster/services/${scope.service}`);
  return copies.every(({ node_id, status, health }) => !nodes.includes(node_id) || (status === 'running' && health?.state !== 'unchecked' && health?.state !== 'unhealthy'));
}

/** `doubt`: why the end is not certain; empty while that is being checked, and null once the end is confirmed. */
export type EndView = (doubt: string | null) => VNode | null;

const note: EndView = (doubt) => (doubt === '' ? null : <p class={doubt ? 'note warn' : 'note ok'} aria-live="polite">{doubt ?? t('ended')}</p>);

export function ProblemEnd({ former, view = note }: { former: Reported[]; view?: EndView | undefined }) {
  const [isConfirmed, setConfirmed] = useState<boolean | null>(null);
  useEffect(() => {
    let isShown = true;
    const check = async (pause: number) => {
      if (!isShown) return;
      const passed = (await Promise.all(former.map(hasPassed)).catch(() => [false])).every(Boolean);
      await loadProblems(); // if a problem is back, it replaces this note
      setConfirmed(passed);
      if (!passed) setTimeout(() => check(Math.min(1.5 * pause, longestPause)), pause);
    };
    void check(1000);
    return () => {
      isShown = false;
    };
  }, []);
  if (isConfirmed === null) return view('');
  if (hasBlindSpot(new Set(former.flatMap((row) => row.nodes)))) return view(t('blind'));
  return view(isConfirmed ? null : t('unchecked'));
}
