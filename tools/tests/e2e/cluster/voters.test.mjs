// The voters, their changes, and how each problem of a cluster shows: in the status, the command, the metrics and the log.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { ringKey, withCluster } from "../support/cluster_world.mjs";
import { AS_ADMIN, MASTER_KEY, freePort, run, until } from "../support/harness.mjs";

const tollgate = (node, ...words) =>
  run(`${node.build}/tollgate`, words, { TOLLGATE_URL: node.base, TOLLGATE_MASTER_KEY: MASTER_KEY });
const votersAt = async (node) =>
  (await node.status()).voters
    .map((voter) => voter.node)
    .sort()
    .join();
const memberAt = async (node, name) => (await node.status()).members.find((member) => member.node === name);
const problemAt = async (node, name) => (await node.status()).problems.find(({ alarm }) => alarm === name);
const workspaceAt = async (node) => (await node.status()).rights.workspaces[0];
const metrics = async (node) => (await fetch(`${node.base}/metrics`, AS_ADMIN)).text();
const change = (node, body) => node.admin("POST", "/admin/cluster/voters", body);
const logs = (node, pattern) => until(() => pattern.test(node.gateway.child.output()), `${pattern} in the log`);

async function succeeds(...args) {
  const { code, stdout, stderr } = await tollgate(...args);
  assert.equal(code, 0, stderr);
  return stdout;
}

async function expectProblem(node, name, subject) {
  await until(() => problemAt(node, name), name);
  const { message, ...problem } = await problemAt(node, name);
  assert.deepEqual(problem, { alarm: name, node: null, workspace: null, ...subject });
  assert.ok((await node.status()).alarms.includes(name));
  const printed = await succeeds(node, "cluster");
  assert.ok(
    printed.includes(`Problem ${name}${problem.node ? `, node ${problem.node}` : ""}`) && printed.includes(message),
    printed,
  );
  assert.match(await metrics(node), new RegExp(`^tollgate_cluster_problems\\{alarm="${name}"\\} 1$`, "m"));
  assert.match(await metrics(node), new RegExp(`^tollgate_cluster_alarms_total\\{alarm="${name}"\\} [1-9]`, "m"));
  await logs(node, new RegExp(`"error".*"cluster alarm".*"${name}"`));
}

async function expectEnd(node, name) {
  await until(async () => !(await problemAt(node, name)), `the end of ${name}`);
  assert.match(await metrics(node), new RegExp(`^tollgate_cluster_problems\\{alarm="${name}"\\} 0$`, "m"));
  await logs(node, new RegExp(`"cluster alarm has ended".*"${name}"`));
}

