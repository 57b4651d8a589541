// Every way to be served has its price: a tier, a speed, a place, and a time in the cache. The providers bill by their own lists.
import assert from "node:assert/strict";
import { booksOf, chatAnswer, judge, openAccount } from "../support/billed.mjs";
import { eventually } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const provider = (kind) => `{ name: ${kind}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ api_key: ${kind} }] }`;
const CONFIGURATION = `reservations: worst_case
providers: [${provider("openai")}, ${provider("anthropic")}, ${provider("gemini")}]
models:
  - { id: gpt-6.2-sol, provider: openai }
  - { id: gpt-4.1, provider: openai }
  - { id: claude-opus-5-5, provider: anthropic }
  - { id: claude-opus-5, provider: anthropic }
  - { id: claude-sonnet-4-5, provider: anthropic }
  - { id: with-fallback, provider: anthropic, upstream_model: claude-haiku-4-5, fallback: [gpt-4.1] }
  - { id: own-price, provider: openai, upstream_model: gpt-4.1, price: { input: 1, output: 1 } }
  - { id: gemini-2.5-flash, provider: gemini }
  - { id: long-cache, provider: openai, upstream_model: gpt-6.2-sol, defaults: { prompt_cache_options: { ttl: 12h } } }
  - id: some-variants
    provider: anthropic
    upstream_model: claude-opus-5-5
    price: { input: 2, output: 10 }
    price_variants:
      - { inference_geo: us, price: { input: 3, output: 15 } }
      - { speed: fast, since: 2099-01-01, price: { input: 9, output: 9 } }
  - id: own-variants
    provider: anthropic
    upstream_model: ours
    price: { input: 1, output: 1 }
    price_variants:
      - { speed: fast, inference_geo: eu, price: { input: 5, output: 5 } }
      - { speed: fast, price: { input: 2, output: 2 } }
      - { inference_geo: eu, price: { input: 3, output: 3 } }
      - { service_tier: gold, price: { input: 7, output: 7 } }
      - { since: 2020-01-01, price: { input: 1.5, output: 1.5 } }
`;
const CHAT = "/v1/chat/completions",
  MESSAGES = "/v1/messages",
  PROMPT_TOKENS = 2000,
  OUTPUT_TOKENS = 1000;
const request = { max_tokens: OUTPUT_TOKENS, messages: [{ role: "user", content: "#".repeat(PROMPT_TOKENS) }] };
const usd = (input, output, times = 1) => (times * (input * PROMPT_TOKENS + output * OUTPUT_TOKENS)) / 1e6;
const ULTRAFAST_TIMES = Date.now() < Date.UTC(2027, 2, 1) ? 3 : 6;

const ofOpenai = (service_tier, prompt_tokens_details) => ({
  ...chatAnswer({ prompt_tokens: PROMPT_TOKENS, completion_tokens: OUTPUT_TOKENS, prompt_tokens_details }),
  service_tier,
});
const ofClaude = (way) => ({
  id: "msg_1",
  type: "message",
  role: "assistant",
  content: [{ type: "text", text: "Hi" }],
  stop_reason: "end_turn",
  usage: {
    input_tokens: PROMPT_TOKENS,
    output_tokens: OUTPUT_TOKENS,
    service_tier: "standard",
    inference_geo: "global",
    ...way,
  },
});
const WRITTEN_FOR_12H = {
  cache_write_tokens: PROMPT_TOKENS,
  cache_write_tokens_details: { ttl_12h_tokens: PROMPT_TOKENS, ttl_30m_tokens: 0 },
};

async function call(world, account, target, body, answer, billUsd = 0) {
  await world.answer(() => ((account.billUsd += billUsd), [200, answer]));
  account.calls++;
  return world.ask(target, { ...request, ...body }, account.options);
}

// Calls until a budget of 1 USD refuses. The receipts must equal the bill, and the bill must have used most of the budget.
const spendsExactly = (target, body, answer, billUsd) => async (world) => {
  const account = await openAccount(world, 1);
  let last;
  do last = await call(world, account, target, body, answer, billUsd);
  while (last.status === 200 && account.calls < 200);
  assert.equal(last.status, 402, last.text);
  assert.ok((await judge(world, account)).exact && account.billUsd > 1 - 2 * billUsd, `${account.billUsd} USD`);
};

