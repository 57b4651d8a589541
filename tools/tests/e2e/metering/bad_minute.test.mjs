// A provider's trouble under an agent's exact budget: only a crash leaves money blocked.
import assert from "node:assert/strict";
import { admin } from "../support/admin.mjs";
import { booksOf, claudeEnd, claudeText, claudeThought, judge, named, openAccount } from "../support/billed.mjs";
import { eventually, startGateway } from "../support/harness.mjs";
import { EVENTS, openScripted } from "../support/scripted_world.mjs";

const PRICE = "price: { input: 4, cached_input: 0.2, cache_write: 5, output: 20 }",
  LIMIT_TOKENS = 128000,
  DAY_USD = 50;
const provider = (name, kind, more = "") =>
  `{ name: ${name}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ api_key: ${name} }]${more} }`;
const CONFIGURATION = `reservations: worst_case
drain_timeout_ms: 100
providers:
  - ${provider("anthropic", "anthropic")}
  - ${provider("hasty", "anthropic", ", timeouts: { idle_ms: 200 }")}
  - ${provider("quick", "anthropic", ", output_tokens_per_second: 1000000")}
  - ${provider("openai", "openai")}
models:
  - { id: opus, provider: anthropic, upstream_model: claude-opus-5-5, ${PRICE} }
  - { id: resold, provider: anthropic, upstream_model: claude-opus-5-5, hosted: true, ${PRICE} }
  - { id: hasty, provider: hasty, upstream_model: claude-opus-5-5, ${PRICE} }
  - { id: quick, provider: quick, upstream_model: claude-opus-5-5, ${PRICE} }
  - { id: gpt, provider: openai, upstream_model: gpt-5.1, ${PRICE} }
`;
const PROMPT = "word ".repeat(24000),
  PROMPT_TOKENS = PROMPT.length / 4;
const usd = (promptTokens, outputTokens) => (4 * promptTokens + 20 * outputTokens) / 1e6;
const WHOLE_USD = usd(0, LIMIT_TOKENS),
  PROMPT_BOUND_USD = (5 * (PROMPT.length + 1000)) / 1e6;
const turn = (model, more) => ({
  model,
  stream: true,
  max_tokens: LIMIT_TOKENS,
  messages: [{ role: "user", content: PROMPT }],
  ...more,
});
const thinking =
  named("message_start", {
    message: {
      id: "msg_1",
      type: "message",
      role: "assistant",
      content: [],
      usage: { input_tokens: PROMPT_TOKENS, output_tokens: 1 },
    },
  }) + claudeThought(0);
const overloaded = named("error", { error: { type: "overloaded_error", message: "Overloaded" } });
const isCount = ({ path }) => /count_tokens|input_tokens/.test(path);
const counted = [200, { input_tokens: PROMPT_TOKENS }];

// What so many streams can have written since `beganMs`, at a token a millisecond and with the time that a stop takes.
const inTimeUsd = (beganMs, { atOnce = 1, count = atOnce }) =>
  usd(0, atOnce * (performance.now() - beganMs) + count * 300);

function ask(world, account, body, target = "/v1/messages") {
  account.calls++;
  return world.ask(target, body, account.options);
}

// The provider begins to think, and bills the prompt and a few tokens.
function think(account, response) {
  account.billUsd += usd(PROMPT_TOKENS, 20);
  return response.writeHead(200, EVENTS);
}

async function failThenServe(world, account, model, times) {
  for (let i = 0; i < times; i++) {
    await world.answer((call, response) =>
      isCount(call) ? counted : think(account, response).end(thinking + overloaded),
    );
    assert.match((await ask(world, account, turn(model))).text, /overloaded/i);
  }
  await world.answer((call, response) =>
    isCount(call)
      ? counted
      : think(account, response).end(
          thinking + named("content_block_stop", { index: 0 }) + claudeText(1) + claudeEnd(1, 20),
        ),
  );
  assert.match((await ask(world, account, turn(model))).text, /message_stop/, "the next try is served");
}

// Eight streams that have begun. `end` cuts them, and starts the gateway again.
async function cutEight(world, account, end, model = "opus") {
  let begun = 0;
  await world.answer((call, response) =>
    isCount(call) ? counted : (think(account, response).write(thinking, () => begun++), response),
  );
  const calls = Array.from({ length: 8 }, () =>
    world.ask("/v1/messages", turn(model), account.options).catch(() => {}),
  );
  await eventually(() => begun === calls.length, "the streams to begin");
  await Promise.all([end(), ...calls]);
  world.gateway = await startGateway(world.build, world);
}

// A connection that ends sooner may have been idle.
const hangUpLater = (response) => (setTimeout(() => response.destroy(), 600), response);

const heldOf = async (world, account) =>
  (await admin(world, "GET", "/admin/budgets")).json.data.find(({ id }) => id === account.id).unaccounted_usd;

