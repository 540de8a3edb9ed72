// Is all well, what is wrong, and where does one go for it.
import { useMemo } from 'preact/hooks';

import { allServices } from '../failures.ts';
import { figureOf, series } from '../figures.ts';
import { events, nodes, samples } from '../live.ts';
import { Chart } from '../parts/chart.tsx';
import { problems } from '../problems.ts';
import { link } from '../route.ts';
import { number, texts } from '../texts.ts';
import { clockOrDate, duration } from '../units.ts';
import { AddNode, NodeTable, stateOf } from './nodes.tsx';

const t = texts({
  en: {
    overview: 'Overview', well: 'No problems detected.', attention: { one: '1 problem', other: '{n} problems' }, more: 'and {n} more', nodes: 'Live nodes',
    services: 'Running services', calls: 'Calls per second', slow: '95th percentile', median: 'Median', traffic: 'Calls in the last two minutes',
    latency: '95th percentile duration', errors: 'errors', events: 'Recent changes', quiet: 'Nothing has changed since you opened this page.', of: 'of {n}',
    duration: 'call duration', all: 'All nodes', rate: 'calls',
  },
  ru: {
    overview: 'Обзор', well: 'Всё в порядке.', attention: { one: '{n} проблема', few: '{n} проблемы', many: '{n} проблем', other: '{n} проблемы' },
    more: 'и ещё {n}', nodes: 'Узлов работает', services: 'Сервисов работает', calls: 'Вызовов в секунду', slow: '95-й процентиль',
    median: 'Медиана', traffic: 'Вызовы за две минуты', latency: '95-й процентиль длительности', errors: 'ошибки', events: 'Последние изменения',
    quiet: 'С открытия страницы ничего не менялось.', of: 'из {n}', duration: 'длительность вызовов', all: 'Все узлы', rate: 'вызовы',
  },
});

function Figure({ title, value, note, tone = '' }: { title: string; value: string; note?: string | null | undefined; tone?: string }) {
  return (
    <div class={`card ${tone}`}>
      <small>{title}</small>
      <strong>{value}</strong>
      <small>{note}</small>
    </div>
  );
}

const shownProblems = 5;

function Problems() {
  const all = problems.value;
  if (all.length === 0) return <p class="note ok">{t('well')}</p>;
  return (
    <section class={`note ${all[0]!.level}`} aria-labelledby="problems">
      <h2 id="problems">{t('attention', { n: all.length })}</h2>
      <ul>
        {all.slice(0, shownProblems).map((one) => <li key={one.text}><a href={one.href}>{one.text}</a></li>)}
      </ul>
      {all.length > shownProblems && <p>{t('more', { n: all.length - shownProblems })}</p>}
    </section>
  );
}

export function Overview() {
  const all = nodes.value ?? [];
  const alive = all.filter((node) => node.status === 'alive').length;
  const known = allServices.value ?? [];
  const running = known.filter((service) => service.status === 'running').length;
  const last = samples.value.at(-1);
  const time = (figure: 'p50_ms' | 'p95_ms') => {
    const value = figureOf(last, figure);
    return value == null ? '–' : duration(value / 1000);
  };
  const traffic = useMemo(() => series(['calls_per_second', 'errors_per_second', 'p95_ms'], 120), []);
  const worst = all.toSorted((a, b) => Number(stateOf(a) === 'alive') - Number(stateOf(b) === 'alive') || (b.cpu_percent ?? 0) - (a.cpu_percent ?? 0));
  return (
    <>
      <h1>{t('overview')}</h1>
      {nodes.value && <Problems />}
      <div class="cards">
        <Figure title={t('nodes')} value={nodes.value ? number(alive) : '–'} note={nodes.value && t('of', { n: all.length })} tone={alive < all.length ? 'bad' : ''} />
        <Figure title={t('services')} value={allServices.value ? number(running) : '–'} note={allServices.value && t('of', { n: known.length })} tone={running < known.length ? 'warn' : ''} />
        <Figure title={t('calls')} value={last ? number(figureOf(last, 'calls_per_second') ?? 0, 1) : '–'} note={t('all')} />
        <Figure title={t('slow')} value={time('p95_ms')} note={t('duration')} />
        <Figure title={t('median')} value={time('p50_ms')} note={t('duration')} />
      </div>
      <section>
        <h2>{t('traffic')}</h2>
        <Chart
          label={`${t('rate')}, ${t('errors')}, ${t('latency')}`}
          points={traffic}
          lines={[
            { label: t('rate'), unit: '1/s', colour: '#2f6feb' },
            { label: t('errors'), unit: '1/s', colour: '#cf222e' },
            { label: t('latency'), unit: 'ms', colour: '#bc6c00' },
          ]}
        />
      </section>
      <section>
        <h2><a href={link(['nodes'])}>{t('all')}</a></h2>
        {nodes.value && <NodeTable rows={worst.slice(0, 8)} />}
        {all.length === 1 && <AddNode />}
      </section>
      <section>
        <h2>{t('events')}</h2>
        {events.value.length === 0 && <p class="mute">{t('quiet')}</p>}
        <ol class="events">
          {events.value.slice(-20).reverse().map((event) => (
            <li key={`${event.timestamp}${event.service ?? ''}`}>
              <time dateTime={event.timestamp}>{clockOrDate(event.timestamp)}</time> <a href={link(['nodes', event.node_id])}>{event.node_id}</a>{' '}
              {event.service && <b>{event.service}</b>} {event.change}
            </li>
          ))}
        </ol>
      </section>
    </>
  );
}
