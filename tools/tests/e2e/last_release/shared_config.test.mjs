// Nodes of the last release and of the build share one configuration.
import assert from "node:assert/strict";
import fs from "node:fs";
import { openCluster } from "../support/cluster_world.mjs";
import { until } from "../support/harness.mjs";
import { lastRelease } from "./programs.mjs";

async function open(build) {
  const cluster = await openCluster(build, { nodes: 1, cluster: { shared_config: true } });
  await Object.assign(await cluster.add(), { build: lastRelease(build) }).start();
  await cluster.joined();
  return cluster;
}

const configOf = async (node) => (await node.admin("GET", "/admin/config")).json;

async function expectNote(nodes, note) {
  for (const node of nodes)
    await until(async () => (await configOf(node)).document.refusal_note === note, `${node.name} has "${note}"`);
}

async function saveNote(node, value) {
  const changes = [{ op: "set", path: ["refusal_note"], value }];
  const { version } = await configOf(node);
  assert.equal((await node.admin("PATCH", "/admin/config", { version, changes })).status, 200);
}

const tests = {
  async "a save at either release reaches the other"({ nodes }) {
    for (const node of nodes) {
      await saveNote(node, node.name);
      await expectNote(nodes, node.name);
    }
  },

  async "publishing asks before it undoes a save at an old node, and then reaches that node"({ nodes }) {
    const [node] = nodes;
    fs.writeFileSync(node.gateway.file, `${node.text()}refusal_note: published\n`);
    const refused = await node.admin("POST", "/admin/config/publish", {});
    assert.equal(refused.status, 400);
    assert.match(JSON.stringify(refused.json), /refusal_note is changed by the file, which undoes/);
    const { version } = await configOf(node);
    assert.equal((await node.admin("POST", "/admin/config/publish", { version })).status, 200);
    await expectNote(nodes, "published");
  },
};

export const suites = [{ name: "last release, shared configuration", open, tests }];
