// How long an answer may be under a budget: whole where there is room, and else capped, which the gateway says.
import assert from "node:assert/strict";
import fs from "node:fs";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI from "openai";
import { admin, receiptOf } from "../support/admin.mjs";
import {
  AS_ADMIN,
  MASTER_KEY,
  configuration,
  eventually,
  freePort,
  post,
  run,
  start,
  startGateway,
  temporaryFolder,
} from "../support/harness.mjs";
import { chatAnswer, openWithProvider } from "../support/own_provider.mjs";
import { PROVIDERS, USUAL_MODELS } from "../support/providers.mjs";

const ANSWER_TOKENS = 3000;
const PRICE = "price: { input: 5, output: 25 }";
const say = [{ role: "user", content: "Say hello." }];

const keyWith = async (world, budget, more) =>
  (await admin(world, "POST", "/admin/keys", { name: "test", budget, ...more })).json.secret;
const overruns = async (world) =>
  (await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text()).match(/^tollgate_budget_overruns_total (\d+)/m)[1];

// Each asks through its official SDK, and tells whether the answer ended for its length.
const DIALECTS = {
  async chat(options, body, limit) {
    const { completions } = new OpenAI(options).chat,
      asked = { messages: say, max_completion_tokens: limit, ...body };
    const { choices } = await (body.stream
      ? completions.stream(asked).finalChatCompletion()
      : completions.create(asked));
    return choices[0].finish_reason === "length";
  },
  async responses(options, body, limit) {
    const answer = await new OpenAI(options).responses.create({
      input: "Say hello.",
      max_output_tokens: limit,
      ...body,
    });
    const { status, incomplete_details: why } = body.stream ? (await Array.fromAsync(answer)).at(-1).response : answer;
    assert.equal(why?.reason, status === "incomplete" ? "max_output_tokens" : undefined);
    return status !== "completed";
  },
  async messages({ baseURL, ...options }, body, limit = 4000) {
    const { messages } = new Anthropic({
      ...options,
      authToken: null,
      baseURL: baseURL.slice(0, -"/v1".length),
      timeout: 60000,
    });
    const asked = { messages: say, max_tokens: limit, ...body };
    return (
      (await (body.stream ? messages.stream(asked).finalMessage() : messages.create(asked))).stop_reason ===
      "max_tokens"
    );
  },
};

async function ask(world, dialect, apiKey, body, limit) {
  let headers, text;
  const watch = async (...args) => {
    const answer = await fetch(...args);
    ({ headers } = answer);
    text = await answer.text();
    return new Response(text, answer);
  };
  const short = await DIALECTS[dialect](
    { apiKey, baseURL: `${world.base}/v1`, maxRetries: 0, fetch: watch },
    body,
    limit,
  );
  const id = headers.get("x-request-id"),
    { execution, cost } = await receiptOf(world, id);
  const summary = body.stream ? JSON.parse(text.match(/^: x-llm-gateway (.*)$/m)[1]) : {};
  const header = headers.has("x-gateway-output-cap") ? Number(headers.get("x-gateway-output-cap")) : null;
  return {
    id,
    text,
    short,
    header,
    summary: summary.output_cap ?? null,
    cap: execution.output_cap,
    tokens: execution.tokens.completion,
    usd: cost.total_usd,
  };
}

const MODELS = {
  ...USUAL_MODELS,
  openai: ["gpt-4o", "gpt-5"],
  "azure-v1": ["gpt-5.4"],
  anthropic: ["claude-haiku-4-5", "claude-opus-5-5"],
};
const IDS = Object.entries(MODELS).flatMap(([provider, names]) => names.map((name) => `${provider}/${name}`));

