// The defaults take the bodies that providers take, however slowly they come, and no upload keeps another team out.
import assert from "node:assert/strict";
import fs from "node:fs";
import net from "node:net";
import { gzipSync } from "node:zlib";
import { metric } from "../support/admin.mjs";
import { inCgroup } from "../support/cgroup.mjs";
import { fetchWhole } from "../support/client.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { chat, until } from "../support/harness.mjs";
import { needNamespaces } from "../support/privileges.mjs";
import { startProvider } from "../support/scripted_provider.mjs";
import { openScripted } from "../support/scripted_world.mjs";
import { connect } from "../support/sockets.mjs";
import { CHAT, openTimed } from "../support/timed_world.mjs";

const MIB = 1 << 20;
const secretOf = (name) => `gw_test_${name.padEnd(32, "0")}`;
const [RED, BLUE, OTHER] = ["red", "blue", "other"].map(secretOf);
const YAML = `
providers:
  - { name: p, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream }] }
  - { name: a, kind: anthropic, base_url: "ORIGIN", credentials: [{ api_key: upstream }] }
models:
  - { id: small, provider: p, price: { input: 1, output: 2 } }
  - { id: translated, provider: a, price: { input: 1, output: 2 } }
  - { id: vectors, provider: p, upstream_model: text-embedding-3-large, price: { input: 1 } }
workspaces: [{ id: default }, { id: other }]
teams: [{ id: red }, { id: blue }]
keys:
  - { name: red, team: red, secret: ${RED} }
  - { name: blue, team: blue, secret: ${BLUE} }
  - { name: other, workspace: other, secret: ${OTHER} }
`;

const saying = (content, model = "small") => chat(model, { messages: [{ role: "user", content }] });
const TURN = saying("a".repeat(400_000));
const SPACES = Buffer.alloc(100 * MIB, " ");

// A chat of `bytes` bytes, most of which are spaces. `send(count)` sends more of them, and `finish()` the rest.
function upload(world, key, bytes, target = CHAT) {
  const end = JSON.stringify(saying("Hello")),
    socket = net.connect(world.port, "127.0.0.1").on("error", () => {});
  const client = { text: "", left: bytes - end.length };
  socket.on("data", (piece) => (client.text += piece));
  socket.write(
    `POST ${target} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${key}\r\nContent-Type: application/json\r\nContent-Length: ${bytes}\r\n\r\n`,
  );
  client.send = (count) => {
    client.left -= count;
    socket.write(SPACES.subarray(0, count));
    return client;
  };
  client.response = () => until(() => client.text.includes("}") && client.text, "a response");
  client.finish = () => {
    client.send(client.left);
    socket.write(end);
    return client.response();
  };
  world.sockets.push(socket);
  return client;
}

// Resolves with the result of `send`, once the gateway has read that many bytes.
async function arrived(world, bytes, send) {
  const received = () => metric(world, "tollgate_received_bytes_total");
  await world.pass(1); // The metric is a second old.
  const before = await received(),
    result = send();
  await until(async () => (await received()) >= before + bytes, "the bytes have arrived");
  return result;
}

const begun = (world, key, bytes, sent) => arrived(world, sent, () => upload(world, key, bytes).send(sent));

const closing = (tests) =>
  Object.fromEntries(
    Object.entries(tests).map(([name, test]) => [
      name,
      async (world) => {
        world.sockets = [];
        try {
          await test(world);
        } finally {
          for (const socket of world.sockets) socket.destroy();
          await until(async () => (await metric(world, "tollgate_requests_in_flight")) === 0, "the uploads end");
        }
      },
    ]),
  );

// The largest batch that OpenAI takes, as numbers or as base64.
function embeddings(dimensions, base64) {
  const vector = base64
    ? `"${Buffer.alloc(4 * dimensions).toString("base64")}"`
    : `[${Array(dimensions).fill("-0.012345678")}]`;
  const data = Array.from({ length: 2048 }, (_, i) => `{"object":"embedding","index":${i},"embedding":${vector}}`);
  return Buffer.from(`{"object":"list","data":[${data}],"usage":{"prompt_tokens":2048,"total_tokens":2048}}`);
}

async function expectBatchServed(world, format) {
  const body = { model: "vectors", input: Array(2048).fill("word"), encoding_format: format };
  const { status, json } = await fetchWhole(world, "/v1/embeddings", body, { key: RED });
  assert.deepEqual([status, json.error, json.data?.length], [200, undefined, 2048]);
}

