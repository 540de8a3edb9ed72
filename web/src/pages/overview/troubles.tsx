// What needs attention, the worst first. The common troubles of machines have one row for each topic.
import { Cog, HardDrive, type IconNode, Power, ServerOff } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';

import { isOff } from '../../api/model.ts';
import { StaleMark } from '../../parts/fact.tsx';
import { MissingFacts } from '../../parts/incomplete.tsx';
import { ProblemBox } from '../../parts/problem.tsx';
import { Effects, GroupRow, Lines, ProblemList, ProblemRow, Remedies } from '../../parts/problem_list.tsx';
import { isPhone } from '../../parts/table_layout.ts';
import { conditions, conditionsError, groupsOf, hasTopic, loadConditions, machineTroubles, problems, reported, type Topic } from '../../problems/problems.ts';
import type { Done } from '../../problems/repairs.tsx';
import { link } from '../../base/route.ts';
import { session } from '../../access/session.ts';
import { number, texts } from '../../base/texts.ts';

const t = texts({
  en: {
    missing: 'Missing machines', disks: 'Full disks', units: 'Failed units', reboots: 'Pending reboots', muted: 'muted',
    unknown: { one: 'not known for {n} machine', other: 'not known for {n} machines' },
  },
  ru: {
    missing: 'Недоступные машины', disks: 'Заполненные диски', units: 'Юниты со сбоем', reboots: 'Ждут перезагрузки', muted: 'заглушено',
    unknown: { one: 'нет данных для {n} машины', other: 'нет данных для {n} машин' },
  },
});

const shownMachines = 5;

/** For each topic: the fact that tells it, and the node table's parameters for the machines concerned. */
const topics: Record<Topic, { icon: IconNode; fact?: string; parameters: Record<string, string> }> = {
  missing: { icon: ServerOff, parameters: { status: 'missing' } },
  disks: { icon: HardDrive, fact: 'disks.full', parameters: { where: 'disks.full=*', columns: 'disks.full' } },
  units: { icon: Cog, fact: 'units.failed', parameters: { where: 'units.failed=*', columns: 'units.failed' } },
  reboots: { icon: Power, fact: 'reboot.pending', parameters: { where: 'reboot.pending=true', columns: 'reboot.reason,kernel,boot_time' } },
};

/** No row if no machine has this trouble. */
function topicRows(topic: Topic, more?: ComponentChildren) {
  const { icon, fact, parameters } = topics[topic];
  const all = (fact ? machineTroubles : problems).value.filter((one) => one.topic === topic);
  if (all.length === 0) return [];
  return [
    <ProblemRow key={topic} level={all[0]!.level} icon={icon} title={t(topic)} remark={all.length > 1 && number(all.length)} href={link(['nodes'], parameters)}>
      <Lines most={shownMachines}>
        {all.map((one) => <li key={one.text}><a href={one.href}>{one.text}</a><StaleMark why={one.stale} />{one.isMuted && <small> ({t('muted')})</small>}</li>)}
      </Lines>
      {more}
    </ProblemRow>,
  ];
}

function rowsOf(done: Done) {
  const groups = groupsOf(reported.value ?? []);
  const missing = groups.find(({ causes }) => causes[0]!.code === 'node_missing');
  const others = (severity: string) =>
    groups.filter(({ causes }) => causes[0]!.severity === severity && !hasTopic(causes[0]!)).map((group) => <GroupRow key={group.key} group={group} done={done} />);
  return [
    ...topicRows('missing', missing && <><Effects of={missing} done={done} /><Remedies of={missing} /></>),
    ...others('problem'),
    ...topicRows('disks'),
    ...topicRows('units'),
    ...others('warning'),
    ...topicRows('reboots'),
  ];
}

export function Troubles() {
  useEffect(() => {
    if (session.value && conditions.value) loadConditions(); // back from a page where one of them was fixed
  }, []);
  return (
    <>
      {/* On a phone, the picture follows the worst problem on the first screen. */}
      <ProblemList rows={rowsOf} most={isPhone() ? 1 : undefined} />
      {conditionsError.value !== null && <ProblemBox error={conditionsError.value} />}
    </>
  );
}

/** The absence of a topic says nothing about machines that lack its fact. */
export function UnknownConditions() {
  const live = conditions.value?.filter((machine) => !isOff(machine)) ?? [];
  return (
    <>
      {Object.entries(topics).map(([topic, { fact }]) => {
        const n = fact ? live.filter((machine) => machine.facts[fact] === undefined).length : 0;
        return n > 0 && <small key={topic} class="remark">{t(topic as Topic)}: {t('unknown', { n })}</small>;
      })}
      <MissingFacts machines={live} />
    </>
  );
}
