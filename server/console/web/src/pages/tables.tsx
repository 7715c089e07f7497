import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { approximate, bytes, count } from "../format";
import { type Column, numeric, Table } from "../table";
import { Card, Command, Loaded, matches, Search } from "../widgets";

interface Relation {
  database: string;
  schema: string;
  name: string;
  bytes: number;
}

interface TableUsage extends Relation {
  rows: number;
  scans: number;
  rows_read: number;
  rows_written: number;
}

interface UnusedIndex extends Relation {
  table_name: string;
  drop: string;
}

const path = (r: Relation) => `${r.database}.${r.schema}.${r.name}`;

const name = (r: Relation) => (
  <span class="stack">
    <b>{r.name}</b>
    <small>
      {r.database}.{r.schema}
    </small>
  </span>
);

const tableColumns: Column<TableUsage>[] = [
  { title: "Table", kind: "wide", cell: name, order: path },
  numeric("Size", (t) => t.bytes, bytes),
  numeric("Rows", (t) => t.rows, approximate),
  numeric("Scans", (t) => t.scans, count),
  numeric("Rows read", (t) => t.rows_read, count),
  numeric("Rows written", (t) => t.rows_written, count),
];

const indexColumns: Column<UnusedIndex>[] = [
  { title: "Index", cell: name, order: path },
  { title: "Table", cell: (x) => x.table_name, order: (x) => x.table_name },
  { title: "To remove it", kind: "wide", cell: (x) => <Command text={x.drop} /> },
  numeric("Size", (x) => x.bytes, bytes),
];

export function Tables() {
  const [search, setSearch] = useState("");
  const tables = useQuery<TableUsage>("tables", 10_000);
  const indexes = useQuery<UnusedIndex>("unused_indexes", 10_000);
  return (
    <>
      <div class="toolbar">
        <Search label="Search tables and indexes" value={search} onChange={setSearch} />
      </div>
      <Card hint="Sizes and numbers of rows are estimates for one replica. Each node counts reads and writes since its start.">
        <Loaded from={tables}>
          {(rows) => (
            <Table
              label="Tables"
              rows={rows.filter((t) => matches(search, path(t)))}
              columns={tableColumns}
              id={path}
              sortBy="Size"
              empty="No tables found."
            />
          )}
        </Loaded>
      </Card>
      <Card
        title="Unused indexes"
        hint="No query has used these indexes since the nodes have started, and they enforce no constraint."
      >
        <Loaded from={indexes}>
          {(rows) => (
            <Table
              label="Unused indexes"
              rows={rows.filter((x) => matches(search, path(x), x.table_name))}
              columns={indexColumns}
              id={path}
              sortBy="Size"
              empty="No unused indexes found."
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}
