// Nodes of the last release and of the build side by side. Each shared thing is tried from each node to each other one, and then the old nodes
// are renewed under load. The first run has an old home, and the second a new one. In the third all are old and in
// `join`, so they become voters. The load's provider keeps its own bill, which statements and the budget must equal, also
// after one node has been destroyed and another has left.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import { ask, count, openCalls, saying, spread } from "../support/cluster_calls.mjs";
import { Provider, TOKENS_A_USD, tokensOf } from "../support/cluster_money.mjs";
import { Load } from "../support/cluster_renewal.mjs";
import { CHAT, DONE, begin, call, expectReceiptsOnce, expectSound } from "../support/generations.mjs";
import { MASTER_KEY, run, until } from "../support/harness.mjs";
import { MONTH, atNoon, lastRelease } from "./programs.mjs";

const ALLOWED = 12,
  CALLS_A_STEP = 40;

// An output token of own/m costs 0.001 USD.
const settingsWith = (till) => ({
  providers: [
    { name: "own" },
    {
      name: "test",
      base_url: `http://127.0.0.1:${till.server.address().port}/v1`,
      credentials: [{ name: "one", api_key: "any" }],
    },
  ],
  models: [
    { id: "own/m", aliases: ["m"], provider: "own", upstream_model: "m", price: { input: 0, output: 1000 } },
    { id: "test/mock", provider: "test", upstream_model: "mock", price: { input: 0, output: 1e6 / TOKENS_A_USD } },
  ],
  http: { overload_delay_ms: 60000 },
  lockout: { failures: 0 },
  projects: [
    {
      id: "app",
      endpoints: [{ slug: "talk", model: "m", user_template: "{{input.text}}", sessions: { enabled: true } }],
    },
  ],
  keys: { app: { scopes: ["chat", "responses", "endpoints"] }, cached: { cache: { cache_enabled: true } } },
});

async function makeKey(node, name, fields) {
  const { status, json } = await node.admin("POST", "/admin/keys", { name, ...fields });
  assert.equal(status, 201, JSON.stringify(json));
  return json;
}

const isNew = (node) => node.build === node.cluster.build;
const describe = (node) => `${node.name} (${isNew(node) ? "new" : "old"})`;
const use = (node, { secret }) => call(node.base, CHAT, saying("Hello.", { max_tokens: 1 }), { key: secret });
const talk = (node, text, session) =>
  ask(node, "app", { input: { text } }, session && { "x-session-id": session }, "/api/app/talk");
const respond = (node, input, previous) =>
  ask(node, "app", { model: "m", input, previous_response_id: previous }, {}, "/v1/responses");
// A newer version adds columns after these.
const upToSpend = (csv) => csv.split("\r\n").map((line) => line.split(",", 6).join());
const lastSaid = ({ seen }) =>
  seen
    .at(-1)
    .body.messages.filter(({ role }) => role === "user")
    .map(({ content }) => content);

// A race may refuse early, while another node holds the rest.
async function expectAllowance(nodes, key, refusal) {
  const answers = await spread(nodes, 2 * ALLOWED, (node) => use(node, key));
  await until(
    async () => answers.push(...(await spread(nodes, 2, (node) => use(node, key)))) && count(answers, 200) >= ALLOWED,
    "the rest is served",
  );
  assert.deepEqual([count(answers, 200), count(answers, refusal)], [ALLOWED, answers.length - ALLOWED]);
}

