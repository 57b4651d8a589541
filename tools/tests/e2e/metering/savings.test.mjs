// What the gateway saved: each part on its receipt, and their sums in spend, the metrics and the command.
import assert from "node:assert/strict";
import { AS_ADMIN, KEY, MASTER_KEY, PATIENT, chat, eventually, run, startGateway } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

// What a call costs at each model, in nano-USD: the provider counts 10 tokens in and 1 out.
const SMALL = 12000,
  MEDIUM = 36000,
  LARGE = 120000,
  VECTOR = 500;
const PARTS = ["cache_savings", "cache_cost", "routing_savings", "routing_cost", "prompt_cache_savings"];
const FIGURES = [...PARTS, "savings"];
const HARD =
  "Design and implement a distributed scheduler in Rust, prove that its invariants hold under a network partition, " +
  "derive the worst-case latency and justify each trade-off of the architecture against two alternatives.";

const model = (id, input, more = "") =>
  `  - { id: ${id}, provider: own, price: { input: ${input}, output: ${2 * input} }, ${more} }`;
const YAML = `disk_reserve_bytes: 0
cache: { semantic: { embedding_timeout_ms: 60000 } }
providers: [{ name: own, kind: openai_compatible, base_url: ORIGIN/v1 }, { name: claude, kind: anthropic, base_url: ORIGIN, credentials: [{ api_key: k }] }]
models:
  - { id: marked, provider: claude, upstream_model: claude-sonnet-4-5, prompt_cache: auto, price: { input: 2, cached_input: 0.2, cache_write: 2.5, output: 4 } }
${model("small", 1, "quality: 0.7")}
${model("large", 10, "quality: 0.95")}
${model("medium", 3, "fallback: [small]")}
${model("lowered", 3)}
${model("raised", 3)}
${model("opened", 3)}
${model("blinded", 3)}
${model("moved", 3)}
${model("vectors", 0.05, "capabilities: [embeddings]")}
  - { id: unpriced, provider: own }
workspaces: [{ id: default }, { id: resold, platform_fee_percent: 50 }]
teams: [{ id: shop }]
keys:
  - { name: app, secret: ${KEY}, team: shop, routing: { allowed_models: [small, large, medium, lowered, raised, blinded, unpriced] } }
  - { name: agent, secret: agent, models: [marked, moved] }
  - { name: auto, secret: auto, models: [small, large, opened] }
  - { name: resold, secret: resold, workspace: resold, models: [small] }
  - name: cached
    secret: cached
    models: [small, large, vectors]
    cache: { cache_enabled: true, semantic: { enabled: true, verify_percent: 100, embedding_model: vectors } }
`;
const rule = (asked, used) => `{ when: { model: ${asked} }, use: { ${used} } }`;
const RULES = [
  rule("lowered", "model: small"),
  rule("raised", "model: large"),
  rule("opened", "model: auto"),
  rule("blinded", "model: unpriced"),
  rule("moved", "model: marked"),
  rule("made-up", "model: small"),
  rule("medium", "priority: cost"),
];

const nusd = (usd) => Math.round(usd * 1e9);
const nonzero = (row) =>
  Object.fromEntries(FIGURES.map((name) => [name, nusd(row[`${name}_usd`])]).filter(([, amount]) => amount !== 0));
const figuresOf = ({ cost, cache }) => ({ ...cost, cache_savings_usd: cache.savings_usd });
const sumOf = (receipts) =>
  FIGURES.map((name) => receipts.reduce((sum, receipt) => sum + nusd(figuresOf(receipt)[`${name}_usd`]), 0));
const listed = (row) => FIGURES.map((name) => nusd(row[`${name}_usd`]));
const get = async (world, target) => (await world.admin("GET", target)).json;
const receipts = async (world, filter = "") => (await get(world, `/receipts?limit=1000${filter}`)).data;

async function call(world, name, { key, text = "Thanks!", tags = "job=a,team=b", ...more } = {}) {
  const body = chat(name, { messages: [{ role: "user", content: text }], ...more });
  const { headers } = await world.ask("/v1/chat/completions", body, { key, headers: { "x-gateway-tags": tags } });
  return eventually(async () => {
    const receipt = await get(world, `/receipts/${headers["x-request-id"]}`);
    return receipt.cost && receipt;
  }, "a receipt");
}

const saved = async (...asked) => nonzero(figuresOf(await call(...asked)));

async function ownCalls(world, strategy, count) {
  const found = await eventually(async () => {
    const all = await receipts(world, `&tag=${strategy}=true`);
    return all.length === count && all;
  }, strategy);
  return found.reverse().map((receipt) => nonzero(figuresOf(receipt)));
}

