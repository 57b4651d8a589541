// Each release reads the rows that the other has written, where the two write them differently.
import assert from "node:assert/strict";
import { openCluster } from "../support/cluster_world.mjs";
import { until } from "../support/harness.mjs";
import { lastRelease } from "./programs.mjs";

async function open(build) {
  const cluster = await openCluster(build, { nodes: 1, cluster: { shared_config: true } });
  await Object.assign(await cluster.add(), { build: lastRelease(build) }).start();
  await cluster.joined();
  return cluster;
}

async function send(node, method, path, body) {
  const { status, json } = await node.admin(method, `/admin/${path}`, body);
  assert.ok(status < 300, JSON.stringify(json));
  return json;
}

const save = async (node, ...changes) =>
  node.admin("PATCH", "/admin/config", { version: (await send(node, "GET", "config")).version, changes });

// Resolves once both nodes show the same of `path`, and that is `expected`.
async function expectShown(nodes, path, pick, expected) {
  for (const node of nodes)
    await until(
      async () => {
        const { status, json } = await node.admin("GET", `/admin/${path}`);
        return status === 200 && JSON.stringify(pick(json)) === JSON.stringify(expected);
      },
      `${node.name} shows ${JSON.stringify(expected)} in ${path}`,
    );
}

// The last release shows `auto` as 1024 without the mark.
const chosenTokens = ({ reserve_output_tokens: tokens, reserve_output_set: isSet }) =>
  isSet === false ? null : tokens;

