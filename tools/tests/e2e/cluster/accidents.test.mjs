// An operator's accidents with backups and volumes, judged by the provider's own bill.
import assert from "node:assert/strict";
import fs from "node:fs";
import net from "node:net";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { batchClients, LINE_NUSD, nusd, refuses, request, secretOf, upstream } from "../support/batch_world.mjs";
import { served, tokensOf, withMoney } from "../support/cluster_money.mjs";
import { headsOf, withCluster } from "../support/cluster_world.mjs";
import { begin } from "../support/generations.mjs";
import { MASTER_KEY, run, until } from "../support/harness.mjs";

const APP = "app-key",
  CALL_TOKENS = 30000; // 0.30 USD
const EXTRA = `  - { name: app, secret: ${APP}, budget: { monthly_usd: 6 } }\n`;
const TEAMS = `  - { name: red, secret: red-key, team: red }
  - { name: blue, secret: blue-key, team: blue }
teams: [{ id: red }, { id: blue }]
workspaces: [{ id: default, users: { header: X-User } }]
`;
const QUIET_MS = 4000; // A node writes a record in every round of 3 s until it has nothing left to publish.

async function command(node, ...words) {
  const { code, stderr } = await run(`${node.build}/tollgate`, words);
  assert.equal(code, 0, stderr);
}

async function spend(node, calls) {
  for (let n = 0; n < calls; n++) await served(node, APP, CALL_TOKENS, { model: "till/hosted" });
}

async function published(cluster) {
  let last, sinceMs;
  await until(async () => {
    const heads = new Set(await Promise.all(cluster.running().map(async (node) => headsOf(await node.status())))),
      now = heads.size === 1 && [...heads][0];
    if (!now || now !== last) [last, sinceMs] = [now, performance.now()];
    return performance.now() - sinceMs > QUIET_MS;
  }, "no node writes records");
}

async function rowsOf(node, by) {
  const month = new Date().toISOString().slice(0, 7);
  const { text, headers } = await begin(node.base, `/admin/statement?month=${month}&format=jsonl&by=${by}`, undefined, {
    key: MASTER_KEY,
  });
  return {
    rows: (await text)
      .split("\n")
      .filter(Boolean)
      .map((line) => JSON.parse(line)),
    unanswered: headers["x-gateway-unanswered"],
  };
}

async function statementOf(node) {
  const { rows, unanswered } = await rowsOf(node, "team");
  return { statement: tokensOf(rows.reduce((sum, row) => sum + row.spend_usd, 0)), unanswered };
}

// Each node's sums, in tokens, once nothing changes any more.
async function expectBill(cluster, provider) {
  const bill = provider.billedTokens;
  await published(cluster);
  for (const node of cluster.running()) {
    const get = async (target) => (await node.admin("GET", `/admin/${target}`)).json;
    const { credited_usd, balance_usd } = await get("workspaces/default/balance");
    assert.deepEqual(
      {
        ...(await statementOf(node)),
        spend: (await get("spend?by=key")).total.completion_tokens,
        budget: tokensOf((await get("budgets")).data[0].spent_usd),
        balance: tokensOf(credited_usd - balance_usd),
        credited_usd,
      },
      { statement: bill, unanswered: undefined, spend: bill, budget: bill, balance: bill, credited_usd: 10 },
    );
  }
}

const deposit = async (node) =>
  assert.ok((await node.admin("POST", "/admin/workspaces/default/deposits", { amount_usd: 10 })).status < 300);
const seenDead = (node, id) =>
  until(
    async () => (await node.status()).members.find((member) => member.id === id).state === "dead",
    "the death is known",
  );

