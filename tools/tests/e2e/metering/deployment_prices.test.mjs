// A call costs what the deployment that served it bills, also when it is cut. The rates are from the providers' price lists.
import assert from "node:assert/strict";
import fs from "node:fs";
import { booksOf, chatAnswer, judge, limitOf, named, openAccount } from "../support/billed.mjs";
import { code } from "../support/caching_provider.mjs";
import { PROFILE, streamOf } from "../support/invoke_world.mjs";
import { EVENTS, chunk, openScripted } from "../support/scripted_world.mjs";

const at = (provider, upstream_model) => ({ provider, upstream_model });
const OPUS = at("anthropic", "claude-opus-5-5"),
  US = at("aws", "us.anthropic.claude-opus-5-5"),
  GLOBAL = at("aws", "global.anthropic.claude-opus-5-5");
const ASTRA = at("openai", "gpt-6.3-astra"),
  AZURE = at("azure", "gpt-6.3-astra"),
  MINI = at("openai", "gpt-4o-mini");
const LISTED = Object.fromEntries(["flat", "long", "dated"].map((name) => [name, at("openai", name)]));
const INPUT_TOKENS = 4000,
  OUTPUT_TOKENS = 4000;
const FAST = { speed: "fast" },
  PRIORITY = { service_tier: "priority" };
const FOR_12H = { prompt_cache_options: { ttl: "12h" } };

// The first deployment is down. The second bills these USD for a million tokens of input and output.
const PAIRS = {
  "Bedrock in the US after Anthropic": [OPUS, US, 4.4, 22],
  "Anthropic after Bedrock in the US": [US, OPUS, 4, 20],
  "two regions at one provider": [GLOBAL, US, 4.4, 22],
  "a discount on the second price": [OPUS, { ...US, provider: "half" }, 2.2, 11],
  "a speed that only the second has": [US, OPUS, 8, 40, FAST],
  "a tier that only the second has": [AZURE, ASTRA, 16, 80, PRIORITY],
  "a tier that the catalog has only for the first": [ASTRA, AZURE, 16, 80, PRIORITY],
  "a time in the cache that it has only for the first": [ASTRA, AZURE, 20, 40, FOR_12H],
  "a more expensive model": [MINI, ASTRA, 8, 40],
  "a cheaper model": [ASTRA, MINI, 0.15, 0.6],
  "a name that the catalog lacks": [ASTRA, at("azure", "ours"), 8, 40],
  "a rate for long prompts that only the second has": [LISTED.flat, LISTED.long, 30, 30],
  "a rise of the second price": [LISTED.flat, LISTED.dated, 20, 20],
  "a rise of the first price that stays below the second": [LISTED.dated, LISTED.long, 30, 30],
  "a written price after a list price": [MINI, { ...ASTRA, price: { input: 3, output: 7 } }, 3, 7],
  "a tier of a written price": [MINI, { ...ASTRA, price: { input: 3, output: 7 } }, 6, 14, PRIORITY],
  "a list price after a free deployment": [{ ...MINI, price: { input: 0, output: 0 } }, ASTRA, 8, 40],
  "a written price after none": [at("azure", "ours"), { ...MINI, price: { input: 3, output: 7 } }, 3, 7],
};
const evenly = (usd) => ({ input: usd, output: usd });
const CATALOG = {
  source: "ours",
  providers: [
    {
      name: "openai",
      models: [
        { names: "flat", price: evenly(5) },
        { names: "long", price: { ...evenly(1), above: { tokens: 1000, ...evenly(30) } } },
        { names: "dated", price: evenly(1), price_variants: [{ since: "2020-01-01", price: evenly(20) }] },
      ],
    },
  ],
};

const AWS = "kind: bedrock, base_url: ORIGIN, claude_api: invoke";
const MODELS = [
  ...Object.values(PAIRS).map((pair, index) => ({ id: `pair-${index}`, deployments: pair.slice(0, 2) })),
  { id: "spared", deployments: [MINI, { ...ASTRA, weight: 0 }] },
  { id: "compacted", deployments: [OPUS, { ...US, weight: 0, price: evenly(2000) }] },
  { id: "makers", deployments: [{ ...ASTRA, weight: 0 }, LISTED.flat] },
  { id: "astra", ...at("openai", "gpt-6-astra") },
  { id: "opus", ...OPUS },
  { id: "bedrock", ...GLOBAL },
  { id: "profile", ...at("aws", PROFILE), catalog_model: GLOBAL.upstream_model },
];
const CONFIGURATION = `reservations: worst_case
providers:
  - { name: anthropic, kind: anthropic, base_url: ORIGIN/v1, credentials: [{ api_key: anthropic }] }
  - { name: openai, kind: openai, base_url: ORIGIN/v1, credentials: [{ api_key: openai }] }
  - { name: azure, kind: azure, base_url: ORIGIN/openai/v1, credentials: [{ api_key: azure }] }
  - { name: aws, ${AWS}, credentials: [{ api_key: aws, region: us-east-1 }] }
  - { name: half, ${AWS}, discount_percent: 50, credentials: [{ api_key: half, region: us-east-1 }] }
models: ${JSON.stringify(MODELS)}
`;
const CLAUDE = {
  id: "msg_1",
  type: "message",
  role: "assistant",
  model: "claude-opus-5-5",
  content: [{ type: "text", text: "Hi" }],
  stop_reason: "end_turn",
};

