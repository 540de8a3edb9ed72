// A table that sorts by each column and filters by the text in the header of the page. Both are in the address. It
// renders one page of rows at a time, since a browser needs seconds to lay out a thousand. Where the columns do not fit, each
// row becomes a card, with the first column as its heading.
import { Download } from 'lucide';
import { type ComponentChildren, Fragment } from 'preact';
import { useState } from 'preact/hooks';

import { parameter, route, setParameters } from '../base/route.ts';
import { csv, download } from '../base/table_file.ts';
import { texts } from '../base/texts.ts';
import { Icon } from './icon.tsx';
import { Incomplete } from './incomplete.tsx';
import { Empty } from './problem.tsx';
import { useTableLayout } from './table_layout.ts';

const t = texts({
  en: { part: 'The filter covers only the {n} rows that are loaded.', none: 'Nothing matches “{q}”', clear: 'Clear the filter', rows: 'Rows {first} to {last} of {n}', previous: 'Previous', next: 'Next', save: 'Download CSV', order: 'Sort by', usual: 'Default order', descending: '{title}, descending' },
  ru: { part: 'Фильтр охватывает только загруженные строки: {n}.', none: 'Ничего не найдено: «{q}»', clear: 'Сбросить фильтр', rows: 'Строки {first}–{last} из {n}', previous: 'Назад', next: 'Далее', save: 'Скачать CSV', order: 'Порядок', usual: 'По умолчанию', descending: '{title}, по убыванию' },
});

export interface Column<Row> {
  id: string;
  title: string;
  value: (row: Row) => string | number | null | undefined;
  cell?: (row: Row) => ComponentChildren;
  numeric?: boolean;
  /** For CSV files, where `value` only serves sorting. */
  saved?: (row: Row) => string | undefined;
  /** The column's name in CSV files, if that is not its title. */
  savedTitle?: string;
}

const usualPageSize = 100;
const collator = new Intl.Collator(undefined, { numeric: true });

function compare(a: string | number | null | undefined, b: string | number | null | undefined): number {
  if (a == null || b == null) return Number(a == null) - Number(b == null);
  return typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b));
}

export function matching<Row>(rows: Row[], columns: Column<Row>[], text: string): Row[] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const textOf = (row: Row) => columns.map((column) => column.value(row) ?? '').join(' ').toLowerCase();
  return words.length === 0 ? rows : rows.filter((row) => words.every((word) => textOf(row).includes(word)));
}

