// Under a limit of 1 GiB on the process, one key holds all the memory that it can, in every way that there is. It gets 429,
// another workspace's request of 8 MiB is served meanwhile, and every byte is given back.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { metric } from "../support/admin.mjs";
import { freePort, start, temporaryFolder, until } from "../support/harness.mjs";
import { Client, mcpConfiguration, secretOf } from "../support/mcp_client.mjs";
import { LEGACY, startMcpServer, tool } from "../support/mcp_server.mjs";
import { chatAnswer } from "../support/own_provider.mjs";
import { skip } from "../support/skip.mjs";
import { connect } from "../support/sockets.mjs";

const CHAT = "/v1/chat/completions",
  RESPONSES = "/v1/responses",
  MIB = 1 << 20;
const TRIES_MAX = 100; // of 15 MiB each, which is more than the limit
const HOG = secretOf("hog"),
  LARGE = "a".repeat(15 * MIB);
const saying = (model, content, more) =>
  Buffer.from(JSON.stringify({ model, messages: [{ role: "user", content }], ...more }));
const LARGE_ANSWER = Buffer.from(JSON.stringify(chatAnswer(LARGE)));
const MESSAGE = {
  id: "msg_1",
  type: "message",
  role: "assistant",
  model: "m",
  content: [{ type: "text", text: "Hello." }],
  stop_reason: "end_turn",
  usage: { input_tokens: 1, output_tokens: 1 },
};
const chunk = (content) =>
  `data: ${JSON.stringify({ id: "c", object: "chat.completion.chunk", model: "m", choices: [{ index: 0, delta: { content } }] })}\n\n`;

// The first part of a path says what it does. It keeps no body.
async function startProvider() {
  const provider = { waiting: [] };
  const answer = (request, response) =>
    response
      .setHeader("content-type", "application/json")
      .end(JSON.stringify(request.url.endsWith("/messages") ? MESSAGE : chatAnswer("Hello.")));
  const ways = {
    fast: answer,
    slow: (request, response) => provider.waiting.push(() => answer(request, response)),
    begun(request, response) {
      response.setHeader("content-type", "text/event-stream").write(chunk("Hello"));
      provider.waiting.push(() => response.destroy());
    },
    large: (request, response) => response.setHeader("content-type", "application/json").end(LARGE_ANSWER),
  };
  const server = http.createServer({ keepAliveTimeout: 0 }, (request, response) =>
    request.resume().on("end", () => ways[request.url.split("/")[1]](request, response)),
  );
  await once(server.listen(0, "127.0.0.1", 1024), "listening");
  return Object.assign(provider, { server, ways: Object.keys(ways), url: `http://127.0.0.1:${server.address().port}` });
}

