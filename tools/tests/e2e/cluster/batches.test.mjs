// A batch in a cluster, and through a hand-over to a new process.
import assert from "node:assert/strict";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { LINE_NUSD, batchClients, costOf, line, many, nusd, refuses, request, secretOf, upstream } from "../support/batch_world.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY, until } from "../support/harness.mjs";

const LINES = 2000; // They reserve more than half of the budget.

async function withNodes(build, nodes, use) {
  const provider = await openBatchProvider();
  const config = (node) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: 2
${upstream(provider.url)}keys: [{ name: app, secret: ${secretOf("app")}, budget: { monthly_usd: 1.5 } }]
`;
  try {
    await withCluster(build, { nodes, config }, (cluster) => use(provider, ...cluster.nodes.map((node) => Object.assign(node, { client: batchClients(node.base) }))));
  } finally {
    provider.close();
  }
}

const expectBookedOnce = async (node) => {
  await until(async () => (await node.client.receipts("app")).length >= LINES, "the receipts");
  const receipts = await node.client.booked("app");
  assert.deepEqual([receipts.length, costOf(receipts)], [LINES, LINES * LINE_NUSD]);
};

const tests = {
  "the node that created a batch holds its money against all nodes, also after a restart, and alone knows its id": ({ build }) =>
    withNodes(build, 2, async (provider, home, other) => {
      const { id } = await other.client.submit("app", many(LINES, line));
      await refuses(home.client.submit("app", many(LINES, line)), 402, /budget/);
      await refuses(home.client.openai("app").batches.retrieve(id), 404, /only the node that handed an id out/);
      await other.stop();
      const asked = Promise.withResolvers();
      provider.pause = (stage) => stage === "retrieve" && asked.resolve();
      await other.start();
      await asked.promise;
      await refuses(home.client.submit("app", many(LINES, line)), 402, /budget/);
      provider.end(id);
      await expectBookedOnce(other);
      await until(async () => nusd((await home.client.budget("app")).spent_usd) === LINES * LINE_NUSD, "the spend at the home");
      await home.client.submit("app", many(LINES, line));
    }),

  "a batch that a client sends again to another node is billed there, and in doubt at the first": ({ build }) =>
    withNodes(build, 2, async (provider, first, second) => {
      const send = (node) => node.client.anthropic("app").messages.batches.create({ requests: many(LINES / 4, request) });
      provider.pause = (stage) => stage === "create" && Promise.reject(Object.assign(new Error("Sorry."), { status: 500 }));
      await refuses(send(first), 502, /status 500/);
      provider.pause = null;
      provider.batches.clear();
      const { reserved_usd } = await first.client.budget("app");
      provider.end((await send(second)).id);
      await second.client.booked("app");
      const receipts = await first.client.booked("app");
      assert.equal(receipts.filter(({ routing }) => routing.reason.endsWith(": line-0")).length, 1);
      assert.deepEqual(receipts.filter(({ cost }) => cost.incomplete).map(({ cost }) => cost.total_usd), [reserved_usd]);
    }),

  "a new process takes a batch over, also in the middle of its booking": ({ build }) =>
    withNodes(build, 1, async (provider, node) => {
      const { id } = await node.client.submit("app", many(LINES, line)), { reserved_usd } = await node.client.budget("app");
      await node.handOver();
      await until(async () => (await node.client.budget("app")).reserved_usd === reserved_usd, "the reservation of one process alone");
      const held = Promise.withResolvers();
      provider.pause = (stage) => stage === "results" && held.promise;
      provider.end(id);
      await until(async () => (await node.client.budget("app")).spent_usd > 0, "the first receipts");
      await node.handOver();
      held.resolve();
      await expectBookedOnce(node);
      assert.equal(nusd((await node.client.budget("app")).spent_usd), LINES * LINE_NUSD);
    }),
};

export const suites = [{ name: "batches in a cluster", open: (build) => ({ build, close() {} }), tests }];
