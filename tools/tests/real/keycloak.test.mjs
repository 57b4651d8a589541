// Keycloak, set up as the recipe in docs/sign-in.md says: the dashboard in Chromium, and the official MCP client.
import "./isolation.mjs";
import assert from "node:assert/strict";
import { Client, StreamableHTTPClientTransport, UnauthorizedError } from "@modelcontextprotocol/client";
import { browserSuite, nusd } from "../e2e/dashboard/browser.mjs";
import { admin } from "../e2e/support/admin.mjs";
import { send } from "../e2e/support/client.mjs";
import { chat, eventually, post, startMock } from "../e2e/support/harness.mjs";
import { openProjects } from "../e2e/support/http_project.mjs";
import { followRecipe } from "../e2e/support/issuers.mjs";
import { startMcpServer, tool } from "../e2e/support/mcp_server.mjs";
import {
  REALM,
  enter,
  makeRealm,
  managerOf,
  signIn,
  startKeycloak,
  takeSteps,
  toKeycloak,
  tokenOf,
} from "./keycloak.mjs";

const SECRET = "a secret: +&%";
const PEOPLE = {
  ada: ["/platform", "/engineering"],
  alan: ["/engineering"],
  lena: ["/search-leads"],
  mia: ["/search"],
};
const OTHER_TEAM = /Customer care|helpdesk|customer-7/;

async function open(build) {
  const world = await openProjects(build, () => ({})),
    base = `http://127.0.0.1:${world.port}`;
  const keycloak = await startKeycloak(build, world.folder),
    server = await startMcpServer({ tools: [tool("add")] }),
    manage = managerOf(keycloak.base);
  const mock = await startMock(build);
  const sections = {
    projects: [{ id: "tools", kind: "mcp", servers: [{ name: "math", url: server.url }] }],
    providers: [
      {
        name: "north",
        kind: "openai_compatible",
        base_url: `${mock.base}/v1`,
        credentials: [{ name: "primary", api_key: "upstream-secret" }],
      },
    ],
    models: [
      {
        id: "north/large",
        provider: "north",
        upstream_model: "mock",
        context_window: 400000,
        price: { input: 15, output: 75 },
      },
    ],
    workspaces: [{ id: "default", users: { header: "X-User" } }],
    telemetry: { metrics: false },
  };
  world.closers.push(keycloak, server, { close: mock.stop });
  await makeRealm(manage, PEOPLE);
  await takeSteps(manage, `${base}/ui/`);
  Object.assign(world, {
    build,
    base,
    keycloak,
    manage,
    follow: (edit) => followRecipe(world, "Keycloak", `${keycloak.base}/realms/${REALM}`, { sections, edit }),
  });
  await world.follow();
  return world;
}

// A thousand tokens may cost 0.075 USD.
async function call(world, key, { max_tokens = 1000, headers } = {}) {
  const response = await post(world, "/v1/chat/completions", chat("north/large", { max_tokens }), { key, headers });
  const { error } = await response.json();
  return { status: response.status, error, id: response.headers.get("x-request-id") };
}

// The platform team makes two teams, and hands one to its lead and its members. Returns the pages about the other.
async function handOver(world) {
  const make = async (kind, body) => {
    const { status, json } = await admin(world, "POST", `/admin/${kind}`, body);
    assert.ok(status < 300, JSON.stringify(json));
    return json;
  };
  await make("teams", { id: "search", display_name: "Search", budget: { monthly_usd: 1 } });
  await make("teams", { id: "support", display_name: "Customer care", budget: { monthly_usd: 1 } });
  const shared = await make("keys", { name: "search-people", team: "search" });
  const theirs = await make("keys", { name: "helpdesk", team: "support" });
  const { status, id } = await call(world, theirs.secret, {
    headers: { "x-user": "customer-7", "x-gateway-run": "helpdesk-run" },
  });
  assert.equal(status, 200);
  await world.follow((yaml) =>
    yaml
      .replace(
        "keys: [{ claim",
        `keys: [{ claim: groups, value: /search, key: ${shared.id}, personal_keys: 1 }, { claim`,
      )
      .replace("roles: [", "roles: [{ claim: groups, value: /search-leads, role: admin, teams: [search] }, "),
  );
  return [
    `key?id=${theirs.id}`,
    "team?id=support",
    `receipts?id=${id}`,
    "receipts?team=support",
    `runs?key=${theirs.id}`,
    "cost?team=support&by=key",
    "latency?team=support&by=user",
  ];
}

const pagesOfOtherTeam = (world) => (world.handedOver ??= handOver(world));
const expectNoOtherTeam = async ({ page }) =>
  assert.doesNotMatch(await page.locator("body").textContent(), OTHER_TEAM, page.url());

