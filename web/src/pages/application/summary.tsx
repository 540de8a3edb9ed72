// The figures at the top of the page.
import { Bug, Cpu, type IconNode, Layers, MemoryStick, Package } from 'lucide';
import type { ComponentChildren } from 'preact';

import { type Deployment, shortHash } from '../../services/deployments.ts';
import { Icon } from '../../parts/icon.tsx';
import { number, texts } from '../../base/texts.ts';
import { ago, bytes } from '../../base/units.ts';
import { versionName } from '../../services/version_name.ts';
import type { Copies } from '../service_copies.tsx';
import { completeSince, type CrashList, latestTotal, secondsOf, type Usage } from './records.ts';

const t = texts({
  en: {
    version: 'Version', by: '{by}, {time}', also: 'other copies run {versions}', copies: 'Copies running', of: '{n} of {total}', unhealthy: '{n} unhealthy', cpu: 'CPU', core: 'of one core, all copies', memory: 'Memory', all: 'all copies',
    some: 'some copies are not counted', crashes: 'Crashes in 24 hours', last: 'latest: {time}', never: 'none recorded', partial: 'some nodes did not report',
  },
  ru: {
    version: 'Версия', by: '{by}, {time}', also: 'в других копиях: {versions}', copies: 'Работает копий', of: '{n} из {total}', unhealthy: 'неисправно: {n}', cpu: 'Процессор', core: 'одного ядра, все копии', memory: 'Память', all: 'все копии',
    some: 'учтены не все копии', crashes: 'Сбои за 24 часа', last: 'последний: {time}', never: 'не было', partial: 'ответили не все узлы',
  },
});

const day = 86_400;

function Card({ icon, title, tone = '', detail, children }: { icon: IconNode; title: string; tone?: string; detail: ComponentChildren; children: ComponentChildren }) {
  return <div class="card"><span><Icon of={icon} /> {title}</span><strong class={tone}>{children}</strong><small>{detail}</small></div>;
}

function Version({ service, deployment }: { service: Copies; deployment: Deployment | null }) {
  const running = service.copies.filter((copy) => copy.status === 'running');
  const names = running.flatMap((copy) => versionName(copy, service.copies) ?? []);
  const wanted = deployment?.package && shortHash(deployment.package);
  const shown = (wanted && names.includes(wanted) ? wanted : names[0]) ?? wanted ?? '–';
  const others = [...new Set(names)].filter((name) => name !== shown);
  const deployed = deployment?.recent?.find((one) => one.kind !== 'copies' && shortHash(one.package) === shown);
  const detail = others.length > 0 ? t('also', { versions: others.join(', ') }) : deployed ? t('by', { by: deployed.by, time: ago(deployed.at) }) : '';
  return <Card icon={Package} title={t('version')} detail={detail}><code>{shown}</code></Card>;
}

/** The fragment of the address names the page, so a link cannot lead to a part of it. */
const showCrashes = () => document.getElementById('crashes')?.scrollIntoView();

function CrashCount({ list }: { list: CrashList }) {
  const { crashes, nodes } = list;
  const from = Date.now() / 1000 - day;
  const count = crashes.filter((crash) => secondsOf(crash.at) > from).length;
  const isPartial = nodes.some((node) => node.outcome !== 'ok' || node.warning);
  const detail = isPartial ? t('partial') : crashes[0] ? t('last', { time: ago(crashes[0].at) }) : t('never');
  return <Card icon={Bug} title={t('crashes')} tone={count > 0 ? 'bad' : ''} detail={crashes[0] ? <button type="button" onClick={showCrashes}>{detail}</button> : detail}>{number(count)}{completeSince(list) > from && '+'}</Card>;
}

export function Summary({ service, deployment, usage, crashes }: { service: Copies; deployment: Deployment | null; usage: Usage | null; crashes: CrashList | null }) {
  const wanted = deployment?.copies?.wanted;
  const total = typeof wanted === 'number' ? wanted : service.total;
  const unhealthy = service.copies.filter((copy) => copy.health?.state === 'unhealthy').length;
  const [cpu, memory] = usage ? [latestTotal(usage, 'cpu_percent'), latestTotal(usage, 'memory_bytes')] : [null, null];
  const isPartial = service.copies.some((copy) => copy.status === 'running' && !usage?.copies.some((one) => one.node_id === copy.node_id));
  return (
    <div class="cards application-figures">
      <Version service={service} deployment={deployment} />
      <Card icon={Layers} title={t('copies')} tone={service.running < total ? 'warn' : ''} detail={unhealthy > 0 ? t('unhealthy', { n: unhealthy }) : ''}>{t('of', { n: service.running, total })}</Card>
      <Card icon={Cpu} title={t('cpu')} detail={cpu === null ? '' : t(isPartial ? 'some' : 'core')}>{cpu === null ? '–' : `${number(cpu, cpu < 10 ? 1 : 0)} %`}</Card>
      <Card icon={MemoryStick} title={t('memory')} detail={memory === null ? '' : t(isPartial ? 'some' : 'all')}>{memory === null ? '–' : bytes(memory)}</Card>
      {crashes && <CrashCount list={crashes} />}
    </div>
  );
}
