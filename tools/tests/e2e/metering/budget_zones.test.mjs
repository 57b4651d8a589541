// Budgets in time zones, bounds by model and resets: on one node and on a cluster, across crashes.
import assert from "node:assert/strict";
import { ownClock } from "../../faults/host.mjs";
import { call, rightsOf, served, tokensOf, useUp, withMoney } from "../support/cluster_money.mjs";
import { KEY, MASTER_KEY, eventually, run, until } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const MINUTE_MS = 60000,
  HOUR_MS = 60 * MINUTE_MS;

// The bounds of the local day or month around a time, by Intl, which has its own copy of the zones.
function boundsByIntl(timeZone, window, atMs) {
  const format = new Intl.DateTimeFormat("en", {
    timeZone,
    year: "numeric",
    month: "numeric",
    ...(window === "daily" && { day: "numeric" }),
  });
  const name = format.format(atMs);
  let start = atMs - (atMs % (15 * MINUTE_MS)),
    end = start;
  while (format.format(start - 1) === name) start -= 15 * MINUTE_MS;
  while (format.format(end) === name) end += 15 * MINUTE_MS;
  return [start, end];
}

const rowsOf = async (node, id) => (await node.admin("GET", "/admin/budgets")).json.data.filter((row) => row.id === id);
const boundsOf = (row) => [Date.parse(row.starts_at), Date.parse(row.resets_at)];
const reset = (node, body) => node.admin("POST", "/admin/budgets/reset", body);

async function makeKey(node, budget) {
  const made = await node.admin("POST", "/admin/keys", { name: "app", budget });
  assert.equal(made.status, 201, JSON.stringify(made.json));
  return made.json;
}

async function crash(node) {
  await node.kill();
  await node.start();
}

// The body gets goTo(), which sets the clock of all nodes.
function withClock(build, options, firstMs, body) {
  const clock = ownClock(),
    set = (atMs) => clock.set(Math.round((atMs - Date.now()) / 1000));
  assert.ok(clock.env, clock.why);
  set(firstMs);
  return withMoney(build, { ...options, env: clock.env }, (cluster, provider) =>
    body(cluster, provider, async (atMs) => {
      set(atMs);
      for (const node of cluster.running())
        await until(
          async () =>
            Math.abs(Date.parse((await fetch(`${node.base}/healthz`)).headers.get("date")) - atMs) < 10 * MINUTE_MS,
          "the clock has stepped",
        );
    }),
  ).finally(clock.close);
}

// A call of 100 tokens costs 0.001 USD. Each time is in a day on which the clocks change.
const CHANGES = [
  ["Europe/Berlin", "2031-03-30T12:00Z", 23],
  ["Australia/Lord_Howe", "2031-04-06T02:00Z", 24.5],
  ["America/Santiago", "2031-09-07T15:00Z", 23],
  ["Australia/Lord_Howe", "2031-10-05T02:00Z", 23.5],
  ["Europe/Berlin", "2031-10-26T12:00Z", 25],
  ["America/Havana", "2031-11-02T17:00Z", 25],
];

function holdsOverChanges(build, nodeCount, changes) {
  return withClock(
    build,
    nodeCount === 1 ? ALONE : { nodes: nodeCount },
    Date.parse("2031-03-01T12:00Z"),
    async ({ nodes }, provider, goTo) => {
      for (const [zone, time, hours] of changes) {
        const [start, end] = boundsByIntl(zone, "daily", Date.parse(time));
        const takes = async (key) => {
          await until(async () => (await call(nodes[0], key.secret, 100)).ok, "a call is served");
          return 100 + (await useUp(nodes, key.secret, 100));
        };
        assert.equal((end - start) / HOUR_MS, hours, zone);
        await goTo(start - 12 * MINUTE_MS);
        const key = await makeKey(nodes[0], { daily_usd: 0.005, monthly_usd: 1, time_zone: zone });
        assert.equal(await takes(key), 500, `the day before in ${zone}`);
        await goTo(start + MINUTE_MS);
        await until(async () => (await call(nodes[0], key.secret, 200)).ok, "a call is served");
        await goTo(end - 12 * MINUTE_MS);
        if (nodeCount === 1) await crash(nodes[0]);
        for (const node of nodes) {
          const [daily, monthly] = await rowsOf(node, key.id);
          assert.deepEqual(boundsOf(daily), [start, end], zone);
          assert.deepEqual(boundsOf(monthly), boundsByIntl(zone, "monthly", start), zone);
        }
        assert.equal(tokensOf((await rowsOf(nodes[0], key.id))[0].spent_usd), 200, `${zone} counts the day alone`);
        assert.equal(await takes(key), 300, `the rest of the day in ${zone}`);
        await goTo(end + MINUTE_MS);
        assert.equal(await takes(key), 500, `the day after in ${zone}`);
      }
    },
  );
}

