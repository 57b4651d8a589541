// identity.source: user_oauth. Callers connect accounts of their own, at an issuer that forgives nothing.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { admin } from "../support/admin.mjs";
import { issue } from "../support/certificates.mjs";
import { send } from "../support/client.mjs";
import { clusterSuite } from "../support/cluster_world.mjs";
import { MASTER_KEY, eventually, run, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { Client, mcpConfiguration, secretOf } from "../support/mcp_client.mjs";
import { LEGACY } from "../support/mcp_server.mjs";
import {
  comeBack,
  connect,
  consent,
  makeLink,
  startGuardedServer,
  startStrictIssuer,
} from "../support/oauth_server.mjs";

const ACCOUNTS = "/v1/me/accounts",
  JIRA = "tools/jira",
  OAUTH = { source: "user_oauth" };
const WELL_KNOWN = "/.well-known/oauth-protected-resource";

const newKey = async (node, fields) => (await admin(node, "POST", "/admin/keys", { name: "own", ...fields })).json;
// A test that polls can reach the rate of a holder's page.
async function list(node, key, headers) {
  const ask = () =>
    send(node, "GET", ACCOUNTS, { key, headers }).then((response) => response.status !== 429 && response);
  return (await until(ask, "the accounts are listed")).json.data;
}
const isConnected = async (node, key, headers) =>
  (await list(node, key, headers)).find(({ server }) => server === "jira").connected;

const clientOf = ({ port }, key) =>
  new Client(`http://127.0.0.1:${port}`, "tools", LEGACY, { headers: { authorization: `Bearer ${key}` } }).connect();

// Returns whom the server sees, or null.
async function whoami(node, key, server = "jira") {
  const client = await clientOf(node, key);
  const { result } = await client.request("tools/call", { name: `${server}_whoami`, arguments: {} });
  return result && !result.isError ? result.content[0].text : null;
}

// The gateway takes a server's 401 for a reason to renew only once a second, so calls may fail until then.
const comesToSee = (user, node, key) =>
  eventually(async () => (await whoami(node, key)) === user, `the server sees ${user}`);

const replyOnce = (issuer, path, status, json) =>
  (issuer.intercept = (url, response) => {
    if (url.pathname !== path) return false;
    issuer.intercept = null;
    return response.writeHead(status).end(JSON.stringify(json));
  });

async function refusalOf(world, key, account = JIRA) {
  const { status, code, json, headers } = await send(world, "POST", `${ACCOUNTS}/${account}`, { key });
  assert.deepEqual([status, code, headers["set-cookie"]], [502, "consent_failed", undefined]);
  return json.error.message;
}

const projectsOf = ({ jira, wiki }, url = jira.url) => [
  {
    id: "tools",
    kind: "mcp",
    servers: [
      { name: "jira", url, identity: OAUTH },
      { name: "plain", url: wiki.url },
      {
        name: "wiki",
        url: wiki.url,
        identity: { ...OAUTH, client_id: "configured", client_secret: "a secret: +&%", scope: "pages" },
      },
    ],
  },
];

const open = (build) =>
  openProjects(build, async (world) => {
    const [issuer, people] = [await startStrictIssuer(), await startIssuer()],
      [jira, wiki] = [await startGuardedServer(issuer), await startGuardedServer(issuer)];
    world.closers.push(issuer, people, jira, wiki);
    Object.assign(world, { build, issuer, people, jira, wiki });
    return {
      projects: projectsOf(world),
      keys: [{ name: "staff" }],
      workspaces: [{ id: "default", users: { header: "x-user" } }, { id: "other" }],
      identity: { issuers: [{ issuer: people.url, audience: "tollgate", keys: [{ key: "staff" }] }] },
    };
  });

const tests = {
  async "each caller is seen as themselves, and only at the server that they connected"(world, key) {
    const [ada, bob] = await Promise.all(["ada", "bob"].map((sub) => world.people.token({ sub })));
    assert.deepEqual(
      await list(world, ada),
      ["jira", "wiki"].map((server) => ({ project: "tools", server, connected: false })),
    );
    const { url, setCookie } = await connect(world, ada, JIRA, "ada");
    assert.match(setCookie, /; Max-Age=600; HttpOnly; SameSite=Lax; Path=\/oauth$/);
    assert.deepEqual(
      ["tenant", "scope", "redirect_uri"].map((name) => url.searchParams.get(name)),
      ["a", "read write", `http://127.0.0.1:${world.port}/oauth/servers/${JIRA}/callback`],
    );
    assert.deepEqual([await whoami(world, bob), await whoami(world, ada, "wiki")], [null, null]);
    await connect(world, bob, JIRA, "bob");
    assert.equal(world.issuer.seen.filter((path) => path === "/register").length, 1);
    assert.equal((await connect(world, bob, "tools/wiki", "robert")).url.searchParams.get("scope"), "pages");
    await connect(world, key, JIRA, "robot", { headers: { "x-user": "ada" } });
    assert.deepEqual(
      [await whoami(world, ada), await whoami(world, bob), await whoami(world, bob, "wiki"), await whoami(world, key)],
      ["ada", "bob", "robert", "robot"],
    );
    assert.equal(
      (await send(world, "DELETE", `${ACCOUNTS}/${JIRA}`, { key, headers: { "x-user": "ada" } })).json.connected,
      false,
    );
    assert.deepEqual([await whoami(world, key), await whoami(world, ada)], [null, "ada"]);
    const owned = (await admin(world, "POST", "/admin/keys", { name: "owned", user: "ada" })).json.secret;
    await send(world, "DELETE", `${ACCOUNTS}/${JIRA}`, { key: owned });
    assert.deepEqual([await whoami(world, owned), await whoami(world, ada)], [null, "ada"]);
  },

  async "an admin forgets one person's accounts and open links, in their workspace alone"(world) {
    const [leaver, stayer] = await Promise.all(["a/b c", "stays"].map((sub) => world.people.token({ sub }))),
      target = "/admin/people/a%2Fb%20c/accounts";
    for (const [token, account] of [
      [leaver, JIRA],
      [leaver, "tools/wiki"],
      [stayer, JIRA],
    ])
      await connect(world, token, account, "ada");
    const link = await makeLink(world, leaver, JIRA),
      back = await consent(link, "ada");
    await admin(world, "POST", "/admin/teams", { id: "theirs" });
    for (const [fields, query, status] of [
      [{ role: "developer" }, "", 403],
      [{ teams: ["theirs"] }, "", 403],
      [{ workspaces: ["other"] }, "?workspace=default", 404],
      [{ workspaces: ["other"] }, "", 200],
    ]) {
      const { secret } = (await admin(world, "POST", "/admin/tokens", { name: "lead", role: "admin", ...fields })).json;
      assert.equal((await send(world, "DELETE", target + query, { key: secret })).status, status);
    }
    assert.equal(await whoami(world, leaver), "ada");
    assert.deepEqual((await admin(world, "DELETE", target)).json, { workspace: "default", id: "a/b c", deleted: 2 });
    assert.equal((await comeBack(world, back, link.cookie)).status, 400);
    assert.deepEqual(
      [await whoami(world, leaver), await whoami(world, leaver, "wiki"), await whoami(world, stayer)],
      [null, null, "ada"],
    );
    const [{ action, object, after }] = (await admin(world, "GET", "/admin/audit?limit=1")).json.data;
    assert.deepEqual([action, object, after.deleted], ["person.forget_accounts", "a/b c", 2]);
    assert.deepEqual(
      [
        (await admin(world, "DELETE", target)).json.deleted,
        (await admin(world, "DELETE", "/admin/people/a%00b/accounts")).status,
      ],
      [0, 400],
    );
    for (const query of ["?&", "?workspace=default&&", "?workspace=default&=other"])
      // a parameter without a name says nothing
      assert.equal((await admin(world, "DELETE", target + query)).json.workspace, "default", query);
  },

  async "a caller cannot connect what they cannot call"(world, key) {
    const [foreign, narrow] = [
      await newKey(world, { workspace: "other" }),
      await newKey(world, { endpoints: ["tools/wiki_*"] }),
    ];
    assert.deepEqual(
      [await list(world, foreign.secret), (await list(world, narrow.secret)).map(({ server }) => server)],
      [[], ["wiki"]],
    );
    for (const [by, account] of [
      [foreign.secret, JIRA],
      [narrow.secret, JIRA],
      [key, "tools/plain"],
      [key, "tools"],
      [key, "tools/jira/more"],
      [key, "none/jira"],
    ])
      for (const method of ["POST", "DELETE"])
        assert.equal((await send(world, method, `${ACCOUNTS}/${account}`, { key: by })).code, "account_not_found");
    assert.equal((await send(world, "POST", `${ACCOUNTS}/${JIRA}`, { key, headers: { host: "a/b?" } })).status, 400);
  },

  async "a link works once, and only in the browser that has its cookie"(world, key) {
    const [link, second] = [await makeLink(world, key, JIRA), await makeLink(world, key, JIRA)],
      stolen = await consent(link, "victim");
    const [name] = link.cookie.split("="),
      [, otherValue] = second.cookie.split("="),
      forged = new URL(stolen);
    forged.searchParams.set(
      "state",
      `${stolen.searchParams.get("state").split(".")[0]}.${second.url.searchParams.get("state").split(".")[1]}`,
    );
    for (const [back, cookie] of [
      [stolen],
      [stolen, second.cookie],
      [stolen, `${name}=`],
      [stolen, `${name}=${otherValue}`],
      [forged, `${name}=${otherValue}`],
      [new URL("/oauth/servers/tools/other/callback", stolen), link.cookie],
    ])
      assert.equal((await comeBack(world, back, cookie)).status, 400);
    assert.deepEqual([await isConnected(world, key), world.issuer.seen.includes("/token")], [false, false]);
    const backs = [await consent(link, "ada"), await consent(link, "ada")],
      answers = await Promise.all(backs.map((back) => comeBack(world, back, link.cookie)));
    assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 400]);
    assert.equal((await comeBack(world, stolen, link.cookie)).status, 400);
    assert.equal(await whoami(world, key), "ada");
  },

  async "a caller has four open links, whose cookies no other host can plant where there is TLS"(world, key) {
    const links = [];
    while (links.length < 5) links.push(await makeLink(world, key, JIRA));
    for (const [at, status] of [
      [0, 400],
      [1, 200],
    ])
      assert.equal((await comeBack(world, await consent(links[at], "ada"), links[at].cookie)).status, status);
    assert.match(
      (await makeLink(world, key, JIRA, { "x-forwarded-proto": "https" })).setCookie,
      /^__Host-.*; Path=\/; Secure$/,
    );
  },

  async "a response of another issuer, or a refusal, connects nothing, and its words reach no page"(world, key) {
    const edits = [
      (query) => query.set("iss", "http://other.example"),
      (query) => query.delete("iss"),
      (query) => [query.delete("code"), query.set("error", "<b>no"), query.set("error_description", "<b>no")],
    ];
    for (const edit of edits) {
      const link = await makeLink(world, key, JIRA),
        back = await consent(link, "ada");
      edit(back.searchParams);
      const { status, body } = await comeBack(world, back, link.cookie);
      assert.deepEqual([status, body.includes("<b>"), world.issuer.seen.includes("/token")], [400, false, false]);
    }
    for (const [status, json] of [
      [400, { error: "<b>\r\nno" }],
      [200, { access_token: "<b>\r\nX-No: no" }],
      [200, { access_token: "a", token_type: "<b>" }],
    ]) {
      const link = await makeLink(world, key, JIRA);
      replyOnce(world.issuer, "/token", status, json);
      const page = await comeBack(world, await consent(link, "ada"), link.cookie);
      assert.deepEqual([page.status, page.code, page.body.includes("<b>")], [502, "consent_failed", false]);
    }
    assert.deepEqual([await isConnected(world, key), world.gateway.child.output().includes("<b>")], [false, false]);
  },

  async "discovery has the SDKs' fallbacks"(world, key) {
    const { jira, issuer } = world,
      about = jira.documents["/mcp/about"];
    const ways = [
      [{ [`${WELL_KNOWN}/mcp`]: about }, "/.well-known/openid-configuration/realm"],
      [{ [WELL_KNOWN]: "/moved", "/moved": about }, "/realm/.well-known/openid-configuration"],
    ];
    for (const [documents, metadataPath] of ways) {
      Object.assign(jira, { challenge: "Bearer", documents });
      Object.assign(issuer, { metadataPath }).metadata.scopes_supported = ["offline_access"];
      assert.equal((await connect(world, key, JIRA, "ada")).url.searchParams.get("scope"), "listed offline_access");
    }
    jira.documents = { "/register": { client_id: "old" } };
    const { url } = await makeLink(world, key, JIRA);
    assert.deepEqual(
      [url.origin + url.pathname, url.searchParams.get("client_id")],
      [new URL("/authorize", jira.url).href, "old"],
    );
  },

  async "a registered client sends its secret as the issuer wants it"(world, key) {
    for (const method of ["client_secret_post", "client_secret_basic"]) {
      Object.assign(world.issuer.metadata, {
        token_endpoint_auth_methods_supported: [method],
        token_endpoint: `${world.issuer.url}/token?${method}`,
      });
      await connect(world, key, JIRA, method);
      world.issuer.expire();
      assert.equal(await whoami(world, key), method);
    }
  },

  async "metadata that would misdirect a token is refused"(world, key) {
    const { jira, wiki, issuer } = world;
    const cases = [
      [{ resource: wiki.url }, {}, /another resource/],
      [{ resource: jira.url.slice(0, -1) }, {}, /another resource/],
      [{}, { issuer: `${issuer.url}/other` }, /another issuer/],
      [{}, { code_challenge_methods_supported: ["plain"] }, /PKCE/],
      [{}, { authorization_endpoint: "javascript:alert(1)" }, /authorization_endpoint is missing or invalid/],
      [{}, { token_endpoint: `${issuer.url}/token?new`, registration_endpoint: undefined }, /identity\.client_id/],
    ];
    for (const [resource, metadata, why] of cases) {
      issuer.reset();
      Object.assign(jira.reset().documents["/mcp/about"], resource);
      Object.assign(issuer.metadata, metadata);
      assert.match(await refusalOf(world, key), why);
    }
  },

  async "a private address on another host is called only if the operator allows it, also behind a name"(world, key) {
    const { jira, issuer } = world,
      others = [await startStrictIssuer("127.0.0.2"), await startStrictIssuer("localhost", "127.0.0.1")];
    world.closers.push(...others);
    const useIssuer = ({ url }) => (jira.documents["/mcp/about"].authorization_servers = [`${url}/realm`]);
    for (const other of others) {
      const edits = [
        () => useIssuer(other),
        () => (jira.challenge = `Bearer resource_metadata="${other.url}/about"`),
        () =>
          Object.assign(issuer.metadata, {
            token_endpoint: `${issuer.url}/token?private`,
            registration_endpoint: `${other.url}/register`,
          }),
      ];
      for (const edit of edits) {
        issuer.reset();
        jira.reset();
        edit();
        assert.match(await refusalOf(world, key), /private and not in private_networks\.allow/);
      }
    }
    issuer.reset();
    issuer.metadata.token_endpoint = `${others[1].url}/token`;
    const link = await makeLink(world, key, JIRA);
    assert.match(
      `${(await comeBack(world, await consent(link, "ada"), link.cookie)).body}`,
      /private and not in private_networks\.allow/,
    );
    assert.deepEqual(
      others.flatMap(({ seen }) => seen),
      [],
    );
    await world.reload({ private_networks: { allow: ["127.0.0.2"] } });
    useIssuer(others[0]);
    assert.equal((await makeLink(world, key, JIRA)).url.hostname, "127.0.0.2");
    await world.reload();
  },

  async "a server that was set through the admin API has no exception for its own host"(world, key) {
    const servers = [{ name: "jira", url: world.jira.url.replace("127.0.0.1", "localhost"), identity: OAUTH }];
    assert.equal((await admin(world, "POST", "/admin/projects", { id: "typed", kind: "mcp", servers })).status, 201);
    assert.match(
      await refusalOf(world, key, "typed/jira"),
      /the server at localhost .* private and not in private_networks\.allow/,
    );
    await admin(world, "DELETE", "/admin/projects/typed");
  },

  async "a server with https has an issuer with https, and its CA counts on its host"(world, key) {
    issue(world.folder, "server", { names: "IP:127.0.0.1" });
    const tls = {
        key: fs.readFileSync(`${world.folder}/server.key`),
        cert: fs.readFileSync(`${world.folder}/server.pem`),
      },
      server = await startGuardedServer(world.issuer, tls);
    const use = (more) =>
      world.reload({
        projects: [
          { id: "tools", kind: "mcp", servers: [{ name: "jira", url: server.url, identity: OAUTH, ...more }] },
        ],
      });
    world.closers.push(server);
    await use();
    assert.match(await refusalOf(world, key), /the server at 127\.0\.0\.1 did not respond/);
    await use({ tls: { ca: `${world.folder}/issuer.pem` } });
    assert.match(await refusalOf(world, key), /the issuer lacks https/);
    server.documents = { "/register": { client_id: "old" } };
    assert.equal((await makeLink(world, key, JIRA)).url.protocol, "https:");
    await world.reload();
  },

  async "a server's own proxy is the way to its host"(world, key) {
    const tunnels = new Set(),
      proxy = http.createServer().on("connect", ({ url }, client) => {
        const far = net.connect(url.split(":")[1], "127.0.0.1", () => client.write("HTTP/1.1 200 OK\r\n\r\n"));
        for (const [from, to] of [
          [client, far],
          [far, client],
        ])
          from.on("error", () => to.destroy()).pipe(to);
        tunnels.add(`http://${url}`);
      });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    world.closers.push({ close: () => void proxy.close() });
    await world.reload({
      projects: [
        {
          id: "tools",
          kind: "mcp",
          servers: [
            { name: "jira", url: world.jira.url, identity: OAUTH, proxy: `http://127.0.0.1:${proxy.address().port}` },
          ],
        },
      ],
    });
    await connect(world, key, JIRA, "ada");
    assert.deepEqual(tunnels, new Set([new URL(world.jira.url).origin, world.issuer.url]));
    await world.reload();
  },

  async "calls that find a token refused renew it once, and an outage ends no connection"(world, key) {
    const { issuer } = world;
    await connect(world, key, JIRA, "ada");
    issuer.expire();
    assert.deepEqual(await Promise.all(Array.from({ length: 8 }, () => whoami(world, key))), Array(8).fill("ada"));
    assert.equal(issuer.renewals, 1);
    for (const [status, error] of [
      [503, "invalid_grant"],
      [408, "invalid_client"],
      [429, "invalid_grant"],
    ]) {
      issuer.expire();
      issuer.seen = [];
      issuer.intercept = (_, response) => response.writeHead(status).end(JSON.stringify({ error }));
      await eventually(async () => (await whoami(world, key)) === null && issuer.seen.length, "a renewal fails");
      assert.ok(await isConnected(world, key));
    }
    issuer.intercept = null;
    await comesToSee("ada", world, key);
    for (const grant of issuer.tokens.values()) grant.ended = true;
    await until(
      async () => (await whoami(world, key)) === null && !(await isConnected(world, key)),
      "the connection ends",
    );
  },

  async "a token is renewed before it expires"(world, key) {
    world.issuer.lifeS = 1;
    await connect(world, key, JIRA, "ada");
    await eventually(async () => (await whoami(world, key)) === "ada" && world.issuer.renewals, "a renewal");
  },

  async "tokens outlive a crash and a backup, are stored encrypted, and go to no other URL"(world, key) {
    const data = `${world.folder}/data`,
      program = `${world.build}/tollgate`;
    await connect(world, key, JIRA, "ada");
    world.issuer.expire();
    assert.equal(await whoami(world, key), "ada");
    await world.crash();
    world.issuer.expire();
    assert.equal(await whoami(world, key), "ada");
    const { stdout, stderr } = await run(program, ["backup", `${world.folder}/backups`, "-d", data]);
    const backup = stdout.match(/^(.*): \d+ bytes/m)?.[1] ?? assert.fail(stderr);
    assert.equal(
      (
        await run("grep", [
          "-rqF",
          "-D",
          "skip",
          ...[...world.issuer.tokens.keys()].flatMap((token) => ["-e", token]),
          world.folder,
        ])
      ).code,
      1,
    );
    assert.doesNotMatch(world.gateway.child.output(), /(access|refresh)-\w{8}-/);
    await world.gateway.stop();
    fs.renameSync(data, `${data}-old`);
    assert.equal((await run(program, ["restore", backup, "-d", data])).code, 0);
    fs.copyFileSync(`${data}-old/kek`, `${data}/kek`);
    await world.crash();
    assert.equal(await whoami(world, key), "ada");
    await world.reload({ projects: projectsOf(world, world.wiki.url) });
    assert.deepEqual([await isConnected(world, key), await whoami(world, key)], [false, null]);
    await world.reload();
  },

  async "a server that has gone has no accounts, even if its name returns"(world, key) {
    await eventually(async () => {
      await connect(world, key, JIRA, "ada");
      await world.reload({ projects: [] });
      await new Promise((later) => setTimeout(later, 600)); // the gateway looks four times a second
      await world.reload();
      return !(await isConnected(world, key));
    }, "the account is forgotten");
  },

  async "neither an account nor a link follows its project into another workspace"(world) {
    const ada = await world.people.token({ sub: "ada" }),
      link = await makeLink(world, ada, JIRA);
    await connect(world, ada, JIRA, "ada");
    await world.reload({
      projects: [{ ...projectsOf(world)[0], workspace: "other" }],
      keys: [{ name: "staff", workspace: "other" }],
    });
    assert.equal((await comeBack(world, await consent(link, "ada"), link.cookie)).status, 400);
    await eventually(async () => !(await isConnected(world, ada)), "the account is forgotten");
    assert.equal(await whoami(world, ada), null);
    await world.reload();
  },

  async "a key that is revoked through the API is forgotten, as its open link shows"(world) {
    await eventually(async () => {
      const { id, secret } = await newKey(world),
        link = await makeLink(world, secret, JIRA),
        back = await consent(link, "ada");
      await admin(world, "DELETE", `/admin/keys/${id}`);
      await new Promise((later) => setTimeout(later, 600)); // the gateway looks four times a second
      return (await comeBack(world, back, link.cookie)).status === 400;
    }, "the link is forgotten");
  },

  async "a key that has ended has no accounts, even if its name returns"(world) {
    const withKey = (secret) => world.reload({ keys: [{ name: "staff" }, { name: "leaver", secret }] });
    await withKey(secretOf("first"));
    await connect(world, secretOf("first"), JIRA, "ada");
    await eventually(async () => {
      await world.reload();
      await new Promise((later) => setTimeout(later, 600)); // the gateway looks four times a second
      await withKey(secretOf("second"));
      return !(await isConnected(world, secretOf("second")));
    }, "the account is forgotten");
    await world.reload();
  },
};

