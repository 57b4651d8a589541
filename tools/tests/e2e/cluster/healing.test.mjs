// What a cluster does by itself after it has lost a node, and what it tells clients and operators until then.
import assert from "node:assert/strict";
import { call, rightsOf, served, withMoney } from "../support/cluster_money.mjs";
import { until } from "../support/harness.mjs";

const APP = "app-key", LONG = [128000, { stream: true }];
const VOTERS = { nodes: 3, voters: true };

const withBudget = (build, options, body) =>
  withMoney(build, { ...options, extra: `  - { name: app, secret: ${APP}, budget: { monthly_usd: 50 } }\n` }, (cluster, provider) => {
    provider.part = 0.001;
    return body(cluster, provider);
  });
const outcomeOf = ({ status, headers }) => ({ status, cap: headers.get("x-gateway-output-cap") });

const tests = {
  "no answer is capped while a dead owner is replaced": ({ build }) => withBudget(build, VOTERS, async ({ nodes }) => {
    for (const node of nodes) await served(node, APP, 100);
    const { home } = await rightsOf(nodes[0]), other = nodes.find(({ name }) => name !== home);
    await other.reload({ lease_wait_ms: 300 });
    await nodes.find(({ name }) => name === home).kill();
    await until(async () => {
      const { status, cap } = outcomeOf(await call(other, APP, ...LONG));
      assert.ok(status !== 402 && !cap, `status ${status}, cap ${cap}`);
      return status === 200;
    }, "a whole answer");
  }),

  "without a takeover, an answer that needs more than the node holds gets 503": ({ build }) =>
    withBudget(build, { nodes: 2 }, async ({ nodes: [home, other] }, provider) => {
      await served(other, APP, 100);
      await home.kill();
      await other.reload({ lease_wait_ms: 50 });
      for (const shape of [LONG, [undefined, { stream: true }], [undefined]]) {
        const answer = await call(other, APP, ...shape);
        assert.deepEqual({ ...outcomeOf(answer), retry: answer.headers.get("retry-after") }, { status: 503, cap: null, retry: "1" });
      }
      assert.equal(provider.calls, 1);
      assert.match(await (await fetch(`${other.base}/metrics`)).text(), /^tollgate_budget_unreachable_total 3$/m);
      await served(other, APP, 100);
    }),
};

export const suites = [{ name: "cluster healing", open: async (build) => ({ build, close() {} }), tests }];
