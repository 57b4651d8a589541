// Budgets that are set, lowered or raised while they are in use, what is free under them, and their gauges.
import assert from "node:assert/strict";
import { ownClock } from "../../faults/host.mjs";
import { call, served, useUp, withMoney } from "../support/cluster_money.mjs";
import { AS_ADMIN, eventually, until } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const CALL_USD = 0.01; // the provider reports one token of output
const CALLS = 5;
const YAML = `private_networks: { allow: [127.0.0.0/8] }
providers: [{ name: own, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: secret }] }]
models:
  - { id: paid, provider: own, price: { input: 0, output: 10000 } }
  - { id: free, provider: own, price: { input: 0, output: 0 } }
`;

async function change(world, method, target, body) {
  const answer = await world.admin(method, target, body);
  assert.ok(answer.status < 300, answer.text);
  return answer.json;
}

// A workspace, with a team and a key of that name.
async function tenant(world, id, workspace = {}, key = {}) {
  await change(world, "POST", "/workspaces", { id, ...workspace });
  await change(world, "POST", "/teams", { id, workspace: id });
  const made = await change(world, "POST", "/keys", {
    name: id,
    workspace: id,
    team: id,
    tags: { job: "night" },
    ...key,
  });
  const call = (model = "paid", more = { max_tokens: 1 }) =>
    world.ask(
      "/v1/chat/completions",
      { model, messages: [{ role: "user", content: "Hello" }], ...more },
      { key: made.secret, headers: { "x-user": "ann" } },
    );
  return { id, keyId: made.id, call };
}

async function spendAll({ call }) {
  let served = 0;
  while ((await call()).status === 200) assert.ok(++served < 100, "the budget holds");
  return served;
}

const BUDGETS = {
  key: ({ keyId }, budget) => [`/keys/${keyId}`, { budget }],
  team: ({ id }, budget) => [`/teams/${id}`, { budget }],
  workspace: ({ id }, budget) => [`/workspaces/${id}`, { budget }],
  tag: ({ id }, budget) => [`/workspaces/${id}`, { tag_budgets: [{ tag: "job=night", budget }] }],
  user: ({ id }, budget) => [`/workspaces/${id}`, { users: { header: "X-User", budget } }],
};

// A team's key is not told what a user has spent.
const NAMING_USERS = [{ users: { header: "X-User" } }, { team: null }];