// `between` runs after the backup, while the first node is still alone and stopped. `name` is that of the restored node,
// and `before` runs before its start.
const growsAndIsRestored =
  ({ name, between, before }) =>
  ({ build }) =>
    withMoney(build, { nodes: 0, extra: EXTRA }, async (cluster, provider) => {
      const [n1, n2, n3] = [
          await cluster.add({ cluster: { enabled: false } }),
          await cluster.add(),
          await cluster.add(),
        ],
        backup = `${cluster.folder}/backup`;
      const restore = async () => {
        fs.rmSync(n1.store, { recursive: true });
        await command(n1, "restore", backup, "-d", n1.store);
      };
      cluster.seeds = cluster.nodes.map(({ address }) => address);
      await deposit(await n1.start());
      await spend(n1, 8);
      await command(n1, "backup", backup, "-d", n1.store);
      await n1.stop();
      await between?.(n1, restore);
      n1.options.cluster.enabled = true;
      for (const node of cluster.nodes) await node.start();
      await cluster.voting();
      for (const node of cluster.nodes) await spend(node, 1);
      const { id } = await n1.status();
      await n1.stop();
      await restore();
      n1.options.cluster.node = name;
      await before?.(n1);
      await n1.start();
      await cluster.joined();
      await seenDead(n2, id);
      await expectBill(cluster, provider);
      assert.equal((await n1.status()).restored_from, id);
      await spend(n1, 1);
      await spend(n3, 1);
      await expectBill(cluster, provider);
    });

const serveAs = (node, name, tokens) => served(node, `${name}-key`, tokens, { headers: { "x-user": name } });

// Red has 1,000 tokens in the snapshot and 20,000 after it. `meanwhile` runs while the node is rolled back and alone.
const servesAfterRollback =
  ({ meanwhile, expected }) =>
  ({ build }) =>
    withMoney(build, { nodes: 2, extra: TEAMS }, async (cluster) => {
      const [n1, n2] = cluster.nodes,
        snapshot = `${cluster.folder}/snapshot`;
      await serveAs(n2, "red", 1000);
      await n2.stop();
      fs.cpSync(n2.store, snapshot, { recursive: true });
      await n2.start();
      const startedMs = Date.now();
      await cluster.joined();
      await serveAs(n2, "red", 20000);
      for (const node of [n2, n1]) await node.stop();
      await until(() => Date.now() > startedMs + 2000, "a later second than that of the last start");
      fs.rmSync(n2.store, { recursive: true });
      fs.renameSync(snapshot, n2.store);
      await n2.start();
      n2.gateway.killed = true; // It ends by itself.
      await meanwhile(n2);
      await n1.start();
      assert.equal((await n2.gateway.child.ended).code, 1);
      await n2.start();
      await cluster.joined();
      await published(cluster);
      const found = { team: {}, user: {} };
      for (const [by, sums] of Object.entries(found)) {
        const { rows, unanswered } = await rowsOf(n1, by);
        assert.equal(unanswered, "n2");
        for (const row of rows) {
          const name = row[by]?.length === 128 ? "others" : row[by];
          sums[name] = (sums[name] ?? 0) + tokensOf(row.spend_usd);
        }
      }
      assert.deepEqual(found, expected);
    });

async function withBatches(build, test) {
  const provider = await openBatchProvider();
  const config = (node) => `listen: [{ address: "127.0.0.1:${node.port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${node.store}
${upstream(provider.url)}keys: [{ name: app, secret: ${secretOf("app")}, budget: { monthly_usd: 1 } }]
`;
  await withCluster(build, { nodes: 3, voters: true, config }, (cluster) => test(cluster, provider)).finally(() =>
    provider.close(),
  );
}

const send = (node, usd) =>
  batchClients(node.base)
    .anthropic("app")
    .messages.batches.create({ requests: [request("a", { max_tokens: usd * 250000 })] });

