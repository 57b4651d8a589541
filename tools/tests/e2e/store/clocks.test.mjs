// A wrong clock or a wrong file erases nothing, and budgets are right again as soon as the clock is.
import assert from "node:assert/strict";
import fs from "node:fs";
import { ownClock } from "../../faults/host.mjs";
import {
  AS_ADMIN,
  MASTER_KEY,
  chat,
  configuration,
  eventually,
  freePort,
  post,
  startGateway,
  startMock,
  temporaryFolder,
} from "../support/harness.mjs";

const DAY_S = 86400;
const NOON_S = Date.parse("2031-03-10T12:00:00Z") / 1000;
const LONG = `  - { name: app, secret: app-key, workspace: long }
workspaces: [{ id: long, retention: { receipts_days: 3650 } }]\n`;
const BRIEF = `  - { name: app, secret: app-key, workspace: brief }
workspaces: [{ id: brief, retention: { receipts_days: 30, audit_days: 30 } }]\n`;

async function withGateway(build, body) {
  const clock = ownClock(),
    dataDir = temporaryFolder(),
    mock = await startMock(build),
    port = await freePort();
  assert.ok(clock.env, clock.why);
  const world = {
    base: `http://127.0.0.1:${port}`,
    setDay: (day) => clock.set(Math.ceil(NOON_S + day * DAY_S - Date.now() / 1000)),
    async start(day, extra) {
      if (world.gateway) assert.equal((await world.gateway.stop()).code, 0);
      world.setDay(day);
      world.gateway = await startGateway(build, {
        dataDir,
        env: clock.env,
        config: configuration({ port, mockPort: mock.port, dataDir: `${dataDir}/data`, extra }),
      });
    },
    async admin(method, target, sent) {
      const answer = await post(world, `/admin${target}`, sent, { method, key: MASTER_KEY });
      return { status: answer.status, ...(await answer.json()) };
    },
    async call() {
      const answer = await post(world, "/v1/chat/completions", chat("test/mock", { max_tokens: 5 }), {
        key: "app-key",
      });
      await answer.text();
      return answer.status;
    },
    async sweep(date) {
      const answer = await world.admin("POST", `/retention/sweep${date ? `?confirm_date=${date}` : ""}`);
      assert.equal(answer.status, 200, JSON.stringify(answer));
      return [answer.erased.receipts, answer.erased.audit_records];
    },
    logged: (pattern) => eventually(() => pattern.test(world.gateway.child.output()), `the log has ${pattern}`),
  };
  try {
    await body(world);
  } finally {
    await world.gateway?.stop();
    await mock.stop();
    clock.close();
    fs.rmSync(dataDir, { recursive: true, force: true });
  }
}

async function spendAll(world) {
  let served = 0;
  while ((await world.call()) === 200) assert.ok(++served < 500, "the budget holds");
  return served;
}

const spent = async (world) => (await world.admin("GET", "/budgets")).data.map((row) => row.spent_usd);
const BUDGETED = "  - { name: app, secret: app-key, budget: { daily_usd: 0.0003, weekly_usd: 1, monthly_usd: 1 } }\n";

