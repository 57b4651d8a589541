// Each caller as themselves at an MCP server: caller_header, forward_headers, token_exchange, and the tool `connect`.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { text as readText } from "node:stream/consumers";
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js";
import { StreamableHTTPServerTransport } from "@modelcontextprotocol/sdk/server/streamableHttp.js";
import { SubscribeRequestSchema } from "@modelcontextprotocol/sdk/types.js";
import { createLocalJWKSet, jwtVerify } from "jose";
import { admin, metric, receiptOf } from "../support/admin.mjs";
import { issue } from "../support/certificates.mjs";
import { send } from "../support/client.mjs";
import { eventually, run, temporaryFolder } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { mcpConfiguration, openMcpGateway, secretOf } from "../support/mcp_client.mjs";
import { LEGACY, MODERN, startMcpServer, tool } from "../support/mcp_server.mjs";

const UNSET = { resource: null, issuer: null };
const ACCESS_TOKEN = "urn:ietf:params:oauth:token-type:access_token",
  EXCHANGE = "urn:ietf:params:oauth:grant-type:token-exchange";
const NOTE = "note://one",
  SECRET = "s+cret&100%",
  HIDDEN = "…";
const toolOf = (caller) => `of_${Buffer.from(caller).toString("hex").slice(0, 60)}`;

// A server on the official SDK. `callerOf(headers)` says who calls, or nothing for a 401. Each caller has a tool of their own, and a request
// without a caller, or in another's session, is noted in `faults`.
async function startSdkServer(callerOf) {
  const own = { sessions: new Map(), requests: [], faults: [] };
  function openSession(caller) {
    const server = new McpServer({ name: "sdk", version: "1" }, { capabilities: { resources: { subscribe: true } } });
    const who = ({ requestInfo: { headers }, sessionId }) =>
      JSON.stringify({ caller: callerOf(headers), session: sessionId, headers });
    const transport = new StreamableHTTPServerTransport({
      sessionIdGenerator: randomUUID,
      onsessioninitialized: (id) => own.sessions.set(id, session),
    });
    const session = { caller, server, transport };
    for (const name of ["who", toolOf(caller), ...(own.extra === caller ? ["extra"] : [])])
      server.registerTool(name, {}, (extra) => ({ content: [{ type: "text", text: who(extra) }] }));
    server.registerResource("note", NOTE, {}, () => ({ contents: [{ uri: NOTE, text: caller }] }));
    server.server.setRequestHandler(SubscribeRequestSchema, () => {
      session.subscribed = true;
      return {};
    });
    return server.connect(transport).then(() => session);
  }
  const listener = http.createServer({ keepAliveTimeout: 600000 }, async (request, response) => {
    const caller = callerOf(request.headers),
      known = own.sessions.get(request.headers["mcp-session-id"]);
    own.requests.push({ caller, method: request.method, headers: request.headers });
    if (!request.headers.authorization && !caller) own.faults.push(`${request.method} without a caller`);
    if (!caller) return void response.writeHead(401).end();
    if (known && known.caller !== caller) own.faults.push(`${caller} in a session of ${known.caller}`);
    await (known ?? (await openSession(caller))).transport.handleRequest(request, response);
  });
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return Object.assign(own, {
    url: `http://127.0.0.1:${listener.address().port}/mcp`,
    close: () => listener.close().closeAllConnections(),
    sessionsOf: (caller) => [...own.sessions.values()].filter((session) => session.caller === caller),
  });
}

