// The promise of budgets, and what honest callers meet, by the provider's own bill. FIGURES=1 prints the figures.
// The longest answer of gpt-5.5 costs 3.84 USD, and a call with the PDF 0.51.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { line, many, openBatchWorld, refuses } from "../support/batch_world.mjs";
import { PDF, chatOf, openBilling, openBillingWithClock } from "../support/billing_provider.mjs";
import { MASTER_KEY, run, until } from "../support/harness.mjs";
import { claudeCode, codex, openParallelTurns } from "../support/parallel_turns.mjs";

const model = "gpt-5.5",
  LONGEST_TOKENS = 128000;
const ofKey = (usd) => ({ key: { budget: { daily_usd: usd } } });
const ofPerson = (usd) => ({ workspace: { users: { header: "x-user", budget: { daily_usd: usd } } } });
const short = (more) => chatOf(50, { model, ...more });
// Each has a name of its own, so that no call goes by an earlier one's count.
let fileCount = 0;
const file = () => ({ filename: `${fileCount++}.pdf`, file_data: PDF });
const withPdf = (more) => ({ model, messages: [{ role: "user", content: [{ type: "file", file: file() }] }], ...more });
const withCountedPdf = () => ({ model, input: [{ role: "user", content: [{ type: "input_file", ...file() }] }] });

function tell(figures) {
  const told = JSON.stringify(figures, (_, value) => (value?.toFixed ? Number(value.toFixed(2)) : value));
  if (process.env.FIGURES) console.log(`  ${told}`);
  return told;
}

// Each call is served or refused for good. Resolves with the figures.
async function finish(world, mostUsd) {
  const waves = await world.releaseInWaves();
  for (const { status, headers, text } of await world.release())
    assert.ok(status === 200 || (status === 402 && headers["x-should-retry"] === "false"), text);
  const figures = { served: world.bill.length, cut: world.cutCount, waves, billUsd: world.billUsd },
    told = tell(figures);
  assert.ok(figures.served > 0 && figures.billUsd <= mostUsd, told);
  return figures;
}

async function longestAnswers(world, mostUsd, more) {
  await world.sendTogether(20, short(more), world.nodes);
  await finish(world, mostUsd);
}

async function assertWhole(world, count, body, waveCount) {
  await world.sendTogether(count, body);
  const firstCount = await world.settled();
  world.held.splice(0).forEach((answer) => answer());
  // What the first wave has spent may leave room for one call less.
  await until(() => world.held.length >= Math.min(count - firstCount, firstCount - 1), "the second wave is as large");
  const { served, cut } = await finish(world, Infinity);
  assert.deepEqual([served, cut, Math.ceil(count / firstCount)], [count, 0, waveCount]);
}

const anywhere = {
  async "the receipt and `explain` name a wait's budget, the reservation, and a max_tokens that avoids it"(world) {
    const node = world.nodes.at(-1);
    for (const [scope, account] of [
      ["team", { ...ofKey(50), team: { budget: { daily_usd: 4 } } }],
      ["run", { key: { runs: { budget_usd: 4 } } }],
    ]) {
      await world.openAccount(account, 300);
      for (const body of [short(), short(), short(), short({ max_tokens: 4096 })]) await world.sendTogether(1, body);
      const answers = await world.release(),
        waits = await Promise.all(answers.map(async ({ id }) => (await receiptOf(node, id)).execution.money_wait));
      assert.deepEqual(
        waits.map((wait) => wait && [wait.scope, wait.reservation_usd.toFixed(2), wait.fitting_max_tokens]),
        [undefined, undefined, [scope, "1.92", 4096], undefined],
      );
      const { stdout } = await run(`${node.build}/tollgate`, ["explain", "--receipt", answers[2].id], {
        TOLLGATE_URL: node.base,
        TOLLGATE_MASTER_KEY: MASTER_KEY,
      });
      assert.match(stdout, new RegExp(`of its ${scope}'s budget: .* USD 1\\.92.*\\n.* with max_tokens 4096`));
    }
  },

  async "20 longest answers under 10 are billed at most 20, streamed or not"(world) {
    for (const stream of [true, false]) {
      await world.openAccount(ofKey(10), LONGEST_TOKENS);
      await longestAnswers(world, 20, { stream });
    }
  },

  async "a PDF, and then 100,000 tokens of answer, are whole under 5"(world) {
    await world.openAccount(ofKey(5), 300);
    await world.release();
    assert.equal((await world.send(withPdf())).status, 200);
    world.wantedTokens = 100000;
    assert.equal((await world.send(short())).status, 200);
    assert.equal(world.cutCount, 0, tell({ billUsd: world.billUsd }));
  },

  async "a lone call with free tokens and a low balance does not wait for itself"(world) {
    await world.openAccount({});
    await world.admin("POST", `workspaces/${world.id}/deposits`, { amount_usd: 0.2 });
    assert.equal(await world.sendTogether(1, short({ model: "free" })), 1);
    assert.ok(world.bill[0].limit >= 5000, `${world.bill[0].limit}`);
    await world.release();
  },

  async "PDFs that are larger than a budget or a run go one at a time"(world) {
    for (const account of [ofKey(1.2), { key: { runs: { budget_usd: 1.2 } } }]) {
      await world.openAccount(account, 300);
      await world.sendTogether(6, withPdf, world.nodes);
      assert.deepEqual((await finish(world, 1.2 * 1.02 + 0.51)).waves, [1, 1, 1]);
    }
  },

  async "small calls do not starve a call that needs most of a budget"(world) {
    const small = short({ max_tokens: 4096 });
    await world.openAccount(ofKey(8.2), 10);
    for (const body of [small, small, small, withPdf(), small]) await world.sendTogether(1, body);
    await until(async () => (await world.waitingCount()) === 2, "the last small call waits behind the PDF");
    assert.equal(world.bill.length, 3);
    world.held.shift()();
    await until(() => world.bill.some(({ usd }) => usd > 0.5), "the PDF is sent beside two small calls");
    assert.equal((await finish(world, 8.2)).served, 5);
  },
};

