// A person's budgets by model, by the provider's bill: what is inherited, what they are told, restarts and clusters.
import assert from "node:assert/strict";
import { TOKENS_A_USD, call, served, tokensOf, useUp, withMoney } from "../support/cluster_money.mjs";
import { MASTER_KEY, run, until } from "../support/harness.mjs";

const usd = (tokens) => tokens / TOKENS_A_USD;
const LAB = "lab-key",
  OPS = "ops-key",
  OWNED = "owned-key",
  BARE = "bare-key";
const [BIG, SMALL, RARE, BACKED] = ["big", "small", "rare", "big-backed"].map((name) => `till/${name}`);
const modelOf = (id, more = "") =>
  `  - { id: ${id}, provider: till, upstream_model: m, price: { input: 0, output: 10 }${more} }\n`;
const extraModels =
  modelOf(BIG) +
  modelOf(SMALL, ", quality: 0.9") +
  modelOf(RARE) +
  modelOf(BACKED, `, fallback: [${SMALL}]`) +
  "  - { id: till/unpriced, provider: till, upstream_model: m }\n";
const big = (tokens, window = "monthly") => ({ match: "*big*", [`${window}_usd`]: usd(tokens) });
const extra = `  - { name: lab, secret: ${LAB}, team: lab }
  - { name: ops, secret: ${OPS}, team: ops }
  - { name: owned, secret: ${OWNED}, user: owner }
  - { name: bare, secret: ${BARE}, workspace: bare }
reservations: worst_case
routing: { rules: [{ when: { model: till/own, monthly_spend_pct: { gte: 50 } }, use: { model: ${SMALL} } }] }
teams: [{ id: lab }, { id: ops, users: { budget: { models: [${JSON.stringify(big(700))}] } } }]
workspaces:
  - id: default
    alerts: { webhook_url: HOOK }
    users:
      header: X-User
      budget: { monthly_usd: ${usd(2000)}, models: [${JSON.stringify(big(500))}, { match: ${RARE}, monthly_usd: 0 }] }
  - { id: bare, users: { from_body: true, budget: { models: [${JSON.stringify(big(300))}] } } }
`;

const as = (user, model = BIG) => ({ headers: { "x-user": user }, model });
const errorOf = ({ text }) => JSON.parse(text).error;
const get = async (node, key, path) =>
  (await fetch(`${node.base}${path}`, { headers: { authorization: `Bearer ${key}` } })).text();

async function change(node, method, target, body) {
  const answer = await node.admin(method, target, body);
  assert.ok(answer.status < 300, JSON.stringify(answer.json));
  return answer.json;
}

const setPerson = (node, id, body) => change(node, "PATCH", `/admin/people/${id}`, body);
const spentOn = async (node, id) =>
  tokensOf(
    (await node.admin("GET", `/admin/people/${id}`)).json.windows?.find(({ match }) => match === "*big*").spent_usd,
  );

// Returns what the provider bills until every node refuses.
async function billOf({ nodes, provider }, key, more, at = nodes) {
  const before = provider.billedTokens;
  await Promise.all([1, 2, 3].map(() => useUp(at, key, 100, more)));
  await useUp(at, key, 100, more);
  return provider.billedTokens - before;
}

async function restart(node) {
  await node.stop();
  await node.start();
}

function shared(options) {
  return async (build) => {
    let finish, running;
    const world = await new Promise((opened, failed) => {
      running = withMoney(build, { ...options, extra, extraModels }, (cluster, provider) => {
        opened({ build, cluster, nodes: cluster.nodes, node: cluster.nodes[0], provider });
        return new Promise((resolve) => (finish = resolve));
      });
      running.catch(failed);
    });
    return { ...world, close: () => (finish(), running) };
  };
}

