// A call with a file ends without its provider's count. What is booked is judged both ways by the provider's own bill.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import {
  booksOf,
  chatAnswer,
  chatEnd,
  chatUsage,
  hangUp,
  judge,
  openAccount,
  waitingCount,
} from "../support/billed.mjs";
import { code } from "../support/caching_provider.mjs";
import { until } from "../support/harness.mjs";
import { pdfOf } from "../support/pdf.mjs";
import { EVENTS, chunk, openScripted } from "../support/scripted_world.mjs";
import { CHAT, openTimed } from "../support/timed_world.mjs";

const PRICE = "price: { input: 5, cached_input: 0.5, output: 30 }";
const CONFIGURATION = `providers:
  - { name: openai, kind: openai, base_url: ORIGIN/v1, credentials: [{ api_key: up }] }
  - { name: hasty, kind: openai, base_url: ORIGIN/v1, credentials: [{ api_key: up }], timeouts: { head_ms: 100, first_token_ms: 100 } }
models:
  - { id: thinker, provider: openai, upstream_model: gpt-5.5, ${PRICE} }
  - { id: resold, provider: openai, upstream_model: gpt-5.5, hosted: true, ${PRICE} }
  - { id: narrow, provider: openai, upstream_model: up, context_window: 20000, max_output_tokens: 1000, ${PRICE} }
  - { id: hasty, provider: hasty, upstream_model: gpt-5.5, ${PRICE} }
`;

const PAGE_TOKENS = 1800,
  HELLO = chunk({ content: "Hello" });
const usdOf = (prompt, output = 0) => (prompt * 5 + output * 30) / 1e6;
const says = (role, content) => ({ role, content });
const shows = (file) => says("user", [{ type: "file", file }]);
const chat = (messages, more) => ({ model: "thinker", stream: true, max_tokens: 1000, messages, ...more });
const pdfChat = (pageCount, shape, more) =>
  chat([shows({ filename: "a.pdf", file_data: pdfOf(pageCount, shape) })], more);

const breaks = (response) => (response.writeHead(200, EVENTS).write(HELLO, () => response.destroy()), response);
const hangs = (response) => response;

// The provider bills `promptUsd` for each request, and then does `end`. Resolves with the status.
async function ask(world, account, body, promptUsd, end) {
  await world.answer((_, response) => ((account.billUsd += promptUsd), end(response)));
  const { status } = await world.ask(CHAT, body, account.options);
  account.calls += status !== 402;
  return status;
}

async function crash(world, account, body, promptUsd) {
  const billUsd = account.billUsd,
    asked = ask(world, account, body, promptUsd, hangs).catch(() => account.calls++);
  await until(() => account.billUsd > billUsd, "the provider has the call");
  await Promise.all([world.crash(), asked]);
}

const ENDINGS = {
  "a broken stream": (world, account, body, usd) => ask(world, account, body, usd, breaks),
  "a timeout": (world, account, body, usd) => ask(world, account, { ...body, model: "hasty" }, usd, hangs),
  "a response without usage": (world, account, body, usd) =>
    ask(world, account, { ...body, stream: false }, usd, () => [200, chatAnswer()]),
  "a crash": crash,
};