function answerTo({ path, body }) {
  if (!path.includes("/chat/"))
    return { ...CLAUDE, usage: { input_tokens: INPUT_TOKENS, output_tokens: OUTPUT_TOKENS, speed: body.speed } };
  const details = body.prompt_cache_options && {
    cache_write_tokens: INPUT_TOKENS,
    cache_write_tokens_details: { ttl_12h_tokens: INPUT_TOKENS },
  };
  const usage = { prompt_tokens: INPUT_TOKENS, completion_tokens: OUTPUT_TOKENS, prompt_tokens_details: details };
  return { ...chatAnswer(usage), model: body.model, service_tier: body.service_tier };
}

const billsExactly =
  ([, second, inputUsd, outputUsd, more], index) =>
  async (world) => {
    const billUsd = (inputUsd * INPUT_TOKENS + outputUsd * OUTPUT_TOKENS) / 1e6;
    const target = second.upstream_model.includes("claude") ? "/v1/messages" : "/v1/chat/completions";
    const body = {
      model: `pair-${index}`,
      max_tokens: OUTPUT_TOKENS,
      messages: [{ role: "user", content: "#".repeat(INPUT_TOKENS) }],
      ...more,
    };
    const isUp = (call) =>
      (call.secret ?? call.headers["api-key"]) === second.provider &&
      (call.body.model ?? call.path).includes(second.upstream_model);
    const script = (call) => (isUp(call) ? [200, answerTo(call)] : [500, { message: "Down" }]);
    await world.answer(script);
    const ample = await openAccount(world, 100),
      { status, text } = await world.ask(target, body, ample.options);
    assert.equal(status, 200, text);
    assert.ok((await judge(world, { ...ample, billUsd, calls: 1 })).exact);
    const short = await openAccount(world, Number((0.99 * billUsd).toFixed(6)));
    await world.answer(script);
    const refusal = await world.ask(target, body, short.options);
    assert.ok(
      !world.calls.some((call) => isUp(call) && !call.path.includes("count")),
      "a budget below the bill reached the provider",
    );
    assert.equal(refusal.status, world.calls.some((call) => !call.path.includes("count")) ? 502 : 402);
  };

const HELLO = { max_tokens: OUTPUT_TOKENS, messages: [{ role: "user", content: "Hi" }] };

const spares = {
  async "an expensive spare neither refuses nor caps a call to the cheap deployment"(world) {
    for (const budget of [{ daily_usd: 0.02 }, { per_request_usd: 0.02 }])
      for (const stream of [false, true]) {
        const { options } = await openAccount(world, null, { budget });
        await world.answer();
        const { status } = await world.ask("/v1/chat/completions", { model: "spared", ...HELLO, stream }, options);
        assert.deepEqual([status, ...world.calls.map(({ body }) => limitOf(body))], [200, OUTPUT_TOKENS]);
      }
  },

  async "a compaction is reserved, but not at the price of a spare that the key cannot reach"(world) {
    const body = {
      model: "compacted",
      ...HELLO,
      context_management: { edits: [{ type: "compact_20260112", trigger: { type: "input_tokens", value: 1 } }] },
    };
    for (const [budgetUsd, expected] of [
      [1, 402],
      [10, 200],
    ]) {
      const { options } = await openAccount(world, budgetUsd, { routing: { blocked_providers: ["aws"] } });
      await world.answer((call) => [200, answerTo(call)]);
      assert.equal((await world.ask("/v1/messages", body, options)).status, expected);
    }
  },

  async "another maker's deployment still serves a tier that only the first has a price for"(world) {
    await world.answer();
    await world.ask(
      "/v1/chat/completions",
      { model: "makers", ...HELLO, ...PRIORITY },
      (await openAccount(world, 100)).options,
    );
    assert.deepEqual(
      world.calls.map(({ body }) => body.model),
      ["flat"],
    );
  },
};

