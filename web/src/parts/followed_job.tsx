// A job for a component, kept up to date until it ends.
import { useEffect, useState } from 'preact/hooks';

import { path, send } from '../api/api.ts';
import { emptyOutput, followJob, type Job, type Output, withLines, withNodes } from '../jobs/jobs.ts';
import { texts } from '../base/texts.ts';
import { ask } from './dialog.tsx';
import { ProblemBox } from './problem.tsx';

const t = texts({
  en: {
    lost: 'The connection to the job was lost. The job may still be running, and this page shows its last known state. Reconnecting …',
    command: 'The command will be stopped on all nodes where it is running, and will not start on any others.', other: 'The job will not start on any further machine. Where it has begun, it may still take effect.',
    cancel: 'Cancel the job', keep: 'Let it run',
  },
  ru: {
    lost: 'Связь с заданием потеряна. Оно может продолжаться; показано последнее известное состояние. Повторное подключение …',
    command: 'Команда завершится на всех узлах, где она выполняется, и не начнётся на других.', other: 'На остальных машинах задание не начнётся. Там, где оно начато, оно ещё может выполниться.',
    cancel: 'Отменить задание', keep: 'Пусть выполняется',
  },
});

interface Followed {
  job: Job | null;
  output: Output;
  isLost: boolean;
  error: unknown;
}
const nothing: Followed = { job: null, output: emptyOutput, isLost: false, error: null };

/** An empty id follows nothing. */
export function useJob(id: string): Followed {
  const [state, setState] = useState(nothing);
  useEffect(() => {
    setState(nothing);
    if (!id) return;
    const stop = new AbortController();
    followJob(id, (news, isLost) => setState(({ job, output }) => ({
      job: news.job ?? (job && withNodes(job, news.nodes)),
      output: news.lines.length > 0 ? withLines(output, news.lines) : output,
      isLost,
      error: null,
    })), stop.signal).catch((error: unknown) => !stop.signal.aborted && setState((before) => ({ ...before, isLost: false, error })));
    return () => stop.abort();
  }, [id]);
  return state;
}

export function ConnectionNote({ of: { isLost, error } }: { of: Followed }) {
  if (error !== null) return <ProblemBox error={error} />;
  return isLost ? <p class="note warn" role="alert">{t('lost')}</p> : null;
}

export function CancelButton({ job }: { job: Job }) {
  const cancel = () => ask({
    title: t('cancel'),
    decline: t('keep'),
    danger: true,
    effect: t(job.kind === 'command' ? 'command' : 'other'),
    nodes: (job.nodes ?? []).filter((node) => node.status === 'running').map((node) => node.node_id),
    command: `p2p_admin jobs cancel ${job.job_id}`,
    run: () => send('DELETE', path`/jobs/${job.job_id}`),
  });
  return <button type="button" class="danger" onClick={cancel}>{t('cancel')}</button>;
}
