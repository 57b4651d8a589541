// Signing in at oidc-provider, in Chromium: the dashboard, and the official MCP client.
import assert from "node:assert/strict";
import { Client, StreamableHTTPClientTransport, UnauthorizedError } from "@modelcontextprotocol/client";
import { admin } from "../support/admin.mjs";
import { send } from "../support/client.mjs";
import { eventually } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { startRealIssuer } from "../support/issuers.mjs";
import { startMcpServer, tool } from "../support/mcp_server.mjs";
import { browserSuite } from "./browser.mjs";

const SECRET = "a secret: +&%";
const people = {
  ada: { email: "ada@example.com", groups: ["platform", "engineering"] },
  grace: { email: "grace@example.com", groups: ["finance"] },
  alan: { email: "alan@example.com", groups: ["engineering"] },
  guest: { groups: [] },
};

const open = (build) =>
  openProjects(build, async (world) => {
    const base = `http://127.0.0.1:${world.port}`,
      home = [`${base}/ui/`];
    const clients = [
      { client_id: "dashboard", redirect_uris: home, post_logout_redirect_uris: home },
      { client_id: "agent", redirect_uris: [`${world.a.url}/back`] },
      {
        client_id: "confidential",
        client_secret: SECRET,
        token_endpoint_auth_method: "client_secret_basic",
        redirect_uris: home,
      },
    ];
    const issuer = await startRealIssuer({ people, clients }),
      server = await startMcpServer({ tools: [tool("add")] });
    world.closers.push(issuer, server);
    Object.assign(world, { build, base, issuer });
    return {
      identity: {
        issuers: [
          {
            issuer: issuer.url,
            audience: ["tollgate", `${base}/mcp/tools`],
            client_id: "dashboard",
            clock_skew_ms: 0,
            keys: [{ claim: "groups", value: "engineering", key: "staff" }],
            roles: [
              { claim: "groups", value: "platform", role: "admin" },
              { claim: "groups", value: "finance", role: "viewer" },
            ],
          },
        ],
      },
      keys: [{ name: "staff" }],
      projects: [{ id: "tools", kind: "mcp", servers: [{ name: "math", url: server.url }] }],
    };
  });

async function enter({ page }, login) {
  await page.locator("input[name=login]").fill(login);
  await page.getByRole("button", { name: "Enter" }).click();
}

const toIssuer = ({ page }) => page.getByRole("button", { name: /^Sign in with 127/ }).click();
const bearer = ({ page }) => page.evaluate(() => sessionStorage.getItem("tollgate.secret"));

async function signIn(tab, login, { at = "keys", lifeS = 3600, renews = false } = {}) {
  const { world, page } = tab;
  Object.assign(world.issuer, { lifeS, renews });
  await eventually(async () => (await send(world, "GET", "/admin/issuers")).json.data[0].token_endpoint, "discovery");
  await page.context().clearCookies();
  await tab.open(at, null);
  await toIssuer(tab);
  await enter(tab, login);
  await page.waitForURL((url) => url.origin === world.base && !url.searchParams.has("state"));
  await tab.idle();
}