async function openKinds(build) {
  const {
    child,
    match: [, mockPort],
  } = await start(`${build}/mockllm`, ["--listen", "127.0.0.1:0", "--answer-bytes", `${6 * ANSWER_TOKENS}`], {
    ready: /listening on \S*:(\d+)/,
  });
  const extraProviders = Object.keys(MODELS)
    .map((name) => {
      const { kind = name, base, credential = "api_key: upstream-secret" } = PROVIDERS[name];
      return `  - { name: ${name}, kind: ${kind}, base_url: "http://127.0.0.1:MOCK${base}", credentials: [{ ${credential} }] }\n`;
    })
    .join("");
  const extraModels =
    Object.entries(MODELS)
      .flatMap(([provider, names]) =>
        names.map(
          (name) => `  - { id: "${provider}/${name}", provider: ${provider}, upstream_model: "${name}", ${PRICE} }\n`,
        ),
      )
      .join("") +
    `  - { id: own/hosted, provider: openai, upstream_model: gpt-5, hosted: true, ${PRICE} }
  - { id: own/free, provider: openai, upstream_model: gpt-5, hosted: true, free_tokens_per_month: 1000000, ${PRICE} }
  - { id: own/cheap, provider: nowhere, upstream_model: gpt-5, fallback: [openai/gpt-5], price: { input: 0.01, output: 0.01 } }
  - { id: own/down, provider: nowhere, upstream_model: gpt-5, hosted: true, ${PRICE} }
  - { id: own/far, provider: nowhere, upstream_model: gpt-5, fallback: [own/down, openai/gpt-5], ${PRICE} }
  - { id: own/dear, provider: nowhere, upstream_model: gpt-5, fallback: [own/hosted], ${PRICE} }\n`;
  const dataDir = temporaryFolder(),
    port = await freePort();
  const config = configuration({
    port,
    mockPort,
    dataDir: `${dataDir}/data`,
    shards: 2,
    keepaliveMs: 60000,
    extraProviders,
    extraModels,
    extra: "  - { name: chosen, secret: chosen-key, budget: { monthly_usd: 5000, reserve_output_tokens: 1024 } }\n",
  });
  const world = { build, base: `http://127.0.0.1:${port}`, gateway: await startGateway(build, { dataDir, config }) };
  return Object.assign(world, {
    last: async (path) => (await fetch(`http://127.0.0.1:${mockPort}/mock/last?path=${path}`)).json(),
    async close() {
      assert.equal(await overruns(world), "0");
      assert.equal((await world.gateway.stop()).code, 0);
      child.kill("SIGTERM");
      fs.rmSync(dataDir, { recursive: true });
    },
  });
}

const wholeAnswers = (dialect) => async (world) => {
  const key = await keyWith(world, { monthly_usd: 5000 });
  for (const model of IDS)
    for (const stream of [false, true]) {
      const { short, header, summary, cap, tokens } = await ask(world, dialect, key, { model, stream });
      assert.deepEqual([short, header, summary, cap], [false, null, null, null], `${model}, stream: ${stream}`);
      assert.ok(tokens >= ANSWER_TOKENS, `${model}, stream: ${stream}: ${tokens}`);
    }
};

const shortStreams = (dialect) => async (world) => {
  for (const model of IDS)
    for (const limit of dialect === "messages" ? [8000] : [undefined, 8000]) {
      const answer = await ask(
        world,
        dialect,
        await keyWith(world, { daily_usd: 0.06 }),
        { model, stream: true },
        limit,
      );
      const told = JSON.stringify({ model, limit, ...answer, text: undefined });
      assert.ok(answer.short && answer.cap > 0 && answer.usd <= 0.06, told);
      assert.equal(answer.summary, answer.cap, told);
      assert.equal(answer.header, answer.cap, told);
    }
};

