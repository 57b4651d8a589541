// Keycloak, set up as the recipe in docs/sign-in.md says: the dashboard in Chromium, and the official MCP client.
import "./isolation.mjs";
import assert from "node:assert/strict";
import { Client, StreamableHTTPClientTransport, UnauthorizedError } from "@modelcontextprotocol/client";
import { browserSuite } from "../e2e/dashboard/browser.mjs";
import { admin } from "../e2e/support/admin.mjs";
import { eventually, freePort, start } from "../e2e/support/harness.mjs";
import { openProjects, send } from "../e2e/support/http_project.mjs";
import { followRecipe } from "../e2e/support/issuers.mjs";
import { startMcpServer, tool } from "../e2e/support/mcp_server.mjs";

const REALM = "company", PASSWORD = "password-for-tests", SECRET = "a secret: +&%";
const PEOPLE = { ada: ["/platform", "/engineering"], alan: ["/engineering"] };

async function startKeycloak(build, folder) {
  const port = await freePort();
  const { child } = await start(`${build}/real/keycloak/bin/kc.sh`,
    ["start", "--optimized", "--http-enabled=true", "--hostname-strict=false", "--cache=local", "--http-host=127.0.0.1", `--http-port=${port}`],
    { ready: /Listening on/, env: { KC_BOOTSTRAP_ADMIN_USERNAME: "admin", KC_BOOTSTRAP_ADMIN_PASSWORD: PASSWORD, DBUS_SYSTEM_BUS_ADDRESS: `unix:path=${folder}/no-bus`,
      JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1" } });
  return { base: `http://127.0.0.1:${port}`, close: () => child.kill() }; // the script passes SIGTERM on to Java
}

async function tokenOf(base, realm, client_id, username) {
  const body = new URLSearchParams({ grant_type: "password", client_id, username, password: PASSWORD });
  const response = await fetch(`${base}/realms/${realm}/protocol/openid-connect/token`, { method: "POST", body });
  return response.ok ? (await response.json()).access_token : null;
}

// Calls Keycloak's admin API, whose tokens last a minute. A POST gives the new object's id.
const managerOf = (base) => async (method, path, body) => {
  const token = await eventually(() => tokenOf(base, "master", "admin-cli", "admin"), "Keycloak's admin signs in", 120000);
  const response = await fetch(`${base}/admin/realms${path}`, { method, body: JSON.stringify(body), headers: { authorization: `Bearer ${token}`, "content-type": "application/json" } });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return text ? JSON.parse(text) : response.headers.get("location")?.split("/").at(-1);
};

// What the company has before: its people, and a client with Keycloak's defaults.
const makeRealm = (manage) => manage("POST", "", {
  realm: REALM, enabled: true, groups: [{ name: "platform" }, { name: "engineering" }],
  users: Object.entries(PEOPLE).map(([username, groups]) => ({ username, groups, enabled: true, email: `${username}@example.com`, firstName: username, lastName: "Example",
    realmRoles: [`default-roles-${REALM}`], credentials: [{ type: "password", value: PASSWORD }] })),
}).then(() => manage("POST", `/${REALM}/clients`, { clientId: "older", publicClient: true, directAccessGrantsEnabled: true }));

async function takeSteps(manage, home) {
  const mapper = (protocolMapper, config) => ({ name: protocolMapper, protocol: "openid-connect", protocolMapper, config: { "access.token.claim": "true", ...config } });
  const scope = await manage("POST", `/${REALM}/client-scopes`, { name: "tollgate", protocol: "openid-connect", protocolMappers: [
    mapper("oidc-audience-mapper", { "included.custom.audience": "tollgate" }), mapper("oidc-group-membership-mapper", { "claim.name": "groups", "full.path": "true" })] });
  await manage("PUT", `/${REALM}/default-default-client-scopes/${scope}`);

  await manage("POST", `/${REALM}/clients`, { clientId: "tollgate-dashboard", publicClient: true, redirectUris: [home], webOrigins: ["+"], attributes: { "post.logout.redirect.uris": home } });

  const policy = (await manage("GET", `/${REALM}/components`)).find(({ providerId }) => providerId === "trusted-hosts");
  await manage("PUT", `/${REALM}/components/${policy.id}`,
    { ...policy, config: { ...policy.config, "trusted-hosts": ["localhost", "127.0.0.1"], "host-sending-registration-request-must-match": ["false"] } });
}

async function open(build) {
  const world = await openProjects(build, () => ({})), base = `http://127.0.0.1:${world.port}`;
  const keycloak = await startKeycloak(build, world.folder), server = await startMcpServer({ tools: [tool("add")] }), manage = managerOf(keycloak.base);
  const sections = { projects: [{ id: "tools", kind: "mcp", servers: [{ name: "math", url: server.url }] }] };
  world.closers.push(keycloak, server);
  await makeRealm(manage);
  await takeSteps(manage, `${base}/ui/`);
  Object.assign(world, { build, base, keycloak, manage, follow: (edit) => followRecipe(world, "Keycloak", `${keycloak.base}/realms/${REALM}`, { sections, edit }) });
  await world.follow();
  return world;
}

async function enter({ page }, username) {
  await page.locator("#username").fill(username);
  await page.locator("#password").fill(PASSWORD);
  await page.locator("#kc-login").click();
}

const toKeycloak = ({ page }) => page.getByRole("button", { name: /^Sign in with 127/ }).click();

async function signIn(tab, username) {
  await tab.page.context().clearCookies();
  await tab.open("keys", null);
  await toKeycloak(tab);
  await enter(tab, username);
  await tab.page.waitForURL((url) => url.origin === tab.world.base && !url.searchParams.has("state"));
}

const tests = {
  async "a token with Keycloak's defaults is told which audience it has"(_, world) {
    const { status, json } = await send(world, "GET", "/v1/models", { key: await tokenOf(world.keycloak.base, REALM, "older", "ada") });
    assert.deepEqual([status, json.error.message], [401, "This token was made for another audience. It names 'account'."]);
  },

  async "an admin signs in to the dashboard, and out at Keycloak too"(tab) {
    await signIn(tab, "ada");
    await tab.sees("ada@example.com · admin");
    await Promise.all([tab.page.waitForResponse(/\/logout\?/), tab.page.getByRole("button", { name: "Sign out" }).click()]);
    await tab.page.waitForURL(`${tab.world.base}/ui/**`);
    await toKeycloak(tab);
    await tab.page.locator("#password").waitFor();
  },

  async "the official MCP client registers itself and calls a tool, and spend names the person"(tab, world) {
    const saved = {}, redirectUrl = `${world.a.url}/back`;
    const authProvider = {
      redirectUrl, clientMetadata: { client_name: "agent", redirect_uris: [redirectUrl], token_endpoint_auth_method: "none" },
      clientInformation: () => saved.client, saveClientInformation: (client) => (saved.client = client),
      tokens: () => saved.tokens, saveTokens: (tokens) => (saved.tokens = tokens),
      codeVerifier: () => saved.verifier, saveCodeVerifier: (verifier) => (saved.verifier = verifier),
      discoveryState: () => saved.discovery, saveDiscoveryState: (discovery) => (saved.discovery = discovery),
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
    const [{ id }] = await world.manage("GET", `/${REALM}/users?username=alan`);
    const row = await eventually(async () => (await admin(world, "GET", "/admin/spend?by=user")).json.data[0], "the call is counted");
    assert.deepEqual([row.user, row.user_name], [id, "alan@example.com"]);
  },

  async "the gateway redeems the code of a confidential client"(tab, world) {
    await world.manage("POST", `/${REALM}/clients`, { clientId: "confidential", secret: SECRET, redirectUris: [`${world.base}/ui/`] });
    await world.follow((yaml) => yaml.replace("tollgate-dashboard", `confidential\n      client_secret: "${SECRET}"`));
    await signIn(tab, "ada");
    await tab.sees("ada@example.com · admin");
  },
};

export const suites = [browserSuite("signing in at Keycloak", open, tests)];
