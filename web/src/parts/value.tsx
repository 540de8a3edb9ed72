// The result of a call: as a table when it has rows, as a tree, and as it was sent.
import { useState } from 'preact/hooks';

import type { Json } from '../api/api.ts';
import { jsonText } from '../api/exact_json.ts';
import { tableOf } from '../calls/schema.ts';
import { number, texts } from '../base/texts.ts';
import { Copy } from './copy.tsx';
import { type Column, Table } from './table.tsx';

const t = texts({
  en: { others: 'Other members', table: 'Table', tree: 'Tree', json: 'JSON', view: 'Result view', result: 'Result' },
  ru: { others: 'Остальные поля', table: 'Таблица', tree: 'Дерево', json: 'JSON', view: 'Вид результата', result: 'Результат' },
});

/** With more, there is no table. */
const mostColumns = 100;
type View = 'table' | 'tree' | 'json';

export function ValueView({ value }: { value: Json }) {
  const table = tableOf(value);
  const names = [...new Set(table?.rows.flatMap(Object.keys))];
  const views: View[] = names.length > 0 && names.length <= mostColumns ? ['table', 'tree', 'json'] : ['tree', 'json'];
  const [chosen, choose] = useState<View | null>(null);
  const view = chosen && views.includes(chosen) ? chosen : views[0]!;
  if (value === null || typeof value !== 'object')
    return <pre tabIndex={0} aria-label={t('result')}>{typeof value === 'string' ? value : jsonText(value)}</pre>;
  return (
    <div class="value">
      <div class="row" role="group" aria-label={t('view')}>
        {views.map((one) => (
          <button key={one} type="button" class="small" aria-pressed={view === one} onClick={() => choose(one)}>{t(one)}</button>
        ))}
        <Copy text={jsonText(value, 2)} />
      </div>
      {view === 'table' && table && (
        <>
          {Object.keys(table.rest).length > 0 && <div class="tree" tabIndex={0} role="region" aria-label={t('others')}><Tree value={table.rest} open /></div>}
          {table.name && <p><b>{table.name}</b></p>}
          <Rows rows={table.rows} names={names} />
        </>
      )}
      {view === 'tree' && <div class="tree" tabIndex={0} role="region" aria-label={t('result')}><Tree value={value} open /></div>}
      {view === 'json' && <pre tabIndex={0} aria-label={t('result')}>{jsonText(value, 2)}</pre>}
    </div>
  );
}

function Rows({ rows, names }: { rows: Record<string, Json>[]; names: string[] }) {
  const columns: Column<Record<string, Json>>[] = names.map((name) => ({
    id: name,
    title: name,
    value: (row) => cellValue(row[name]),
    numeric: rows.every((row) => row[name] == null || ['number', 'bigint'].includes(typeof row[name])),
  }));
  return <Table label={t('result')} rows={rows} columns={columns} id={(row) => String(rows.indexOf(row))} compares={names.length > 12} />;
}

function cellValue(value: Json | undefined): string | number | null {
  if (value == null) return null;
  return typeof value === 'number' || typeof value === 'string' ? value : jsonText(value);
}

function Tree({ value, open }: { value: Json; open?: boolean }) {
  if (value === null || typeof value !== 'object') return <span class={typeof value === 'bigint' ? 'number' : typeof value}>{typeof value === 'string' ? value : String(value)}</span>;
  const members = Object.entries(value);
  if (members.length === 0) return <span>{Array.isArray(value) ? '[]' : '{}'}</span>;
  return (
    <ul>
      {members.map(([name, member]) =>
        member !== null && typeof member === 'object' && Object.keys(member).length > 0 ? (
          <li key={name}>
            <details open={open === true && members.length <= 30}>
              <summary>
                {name} <small>{number(Object.keys(member).length)}</small>
              </summary>
              <Tree value={member} />
            </details>
          </li>
        ) : (
          <li key={name}>
            <b>{name}</b> <Tree value={member} />
          </li>
        ),
      )}
    </ul>
  );
}
