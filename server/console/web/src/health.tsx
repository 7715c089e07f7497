// The state of the cluster in words, and what the console says if its own node is gone.
import { type Finding, type NodeInfo, type Status, Stored, useStored } from "./api";
import { node, plural, sentence } from "./format";
import { Badge, Command, type Tone } from "./widgets";

/** The nodes as of the last answer. They are needed when no answer comes. */
export const knownNodes = new Stored<{ self: number; nodes: Pick<NodeInfo, "node" | "http_addr">[] }>("nodes");

/** Even a notice of these checks means that clients wait. */
const slowChecks = ["overload", "lock-waits", "statements-slow", "cpu-wait"];

/** Returns a text that says whether the cluster is fine, and why not. */
export function verdict(status: Status): { tone: Tone; summary: string; text: string } {
  const first = status.findings?.[0];
  if (first && first.severity !== "notice") {
    return status.findings!.some((f) => f.severity === "critical")
      ? { tone: "critical", summary: "Critical", text: first.message }
      : { tone: "warning", summary: "Needs attention", text: first.message };
  }
  // The doctor waits a few seconds before it warns of a node.
  const silent = status.nodes.find((n) => !n.live);
  if (silent) return { tone: "notice", summary: "Checking", text: `${node(silent.node)} does not answer at the moment.` };
  const slow = status.findings?.find((f) => slowChecks.includes(f.check));
  if (slow) return { tone: "notice", summary: "Slow", text: slow.message };
  const n = status.nodes.length;
  return {
    tone: "good",
    summary: "Healthy",
    text: `The cluster is healthy: ${n === 1 ? "its node is" : `all ${plural(n, "node")} are`} up, and all data are available.`,
  };
}

/** Lists findings with their remedies. It leaves out the message except, which the caller shows. */
export function Findings({ findings, except }: { findings: Finding[]; except?: string }) {
  return (
    <ul class="findings">
      {findings.map((f) => (
        <li>
          <Badge tone={f.severity}>{f.severity}</Badge>
          <div>
            {f.message !== except && <p>{f.message}</p>}
            {f.hint && <p class="hint">{f.hint}</p>}
            {f.remedy && <Command text={f.remedy} />}
          </div>
        </li>
      ))}
    </ul>
  );
}

export const consoleURL = (address: string) => `${location.protocol}//${address}/${location.hash}`;

/** Says that this node cannot serve the console, and offers the others. Without a reason, the node has not answered. */
export function Unavailable({ reason }: { reason?: string }) {
  const known = useStored(knownNodes);
  const others = known?.nodes.filter((n) => n.node !== known.self && n.http_addr) ?? [];
  return (
    <div class="banner critical" role="alert">
      <p>
        <b>
          {known ? node(known.self) : "The node"} {reason ? "cannot serve the console." : "does not answer."}
        </b>{" "}
        {reason && sentence(reason)} The console keeps trying.
      </p>
      {others.length > 0 && (
        <p class="buttons">
          {others.map((n) => (
            <a class="button" href={consoleURL(n.http_addr)}>
              Continue on {node(n.node)}
            </a>
          ))}
        </p>
      )}
    </div>
  );
}