async function assertSums(world) {
  const all = await receipts(world),
    total = sumOf(all);
  const groups = {
    workspace: (r) => [r.workspace],
    team: (r) => [r.team],
    key: (r) => [r.key_id],
    model: (r) => [r.execution.model],
    provider: (r) => [r.execution.provider],
    day: (r) => [r.timestamp.slice(0, 10)],
    error_code: (r) => [r.error?.code],
    tag: (r) => Object.keys(r.tags),
  };
  for (const [by, namesOf] of Object.entries(groups)) {
    const named = all.filter((receipt) => namesOf(receipt).some(Boolean));
    for (const range of ["", "&from=2020-01-01"]) {
      const spend = await get(world, `/spend?by=${by}${range}`);
      for (const row of spend.data) {
        const own = all.filter(
          (receipt) => namesOf(receipt).includes(row[by]) && (row.workspace ?? receipt.workspace) === receipt.workspace,
        );
        assert.deepEqual(listed(row), sumOf(own), by);
      }
      assert.deepEqual(listed(spend.total), sumOf(named), by);
    }
    assert.deepEqual(listed((await get(world, `/spend/breakdown?by=${by}`)).total), total, by);
  }
  const metrics = await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text(),
    metric = (name) => nusd(metrics.split(`\n${name} `)[1].split("\n")[0]);
  const parts = ["cache", "cache_cost", "routing", "routing_cost", "prompt_cache"].map((part) =>
    metric(`tollgate_savings_part_usd{part="${part}"}`),
  );
  assert.deepEqual(
    [...parts.map((amount, at) => (PARTS[at].endsWith("cost") ? 0 - amount : amount)), metric("tollgate_savings_usd")],
    total,
  );
  assert.equal(
    parts.reduce((a, b) => a + b),
    total.at(-1),
  );
}