const tests = {};
for (const [scope, patch] of Object.entries(BUDGETS)) {
  for (const how of ["set", "lowered"]) {
    tests[`a ${scope}'s budget that is ${how} while calls run counts them`] = async (world) => {
      const own = await tenant(world, `${scope}-${how}`, ...(scope === "user" ? NAMING_USERS : []));
      if (how === "lowered") await change(world, "PATCH", ...patch(own, { monthly_usd: 100 }));
      let release;
      const held = new Promise((resolve) => (release = resolve));
      await world.answer(() => held);
      const running = Array.from({ length: CALLS }, () => own.call());
      await eventually(() => world.calls.length === CALLS, "the provider has all calls");
      await change(world, "PATCH", ...patch(own, { monthly_usd: (CALLS + 2.5) * CALL_USD }));
      release();
      for (const answer of await Promise.all(running)) assert.equal(answer.status, 200, answer.text);
      await eventually(
        async () => /has used 0\.05 of/.test((await own.call("paid", { max_tokens: 100 })).text),
        "they are counted",
      );
      assert.equal(await spendAll(own), 2);
    };
  }

  tests[`a ${scope}'s first budget counts the earlier calls once, while later ones keep it busy`] = async (world) => {
    const own = await tenant(world, `${scope}-busy`, ...(scope === "user" ? NAMING_USERS : [])),
      gates = [];
    const hold = async (more) => {
      const count = gates.length,
        answer = own.call("paid", more);
      await eventually(() => gates.length > count, "the provider has the call");
      return () => (gates[count](), answer);
    };
    const spent = (calls) =>
      eventually(
        async () =>
          (await own.call("paid", { max_tokens: 100 })).text.includes(`has used ${(calls / 100).toFixed(2)} of`),
        `${calls} calls are counted`,
      );
    await world.answer(() => new Promise((resolve) => gates.push(resolve)));
    await (
      await hold()
    )();
    const earlier = [await hold(), await hold()];
    await change(world, "PATCH", ...patch(own, { monthly_usd: 1 }));
    const busy = await hold({ max_tokens: 50 });
    for (const [i, end] of earlier.entries()) {
      await (
        await hold()
      )();
      await end();
      await spent(3 + 2 * i);
    }
    await busy();
    await spent(6);
  };

  tests[`a ${scope}'s budget alerts again when it was raised, and lets a free model pass when it is overspent`] =
    async (world) => {
      await world.answer();
      const own = await tenant(world, `${scope}-raised`, {
        alerts: { threshold_percent: 50, webhook_url: `${world.origin}/hook` },
      });
      const alerts = () =>
        world.calls
          .filter(({ path }) => path === "/hook")
          .map(({ body }) => `${body.type} ${body.budget_usd}`)
          .sort();
      const expected = [];
      for (const usd of [0.025, 0.085]) {
        await change(world, "PATCH", ...patch(own, { monthly_usd: usd }));
        await spendAll(own);
        await spendAll(own);
        expected.push(`budget.threshold ${usd}`, `budget.exceeded ${usd}`);
        await eventually(() => alerts().length >= expected.length, `the alerts of ${usd} USD`);
      }
      await change(world, "PATCH", ...patch(own, { monthly_usd: 0.001 }));
      assert.equal((await own.call()).status, 402);
      for (const more of [{}, { stream: true }, { stream: true, max_tokens: 50000 }]) {
        const answer = await own.call("free", more);
        assert.equal(answer.status, 200, answer.text);
        assert.equal(answer.headers["x-gateway-output-cap"], undefined);
        assert.equal(
          world.calls.at(-1).body.max_tokens ?? world.calls.at(-1).body.max_completion_tokens,
          more.max_tokens,
        );
      }
      assert.deepEqual(alerts(), expected.sort());
    };
}

tests["gauges have the limit and the spend of workspaces and teams, and of no key"] = async (world) => {
  await world.answer();
  const own = await tenant(
    world,
    "gauged",
    { budget: { daily_usd: 3, monthly_usd: 40 } },
    { budget: { daily_usd: 1 } },
  );
  await change(world, "PATCH", "/teams/gauged", { budget: { weekly_usd: 2.5 } });
  assert.equal((await own.call()).status, 200);
  const lines = (await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text())
    .split("\n")
    .filter((line) => /^tollgate_budget.*"gauged"/.test(line));
  const labels = (scope, window) => `{scope="${scope}",id="gauged",workspace="gauged",window="${window}"}`;
  assert.deepEqual(lines, [
    `tollgate_budget_limit_usd${labels("workspace", "daily")} 3`,
    `tollgate_budget_limit_usd${labels("workspace", "monthly")} 40`,
    `tollgate_budget_limit_usd${labels("team", "weekly")} 2.5`,
    `tollgate_budget_spent_usd${labels("workspace", "daily")} 0.01`,
    `tollgate_budget_spent_usd${labels("workspace", "monthly")} 0.01`,
    `tollgate_budget_spent_usd${labels("team", "weekly")} 0.01`,
    `tollgate_budget_remaining_usd${labels("workspace", "daily")} 2.99`,
    `tollgate_budget_remaining_usd${labels("workspace", "monthly")} 39.99`,
    `tollgate_budget_remaining_usd${labels("team", "weekly")} 2.49`,
  ]);
};

async function clusterKey(node, fields) {
  const {
    json: { id, secret },
  } = await node.admin("POST", "/admin/keys", { name: "app", ...fields });
  return { secret, set: (budget) => node.admin("PATCH", `/admin/keys/${id}`, { budget }) };
}

