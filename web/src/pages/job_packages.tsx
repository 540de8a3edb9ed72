// The packages of a patch job.
import { path, type Schemas } from '../api/api.ts';
import type { Job } from '../jobs/jobs.ts';
import { useEvery, useList } from '../parts/loaded.ts';
import { ProblemBox } from '../parts/problem.tsx';
import { type Column, Table } from '../parts/table.tsx';
import { texts } from '../base/texts.ts';

const t = texts({
  en: {
    title: 'Packages', node_id: 'Node', package: 'Package', state: 'State', old_version: 'Old version', new_version: 'New version', note: 'Note', gap: 'Packages may be missing from this list, because part of the output is missing.',
    upgraded: 'upgraded', installed: 'installed', removed: 'removed', held: 'held', failed: 'failed', pending: 'pending', ok: 'ok', off: 'off', not_run: 'not run', unknown: 'unknown', running: 'running', waiting: 'waiting', incomplete: 'incomplete',
  },
  ru: {
    title: 'Пакеты', node_id: 'Узел', package: 'Пакет', state: 'Состояние', old_version: 'Прежняя версия', new_version: 'Новая версия', note: 'Примечание', gap: 'Список может быть неполным, так как часть вывода отсутствует.',
    upgraded: 'обновлён', installed: 'установлен', removed: 'удалён', held: 'отложен', failed: 'сбой', pending: 'ждёт установки', ok: 'успешно', off: 'выключен', not_run: 'не выполнено', unknown: 'неизвестно', running: 'выполняется', waiting: 'ожидает', incomplete: 'неполный вывод',
  },
});

type Row = Schemas['JobPackages']['packages'][number] & { state: Parameters<typeof t>[0] };
const never = () => {};

export function JobPackages({ job }: { job: Job }) {
  const { data, error, refresh } = useList<Omit<Schemas['JobPackages'], 'packages'> & { packages: Row[] }>(path`/jobs/${job.job_id}/packages`, 'packages', job.status);
  useEvery(15_000, job.status === 'running' ? refresh : never);
  const rows = (data?.packages ?? []).map((row, index) => ({ ...row, index })).sort((a, b) => a.node_id.localeCompare(b.node_id));
  const plain = (id: keyof Row): Column<Row> => ({ id, title: t(id), value: (row) => row[id] });
  const columns: Column<Row>[] = [
    plain('node_id'),
    plain('package'),
    { ...plain('state'), cell: (row) => <span class={row.state === 'failed' ? 'bad' : ''}>{t(row.state)}</span> },
    plain('old_version'),
    plain('new_version'),
    { ...plain('note'), cell: (row) => <span class="wrap">{row.note}</span> },
  ];
  return (
    <section>
      <h2>{t('title')}</h2>
      {error !== null && <ProblemBox error={error} />}
      {data && !data.complete && data.status !== 'running' && <p class="note warn">{t('gap')}</p>}
      {data && <Table<Row & { index: number }> label={t('title')} rows={rows} columns={columns} id={(row) => String(row.index)} most={25} file={`packages-${job.job_id}`} />}
    </section>
  );
}
