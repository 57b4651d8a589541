// A file that the last release has served starts, and means what it meant: the same stored fields carry over, and no others.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "../support/admin.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import { ONE_CALL, api, call, fileOf, keyId, withEdits } from "../support/edit_world.mjs";
import { startGateway, until } from "../support/harness.mjs";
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
      const { teams } = sections;
      for (const next of [[], teams]) {
        sections = { ...sections, teams: next };
        for (const node of cluster.nodes) await node.reload();
      }
      for (const node of cluster.nodes)
        await until(async () => (await amountsAt(node)) === "carried=1,ended=1,late=1", "it was stored in between");
    });
  },

  "a value that the file writes at the upgrade gives way to the stored one later, and a dropped one stays dropped": ({
    build,
  }) =>
    withEdits(lastRelease(build), {}, async (world) => {
      const declare = (budget) => ({ teams: [{ id: "t", budget }] });
      await api(world, "POST", "/teams", { id: "t", budget: { daily_usd: 1, monthly_usd: 2 } });
      for (const budget of [{ daily_usd: 3, monthly_usd: 4 }, { monthly_usd: 4 }]) await world.reload(declare(budget));
      await world.stop();
      world.gateway = await startGateway(build, { dataDir: world.folder, config: fs.readFileSync(world.file, "utf8") });
      assert.equal(await world.reload(declare()), null);
      const { budget } = await api(world, "GET", "/teams/t");
      assert.deepEqual([budget.daily_usd, budget.monthly_usd], [null, 2]);
    }),

  async "a price update beside the last release stops no node, and leaves the keys to the file after its upgrade"({
    build,
    provider,
  }) {
    const key = { name: "app", secret: "app-secret" },
      text =
        "source: test 2999-01-01\nproviders: [{ name: openai, models: [{ names: gpt-4o, price: { input: 7, output: 8 } }] }]\n";
    let sections = { keys: [key] };
    const nodes = [0, 1].map(() => ({ cluster: { shared_config: true } }));
    await withCluster(
      lastRelease(build),
      { nodes, config: (node) => fileOf(node, provider.url, sections) },
      async (cluster) => {
        const [first, second] = cluster.nodes;
        await Object.assign(first, { build }).handOver();
        await cluster.joined();
        await until(async () => (await admin(first, "PUT", "/admin/catalog", { text })).status === 200, "the update");
        await until(() => fs.existsSync(`${second.store}/prices.yaml`), "the prices");
        assert.equal(await call(second, key.secret), "served");
        await Object.assign(second, { build }).handOver();
        await cluster.joined();
        sections = {};
        for (const node of cluster.nodes) {
          await node.reload();
          assert.equal(await call(node, key.secret), "invalid_api_key", node.name);
        }
      },
    );
  },

  "an endpoint that is renamed with the upgrade does not lose its spend in silence": ({ build }) => {
    const named = (slug, more) => ({
      projects: [{ id: "p", endpoints: [{ slug, model: "m", budget: ONE_CALL, ...more }] }],
    });
    return withEdits(lastRelease(build), named("old"), async (world) => {
      await world.stop();
      // Another setting stands for a release that prints the same ones differently.
      const config = fileOf(world, world.provider.url, named("new", { system_prompt: "Be brief." }));
      await assert.rejects(startGateway(build, { dataDir: world.folder, config }), /p\/new would replace p\/old/);
    });
  },
};

async function open(build) {
  const provider = await startProvider();
  return { build, provider, close: () => provider.close() };
}

export const suites = [{ name: "a file of the last release", open, tests }];
