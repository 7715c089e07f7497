// The frame of the console: navigation, the state of the cluster, and the choice between the log-in and a page.
import { type FunctionComponent, render } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Polled, request, type Session, session, type Status, usePolled, useStored } from "./api";
import { node } from "./format";
import { knownNodes, Unavailable, verdict } from "./health";
import { loggedOut, Login } from "./login";
import { Backups } from "./pages/backups";
import { Events } from "./pages/events";
import { Jobs } from "./pages/jobs";
import { Nodes } from "./pages/nodes";
import { Overview } from "./pages/overview";
import { Ranges } from "./pages/ranges";
import { Replication } from "./pages/replication";
import { Sessions } from "./pages/sessions";
import { Settings } from "./pages/settings";
import { Statements } from "./pages/statements";
import { Tables } from "./pages/tables";
import { chosenTheme, useTheme } from "./theme";
import { Badge } from "./widgets";

const pages: Record<string, FunctionComponent<{ status: Status }>> = {
  Overview,
  Statements,
  Sessions,
  Tables,
  Ranges,
  Jobs,
  Backups,
  Replication,
  Nodes,
  Events,
  Settings,
};
const names = Object.keys(pages);
const link = (name: string) => `#/${name.toLowerCase()}`;
/** The key that opens each page. */
const shortcuts = [..."123456br789"];

/** Returns the name of the page in the address. */
function usePage() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const listeners = new AbortController();
    addEventListener("hashchange", () => setHash(location.hash), listeners);
    addEventListener("keydown", shortcut, listeners);
    return () => listeners.abort();
  }, []);
  return names.find((name) => link(name) === hash) ?? names[0];
}

function shortcut(e: KeyboardEvent) {
  if (e.ctrlKey || e.metaKey || e.altKey || (e.target as Element).closest("input[type=search], dialog")) return;
  const name = names[shortcuts.indexOf(e.key)];
  if (name) location.hash = link(name);
  if (e.key === "/") {
    e.preventDefault();
    document.querySelector<HTMLElement>("input[type=search]")?.focus();
  }
}

async function logOut() {
  loggedOut.set(true);
  await request("POST", "logout", { timeoutMs: 2000 }).catch(() => {}); // an unused session ends by itself
  session.set(null);
}

function Frame({ user, status: { data, error } }: { user: Session; status: Polled<Status> }) {
  const name = usePage();
  const Page = pages[name];
  const theme = useTheme();
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${name} · Spanlite`;
    heading.current?.focus(); // the key Tab continues in the new page
  }, [name]);
  const state = data && !error ? verdict(data) : undefined;

  return (
    <div class="frame">
      <header>
        <a class="brand" href={link(names[0])}>
          <img src="icon.svg" alt="" /> Spanlite
        </a>
        <nav>
          {names.map((n, i) => (
            <a href={link(n)} aria-current={n === name ? "page" : undefined} aria-keyshortcuts={shortcuts[i]}>
              {n} <kbd aria-hidden="true">{shortcuts[i]}</kbd>
            </a>
          ))}
        </nav>
        <div class="account">
          <span class="hint">
            {user.role} {data && `on ${node(data.node)} · ${data.version}`}
          </span>
          <button class="small" onClick={() => chosenTheme.set(theme === "dark" ? "light" : "dark")}>
            {theme === "dark" ? "Light" : "Dark"} mode
          </button>
          <button class="small" onClick={logOut}>
            Log out
          </button>
        </div>
      </header>
      <main>
        <div class="heading">
          <h1 ref={heading} tabIndex={-1}>
            {name}
          </h1>
          {state && Page !== Overview && (
            <a href={link(names[0])} title={state.text}>
              <Badge tone={state.tone}>{state.summary}</Badge>
            </a>
          )}
        </div>
        {error && <Unavailable reason={error.code ? error.message : undefined} />}
        {data && (
          <div class={error ? "page stale" : "page"} inert={Boolean(error)}>
            <Page status={data} />
          </div>
        )}
      </main>
    </div>
  );
}

/** Polls the status. It starts afresh for each session. */
function Console({ user }: { user: Session | null }) {
  const status = usePolled<Status>("status", 2000, 4000);
  useEffect(() => {
    const s = status.data;
    if (s)
      knownNodes.set({ self: s.node, nodes: s.nodes.filter((n) => n.live).map(({ node, http_addr }) => ({ node, http_addr })) });
  }, [status.data]);
  return user ? <Frame user={user} status={status} /> : <Login status={status.error ? undefined : status.data} />;
}

function App() {
  const user = useStored(session);
  const theme = useTheme();
  useLayoutEffect(() => void (document.documentElement.style.colorScheme = theme), [theme]);
  return <Console key={user?.token} user={user} />;
}

render(<App />, document.body);