const kinds = {
  "with 5,000 USD left, 3,000 tokens are whole at every kind: chat": wholeAnswers("chat"),
  "with 5,000 USD left, 3,000 tokens are whole at every kind: Responses": wholeAnswers("responses"),
  "with 5,000 USD left, 3,000 tokens are whole at every kind: Messages": wholeAnswers("messages"),
  "a stream that outgrows its money ends properly and says so, at every kind: chat": shortStreams("chat"),
  "a stream that outgrows its money ends properly and says so, at every kind: Responses": shortStreams("responses"),
  "a stream that outgrows its money ends properly and says so, at every kind: Messages": shortStreams("messages"),

  async "a unary answer gets what the unspent money pays for, which header, receipt and explain name"(world) {
    const answer = await ask(world, "chat", await keyWith(world, { daily_usd: 0.0625 }), { model: "openai/gpt-5" });
    assert.ok(answer.short && answer.cap > 2400 && answer.cap <= 2500, `${answer.cap}`);
    assert.deepEqual(
      [answer.header, answer.tokens, (await world.last("/v1/chat/completions")).max_completion_tokens],
      Array(3).fill(answer.cap),
    );
    const { stdout } = await run(`${world.build}/tollgate`, [
      "explain",
      "--receipt",
      answer.id,
      "--url",
      world.base,
      "--admin-key",
      MASTER_KEY,
    ]);
    assert.match(stdout, new RegExp(`capped the response at ${answer.cap} tokens`));
  },

  async "an estimate of the output stays within the limit that the provider got"(world) {
    const body = { model: "openai/gpt-4o", messages: [{ role: "user", content: "[mock-no-usage]" }] };
    for (const [stream, limit] of [
      [false, undefined],
      [false, 500],
      [true, 500],
      [true, 8000],
    ]) {
      const answer = await ask(
        world,
        "chat",
        await keyWith(world, { per_request_usd: 0.05 }),
        { ...body, stream },
        limit,
      );
      assert.equal(answer.tokens, answer.cap ?? limit, `stream: ${stream}, limit: ${limit}`);
      assert.ok(answer.usd <= 0.05, `${answer.usd}`);
    }
  },

  async "a budget for one request is used to its end"(world) {
    for (const stream of [false, true]) {
      const answer = await ask(world, "responses", await keyWith(world, { per_request_usd: 0.05 }), {
        model: "openai/gpt-5",
        stream,
      });
      assert.ok(answer.header > 1900 && answer.usd <= 0.05, `${answer.header} for ${answer.usd}`);
    }
  },

  async "an agent's limit is lowered to what the money pays for, and its budget of thinking below that"(world) {
    const key = await keyWith(world, { daily_usd: 1.2 }, { limits: { tpm: 100000 } });
    const messages = [{ role: "user", content: "word ".repeat(10000) }];
    for (const [name, limit, thinking] of [
      ["claude-opus-5-5", 128000, { type: "adaptive" }],
      ["claude-haiku-4-5", 64000, { type: "enabled", budget_tokens: 63999 }],
    ]) {
      const answer = await ask(
        world,
        "messages",
        key,
        { model: `anthropic/${name}`, stream: true, thinking, messages },
        limit,
      );
      const sent = await world.last("/v1/messages");
      assert.ok(!answer.short && answer.header > 10000 && answer.header < limit, `${answer.header}`);
      assert.deepEqual([sent.max_tokens, sent.thinking.type], [answer.header, thinking.type]);
      assert.ok((sent.thinking.budget_tokens ?? 0) < sent.max_tokens);
    }
  },

  async "an agent without a limit gets all that its prompt leaves"(world) {
    for (const [usd, least, most] of [
      [3, 117000, 117500],
      [1, 37000, 37500],
    ]) {
      const key = await keyWith(world, { daily_usd: usd }, { limits: { tpm: 100000 } });
      const answer = await ask(world, "responses", key, {
        model: "openai/gpt-5",
        stream: true,
        input: "word ".repeat(10000),
      });
      assert.ok(!answer.short && answer.header >= least && answer.header <= most, `${answer.header}`);
    }
  },

  async "every name and spelling of a limit is lowered"(world) {
    const key = await keyWith(world, { daily_usd: 0.1 });
    const body = {
      model: "openai_compatible/llama3.2:3b",
      stream: true,
      max_tokens: 900000,
      max_completion_tokens: 800000,
      messages: say,
    };
    const answer = await post(world, "/v1/chat/completions", body, { key });
    await answer.text();
    const cap = Number(answer.headers.get("x-gateway-output-cap")),
      sent = await world.last("/v1/chat/completions");
    assert.ok(
      cap > 0 && [sent.max_tokens, sent.max_completion_tokens].every((tokens) => (tokens ?? cap) === cap),
      JSON.stringify(sent),
    );
    const old = await post(
      world,
      "/v1/completions",
      '{"model":"openai_compatible/llama3.2:3b","stream":true,"max_tokens":9e5,"prompt":"Hi."}',
      { key },
    );
    await old.text();
    assert.equal((await world.last("/v1/completions")).max_tokens, Number(old.headers.get("x-gateway-output-cap")));
  },

  async "a unary call whose own limit does not fit is refused for good"(world) {
    const body = { model: "openai/gpt-5", messages: say, max_completion_tokens: 128000 };
    for (const [key, status] of [
      [await keyWith(world, { daily_usd: 2 }), 402],
      [await keyWith(world, {}, { limits: { tpm: 100000 } }), 429],
    ]) {
      const answer = await post(world, "/v1/chat/completions", body, { key });
      assert.deepEqual([answer.status, answer.headers.get("x-should-retry")], [status, "false"]);
    }
  },

  async "a stream whose prompt alone fits tpm is served whole"(world) {
    const key = await keyWith(world, {}, { limits: { tpm: 1000 } });
    const messages = [{ role: "user", content: "x".repeat(3800) }];
    const answer = await ask(
      world,
      "messages",
      key,
      { model: "anthropic/claude-opus-5-5", stream: true, messages },
      128000,
    );
    assert.deepEqual([answer.short, answer.cap], [false, null]);
    await assert.rejects(
      ask(world, "chat", key, { model: "openai/gpt-4o" }, 1),
      { status: 429 },
      "what it used counts",
    );
  },

  async "a fallback gets the cap of its own price"(world) {
    const answer = await ask(world, "chat", await keyWith(world, { daily_usd: 0.0625 }), { model: "own/cheap" });
    assert.ok(answer.header > 2400 && answer.header <= 2500 && answer.tokens === answer.header, `${answer.header}`);
  },

  async "free tokens and a balance bound a hosted model alone"(world) {
    const key = await keyWith(world, { monthly_usd: 5000 });
    const free = await ask(world, "chat", key, { model: "own/free" });
    assert.deepEqual([free.short, free.usd], [false, 0]);
    await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 0.1 });
    const fallen = await ask(world, "chat", key, { model: "own/dear" });
    assert.ok(fallen.header > 3900 && fallen.header < 4000, `${fallen.header}`);
    await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 5000 });
    assert.equal((await ask(world, "chat", key, { model: "own/hosted" })).cap, null);
  },

  async "what a failed hosted model reserved does not widen a budget for one request"(world) {
    await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 5000 });
    const answer = await ask(world, "chat", await keyWith(world, { per_request_usd: 0.05 }), { model: "own/far" });
    assert.ok(answer.header > 1900 && answer.usd <= 0.05, `${answer.header} for ${answer.usd}`);
  },

  async "a reserve_output_tokens that somebody has set caps no answer"(world) {
    for (const key of ["chosen-key", await keyWith(world, { monthly_usd: 5000, reserve_output_tokens: 300 })])
      for (const stream of [false, true])
        assert.equal((await ask(world, "responses", key, { model: "openai/gpt-5", stream })).header, null);
  },
};

