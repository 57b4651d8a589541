// A provider accepts a connection and reads nothing. A request that fits in the kernel's send buffer looks sent, but the
// provider never has all of it, and bills nothing.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { receiptsTagged } from "../support/admin.mjs";
import { KEY, PATIENT } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const PAYER = "payer-key-for-tests-0123456789",
  PRICE = "price: { input: 1, output: 2 }",
  CHAT = "/v1/chat/completions";
const configuration = (port) => `reservations: worst_case
providers:
  - { name: main, kind: openai_compatible, base_url: ORIGIN/v1 }
  - { name: stalled, kind: openai_compatible, base_url: "http://127.0.0.1:${port}/v1" }
  - { name: hasty, kind: openai_compatible, base_url: "http://127.0.0.1:${port}/v1", timeouts: { head_ms: 300 } }
  - { name: silent, kind: openai_compatible, base_url: "http://127.0.0.1:${port}/v1", timeouts: { first_token_ms: 300 } }
models:
  - { id: spare, provider: main, upstream_model: up, ${PRICE} }
  - { id: stalled, provider: stalled, upstream_model: up, ${PRICE} }
  - { id: hasty, provider: hasty, upstream_model: up, ${PRICE} }
  - { id: silent, provider: silent, upstream_model: up, ${PRICE} }
  - { id: rescued, provider: hasty, upstream_model: other, fallback: [spare], ${PRICE} }
keys:
  - { name: plain, secret: ${KEY} }
  - { name: payer, secret: ${PAYER}, budget: { daily_usd: 100 } }
`;

async function open(build) {
  const sockets = [],
    stalled = net.createServer({ pauseOnConnect: true }, (socket) => sockets.push(socket.on("error", () => {})));
  await once(stalled.listen(0, "127.0.0.1"), "listening");
  const world = await openScripted(build, configuration(stalled.address().port), { routing: PATIENT });
  world.closers.push({
    close() {
      for (const socket of sockets) socket.destroy();
      stalled.close();
    },
  });
  return Object.assign(world, { stalled });
}

const TEXT = "word ".repeat(200_000),
  messages = [{ role: "user", content: TEXT }];
const CALLS = [
  [CHAT, { model: "hasty", messages, max_tokens: 50 }],
  [CHAT, { model: "silent", messages, max_tokens: 50, stream: true }],
  ["/v1/messages", { model: "hasty", messages, max_tokens: 50 }],
  ["/v1/responses", { model: "hasty", input: TEXT, max_output_tokens: 50 }],
  ["/v1/completions", { model: "hasty", prompt: TEXT, max_tokens: 50 }],
  ["/v1/embeddings", { model: "hasty", input: TEXT }],
];

let callCount = 0;
async function ask(world, target, body) {
  const tag = `call=${++callCount}`,
    { status } = await world.ask(target, body, { key: PAYER, headers: { "x-gateway-tags": tag } }),
    [{ cost }] = await receiptsTagged(world, tag);
  return { status, usd: cost.total_usd, incomplete: Boolean(cost.incomplete) };
}
const heldUsd = async (world) =>
  (await world.admin("GET", "/budgets")).json.data.reduce((sum, { unaccounted_usd }) => sum + unaccounted_usd, 0);

const tests = {
  "a timeout charges and holds nothing, in every API": async (world) => {
    for (const [target, body] of CALLS) {
      await world.answer(() => {});
      assert.deepEqual([target, await ask(world, target, body)], [target, { status: 504, usd: 0, incomplete: false }]);
    }
    assert.equal(await heldUsd(world), 0);
  },

  "a call that its fallback serves costs what the fallback bills": async (world) => {
    await world.answer(() => {});
    const direct = await ask(world, CHAT, { model: "spare", messages, max_tokens: 50 });
    assert.ok(direct.status === 200 && direct.usd > 0, JSON.stringify(direct));
    assert.deepEqual(await ask(world, CHAT, { model: "rescued", messages, max_tokens: 50 }), direct);
  },

  "a client that leaves pays nothing": async (world) => {
    const json = JSON.stringify({ model: "stalled", messages, stream: true }),
      accepted = once(world.stalled, "connection"),
      client = net.connect(world.port, "127.0.0.1");
    client.write(
      `POST ${CHAT} HTTP/1.1\r\nHost: gateway\r\nAuthorization: Bearer ${KEY}\r\nX-Gateway-Tags: call=left\r\n` +
        `Content-Type: application/json\r\nContent-Length: ${json.length}\r\n\r\n${json}`,
    );
    const [socket] = await accepted;
    await once(socket, "readable");
    await sleep(150); // in the first 100 ms of a send, the request counts as sent
    await once(client.resume().end(), "close");
    const [receipt] = await receiptsTagged(world, "call=left");
    assert.deepEqual([receipt.status, receipt.cost.total_usd], [499, 0]);
  },
};

const sharing = (port) => `providers:
  - { name: main, kind: openai_compatible, base_url: ORIGIN/v1 }
  - { name: picky, kind: openai_compatible, base_url: "http://127.0.0.1:${port}/v1", timeouts: { head_ms: 900 } }
models:
  - { id: spare, provider: main, upstream_model: up, ${PRICE} }
  - { id: shared, provider: picky, upstream_model: up, fallback: [spare], ${PRICE} }
workspaces: [{ id: default }, { id: other }]
keys: [{ name: plain, secret: ${KEY} }, { name: other, secret: ${PAYER}, workspace: other }]
`;

// This provider serves small requests, and reads no large ones: `refuse` gets their sockets.
const picky = (refuse) => async (build) => {
  const server = http.createServer((request, response) => {
    if (request.on("error", () => {}).headers["content-length"] > 100_000) return refuse(request.socket);
    const choices = [{ index: 0, message: { role: "assistant", content: "Yes." }, finish_reason: "stop" }];
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify({ id: "c", choices }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const world = await openScripted(build, sharing(server.address().port), {
    routing: "retries: { budget_percent: 100, pause_ms: 0 }",
  });
  world.closers.push({ close: () => server.close().closeAllConnections() });
  return world;
};

const shared = {
  "another workspace keeps its model": async (world) => {
    const call = (key, content) => world.ask(CHAT, { model: "shared", messages: [{ role: "user", content }] }, { key }),
      smallAnswer = async () => (await call(PAYER, "Ready?")).json.choices[0].message.content;
    // The first size fits in the send buffer, and the second does not.
    for (const content of [TEXT, TEXT.repeat(6)]) {
      await world.answer(() => {});
      assert.equal(await smallAnswer(), "Yes.");
      await Promise.all(Array.from({ length: 8 }, () => call(KEY, content)));
      assert.deepEqual([content.length, world.calls.length, await smallAnswer()], [content.length, 8, "Yes."]);
    }
  },
};

export const suites = [
  { name: "unread requests", open, tests },
  { name: "one workspace's large requests stall", open: picky(() => {}), tests: shared },
  {
    name: "one workspace's large requests are reset",
    open: picky((socket) => socket.resetAndDestroy()),
    tests: shared,
  },
];