const sizes = {
  async "a request of 100 MiB is served, also in another API, and a byte more is refused"(world) {
    for (const model of ["small", "translated"]) {
      await world.answer();
      const content = "a".repeat(100 * MIB - JSON.stringify(saying("", model)).length);
      assert.equal((await world.ask(CHAT, saying(content, model), { key: RED })).status, 200, model);
      assert.ok(JSON.stringify(world.calls[0].body).length > content.length, model);
    }
    await world.answer();
    assert.match(await upload(world, RED, 100 * MIB + 1).response(), /^HTTP\/1.1 413.*body_too_large/s);
  },

  async "a conversation that is too large to store is served, and cannot be continued"(world) {
    await world.answer();
    const ask = (body) => world.ask("/v1/responses", { model: "small", ...body }, { key: RED });
    const { status, json } = await ask({ input: "a".repeat(65 * MIB) });
    assert.equal(status, 200);
    const { code, error } = await ask({ input: "More.", previous_response_id: json.id });
    assert.equal(code, "previous_response_not_found");
    assert.match(error.message, /too large to store/);
  },

  async "a full batch of embeddings is served in each format and framing"(world) {
    const numbers = embeddings(3072),
      small = embeddings(1536);
    for (const [body, headers, format] of [
      [embeddings(3072, true), {}, "base64"],
      [numbers, {}, "float"],
      [small, { "content-length": small.length }, "base64"], // The gateway encodes these.
      [gzipSync(small, { level: 1 }), { "content-encoding": "gzip" }, "float"],
    ]) {
      await world.answer(() => [200, body, headers]);
      await expectBatchServed(world, format);
    }
  },

  async "a response above 100 MiB fails, and names the setting"(world) {
    await world.answer(() => [200, Buffer.concat([SPACES, Buffer.from("{}")])]);
    const { status, error } = await world.ask(CHAT, saying("Hello"), { key: RED });
    assert.deepEqual([status, /http\.max_body_bytes/.test(error.message)], [502, true]);
  },
};

const TIMED_OUT = /^HTTP\/1.1 408.*body_timeout/s,
  SERVED = /^HTTP\/1.1 200/;

// Lets `test` run while a workspace may receive 128 MiB at once.
const withWorkspaceLimit = (test) => async (world) => {
  await world.gateway.reload(world.config.replace("http: { ", `http: { max_receiving_bytes: ${256 * MIB}, `));
  await test(world).finally(() => world.gateway.reload(world.config));
};

