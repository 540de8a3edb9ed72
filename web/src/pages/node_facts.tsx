// The facts of one machine: all of them, its packages and its disks. They are known also while the machine is off.
import { useState } from 'preact/hooks';

import { path, post, type Schemas } from '../api/api.ts';
import { factTitle } from '../machines/fact_titles.ts';
import { factsPath, listOf, type MachineFacts, mountPoints, plainFact } from '../machines/facts.ts';
import { type Account, isOff, type Node } from '../api/model.ts';
import { CommandLine, quoted } from '../parts/copy.tsx';
import { FactValue } from '../parts/fact.tsx';
import { WarningIcon } from '../parts/icon.tsx';
import { type Loaded, useDocument, useEvery } from '../parts/loaded.ts';
import { Missing, MissingFacts } from '../parts/incomplete.tsx';
import { Empty, ProblemBox } from '../parts/problem.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { type Column, Search, Table } from '../parts/table.tsx';
import { link } from '../base/route.ts';
import { may } from '../access/session.ts';
import { texts } from '../base/texts.ts';
import { ago, dateAndTime } from '../base/units.ts';

const t = texts({
  en: {
    asOf: 'Facts as of {at} ({when}).', last: 'The machine is off. These are its last known facts, from {at} ({when}).', refresh: 'Collect now', stale: 'Some values are stale: {why}', failed: 'Collecting {collector} failed: {why}',
    facts: 'Facts', fact: 'Fact', value: 'Value', searchFacts: 'Search facts', packages: 'Packages', package: 'Package', version: 'Version', searchPackages: 'Search packages', noPackages: 'No packages are known for this machine.',
    disks: 'Disks', mount: 'Mount point', used_percent: 'Used', size: 'Size', available: 'Available', full: 'nearly full', noDisks: 'No disks are known for this machine.',
  },
  ru: {
    asOf: 'Факты на {at} ({when}).', last: 'Машина выключена. Это её последние известные факты, на {at} ({when}).', refresh: 'Собрать сейчас', stale: 'Часть значений устарела: {why}', failed: 'Не удалось собрать {collector}: {why}',
    facts: 'Факты', fact: 'Факт', value: 'Значение', searchFacts: 'Поиск фактов', packages: 'Пакеты', package: 'Пакет', version: 'Версия', searchPackages: 'Поиск пакетов', noPackages: 'Пакеты этой машины неизвестны.',
    disks: 'Диски', mount: 'Точка монтирования', used_percent: 'Занято', size: 'Размер', available: 'Свободно', full: 'почти заполнен', noDisks: 'Диски этой машины неизвестны.',
  },
});

const factInterval = 30_000;

type Facts = Loaded<unknown> & { machine: MachineFacts | undefined };

export function useFacts(node: Node, keys: string[]): Facts {
  const loaded = useDocument<Schemas['listFacts']>(factsPath(keys, node.node_id), node.status);
  useEvery(factInterval, loaded.reload);
  return { ...loaded, machine: loaded.data?.machines.find((one) => one.node_id === node.node_id) };
}

/** How old the facts are, and what is wrong with them. */
export function FactsState({ node, facts: { machine, error, reload } }: { node: Node; facts: Facts }) {
  const [refresh, setRefresh] = useState<{ isBusy?: boolean; nodes?: Account[]; error?: unknown }>({});
  const collect = () => {
    setRefresh({ isBusy: true });
    post<Schemas['refreshFacts']>(path`/cluster/facts/refresh?node=${node.node_id}`).then(setRefresh, (problem: unknown) => setRefresh({ error: problem })).then(reload);
  };
  const age = machine?.as_of && { at: dateAndTime(machine.as_of), when: ago(machine.as_of) };
  const problem = error ?? refresh.error;
  return (
    <>
      {problem != null && <ProblemBox error={problem} />}
      <Missing nodes={refresh.nodes} />
      <MissingFacts machines={machine && [machine]} />
      {[...new Set(Object.values(machine?.stale ?? {}))].map((why) => <p key={why} class="note warn"><Sentence text={t('stale', { why })} /></p>)}
      {Object.entries(machine?.errors ?? {}).map(([collector, why]) => <p key={collector} class="note warn"><Sentence text={t('failed', { collector, why })} /></p>)}
      {age && isOff(node) && <p class="note warn">{t('last', age)}</p>}
      {age && !isOff(node) && (
        <p class="row">
          <small>{t('asOf', age)}</small>
          {may('operator') && <button type="button" class="small" disabled={refresh.isBusy ?? false} onClick={collect}>{t('refresh')}</button>}
        </p>
      )}
    </>
  );
}

/** A name leads to the node table with that fact as a column, where all machines can be compared. */
function FactList({ node, kind }: { node: Node; kind: 'facts' | 'packages' }) {
  const isPackages = kind === 'packages';
  const keys = isPackages ? ['packages.*'] : ['*', '!packages.*'];
  const facts = useFacts(node, keys);
  const { machine } = facts;
  const nameOf = (key: string) => (isPackages ? key.slice('packages.'.length) : key);
  const titleOf = isPackages ? nameOf : factTitle;
  const nameCell = (key: string) => <><a href={link(['nodes'], { columns: key })}>{titleOf(key)}</a> {titleOf(key) !== nameOf(key) && <small><code>{key}</code></small>}</>;
  const columns: Column<string>[] = [
    { id: 'name', title: t(isPackages ? 'package' : 'fact'), value: (key) => `${nameOf(key)} ${titleOf(key)}`, saved: nameOf, cell: nameCell },
    { id: 'value', title: t(isPackages ? 'version' : 'value'), value: (key) => plainFact(machine!.facts[key]), cell: (key) => <span class="wrap"><FactValue machine={machine} name={key} /></span> },
  ];
  return (
    <>
      <FactsState node={node} facts={facts} />
      {machine && !machine.error && (
        <>
          <Search title={t(isPackages ? 'searchPackages' : 'searchFacts')} />
          <Table label={t(kind)} rows={Object.keys(machine.facts).sort()} columns={columns} id={(key) => key} file={`${node.node_id}-${kind}`} empty={isPackages ? <Empty title={t('noPackages')} /> : undefined} />
        </>
      )}
      <CommandLine command={['p2p_admin facts', ...[...keys, '--node', node.node_id].map(quoted)].join(' ')} />
    </>
  );
}

export const AllFacts = ({ node }: { node: Node }) => <FactList node={node} kind="facts" />;
export const Packages = ({ node }: { node: Node }) => <FactList node={node} kind="packages" />;

export function Disks({ machine }: { machine: MachineFacts }) {
  const full = listOf(machine.facts['disks.full']);
  const columns: Column<string>[] = [
    { id: 'mount', title: t('mount'), value: (mount) => mount, cell: (mount) => <>{mount} {full.includes(mount) && <b class="bad"><WarningIcon /> {t('full')}</b>}</> },
    ...(['used_percent', 'size', 'available'] as const).map((part): Column<string> => ({
      id: part,
      title: t(part),
      value: (mount) => plainFact(machine.facts[`disks.${mount}.${part}`]),
      cell: (mount) => <FactValue machine={machine} name={`disks.${mount}.${part}`} />,
    })),
  ];
  return (
    <section>
      <h2>{t('disks')}</h2>
      <Table label={t('disks')} rows={mountPoints(machine.facts)} columns={columns} id={(mount) => mount} empty={<p class="mute">{t('noDisks')}</p>} />
    </section>
  );
}