const onOneNode = {
  async "calls reserve what the manual's table says"(world) {
    for (const [body, usd] of [
      [short({ max_tokens: 4096 }), 0.12],
      [short(), 1.92],
      [withPdf(), 7.88],
    ]) {
      await world.openAccount(ofKey(50));
      await world.sendTogether(1, body);
      assert.equal((await world.budget()).reserved_usd.toFixed(2), `${usd}`);
    }
  },

  async "100 PDFs under 5: at least 8 are served, and at most 10 billed, or 5.60 if they are counted"(world) {
    for (const [body, mostUsd] of [
      [withPdf, 10],
      [withCountedPdf, 5.6],
    ]) {
      await world.openAccount(ofKey(5), 300);
      await world.sendTogether(100, body);
      assert.ok((await finish(world, mostUsd)).served >= 8);
    }
  },

  async "60 people with 0.10 each send a PDF, and their key's 10 are billed at most 20"(world) {
    await world.openAccount({ ...ofKey(10), ...ofPerson(0.1) }, 300);
    for (let i = 0; i < 60; i++) world.send(withPdf(), { user: `person-${i}` });
    assert.ok((await finish(world, 20)).served >= 19);
  },

  async "120 calls that exhaust max_tokens: 3000 are billed at most the budget of 5"(world) {
    await world.openAccount(ofKey(5));
    await world.sendTogether(120, short({ max_tokens: 3000 }));
    await finish(world, 5);
  },

  async "24 short calls under 50 do not wait, nor do 64 under 400, and 64 under 50 take three waves"(world) {
    for (const [count, usd, waveCount] of [
      [24, 50, 1],
      [64, 400, 1],
      [64, 50, 3],
    ]) {
      await world.openAccount(ofKey(usd), 300);
      await assertWhole(world, count, short(), waveCount);
    }
  },

  async "16 short calls under a budget or a balance of 50 are whole"(world) {
    await world.openAccount(ofKey(50));
    await assertWhole(world, 16, short(), 1);
    await world.openAccount({});
    await world.admin("POST", `workspaces/${world.id}/deposits`, { amount_usd: 50 });
    await assertWhole(world, 16, short({ model: "hosted" }), 2);
  },

  async "small calls do not starve a call that has to run alone, and other people's do not wait for it"(world) {
    const small = short({ max_tokens: 2000 });
    await world.openAccount({ ...ofKey(100), ...ofPerson(2) }, 300);
    for (const [body, user, sent] of [
      [small, "ada", 1],
      [withPdf(), "ada", 1],
      [small, "ada", 1],
      [small, "bob", 2],
      [short(), "cleo", 3],
    ]) {
      world.send(body, { user });
      assert.equal(await world.decided(), sent);
    }
    assert.equal((await world.send(short({ max_tokens: 100000 }))).status, 402, "a hopeless call is told at once");
    world.held.shift()();
    await until(() => world.bill.length === 4, "the next of Ada's calls is sent");
    assert.ok(world.bill[3].usd > 0.5);
    world.send(short(), { user: "dan" });
    await until(() => world.bill.length === 5, "a colleague is served beside it");
    assert.equal((await finish(world, 2)).served, 6);
  },
};

