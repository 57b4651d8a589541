// The gateway bills what the provider bills: the simulator's odd usages, in each dialect, whole and streamed.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { admin, metric, receiptOf } from "../support/admin.mjs";
import {
  KEY,
  MASTER_KEY,
  PATIENT,
  eventually,
  freePort,
  post,
  startGateway,
  startMock,
  temporaryFolder,
} from "../support/harness.mjs";
import { openWithProvider } from "../support/own_provider.mjs";

// The catalog's own prices change with its data, so the tests bring theirs.
const CATALOG = `source: tests
providers:
- name: anthropic
  models:
  - { names: claude-sonnet-4-6, price: { input: 3, output: 15, above: { tokens: 200000, input: 6, output: 22.5 } } }
  - { names: claude-opus-4-6, price: { input: 5, output: 25 } }
  - { names: us.anthropic.claude-opus-4-6-v1, price: { input: 5.5, output: 27.5 } }
- name: openai
  models:
  - { names: gpt-4o-mini, price: { input: 1, output: 2 } }
  - { names: gpt-4.1, price: { input: 2, output: 8 } }
`;
const OWN = "price: { input: 1, cached_input: 0.1, cache_write: 5, output: 2 }";
const keyOf = (name) => `${name}-key-for-tests-0123456789`;

async function open(build) {
  const dataDir = temporaryFolder(),
    mock = await startMock(build),
    port = await freePort();
  const provider = (name, kind, root = "/v1") =>
    `{ name: ${name}, kind: ${kind}, base_url: "${mock.base}${root}", credentials: [{ api_key: x }] }`;
  fs.writeFileSync(path.join(dataDir, "catalog.yaml"), CATALOG);
  const config = `listen: [{ address: "127.0.0.1:${port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${dataDir}/data
shards: 1
catalog: { file: ${dataDir}/catalog.yaml }
routing: { ${PATIENT} }
providers:
  - ${provider("router", "openai_compatible")}
  - ${provider("spare", "openai_compatible")}
  - ${provider("openai", "openai")}
  - ${provider("claude", "anthropic")}
  - ${provider("contract", "anthropic")}
  - ${provider("gemini", "gemini", "/v1beta")}
models:
  - { id: listed, provider: router, upstream_model: gpt-4o-mini, catalog_provider: openai }
  - { id: pinned, provider: router, upstream_model: mine, catalog_provider: openai, catalog_model: gpt-4o-mini }
  - { id: unlisted, provider: router, upstream_model: new, catalog_provider: openai }
  - { id: own, provider: router, upstream_model: ours, ${OWN} }
  - { id: painter, provider: router, upstream_model: mock-cost-image }
  - { id: codex, provider: openai, upstream_model: gpt-5.1-codex, ${OWN} }
  - { id: gemini, provider: gemini, upstream_model: gemini-2.5-flash, ${OWN} }
  - { id: sonnet, provider: claude, upstream_model: claude-sonnet-4-6 }
  - { id: regional, provider: claude, upstream_model: us.anthropic.claude-opus-4-6-v1 }
  - { id: our-sonnet, provider: contract, upstream_model: claude-sonnet-4-6, price: { input: 1, output: 10 } }
  - { id: our-opus, provider: contract, upstream_model: claude-opus-4-6, price: { input: 2, output: 20 } }
  - { id: rescuer, provider: spare, upstream_model: mock-reasoning-apart, price: { input: 0, output: 1000 } }
  - { id: rescued, provider: router, upstream_model: mock-null-content, fallback: [rescuer], price: { input: 0, output: 1000 } }
  - { id: hosted, provider: router, upstream_model: mock-billed-error, hosted: true, fallback: [rescuer], price: { input: 0, output: 1000 } }
  - { id: gift, provider: router, upstream_model: mock-null-content, hosted: true, free_tokens_per_month: 100000, fallback: [rescuer], ${OWN} }
  - { id: listed-gift, provider: spare, upstream_model: gpt-4o-mini, catalog_provider: openai, hosted: true, free_tokens_per_month: 550 }
  - { id: listed-hosted, provider: spare, upstream_model: gpt-4.1, catalog_provider: openai, hosted: true }
workspaces:
  - { id: default }
  - { id: resold, platform_fee_percent: 10 }
  - { id: prepaid }
keys:
  - { name: plain, secret: ${KEY} }
  - { name: resold, secret: ${keyOf("resold")}, workspace: resold }
  - { name: prepaid, secret: ${keyOf("prepaid")}, workspace: prepaid }
  - { name: cached, secret: ${keyOf("cached")}, cache: { cache_enabled: true } }
  - { name: small, secret: ${keyOf("small")}, budget: { daily_usd: 0.01 } }
  - { name: tight, secret: ${keyOf("tight")}, budget: { daily_usd: 0.052 } }
  - { name: single, secret: ${keyOf("single")}, budget: { per_request_usd: 0.052 } }
  - { name: roomy, secret: ${keyOf("roomy")}, budget: { daily_usd: 0.053 } }
`;
  const gateway = await startGateway(build, { dataDir, config });
  const close = async () => {
    const { code } = await gateway.stop();
    await mock.stop();
    assert.equal(code, 0, gateway.child.output().slice(-4000));
    fs.rmSync(dataDir, { recursive: true, force: true });
  };
  return { build, base: `http://127.0.0.1:${port}`, config, close };
}