const cases = {
  async "a start with a clock 400 days ahead erases nothing, until the operator confirms the date"(world) {
    await world.start(0, BRIEF);
    assert.equal(await world.call(), 200);
    assert.equal((await world.admin("POST", "/teams", { id: "search", workspace: "brief" })).status, 201);
    await world.start(400, BRIEF);
    await world.logged(/the clock is ahead/);
    assert.deepEqual(await world.sweep(), [0, 0]);
    const doubted = await world.admin("GET", "/retention");
    assert.equal(Math.round(doubted.clock_ahead_s / DAY_S), 400);
    assert.match(doubted.trusted_time, /^2031-03-10T12/);
    assert.match(
      await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text(),
      /^tollgate_retention_clock_ahead_seconds 345\d{5}$/m,
    );

    for (const wrong of ["confirm_date=2031-03-10", "confirm_date=true", "confirm=2032-04-13"])
      assert.equal((await world.admin("POST", `/retention/sweep?${wrong}`)).status, 400);
    assert.equal((await world.admin("POST", "/retention/sweep", { confirm_date: "2032-04-13" })).status, 400);
    assert.equal((await world.admin("GET", "/receipts")).data.length, 1);
    assert.equal((await world.admin("GET", "/audit?action=team.create")).data.length, 1);

    assert.deepEqual(await world.sweep("2032-04-13"), [1, 1]);
    await world.logged(/retention erased.*receipts"?[:=]1.*audit_records"?[:=]1/);
    assert.equal((await world.admin("GET", "/audit?action=retention.sweep")).data.length, 2);
    await world.start(400, BRIEF);
    assert.equal((await world.admin("GET", "/retention")).clock_ahead_s < 3600, true);
  },

  async "a jump of a running gateway's clock is logged and erases nothing"(world) {
    await world.start(0, BRIEF);
    assert.equal(await world.call(), 200);
    await world.start(0, BRIEF);
    world.setDay(400);
    await world.logged(/the clock is ahead/);
    assert.deepEqual(await world.sweep(), [0, 0]);
    world.setDay(0.01);
    await world.logged(/the clock is trusted again/);
  },

  async "a workspace that the file lacks keeps its retention, long or short"(world) {
    for (const extra of [LONG, BRIEF]) {
      await world.start(0, extra);
      assert.equal(await world.call(), 200);
    }
    await world.start(100, "");
    assert.deepEqual(await world.sweep("2031-06-18"), [1, 0]);
    assert.deepEqual(
      (await world.admin("GET", "/receipts")).data.map((receipt) => receipt.workspace),
      ["long"],
    );
  },

  async "a receipt from the future does not keep later ones from expiring"(world) {
    for (const day of [400, 0]) {
      await world.start(day, BRIEF);
      assert.equal(await world.call(), 200);
    }
    await world.start(100, BRIEF);
    assert.deepEqual(await world.sweep("2031-06-18"), [1, 0]);
    await world.start(431, BRIEF);
    assert.equal((await world.sweep("2032-05-14"))[0], 1);
  },

  async "after a clock that was ahead, budgets have their spend again, and each day begins anew"(world) {
    await world.start(0, BUDGETED);
    const daily = await spendAll(world),
      before = await spent(world);
    assert.ok(daily > 0);
    for (const day of [30, 31, 56, 61]) {
      // both accounts of each window
      world.setDay(day);
      await eventually(
        async () => Math.round((await world.admin("GET", "/retention")).clock_ahead_s / DAY_S) === day,
        `day ${day} is seen`,
      );
      await eventually(
        async () => Math.round((await world.admin("GET", "/status")).uptime_s / DAY_S) === day,
        `the shard is on day ${day}`,
      );
      await eventually(async () => (await world.call()) === 200, `a call on day ${day}`);
    }
    world.setDay(0);
    await eventually(async () => `${await spent(world)}` === `${before}`, "the spend is back");
    assert.equal(await world.call(), 402);
    for (const day of [1, 2, 3, 4]) {
      world.setDay(day);
      await eventually(async () => (await spent(world))[0] === 0, `day ${day} begins`);
      assert.equal(await spendAll(world), daily, `day ${day}`);
    }
  },

  async "a gateway that started with a wrong clock finds the spend when the clock is set"(world) {
    await world.start(0, BUDGETED);
    await spendAll(world);
    const before = await spent(world);
    for (const day of [400, -400]) {
      await world.start(day, BUDGETED);
      world.setDay(0);
      await eventually(async () => `${await spent(world)}` === `${before}`, "the spend is back");
      assert.equal(await world.call(), 402);
    }
  },
};

const tests = Object.fromEntries(
  Object.entries(cases).map(([name, body]) => [name, ({ build }) => withGateway(build, body)]),
);
export const suites = [{ name: "wrong clocks", open: (build) => ({ build, close() {} }), tests }];
