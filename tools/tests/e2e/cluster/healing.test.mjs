// What a cluster does by itself after it has lost a node, and what it tells clients and operators until then.
import assert from "node:assert/strict";
import fs from "node:fs";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { upstream } from "../support/batch_world.mjs";
import { call, rightsOf, served, withMoney } from "../support/cluster_money.mjs";
import { PATIENCE_MS, ringKey, withCluster } from "../support/cluster_world.mjs";
import { AS_ADMIN, KEY, MASTER_KEY, eventually, run, until } from "../support/harness.mjs";

const APP = "app-key",
  LONG = [128000, { stream: true }];
const VOTERS = { nodes: 3, voters: true };

const withBudget = (build, options, body) =>
  withMoney(
    build,
    { ...options, extra: `  - { name: app, secret: ${APP}, budget: { monthly_usd: 50 } }\n` },
    (cluster, provider) => {
      provider.part = 0.001;
      return body(cluster, provider);
    },
  );
const outcomeOf = ({ status, headers }) => ({ status, cap: headers.get("x-gateway-output-cap") });
const idOf = async (node) => (await node.status()).id;
const votersAt = async (node) => (await node.status()).voters.map(({ id }) => id).sort();
const problemsAt = async (node) => (await node.status()).problems.map(({ alarm }) => alarm);
const changeVoters = (node, body) => node.admin("POST", "/admin/cluster/voters", body);
const seenDead = (node, id) =>
  until(
    async () => (await node.status()).members.some((member) => member.id === id && member.state === "dead"),
    "its death",
  );

async function loseVolume(node) {
  await node.kill();
  fs.rmSync(node.store, { recursive: true });
}

async function allVote(nodes) {
  const ids = (await Promise.all(nodes.map(idOf))).sort().join();
  for (const node of nodes)
    await eventually(
      async () => (await votersAt(node)).join() === ids,
      "the present nodes are the voters",
      PATIENCE_MS,
    );
}

const fileOf = (node, providers) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
shards: 1
${providers}keys: [{ name: demo, secret: ${KEY} }]
`;

const sharedFile = (node) =>
  fileOf(
    node,
    `providers:
  - { name: mock, kind: openai_compatible, base_url: "http://127.0.0.1:${node.mock.port}/v1", credentials: [{ api_key: upstream-secret }] }
models:
  - { id: first, provider: mock, upstream_model: mock, price: { input: 1, output: 2 } }
