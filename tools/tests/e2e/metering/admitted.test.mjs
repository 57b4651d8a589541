// No call waits for money, or fails in its wait, without need.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { PDF, chatOf, openBilling, openBillingWithClock } from "../support/billing_provider.mjs";
import { post, until } from "../support/harness.mjs";

const model = "gpt-5.5",
  tiny = chatOf(10, { model, max_tokens: 10 }),
  long = chatOf(50, { model }); // It reserves 1.92 USD.
const daily = (usd) => ({ budget: { daily_usd: usd } });
const ofPerson = (usd) => ({ workspace: { users: { header: "x-user", ...daily(usd) } } });
// It reserves 7.88 USD. Each has a name of its own, so that no call goes by an earlier one's count.
let fileCount = 0;
const withPdf = () => ({
  model,
  messages: [{ role: "user", content: [{ type: "file", file: { filename: `${fileCount++}.pdf`, file_data: PDF } }] }],
});

async function expectAllServed(world) {
  for (const { status, text } of await world.release()) assert.equal(status, 200, text);
}

const anywhere = {
  async "calls that fit a hundredth pass beside one that runs alone, and larger ones wait"(world) {
    for (const account of [{ key: daily(5) }, ofPerson(5), { key: { runs: { budget_usd: 5 } } }]) {
      await world.openAccount(account, 10);
      assert.equal(await world.sendTogether(1, withPdf), 1);
      await world.sendTogether(3, tiny, world.nodes);
      await until(() => world.held.length === 4, "the tiny calls are sent");
      assert.equal(await world.sendTogether(1, chatOf(10, { model, max_tokens: 2000 })), 4);
      assert.equal(await world.sendTogether(1, withPdf), 4);
      assert.equal(await world.sendTogether(1, tiny), 5, "it passes a second one that waits to run alone");
      await expectAllServed(world);
      assert.equal(await world.sendTogether(1, withPdf), 0, "nothing stays reserved");
    }
  },

  async "a raise admits the calls that wait"(world) {
    for (const [account, raise] of [
      [{ team: daily(5) }, () => world.admin("PATCH", `teams/${world.id}`, daily(500))],
      [{ key: daily(5) }, () => world.admin("PATCH", `keys/${world.key.id}`, daily(null))],
      [ofPerson(5), () => world.admin("PATCH", `people/ada?workspace=${world.id}`, daily(500))],
      [ofPerson(5), () => world.admin("PATCH", `workspaces/${world.id}`, ofPerson(500).workspace)],
      [
        { key: { runs: { budget_usd: 5 } } },
        () => world.admin("PATCH", `keys/${world.key.id}`, { runs: { budget_usd: 500 } }),
      ],
    ]) {
      await world.openAccount(account, 10);
      assert.equal(await world.sendTogether(8, long), 2);
      await raise();
      await until(() => world.held.length + world.endedCount === 8, "no call waits");
      await expectAllServed(world);
    }
  },

  async "a cut refuses them as it does a new call"(world) {
    await world.openAccount({ team: daily(5) }, 10);
    assert.equal(await world.sendTogether(3, long), 2);
    await world.admin("PATCH", `teams/${world.id}`, daily(0));
    await until(() => world.endedCount === 1, "the third call is refused");
    assert.deepEqual((await world.release()).map(({ status }) => status).sort(), [200, 200, 402]);
  },
};

const onOneNode = {
  async "a raise counts all that a call which runs alone has reserved"(world) {
    await world.openAccount({ key: daily(5) }, 10);
    await world.sendTogether(1, withPdf);
    await world.admin("PATCH", `keys/${world.key.id}`, daily(10));
    assert.equal(await world.sendTogether(2, long), 2);
    await expectAllServed(world);
    await until(async () => !(await world.budget()).reserved_usd, "nothing stays reserved");
  },
};

const overTime = {
  async "stopped calls that hold most of a budget together give way to the next call"(world) {
    await world.openAccount({ key: daily(7) }, 10);
    const stop = new AbortController(),
      options = { key: world.key.secret, signal: stop.signal };
    for (let i = 0; i < 3; i++) post(world.nodes[0], "/v1/chat/completions", long, options).catch(() => {});
    await until(() => world.held.length === 3, "three calls are at the provider");
    stop.abort();
    const next = world.send(long);
    await world.pass(0, 1);
    await until(
      async () => (world.step(1), await world.waitingCount(), world.held.length === 4),
      "the next call is sent",
    );
    await expectAllServed(world);
    assert.ok((await receiptOf(world.nodes[0], (await next).id)).execution.queued_ms < 30000);
  },

  async "a call that waits across midnight is served, and booked, on the new day"(world) {
    await world.openAccount({ key: daily(2) }, 60000);
    await world.pass(86400 - (Math.floor(world.nowS()) % 86400) - 60, 0);
    assert.equal(await world.sendTogether(3, chatOf(50, { model, max_tokens: 60000 })), 2);
    await world.pass(70, 0);
    await until(() => world.held.length === 3, "the third call is sent");
    await expectAllServed(world);
    await world.nodes[0].stop();
    await world.nodes[0].start();
    assert.equal((await world.budget()).spent_usd.toFixed(2), "1.80");
  },
};

export const suites = [
  { name: "admitted on one node", open: (build) => openBilling(build, null, 1), tests: { ...anywhere, ...onOneNode } },
  { name: "admitted on three nodes", open: (build) => openBilling(build, null, 3), tests: anywhere },
  { name: "admitted over time", open: openBillingWithClock, tests: overTime },
];
