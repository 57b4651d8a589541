// What calls reserve of budgets that are no exact limits. A million of Astra's output tokens cost 40 USD.
import assert from "node:assert/strict";
import { admin, budgetRefusals, receiptOf } from "../support/admin.mjs";
import { LINE_NUSD, costOf, line, many, openBatchWorld, refuses } from "../support/batch_world.mjs";
import { ASTRA, chatOf, openBilling, openBillingWithClock } from "../support/billing_provider.mjs";
import { KEY, chat, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { EVENTS, event, openScripted } from "../support/scripted_world.mjs";
import { connect, newKey, socketSettings } from "../support/sockets.mjs";

const HALF_USD = 2.56; // of its longest answer
const ofKey = (usd, more) => ({ key: { budget: { daily_usd: usd, ...more } } });
const ACCOUNTS = {
  "a key's budget": ofKey,
  "a team's budget": (usd) => ({ team: { budget: { weekly_usd: usd } } }),
  "a workspace's budget": (usd) => ({ workspace: { budget: { monthly_usd: usd } } }),
  "a person's budget": (usd) => ({ workspace: { users: { header: "x-user", budget: { daily_usd: usd } } } }),
  "a tag's budget": (usd) => ({ workspace: { tag_budgets: [{ tag: "job=nightly", budget: { daily_usd: usd } }] } }),
  "a model's budget": (usd) => ({ key: { budget: { models: [{ match: ASTRA, daily_usd: usd }] } } }),
  "a run": (usd) => ({ key: { runs: { budget_usd: usd } } }),
};
const forEachAccount = (name, test) =>
  Object.fromEntries(Object.entries(ACCOUNTS).map(([whose, of]) => [`${whose}: ${name}`, (world) => test(world, of)]));

const assertWithin = (value, least, most) =>
  assert.ok(value >= least && value <= most, `${value} in ${least}..${most}`);
const verdictOf = ({ status, headers }) => [status, headers["x-should-retry"]];
const withPart = (part) => ({ messages: [{ role: "user", content: [part] }], max_tokens: 1 });

async function assertServed(world) {
  for (const { status, text } of await world.release()) assert.equal(status, 200, text);
}

// Returns how often the provider is asked to count three turns of 400 kB, whose prompts cost 0.80 USD each, and 4 at worst.
async function countQueries(world, account) {
  const input = [{ role: "user", content: "".padEnd(400000, "The test fails. ") }],
    tools = [{ type: "function", name: "read", parameters: { type: "object" } }],
    response = { id: "resp_1", status: "completed", output: [], usage: { input_tokens: 100000, output_tokens: 1 } },
    isQuery = ({ path }) => path.endsWith("/input_tokens");
  await world.openAccount(account);
  world.answer((call) =>
    isQuery(call) ? [200, { input_tokens: 100000 }] : [200, event({ type: "response.completed", response }), EVENTS],
  );
  for (let turn = 0; turn < 3; turn++) {
    const body = { model: ASTRA, input, tools, stream: true, max_output_tokens: 32000 },
      { status, text } = await world.send(body, { target: "/v1/responses" });
    assert.equal(status, 200, text);
    assert.equal(world.provider.calls.at(-1).body.max_output_tokens, 32000);
    input.push({ role: "assistant", content: "Fixed." }, { role: "user", content: "Go on." });
  }
  return world.provider.calls.filter(isQuery).length;
}

const anywhere = {
  ...forEachAccount("a turn that need not wait is not counted", async (world, account) => {
    assert.equal(await countQueries(world, account(6)), 0);
  }),

  async "per_request_usd needs the provider's count only where it would refuse or shorten a turn"(world) {
    for (const [usd, per_request_usd, queries] of [
      [50, 20, 0],
      [4.5, 20, 0],
      [50, 4.5, 1],
      [50, 3, 1],
    ])
      assert.equal(await countQueries(world, ofKey(usd, { per_request_usd })), queries, `${per_request_usd} of ${usd}`);
  },

  ...forEachAccount("others' reservations make a call wait, and do not shorten it", async (world, account) => {
    await world.openAccount(account(1.5), 100);
    await world.sendTogether(1, chatOf(50, { max_tokens: 2000 }));
    for (const sent of [2, 2, 2]) assert.equal(await world.sendTogether(1, chatOf(50)), sent);
    await assertServed(world);
    for (const { limit } of world.bill.slice(1)) assertWithin(limit, 36700, 37500);
  }),

  ...forEachAccount("calls in a row spend it to the end, and no further", async (world, account) => {
    await world.openAccount(account(2), 22000);
    await world.release();
    for (const more of [{}, { stream: true }, { stream: true, max_tokens: 64000 }])
      assert.equal((await world.send(chatOf(50, more))).status, 200);
    assert.deepEqual(verdictOf(await world.send(chatOf(50))), [402, "false"]);
    assert.equal(world.cutCount, 1);
    assertWithin(world.billUsd, 1.99, 2);
  }),

  async "64 calls are sent at once"(world) {
    await world.openAccount(ofKey(400));
    await world.sendTogether(64, chatOf(12000), world.nodes);
    await until(() => world.held.length === 64, "all are at the provider");
    await assertServed(world);
    assert.ok(world.bill.every(({ limit }) => limit === Infinity));
  },
};

const onOneNode = {
  async "a call reserves its likely cost or half of its worst case, and keeps its limit"(world) {
    const data = "A".repeat(400000);
    for (const [more, budget, usd] of [
      [{}, {}, HALF_USD],
      [{ max_tokens: 100000 }, {}, 2],
      [{ max_tokens: 100000, stream: true }, {}, 2],
      [{ max_tokens: 20000, stream: true }, {}, 0.65536],
      [{ max_tokens: 1000, stream: true }, {}, 0.04],
      [{ n: 2 }, {}, 2 * HALF_USD],
      [{}, { reserve_output_tokens: 2000 }, 0.08],
      [chatOf(200000, { max_tokens: 1 }), {}, 1],
      [chatOf(200000, { max_tokens: 1 }), { per_request_usd: 20 }, 1],
      [withPart({ type: "image_url", image_url: { url: `data:image/png;base64,${data}` } }), {}, 0.241],
      [withPart({ type: "file", file: { file_data: `data:application/pdf;base64,${data}` } }), {}, 9.22],
    ]) {
      await world.openAccount(ofKey(50, budget));
      await world.sendTogether(1, chatOf(50, more));
      assertWithin((await world.budget()).reserved_usd, usd, usd + 0.002);
      assert.equal(world.bill[0].limit, more.max_tokens ?? Infinity);
    }
    await assertServed(world);
  },

  async "a written reserve_output_tokens, also of 1024, outlives edits and a restart, and an echoed default is none"(
    world,
  ) {
    const reservedUsd = async () => {
      world.hold = (answer) => world.held.push(answer);
      await world.sendTogether(1, chatOf(50));
      const { reserved_usd: usd } = await world.budget();
      await world.release();
      await until(async () => !(await world.budget()).reserved_usd, "the call has settled");
      return Math.round(100 * usd) / 100;
    };
    const patch = (budget) => world.admin("PATCH", `keys/${world.key.id}`, { budget });
    for (const [reserve_output_tokens, usd] of [
      [undefined, HALF_USD],
      [1024, 0.04],
    ]) {
      await world.openAccount(ofKey(50, { reserve_output_tokens }));
      await patch({ weekly_usd: 60 });
      await world.nodes[0].stop();
      await world.nodes[0].start();
      assert.equal(await reservedUsd(), usd);
      await patch((await world.admin("GET", `keys/${world.key.id}`)).budget);
      assert.equal(await reservedUsd(), usd, "what was read is written back");
    }
    await patch({ reserve_output_tokens: null });
    assert.equal(await reservedUsd(), HALF_USD);
  },

  async "a limit that cannot be lowered must be paid for"(world) {
    await world.openAccount(ofKey(1));
    await world.release();
    assert.deepEqual(verdictOf(await world.send(chatOf(50, { max_tokens: 26000 }))), [402, "false"]);
    assert.equal((await world.send(chatOf(50, { max_tokens: 24000 }))).status, 200);
  },

  async "per_request_usd goes by the worst case"(world) {
    await world.openAccount(ofKey(50, { per_request_usd: 1 }));
    await world.release();
    assert.equal((await world.send(chatOf(120000))).error.kind, "per_request");
    await world.send(chatOf(60000));
    assertWithin(world.bill[0].limit, 9900, 10000);
  },

  async "a balance keeps the worst case"(world) {
    await world.openAccount({}, 128000);
    await world.admin("POST", `workspaces/${world.id}/deposits`, { amount_usd: 3 });
    assert.equal((await world.send(chatOf(50, { model: "hosted", web_search_options: {} }))).code, "unbounded_input");
    await world.sendTogether(8, chatOf(12000, { model: "hosted" }));
    await world.release();
    assertWithin(world.billUsd, 2, 3);
  },

  async "a provider's tool needs no reserve, a written one applies, and nobody is asked to count"(world) {
    const search = { model: ASTRA, input: "news ".repeat(40000), tools: [{ type: "web_search" }] };
    for (const [unbounded_reserve_usd, status, scope] of [
      [undefined, 200],
      [0, 400, "team"],
      [5, 402, "key"],
    ]) {
      await world.openAccount({ ...ofKey(1), team: { budget: { daily_usd: 50, unbounded_reserve_usd } } });
      world.answer();
      const response = await world.send(search, { target: "/v1/responses" });
      assert.deepEqual([response.status, response.error?.scope], [status, scope], response.text);
      assert.equal(world.provider.calls.length, Number(status === 200));
    }
  },
};

const inCluster = {
  async "a node in the other mode raises config_differs"({ nodes: [first, , last] }) {
    last.options.mode = "worst_case";
    await last.reload();
    await until(
      async () => /config_differs.*`reservations` differs/.test(JSON.stringify(await first.status())),
      "the problem",
    );
  },
};

const late = forEachAccount("a call that has waited in vain is told to retry", async (world, account) => {
  const refusals = () => budgetRefusals(world.nodes[0], "daily"),
    before = await refusals();
  await world.openAccount(account(1));
  for (const more of [{}, {}, { max_tokens: 20000 }]) await world.sendTogether(1, chatOf(50, more));
  await world.pass(46, 2);
  await world.pass(170, 2);
  await world.pass(10, 0);
  for (const call of world.calls.slice(1)) assert.deepEqual(verdictOf(await call), [402, "true"], (await call).text);
  if (account === ofKey) assert.equal(await refusals(), before + 2);
  await world.release();
  assert.equal(world.bill.length, 1);
});

const BATCH_KEYS = { app: "budget: { monthly_usd: 3 }", strict: "budget: { monthly_usd: 3, per_request_usd: 5 }" };
const batches = {
  async "a line reserves half of its worst case, except under per_request_usd"(world) {
    const lines = many(10, (id) => line(id, { max_tokens: 100000 }));
    await refuses(world.submit("strict", lines), 402, /budget_exceeded/);
    const { id } = await world.submit("app", lines);
    assertWithin((await world.budget("app")).reserved_usd, 2, 2.002);
    world.provider.end(id);
    await world.openai("app").batches.retrieve(id);
    assert.equal(costOf(await world.booked("app")), 10 * LINE_NUSD);
  },
};

const sessions = {
  async "a response may use the provider's tools, and holds nothing when it is cut"(world) {
    const key = await newKey(world, { budget: { monthly_usd: 5, reserve_output_tokens: 250 } }),
      row = async () => (await admin(world, "GET", "/admin/budgets")).json.data.find(({ id }) => id === key.id),
      socket = await connect(world, "/v1/realtime?model=voice", key);
    await socket.until("session.created");
    assert.equal((await row()).reserved_usd, (10000 * 32 + 250 * 64) / 1e6);
    world.realtime.last.holds = true;
    socket.say({ type: "response.create", response: { tools: [{ type: "mcp", server_label: "docs" }] } });
    await socket.until("response.output_audio_transcript.delta");
    world.realtime.last.socket.terminate();
    await until(async () => !(await row()).reserved_usd, "all has settled");
    const { spent_usd, unaccounted_usd } = await row();
    assert.deepEqual([spent_usd > 0, unaccounted_usd], [true, 0]);
  },
};

// The catalog's provider, a later model, and its relative.
const RELATIVES = [
  ["anthropic", "claude-opus-9", "claude-opus-5-5"],
  ["anthropic", "claude-opus-4-9-20270101", "claude-opus-4-8"],
  ["bedrock", "eu.anthropic.claude-opus-9-1-v1:0", "eu.anthropic.claude-opus-5-5"],
  ["openai", "gpt-9.1-astra", ASTRA],
  ["gemini", "gemini-9-flash-preview", "gemini-3.8-flash"],
];
const STRANGERS = ["claude-opus-2", "claude-epic-9", "claude-opus-9-fast"];
const modelOf = (catalog_provider, id) => ({ id, provider: "p", catalog_provider });
const LATER_MODELS = `providers: [{ name: p, kind: openai_compatible, base_url: ORIGIN/v1 }]
keys: [{ name: app, secret: ${KEY}, budget: { daily_usd: 50 } }]
models: ${JSON.stringify([
  ...RELATIVES.flatMap(([provider, ...ids]) => ids.map((id) => modelOf(provider, id))),
  ...STRANGERS.map((id) => modelOf("anthropic", id)),
])}
`;
const laterModels = {
  async "a later version is priced like its newest relative, and the log says so once"(world) {
    const costAt = async (model) =>
      (await receiptOf(world, (await world.ask("/v1/chat/completions", chat(model))).id)).cost;
    for (const [, later, relative] of RELATIVES) {
      const [first, , known] = [await costAt(later), await costAt(later), await costAt(relative)];
      assert.deepEqual([first.total_usd, first.incomplete, known.incomplete], [known.total_usd, true, false], later);
    }
    await until(() => /priced_like.*gemini/.test(world.said()), "the last warning");
    assert.equal(world.said().match(/newer than the catalog/g).length, RELATIVES.length);
  },

  async "other names, and the worst case, have no price"(world) {
    const codeAt = async (model) => (await world.ask("/v1/chat/completions", chat(model))).code;
    for (const model of STRANGERS) assert.equal(await codeAt(model), "price_unknown", model);
    await world.gateway.reload(`reservations: worst_case\n${world.config}`);
    assert.equal(await codeAt("claude-opus-9"), "price_unknown");
  },
};

export const suites = [
  { name: "estimates on one node", open: (build) => openBilling(build, null, 1), tests: { ...anywhere, ...onOneNode } },
  {
    name: "estimates on three nodes",
    open: (build) => openBilling(build, null, 3),
    tests: { ...anywhere, ...inCluster },
  },
  { name: "estimates that find no room", open: openBillingWithClock, tests: late },
  { name: "estimates of batches", open: (build) => openBatchWorld(build, BATCH_KEYS), tests: batches },
  { name: "estimates of realtime sessions", open: (build) => openProjects(build, socketSettings), tests: sessions },
  { name: "prices of later models", open: (build) => openScripted(build, LATER_MODELS), tests: laterModels },
];
