// Teams' policies and people's model budgets beside a node of the last release, and the tags that it has counted.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, openTogether, outcome } from "../support/bounds_world.mjs";
import { MASTER_KEY, chat, until } from "../support/harness.mjs";
import { MONTH, lastRelease } from "./programs.mjs";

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
  async "the last release applies later changes of such objects, and keeps the new settings"({ nodes, build }) {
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
    await old.cluster.converged();
    await restart(old, lastRelease(build));
    const statusOf = async (user) => (await use(old, key, { "x-user": user })).status;
    await until(async () => (await statusOf("ann")) === 200, "the old node serves the team");
    assert.equal(await statusOf("bob"), 403);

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

  async "it refuses the keys of a team whose guardrails or routing it cannot enforce"({ nodes, build }) {
    const [current, old] = nodes;
    await restart(old, lastRelease(build));
    const outcomeBecomes = (key, expected) =>
      until(async () => outcome(await use(old, key)) === expected, `the old node answers ${expected}`);
    const policies = { guardrails: { deny_patterns: ["secret"] }, routing: { blocked_models: ["other"] } };
    for (const [id, value] of Object.entries(policies)) {
      await send(current, "POST", "teams", { id: `born-${id}`, [id]: value });
      await send(current, "POST", "teams", { id });
      const born = await send(current, "POST", "keys", { name: `born-${id}`, team: `born-${id}` });
      const key = await send(current, "POST", "keys", { name: id, team: id });
      await outcomeBecomes(key, "200");
      await outcomeBecomes(born, "401 disabled_api_key");
      await send(current, "PATCH", `teams/${id}`, { [id]: value });
      await outcomeBecomes(key, "401 disabled_api_key");
      assert.equal(outcome(await use(current, key)), "200");
      assert.equal(outcome(await admin(old, "PATCH", `/admin/teams/${id}`, {})), "409 needs_newer_release");
      await restart(current, build);
      await send(current, "PATCH", `teams/${id}`, { [id]: null });
      await outcomeBecomes(key, "200");
    }
    await restart(old, build);
    for (const [id, value] of Object.entries(policies)) {
      const [[name, list]] = Object.entries(value);
      assert.deepEqual((await send(old, "GET", `teams/born-${id}`))[id][name], list);
    }
  },

  async "a month in which it has counted calls for two values of a tag adds up"({ nodes, build }) {
    const [current, old] = nodes;
    await restart(old, lastRelease(build));
    await send(current, "POST", "workspaces", { id: "books" });
    const key = await send(current, "POST", "keys", { name: "k", workspace: "books" });
    await old.cluster.converged();
    const usedAt = (node, tags) =>
      until(async () => (await use(node, key, { "x-gateway-tags": tags })).status === 200, "the key works");
    for (const tags of ["centre=a,centre=b", "centre=a,centre=b,centre=c", "centre=a"]) await usedAt(old, tags);
    await usedAt(current, "other=1");
    await restart(old, build);
    const rowsOf = async (node, query) => {
      const { body } = await ask(node, MASTER_KEY, "GET", `/admin/statement?month=${MONTH}&format=jsonl&${query}`);
      const rows = `${body}`.split("\n").flatMap((line) => (line ? JSON.parse(line) : []));
      return rows.filter(({ workspace }) => workspace === "books");
    };
    const nusdOf = (rows) => rows.map((row) => Math.round(row.spend_usd * 1e9));
    for (const node of nodes) {
      await until(async () => (await rowsOf(node, "by=workspace"))[0]?.requests === 4, "all calls are counted");
      const [total] = nusdOf(await rowsOf(node, "by=workspace"));
      for (const more of ["", "&time_zone=UTC"]) {
        const amounts = nusdOf(await rowsOf(node, `by=tag&tag=centre${more}`));
        assert.ok(total > 0 && amounts.every((nusd) => nusd >= 0), `${amounts}`);
        assert.equal(
          amounts.reduce((a, b) => a + b),
          total,
        );
      }
    }
  },
};

export const suites = [{ name: "last release, policies", open, tests }];
