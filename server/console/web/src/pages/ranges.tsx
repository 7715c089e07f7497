import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { approximate, bytes, node } from "../format";
import { HeatMap, type Sample } from "../heatmap";
import { type Column, numeric, Table } from "../table";
import { Badge, Card, Choice, Loaded, matches, Search } from "../widgets";

interface Range {
  range_id: number;
  start_value: string;
  end_value: string;
  /** The first few of the tables with keys in the range. */
  tables: string[];
  table_count: number;
  leaseholder: number | null;
  replicas: number[];
  bytes: number;
  qps: number;
  load: number;
  error: string | null;
  last_change: string | null;
  /** The fraction of the range's commits that also write on another node. */
  crossing: number;
  crossing_reason: string | null;
}

const columns: Column<Range>[] = [
  { title: "Range", cell: (r) => <b title={r.last_change ?? undefined}>r{r.range_id}</b>, order: (r) => r.range_id },
  {
    title: "Tables and keys",
    kind: "wide",
    order: (r) => r.start_value,
    cell: (r) => (
      <span class="stack">
        <b>{tableNames(r)}</b>
        <small>
          from {r.start_value} up to {r.end_value}
        </small>
        {r.crossing_reason && <small>{r.crossing_reason}</small>}
      </span>
    ),
  },
  numeric("Load, ms/s", (r) => r.load, approximate),
  numeric("Requests/s", (r) => r.qps, approximate),
  numeric("Commits across nodes, %", (r) => Math.round(100 * r.crossing), approximate),
  numeric("Size", (r) => r.bytes, bytes),
  {
    title: "Leaseholder",
    cell: (r) => (r.error ? <Badge tone="critical">{r.error}</Badge> : node(r.leaseholder)),
    order: (r) => r.leaseholder,
  },
  {
    title: "Replicas",
    cell: (r) =>
      r.replicas
        .toSorted((a, b) => a - b)
        .map(node)
        .join(" "),
  },
];

function tableNames({ tables, table_count }: Range) {
  const more = table_count - tables.length;
  return (tables.join(", ") || "system data") + (more > 0 ? ` and ${more} more` : "");
}

const periods = [
  { name: "10 min", seconds: 600 },
  { name: "1 hour", seconds: 3600 },
  { name: "6 hours", seconds: 6 * 3600 },
];

export function Ranges() {
  const [search, setSearch] = useState("");
  const [period, setPeriod] = useState(periods[0]);
  const ranges = useQuery<Range>("ranges", 5000);
  const history = useQuery<Sample>("range_history", Math.min(period.seconds / 60, 60) * 1000, period.seconds);
  const shown = (r: Range) =>
    matches(search, `r${r.range_id}`, r.tables, r.start_value, r.end_value, node(r.leaseholder), r.error);
  return (
    <>
      <Card title="Load of keys over time">
        <Choice label="Period" options={periods} value={period} onChange={setPeriod} />
        <Loaded from={history}>
          {(samples) =>
            samples.length > 0 ? <HeatMap samples={samples} /> : <p class="empty">No load has been recorded in this period.</p>
          }
        </Loaded>
      </Card>
      <div class="toolbar">
        <Search label="Search ranges" value={search} onChange={setSearch} />
      </div>
      <Card hint="The load is the estimated CPU time that the leaseholder spends on the requests of a range.">
        <Loaded from={ranges}>
          {(rows) => (
            <Table
              label="Ranges"
              rows={rows.filter(shown)}
              columns={columns}
              id={(r) => r.range_id}
              sortBy="Load, ms/s"
              empty="No ranges found."
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}
