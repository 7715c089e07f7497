import { useMemo, useState } from "preact/hooks";
import { type Status, useQuery } from "../api";
import { Chart } from "../chart";
import { approximate, bytes, duration, node, percent } from "../format";
import { Findings, verdict } from "../health";
import { Choice, Loaded } from "../widgets";

interface ClusterSample {
  time: number;
  statements: number;
  errors: number;
  retries: number;
  p50: number | null;
  p99: number | null;
}

interface NodeSample {
  time: number;
  node: number;
  cpu: number | null;
  memory: number;
  disk: number | null;
  sync_p99: number | null;
  reads: number | null;
  follower_reads: number | null;
}

/** The step is the resolution in spanlite_history. It is in seconds, like the length. */
const periods = [
  { name: "10 min", length: 600, step: 10 },
  { name: "1 hour", length: 3600, step: 10 },
  { name: "6 hours", length: 6 * 3600, step: 300 },
  { name: "2 days", length: 2 * 86400, step: 300 },
  { name: "30 days", length: 30 * 86400, step: 3600 },
];
type Period = (typeof periods)[number];

export function Overview({ status }: { status: Status }) {
  const [period, setPeriod] = useState(periods[0]);
  const { tone, text } = verdict(status);
  const live = status.nodes.filter((n) => n.live);
  const disks = live.filter((n) => n.capacity_bytes > 0);
  const figures = {
    "Nodes up": `${live.length} of ${status.nodes.length}`,
    "Data on these nodes": bytes(live.reduce((sum, n) => sum + n.used_bytes, 0)),
    "Free on the fullest disk": bytes(disks.length > 0 ? Math.min(...disks.map((n) => n.available_bytes)) : null),
    Release: [...new Set(live.map((n) => n.version))].sort().join(", "),
  };
  return (
    <>
      <div class={`banner ${tone}`}>
        <p class="verdict" role="status">
          {text}
        </p>
        {status.findings?.length ? <Findings findings={status.findings} except={text} /> : null}
      </div>
      <dl class="figures">
        {Object.entries(figures).map(([name, value]) => (
          <div class="card">
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <div class="toolbar">
        <Choice label="Period" options={periods} value={period} onChange={setPeriod} />
      </div>
      <Charts key={period.name} period={period} nodes={status.nodes.map((n) => n.node)} />
    </>
  );
}

function Charts({ period, nodes }: { period: Period; nodes: number[] }) {
  const intervalMs = Math.min(period.step, 60) * 1000;
  const cluster = useQuery<ClusterSample>("history", intervalMs, period.step, period.length);
  const perNode = useQuery<NodeSample>("node_history", intervalMs, period.step, period.length);
  const both = useMemo(
    () => cluster.data && perNode.data && { cluster: cluster.data, perNode: perNode.data },
    [cluster.data, perNode.data],
  );

  return (
    <Loaded from={{ data: both, error: cluster.error ?? perNode.error }}>
      {(data) => {
        const times = timesOf(period, data.cluster.at(-1)?.time);
        const line = <Sample extends { time: number }>(name: string, samples: Sample[], field: keyof Sample) => {
          const values = new Map(samples.map((s) => [s.time, s[field] as number | null]));
          return { name, values: times.map((t) => values.get(t) ?? null) };
        };
        const total = (...fields: (keyof ClusterSample)[]) => fields.map((f) => line(f, data.cluster, f));
        const byNode = (field: keyof NodeSample) =>
          nodes.map((id) =>
            line(
              node(id),
              data.perNode.filter((s) => s.node === id),
              field,
            ),
          );
        return (
          <div class="charts">
            <Chart title="Statements per second" times={times} lines={total("statements")} format={approximate} />
            <Chart title="Latency of statements" times={times} lines={total("p50", "p99")} format={duration} />
            <Chart title="Errors and retries per second" times={times} lines={total("errors", "retries")} format={approximate} />
            <Chart title="CPU" times={times} lines={byNode("cpu")} format={percent} />
            <Chart title="Disk space in use" times={times} lines={byNode("disk")} format={percent} />
            <Chart title="Time of a disk sync, p99" times={times} lines={byNode("sync_p99")} format={duration} />
            <Chart title="Reads per second" times={times} lines={byNode("reads")} format={approximate} />
            <Chart title="Of these, as a follower" times={times} lines={byNode("follower_reads")} format={approximate} />
          </div>
        );
      }}
    </Loaded>
  );
}

/** Returns the ends of all intervals of a period, so that intervals without a sample become gaps. */
function timesOf({ length, step }: Period, latestSample = 0) {
  const last = Math.max(Math.floor(Date.now() / 1000 / step) * step, latestSample);
  return Array.from({ length: length / step + 1 }, (_, i) => last - length + i * step);
}
