// Teams' policies and people's model budgets beside a node of the last release.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, openTogether, outcome } from "../support/bounds_world.mjs";
import { chat, until } from "../support/harness.mjs";
import { lastRelease } from "./programs.mjs";

async function restart(node, build) {
  await node.stop();
  await Object.assign(node, { build }).start();
  await node.cluster.joined();
}

async function open(build) {
  const world = await openTogether(build);
  await restart(world.nodes[1], lastRelease(build));
  return { ...world, build };
}

const send = (node, method, path, body) => must(admin(node, method, `/admin/${path}`, body));
const use = (node, { secret }, headers) => ask(node, secret, "POST", CHAT, chat("m", { max_tokens: 9 }), headers);
const modelsOf = (usd) => [{ match: "m", monthly_usd: usd }];
const amountsOf = ({ models }) => models.map((each) => each.monthly_usd);

const tests = {
  async "the last release enforces model budgets, and keeps them when it changes their objects"({ nodes, build }) {
    const [current, old] = nodes;
    const policy = { tags: { centre: "1" }, guardrails: {}, routing: {} };
    await send(current, "POST", "workspaces", {
      id: "w",
      users: { header: "x-user", budget: { models: modelsOf(1) } },
    });
    await send(current, "POST", "teams", {
      id: "t",
      workspace: "w",
      users: { budget: { models: modelsOf(2) } },
      ...policy,
    });
    const key = await send(current, "POST", "keys", { name: "k", workspace: "w", team: "t" });
    await send(current, "PATCH", "people/ann?workspace=w", { budget: { models: modelsOf(3) } });
    await send(current, "PATCH", "people/bob?workspace=w", { budget: { models: modelsOf(4) }, disabled: true });
    await send(current, "PATCH", "people/cy?workspace=w", { budget: { models: modelsOf(0) } });
    await old.cluster.converged();
    await restart(old, lastRelease(build));
    const statusOf = async (user) => (await use(old, key, { "x-user": user })).status;
    await until(async () => (await statusOf("ann")) === 200, "the old node serves the team");
    assert.deepEqual([await statusOf("bob"), await statusOf("cy")], [403, 402]);

    const budget = { monthly_usd: 9 };
    await send(old, "PATCH", "workspaces/w", { users: { budget } });
    await send(old, "PATCH", "teams/t", { users: { budget } });
    await send(old, "PATCH", "people/ann?workspace=w", { budget });
    await old.cluster.converged();
    await restart(old, build);
    for (const node of nodes) {
      const [workspace, team, person] = await Promise.all(
        ["workspaces/w", "teams/t", "people/ann?workspace=w"].map((path) => send(node, "GET", path)),
      );
      assert.deepEqual(
        [workspace.users.budget, team.users.budget, person.budget].map((each) => [
          each.monthly_usd,
          ...amountsOf(each),
        ]),
        [
          [9, 1],
          [9, 2],
          [9, 3],
        ],
      );
      assert.deepEqual(team.tags, policy.tags);
    }
    await send(old, "PATCH", "teams/t", { users: { budget: { models: null } } });
    await old.cluster.converged();
    for (const node of nodes) assert.deepEqual((await send(node, "GET", "teams/t")).users.budget.models, []);
  },

  async "each program enforces the guardrails and routing that the other has given a team"({ nodes, build }) {
    const [current, old] = nodes;
    await restart(old, lastRelease(build));
    const outcomeBecomes = (node, key, expected) =>
      until(async () => outcome(await use(node, key)) === expected, `${node.name} answers ${expected}`);
    const policies = [
      ["guardrails", { deny_patterns: ["."] }, "422 guardrail_blocked"],
      ["routing", { blocked_models: ["m"] }, "403 model_not_allowed"],
    ];
    for (const [from, to] of [nodes, [old, current]])
      for (const [name, value, refusal] of policies) {
        const id = `${name}-${from.name}`;
        await send(from, "POST", "teams", { id, [name]: value });
        const key = await send(from, "POST", "keys", { name: id, team: id });
        await outcomeBecomes(to, key, refusal);
        await send(to, "PATCH", `teams/${id}`, { display_name: "Changed" });
        await old.cluster.converged();
        assert.equal(outcome(await use(from, key)), refusal);
        await send(from, "PATCH", `teams/${id}`, { [name]: null });
        await outcomeBecomes(to, key, "200");
      }
  },
};

export const suites = [{ name: "last release, policies", open, tests }];