const CLIENTS = {
  "/v1/chat/completions": (content) => ({ messages: [{ role: "user", content }], max_tokens: 50 }),
  "/v1/messages": (content) => ({ messages: [{ role: "user", content }], max_tokens: 50 }),
  "/v1/responses": (input) => ({ input, store: false, max_output_tokens: 50 }),
};
const [CHAT, MESSAGES] = Object.keys(CLIENTS);

// Resolves with the request's receipt, and the response's `text`.
async function ask(world, target, body, key) {
  const response = await post(world, target, body, { key });
  return { text: await response.text(), ...(await receiptOf(world, response, { wait: false })) };
}

const call = (world, model, option, { target = CHAT, key, ...more } = {}) =>
  ask(world, target, { model, ...CLIENTS[target](`[mock-${option}]`), ...more }, key);

// Only what `expected` names is compared.
function check({ status, text, cost, execution: { tokens } }, expected, where = "") {
  const found = { status: 200, incomplete: false, estimated: false, ...expected };
  const seen = {
    status,
    usd: cost.provider_cost_usd,
    total: cost.total_usd,
    source: cost.source,
    incomplete: cost.incomplete,
    estimated: tokens.estimated,
    tokens: [tokens.prompt, tokens.completion],
    cached: tokens.cached,
  };
  assert.deepEqual(
    Object.fromEntries(Object.keys(found).map((name) => [name, seen[name]])),
    found,
    `${where} ${JSON.stringify(seen)} ${text.slice(0, 400)}`,
  );
}

const everyWay =
  (rows, targets = Object.keys(CLIENTS)) =>
  async (world) => {
    for (const [model, option, expected] of rows)
      for (const target of targets)
        for (const stream of [false, true])
          check(
            await call(world, model, option, { target, stream }),
            expected,
            `${model} ${option} ${target} ${stream}`,
          );
  };

const overruns = (world) => metric(world, "tollgate_budget_overruns_total");

async function whatIf(world, config) {
  const answer = await admin(world, "POST", "/admin/what-if", { config, limit: 1000 });
  assert.equal(answer.status, 200);
  return answer.json;
}

