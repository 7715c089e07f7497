import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { duration, node } from "../format";
import { type Column, numeric, Table } from "../table";
import { Action, Badge, Card, Check, Loaded, matches, Search } from "../widgets";

/** The ages are in seconds. */
interface Session {
  pid: number;
  node: number;
  role: string;
  database: string;
  application: string;
  client: string | null;
  state: string;
  query: string;
  state_age: number;
  transaction_age: number | null;
  blockers: number[];
}

const columns: Column<Session>[] = [
  { title: "Session", cell: (s) => <Identity session={s} />, order: (s) => s.pid },
  { title: "State", cell: (s) => <State session={s} />, order: (s) => s.state },
  {
    title: "Last statement",
    kind: "wide",
    cell: (s) => (
      <code class="clipped" title={s.query}>
        {s.query}
      </code>
    ),
  },
  numeric("In state", (s) => s.state_age, duration),
  numeric("Transaction", (s) => s.transaction_age, duration),
  { title: "Actions", kind: "actions", cell: (s) => <Actions session={s} /> },
];

export function Sessions() {
  const [search, setSearch] = useState("");
  const [idle, setIdle] = useState(false);
  const shown = (s: Session) =>
    (idle || s.state !== "idle") && matches(search, s.pid, node(s.node), s.role, s.database, s.application, s.client, s.query);
  return (
    <Loaded from={useQuery<Session>("sessions", 2000)}>
      {(all) => (
        <div class="page">
          <Card title="Who waits for whom">
            <Waits sessions={all} />
          </Card>
          <div class="toolbar">
            <Search label="Search sessions" value={search} onChange={setSearch} />
            <Check
              label={`Include idle sessions (${all.filter((s) => s.state === "idle").length})`}
              checked={idle}
              onChange={setIdle}
            />
          </div>
          <Card>
            <Table
              label="Sessions"
              rows={all.filter(shown)}
              columns={columns}
              id={(s) => s.pid}
              sortBy="Transaction"
              empty="No sessions found."
            />
          </Card>
        </div>
      )}
    </Loaded>
  );
}

interface Tree {
  pid: number;
  waiters: Tree[];
}

/**
 * Returns a tree for each session that blocks others but does not wait itself. Each waiter appears once, as near to the root as
 * possible. The sessions of a deadlock have no such root, so one of them becomes the root.
 */
function waitTrees(sessions: Session[]): Tree[] {
  const waits = sessions.flatMap((s) => s.blockers.map((blocker) => ({ blocker, waiter: s.pid })));
  const waitersOf = new Map<number, number[]>(waits.map((w) => [w.blocker, []]));
  for (const w of waits) waitersOf.get(w.blocker)!.push(w.waiter);
  const waiting = new Set(waits.map((w) => w.waiter));
  const placed = new Set<number>();
  const place = (pid: number): Tree[] => (placed.has(pid) ? [] : (placed.add(pid), [{ pid, waiters: [] }]));

  const blockers = [...waitersOf.keys()].sort((a, b) => Number(waiting.has(a)) - Number(waiting.has(b)) || a - b);
  return blockers.flatMap((pid) => {
    const roots = place(pid);
    const queue = [...roots];
    for (const tree of queue) {
      tree.waiters = (waitersOf.get(tree.pid) ?? []).flatMap(place);
      queue.push(...tree.waiters);
    }
    return roots;
  });
}

function Waits({ sessions }: { sessions: Session[] }) {
  const trees = waitTrees(sessions);
  if (trees.length === 0) return <p class="empty">No session waits for a lock.</p>;
  const byPID = new Map(sessions.map((s) => [s.pid, s]));
  const list = (trees: Tree[]) => (
    <ul class="tree">
      {trees.map((t) => (
        <li key={t.pid}>
          <Waiter pid={t.pid} session={byPID.get(t.pid)} />
          {t.waiters.length > 0 && list(t.waiters)}
        </li>
      ))}
    </ul>
  );
  return list(trees);
}

function Waiter({ pid, session: s }: { pid: number; session?: Session }) {
  if (!s) return <div class="session">{pid ? `Session ${pid}, which has ended` : "A prepared transaction or a job"}</div>;
  return (
    <div class="session">
      <Identity session={s} />
      <span>
        <State session={s} /> for {duration(s.state_age)}
      </span>
      <code class="clipped" title={s.query}>
        {s.query}
      </code>
      <Actions session={s} />
    </div>
  );
}

function Identity({ session: s }: { session: Session }) {
  return (
    <span class="stack">
      <b>
        {s.pid} on {node(s.node)}
      </b>
      <small title={s.client ?? undefined}>{[`${s.role}@${s.database}`, s.application].filter(Boolean).join(" · ")}</small>
    </span>
  );
}

function State({ session: s }: { session: Session }) {
  if (s.blockers.length > 0) return <Badge tone="critical">blocked</Badge>;
  if (s.state === "streaming") return <Badge tone="notice">replication stream</Badge>;
  return <Badge tone={s.state === "active" ? "good" : s.state === "idle" ? "plain" : "warning"}>{s.state}</Badge>;
}

function Actions({ session: s }: { session: Session }) {
  return (
    <span class="buttons">
      {s.state === "active" && (
        <Action name="cancel" id={s.pid} verb="Cancel" object={`the statement of session ${s.pid}`}>
          The statement that runs at this moment fails. The client stays connected.
        </Action>
      )}
      <Action name="terminate" id={s.pid} verb="Terminate" object={`session ${s.pid}`}>
        The connection is closed. Its transaction is rolled back, and its locks are released.
      </Action>
    </span>
  );
}
