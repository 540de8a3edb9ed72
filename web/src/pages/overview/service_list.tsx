// Each service with its headline state, and a bar of its copies by their states.
import { useEffect, useMemo, useState } from 'preact/hooks';

import type { Schemas } from '../../api/api.ts';
import { allServices } from '../../services/failures.ts';
import { groupsBy } from '../../base/groups.ts';
import { isOff } from '../../api/model.ts';
import { useDocument } from '../../parts/loaded.ts';
import { Missing } from '../../parts/incomplete.tsx';
import { ProblemBox } from '../../parts/problem.tsx';
import { ServiceState, stateOfService } from '../../parts/service_state.tsx';
import { lookOf, stateWord } from '../../parts/status.tsx';
import type { Copy } from '../../services/placement.ts';
import { reported } from '../../problems/problems.ts';
import { link, parameter } from '../../base/route.ts';
import type { ServiceFacts } from '../../services/service_state.ts';
import { number, texts } from '../../base/texts.ts';

const t = texts({
  en: { title: 'Services', all: 'All services', more: 'and {n} more without a problem', copies: { one: '{n} copy', other: '{n} copies' }, part: '{n} of {total} up' },
  ru: { title: 'Сервисы', all: 'Все сервисы', more: 'и ещё {n} без проблем', copies: { one: '{n} копия', few: '{n} копии', many: '{n} копий', other: '{n} копии' }, part: '{n} из {total}' },
});

const shownServices = 10; // and all that need attention
const mostSegments = 7; // with more copies, a bar has one segment for each state

/** All services. Their totals are read again with the list of problems, so that both describe the same moment. */
export function useServiceTotals() {
  const { data, error, reload } = useDocument<Schemas['listServiceTotals']>('/cluster/services');
  useEffect(() => {
    if (data || error) reload();
  }, [reported.value]);
  const counted = error === null ? (data?.services ?? []) : [];
  const byName = new Map<string, ServiceFacts>([...(allServices.value ?? []), ...counted].map((one) => [one.name, one]));
  return { services: allServices.value && [...byName.values()], error, accounts: data?.nodes };
}

function CopyBar({ copies }: { copies: Copy[] }) {
  const segments = groupsBy(copies, (copy) => (copies.length > mostSegments ? copy.state : copy.node)).reverse();
  return (
    <span class="copy-bar" aria-hidden="true">
      {segments.map(([key, same]) => {
        const { node, state } = same[0]!;
        return <i key={key} class={lookOf(state).tone} style={{ flexGrow: same.length }} title={`${same.length > 1 ? number(same.length) : node}: ${stateWord(state)}`} />;
      })}
    </span>
  );
}

const countText = ({ running: n = 0, total }: ServiceFacts): string => (total === undefined ? '' : t(n === total ? 'copies' : 'part', { n, total }));
const severityOf = (service: ServiceFacts): number => ['ok', 'mute', 'warn', 'bad'].indexOf(lookOf(stateOfService(service)).tone);

export function ServiceList({ totals: { services, error, accounts }, copies }: { totals: ReturnType<typeof useServiceTotals>; copies: Copy[] }) {
  const [showsAll, setShowsAll] = useState(false);
  const byService = useMemo(() => new Map(groupsBy(copies, (copy) => copy.service)), [copies]);
  const q = parameter('q').trim().toLowerCase();
  const named = (services ?? []).filter(({ name }) => name.toLowerCase().includes(q));
  const all = (named.length > 0 ? named : (services ?? [])).toSorted((a, b) => severityOf(b) - severityOf(a) || a.name.localeCompare(b.name, undefined, { numeric: true }));
  const shown = all.filter((service, at) => showsAll || at < shownServices || severityOf(service) > 0);
  return (
    <section class="service-list" aria-labelledby="service-list">
      <div class="section-head"><h2 id="service-list">{t('title')}</h2><a href={link(['services'])}>{t('all')}</a></div>
      <ul>
        {shown.map((service) => (
          <li key={service.name}>
            <a href={link(['services', service.name])}>{service.name}</a>
            <CopyBar copies={byService.get(service.name) ?? []} />
            <small>{countText(service)}</small>
            <ServiceState of={service} />
          </li>
        ))}
      </ul>
      {all.length > shown.length && <p><button type="button" class="quiet" onClick={() => setShowsAll(true)}>{t('more', { n: all.length - shown.length })}</button></p>}
      {error !== null && <ProblemBox error={error} />}
      <Missing nodes={accounts?.filter(({ outcome }) => !isOff({ status: outcome }))} />
    </section>
  );
}
