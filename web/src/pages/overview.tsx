// Is all well, what is wrong, and what runs where.
import { useMemo } from 'preact/hooks';

import './overview/overview.css';
import { events, nodes, services } from '../cluster/live.ts';
import { TrafficChart } from '../parts/traffic.tsx';
import { copiesOf } from '../services/placement.ts';
import { reported, reportError } from '../problems/problems.ts';
import { link } from '../base/route.ts';
import { ownRules } from '../access/rules.ts';
import { texts } from '../base/texts.ts';
import { clockOrDate } from '../base/units.ts';
import { MachineMap } from './overview/machine_map.tsx';
import { ServiceList, useServiceTotals } from './overview/service_list.tsx';
import { Troubles } from './overview/troubles.tsx';
import { Verdict } from './overview/verdict.tsx';
import { OwnRules } from './own_rules.tsx';

const t = texts({
  en: {
    overview: 'Overview', traffic: 'Calls in the last two minutes', rate: 'calls', errors: 'errors', latency: '95th percentile duration',
    events: 'Recent changes', quiet: 'Nothing has changed since you opened this page.',
  },
  ru: {
    overview: 'Обзор', traffic: 'Вызовы за две минуты', rate: 'вызовы', errors: 'ошибки', latency: '95-й процентиль длительности',
    events: 'Последние изменения', quiet: 'С открытия страницы ничего не менялось.',
  },
});

export function Overview() {
  const problems = reportError.value === null ? reported.value : null;
  const copies = useMemo(() => copiesOf(nodes.value ?? [], services.value ?? [], problems), [nodes.value, services.value, problems]);
  const totals = useServiceTotals();
  return (
    <>
      <h1 class="unseen">{t('overview')}</h1>
      <Verdict services={totals.services} />
      <div class="overview">
        <div class="troubles">
          <Troubles />
          <OwnRules rules={ownRules.value} />
        </div>
        <div class="picture">
          <MachineMap copies={copies} />
          <section class="traffic">
            <h2>{t('traffic')}</h2>
            <TrafficChart
              label={`${t('rate')}, ${t('errors')}, ${t('latency')}`}
              seconds={120}
              lines={[
                { label: t('rate'), unit: '1/s', colour: '#2f6feb' },
                { label: t('errors'), unit: '1/s', colour: '#cf222e' },
                { label: t('latency'), unit: 'ms', colour: '#bc6c00' },
              ]}
            />
          </section>
        </div>
        <ServiceList totals={totals} copies={copies} />
        <section class="changes">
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
      </div>
    </>
  );
}