const tests = {
  async "reserve_output_tokens keeps its meaning through the other release's changes"({ nodes }) {
    await send(nodes[0], "POST", "teams", { id: "tokens" });
    await expectShown(nodes, "teams/tokens", ({ id }) => id, "tokens");
    let usd = 0;
    for (const [node, other] of [nodes, nodes.toReversed()])
      for (const tokens of [1024, null, 7, 1024, node === nodes[0] ? "auto" : null]) {
        const pick = ({ budget }) => [budget.daily_usd, chosenTokens(budget)],
          expected = tokens === "auto" ? null : tokens;
        await send(node, "PATCH", "teams/tokens", { budget: { daily_usd: ++usd, reserve_output_tokens: tokens } });
        await expectShown(nodes, "teams/tokens", pick, [usd, expected]);
        await send(other, "PATCH", "teams/tokens", { budget: { daily_usd: ++usd } });
        await expectShown(nodes, "teams/tokens", pick, [usd, expected]);
      }
  },

  async "people's model budgets follow the last change, at whichever release"({ nodes }) {
    await send(nodes[1], "POST", "workspaces", { id: "w", users: { header: "x-user" } });
    await expectShown(nodes, "workspaces/w", ({ id }) => id, "w");
    const amounts = (budget) => budget?.models.map(({ monthly_usd }) => monthly_usd);
    for (const [turn, usd] of [[1], [2], [3], [], [5], [6], []].entries()) {
      const budget = { daily_usd: 9, models: usd.map((monthly_usd) => ({ match: "m", monthly_usd })) };
      await send(nodes[turn % 2], "PATCH", "workspaces/w", { users: { budget } });
      await send(nodes[turn % 2], "PATCH", "people/ann?workspace=w", { budget });
      await expectShown(nodes, "workspaces/w", ({ users }) => amounts(users.budget), usd);
      await expectShown(nodes, "people/ann?workspace=w", (person) => amounts(person.budget), usd);
    }
  },

  async "the last release reads a max_attempts of auto as its default"({ nodes: [node, old] }) {
    const attempts = ({ retries }) => retries.max_attempts;
    assert.equal((await save(node, { op: "remove", path: ["routing", "retries"] })).status, 200);
    await send(node, "PATCH", "routing", { retries: { max_attempts: 5 } });
    await expectShown([node, old], "routing", attempts, 5);
    assert.equal(attempts(await send(node, "PATCH", "routing", { retries: { max_attempts: "auto" } })), null);
    await expectShown([old], "routing", attempts, 3);
  },

  async "the old spellings arrive from the last release, and only new input has to mend them"({ nodes }) {
    const [node, old] = nodes;
    const identity = { source: "user_oauth", client_id: "c", callback: "own" };
    const project = (id) => ({ id, kind: "mcp", servers: [{ name: "s", url: "http://127.0.0.1:9/mcp", identity }] });
    const set = (name, value) => ({ op: "set", path: [name], value });
    const saved = await save(old, set("webhooks", { allow: ["127.0.0.1"] }), set("projects", [project("declared")]));
    assert.equal(saved.status, 200, JSON.stringify(saved.json));
    await expectShown(nodes, "projects/declared", ({ id }) => id, "declared");
    await send(old, "POST", "projects", project("stored"));
    await expectShown(nodes, "projects/stored", ({ servers }) => servers[0].identity.client_id, "c");
    await node.stop();
    await node.start();
    await node.cluster.joined();
    await send(node, "PATCH", "projects/stored", { max_streams: 5 });
    await send(node, "POST", "workspaces", { id: "hooked", alerts: { webhook_url: "http://127.0.0.1:9/" } });

    assert.match((await node.admin("POST", "/admin/projects", project("new"))).json.error.message, /callback: .* gone/);
    assert.match((await save(node, set("refusal_note", "next"))).json.error.message, /expected private_networks/);
    const mended = await save(
      node,
      { op: "remove", path: ["webhooks"] },
      { op: "remove", path: ["projects"] },
      set("private_networks", { allow: ["127.0.0.1"] }),
    );
    assert.equal(mended.status, 200, JSON.stringify(mended.json));
    await expectShown(nodes, "config", ({ document }) => document.private_networks, { allow: ["127.0.0.1"] });
  },

  async "neither release has found a setting that it lacks, or raised an alarm"({ nodes }) {
    for (const node of nodes) {
      assert.deepEqual((await node.status()).alarms, []);
      assert.doesNotMatch(node.gateway.child.output(), /newer tollgate|cannot be read/);
    }
  },

  // The last release warns of these settings, so these tests come last.
  async "only a false that was written at this release bars a workspace's keys from storing"({ nodes: [node, old] }) {
    const pick = ({ budget, retention }) => [budget.daily_usd, retention.store_prompts, retention.store_responses];
    await send(old, "POST", "workspaces", { id: "silent", budget: { daily_usd: 1 } });
    await expectShown([node], "workspaces/silent", pick, [1, null, null]);
    const retention = { store_prompts: true, store_responses: true },
      { secret } = await send(node, "POST", "keys", { name: "app", workspace: "silent", retention });
    const stores = async () => {
      const response = await fetch(`${node.base}/v1/me`, { headers: { authorization: `Bearer ${secret}` } }),
        { retention } = await response.json();
      return [retention.store_prompts, retention.store_responses];
    };
    assert.deepEqual(await stores(), [true, true]);
    await send(node, "PATCH", "workspaces/silent", { budget: { daily_usd: 2 }, retention: { store_prompts: false } });
    await expectShown([old], "workspaces/silent", pick, [2, false, false]);
    await send(old, "PATCH", "workspaces/silent", { budget: { daily_usd: 3 }, retention: { audit_days: 30 } });
    await expectShown([node], "workspaces/silent", pick, [3, false, null]);
    assert.deepEqual(await stores(), [false, true]);
    await send(node, "PATCH", "workspaces/silent", { budget: { daily_usd: 4 }, retention: { store_prompts: null } });
    await expectShown([old], "workspaces/silent", pick, [4, false, false]);
    await send(old, "PATCH", "workspaces/silent", { budget: { daily_usd: 5 }, retention: { audit_days: 31 } });
    await expectShown([node], "workspaces/silent", pick, [5, null, null]);
  },

  async "a team's retention outlasts a change at the last release, and can be removed"({ nodes: [node, old] }) {
    const pick = ({ budget, retention }) => [budget.daily_usd, retention?.store_prompts ?? null];
    await send(node, "POST", "teams", { id: "shy", budget: { daily_usd: 1 }, retention: { store_prompts: false } });
    await expectShown([old], "teams/shy", pick, [1, null]);
    await send(old, "PATCH", "teams/shy", { budget: { daily_usd: 2 } });
    await expectShown([node], "teams/shy", pick, [2, false]);
    await send(node, "PATCH", "teams/shy", { budget: { daily_usd: 3 }, retention: null });
    await expectShown([node, old], "teams/shy", pick, [3, null]);
    await send(old, "PATCH", "teams/shy", { budget: { daily_usd: 4 } });
    await expectShown([node], "teams/shy", pick, [4, null]);
  },
};

export const suites = [{ name: "last release, rows", open, tests }];