const tests = {
  async "an admin signs in, is named in the audit log, and signs out at the issuer too"(tab, world) {
    await signIn(tab, "ada");
    await tab.sees("ada@example.com · admin");
    assert.equal(await tab.title(), "Keys");
    await tab.page.reload();
    await tab.click("New key");
    await tab.submit({ Name: "by ada" }, "Create");
    await tab.click("Close");
    const [record] = (await admin(world, "GET", "/admin/audit")).json.data;
    assert.deepEqual(record.actor, { kind: "person", id: "ada", name: "ada@example.com", role: "admin", bounds: null });
    await tab.open("audit", null);
    await tab.row("ada@example.com").first().waitFor();
    const [logout] = await Promise.all([
      tab.page.waitForRequest(/id_token_hint=/),
      tab.page.getByRole("button", { name: "Sign out" }).click(),
    ]);
    assert.equal(new URL(logout.url()).searchParams.get("logout_uri"), `${world.base}/ui/`);
    await tab.page.getByRole("button", { name: "Leave" }).click();
    await tab.sees("Sign in with 127");
    assert.deepEqual(await tab.page.evaluate(() => Object.keys(sessionStorage)), []);
    await tab.inspect("sign-in-issuer");
    await toIssuer(tab);
    await tab.page.locator("input[name=login]").waitFor();
  },

  async "a viewer may change nothing, and somebody without a role is told so"(tab) {
    await signIn(tab, "grace");
    await tab.sees("grace@example.com · viewer");
    assert.equal(await tab.page.getByRole("button", { name: "New key" }).count(), 0);
    await tab.page.evaluate(() => sessionStorage.clear());
    tab.expectFailure("40[34].*/me");
    await signIn(tab, "guest");
    await tab.sees("no rule gives you a team or a key");
    assert.equal(await bearer(tab), null);
  },

  async "somebody with a key and no role comes to their own page"(tab) {
    tab.expectFailure("403.*/admin/me");
    await signIn(tab, "alan");
    await tab.sees("alan@example.com");
    assert.deepEqual([new URL(tab.page.url()).pathname, await tab.page.locator("nav").count()], ["/ui/me", 0]);
  },

  async "an admin with a key sees their own page, and one without a key stays signed in"(tab) {
    await signIn(tab, "ada", { at: "me" });
    await tab.sees("ada@example.com · Key staff");
    await tab.sees("acts as you, also in the role admin");
    await tab.page.evaluate(() => sessionStorage.clear());
    tab.expectFailure("403.*/v1/me");
    await signIn(tab, "grace", { at: "me" });
    await tab.top.getByRole("status").waitFor();
    await tab.inspect("me-without-key");
    await tab.open("keys", null);
    await tab.sees("grace@example.com · viewer");
  },

  async "a token that has expired is renewed before it is copied"(tab, world) {
    tab.expectFailure("403.*/admin/me");
    await signIn(tab, "alan", { lifeS: 10, renews: true });
    const old = await bearer(tab);
    await eventually(
      async () => (await send(world, "GET", "/admin/me", { key: old })).code === "expired_token",
      "the token expires",
      60000,
    );
    world.issuer.lifeS = 3600;
    await tab.page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await tab.click("Copy token");
    assert.equal(
      (await send(world, "GET", "/v1/me", { key: await tab.page.evaluate("navigator.clipboard.readText()") })).status,
      200,
    );
  },

  async "an expired token ends the session, unless the issuer renews it"(tab, world) {
    const expiry = async () => {
      const key = await bearer(tab);
      await eventually(
        async () => (await send(world, "GET", "/admin/me", { key })).code === "expired_token",
        "the token expires",
        60000,
      );
    };
    await signIn(tab, "ada", { lifeS: 10, renews: true });
    await expiry();
    await tab.go("Teams");
    assert.deepEqual([await tab.title(), world.issuer.grants.at(-1)], ["Teams", "refresh_token"]);
    await tab.page.evaluate(() => sessionStorage.clear());
    tab.expectFailure("401");
    await signIn(tab, "ada", { lifeS: 10 });
    await expiry();
    await tab.go("Teams");
    await tab.sees("This token has expired. Sign in again.");
    assert.equal(await bearer(tab), null);
  },

  async "a cancelled sign-in says so, and a code from elsewhere is not used"(tab, world) {
    const grants = world.issuer.grants.length;
    await signIn(tab, "");
    await tab.sees("The issuer refused: The user cancelled.");
    for (const query of [() => "state=other", (state) => `state=${state}&iss=https://id.example`]) {
      const [request] = await Promise.all([tab.page.waitForRequest(/code_challenge=/), toIssuer(tab)]);
      await tab.page.locator("input[name=login]").waitFor();
      await tab.open(`?code=a&${query(new URL(request.url()).searchParams.get("state"))}`, null);
      await tab.sees("did not begin in this tab");
    }
    assert.equal(world.issuer.grants.length, grants);
  },

  async "the official MCP client finds the issuer, and calls a tool as the person"(tab, world) {
    const saved = {},
      redirectUrl = `${world.a.url}/back`;
    const authProvider = {
      redirectUrl,
      clientMetadata: { redirect_uris: [redirectUrl] },
      clientInformation: () => ({ client_id: "agent" }),
      tokens: () => saved.tokens,
      saveTokens: (tokens) => (saved.tokens = tokens),
      codeVerifier: () => saved.verifier,
      saveCodeVerifier: (verifier) => (saved.verifier = verifier),
      discoveryState: () => saved.discovery,
      saveDiscoveryState: (discovery) => (saved.discovery = discovery),
      redirectToAuthorization: (url) => tab.page.goto(url.href),
    };
    const transport = () => new StreamableHTTPClientTransport(new URL(`${world.base}/mcp/tools`), { authProvider });
    const [first, client] = [transport(), new Client({ name: "agent", version: "1" })];
    world.issuer.lifeS = 3600;
    await tab.page.context().clearCookies();
    await assert.rejects(new Client({ name: "agent", version: "1" }).connect(first), UnauthorizedError);
    await enter(tab, "alan");
    await tab.page.waitForURL(`${redirectUrl}?*`);
    await first.finishAuth(new URL(tab.page.url()).searchParams);
    await client.connect(transport());
    assert.equal((await client.callTool({ name: "math_add", arguments: {} })).content[0].text, "add");
    await client.close();
    assert.equal(
      (await admin(world, "GET", "/admin/receipts")).json.data.find(({ api }) => api === "mcp.tool").user,
      "alan",
    );
    assert.equal((await send(world, "GET", "/v1/models", { key: saved.tokens.access_token })).status, 401);
  },

  // The last test, since it changes the configuration.
  // The limit holds for ten seconds, so no later test opens alan's page.
  async "a person who has asked too often stays signed in after a reload"(tab, world) {
    tab.expectFailure("403.*/admin/me");
    tab.expectFailure("429.*/v1/me");
    await signIn(tab, "alan");
    const key = await bearer(tab),
      ask = () => send(world, "GET", "/v1/me", { key });
    await eventually(
      async () => (await Promise.all(Array.from({ length: 50 }, ask))).some(({ status }) => status === 429),
      "the limit",
    );
    await tab.page.reload();
    await tab.idle();
    assert.deepEqual([await tab.title(), await bearer(tab)], ["Your usage", key]);
  },

  async "the gateway redeems the code of a client that has a secret, and spend shows the person's name"(tab, world) {
    await world.reload({
      identity: {
        issuers: [
          {
            issuer: world.issuer.url,
            audience: "tollgate",
            client_id: "confidential",
            client_secret: SECRET,
            name_claim: "email",
            keys: [{ key: "staff" }],
            roles: [{ role: "admin" }],
          },
        ],
      },
    });
    await signIn(tab, "ada");
    await tab.sees("ada@example.com · admin");
    const message = { jsonrpc: "2.0", id: 1, method: "tools/call", params: { name: "math_add" } };
    const { id } = await send(world, "POST", "/mcp/tools", {
      key: await bearer(tab),
      body: JSON.stringify(message),
      headers: { "content-type": "application/json" },
    });
    await eventually(async () => (await admin(world, "GET", `/admin/receipts/${id}`)).status === 200, "the receipt");
    await tab.open("cost?by=user", null);
    await tab.row("ada@example.com").first().waitFor();
  },
};

export const suites = [browserSuite("signing in at an issuer", open, tests)];
