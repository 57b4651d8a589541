// What another gateway has spent counts in a budget's present window, once, and in no statement.
import assert from "node:assert/strict";
import { call, served, tokensOf, useUp } from "../support/cluster_money.mjs";
import { until } from "../support/harness.mjs";
import { get, withClock } from "../support/money_clock.mjs";

const EXTRA = `  - { name: one, secret: one-key, team: search }
  - { name: two, secret: two-key, team: over }
  - { name: three, secret: three-key, team: people }
workspaces: [{ id: default, users: { header: x-user } }]
teams:
  - { id: search, budget: { monthly_usd: 1 } }
  - { id: over, budget: { monthly_usd: 1 } }
  - { id: people, users: { budget: { monthly_usd: 1 } } }\n`;
const ADA = { headers: { "x-user": "ada" } };

const holds =
  (nodeCount) =>
  ({ build }) =>
    withClock(build, nodeCount, EXTRA, Date.parse("2031-12-15T12:00Z"), async (nodes, goTo) => {
      const send = (verb, body, node = nodes[0]) =>
        node.admin("POST", `/admin/budgets/${verb}`, { scope: "team", window: "monthly", ...body });
      const carry = async (body, node) => (await send("carry", body, node)).json.spent_usd;
      const statement = async () => (await get(nodes[0], "statement?month=2031-12&by=workspace&format=jsonl")).text();

      for (const spent_usd of [undefined, "-1", "much", "1000000001"])
        assert.equal((await send("carry", { id: "search", spent_usd })).json.error.param, "spent_usd");
      assert.equal(await carry({ id: "search", spent_usd: "0.5" }), 0.5);
      assert.equal(await carry({ id: "search", spent_usd: "0.8" }, nodes.at(-1)), 0.8);
      for (const spent_usd of ["0.8", "0.1"]) assert.equal(await carry({ id: "search", spent_usd }), 0.8);
      assert.equal(await carry({ id: "over", spent_usd: "3" }), 3);
      assert.equal(await carry({ scope: "user", id: "ada", spent_usd: "1.5" }), 1.5);
      assert.equal(await statement(), "");

      for (const node of nodes) await node.stop();
      await Promise.all(nodes.map((node) => node.start()));
      for (const node of nodes) {
        await until(async () => (await call(node, "two-key", 1000)).status !== 503, "the budget is in reach");
        assert.match((await call(node, "two-key", 1000)).text, /budget_exceeded/);
        assert.equal((await call(node, "three-key", 1000, ADA)).status, 402);
      }
      const tokens = await useUp(nodes, "one-key", 1000);
      assert.ok(tokens <= tokensOf(0.2) && tokens >= tokensOf(0.18), `${tokens} tokens`);
      await until(async () => tokensOf(JSON.parse(await statement()).spend_usd) === tokens, "the statement has those");

      assert.equal((await send("reset", { id: "over" })).json.spent_usd, 0);
      assert.equal(await carry({ id: "over", spent_usd: "4" }), 0);
      for (const node of nodes) await until(async () => (await call(node, "two-key", 1000)).ok, "the reset holds");
      await goTo(Date.parse("2032-01-02T12:00Z"));
      await until(async () => (await call(nodes[0], "three-key", 1000, ADA)).ok, "a new month has begun");
      await served(nodes[0], "one-key", tokensOf(0.5));
    });

const tests = { "on one node": holds(1), "in a cluster": holds(3) };

export const suites = [{ name: "carried spend", open: (build) => ({ build, close() {} }), tests }];