const tests = {
  "a backup from before the cluster counts once, under any name": growsAndIsRestored({ name: "spare" }),

  "so does one of a store that never joined, under the name of the node that has its receipts": growsAndIsRestored({
    name: "n1",
    async between(node, restore) {
      await restore();
      await (await node.start()).stop();
    },
  }),

  "so does one whose first start fails": growsAndIsRestored({
    name: "n1",
    async before(node) {
      const squatter = net.createServer((socket) => socket.destroy());
      await new Promise((resolve) => squatter.listen(node.gossipPort, "127.0.0.1", resolve));
      await assert.rejects(node.start());
      await new Promise((resolve) => squatter.close(resolve));
    },
  }),

  "so does one that is restored at two nodes of a new cluster": ({ build }) =>
    withMoney(build, { nodes: 0, extra: EXTRA }, async (cluster, provider) => {
      const [n1, n2] = [await cluster.add({ cluster: { enabled: false } }), await cluster.add(), await cluster.add()],
        backup = `${cluster.folder}/backup`;
      cluster.seeds = cluster.nodes.map(({ address }) => address);
      await deposit(await n1.start());
      await spend(n1, 8);
      await command(n1, "backup", backup, "-d", n1.store);
      await n1.stop();
      fs.rmSync(n1.store, { recursive: true });
      for (const node of [n1, n2]) await command(node, "restore", backup, "-d", node.store);
      n1.options.cluster.enabled = true;
      for (const node of cluster.nodes) await node.start();
      await cluster.voting();
      await expectBill(cluster, provider);
    }),

  "after a clean stop, the other nodes' balance has the last calls": ({ build }) =>
    withMoney(build, { nodes: 3, voters: true, extra: EXTRA }, async (cluster, provider) => {
      const [n1, n2] = cluster.nodes;
      await deposit(n1);
      for (let round = 0; round < 6; round++) {
        await spend(n1, 2);
        await n1.stop();
        await until(
          async () =>
            tokensOf(10 - (await n2.admin("GET", "/admin/workspaces/default/balance")).json.balance_usd) ===
            provider.billedTokens,
          "the balance",
        );
        await n1.start();
        await cluster.joined();
      }
    }),

  "hosts from one image of a gateway that never joined are different nodes": ({ build }) =>
    withMoney(build, { nodes: 0, extra: EXTRA }, async (cluster) => {
      const [n1, n2] = [await cluster.add({ cluster: { enabled: false } }), await cluster.add()];
      await (await n1.start()).stop();
      fs.cpSync(n1.store, n2.store, { recursive: true });
      n1.options.cluster.enabled = true;
      for (const node of cluster.nodes) await node.start();
      assert.notEqual((await n1.status()).id, (await n2.status()).id);
      await cluster.joined();
    }),

  "a backup counts once beside the member that it was made of": ({ build }) =>
    withMoney(build, { nodes: 3, voters: true, extra: EXTRA }, async (cluster, provider) => {
      const [n1, n2] = cluster.nodes,
        n4 = await cluster.add(),
        backup = `${cluster.folder}/backup`;
      await deposit(n1);
      await spend(n2, 8);
      await published(cluster);
      await command(n2, "backup", backup, "-d", n2.store);
      await command(n4, "restore", backup, "-d", n4.store);
      await n4.start();
      await cluster.joined();
      await expectBill(cluster, provider);
      for (const node of [n2, n4]) await spend(node, 1);
      await expectBill(cluster, provider);

      const later = await n1.admin("PATCH", "/admin/workspaces/default", { budget: { monthly_usd: 9 } });
      assert.equal(later.status, 200, JSON.stringify(later.json));
      await published(cluster);
      const { spent_usd } = (await n1.admin("GET", "/admin/budgets")).json.data.find(
        ({ scope }) => scope === "workspace",
      );
      assert.equal(tokensOf(spent_usd), provider.billedTokens, "a budget that is set later");
    }),

  "a volume that is rolled back takes nothing off the statement": ({ build }) =>
    withMoney(build, { nodes: 3, voters: true, extra: EXTRA }, async (cluster, provider) => {
      const [n1, n2] = cluster.nodes,
        snapshot = `${cluster.folder}/snapshot`,
        { id } = await n2.status();
      await deposit(n1);
      await spend(n2, 3);
      await n2.stop();
      fs.cpSync(n2.store, snapshot, { recursive: true });
      await n2.start();
      const startedMs = Date.now();
      await cluster.joined();
      await spend(n2, 8);
      await n2.stop();
      // Starts are numbered by the clock's seconds. One that repeats a number is taken for a running copy.
      await until(() => Date.now() > startedMs + 2000, "a later second than that of the last start");
      fs.rmSync(n2.store, { recursive: true });
      fs.renameSync(snapshot, n2.store);
      await n2.start();
      n2.gateway.killed = true; // It ends by itself.
      await published({ running: () => [n1] });
      assert.deepEqual(await statementOf(n1), { statement: provider.billedTokens, unanswered: undefined });
      assert.equal((await n2.gateway.child.ended).code, 1);
      assert.match(n2.gateway.child.output(), /was rolled back/);
      await n2.start();
      await cluster.joined();
      assert.equal((await n2.status()).restored_from, id);
      await spend(n2, 1);
      await expectBill(cluster, provider);
    }),

  "one that served others before it knew of its rollback leaves no row below zero": servesAfterRollback({
    meanwhile: async (node) => {
      for (let n = 0; n < 3; n++) await serveAs(node, "blue", 100);
    },
    expected: { team: { blue: 300, red: 21000 }, user: { blue: 300, red: 21000 } },
  }),

  "nor one above the bill, if its totals have no room for all users": servesAfterRollback({
    meanwhile: (node) =>
      Promise.all(
        Array.from({ length: 50 }, async (_, lane) => {
          for (let n = 0; n < 160; n++)
            await served(node, "blue-key", 1, { headers: { "x-user": `a${lane}-${n}`.padEnd(128, "a") } });
        }),
      ),
    expected: { team: { blue: 8000, red: 21000 }, user: { others: 8000, red: 1000, "": 12000 } },
  }),

  "a batch that was under way in a backup is booked once": ({ build }) =>
    withBatches(build, async (cluster, provider) => {
      const [n1, n2] = cluster.nodes,
        copy = await cluster.add(),
        backup = `${cluster.folder}/backup`;
      const [early, late] = [await send(n2, 0.1), await send(n2, 0.1)];
      const spentNusd = async () => nusd((await n1.admin("GET", "/admin/spend")).json.total.spend_usd);
      const booked = async (count) => {
        await until(async () => (await spentNusd()) >= count * LINE_NUSD, "the booking");
        await published(cluster);
        assert.equal(await spentNusd(), count * LINE_NUSD);
      };
      await command(n2, "backup", backup, "-d", n2.store);
      await command(copy, "restore", backup, "-d", copy.store);
      await copy.start();
      await cluster.joined();
      provider.end(early.id);
      await booked(1);

      await n2.stop();
      fs.rmSync(n2.store, { recursive: true });
      await command(n2, "restore", backup, "-d", n2.store);
      provider.end(late.id);
      await n2.start();
      await booked(2);
    }),

  "a forfeited batch is unaccounted money, and statements name its node": ({ build }) =>
    withBatches(build, async (cluster, provider) => {
      const [n1, n2, n3] = cluster.nodes,
        { id } = await n2.status();
      await send(n2, 1.8);
      await published(cluster);
      await n2.stop();
      fs.rmSync(n2.store, { recursive: true });
      await seenDead(n1, id);
      for (let n = 0; n < 2; n++)
        assert.equal((await n1.admin("POST", "/admin/cluster/rehome", { lost: id, forfeit: true })).status, 200);
      await published(cluster);
      for (const node of [n1, n3]) {
        const [{ unaccounted_usd }] = (await node.admin("GET", "/admin/budgets")).json.data;
        assert.deepEqual(
          { ...(await statementOf(node)), unaccounted: unaccounted_usd.toFixed(2) },
          { statement: 0, unanswered: "n2", unaccounted: "0.90" },
        );
        assert.equal(
          (await node.admin("GET", "/admin/spend?to=2020-01-31")).headers["x-gateway-unanswered"],
          undefined,
        );
        await refuses(send(node, 1.8), 402, /budget/);
      }
      assert.equal(provider.batches.size, 1);
      await send(n3, 0.05);
    }),
};

export const suites = [{ name: "cluster, accidents", open: (build) => ({ build, close() {} }), tests }];