const tests = {
  "a compaction is billed, at the rates of its own length": everyWay([
    ["sonnet", "compaction", { usd: 0.6765, tokens: [203000, 4500], source: "catalog" }],
    ["our-sonnet", "compaction", { usd: 0.248, source: "configured" }],
  ]),
  "so is a call that only compacted": everyWay(
    [["sonnet", "compaction-only", { usd: 0.5925, tokens: [180000, 3500] }]],
    [MESSAGES],
  ),
  "an advisor is billed at its own price": everyWay([
    ["sonnet", "advisor", { usd: 0.249, tokens: [23000, 1000] }],
    ["our-sonnet", "advisor", { usd: 0.119 }],
    ["sonnet", "advisor-unlisted", { usd: 0.183, incomplete: true }],
  ]),
  "so is a fallback, and the model that declined unless that is free": everyWay([
    ["sonnet", "declined-free", { usd: 0.14 }],
    ["sonnet", "declined-billed", { usd: 0.209 }],
    ["sonnet", "declined-midway", { usd: 0.212 }],
    ["our-sonnet", "declined-billed", { usd: 0.089 }],
  ]),
  "what has no rate is marked": everyWay([
    ["sonnet", "unknown-iteration", { usd: 0.084, incomplete: true }],
    ["own", "long-writes", { usd: 0.00462, incomplete: true }],
  ]),

  "a reported cost is the cost": everyWay([
    ["listed", "cost-number", { usd: 0.0145476, source: "provider" }],
    ["unlisted", "cost-parts", { usd: 0.00507, source: "provider" }],
    ["unlisted", "cost-ticks", { usd: 0.00035465, source: "provider" }],
    ["sonnet", "cost-message", { usd: 0.125, source: "provider" }],
  ]),
  "but not against a configured price, with one's own key, or if it is absurd": everyWay([
    ["own", "cost-number", { usd: 0.0012, source: "configured" }],
    ["own", "cost-absurd", { usd: 0.0012, source: "configured" }],
    ["listed", "cost-byok", { usd: 0.0012, source: "catalog" }],
    ["listed", "cost-absurd", { usd: 0.0012, source: "catalog", incomplete: true }],
    ["unlisted", "cost-byok", { usd: 0, source: null, incomplete: true }],
  ]),
  async "it needs no tokens"(world) {
    const receipt = await ask(world, "/v1/images/generations", { model: "painter", prompt: "A gate." });
    check(receipt, { usd: 0.02, source: "provider", estimated: true });
  },
  async "the fee comes on top, and a cached answer saves it all"(world) {
    check(await call(world, "listed", "cost-number", { key: keyOf("resold") }), { usd: 0.0145476, total: 0.01600236 });
    const ask = () => call(world, "listed", "cost-number", { key: keyOf("cached"), temperature: 0 });
    check(await ask(), { usd: 0.0145476 });
    const hit = await eventually(
      async () => ask().then((receipt) => receipt.cache.status === "hit" && receipt),
      "a hit",
    );
    check(hit, { usd: 0, source: null });
    assert.equal(hit.cache.savings_usd, 0.0145476);
  },
  async "beyond the reservation it is booked, raises the alarm and stops the next call"(world) {
    const before = await overruns(world);
    check(await call(world, "listed", "cost-number", { key: keyOf("small") }), { usd: 0.0145476 });
    await eventually(async () => (await overruns(world)) === before + 1, "the alarm");
    assert.equal((await call(world, "listed", "cost-number", { key: keyOf("small") })).status, 402);
  },
  async "a balance pays it whole, and goes below 0 for it once"(world) {
    const key = keyOf("prepaid"),
      balance = async () =>
        (await (await post(world, "/v1/balance", undefined, { method: "GET", key })).json()).balance_usd;
    assert.ok(
      (await admin(world, "POST", "/admin/workspaces/prepaid/deposits", { amount_usd: 0.01, reference: "first" }))
        .status < 300,
    );
    check(await call(world, "listed-hosted", "cost-number", { key }), { usd: 0.0145476, source: "provider" });
    await eventually(async () => (await balance()) === -0.0045476, "the balance");
    assert.equal((await call(world, "listed-hosted", "cost-number", { key })).status, 402);
  },

  "the model that answered sets the price, unless the operator did": everyWay([
    ["listed", "other-model", { usd: 0.0028, source: "catalog" }],
    ["unlisted", "other-model", { usd: 0.0028, source: "catalog" }],
    ["sonnet", "other-claude", { usd: 0.14, source: "catalog" }],
    ["pinned", "other-model", { usd: 0.0012, source: "catalog" }],
    ["own", "other-model", { usd: 0.0012, source: "configured" }],
  ]),
  "a shorter spelling of the called name is no other model": everyWay([["regional", "other-claude", { usd: 0.154 }]]),

  "a part above its whole was counted beside it": everyWay([
    ["own", "reasoning-beside", { tokens: [61, 106], usd: 0.000273 }],
    ["own", "reads-beside", { tokens: [171, 213], cached: 161, usd: 0.0004521 }],
    ["own", "reads-overlap", { tokens: [1000, 10], cached: 900, usd: 0.00061 }],
  ]),
  async "choices that are counted one by one add up"(world) {
    for (const include_usage of [false, true])
      check(await call(world, "own", "counts-each-choice", { stream: true, n: 2, stream_options: { include_usage } }), {
        tokens: [31, 8],
      });
  },

  "a failure that the provider counted is billed": everyWay([
    ["own", "null-content", { status: 200, tokens: [7, 3], usd: 0.000013 }], // no fallback is left, so it passes
    ...["no-choices", "billed-error", "billed-break"].map((option) => [
      "own",
      option,
      { status: 502, tokens: [7, 3], usd: 0.000013 },
    ]),
    ["codex", "billed-failure", { status: 502, tokens: [7, 3], usd: 0.000013 }],
    ["gemini", "malformed-call", { status: 502, tokens: [7, 0], usd: 0.000007 }],
  ]),
  "one that it did not count costs an estimate, unless it is an error": everyWay([
    ["own", "done-only", { status: 502, estimated: true, incomplete: true, source: "configured" }],
    ["own", "status-500", { status: 502, tokens: [0, 0], usd: 0, source: null }],
  ]),
  async "a stream whose provider reports an error behind its count of the prompt is free"(world) {
    check(await call(world, "sonnet", "error-first", { target: MESSAGES, stream: true }), { status: 503, usd: 0 });
  },
  "the attempt that then serves comes on top": everyWay([["rescued", "", { tokens: [14, 46], usd: 0.046 }]]),
  async "if the budget has room for both"(world) {
    const before = await overruns(world);
    for (const name of ["tight", "single"]) {
      const receipt = await call(world, "rescued", "", { key: keyOf(name) });
      check(receipt, { status: 502, usd: 0.003 }, name);
      assert.deepEqual(receipt.routing.candidates.at(-1), { model: "rescuer", verdict: "over_budget" });
    }
    check(await call(world, "rescued", "", { key: keyOf("roomy") }), { usd: 0.046 });
    assert.equal(await overruns(world), before);
  },
  async "and a balance pays for its own attempt alone"(world) {
    assert.ok(
      (await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 1, reference: "first" })).status <
        300,
    );
    check(await call(world, "hosted", ""), { usd: 0.046 });
    await eventually(
      async () => (await (await post(world, "/v1/balance", undefined, { method: "GET" })).json()).balance_usd === 0.997,
      "the balance",
    );
  },
  async "free tokens pay for a failure too"(world) {
    const receipt = await call(world, "gift", "");
    check(receipt, { usd: 0.043, tokens: [14, 46] });
    assert.equal(receipt.cost.free_allowance_used_tokens, 10);
  },
  async "and for their share of a reported cost"(world) {
    const receipt = await call(world, "listed-gift", "cost-number", { max_tokens: 1000 });
    check(receipt, { usd: 0.0072738, source: "provider" });
    assert.equal(receipt.cost.free_allowance_used_tokens, 550);
  },

  async "a replay of all this costs the same"(world) {
    const { replayed, differences } = await whatIf(world, null);
    assert.deepEqual([differences, replayed.what_if], [[], replayed.past]);
  },
  async "and a price that it tries replaces reported costs, and keeps an advisor's"(world) {
    const ids = [];
    for (const [model, option] of [
      ["listed", "cost-number"],
      ["sonnet", "advisor"],
    ])
      ids.push((await call(world, model, option)).request_id);
    const config = world.config.replace(/id: (listed|sonnet),/g, "$& price: { input: 1, output: 1 },");
    const { differences } = await whatIf(world, config);
    assert.deepEqual(
      ids.map((id) => differences.find(({ request_id }) => request_id === id).what_if.cost_usd),
      [0.0011, 0.189],
    );
  },
};