const tests = {
  async "twenty errors while the model thinks cost the day what they are billed"(world) {
    const account = await openAccount(world, DAY_USD),
      beganMs = performance.now();
    await failThenServe(world, account, "opus", 20);
    account.mayHoldUsd = inTimeUsd(beganMs, { count: 20 });
    assert.ok(Math.abs((await judge(world, account)).receiptsUsd / account.billUsd - 1) < 0.1);
  },

  async "a provider that hangs up without a response blocks nothing, and is asked again"(world) {
    for (const stream of [true, false]) {
      const account = await openAccount(world, 5);
      await world.answer((call, response) => (isCount(call) ? counted : hangUpLater(response)));
      await ask(world, account, turn("opus", { stream }));
      const { heldUsd, receipts } = await booksOf(world, account);
      assert.deepEqual([heldUsd, receipts[0].fallback.attempts.length, receipts[0].cost.incomplete], [0, 3, true]);
    }
  },

  async "nor does a timeout"(world) {
    const account = await openAccount(world, DAY_USD),
      beganMs = performance.now();
    await world.answer((_, response) => (think(account, response).write(thinking), response));
    await ask(world, account, turn("hasty"));
    account.mayHoldUsd = inTimeUsd(beganMs, { count: world.calls.length });
    await judge(world, account);
  },

  async "nor a stop"(world) {
    const account = await openAccount(world, DAY_USD),
      beganMs = performance.now();
    await cutEight(world, account, () => world.gateway.stop());
    Object.assign(account, { calls: 8, mayHoldUsd: inTimeUsd(beganMs, { atOnce: 8 }) });
    await judge(world, account);
  },

  async "a crash holds the prompts, and the time until the next start"(world) {
    const account = await openAccount(world, DAY_USD),
      beganMs = performance.now();
    await cutEight(world, account, () => world.gateway.kill());
    const heldUsd = await heldOf(world, account);
    assert.ok(
      heldUsd >= account.billUsd && heldUsd <= 8 * PROMPT_BOUND_USD + inTimeUsd(beganMs, { atOnce: 8 }),
      `${heldUsd} USD are held`,
    );
    await world.gateway.kill();
    world.gateway = await startGateway(world.build, world);
    assert.equal(await heldOf(world, account), heldUsd, "a further start changes nothing");
  },

  async "a crash holds all of a call that does not stream, also beside a stream that has ended"(world) {
    const account = await openAccount(world, DAY_USD);
    await failThenServe(world, account, "opus", 1);
    await world.answer((_, response) => response);
    const call = world.ask("/v1/messages", turn("opus", { stream: false }), account.options).catch(() => {});
    await eventually(() => world.calls.length, "the call to reach the provider");
    await Promise.all([world.gateway.kill(), call]);
    world.gateway = await startGateway(world.build, world);
    assert.ok((await heldOf(world, account)) > WHOLE_USD);
  },

  async "and all of a stream whose provider is said to write faster"(world) {
    const account = await openAccount(world, DAY_USD);
    await cutEight(world, account, () => world.gateway.kill(), "quick");
    assert.ok((await heldOf(world, account)) > 0.99 * 8 * WHOLE_USD);
  },
};

const TOP_UP =
  "workspaces: [{ id: default, auto_reload: { threshold_usd: 5, amount_usd: 50, webhook_url: ORIGIN/charge } }]\n";

const topUps = {
  async "only booked spend charges a customer's card"(world) {
    const account = await openAccount(world),
      charges = [];
    const balance = async () => (await world.ask("/v1/balance", undefined, { ...account.options, method: "GET" })).json;
    const answer = (script) =>
      world.answer((call, response) =>
        call.path === "/charge" ? (charges.push(call.body), [200, {}]) : script(call, response),
      );
    const spend = async (output_tokens) => {
      await answer(() => [
        200,
        {
          id: "msg_1",
          type: "message",
          role: "assistant",
          content: [{ type: "text", text: "Hi" }],
          stop_reason: "end_turn",
          usage: { input_tokens: 10, output_tokens },
        },
      ]);
      assert.equal(
        (
          await ask(world, account, {
            model: "resold",
            max_tokens: output_tokens,
            messages: [{ role: "user", content: "Hi" }],
          })
        ).status,
        200,
      );
    };
    await admin(world, "POST", "/admin/workspaces/default/deposits", { amount_usd: 7, reference: "first" });
    await answer((_, response) => response);
    const body = { model: "resold", max_tokens: LIMIT_TOKENS, messages: [{ role: "user", content: "Hi" }] },
      cut = ask(world, account, body).catch(() => {});
    await eventually(() => world.calls.length, "the call to reach the provider");
    await Promise.all([world.crash(), cut]);
    await spend(10);
    await eventually(async () => (await balance()).balance_usd < 5, "the hold to take the balance below the threshold");
    await spend(110000);
    await eventually(async () => (await balance()).credited_usd > 7, "the top-up");
    assert.equal(charges.length, 1);
    assert.ok(
      charges[0].unaccounted_usd > 2 && charges[0].balance_usd + charges[0].unaccounted_usd < 5,
      JSON.stringify(charges),
    );
  },
};

export const suites = [
  { name: "a provider's bad minute", open: (build) => openScripted(build, CONFIGURATION), tests },
  {
    name: "a provider's bad minute, on a balance",
    open: (build) => openScripted(build, TOP_UP + CONFIGURATION),
    tests: topUps,
  },
];
