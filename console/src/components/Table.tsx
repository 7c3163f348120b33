import './Table.css';
import { useVirtualizer } from '@tanstack/react-virtual';
import { type KeyboardEvent, type MouseEvent, type ReactNode, useMemo, useRef } from 'react';
import { useLocation } from 'wouter';
import { useLanguage, useTexts } from '../lib/language.tsx';
import { sorted } from '../lib/sort.ts';
import { useUrlState } from '../lib/url.ts';
import en from '../messages/en/shared.ts';
import es from '../messages/es/shared.ts';
import { Term, type TermName, useHint, useTermText } from './Term.tsx';
import { marked } from './Text.tsx';
import { Count, type Known } from './values.tsx';

export interface Column<T> {
  /** Stands in the address when the table is sorted by it. */
  id: string;
  header: string;
  /** A word of Kafka's that the header explains. */
  term?: TermName;
  cell: (row: T) => ReactNode;
  /** Makes the column sortable. Unknown values (null) come last in both directions. */
  sortBy?: (row: T) => string | number | null | undefined;
  /** Numbers stand at the end of their column. */
  isNumber?: boolean;
  /** Left out on narrow screens. */
  isExtra?: boolean;
  /** Share of the width in long tables, whose columns must not move while scrolling. */
  width?: string;
}

/** A column for the number in the rows' field `id`. */
export function counted<K extends string>(
  id: K,
  header: string,
  Shown: (props: { of: Known }) => ReactNode = Count,
): Column<{ [field in K]?: Known }> {
  return { id, header, isNumber: true, sortBy: row => row[id], cell: row => <Shown of={row[id]} /> };
}

interface Props<T> {
  /** What the table shows, for screen readers. */
  label: string;
  rows: T[];
  columns: Column<T>[];
  rowKey: (row: T) => string | number;
  /** The page of a row: a click anywhere on the row leads there. A cell should hold the link itself. */
  rowHref?: (row: T) => string;
  /** The order at first, as `lag` or `-lag`. */
  initialSort?: string;
  /** The order's name in the address; needed where a page has several tables. */
  sortParam?: string;
  /** Shown instead of a table without rows. */
  empty?: ReactNode;
  rowClass?: (row: T) => string | undefined;
}

/** From here on only the rows in sight are drawn. */
const LONG = 200;
const ROW_HEIGHT = 37;

/** A table that can be sorted, with the order in the page's address. The arrow keys move between rows' links. */
export function Table<T>(props: Props<T>) {
  const { label, rows, columns, initialSort = '', sortParam = 'sort', empty } = props;
  const { language } = useLanguage();
  const [, go] = useLocation();
  const [sort, setSort] = useUrlState(sortParam, initialSort);
  const frame = useRef<HTMLDivElement>(null);

  const isDown = sort.startsWith('-');
  const by = columns.find(it => it.id === sort.replace(/^-/, ''))?.sortBy;
  const ordered = useMemo(
    () => (by ? sorted(rows, by, isDown, language) : rows),
    [rows, by, isDown, language],
  );

  const isLong = rows.length > LONG;
  const window = useVirtualizer({
    count: isLong ? ordered.length : 0,
    getScrollElement: () => frame.current,
    estimateSize: () => ROW_HEIGHT,
    overscan: 12,
  });
  if (rows.length === 0 && empty) return <>{empty}</>;

  const seen = window.getVirtualItems();
  const first = isLong ? (seen[0]?.index ?? 0) : 0;
  const end = isLong ? (seen.at(-1)?.index ?? -1) + 1 : ordered.length;
  // A cell that spanned all columns would make a narrow screen reserve room for the hidden ones.
  const space = (height: number) =>
    height > 0 && (
      <tr>
        <td style={{ height, padding: 0, border: 0 }} />
      </tr>
    );

  const onKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
    const row = (event.target as HTMLElement).closest('tr');
    if (step === 0 || !row || (event.target as HTMLElement).closest('input, select, textarea')) return;
    const next = step > 0 ? row.nextElementSibling : row.previousElementSibling;
    const target = next?.querySelector<HTMLElement>('a, button, [tabindex="0"]');
    if (!target) return;
    event.preventDefault();
    target.focus();
  };
  const onClick = (event: MouseEvent, row: T) => {
    const isOwn = (event.target as HTMLElement).closest('a, button, input, select, label, summary');
    if (!props.rowHref || isOwn || event.ctrlKey || event.metaKey || getSelection()?.toString()) return;
    go(props.rowHref(row));
  };

  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: without it the keyboard could not scroll
    <section ref={frame} className={`table-frame${isLong ? ' long' : ''}`} aria-label={label} tabIndex={0}>
      <table aria-rowcount={isLong ? ordered.length + 1 : undefined}>
        <thead>
          <tr>
            {columns.map(column => {
              const isSorted = sort.replace(/^-/, '') === column.id;
              const direction = isSorted ? (isDown ? 'descending' : 'ascending') : undefined;
              // Numbers are first sorted in descending order, because the largest are usually wanted.
              const goesDown = isSorted ? !isDown : column.isNumber;
              const next = goesDown ? `-${column.id}` : column.id;
              return (
                <th
                  key={column.id}
                  scope="col"
                  className={classes(column)}
                  style={column.width ? { width: column.width } : undefined}
                  aria-sort={direction}
                >
                  <Header of={column} direction={direction} onSort={() => setSort(next)} />
                </th>
              );
            })}
          </tr>
        </thead>
        <tbody onKeyDown={onKeyDown}>
          {isLong && space(seen[0]?.start ?? 0)}
          {ordered.slice(first, end).map((row, index) => (
            <tr
              key={props.rowKey(row)}
              aria-rowindex={isLong ? first + index + 2 : undefined}
              className={
                [props.rowHref ? 'is-link' : '', props.rowClass?.(row) ?? ''].join(' ').trim() || undefined
              }
              onClick={event => onClick(event, row)}
            >
              {columns.map(column => (
                <td key={column.id} className={classes(column)}>
                  {marked(column.cell(row))}
                </td>
              ))}
            </tr>
          ))}
          {isLong && space(window.getTotalSize() - (seen.at(-1)?.end ?? 0))}
        </tbody>
      </table>
    </section>
  );
}

interface HeaderProps<T> {
  of: Column<T>;
  direction: 'ascending' | 'descending' | undefined;
  onSort: () => void;
}

function Header<T>({ of: { header, term, sortBy }, direction, onSort }: HeaderProps<T>) {
  const t = useTexts({ en, es });
  if (!sortBy) return term ? <Term of={term}>{header}</Term> : marked(header);
  const mark = direction === 'ascending' ? '▲' : direction === 'descending' ? '▼' : '';
  const content = (
    <>
      {header}
      <span aria-hidden="true" className="sort-mark">
        {mark}
      </span>
    </>
  );
  return term ? (
    <ExplainedSort term={term} onSort={onSort}>
      {content}
    </ExplainedSort>
  ) : (
    <button type="button" title={t.sortBy(header)} onClick={onSort}>
      {content}
    </button>
  );
}

function ExplainedSort({
  term,
  onSort,
  children,
}: {
  term: TermName;
  onSort: () => void;
  children: ReactNode;
}) {
  const { props, bubble } = useHint(useTermText(term));
  return (
    <>
      <button type="button" className="hint" {...props} onClick={onSort}>
        {children}
      </button>
      {bubble}
    </>
  );
}

function classes<T>({ isNumber, isExtra }: Column<T>): string | undefined {
  return [isNumber ? 'is-number' : '', isExtra ? 'is-extra' : ''].join(' ').trim() || undefined;
}