const opener = (wrapper) => async (build) => {
  const provider = await startProvider(),
    dataDir = temporaryFolder(),
    port = await freePort(),
    file = path.join(dataDir, "tollgate.yaml");
  const wait = () => new Promise((resolve) => provider.waiting.push(() => resolve("done")));
  const ask = async (_, call) =>
    JSON.stringify(
      await call.ask("elicitation/create", { message: "?", requestedSchema: { type: "object", properties: {} } }),
    );
  const mcp = await startMcpServer({ revision: LEGACY, tools: [tool("wait", wait), tool("ask", ask)] });
  const providers = provider.ways.flatMap((way) =>
    [
      ["openai", "/v1"],
      ["anthropic", ""],
    ].map(([kind, rest]) => ({
      name: `${way}-${kind}`,
      kind: kind.replace("openai", "openai_compatible"),
      base_url: `${provider.url}/${way}${rest}`,
      credentials: [{ api_key: "upstream" }],
    })),
  );
  fs.writeFileSync(
    file,
    mcpConfiguration(port, path.join(dataDir, "data"), {
      providers,
      models: providers.map(({ name }) => ({ id: name, provider: name, price: { input: 1, output: 1 } })),
      workspaces: [{ id: "default" }, { id: "other" }],
      keys: { hog: {}, other: { workspace: "other" } },
      projects: { tools: [{ name: "s", server: mcp }] },
      log: { access: false },
      http: { overload_delay_ms: 600000, memory_wait_ms: 0 }, // memory.test.mjs has the waits
    }),
    { mode: 0o600 },
  );
  const [program, ...args] = [...wrapper, `${build}/tollgate`, "run", "-c", file];
  const { child } = await start(program, args, { ready: /; ready("\})?\n/ });
  async function close() {
    provider.server.close().closeAllConnections();
    await mcp.close();
    child.kill("SIGTERM");
    assert.equal((await child.ended).code, 0, child.output().slice(-4000));
    fs.rmSync(dataDir, { recursive: true });
  }
  return { port, base: `http://127.0.0.1:${port}`, provider, mcp, child, clients: [], close };
};

const heldBytes = (world, workspace = "default") =>
  metric(world, `tollgate_held_bytes{workspace="${workspace}"}`, { absent: 0 });
const mappedBytes = ({ child }) =>
  1024 * fs.readFileSync(`/proc/${child.pid}/status`, "utf8").match(/VmData:\s+(\d+)/)[1];

// `head` has the status line and what came with it. The client reads no more than that.
function send(world, target, body, { key = HOG, bytes = body.length, headers = {} } = {}) {
  const localAddress = key === HOG ? "127.0.0.1" : "127.0.0.2";
  const socket = net.connect({ port: world.port, host: "127.0.0.1", localAddress }).on("error", () => {}),
    client = { socket, head: null };
  const lines = Object.entries({
    host: "a",
    authorization: `Bearer ${key}`,
    "content-type": "application/json",
    "content-length": bytes,
    ...headers,
  });
  socket.write(`POST ${target} HTTP/1.1\r\n${lines.map(([name, value]) => `${name}: ${value}\r\n`).join("")}\r\n`);
  socket.write(body);
  socket.once("data", (data) => (client.head = socket.pause() && data.toString("latin1", 0, 2048)));
  socket.on("close", () => (client.head ??= "closed without a response"));
  world.clients.push(socket);
  return client;
}

const headOf = (client) => until(() => client.head, "a response");

// Resolves with the response's head if it comes before the call has reached what keeps it waiting.
async function sendUntilWaiting(world, ...request) {
  const before = world.provider.waiting.length,
    client = send(world, ...request);
  await until(() => client.head || world.provider.waiting.length > before, "the call waits, or is refused");
  return client;
}

const refusalIn = ({ head }) => (head?.startsWith("HTTP/1.1 200") ? null : head);

// A workspace's only request is never refused, so this one has another that waits. Line ends make a text costlier to parse.
const OTHERS_BODIES = ["fast-openai", "fast-anthropic"].map((model) =>
  saying(model, `${"a".repeat(62)}\n`.repeat((8 * MIB) / 64)),
);
async function expectOtherServed(world) {
  const key = secretOf("other");
  if (!(await heldBytes(world, "other")))
    assert.equal((await sendUntilWaiting(world, CHAT, saying("slow-openai", LARGE.slice(0, 1e6)), { key })).head, null);
  for (const body of OTHERS_BODIES) assert.match(await headOf(send(world, CHAT, body, { key })), /^HTTP\/1.1 200/);
}

// `hold` returns a refusal, or nothing if the gateway has taken its bytes.
async function expectShare(world, hold, refusal = /^HTTP\/1.1 429.*retry-after: 1.*held_per_workspace/is) {
  let count = 0,
    refused;
  while (count < TRIES_MAX && !(refused = await hold())) count++;
  await expectOtherServed(world);
  assert.match(refused ?? "nothing was refused", refusal);
  assert.ok(count > 0, "an empty workspace refused its first request");
  assert.ok((await heldBytes(world)) >= count * 8 * MIB);
}

const givingBack = (tests) =>
  Object.fromEntries(
    Object.entries(tests).map(([name, test]) => [
      name,
      async (world) => {
        try {
          await test(world);
        } finally {
          for (const client of world.clients.splice(0)) client.destroy();
          await until(async () => {
            for (const answer of world.provider.waiting.splice(0)) answer();
            return (
              (await metric(world, "tollgate_requests_in_flight")) === 0 &&
              (await heldBytes(world)) + (await heldBytes(world, "other")) === 0
            );
          }, "every byte is given back");
          world.mcp.requests.length = 0;
        }
      },
    ]),
  );

async function openSocket(world) {
  const socket = await connect(world, RESPONSES, { key: HOG });
  world.clients.push({ destroy: () => socket.terminate() });
  return socket;
}

// A masked text frame of 32 MiB, whose mask changes nothing.
const FRAME_HEAD = Buffer.from([0x81, 0xff, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0]);
const mcpClient = (world) =>
  new Client(world.base, "tools", LEGACY, { key: "hog", capabilities: { elicitation: {} } }).connect();
const mcpHeaders = ({ session }) => ({
  accept: "application/json, text/event-stream",
  "mcp-protocol-version": LEGACY,
  "mcp-session-id": session,
});

const limited = {
  async "bodies and messages that are only announced take little"(world) {
    const before = mappedBytes(world),
      clients = [];
    for (let i = 0; i < 100; i++) {
      clients.push(send(world, CHAT, "{", { bytes: 32 * MIB }));
      (await openSocket(world))._socket.write(Buffer.concat([FRAME_HEAD, Buffer.from("{")]));
    }
    const grown = mappedBytes(world) - before;
    await expectOtherServed(world);
    assert.ok(grown < 32 * MIB, `${grown} bytes`);
    for (const { head } of clients) assert.match(head ?? "held_per_workspace", /held_per_workspace/);
  },

  "bodies that stall": (world) =>
    expectShare(world, async () => {
      const before = await heldBytes(world),
        client = send(world, CHAT, LARGE.slice(0, MIB), { bytes: 32 * MIB });
      await until(
        async () => client.head || (await heldBytes(world)) > before + 32 * MIB,
        "the body is counted, or refused",
      );
      await headOf(send(world, CHAT, saying("fast-openai", "Hello."))); // the workspace's small calls go on
      return client.head;
    }),

  "messages that stall": (world) =>
    expectShare(
      world,
      async () => {
        const before = await heldBytes(world),
          socket = await openSocket(world);
        socket._socket.write(Buffer.concat([FRAME_HEAD, Buffer.alloc(MIB, " ")]));
        await until(
          async () => socket.readyState !== socket.OPEN || (await heldBytes(world)) > before + 32 * MIB,
          "the message is counted, or refused",
        );
        return socket.readyState !== socket.OPEN && `${(await socket.next()).error.code} ${(await socket.ended).code}`;
      },
      /^held_per_workspace 1013$/,
    ),

  async "calls that wait for a slow provider, and their translations"(world) {
    const body = saying("slow-anthropic", LARGE.slice(0, 8 * MIB));
    await expectShare(world, async () => (await sendUntilWaiting(world, CHAT, body)).head);
    assert.match(await headOf(send(world, CHAT, saying("fast-openai", "Hello."))), /^HTTP\/1.1 200/);
  },

  async "the largest request fits into an empty workspace, and leaves room for another's"(world) {
    assert.equal(
      (await sendUntilWaiting(world, CHAT, saying("slow-anthropic", "a".repeat(32 * MIB - 100)))).head,
      null,
    );
    await expectOtherServed(world);
  },

  "decompressed bodies"(world) {
    const body = gzipSync(saying("slow-openai", LARGE), { level: 1 });
    return expectShare(
      world,
      async () => (await sendUntilWaiting(world, CHAT, body, { headers: { "content-encoding": "gzip" } })).head,
    );
  },

  "background responses"(world) {
    const body = Buffer.from(
      JSON.stringify({ model: "begun-openai", input: LARGE.slice(0, 8 * MIB), background: true }),
    );
    return expectShare(world, async () => {
      const client = send(world, RESPONSES, body);
      await headOf(client);
      client.socket.destroy();
      return refusalIn(client);
    });
  },

  async "responses that the client does not read"(world) {
    let count = 0,
      client;
    do {
      assert.ok(count++ < TRIES_MAX, "no response has waited");
      client = send(world, CHAT, saying("large-openai", "Hello."));
      await until(async () => client.head || (await metric(world, "tollgate_memory_waits")), "a response, or a wait");
    } while (client.head?.startsWith("HTTP/1.1 200"));
    assert.equal(client.head, null);
    await expectOtherServed(world);
    for (const socket of world.clients.filter((each) => each !== client.socket)) socket.destroy();
    assert.match(await headOf(client), /^HTTP\/1.1 200/);
  },

  async "conversations that sockets remember"(world) {
    const socket = await openSocket(world);
    socket.say({ type: "response.create", model: "fast-openai", input: LARGE.slice(0, 3 * MIB), generate: false });
    await socket.until("response.completed");
    await until(
      async () => ((bytes) => bytes > 2 * MIB && bytes < 5 * MIB)(await heldBytes(world)),
      "only the conversation is counted",
    );
  },

  async "MCP calls whose client has left"(world) {
    const client = await mcpClient(world),
      [name] = (await client.list()).filter((each) => each.endsWith("wait"));
    await expectShare(world, async () => {
      const message = {
        jsonrpc: "2.0",
        id: ++client.lastId,
        method: "tools/call",
        params: { name, arguments: { text: LARGE.slice(0, 8 * MIB) } },
      };
      const { socket, head } = await sendUntilWaiting(world, "/mcp/tools", JSON.stringify(message), {
        headers: mcpHeaders(client),
      });
      socket.destroy();
      return refusalIn({ head });
    });
  },

  async "MCP calls of very many values, all at once"(world) {
    const client = await mcpClient(world),
      [name] = (await client.list()).filter((each) => each.endsWith("wait"));
    const params = JSON.stringify({ name, arguments: { values: Array(1.9e6).fill(0) } });
    world.mcp.intercept = (record, response) =>
      record.body?.method === "tools/call" && world.provider.waiting.push(() => response.destroy());
    const clients = Array.from({ length: 12 }, (_, id) =>
      send(world, "/mcp/tools", `{"jsonrpc":"2.0","id":${100 + id},"method":"tools/call","params":${params}}`, {
        headers: mcpHeaders(client),
      }),
    );
    // A call that is refused after it was read gets its error with the status 200.
    const isRefused = (client) => refusalIn(client) || client.head?.includes("held_per_workspace");
    try {
      await until(
        () => world.provider.waiting.length + clients.filter(isRefused).length === clients.length,
        "each call waits, or is refused",
      );
    } finally {
      world.mcp.intercept = () => false;
    }
    const share = (await heldBytes(world)) / (await metric(world, "tollgate_held_limit_bytes"));
    assert.ok(share > 0.3 && share < 0.7, `the workspace holds ${share} of the total`);
    await expectOtherServed(world);
  },

  async "answers to an MCP server that is behind wait for it, within their share"(world) {
    const client = await mcpClient(world),
      [name] = (await client.list()).filter((each) => each.endsWith("ask"));
    const { messages } = await client.open({ id: 9, method: "tools/call", params: { name, arguments: {} } }),
      { id } = (await messages.next()).value;
    const body = Buffer.from(
      JSON.stringify({ jsonrpc: "2.0", id, result: { action: "accept", content: { text: LARGE.slice(0, 8 * MIB) } } }),
    );
    world.mcp.intercept = (record, response) =>
      record.body?.result && world.provider.waiting.push(() => response.writeHead(202).end());
    try {
      await expectShare(world, async () => {
        const before = world.provider.waiting.length,
          answer = send(world, "/mcp/tools", body, { headers: mcpHeaders(client) });
        await until(
          () => answer.head || world.provider.waiting.length > before,
          "the answer reaches the server, or is refused",
        );
        return answer.head;
      });
    } finally {
      await client.send({ method: "notifications/cancelled", params: { requestId: 9 } });
    }
  },

  async "a flood of the costliest bodies, all at once"(world) {
    const values = Array(1.9e6).fill(0),
      escapes = "a\n".repeat(10 * MIB);
    const bodies = [
      saying("fast-anthropic", escapes),
      saying("fast-openai", "Hello.", { values }),
      saying("large-openai", "Hello."),
      saying("fast-anthropic", "", { messages: Array(32000).fill({ role: "user", content: "a" }) }),
    ];
    let flooding = true;
    const floods = [...bodies, ...bodies, ...bodies].map(async (body) => {
      while (flooding) {
        const client = send(world, CHAT, body);
        await headOf(client);
        client.socket.destroy();
      }
    });
    try {
      for (let i = 0; i < 3; i++) await expectOtherServed(world);
    } finally {
      flooding = false;
      await Promise.all(floods);
    }
  },

  async "small calls count once they are many"(world) {
    for (let i = 0; i < 400; i++) send(world, CHAT, saying("slow-openai", "Hello."));
    await until(() => world.provider.waiting.length === 400, "all calls wait");
    assert.ok((await heldBytes(world)) > 2 * MIB);
  },
};

const unlimited = {
  async "a translated response has room to repeat large instructions"(world) {
    const body = JSON.stringify({ model: "fast-anthropic", input: "Hello.", instructions: LARGE.slice(0, MIB) });
    assert.match(await headOf(send(world, RESPONSES, body)), /^HTTP\/1.1 200/);
  },

  async "300 agents of one workspace wait with prompts of 1 MB, and all are served"(world) {
    const bodies = ["slow-openai", "slow-anthropic"].map((model) => saying(model, LARGE.slice(0, 1e6))),
      clients = [];
    while (clients.length < 300) {
      for (let i = 0; i < 30; i++) clients.push(send(world, CHAT, bodies[i % 2]));
      await until(
        () => world.provider.waiting.length + clients.filter(({ head }) => head).length === clients.length,
        "the calls wait",
      );
    }
    const bytes = await heldBytes(world);
    for (const answer of world.provider.waiting.splice(0)) answer();
    for (const client of clients) assert.match(await headOf(client), /^HTTP\/1.1 200/);
    assert.ok(bytes > 200 * MIB && bytes < 1300 * MIB, `${bytes} bytes`); // a machine of 4 GiB has room for them
  },
};

const sanitized = /CONFIG_SANITIZE(_THREADS)? 1/.test(
  fs.readFileSync(path.join(process.argv[2], "include/generated/autoconf.h"), "utf8"),
);
const openLimited = sanitized
  ? () => skip("a sanitizer maps far more than the limit for itself")
  : opener(["prlimit", `--data=${1024 * MIB}`]);

export const suites = [
  { name: "held bytes under 1 GiB", open: openLimited, tests: givingBack(limited) },
  { name: "held bytes without a limit", open: opener([]), tests: givingBack(unlimited) },
];
