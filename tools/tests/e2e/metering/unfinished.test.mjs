// Calls whose response reaches nobody: it is too large, the client leaves, or the provider takes too long. The provider bills them.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import zlib from "node:zlib";
import { receiptsTagged } from "../support/admin.mjs";
import { KEY, eventually, freePort, post } from "../support/harness.mjs";
import { EVENTS, STREAM, chunk, openScripted } from "../support/scripted_world.mjs";

const keyOf = (name) => `${name}-key-for-tests-0123456789`;
const PRICE = "price: { input: 1, output: 2 }",
  MIB = 1 << 20;
const provider = (name, kind, more = "") =>
  `{ name: ${name}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ name: one, api_key: ${name} }]${more} }`;
const budgeted = (name, usd, more = "") =>
  `{ name: ${name}, secret: ${keyOf(name)}, budget: { daily_usd: ${usd} }${more} }`;
const configuration = (closedPort, http) => `drain_timeout_ms: 100
http: { ${http} }
providers:
  - ${provider("main", "openai_compatible")}
  - ${provider("spare", "openai_compatible")}
  - ${provider("gemini", "gemini")}
  - ${provider("claude", "anthropic")}
  - ${provider("hasty", "openai_compatible", ", timeouts: { head_ms: 300, first_token_ms: 300 }")}
  - { name: closed, kind: openai_compatible, base_url: "http://127.0.0.1:${closedPort}/v1" }
models:
  - { id: chat, provider: main, upstream_model: up, fallback: [spare], ${PRICE} }
  - { id: spare, provider: spare, upstream_model: up, ${PRICE} }
  - { id: alone, provider: main, upstream_model: alone, ${PRICE} }
  - { id: hosted, provider: main, upstream_model: resold, hosted: true, ${PRICE} }
  - { id: batched, provider: gemini, upstream_model: gemini-embedding-001, ${PRICE} }
  - { id: claude, provider: claude, upstream_model: up, ${PRICE} }
  - { id: hasty, provider: hasty, upstream_model: up, ${PRICE} }
  - { id: hasty-own, provider: hasty, upstream_model: own, fallback: [hosted], ${PRICE} }
  - { id: hasty-hosted, provider: hasty, upstream_model: late, hosted: true, fallback: [spare], ${PRICE} }
  - { id: closed, provider: closed, upstream_model: up, ${PRICE} }
workspaces: [{ id: default }, { id: other }]
keys:
  - { name: plain, secret: ${KEY} }
  - { name: other, secret: ${keyOf("other")}, workspace: other }
  - ${budgeted("rich", 1000)}
  - ${budgeted("cached", 1000, ", cache: { cache_enabled: true }")}
  - ${budgeted("unary", 0.01)}
  - ${budgeted("stream", 0.01)}
  - ${budgeted("tight", 0.003)}
`;
const opener = (http) => async (build) =>
  openScripted(build, configuration(await freePort(), http), { routing: "retries: { pause_ms: 0 }" });

const CHAT = "/v1/chat/completions",
  TEXT = "word ".repeat(1000),
  messages = [{ role: "user", content: TEXT }];
const TEXT_APIS = {
  [CHAT]: { messages, max_tokens: 50 },
  "/v1/messages": { messages, max_tokens: 50 },
  "/v1/responses": { input: TEXT, max_output_tokens: 50 },
  "/v1/completions": { prompt: TEXT, max_tokens: 50 },
};
const OTHER_APIS = {
  "/v1/embeddings": { input: TEXT },
  "/v1/moderations": { input: TEXT },
  "/v1/images/generations": { prompt: TEXT },
  "/v1/audio/speech": { input: TEXT.slice(0, 4000), voice: "alloy" },
};
const USAGE = { prompt_tokens: 1000, completion_tokens: 40, total_tokens: 1040 };
const completion = (content) => ({
  id: "c",
  choices: [{ index: 0, text: content, message: { role: "assistant", content }, finish_reason: "stop" }],
  usage: USAGE,
});

let callCount = 0;
const newTag = () => `call=${++callCount}`;
const withBill = ([receipt]) => ({
  ...receipt,
  usd: receipt.cost.total_usd,
  estimated: receipt.execution.tokens.estimated,
});

async function ask(world, target, body, key = KEY) {
  const tag = newTag(),
    answer = await world.ask(target, body, { key, headers: { "x-gateway-tags": tag } });
  return { ...answer, receipt: await receiptsTagged(world, tag).then(withBill) };
}

