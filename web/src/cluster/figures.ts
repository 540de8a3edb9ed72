// Series for charts out of the live samples, for one node or for all together.
import { computed, type ReadonlySignal } from '@preact/signals';

import { type Sample, samples } from './live.ts';
import type { Activity } from '../api/model.ts';
import type { Points } from '../parts/chart.tsx';

type Figure = Exclude<keyof Activity, 'failed_services'>;

/** Calls and errors add up over the nodes; of latencies the worst counts, and of usage the mean. */
function overall(sample: Sample, figure: Figure): number | null {
  const values = Object.values(sample.nodes).map((node) => node[figure]).filter((value) => value != null);
  if (values.length === 0) return null;
  if (figure.endsWith('_ms')) return Math.max(...values);
  const sum = values.reduce((all, value) => all + value, 0);
  return figure.endsWith('_percent') ? sum / values.length : sum;
}

export function figureOf(sample: Sample | undefined, figure: Figure, node?: string): number | null {
  if (!sample) return null;
  return node === undefined ? overall(sample, figure) : (sample.nodes[node]?.[figure] ?? null);
}

/** `recorded` has the same figures, and fills the time before the first sample. */
export function series(figures: readonly Figure[], recorded: ReadonlySignal<Points>, seconds: number, node?: string): ReadonlySignal<Points> {
  return computed(() => {
    const from = Date.now() / 1000 - seconds;
    const recent = samples.value.filter((sample) => sample.at >= from);
    const [times, ...lines] = recorded.value;
    const isEarlier = (_: unknown, step: number) => times[step]! >= from && times[step]! < (recent[0]?.at ?? Infinity);
    const values = figures.map((figure, at) => [...lines[at]!.filter(isEarlier), ...recent.map((sample) => figureOf(sample, figure, node))]);
    return [[...times.filter(isEarlier), ...recent.map((sample) => sample.at)], ...values];
  });
}
