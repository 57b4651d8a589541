// What a cluster does by itself after it has lost a node, and what it tells clients and operators until then.
import assert from "node:assert/strict";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { upstream } from "../support/batch_world.mjs";
import { call, rightsOf, served, withMoney } from "../support/cluster_money.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { KEY, MASTER_KEY, until } from "../support/harness.mjs";

const APP = "app-key", LONG = [128000, { stream: true }];
const VOTERS = { nodes: 3, voters: true };

const withBudget = (build, options, body) =>
  withMoney(build, { ...options, extra: `  - { name: app, secret: ${APP}, budget: { monthly_usd: 50 } }\n` }, (cluster, provider) => {
    provider.part = 0.001;
    return body(cluster, provider);
  });
const outcomeOf = ({ status, headers }) => ({ status, cap: headers.get("x-gateway-output-cap") });
const idOf = async (node) => (await node.status()).id;
const seenDead = (node, id) => until(async () => (await node.status()).members.some((member) => member.id === id && member.state === "dead"), "its death");

const fileOf = (node, providers) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: 1
${providers}keys: [{ name: demo, secret: ${KEY} }]
`;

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

  "files and batches are listed once a stopped node is declared lost, until it has been back": async ({ build }) => {
    const provider = await openBatchProvider();
    const lists = (node) => Promise.all(["files", "batches"].map(async (what) => {
      const response = await fetch(`${node.base}/v1/${what}`, { headers: { authorization: `Bearer ${KEY}` } });
      await response.arrayBuffer();
      return response.status;
    }));
    await withCluster(build, { nodes: 3, config: (node) => fileOf(node, upstream(provider.url)) }, async (cluster) => {
      const [n1, n2, n3] = cluster.nodes, id = await idOf(n3), body = new FormData();
      const rehome = async (more) => assert.equal((await n1.admin("POST", "/admin/cluster/rehome", { lost: "n3", ...more })).status, 200);
      const stop = async () => {
        await n3.stop();
        for (const node of [n1, n2]) await seenDead(node, id);
      };
      body.set("purpose", "user_data");
      body.set("file", new File(["text"], "a.txt"));
      const upload = await fetch(`${n1.base}/v1/files`, { method: "POST", headers: { authorization: `Bearer ${KEY}` }, body });
      assert.equal(upload.status, 200, await upload.text());
      await stop();
      await rehome({ dry_run: true });
      assert.deepEqual(await lists(n1), [503, 503]);
      await rehome();
      assert.deepEqual(await lists(n1), [200, 200]);
      await until(async () => (await lists(n2)).join() === "200,200", "the lists at another node");

      await n3.start();
      await cluster.joined();
      await stop();
      assert.deepEqual(await lists(n2), [503, 503]);
    }).finally(() => provider.close());
  },
};

export const suites = [{ name: "cluster healing", open: async (build) => ({ build, close() {} }), tests }];
