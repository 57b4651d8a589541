// Records the stores of a cluster.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MASTER_KEY, eventually, run } from "../../support/harness.mjs";
import { clusterBooks, sharesConfiguration, withRecordedCluster } from "../clusters.mjs";
import { ASKED_AT, WRITTEN_AT, ask } from "../stores.mjs";
import { build, isAtLeast, output, release } from "./arguments.mjs";
import { addPeersToConfiguration, writeIssuer } from "./configuration.mjs";
import { writeForPeople } from "./every_row.mjs";
import { lineOf, pack } from "./files.mjs";
import { writeBatches, writeBudgets } from "./money.mjs";
import { beginStalled } from "./receipts.mjs";
import { admin, call, send } from "./requests.mjs";
import { makeWorkspace } from "./tenants.mjs";

// A fourth node spends and leaves, so that only its daily totals have that spend.
async function writeLeaver(cluster, key) {
  const node = await (await cluster.add()).start();
  await cluster.joined();
  await send(node, { ...call(key), headers: { "x-gateway-tags": "job=farewell" } });
  const { code, stderr } = await run(`${build}/tollgate`, ["cluster", "leave", node.name, "--url", node.base], {
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(code, 0, stderr);
  await node.stop();
  return [
    ...["key", "tag", "user", "day"].map((by) => ({ target: `/admin/spend?by=${by}` })),
    { target: "/admin/receipts", only: ["headers.x-gateway-unanswered"] },
  ];
}

// A change of the shared configuration adds the peers, so that the cluster gets every kind of record.
async function writeShared(cluster, key) {
  const { caller } = cluster,
    token = await writeIssuer(caller);
  await addPeersToConfiguration(caller);
  await eventually(async () => (await ask(caller, call(token))).status === 200, "the issuer's keys are fetched");
  return [
    { target: "/admin/config", only: ["body.version", "body.document.models"] },
    { target: "/admin/budgets" },
    ...(await writeForPeople(caller, token)),
    ...(await writeBudgets(caller)),
    ...(await writeBatches(caller, "cluster-provider.json")),
    ...(await writeLeaver(cluster, key)),
  ];
}

// Each node spends from a budget and a balance. One is restarted, which leaves more kinds of rows, and one ends in a crash.
async function writeCluster(cluster) {
  const nodes = [...cluster.nodes],
    key = await makeWorkspace(nodes[1]),
    revoked = await admin(nodes[2], "POST", "keys", { name: "gone" });
  await admin(nodes[0], "DELETE", `keys/${revoked.id}`);
  for (let round = 0; round < 2; round++) {
    for (const node of nodes) for (const model of ["test/mock", "own/hosted"]) await send(node, call(key, model));
    if (isAtLeast("0.2.0") && round === 0)
      await admin(nodes[2], "POST", "budgets/reset", { scope: "workspace", id: "acme", window: "monthly" });
    await nodes[1].stop();
    await nodes[1].start();
    await cluster.joined();
  }
  if (isAtLeast("0.2.0")) await cluster.voting();
  const questions = sharesConfiguration(release) ? await writeShared(cluster, key) : [];
  const { cut } = isAtLeast("0.3.0") ? await beginStalled(nodes[2]) : {};
  await nodes[2].kill();
  await cut;
  for (const node of [nodes[1], nodes[0]]) await node.stop();
  await pack(
    path.join(output, "cluster.tar.gz"),
    cluster.folder,
    nodes.map(({ name }) => `${name}/data`),
  );
  return { key, revoked: revoked.secret, questions };
}

// A view changes nothing, and every node has to show it. The other questions are calls, which one node gets once.
const isView = ({ target, body }) => !body && /^\/(admin|v1\/me)\b/.test(target);

// A node shows only its own.
const withoutReservations = (answer) =>
  JSON.parse(JSON.stringify(answer, (name, value) => (name === "reserved_usd" ? undefined : value)));

async function agreedAnswers({ nodes, caller }, questions) {
  await sleep(10000); // the crashed node first has to report what it writes off
  const agreed = async (asked) => {
    const [first, ...others] = await Promise.all(nodes.map(asked));
    for (const other of others) assert.deepEqual(other, first);
    return first;
  };
  const books = await agreed(clusterBooks),
    views = [],
    calls = [];
  for (const question of questions.filter(isView))
    views.push(lineOf(question, await agreed((node) => ask(node, question).then(withoutReservations))));
  for (const question of questions.filter((one) => !isView(one)))
    calls.push(lineOf(question, await ask(caller, question)));
  return { books, lines: { views, calls } };
}

export async function recordCluster() {
  const { questions, ...secrets } = await withRecordedCluster(
    build,
    release,
    { time: WRITTEN_AT, isNew: true },
    writeCluster,
  );
  const { books, lines } = await withRecordedCluster(build, release, { time: ASKED_AT }, (cluster) =>
    agreedAnswers(cluster, questions),
  );
  fs.writeFileSync(path.join(output, "cluster.json"), `${JSON.stringify({ ...secrets, books }, null, 2)}\n`);
  if (questions.length)
    for (const [name, list] of Object.entries(lines))
      fs.writeFileSync(path.join(output, `cluster-${name}.jsonl`), list.join(""));
}