// Without a cluster a crash leaves nothing unaccounted, so amounts stay exact.
const ALONE = { nodes: 1, cluster: { enabled: false } };

const inTime = {
  "a day's budget holds over each change of the clocks, and over a crash": ({ build }) =>
    holdsOverChanges(build, 1, CHANGES),
  "it does on three nodes too": ({ build }) => holdsOverChanges(build, 3, CHANGES),

  "a new zone applies from the next window, on every node and after a restart": ({ build }) =>
    withClock(build, { nodes: 2 }, Date.parse("2031-06-10T23:20Z"), async (cluster, provider, goTo) => {
      const { nodes } = cluster,
        key = await makeKey(nodes[0], { daily_usd: 0.003 });
      const expectBounds = async (...times) => {
        for (const node of nodes)
          await until(
            async () => `${boundsOf((await rowsOf(node, key.id))[0] ?? {})}` === `${times.map(Date.parse)}`,
            `${node.name} has ${times}`,
          );
      };
      assert.equal(await useUp(nodes, key.secret, 100), 300);
      await nodes[0].admin("PATCH", `/admin/keys/${key.id}`, { budget: { time_zone: "Europe/Berlin" } }); // where it is June 11
      await cluster.add();
      await nodes[2].start();
      await cluster.joined();
      await nodes[1].stop();
      await nodes[1].start();
      await cluster.joined();
      await expectBounds("2031-06-10T00:00Z", "2031-06-11T00:00Z");
      assert.equal(await useUp(nodes, key.secret, 100), 0);
      await goTo(Date.parse("2031-06-11T00:01Z"));
      await expectBounds("2031-06-11T00:00Z", "2031-06-11T22:00Z");
      await goTo(Date.parse("2031-06-11T22:01Z"));
      await expectBounds("2031-06-11T22:00Z", "2031-06-12T22:00Z");
    }),

  "changing the zone back and forth opens no window": ({ build }) =>
    withClock(build, ALONE, Date.parse("2031-06-30T11:30Z"), async ({ nodes: [node] }) => {
      const key = await makeKey(node, { daily_usd: 0.003, time_zone: "Pacific/Pago_Pago" });
      assert.equal(await useUp([node], key.secret, 100), 300);
      for (const time_zone of ["Pacific/Kiritimati", null, "Etc/GMT+12", "Pacific/Kiritimati"]) {
        assert.equal((await node.admin("PATCH", `/admin/keys/${key.id}`, { budget: { time_zone } })).status, 200);
        assert.equal(await useUp([node], key.secret, 100), 0, time_zone);
        await crash(node);
        assert.equal(await useUp([node], key.secret, 100), 0, `${time_zone}, after a crash`);
      }
    }),

  "end users and tags count by their zones, also after a crash": ({ build }) =>
    withClock(
      build,
      {
        ...ALONE,
        extra: `workspaces: [{ id: default, users: { header: X-User, budget: { daily_usd: 0.003, time_zone: Asia/Kathmandu } },
      tag_budgets: [{ tag: "job=a", budget: { daily_usd: 0.004, time_zone: Asia/Kathmandu } }] }]\n`,
      },
      Date.parse("2031-06-10T18:05Z"),
      async ({ nodes }, provider, goTo) => {
        const callers = [{ headers: { "x-user": "ann" } }, { headers: { "x-gateway-tags": "job=a" } }];
        const useAll = async () => [await useUp(nodes, KEY, 100, callers[0]), await useUp(nodes, KEY, 100, callers[1])];
        assert.deepEqual(await useAll(), [300, 400]);
        await goTo(Date.parse("2031-06-10T18:16Z"));
        for (const caller of callers) await served(nodes[0], KEY, 100, caller);
        await crash(nodes[0]);
        assert.deepEqual(await useAll(), [200, 300]);
        await nodes[0].stop();
        const checked = await run(`${build}/tollgate`, ["check", "--receipts", "--data-dir", nodes[0].store]);
        assert.equal(checked.code, 0, checked.stdout + checked.stderr);
        await nodes[0].start();
      },
    ),

  "a reset keeps calls in flight, and survives a crash": ({ build }) =>
    withClock(build, ALONE, Date.parse("2031-06-10T12:00Z"), async ({ nodes: [node] }, provider, goTo) => {
      const key = await makeKey(node, { daily_usd: 0.005, monthly_usd: 1 }),
        row = { scope: "key", id: key.id, window: "daily" };
      await served(node, key.secret, 300);
      provider.holdFrom = 0;
      const running = served(node, key.secret, 200);
      await until(() => provider.held.length === 1, "the provider has the call");
      const { json } = await reset(node, row);
      assert.deepEqual([json.spent_usd, json.reserved_usd, json.limit_usd], [0, 0.002, 0.005]);
      provider.release();
      await running;
      await crash(node);
      assert.deepEqual(
        (await rowsOf(node, key.id)).map(({ spent_usd }) => tokensOf(spent_usd)),
        [200, 500],
      );
      assert.equal(await useUp([node], key.secret, 100), 300);
      assert.match((await call(node, key.secret, 100)).text, /has used 0\.005 of its \w+ budget of 0\.005 USD/);
      const [record] = (await node.admin("GET", "/admin/audit?action=budget.reset")).json.data;
      assert.deepEqual([record.object, record.before.spent_usd, record.before.window], [key.id, 0.003, "daily"]);
      await goTo(Date.parse("2031-06-11T12:00Z"));
      assert.equal(await useUp([node], key.secret, 100), 500, "the next day has the plain budget");
    }),

  "a reset frees the whole budget on every node, and no more": ({ build }) =>
    withClock(build, { nodes: 3 }, Date.parse("2031-06-10T12:00Z"), async (cluster) => {
      const { nodes } = cluster,
        key = await makeKey(nodes[0], { monthly_usd: 0.01, models: [{ match: "*reader", monthly_usd: 1 }] });
      const row = { scope: "key", id: key.id, window: "monthly" };
      assert.equal(await useUp(nodes, key.secret, 100), 1000);
      assert.equal((await reset(nodes[1], row)).status, 200);
      for (const node of nodes) await served(node, key.secret, 100);
      assert.equal((await reset(nodes[2], row)).status, 200); // before it has heard of the others' calls
      await nodes[1].stop();
      await nodes[1].start();
      await cluster.joined();
      assert.equal(await useUp(nodes, key.secret, 100), 1000);
      for (const node of nodes)
        await until(async () => (await rowsOf(node, key.id))[0].spent_usd === 0.01, "it shows the spend");
    }),

  "a reset names the node that is down, which gets it once when it is back": ({ build }) =>
    withClock(build, { nodes: 3 }, Date.parse("2031-06-10T12:00Z"), async (cluster) => {
      const { nodes } = cluster,
        key = await makeKey(nodes[0], { monthly_usd: 0.01 });
      for (const node of nodes) await served(node, key.secret, 300);
      assert.equal(await useUp(nodes, key.secret, 100), 100);
      await cluster.converged();
      await nodes[2].kill();
      assert.ok(
        (await reset(nodes[1], { scope: "key", id: key.id, window: "monthly" })).json.unconfirmed.includes("n3"),
      );
      await cluster.converged();
      await served(nodes[1], key.secret, 100);
      for (let i = 0; i < 2; i++) {
        await nodes[2].start();
        await cluster.joined();
        await cluster.converged();
        await served(nodes[2], key.secret, 100);
        await nodes[2].stop();
      }
      assert.equal(await useUp(nodes.slice(0, 2), key.secret, 100), 700);
    }),

  "a bound by model holds on a cluster, and over a restart": ({ build }) =>
    withClock(build, { nodes: 2 }, Date.parse("2031-06-10T12:00Z"), async (cluster) => {
      const { nodes } = cluster,
        key = await makeKey(nodes[0], { models: [{ match: "till/own", monthly_usd: 0.005 }] });
      for (const node of nodes) await served(node, key.secret, 100);
      for (const node of nodes) await served(node, key.secret, 100, { model: "till/reader" });
      await nodes[1].stop();
      await nodes[1].start();
      await cluster.joined();
      assert.equal(await useUp(nodes, key.secret, 100), 300);
      await served(nodes[1], key.secret, 100, { model: "till/reader" });
    }),
};