// A provider that holds its answers until it is told, and then bills all that the request allows: as unseen thoughts,
// or for gpt-4o as text in one event.
async function openGreedy(build, shards) {
  const held = [];
  const finish = (request, response) => {
    const tokens = request.max_completion_tokens ?? request.max_tokens ?? (request.model === "gpt-4o" ? 16000 : 128000);
    const shown = request.model === "gpt-4o" ? tokens : 1;
    const usage = {
      prompt_tokens: 10,
      completion_tokens: tokens,
      completion_tokens_details: { reasoning_tokens: tokens - shown },
    };
    const { choices, ...answer } = chatAnswer("Hi. ".repeat(shown), usage);
    world.billedNusd += 10 * 5000 + tokens * 25000;
    if (!request.stream)
      return response.setHeader("content-type", "application/json").end(JSON.stringify({ ...answer, choices }));
    const chunks = [
      { ...answer, usage: null, choices: [{ index: 0, delta: choices[0].message, finish_reason: "stop" }] },
      { ...answer, choices: [] },
    ];
    return response
      .setHeader("content-type", "text/event-stream")
      .end(`${chunks.map((chunk) => `data: ${JSON.stringify(chunk)}\n\n`).join("")}data: [DONE]\n\n`);
  };
  const world = await openWithProvider(
    build,
    (text, _, response) => {
      held.push(() => finish(JSON.parse(text), response));
      if (!world.holding) world.release();
    },
    `  - { name: engine, kind: openai_compatible, base_url: "PROVIDER_URL/v1", credentials: [{ api_key: upstream-secret }] }
shards: ${shards}
reservations: worst_case
models:
  - { id: thinker, provider: openai, upstream_model: gpt-5, ${PRICE} }
  - { id: writer, provider: engine, upstream_model: gpt-4o, max_output_tokens: 16000, ${PRICE} }\n`,
  );
  return Object.assign(world, {
    held,
    billedNusd: 0,
    holding: false,
    release() {
      world.holding = false;
      for (const answer of held.splice(0)) answer();
    },
  });
}