// Cohere takes 96 texts a call, and counts a token for each here. A batch that begins with "fail" or "stall" does so.
function embed(text, _, response) {
  const { texts } = JSON.parse(text);
  if (texts[0] === "fail") response.writeHead(400).end();
  if (texts[0] !== "text") return undefined;
  return { embeddings: { float: texts.map(() => [1]) }, meta: { billed_units: { input_tokens: texts.length } } };
}

const openBatches = (build) =>
  openWithProvider(
    build,
    embed,
    `  - { name: cohere, kind: cohere, base_url: "PROVIDER_URL", credentials: [{ api_key: x }] }
models: [{ id: vectors, provider: cohere, upstream_model: embed-v4.0, price: { input: 1 } }]
keys: [{ name: plain, secret: ${KEY} }]
`,
  );

const threeBatches = (last) => ({ model: "vectors", input: [...Array(192).fill("text"), last] });

const batchTests = {
  async "those before one that fails are billed"(world) {
    check(await ask(world, "/v1/embeddings", threeBatches("text")), { tokens: [193, 0], usd: 0.000193 });
    check(await ask(world, "/v1/embeddings", threeBatches("fail")), { status: 400, tokens: [192, 0], usd: 0.000192 });
  },
  async "so are those before the client leaves, and the one under way by estimate"(world) {
    const leaving = new AbortController();
    const left = assert.rejects(
      fetch(`${world.base}/v1/embeddings`, {
        method: "POST",
        signal: leaving.signal,
        headers: { authorization: `Bearer ${KEY}`, "content-type": "application/json" },
        body: JSON.stringify(threeBatches("stall")),
      }),
    );
    await eventually(() => world.seen.at(-1)?.includes("stall"), "the last batch");
    leaving.abort();
    await left;
    const receipt = await eventually(
      async () => (await world.admin("GET", "/admin/receipts")).data.find(({ status }) => status === 499),
      "the receipt",
    );
    check(
      { text: "", ...receipt },
      { status: 499, tokens: [194, 0], usd: 0.000194, estimated: true, incomplete: true },
    );
  },
};

export const suites = [
  { name: "billing", open, tests },
  { name: "billing, batches of embeddings", open: openBatches, tests: batchTests },
];