const APP = "app-key",
  appIn = (zone) => `  - { name: app, secret: ${APP}, budget: { daily_usd: 0.1, time_zone: ${zone} } }\n`;
const statusOf = async (node, tokens) => (await call(node, APP, tokens)).status;
const resetApp = async (node) =>
  reset(node, { scope: "key", id: (await node.admin("GET", "/admin/budgets")).json.data[0].id, window: "daily" });

// A node waits all of lease_wait_ms for money that is out of its reach.
async function assertUnreachable(node, tokens) {
  await node.reload({ lease_wait_ms: 500 });
  assert.equal(await statusOf(node, tokens), 503);
  await node.reload({ lease_wait_ms: 30000 });
}

async function rehome(node, body) {
  const answer = await node.admin("POST", "/admin/cluster/rehome", body);
  assert.equal(answer.status, 200, JSON.stringify(answer.json));
  return answer.json;
}

// Crashes the workspace's home, and returns it and then the other nodes.
async function loseHome(cluster) {
  await cluster.converged();
  assert.equal((await rightsOf(cluster.nodes[0])).home, "n1");
  await cluster.nodes[0].kill();
  return cluster.nodes;
}

const seenDown = (node, { name }) =>
  until(
    async () => (await node.admin("POST", "/admin/cluster/rehome", { lost: name, dry_run: true })).status === 200,
    "the node is down",
  );

