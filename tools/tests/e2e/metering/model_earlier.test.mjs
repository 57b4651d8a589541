// A model budget counts all that was spent on its models in the window, by the provider's bill: before it was set or
// renamed, and through a shared front end.
import assert from "node:assert/strict";
import { TOKENS_A_USD, served, tokensOf, useUp, withMoney } from "../support/cluster_money.mjs";
import { chat, until } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const FRONT = "front-key",
  LAB = "lab-key";
const extraModels = Object.entries({ big: "opus", smart: "opus", small: "haiku" })
  .map(([id, name]) => `  - { id: ${id}, provider: till, upstream_model: ${name}, price: { input: 0, output: 10 } }\n`)
  .join("");
const budgetOf = (match, tokens) => ({ models: [{ match, monthly_usd: tokens / TOKENS_A_USD }] });
const extra = `  - { name: front, secret: ${FRONT} }
  - { name: lab, secret: ${LAB}, team: lab }
reservations: worst_case
teams: [{ id: lab, users: { budget: ${JSON.stringify(budgetOf("*opus*", 500))} } }]
workspaces: [{ id: default, users: { header: X-User } }]
`;

function open(options) {
  return async (build) => {
    let finish, running;
    const world = await new Promise((opened, failed) => {
      running = withMoney(build, { ...options, extra, extraModels }, (cluster, provider) => {
        opened({ cluster, nodes: cluster.nodes, provider });
        return new Promise((resolve) => (finish = resolve));
      });
      running.catch(failed);
    });
    return { ...world, close: () => (finish(), running) };
  };
}

async function change({ nodes, cluster }, method, target, body) {
  const answer = await nodes[0].admin(method, `/admin${target}`, body);
  assert.ok(answer.status < 300, JSON.stringify(answer.json));
  if (nodes.length > 1) await cluster.converged();
  return answer.json;
}

const as = (user, model) => ({ headers: { "x-user": user }, model });

async function billOf({ nodes, provider }, key, user) {
  const before = provider.billedTokens;
  await useUp([nodes[0]], key, 100, as(user, "big"));
  return provider.billedTokens - before;
}

// Waits until the first node shows that spend for the budget with this match.
function shown({ nodes: [node] }, target, match, tokens, id) {
  const spent = async () => {
    const { json } = await node.admin("GET", `/admin${target}`);
    const rows = json.windows ?? json.data.filter((each) => each.id === id);
    const row = rows.find((each) => each.match === match && each.window === "monthly");
    return row && tokensOf(row.spent_usd);
  };
  return until(async () => (await spent()) === tokens, `${target} shows ${tokens} for ${match}`);
}

const ofScope = (scope) => async (world) => {
  const last = world.nodes.at(-1),
    id = `w-${scope}`;
  await change(world, "POST", "/workspaces", { id, users: { header: "X-User" } });
  await change(world, "POST", "/teams", { id, workspace: id });
  const key = await change(world, "POST", "/keys", { name: "k", workspace: id, team: id });
  const target = {
    key: `/keys/${key.id}`,
    team: `/teams/${id}`,
    workspace: `/workspaces/${id}`,
    person: `/people/ann?workspace=${id}`,
  }[scope];
  const limit = async (match, tokens, spent) => {
    await change(world, "PATCH", target, { budget: budgetOf(match, tokens) });
    await shown(world, scope === "person" ? target : "/budgets", match, spent, scope === "key" ? key.id : id);
  };
  for (const model of ["big", "smart", "small"]) await served(last, key.secret, 200, as("ann", model));
  await limit("*opus*", 500, 400);
  assert.equal(await billOf(world, key.secret, "ann"), 100, "a new entry");
  await limit("op*", 700, 500);
  assert.equal(await billOf(world, key.secret, "ann"), 200, "a renamed entry");
  await limit("*opus*", 800, 700);
  assert.equal(await billOf(world, key.secret, "ann"), 100, "an entry that has come back");
  if (world.nodes.length > 1) return;
  await last.stop();
  await last.start();
  assert.equal(await billOf(world, key.secret, "ann"), 0, "after a restart");
};

const tests = {
  ...Object.fromEntries(
    ["key", "team", "workspace", "person"].map((scope) => [`a ${scope}'s entry counts earlier spend`, ofScope(scope)]),
  ),

  async "a front end's calls count in a person's budget of their team, which does not refuse them"(world) {
    const last = world.nodes.at(-1),
      page = "/people/bob?team=lab";
    await served(last, FRONT, 100, as("bob", "smart"));
    await served(last, FRONT, 1000, as("bob", "small"));
    await served(last, FRONT, 1000, as("cy", "big"));
    await shown(world, page, "*opus*", 100);
    await served(world.nodes[0], LAB, 100, as("bob", "big"));
    await served(last, FRONT, 200, as("bob", "big"));
    await shown(world, page, "*opus*", 400);
    assert.equal(await billOf(world, LAB, "bob"), 100);
    await served(last, FRONT, 100, as("bob", "big"));
  },
};

const POINTED = `log: { access: false }
providers: [{ name: p, kind: openai_compatible, base_url: ORIGIN/v1, credentials: [{ api_key: sk-p }] }]
models: [{ id: smart, provider: p, upstream_model: sonnet, price: { input: 0, output: 1000 } }]
keys:
  - name: app
    secret: ${LAB}
    budget: { models: [{ match: "*opus*", monthly_usd: 1 }, { match: "*sonnet*", monthly_usd: 1 }] }
`;

const pointed = {
  async "earlier calls count for what served them, and not for what their model has become"(world) {
    for (let i = 0; i < 3; i++) await world.ask("/v1/chat/completions", chat("smart", { max_tokens: 1 }), { key: LAB });
    await world.stop();
    await world.start(world.config.replace("model: sonnet", "model: opus").replace("*sonnet*", "son*"));
    const { data } = (await world.admin("GET", "/budgets")).json;
    assert.deepEqual(
      ["*opus*", "son*"].map((match) => data.find((row) => row.match === match).spent_usd),
      [0, 0.003],
    );
  },
};

export const suites = [
  { name: "a model that is pointed elsewhere", open: (build) => openScripted(build, POINTED), tests: pointed },
  { name: "model budgets' earlier spend", open: open({ nodes: 1, shards: 2, cluster: { enabled: false } }), tests },
  { name: "model budgets' earlier spend on three nodes", open: open({ nodes: 3, shards: 1 }), tests },
];
