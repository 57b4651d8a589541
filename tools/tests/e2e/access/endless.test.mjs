// A call without an end stops when its start would be refused, and no sooner: each such call, with each change.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { WebSocket, WebSocketServer } from "ws";
import { admin } from "../support/admin.mjs";
import { issue } from "../support/certificates.mjs";
import { open } from "../support/client.mjs";
import { freePort, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { Client, secretOf } from "../support/mcp_client.mjs";
import { MODERN, startMcpServer, tool } from "../support/mcp_server.mjs";
import { connect, socketSettings } from "../support/sockets.mjs";

// Its responses never end. While `gate` is set, they wait for it before they begin.
async function startUpstream() {
  const upstream = { gate: null, waiting: 0 },
    sockets = new WebSocketServer({ noServer: true });
  const pass = () => upstream.gate && ++upstream.waiting && upstream.gate;
  const server = http.createServer(async (_, response) => {
    await pass();
    response.write("open");
  });
  server.on("upgrade", (request, socket, head) =>
    sockets.handleUpgrade(request, socket, head, (opened) => opened.on("error", () => {})),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(upstream, {
    url: `http://127.0.0.1:${server.address().port}`,
    close() {
      for (const socket of sockets.clients) socket.terminate();
      server.close().closeAllConnections();
    },
  });
}

const socketAt = (path) => async (world, key) => {
  const socket = await connect(world, path, { key });
  assert.ifError(socket.error);
  return { ended: socket.ended, close: () => socket.terminate() };
};

const CALLS = {
  socket: socketAt("/api/web/live"),
  async stream(world, key) {
    const request = open(world, "GET", "/api/web/live", { key, agent: false }).end(),
      [response] = await once(request, "response");
    assert.equal(response.statusCode, 200);
    return {
      ended: new Promise((closed) =>
        response
          .on("error", () => {})
          .on("close", closed)
          .resume(),
      ),
      close: () => request.destroy(),
    };
  },
  realtime: socketAt("/v1/realtime?model=voice"),
  responses: socketAt("/v1/responses"),
  async mcp(world, key) {
    const stream = await new Client(`http://127.0.0.1:${world.port}`, "tools", MODERN, {
      headers: { authorization: `Bearer ${key}` },
    }).listen();
    assert.equal(stream.status, 200);
    return stream;
  },
};
const ALL = Object.keys(CALLS),
  ROUTE = ["socket", "stream"];
const PATIENT = { idle_timeout_ms: 600000 }; // or a route's calls would end by themselves while a test waits

async function settingsOf(world) {
  const upstream = (world.upstream = await startUpstream()),
    server = await startMcpServer({ tools: [tool("t")] }),
    issuer = (world.issuer = await startIssuer());
  const settings = await socketSettings(world);
  const at = (file) => `${world.folder}/${file}`,
    secure = `127.0.0.1:${await freePort()}`;
  for (const name of ["localhost", "agent"]) issue(world.folder, name);
  world.certified = () =>
    new WebSocket(`wss://${secure}/api/web/live`, {
      servername: "localhost",
      ca: fs.readFileSync(at("issuer.pem")),
      cert: fs.readFileSync(at("agent.pem")),
      key: fs.readFileSync(at("agent.key")),
    });
  world.closers.push(upstream, server, issuer);
  world.changed = ({ key, workspace, route, voice, web = [{}], tools = [{}], issued, ...more } = {}) => ({
    ...settings,
    shards: 1,
    durability: "process",
    listen: [
      { address: `127.0.0.1:${world.port}` },
      { address: secure, tls: { cert: at("localhost.pem"), key: at("localhost.key"), client_ca: at("issuer.pem") } },
    ],
    models: settings.models.map((model) => (model.id === "voice" ? { ...model, ...voice } : model)),
    private_networks: { allow: ["127.0.0.1"] },
    workspaces: [{ id: "default", ...workspace }],
    keys: [
      { name: "app", secret: secretOf("app"), client_certificate: { name: "agent" }, ...key },
      { name: "spare", secret: secretOf("spare") },
    ],
    identity: { issuers: [{ issuer: issuer.url, audience: "tollgate", keys: [{ key: "app" }], ...issued }] },
    projects: [
      ...tools.map(() => ({ id: "tools", kind: "mcp", servers: [{ name: "s", url: server.url }] })),
      ...web.map(() => ({
        id: "web",
        kind: "http",
        routes: [{ name: "live", path: "/live", upstreams: [upstream.url], ...PATIENT, ...route }],
      })),
    ],
    ...more,
  });
  return world.changed();
}

// Opens every call, and expects that `change` ends those in `ending`. The gateway checks all of them in one turn, and MCP's streams soon after.
async function expectEnds(world, key, change, ending) {
  const calls = await Promise.all(ALL.map((name) => CALLS[name](world, key))),
    ended = new Set();
  for (const [index, call] of calls.entries())
    call.ended.then(
      () => ended.add(ALL[index]),
      () => {},
    );
  try {
    await change();
    await until(() => ending.every((name) => ended.has(name)), `the end of ${ending}`);
    await admin(world, "GET", "/healthz");
    assert.deepEqual(
      ALL.filter((name) => ended.has(name)),
      ending,
    );
  } finally {
    for (const call of calls) call.close();
    await world.reload(world.changed());
  }
}

// Each is a change of the file, and the calls that it ends.
const CHANGES = {
  "a key's endpoints": [{ key: { endpoints: ["tools/*"] } }, ROUTE],
  "a removed project": [{ web: [] }, ROUTE],
  "a removed project of tools": [{ tools: [] }, ["mcp"]],
  "a route's path": [{ route: { path: "/other" } }, ROUTE],
  "a route's methods": [{ route: { methods: ["POST"] } }, ROUTE],
  "a key's scopes, without endpoints": [{ key: { scopes: ["realtime", "responses"] } }, [...ROUTE, "mcp"]],
  "a key's scopes, with only endpoints": [{ key: { scopes: ["endpoints"] } }, ["realtime", "responses"]],
  "a key's addresses": [{ key: { allow_ips: ["192.0.2.0/24"] } }, ALL],
  "a workspace's addresses": [{ workspace: { allow_ips: ["192.0.2.0/24"] } }, ALL],
  "a key's models": [{ key: { models: ["m"] } }, ["realtime"]],
  "a workspace's blocked models": [{ workspace: { routing: { blocked_models: ["voice"] } } }, ["realtime"]],
  "a model's name": [{ voice: { id: "renamed" } }, ["realtime"]],
  "a model's capabilities": [{ voice: { capabilities: ["chat"] } }, ["realtime"]],
  "guardrails on responses": [{ workspace: { guardrails: { pii_responses: true } } }, ["realtime"]],
  "a workspace's residency": [{ workspace: { residency: "eu" } }, ["realtime"]],
  "the gateway's blocked providers": [{ routing: { blocked_providers: ["openai"] } }, ["realtime"]],
};

const tests = {
  ...Object.fromEntries(
    Object.entries(CHANGES).map(([name, [change, ending]]) => [
      name,
      (world) => expectEnds(world, secretOf("app"), () => world.reload(world.changed(change)), ending),
    ]),
  ),

  async "a token that stands for another key, or for none"(world) {
    for (const [change, ending] of [
      [{ issued: { keys: [{ key: "spare" }] } }, ALL],
      [{ issued: { audience: "other" } }, ALL],
      CHANGES["a key's models"],
    ])
      await expectEnds(world, await world.issuer.token(), () => world.reload(world.changed(change)), ending);
  },

  async "a certificate that stands for the key no longer"(world) {
    const socket = world.certified();
    await once(socket, "open");
    await expectEnds(world, secretOf("app"), () => world.reload(world.changed(CHANGES["a key's models"][0])), [
      "realtime",
    ]);
    assert.equal(socket.readyState, WebSocket.OPEN);
    await world.reload(world.changed({ key: { client_certificate: { name: "another" } } }));
    await until(() => socket.readyState === WebSocket.CLOSED, "the socket's end");
  },

  async "a change through the admin API"(world) {
    for (const [name, change] of Object.entries({
      moved: { allow_ips: ["192.0.2.0/24"] },
      disabled: { disabled: true },
    })) {
      const { id, secret } = (await admin(world, "POST", "/admin/keys", { name })).json;
      await expectEnds(world, secret, () => admin(world, "PATCH", `/admin/keys/${id}`, change), ALL);
    }
  },

  async "a secret that a rotation has ended, but not one that still works"(world) {
    const { id, secret } = (await admin(world, "POST", "/admin/keys", { name: "rotated" })).json;
    let newest = secret;
    const rotate = async (overlap_seconds) =>
      (newest = (await admin(world, "POST", `/admin/keys/${id}/rotate`, { overlap_seconds })).json.secret);
    await expectEnds(world, secret, () => rotate(0), ALL);

    const replaced = newest;
    await rotate(3600);
    const honest = await CALLS.realtime(world, newest);
    let isOpen = true;
    honest.ended.then(() => (isOpen = false));
    await expectEnds(world, replaced, () => world.reload(world.changed(CHANGES["a route's path"][0])), ROUTE);
    await expectEnds(
      world,
      replaced,
      () => admin(world, "PATCH", `/admin/keys/${id}`, { previous_secret_until: null }),
      ALL,
    );
    assert.ok(isOpen);
    honest.close();
  },

  async "a replaced secret whose overlap runs out"(world) {
    const { id, secret } = (await admin(world, "POST", "/admin/keys", { name: "overlapping" })).json;
    const before = await CALLS.socket(world, secret);
    await admin(world, "POST", `/admin/keys/${id}/rotate`, { overlap_seconds: 2 });
    const during = await connect(world, "/v1/realtime?model=voice", { key: secret }); // refused, on a very slow host
    let ended = during.error ? 1 : 0;
    for (const call of [before, during]) call.ended?.then(() => ended++);
    await until(() => ended >= 2, "the end of both sockets");
  },

  async "a change of a workspace through the admin API"(world) {
    await admin(world, "POST", "/admin/workspaces", { id: "made" });
    const { secret } = (await admin(world, "POST", "/admin/keys", { name: "made", workspace: "made" })).json;
    const session = await CALLS.realtime(world, secret),
      socket = await CALLS.responses(world, secret);
    await admin(world, "PATCH", "/admin/workspaces/made", { allow_ips: ["192.0.2.0/24"] });
    await Promise.all([session.ended, socket.ended]);
  },

  async "a project that is deleted through the admin API"(world) {
    await admin(world, "POST", "/admin/projects", {
      id: "made",
      kind: "http",
      routes: [{ name: "live", upstreams: [world.upstream.url], ...PATIENT }],
    });
    const socket = await socketAt("/api/made/live")(world, secretOf("app"));
    await admin(world, "DELETE", "/admin/projects/made");
    await socket.ended;
  },

  async "a change while the upstream has not responded yet"(world) {
    const { promise, resolve } = Promise.withResolvers(),
      witness = await CALLS.socket(world, secretOf("app"));
    let ended = 0;
    witness.ended.then(() => ended++);
    world.upstream.gate = promise;
    CALLS.stream(world, secretOf("app"))
      .then((call) => call.ended)
      .then(() => ended++);
    await until(() => world.upstream.waiting, "the request");
    await world.reload(world.changed({ web: [] }));
    await until(() => ended === 1, "the check after the change");
    resolve();
    await until(() => ended === 2, "the stream's end");
  },
};

export const suites = [{ name: "endless calls", open: (build) => openProjects(build, settingsOf), tests }];
