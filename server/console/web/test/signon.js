// Runs a real OpenID provider, and uses it from a browser and from psql. TestSingleSignOn in cmd/spanlite starts the node, and runs
// this file. The provider accepts each name with each password.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { after, before, test } from "node:test";
import Provider from "oidc-provider";
import { chromium } from "playwright-core";

const node = JSON.parse(process.env.SIGNON_TEST);
const secret = "secret-of-the-console";
const server = createServer({ cert: readFileSync(`${node.certs}/node.crt`), key: readFileSync(`${node.certs}/node.key`) });
let browser, issuer;

const sql = (text) =>
  execFileSync("psql", ["-XAtq", "-v", "ON_ERROR_STOP=1", node.root], { input: text, encoding: "utf8" }).trim();

function startProvider() {
  const device = "urn:ietf:params:oauth:grant-type:device_code";
  const provider = new Provider(issuer, {
    clients: [
      { client_id: "console", client_secret: secret, redirect_uris: [node.console] },
      { client_id: "psql", token_endpoint_auth_method: "none", grant_types: [device], response_types: [] },
    ],
    pkce: { required: () => true },
    claims: { openid: ["sub"], email: ["email"] },
    conformIdTokenClaims: false,
    findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: `${id}@example.com` }) }),
    extraTokenClaims: (_, token) => ({ email: `${token.accountId}@example.com` }),
    features: {
      deviceFlow: { enabled: true },
      resourceIndicators: {
        defaultResource: () => "urn:spanlite",
        useGrantedResource: () => true,
        getResourceServerInfo: () => ({ scope: "sql", audience: "spanlite", accessTokenFormat: "jwt" }),
      },
    },
  });
  server.on("request", provider.callback());
}

/** Returns a page of a new user, who has no session with the provider. */
async function visit(url) {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(90_000);
  await page.route(/fonts\.googleapis/, (route) => route.abort()); // the provider's pages ask for a font
  await page.goto(url);
  return page;
}

async function approve(page, name) {
  await page.locator("[name=login]").fill(name);
  await page.locator("[name=password]").fill("any");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
}

async function signOn(name, role = "") {
  const page = await visit(node.console + "#/jobs");
  await page.getByLabel("Role").fill(role);
  await page.getByRole("button", { name: "Single sign-on" }).click();
  await approve(page, name);
  return page;
}

const refused = (page, text) => page.getByRole("alert").filter({ hasText: text }).waitFor();

before(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
  issuer = `https://127.0.0.1:${server.address().port}`;
  startProvider();
  sql(String.raw`
    CREATE USER ada; CREATE USER admin SUPERUSER; CREATE USER mona IN ROLE pg_monitor;
    ALTER SYSTEM SET ident_maps = $$
      staff /^(.*)@example\.com$ \1
      staff ada@example.com admin$$;
    ALTER SYSTEM SET hba_rules = 'hostssl all all all oauth issuer=${issuer} scope="openid email sql" audience=spanlite claim=email map=staff console_client_id=console console_client_secret=${secret}';`);
  browser = await chromium.launch({ executablePath: node.browser });
});

after(async () => {
  await browser?.close();
  server.close();
  server.closeAllConnections();
});

test("a user gets the first role of the map that may use the console", async () => {
  const page = await signOn("ada");
  await page.getByRole("heading", { name: "Jobs", level: 1 }).waitFor();
  await page.getByText(/^admin on/).waitFor();
  assert.equal(page.url(), node.console + "#/jobs");
  assert.equal(sql("SELECT usename FROM pg_stat_activity WHERE application_name = 'spanlite console'"), "admin");
});

test("a user cannot choose the role of another", async () => {
  await refused(await signOn("mona", "admin"), "an account that may use it");
});

test("a code is useless outside of the attempt that has asked for it", async () => {
  const page = await visit(node.console);
  let stolen;
  await page.route("**/api/login", (route) => {
    stolen ??= route.request().postDataJSON()?.signOn;
    return route.request().method() === "POST" ? route.fulfill({ status: 401, body: "stolen" }) : route.continue();
  });
  await page.getByRole("button", { name: "Single sign-on" }).click();
  await approve(page, "mona");
  await refused(page, /stolen/i);

  const thief = await visit(`${node.console}?code=${stolen.code}&state=${stolen.state}`);
  await refused(thief, "has not begun");
  const post = (path, data) => thief.request.post(node.console + path, { data });
  const { url, verifier } = await (await post("api/signon", { redirect: node.console })).json();
  const own = { verifier, state: new URL(url).searchParams.get("state") };
  assert.equal((await post("api/login", { signOn: { ...stolen, ...own } })).status(), 401);
});

test("psql logs in with the device flow", { skip: !node.psql && "SPANLITE_OAUTH_PSQL is not set" }, async () => {
  const psql = spawn(
    node.psql,
    ["-XAtc", "SELECT current_user, system_user", `${node.ada}&oauth_issuer=${issuer}&oauth_client_id=psql`],
    {
      env: { ...process.env, PGOAUTHDEBUG: "UNSAFE", PGOAUTHCAFILE: `${node.certs}/ca.crt` }, // only this mode accepts another authority
    },
  );
  let output = "";
  let messages = "";
  psql.stdout.on("data", (data) => (output += data));
  const ended = once(psql, "close");
  const [, url, code] = await new Promise((resolve, reject) => {
    ended.then(() => reject(new Error(messages)));
    psql.stderr.on("data", (data) => {
      const prompt = (messages += data).match(/Visit (\S+) and enter the code: (\S+)\n/);
      if (prompt) resolve(prompt);
    });
  });
  const page = await visit(url);
  await page.locator("[name=user_code]").fill(code);
  await page.getByRole("button", { name: "Continue" }).click();
  await page.getByText("Confirm Device").waitFor();
  await page.getByRole("button", { name: "Continue" }).click();
  await approve(page, "ada");
  await ended;
  assert.equal(output, "ada|oauth:ada@example.com\n", messages);
});
