// Each attempt reserves and books for itself. Three providers keep their own bills, and those judge the gateway's sums.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { admin, receiptOf } from "../support/admin.mjs";
import { claudeEnd, claudeText, named } from "../support/billed.mjs";
import { fetchWhole } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { headOf } from "../support/gateway.mjs";
import { MASTER_KEY, PATIENT, eventually, run } from "../support/harness.mjs";
import { reconcile } from "../support/reporting_provider.mjs";
import { EVENTS, startProvider } from "../support/scripted_provider.mjs";
import { answersFrom, openWarehouse } from "../../engines/warehouse.mjs";

const INPUT_USD = { north: 5, south: 3, west: 1 }; // for a million tokens; output costs five times as much
const PROVIDERS = Object.keys(INPUT_USD);
const PROMPT = "All work and no play. ".repeat(2000);

function configurationOf(node, origin, reservations, house) {
  const model = (id, provider, more = "") =>
    `  - { id: ${id}, provider: ${provider}, upstream_model: at-${provider}, capabilities: [chat, streaming, prefill], ` +
    `price: { input: ${INPUT_USD[provider]}, output: ${5 * INPUT_USD[provider]} }, ${more} }`;
  return `${headOf(node)}shards: ${node.options.hedges ? 1 : 2}
reservations: ${reservations}
receipt_sinks: ${JSON.stringify(house?.sinks() ?? {})}
routing: { ${PATIENT}, hedge: { enabled: ${node.options.hedges} }, stream_recovery: continue }
providers:
${PROVIDERS.map((name) => `  - { name: ${name}, kind: anthropic, base_url: ${origin}/v1, credentials: [{ name: at-${name}, api_key: ${name} }] }`).join("\n")}
models:
${model("large", "north", "fallback: [medium, small]")}
${model("medium", "south")}
${model("small", "west")}
${model("resold", "north", "hosted: true, fallback: [medium]")}
${model("gift", "south", "hosted: true, free_tokens_per_month: 1000000")}
${model("own", "north", "fallback: [gift]")}
  - { id: priceless, provider: west, upstream_model: at-west }
`;
}

// `world.fault(provider)` says what becomes of a request. A provider bills every request that it has begun to answer.
function answer(world, { secret: provider, body }, response) {
  if (!body.max_tokens) return [404, {}]; // it counts no prompts
  const fault = world.fault(provider),
    input_tokens = Math.round(JSON.stringify(body.messages).length / 4);
  if (fault === "down") return [500, { type: "error", error: { type: "api_error", message: "Down." } }];
  const bill = (tokens) => (world.bills[provider] += ((input_tokens + 5 * tokens) * INPUT_USD[provider]) / 1e6);
  const message = {
    id: "m",
    type: "message",
    role: "assistant",
    content: [],
    usage: { input_tokens, output_tokens: 1 },
  };
  response.writeHead(200, EVENTS).write(named("message_start", { message }));
  bill(fault ? 1 : 20);
  if (fault === "slow") return response;
  if (fault) response.write(fault === "cut" ? claudeText(0) : "\n", () => response.socket.end());
  else response.end(claudeText(0) + claudeEnd(0, 20));
  return response;
}

async function openClickHouse(build) {
  const { code, stderr } = await run(path.join(import.meta.dirname, "../../engines/fetch_clickhouse"), [build]);
  assert.equal(code, 0, stderr);
  return openWarehouse(build);
}

async function open(build, { nodes, reservations, hedges = false, history = false }) {
  const house = history ? await openClickHouse(build) : null;
  const provider = await startProvider((call, response) => answer(world, call, response));
  const world = await openCluster(build, {
    nodes,
    hedges,
    cluster: { enabled: nodes > 1 },
    config: (node) => configurationOf(node, provider.url, reservations, house),
  });
  const close = world.close.bind(world);
  world.close = () => close().finally(provider.close).finally(house?.close);
  world.house = house;
  world.last = world.nodes.at(-1);
  await admin(world.nodes[0], "POST", "/admin/workspaces/default/deposits", { amount_usd: 100, reference: "first" });
  return world;
}

// Makes a key, and starts the providers' bills anew.
async function begin(world, settings) {
  const { json: key } = await admin(world.nodes[0], "POST", "/admin/keys", { name: "test", ...settings });
  for (const node of world.nodes)
    await eventually(
      async () => (await fetchWhole(node, "/v1/models", undefined, { method: "GET", key: key.secret })).status === 200,
      "the key",
    );
  Object.assign(world, { caller: key, bills: { north: 0, south: 0, west: 0 }, fault: () => null });
}

async function ask(world, model, node = world.last) {
  const body = { model, stream: true, max_tokens: 1000, messages: [{ role: "user", content: PROMPT }] };
  const headers = { "x-gateway-run": "job" };
  const reply = await fetchWhole(node, "/v1/chat/completions", body, { key: world.caller.secret, headers });
  assert.ok(reply.status === 200 && reply.text.endsWith("data: [DONE]\n\n"), reply.text);
  return receiptOf(node, reply.headers["x-request-id"]);
}