`,
  );
const SHARED = { config: sharedFile, voters: true, cluster: { shared_config: true } };
const configAt = async (node) => (await node.admin("GET", "/admin/config")).json;
const modelsAt = async (node) => (await configAt(node)).document.models.map(({ id }) => id).join();
const addModel = async (node, id, upstream_model = "mock") =>
  node.admin("PATCH", "/admin/config", {
    version: (await configAt(node)).version,
    changes: [
      { op: "add", path: ["models"], value: { id, provider: "mock", upstream_model, price: { input: 1, output: 2 } } },
    ],
  });
const refusalOf = ({ status, json }) => [status, json.error?.code];

const tests = {
  "no answer is capped while a dead owner is replaced": ({ build }) =>
    withBudget(build, VOTERS, async ({ nodes }) => {
      for (const node of nodes) await served(node, APP, 100);
      const { home } = await rightsOf(nodes[0]),
        other = nodes.find(({ name }) => name !== home);
      await other.reload({ lease_wait_ms: 300 });
      await nodes.find(({ name }) => name === home).kill();
      await until(async () => {
        const { status, cap } = outcomeOf(await call(other, APP, ...LONG));
        assert.ok(status !== 402 && !cap, `status ${status}, cap ${cap}`);
        return status === 200;
      }, "a whole answer");
    }),

  "the leases of a lost volume keep nobody from the rest of a low budget": ({ build }) =>
    withBudget(build, VOTERS, async (cluster, provider) => {
      const [n1, , n3] = cluster.nodes,
        old = await idOf(n3);
      for (const node of [n1, n3]) await served(node, APP, 100);
      await loseVolume(n3);
      await seenDead(n1, old);
      provider.part = 1;
      await served(n1, APP, 4860000);
      Object.assign(provider, { part: 0.02, inOneChunk: true });
      // From 1.40 USD left to less than the 1.28 USD that each stream asks for.
      while (provider.billedTokens < 4875000) await served(n1, APP, 128000, { stream: true, reasoning_effort: "high" });
    }),

  "at a voter without a majority, an answer that needs more than the node holds gets 503": ({ build }) =>
    withBudget(build, VOTERS, async ({ nodes: [home, other, third] }, provider) => {
      await served(other, APP, 100);
      await Promise.all([home.kill(), third.kill()]);
      await other.reload({ lease_wait_ms: 50 });
      for (const shape of [LONG, [undefined, { stream: true }], [undefined]]) {
        const answer = await call(other, APP, ...shape);
        assert.deepEqual(
          { ...outcomeOf(answer), retry: answer.headers.get("retry-after") },
          { status: 503, cap: null, retry: "1" },
        );
      }
      assert.equal(provider.calls, 1);
      assert.match(
        await (await fetch(`${other.base}/metrics`, AS_ADMIN)).text(),
        /^tollgate_budget_unreachable_total 3$/m,
      );
      await served(other, APP, 100);
    }),

  "files and batches are listed once a stopped node is declared lost, until it has been back": async ({ build }) => {
    const provider = await openBatchProvider();
    const lists = (node) =>
      Promise.all(
        ["files", "batches"].map(async (what) => {
          const response = await fetch(`${node.base}/v1/${what}`, { headers: { authorization: `Bearer ${KEY}` } });
          await response.arrayBuffer();
          return response.status;
        }),
      );
    await withCluster(build, { nodes: 3, config: (node) => fileOf(node, upstream(provider.url)) }, async (cluster) => {
      const [n1, n2, n3] = cluster.nodes,
        id = await idOf(n3),
        body = new FormData();
      const rehome = async (more) =>
        assert.equal((await n1.admin("POST", "/admin/cluster/rehome", { lost: "n3", ...more })).status, 200);
      const stop = async () => {
        await n3.stop();
        for (const node of [n1, n2]) await seenDead(node, id);
      };
      body.set("purpose", "user_data");
      body.set("file", new File(["text"], "a.txt"));
      const upload = await fetch(`${n1.base}/v1/files`, {
        method: "POST",
        headers: { authorization: `Bearer ${KEY}` },
        body,
      });
      assert.equal(upload.status, 200, await upload.text());
      await stop();
      await rehome({ dry_run: true });
      assert.deepEqual(await lists(n1), [503, 503]);
      await rehome();
      assert.deepEqual(await lists(n1), [200, 200]);
      await until(async () => (await lists(n2)).join() === "200,200", "the lists at another node");

      await n3.start();
      await cluster.joined();
      await stop();
      assert.deepEqual(await lists(n2), [503, 503]);
    }).finally(() => provider.close());
  },

  "a node that returns with an empty volume takes its old vote, and nothing is forfeited": ({ build }) =>
    withBudget(build, VOTERS, async (cluster) => {
      const [n1, , n3] = cluster.nodes,
        old = await idOf(n3);
      await served(n3, APP, 100);
      await cluster.converged();
      await loseVolume(n3);
      await seenDead(n1, old);
      await n3.start();
      await allVote(cluster.nodes);
      await cluster.voting();
      await until(async () => (await problemsAt(n1)).join() === "node_replaced", "the only problem that is left");
      assert.match((await n1.status()).problems[0].message, new RegExp(`--lost.*${old}`));
      assert.ok(
        !n1.gateway.child.output().includes('"takeover":"off"', n1.gateway.child.output().indexOf('"takeover":"on"')),
        "takeover stayed on",
      );
      const { at_risk_usd } = (
        await n1.admin("POST", "/admin/cluster/rehome", { lost: old, forfeit: true, dry_run: true })
      ).json;
      assert.ok(at_risk_usd > 0, "the old id still holds its leases");
      assert.equal((await n1.admin("POST", "/admin/cluster/rehome", { lost: old })).status, 200);
      await until(async () => (await problemsAt(n1)).length === 0, "the end of all problems");

      // The commands that replace a voter by hand find their work done, and leave the successor alone.
      const voters = await votersAt(n1);
      for (const body of [{ add: "n3" }, { remove: "n3" }]) assert.equal((await changeVoters(n1, body)).status, 200);
      assert.deepEqual(await votersAt(n1), voters);

      await until(async () => (await changeVoters(n1, { remove: "n3" })).status === 200, "the successor's removal");
      await until(
        async () => (await problemsAt(n3)).includes("voters_missing"),
        "the alarm, which no vote of its own ends",
      );
      assert.equal((await votersAt(n1)).length, 2);
    }),

  "a replaced node that is declared lost is waited for no longer, and its spend still counts": ({ build }) =>
    withBudget(build, { ...VOTERS, cluster: { shared_config: true } }, async (cluster) => {
      const [n1, n2, n3] = cluster.nodes,
        old = await idOf(n3);
      const spent = async () => (await n1.admin("GET", "/admin/spend?by=key")).json.data;
      let round = 0;
      async function namedAt(node) {
        const id = `t${++round}`,
          { version } = (await node.admin("GET", "/admin/config")).json,
          changes = [{ op: "set", path: ["refusal_note"], value: id }];
        return [
          (await node.admin("GET", "/admin/audit")).json.unanswered,
          (await node.admin("DELETE", "/admin/cache")).json.unanswered,
          (await node.admin("POST", "/admin/teams", { id })).json.unconfirmed,
          (await node.admin("PATCH", "/admin/config", { version, changes })).json.unconfirmed,
        ].map(String);
      }
      await served(n3, APP, 100);
      const before = await spent();
      await n3.stop();
      fs.rmSync(n3.store, { recursive: true });
      await seenDead(n1, old);
      await n3.start();
      await allVote(cluster.nodes);
      await cluster.voting();
      assert.deepEqual(await namedAt(n1), ["n3", "n3", "n3", "n3"]);
      const env = { TOLLGATE_URL: n1.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
      const update = await run(`${build}/tollgate`, ["teams", "update", "t1", "--tag", "a=b"], env);
      assert.match(update.stderr, /not confirmed by: "n3"/);
      assert.doesNotMatch(update.stdout, /unconfirmed/);

      assert.equal((await n1.admin("POST", "/admin/cluster/rehome", { lost: old })).status, 200);
      for (const node of [n1, n2]) await until(async () => !(await namedAt(node)).join(""), "no node is named");
      assert.deepEqual(
        (await n1.admin("POST", "/admin/cluster/rehome", { workspace: "default" })).json.unconfirmed,
        [],
      );
      assert.deepEqual(
        (await n1.status()).members.flatMap(({ id, lost }) => (lost ? id : [])),
        [old],
      );
      assert.deepEqual(await spent(), before);
      const lacking = await n1.admin("GET", "/admin/spend/breakdown?by=key&then=model");
      assert.deepEqual(lacking.json.unanswered, ["n3"], "a sum that needs its receipts says that it lacks them");
    }),

  "after two lost volumes, an alarm lasts until three nodes vote again": ({ build }) =>
    withCluster(build, VOTERS, async (cluster) => {
      const [n1, ...lost] = cluster.nodes;
      await cluster.converged();
      await Promise.all(lost.map(loseVolume));
      await until(async () => (await problemsAt(n1)).includes("majority_lost"), "majority_lost");
      for (const { name } of lost)
        await until(async () => (await changeVoters(n1, { remove: name, force: true })).status === 200, "the removal");
      await until(async () => (await problemsAt(n1)).includes("voters_missing"), "voters_missing");
      for (const node of lost) await node.start();
      await allVote(cluster.nodes);
      await until(async () => !(await problemsAt(n1)).includes("voters_missing"), "the end of voters_missing");
    }),

  "a node alone cannot undo a change of the configuration that the majority has": ({ build }) =>
    withCluster(build, { ...SHARED, nodes: 3 }, async (cluster) => {
      const [n1, n2, n3] = cluster.nodes;
      await n3.stop();
      assert.equal((await addModel(n1, "confirmed")).status, 200);
      await Promise.all([n1.stop(), n2.stop()]);
      await n3.start();
      await until(() => n3.ready(), "the lone node is ready");
      for (const id of ["lone", "lonelier"])
        assert.deepEqual(refusalOf(await addModel(n3, id)), [503, "config_unconfirmed"]);
      assert.equal(await modelsAt(n3), "first");

      await n2.start();
      await until(async () => (await addModel(n3, "later")).status === 200, "a change with a majority");
      for (const node of [n2, n3]) assert.equal(await modelsAt(node), "first,confirmed,later");
    }),

  "a change that no majority can apply gets 503 and is audited, and a partitioned node changes nothing": ({ build }) =>
    withCluster(
      build,
      { ...SHARED, nodes: [{ env: { ONLY_HERE: "mock" } }, {}, {}] },
      async ({ nodes: [n1, , n3] }) => {
        assert.deepEqual(refusalOf(await addModel(n1, "local", "${ONLY_HERE}")), [503, "config_unconfirmed"]);
        assert.equal(await modelsAt(n1), "first,local");
        assert.match(JSON.stringify((await n1.admin("GET", "/admin/audit")).json), /local/);
        await n3.reload({ keys: [ringKey()] });
        assert.notEqual((await addModel(n3, "apart")).status, 200);
        assert.equal(await modelsAt(n3), "first");
      },
    ),
};

export const suites = [{ name: "cluster healing", open: async (build) => ({ build, close() {} }), tests }];
