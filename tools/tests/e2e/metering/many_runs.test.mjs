// A company's month has more runs than any fixed table of rows. The totals and the index of receipts are written apart, and have to agree.
import assert from "node:assert/strict";
import { send } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { MASTER_KEY, chat, post, run } from "../support/harness.mjs";
import { openWeek } from "../support/week.mjs";

const RUNS = 270000,
  RECEIPTS = 300000;

async function get(world, target, key = MASTER_KEY) {
  const answer = await send(world, "GET", target, { key });
  assert.equal(answer.status, 200, `${target}: ${answer.text.slice(0, 300)}`);
  return answer;
}

async function command(world, ...words) {
  const env = { TOLLGATE_URL: world.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
  const done = await run(`${world.build}/tollgate`, words, env);
  assert.equal(done.code, 0, done.stderr);
  return { ...done, lines: done.stdout.trimEnd().split("\n") };
}

const rowsOf = ({ text }) =>
  text
    .trimEnd()
    .split("\r\n")
    .slice(1)
    .map((line) => line.replaceAll('"', "").split(","));
const compare = (a, b) => (a > b) - (a < b);
const brief = ({ run, requests, spend_usd }) => [run, requests, spend_usd];

async function open(build) {
  const world = await openWeek(build, { receipts: RECEIPTS, runs: RUNS, days: 28 });
  const exported = rowsOf(await get(world, "/admin/spend?by=run&format=csv"));
  world.exported = exported.map(([key, run, requests, , , usd]) => ({
    key,
    run,
    requests: +requests,
    spend_usd: +usd,
  }));
  world.dearest = world.exported.toSorted((a, b) => b.spend_usd - a.spend_usd);
  return world;
}

const suite = {
  name: "many runs",
  open,
  tests: {
    async "the export has each run once, in the order of names"({ exported }) {
      assert.equal(exported.length, RUNS);
      assert.equal(
        exported.reduce((sum, { requests }) => sum + requests, 0),
        RECEIPTS,
      );
      assert.ok(exported.every(({ key, run }, i) => !i || exported[i - 1].key + exported[i - 1].run < key + run));
    },

    async "pages of spend have the dearest runs, and the total of all"(world) {
      for (const cursor of [0, 5000, RUNS - 10]) {
        const { json } = await get(world, `/admin/spend?by=run&limit=100&cursor=${cursor}`);
        assert.deepEqual(json.data.map(brief), world.dearest.slice(cursor, cursor + 100).map(brief));
        assert.equal(json.total.requests, RECEIPTS);
        assert.equal(json.next_cursor, cursor + 100 < RUNS ? `${cursor + 100}` : null);
      }
    },

    async "the list of runs has the dearest, each with its first call"(world) {
      const { json } = await get(world, "/admin/runs");
      const expected = world.exported.toSorted((a, b) => b.spend_usd - a.spend_usd || compare(a.run, b.run));
      assert.deepEqual(
        json.data.map((row) => brief({ ...row, run: row.name })),
        expected.slice(0, 1000).map(brief),
      );
      assert.ok(json.has_more && json.data.every(({ first }) => first.timestamp));
      assert.equal(json.total.requests, RECEIPTS);
    },

    async "a breakdown's CSV has all runs"(world) {
      assert.equal(rowsOf(await get(world, "/admin/spend/breakdown?by=run&format=csv")).length, RUNS);
    },

    async "latency by run has the busiest runs, each with the times that it has alone"(world) {
      const { json } = await get(world, "/admin/receipts/latency?by=run&limit=100&buckets=true");
      const busiest = world.exported.toSorted((a, b) => b.requests - a.requests || compare(a.run, b.run));
      assert.deepEqual(
        json.data.map(({ name, requests }) => [name, requests]),
        busiest.slice(0, 100).map(({ run, requests }) => [run, requests]),
      );
      assert.ok(json.has_more);
      assert.deepEqual(json.total, (await get(world, "/admin/receipts/latency?buckets=true")).json.total);
      for (const row of json.data.slice(-10))
        assert.deepEqual(
          [row],
          (await get(world, `/admin/receipts/latency?by=run&buckets=true&run=${row.name}`)).json.data,
        );
    },

    async "a holder and a sum with a filter count all runs of a key"(world) {
      const { id } = (await get(world, "/admin/keys")).json.data.find(({ name }) => name === "web");
      const own = world.dearest.filter(({ key }) => key === id),
        requests = own.reduce((sum, row) => sum + row.requests, 0);
      assert.ok(own.length > 65536);
      assert.equal((await get(world, "/v1/me/runs", world.keys.web)).json.total.requests, requests);
      const { json } = await get(world, `/admin/spend?by=run&key=${id}`);
      assert.deepEqual(json.data.map(brief), own.slice(0, 100).map(brief));
    },

    async "the command runs lists all, the dearest first"(world) {
      const { lines, stderr } = await command(world, "runs");
      assert.deepEqual(
        lines.slice(1).map((line) => line.split(" ")[0]),
        world.dearest.map(({ run }) => run),
      );
      assert.ok(lines.slice(1, 65536).filter((line) => / user-\d/.test(line)).length > 1000);
      assert.match(stderr, /only the most expensive runs show their person/);
    },

    async "the command spend loses no run of a span that cuts a day"(world) {
      const { lines, stderr } = await command(world, "spend", "--by", "run", "--since", "697h");
      assert.equal(lines.filter((line) => line.includes("-run-")).length, RUNS);
      assert.match(
        lines.find((line) => line.startsWith("total")),
        new RegExp(` ${RECEIPTS} `),
      );
      assert.match(stderr, /^$|too many rows/);
    },
  },
};

// Both nodes have a part of every run, and more runs than they send at first. Most runs are dear at only one of them.
async function openTwo(build) {
  const cluster = await openCluster(build, { nodes: 1 }),
    [first] = cluster.nodes;
  for (let n = 0; n < 50; n++)
    await (
      await post(
        first,
        "/v1/chat/completions",
        chat("mock", { messages: [{ role: "user", content: "word ".repeat(1 + n * n) }] }),
      )
    ).text();
  await first.stop();
  for (const seed of ["1", "2"]) {
    const filled = await run(`${build}/backfill`, [
      first.store,
      (await cluster.add()).store,
      "90000",
      "7",
      seed,
      "90000",
    ]);
    assert.equal(filled.code, 0, filled.stderr);
  }
  for (const node of cluster.nodes) await node.start();
  await cluster.joined();
  return cluster;
}

const clustered = {
  async "the list of runs has the dearest sums of all nodes"({ nodes: [first] }) {
    const exported = rowsOf(await get(first, "/admin/spend?by=run&format=csv")),
      { json } = await get(first, "/admin/runs");
    const sums = exported.map(([, run, requests, , , usd]) => ({ run, requests: +requests, spend_usd: +usd }));
    const dearest = sums.toSorted((a, b) => b.spend_usd - a.spend_usd || compare(a.run, b.run));
    assert.deepEqual(
      json.data.map((row) => brief({ ...row, run: row.name })),
      dearest.slice(0, 1000).map(brief),
    );
    assert.deepEqual([json.total.requests, json.has_more, json.unanswered], [180000, true, []]);
    const { data } = (await get(first, "/admin/runs?limit=65536")).json;
    assert.ok(data.length > 30000 && data.every(({ requests }) => requests === 2));
  },

  async "the command spend sums a span that cuts a day by whole days"({ nodes: [first] }) {
    const { lines, stderr } = await command(first, "spend", "--by", "run", "--since", "193h");
    assert.equal(lines.filter((line) => line.includes("-run-")).length, 90000);
    assert.match(stderr, /^$|too many rows/);
  },
};

export const suites = [suite, { name: "many runs, cluster", open: openTwo, tests: clustered }];
