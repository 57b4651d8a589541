// Budgets against a provider that keeps its own bill. It reasons unseen, finishes what it has received, and ignores a limit
// where the real one does.
import assert from "node:assert/strict";
import { admin, receiptsTagged } from "../support/admin.mjs";
import {
  booksOf,
  chatAnswer,
  chatEnd,
  chatUsage,
  claudeEnd,
  claudeText,
  claudeThought,
  hangUp,
  judge,
  limitOf,
  named,
  openAccount,
  waitingCount,
} from "../support/billed.mjs";
import { eventually, startGateway, until } from "../support/harness.mjs";
import { EVENTS, chunk, event, openScripted } from "../support/scripted_world.mjs";

const PRICE = "price: { input: 1, cached_input: 0.1, output: 10 }";
const AT_ONCE = ", output_tokens_per_second: 1000000"; // of a provider that reasons in no time
const provider = (name, kind, more = "") =>
  `{ name: ${name}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ api_key: ${name} }]${more} }`;
const CONFIGURATION = `drain_timeout_ms: 100
providers:
  - ${provider("openai", "openai")}
  - ${provider("instant", "openai", AT_ONCE)}
  - ${provider("hasty", "openai", `${AT_ONCE}, timeouts: { head_ms: 100, first_token_ms: 100 }`)}
  - ${provider("xai", "xai")}
  - ${provider("anthropic", "anthropic")}
  - ${provider("gemini", "gemini")}
models:
  - { id: thinker, provider: instant, upstream_model: gpt-5, ${PRICE} }
  - { id: writer, provider: openai, upstream_model: gpt-4o, ${PRICE} }
  - { id: hosted, provider: openai, upstream_model: gpt-4.1, hosted: true, ${PRICE} }
  - { id: hasty, provider: hasty, upstream_model: gpt-5, ${PRICE} }
  - { id: hasty-own, provider: hasty, upstream_model: gpt-5-mini, fallback: [hosted], ${PRICE} }
  - { id: hasty-hosted, provider: hasty, upstream_model: gpt-5-nano, hosted: true, fallback: [writer], ${PRICE} }
  - { id: new, provider: openai, upstream_model: a-model-of-next-year, ${PRICE} }
  - { id: declared, provider: openai, upstream_model: our-deployment, capabilities: [chat, streaming, reasoning], ${PRICE} }
  - { id: grok, provider: xai, upstream_model: grok-4-fast-reasoning, max_output_tokens: 4000, ${PRICE} }
  - { id: claude, provider: anthropic, upstream_model: claude-sonnet-4-5, ${PRICE} }
  - { id: gemini, provider: gemini, upstream_model: gemini-2.5-pro, ${PRICE} }
`;
const CHAT = "/v1/chat/completions",
  PROMPT_BOUND_TOKENS = 200,
  messages = [{ role: "user", content: "Think." }];
const usd = (promptTokens, outputTokens) => (promptTokens + 10 * outputTokens) / 1e6;

// Bills a request that wants `tokens` of output, nearly all unseen, and returns its usage.
function think(account, body, tokens) {
  const output = Math.min(tokens, limitOf(body));
  account.billUsd += usd(10, output);
  return chatUsage(10, output, output - 1);
}

// The same for a request that is cut. The gateway takes one that is `dropped` without a response to be free.
function thinkInVain(account, body, tokens, dropped = false) {
  const output = think(account, body, tokens).completion_tokens;
  account.unseenUsd += usd(dropped ? 10 : 0, output);
  account.uncoveredUsd += dropped ? usd(10, output) : 0;
  account.mayHoldUsd += usd(PROMPT_BOUND_TOKENS, limitOf(body));
}

// Calls one after the other, until the budget refuses.
async function askUntilRefused(world, account, most, body) {
  while (account.calls < most) {
    const { status, text } = await world.ask(CHAT, { messages, ...body }, account.options);
    if (status === 402) return;
    assert.ok([200, 502, 504].includes(status), text);
    account.calls++;
  }
}

const claudeStart = named("message_start", {
  message: {
    id: "msg_1",
    type: "message",
    role: "assistant",
    content: [],
    usage: { input_tokens: 10, cache_read_input_tokens: 50000, output_tokens: 1 },
  },
});
const TURN = {
  model: "claude",
  stream: true,
  max_tokens: 64000,
  messages: [{ role: "user", content: "word ".repeat(40000) }],
};
const CACHED_PROMPT_USD = usd(10 + 5000, 0);

