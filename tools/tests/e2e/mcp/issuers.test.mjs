// Accounts at issuers with the habits of the large ones, by the manual's recipes, and what keeps one server from another's codes and secrets.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { read } from "../docs/pages.mjs";
import { admin } from "../support/admin.mjs";
import { send } from "../support/client.mjs";
import { eventually, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { Client } from "../support/mcp_client.mjs";
import { LEGACY } from "../support/mcp_server.mjs";
import { HABITS, TENANT } from "../support/oauth_habits.mjs";
import {
  comeBack,
  connect,
  consent,
  makeLink,
  startGuardedServer,
  startStrictIssuer,
} from "../support/oauth_server.mjs";

const OAUTH = { source: "user_oauth" },
  CLIENT = { ...OAUTH, client_id: "app", client_secret: "first~secret" };

// An issuer that knows CLIENT, and its server.
async function startPair(world, habits, redirectPath = pathOf(world, "a")) {
  const issuer = await startStrictIssuer("127.0.0.1", "127.0.0.1", habits),
    server = await startGuardedServer(issuer);
  const client = {
    client_secret: CLIENT.client_secret,
    token_endpoint_auth_method: "client_secret_basic",
    redirect_uris: [`http://127.0.0.1:${world.port}${redirectPath}`],
  };
  issuer.clients.set(CLIENT.client_id, client);
  world.closers.push(issuer, { close: () => server.close() });
  world.issuers.push(issuer);
  return { issuer, server, client, url: server.url };
}

// Each test has a project of its own.
const serve = (world, servers, more) =>
  world.reload({ projects: [{ id: world.project, kind: "mcp", servers }], ...more });
const pathOf = ({ project }, name, end = "callback") => `/oauth/servers/${project}/${name}/${end}`;
const clientOf = ({ port, project, key }) =>
  new Client(`http://127.0.0.1:${port}`, project, LEGACY, { headers: { authorization: `Bearer ${key}` } }).connect();
const say = async (world, tool) => (await clientOf(world)).say(tool);
const comesToSee = (world, user, name = "a") =>
  eventually(async () => (await say(world, `${name}_whoami`)) === user, `the server sees ${user}`);
const join = (world, name = "a") => connect(world, world.key, `${world.project}/${name}`, "ada");
const linkTo = (world, name = "a") => makeLink(world, world.key, `${world.project}/${name}`);
const refusalOf = async (world) =>
  (await send(world, "POST", `/v1/me/accounts/${world.project}/a`, { key: world.key })).json.error?.message ?? "";

async function comesToOfferLink(world, name = "a") {
  await eventually(async () => {
    await say(world, `${name}_whoami`);
    return (await say(world, `${name}_connect`)).includes("/ui/me");
  }, "a link is offered");
  const ask = () => send(world, "GET", "/v1/me/accounts", { key: world.key }).then(({ json }) => json.data);
  assert.equal((await until(ask, "the accounts are listed"))[0].connected, false);
}

// The manual's `identity` of that server, with the simulated issuer and its client.
function recipeOf(name, issuer) {
  const [, lines] = read("docs/reference/accounts.md").match(
    new RegExp(`- name: ${name}\\n.*\\n +identity:\\n((?: {10}.*\\n)+)`),
  );
  const text = lines
    .trim()
    .replaceAll("\n", ",")
    .replace(/https:\/\/[\w.]+\.com(?!\/auth)/g, issuer.url)
    .replace("YOUR-TENANT-ID", TENANT);
  return {
    ...JSON.parse(
      `{${text.replace(/"[^"]*"|http\S*[^\s,]|[\w-]+/g, (word) => (word.startsWith('"') ? word : `"${word}"`))}}`,
    ),
    ...CLIENT,
  };
}

const recipes = Object.entries(HABITS).map(([name, habits]) => [
  `${name}: an account is renewed, outlives an expired secret, and ends with its grant`,
  async (world) => {
    const { issuer, client, url } = await startPair(world, habits, pathOf(world, name)),
      identity = recipeOf(name, issuer);
    await serve(world, [{ name, url, identity }]);
    await join(world, name);
    issuer.expire();
    await comesToSee(world, "ada", name);
    assert.equal(issuer.renewals, 1);

    Object.assign(client, { oldSecrets: [client.client_secret], client_secret: "second~secret" });
    issuer.expire();
    await comesToOfferLink(world, name);
    await eventually(
      () => world.gateway.child.output().includes(habits.refusals.client[1].error),
      "the log has the issuer's reason",
    );
    await serve(world, [{ name, url, identity: { ...identity, client_secret: client.client_secret } }]);
    await comesToSee(world, "ada", name);

    for (const grant of issuer.tokens.values()) grant.ended = true;
    await comesToOfferLink(world, name);
    await join(world, name);
    await comesToSee(world, "ada", name);
  },
]);

// The issuer of `a` sends the browser on to the honest one, as that one's client, but with the state of its own link.
async function mixUp(world, honestIdentity, ownIdentity, change = () => {}) {
  const [own, honest] = [await startPair(world), await startPair(world, {}, pathOf(world, "b"))];
  for (const { issuer } of [own, honest]) issuer.metadata.authorization_response_iss_parameter_supported = false;
  await serve(world, [
    { name: "a", url: own.url, identity: { ...ownIdentity, ...change(own, honest) } },
    { name: "b", url: honest.url, identity: honestIdentity },
  ]);
  const [link, other] = [await linkTo(world), await linkTo(world, "b")];
  for (const name of ["state", "code_challenge"]) other.url.searchParams.set(name, link.url.searchParams.get(name));
  const { status } = await comeBack(world, await consent(other, "ada"), link.cookie);
  assert.deepEqual([status, own.issuer.seen.includes("/token")], [400, false]);
}

const tests = {
  ...Object.fromEntries(recipes),

  async "Entra's issuer for all tenants is taken, but no placeholder for another path"(world) {
    const { issuer, client, url } = await startPair(world, HABITS.entra);
    client.isMultiTenant = true;
    await serve(world, [{ name: "a", url, identity: { ...CLIENT, resource: "", parameters: { prompt: "" } } }]);
    assert.equal((await join(world)).url.searchParams.has("prompt"), false);
    for (const name of [
      `${issuer.url}/{tenantid}/v3.0`,
      `${issuer.url}/other/{tenantid}/v2.0`,
      "http://127.0.0.1:1/{tenantid}/v2.0",
    ]) {
      issuer.metadata.issuer = name;
      assert.match(await refusalOf(world), /another issuer/);
    }
  },

  async "only a refusal that names the refresh token deletes it"(world) {
    const { issuer, url } = await startPair(world);
    await serve(world, [{ name: "a", url, identity: CLIENT }]);
    await join(world);
    for (const [status, body, isKept] of [
      [403, "<html>", true],
      [200, '{"error":"internal_error"}', true],
      [400, '{"error":"bad_refresh_token"}', false],
    ]) {
      issuer.intercept = (_, response) => response.writeHead(status).end(body);
      issuer.expire();
      await comesToOfferLink(world);
      issuer.intercept = null;
      if (isKept) await comesToSee(world, "ada");
    }
    // A token that was kept would be tried again after a second.
    const seen = issuer.seen.length;
    for (const end = Date.now() + 2500; Date.now() < end; await sleep(250)) await say(world, "a_connect");
    assert.equal(issuer.seen.length, seen);
  },

  async "an issuer that has forgotten a registration gets a new one"(world) {
    const { issuer, url } = await startPair(world);
    await serve(world, [{ name: "a", url, identity: OAUTH }]);
    issuer.clients.get((await join(world)).url.searchParams.get("client_id")).isDisabled = true;
    issuer.expire();
    await comesToOfferLink(world);
    await join(world);
    await comesToSee(world, "ada");
  },

  async "no server gets another's code, although their issuers send no iss"(world) {
    for (const honest of [OAUTH, CLIENT]) for (const own of [OAUTH, CLIENT]) await mixUp(world, honest, own);
  },

  "no server gets another's code by taking the name of its issuer": (world) =>
    mixUp(world, CLIENT, CLIENT, (own, honest) => {
      honest.issuer.metadata.authorization_response_iss_parameter_supported = true;
      own.issuer.metadata.issuer = honest.issuer.metadata.issuer;
      return { issuer: honest.issuer.metadata.issuer };
    }),

  async "a client's secret goes to another issuer only if the settings name that one"(world) {
    const [first, second] = [await startPair(world), await startPair(world)],
      [before, after] = [first, second].map(({ issuer }) => issuer.metadata.issuer);
    const use = (issuer) => serve(world, [{ name: "a", url: first.url, identity: { ...CLIENT, issuer } }]);
    await use();
    await join(world);
    first.server.documents["/mcp/about"].authorization_servers = [after];
    assert.match(await refusalOf(world), /client_secret to another host/);
    await use(before);
    assert.match(await refusalOf(world), /another issuer than identity\.issuer/);
    second.issuer.metadata.issuer = before;
    assert.match(await refusalOf(world), /client_secret to another host/);
    second.issuer.reset();
    await use(after);
    assert.equal((await linkTo(world)).url.origin, second.issuer.url);
  },

  async "the admin API keeps the settings, and refuses those that would misdirect a code or a token"(world) {
    const [{ url }, other] = [await startPair(world), await startPair(world)];
    const put = (more) =>
      admin(world, "PUT", `/admin/projects/${world.project}`, {
        kind: "mcp",
        servers: [{ name: "a", url, identity: { ...OAUTH, ...more } }],
      });
    await world.reload({ private_networks: { allow: ["127.0.0.1"] } });
    for (const parameters of [
      { redirect_uri: "x" },
      { State: "x" },
      { "a&state": "x" },
      { "redirect.uri": "x" },
      { request_uri: "x" },
      { "": "x" },
      { a: "x".repeat(2048) },
    ])
      assert.equal((await put({ parameters })).status, 400, JSON.stringify(parameters));
    for (const more of [{ issuer: "javascript:x" }, { issuer: "" }, { callback: "own" }, { callback: "shared" }])
      assert.equal((await put(more)).status, 400);
    const good = { resource: url, parameters: { hint: 'a&state="b"#', team: "t" } },
      { identity } = (await put(good)).json.servers[0];
    assert.deepEqual(identity, { ...identity, ...good });
    const { searchParams } = (await join(world)).url;
    assert.deepEqual(
      [searchParams.get("hint"), new URL(searchParams.get("redirect_uri")).pathname],
      [good.parameters.hint, pathOf(world, "a")],
    );
    await put({ resource: other.url });
    assert.match(await refusalOf(world), /identity\.resource describes another resource/);
    await admin(world, "DELETE", `/admin/projects/${world.project}`);
  },

  async "a stored secret is kept only for the issuer that it was set with"(world) {
    const { issuer, url } = await startPair(world),
      [honest, tenant] = [issuer.metadata.issuer, `${issuer.url}/tenant`];
    const put = (more) =>
      admin(world, "PUT", `/admin/projects/${world.project}`, {
        kind: "mcp",
        servers: [{ name: "a", url, identity: { ...CLIENT, ...more } }],
      });
    await world.reload({ private_networks: { allow: ["127.0.0.1"] } });
    for (const before of [undefined, honest]) {
      assert.ok((await put({ issuer: before })).status < 300);
      assert.equal((await put({ issuer: tenant, client_secret: "…" })).json.error?.code, "secret_required");
    }
    assert.equal((await put({ issuer: honest, client_secret: "…" })).status, 200);
    await world.restart();
    await world.reload({ private_networks: { allow: ["127.0.0.1"] } });
    await join(world);
    await admin(world, "DELETE", `/admin/projects/${world.project}`);
  },

  async "a server that borrows another's public client gets no code of its issuer"(world) {
    const { issuer, client, url } = await startPair(world, {}, pathOf(world, "b"));
    Object.assign(client, { client_secret: undefined, token_endpoint_auth_method: "none" });
    await serve(world, [{ name: "a", url, identity: { ...OAUTH, client_id: CLIENT.client_id, resource: "" } }]);
    assert.equal(new URL((await linkTo(world)).url.searchParams.get("redirect_uri")).pathname, pathOf(world, "a"));
    await assert.rejects(join(world));
    assert.deepEqual(issuer.faults.splice(0), ["/authorize: the redirect URI is not registered"]);
    assert.equal((await send(world, "GET", "/oauth/callback", { key: null })).status, 404);
  },

  async "a refusal with more scopes than a worker thread may compare is not remembered"(world) {
    const { server, url } = await startPair(world),
      words = Array.from({ length: 1200 }, (_, i) => i.toString(36));
    server.intercept = ({ body }, response) =>
      body?.method === "tools/call" &&
      response
        .writeHead(403, {
          "www-authenticate": `Bearer error="insufficient_scope", scope="${[...words, ...Array(9000).fill(words.at(-1))].join(" ")}"`,
        })
        .end();
    await serve(world, [{ name: "a", url, identity: OAUTH }]);
    await join(world);
    assert.match(await say(world, "a_whoami"), /lacks a scope/);
    assert.equal((await linkTo(world)).url.searchParams.get("scope"), "read write");
  },

  async "public_url decides redirect URIs and links, whatever Host says"(world) {
    const { url } = await startPair(world);
    await serve(world, [{ name: "a", url, identity: OAUTH }], { public_url: "https://gateway.invalid/" });
    assert.match(await say(world, "a_connect"), /open https:\/\/gateway\.invalid\/ui\/me /);
    const link = await connect(world, world.key, `${world.project}/a`, "ada", {
      headers: { host: "elsewhere.invalid" },
    });
    assert.deepEqual(
      [link.url.searchParams.get("redirect_uri"), link.cookie.startsWith("__Host-")],
      [`https://gateway.invalid${pathOf(world, "a")}`, true],
    );
  },

  async "a gateway with https is known by its document, and registers once a link has failed"(world) {
    const { issuer, url } = await startPair(world),
      servers = ["a", "b"].map((name) => ({ name, url, identity: OAUTH }));
    const idOf = async (link) => (await link).url.searchParams.get("client_id");
    issuer.metadata.client_id_metadata_document_supported = true;
    issuer.readDocument = async ({ pathname }) => (await send(world, "GET", pathname, { key: null })).json;
    await serve(world, servers);
    assert.doesNotMatch(await idOf(join(world, "b")), /^http/);
    await serve(world, servers, { public_url: "https://gateway.invalid" });
    assert.equal(await idOf(join(world)), `https://gateway.invalid${pathOf(world, "a", "client.json")}`);
    issuer.expire();
    await comesToSee(world, "ada");
    assert.match(await idOf(linkTo(world)), /^https/);
    for (const name of ["a", "b"]) assert.doesNotMatch(await idOf(join(world, name)), /^http/);
    assert.equal((await send(world, "GET", "/oauth/servers/a/client.json", { key: null })).status, 404);
  },

  async "a server that asks for more scope gets it with the old one, unless the settings limit it"(world) {
    const { issuer, server, url } = await startPair(world);
    let needed;
    server.intercept = ({ body, headers }, response) =>
      body?.method === "tools/call" &&
      !issuer.tokens.get(headers.authorization.slice(7)).scope.includes(needed) &&
      response
        .writeHead(403, { "www-authenticate": `Bearer error="insufficient_scope", scope="read ${needed}"` })
        .end();
    await serve(world, [
      { name: "a", url, identity: OAUTH },
      { name: "b", url, identity: { ...OAUTH, scope: "read" } },
    ]);
    for (const name of ["a", "b"]) await join(world, name);
    for (const scope of ["read write admin", "read write admin delete"]) {
      needed = scope.split(" ").at(-1);
      assert.match(
        await say(world, "a_whoami"),
        /lacks a scope\. Ask the user to open http:\S+\/ui\/me and to press Connect again/,
      );
      assert.equal((await join(world)).url.searchParams.get("scope"), scope);
      assert.equal(await say(world, "a_whoami"), "ada");
    }
    assert.match(await say(world, "b_whoami"), /more than its identity\.scope\.$/);
    assert.equal((await linkTo(world, "b")).url.searchParams.get("scope"), "read");
    await send(world, "DELETE", `/v1/me/accounts/${world.project}/a`, { key: world.key });
    assert.equal((await linkTo(world)).url.searchParams.get("scope"), "read write");
  },
};

// Each test has a new key, and must leave its issuers without a complaint.
const apart = Object.entries(tests).map(([title, test], index) => [
  title,
  async (world) => {
    Object.assign(world, {
      project: `p${index}`,
      issuers: [],
      key: (await admin(world, "POST", "/admin/keys", { name: "own" })).json.secret,
    });
    await test(world);
    assert.deepEqual(
      world.issuers.flatMap(({ faults }) => faults),
      [],
    );
  },
]);

export const suites = [
  {
    name: "accounts at odd issuers",
    open: (build) => openProjects(build, () => ({})),
    tests: Object.fromEntries(apart),
  },
];
