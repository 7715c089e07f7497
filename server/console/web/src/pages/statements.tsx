import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { count, duration } from "../format";
import { type Column, numeric, Table } from "../table";
import { Card, Check, Loaded, Search } from "../widgets";

/** The times are in seconds. */
interface Statement {
  id: string;
  query: string;
  plan: string | null;
  role: string;
  database: string | null;
  calls: number;
  rows: number;
  retries: number;
  total: number;
  mean: number;
  max: number;
}

// The titles in lower case are the sort keys of statements.sql.
const columns: Column<Statement>[] = [
  { title: "Statement", kind: "wide", cell: (s) => <code class="clipped">{s.query}</code> },
  numeric("Total", (s) => s.total, duration),
  numeric("Mean", (s) => s.mean, duration),
  numeric("Max", (s) => s.max, duration),
  numeric("Calls", (s) => s.calls, count),
  numeric("Rows", (s) => s.rows, count),
  numeric("Retries", (s) => s.retries, count),
];

export function Statements() {
  const [search, setSearch] = useState("");
  const [own, setOwn] = useState(false);
  const [sortBy, setSortBy] = useState("Total");
  const statements = useQuery<Statement>("statements", 5000, search, own, sortBy.toLowerCase());
  return (
    <>
      <div class="toolbar">
        <Search label="Search statements" value={search} onChange={setSearch} />
        <Check label="Include the console's statements" checked={own} onChange={setOwn} />
      </div>
      <Card hint="The top 200 statements of all nodes, as in pg_stat_statements. Open one to see its plan.">
        <Loaded from={statements}>
          {(rows) => (
            <Table
              label="Statements"
              rows={rows}
              columns={columns}
              id={(s) => s.id}
              sortBy={sortBy}
              onSort={setSortBy}
              details={details}
              empty="No statements found."
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}

function details(s: Statement) {
  return (
    <>
      <h2>
        Statement of {s.role} in {s.database ?? "a dropped database"}
      </h2>
      <pre>{s.query}</pre>
      <h2>Sample plan</h2>
      {s.plan ? (
        <pre class="plan" tabIndex={0}>
          {s.plan}
        </pre>
      ) : (
        <p class="hint">This statement has no plan.</p>
      )}
    </>
  );
}