const cut = {
  async "streams whose client hangs up at the first text, after hidden reasoning, are read on to their usage"(world) {
    const account = await openAccount(world, 1);
    for (let i = 0; i < 60; i++) {
      const call = await hangUp(
        world,
        account,
        CHAT,
        { model: "thinker", messages, stream: true, max_completion_tokens: 8001 },
        chunk({ content: "Hi" }),
      );
      if (!call) break;
      call.response.end(chatEnd(think(account, call.body, 8001)));
      await receiptsTagged(world, `${account.tag}&limit=1000`, account.calls);
    }
    assert.ok((await judge(world, account)).exact);
  },

  async "cancelled background responses are too"(world) {
    const account = await openAccount(world, 1),
      open = [];
    const object = { id: "resp_1", object: "response", model: "gpt-5", output: [] };
    await world.answer((call, response) => {
      response
        .writeHead(200, EVENTS)
        .write(named("response.created", { response: { ...object, status: "in_progress" } }));
      open.push({ ...call, response });
      return response;
    });
    const request = { model: "thinker", input: "Think.", background: true, max_output_tokens: 8000 };
    const asked = [];
    while (asked.length < 30 && !(await waitingCount(world))) {
      asked.push(world.ask("/v1/responses", request, account.options));
      await eventually(
        async () => open.length + (await waitingCount(world)) === asked.length,
        "the call to run or wait",
      );
    }
    const ids = (await Promise.all(asked)).map(({ json }) => json.id);
    const cancel = async (id) =>
      assert.equal((await world.ask(`/v1/responses/${id}/cancel`, {}, account.options)).json.status, "cancelled");
    const cancelWaiting = async (id) => {
      await cancel(id);
      await until(async () => !(await waitingCount(world)), "the waiting response to end");
    };
    // The last one waits for money in the background, and would take what the others free.
    await cancelWaiting(ids.pop());
    assert.ok(ids.length > 0 && ids.length < 29, `the budget admitted ${ids.length} of 30`);
    for (const id of ids) await cancel(id);
    // The gateway looks at each response once a second. It has seen those cancellations when it has seen a later one.
    asked.push(world.ask("/v1/responses", request, account.options));
    await cancelWaiting((await asked.at(-1)).json.id);
    for (const { body, response } of open) {
      const usage = { input_tokens: 10, output_tokens: think(account, body, 8000).completion_tokens };
      const last = { ...object, status: "incomplete", incomplete_details: { reason: "max_output_tokens" }, usage };
      response.end(body.stream ? named("response.incomplete", { response: last }) : undefined);
    }
    account.calls = asked.length;
    const { exact, receipts } = await judge(world, account);
    assert.ok(exact);
    for (const { status, error } of receipts) assert.deepEqual([status, error?.code], [499, "cancelled"]);
  },

  async "a background stream whose client leaves before it has the id is cancelled"(world) {
    const account = await openAccount(world, 1),
      request = { model: "writer", input: "Write.", background: true, stream: true };
    const { response } = await hangUp(world, account, "/v1/responses", request);
    const last = { id: "resp_1", status: "completed", output: [], usage: { input_tokens: 10, output_tokens: 100 } };
    account.billUsd += usd(10, 100);
    response.writeHead(200, EVENTS).end(named("response.completed", { response: last }));
    const { receipts } = await judge(world, account);
    assert.deepEqual([receipts[0].status, receipts[0].error.code], [499, "cancelled"]);
  },

  async "a call that a timeout ends, or whose connection breaks, is marked incomplete, and the rest of its bill is held"(
    world,
  ) {
    const endings = [
      ["hasty", false, () => {}],
      ["hasty", true, () => {}],
      ["thinker", false, (response) => setTimeout(() => response.destroy(), 600), true],
      [
        "thinker",
        true,
        (response) => response.writeHead(200, EVENTS).write(chunk({ content: "Hi" }), () => response.destroy()),
      ],
    ];
    for (const [model, stream, end, dropped] of endings) {
      const account = await openAccount(world, 1);
      await world.answer(({ body }, response) => (thinkInVain(account, body, 30000, dropped), end(response), response));
      await askUntilRefused(world, account, 4, { model, stream, max_completion_tokens: 30000 });
      const { exact, receipts } = await judge(world, account);
      assert.ok(!exact);
      for (const { cost } of receipts)
        assert.ok(cost.attempts?.every(({ total_usd: usd }) => usd > 0) ?? true, JSON.stringify(cost));
    }
  },

  async "so are calls that outlast a drain, after the next start"(world) {
    const account = await openAccount(world, 1),
      body = { model: "thinker", max_completion_tokens: 30000 };
    await world.answer((call, response) => (thinkInVain(account, call.body, 30000), response));
    const calls = [1, 2, 3].map(() => world.ask(CHAT, { ...body, messages }, account.options).catch(() => {}));
    await eventually(() => world.calls.length === calls.length, "the calls to reach the provider");
    await Promise.all([world.gateway.stop(), ...calls]);
    account.calls = calls.length;
    world.gateway = await startGateway(world.build, world);
    await world.answer((call) => [200, chatAnswer(think(account, call.body, 30000))]);
    await askUntilRefused(world, account, 10, body);
    await judge(world, account);
  },

  async "a provider that bills a call and ends its reused connection at once is asked again within the budget"(world) {
    for (const end of ["destroy", "resetAndDestroy"]) {
      const account = await openAccount(world, 1),
        used = new Set();
      await world.answer(({ body }, response) => {
        const { socket } = response;
        if (used.has(socket)) return (thinkInVain(account, body, 30000, true), socket[end](), response);
        used.add(socket);
        return [200, chatAnswer(think(account, body, 30000))];
      });
      await askUntilRefused(world, account, 10, { model: "thinker", max_completion_tokens: 30000 });
      assert.ok((await judge(world, account)).receipts.some(({ status, cost }) => status === 200 && cost.incomplete));
    }
  },

  async "a timeout stays unaccounted at its own payer when a fallback of another serves"(world) {
    await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 1, reference: "first" });
    for (const model of ["hasty-own", "hasty-hosted"]) {
      const account = await openAccount(world, 1);
      await world.answer(({ body }, response) => {
        if (world.calls.length === 1) return (thinkInVain(account, body, 30000), response);
        return [200, chatAnswer(think(account, body, 30000))];
      });
      await askUntilRefused(world, account, 1, { model, max_completion_tokens: 30000 });
      const { receipts } = await judge(world, account);
      assert.equal(receipts[0].status, 200);
      const balance = (await world.ask("/v1/balance", undefined, { ...account.options, method: "GET" })).json;
      assert.equal(balance.unaccounted_usd > 0, model === "hasty-hosted", model);
    }
  },

  async "an error status holds nothing"(world) {
    const account = await openAccount(world, 1);
    await world.answer(() => [500, { error: { message: "Something broke." } }]);
    await askUntilRefused(world, account, 4, { model: "thinker", max_completion_tokens: 30000 });
    const { receipts, receiptsUsd, heldUsd } = await booksOf(world, account);
    assert.deepEqual([receipts.length, receiptsUsd, heldUsd, receipts[0].cost.incomplete], [4, 0, 0, false]);
  },

  async "a client without a budget that leaves pays the provider's usage"(world) {
    const account = await openAccount(world);
    const call = await hangUp(world, account, CHAT, { model: "writer", messages });
    call.response
      .writeHead(200, { "content-type": "application/json" })
      .end(JSON.stringify(chatAnswer(think(account, call.body, 16000))));
    assert.ok((await judge(world, account)).exact);
  },

  async "so does one whose stream has finished, or whose model is declared to reason"(world) {
    for (const [model, reason] of [
      ["writer", "stop"],
      ["declared", null],
    ]) {
      const account = await openAccount(world);
      const call = await hangUp(
        world,
        account,
        CHAT,
        { model, messages, stream: true },
        chunk({ content: "Hi" }, reason),
      );
      call.response.end(chatEnd(think(account, call.body, 16000)));
      assert.ok((await judge(world, account)).exact, model);
    }
  },
};

