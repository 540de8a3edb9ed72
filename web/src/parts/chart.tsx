// A chart of values over time, which follows new ones by itself. People who cannot see it read the last values.
import { effect, type ReadonlySignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';

import 'uplot/dist/uPlot.min.css';
import { language, number, texts } from '../base/texts.ts';
import { bytes, clock, clockOrDate, day, hourAndMinute } from '../base/units.ts';

const t = texts({ en: { data: 'Show data', time: 'Time', now: 'now' }, ru: { data: 'Показать данные', time: 'Время', now: 'сейчас' } });

export interface Line {
  label: string;
  unit: string;
  colour: string;
  thin?: boolean;
}
/** Times in seconds, and for each line as many values. */
export type Points = [number[], ...(number | null)[][]];

/** Something that has happened at a time, in seconds. */
export interface Mark {
  at: number;
  kind: 'deployment' | 'crash';
  label: string;
}

const height = 180;
export const byteCount = 'B';
/** Unlike `%`, its axis ends at the highest value, which may be above 100. */
export const coreShare = '% of a core';
/** An axis of bytes per second has its ticks at powers of two, which are round in KiB and MiB. */
export const byteRate = 'B/s';
const powersOfTwo = Array.from({ length: 50 }, (_, power) => 2 ** power);

const isBytes = (unit: string) => unit === byteRate || unit === byteCount;

function valueText(value: number | null | undefined, unit: string): string {
  if (value == null) return '–';
  if (isBytes(unit)) return bytes(value) + (unit === byteRate ? '/s' : '');
  return `${number(value, 1)} ${unit === coreShare ? '%' : unit}`;
}

/** `step`: the seconds between two ticks. */
function tickText(at: number, step: number): string {
  if (step < 60) return clock(at * 1000);
  const time = hourAndMinute(at * 1000);
  return time === '00:00' || step >= 86_400 ? day(at * 1000) : time;
}

/** The values between two gaps, which no line would show. */
function isolated(chart: uPlot, series: number): number[] {
  const values = Array.from(chart.data[series] as (number | null)[]);
  return values.flatMap((value, at) => (value != null && values[at - 1] == null && values[at + 1] == null ? [at] : []));
}

/** A line from top to bottom for each mark. Where labels would overlap, the newer one is drawn. */
function drawMarks(chart: uPlot, marks: Mark[], colour: string): void {
  const { ctx, bbox } = chart;
  const pixel = uPlot.pxRatio;
  let freeUntil = ctx.canvas.width;
  ctx.save();
  ctx.font = `${11 * pixel}px ui-monospace, monospace`;
  ctx.textAlign = 'left';
  ctx.textBaseline = 'bottom';
  ctx.lineWidth = pixel;
  for (const { at, kind, label } of marks.toSorted((a, b) => b.at - a.at)) {
    const x = Math.round(Math.min(chart.valToPos(at, 'x', true), bbox.left + bbox.width)) + 0.5;
    if (x < bbox.left) continue;
    ctx.strokeStyle = ctx.fillStyle = kind === 'crash' ? '#e5484d' : colour;
    ctx.setLineDash(kind === 'crash' ? [] : [4 * pixel, 3 * pixel]);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    ctx.beginPath();
    if (kind === 'crash') ctx.arc(x, bbox.top + 3 * pixel, 3 * pixel, 0, 2 * Math.PI);
    ctx.fill();
    const { width } = ctx.measureText(label);
    if (!label || x + width / 2 > freeUntil) continue;
    ctx.fillText(label, x - width / 2, bbox.top - 2 * pixel);
    freeUntil = x - width / 2 - 6 * pixel;
  }
  ctx.restore();
}

/** New `marks` are drawn with the next points. */
export function Chart({ label, lines, points, marks }: { label: string; lines: Line[]; points: ReadonlySignal<Points>; marks?: Mark[] }) {
  const marked = useRef(marks);
  marked.current = marks;
  const place = useRef<HTMLDivElement>(null);
  const units = [...new Set(lines.map((line) => line.unit))];
  useEffect(() => {
    const element = place.current!;
    const colour = () => getComputedStyle(element).color;
    const font = `12px ${getComputedStyle(element).fontFamily}`;
    const grid = { stroke: '#8883', width: 1 };
    const chart = new uPlot(
      {
        width: element.clientWidth,
        height,
        padding: [null, units.length > 1 ? null : 32, null, null], // room for a time at the right edge
        hooks: { draw: [(drawn) => drawMarks(drawn, marked.current ?? [], colour())] },
        cursor: { points: { size: 6 } },
        series: [
          { value: (_, at) => (at != null ? clockOrDate(at * 1000) : marks ? t('now') : ''), label: t('time') },
          ...lines.map((line) => ({
            label: line.label,
            scale: line.unit,
            stroke: line.colour,
            width: line.thin ? 1 : 2,
            ...(marks ? { fill: `${line.colour}14` } : {}),
            points: { show: false, filter: isolated, size: 5, fill: line.colour },
            // Without a cursor, the legend has the newest value.
            value: (drawn: uPlot, value: number | null, series: number, at: number | null) => valueText(at === null && marks ? (drawn.data[series]?.at(-1) ?? drawn.data[series]?.at(-2)) : value, line.unit),
          })),
        ],
        axes: [
          { stroke: colour, font, grid, size: 32, values: (_, ticks, __, ___, step) => ticks.map((at) => tickText(at, step)), space: 80 },
          ...units.map((unit, at) => ({
            scale: unit,
            side: at === 0 ? (3 as const) : (1 as const),
            stroke: colour,
            font,
            grid: at === 0 ? grid : { show: false },
            size: unit === byteRate ? 88 : isBytes(unit) ? 72 : 60,
            ...(isBytes(unit) ? { incrs: powersOfTwo } : {}),
            values: (_: uPlot, ticks: number[]) => ticks.map((tick) => (isBytes(unit) || unit.startsWith('%') ? valueText(tick, unit) : number(tick, 2))),
          })),
        ],
        scales: Object.fromEntries(units.map((unit) => [unit, { range: (_: uPlot, __: number, most: number) => [0, unit === '%' ? 100 : Math.max(most * 1.1, unit === coreShare ? 5 : 1)] as [number, number] }])),
      },
      points.peek() as uPlot.AlignedData,
      element,
    );
    const stop = effect(() => chart.setData(points.value as uPlot.AlignedData));
    const resized = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    resized.observe(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    const repaint = () => chart.redraw(false);
    scheme.addEventListener('change', repaint);
    return () => {
      scheme.removeEventListener('change', repaint);
      stop();
      resized.disconnect();
      chart.destroy();
    };
  }, [language(), label]);
  return (
    <figure>
      <figcaption>{label}</figcaption>
      <div ref={place} class="chart" aria-hidden="true" />
      <LastValues lines={lines} points={points} />
    </figure>
  );
}

function LastValues({ lines, points }: { lines: Line[]; points: ReadonlySignal<Points> }) {
  const [times, ...values] = points.value;
  return (
    <details>
      <summary>{t('data')}</summary>
      <table>
        <thead>
          <tr>
            <th scope="col">{t('time')}</th>
            {lines.map((line) => <th key={line.label} scope="col" class="number">{line.label}</th>)}
          </tr>
        </thead>
        <tbody>
          {times.slice(-10).map((at, row) => (
            <tr key={at}>
              <td>{clockOrDate(at * 1000)}</td>
              {values.map((line, column) => <td key={column} class="number">{valueText(line.at(row - Math.min(10, times.length)), lines[column]!.unit)}</td>)}
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  );
}
