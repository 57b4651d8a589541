// A call that needs most of an account gets its turn, whatever the other nodes are sent meanwhile.
import assert from "node:assert/strict";
import { PDF, chatOf, openBilling } from "../support/billing_provider.mjs";
import { until } from "../support/harness.mjs";

const model = "gpt-5.5",
  small = chatOf(50, { model, max_tokens: 4096 });
const ofKey = (usd) => ({ key: { budget: { daily_usd: usd } } });
const ofPerson = (usd) => ({ workspace: { users: { header: "x-user", budget: { daily_usd: usd } } } });
// It reserves 7.88 USD. Each has a name of its own, so that no call goes by an earlier one's count.
let fileCount = 0;
const withPdf = () => ({
  model,
  messages: [{ role: "user", content: [{ type: "file", file: { filename: `${fileCount++}.pdf`, file_data: PDF } }] }],
});
const pdfCount = (world) => world.bill.filter(({ usd }) => usd > 0.5).length;

// Resolves with whether the call went to the provider, or has ended.
async function passes(world, body, options) {
  const waitingCount = await world.waitingCount();
  world.send(body, options);
  await world.decided();
  return (await world.waitingCount()) <= waitingCount;
}

// Each small call that is sent lets the one before it end, so the account is never idle. Resolves once one waits.
async function keepBusy(world, node) {
  await until(async () => {
    if (!(await passes(world, small, { node }))) return true;
    world.held.shift()();
    return false;
  }, `a small call at ${node.name} waits behind the PDF`);
}

async function expectAllServed(world) {
  for (const { status, text } of await world.release()) assert.equal(status, 200, text);
}

const tests = {
  async "small calls at other nodes do not starve a call that needs most of a budget or a run"(world) {
    for (const account of [ofKey(5), ofKey(7.99), ofPerson(3), { key: { runs: { budget_usd: 5 } } }]) {
      await world.openAccount(account, 10);
      await world.sendTogether(2, small, world.nodes);
      await until(() => world.held.length === 2, "two small calls run");
      assert.ok(!(await passes(world, withPdf())));
      for (const node of world.nodes) await keepBusy(world, node);
      const sentCount = world.bill.length;
      world.held.splice(0).forEach((answer) => answer());
      await until(() => world.bill.length > sentCount, "the next call is sent");
      assert.ok(world.bill[sentCount].usd > 0.5, JSON.stringify(account));
      await expectAllServed(world);
    }
  },

  async "other people's calls do not wait for it"(world) {
    await world.openAccount({ ...ofKey(100), ...ofPerson(3) }, 10);
    await world.sendTogether(1, small, world.nodes);
    assert.ok(!(await passes(world, withPdf())));
    await keepBusy(world, world.nodes[0]);
    for (const node of world.nodes) assert.ok(await passes(world, small, { node, user: "bob" }));
    await expectAllServed(world);
  },

  async "such calls at all nodes go one after the other"(world) {
    await world.openAccount(ofKey(5), 10);
    await world.sendTogether(1, small, world.nodes);
    assert.equal(await world.sendTogether(3, withPdf, world.nodes), 1);
    for (const count of [1, 2, 3]) {
      world.held.shift()();
      await until(() => pdfCount(world) >= count, `PDF ${count} is sent`);
      assert.equal(await world.decided(), 1);
    }
    await expectAllServed(world);
  },

  async "a stopped call gives way when its user asks again at another node"(world) {
    await world.openAccount(ofKey(5), 10);
    const stop = new AbortController(),
      stopped = fetch(`${world.nodes[0].base}/v1/chat/completions`, {
        method: "POST",
        headers: { authorization: `Bearer ${world.key.secret}`, "content-type": "application/json" },
        body: JSON.stringify({ ...withPdf(), stream: true }),
        signal: stop.signal,
      });
    await until(() => pdfCount(world) === 1, "the first PDF is sent");
    stop.abort();
    await assert.rejects(stopped);
    world.send(withPdf());
    await until(() => pdfCount(world) === 2, "the second PDF is sent");
    await expectAllServed(world);
  },

  async "the others go on when its node has died"(world) {
    const [first, , last] = world.nodes;
    await world.openAccount(ofKey(5), 10);
    await world.sendTogether(1, small, world.nodes);
    assert.ok(!(await passes(world, withPdf())));
    await keepBusy(world, first);
    const sentCount = world.bill.length;
    world.calls.splice(1, 1)[0].catch(() => {});
    await last.kill();
    await until(() => world.bill.length > sentCount, "the small call is sent");
    await expectAllServed(world);
  },
};

export const suites = [{ name: "cluster, calls that run alone", open: (build) => openBilling(build, null, 3), tests }];