// Each function makes something at `from`, under a new `name`, and returns a check of it at another node.
const checks = {
  async "a key"(from, name) {
    const key = await makeKey(from, name);
    return async (to) => assert.equal((await use(to, key)).status, 200);
  },
  async "a revocation"(from, name) {
    const key = await makeKey(from, name);
    await until(
      async () => !(await from.admin("DELETE", `/admin/keys/${key.id}`)).json.unconfirmed.length,
      "all confirm",
    );
    return async (to) => assert.equal((await use(to, key)).status, 401);
  },
  async "a budget"(from, name) {
    const key = await makeKey(from, name, { budget: { monthly_usd: ALLOWED / 1000 } });
    return (to) => expectAllowance([from, to], key, 402);
  },
  async "a rate limit"(from, name) {
    const key = await makeKey(from, name, { limits: { rph: ALLOWED } });
    return (to) => expectAllowance([from, to], key, 429);
  },
  async "a budget that is used up"(from, name) {
    const key = await makeKey(from, name, { budget: { monthly_usd: ALLOWED / 1000 } });
    await expectAllowance([from], key, 402);
    return async (to) => assert.equal((await use(to, key)).status, 402);
  },
  // Versions may look for an entry at different nodes, so a miss is allowed. A wrong answer is not.
  async "a cache entry"(from, name) {
    const cached = async (node) => {
      const { json, headers } = await ask(node, "cached", saying(name));
      assert.ok(json.choices[0].message.content.endsWith(name));
      return headers["x-gateway-cache"] === "hit";
    };
    await until(() => cached(from), "a hit");
    return (to) => until(() => cached(to), "a hit");
  },
  async "an idempotency key"(from, name) {
    const send = (node) => ask(node, "app", saying(name), { "idempotency-key": name }),
      { text } = await send(from);
    return async (to) => assert.equal((await send(to)).text, text);
  },
  async "a session"(from, name, world) {
    const session = (await talk(from, name)).headers["x-session-id"];
    return async (to) => {
      for (const node of [to, from]) assert.equal((await talk(node, node.name, session)).status, 200);
      assert.deepEqual(lastSaid(world), [name, to.name, from.name]);
    };
  },
  async "a stored response"(from, name, world) {
    const { id } = (await respond(from, name)).json;
    return async (to) => {
      assert.equal((await respond(to, "more", id)).status, 200);
      assert.deepEqual(lastSaid(world), [name, "more"]);
    };
  },
  async queries(from, name) {
    const key = await makeKey(from, name),
      { id } = await use(from, key);
    return async (to) => {
      assert.equal((await to.admin("GET", `/admin/receipts/${id}`)).json.node, from.name);
      for (const what of ["spend", "spend/breakdown?by=key", "usage", "receipts", "audit"]) {
        const answers = await Promise.all(
          [from, to].map((node) => call(node.base, `/admin/${what}`, undefined, { key: MASTER_KEY })),
        );
        for (const { status, headers, text } of answers)
          assert.ok(status === 200 && !headers["x-gateway-unanswered"], `${what}: ${text}`);
        assert.deepEqual(
          ...answers.map(({ json, text }) => (json ? [json.total?.spend_usd, json.data?.length] : upToSpend(text))),
          what,
        );
      }
      const { text } = await call(to.base, "/admin/receipts?format=csv&limit=1", undefined, { key: MASTER_KEY });
      assert.match(text, /^.*,savings_usd\b/, "the node names all columns");
    };
  },
};

// Resolves with a function that checks all that was made.
async function makeForEachPair(world) {
  const made = [];
  for (const [what, make] of Object.entries(checks))
    for (const from of world.nodes)
      for (const to of world.nodes.filter((other) => other !== from))
        made.push({
          what,
          to,
          way: `from ${describe(from)} to ${describe(to)}`,
          check: await make(from, randomUUID(), world),
        });
  return async () => {
    for (const { what, to, way, check } of made)
      await check(to).catch((error) => assert.fail(`${what}, ${way}: ${error.stack}`));
  };
}

async function restart(node, load) {
  await load.remove(node);
  await node.stop();
  await load.expectAnswers(CALLS_A_STEP, `while ${node.name} was stopped`);
  await load.add(await node.start());
}

// The home is first restarted as it is, so that nodes of the other version stand in for it.
async function renew(world) {
  const { cluster, nodes } = world,
    { build } = cluster;
  const key = (world.loadKey = await makeKey(nodes[0], "load", {
    limits: { rpm: 1000000 },
    budget: { monthly_usd: 1000 },
  }));
  const load = new Load(nodes[0], key.secret, 6),
    [first, ...others] = nodes.filter((node) => !isNew(node));
  const steps = [
    [nodes[0], nodes[0].build, restart],
    [first, build, (node) => node.handOver()],
    ...others.map((node) => [node, build, restart]),
  ];
  try {
    for (const node of nodes.slice(1)) await load.add(node);
    await load.expectAnswers(CALLS_A_STEP, "at the start");
    for (const [node, next, how] of steps) {
      node.build = next;
      await how(node, load);
      await cluster.joined();
      await load.expectAnswers(CALLS_A_STEP, `when ${describe(node)} was back`);
    }
  } finally {
    await load.stop();
  }
  assert.deepEqual(load.failed, []);
  await expectReceiptsOnce(nodes.at(-1).base, load.answered);
}

async function expectBill({ nodes, till, loadKey }) {
  for (const node of nodes.filter(({ running }) => running)) {
    const { headers, text } = await begin(node.base, `/admin/statement?month=${MONTH}&by=key&format=jsonl`, undefined, {
      key: MASTER_KEY,
    });
    const row = (await text)
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line))
      .find(({ key }) => key === loadKey.id);
    assert.deepEqual(
      [tokensOf(row?.spend_usd), headers["x-gateway-unanswered"]],
      [till.billedTokens, undefined],
      node.name,
    );
    const budget = async () =>
      (await node.admin("GET", "/admin/budgets")).json.data.find(({ id }) => id === loadKey.id);
    await until(
      async () => tokensOf((await budget()).spent_usd) === till.billedTokens,
      `${node.name}'s budget has the bill`,
    );
  }
}