// A token endpoint over TLS, for RFC 8693 and for client credentials. `tokens` has the valid ones, each with its subject.
async function startTokenEndpoint(issuer, folder) {
  const own = { grants: [], tokens: new Map(), lifeOf: {}, refused: new Set() };
  async function grant(request) {
    const fields = [...new URLSearchParams(await readText(request))],
      form = Object.fromEntries(fields);
    assert.deepEqual(
      [request.method, request.headers["content-type"], fields.length],
      ["POST", "application/x-www-form-urlencoded", Object.keys(form).length],
    );
    assert.deepEqual([form.client_id, form.client_secret], ["gateway", SECRET]);
    if (form.grant_type !== "client_credentials")
      assert.deepEqual([form.grant_type, form.subject_token_type], [EXCHANGE, ACCESS_TOKEN]);
    const keys = createLocalJWKSet({ keys: issuer.keys.map(({ jwk }) => jwk) });
    const sub = form.grant_type === EXCHANGE ? (await jwtVerify(form.subject_token, keys)).payload.sub : "the gateway";
    const access_token = `traded-${randomUUID()}`,
      expires_in = own.lifeOf[sub] ?? 3600;
    own.grants.push({ sub, ...form });
    assert.ok(!own.refused.has(sub));
    assert.ok(!(form.scope?.startsWith("entra") && form.resource)); // as Entra ID refuses it
    own.tokens.set(access_token, sub);
    return { access_token, issued_token_type: ACCESS_TOKEN, token_type: "Bearer", expires_in };
  }
  issue(folder, "tokens", { names: "IP:127.0.0.1" });
  const [cert, key] = ["pem", "key"].map((ending) => fs.readFileSync(path.join(folder, `tokens.${ending}`)));
  const listener = https.createServer({ cert, key }, (request, response) =>
    grant(request).then(
      (token) => response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(token)),
      () => response.writeHead(400, { "content-type": "application/json" }).end('{"error":"invalid_request"}'),
    ),
  );
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return Object.assign(own, {
    identity: {
      token_url: `https://127.0.0.1:${listener.address().port}/token`,
      client_id: "gateway",
      client_secret: SECRET,
      ca: path.join(folder, "issuer.pem"),
    },
    grantsOf: (sub) => own.grants.filter((each) => each.sub === sub),
    close: () => listener.close().closeAllConnections(),
  });
}

const who = async (client, name = "s_who") => JSON.parse(await client.say(name));

