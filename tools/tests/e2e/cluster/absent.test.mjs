// A node that has gone with a lease, or with spend that it never told a budget, leaves no silent gap.
import assert from "node:assert/strict";
import { metric } from "../support/admin.mjs";
import { TOKENS_A_USD, call, served, useUp, withMoney } from "../support/cluster_money.mjs";
import { KEY, until } from "../support/harness.mjs";

const WORKSPACE_TAGS = 8192,
  TAGS_A_CALL = 16;
const budgetOf = (tokens) => ({ budget: { monthly_usd: tokens && tokens / TOKENS_A_USD } });

async function seenDown(witness, node, how) {
  const { id } = await node.status();
  await node[how]();
  const isDown = (member) => member.id === id && !["alive", "suspect"].includes(member.state);
  await until(async () => (await witness.status()).members.some(isDown), `${node.name} is down`);
}

async function spendAroundRemoval(cluster, provider, tokensBefore) {
  const [n1, n2] = cluster.nodes,
    key = (await n1.admin("POST", "/admin/keys", { name: "app", ...budgetOf(10000) })).json;
  const setBudget = async (tokens) => {
    assert.equal((await n1.admin("PATCH", `/admin/keys/${key.id}`, budgetOf(tokens))).status, 200);
    await cluster.converged();
  };
  await cluster.converged();
  for (const tokens of tokensBefore) await served(n2, key.secret, tokens);
  await setBudget(null);
  await until(async () => (await metric(n2, "tollgate_cluster_accounts")) === 1, "only the balance is open at n2");
  await served(n2, key.secret, 3000);
  await seenDown(n1, n2, "stop");
  await setBudget(10000);
  await useUp([n1], key.secret, 1000);
  assert.equal(provider.billedTokens, 10000);
  await n2.start();
  await cluster.joined();
  await setBudget(11000);
  await until(async () => (await call(n1, key.secret, 1000)).ok, "the spend counts once when the node is back");
}

const tests = {
  "a budget that is removed and set again counts what an absent node spent in between": async ({ build }) => {
    for (const tokensBefore of [[2000], []])
      await withMoney(build, { nodes: 2 }, (cluster, provider) => spendAroundRemoval(cluster, provider, tokensBefore));
  },

  "a sum by tag over all time names an absent node that had more tags than a day keeps": ({ build }) =>
    withMoney(build, { nodes: 2 }, async ({ nodes: [n1, n2] }) => {
      const tagsOf = (n) => Array.from({ length: TAGS_A_CALL }, (_, i) => `t${i}=${n}`).join();
      for (let n = 0; n <= WORKSPACE_TAGS / TAGS_A_CALL; n++)
        await served(n2, KEY, 1, { headers: { "x-gateway-tags": tagsOf(n) } });
      await seenDown(n1, n2, "stop");
      const named = async (query) => (await n1.admin("GET", `/admin/spend?${query}`)).json.unanswered ?? [];
      assert.deepEqual(
        [await named("by=tag"), await named("by=tag&from=2020-01-01"), await named("by=key")],
        [["n2"], [], []],
      );
    }),

  "the alert that a budget is spent comes once only a lost node's lease is left": ({ build }) => {
    const extra = `workspaces: [{ id: default, budget: { monthly_usd: 1 }, alerts: { threshold_percent: 100, webhook_url: HOOK } }]\n`;
    return withMoney(build, { nodes: 2, extra }, async (cluster, provider) => {
      const [n1, n2] = cluster.nodes,
        exceeded = () => provider.hooks.filter((hook) => JSON.stringify(hook).includes("budget.exceeded"));
      provider.holdFrom = 0;
      call(n2, KEY, 20000).catch(() => {});
      await until(() => provider.held.length, "n2 has a fifth of the budget");
      provider.holdFrom = Infinity;
      await cluster.converged();
      await seenDown(n1, n2, "kill");
      await served(n1, KEY, 70000);
      assert.equal(exceeded().length, 0);
      assert.equal((await call(n1, KEY, 15000)).status, 503);
      await until(() => exceeded().length === 1, "the alert");
      assert.match(exceeded()[0].text, /0\.7 of 1 USD/);
    });
  },
};

export const suites = [{ name: "cluster, absent nodes", open: (build) => ({ build, close() {} }), tests }];
