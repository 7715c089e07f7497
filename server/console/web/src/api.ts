// The client of the node's API (console.go), and hooks that keep its answers up to date.
import { useEffect, useState } from "preact/hooks";

export interface NodeInfo {
  node: number;
  addr: string;
  http_addr: string;
  locality: string;
  state: string;
  version: string;
  started: string;
  live: boolean;
  health: "well" | "sick" | "recovering" | "";
  silent_ns: number;
  capacity_bytes: number;
  available_bytes: number;
  used_bytes: number;
  ranges: number;
  leases: number;
  load: number;
  clock_bound_ns: number | null;
  clock_error_ns: number | null;
}

export interface Finding {
  severity: "critical" | "warning" | "notice";
  check: string;
  node: number;
  /** The second node of a problem between two nodes. */
  peer?: number;
  message: string;
  remedy: string;
  /** Says when and where to run the remedy. */
  hint: string;
}

export interface Status {
  /** The node that serves the console. */
  node: number;
  cluster: string;
  version: string;
  nodes: NodeInfo[];
  /** First is the finding from which clients suffer, and then the worst. */
  findings: Finding[] | null;
}

export interface Session {
  token: string;
  role: string;
  mayAct: boolean;
}

/** An error of a request. The code is that of HTTP, or 0 if the node has not answered. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly code: number,
  ) {
    super(message);
  }
}

/** A value that all windows of this node's console share, and that survives a reload. */
export class Stored<T> {
  constructor(private readonly key: string) {}

  get(): T | null {
    return JSON.parse(localStorage.getItem(this.key) ?? "null");
  }

  set(value: T | null) {
    localStorage.setItem(this.key, JSON.stringify(value));
    dispatchEvent(new Event("storage")); // the browser tells only the other windows
  }
}

export function useStored<T>(stored: Stored<T>): T | null {
  const [value, setValue] = useState(() => stored.get());
  useEffect(() => {
    const update = () => setValue(stored.get());
    addEventListener("storage", update);
    update();
    return () => removeEventListener("storage", update);
  }, [stored]);
  return value;
}

export const session = new Stored<Session>("session");

export async function request<T>(
  method: string,
  path: string,
  { body, timeoutMs = 25_000 }: { body?: unknown; timeoutMs?: number } = {},
): Promise<T> {
  const token = session.get()?.token;
  let response, text;
  try {
    response = await fetch(`api/${path}`, {
      method,
      headers: token ? { Authorization: `Bearer ${token}` } : {},
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(timeoutMs),
    });
    text = await response.text();
  } catch {
    throw new ApiError("the node does not answer", 0);
  }
  if (response.ok) return JSON.parse(text);
  if (response.status === 401 && token && token === session.get()?.token) session.set(null);
  throw new ApiError(
    response.headers.get("Content-Type") === "application/json" ? JSON.parse(text).error : text,
    response.status,
  );
}

export async function logIn(role: string, password = "", database = "") {
  session.set(await request<Session>("POST", "login", { body: { role, password, database } }));
}

/** Goes to the page of the provider. Only this window knows the verifier, so nobody else can use the code that it brings back. */
export async function beginSignOn(role: string, database: string) {
  const redirect = location.origin + location.pathname;
  const { url, verifier } = await request<{ url?: string; verifier: string }>("POST", "signon", { body: { redirect } });
  if (!url) throw new ApiError("single sign-on is no longer available", 401);
  sessionStorage.setItem("signOn", JSON.stringify({ role, database, verifier, redirect, page: location.hash }));
  location.assign(url);
}

/** Reports whether the provider has just sent the browser back. */
export const backFromSignOn = () => new URLSearchParams(location.search).has("state");

/** Logs in with the answer of the provider, and removes it from the address. */
export async function finishSignOn() {
  const answer = new URLSearchParams(location.search);
  const { role, database, verifier, redirect, page } = JSON.parse(sessionStorage.getItem("signOn") ?? "{}");
  sessionStorage.removeItem("signOn");
  history.replaceState(null, "", location.pathname + (page ?? ""));
  if (!answer.has("code")) throw new ApiError("the provider has refused the single sign-on", 401);
  const signOn = { verifier, redirect, code: answer.get("code"), state: answer.get("state") };
  session.set(await request<Session>("POST", "login", { body: { role, database, signOn } }));
}

/** Performs an action on a session, job or node, and then reloads the data of the page. */
export async function act(action: string, id: number | string) {
  try {
    await request("POST", `actions/${action}/${id}`);
  } finally {
    dispatchEvent(new Event("reload"));
  }
}

/** The last answer of a request that is repeated. After an error, data keeps its previous value. */
export interface Polled<T> {
  data?: T;
  error?: ApiError;
}

/** Repeats a request while the window is visible. The next request starts intervalMs after the end of the previous one. */
export function usePolled<T>(path: string, intervalMs: number, timeoutMs?: number): Polled<T> {
  const [result, setResult] = useState<Polled<T>>({});
  useEffect(() => {
    let timer = 0;
    let latest = 0; // the number of the request whose answer counts
    const load = async () => {
      clearTimeout(timer);
      if (document.hidden) return;
      const number = ++latest;
      const next: Polled<T> = await request<T>("GET", path, { timeoutMs }).then(
        (data) => ({ data }),
        (error) => ({ error }),
      );
      if (number !== latest) return;
      setResult((previous) => ({ data: previous.data, ...next }));
      timer = setTimeout(load, intervalMs);
    };
    const listeners = new AbortController();
    for (const event of ["visibilitychange", "reload"]) addEventListener(event, load, listeners);
    load();
    return () => {
      latest++;
      clearTimeout(timer);
      listeners.abort();
    };
  }, [path, intervalMs]);
  return result;
}

/** Returns the rows of a file in the folder queries. */
export function useQuery<Row>(name: string, intervalMs: number, ...args: (string | number | boolean)[]): Polled<Row[]> {
  return usePolled(`queries/${name}?${new URLSearchParams(args.map((a) => ["p", String(a)]))}`, intervalMs);
}