const exact = {
  async "20 longest answers under an exact 10 are billed at most 10"(world) {
    await world.openAccount(ofKey(10), LONGEST_TOKENS);
    await longestAnswers(world, 10);
  },

  async "16 short calls under an exact 50 are whole"(world) {
    await world.openAccount(ofKey(50));
    await assertWhole(world, 16, short(), 2);
  },
};

const overTime = {
  async "20 longest answers under 10 are billed at most 20 on a second day too"(world) {
    await world.openAccount(ofKey(10), LONGEST_TOKENS);
    const { hold } = world;
    await longestAnswers(world, 20);
    await world.pass(86400, 0);
    Object.assign(world, { hold, bill: [] });
    await longestAnswers(world, 20);
  },

  async "small calls stay behind a call that has to run alone, until it has waited in vain"(world) {
    await world.openAccount(ofKey(2), 300);
    for (const body of [short({ max_tokens: 2000 }), withPdf({ stream: true })]) await world.sendTogether(1, body);
    await world.pass(10, 1);
    await world.sendTogether(1, short({ max_tokens: 2000 }));
    await world.pass(100, 2);
    assert.equal(world.bill.length, 1);
    await world.pass(116, 0);
    assert.match((await world.calls[1]).text, /Try again when those requests have ended/);
    await until(() => world.bill.length === 2, "the small call is sent");
    await world.release();
  },
};

async function sendTurns(world, count, turn) {
  for (let i = 0; i < count; i++) world.send(turn());
  await world.decided();
  const sent = world.held.length;
  for (const { status, text } of await world.release()) assert.equal(status, 200, text);
  assert.ok(
    world.bill.every(({ limit }) => limit >= LONGEST_TOKENS),
    tell({ sent, billUsd: world.billUsd }),
  );
  return sent;
}

const agents = {
  async "a person with 50 left runs 16 subagents of Opus with 120 kB each, and none waits"(world) {
    for (const runs of [undefined, { budget_usd: 50 }]) {
      await world.openAccount({ ...ofPerson(50), key: { runs } });
      assert.equal(await sendTurns(world, 16, claudeCode), 16);
    }
  },

  async "16 subagents under 10 are whole, and go in at most four waves"(world) {
    await world.openAccount(ofKey(10));
    assert.ok((await sendTurns(world, 16, claudeCode)) >= 4);
  },
};

const counted = {
  async "prompts are counted only when their bounds would make them wait"(world) {
    await world.openAccount(ofKey(50));
    for (let i = 0; i < 5; i++) {
      world.send(codex(500));
      await world.decided();
    }
    assert.equal(world.countQueries, 0);
    assert.equal(await sendTurns(world, 1, () => codex(500)), 6);
    assert.equal(world.countQueries, 1);
  },
};

const batches = {
  async "of batches of 25 and 4 longest answers under 5, one is accepted, and it can be billed at most 10"(world) {
    const longest = (count) => many(count, (id) => line(id, { model: "long", max_tokens: undefined }));
    await refuses(world.submit("app", longest(25)), 402, /budget_exceeded/);
    const { id } = await world.submit("app", longest(4));
    await refuses(world.submit("app", longest(4)), 402, /budget_exceeded/);
    world.provider.end(id, { usage: { input: 10, output: LONGEST_TOKENS } });
    await world.openai("app").batches.retrieve(id);
    await world.booked("app");
    const billUsd = (4 * (10 * 5 + LONGEST_TOKENS * 30)) / 2e6;
    assert.equal((await world.budget("app")).spent_usd, billUsd, tell({ billUsd }));
  },
};

export const suites = [
  { name: "the rule on one node", open: (build) => openBilling(build, null, 1), tests: { ...anywhere, ...onOneNode } },
  { name: "the rule on three nodes", open: (build) => openBilling(build, null, 3), tests: anywhere },
  { name: "the rule under exact limits", open: (build) => openBilling(build, "worst_case", 1), tests: exact },
  { name: "the rule over time", open: openBillingWithClock, tests: overTime },
  { name: "the rule for agents", open: (build) => openParallelTurns(build, 1), tests: { ...agents, ...counted } },
  { name: "the rule for agents on three nodes", open: (build) => openParallelTurns(build, 3), tests: agents },
  {
    name: "the rule for batches",
    open: (build) => openBatchWorld(build, { app: "budget: { monthly_usd: 5 }" }),
    tests: batches,
  },
];