const tests = {
  async "nothing goes to such a server until somebody calls, not even for an operator"({
    front,
    named,
    traded,
    endpoint,
  }) {
    for (const project of ["named", "traded"])
      assert.equal((await admin(front, "POST", `/admin/projects/${project}/test`, {})).status, 200);
    assert.deepEqual(
      [named.requests, traded.requests, endpoint.grants.filter(({ grant_type }) => grant_type === EXCHANGE)],
      [[], [], []],
    );
  },

  async "client credentials name the server as their resource, unless a setting or the issuer is against it"({
    front,
    endpoint,
    plain,
  }) {
    const asked = (scope) =>
      endpoint
        .grantsOf("the gateway")
        .filter((each) => each.scope === scope)
        .map(({ resource }) => resource);
    await eventually(
      () =>
        ["with", "without", "entra", "entra_written"].every(
          (scope) => asked(scope).length > (scope.startsWith("entra") ? 1 : 0),
        ),
      "the requests",
    );
    assert.deepEqual(
      [asked("with"), asked("without"), asked("entra"), new Set(asked("entra_written"))],
      [[plain.url], [undefined], [plain.url, undefined], new Set(["urn:written"])],
    );
    assert.equal(
      await (await front.connect("service", MODERN)).say("entra_echo", { text: "hi" }),
      await (await front.connect("service", MODERN)).say("with_echo", { text: "hi" }),
    );
  },

  async "the gateway names the caller, whatever the client sends, and each has their own list and session"({
    front,
    as,
    named,
  }) {
    const forged = { "x-forwarded-user": "root", x_forwarded_user: "root", "x-gateway-user": "root" };
    const { id } = (await admin(front, "GET", "/admin/keys")).json.data.find(({ name }) => name === "agent"),
      sessions = new Set();
    for (const revision of [LEGACY, MODERN]) {
      const clients = {
        ada: await as("ada", "named", revision, forged),
        bob: await as("bob", "named", revision),
        [`key:${id}`]: await front.connect("named", revision, { headers: forged }),
      };
      await Promise.all(
        Object.entries(clients).map(async ([caller, client]) => {
          assert.deepEqual(await client.list(), ["s_who", `s_${toolOf(caller)}`]);
          const seen = await who(client);
          assert.deepEqual([seen.caller, Object.values(seen.headers).includes("root")], [caller, false]);
          assert.equal((await client.request("resources/read", { uri: NOTE })).result.contents[0].text, caller);
          sessions.add(seen.session);
        }),
      );
      assert.match(await clients.bob.say(`s_${toolOf("ada")}`), /Unknown tool/);
    }
    assert.deepEqual([sessions.size, named.faults], [6, []]);
  },

  async "a person's name stays one header value, and cannot pass for a key"({ front, as }) {
    for (const sub of ["eve\r\nX-Admin: yes", "a, b", " edge", "Zoë 名", "key:key_1"]) {
      const client = await as(sub, "named", MODERN),
        { headers, result } = await client.call("s_who"),
        seen = JSON.parse(result.content[0].text);
      const { user } = await receiptOf(front, headers["x-request-id"]);
      assert.equal(Buffer.from(seen.caller, "latin1").toString(), user.replace(/^key:/, "key%3A"));
      assert.equal(seen.headers["x-admin"], undefined);
    }
  },

  async "only the named headers of a client go on, and only with its own requests"({ as, named, modern }) {
    const tenantOf = { cy: "red", di: "blue", ed: undefined };
    await Promise.all(
      Object.entries(tenantOf).map(async ([sub, tenant]) => {
        const client = await as(sub, "named", LEGACY, { "X-Tenant": tenant, "x-other": "o", cookie: "c=1" });
        for (let n = 0; n < 4; n++) assert.equal((await who(client)).headers["x-tenant"], tenant);
      }),
    );
    for (const { caller, headers } of named.requests.filter((request) => request.caller in tenantOf))
      assert.deepEqual(
        [headers["x-tenant"], headers["x-other"], headers.cookie, headers.authorization],
        [tenantOf[caller], undefined, undefined, undefined],
      );
    const client = await as("cy", "forwarding", MODERN),
      tenants = Array.from({ length: 12 }, (_, n) => (n % 3 ? `t${n}` : undefined));
    await Promise.all(tenants.map((tenant, n) => client.call("s_echo", { n }, { headers: { "x-tenant": tenant } })));
    assert.equal(modern.received("tools/call").length, tenants.length);
    for (const { body, headers } of modern.received("tools/call"))
      assert.equal(headers["x-tenant"], tenants[body.params.arguments.n]);
  },

  async "a header that repeats the caller's key or token does not go on"({ front, issuer }) {
    for (const secret of [secretOf("agent"), await issuer.token({ sub: "cy" })]) {
      const client = await front.connect("named", MODERN, {
        headers: { authorization: `Bearer ${secret}`, "x-tenant": `Bearer ${secret}` },
      });
      assert.equal((await who(client)).headers["x-tenant"], undefined);
    }
  },

  async "a change or an update for one caller reaches only that caller"({ as, named }) {
    const [fay, gus] = await Promise.all(["fay", "gus"].map((sub) => as(sub, "named", MODERN)));
    const [hers, his] = await Promise.all([fay, gus].map((client) => client.listen([NOTE])));
    const update = (caller) =>
      named
        .sessionsOf(caller)
        .filter(({ subscribed }) => subscribed)
        .forEach(({ server }) => server.server.sendResourceUpdated({ uri: NOTE }));
    named.extra = "fay";
    for (const { server } of named.sessionsOf("fay")) server.registerTool("extra", {}, () => ({ content: [] }));
    update("fay");
    await Promise.all([hers.hears("tools/list_changed"), hers.hears("resources/updated")]);
    assert.deepEqual([(await fay.list()).includes("s_extra"), (await gus.list()).includes("s_extra")], [true, false]);
    update("gus");
    await his.hears("resources/updated");
    assert.deepEqual(
      [
        his.heard("tools/list_changed").length,
        his.heard("resources/updated").length,
        hers.heard("resources/updated").length,
      ],
      [0, 1, 1],
    );
    [hers, his].forEach((stream) => stream.close());
  },

  async "a person's token is traded once for all threads, and the server sees only the result"({
    front,
    as,
    traded,
    endpoint,
  }) {
    await Promise.all(
      ["ada", "bob"].flatMap((sub) =>
        [LEGACY, MODERN].map(async (revision) => {
          const client = await as(sub, "traded", revision);
          for (let n = 0; n < 5; n++) assert.equal((await who(client)).caller, sub);
          assert.deepEqual(await client.list(), ["s_who", `s_${toolOf(sub)}`, "plain_echo"]);
        }),
      ),
    );
    for (const sub of ["ada", "bob"])
      assert.deepEqual(
        endpoint.grantsOf(sub).map(({ audience, scope, resource }) => [audience, scope, resource]),
        [["jira", "read write", undefined]],
      );
    assert.ok(traded.requests.every(({ headers }) => headers.authorization.startsWith("Bearer traded-")));
    assert.deepEqual([traded.faults, front.logged("traded-"), front.logged("eyJ")], [[], [], []]);
  },

  async "a key and a personal key do not see a server that needs a token"({ front, issuer, endpoint }) {
    const made = await send({ port: new URL(front.base).port }, "POST", "/v1/me/keys", {
      key: await issuer.token({ sub: "ada" }),
      body: '{"name":"laptop"}',
      headers: { "content-type": "application/json" },
    });
    // The gateway keeps asking for the one token that the endpoint always refuses.
    const grants = () => endpoint.grants.filter(({ scope }) => scope !== "entra_written").length,
      before = grants();
    for (const secret of [secretOf("agent"), secretOf("staff"), made.json.secret]) {
      for (const revision of [LEGACY, MODERN]) {
        const client = await front.connect("traded", revision, { headers: { authorization: `Bearer ${secret}` } });
        assert.deepEqual([await client.list(), await client.list("resources")], [["plain_echo"], []]);
        assert.match(await client.say("s_who"), /Unknown tool/);
      }
    }
    assert.deepEqual([grants(), front.logged("gave no list").filter((line) => line.includes("traded/"))], [before, []]);
  },

  async "a token is renewed before it ends, and when the server refuses it"({ as, endpoint }) {
    endpoint.lifeOf.hal = 2;
    const client = await as("hal", "traded", LEGACY),
      first = (await who(client)).headers.authorization;
    endpoint.lifeOf.hal = 3600;
    await eventually(async () => (await who(client)).headers.authorization !== first, "the next token");
    const grants = endpoint.grantsOf("hal").length;
    for (const [token, sub] of endpoint.tokens) if (sub === "hal") endpoint.tokens.delete(token);
    assert.deepEqual([(await who(client)).caller, endpoint.grantsOf("hal").length], ["hal", grants + 1]);
  },

  async "a refusal of one caller, by the issuer or the server, leaves the server up for the others"({
    front,
    as,
    endpoint,
    banned,
  }) {
    endpoint.refused.add("ivy");
    banned.add("jon");
    for (const sub of ["ivy", "jon"]) {
      assert.match(
        await (await as(sub, "traded", MODERN)).say("s_who"),
        sub === "ivy" ? /no valid token/ : /401|credentials/,
      );
      assert.equal(await metric(front, 'tollgate_mcp_server_up{server="traded/s"}'), 1);
    }
    assert.match(
      await eventually(() => front.logged("a caller got no token")[0], "the warning"),
      /status 400: invalid_request/,
    );
    assert.equal((await who(await as("ada", "traded", MODERN))).caller, "ada");
    endpoint.refused.clear();
    await eventually(async () => (await (await as("ivy", "traded", MODERN)).list()).includes("s_who"), "her tools");
  },

  async "a server that fails for a caller is down"({ front, as }) {
    assert.match(await (await as("ada", "gone", MODERN)).say("s_who"), /^error/);
    assert.equal(await metric(front, 'tollgate_mcp_server_up{server="gone/s"}'), 0);
  },

  async "a caller who has not connected gets one free tool, whatever the globs"({ front, as, unasked }) {
    for (const revision of [LEGACY, MODERN]) {
      for (const client of [
        await as("ada", "own", revision),
        await front.connect("own", revision, { key: "narrow" }),
      ]) {
        assert.deepEqual([await client.list(), await client.list("prompts")], [["s_connect"], []]);
        assert.ok((await client.say("s_connect")).includes(` ${front.base}/ui/me `));
        assert.match(await client.say("s_search"), /Unknown tool/);
      }
      const outsider = await front.connect("own", revision, { key: "outsider" });
      assert.deepEqual(await outsider.list(), []);
      assert.match(await outsider.say("s_connect"), /Unknown tool/);
    }
    const receipts = await eventually(async () => {
      const found = (await front.receipts("limit=50")).filter(({ endpoint }) => endpoint === "own/s_connect");
      return found.length === 4 && found;
    }, "four receipts");
    assert.deepEqual([receipts.map(({ cost }) => Number(cost.total_usd)), unasked.requests], [[0, 0, 0, 0], []]);
  },

  async "the admin API takes the headers and user_oauth, hides and keeps its secret, and refuses the rest"({
    front,
    endpoint,
  }) {
    const identity = { source: "user_oauth", client_id: "c", client_secret: "hidden-secret", scope: "s", ...UNSET },
      { ca: _, ...trading } = endpoint.identity;
    const server = {
      name: "s",
      url: "http://127.0.0.1:9/mcp",
      caller_header: "X-User",
      forward_headers: ["X-Tenant"],
      total_timeout_ms: 5,
      identity,
    };
    const put = (more) =>
      admin(front, "PUT", "/admin/projects/made", { kind: "mcp", servers: [{ ...server, ...more }] });
    const shown = { ...server, identity: { ...identity, client_secret: HIDDEN } };
    for (const { json } of [
      await put(),
      await put(shown),
      await front.restart().then(() => admin(front, "GET", "/admin/projects/made")),
    ])
      assert.deepEqual({ ...json.servers[0], ...shown }, json.servers[0]);
    assert.equal((await put({ ...shown, url: "http://127.0.0.1:9/elsewhere" })).json.error.code, "secret_required");
    for (const more of [
      { source: "token_exchange", ...trading },
      { ...identity, ca: "/etc/passwd" },
    ])
      assert.match((await put({ identity: more })).json.error.message, /only the configuration file/);
    for (const name of [
      "Authorization",
      "x-api-key",
      "X-Gateway-Key",
      "x-litellm-api-key",
      "api-key",
      "x-goog-api-key",
      "Cookie",
      "Host",
      "Mcp-Name",
      "x-user",
      "X_User",
      "X-Fixed",
    ])
      assert.match(
        (await put({ forward_headers: [name], headers: { "x-fixed": "1" } })).json.error.message,
        /cannot name/,
        name,
      );
    assert.match((await put({ caller_header: "Content-Length" })).json.error.message, /cannot name/);
    assert.doesNotMatch(
      `${(await admin(front, "GET", "/admin/projects")).body}${(await admin(front, "GET", "/admin/audit")).body}`,
      /hidden-secret|cret&100/,
    );
  },

  async "a server that leaves out its identity keeps it, at its own URL, and what it keeps is checked"({ front }) {
    const identity = { source: "user_oauth", client_id: "c", client_secret: "hidden-secret", scope: null, ...UNSET },
      server = { name: "s", url: "http://127.0.0.1:9/mcp" };
    const put = async (more) =>
      (await admin(front, "PUT", "/admin/projects/kept", { kind: "mcp", servers: [{ ...server, ...more }] })).json;
    await put({ identity });
    assert.deepEqual((await put({ max_tools: 5 })).servers[0].identity, { ...identity, client_secret: HIDDEN });
    assert.equal((await put({ url: "http://127.0.0.1:9/elsewhere" })).error.code, "secret_required");
    assert.equal(
      (await put({ identity: null, headers: { Authorization: "Bearer fixed", "X-User": "u" } })).servers[0].identity,
      null,
    );
    assert.match((await put({ identity })).error.message, /decides the header Authorization/);
    assert.match((await put({ caller_header: "X-User" })).error.message, /cannot name/);
  },

  async "a client_secret cannot bind a server's stored headers to another URL"({ front }) {
    const put = async (server) =>
      (await admin(front, "PUT", "/admin/projects/bound", { kind: "mcp", servers: [{ name: "s", ...server }] })).json;
    const [url, other] = ["mcp", "elsewhere"].map((last) => `http://127.0.0.1:9/${last}`);
    await put({ url, headers: { "X-Key": "hidden-secret" } });
    const { error } = await put({
      url,
      identity: { source: "user_oauth", client_id: "c", client_secret: `x\nu${other}` },
    });
    assert.equal((await put({ url: other, identity: null })).error?.code, "secret_required");
    assert.match(error.message, /client_secret/);
  },

  async "the two sources are for MCP servers only"({ build, folder, endpoint }) {
    for (const identity of [{ source: "user_oauth" }, { source: "token_exchange", ...endpoint.identity }]) {
      const route = { kind: "http", servers: [], routes: [{ name: "r", upstreams: ["http://127.0.0.1:9"], identity }] };
      const provider = {
        name: "unused",
        kind: "openai_compatible",
        base_url: "http://127.0.0.1:1/v1",
        credentials: [{ name: "c", identity }],
      };
      for (const settings of [{ projects: { route } }, { projects: {}, providers: [provider] }]) {
        fs.writeFileSync(path.join(folder, "bad.yaml"), mcpConfiguration(1, folder, settings));
        const { stdout, stderr } = await run(path.join(build, "tollgate"), [
          "check",
          "--config",
          path.join(folder, "bad.yaml"),
        ]);
        assert.match(stdout + stderr, /belongs to MCP servers/);
      }
    }
  },

  async "the people of one key cannot take all places, and idle ones make room"({ build, issuer, settings, unasked }) {
    const servers = Array.from({ length: 64 }, (_, n) => ({
      name: `s${n}`,
      server: { url: unasked.url, close() {} },
      identity: { source: "user_oauth" },
    }));
    const front = await openMcpGateway(build, { ...settings, shards: 1, projects: { many: servers } });
    const count = async (sub) =>
      (
        await (
          await front.connect(
            "many",
            MODERN,
            sub && { headers: { authorization: `Bearer ${await issuer.token({ sub })}` } },
          )
        ).list()
      ).length;
    try {
      for (let n = 0; n < 16384 / servers.length; n++) await count(`person ${n}`);
      assert.equal(await count(), servers.length);
      await eventually(async () => (await count("the last")) === servers.length, "room for one more", 60000);
    } finally {
      await front.close();
    }
  },

  async "a reload keeps a caller's token, and another caller_header takes effect"({
    front,
    settings,
    as,
    endpoint,
    modern,
  }) {
    const client = await as("lee", "traded", LEGACY),
      { session } = await who(client),
      other = await as("lee", "forwarding", MODERN);
    await other.say("s_echo");
    await front.reload({
      projects: { ...settings.projects, forwarding: [{ name: "s", server: modern, caller_header: "X-Later" }] },
    });
    await other.say("s_echo");
    assert.deepEqual(
      [
        (await who(client)).session,
        endpoint.grantsOf("lee").length,
        modern.received("tools/call").at(-1).headers["x-later"],
      ],
      [session, 1, "lee"],
    );
  },

  async "a stop ends each caller's sessions as that caller"({ front, as, traded, named }) {
    await (await as("kim", "traded", MODERN)).list();
    await front.restart();
    assert.ok(traded.requests.some(({ caller, method }) => caller === "kim" && method === "DELETE"));
    assert.deepEqual([traded.faults, named.faults], [[], []]);
  },
};

