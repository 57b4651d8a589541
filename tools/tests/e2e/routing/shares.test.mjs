// Shares of traffic, as the provider sees them: a rule's `percent` and `team`, and weights under load.
import assert from "node:assert/strict";
import fs from "node:fs";
import { fetchWhole } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { headOf } from "../support/gateway.mjs";
import { KEY, OTHER_KEY, chat, run, until } from "../support/harness.mjs";
import { startProvider } from "../support/scripted_provider.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const PRICE = "price: { input: 1, output: 1 }";
const rule = (model, when) => ({ when: { model: "old", ...when }, use: { model } });
const TENTH = [rule("new", { percent: 10 })];

const configOf = (node, { url }, rules) => `${headOf(node)}shards: 1
log: { access: false }
providers: [${["p", "q"].map((name) => `{ name: ${name}, kind: openai_compatible, base_url: ${url}/v1, credentials: [{ api_key: sk-p }] }`)}]
models: [${["old", "new", "third"].map((id) => `{ id: ${id}, provider: ${id === "new" ? "q" : "p"}, upstream_model: ${id}, ${PRICE} }`)}]
workspaces: [{ id: default, users: { header: X-User } }]
teams: [{ id: web }, { id: mobile }]
keys: [{ name: web, secret: ${KEY}, team: web }, { name: mobile, secret: ${OTHER_KEY}, team: mobile }]
routing: { rules: ${JSON.stringify(rules)} }
`;

async function open(build) {
  const provider = await startProvider(),
    state = { rules: TENTH };
  const cluster = await openCluster(build, { nodes: 3, config: (node) => configOf(node, provider, state.rules) });
  return {
    build,
    provider,
    nodes: cluster.nodes,
    async setRules(rules) {
      state.rules = rules;
      for (const node of cluster.nodes) await node.reload();
    },
    close: () => cluster.close().finally(provider.close),
  };
}

async function inTurns(count, atOnce, call) {
  let next = 0;
  const caller = async () => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, caller));
}

// Returns the model that the provider was asked for, by caller. Each `turn` is at another node.
async function sides({ provider, nodes }, count, turn, describe) {
  provider.calls = [];
  await inTurns(count, 16, async (seed) => {
    const { opening = `Task ${turn}`, ...options } = describe(seed);
    const later = Array.from({ length: 2 * turn }, (_, i) => ({ role: i % 2 ? "user" : "assistant", content: "On." }));
    const body = { model: "old", seed, messages: [{ role: "user", content: opening }, ...later] };
    const answer = await fetchWhole(nodes[(seed + turn) % nodes.length], "/v1/chat/completions", body, options);
    assert.equal(answer.status, 200, answer.text);
  });
  return provider.calls.toSorted((a, b) => a.body.seed - b.body.seed).map(({ body }) => body.model);
}

function assertShare(all, wanted, percent, points) {
  const got = (100 * all.filter((each) => each === wanted).length) / all.length;
  assert.ok(Math.abs(got - percent) <= points, `${wanted} has ${got} %, and not ${percent}`);
  return got;
}

const person = (turn) => (i) => ({
  key: turn % 2 ? OTHER_KEY : KEY,
  headers: { "x-user": `person-${i}@example.com`, "x-gateway-run": `run-${i}-${turn}` },
});

async function replay({ nodes, provider }, rules, range) {
  const answer = await nodes[0].admin("POST", "/admin/what-if?node=n1", {
    ...range,
    config: configOf(nodes[0], provider, rules),
  });
  assert.equal(answer.status, 200, answer.text);
  return answer.json;
}

