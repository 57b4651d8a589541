// Money that a provider may have billed without a receipt: it stays held, it shows, and an operator can release it.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { call, served, tokensOf, useUp, withMoney } from "../support/cluster_money.mjs";
import { ringKey } from "../support/cluster_world.mjs";
import { KEY, MASTER_KEY, freePort, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { connect, newKey, socketSettings } from "../support/sockets.mjs";

// Only exact limits keep what a crash has interrupted.
const withExactMoney = (build, { extra = "", ...options }, body) =>
  withMoney(build, { ...options, extra: `${extra}\nreservations: worst_case\n` }, body);
const exactSockets = async (world) => ({ ...(await socketSettings(world)), reservations: "worst_case" });

// A call of 100 tokens costs 0.001 USD.
const ALONE = { nodes: 1, cluster: { enabled: false } },
  HOSTED = { model: "till/hosted" };
const rowOf = async (node, id) => (await node.admin("GET", "/admin/budgets")).json.data.find((row) => row.id === id);
const balanceOf = async (node) => (await node.admin("GET", "/admin/workspaces/default/balance")).json;
const release = (node, body) => node.admin("POST", "/admin/budgets/release", body);
const deposit = (node, amount_usd) => node.admin("POST", "/admin/workspaces/default/deposits", { amount_usd });
const makeKey = async (node, budget) => (await node.admin("POST", "/admin/keys", { name: "app", budget })).json;

async function metricOf(base, scope) {
  const text = await (await fetch(`${base}/metrics`, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).text();
  return Number(text.match(new RegExp(`^tollgate_budget_unaccounted_usd\\{scope="${scope}"\\} (\\S+)$`, "m"))[1]);
}

// The provider finishes the call, and bills it.
async function crashDuring(node, provider, ...args) {
  provider.holdFrom = 0;
  const cut = call(node, ...args).catch(() => {});
  await until(() => provider.held.length === 1, "the provider has the call");
  await node.kill();
  provider.release();
  await cut;
  await node.start();
}

async function restart(node) {
  await node.stop();
  await node.start();
}

// A crash cuts off a call under an id that an admin then links to a person.
const linkedAfterCrash = (build, options) =>
  withExactMoney(
    build,
    { ...options, extra: "workspaces: [{ id: default, users: { header: x-user, budget: { monthly_usd: 0.01 } } }]" },
    async ({ nodes: [node] }, provider) => {
      const as = (user) => ({ headers: { "x-user": user } }),
        held = async () => (await node.admin("GET", "/admin/people/ada")).json.windows[0].unaccounted_usd;
      await served(node, KEY, 100, as("ada"));
      await crashDuring(node, provider, KEY, 600, as("ada@example.com"));
      assert.equal((await node.admin("POST", "/admin/people/ada/link", { id: "ada@example.com" })).status, 200);
      await useUp([node], KEY, 100, as("ada"));
      assert.equal(provider.billedTokens, 1000);
      await restart(node);
      assert.equal((await call(node, KEY, 100, as("ada"))).status, 402);
      await until(async () => (await held()) === 0.006, "the money is held once");
      await release(node, { scope: "user", id: "ada@example.com", window: "monthly" });
      await restart(node);
      assert.equal(await useUp([node], KEY, 100, as("ada")), 600);
    },
  );

const calls = {
  "unaccounted money follows a link between a person's ids": ({ build }) => linkedAfterCrash(build, ALONE),
  "it follows the link at a cluster's node too": ({ build }) => linkedAfterCrash(build, { nodes: 1 }),

  "a balance keeps what a crash cut off, until it is released": ({ build }) =>
    withExactMoney(build, ALONE, async ({ nodes: [node] }, provider) => {
      await deposit(node, 0.01);
      await crashDuring(node, provider, KEY, 900, HOSTED);
      await useUp([node], KEY, 100, HOSTED);
      assert.equal(provider.billedTokens, 1000);
      await restart(node);
      await node.handOver();
      const { balance_usd, unaccounted_usd } = await balanceOf(node);
      assert.deepEqual([balance_usd, unaccounted_usd, await metricOf(node.base, "balance")], [0, 0.009, 0.009]);
      assert.match(
        (await call(node, KEY, 100, HOSTED)).text,
        /0\.009 USD are unaccounted.*POST \/admin\/budgets\/release/,
      );
      for (let i = 0; i < 2; i++)
        assert.equal((await release(node, { scope: "balance", id: "default" })).json.unaccounted_usd, 0);
      await served(node, KEY, 100, HOSTED);
      await node.kill();
      await node.start();
      await deposit(node, 0.002);
      assert.equal(await useUp([node], KEY, 100, HOSTED), 1000);
      assert.match((await call(node, KEY, 100, HOSTED)).text, /of 0\.01 USD paid in, 0\.01 USD are used and 0 USD/);
      assert.deepEqual(
        await balanceOf(node).then((sums) => [sums.credited_usd, sums.used_usd, sums.unaccounted_usd]),
        [0.012, 0.012, 0],
      );
    }),

  "a release frees a budget's unaccounted money and nothing else, for good": ({ build }) =>
    withExactMoney(build, ALONE, async ({ nodes: [node] }, provider) => {
      const key = await makeKey(node, { monthly_usd: 0.01 }),
        row = { scope: "key", id: key.id, window: "monthly" };
      const amounts = ({ spent_usd, unaccounted_usd }) => [spent_usd, unaccounted_usd].map(tokensOf);
      await served(node, key.secret, 200);
      await crashDuring(node, provider, key.secret, 700);
      assert.deepEqual(amounts(await rowOf(node, key.id)), [200, 700]);
      assert.match((await call(node, key.secret, 200)).text, /POST \/admin\/budgets\/release/);
      assert.deepEqual(amounts((await release(node, row)).json), [200, 0]);
      assert.equal(await metricOf(node.base, "key"), 0);
      await crashDuring(node, provider, key.secret, 300);
      assert.deepEqual(amounts(await rowOf(node, key.id)), [200, 300]);
      assert.match(
        (await call(node, key.secret, 600)).text,
        /has used 0\.002 of its monthly budget of 0\.01 USD.* 0\.003 USD are unaccounted/,
      );
      assert.deepEqual(amounts((await node.admin("POST", "/admin/budgets/reset", row)).json), [0, 300]);
      await node.handOver();
      assert.equal(await useUp([node], key.secret, 100), 700);
      assert.deepEqual(amounts((await release(node, row)).json), [700, 0]);
      await restart(node);
      assert.equal(await useUp([node], key.secret, 100), 300);
      const { data } = (await node.admin("GET", "/admin/audit?action=budget.release")).json;
      assert.deepEqual(
        data.map(({ object, before }) => [object, before.unaccounted_usd]),
        [
          [key.id, 0.003],
          [key.id, 0.007],
        ],
      );
      for (const [body, status] of [
        [{ ...row, window: "daily" }, 404],
        [{ scope: "key", id: key.id }, 400],
        [{ scope: "balance", id: "none" }, 404],
        [{ scope: "balance", id: "default", window: "daily" }, 400],
      ])
        assert.equal((await release(node, body)).status, status, JSON.stringify(body));
    }),

  "a release at one node frees what another lost": ({ build }) =>
    withExactMoney(build, { nodes: 2 }, async (cluster, provider) => {
      const { nodes } = cluster,
        key = await makeKey(nodes[0], { monthly_usd: 0.01 });
      await deposit(nodes[0], 0.01);
      await cluster.converged();
      await crashDuring(nodes[1], provider, key.secret, 600, HOSTED);
      await cluster.joined();
      const held = async (node) => [
        (await rowOf(node, key.id)).unaccounted_usd,
        (await balanceOf(node)).unaccounted_usd,
      ];
      await until(async () => (await held(nodes[0])).every((usd) => usd >= 0.006), "the other node shows it");
      await cluster.converged();
      for (const body of [
        { scope: "key", id: key.id, window: "monthly" },
        { scope: "balance", id: "default" },
      ])
        assert.deepEqual((await release(nodes[0], body)).json.unconfirmed, []);
      assert.deepEqual(await held(nodes[1]), [0, 0]);
      await until(async () => (await call(nodes[1], key.secret, 500, HOSTED)).ok, "the money can be spent");
      // Two nodes that race for the last call of a budget and a balance can both be refused once.
      let tokens = 0;
      await until(async () => (tokens += await useUp(nodes, key.secret, 100, HOSTED)) >= 500, "the rest is spent");
      assert.equal(tokens, 500);
    }),

  "an end user's budget keeps what a crash cut off": ({ build }) =>
    withExactMoney(
      build,
      { ...ALONE, extra: "workspaces: [{ id: default, users: { header: X-User, budget: { monthly_usd: 0.01 } } }]\n" },
      async ({ nodes: [node] }, provider) => {
        const ann = { headers: { "x-user": "ann" } };
        await crashDuring(node, provider, KEY, 900, ann);
        await useUp([node], KEY, 100, ann);
        assert.equal(provider.billedTokens, 1000);
      },
    ),

  "a tag's budget keeps its spend on a day with too many tags": ({ build }) =>
    withExactMoney(
      build,
      {
        ...ALONE,
        extra: 'workspaces: [{ id: default, tag_budgets: [{ tag: "job=a", budget: { monthly_usd: 0.01 } }] }]\n',
      },
      async ({ nodes: [node] }) => {
        const tagged = (tags) => ({ headers: { "x-gateway-tags": tags } }),
          each = (count, make) => Array.from({ length: count }, (_, i) => make(i));
        for (let round = 0; round < 13; round++)
          await Promise.all(
            each(40, (n) => served(node, KEY, 1, tagged(each(16, (i) => `t${i}=${round}-${n}`).join(",")))),
          );
        await served(node, KEY, 900, tagged("job=a"));
        await restart(node);
        assert.equal(await useUp([node], KEY, 100, tagged("job=a")), 100);
      },
    ),
};

for (const [where, options] of [
  ["on one node", ALONE],
  ["in a cluster", { nodes: 1 }],
])
  calls[`a call that is too large does not use up the alert ${where}`] = ({ build }) =>
    withExactMoney(
      build,
      { ...options, extra: "workspaces: [{ id: default, alerts: { webhook_url: HOOK } }]\n" },
      async ({ nodes: [node] }, provider) => {
        const key = await makeKey(node, { monthly_usd: 0.01 }),
          exceeded = () => provider.hooks.find(({ type }) => type === "budget.exceeded");
        assert.equal((await call(node, key.secret, 2000)).status, 402);
        assert.equal(await useUp([node], key.secret, 300), 900);
        assert.equal((await until(exceeded, "the alert")).spent_usd, 0.009);
      },
    );

// A session reserves 0.4 USD.
async function openSession(world, budget = { monthly_usd: 5 }) {
  const key = await newKey(world, { budget }),
    socket = await connect(world, "/v1/realtime?model=voice", key);
  await socket.until("session.created");
  const row = async () => (await admin(world, "GET", "/admin/budgets")).json.data.find(({ id }) => id === key.id);
  return { ...key, socket, row, session: world.realtime.last };
}

async function respond({ socket, session }, holds) {
  session.holds = holds;
  socket.say({ type: "response.create" });
  await socket.until(holds ? "response.output_audio_transcript.delta" : "response.done");
}

async function speak({ socket }) {
  socket.say({ type: "input_audio_buffer.append", audio: "AAAA" });
  socket.say({ type: "input_audio_buffer.commit" });
  await socket.until("input_audio_buffer.committed");
}

const sessions = {
  async "a crash loses only what a session may be running"(world) {
    const all = [];
    for (let i = 0; i < 4; i++) all.push(await openSession(world));
    const [, answered, speaking, running] = all;
    await speak(answered);
    await respond(answered, false);
    await until(async () => (await answered.row()).reserved_usd === 0.4, "the response has settled");
    await speak(speaking);
    await respond(running, true);
    const responseUsd = (await running.row()).reserved_usd - 0.4;
    await world.crash();
    const [{ cost, error }] = await running.receipts(1);
    assert.ok(error.code === "interrupted" && cost.total_usd > 0);
    assert.deepEqual(
      await Promise.all(all.map(async ({ row }) => tokensOf((await row()).unaccounted_usd))),
      [0, 0, 0.4, responseUsd - cost.total_usd].map(tokensOf),
    );
  },

  async "a response whose provider breaks off keeps the rest of its reservation"(world) {
    const opened = await openSession(world),
      before = await metricOf(`http://127.0.0.1:${world.port}`, "key");
    await respond(opened, true);
    const responseUsd = (await opened.row()).reserved_usd - 0.4;
    opened.session.socket.terminate();
    const { cost } = (await opened.receipts(2)).find(({ status }) => status === 200);
    assert.equal(cost.incomplete, true);
    await until(async () => !(await opened.row()).reserved_usd, "all has settled");
    for (const next of [world.restart, world.crash, () => {}]) {
      const held = [
        (await opened.row()).unaccounted_usd,
        (await metricOf(`http://127.0.0.1:${world.port}`, "key")) - before,
      ];
      assert.deepEqual(held.map(tokensOf), Array(2).fill(tokensOf(responseUsd - cost.total_usd)));
      await next();
    }
  },
};

const clusterSessions = {
  async "a crash loses only the lease's margin and what a session may be running"(world) {
    const { key, row } = await openSession(world, { monthly_usd: 50 }),
      sockets = [];
    for (let i = 0; i < 20; i++) {
      sockets.push(await connect(world, "/v1/realtime?model=voice", { key }));
      await sockets[i].until("session.created");
    }
    for (const socket of sockets.slice(0, 3)) await speak({ socket });
    await world.crash();
    await until(async () => (await admin(world, "GET", "/admin/cluster")).json.rights.unaccounted_usd, "the write-off");
    const { unaccounted_usd } = await row();
    assert.ok(
      tokensOf(unaccounted_usd) >= tokensOf(3 * 0.4) && tokensOf(unaccounted_usd) <= tokensOf(4 * 0.4),
      `${unaccounted_usd} USD`,
    );
  },

  async "a crash loses only the margin of a budget that has nothing but idle sessions"(world) {
    const { key, row, socket } = await openSession(world, { monthly_usd: 50 });
    for (let i = 0; i < 10; i++)
      await (await connect(world, "/v1/realtime?model=voice", { key })).until("session.created");
    socket.close(); // so there is surely a margin, whose write-off shows
    await until(async () => tokensOf((await row()).reserved_usd) === tokensOf(10 * 0.4), "the end of one session");
    await world.crash();
    const lostUsd = await until(async () => (await row()).unaccounted_usd, "the write-off");
    assert.ok(lostUsd < 5 * 0.4, `${lostUsd} USD`);
  },
};

const clusterOfOne = async (world) => ({
  ...(await exactSockets(world)),
  cluster: { enabled: true, bind: `127.0.0.1:${await freePort()}`, keys: [ringKey()], lease_wait_ms: 30000 },
});

export const suites = [
  { name: "unaccounted money", open: (build) => ({ build, close() {} }), tests: calls },
  {
    name: "unaccounted money of realtime sessions",
    open: (build) => openProjects(build, exactSockets),
    tests: sessions,
  },
  {
    name: "unaccounted money of realtime sessions in a cluster",
    open: (build) => openProjects(build, clusterOfOne),
    tests: clusterSessions,
  },
];
