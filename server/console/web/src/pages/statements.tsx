import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { count, duration } from "../format";
import { type Column, numeric, Table } from "../table";
import { Card, Check, Choice, Loaded, Search } from "../widgets";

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

/** The lengths are those of spanlite_recent_statements. */
const periods = [
  { name: "5 min", seconds: 300 },
  { name: "1 hour", seconds: 3600 },
  { name: "1 day", seconds: 86400 },
  { name: "Since start", seconds: 0 },
];

export function Statements() {
  const [period, setPeriod] = useState(periods[1]);
  const [search, setSearch] = useState("");
  const [own, setOwn] = useState(false);
  const [sortBy, setSortBy] = useState("Total");
  const statements = useQuery<Statement>("statements", 5000, search, own, sortBy.toLowerCase(), period.seconds);
  return (
    <>
      <div class="toolbar">
        <Search label="Search statements" value={search} onChange={setSearch} />
        <Choice label="Period" options={periods} value={period} onChange={setPeriod} />
        <Check label="Include the console's statements" checked={own} onChange={setOwn} />
      </div>
      <Card hint="The top 200 statements of all nodes in this period. A restart of a node resets its counts. Open a statement to see its plan.">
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