const shown = {
  async "a stream that shows all of its output is stopped when its client leaves"(world) {
    const streams = [
      [
        CHAT,
        { model: "writer", messages, stream: true, max_tokens: 16000 },
        chunk({ content: "Hello" }),
        usd(10, 0),
        100,
      ],
      ["/v1/messages", TURN, claudeStart + claudeText(0), CACHED_PROMPT_USD, 100],
      ["/v1/messages", TURN, claudeStart + claudeThought(3000) + claudeText(1), CACHED_PROMPT_USD, 1000],
    ];
    for (const [target, body, opening, promptUsd, outputTokens] of streams) {
      const account = await openAccount(world, 5),
        { response } = await hangUp(world, account, target, body, opening);
      await eventually(() => response.destroyed, "the provider's connection to close");
      const billUsd = promptUsd + usd(0, outputTokens);
      Object.assign(account, { billUsd, unseenUsd: usd(0, outputTokens - 1) });
      const { receiptsUsd, exact } = await judge(world, account);
      assert.ok(!exact && receiptsUsd <= billUsd && receiptsUsd >= billUsd - usd(10, 1000), `${receiptsUsd}`);
    }
  },

  async "a stream that is left while Claude thinks is stopped at its first text"(world) {
    const account = await openAccount(world, 5),
      { response } = await hangUp(world, account, "/v1/messages", TURN, claudeStart + claudeThought(0));
    response.write(
      named("content_block_delta", { index: 0, delta: { type: "signature_delta", signature: "A".repeat(3000) } }) +
        named("content_block_stop", { index: 0 }) +
        claudeText(1),
    );
    await eventually(() => response.destroyed, "the provider's connection to close");
  },

  async "one whose provider has begun a search is read on, since the findings count as input"(world) {
    const account = await openAccount(world, 5),
      search = { type: "server_tool_use", id: "srvtoolu_1", name: "web_search", input: {} },
      searched =
        named("content_block_start", { index: 0, content_block: search }) + named("content_block_stop", { index: 0 }),
      { response } = await hangUp(world, account, "/v1/messages", TURN, claudeStart + searched + claudeText(1));
    response.end(claudeEnd(1, 100));
    account.billUsd = CACHED_PROMPT_USD + usd(0, 100);
    assert.ok((await judge(world, account)).exact);
  },

  async "so is one at Gemini, which bills its whole answer"(world) {
    const said = (candidatesTokenCount, finishReason) =>
      event({
        candidates: [{ content: { role: "model", parts: [{ text: "Hello" }] }, finishReason }],
        usageMetadata: { promptTokenCount: 10, candidatesTokenCount, totalTokenCount: 10 + candidatesTokenCount },
      });
    const account = await openAccount(world, 5),
      { response } = await hangUp(world, account, CHAT, { model: "gemini", messages, stream: true }, said(1));
    response.end(said(8000, "STOP"));
    account.billUsd = usd(10, 8000);
    assert.ok((await judge(world, account)).exact);
  },

  async "a signature that is too short to hold the thoughts bounds nothing"(world) {
    const account = await openAccount(world, 5);
    const { response } = await hangUp(
      world,
      account,
      "/v1/messages",
      TURN,
      claudeStart + claudeThought(36) + claudeText(1),
    );
    response.end(claudeEnd(1, 8000));
    account.billUsd = CACHED_PROMPT_USD + usd(0, 8000);
    assert.ok((await judge(world, account)).exact);
  },
};