const rules = {
  async "a tenth of 2,000 people get the new model, at any node and with any key, run and conversation"(world) {
    world.first = await sides(world, 2000, 0, person(0));
    console.log(`          ${assertShare(world.first, "new", 10, 2)} %`);
    for (const turn of [1, 2]) assert.deepEqual(await sides(world, 2000, turn, person(turn)), world.first);
  },

  async "without a person the run keeps its side, and without a run the conversation"(world) {
    const callers = [(i) => ({ headers: { "x-gateway-run": `job-${i}` } }), (i) => ({ opening: `Question ${i}` })];
    for (const describe of callers) {
      const first = await sides(world, 300, 0, describe);
      assertShare(first, "new", 10, 6);
      for (const turn of [1, 2]) assert.deepEqual(await sides(world, 300, turn, describe), first);
    }
  },

  async "a replay agrees with what happened, and tells what a larger share would do"(world) {
    const stored = async () => (await world.nodes[0].admin("GET", "/admin/spend")).json.total.requests;
    await until(async () => (await stored()) === 7800, "all receipts are stored");
    const same = await replay(world, TENTH),
      none = await replay(world, []);
    assert.deepEqual([same.differences, same.assumed], [[], 0]);
    assert.ok(none.differences.length);
    assert.equal((await replay(world, [rule("new", { percent: 30 })])).assumed, 0);
  },

  async "raising a share moves nobody back, and a second rule takes other people"(world) {
    await world.setRules([rule("new", { percent: 25 }), rule("third", { percent: 20 })]);
    const now = await sides(world, 1000, 0, person(0));
    assertShare(now, "new", 25, 4);
    assertShare(now, "third", 20, 4);
    assert.ok(now.every((model, i) => world.first[i] !== "new" || model === "new"));
  },

  async "a rule for a team leaves the others alone"(world) {
    await world.setRules([rule("new", { team: "web", percent: 10 }), rule("third", { team: "web" })]);
    const expected = world.first.slice(0, 100).map((model) => (model === "new" ? model : "third"));
    assert.deepEqual(await sides(world, 100, 0, person(0)), expected);
    assertShare(await sides(world, 100, 1, person(1)), "old", 100, 0);
  },

  async "a replay foretells the side of calls that no rule has seen"(world) {
    await world.setRules([]);
    const since = new Date().toISOString(),
      [node] = world.nodes;
    for (let i = 0; i < 100; i++) await fetchWhole(node, "/v1/chat/completions", chat("old"), person(0)(i));
    const stored = async () => (await node.admin("GET", `/admin/receipts?since=${since}`)).json.data.length;
    await until(async () => (await stored()) === 100, "all receipts are stored");
    const { differences, assumed } = await replay(world, TENTH, { since });
    const moved = world.first.slice(0, 100).filter((model) => model === "new");
    assert.deepEqual([differences.length, assumed], [moved.length, 0]);
  },

  async "whoever may not use the new model, or has no money for it, gets the one that they asked for"(world) {
    await world.setRules([rule("new", { percent: 100 })]);
    const [node] = world.nodes;
    const cases = [
      ["new", {}],
      ["old", { models: ["old"] }],
      ["old", { routing: { blocked_models: ["new"], fallback_enabled: false } }],
      ["old", { routing: { allowed_providers: ["p"] } }],
      ["old", { users: { budget: { models: [{ match: "new", monthly_usd: 0 }] } } }],
    ];
    const served = [];
    for (const [i, [, settings]] of cases.entries()) {
      await node.admin("POST", "/admin/teams", { id: `team-${i}`, ...settings });
      const { secret } = (await node.admin("POST", "/admin/keys", { name: `key-${i}`, team: `team-${i}` })).json;
      const options = { key: secret, headers: { "x-user": "ann" } };
      const { status, text } = await fetchWhole(node, "/v1/chat/completions", chat("old", { max_tokens: 9 }), options);
      served.push(status === 200 ? world.provider.calls.at(-1).body.model : text);
    }
    assert.deepEqual(
      served,
      cases.map(([model]) => model),
    );
  },

  async "shares beyond 100 are refused"({ build, nodes: [node], provider }) {
    const file = `${node.dataDir}/wrong.yaml`;
    for (const [percents, message] of [
      [[60, 40.01], /with rule 2, the shares of one model exceed 100/],
      [[101], /percent/],
    ]) {
      const wrong = percents.map((percent) => rule("new", { percent }));
      fs.writeFileSync(file, configOf(node, provider, wrong));
      const { code, stdout, stderr } = await run(`${build}/tollgate`, ["check", "--config", file]);
      assert.notEqual(code, 0);
      assert.match(stdout + stderr, message);
    }
  },
};

const WEIGHTED = `log: { access: false }
providers:
  - name: p
    kind: openai_compatible
    base_url: ORIGIN/v1
    credentials: [{ name: large, api_key: sk-large, weight: 9 }, { name: small, api_key: sk-small, weight: 1 }]
models: [{ id: m, provider: p, ${PRICE} }]
keys: [{ name: app, secret: ${KEY} }]
`;

// The provider answers the oldest call whenever it holds as many as there are callers, so both accounts are alike.
const weights = Object.fromEntries(
  [1, 5, 20, 60].map((atOnce) => [
    `9 and 1 give a tenth, with ${atOnce} at once`,
    async (world) => {
      const calls = 3000,
        held = [];
      await world.answer(
        () =>
          new Promise((resolve) => {
            held.push(resolve);
            while (held.length >= (world.calls.length < calls ? atOnce : 1)) held.shift()();
          }),
      );
      await inTurns(calls, atOnce, async (i) => {
        const body = { model: "m", stream: true, messages: [{ role: "user", content: `Question ${i}` }] };
        assert.equal((await world.ask("/v1/chat/completions", body)).status, 200);
      });
      const secrets = world.calls.map(({ secret }) => secret);
      console.log(`          ${assertShare(secrets, "sk-small", 10, 3).toFixed(1)} %`);
    },
  ]),
);

export const suites = [
  { name: "shares of rules", open, tests: rules },
  { name: "weights", open: (build) => openScripted(build, WEIGHTED), tests: weights },
];
