// `tollgate reload --publish`, and the reload whose edit the cluster ignores.
import assert from "node:assert/strict";
import fs from "node:fs";
import { openCluster } from "../support/cluster_world.mjs";
import { AS_ADMIN, MASTER_KEY, run, until } from "../support/harness.mjs";

const file = (node) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: 1
log: { level: info, format: json }
providers: [{ name: mock, kind: openai_compatible, base_url: "http://127.0.0.1:${node.mock.port}/v1" }]
refusal_note: first
`;

const shown = async (node) => (await node.admin("GET", "/admin/config")).json;
const sources = async (node) => (await node.admin("GET", "/admin/status")).json.settings_from;
const write = (node, note, more = "") =>
  fs.writeFileSync(node.gateway.file, node.text().replace("note: first", `note: ${note}`) + more);
const inForce = (nodes, name, value) =>
  Promise.all(
    nodes.map((node) => until(async () => (await shown(node)).document[name] === value, `${node.name} has ${value}`)),
  );

async function reload(node, status, ...options) {
  const { code, stdout, stderr } = await run(`${node.build}/tollgate`, ["reload", "--url", node.base, ...options], {
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(code, status, stdout + stderr);
  return stdout + stderr;
}

async function save(nodes, name, value) {
  const { version } = await shown(nodes[0]);
  const { status } = await nodes[0].admin("PATCH", "/admin/config", {
    version,
    changes: [{ op: "set", path: [name], value }],
  });
  assert.equal(status, 200);
  await inForce(nodes, name, value);
}

const tests = {
  async "a file is published unasked while the admin API has changed nothing"({ nodes }) {
    const [n1, n2] = nodes;
    assert.deepEqual((await sources(n1)).cluster, []);
    for (const note of ["second", "third"]) {
      for (const node of nodes) write(node, note);
      assert.match(await reload(n1, 0, "--publish", "--dry-run"), /^changed refusal_note\nNothing was published/);
      assert.match(await reload(n1, 0, "--publish"), /^changed refusal_note\nPublished, with 1 change/);
      await inForce(nodes, "refusal_note", note);
      assert.doesNotMatch(await reload(n2, 0), /not applied/);
    }
    assert.equal((await n1.admin("GET", "/admin/audit?action=configuration.publish")).json.data.length, 2);
  },

  async "a save makes no edit of the published file, even at a node that has not read it yet"({ nodes }) {
    await save(nodes, "drain_timeout_ms", 4000);
    for (const node of nodes) assert.doesNotMatch(await reload(node, 0), /not applied/);
  },

  async "an ignored edit fails one reload, which applies the node's own sections"({ nodes: [, n2] }) {
    write(n2, "fourth", "telemetry: { metrics: false }\n");
    assert.match(await reload(n2, 0, "--dry-run"), /not applied.*--publish/);
    assert.match(await reload(n2, 1), /added telemetry.metrics\nOnly.*not in force.*--publish/s);
    assert.equal((await fetch(`${n2.base}/metrics`, AS_ADMIN)).status, 404);
    assert.match(await reload(n2, 0), /not applied/);
    assert.equal((await sources(n2)).edit_ignored, true);
    write(n2, "third");
    assert.doesNotMatch(await reload(n2, 0), /not applied/);
    write(n2, "first");
    await reload(n2, 1);
  },

  async "only the admin API's changes need --yes, also after a restart"({ nodes }) {
    const n3 = nodes[2];
    await save(nodes, "drain_announce_ms", 1);
    await n3.handOver();
    write(n3, "fifth", "drain_announce_ms: 1\n");
    const undone = (said) => said.match(/\w+ is \w+(?= by the file)/g);
    assert.deepEqual(undone(await reload(n3, 0, "--publish", "--dry-run")), ["drain_timeout_ms is removed"]);
    assert.deepEqual(undone(await reload(n3, 1, "--publish")), ["drain_timeout_ms is removed"]);
    assert.equal((await n3.admin("POST", "/admin/config/publish", { version: "older" })).status, 409);
    assert.equal((await shown(n3)).document.refusal_note, "third");
    await reload(n3, 0, "--publish", "--yes");
    await inForce(nodes, "drain_timeout_ms", undefined);
    write(n3, "sixth");
    await reload(n3, 0, "--publish");
    await inForce(nodes, "refusal_note", "sixth");
  },

  async "a file that cannot be published changes nothing"({ nodes: [n1] }) {
    for (const [text, said] of [
      [`colour: red\n${n1.text()}`, /tollgate.yaml:1:1: .*colour/],
      ["a: [", /not valid YAML/],
      [n1.text().replace(/^(providers|refusal_note):.*\n/gm, ""), /no shared sections/],
      [n1.text().replace('"shared_config":true', '"shared_config":false'), /turns cluster.shared_config off/],
    ]) {
      fs.writeFileSync(n1.gateway.file, text);
      for (const option of ["--yes", "--dry-run"]) assert.match(await reload(n1, 1, "--publish", option), said);
    }
    write(n1, "third");
    assert.equal((await shown(n1)).document.refusal_note, "sixth");
  },

  async "the status says where each setting comes from"({ nodes: [n1] }) {
    await n1.admin("PATCH", "/admin/routing", { retries: { max_attempts: 2 }, fallback_chain: [] });
    write(n1, "sixth", "routing: { retries: { max_attempts: 1 } }\nteams: [{ id: declared }]\n");
    await reload(n1, 0, "--publish");
    await n1.admin("POST", "/admin/keys", { name: "stored" });
    assert.deepEqual(await sources(n1), {
      file: ["admin", "cluster", "data_dir", "listen", "log", "shards"],
      cluster: ["providers", "refusal_note", "routing.retries", "teams"],
      store: ["keys", "routing.fallback_chain"],
    });
  },
};

export const suites = [
  {
    name: "publish",
    open: (build) => openCluster(build, { config: file, cluster: { shared_config: true }, nodes: 3 }),
    tests,
  },
];
