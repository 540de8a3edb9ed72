// The account and the limits that are in force for each running copy of a service.
import type { Schemas } from '../api/api.ts';
import { WarningIcon } from '../parts/icon.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { number, texts } from '../base/texts.ts';
import type { Copies } from './service_copies.tsx';

const t = texts({
  en: {
    title: 'Account and limits', node: 'Node', account: 'Account', limits: 'Limits', shared: 'Shared with the node', none: 'None', older: 'Not reported by this release',
    memory_mib: '{n} MiB of memory', cpu_percent: '{n}% of a core', tasks: '{n} threads', processes: '{n} processes', open_files: '{n} open files',
    kernel: 'enforced by the kernel', polling: 'enforced by polling', nothing: 'not enforced', controller: 'no {name} controller',
    risk: 'A copy that shares its node’s account can read the node’s keys and the secrets of other services.',
    advice: 'On an installed node, it gets its own account when you deploy it without `isolation` in service.toml.',
  },
  ru: {
    title: 'Учётная запись и лимиты', node: 'Узел', account: 'Учётная запись', limits: 'Лимиты', shared: 'Общая с узлом', none: 'Нет', older: 'Эта версия их не сообщает',
    memory_mib: 'Память: {n} МиБ', cpu_percent: 'Процессор: {n}%', tasks: 'Потоки: {n}', processes: 'Процессы: {n}', open_files: 'Открытые файлы: {n}',
    kernel: 'ограничивает ядро', polling: 'проверяется опросом', nothing: 'не действует', controller: 'нет контроллера {name}',
    risk: 'Копия с учётной записью узла может читать его ключи и секреты других сервисов.',
    advice: 'На узле из пакета она получит отдельную, если развернуть сервис без `isolation` в service.toml.',
  },
});

type Copy = Schemas['ServiceCopy'];
type Limit = Schemas['Confinement']['limits'][number];

const limitNames = ['memory_mib', 'cpu_percent', 'tasks', 'processes', 'open_files'] as const;
const enforcers = ['kernel', 'polling', 'nothing'] as const;

function amount({ name, value }: Limit): string {
  const known = limitNames.find((each) => each === name);
  return known ? t(known, { n: number(value) }) : `${name} = ${value}`;
}

function enforcement({ enforced_by, missing_controller }: Limit): string {
  const known = enforcers.find((each) => each === enforced_by);
  const text = known ? t(known) : enforced_by;
  return missing_controller ? `${text}, ${t('controller', { name: missing_controller })}` : text;
}

function limitsText({ confinement }: Copy): string {
  if (!confinement) return t('older');
  return confinement.limits.map((limit) => `${amount(limit)}, ${enforcement(limit)}`).join('; ') || t('none');
}

function limitsCell(copy: Copy) {
  if (!copy.confinement?.limits.length) return limitsText(copy);
  return copy.confinement.limits.map((limit) => (
    <div key={limit.name}>{amount(limit)} <small class={limit.missing_controller && 'warn'}>{limit.missing_controller && <><WarningIcon /> </>}{enforcement(limit)}</small></div>
  ));
}

const accountName = (copy: Copy) => copy.confinement?.account ?? t('shared');

function accountCell(copy: Copy) {
  const { unit, why_shared } = copy.confinement ?? {};
  return (
    <>
      <div>{accountName(copy)}</div>
      {unit && <small class="wrap">{unit}</small>}
      {why_shared && <small class="wrap warn"><WarningIcon /> <Sentence text={why_shared} /></small>}
    </>
  );
}

export function Accounts({ service }: { service: Copies }) {
  const running = service.copies.filter((copy) => copy.status === 'running');
  if (running.length === 0 || service.name === 'system') return null;
  const sharing = running.filter((copy) => !copy.confinement?.account);
  const columns: Column<Copy>[] = [
    { id: 'node', title: t('node'), value: (copy) => copy.node_id },
    { id: 'account', title: t('account'), value: accountName, cell: accountCell },
    { id: 'limits', title: t('limits'), value: limitsText, cell: limitsCell },
  ];
  return (
    <section>
      <h2>{t('title')}</h2>
      <Table label={t('title')} rows={running} columns={columns} id={(copy) => copy.node_id} most={5} />
      {sharing.length > 0 && <p><small>{t('risk')} {sharing.some((copy) => !copy.confinement?.why_shared) && <Sentence text={t('advice')} />}</small></p>}
    </section>
  );
}
