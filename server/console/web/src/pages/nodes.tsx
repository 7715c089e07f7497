import { useRef } from "preact/hooks";
import type { NodeInfo, Status } from "../api";
import { approximate, bytes, count, duration, node, plural } from "../format";
import { consoleURL, Findings } from "../health";
import { type Column, numeric, Table } from "../table";
import { Action, Badge, Bar, Card, Command } from "../widgets";

export function Nodes({ status }: { status: Status }) {
  const findings = status.findings?.filter((f) => f.node) ?? [];
  const worst = (n: NodeInfo) => findings.find((f) => (f.node === n.node || f.peer === n.node) && f.severity !== "notice");
  const columns: Column<NodeInfo>[] = [
    { title: "Node", kind: "wide", order: (n) => n.node, cell: (n) => <Identity info={n} self={n.node === status.node} /> },
    {
      title: "State",
      cell: (n) =>
        n.live && n.health !== "sick" && (n.state === "live" || n.state === "gateway") && worst(n) ? (
          <Badge tone={worst(n)!.severity}>up, with a problem</Badge>
        ) : (
          <State info={n} />
        ),
    },
    { title: "Disk", order: (n) => n.available_bytes, cell: disk },
    numeric("Replicas", (n) => n.ranges, count),
    numeric("Leases", (n) => (n.live ? n.leases : null), count),
    numeric("Load, ms/s", (n) => (n.live ? n.load : null), approximate),
    numeric("Uptime", (n) => (n.live ? Math.max(Math.round((Date.now() - Date.parse(n.started)) / 1000), 0) : null), duration),
    { title: "Clock", order: (n) => Math.abs(n.clock_error_ns ?? 0), cell: clock },
    { title: "Release", cell: (n) => n.version, order: (n) => n.version },
    { title: "Actions", kind: "actions", cell: actions },
  ];
  return (
    <>
      <Card>
        <Table label="Nodes" rows={status.nodes} columns={columns} id={(n) => n.node} sortBy="Node" empty="There are no nodes." />
      </Card>
      {findings.length > 0 && (
        <Card title="Problems">
          <Findings findings={findings} />
        </Card>
      )}
      <Card title="Maintenance">
        <dl class="steps">
          <dt>Restart or upgrade</dt>
          <dd>
            Drain one node, and restart it with the new program. Wait until the cluster is healthy before you take the next one.
            After the last node of an upgrade, run <Command text="spanlite upgrade finalize" />
          </dd>
          <dt>Replace</dt>
          <dd>
            Start the new node with <Command text={`--join=${status.nodes.find((n) => n.live)?.addr}`} /> and then decommission
            the old one. It disappears from the list when its replicas have moved.
          </dd>
        </dl>
      </Card>
    </>
  );
}

function Identity({ info: n, self }: { info: NodeInfo; self: boolean }) {
  return (
    <span class="stack">
      <b>
        {!self && n.live && n.http_addr ? (
          <a href={consoleURL(n.http_addr)} title="The console of this node">
            {node(n.node)}
          </a>
        ) : (
          node(n.node)
        )}
      </b>
      <small>{[n.addr, n.locality].filter(Boolean).join(" · ")}</small>
    </span>
  );
}

function State({ info: n }: { info: NodeInfo }) {
  if (n.state === "decommissioning") return <Progress key={n.state} state={n.state} left={n.ranges} noun="replica" />;
  if (!n.live) return <Badge tone="critical">down {n.silent_ns > 0 && `for ${duration(Math.round(n.silent_ns / 1e9))}`}</Badge>;
  if (n.state === "draining")
    return n.leases > 0 ? (
      <Progress key={n.state} state={n.state} left={n.leases} noun="lease" />
    ) : (
      <Badge tone="warning">drained</Badge>
    );
  if (n.health === "sick") return <Badge tone="warning">sick</Badge>;
  if (n.health === "recovering") return <Badge tone="notice">recovering</Badge>;
  return <Badge tone="good">up</Badge>;
}

/** Shows the progress since the page has first seen the operation. */
function Progress({ state, left, noun }: { state: string; left: number; noun: string }) {
  const most = useRef(1);
  most.current = Math.max(most.current, left);
  return (
    <Bar fraction={1 - left / most.current} label={state}>
      {state}: {plural(left, noun)} left
    </Bar>
  );
}

function disk(n: NodeInfo) {
  if (!n.capacity_bytes) return "in memory";
  return (
    <Bar fraction={1 - n.available_bytes / n.capacity_bytes} label={`Disk space in use on ${node(n.node)}`}>
      {bytes(n.available_bytes)} free
    </Bar>
  );
}

function clock({ clock_bound_ns: bound, clock_error_ns: error }: NodeInfo) {
  if (bound == null || error == null) return duration(null);
  return (
    <span class="stack" title="How exactly the node knows the cluster's time, and how far the machine's clock is from it">
      within {duration(bound / 1e9)}
      <small>
        {duration(Math.abs(error) / 1e9)} {error < 0 ? "behind" : "ahead"}
      </small>
    </span>
  );
}

function actions(n: NodeInfo) {
  const target = { id: n.node, object: node(n.node) };
  const leaving = n.state === "decommissioning";
  return (
    <span class="buttons">
      {n.live && n.state === "live" && (
        <Action name="drain" verb="Drain" {...target}>
          The node ends its sessions after their transactions, refuses new clients, and gives its leases to other nodes. Then you
          can stop it. A restart brings it back.
        </Action>
      )}
      {leaving && (
        <Action name="recommission" verb="Keep" {...target}>
          The decommission is taken back, and the node stays in the cluster.
        </Action>
      )}
      <Action name="decommission" verb="Decommission" {...target}>
        {leaving
          ? "This continues a decommission that was interrupted."
          : "All replicas move to other nodes. Afterwards, the node cannot return to the cluster."}
      </Action>
    </span>
  );
}
