// What an operator does to the nodes of a cluster: configure, look, rotate keys, upgrade, restore, drain and remove.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { clusterSuite, ringKey } from "../support/cluster_world.mjs";
import { CHAT, call, expectSound } from "../support/generations.mjs";
import { AS_ADMIN, MASTER_KEY, chat, post, run, until } from "../support/harness.mjs";

const tollgate = (node, ...words) =>
  run(`${node.build}/tollgate`, words, { TOLLGATE_URL: node.base, TOLLGATE_MASTER_KEY: MASTER_KEY });
const memberAt = async (node, name) => (await node.status()).members.find((member) => member.node === name);

async function succeeds(...args) {
  const { code, stdout, stderr } = await tollgate(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}

async function expectNoAlarm(cluster) {
  await cluster.joined();
  await cluster.converged();
  for (const node of cluster.running()) assert.deepEqual((await node.status()).alarms, [], node.name);
}

const tests = {
  async "the command lists the members, and receipts name their node"({ nodes: [n1, n2] }) {
    const lines = (await succeeds(n2, "cluster")).split("\n");
    assert.match(lines[0], /^NODE +REGION +STATE +ADDRESS +VERSION +LAG +RTT MS +KEYS$/);
    assert.match(lines[1], /^n2 +us +alive /);
    assert.match(
      lines[2],
      new RegExp(`^n1 +eu +\\w+ +${n1.address} +\\d+\\.\\d+\\.\\d+(\\+g[0-9a-f]+)? +\\d+ +\\S+ +[0-9a-f]{8}$`),
    );
    assert.equal(JSON.parse(await succeeds(n1, "cluster", "status", "--json")).region, "eu");
    assert.equal((await fetch(`${n1.base}/admin/cluster`)).status, 401);
    const answer = await post(n2, "/v1/chat/completions", chat("mock"));
    await answer.text();
    assert.equal((await n2.admin("GET", `/admin/receipts/${answer.headers.get("x-request-id")}`)).json.node, "n2");
  },

  async "the docs name each of the cluster's metrics"({ nodes: [n1] }) {
    const text = await (await fetch(`${n1.base}/metrics`, AS_ADMIN)).text();
    const page = fs.readFileSync(new URL("../../../../docs/reference/metrics.md", import.meta.url), "utf8");
    assert.match(text, /^tollgate_cluster_lag\{origin="n2"\} \d+$/m);
    assert.deepEqual(
      text.match(/(?<=^# TYPE )tollgate_cluster_\w+/gm).filter((name) => !page.includes(name)),
      [],
    );
  },

  async "wrong settings are refused only when the cluster is enabled, and no key is printed"(cluster) {
    const file = path.join(cluster.folder, "wrong.yaml"),
      { key } = cluster;
    const check = (fields) => {
      fs.writeFileSync(
        file,
        `admin: { master_key: ${MASTER_KEY} }\ncluster: ${JSON.stringify({ keys: [key], ...fields })}\n`,
        { mode: 0o600 },
      );
      return tollgate(cluster.nodes[0], "check", "-c", file);
    };
    for (const [fields, complaint] of [
      [{ keys: [] }, /keys has 0 entries/],
      [{ keys: [key, key.slice(4)] }, /key 2 is invalid/],
      [{ keys: [key.replace("=", "A")] }, /key 1 is invalid/],
      [{ keys: [key, key] }, /keys 1 and 2 are the same/],
      [{ max_nodes: 1024 }, /1024 nodes are too many/],
      [{ datagram_bytes: 9000 }, /at most 1472/],
      [{ node: "n".repeat(64) }, /at most 63/],
    ]) {
      const { code, stdout } = await check({ enabled: true, ...fields });
      assert.equal(code, 1);
      assert.match(stdout, complaint);
      assert.ok(!stdout.includes(key.slice(4, 40)));
      assert.equal((await check(fields)).code, 0);
    }
  },

  async "three reloads rotate the ring key"(cluster) {
    const [n1, n2] = cluster.nodes,
      old = cluster.key,
      next = ringKey(),
      before = (await memberAt(n1, "n2")).keys;
    const differ = async (node) => /cluster keys differ/.test(await succeeds(node, "cluster"));
    for (const keys of [[old, next], [next, old], [next]]) {
      await n1.reload({ keys });
      assert.ok(await differ(n1));
      await n2.reload({ keys });
      await until(async () => !(await differ(n1)) && !(await differ(n2)), "equal keys");
    }
    cluster.key = next;
    assert.notDeepEqual((await memberAt(n1, "n2")).keys, before);
    await n1.reload({ max_nodes: 8 });
    assert.match(n1.gateway.child.output(), /cluster.max_nodes changed, which needs a restart/);
  },

  async "a hand-over keeps the node's id, whether it fails or succeeds"(cluster) {
    const [n1, n2] = cluster.nodes,
      { id } = await n2.status();
    n2.options.cluster.bind = n1.address;
    await assert.rejects(n2.handOver(), /cannot listen on cluster.bind .* \(UDP\): Address already in use/);
    delete n2.options.cluster.bind;
    await expectNoAlarm(cluster);
    await n2.handOver();
    await n1.handOver();
    await expectNoAlarm(cluster);
    assert.equal((await n2.status()).id, id);
  },

  async "drain stops a node, which returns as itself"(cluster) {
    const [n1, n2] = cluster.nodes,
      { id } = await n2.status();
    assert.match((await tollgate(n1, "cluster", "drain", "n2")).stderr, /is node n1, not n2/);
    await succeeds(n2, "cluster", "drain", "n2");
    assert.equal((await n2.gateway.child.ended).code, 0);
    await until(async () => (await memberAt(n1, "n2")).draining, "news of the drain");
    await expectSound(n2.build, n2.store);
    await n2.start();
    await expectNoAlarm(cluster);
    assert.equal((await n2.status()).id, id);
  },

  async "a restored backup joins as a new node, and leaves"(cluster) {
    const [n1, n2] = cluster.nodes,
      n3 = await cluster.add(),
      backups = path.join(cluster.folder, "backups");
    await succeeds(n2, "backup", backups, "-d", n2.store);
    await succeeds(n3, "restore", backups, "-d", n3.store);
    await n3.start();
    await expectNoAlarm(cluster);
    assert.equal(new Set((await n1.status()).members.map(({ id }) => id)).size, 3);
    await succeeds(n3, "cluster", "leave", "n3");
    assert.equal((await n3.gateway.child.ended).code, 0);
    await until(async () => (await memberAt(n1, "n3")).state === "left", "news of the leave");
  },

  async "a restored home spends nothing until the operator gives the old node up"(cluster) {
    const [n1] = cluster.nodes,
      backups = path.join(cluster.folder, "backups-of-home"),
      { id } = await n1.status();
    const { secret } = (await n1.admin("POST", "/admin/keys", { name: "paid", budget: { monthly_usd: 100 } })).json;
    const statusAt = async (node) =>
      (await call(node.base, CHAT, chat("mock", { max_tokens: 50 }), { key: secret })).status;
    assert.equal(await statusAt(n1), 200);
    const copy = await cluster.add({
      region: "eu",
      cluster: { node: "n1", join: [], keys: [ringKey()], lease_wait_ms: 100 },
    });
    await succeeds(n1, "backup", backups, "-d", n1.store);
    await succeeds(copy, "restore", backups, "-d", copy.store);
    await copy.start();
    await until(() => copy.ready(), "readiness");
    assert.equal((await copy.status()).restored_from, id);
    assert.equal(await statusAt(copy), 503);
    const { code, stderr } = await tollgate(copy, "cluster", "rehome", "--lost", id, "--forfeit");
    assert.equal(code, 0, stderr);
    assert.match(stderr, /up to [\d.]+ USD may be overspent/);
    await until(async () => (await statusAt(copy)) === 200, "a call on the budget");
    await copy.kill();
  },

  async "rehome moves a workspace's home"({ nodes: [n1, n2] }) {
    assert.equal((await tollgate(n1, "cluster", "rehome")).code, 2);
    assert.match(await succeeds(n1, "cluster"), /^WORKSPACE +OWNER NODE .*\ndefault +n1 +- +ready +[\d.]+ /m);
    await succeeds(n1, "cluster", "rehome", "default", "--to", "n2");
    await until(async () => /^default +n2 +- +ready /m.test(await succeeds(n2, "cluster")), "the new home");
  },

  async "a gateway without a cluster is its only member"(cluster) {
    const alone = await (await cluster.add({ cluster: { enabled: false } })).start();
    assert.match(await succeeds(alone, "cluster"), /^NODE.*\n\S+ .* alive .*\n\nThis gateway is not in a cluster/);
    assert.equal((await alone.admin("POST", "/admin/cluster/leave", {})).status, 400);
    await assert.rejects(once(net.connect(alone.gossipPort, "127.0.0.1"), "connect"), /ECONNREFUSED/);
  },
};

export const suites = [clusterSuite("cluster nodes", { nodes: [{ region: "eu" }, { region: "us" }] }, tests)];