// What the nodes spent while they were old outlives them too. A node that stops has published all its totals.
async function expectBillWithoutNodes(world) {
  const [destroyed, leaving, last] = world.nodes,
    { id } = await destroyed.status();
  for (const node of world.nodes.toReversed()) await node.stop().then(() => expectSound(node.build, node.store));
  for (const node of world.nodes) await node.start();
  await world.cluster.joined();
  await world.cluster.converged();
  await destroyed.kill();
  fs.rmSync(destroyed.store, { recursive: true });
  for (const node of [leaving, last])
    await until(
      async () => (await node.status()).members.find((member) => member.id === id).state === "dead",
      "the death is known",
    );
  await expectBill(world);
  const left = await run(`${leaving.build}/tollgate`, ["cluster", "leave", leaving.name], {
    TOLLGATE_URL: leaving.base,
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(left.code, 0, left.stderr);
  await leaving.stop();
  await expectBill(world);
}

async function expectAgreement({ cluster, nodes }) {
  await cluster.converged();
  for (const node of nodes) assert.deepEqual((await node.status()).alarms, [], node.name);
}

// Once all nodes are new, the home may die.
async function expectTakeover({ cluster, nodes: [home, ...others] }) {
  const key = await makeKey(home, "survivor", { limits: { rpm: 1000 }, budget: { monthly_usd: 1000 } });
  await cluster.voting();
  await home.kill();
  for (const node of others) await until(async () => (await use(node, key)).status === 200, `${node.name} serves`);
  await home.start();
}

const programOf = (build, age) => (age === "new" ? build : lastRelease(build));

async function openMixed(build, ages, voters) {
  const till = new Provider();
  till.server.keepAliveTimeout = 0;
  await once(till.server.listen(0, "127.0.0.1"), "listening");
  const world = await openCalls(build, 0, settingsWith(till), atNoon()),
    { cluster, nodes } = world;
  for (const age of ages) (await cluster.add()).build = programOf(build, age);
  if (voters) cluster.seeds = nodes.map(({ address }) => address);
  for (const node of nodes) await node.start();
  await cluster.joined();
  return { ...world, till, close: () => (till.server.close().closeAllConnections(), world.close()) };
}

const mixedSuite = (ages, voters = false) => ({
  name: `last release, ${voters ? "voters" : "nodes"} that are ${ages.join(", ")}`,
  open: (build) => openMixed(build, ages, voters),
  tests: {
    async "what one node makes holds at each other one"(world) {
      await (
        await makeForEachPair(world)
      )();
      await expectAgreement(world);
    },
    async "a renewal under load loses nothing"(world) {
      const checkRenewed = await makeForEachPair(world);
      await renew(world);
      await expectBill(world);
      await checkRenewed();
      await expectAgreement(world);
      if (voters) await expectTakeover(world);
      await expectBillWithoutNodes(world);
    },
  },
});

const residencySuite = (outsideAge, insideAge) => ({
  name: `last release, residency from the ${outsideAge} node to the ${insideAge} one`,
  open: (build) =>
    openCalls(build, 0, {
      providers: [{ name: "own", region: "eu" }],
      workspaces: [{ id: "default", residency: "eu" }],
      keys: { app: {} },
    }),
  tests: {
    async "a forwarded stream outlasts the renewal of both"(world) {
      const { build } = world.cluster;
      const outside = await Object.assign(await world.cluster.add({ region: "us" }), {
        build: programOf(build, outsideAge),
      }).start();
      const inside = await Object.assign(await world.cluster.add({ region: "eu" }), {
        build: programOf(build, insideAge),
      }).start();
      await world.cluster.joined();
      const { id } = await ask(outside, "app"),
        stream = await world.hold(outside, "app");
      assert.equal((await outside.admin("GET", `/admin/receipts/${id}`)).json.node, inside.name);
      for (const node of world.nodes) await Object.assign(node, { build }).handOver();
      assert.match(await stream.end(), DONE);
    },
  },
});

export const suites = [
  residencySuite("old", "new"),
  residencySuite("new", "old"),
  mixedSuite(["old", "new", "old"]),
  mixedSuite(["new", "old", "old"]),
  mixedSuite(["old", "old", "old"], true),
];