async function useAll(nodes) {
  for (const node of nodes) await until(async () => (await rightsOf(node)).state === "ready", "the home is ready");
  await until(async () => (await statusOf(nodes[0], 1000)) === 200, "a call is served");
  return 1000 + (await useUp(nodes, APP, 1000));
}

async function spendAllKnown(nodes) {
  assert.equal(await useAll(nodes), 10000);
  for (const node of nodes)
    await until(
      async () => (await node.admin("GET", "/admin/budgets")).json.data[0].spent_usd === 0.1,
      "it knows the spend",
    );
}

// It is June 11 in Kiritimati. With `late`, the survivor's file gets the budget only after the takeover.
const freezesTomorrow =
  (late) =>
  ({ build }) =>
    withClock(
      build,
      { nodes: 2, extra: late ? "" : appIn("Pacific/Kiritimati") },
      Date.parse("2031-06-10T12:00Z"),
      async (cluster, provider, goTo) => {
        const addApp = (node) => {
          node.options.extra = appIn("Pacific/Kiritimati");
          return node.reload({});
        };
        await addApp(cluster.nodes[0]);
        await until(async () => (await statusOf(cluster.nodes[0], 100)) === 200, "a call is served");
        const [home, other] = await loseHome(cluster);
        await seenDown(other, home);
        await rehome(other, { lost: home.name });
        await addApp(other);
        await assertUnreachable(other, 6000);
        await goTo(Date.parse("2031-06-11T10:01Z"));
        await crash(other); // on its own, a node follows such a step of the clock only by a restart
        await until(async () => (await statusOf(other, 10000)) === 200, "the next day has its money");
      },
    );

