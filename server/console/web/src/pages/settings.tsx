import { useState } from "preact/hooks";
import { useQuery } from "../api";
import { type Column, Table } from "../table";
import { Badge, Card, Check, Command, Loaded, matches, Search } from "../widgets";

interface Setting {
  name: string;
  value: string;
  description: string;
  /** The default is in this unit. */
  default: string;
  unit: string | null;
  changed: boolean;
  /** A flag of the node determines the value. */
  of_node: boolean;
}

const columns: Column<Setting>[] = [
  {
    title: "Setting",
    kind: "wide",
    order: (s) => `${s.changed ? 0 : 1} ${s.name}`,
    cell: (s) => (
      <span class="stack">
        <b>
          {s.name} {s.changed && <Badge tone="notice">changed</Badge>}
          {s.of_node && <Badge tone="plain">flag of the node</Badge>}
        </b>
        <small>{s.description}</small>
      </span>
    ),
  },
  {
    title: "Value",
    kind: "wide",
    cell: (s) => (
      <span class="stack">
        <code>{s.value}</code>
        {s.changed && <small>Default: {s.default === "" ? "empty" : [s.default, s.unit].join(" ")}</small>}
      </span>
    ),
  },
];

export function Settings() {
  const [search, setSearch] = useState("");
  const [onlyChanged, setOnlyChanged] = useState(false);
  const settings = useQuery<Setting>("settings", 10_000);
  const shown = (s: Setting) => (s.changed || !onlyChanged) && matches(search, s.name, s.description);
  const hint = (
    <>
      The settings that have an effect in Spanlite, with the values for your role. To change one on all nodes, run{" "}
      <Command text="ALTER SYSTEM SET name = 'value'; SELECT pg_reload_conf();" />
    </>
  );
  return (
    <>
      <div class="toolbar">
        <Search label="Search settings" value={search} onChange={setSearch} />
        <Check label="Only changed settings" checked={onlyChanged} onChange={setOnlyChanged} />
      </div>
      <Card hint={hint}>
        <Loaded from={settings}>
          {(rows) => (
            <Table
              label="Settings"
              rows={rows.filter(shown)}
              columns={columns}
              id={(s) => s.name}
              sortBy="Setting"
              empty="No settings found."
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}
