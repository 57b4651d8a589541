// The team whose budget has admitted a batch pays for it, wherever its key moves meanwhile.
import assert from "node:assert/strict";
import { LINE_NUSD, batchClients, nusd, request, secretOf, upstream } from "../support/batch_world.mjs";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { headOf } from "../support/gateway.mjs";
import { until } from "../support/harness.mjs";

const BUDGET = "budget: { monthly_usd: 10 }";

const MOVES = [
  { name: "own-budget", from: "a", to: "b", more: `${BUDGET}, tags: { app: own }` },
  { name: "plain", from: "a", to: "b" },
  { name: "leaves", from: "a", to: null },
  { name: "joins", from: null, to: "b" },
];

const keyOf = (move, side) =>
  `  - { name: ${move.name}, secret: ${secretOf(move.name)}, team: ${move[side]}, ${move.more ?? ""} }`;
const fileOf = (node, provider, side) => `${headOf(node)}shards: 2
log: { access: false }
${upstream(provider.url)}workspaces:
  - id: default
    ${BUDGET}
    tag_budgets: [${["unit=a", "unit=b", "app=own"].map((tag) => `{ tag: "${tag}", ${BUDGET} }`)}]
teams: [${["a", "b"].map((id) => `{ id: ${id}, ${BUDGET}, tags: { unit: ${id} } }`)}]
keys:
${MOVES.map((move) => keyOf(move, side)).join("\n")}
`;

async function moveKeys({ build, provider }, { restarts, ...options }) {
  let side = "from";
  await withCluster(build, { ...options, config: (node) => fileOf(node, provider, side) }, async (cluster) => {
    const node = cluster.nodes.at(-1),
      world = batchClients(node.base),
      ids = [];
    for (const { name } of MOVES)
      ids.push((await world.anthropic(name).messages.batches.create({ requests: [request("a")] })).id);
    side = "to";
    for (const each of cluster.nodes) await each.reload();
    if (restarts) {
      await node.stop();
      await node.start();
    }
    ids.forEach((id) => provider.end(id));
    for (const { name, from } of MOVES) {
      await until(async () => (await world.receipts(name)).length, `the booking of ${name}`);
      const [{ team, tags }] = await world.receipts(name);
      assert.deepEqual([team ?? null, tags?.unit ?? null], [from, from], name);
    }
    const lines = {
      default: 4,
      a: 3,
      b: 0,
      "unit=a": 3,
      "unit=b": 0,
      "app=own": 1,
      [await world.keyId("own-budget")]: 1,
    };
    for (const [id, count] of Object.entries(lines))
      await until(async () => {
        const row = (await world.admin("budgets")).data.find((each) => each.id === id);
        return nusd(row.spent_usd) === count * LINE_NUSD && row.reserved_usd === 0;
      }, `the budget of ${id} has booked ${count} lines`);
  });
}

const ALONE = { nodes: 1, cluster: { enabled: false } };
const tests = {
  "a key that moves leaves its batch with the team that reserved": (world) => moveKeys(world, ALONE),
  "so it does across a restart": (world) => moveKeys(world, { ...ALONE, restarts: true }),
  "so it does in a cluster, at a node that borrows the money": (world) => moveKeys(world, { nodes: 2, restarts: true }),
};

async function open(build) {
  const provider = await openBatchProvider();
  return { build, provider, close: () => provider.close() };
}

export const suites = [{ name: "batches of keys that move", open, tests }];
