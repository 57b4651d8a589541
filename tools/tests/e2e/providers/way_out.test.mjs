// What every kind of call does on its way to an upstream: it waits for a token, renews a rejected one, and says why it could not connect.
// Each situation meets each kind. Every test has its own upstream, providers and identity, so it inherits no token, list, breaker or batch.
import assert from "node:assert/strict";
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { metric } from "../support/admin.mjs";
import { fileOf, line, request } from "../support/batch_world.mjs";
import { issue } from "../support/certificates.mjs";
import { openCloud } from "../support/cloud.mjs";
import { certificateIn, startGuardedUpstream } from "../support/guarded_upstream.mjs";
import { KEY, chat, eventually } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { oauth2Of } from "../support/identities.mjs";
import { Client } from "../support/mcp_client.mjs";
import { MODERN } from "../support/mcp_server.mjs";
import { connect } from "../support/sockets.mjs";

// All credentials have the same identity, so they share one token. Another `scope` makes another identity.
// Only the kinds of MCP get a server, since the gateway fetches its tools by itself.
function settingsOf({ cloud, upstream, number, usesMcp }, { scope = "first", proxy } = {}) {
  const identity = oauth2Of(cloud, { scope, audience: `test-${number}` }),
    way = { tls: { ca: cloud.ca }, proxy };
  const provider = (name, kind, path) => ({
    name: `${name}-${number}`,
    kind,
    base_url: upstream.url + path,
    credentials: [{ identity }],
    ...way,
  });
  const model = (id, name, upstream_model) => ({
    id,
    provider: `${name}-${number}`,
    upstream_model,
    price: { input: 1, output: 1 },
  });
  return {
    providers: [
      provider("openai", "openai", "/openai/v1"),
      provider("anthropic", "anthropic", "/anthropic/v1"),
      provider("voice", "openai", "/v1"),
    ],
    models: [
      model("gpt", "openai", "up-gpt"),
      model("claude", "anthropic", "up-claude"),
      model("voice", "voice", "gpt-realtime"),
    ],
    projects: [
      { id: "web", kind: "http", routes: [{ name: "all", upstreams: [upstream.url], identity, ...way }] },
      {
        id: "tools",
        kind: "mcp",
        servers: usesMcp ? [{ name: "s", url: `${upstream.url}/mcp`, identity, ...way }] : [],
      },
    ],
  };
}

const tokensFetched = ({ gateway, number }, count) =>
  eventually(
    async () =>
      (await metric(gateway, `tollgate_credential_renewals_total{credential="openai-${number}/default"}`)) >= count,
    `the gateway has token ${count}`,
  );

// ---- the kinds of call: each resolves with its `status`, and with the `code` and `message` of an error ----

async function ask({ port }, method, path, body, headers) {
  const isForm = body instanceof FormData;
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method,
    body: isForm ? body : JSON.stringify(body),
    headers: { authorization: `Bearer ${KEY}`, ...(!isForm && { "content-type": "application/json" }), ...headers },
  });
  const text = await response.text(),
    json = text.startsWith("{") ? JSON.parse(text) : {};
  return { status: response.status, id: json.id, code: json.error?.code, message: json.error?.message };
}

function upload(gateway, purpose, file) {
  const form = new FormData();
  form.set("purpose", purpose);
  form.set("file", file);
  return ask(gateway, "POST", "/v1/files", form);
}

const uploadLines = (gateway) => upload(gateway, "batch", fileOf([line("a")]));

async function askMcp({ port }, method, name, check) {
  const { status, result, error } = await new Client(`http://127.0.0.1:${port}`, "tools", MODERN, {
    key: "demo",
  }).request(method, { name, arguments: {} });
  if (!error) check(result);
  return { status, code: error && `${error.code} ${error.message.split(":")[0]}`, message: error?.message };
}

const callTool = (gateway) =>
  askMcp(gateway, "tools/call", "s_echo", ({ content }) => assert.equal(content[0].text, "echo"));
const getPrompt = (gateway) =>
  askMcp(gateway, "prompts/get", "s_greet", ({ description }) => assert.equal(description, "greeting"));

async function openSession(gateway) {
  const socket = await connect(gateway, "/v1/realtime?model=voice");
  if (socket.status) return { status: socket.status, code: socket.error.code, message: socket.error.message };
  await socket.until("session.created");
  socket.close();
  await socket.ended;
  return { status: 200 };
}

// `before` is a call that has to succeed first, and `call` gets its result. `unreachable` is the client's status and code if no connection
// is made, and `rejected` if the upstream accepts no token. A body that is `streamed` cannot be sent again.
const FAILED = [502, "upstream_error"],
  MCP_FAILED = [200, "-32603 upstream_error"];
const KINDS = {
  "a model call": {
    call: (gateway) => ask(gateway, "POST", "/v1/chat/completions", chat("gpt")),
    rejected: [502, "upstream_auth_error"],
  },
  "an HTTP call": {
    call: (gateway) => ask(gateway, "GET", "/api/web/thing"),
    unreachable: [502, "upstream_unreachable"],
    rejected: [401, "invalid_api_key"],
  },
  "a tool call": { usesMcp: true, before: callTool, call: callTool, unreachable: MCP_FAILED, rejected: MCP_FAILED },
  "a prompt that needs the server's list first": {
    usesMcp: true,
    before: callTool,
    call: getPrompt,
    unreachable: MCP_FAILED,
    rejected: MCP_FAILED,
  },
  "a realtime handshake": { call: openSession },
  "retrieving a file": { before: uploadLines, call: (gateway, { id }) => ask(gateway, "GET", `/v1/files/${id}`) },
  "creating a batch": {
    before: uploadLines,
    call: (gateway, { id }) =>
      ask(gateway, "POST", "/v1/batches", {
        input_file_id: id,
        endpoint: "/v1/chat/completions",
        completion_window: "24h",
      }),
  },
  "uploading a file": {
    streamed: true,
    call: (gateway) => upload(gateway, "user_data", new File([Buffer.alloc(2000000)], "large.bin")),
  },
  "uploading Anthropic's batch": {
    streamed: true,
    call: (gateway) =>
      ask(gateway, "POST", "/v1/messages/batches", { requests: [request("a")] }, { "anthropic-version": "2023-06-01" }),
  },
};