const homeAway = {
  "a takeover freezes a day that has begun in the budget's zone alone": freezesTomorrow(false),
  "also if the survivor learns of the zone afterwards": freezesTomorrow(true),

  "a forfeit frees a day that has ended in UTC alone": ({ build }) =>
    withClock(
      build,
      { nodes: 2, extra: appIn("America/Los_Angeles") },
      Date.parse("2031-06-11T02:00Z"),
      async (cluster) => {
        for (const node of cluster.nodes)
          await until(async () => (await statusOf(node, 1000)) === 200, "a call is served");
        for (const node of cluster.nodes)
          await until(
            async () => (await node.admin("GET", "/admin/budgets")).json.data[0].spent_usd === 0.02,
            "it knows the spend",
          );
        const [home, other] = await loseHome(cluster);
        await seenDown(other, home);
        assert.ok((await rehome(other, { lost: home.name, forfeit: true })).at_risk_usd > 0);
        assert.equal(await useAll([other]), 8000);
      },
    ),

  "a reset while the home is away counts once, when it is back": ({ build }) =>
    withClock(build, { nodes: 2, extra: appIn("Asia/Tokyo") }, Date.parse("2031-06-10T16:00Z"), async (cluster) => {
      await spendAllKnown(cluster.nodes);
      const [home, other] = await loseHome(cluster);
      for (let i = 0; i < 2; i++) assert.deepEqual((await resetApp(other)).json.unconfirmed, [home.name]);
      await seenDown(other, home);
      await assertUnreachable(other, 1000);
      await crash(other);
      await home.start();
      await cluster.joined();
      await spendAllKnown([home, other]);
      for (const node of cluster.nodes) await crash(node);
      await cluster.joined();
      await cluster.converged();
      assert.equal(await useUp(cluster.nodes, APP, 1000), 0);
    }),

  "a reset of a frozen window waits for the forfeit": ({ build }) =>
    withClock(build, { nodes: 2, extra: appIn("Asia/Tokyo") }, Date.parse("2031-06-10T16:00Z"), async (cluster) => {
      await spendAllKnown(cluster.nodes);
      const [home, other] = await loseHome(cluster);
      await seenDown(other, home);
      await rehome(other, { lost: home.name });
      assert.equal((await resetApp(other)).status, 200);
      await assertUnreachable(other, 1000);
      await rehome(other, { lost: home.name, forfeit: true });
      assert.equal(await useAll([other]), 10000);
      await home.start();
      await cluster.joined();
      await cluster.converged();
      assert.equal(await useUp(cluster.nodes, APP, 1000), 0);
    }),

  "a reset counts once while a majority replaces the home": ({ build }) =>
    withClock(
      build,
      { nodes: 3, voters: true, extra: appIn("America/Los_Angeles") },
      Date.parse("2031-06-11T02:00Z"),
      async (cluster) => {
        await spendAllKnown(cluster.nodes);
        const [home, ...others] = await loseHome(cluster);
        await Promise.all(others.map(resetApp));
        await until(async () => (await rightsOf(others[0])).home !== home.name, "another node is the home");
        assert.equal(await useAll(others), 10000);
        await home.start();
        await cluster.joined();
        await cluster.converged();
        assert.equal(await useUp(cluster.nodes, APP, 1000), 0);
      },
    ),
};