const slowness = {
  async "an upload gets 30 s, and another second for each 64 kB"(world) {
    for (const [seconds, expected] of [
      [110, SERVED],
      [135, TIMED_OUT],
    ]) {
      const client = await begun(world, RED, 8 * MIB, 6_400_000);
      await world.pass(seconds);
      assert.match(await client.finish(), expected, `after ${seconds} s`);
    }
  },

  async "a message of a WebSocket gets the same time"(world) {
    const socket = await connect(world, "/v1/responses", { key: RED });
    world.sockets.push({ destroy: () => socket.terminate() });
    const begin = () => arrived(world, 6_400_000, () => socket.send(" ".repeat(6_400_000), { fin: false }));
    await begin();
    await world.pass(110);
    socket.send(JSON.stringify({ type: "response.create", model: "small", input: "Hello" }));
    await socket.until("response.completed");
    await begin();
    await world.pass(135);
    assert.equal((await socket.ended).code, 1008);
  },

  async "an upload without a valid key gets no more time or room"(world) {
    assert.match(await upload(world, secretOf("unknown"), 64 * MIB).response(), /^HTTP\/1.1 401/);
  },

  async "the uploads of one address do not shut its other workspaces out"(world) {
    const first = await begun(world, RED, 100 * MIB, 99 * MIB);
    assert.match(await upload(world, OTHER, 40 * MIB).finish(), SERVED);
    assert.equal(first.text, "");
  },

  "after its first 30 s, an upload gives way to another team that needs its room, but not to its own team's large body":
    withWorkspaceLimit(async (world) => {
      const slow = await begun(world, RED, 100 * MIB, 99 * MIB),
        FULL = /^HTTP\/1.1 429.*receiving_per_workspace/s;
      assert.match(await upload(world, BLUE, 40 * MIB).finish(), FULL);
      await world.pass(31);
      assert.match(await upload(world, RED, 40 * MIB).finish(), FULL);
      assert.match(await upload(world, BLUE, 20 * MIB).finish(), SERVED);
      assert.equal(slow.text, "");
      assert.match(await upload(world, BLUE, 40 * MIB).finish(), SERVED);
      assert.match(await slow.response(), TIMED_OUT);
    }),

  async "a stalled upload keeps its own team's turns out for no more than 30 s"(world) {
    const bound = `max_receiving_bytes_per_workspace: ${8 * MIB}`;
    await world.gateway.reload(world.config.replace("http: { ", `http: { ${bound}, `));
    try {
      const stalled = await begun(world, RED, 9 * MIB, 8 * MIB);
      assert.equal((await world.ask(CHAT, TURN, { key: RED })).code, "receiving_per_workspace");
      await world.pass(31);
      assert.equal((await world.ask(CHAT, TURN, { key: RED })).status, 200);
      assert.match(await stalled.response(), TIMED_OUT);
    } finally {
      await world.gateway.reload(world.config);
    }
  },

  "a flood does not end the slow upload of a modest team": withWorkspaceLimit(async (world) => {
    const slow = await begun(world, BLUE, 8 * MIB, 6_400_000);
    await world.pass(31);
    await begun(world, RED, 100 * MIB, 99 * MIB);
    assert.match(await upload(world, RED, 40 * MIB).finish(), /^HTTP\/1.1 429/);
    assert.match(await slow.finish(), SERVED);
  }),

  async "the upload of a batch, whose timeout begins anew as it goes on, gives way too"(world) {
    await world.gateway.reload(world.config.replace("http: { ", `http: { max_receiving_bytes: ${8 * MIB}, `));
    const slow = upload(world, RED, 40 * MIB, "/v1/messages/batches");
    world.sockets[0].write('{"requests":[{"custom_id":"');
    await arrived(world, 3 * MIB, () => slow.send(3 * MIB));
    assert.equal((await world.ask(CHAT, TURN, { key: OTHER })).code, "receiving_exhausted");
    await world.pass(20);
    await arrived(world, 2 * MIB, () => slow.send(2 * MIB));
    await world.pass(20);
    assert.equal(slow.text, "");
    assert.equal((await world.ask(CHAT, TURN, { key: OTHER })).status, 200);
    assert.match(await slow.response(), TIMED_OUT);
  },

  async "an upload gives way to another workspace, and a written timeout is the whole time"(world) {
    const configure = (http) => world.gateway.reload(world.config.replace("http: { ", `http: { ${http}, `));
    await configure(`max_receiving_bytes: ${8 * MIB}`);
    const slow = await begun(world, RED, 9 * MIB, 8 * MIB);
    assert.equal((await world.ask(CHAT, TURN, { key: OTHER })).code, "receiving_exhausted");
    await world.pass(31);
    assert.equal((await world.ask(CHAT, TURN, { key: OTHER })).status, 200);
    assert.match(await slow.response(), TIMED_OUT);

    await configure("body_timeout_ms: 30000");
    const client = await begun(world, RED, 8 * MIB, 6_400_000);
    await world.pass(31);
    assert.match(await client.response(), TIMED_OUT);
  },
};

// No limit on bodies is set. Callers may hold 192 MiB, and a team 115.
async function openShort(build) {
  await needNamespaces();
  const world = await openTimed(build, YAML);
  await world.stop();
  await world.start(world.config, { env: world.env, wrapper: inCgroup(world, { "memory.max": `${256 * MIB}\n` }) });
  return world;
}

const waitCount = (world) => metric(world, "tollgate_memory_waits");

// Resolves with a whole, large call once it waits for room.
async function waiting(world, key) {
  const call = upload(world, key, 30 * MIB);
  call.ended = call.finish().catch(() => call.text);
  await until(() => waitCount(world), "the large call waits");
  return call;
}

async function expectStalledGiveWay(world, key) {
  const modest = await begun(world, BLUE, 4e6, 3.5e6),
    stalled = [await begun(world, RED, 30 * MIB, 29 * MIB), await begun(world, RED, 22 * MIB, 21 * MIB)],
    call = await waiting(world, key);
  await world.pass(12);
  assert.deepEqual([call.text, ...stalled.map(({ text }) => text)], ["", "", ""]);
  await world.pass(19);
  assert.match(await call.ended, SERVED);
  assert.match(await Promise.any(stalled.map(({ response }) => response())), TIMED_OUT);
  assert.match(await modest.finish(), SERVED);
}

