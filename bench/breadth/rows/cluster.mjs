// A cluster of two nodes, whose costs are added up.
import assert from "node:assert/strict";
import { openCluster } from "../../../tools/tests/e2e/support/cluster_world.mjs";
import { basicsOf, yamlOf } from "../../../tools/tests/e2e/support/gateway.mjs";
import { until } from "../../../tools/tests/e2e/support/harness.mjs";
import { admin, inParallel } from "../ask.mjs";
import { companyCall, companySettings } from "../company.mjs";
import { randomOf } from "../measure.mjs";

const config = (node) => yamlOf({ ...basicsOf(node), ...companySettings(node.mock.base) });

// Each run has a call at both nodes, as behind a load balancer.
async function runs({ build, size, seed }) {
  const cluster = await openCluster(build, { config }),
    random = randomOf(seed);
  await inParallel(size, async (n) => {
    for (const node of cluster.nodes) await companyCall(node, n, random, { "x-gateway-run": `run-${n}` });
  });
  return cluster;
}
runs.isShared = true;

async function keys({ build, size }) {
  const cluster = await openCluster(build, { config });
  await inParallel(size, (n) => admin(cluster.nodes[0], "POST", "/keys", { name: `stored-${n}` }));
  await cluster.converged();
  return cluster;
}

// The budgets are leased from the first node. Each person has called before, so their leases exist.
const calling = ({ build }) => openCluster(build, { config });
const callsAt =
  (n) =>
  ({ nodes }, { size, random }) =>
    inParallel(size, (person) => companyCall(nodes[n], person, random));

async function eachAlone({ nodes }, target) {
  for (const node of nodes) await admin(node, "GET", `${target}&node=${node.name}`);
}

const merged = (name, target) => ({
  name,
  scene: runs,
  size: 1000,
  unit: "runs",
  run: async ({ nodes }) => assert.ok(!(await admin(nodes[0], "GET", target)).headers["x-gateway-unanswered"]),
  floor: { name: "each node alone", run: (cluster) => eachAlone(cluster, target) },
});

export const rows = [
  {
    name: "cluster-calls",
    scene: calling,
    size: 50,
    unit: "people's calls",
    input: (cluster, drawn) => drawn,
    run: callsAt(1),
    floor: { name: "at the budgets' owner", run: callsAt(0) },
  },
  merged("cluster-list-of-runs", "/runs?limit=1000"),
  merged("cluster-export-of-runs", "/spend?by=run&format=csv"),
  merged("cluster-receipts-export", "/receipts?format=csv"),
  merged("cluster-sum", "/spend/breakdown?by=key&then=model"),
  {
    name: "cluster-join",
    scene: keys,
    size: 500,
    unit: "keys",
    before: ({ nodes }) => nodes.length > 2 && nodes.at(-1).kill(),
    async run(cluster) {
      const node = await (await cluster.add()).start();
      await until(() => node.ready(), "the node has joined");
    },
  },
];