const iterations = {
  async "iterations that name the model behind a profile have the profile's price"(world) {
    const usage = { input_tokens: INPUT_TOKENS, output_tokens: OUTPUT_TOKENS },
      account = await openAccount(world, 100);
    const list = [
      { type: "compaction", ...usage },
      { type: "message", model: CLAUDE.model, ...usage },
    ];
    await world.answer(() => [200, { ...CLAUDE, usage: { ...usage, iterations: list } }]);
    await world.ask(
      "/v1/messages",
      { model: "profile", max_tokens: 32000, messages: [{ role: "user", content: "Hi" }] },
      account.options,
    );
    assert.ok(
      (await judge(world, { ...account, billUsd: (2 * (4 * INPUT_TOKENS + 20 * OUTPUT_TOKENS)) / 1e6, calls: 1 }))
        .exact,
    );
  },
};

// ---- calls that are cut ----

const PROMPT = code(100000),
  MESSAGES = [{ role: "user", content: PROMPT }];
const OPENED =
  named("response.created", { response: { id: "resp_1", object: "response", status: "in_progress", output: [] } }) +
  named("response.output_text.delta", { item_id: "msg_1", output_index: 0, content_index: 0, delta: "Well" });

async function cut(world, account, target, body, answer) {
  await world.answer(({ path }) => (path.endsWith("_tokens") ? [404, {}] : answer));
  await world.ask(target, body, account.options);
  account.calls++;
  return (await booksOf(world, account)).receipts[0].cost.total_usd;
}

const cutAt = (target, body, answer, ways) => async (world) => {
  for (const budgetUsd of [400, null]) {
    const costOf = async (way) => cut(world, await openAccount(world, budgetUsd), target, { ...body, ...way }, answer);
    const standardUsd = await costOf({});
    for (const [way, times] of ways)
      assert.equal(((await costOf(way)) / standardUsd).toFixed(2), times.toFixed(2), JSON.stringify(way));
  }
};
const TIERS = [
  [PRIORITY, 2],
  [{ service_tier: "flex" }, 0.5],
  [{ service_tier: "auto" }, 1],
];

const cuts = {
  "a broken response costs what its tier does": cutAt(
    "/v1/responses",
    { model: "astra", stream: true, input: MESSAGES },
    [200, OPENED, EVENTS],
    TIERS,
  ),
  "so does a broken chat": cutAt(
    "/v1/chat/completions",
    { model: "astra", stream: true, messages: MESSAGES },
    [200, chunk({ content: "Well" }), EVENTS],
    TIERS,
  ),
  "an unreadable message costs what its speed and place do": cutAt(
    "/v1/messages",
    { model: "opus", max_tokens: 100, messages: MESSAGES },
    [200, "{"],
    [
      [FAST, 2],
      [{ inference_geo: "us" }, 1.1],
    ],
  ),
  "a speed that translation drops costs nothing": cutAt(
    "/v1/chat/completions",
    { model: "opus", max_tokens: 100, messages: MESSAGES },
    [200, "{"],
    [[FAST, 1]],
  ),

  async "Bedrock's stream is cut before or after it has counted the cache's tokens"(world) {
    const tokens = Math.round(PROMPT.length / 4),
      billUsd = (5 * tokens) / 1e6;
    const messages = [
      { role: "user", content: [{ type: "text", text: PROMPT, cache_control: { type: "ephemeral" } }] },
    ];
    for (const [cache, share, promptBoundUsd] of [
      [{}, 0.25, (5 * JSON.stringify(PROMPT).length) / 1e6],
      [{ cache_creation_input_tokens: tokens }, 0.001, 0],
    ]) {
      const beganMs = performance.now();
      const { body, type } = streamOf([
        { type: "message_start", message: { ...CLAUDE, content: [], usage: { input_tokens: 3, ...cache } } },
        { type: "content_block_start", index: 0, content_block: CLAUDE.content[0] },
      ]);
      const account = { ...(await openAccount(world, 400)), billUsd },
        request = { model: "bedrock", stream: true, max_tokens: 128000, messages };
      const bookedUsd = await cut(world, account, "/v1/messages", request, [200, body, { "content-type": type }]);
      account.mayHoldUsd = promptBoundUsd + (20 * (performance.now() - beganMs + 300)) / 1e6; // a token a millisecond
      await judge(world, account);
      assert.ok(Math.abs(bookedUsd - billUsd) <= share * billUsd, `booked ${bookedUsd} USD for a bill of ${billUsd}`);
    }
  },
};

async function open(build) {
  const world = await openScripted(build, CONFIGURATION),
    file = `${world.dataDir}/catalog.yaml`;
  fs.writeFileSync(file, JSON.stringify(CATALOG));
  await world.gateway.reload(`${world.config}catalog: { file: ${file} }\n`);
  return world;
}

const pairs = Object.fromEntries(Object.entries(PAIRS).map(([name, pair], index) => [name, billsExactly(pair, index)]));

export const suites = [{ name: "prices of deployments", open, tests: { ...pairs, ...spares, ...iterations, ...cuts } }];
