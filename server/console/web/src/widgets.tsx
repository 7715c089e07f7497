// Small components that several pages use.
import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { act, type ApiError, type Polled, session } from "./api";
import { percent, sentence } from "./format";

export type Tone = "good" | "notice" | "warning" | "critical" | "plain";

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Card({ title, hint, children }: { title?: string; hint?: ComponentChildren; children: ComponentChildren }) {
  return (
    <section class="card">
      {title && <h2>{title}</h2>}
      {hint && <p class="hint">{hint}</p>}
      {children}
    </section>
  );
}

export function Bar({ fraction, label, children }: { fraction: number; label: string; children?: ComponentChildren }) {
  return (
    <span class="bar">
      <span>{children ?? percent(fraction)}</span>
      <progress value={fraction || 0} aria-label={label} />
    </span>
  );
}

/** Shows a command. One click selects all of it. */
export const Command = ({ text }: { text: string }) => <code class="command">{text}</code>;

/** Shows the data of a request, and says so if they are missing or out of date. */
export function Loaded<T>({ from: { data, error }, children }: { from: Polled<T>; children: (data: T) => ComponentChildren }) {
  return (
    <>
      {error && (
        <p class="problem" role="alert">
          {data ? "These data are out of date." : "These data cannot be loaded."} {sentence(error.message)}
        </p>
      )}
      {data ? <div class={error && "stale"}>{children(data)}</div> : !error && <p class="empty loading">Loading…</p>}
    </>
  );
}

export function Search({ label, value, onChange }: { label: string; value: string; onChange: (text: string) => void }) {
  return (
    <input type="search" aria-label={label} placeholder={label} value={value} onInput={(e) => onChange(e.currentTarget.value)} />
  );
}

/** Reports whether one of the values contains the text of a search. */
export const matches = (search: string, ...values: unknown[]) =>
  values.join(" ").toLowerCase().includes(search.trim().toLowerCase());

export function Check({ label, checked, onChange }: { label: string; checked: boolean; onChange: (checked: boolean) => void }) {
  return (
    <label class="check">
      <input type="checkbox" checked={checked} onChange={(e) => onChange(e.currentTarget.checked)} />
      {label}
    </label>
  );
}

export function Choice<T extends { name: string }>(p: { label: string; options: T[]; value: T; onChange: (option: T) => void }) {
  return (
    <div class="choice" role="group" aria-label={p.label}>
      {p.options.map((o) => (
        <button aria-pressed={o === p.value} onClick={() => p.onChange(o)}>
          {o.name}
        </button>
      ))}
    </div>
  );
}

interface ActionProps {
  /** The name of the action in console.go, and the ID of its session, job or node. */
  name: string;
  id: number | string;
  verb: string;
  object: string;
  /** The consequences, which the user has to confirm. */
  children: ComponentChildren;
}

/** A button that performs an action after a confirmation. Only superusers see it. */
export function Action(p: ActionProps) {
  const [asking, setAsking] = useState(false);
  if (!session.get()?.mayAct) return null;
  return (
    <>
      <button class="small" aria-label={`${p.verb} ${p.object}`} onClick={() => setAsking(true)}>
        {p.verb}
      </button>
      {asking && <Confirmation {...p} onClose={() => setAsking(false)} />}
    </>
  );
}

function Confirmation(p: ActionProps & { onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const title = useId();
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError>();
  useEffect(() => dialog.current?.showModal(), []);
  const close = () => dialog.current?.close();
  const confirm = () => {
    setBusy(true);
    act(p.name, p.id)
      .then(close, setError)
      .finally(() => setBusy(false));
  };
  return (
    <dialog ref={dialog} aria-labelledby={title} onClose={p.onClose}>
      <h2 id={title}>
        {p.verb} {p.object}?
      </h2>
      <p>{p.children}</p>
      {error && (
        <p class="problem" role="alert">
          {sentence(error.message)}
        </p>
      )}
      <div class="buttons">
        <button onClick={close}>Back</button>
        <button class="danger" disabled={busy} onClick={confirm}>
          {busy ? "Working…" : p.verb}
        </button>
      </div>
    </dialog>
  );
}
