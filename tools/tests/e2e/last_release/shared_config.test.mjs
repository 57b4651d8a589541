// Nodes of the last release and of the build share one configuration.
import assert from "node:assert/strict";
import fs from "node:fs";
import { openCluster } from "../support/cluster_world.mjs";
import { chat, post, until } from "../support/harness.mjs";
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

  async "what only the last release accepts still arrives and starts, and the next save has to mend it"({ nodes }) {
    const [node, old] = nodes;
    const save = async (at, ...changes) =>
      at.admin("PATCH", "/admin/config", { version: (await configOf(at)).version, changes });
    const add = (list, value) => ({ op: "add", path: [list], value }),
      note = (value) => ({ op: "set", path: ["refusal_note"], value });
    const identity = { source: "user_oauth", client_id: "c", callback: "shared" };
    const saved = await save(
      old,
      add("providers", { name: "anthropic", credentials: [{ api_key: "k" }] }),
      add("providers", { name: "aws", kind: "bedrock", credentials: [{ api_key: "k" }] }),
      add("models", { id: "half", provider: "mock", upstream_model: "mock", price: { input: 3 } }),
      {
        op: "set",
        path: ["projects"],
        value: [{ id: "tools", kind: "mcp", servers: [{ name: "s", url: "http://127.0.0.1:9/mcp", identity }] }],
      },
      note("outdated"),
    );
    assert.equal(saved.status, 200, JSON.stringify(saved.json));
    await expectNote(nodes, "outdated");
    for (const each of nodes) await each.stop();
    await node.start();
    await expectNote([node], "outdated");
    await old.start();
    await node.cluster.joined();
    const answer = await post(node, "/v1/chat/completions", chat("half"));
    const receipt = await until(async () => {
      const { status, json } = await node.admin("GET", `/admin/receipts/${answer.headers.get("x-request-id")}`);
      return status === 200 && json;
    }, "the call has a receipt");
    assert.deepEqual([answer.status, receipt.cost.incomplete], [200, true]);
    const { message } = (await save(node, note("next"))).json.error;
    for (const cause of [/"kind" is missing/, /has no AWS region/, /has no output/]) assert.match(message, cause);
  },
};

export const suites = [{ name: "last release, shared configuration", open, tests }];