// The provider answers none of the calls until each has been sent, waits or is refused.
async function race(world, account, count, body, answer) {
  const decided = Promise.withResolvers();
  let ended = 0;
  await world.answer(async (call) => {
    account.calls++;
    await decided.promise;
    return answer(call.body);
  });
  const calls = Array.from({ length: count }, () => world.ask(CHAT, body, account.options).finally(() => ended++));
  await eventually(
    async () => account.calls + ended + (await waitingCount(world)) === count,
    "all calls to be decided",
  );
  decided.resolve();
  await Promise.all(calls);
  assert.ok((await judge(world, account)).exact);
}

const reserved = {
  async "streams without a limit to a model that the catalog lacks, or whose text comes in one event"(world) {
    for (const model of ["new", "writer"]) {
      const account = await openAccount(world, 1);
      await race(world, account, 40, { model, messages, stream: true }, (body) => {
        const usage = think(account, body, model === "new" ? 20000 : 16000);
        if (model === "writer") usage.completion_tokens_details.reasoning_tokens = 0;
        return [
          200,
          chunk({ content: "a".repeat(model === "new" ? 1 : usage.completion_tokens) }) + chatEnd(usage),
          EVENTS,
        ];
      });
    }
  },

  async "calls at xAI, whose limit leaves reasoning out"(world) {
    const account = await openAccount(world, 0.2);
    await race(world, account, 60, { model: "grok", messages, max_tokens: 200 }, () => [
      200,
      chatAnswer(think(account, {}, 2000)),
    ]);
  },

  async "a prompt or a file beyond the catalog's window"(world) {
    const file = [{ type: "document", source: { type: "base64", media_type: "application/pdf", data: "JVBERi0=" } }];
    for (const content of ["x".repeat(750000), file])
      for (const [budgetUsd, status] of [
        [0.7, 402],
        [10, 200],
      ]) {
        const account = await openAccount(world, budgetUsd);
        await world.answer();
        const options = { ...account.options, headers: { "anthropic-beta": "context-1m-2025-08-07" } };
        const answer = await world.ask(
          "/v1/messages",
          { model: "claude", max_tokens: 100, messages: [{ role: "user", content }] },
          options,
        );
        assert.equal(answer.status, status, `750,000 tokens cost at least 0.75 USD, and the budget is ${budgetUsd}`);
      }
  },
};

const open = (build) => openScripted(build, `reservations: worst_case\n${CONFIGURATION}`);

export const suites = [
  { name: "the provider's bill, for calls that are cut", open, tests: cut },
  {
    name: "the provider's bill, for streams that show their output",
    open: (build) => openScripted(build, CONFIGURATION),
    tests: shown,
  },
  { name: "the provider's bill, against reservations", open, tests: reserved },
];