const tests = {
  "the voters come from join, outlast restarts, and change one at a time": ({ build }) =>
    withCluster(build, { nodes: 3, voters: true }, async (cluster) => {
      const [n1, n2, n3] = cluster.nodes,
        n4 = await (await cluster.add()).start();
      await cluster.joined();
      await cluster.voting();
      assert.equal(await votersAt(n4), "n1,n2,n3");
      assert.match(
        await succeeds(n4, "cluster"),
        /Takeover is on\.\n\nVOTER +ID +REACHABLE\n(n[123] +[0-9a-f]{16} +true\n){3}/,
      );
      await logs(n1, /"cluster voters".*"takeover":"on"/);

      await succeeds(n4, "cluster", "add-voter", "n4");
      await succeeds(n1, "cluster", "remove-voter", (await n2.status()).id);
      await n1.handOver();
      await n3.stop();
      await n3.start();
      await cluster.voting();
      for (const node of cluster.nodes)
        await until(async () => (await votersAt(node)) === "n1,n3,n4", "the new voters");
      assert.match(await metrics(n3), /^tollgate_cluster_voters 3$/m);
      const audit = JSON.stringify((await n1.admin("GET", "/admin/audit")).json);
      assert.ok(audit.includes("add_voter") && audit.includes("remove_voter"), audit);

      for (const [body, status] of [
        [{ add: "nobody" }, 404],
        [{}, 400],
        [{ add: 1 }, 400],
        [{ add: "n2", force: true }, 400],
        [{ add: "n2", remove: "n1" }, 400],
        [{ remove: "n1", force: "yes" }, 400],
        [{ remove: "n1", forse: true }, 400],
        [{ add: "n1" }, 200],
        [{ remove: "n2", force: false }, 200],
      ])
        assert.equal((await change(n1, body)).status, status, JSON.stringify(body));
      assert.equal(await votersAt(n1), "n1,n3,n4");

      await succeeds(n4, "cluster", "leave", "n4");
      await n4.gateway.child.ended;
      await until(async () => (await votersAt(n2)) === "n1,n3", "the removal of a voter that left");
      assert.match(await succeeds(n2, "cluster"), /Takeover is off/);
    }),

  "a join of one node has no voters until an operator adds them": ({ build }) =>
    withCluster(build, { nodes: 3 }, async (cluster) => {
      const [n1, n2] = cluster.nodes,
        { voters, takeover } = await n2.status();
      assert.deepEqual({ voters, takeover }, { voters: [], takeover: "off" });
      await until(async () => (await change(n2, { add: "n2" })).status === 200, "a second voter");
      assert.equal(await votersAt(n2), "n1,n2");
      assert.equal((await change(n2, { add: "n3" })).status, 200);
      await cluster.voting();
      assert.equal(await votersAt(n1), "n1,n2,n3");
    }),

  "a voter that lost its disk and its place in join gets a successor, shows as dead, and is replaced by name": ({
    build,
  }) =>
    withCluster(build, { nodes: 3, voters: true }, async (cluster) => {
      const [n1, , n3] = cluster.nodes,
        old = (await n3.status()).id;
      await cluster.converged();
      await n3.kill();
      await logs(n1, /"warn".*"cluster member has a successor".*"node":"n3","successor":"n[12]"/);
      fs.rmSync(n3.store, { recursive: true });
      n3.options.cluster.join = [n1.address];
      await n3.start();
      await expectProblem(n1, "voter_dead", { node: "n3" });
      assert.match(await metrics(n1), /^tollgate_cluster_voters_reachable 2$/m);
      await cluster.joined();
      await succeeds(n1, "cluster", "add-voter", "n3");
      await succeeds(n1, "cluster", "remove-voter", "n3");
      await cluster.voting();
      assert.ok((await n1.status()).voters.every(({ id }) => id !== old));
      assert.equal(await votersAt(n1), "n1,n2,n3");
      await expectEnd(n1, "voter_dead");
      assert.ok(!(await n1.status()).alarms.includes("equal_names"));
    }),

  "a lost majority shows, ends with the partition, and is left only by force": ({ build }) =>
    withCluster(build, { nodes: 3, voters: true }, async (cluster) => {
      const [n1, n2, n3] = cluster.nodes;
      await n2.reload({ keys: [ringKey()] });
      await expectProblem(n2, "majority_lost");
      assert.equal((await n2.status()).takeover, "no_majority");
      assert.equal((await n1.status()).takeover, "on");
      await n2.reload({ keys: [cluster.key] });
      await expectEnd(n2, "majority_lost");

      await cluster.voting();
      const home = cluster.nodes[Number((await workspaceAt(n1)).home.slice(1)) - 1],
        lost = [n1, n2, n3].filter((node) => node !== home);
      await Promise.all(lost.map((node) => node.kill()));
      await expectProblem(home, "majority_lost");
      assert.equal((await workspaceAt(home)).state, "no_majority");
      assert.equal((await change(home, { remove: lost[0].name })).json.error.code, "voters_unchanged");
      assert.equal((await change(home, { remove: home.name, force: true })).status, 503);
      for (const { name } of lost) await succeeds(home, "cluster", "remove-voter", name, "--force");
      await expectEnd(home, "majority_lost");
      await home.kill();
      await home.start();
      assert.equal(await votersAt(home), home.name);
      await until(async () => (await workspaceAt(home)).state === "ready", "a working home");
    }),

  "a dead home shows where nobody can take over, and a clean stop differs from a crash": ({ build }) =>
    withCluster(build, {}, async (cluster) => {
      const [n1, n2] = cluster.nodes;
      await until(async () => (await workspaceAt(n2)).state === "ready", "a home");
      await n1.kill();
      await expectProblem(n2, "home_dead", { node: "n1", workspace: "default" });
      assert.equal((await workspaceAt(n2)).state, "unreachable");
      assert.equal((await memberAt(n2, "n1")).stopped, false);
      await n1.start();
      await expectEnd(n2, "home_dead");

      await cluster.joined();
      await n2.stop();
      await until(async () => (await memberAt(n1, "n2")).stopped, "news of the stop");
      assert.match(await succeeds(n1, "cluster"), /^n2 +\S+ +stopped /m);
      await n2.start();
      await until(async () => !(await memberAt(n1, "n2")).stopped, "news of the start");
    }),

  "a misnamed home, a workspace without a home and equal names show until they are corrected": ({ build }) =>
    withCluster(build, { nodes: 0, cluster: { node: "twin", home: "typo" } }, async (cluster) => {
      for (const node of [await cluster.add(), await cluster.add()]) await node.start(); // without an owner, neither gets ready
      const [n1, n2] = cluster.nodes;
      await expectProblem(n1, "equal_names", { node: "twin" });
      await expectProblem(n2, "home_misnamed", { node: "typo" });
      await expectProblem(n2, "home_unknown", { workspace: "default" });
      await n2.stop();
      n2.options.cluster = { node: "n2", home: "twin" };
      await n2.start();
      await n1.reload({ home: "twin" });
      for (const name of ["equal_names", "home_misnamed", "home_unknown"]) await expectEnd(n1, name);
    }),

  "check warns of too few voters and of an even number": ({ build }) =>
    withCluster(build, { nodes: 1 }, async ({ folder, key, nodes: [n1] }) => {
      const file = path.join(folder, "checked.yaml"),
        port = await freePort(),
        few = /warning: join has too few/,
        even = /warning: join has an even number/;
      for (const [count, warning] of [[0, few], [2, few], [3], [4, even], [5]]) {
        const join = Array.from({ length: count }, (_, i) => `127.0.0.${i + 1}:${port}`);
        fs.writeFileSync(
          file,
          `admin: { master_key: ${MASTER_KEY} }\ncluster: ${JSON.stringify({ enabled: true, keys: [key], join })}\n`,
          { mode: 0o600 },
        );
        const { code, stderr } = await tollgate(n1, "check", "-c", file);
        assert.equal(code, 0, stderr);
        if (warning) assert.match(stderr, warning);
        else assert.doesNotMatch(stderr, /join has/);
      }
    }),
};

export const suites = [{ name: "cluster voters", open: async (build) => ({ build, close() {} }), tests }];
