import { useQuery } from "../api";
import { node, plural, time } from "../format";
import { type Column, Table } from "../table";
import { Action, Badge, Bar, Card, Loaded, type Tone } from "../widgets";

interface Job {
  job: string;
  kind: string;
  status: string;
  node: number;
  description: string;
  created: string;
  finished: string | null;
  high_water: string | null;
  step: string | null;
  /** Schema changes have no fraction. They count rows. */
  fraction_done: number | null;
  rows_done: number;
  error: string | null;
}

const tones: Record<string, Tone> = {
  running: "notice",
  succeeded: "good",
  paused: "warning",
  failing: "critical",
  failed: "critical",
};

const columns: Column<Job>[] = [
  {
    title: "Job",
    kind: "wide",
    order: (j) => j.kind,
    cell: (j) => (
      <span class="stack">
        <b>
          {j.kind} {j.job}
        </b>
        <small>{j.description}</small>
        {j.error && <small class="problem">{j.error}</small>}
      </span>
    ),
  },
  { title: "Status", cell: (j) => <Badge tone={tones[j.status] ?? "plain"}>{j.status}</Badge>, order: (j) => j.status },
  { title: "Progress", cell: progress },
  { title: "Node", cell: (j) => node(j.node) },
  { title: "Created", kind: "number", cell: (j) => time(j.created), order: (j) => j.created },
  { title: "Actions", kind: "actions", cell: actions },
];

function progress(j: Job) {
  if (j.finished) return `ended ${time(j.finished)}`;
  if (j.high_water) return `up to ${time(j.high_water)}`;
  if (j.fraction_done === null) return `${j.step ?? "done"}: ${plural(j.rows_done, "row")}`;
  return <Bar fraction={j.fraction_done} label={`Progress of job ${j.job}`} />;
}

function actions(j: Job) {
  if (j.fraction_done === null || j.kind === "subscription" || !["running", "paused"].includes(j.status)) return null;
  const job = { id: j.job, object: `job ${j.job}` };
  return (
    <span class="buttons">
      {j.status === "running" ? (
        <Action name="pause-job" verb="Pause" {...job}>
          The job stops until you resume it. Meanwhile, it can keep old versions of rows from garbage collection.
        </Action>
      ) : (
        <Action name="resume-job" verb="Resume" {...job}>
          The job continues from its last checkpoint.
        </Action>
      )}
      <Action name="cancel-job" verb="Cancel" {...job}>
        The job ends, and cannot be resumed.
      </Action>
    </span>
  );
}

/** Lists the jobs of some kinds, or all. */
export function JobList({ kinds, empty }: { kinds?: string[]; empty: string }) {
  return (
    <Loaded from={useQuery<Job>("jobs", 3000)}>
      {(rows) => (
        <Table
          label="Jobs"
          rows={rows.filter((j) => kinds?.includes(j.kind) ?? true)}
          columns={columns}
          id={(j) => `${j.kind} ${j.job}`}
          sortBy="Created"
          empty={empty}
        />
      )}
    </Loaded>
  );
}

export function Jobs() {
  return (
    <Card hint="Backups, restores, change feeds, subscriptions and long schema changes. Finished jobs stay for a week.">
      <JobList empty="There are no jobs." />
    </Card>
  );
}