async function get(world, target) {
  const { status, json, text } = await admin(world.last, "GET", `/admin${target}`);
  assert.equal(status, 200, text);
  return json;
}

const sum = (amounts) => amounts.reduce((all, amount) => all + amount, 0);
const isNear = (usd, billUsd) => Math.abs(usd - billUsd) <= billUsd / 100 + 1e-9;
const assertNear = (usd, billUsd, what) =>
  assert.ok(isNear(usd, billUsd), `${what}: ${usd}, but ${billUsd} are billed`);
const balanceUsd = async (world) =>
  (await fetchWhole(world.last, "/v1/balance", undefined, { method: "GET", key: world.caller.secret })).json.used_usd;

// `due` has what the key's own budget and each of its model budgets must have counted.
const assertBudgets = (world, due) =>
  eventually(
    async () => {
      const rows = (await get(world, "/budgets")).data.filter(({ id }) => id === world.caller.id);
      const holds = ([match, usd]) => rows.some((row) => (row.match ?? "all") === match && isNear(row.spent_usd, usd));
      return Object.entries(due).every(holds) && rows.every((row) => !row.reserved_usd);
    },
    `the budgets to count ${JSON.stringify(due)}`,
  );

const monthly = (match) => ({ match, monthly_usd: 100 });
const BUDGETS = {
  budget: { monthly_usd: 100, models: [monthly("large"), monthly("medium")] },
  runs: { budget_usd: 100 },
};
const dueOf = ({ north, south, west }) => ({ all: north + south + west, large: north, medium: south });

const fallbacks = {
  async "a billed failure counts in its own model's budget, also after a restart"(world) {
    await begin(world, BUDGETS);
    world.fault = (provider) => provider === "north" && "broken";
    const { cost, execution } = await ask(world, "large");
    assert.equal(execution.model, "medium");
    assertNear(cost.total_usd, world.bills.north + world.bills.south, "the receipt");
    assertNear(sum(cost.attempts.map((attempt) => attempt.total_usd)), cost.total_usd, "its attempts");
    await assertBudgets(world, dueOf(world.bills));
    await world.last.stop();
    await world.last.start();
    await assertBudgets(world, dueOf(world.bills));
  },

  async "a broken stream is continued under budgets"(world) {
    await begin(world, BUDGETS);
    world.fault = (provider) => provider === "north" && "cut";
    assert.match((await ask(world, "large")).routing.reason, /continued/);
    await assertBudgets(world, dueOf(world.bills));
  },

  async "the balance and free tokens pay only for their own attempts"(world) {
    await begin(world, { budget: { monthly_usd: 100 } });
    world.fault = (provider) => provider === "north" && "broken";
    assert.equal((await ask(world, "resold")).execution.model, "medium");
    const { north: resoldUsd, south: mediumUsd } = world.bills;
    const { cost, execution } = await ask(world, "own");
    assert.equal(execution.model, "gift");
    assertNear(cost.total_usd, world.bills.north - resoldUsd, "the free fallback's receipt");
    await assertBudgets(world, { all: world.bills.north + mediumUsd });
    await eventually(async () => isNear(await balanceUsd(world), resoldUsd), "the balance to count its attempt");
  },
};

const hedges = {
  async "a hedge runs under budgets, and its loser counts in its own"(world) {
    await begin(world, BUDGETS);
    for (let i = 0; i < 20; i++) await ask(world, "large"); // these teach the usual time, and earn one hedge
    world.fault = (provider) => provider === "north" && "slow";
    const { execution, fallback } = await ask(world, "large");
    assert.deepEqual([execution.model, fallback.attempts[0].error], ["medium", "outrun"]);
    await assertBudgets(world, dueOf(world.bills));
  },
};

const crashes = {
  async "a crash during a hedge books both attempts, each in its own budgets"(world) {
    await begin(world, BUDGETS);
    for (let i = 0; i < 40; i++) await ask(world, "large");
    world.fault = () => "slow";
    const before = { ...world.bills },
      cut = ask(world, "large").catch(() => {});
    await eventually(() => world.bills.south > before.south, "the hedge");
    await Promise.all([world.last.kill(), cut]);
    await world.last.start();
    const [{ request_id: id }] = (await get(world, `/receipts?key=${world.caller.id}&status=500`)).data,
      { cost } = await receiptOf(world.last, id);
    assert.deepEqual(
      cost.attempts.map(({ provider, total_usd: usd }) => [
        provider,
        Math.round((10 * usd) / (world.bills[provider] - before[provider])),
      ]),
      [
        ["north", 10],
        ["south", 10],
      ],
    );
    await assertBudgets(world, dueOf(world.bills));
  },
};

const CALLS = 48;