// Sends a call, and leaves once the provider has its request number `nth`. Returns when the gateway has seen that, with the
// provider's open response; or with none, if the gateway answered first.
async function leave(world, target, body, key, { nth = 1, before = null, header = "" } = {}) {
  const tag = newTag(),
    json = JSON.stringify(body),
    { promise, resolve } = Promise.withResolvers();
  await world.answer((call, response) => (world.calls.length < nth ? before(call) : (resolve(response), response)));
  const socket = net.connect(world.port, "127.0.0.1");
  socket.write(
    `POST ${target} HTTP/1.1\r\nHost: gateway\r\nAuthorization: Bearer ${key}\r\nX-Gateway-Tags: ${tag}\r\n${header}` +
      `Content-Type: application/json\r\nContent-Length: ${json.length}\r\n\r\n${json}`,
  );
  socket.once("data", () => resolve(null));
  const response = await promise;
  await once(socket.end(), "close");
  return { response, receipt: () => receiptsTagged(world, tag).then(withBill) };
}

const finish = (response, body) =>
  response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
const finishStream = (response) =>
  response
    .writeHead(200, EVENTS)
    .end(STREAM.replace("data: [DONE]", `data: ${JSON.stringify({ choices: [], usage: USAGE })}\n\n$&`));

const leaving = {
  "a client that leaves pays an estimate if no usage comes in time, in every API": async (world) => {
    const calls = [
      ...Object.entries({ ...TEXT_APIS, ...OTHER_APIS }),
      ...Object.entries(TEXT_APIS).map(([api, body]) => [api, { ...body, stream: true }]),
    ];
    for (const [api, body] of calls) {
      const left = await leave(world, api, { model: "hasty", ...body }, KEY),
        receipt = await left.receipt();
      assert.deepEqual(
        [api, receipt.status, receipt.estimated, receipt.cost.incomplete, world.calls.length],
        [api, 499, true, true, 1],
      );
      assert.ok(receipt.usd >= 0.0009 && receipt.usd < 0.02, `${api}: ${receipt.usd}`);
      await eventually(() => left.response.destroyed, "the provider's connection to close");
    }
  },

  "a prompt of token ids is estimated by their number": async (world) => {
    const left = await leave(
      world,
      "/v1/embeddings",
      { model: "hasty", input: [Array(500).fill(1234), Array(500).fill(7)] },
      KEY,
    );
    assert.equal(Math.round((await left.receipt()).usd * 1e4), 10);
  },

  "counting tokens stays free": async (world) => {
    assert.equal(
      (await (await leave(world, "/v1/messages/count_tokens", { model: "claude", messages }, KEY)).receipt()).usd,
      0,
    );
  },

  "of split embeddings, the batches that were sent are paid": async (world) => {
    const before = ({ body }) => [200, { embeddings: body.requests.map(() => ({ values: [1] })) }];
    const left = await leave(
      world,
      "/v1/embeddings",
      { model: "batched", input: Array(400).fill("word ".repeat(10)) },
      KEY,
      { nth: 2, before },
    );
    const { usd } = await left.receipt();
    assert.ok(usd > 0.0018 && usd < 0.0026, `${usd}`);
  },

  "of split embeddings, a later batch that the provider hangs up on leaves the cost incomplete": async (world) => {
    const usageMetadata = { promptTokenCount: 1000, totalTokenCount: 1000 };
    await world.answer(({ body: { requests } }, response) =>
      requests[0].content.parts[0].text === "text 0"
        ? [200, { embeddings: requests.map(() => ({ values: [1] })), usageMetadata }]
        : response.destroy(),
    );
    const input = Array.from({ length: 150 }, (_, i) => `text ${i}`);
    const { receipt } = await ask(world, "/v1/embeddings", { model: "batched", input }, keyOf("rich"));
    const servedCount = world.calls.filter(({ body }) => body.requests.length === 100).length;
    assert.deepEqual(
      [receipt.status, Math.round(receipt.usd * 1e6), receipt.cost.incomplete],
      [502, servedCount * 1000, true],
    );
  },

  "of split embeddings without usage, the answered batches are paid although a later one fails": async (world) => {
    const heldUsd = async () =>
      (await world.admin("GET", "/budgets")).json.data.reduce((sum, budget) => sum + budget.unaccounted_usd, 0);
    const failures = {
      429: () => [429, { error: { code: 429, message: "Quota exceeded.", status: "RESOURCE_EXHAUSTED" } }],
      400: () => [400, { error: { code: 400, message: "Invalid text.", status: "INVALID_ARGUMENT" } }],
      500: () => [500, { error: { code: 500, message: "Internal error.", status: "INTERNAL" } }],
      "hang-up": (response) => response.destroy(),
    };
    const input = Array(250).fill("word ".repeat(10)),
      embed = () => ask(world, "/v1/embeddings", { model: "batched", input }, keyOf("rich")),
      vectors = ({ requests }) => [200, { embeddings: requests.map(() => ({ values: [1] })) }];
    await world.answer(({ body }) => vectors(body));
    const batchUsd = ((await embed()).receipt.usd * 100) / input.length;
    assert.ok(batchUsd > 0);
    for (const [name, fail] of Object.entries(failures)) {
      await world.answer(({ body }, response) => (body.requests.length === 100 ? vectors(body) : fail(response)));
      const heldBeforeUsd = await heldUsd(),
        { status, receipt } = await embed(),
        billUsd = batchUsd * world.calls.filter(({ body }) => body.requests.length === 100).length,
        holdsUsd = (await heldUsd()) - heldBeforeUsd;
      assert.ok(status >= 400 && receipt.cost.incomplete, name);
      assert.ok(Math.abs(receipt.usd / billUsd - 1) < 0.01, `${name}: ${receipt.usd} for a bill of ${billUsd}`);
      assert.ok(holdsUsd === 0, `${name} holds ${holdsUsd}`);
    }
  },

  "under a budget, a unary call waits for the provider's usage": async (world) => {
    for (const [api, body] of Object.entries(TEXT_APIS)) {
      const left = await leave(world, api, { model: "chat", ...body }, keyOf("rich"));
      finish(left.response, completion("Hello"));
      const receipt = await left.receipt();
      assert.deepEqual(
        [api, receipt.status, receipt.error.code, receipt.estimated, receipt.usd],
        [api, 499, "client_closed_request", false, 0.00108],
      );
    }
  },

  "such a call tries no other candidate, and an error is free": async (world) => {
    const left = await leave(world, CHAT, { model: "chat", ...TEXT_APIS[CHAT] }, keyOf("rich"));
    left.response.writeHead(502).end();
    const receipt = await left.receipt();
    assert.deepEqual([receipt.status, receipt.usd, world.calls.length], [499, 0, 1]);
  },

  "its response serves the client's retry from the cache": async (world) => {
    const body = { model: "chat", temperature: 0, ...TEXT_APIS[CHAT] },
      left = await leave(world, CHAT, body, keyOf("cached"));
    finish(left.response, completion("Hello"));
    const receipt = await left.receipt();
    assert.deepEqual([receipt.status, receipt.usd], [499, 0.00108]);
    await world.answer();
    assert.deepEqual([(await ask(world, CHAT, body, keyOf("cached"))).status, world.calls.length], [200, 0]);
  },

  "its response is replayed to a retry with its Idempotency-Key": async (world) => {
    for (const key of [keyOf("rich"), keyOf("cached")]) {
      const body = { model: "alone", temperature: 0, ...TEXT_APIS[CHAT] };
      const left = await leave(world, CHAT, body, key, { header: "Idempotency-Key: once\r\n" });
      finish(left.response, completion("Hello"));
      const receipt = await left.receipt();
      assert.deepEqual([receipt.status, receipt.usd], [200, 0.00108]);
      await world.answer();
      const retry = await world.ask(CHAT, body, { key, headers: { "idempotency-key": "once" } });
      assert.deepEqual([retry.status, retry.headers["idempotent-replayed"], world.calls.length], [200, "true", 0]);
    }
  },

  "a stream that is read on for its usage frees its Idempotency-Key": async (world) => {
    const body = { model: "alone", stream: true, ...TEXT_APIS[CHAT] };
    const left = await leave(world, CHAT, body, keyOf("rich"), { header: "Idempotency-Key: streamed\r\n" });
    await world.answer();
    await eventually(
      async () =>
        (await world.ask(CHAT, body, { key: keyOf("rich"), headers: { "idempotency-key": "streamed" } })).status ===
        200,
      "the retry",
    );
    finishStream(left.response);
    assert.equal((await left.receipt()).usd, 0.00108);
  },

  "only so many calls of a workspace wait without a reservation": async (world) => {
    const body = { model: "alone", messages: [{ role: "user", content: "Hi." }] },
      waiting = [];
    while (waiting.length < 256) waiting.push(await leave(world, CHAT, body, keyOf("other")));
    const surplus = await leave(world, CHAT, body, keyOf("other")),
      elsewhere = await leave(world, CHAT, body, KEY);
    assert.ok((await surplus.receipt()).estimated);
    for (const { response } of [...waiting, elsewhere]) finish(response, completion("Hello"));
    assert.deepEqual(
      [(await waiting.at(-1).receipt()).estimated, (await elsewhere.receipt()).estimated],
      [false, false],
    );
  },

  "a hosted stream is read to its end": async (world) => {
    assert.ok(
      (await world.admin("POST", "/workspaces/default/deposits", { amount_usd: 1, reference: "first" })).status < 300,
    );
    const left = await leave(world, CHAT, { model: "hosted", stream: true, ...TEXT_APIS[CHAT] }, KEY);
    finishStream(left.response);
    const receipt = await left.receipt();
    assert.deepEqual([receipt.status, receipt.estimated, receipt.usd], [499, false, 0.00108]);
  },

  "a budget stops a client that always leaves, and is not overspent": async (world) => {
    for (const kind of ["unary", "stream"]) {
      let sent = 0,
        usd = 0;
      for (; sent < 40; sent++) {
        const left = await leave(
          world,
          CHAT,
          { model: "alone", stream: kind === "stream", ...TEXT_APIS[CHAT] },
          keyOf(kind),
        );
        if (!left.response) break;
        if (kind === "unary") finish(left.response, completion("Hello"));
        else finishStream(left.response);
        usd += (await left.receipt()).usd;
      }
      assert.ok(sent > 0 && sent <= 10 && usd <= 0.01, `${kind}: ${sent} calls for ${usd} USD`);
    }
  },

  "a timeout after the request was sent costs the prompt, and a request that was never sent nothing": async (world) => {
    for (const stream of [false, true]) {
      await world.answer((_, response) => response);
      const late = await ask(world, CHAT, { model: "hasty", messages, stream }),
        unsent = await ask(world, CHAT, { model: "closed", messages, stream });
      assert.deepEqual([late.status, late.receipt.estimated, Math.round(late.receipt.usd * 1e3)], [504, true, 1]);
      assert.deepEqual([unsent.status, unsent.receipt.usd], [502, 0]);
    }
  },

  "a timeout is charged beside a fallback that has another payer": async (world) => {
    assert.ok(
      (await world.admin("POST", "/workspaces/default/deposits", { amount_usd: 1, reference: "second" })).status < 300,
    );
    for (const model of ["hasty-own", "hasty-hosted"]) {
      await world.answer((_, response) => (world.calls.length === 1 ? response : [200, completion("Hello")]));
      const { status, receipt } = await ask(world, CHAT, { model, ...TEXT_APIS[CHAT] }, keyOf("rich"));
      assert.deepEqual([model, status, receipt.usd], [model, 200, 0.002086]);
    }
  },

  "a 2xx response that cannot be read costs the prompt, unless it is the provider's error": async (world) => {
    const cut = (_, response) => (
      response.writeHead(200, { "content-length": 99 }).write("{", () => response.destroy()),
      response
    );
    const failed = { error: { message: "Something broke." } };
    for (const [script, stream, milliUsd] of [
      [cut, false, 3 /* it is repeated twice */],
      [() => [200, "{"], false, 1],
      [() => [200, "data: {\n\n", EVENTS], true, 1],
      [() => [200, failed], false, 0],
      [() => [200, `data: ${JSON.stringify(failed)}\n\n`, EVENTS], true, 0],
    ]) {
      await world.answer(script);
      const { status, receipt } = await ask(world, CHAT, { model: "alone", messages, stream });
      assert.deepEqual([status, Math.round(receipt.usd * 1e3)], [502, milliUsd], `${script}`);
    }
  },

  // The suite's end stops the gateway, and expects that it exits in order.
  "a call that waits for a silent provider does not hold up a stop": (world) =>
    leave(world, CHAT, { model: "chat", messages }, keyOf("rich")),
};