export function Table<Row>(props: {
  label: string;
  rows: Row[];
  columns: Column<Row>[];
  id: (row: Row) => string;
  empty?: ComponentChildren;
  /** A long text about a row, which gets the whole width below it. */
  detail?: (row: Row) => ComponentChildren;
  /** Rows on a page. */
  most?: number;
  /** The name under which all matching rows can be downloaded as CSV. */
  file?: string;
  /** The user has chosen columns to compare, so only a phone shows cards; a wider screen scrolls sideways. */
  compares?: boolean;
  /** There are more rows than these, which the filter cannot find. */
  isPart?: boolean;
}) {
  const [turned, setTurned] = useState({ view: '', page: 0 });
  const { box, layout } = useTableLayout(props.columns.length, props.compares ?? false);
  const isStacked = layout === 'stacked';
  const order = parameter('sort');
  const q = parameter('q');
  const column = props.columns.find((one) => one.id === order.replace(/^-/, ''));
  let rows = matching(props.rows, props.columns, q);
  if (column) rows = rows.toSorted((a, b) => compare(column.value(a), column.value(b)) * (order.startsWith('-') ? -1 : 1));
  if (props.rows.length === 0) return <>{props.empty ?? <Empty />}</>;
  const reach = props.isPart && q !== '' && <Incomplete>{t('part', { n: props.rows.length })}</Incomplete>;
  if (rows.length === 0)
    return (
      <Empty title={t('none', { q })}>
        {reach}
        <button type="button" onClick={() => setParameters({ q: '' })}>{t('clear')}</button>
      </Empty>
    );
  const save = () => {
    const columns = props.columns.filter((one) => one.title);
    download(`${props.file}.csv`, 'text/csv', csv(columns.map((one) => one.savedTitle ?? one.title), rows.map((row) => columns.map((one) => (one.saved ?? one.value)(row)))));
  };
  const pageSize = props.most ?? usualPageSize;
  const view = route.value.parameters.toString(); // another order or filter begins on the first page
  const page = Math.min(turned.view === view ? turned.page : 0, Math.ceil(rows.length / pageSize) - 1);
  const [first, last] = [page * pageSize, Math.min((page + 1) * pageSize, rows.length)];
  const pager = rows.length > pageSize && (
    <>
      <button type="button" class="small" data-repeats disabled={page === 0} onClick={() => setTurned({ view, page: page - 1 })}>{t('previous')}</button>
      <button type="button" class="small" data-repeats disabled={last === rows.length} onClick={() => setTurned({ view, page: page + 1 })}>{t('next')}</button>
      <span class="mute">{t('rows', { first: first + 1, last, n: rows.length })}</span>
    </>
  );
  return (
    <>
      {reach}
      {pager && <div class="row">{pager}</div>}
      {isStacked && rows.length > 1 && <Order columns={props.columns} order={column ? order : ''} />}
      <div ref={box} class={`scroll ${layout}`} tabIndex={0} role="region" aria-label={props.label}>
        <table>
          <thead>
            <tr>{props.columns.map((one) => <Head key={one.id} column={one} order={order} sorts={!isStacked} />)}</tr>
          </thead>
          <tbody>
            {rows.slice(first, last).map((row) => {
              const detail = props.detail?.(row);
              return (
                <Fragment key={props.id(row)}>
                  <tr>
                    {props.columns.map((one) => cellOf(one, row))}
                    {detail && isStacked && <td data-title="">{detail}</td>}
                  </tr>
                  {detail && !isStacked && <tr class="detail"><td colSpan={props.columns.length}>{detail}</td></tr>}
                </Fragment>
              );
            })}
          </tbody>
        </table>
      </div>
      {(pager || props.file) && (
        <div class="row">
          {pager}
          {props.file && <button type="button" class="quiet" onClick={save}><Icon of={Download} /> {t('save')}</button>}
        </div>
      )}
    </>
  );
}

function cellOf<Row>(column: Column<Row>, row: Row) {
  const content = column.cell ? column.cell(row) : (column.value(row) ?? '–');
  const classes = [column.numeric && 'number', content === '–' && 'blank', !column.value(row) && 'unset'];
  return <td key={column.id} data-title={column.title} class={classes.filter(Boolean).join(' ')}>{content}</td>;
}

/** Sorts cards, which have no headers to click. */
function Order<Row>({ columns, order }: { columns: Column<Row>[]; order: string }) {
  return (
    <label class="order">
      {t('order')}
      <select value={order} onChange={(event) => setParameters({ sort: event.currentTarget.value })}>
        <option value="">{t('usual')}</option>
        {columns.filter((one) => one.title).flatMap(({ id, title }) => [
          <option key={id} value={id}>{title}</option>,
          <option key={`-${id}`} value={`-${id}`}>{t('descending', { title })}</option>,
        ])}
      </select>
    </label>
  );
}

function Head<Row>({ column, order, sorts }: { column: Column<Row>; order: string; sorts: boolean }) {
  const mine = order.replace(/^-/, '') === column.id;
  if (!column.title) return <td />; // of buttons, which have no order
  const direction = order.startsWith('-') ? 'descending' : 'ascending';
  if (!sorts) return <th aria-sort={mine ? direction : 'none'} scope="col">{column.title}</th>;
  return (
    <th class={column.numeric ? 'number' : ''} aria-sort={mine ? direction : 'none'} scope="col">
      <button type="button" onClick={() => setParameters({ sort: mine && direction === 'ascending' ? `-${column.id}` : column.id })}>
        {column.title}
        <i aria-hidden="true">{mine ? (direction === 'ascending' ? ' ▴' : ' ▾') : ''}</i>
      </button>
    </th>
  );
}

/** The header's filter once more, beside a long table. */
export function Search({ title, children }: { title: string; children?: ComponentChildren }) {
  return <p class="row"><input type="search" aria-label={title} placeholder={title} value={parameter('q')} onInput={(event) => setParameters({ q: event.currentTarget.value })} />{children}</p>;
}
