import { type ComponentChildren, Fragment } from "preact";
import { useState } from "preact/hooks";
import { count } from "./format";

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** The value by which the column sorts. Numeric columns start with the largest value. */
  order?: (row: Row) => number | string | null;
  /** A wide column takes the remaining width, and a line of its own on a phone. */
  kind?: "number" | "wide" | "actions";
}

/** Returns a column that shows a number, and sorts by it. */
export function numeric<Row>(
  title: string,
  value: (row: Row) => number | null,
  format: (n: number | null) => string,
): Column<Row> {
  return { title, kind: "number", order: value, cell: (row) => format(value(row)) };
}

interface Props<Row> {
  label: string;
  rows: Row[];
  columns: Column<Row>[];
  id: (row: Row) => string | number;
  /** The title of the column that sorts at first. Without it, the rows keep their order. */
  sortBy?: string;
  onSort?: (title: string) => void;
  /** With details, the first cell opens and closes them. */
  details?: (row: Row) => ComponentChildren;
  /** The text that replaces a table without rows. */
  empty: string;
}

/** The number of rows that a table shows at first, and adds on request. */
const pageRows = 50;

/** A table that the user can sort. On a phone, each row is a block with labelled values. */
export function Table<Row>(p: Props<Row>) {
  const [sort, setSort] = useState({ title: p.sortBy, reversed: false });
  const [limit, setLimit] = useState(pageRows);
  const [open, setOpen] = useState<string | number>();
  if (p.rows.length === 0) return <p class="empty">{p.empty}</p>;

  const by = p.columns.find((c) => c.title === sort.title);
  const descending = (by?.kind === "number") !== sort.reversed;
  const order = by?.order;
  const rows = order
    ? p.rows.toSorted((a, b) => compare(order(a), order(b)) * (descending ? -1 : 1) || compare(p.id(a), p.id(b)))
    : p.rows;
  const sortBy = (title: string) => {
    setSort({ title, reversed: title === sort.title && !sort.reversed });
    p.onSort?.(title);
  };
  const cell = (row: Row, c: Column<Row>, first: boolean) => {
    if (!first || !p.details) return c.cell(row);
    const id = p.id(row);
    return (
      <button class="disclosure" aria-expanded={open === id} onClick={() => setOpen(open === id ? undefined : id)}>
        {c.cell(row)}
      </button>
    );
  };

  return (
    <>
      <table aria-label={p.label}>
        <thead>
          <tr>
            {p.columns.map((c) => (
              <th class={c.kind} aria-sort={c === by ? (descending ? "descending" : "ascending") : undefined}>
                {c.order ? <button onClick={() => sortBy(c.title)}>{c.title}</button> : <span>{c.title}</span>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, limit).map((row) => (
            <Fragment key={p.id(row)}>
              <tr>
                {p.columns.map((c, i) => (
                  <td class={c.kind} data-title={c.title}>
                    {cell(row, c, i === 0)}
                  </td>
                ))}
              </tr>
              {open === p.id(row) && (
                <tr class="details">
                  <td colSpan={p.columns.length}>{p.details?.(row)}</td>
                </tr>
              )}
            </Fragment>
          ))}
        </tbody>
      </table>
      {rows.length > limit && (
        <button class="more" onClick={() => setLimit(limit * 4)}>
          Show more ({count(limit)} of {count(rows.length)})
        </button>
      )}
    </>
  );
}

function compare(a: number | string | null, b: number | string | null) {
  if (typeof a === "string" && typeof b === "string") return a.localeCompare(b, "en", { numeric: true });
  return Number(a ?? -1) - Number(b ?? -1);
}