const HUGE = "a".repeat(2 * MIB);
const OVERSIZED = {
  "with a length": [
    CHAT,
    { messages },
    () => [200, completion(HUGE), { "content-length": JSON.stringify(completion(HUGE)).length }],
  ],
  "in chunks": [CHAT, { messages }, () => [200, completion(HUGE)]],
  compressed: [
    CHAT,
    { messages },
    (_, response) =>
      response.writeHead(200, { "content-encoding": "gzip" }).end(zlib.gzipSync(JSON.stringify(completion(HUGE)))),
  ],
  "as a first event": [CHAT, { messages, stream: true }, () => [200, chunk({ content: HUGE }), EVENTS]],
  "as a later event": [
    CHAT,
    { messages, stream: true },
    () => [200, chunk({ content: "Hi" }) + chunk({ content: HUGE }), EVENTS],
  ],
  "of embeddings": ["/v1/embeddings", { input: TEXT }, () => [200, { data: [{ index: 0, embedding: HUGE }] }]],
};

const oversized = {
  "an oversized response is billed, is not tried again, and closes the model for nobody": async (world) => {
    for (const [name, [api, body, script]] of Object.entries(OVERSIZED)) {
      await world.answer(script);
      for (let call = 1; call <= 6; call++) {
        const { text, receipt } = await ask(world, api, {
          model: "chat",
          ...body,
          ...(api === CHAT && { max_tokens: 500 }),
        });
        assert.match(text, /too large: see http\.max_body_bytes/, name);
        assert.deepEqual(
          [name, world.calls.length, receipt.estimated, Math.round(receipt.usd * 1e3)],
          [name, call, true, api === CHAT ? 2 : 1],
        );
      }
      assert.deepEqual(
        new Set((await world.admin("GET", "/deployments")).json.data.map(({ state }) => state)),
        new Set(["in_use"]),
        name,
      );
    }
  },

  "its estimate stays within the budget": async (world) => {
    await world.answer(OVERSIZED["as a first event"][2]);
    const body = { model: "alone", stream: true, messages: [{ role: "user", content: "Draw." }] },
      { receipt } = await ask(world, CHAT, body, keyOf("tight"));
    assert.ok(receipt.usd > 0.002 && receipt.usd <= 0.003, `${receipt.usd}`);
    assert.equal((await world.ask(CHAT, body, { key: keyOf("tight") })).status, 402);
  },

  "large events are billed, so no limit on arriving bodies refuses them": async (world) => {
    const body = { model: "alone", stream: true, messages },
      large = chunk({ content: "a".repeat(900000) }),
      open = [];
    const hold = async (key) => {
      const response = await post(world, CHAT, body, { key }),
        reader = response.body.getReader();
      for (let bytes = 0; response.ok && bytes < 900000;) bytes += (await reader.read()).value.length;
      return { status: response.status, reader };
    };
    await world.answer((_, response) => (open.push(response), response.writeHead(200, EVENTS).write(large), response));
    const held = [await hold(KEY), await hold(KEY), await hold(keyOf("other"))];
    assert.deepEqual(
      held.map(({ status }) => status),
      [200, 200, 200],
    );
    for (const response of open) response.end(STREAM);
    for (const { reader } of held) while (!(await reader.read()).done);
  },
};

const provoked = {
  "one workspace's 500s open no breaker while another is served, and do once that fails too": async (world) => {
    const call = (key) => world.ask(CHAT, { model: "alone", messages }, { key });
    const states = async () => new Set((await world.admin("GET", "/deployments")).json.data.map(({ state }) => state));
    await world.answer(() => world.calls.length > 1 && [500, "Internal Server Error"]);
    assert.equal((await call(keyOf("other"))).status, 200);
    for (let i = 0; i < 25; i++) assert.equal((await call(KEY)).status, 502);
    assert.deepEqual(await states(), new Set(["in_use"]));
    for (const key of [keyOf("other"), KEY, KEY, KEY, KEY]) await call(key);
    assert.equal((await states()).size, 2);
  },
};

export const suites = [
  { name: "unfinished calls", open: opener(""), tests: leaving },
  {
    name: "oversized responses",
    open: opener(`max_body_bytes: ${MIB}, max_receiving_bytes_per_workspace: ${MIB}`),
    tests: oversized,
  },
  { name: "provoked failures", open: opener(""), tests: provoked },
];
