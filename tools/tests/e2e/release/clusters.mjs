// Three nodes on the recorded stores of a cluster. record.mjs and release/cluster.test.mjs share this.
import assert from "node:assert/strict";
import fs from "node:fs";
import { ownClock } from "../../faults/host.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY } from "../support/harness.mjs";
import { CLUSTER_PORT, addPeers } from "./peers.mjs";
import { recorded } from "./recordings.mjs";
import { tar } from "./stores.mjs";

// From release 0.3.0 on, the nodes share a configuration, which names the servers of peers.mjs.
export const sharesConfiguration = (release) => !["0.1.1", "0.2.0"].includes(release);

// All three are in `join`. Their stores are the release's, or empty if `isNew`. `cluster.caller` is the second node, as ask() takes it.
export async function withRecordedCluster(build, release, { time, isNew = false }, body) {
  const clock = ownClock(),
    file = fs.readFileSync(recorded("tollgate.yaml"), "utf8"),
    shares = sharesConfiguration(release);
  assert.ok(clock.env, clock.why);
  clock.set(Math.round((Date.parse(time) - Date.now()) / 1000));
  // MOCK_URL stays a variable, since a stored configuration outlives the simulator's port.
  const config = (node) =>
    file.replace(
      /\$\{(PORT|MASTER_KEY|DATA_DIR)\}/g,
      (_, name) => ({ PORT: node.port, MASTER_KEY, DATA_DIR: node.store })[name],
    );
  const caller = { env: { ...clock.env } };
  try {
    if (shares) await addPeers(caller, isNew ? null : recorded(release, "cluster-provider.json"), CLUSTER_PORT);
    return await withCluster(
      build,
      { nodes: 0, env: caller.env, config, cluster: shares ? { shared_config: true } : {} },
      async (cluster) => {
        for (let i = 0; i < 3; i++) await cluster.add();
        caller.env.MOCK_URL = cluster.mock.base;
        cluster.caller = Object.assign(caller, { base: cluster.nodes[1].base, mock: cluster.mock });
        caller.crash = async () => {
          await cluster.nodes[1].kill();
          await cluster.nodes[1].start();
          await cluster.joined();
        };
        if (!isNew) await tar("-xzf", recorded(release, "cluster.tar.gz"), "-C", cluster.folder);
        cluster.seeds = cluster.nodes.map(({ address }) => address);
        for (const node of cluster.nodes) await node.start(); // the home first, or the others might replace it
        await cluster.joined();
        return body(cluster);
      },
    );
  } finally {
    await caller.peers?.close();
    clock.close();
  }
}

// What every node has to say of the cluster's objects, money and receipts.
export async function clusterBooks(node) {
  const get = async (what) => (await node.admin("GET", `/admin/${what}`)).json;
  return {
    keys: (await get("keys")).data.map(({ id, name, status }) => `${id} ${name} ${status}`).sort(),
    receipts: (await get("receipts")).data.map(
      ({ request_id, node: at, cost }) => `${request_id} ${at} ${cost?.total_usd}`,
    ),
    budgets: (await get("budgets")).data
      .filter(({ spent_usd }) => spent_usd)
      .map(({ id, window, spent_usd }) => `${id} ${window} ${spent_usd}`)
      .sort(),
    balance_usd: (await get("workspaces/acme/balance")).balance_usd,
  };
}