// A call of 100 tokens costs 0.001 USD.
const inCluster = {
  "a first budget counts another node's running calls, and alerts again when it was raised": ({ build }) =>
    withMoney(
      build,
      { extra: "workspaces: [{ id: default, alerts: { threshold_percent: 80, webhook_url: HOOK } }]\n" },
      async ({ nodes }, provider) => {
        const key = await clusterKey(nodes[0]);
        provider.holdFrom = 0;
        const running = Array.from({ length: CALLS }, () => served(nodes[1], key.secret, 100));
        await until(() => provider.held.length === CALLS, "the provider has all calls");
        await key.set({ monthly_usd: 0.01 });
        provider.release();
        await Promise.all(running);
        await until(
          async () => (await nodes[0].admin("GET", "/admin/budgets")).json.data[0].spent_usd === 0.005,
          "the other node counts them",
        );
        assert.equal(await useUp(nodes, key.secret, 100), 500);
        await until(() => provider.hooks.length >= 2, "two alerts");
        await key.set({ monthly_usd: 0.0305 });
        assert.equal(await useUp(nodes, key.secret, 100), 2000);
        await until(() => provider.hooks.length >= 4, "two more");
        assert.deepEqual(provider.hooks.map(({ type, budget_usd }) => `${budget_usd} ${type}`).sort(), [
          "0.01 budget.exceeded",
          "0.01 budget.threshold",
          "0.0305 budget.exceeded",
          "0.0305 budget.threshold",
        ]);
      },
    ),

  async "rights of a day in the future do not block the real days"({ build }) {
    const clock = ownClock(),
      setDay = (day) => clock.set(Math.round((Date.UTC(2031, 2, 10 + day, 12) - Date.now()) / 1000));
    setDay(0);
    await withMoney(build, { nodes: 1, env: clock.env }, async ({ nodes }) => {
      const key = await clusterKey(nodes[0], { budget: { daily_usd: 0.003 } });
      for (const day of [30, 31, 0, 1, 2]) {
        setDay(day);
        await until(
          async () =>
            Date.parse((await nodes[0].admin("GET", "/admin/budgets")).json.data[0].starts_at) ===
            Date.UTC(2031, 2, 10 + day),
          "the node is in that day",
        );
        await eventually(async () => (await call(nodes[0], key.secret, 100)).ok, `a call on day ${day}`);
        assert.equal(await useUp(nodes, key.secret, 100), 200, `day ${day}`);
      }
    }).finally(clock.close);
  },

  async "a call right after the clock was set back does not make the day's spend count twice"({ build }) {
    const clock = ownClock(),
      setDay = (day) => clock.set(Math.round((Date.UTC(2031, 2, 10 + day, 12) - Date.now()) / 1000));
    setDay(0);
    await withMoney(build, { nodes: 1, env: clock.env }, async ({ nodes: [node] }) => {
      const key = await clusterKey(node, { budget: { daily_usd: 1 } });
      const budget = async () => (await node.admin("GET", "/admin/budgets")).json.data[0];
      for (let i = 0; i < 10; i++) await served(node, key.secret, 800);
      setDay(2);
      await until(async () => (await budget()).starts_at.startsWith("2031-03-12"), "the node is in that day");
      await eventually(async () => (await call(node, key.secret, 100)).ok, "a call on the wrong day");
      setDay(0);
      let tokens = 8000;
      for (const end = Date.now() + 2000; Date.now() < end;) tokens += (await call(node, key.secret, 1)).ok; // across the recount
      await until(async () => (await budget()).spent_usd > 0.05, "the day's spend is back");
      const { spent_usd } = await budget();
      assert.ok(Math.round(spent_usd * 1e5) <= tokens, `${tokens} tokens count as ${spent_usd} USD`);
    }).finally(clock.close);
  },
};

export const suites = [
  { name: "changes of budgets", open: (build) => openScripted(build, YAML), tests },
  { name: "changes of budgets in a cluster", open: (build) => ({ build, close() {} }), tests: inCluster },
];