const alone = {
  async "each person has their own, which outlasts a restart and leaves their other models"(world) {
    const { node, provider } = world;
    await served(node, LAB, 200, as("ann"));
    await until(async () => (await spentOn(node, "ann")) === 200, "her page has the call");
    await restart(node);
    assert.equal(await spentOn(node, "ann"), 200, "before her next call");
    assert.equal(await billOf(world, LAB, as("ann")), 300);
    assert.equal(await billOf(world, LAB, as("bob")), 500);
    for (const name of ["ann:*big*", "an"]) assert.equal(await billOf(world, LAB, as(name)), 500, name);
    const error = errorOf(await call(node, LAB, 100, as("ann")));
    assert.deepEqual([error.scope, error.scope_name], ["user", "ann"]);
    assert.match(error.message, /for the models \*big\*, .* The model till\/small still works\./);
    assert.equal(await billOf(world, LAB, as("ann", SMALL)), 1500);
    await until(
      () => provider.hooks.some(({ type, scope_id }) => type === "budget.exceeded" && scope_id === "ann:*big*"),
      "the alert",
    );
    assert.match(
      await get(node, MASTER_KEY, "/metrics"),
      /budget_refusals_total\{scope="user",window="monthly"\} [1-9]/,
    );
    assert.match(await get(node, MASTER_KEY, "/metrics"), /budget_refusals_total\{scope="team",window="monthly"\} 0/);
  },

  async "entries and their windows are inherited one by one, and count earlier spend"(world) {
    const { node } = world;
    assert.equal(await billOf(world, LAB, as("cy")), 500);
    assert.equal(await billOf(world, OPS, as("cy")), 200, "the team's default");
    await setPerson(node, "cy", { budget: { models: [big(900, "weekly")] } });
    assert.equal(await billOf(world, OPS, as("cy")), 0, "the monthly amount is still inherited");
    await setPerson(node, "cy?team=ops", { budget: { models: [big(1200)] } });
    assert.equal(await billOf(world, OPS, as("cy")), 200);
    const { in_force } = await change(node, "GET", "/admin/people/cy?team=ops");
    assert.deepEqual(
      in_force.map(({ field, match, source }) => `${field} ${match} ${source}`),
      [
        "monthly_usd undefined workspace",
        "weekly_usd *big* own",
        "monthly_usd *big* own_in_team",
        `monthly_usd ${RARE} workspace`,
      ],
    );
    await setPerson(node, "cy", { budget: { models: [], unlimited: ["models"] } });
    assert.equal(await billOf(world, OPS, as("cy")), 1100, "only the budget for all models is left");
  },

  async "a command that sets one model's amount leaves the others as they are"({ node, build }) {
    const env = { TOLLGATE_URL: node.base, TOLLGATE_MASTER_KEY: MASTER_KEY },
      models = [
        { match: RARE, monthly_usd: 0 },
        { match: BIG, daily_usd: 0.5, monthly_usd: 2 },
      ];
    await change(node, "POST", "/admin/teams", { id: "listed", users: { budget: { models } } });
    await setPerson(node, "listed?team=listed", { budget: { models } });
    for (const command of [
      ["teams", "update", "listed", "--user-model-monthly-usd"],
      ["people", "update", "listed", "--team", "listed", "--model-monthly-usd"],
    ]) {
      const set = async (value) => {
        const { code, stdout, stderr } = await run(`${build}/tollgate`, [...command, value, "--json"], env);
        assert.equal(code, 0, stderr);
        const { users, budget } = JSON.parse(stdout);
        return ((users?.budget ?? budget)?.models ?? []).map((each) => [each.match, each.daily_usd, each.monthly_usd]);
      };
      const rare = [RARE, null, 0],
        small = [SMALL, null, 3];
      assert.deepEqual(await set(`${SMALL}=3`), [rare, [BIG, 0.5, 2], small]);
      assert.deepEqual(await set(`${BIG}=4`), [rare, small, [BIG, 0.5, 4]]);
      assert.deepEqual(await set(`${BIG}=null`), [rare, small, [BIG, 0.5, null]]);
      assert.deepEqual(await set(`${SMALL}=null`), [rare, [BIG, 0.5, null]]);
      assert.deepEqual(await set("null"), []);
    }
  },

  async "an amount of 0 is a grant's default, and a grant may end"(world) {
    const { node, build } = world;
    assert.equal(await billOf(world, LAB, as("di", RARE)), 0);
    const env = { TOLLGATE_URL: node.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
    const made = await run(
      `${build}/tollgate`,
      ["people", "update", "di", "--model-monthly-usd", `${RARE}=${usd(200)}`],
      env,
    );
    assert.equal(made.code, 0, made.stderr);
    const until = new Date(Date.now() + 3600000).toISOString();
    await setPerson(node, "di", { budget: { models: [{ match: RARE, monthly_usd: usd(300) }] }, until });
    await setPerson(node, "di", { limits: { rpm: 9000 } });
    await restart(node);
    const { afterwards } = await change(node, "GET", "/admin/people/di");
    assert.deepEqual(
      afterwards.budget.models.map((each) => [each.match, each.monthly_usd]),
      [[RARE, usd(200)]],
    );
    assert.deepEqual([await billOf(world, LAB, as("di", RARE)), await billOf(world, LAB, as("ed", RARE))], [300, 0]);
    await change(node, "POST", "/admin/budgets/reset", { scope: "user", id: "di", window: "monthly", match: RARE });
    assert.equal(await billOf(world, LAB, as("di", RARE)), 300);
  },

  async "the 402 names no model that would be refused too"(world) {
    await setPerson(world.node, "flo", { budget: { monthly_usd: usd(550) } });
    await billOf(world, LAB, as("flo"));
    await setPerson(world.node, "flo", { budget: { monthly_usd: usd(600) } });
    assert.match(errorOf(await call(world.node, LAB, 100, as("flo"))).message, /still works/);
    await served(world.node, LAB, 100, as("flo", SMALL));
    assert.doesNotMatch(errorOf(await call(world.node, LAB, 100, as("flo"))).message, /still works/);
  },

  async "they hold without another budget, and other models then need no price"(world) {
    assert.equal(await billOf(world, BARE, { user: "gus", model: BIG }), 300);
    await served(world.node, BARE, 100, { user: "gus", model: "till/unpriced" });
  },

  async "the status line and /v1/me show the budget, and a fallback until it is raised"({ node }) {
    const line = () => get(node, OWNED, "/v1/me?format=text");
    const row = async () => JSON.parse(await get(node, OWNED, "/v1/me")).budgets.find(({ match }) => match === "*big*");
    await setPerson(node, "owner", { budget: { monthly_usd: 1, models: [big(2000)] } });
    await served(node, OWNED, 2000, { model: BACKED });
    await until(async () => tokensOf((await row()).spent_usd) === 2000, "the call is booked");
    assert.equal(await line(), "$0.02 of $1.00 monthly (2%) | *big*: $0.02 of $0.02 monthly (100%)\n");
    await served(node, OWNED, 100, { model: BACKED });
    await until(async () => (await row()).fallback === SMALL, "the fallback is shown");
    assert.match(await line(), /\(100%\), now served by till\/small\n/);
    await setPerson(node, "owner", { budget: { models: [big(4000)] } });
    assert.equal((await row()).fallback, null);
    assert.match(await line(), /\*big\*: \$0.02 of \$0.04 monthly \(50%\)\n/);
  },

  async "monthly_spend_pct sees a person's budget"({ node }) {
    const modelOf = async (user) =>
      (await served(node, LAB, 100, as(user, "till/own"))).headers.get("x-gateway-decision");
    await served(node, LAB, 1000, as("hal", SMALL));
    await until(async () => (await modelOf("hal")) === SMALL, "the rule applies to him");
    assert.equal(await modelOf("ida"), "till/own");
  },
};

const clustered = {
  async "all nodes together serve one budget, and then its raise"(world) {
    const { nodes, cluster } = world;
    assert.equal(await billOf(world, LAB, as("ann")), 500);
    assert.equal(await billOf(world, LAB, as("bob")), 500);
    await setPerson(nodes[1], "ann", { budget: { models: [big(800)] } });
    await cluster.converged();
    assert.equal(await billOf(world, LAB, as("ann")), 300);
    for (const node of nodes) await until(async () => (await spentOn(node, "ann")) === 800, `${node.name} shows it`);
  },

  async "a node that has never met the person counts and shows what a restarted one has served"(world) {
    const { cluster, nodes } = world;
    await served(nodes[2], OWNED, 300, { model: BIG });
    await restart(nodes[2]);
    await cluster.joined();
    await until(async () => (await spentOn(nodes[1], "owner")) === 300, "the admin sees it");
    await until(
      async () => /\*big\*: .* \(60%\)/.test(await get(nodes[0], OWNED, "/v1/me?format=text")),
      "they see it",
    );
    assert.equal(await billOf(world, OWNED, { model: BIG }, [nodes[0]]), 200);
  },

  async "a window that is limited later counts what another node has served"(world) {
    const { cluster, nodes } = world;
    await served(nodes[2], LAB, 200, as("cy"));
    await setPerson(nodes[2], "cy", { budget: { models: [big(300, "weekly")] } });
    await cluster.converged();
    await until(
      async () =>
        tokensOf(
          (await change(nodes[0], "GET", "/admin/people/cy")).windows.find(({ window }) => window === "weekly")
            .spent_usd,
        ) === 200,
      "the first node knows of it",
    );
    assert.equal(await billOf(world, LAB, as("cy"), [nodes[0]]), 100);
  },
};

export const suites = [
  { name: "people's model budgets", open: shared({ nodes: 1, shards: 2, cluster: { enabled: false } }), tests: alone },
  { name: "people's model budgets on three nodes", open: shared({ nodes: 3, shards: 2 }), tests: clustered },
];