const givingWay = {
  async "bodies that are only announced keep no colleague waiting, and are served when they come"(world) {
    const heads = Array.from({ length: 8 }, () => upload(world, RED, 4 * MIB));
    await until(async () => (await metric(world, "tollgate_requests_in_flight")) === 8, "all have begun");
    assert.match(await upload(world, RED, 20 * MIB).finish(), SERVED);
    for (const text of await Promise.all(heads.map(({ finish }) => finish()))) assert.match(text, SERVED);
  },

  "after its first 30 s, a stalled upload gives way to another team that waits": (world) =>
    expectStalledGiveWay(world, BLUE),

  "and to a colleague, while a modest team's does not": (world) => expectStalledGiveWay(world, RED),

  async "so does a WebSocket's message"(world) {
    const socket = await connect(world, "/v1/responses", { key: RED });
    world.sockets.push({ destroy: () => socket.terminate() });
    await arrived(world, 30 * MIB, () => socket.send(" ".repeat(30 * MIB), { fin: false }));
    const call = await waiting(world, RED);
    for (let i = 0; i < 2; i++) await world.pass(16);
    assert.match(await call.ended, SERVED);
    assert.equal((await socket.ended).code, 1008);
  },

  async "a slow upload is not cut while it makes progress, nor while nobody waits"(world) {
    const slow = await begun(world, RED, 30 * MIB, 28 * MIB);
    await world.pass(100);
    await arrived(world, 100_000, () => slow.send(100_000));
    const call = await waiting(world, RED);
    for (let i = 0; i < 4; i++) {
      await world.pass(4);
      await arrived(world, 100_000, () => slow.send(100_000));
    }
    assert.match(await slow.finish(), SERVED);
    assert.match(await call.ended, SERVED);
  },
};

const LIMIT_BYTES = 512 * MIB,
  FLOOD_COUNT = 48;
const peakBytes = ({ pid }) => 1024 * fs.readFileSync(`/proc/${pid}/status`, "utf8").match(/VmHWM:\s+(\d+)/)[1];

const openLimited = (shards) => async (build) => {
  await needNamespaces();
  const provider = await startProvider(),
    world = await openGateway(build);
  await world.start(`${headOf(world)}shards: ${shards}\n${YAML.replaceAll("ORIGIN", provider.url)}`, {
    wrapper: inCgroup(world, { "memory.max": `${LIMIT_BYTES}\n` }),
  });
  assert.match(world.said(), /sized for 512 MiB/);
  return Object.assign(world, { provider, closers: [provider] });
};

const limited = {
  async "many bodies of the largest size wait unread, and another workspace is served meanwhile"(world) {
    assert.match(await upload(world, RED, 32 * MIB + 1).response(), /^HTTP\/1.1 413/);
    const flood = Array.from({ length: FLOOD_COUNT }, () => upload(world, RED, 32 * MIB));
    const expectTurnServed = async () =>
      assert.equal((await fetchWhole(world, CHAT, TURN, { key: OTHER, headers: { connection: "close" } })).status, 200);
    for (const client of flood) client.send(client.left);
    await until(async () => {
      await expectTurnServed();
      const readCount = world.sockets.filter(({ writableLength }) => !writableLength).length - 1;
      return readCount + (await metric(world, "tollgate_memory_waits")) === FLOOD_COUNT;
    }, "each body is read, or waits");
    for (let i = 0; i < 8; i++) await expectTurnServed();
    assert.deepEqual(
      flood.filter(({ text }) => text),
      [],
    );
    assert.ok(peakBytes(world.gateway.child) < LIMIT_BYTES, `${peakBytes(world.gateway.child)} bytes`);
  },

  async "a full batch of embeddings is served too"(world) {
    const body = embeddings(1536);
    world.provider.script = () => [200, body];
    await expectBatchServed(world, "float");
    assert.ok(peakBytes(world.gateway.child) < LIMIT_BYTES, `${peakBytes(world.gateway.child)} bytes`);
  },
};

export const suites = [
  { name: "large bodies", open: (build) => openScripted(build, YAML), tests: closing(sizes) },
  { name: "slow uploads", open: (build) => openTimed(build, YAML), tests: closing(slowness) },
  { name: "slow uploads when memory is short", open: openShort, tests: closing(givingWay) },
  { name: "bodies under 512 MiB, one thread", open: openLimited(1), tests: closing(limited) },
  { name: "bodies under 512 MiB, two threads", open: openLimited(2), tests: closing(limited) },
];
