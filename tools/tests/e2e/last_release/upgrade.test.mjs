// The build takes over what the last release has served, in each way that there is, and nothing is lost.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { withMoney } from "../support/cluster_money.mjs";
import { ringKey } from "../support/cluster_world.mjs";
import { DONE, expectReceiptsOnce, expectSound, withGenerations } from "../support/generations.mjs";
import { run, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { Books, identityOf } from "./books.mjs";
import { atNoon, lastRelease } from "./programs.mjs";

// The nodes begin with the last release. One node is a gateway without a cluster.
const withBooks = ({ build, release, options, issuer }, count, body) =>
  withMoney(build, { ...options, cluster: { enabled: count > 1 } }, async (cluster, provider) => {
    const books = new Books(provider, issuer),
      { nodes } = cluster;
    while (nodes.length < count) (await cluster.add()).build = release;
    cluster.seeds = nodes.map(({ address }) => address);
    for (const node of nodes) await node.start();
    if (count > 1) await cluster.joined();
    if (count > 2) await cluster.voting();
    await books.open(nodes[0]);
    await body(books, cluster);
  });

async function command(program, node, ...words) {
  const { code, stdout, stderr } = await run(`${program}/tollgate`, [...words, "-d", node.store], node.options.env);
  assert.equal(code, 0, `${program}: ${stdout}${stderr}`);
}

const startAs = (node, program) => Object.assign(node, { build: program }).start();

async function restart(node, program) {
  await node.stop();
  await expectSound(program, node.store);
  await startAs(node, program);
}

const alone = (replace) => (world) =>
  withBooks(world, 1, async (books, { nodes: [node] }) => {
    await books.work(node);
    // The second round reads what the build itself has stored.
    for (let round = 0; round < 2; round++) {
      await replace(node, world.build, books);
      await books.expectWhole(node);
      await books.work(node);
    }
    await books.expectWhole(node);
    await node.stop();
    await expectSound(world.build, node.store);
  });

function install(world, program) {
  fs.rmSync(world.program);
  fs.symlinkSync(path.resolve(program, "tollgate"), world.program);
}

// With another key, a successor fails when it opens a connection's secret, which is after its migrations.
async function upgradeAfterFailure(world, { build, release }) {
  const setTags = async (tags) =>
    assert.equal((await world.admin("/admin/teams/lab", { people_key: { tags } }, { method: "PATCH" })).status, 200);
  const tags = async () => (await world.admin("/admin/teams/lab")).json.people_key.tags;
  install(world, release);
  await world.start({ env: { TOLLGATE_KEK: "a-key-for-tests-0123456789-0123456789" } });
  await world.admin("/admin/connections", { provider: "own", name: "mine", api_key: "upstream-secret-0123456789" });
  await world.admin("/admin/teams", { id: "lab" });
  await setTags({ of: "first" });
  const load = world.load(),
    stream = await world.hold();
  install(world, build);
  const failing = world.spawn({ args: ["--take-over"], env: { TOLLGATE_KEK: "another-key-0123456789-0123456789" } });
  assert.equal(await failing.ready(), false);
  assert.match(failing.said, /cannot be opened/);
  await load.more();
  assert.deepEqual(await tags(), { of: "first" });
  await setTags({ of: "second" });
  await world.upgrade();
  await load.more();
  assert.deepEqual(await tags(), { of: "second" });
  await setTags(null);
  await world.upgrade();
  assert.deepEqual(await tags(), {});
  assert.match(await stream.end(), DONE);
  await load.stop();
  assert.deepEqual(load.failed, []);
  await expectReceiptsOnce(world.base, [...load.answered, stream.id]);
}

const tests = {
  "after a stop": alone(restart),

  "after SIGKILL": alone((node, program, books) => books.killDuringCall(node).then(() => startAs(node, program))),

  "by a hand-over": alone((node, program) => Object.assign(node, { build: program }).handOver()),

  "from a backup": alone(async (node, program) => {
    const backups = fs.mkdtempSync(`${node.dataDir}/backups-`);
    await command(node.build, node, "backup", backups);
    await node.stop();
    fs.rmSync(node.store, { recursive: true });
    await command(program, node, "restore", backups);
    await startAs(node, program);
  }),

  "node by node": (world) =>
    withBooks(world, 3, async (books, cluster) => {
      await books.work(cluster.nodes[0]);
      for (const node of cluster.nodes) {
        await restart(node, world.build);
        await cluster.joined();
        await cluster.voting();
        await books.work(node);
        await cluster.converged();
        for (const asked of cluster.nodes) await books.expectWhole(asked);
      }
    }),

  "under load, and the last release serves on if its successor fails after a migration": (programs) =>
    withGenerations(programs.build, (world) => upgradeAfterFailure(world, programs)),

  "an old and a new node that first change the built-in workspace at once end with both changes": (world) =>
    withBooks(world, 2, async (_, cluster) => {
      const [old, renewed] = cluster.nodes,
        target = "/admin/workspaces/default";
      await restart(renewed, world.build);
      await cluster.joined();
      await renewed.reload({ keys: [ringKey()] });
      assert.equal((await old.admin("PATCH", target, { alerts: { people: false } })).status, 200);
      assert.equal((await renewed.admin("PATCH", target, { display_name: "Main" })).status, 200);
      await renewed.reload({ keys: [cluster.key] });
      for (const node of cluster.nodes)
        await until(async () => {
          const { alerts, display_name } = (await node.admin("GET", target)).json;
          return !alerts.people && display_name === "Main";
        }, `${node.name} has both`);
      await cluster.converged();
    }),
};

async function open(build) {
  const release = lastRelease(build),
    issuer = await startIssuer();
  const options = { nodes: 0, shards: 2, env: atNoon(), extra: `identity: ${JSON.stringify(identityOf(issuer))}\n` };
  return { build, release, options, issuer, close: () => issuer.close() };
}

export const suites = [{ name: "last release, upgrade", open, tests }];