// One token of output, which is all that the provider reports, costs 0.1 USD at `big` and 0.01 USD at `small`.
const YAML = `private_networks: { allow: [127.0.0.0/8] }
providers: [{ name: own, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: secret }] }]
models:
  - { id: own/big, provider: own, upstream_model: big, aliases: [best], price: { input: 0, output: 100000 } }
  - { id: own/small, provider: own, upstream_model: small, price: { input: 0, output: 10000 } }
  - { id: own/down, provider: own, upstream_model: down, price: { input: 0, output: 10000 }, fallback: [own/big] }
  - { id: own/big-first, provider: own, upstream_model: big, price: { input: 0, output: 100000 }, fallback: [own/small] }
  - { id: own/unpriced, provider: own }
workspaces:
  - { id: default, budget: { monthly_usd: 100 }, tag_budgets: [{ tag: "job=a", budget: { monthly_usd: 1 } }] }
  - { id: plain, tag_budgets: [{ tag: "job=a", budget: { monthly_usd: 1 } }] }
teams: [{ id: search, workspace: plain, budget: { models: [{ match: "own/big*", monthly_usd: 0.1 }] } }]
`;

async function keyWith(world, fields) {
  await world.answer(({ body }) => body.model === "down" && [500, { error: { message: "down" } }]);
  const made = await world.admin("POST", "/keys", { name: "app", workspace: "plain", ...fields });
  assert.equal(made.status, 201, made.text);
  const { id, secret } = made.json;
  const ask = (model) =>
    world.ask(
      "/v1/chat/completions",
      { model, max_tokens: 1, messages: [{ role: "user", content: "Hi" }] },
      { key: secret },
    );
  const rows = async () =>
    (await world.admin("GET", "/budgets")).json.data
      .filter((row) => row.id === id)
      .map(({ match, spent_usd, reserved_usd }) => [match, spent_usd, reserved_usd]);
  const statuses = async (...models) => {
    const all = [];
    for (const model of models) all.push((await ask(model)).status);
    return all;
  };
  return { id, ask, rows, statuses };
}

