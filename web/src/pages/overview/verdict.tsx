// The first thing on the overview: whether the cluster is healthy, and the cluster's main figures.
import { CircleCheck, CircleDashed, CircleQuestionMark, type IconNode, OctagonAlert, TriangleAlert } from 'lucide';

import { figureOf } from '../../cluster/figures.ts';
import { lostSince, nodes, samples } from '../../cluster/live.ts';
import { Icon } from '../../parts/icon.tsx';
import { useProblemEnd } from '../../parts/problem_list.tsx';
import type { Tone } from '../../parts/status.tsx';
import { conditions, conditionsError, machineTroubles, problems, quorum, reported, reportError } from '../../problems/problems.ts';
import type { ServiceFacts } from '../../services/service_state.ts';
import { number, texts } from '../../base/texts.ts';
import { duration } from '../../base/units.ts';

const t = texts({
  en: {
    well: 'The cluster is healthy', none: 'No problems detected.', checking: 'Checking the cluster …', unknown: 'The state is not known', lost: 'This page has lost its connection.', unread: 'A part of it could not be read.',
    unconfirmed: 'Not confirmed yet', problems: { one: '{n} problem needs attention', other: '{n} problems need attention' }, warnings: { one: '{n} warning', other: '{n} warnings' },
    also: { one: 'There is also {n} warning.', other: 'There are also {n} warnings.' }, working: 'Nothing is failing now.',
    nodes: 'Live nodes', services: 'Running services', calls: 'Calls per second', slow: '95th percentile', median: 'median {time}', of: 'of {n}',
    voters: 'Voting coordinators', ok: 'of {members}; {n} may fail', starting: 'of {members}; etcd is starting', no_majority: 'of {members}; no majority, changes are refused',
  },
  ru: {
    well: 'Всё в порядке', none: 'Проблем не обнаружено.', checking: 'Проверка кластера …', unknown: 'Состояние неизвестно', lost: 'Страница потеряла связь с узлом.', unread: 'Часть данных не удалось получить.',
    unconfirmed: 'Пока не подтверждено', problems: { one: '{n} проблема требует внимания', few: '{n} проблемы требуют внимания', many: '{n} проблем требуют внимания', other: '{n} проблемы требуют внимания' },
    warnings: { one: '{n} предупреждение', few: '{n} предупреждения', many: '{n} предупреждений', other: '{n} предупреждения' },
    also: 'Кроме того, предупреждений: {n}.', working: 'Сейчас сбоев нет.',
    nodes: 'Узлов работает', services: 'Сервисов работает', calls: 'Вызовов в секунду', slow: '95-й процентиль', median: 'медиана {time}', of: 'из {n}',
    voters: 'Координаторов голосует', ok: 'из {members}; допустимо отказов: {n}', starting: 'из {members}; etcd запускается', no_majority: 'из {members}; нет большинства, изменения отклоняются',
  },
});

function Statement({ tone, icon, title, detail }: { tone: Tone; icon: IconNode; title: string; detail?: string | false }) {
  return (
    <div class={`statement ${tone}`}>
      <Icon of={icon} />
      <div><strong>{title}</strong>{detail && <p>{detail}</p>}</div>
    </div>
  );
}

/** `doubt`: as in `EndView`. */
function withoutProblems(doubt: string | null) {
  if (doubt === '') return <Statement tone="mute" icon={CircleDashed} title={t('checking')} />;
  if (doubt) return <Statement tone="warn" icon={CircleQuestionMark} title={t('unconfirmed')} detail={doubt} />;
  return <Statement tone="ok" icon={CircleCheck} title={t('well')} detail={t('none')} />;
}

function Conclusion() {
  const end = useProblemEnd(reported.value ?? [], { view: withoutProblems });
  const count = (level: string) => problems.value.filter((one) => one.level === level).length;
  // The facts can show a full disk before the list of problems does.
  const bad = count('bad') || machineTroubles.value.filter((one) => one.level === 'bad').length;
  const warned = count('warn');
  const unknown = (detail: string) => <Statement tone="warn" icon={CircleQuestionMark} title={t('unknown')} detail={detail} />;
  if (lostSince.value !== null && nodes.value) return unknown(t('lost'));
  if (reportError.value !== null) return unknown(t('unread'));
  if (bad > 0) return <Statement tone="bad" icon={OctagonAlert} title={t('problems', { n: bad })} detail={warned > 0 && t('also', { n: warned })} />;
  if (conditionsError.value !== null) return unknown(t('unread'));
  if (!reported.value || !conditions.value) return withoutProblems('');
  if (warned > 0) return <Statement tone="warn" icon={TriangleAlert} title={t('warnings', { n: warned })} detail={t('working')} />;
  return end ?? withoutProblems(null);
}

function Figure({ title, value, note, tone = '' }: { title: string; value: string; note?: string | null | undefined; tone?: string }) {
  return <div><dt>{title}</dt><dd><strong class={tone}>{value}</strong> <small>{note}</small></dd></div>;
}

function QuorumFigure() {
  if (!quorum.value) return null;
  const { state, members, voters, may_fail: n } = quorum.value;
  const tone = state === 'no_majority' ? 'bad' : voters < members ? 'warn' : '';
  return <Figure title={t('voters')} value={number(voters)} note={t(state, { members, n })} tone={tone} />;
}

/** Follows the samples by itself, so that a new one does not render the whole overview again. */
function CallFigures() {
  const last = samples.value.at(-1);
  const [slow, median] = [figureOf(last, 'p95_ms'), figureOf(last, 'p50_ms')];
  return (
    <>
      <Figure title={t('calls')} value={last ? number(figureOf(last, 'calls_per_second') ?? 0, 1) : '–'} />
      <Figure title={t('slow')} value={slow == null ? '–' : duration(slow / 1000)} note={median == null ? null : t('median', { time: duration(median / 1000) })} />
    </>
  );
}

function Share({ title, of: all, tone }: { title: string; of: boolean[] | undefined; tone: Tone }) {
  if (!all) return <Figure title={title} value="–" />;
  const n = all.filter(Boolean).length;
  return <Figure title={title} value={number(n)} note={t('of', { n: all.length })} tone={n < all.length ? tone : ''} />;
}

export function Verdict({ services }: { services: ServiceFacts[] | null }) {
  return (
    <div class="verdict">
      <div aria-live="polite"><Conclusion /></div>
      <dl>
        <Share title={t('nodes')} of={nodes.value?.map((node) => node.status === 'alive')} tone="bad" />
        <QuorumFigure />
        <Share title={t('services')} of={services?.map((service) => service.status === 'running')} tone="warn" />
        <CallFigures />
      </dl>
    </div>
  );
}
