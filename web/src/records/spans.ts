// The spans of a trace in the order of a tree, each with its place on the time line.
import type { Schemas } from '../api/api.ts';

export type Span = Schemas['Span'];
export interface Placed {
  span: Span;
  depth: number;
  /** Parts of the whole, 0 to 1. */
  start: number;
  length: number;
}

export function placed(spans: Span[]): Placed[] {
  const begin = (span: Span) => new Date(span.started_at).getTime();
  const first = Math.min(...spans.map(begin));
  const whole = Math.max(...spans.map((span) => begin(span) + span.duration_ms)) - first || 1;
  const ids = new Set(spans.map((span) => span.span_id));
  const result: Placed[] = [];
  const seen = new Set<Span>();
  const add = (span: Span, depth: number) => {
    if (seen.has(span)) return;
    seen.add(span);
    result.push({ span, depth, start: (begin(span) - first) / whole, length: span.duration_ms / whole });
    spans.filter((one) => one.parent_id === span.span_id).forEach((one) => add(one, depth + 1));
  };
  const ordered = spans.toSorted((a, b) => begin(a) - begin(b));
  ordered.filter((span) => !span.parent_id || !ids.has(span.parent_id)).forEach((span) => add(span, 0));
  ordered.forEach((span) => add(span, 0)); // a circle, from two nodes with the same ids
  return result;
}
