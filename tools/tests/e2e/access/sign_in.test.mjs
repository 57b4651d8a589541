// Single sign-on: what a person can do with an issuer's token. tokens.test.mjs has bad tokens, failing issuers and certificates.
import assert from "node:assert/strict";
import crypto from "node:crypto";
import { once } from "node:events";
import { WebSocketServer } from "ws";
import { admin } from "../support/admin.mjs";
import { open, send } from "../support/client.mjs";
import { MASTER_KEY, chat, eventually } from "../support/harness.mjs";
import { nowS, startIssuer } from "../support/issuers.mjs";
import { connect } from "../support/sockets.mjs";
import { CHAT, RULES, ask, keyId, outcome, post, receipt, suite, takeTurn } from "../support/token_world.mjs";

const INITIALIZE = {
  jsonrpc: "2.0",
  id: 1,
  method: "initialize",
  params: { protocolVersion: "2025-11-25", capabilities: {}, clientInfo: { name: "test", version: "1" } },
};
const mcpClient = (world) => async (sub, message, headers) =>
  post(world, "/mcp/tools", { jsonrpc: "2.0", id: 1, ...message }, await world.issuer.token({ sub }), { headers });

const use = {
  async "a token acts as its key, wherever a key does, and its sub is the end user"(world) {
    const token = await world.issuer.token(),
      staff = await keyId(world, "staff");
    const answers = [
      await post(world, CHAT, chat("m", { user: "somebody else" }), token),
      await post(world, "/v1/messages", chat("m", { max_tokens: 9 }), null, { headers: { "x-api-key": token } }),
      await post(world, "/v1/responses", { model: "m", input: "Hello." }, token),
      await post(world, "/openai/deployments/m/chat/completions", chat("m"), null, { headers: { "api-key": token } }),
      await post(world, "/v1beta/models/m:generateContent", { contents: [{ parts: [{ text: "Hello." }] }] }, null, {
        headers: { "x-goog-api-key": token },
      }),
      await post(world, "/api/web/echo", {}, token),
    ];
    for (const answer of answers) {
      assert.equal(answer.status, 200, `${answer.body}`);
      const { key_id, user } = await receipt(world, answer);
      assert.deepEqual([key_id, user], [staff, "ada"]);
    }
    assert.equal(world.a.seen[0].headers.authorization, undefined);
    assert.equal((await send(world, "GET", "/v1/models", { key: token })).json.data[0].id, "test/m");
    assert.equal((await post(world, "/mcp/tools", INITIALIZE, token)).status, 200);
    assert.ok(!world.gateway.child.output().includes(token.slice(-20)));
  },

  async "a new token may come with a large body, and many at once"(world) {
    const body = { model: "m", messages: [{ role: "user", content: "long ".repeat(200000) }] };
    for (const headers of [{}, { "transfer-encoding": "chunked" }])
      assert.equal((await post(world, CHAT, body, await world.issuer.token(), { headers })).status, 200);
    for (const headers of [{}, { "transfer-encoding": "chunked" }]) {
      for (const bytes of [100000, 3000000]) {
        const upload = crypto.randomBytes(bytes),
          key = await world.issuer.token();
        assert.ok(
          (
            await send(world, "POST", "/api/web/echo", {
              key,
              body: upload,
              headers,
              signal: AbortSignal.timeout(30000),
            })
          ).body.equals(upload),
        );
      }
    }
    const token = await world.issuer.token({ padding: "x".repeat(11000) });
    assert.deepEqual(
      new Set(await Promise.all(Array.from({ length: 20 }, () => ask(world, token).then(outcome)))),
      new Set(["200"]),
    );
  },

  async "each turn of a WebSocket is the person's, for as long as the token counts"(world) {
    const socket = await connect(world, "/v1/responses", { key: await world.issuer.token({ sub: "on a socket" }) });
    assert.equal(await takeTurn(socket), "completed");
    await world.reload();
    assert.equal(await takeTurn(socket), "completed");
    const billed = async () =>
      (await admin(world, "GET", "/admin/receipts")).json.data.filter(
        ({ user, status }) => user === "on a socket" && status === 200,
      ).length;
    await eventually(async () => (await billed()) === 2, "both turns have receipts");
    await world.reload({ identity: { issuers: [{ ...world.first, audience: "another" }] } });
    assert.match(await takeTurn(socket), /^(invalid_token|key_missing)$/); // the second if the check after a reload comes first
    socket.close();
    await world.reload();
  },

  async "the first matching rule gives the key"(world) {
    for (const [name, claims] of [
      ["staff", { groups: "engineering", scope: "llm" }],
      ["metered", { groups: [], realm: { roles: ["a", "metered"] } }],
      ["demo", { groups: undefined, scope: "openid llm" }],
      ["spare", { groups: null, "https://example.com/spare": true }],
    ])
      assert.equal(
        (await receipt(world, await ask(world, await world.issuer.token(claims)))).key_id,
        await keyId(world, name),
      );
    for (const claims of [
      { groups: ["engineering-2"] },
      { groups: "sales engineering" },
      { groups: { engineering: false } },
      { groups: [], scope: "llms" },
    ])
      assert.equal(outcome(await ask(world, await world.issuer.token(claims))), "403 key_missing");
  },

  async "each person has a budget, whatever a header says, and equal subs of two issuers stay apart"(world) {
    const tokenOf = (issuer, sub) => issuer.token({ sub, groups: [], realm: { roles: ["metered"] } });
    const spend = async (token) =>
      post(
        world,
        CHAT,
        { model: "m", max_tokens: 9, messages: [{ role: "user", content: "word ".repeat(800) }] },
        token,
        { headers: { "x-user": crypto.randomUUID() } },
      );
    const grace = await tokenOf(world.issuer, "grace");
    assert.equal((await spend(grace)).status, 200);
    await eventually(async () => (await spend(grace)).code === "budget_exceeded", "the budget ends");
    assert.equal((await spend(await tokenOf(world.issuer, "grace"))).status, 402);
    const users = [];
    for (const [issuer, sub] of [
      [world.issuer, "alan"],
      [world.other, "grace"],
      [world.issuer, `${world.other.url}#grace`],
      [world.issuer, "x".repeat(255)],
      [world.issuer, "a\0b"],
    ]) {
      const answer = await spend(await tokenOf(issuer, sub));
      assert.equal(answer.status, 200);
      users.push((await receipt(world, answer)).user);
    }
    assert.deepEqual(
      users.map((user) => user.replace(/^sha256:\w{64}$/, "digest")),
      ["alan", `${world.other.url}#grace`, "digest", "digest", "digest"],
    );
    assert.equal(new Set(users).size, 5);
  },

  async "without user_prefix, the order of issuers changes no name"(world) {
    const added = await Promise.all([startIssuer(), startIssuer()]);
    world.closers.push(...added);
    for (const listed of [added, added.toReversed()]) {
      await world.reload({
        identity: { issuers: listed.map(({ url }) => ({ issuer: url, audience: "tollgate", ...RULES })) },
      });
      for (const issuer of listed)
        assert.equal((await receipt(world, await ask(world, await issuer.token()))).user, `${issuer.url}#ada`);
    }
    await world.reload();
  },

  async "people who share a key do not share stored responses or idempotency keys"(world) {
    const [ada, alan] = await Promise.all(["ada", "alan"].map((sub) => world.issuer.token({ sub })));
    const respond = async (token) =>
      (
        await post(world, "/v1/responses", { model: "m", input: "Hello." }, token, {
          headers: { "idempotency-key": "1" },
        })
      ).json.id;
    const id = await respond(ada);
    assert.equal(await respond(await world.issuer.token()), id);
    assert.notEqual(await respond(alan), id);
    assert.deepEqual(
      await Promise.all(
        [ada, alan].map(async (key) => (await send(world, "GET", `/v1/responses/${id}`, { key })).status),
      ),
      [200, 404],
    );
  },

  async "people who share a key do not share runs"(world) {
    const inRun = async (sub) =>
      outcome(await ask(world, await world.issuer.token({ sub }), { headers: { "x-gateway-run": "job-7" } }));
    assert.deepEqual([await inRun("ada"), await inRun("alan"), await inRun("ada")], ["200", "200", "402 run_exceeded"]);
  },

  async "people who share a key do not share a session with an MCP server"(world) {
    const as = mcpClient(world);
    const [{ name }] = (await as("ada", { method: "tools/list" })).json.result.tools;
    const serverSession = async (sub) =>
      (await as(sub, { method: "tools/call", params: { name } })).json.result.content[0].text;
    const hers = await serverSession("ada");
    assert.notEqual(await serverSession("alan"), hers);
    assert.equal(await serverSession("ada"), hers);
  },

  async "an MCP session's id works for its person alone"(world) {
    const as = mcpClient(world);
    const session = { "mcp-session-id": (await as("ada", INITIALIZE)).headers["mcp-session-id"] };
    assert.deepEqual(
      [(await as("ada", { method: "ping" }, session)).status, (await as("alan", { method: "ping" }, session)).status],
      [200, 404],
    );
  },

  async "an MCP stream ends with its token"(world) {
    await world.reload({ identity: { issuers: [{ ...world.first, clock_skew_ms: 0 }] } });
    const {
      headers: { "mcp-session-id": id },
    } = await post(world, "/mcp/tools", INITIALIZE, await world.issuer.token());
    const listen = async () =>
      send(world, "GET", "/mcp/tools", {
        key: await world.issuer.token({ exp: nowS() + 2 }),
        headers: { accept: "text/event-stream", "mcp-session-id": id },
        signal: AbortSignal.timeout(20000),
      });
    await eventually(async () => (await listen()).status === 200, "a stream begins in time, and ends", 60000);
    await world.reload();
  },

  async "an HTTP project's WebSocket and stream end with their token, and a response with a length does not"(world) {
    const peer = new WebSocketServer({ host: "127.0.0.1", port: 0 });
    await once(peer, "listening");
    const routes = [
      { name: "socket", path: "/socket", upstreams: [`http://127.0.0.1:${peer.address().port}`] },
      { name: "rest", upstreams: [world.b.url] },
    ];
    await world.reload({
      identity: { issuers: [{ ...world.first, clock_skew_ms: 0 }] },
      projects: [{ id: "web", kind: "http", routes }],
    });
    const download = {};
    world.b.handle = ({ url }, response) =>
      (url === "/sized" ? (download.response = response.setHeader("content-length", 2)) : response).write("a");
    const [socket, stream, sized] = await eventually(
      async () => {
        const key = await world.issuer.token({ exp: nowS() + 3 }),
          get = async (path) => (await once(open(world, "GET", path, { key }).end(), "response"))[0];
        const opened = [
          await connect(world, "/api/web/socket", { key }),
          await get("/api/web/stream"),
          await get("/api/web/sized"),
        ];
        return opened[2].statusCode === 200 && opened;
      },
      "all begin in time",
      60000,
    );
    stream.on("error", () => {}).resume();
    await eventually(() => socket.readyState === socket.CLOSED && stream.destroyed, "both end", 20000);
    download.response.end("b");
    assert.deepEqual([stream.complete, (await sized.toArray()).join("")], [false, "ab"]);
    await eventually(
      async () => (await receipt(world, socket)).error?.code === "expired_token",
      "the receipt says why",
    );
    peer.close();
    await world.reload();
  },

  async "a token follows its key's state, and keys without a secret are revoked one by one"(world) {
    const token = await world.issuer.token({ groups: [], "https://example.com/spare": true }),
      path = `/admin/keys/${await keyId(world, "spare")}`;
    for (const [method, body, wanted] of [
      ["PATCH", { disabled: true }, "401 disabled_api_key"],
      ["PATCH", { disabled: false }, "200"],
      ["DELETE", undefined, "401 revoked_api_key"],
    ]) {
      await admin(world, method, path, body);
      assert.equal(outcome(await ask(world, token)), wanted);
    }
    assert.equal(outcome(await ask(world, await world.issuer.token())), "200");
    assert.equal(outcome(await ask(world, await keyId(world, "staff"))), "401 invalid_api_key");
  },

  async "claims give roles, and the audit log names the person"(world) {
    const as = (groups) => world.issuer.token({ groups, email: "ada@example.com" });
    const create = async (groups) => post(world, "/admin/keys", { name: "by a person" }, await as(groups));
    assert.deepEqual(
      [outcome(await create(["engineering"])), outcome(await create(["finance"]))],
      ["403 role_missing", "403 role_missing"],
    );
    const { json: me } = await send(world, "GET", "/admin/me", { key: await as(["finance"]) });
    assert.deepEqual([me.name, me.role], ["ada@example.com", "viewer"]);
    const { json: key } = await create(["finance", "platform"]);
    const record = (await admin(world, "GET", "/admin/audit")).json.data.find((row) =>
      JSON.stringify(row).includes(key.id),
    );
    assert.deepEqual(record.actor, { kind: "person", id: "ada", name: "ada@example.com", role: "admin", bounds: null });
  },

  async "a rule may name a key of the admin API, and a reload applies to tokens that were seen"(world) {
    const { json: key } = await admin(world, "POST", "/admin/keys", { name: "made" }),
      token = await world.issuer.token();
    const rules = (keys) =>
      world.reload({ identity: { issuers: [{ ...world.first, keys: [...keys, ...RULES.keys] }] } });
    assert.equal((await ask(world, token)).status, 200);
    await rules([{ claim: "sub", value: "ada", key: key.id }]);
    assert.equal((await receipt(world, await ask(world, token))).key_id, key.id);
    const other = { issuer: world.other.url, audience: "tollgate", user_prefix: `${world.other.url}#`, ...RULES };
    await world.reload({ identity: { issuers: [other] } });
    assert.equal(outcome(await ask(world, token)), "401 invalid_token");
    await world.reload();
  },

  async "an MCP project names its issuer, and a token for it works nowhere else"(world) {
    const origin = `http://127.0.0.1:${world.port}`,
      path = "/.well-known/oauth-protected-resource/mcp/tools";
    const challenge = async (key, headers) =>
      (await post(world, "/mcp/tools", INITIALIZE, key, { headers })).headers["www-authenticate"];
    assert.equal(
      await challenge(null),
      `Bearer realm="tollgate", resource_metadata="${origin}${path}", scope="openid profile email"`,
    );
    assert.match(await challenge(await world.issuer.token({ exp: 1 })), /error="invalid_token", resource_metadata=/);
    assert.match(
      await challenge(null, { host: "gateway.example", "x-forwarded-proto": "https" }),
      /"https:\/\/gateway.example\/.well/,
    );
    assert.equal(await challenge(null, { host: "a".repeat(300) }), 'Bearer realm="tollgate"');
    assert.deepEqual((await send(world, "GET", path, { key: null })).json, {
      resource: `${origin}/mcp/tools`,
      authorization_servers: [world.issuer.url, world.other.url],
      scopes_supported: ["openid", "profile", "email"],
      bearer_methods_supported: ["header"],
    });
    const token = await world.issuer.token({ aud: `${origin}/mcp/tools`, groups: ["engineering", "platform"] });
    assert.equal((await post(world, "/mcp/tools", INITIALIZE, token)).status, 200);
    for (const elsewhere of ["/mcp/other", CHAT, "/admin/keys"])
      assert.equal((await post(world, elsewhere, INITIALIZE, token)).status, 401);
  },

  async "a project's URL confines its tokens, whatever follows its id"(world) {
    const audience = ["/", "//", "?a=/b", "/#a"].map((end) => `https://gateway.example/mcp/tools${end}`);
    await world.reload({ identity: { issuers: [{ ...world.first, audience }] } });
    for (const aud of audience) {
      const token = await world.issuer.token({ aud, groups: ["engineering", "platform"] });
      const answers = [
        await post(world, "/mcp/tools", INITIALIZE, token),
        await ask(world, token),
        await send(world, "GET", "/admin/keys", { key: token }),
      ];
      assert.deepEqual(
        answers.map(({ status }) => status),
        [200, 401, 401],
        aud,
      );
    }
    await world.reload();
  },

  async "expired tokens lock no address out, as unknown keys do"(world) {
    const from = { localAddress: "127.0.0.9" },
      expired = await world.issuer.token({ exp: 1 });
    for (let n = 0; n < 50; n++) assert.equal(outcome(await ask(world, expired, from)), "401 expired_token");
    assert.equal(outcome(await ask(world, "unknown", from)), "401 invalid_api_key");
    await eventually(
      async () => (await ask(world, crypto.randomUUID(), from)).code === "locked_out",
      "the address is locked out",
      60000,
    );
    assert.equal(outcome(await ask(world, await world.issuer.token(), from)), "200");
  },

  async "a key that looks like a token is a key, and the master key is told to get one"(world) {
    assert.equal(outcome(await ask(world, "ey.looks.like-a-token")), "200");
    assert.match((await ask(world, MASTER_KEY)).json.error.message, /needs a virtual key/);
  },
};

export const suites = [suite("use", use)];
