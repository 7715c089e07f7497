import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { node, time } from "../format";
import { type Column, Table } from "../table";
import { Badge, Card, Check, Loaded, Search } from "../widgets";

interface ClusterEvent {
  time: string;
  node: number;
  severity: "info" | "warning" | "error";
  message: string;
}

const tones = { info: "plain", warning: "warning", error: "critical" } as const;

const columns: Column<ClusterEvent>[] = [
  { title: "Time", cell: (e) => time(e.time) },
  { title: "Severity", cell: (e) => <Badge tone={tones[e.severity]}>{e.severity}</Badge> },
  { title: "Event", kind: "wide", cell: (e) => e.message },
  { title: "Reported by", cell: (e) => node(e.node) },
];

export function Events() {
  const [search, setSearch] = useState("");
  const [onlyProblems, setOnlyProblems] = useState(false);
  const events = useQuery<ClusterEvent>("events", 3000, !onlyProblems, search);
  return (
    <>
      <div class="toolbar">
        <Search label="Search events" value={search} onChange={setSearch} />
        <Check label="Only warnings and errors" checked={onlyProblems} onChange={setOnlyProblems} />
      </div>
      <Card hint="The latest 500 events of all nodes. Times are in the time zone of this browser.">
        <Loaded from={events}>
          {(rows) => (
            <Table
              label="Events"
              rows={rows}
              columns={columns}
              id={(e) => `${e.time} ${e.node} ${e.message}`}
              empty="No events found."
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}
