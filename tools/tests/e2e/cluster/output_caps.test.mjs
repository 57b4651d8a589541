// Answers without a limit, or with a huge one, under a budget that several nodes share.
import assert from "node:assert/strict";
import { TOKENS_A_USD, call, served, withMoney } from "../support/cluster_money.mjs";

const APP = "app-key", THINKING = { stream: true, reasoning_effort: "high" };
const withBudget = (build, usd, options, body) =>
  withMoney(build, { ...options, extra: `  - { name: app, secret: ${APP}, budget: { monthly_usd: ${usd} } }\n` }, body);
const capOf = ({ headers }) => Number(headers.get("x-gateway-output-cap"));

const tests = {
  "with room, no node caps an answer": ({ build }) =>
    withBudget(build, 5000, { nodes: 2 }, async ({ nodes }, provider) => {
      provider.part = 0.01;
      for (const node of nodes)
        for (const [tokens, more] of [[undefined, {}], [undefined, THINKING], [128000, THINKING]])
          assert.equal(capOf(await served(node, APP, tokens, more)), 0);
    }),

  "a node that has lost its home refuses a long answer, and does not cap it": ({ build }) =>
    withBudget(build, 8, { nodes: 2 }, async ({ nodes: [home, other] }, provider) => {
      provider.part = 0.01;
      await served(other, APP, 100);
      await home.kill();
      await other.reload({ lease_wait_ms: 50 });
      assert.equal((await call(other, APP, 500000, THINKING)).status, 503);
      assert.equal(capOf(await served(other, APP, 500, THINKING)), 0);
    }),

  "three nodes race with providers that use all that they may, and overspend nothing": ({ build }) =>
    withBudget(build, 2, { nodes: 3, shards: 2 }, async ({ nodes }, provider) => {
      const shapes = [[undefined, {}], [undefined, THINKING], [128000, THINKING], [32000, THINKING]];
      provider.inOneChunk = true;
      await Promise.all(Array.from({ length: 36 }, async (_, i) => {
        while ((await call(nodes[i % nodes.length], APP, ...shapes[i % shapes.length])).ok);
      }));
      const leftTokens = 2 * TOKENS_A_USD - provider.billedTokens;
      assert.ok(leftTokens >= 0 && leftTokens < TOKENS_A_USD / 10, `${leftTokens} tokens are left`);
    }),
};

export const suites = [{ name: "cluster output caps", open: async (build) => ({ build, close: async () => {} }), tests }];