const tests = {
  "the tier ultrafast": spendsExactly(
    CHAT,
    { model: "gpt-6.2-sol", service_tier: "ultrafast" },
    ofOpenai("ultrafast"),
    usd(2, 10, ULTRAFAST_TIMES),
  ),
  "twelve hours in the cache": spendsExactly(
    CHAT,
    { model: "gpt-6.2-sol", prompt_cache_options: { ttl: "12h" } },
    ofOpenai("default", WRITTEN_FOR_12H),
    usd(5, 10),
  ),
  "inference in the US": spendsExactly(
    MESSAGES,
    { model: "claude-opus-5-5", inference_geo: "us" },
    ofClaude({ inference_geo: "us" }),
    usd(4, 20, 1.1),
  ),
  "fast mode": spendsExactly(
    MESSAGES,
    { model: "claude-opus-5-5", speed: "fast" },
    ofClaude({ speed: "fast" }),
    usd(4, 20, 2),
  ),
  "fast mode in the US": spendsExactly(
    MESSAGES,
    { model: "claude-opus-5-5", speed: "fast", inference_geo: "us" },
    ofClaude({ speed: "fast", inference_geo: "us" }),
    usd(4, 20, 2.2),
  ),

  "fast mode in a place with a price of one's own": spendsExactly(
    MESSAGES,
    { model: "some-variants", speed: "fast", inference_geo: "us" },
    ofClaude({ speed: "fast", inference_geo: "us" }),
    usd(3, 15, 2),
  ),
  "fast mode, beside variants of one's own": spendsExactly(
    MESSAGES,
    { model: "some-variants", speed: "fast" },
    ofClaude({ speed: "fast" }),
    usd(2, 10, 2),
  ),

  async "twelve hours in the cache, as a model's default, are reserved"(world) {
    const body = { max_tokens: 1, messages: [{ role: "user", content: "#".repeat(7000) }] },
      statuses = [];
    for (const model of ["gpt-6.2-sol", "long-cache"])
      // the prompt may cost 0.0175 USD, and 0.028 for twelve hours
      statuses.push(
        (await call(world, await openAccount(world, 0.025), CHAT, { model, ...body }, ofOpenai("default"))).status,
      );
    assert.deepEqual(statuses, [200, 402]);
  },

  async "Gemini's clients name tiers in Google's ways"(world) {
    const ways = [
      [{ serviceTier: "SERVICE_TIER_UNSPECIFIED" }, 200],
      [{ serviceTier: "flex" }, 200],
      [{ service_tier: "warp" }, 400],
      [{ serviceTier: 3 }, 400],
    ];
    for (const [way, status] of ways) {
      await world.answer(() => [
        200,
        { candidates: [{ content: { role: "model", parts: [{ text: "Hi" }] }, finishReason: "STOP" }] },
      ]);
      const answer = await world.ask(
        "/v1beta/models/gemini-2.5-flash:generateContent",
        { contents: [{ parts: [{ text: "Hi" }] }], ...way },
        (await openAccount(world, 1)).options,
      );
      assert.equal(answer.status, status, answer.text);
    }
  },

  async "the US as the default of the provider's account is booked, and then reserved"(world) {
    const body = { model: "claude-opus-5", messages: [{ role: "user", content: "Hi" }] },
      answer = ofClaude({ inference_geo: "us" });
    await spendsExactly(MESSAGES, { model: body.model }, answer, usd(5, 25, 1.1))(world);
    const tight = await openAccount(world, 0.0265); // the output costs 0.025 USD, and 0.0275 in the US
    assert.equal((await call(world, tight, MESSAGES, body, answer)).status, 402);
  },

  async "a way that has no price and may cost more is refused under a budget, with the setting that it lacks"(world) {
    const ways = [
      [CHAT, { model: "gpt-4.1", service_tier: "ultrafast" }, "service_tier", "price_variants[].service_tier"],
      [
        CHAT,
        { model: "gpt-4.1", service_tier: "ultrafast", serviceTier: "default" },
        "service_tier",
        "price_variants[].service_tier",
      ],
      [
        "/v1/responses",
        { model: "gpt-4.1", input: "Hi", messages: undefined, service_tier: "warp" },
        "service_tier",
        "price_variants[].service_tier",
      ],
      [MESSAGES, { model: "claude-sonnet-4-5", speed: "fast" }, "speed", "price_variants[].speed"],
      [
        MESSAGES,
        { model: "claude-opus-5-5", inference_geo: "mars" },
        "inference_geo",
        "price_variants[].inference_geo",
      ],
      [
        CHAT,
        { model: "gpt-6.2-sol", prompt_cache_options: { ttl: "48h" } },
        "prompt_cache_options.ttl",
        "price.cache_write",
      ],
    ];
    for (const [target, body, param, setting] of ways) {
      const { status, error } = await call(world, await openAccount(world, 1), target, body, {});
      assert.deepEqual([status, world.calls.length], [400, 0], param);
      assert.ok(error.message.includes(`'${param}'`) && error.message.includes(setting), error.message);
      await call(world, await openAccount(world), target, body, {});
      assert.ok(world.calls.length > 0, "a key without a budget may ask for it");
    }
  },

  async "other ways stay served"(world) {
    const ways = [
      ...["auto", "default", "flex", "priority", "fast", "scale"].map((service_tier) => [
        CHAT,
        { model: "gpt-4.1", service_tier },
      ]),
      [CHAT, { model: "own-price", service_tier: "ultrafast" }],
      [MESSAGES, { model: "own-variants", speed: "ludicrous" }],
      [
        MESSAGES,
        { model: "claude-sonnet-4-5", service_tier: "standard_only", speed: "standard", inference_geo: "global" },
      ],
      [CHAT, { model: "gpt-4.1", metadata: { service_tier: "ultrafast" }, prompt_cache_options: { ttl: "30m" } }],
      // Translation leaves the member out.
      [CHAT, { model: "claude-sonnet-4-5", service_tier: "ultrafast" }],
      [MESSAGES, { model: "with-fallback", speed: "fast" }],
    ];
    for (const [target, body] of ways) {
      await world.answer();
      assert.equal(
        (await world.ask(target, { ...request, ...body }, (await openAccount(world, 1)).options)).status,
        200,
        JSON.stringify(body),
      );
      if (/^(claude|with)/.test(body.model) && (target === CHAT || body.speed === "fast"))
        assert.doesNotMatch(JSON.stringify(world.calls[0].body), /ultrafast|"speed"/);
    }
  },

  async "a way that only the response shows is marked incomplete, and holds nothing"(world) {
    const account = await openAccount(world, 50),
      billUsd = usd(2, 8, 6);
    await call(world, account, CHAT, { model: "gpt-4.1", max_tokens: 32000 }, ofOpenai("warp"), billUsd);
    account.unseenUsd = account.uncoveredUsd = billUsd - usd(2, 8, 1); // nothing tells the rate of that way
    assert.ok(!(await judge(world, account)).exact);
    await eventually(
      () => /a way that has no price.*price_variants\[\]\.service_tier/.test(world.gateway.child.output()),
      "the warning",
    );
  },

  async "capacity that was bought in advance holds nothing"(world) {
    for (const [target, model, answer] of [
      [CHAT, "gpt-4.1", ofOpenai("scale")],
      [MESSAGES, "claude-sonnet-4-5", ofClaude({ service_tier: "priority" })],
    ]) {
      const account = await openAccount(world, 50);
      await call(world, account, target, { model, max_tokens: 32000 }, answer);
      assert.equal((await booksOf(world, account)).heldUsd, 0, model);
    }
  },

  async "of the variants that apply, the one that names most decides"(world) {
    const ways = [
      [{}, 1.5],
      [{ speed: "fast" }, 2],
      [{ inference_geo: "EU" }, 3],
      [{ speed: "fast", inference_geo: "eu" }, 5],
      [{ service_tier: "gold" }, 7],
    ];
    for (const [way, rate] of ways) {
      const account = await openAccount(world, 1);
      await call(world, account, MESSAGES, { model: "own-variants", ...way }, ofClaude(way), usd(rate, rate));
      assert.ok((await judge(world, account)).exact, JSON.stringify(way));
    }
  },
};

export const suites = [{ name: "ways to be served", open: (build) => openScripted(build, CONFIGURATION), tests }];