async function awaitHistory({ house, last }, receipts) {
  if (!house) return;
  await house.holds(receipts);
  await answersFrom(last, "clickhouse", "/admin/spend/breakdown?by=credential");
}

const day = {
  async "each provider's bill equals its row of the statement, and reconcile passes"(world) {
    await begin(world, BUDGETS);
    const faults = ["broken", "down", "cut", null];
    const receipts = [];
    for (let call = 0; call < CALLS; call++) {
      // Every third call meets a pair of faults. More would use up the retry budget.
      const pair = Math.floor(call / 3),
        of = call % 3 === 2 ? { north: faults[pair % 4], south: faults[Math.floor(pair / 4)] } : {};
      world.fault = (provider) => of[provider];
      receipts.push(await ask(world, "large", world.nodes[call % world.nodes.length]));
    }
    await awaitHistory(world, CALLS);
    const today = receipts[0].timestamp.slice(0, 10),
      totalUsd = sum(Object.values(world.bills));
    const csv = (await admin(world.last, "GET", `/admin/statement?month=${today.slice(0, 7)}&then=provider`)).text;
    const [head, ...lines] = csv.trim().split("\r\n");
    const statement = lines.map((line) =>
      Object.fromEntries(
        line
          .replaceAll('"', "")
          .split(",")
          .map((cell, i) => [head.split(",")[i], cell]),
      ),
    );
    const spend = await get(world, "/spend?by=provider"),
      credentials = await get(world, "/spend/breakdown?by=credential");
    for (const [provider, usd] of Object.entries(world.bills)) {
      const rowOf = (rows, name = "provider", value = provider) => rows.find((row) => row[name] === value);
      assertNear(Number(rowOf(statement).spend_usd), usd, `${provider} in the statement`);
      assertNear(rowOf(spend.data).spend_usd, usd, `${provider} in the totals`);
      assertNear(rowOf(credentials.data, "name", `${provider}/at-${provider}`).spend_usd, usd, "its credential");
      assertNear((await get(world, `/spend/breakdown?by=key&provider=${provider}`)).total.spend_usd, usd, "a filter");
      const file = path.join(world.folder, "bill.csv");
      fs.writeFileSync(file, `day,usd\n${today},${usd.toFixed(6)}\n`);
      const { code, stdout, stderr } = await reconcile(world.last, ["--provider", provider, "--bill", file]);
      assert.equal(code, 0, stdout + stderr);
    }
    const exported = (await admin(world.last, "GET", "/admin/receipts?format=jsonl")).text.trim().split("\n");
    assertNear(sum(exported.map((line) => JSON.parse(line).cost.total_usd)), totalUsd, "the export");
    const histogram = await get(world, "/receipts/histogram");
    assert.deepEqual(
      [
        exported.length,
        spend.total.requests,
        credentials.total.requests,
        sum(histogram.data.map((row) => row.requests)),
      ],
      [CALLS, CALLS, CALLS, CALLS],
    );
    assert.deepEqual(world.house?.errors ?? [], []);
    assert.equal(sum(statement.map((row) => Number(row.requests))), CALLS);
    await assertBudgets(world, dueOf(world.bills));
  },

  async "a sum says how many of its calls have no price"(world) {
    await begin(world, {});
    for (const node of world.nodes) assert.equal((await ask(world, "priceless", node)).cost.unpriced_calls, 1);
    assert.equal((await ask(world, "small")).cost.unpriced_calls, undefined);
    const count = world.nodes.length;
    await awaitHistory(world, CALLS + count + 1);
    for (const target of ["/spend?by=model", `/spend?key=${world.caller.id}`, "/spend/breakdown?by=team"])
      assert.equal((await get(world, target)).total.unpriced_calls, count, target);
    const csv = (await admin(world.last, "GET", `/admin/statement?month=${new Date().toISOString().slice(0, 7)}`)).text;
    assert.match(csv, new RegExp(`,unpriced_calls\r\n.*,${count}\r\n$`));
    const { stderr } = await run(`${world.build}/tollgate`, ["spend", "--url", world.last.base], {
      TOLLGATE_MASTER_KEY: MASTER_KEY,
    });
    assert.match(stderr, new RegExp(`without a price.*: ${count}`));
  },
};

const suite = (name, options, tests) => ({
  name: `own attempts: ${name}`,
  open: (build) => open(build, options),
  tests,
});

export const suites = [
  suite("one node", { nodes: 1, reservations: "estimate" }, fallbacks),
  suite("a cluster with exact limits", { nodes: 2, reservations: "worst_case" }, fallbacks),
  suite("hedges at one node", { nodes: 1, reservations: "worst_case", hedges: true }, { ...hedges, ...crashes }),
  suite("hedges in a cluster", { nodes: 2, reservations: "estimate", hedges: true }, hedges),
  suite("a day of outages", { nodes: 2, reservations: "estimate" }, day),
  suite("that day in ClickHouse", { nodes: 1, reservations: "estimate", history: true }, day),
];
