// A file that the last release has served starts, and means what it meant: the same stored fields carry over, and no others.
import assert from "node:assert/strict";
import { withCluster } from "../support/cluster_world.mjs";
import { ONE_CALL, api, call, fileOf, keyId } from "../support/edit_world.mjs";
import { until } from "../support/harness.mjs";
import { startProvider } from "../support/scripted_provider.mjs";
import { lastRelease } from "./programs.mjs";

const tests = {
  async "a stored field that the file once wrote does not return, also at a new node"({ build, provider }) {
    const key = { name: "app", secret: "app-secret", budget: ONE_CALL };
    let sections = { keys: [key] };
    const options = { nodes: 2, config: (node) => fileOf(node, provider.url, sections) };
    const amountsAt = async (node) =>
      (await api(node, "GET", "/teams")).data
        .map(({ id, budget }) => `${id}=${budget.monthly_usd}`)
        .sort()
        .join();
    const AMOUNTS = "carried=1,ended=null,late=1";
    await withCluster(lastRelease(build), options, async (cluster) => {
      const [first, second] = cluster.nodes;
      const edit = async (changes) => {
        sections = { ...sections, ...changes };
        for (const node of [first, second]) await node.reload();
      };
      for (const id of ["carried", "ended", "late"]) await api(first, "POST", "/teams", { id, budget: ONE_CALL });
      assert.equal(await call(first, key.secret), "served");
      await edit({ teams: [{ id: "carried" }, { id: "ended", budget: { monthly_usd: 2 } }] });
      await edit({
        teams: [{ id: "carried" }, { id: "ended" }],
        keys: [{ ...key, name: "renamed", id: await keyId(first, key.name) }],
      });
      for (const node of [first, second]) {
        await Object.assign(node, { build }).handOver();
        await cluster.joined();
        assert.equal(await amountsAt(node), AMOUNTS);
      }
      assert.equal(await call(first, key.secret), "budget_exceeded");
      await edit({ teams: [...sections.teams, { id: "late" }] });
      const third = await Object.assign(await cluster.add(), { build }).start();
      await cluster.joined();
      for (const node of [third, first, second])
        await until(async () => (await amountsAt(node)) === AMOUNTS, node.name);
    });
  },
};

async function open(build) {
  const provider = await startProvider();
  return { build, provider, close: () => provider.close() };
}

export const suites = [{ name: "a file of the last release", open, tests }];
