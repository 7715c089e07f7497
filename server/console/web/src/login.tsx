import { useEffect, useState } from "preact/hooks";
import {
  type ApiError,
  backFromSignOn,
  beginSignOn,
  finishSignOn,
  logIn,
  type Status,
  Stored,
  usePolled,
  useStored,
} from "./api";
import { sentence } from "./format";
import { Findings, Unavailable } from "./health";

/** True after a log-out, so that the console does not log in again by itself. */
export const loggedOut = new Stored<boolean>("loggedOut");

/** The form for role and password. If the browser needs no password, it logs in at once. */
export function Login({ status }: { status?: Status }) {
  const options = usePolled<{ role: string; signOn: boolean }>("login", 2000, 4000);
  const automatic = useStored(loggedOut) ? "" : options.data?.role;
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<ApiError>();
  const refused = error?.code === 401 || error?.code === 403;

  const attempt = (login: Promise<void>) => {
    setBusy(true);
    login.then(() => loggedOut.set(false), setError).finally(() => setBusy(false));
  };
  useEffect(() => {
    if (backFromSignOn()) attempt(finishSignOn());
    else if (automatic && !busy && !refused && !options.error) attempt(logIn(automatic));
  }, [options]);
  const submit = (e: SubmitEvent) => {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    const [role, password, database] = ["role", "password", "database"].map((name) => String(form.get(name)));
    if (e.submitter?.id === "signOn") beginSignOn(role, database).catch(setError);
    else attempt(logIn(role, password, database));
  };

  const failure = options.error ?? (refused ? undefined : error);
  return (
    <main class="login">
      <h1 class="brand">
        <img src="icon.svg" alt="" /> Spanlite
      </h1>
      {failure && <Unavailable reason={failure.code ? failure.message : undefined} />}
      {status?.findings && <Findings findings={status.findings.filter((f) => f.severity === "critical")} />}
      {options.data && (!automatic || error) && (
        <form class="card" onSubmit={submit}>
          <label>
            Role{" "}
            <input name="role" required autofocus autocomplete="username" autocapitalize="off" defaultValue={options.data.role} />
          </label>
          <label>
            Password <input name="password" type="password" autocomplete="current-password" />
          </label>
          <details>
            <summary>Options</summary>
            <label>
              Database to connect to <input name="database" placeholder="defaultdb" autocapitalize="off" />
            </label>
          </details>
          {refused && (
            <p class="problem" role="alert">
              {sentence(error.message)}
            </p>
          )}
          <button class="primary" disabled={busy}>
            Log in
          </button>
          {options.data.signOn && (
            <button id="signOn" formnovalidate disabled={busy}>
              Single sign-on
            </button>
          )}
          <p class="hint">Members of pg_monitor may look. Superusers may also act.</p>
        </form>
      )}
    </main>
  );
}