const tests = {
  async "a client that names its model is saved nothing, also by a fallback"(world) {
    const receipt = await call(world, "small");
    assert.deepEqual([nusd(receipt.cost.savings_vs_default_usd), nonzero(figuresOf(receipt))], [LARGE - SMALL, {}]);
    await world.answer(({ body }) => body.model === "medium" && [200, "no JSON"]);
    const rescued = await call(world, "medium");
    assert.deepEqual(
      [rescued.routing.winner, rescued.cost.total_usd > SMALL / 1e9, nonzero(figuresOf(rescued))],
      ["small", true, {}],
    );
    await world.answer();
  },

  async "auto is measured against the baseline, and a rule against the model that it replaced"(world) {
    const only = (amount) => ({ routing_savings: amount, savings: amount });
    assert.deepEqual(await saved(world, "auto", { key: "auto" }), only(LARGE - SMALL));
    assert.deepEqual(await saved(world, "auto", { key: "resold" }), only(1.5 * (LARGE - SMALL)));
    assert.deepEqual(await saved(world, "auto", { key: "auto", text: HARD }), {});
    assert.deepEqual(await saved(world, "lowered"), only(MEDIUM - SMALL));
    assert.deepEqual(await saved(world, "opened", { key: "auto" }), only(MEDIUM - SMALL));
    assert.deepEqual(await saved(world, "raised", { tags: "job=a,team=b,dear=yes" }), only(MEDIUM - LARGE));
  },

  async "without both prices, or without a response, nothing is saved"(world) {
    for (const name of ["blinded", "made-up"]) {
      const receipt = await call(world, name);
      assert.deepEqual([receipt.status, nonzero(figuresOf(receipt))], [200, {}], name);
    }
    await world.answer(() => [400, { error: { message: "No." } }]);
    assert.deepEqual(await saved(world, "lowered"), {});
    await world.answer();
  },

  async "a billed failure of the gateway's choice is routing's cost"(world) {
    await world.answer(() => [200, "no JSON"]);
    const receipt = await call(world, "lowered"),
      lost = nusd(receipt.cost.total_usd);
    assert.ok(receipt.status >= 500 && lost > 0);
    assert.deepEqual(nonzero(figuresOf(receipt)), { routing_cost: lost, savings: -lost });
    await world.answer();
  },

  async "a shadow request is routing's cost"(world) {
    await world.admin("PATCH", "/routing", { shadow_percent: 100 });
    await call(world, "auto", { key: "auto" });
    assert.deepEqual(await ownCalls(world, "shadow", 1), [{ routing_cost: LARGE, savings: -LARGE }]);
    await world.admin("PATCH", "/routing", { shadow_percent: 0 });
  },

  async "a hit saves what its original cost, less embeddings and verifications, and routing is not counted again"(
    world,
  ) {
    const data = [{ object: "embedding", index: 0, embedding: [1, 2, 3] }],
      hit = { cache_savings: SMALL, savings: SMALL };
    await world.answer(
      ({ body }) =>
        body.input && [200, { object: "list", model: "vectors", data, usage: { prompt_tokens: 10, total_tokens: 10 } }],
    );
    const ask = (text) => saved(world, "auto", { key: "cached", text }),
      bought = { cache_cost: VECTOR, savings: -VECTOR };
    assert.deepEqual(await ask("Name the planets"), { routing_savings: LARGE - SMALL, savings: LARGE - SMALL });
    assert.deepEqual(await ask("Name the planets"), hit);
    assert.deepEqual(await ask("please name the planets"), hit);
    assert.deepEqual(await ownCalls(world, "cache_verification", 1), [{ cache_cost: SMALL, savings: -SMALL }]);
    // Another model's answer is not in the cache, but the question's vector is. That saves the client nothing.
    await call(world, "large", { key: "cached", text: "Name the planets" });
    assert.deepEqual(await ownCalls(world, "cache_embedding", 3), [
      bought,
      bought,
      { cache_savings: VECTOR, cache_cost: VECTOR },
    ]);
  },

  async "cache marks count their writes, and routing does not count their savings again"(world) {
    const messages = ["user", "assistant", "user"].map((role) => ({
      role,
      content: "Tell me about toll roads. ".repeat(400),
    }));
    const turn = async (name, cache) => {
      const usage = { input_tokens: 0, output_tokens: 1, [cache]: 1000 };
      await world.answer(() => [
        200,
        {
          id: "msg_1",
          type: "message",
          role: "assistant",
          model: "up",
          content: [{ type: "text", text: "Hello" }],
          stop_reason: "end_turn",
          usage,
        },
      ]);
      return saved(world, name, { key: "agent", messages }).finally(world.answer);
    };
    assert.deepEqual(await turn("marked", "cache_creation_input_tokens"), {
      prompt_cache_savings: -500000,
      savings: -500000,
    });
    // The named model would have cost 3,006,000, and the request cost 204,000.
    assert.deepEqual(await turn("moved", "cache_read_input_tokens"), {
      routing_savings: 1002000,
      prompt_cache_savings: 1800000,
      savings: 2802000,
    });
  },

  "each grouping of spend, the breakdown and the metrics equal the receipts": assertSums,

  async "CSV and the command have the figure"(world) {
    const {
        total,
        data: [first],
      } = await get(world, "/spend?by=provider"),
      figures = FIGURES.map((name) => total[`${name}_usd`]);
    const [head, row] = (await world.admin("GET", "/spend?by=provider&format=csv")).text.split("\r\n");
    assert.equal(
      head,
      `provider,requests,prompt_tokens,completion_tokens,spend_usd,${FIGURES.map((name) => `${name}_usd`)},unpriced_calls`,
    );
    assert.deepEqual(row.split(",").slice(5, -1).map(nusd), listed(first));
    const cells = (await world.admin("GET", "/receipts?format=csv")).text
      .trim()
      .split("\r\n")
      .map((line) => line.split(","));
    const column = cells.shift().reverse().indexOf("savings_usd");
    assert.equal(
      cells.reduce((sum, line) => sum + nusd(line.at(-1 - column)), 0),
      nusd(total.savings_usd),
    );
    const last = async (program, ...words) => {
      const { stdout } = await run(program, words, {
        TOLLGATE_URL: world.base,
        TOLLGATE_MASTER_KEY: MASTER_KEY,
        NO_COLOR: "1",
      });
      return stdout
        .split("\n")
        .findLast((line) => line.startsWith("total"))
        .trim()
        .split(/ +/)
        .slice(1)
        .map(Number);
    };
    const program = `${world.build}/tollgate`,
      shown = [2, 3, 0, 1, 4, 5].map((at) => figures[at]);
    assert.deepEqual(await last(program, "spend"), shown);
    assert.deepEqual(await last(program, "spend", "--savings"), shown);
    assert.deepEqual(await last("script", "-qc", `stty cols 120; ${program} spend`, "/dev/null"), shown); // in a terminal
  },

  async "SIGKILL loses and doubles nothing"(world) {
    for (let round = 0; round < 2; round++) {
      const before = nusd((await get(world, "/spend")).total.savings_usd);
      for (const name of ["lowered", "raised", "raised"]) await world.ask("/v1/chat/completions", chat(name));
      await world.gateway.kill();
      world.gateway = await startGateway(world.build, { dataDir: world.dataDir, config: world.config });
      assert.equal(nusd((await get(world, "/spend")).total.savings_usd), before + 3 * MEDIUM - SMALL - 2 * LARGE);
      await assertSums(world);
    }
  },
};

const hedged = {
  async "a lost hedge is routing's cost, and another model that won is measured against the one that was named"(world) {
    // A hedge needs the usual times, and a share of the calls. Calls go on until the first model is outrun.
    let holds = false,
      receipt;
    await world.answer(async ({ body }) => {
      if (holds && body.model === "medium") await new Promise((resolve) => setTimeout(resolve, 1000).unref());
    });
    do {
      holds = false;
      await Promise.all(Array.from({ length: 40 }, () => world.ask("/v1/chat/completions", chat("medium"))));
      holds = true;
      receipt = await call(world, "medium");
    } while (receipt.routing.winner !== "small");
    const lost = nusd(receipt.cost.total_usd) - SMALL;
    assert.ok(lost > 0);
    assert.deepEqual(listed(figuresOf(receipt)), [0, 0, MEDIUM - SMALL, lost, 0, MEDIUM - SMALL - lost]);
  },
};

export const suites = [
  {
    name: "savings",
    open: (build) => openScripted(build, YAML, { routing: `baseline_model: large, rules: [${RULES}], ${PATIENT}` }),
    tests,
  },
  {
    name: "savings, hedged",
    open: (build) => openScripted(build, YAML, { routing: `hedge: { enabled: true }, ${PATIENT}` }),
    tests: hedged,
  },
];