// ---- the situations ----

const expectSuccess = (result) =>
  assert.deepEqual([result.status, result.code], [200, undefined], JSON.stringify(result));
const expectError = (result, expected = FAILED) =>
  assert.deepEqual([result.status, result.code], expected, JSON.stringify(result));

function expectCause(result, kind, cause) {
  expectError(result, kind.unreachable);
  assert.ok(result.message.includes(cause), `"${result.message}" does not say "${cause}"`);
}

// How long a gateway that does not wait gets to show that. A gateway that waits passes with any value.
const CHANCE_TO_FAIL_MS = 50;

const SITUATIONS = {
  async "waits for the first token"({ world, gateway, call }) {
    const issuer = Promise.withResolvers();
    let hasEnded = false;
    world.cloud.gate = issuer.promise;
    await gateway.reload(settingsOf(world, { scope: "second" }));
    const result = call().finally(() => (hasEnded = true));
    // The request for the metrics counts too.
    await eventually(
      async () => hasEnded || (await metric(gateway, "tollgate_requests_in_flight")) >= 1,
      "the call has reached the gateway",
    );
    await Promise.race([result, sleep(CHANCE_TO_FAIL_MS)]);
    issuer.resolve();
    expectSuccess(await result);
    assert.deepEqual(
      new Set(world.upstream.seen.map(({ token }) => world.cloud.issued.get(token).owner)),
      new Set(["client second"]),
    );
  },

  async "renews a rejected token, and succeeds"({ world, kind, call }) {
    const { cloud, upstream } = world;
    cloud.revoke("client first");
    if (kind.streamed) {
      expectError(await call(), kind.rejected);
      await tokensFetched(world, 2);
      assert.equal(upstream.seen.length, 1);
    }
    expectSuccess(await call());
    const [first, second, ...later] = upstream.seen;
    assert.deepEqual(
      [first.accepted, second.accepted, second.method, second.url],
      [false, true, first.method, first.url],
    );
    assert.ok(later.every(({ accepted }) => accepted));
  },

  async "tries only one new token"({ world: { upstream }, kind, call }) {
    upstream.rejectsAll = true;
    expectError(await call(), kind.rejected);
    const tokens = upstream.seen.map(({ token }) => token),
      count = kind.streamed ? 1 : 2;
    assert.deepEqual({ requests: tokens.length, tokens: new Set(tokens).size }, { requests: count, tokens: count });
  },

  async "says that the certificate is not trusted"({ world, kind, call }) {
    world.upstream.showCertificate(world.untrusted);
    expectCause(await call(), kind, "the peer's certificate was issued by nobody who is trusted");
  },

  async "says that the proxy refused the tunnel"({ world, gateway, kind, call }) {
    const { proxy } = world.upstream;
    await gateway.reload(settingsOf(world, { proxy: `http://${proxy.address}` }));
    if (kind.before) expectSuccess(await kind.before(gateway));
    proxy.refuses = true;
    expectCause(await call(), kind, `proxy ${proxy.address} refused the tunnel (status 403)`);
  },
};

async function meet(shared, situation, kind) {
  const world = {
      ...shared,
      number: ++shared.testCount,
      usesMcp: kind.usesMcp,
      upstream: await startGuardedUpstream(shared.cloud, shared.trusted),
    },
    { gateway } = world;
  world.cloud.gate = null;
  try {
    await gateway.reload(settingsOf(world));
    await tokensFetched(world, 1);
    const earlier = await kind.before?.(gateway);
    if (earlier) expectSuccess(earlier);
    // After a server's first list, the gateway subscribes to its changes. That request can arrive after the first call has ended.
    if (kind.usesMcp) await eventually(world.upstream.hasMcpSubscriber, "the gateway has subscribed to the MCP server");
    world.upstream.seen.length = 0;
    await situation({ world, gateway, kind, call: () => kind.call(gateway, earlier) });
  } finally {
    world.upstream.close();
  }
}

async function open(build) {
  const gateway = await openProjects(build, () => ({ shards: 1 })),
    { folder } = gateway;
  const cloud = await openCloud(folder),
    other = fs.mkdtempSync(`${folder}/other-`);
  issue(other, "localhost", { names: "IP:127.0.0.1" });
  gateway.closers.push(cloud);
  return {
    gateway,
    cloud,
    testCount: 0,
    trusted: certificateIn(folder),
    untrusted: certificateIn(other),
    close: gateway.close,
  };
}

const tests = Object.fromEntries(
  Object.entries(SITUATIONS).flatMap(([does, situation]) =>
    Object.entries(KINDS).map(([name, kind]) => [`${name} ${does}`, (world) => meet(world, situation, kind)]),
  ),
);

export const suites = [{ name: "the way out", open, tests }];