const tests = {
  async "a token with Keycloak's defaults is told which audience it has"(_, world) {
    const { status, json } = await send(world, "GET", "/v1/models", {
      key: await tokenOf(world.keycloak.base, REALM, "older", "ada"),
    });
    assert.deepEqual(
      [status, json.error.message],
      [401, "This token was made for another audience. It names 'account'."],
    );
  },

  async "an admin signs in to the dashboard, and out at Keycloak too"(tab) {
    await signIn(tab, "ada");
    await tab.sees("ada@example.com · admin");
    await Promise.all([
      tab.page.waitForResponse(/\/logout\?/),
      tab.page.getByRole("button", { name: "Sign out" }).click(),
    ]);
    await tab.page.waitForURL(`${tab.world.base}/ui/**`);
    await toKeycloak(tab);
    await tab.page.locator("#password").waitFor();
  },

  async "the official MCP client registers itself and calls a tool, and spend names the person"(tab, world) {
    const saved = {},
      redirectUrl = `${world.a.url}/back`;
    const authProvider = {
      redirectUrl,
      clientMetadata: { client_name: "agent", redirect_uris: [redirectUrl], token_endpoint_auth_method: "none" },
      clientInformation: () => saved.client,
      saveClientInformation: (client) => (saved.client = client),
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
    await tab.page.context().clearCookies();
    await assert.rejects(new Client({ name: "agent", version: "1" }).connect(first), UnauthorizedError);
    await enter(tab, "alan");
    await tab.page.locator("[name=accept]").click();
    await tab.page.waitForURL(`${redirectUrl}?*`);
    await first.finishAuth(new URL(tab.page.url()).searchParams);
    await client.connect(transport());
    assert.equal((await client.callTool({ name: "math_add", arguments: {} })).content[0].text, "add");
    await client.close();
    const row = await eventually(
      async () => (await admin(world, "GET", "/admin/spend?by=user")).json.data[0],
      "the call is counted",
    );
    assert.deepEqual([row.user, row.user_name], ["alan@example.com", "alan@example.com"]);
  },

  async "a team's lead makes a key, sees it refused and raises it, but cannot lift the team's budget or see another team"(
    tab,
    world,
  ) {
    const foreign = await pagesOfOtherTeam(world),
      banner = () => tab.top.locator(".banner").textContent();
    const raise = (amount) => tab.click("Raise").then(() => tab.submit({ "New limit (USD)": amount }, "Save"));
    await signIn(tab, "lena");
    await tab.sees("lena@example.com · admin");
    await tab.click("New key");
    await tab.submit({ Name: "ranker", "USD a day": "0.05" }, "Create");
    const secret = await tab.code();
    await tab.click("Close");
    assert.equal((await call(world, secret)).status, 402);
    await tab.top.getByRole("link", { name: "ranker" }).click();
    await tab.sees("Refusing since");
    assert.match(await banner(), /^Refusing since .*Its own daily budget/);
    await raise("0.5");
    assert.equal((await call(world, secret)).status, 200);

    // A key's limit above the team's gives it no more money.
    await tab.press("r");
    await raise("50");
    assert.equal((await call(world, secret, { max_tokens: 20000 })).status, 402);
    await tab.press("r");
    assert.match(await banner(), /Its team's monthly budget .* An admin with more rights can raise it\./);
    assert.equal(await tab.top.locator(".banner, tr:has-text('team in')").getByRole("button").count(), 0);
    const key = await tab.page.evaluate(() => sessionStorage.getItem("tollgate.secret"));
    const lifted = await send(world, "PATCH", "/admin/teams/search", {
      key,
      body: JSON.stringify({ budget: { monthly_usd: 50 } }),
      headers: { "content-type": "application/json" },
    });
    assert.deepEqual([lifted.status, lifted.code], [403, "out_of_bounds"]);

    for (const title of (await tab.menu()).flat()) {
      await tab.go(title);
      await expectNoOtherTeam(tab);
    }
    tab.expectFailure("404.*/admin/receipts/req_");
    for (const page of foreign) {
      await tab.open(page, null);
      await tab.sees("lena@example.com · admin");
      await expectNoOtherTeam(tab);
    }
  },

  async "a member makes a key of their own and sees their usage, and nothing of another team"(tab, world) {
    const foreign = await pagesOfOtherTeam(world);
    tab.expectFailure("403.*/admin/me");
    await signIn(tab, "mia", "me");
    await tab.sees("mia@example.com · Team search");
    await tab.click("New key");
    await tab.submit({ Name: "laptop" }, "Create");
    const { status, id } = await call(world, await tab.code());
    await tab.click("Close");
    const { json: receipt } = await admin(world, "GET", `/admin/receipts/${id}`);
    assert.deepEqual([status, receipt.team, receipt.user_name], [200, "search", "mia@example.com"]);
    await tab.click("Refresh");
    assert.deepEqual(
      [await tab.fact("Requests"), nusd(await tab.fact("Spend"))],
      ["1", BigInt(Math.round(receipt.cost.total_usd * 1e9))],
    );
    await expectNoOtherTeam(tab);
    tab.expectFailure("429.*/v1/me"); // nobody types addresses this fast
    for (const page of foreign) {
      await tab.open(page, null);
      assert.deepEqual(
        [new URL(tab.page.url()).pathname, await tab.title(), await tab.menu()],
        ["/ui/me", "Your usage", []],
        page,
      );
      await expectNoOtherTeam(tab);
    }
  },

  // These pages have something to give away.
  async "the platform team sees the other team on each of those pages"(tab, world) {
    const foreign = await pagesOfOtherTeam(world);
    await signIn(tab, "ada");
    for (const page of foreign) {
      await tab.open(page, null);
      assert.match(await tab.page.locator("main").textContent(), OTHER_TEAM, page);
    }
  },

  async "the gateway redeems the code of a confidential client"(tab, world) {
    await world.manage("POST", `/${REALM}/clients`, {
      clientId: "confidential",
      secret: SECRET,
      redirectUris: [`${world.base}/ui/`],
    });
    await world.follow((yaml) => yaml.replace("tollgate-dashboard", `confidential\n      client_secret: "${SECRET}"`));
    await signIn(tab, "ada");
    await tab.sees("ada@example.com · admin");
  },
};

export const suites = [browserSuite("signing in at Keycloak", open, tests)];
