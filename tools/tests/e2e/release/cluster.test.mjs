// The stores of three nodes of a release open whole, and their cluster then survives the death of its home.
import assert from "node:assert/strict";
import fs from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { CHAT, call, expectSound } from "../support/generations.mjs";
import { chat, until } from "../support/harness.mjs";
import { clusterBooks, sharesConfiguration, withRecordedCluster } from "./clusters.mjs";
import { RELEASES, assertKept, readLines, recorded } from "./recordings.mjs";
import { respelled } from "./respell.mjs";
import { ASKED_AT, ask } from "./stores.mjs";

const statusOf = async (node, secret) =>
  (await call(node.base, CHAT, chat("own/hosted", { max_tokens: 5 }), { key: secret })).status;
const homeAt = async (node) =>
  (await node.status()).rights.workspaces.find(({ workspace }) => workspace === "acme").home;

// A node may still be catching up, so it is asked again. The last difference is the error.
async function assertShown(node, { question, answer }) {
  let difference;
  const shows = () =>
    ask(node, question)
      .then((now) => assertKept(now, answer, `${node.name}: ${question.target}`))
      .then(
        () => true,
        (error) => void (difference = error),
      );
  await until(shows, question.target).catch(() => assert.fail(difference));
}

export const suites = Object.keys(RELEASES)
  .filter((release) => RELEASES[release].cluster)
  .map((release) => ({
    name: `release, a cluster of ${release}`,
    open: (build) => ({ build, close() {} }),
    tests: {
      "its records open whole, and a majority replaces its home": ({ build }) =>
        withRecordedCluster(build, release, { time: ASKED_AT }, async (cluster) => {
          const { nodes } = cluster,
            { key, revoked, books } = JSON.parse(fs.readFileSync(recorded(release, "cluster.json")));
          const [views, calls] = ["views", "calls"].map((name) =>
            sharesConfiguration(release) ? respelled(release, readLines(release, `cluster-${name}.jsonl`)) : [],
          );
          for (const node of nodes) {
            await until(
              async () => isDeepStrictEqual(await clusterBooks(node), books),
              `${node.name} has the recorded books`,
            );
            assert.equal(await homeAt(node), "n1");
            for (const view of views) await assertShown(node, view);
          }
          for (const { question, answer } of calls)
            assertKept(await ask(cluster.caller, question), answer, question.target ?? question.step);
          for (const node of nodes)
            assert.deepEqual([await statusOf(node, key), await statusOf(node, revoked)], [200, 401]);
          const [home, ...others] = nodes;
          await cluster.replaceable();
          await home.kill();
          await until(async () => (await homeAt(others[0])) !== "n1", "another node is the home");
          const deposit = () =>
            others[0].admin("POST", "/admin/workspaces/acme/deposits", { amount_usd: 1, reference: "inv-2" });
          await until(async () => (await deposit()).status < 300, "a deposit is taken");
          for (const node of others) assert.equal(await statusOf(node, key), 200);
          for (const node of others) await node.stop().then(() => expectSound(build, node.store));
        }),
    },
  }));
