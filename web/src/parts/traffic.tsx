// A chart of calls, errors and latency, of one node or of all: the recorded history, continued by the live samples.
import { useMemo } from 'preact/hooks';

import { activityFigures, useActivity } from '../cluster/activity.ts';
import { series } from '../cluster/figures.ts';
import { isOff } from '../api/model.ts';
import { Chart, type Line } from './chart.tsx';
import { Missing } from './incomplete.tsx';
import { ProblemBox } from './problem.tsx';

const historyInterval = 60_000;

export function TrafficChart({ label, lines, seconds, node }: { label: string; lines: Line[]; seconds: number; node?: string }) {
  const history = useActivity({ seconds: String(seconds), node: node ?? '' }, historyInterval);
  const points = useMemo(() => series(activityFigures, history.points, seconds, node), [seconds, node]);
  return (
    <>
      <Chart key={node} label={label} points={points} lines={lines} />
      {history.error !== null && <ProblemBox error={history.error} />}
      <Missing nodes={history.nodes?.filter(({ outcome }) => !isOff({ status: outcome }))} />
    </>
  );
}