async function think(world, key, more) {
  const answer = await post(world, "/v1/chat/completions", { model: "thinker", messages: say, ...more }, { key });
  return { status: answer.status, headers: answer.headers, text: await answer.text() };
}

const greedy = {
  async "a call that can never fit is refused for good, also beside other calls"(world) {
    const key = await keyWith(world, { daily_usd: 1 });
    world.holding = true;
    const first = think(world, key, { max_completion_tokens: 30000 });
    await eventually(() => world.held.length, "the first call is under way");
    const { status, headers } = await think(world, key, { max_completion_tokens: 50000 });
    world.release();
    assert.deepEqual([status, headers.get("x-should-retry"), headers.get("retry-after")], [402, "false", null]);
    assert.equal((await first).status, 200);
  },

  async "streams whose whole text comes in one event overspend nothing together"(world) {
    const shapes = [
      ["chat", 16000],
      ["messages", 16000],
      ["responses", 16000],
      ["responses", undefined],
      ["chat", undefined],
    ];
    for (const [dialect, limit] of shapes) {
      const key = await keyWith(world, { daily_usd: 0.5 }),
        before = world.billedNusd;
      world.holding = true;
      const calls = Array.from({ length: 3 }, () => ask(world, dialect, key, { model: "writer", stream: true }, limit));
      await eventually(() => world.held.length, "a stream is under way");
      world.release();
      const ends = await Promise.allSettled(calls),
        answers = ends.flatMap(({ value }) => value ?? []),
        billedNusd = world.billedNusd - before;
      assert.ok(billedNusd <= 0.5e9, `${dialect}, limit ${limit}: the provider billed ${billedNusd} nano-USD`);
      assert.deepEqual(
        ends.flatMap(({ reason }) => reason?.status ?? []),
        [402],
      );
      for (const { header, tokens } of answers) assert.equal(tokens, header ?? 16000);
    }
    assert.equal(await overruns(world), "0");
  },

  async "a race of calls without a limit or with a huge one, which reason unseen, overspends nothing"(world) {
    const shapes = [
      {},
      { stream: true },
      { stream: true, max_completion_tokens: 128000 },
      { stream: true, max_tokens: 32000 },
    ];
    for (const usd of [2, 40]) {
      const key = await keyWith(world, { daily_usd: usd }),
        before = world.billedNusd;
      await Promise.all(
        Array.from({ length: 48 }, async (_, i) => {
          let answer;
          do answer = await think(world, key, shapes[i % shapes.length]);
          while (answer.status === 200 || answer.headers.get("x-should-retry") === "true");
          assert.equal(answer.status, 402, answer.text);
        }),
      );
      const leftNusd = usd * 1e9 - (world.billedNusd - before);
      assert.ok(leftNusd >= 0 && leftNusd < 0.01e9, `${leftNusd} nano-USD are left of ${usd} USD`);
    }
    assert.equal(await overruns(world), "0");
  },
};

export const suites = [
  { name: "output caps", open: openKinds, tests: kinds },
  ...[1, 4].map((shards) => ({
    name: `output caps, a greedy provider, ${shards} shards`,
    open: (build) => openGreedy(build, shards),
    tests: greedy,
  })),
];
