import { useQuery } from "../api";
import { duration, node } from "../format";
import { type Column, numeric, Table } from "../table";
import { Badge, Bar, Card, Command, Loaded } from "../widgets";
import { JobList } from "./jobs";

/** The times are in seconds. */
interface Slot {
  name: string;
  plugin: string;
  database: string | null;
  temporary: boolean;
  lost: boolean;
  /** The session of the consumer. */
  pid: number | null;
  node: number | null;
  application: string | null;
  client: string | null;
  confirmed: string | null;
  lag: number;
  /** The slot keeps the old versions of this time, and is lost at kept_max. */
  kept: number;
  kept_max: number;
  drop: string;
}

const columns: Column<Slot>[] = [
  {
    title: "Slot",
    kind: "wide",
    order: (s) => s.name,
    cell: (s) => (
      <span class="stack">
        <b>{s.name}</b>
        <small>{[s.database ?? "a dropped database", s.plugin, s.temporary && "temporary"].filter(Boolean).join(" · ")}</small>
      </span>
    ),
  },
  { title: "State", cell: state },
  { title: "Consumer", cell: consumer },
  numeric("Behind", (s) => (s.lost ? null : s.lag), duration),
  {
    title: "History kept",
    cell: (s) =>
      s.lost ? (
        "none"
      ) : (
        <Bar fraction={s.kept / s.kept_max} label={`History of slot ${s.name}`}>
          {duration(s.kept)} of {duration(s.kept_max)}
        </Bar>
      ),
  },
];

function state(s: Slot) {
  if (s.lost) return <Badge tone="critical">lost</Badge>;
  return s.pid ? <Badge tone="good">active</Badge> : <Badge tone="warning">inactive</Badge>;
}

function consumer(s: Slot) {
  if (!s.pid) return "none";
  return (
    <span class="stack">
      <span>
        {s.pid} on {node(s.node)}
      </span>
      <small>{[s.application, s.client].filter(Boolean).join(" · ")}</small>
    </span>
  );
}

function details(s: Slot) {
  return (
    <>
      {s.confirmed && !s.lost && <p>The consumer has confirmed the position {s.confirmed}.</p>}
      <p class="hint">
        {s.lost ? "The consumer needs a new slot and a new copy of the tables. First" : "If the consumer is gone for good,"} run{" "}
        <Command text={s.drop} />
      </p>
    </>
  );
}

export function Replication() {
  return (
    <>
      <Card title="Replication slots" hint="A slot keeps old versions of rows on the disks until its consumer confirms them.">
        <Loaded from={useQuery<Slot>("slots", 3000)}>
          {(rows) => (
            <Table
              label="Replication slots"
              rows={rows}
              columns={columns}
              id={(s) => s.name}
              sortBy="Behind"
              details={details}
              empty="There are no slots."
            />
          )}
        </Loaded>
      </Card>
      <Card title="Subscriptions and change feeds">
        <JobList kinds={["subscription", "changefeed"]} empty="There are no subscriptions or change feeds." />
      </Card>
    </>
  );
}