const bounds = {
  async "a bound holds by each of a model's names, and leaves other models alone"(world) {
    const key = await keyWith(world, { budget: { models: [{ match: "best", monthly_usd: 0.25 }] } });
    assert.deepEqual(
      await key.statuses("own/big", "big", "best", "own/small", "own/unpriced"),
      [200, 200, 402, 200, 200],
    );
    const { error } = await key.ask("own/big");
    assert.deepEqual([error.code, error.kind], ["budget_exceeded", "monthly"]);
    assert.match(error.message, /^Key \S+ has used .* USD for the models best, and this request/);
    const answer = await world.admin("POST", "/budgets/reset", {
      scope: "key",
      id: key.id,
      window: "monthly",
      match: "best",
    });
    assert.equal(answer.status, 200, answer.text);
    assert.deepEqual(await key.statuses("best", "best", "best"), [200, 200, 402]);
  },

  async "a fallback is held to its own bounds, and the failed model's get their money back"(world) {
    const key = await keyWith(world, {
      budget: {
        monthly_usd: 5,
        models: [
          { match: "own/big", monthly_usd: 0.1 },
          { match: "own/down", monthly_usd: 1 },
        ],
      },
    });
    assert.equal((await key.ask("own/down")).status, 200);
    assert.notEqual((await key.ask("own/down")).status, 200);
    assert.equal(world.calls.filter(({ body }) => body.model === "big").length, 1);
    assert.deepEqual(await key.rows(), [
      [null, 0.1, 0],
      ["own/big", 0.1, 0],
      ["own/down", 0, 0],
    ]);
  },

  async "a model whose bound is spent falls back, and every bound that matches holds"(world) {
    const key = await keyWith(world, { team: "search", budget: { models: [{ match: "*", monthly_usd: 0.12 }] } });
    assert.deepEqual(
      await key.statuses("own/big-first", "own/big-first", "own/big-first", "own/big-first"),
      [200, 200, 200, 402],
    );
    assert.deepEqual(
      world.calls.map(({ body }) => body.model),
      ["big", "small", "small"],
    );
  },

  async "a bound alerts, and does so again after a reset"(world) {
    await world.admin("POST", "/workspaces", {
      id: "told",
      alerts: { threshold_percent: 50, webhook_url: `${world.origin}/hook` },
      budget: { models: [{ match: "own/big", monthly_usd: 0.3 }] },
    });
    const key = await keyWith(world, { workspace: "told" });
    const alerts = () =>
      world.calls
        .filter(({ path }) => path === "/hook")
        .map(({ body }) => `${body.scope_id} ${body.spent_usd} of ${body.budget_usd}`);
    for (const count of [1, 2]) {
      await key.statuses("own/big", "own/small", "own/big");
      await eventually(() => alerts().length >= count, "the alert");
      await world.admin("POST", "/budgets/reset", {
        scope: "workspace",
        id: "told",
        window: "monthly",
        match: "own/big",
      });
    }
    assert.deepEqual(alerts(), Array(2).fill("told:own/big 0.2 of 0.3"));
  },

  async "wrong budgets and wrong resets are refused"(world) {
    const twice = { match: "a", monthly_usd: 1 };
    for (const [budget, words] of [
      [{ time_zone: "Mars/Olympus" }, /Europe\/Berlin/],
      [{ time_zone: "localtime" }, /time_zone/],
      [{ models: [{ match: "a" }] }, /no amount/],
      [{ models: [twice, twice] }, /same match/],
    ])
      assert.match((await world.admin("POST", "/keys", { name: "x", budget })).error.message, words);
    assert.match(
      (
        await world.admin("POST", "/workspaces", {
          id: "x",
          tag_budgets: [{ tag: "a=b", budget: { models: [twice] } }],
        })
      ).error.message,
      /cannot have models/,
    );
    const row = { scope: "workspace", id: "default", window: "monthly" },
      tag = { ...row, scope: "tag", id: "job=a" };
    for (const [body, status] of [
      [row, 200],
      [{ ...row, window: "daily" }, 404],
      [{ ...row, id: "nobody" }, 404],
      [{ ...row, match: "a" }, 404],
      [{ ...row, scope: "run" }, 400],
      [{ ...row, scope: "user" }, 404],
      [{ ...row, window: "yearly" }, 400],
      [{ ...row, id: 7 }, 400],
      [{ ...row, more: "x" }, 400],
      [[], 400],
      [tag, 400],
      [{ ...tag, workspace: "plain" }, 200],
      [{ scope: "team", id: "search", window: "monthly" }, 404],
    ])
      assert.equal((await world.admin("POST", "/budgets/reset", body)).status, status, JSON.stringify(body));
    const { secret } = (await world.admin("POST", "/tokens", { name: "dev", role: "developer" })).json;
    assert.equal((await world.ask("/admin/budgets/reset", row, { key: secret })).status, 403);
  },

  async "a replay says that it leaves out zones, bounds and resets"(world) {
    const named = async (question) =>
      (await world.admin("POST", "/what-if", question)).json.ignored.map(({ field }) => field);
    await world.admin("POST", "/budgets/reset", { scope: "workspace", id: "default", window: "monthly" });
    await (await keyWith(world, {})).ask("own/small");
    await keyWith(world, { budget: { daily_usd: 1, time_zone: "Asia/Tokyo" } });
    assert.deepEqual(await named({}), ["budget.time_zone", "budget.models", "budget.reset"]);
  },

  async "/metrics says what a workspace has left"(world) {
    await (await keyWith(world, { workspace: "default" })).ask("own/big");
    await eventually(
      async () =>
        (await world.ask("/metrics", undefined, { method: "GET", key: MASTER_KEY })).text.includes(
          'tollgate_budget_remaining_usd{scope="workspace",id="default",workspace="default",window="monthly"} 99.9\n',
        ),
      "the gauge",
    );
  },
};

export const suites = [
  { name: "bounds by model", open: (build) => openScripted(build, YAML), tests: bounds },
  { name: "zones and resets", open: (build) => ({ build, close() {} }), tests: inTime },
  { name: "zones and resets without the home", open: (build) => ({ build, close() {} }), tests: homeAway },
];
