// Three nodes on the recorded stores of a cluster. record.mjs and release/cluster.test.mjs share this.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { ownClock } from "../../faults/host.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY } from "../support/harness.mjs";
import { here, tar } from "./stores.mjs";

// All three are in `join`. Without an archive, their stores are empty.
export async function withRecordedCluster(build, time, archive, body) {
  const clock = ownClock(), file = fs.readFileSync(path.join(here, "tollgate.yaml"), "utf8");
  assert.ok(clock.env, clock.why);
  clock.set(Math.round((Date.parse(time) - Date.now()) / 1000));
  const config = (node) => file.replace(/\$\{(\w+)\}/g, (_, name) => ({ PORT: node.port, MASTER_KEY, DATA_DIR: node.store, MOCK_URL: node.mock.base })[name]);
  return await withCluster(build, { nodes: 0, env: clock.env, config }, async (cluster) => {
    for (let i = 0; i < 3; i++) await cluster.add();
    if (archive) await tar("-xzf", archive, "-C", cluster.folder);
    cluster.seeds = cluster.nodes.map(({ address }) => address);
    for (const node of cluster.nodes) await node.start(); // the home first, or the others might replace it
    await cluster.joined();
    return body(cluster);
  }).finally(clock.close);
}

// What every node has to say of the cluster's objects, money and receipts.
export async function clusterBooks(node) {
  const get = async (what) => (await node.admin("GET", `/admin/${what}`)).body;
  return {
    keys: (await get("keys")).data.map(({ id, name, status }) => `${id} ${name} ${status}`).sort(),
    receipts: (await get("receipts")).data.map(({ request_id, node: at, cost }) => `${request_id} ${at} ${cost?.total_usd}`),
    budgets: (await get("budgets")).data.filter(({ spent_usd }) => spent_usd).map(({ id, window, spent_usd }) => `${id} ${window} ${spent_usd}`).sort(),
    balance_usd: (await get("workspaces/acme/balance")).balance_usd,
  };
}
