import { session, type Status, useQuery } from "../api";
import { duration, plural, sentence, time } from "../format";
import { Findings } from "../health";
import { type Column, Table } from "../table";
import { Badge, Card, Loaded } from "../widgets";
import { JobList } from "./jobs";

/** The age, the archive's interval and the duration are in seconds. */
interface Schedule {
  name: string;
  job: string;
  status: string;
  location: string;
  recurring: string;
  full_backup: string | null;
  archive: number | null;
  retention: string | null;
  encrypted: boolean;
  last_backup: string | null;
  next_backup: string | null;
  restorable_to: string | null;
  age: number | null;
  error: string | null;
  damage: string | null;
  last_read: string | null;
  rehearse: string | null;
  last_rehearsal: string | null;
  rehearsal_duration: number | null;
  rehearsal_rows: number | null;
  rehearsal_error: string | null;
}

const stack = (first: string, second?: string) => (
  <span class="stack">
    <span>{first}</span>
    {second && <small>{second}</small>}
  </span>
);

const columns: Column<Schedule>[] = [
  {
    title: "Schedule",
    kind: "wide",
    order: (s) => s.name,
    cell: (s) => (
      <span class="stack">
        <b>{s.name}</b>
        <small>{s.location}</small>
        <small>{plan(s)}</small>
        {[...new Set([s.error, s.damage, s.rehearsal_error])].map(
          (text) => text && <small class="problem">{sentence(text)}</small>,
        )}
      </span>
    ),
  },
  { title: "State", cell: state },
  { title: "Backed up to", cell: (s) => stack(time(s.restorable_to), s.age === null ? "" : `${duration(s.age)} ago`) },
  { title: "Last backup", cell: (s) => stack(time(s.last_backup), s.next_backup ? `next ${time(s.next_backup)}` : "") },
  { title: "Last rehearsal", cell: rehearsal },
];

const plan = (s: Schedule) =>
  [
    s.full_backup ? `${s.recurring}, full ${s.full_backup}` : `full ${s.recurring}`,
    s.archive && `archive every ${duration(s.archive)}`,
    s.retention ? `kept for ${s.retention}` : "kept for ever",
    s.encrypted ? "encrypted" : "not encrypted",
    s.last_read && `all files read ${time(s.last_read)}`,
  ]
    .filter(Boolean)
    .join(" · ");

function state(s: Schedule) {
  if (s.damage) return <Badge tone="critical">damaged</Badge>;
  if (s.error) return <Badge tone="critical">failing</Badge>;
  if (s.status === "paused") return <Badge tone="warning">paused</Badge>;
  if (s.rehearsal_error) return <Badge tone="warning">rehearsal failed</Badge>;
  return s.last_backup ? <Badge tone="good">running</Badge> : <Badge tone="notice">first backup</Badge>;
}

function rehearsal(s: Schedule) {
  if (!s.rehearse) return "not planned";
  if (!s.last_rehearsal) return stack("none yet", s.rehearse);
  const result = `${plural(s.rehearsal_rows ?? 0, "row")} in ${duration(s.rehearsal_duration)}`;
  return stack(time(s.last_rehearsal), s.rehearsal_error ? "failed" : result);
}

function Schedules() {
  return (
    <Loaded from={useQuery<Schedule>("schedules", 3000)}>
      {(rows) => (
        <Table
          label="Schedules"
          rows={rows}
          columns={columns}
          id={(s) => s.job}
          sortBy="Schedule"
          empty="There is no schedule."
        />
      )}
    </Loaded>
  );
}

export function Backups({ status }: { status: Status }) {
  const findings = status.findings?.filter((f) => /backup|rehearsal/.test(f.check)) ?? [];
  return (
    <>
      {findings.length > 0 && (
        <div class={`banner ${findings[0].severity}`}>
          <Findings findings={findings} />
        </div>
      )}
      <Card title="Schedules">
        {session.get()?.mayAct ? <Schedules /> : <p class="empty">Only superusers see the details of schedules.</p>}
      </Card>
      <Card title="Jobs" hint="Schedules, single backups and restores. Finished jobs stay for a week.">
        <JobList kinds={["schedule", "backup", "restore"]} empty="There have been no backups or restores." />
      </Card>
    </>
  );
}
