// The calls, errors and latency that the nodes have recorded during the last hour.
import { type ReadonlySignal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';

import { query, type Schemas } from '../api/api.ts';
import type { Account } from '../api/model.ts';
import type { Points } from '../parts/chart.tsx';
import { useDocument, useEvery } from '../parts/loaded.ts';

export const activityFigures = ['calls_per_second', 'errors_per_second', 'p95_ms'] as const;

type Recorded = Schemas['getActivity'] & { series: Record<(typeof activityFigures)[number], (number | null)[]> };
interface History {
  /** A line for each of `activityFigures`, from the first step that has data. */
  points: ReadonlySignal<Points>;
  nodes: Account[] | undefined;
  error: unknown;
}

function pointsOf(recorded: Recorded | null): Points {
  if (!recorded) return [[], [], [], []];
  const start = new Date(recorded.start).getTime() / 1000;
  const ends = Array.from({ length: recorded.steps }, (_, step) => start + (step + 1) * recorded.step_seconds);
  const first = Math.max(0, recorded.series.calls_per_second.findIndex((value) => value !== null) - 1); // an axis needs two times
  return [ends.slice(first), ...activityFigures.map((figure) => recorded.series[figure].slice(first))];
}

export function useActivity(parameters: Record<string, string>, interval: number): History {
  const { data, error, refresh } = useDocument<Recorded>(`/cluster/activity?${query(parameters)}`);
  useEvery(interval, refresh);
  const points = useSignal(pointsOf(null));
  useEffect(() => {
    points.value = pointsOf(data);
  }, [data]);
  return { points, nodes: data?.nodes, error };
}