const cut = {
  ...Object.fromEntries(
    Object.entries(ENDINGS).map(([name, end]) => [
      `${name} is booked by the pages of its PDF, whatever its size`,
      async (world) => {
        for (const [budgetUsd, pageCount, shape] of [
          [50, 1, { pageBytes: 2000000 }],
          [50, 12, {}],
          [50, 60, { compressed: true }],
          [50, 10, { compressed: true, glyphCount: 280 }],
          [undefined, 60, { pageBytes: 20000 }],
        ]) {
          const account = await openAccount(world, budgetUsd);
          await end(world, account, pdfChat(pageCount, shape), usdOf(pageCount * PAGE_TOKENS));
          assert.ok(!(await judge(world, account)).exact);
        }
      },
    ]),
  ),

  async "a file that is only named is booked at 32,000 tokens, but at no more than the model reads"(world) {
    for (const [model, tokens] of Object.entries({ thinker: 32000, narrow: 20000 }))
      for (const end of [ENDINGS["a broken stream"], crash]) {
        const account = await openAccount(world, 50);
        await end(world, account, chat([shows({ file_id: "file-a" })], { model }), usdOf(tokens));
        const [{ execution }] = (await judge(world, account)).receipts;
        assert.ok(Math.abs(execution.tokens.prompt - tokens) < 50, `${execution.tokens.prompt}`);
      }
  },

  async "once the provider has counted it, that count is booked"(world) {
    for (const tokens of [900, 200000])
      for (const end of [ENDINGS["a broken stream"], crash]) {
        const account = await openAccount(world, 50),
          first = [shows({ file_id: "file-a" })];
        await ask(world, account, chat(first), usdOf(tokens, 1), () => [
          200,
          HELLO + chatEnd(chatUsage(tokens, 1, 0)),
          EVENTS,
        ]);
        await end(world, account, chat([...first, says("assistant", "Hello"), says("user", "More.")]), usdOf(tokens));
        await judge(world, account);
      }
  },

  async "a PDF that is new in a conversation is not taken for cached"(world) {
    const account = await openAccount(world, 50),
      first = [says("user", code(12000))],
      [pdf] = pdfChat(60).messages;
    await ask(world, account, chat(first), usdOf(3000, 1), () => [200, HELLO + chatEnd(chatUsage(3000, 1, 0)), EVENTS]);
    await ask(world, account, chat([...first, says("assistant", "Hello"), pdf]), usdOf(300 + 60 * PAGE_TOKENS), breaks);
    await judge(world, account);
  },

  async "broken streams get past no budget"(world) {
    const account = await openAccount(world, 1);
    while (account.calls < 45 && (await ask(world, account, pdfChat(55), usdOf(55 * PAGE_TOKENS), breaks)) !== 402)
      await booksOf(world, account);
    console.log(`${account.calls} broken streams under 1 USD: billed ${account.billUsd.toFixed(2)}`);
    assert.ok(account.billUsd <= 2);
  },

  async "and a balance pays for them"(world) {
    const account = await openAccount(world);
    await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 30, reference: "first" });
    for (let i = 0; i < 4; i++)
      await ask(world, account, pdfChat(55, {}, { model: "resold" }), usdOf(55 * PAGE_TOKENS), breaks);
    const { receiptsUsd } = await judge(world, account);
    await until(async () => {
      const { used_usd } = (await admin(world, "GET", "/admin/workspaces/default/balance")).json;
      return Math.abs(used_usd - receiptsUsd) < 1e-6;
    }, "the balance has paid");
  },
};

// Presses Stop on a PDF while the model reasons, and asks again. Resolves once that call waits.
async function stopAndAskAgain(world, account) {
  const stopped = (await hangUp(world, account, CHAT, pdfChat(2, {}, { max_tokens: undefined }))).response;
  await world.answer(() => [200, HELLO + chatEnd(chatUsage(2 * PAGE_TOKENS, 1, 0)), EVENTS]);
  const asked = world.ask(CHAT, pdfChat(2), account.options);
  account.billUsd += usdOf(2 * PAGE_TOKENS, 1);
  account.calls++;
  await until(() => waitingCount(world), "the next call waits");
  return { stopped, asked };
}

const inTheWay = {
  async "a stopped call that runs alone gives way after 5 s, and is booked with its hidden reasoning"(world) {
    const account = await openAccount(world, 7),
      { stopped, asked } = await stopAndAskAgain(world, account);
    await world.pass(6);
    assert.equal((await asked).status, 200);
    await until(() => stopped.destroyed, "the gateway hangs up");
    account.billUsd += usdOf(2 * PAGE_TOKENS, 6 * 55);
    await judge(world, account);
  },

  async "while no call waits, it is read on to its count"(world) {
    const account = await openAccount(world, 7),
      { response } = await hangUp(world, account, CHAT, pdfChat(2, {}, { max_tokens: undefined }));
    await world.pass(300);
    response.writeHead(200, EVENTS).end(HELLO + chatEnd(chatUsage(2 * PAGE_TOKENS, 20000, 19999)));
    account.billUsd += usdOf(2 * PAGE_TOKENS, 20000);
    assert.ok((await judge(world, account)).exact);
  },

  async "a caller gets only three such estimates in a row"(world) {
    const account = await openAccount(world, 7);
    for (let i = 0; i < 4; i++) {
      const { stopped, asked } = await stopAndAskAgain(world, account);
      await world.pass(20);
      if (i === 3) stopped.writeHead(200, EVENTS).end(HELLO + chatEnd(chatUsage(2 * PAGE_TOKENS, 1, 0)));
      assert.equal((await asked).status, 200);
    }
    assert.equal((await booksOf(world, account)).receipts.filter(({ cost }) => cost.incomplete).length, 3);
  },
};

export const suites = [
  {
    name: "cut calls with files",
    open: (build) => openScripted(build, `reservations: estimate\n${CONFIGURATION}`),
    tests: cut,
  },
  {
    name: "stopped calls with files",
    open: (build) => openTimed(build, `reservations: estimate\n${CONFIGURATION}`),
    tests: inTheWay,
  },
];