// Each test has a new key, and must leave the issuer without a complaint.
const fresh = (nodeOf, all) =>
  Object.fromEntries(
    Object.entries(all).map(([title, test]) => [
      title,
      async (world) => {
        for (const each of [world.issuer, world.jira]) each.reset();
        world.issuer.faults = [];
        await test(world, (await newKey(nodeOf(world))).secret);
        assert.deepEqual(world.issuer.faults, []);
      },
    ]),
  );

const together = {
  async "a link comes back at any node, once, and its account works at all"({ nodes }, key) {
    const link = await makeLink(nodes[0], key, JIRA),
      backs = await Promise.all(nodes.map(() => consent(link, "ada")));
    const answers = await Promise.all(nodes.map((node, i) => comeBack(node, backs[i], link.cookie)));
    assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 400, 400]);
    assert.deepEqual(await Promise.all(nodes.map((node) => whoami(node, key))), ["ada", "ada", "ada"]);
    await send(nodes[1], "DELETE", `${ACCOUNTS}/${JIRA}`, { key });
    assert.deepEqual(await Promise.all(nodes.map((node) => whoami(node, key))), [null, null, null]);
  },

  async "an admin forgets a person's account at any node"({ nodes, people }) {
    const token = await people.token({ sub: "leaver" }),
      seen = () => Promise.all(nodes.map((node) => whoami(node, token)));
    await connect(nodes[0], token, JIRA, "ada");
    assert.deepEqual(await seen(), ["ada", "ada", "ada"]);
    assert.equal((await admin(nodes[1], "DELETE", "/admin/people/leaver/accounts")).json.deleted, 1);
    assert.deepEqual(await seen(), [null, null, null]);
  },

  async "a client hears of it when its caller connects or disconnects at another node"({ nodes: [here, there] }, key) {
    const client = await clientOf(here, key),
      stream = await client.listen();
    assert.deepEqual(await client.list(), ["jira_connect"]);
    for (const [change, tools] of [
      [() => connect(there, key, JIRA, "ada"), ["jira_whoami"]],
      [() => send(there, "DELETE", `${ACCOUNTS}/${JIRA}`, { key }), ["jira_connect"]],
    ]) {
      const heard = stream.heard("tools/list_changed").length;
      await change();
      await stream.hears("tools/list_changed", heard + 1);
      assert.deepEqual(await client.list(), tools);
    }
    stream.close();
  },

  async "one node at a time renews a token"({ nodes, issuer }, key) {
    await connect(nodes[0], key, JIRA, "ada", { backAt: nodes[1] });
    issuer.intercept = () => new Promise((later) => setTimeout(later, 300)); // so that the others ask meanwhile
    for (let round = 1; round <= 2; round++) {
      issuer.expire();
      await Promise.all([...nodes, ...nodes].map((node) => comesToSee("ada", node, key)));
      assert.equal(issuer.renewals, round);
    }
  },

  async "a node that was down learns what it missed, and an upgrade keeps it"(cluster, key) {
    const {
        nodes: [first, , last],
        issuer,
      } = cluster,
      [late, leaver] = [(await newKey(first)).secret, (await newKey(first)).secret];
    for (const each of [key, leaver]) await connect(last, each, JIRA, "ada");
    await last.stop();
    issuer.expire();
    await comesToSee("ada", first, key);
    await connect(first, late, JIRA, "bob");
    await send(first, "DELETE", `${ACCOUNTS}/${JIRA}`, { key: leaver });
    await last.start();
    await cluster.joined();
    assert.equal(await whoami(last, key), "ada");
    await cluster.converged();
    await last.handOver();
    issuer.expire();
    assert.deepEqual(
      [await whoami(last, key), await whoami(last, late), await isConnected(last, leaver)],
      ["ada", "bob", false],
    );
  },
};

async function openNodes(build) {
  const issuer = await startStrictIssuer(),
    jira = await startGuardedServer(issuer),
    people = await startIssuer();
  const identity = { issuers: [{ issuer: people.url, audience: "tollgate", keys: [{ key: "agent" }] }] };
  const config = (node) =>
    mcpConfiguration(node.port, node.store, {
      admin: { master_key: MASTER_KEY },
      identity,
      projects: { tools: [{ name: "jira", server: jira, identity: OAUTH }] },
    });
  const cluster = await clusterSuite("", { nodes: 3, config }).open(build),
    close = cluster.close.bind(cluster);
  return Object.assign(cluster, {
    issuer,
    jira,
    people,
    close: () => close().finally(() => [issuer, jira, people].map((each) => each.close())),
  });
}

export const suites = [
  { name: "accounts at MCP servers", open, tests: fresh((world) => world, tests) },
  { name: "accounts in a cluster", open: openNodes, tests: fresh(({ nodes }) => nodes[0], together) },
];