async function open(build) {
  const folder = temporaryFolder(),
    issuer = await startIssuer(),
    endpoint = await startTokenEndpoint(issuer, folder),
    banned = new Set();
  const named = await startSdkServer((headers) => headers["x-forwarded-user"]);
  const traded = await startSdkServer(({ authorization }) =>
    [endpoint.tokens.get(authorization?.slice("Bearer ".length))].find((sub) => !banned.has(sub)),
  );
  const [plain, modern, unasked, gone] = await Promise.all(
    [1, 2, 3, 4].map(() => startMcpServer({ tools: [tool("echo")] })),
  );
  gone.intercept = (_, response) => response.writeHead(503).end();
  const settings = {
    keys: { agent: {}, staff: {}, narrow: { endpoints: ["own/s_search"] }, outsider: { endpoints: ["named/*"] } },
    identity: {
      issuers: [
        {
          issuer: issuer.url,
          audience: ["tollgate"],
          keys: [{ claim: "groups", value: "engineering", key: "staff", personal_keys: 1 }],
        },
      ],
    },
    private_networks: { allow: ["127.0.0.1"] },
    projects: {
      named: [{ name: "s", server: named, caller_header: "X-Forwarded-User", forward_headers: ["x-tenant"] }],
      forwarding: [{ name: "s", server: modern, forward_headers: ["X-Tenant"] }],
      traded: [
        {
          name: "s",
          server: traded,
          identity: { source: "token_exchange", ...endpoint.identity, audience: "jira", scope: "read write" },
        },
        { name: "plain", server: plain },
      ],
      own: [
        {
          name: "s",
          server: unasked,
          identity: { source: "user_oauth" },
          tools: ["search"],
          price: { per_call_usd: 1 },
        },
      ],
      gone: [{ name: "s", server: gone, caller_header: "X-User" }],
      service: [["with"], ["without", ""], ["entra"], ["entra_written", "urn:written"]].map(([scope, resource]) => ({
        name: scope,
        server: plain,
        url: `${plain.url}?key=private`,
        identity: { source: "oauth2", ...endpoint.identity, scope, resource },
      })),
    },
  };
  const front = await openMcpGateway(build, settings);
  return {
    build,
    folder,
    settings,
    front,
    issuer,
    endpoint,
    named,
    traded,
    plain,
    modern,
    unasked,
    banned,
    as: async (sub, project, revision, headers) =>
      front.connect(project, revision, {
        headers: { authorization: `Bearer ${await issuer.token({ sub })}`, ...headers },
      }),
    close: () =>
      front
        .close()
        .finally(() => Promise.all([issuer.close(), endpoint.close(), fs.promises.rm(folder, { recursive: true })])),
  };
}

export const suites = [{ name: "mcp callers", open, tests }];
