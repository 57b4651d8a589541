// Long prompts under a budget or a `tpm`, against a provider that counts and bills what it gets.
import assert from "node:assert/strict";
import { admin, receiptsTagged } from "../support/admin.mjs";
import { eventually } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const provider = (name, kind, limits = "") =>
  `{ name: ${name}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ api_key: ${name}${limits} }] }`;
const model = (id, at, upstream, more = "context_window: 1000000, ") =>
  `{ id: ${id}, provider: ${at}, upstream_model: ${upstream}, ${more}max_output_tokens: 1000, price: { input: 1, cached_input: 1, cache_write: 1, output: 1 } }`;
const CONFIGURATION = `reservations: worst_case
providers:
  - ${provider("anthropic", "anthropic")}
  - ${provider("openai", "openai")}
  - ${provider("gemini", "gemini")}
  - ${provider("local", "openai_compatible")}
  - ${provider("rationed", "openai_compatible", ", limits: { tpm: 60000, tpm_counts_cached: false }")}
models:
  - ${model("claude", "anthropic", "claude-haiku-4-5")}
  - ${model("gpt", "openai", "gpt-4.1")}
  - ${model("gemini", "gemini", "gemini-2.0-flash")}
  - ${model("local", "local", "plain")}
  - ${model("wordy", "local", "wordy")}
  - ${model("windowless", "local", "windowless", "")}
  - ${model("rationed", "rationed", "plain")}
  - { id: tiered, provider: openai, upstream_model: gpt-4.1, price: { input: 1, output: 1, above: { tokens: 200000, input: 2 } } }
workspaces:
  - { id: default, tag_budgets: [{ tag: "job=strict", budget: { daily_usd: 9 } }, { tag: "job=open", budget: { daily_usd: 9, unbounded_reserve_usd: 2 } }] }
`;
const CHAT = "/v1/chat/completions",
  MESSAGES = "/v1/messages",
  FILE_TOKENS = 30000,
  SEARCH_TOKENS = 700000;
const user = (content) => ({ role: "user", content }),
  YES = { role: "assistant", content: "Yes" };
const plain = (kB) => "a".repeat(kB * 1000),
  dense = (kB) => "#".repeat(kB * 1000);
const isCount = ({ path }) => /count_tokens|input_tokens|countTokens/.test(path);

// A plain text has five bytes a token, and a dense one has one. What precedes a summary is not read.
function tokensOf(body) {
  const text = JSON.stringify(body),
    read = text.slice(Math.max(text.lastIndexOf("[summary]"), 0));
  const bytesOf = (letter) => (read.match(new RegExp(`${letter}{100,}`, "g")) ?? []).join("").length;
  return (
    10 +
    Math.ceil(bytesOf("a") / (body.model === "wordy" ? 1 : 5)) +
    bytesOf("#") +
    FILE_TOKENS * (read.match(/application\/pdf|file_id|\.pdf/g) ?? []).length +
    (text.includes("web_search") ? SEARCH_TOKENS : 0)
  );
}

const COUNTED_MEMBERS = {
  "/v1/messages/count_tokens": ["model", "messages", "system", "tools", "tool_choice", "thinking"],
  "/v1/responses/input_tokens": ["model", "input", "instructions", "tools", "tool_choice", "reasoning", "text"],
  "/v1/models/gemini-2.0-flash:countTokens": ["generateContentRequest"],
};

function responseOf({ path }, input, cached) {
  if (path.endsWith("/messages"))
    return {
      id: "m",
      type: "message",
      role: "assistant",
      content: [{ type: "text", text: "Yes" }],
      stop_reason: "end_turn",
      usage: { input_tokens: input, output_tokens: 1 },
    };
  if (path.endsWith("/responses")) {
    const output = [{ type: "message", id: "m", role: "assistant", content: [{ type: "output_text", text: "Yes" }] }];
    return {
      id: "r",
      object: "response",
      status: "completed",
      output,
      usage: { input_tokens: input, output_tokens: 1 },
    };
  }
  if (path.endsWith("Content"))
    return {
      candidates: [{ content: { role: "model", parts: [{ text: "Yes" }] }, finishReason: "STOP" }],
      usageMetadata: { promptTokenCount: input, candidatesTokenCount: 1, totalTokenCount: input + 1 },
    };
  return {
    id: "c",
    choices: [{ index: 0, message: YES, finish_reason: "stop" }],
    usage: {
      prompt_tokens: input,
      completion_tokens: 1,
      total_tokens: input + 1,
      prompt_tokens_details: { cached_tokens: cached },
    },
  };
}

// A key, and its bill at a millionth of a USD a token. The provider has cached the previous prompt.
async function openAccount(world, settings, countRoute) {
  const { id, secret } = (await admin(world, "POST", "/admin/keys", { name: "agent", ...settings })).json;
  const account = { id, billUsd: 0, cachedTokens: 0 };
  await world.answer((call, response) => {
    const tokens = tokensOf(call.body);
    if (isCount(call)) {
      if (!Object.keys(call.body).every((name) => COUNTED_MEMBERS[call.path].includes(name)))
        return [400, { error: { message: "Extra inputs" } }];
      return countRoute?.(call, response) ?? [200, { input_tokens: tokens, totalTokens: tokens }];
    }
    const cached = Math.min(account.cachedTokens, tokens);
    account.billUsd += (tokens + 1) / 1e6;
    account.cachedTokens = tokens;
    return [200, responseOf(call, tokens, cached)];
  });
  account.ask = (target, body, options) => world.ask(target, body, { key: secret, ...options });
  account.chat = (messages, more, options) =>
    account.ask(CHAT, { model: "local", max_tokens: 10, messages, ...more }, options);
  account.limitTo = (daily) =>
    admin(world, "PATCH", `/admin/keys/${id}`, { budget: { daily_usd: Number(daily.toFixed(6)) } });
  return account;
}

const budgeted = (world, usd, countRoute) => openAccount(world, { budget: { daily_usd: usd } }, countRoute);
const queries = (world) => world.calls.filter(isCount).length;
const PDF = { type: "document", source: { type: "base64", media_type: "application/pdf", data: "JVBERi0xLjQ=" } };
const SEARCH = {
  model: "claude",
  max_tokens: 10,
  messages: [user("News?")],
  tools: [{ type: "web_search_20250305", name: "web_search" }],
};

const tests = {
  async "a growing conversation spends most of its budget, although it moves its cache mark"(world) {
    const account = await budgeted(world, 0.5),
      history = [];
    const marked = (text) => user([{ type: "text", text, cache_control: { type: "ephemeral" } }]);
    let last;
    while ((last = await account.chat([...history, marked(plain(10))])).status === 200)
      history.push(user(plain(10)), YES);
    assert.equal(last.error.code, "budget_exceeded");
    assert.ok(account.billUsd > 0.42 && account.billUsd <= 0.5, `${account.billUsd} USD`);
    assert.equal(queries(world), 0);
  },

  async "only an unchanged start of the same key and model is believed"(world) {
    const tools = (text, more) => [{ type: "function", function: { name: "f", description: text }, ...more }];
    const start = [user(plain(100))],
      summed = [user(dense(100)), YES, user("[summary]")],
      next = [YES, user("Go on.")];
    const picture = [
      user([
        { type: "text", text: plain(100) },
        { type: "image_url", image_url: { url: "https://example.com/a.png" } },
      ]),
    ];
    const deferred = tools(plain(30), { defer_loading: true });
    const cases = {
      "nothing changed": [200, [start], [[...start, ...next]]],
      "a text became dense": [402, [start], [[user(dense(100)), ...next]]],
      "dense text was appended": [402, [start], [[...start, YES, user(dense(30))]]],
      "the summary was removed": [402, [summed], [[...summed.slice(0, 2), user("Go on.")]]],
      "a tool became dense": [
        402,
        [[user("Hi")], { tools: tools(plain(100)) }],
        [[user("Hi"), ...next], { tools: tools(dense(100)) }],
      ],
      "a deferred tool may be loaded": [402, [start, { tools: deferred }], [[...start, ...next], { tools: deferred }]],
      ...Object.fromEntries(
        [
          ["tool", { tools: deferred }],
          ["description", { description: plain(30), tools: tools("", { defer_loading: true }) }],
        ].map(([what, group]) => {
          const more = { tools: [{ type: "namespace", name: "n", ...group }] };
          return [`so may a namespace's ${what}`, [402, [start, more], [[...start, ...next], more]]];
        }),
      ),
      "a deferred tool is gone": [
        402,
        [start, { tools: [...tools(""), ...tools("", { defer_loading: true })] }],
        [start, { tools: tools("") }],
      ],
      "a cache mark became large": [
        402,
        [start, { tools: tools("") }],
        [start, { tools: tools("", { cache_control: dense(30) }) }],
      ],
      "the provider may truncate it": [
        402,
        [start, { transforms: ["middle-out"] }],
        [start, { transforms: ["middle-out"] }],
      ],
      "another model reads it": [402, [start], [[...start, ...next], { model: "wordy" }]],
      "its picture may have changed": [402, [picture], [[...picture, ...next]]],
    };
    for (const [name, [status, first, second]] of Object.entries(cases)) {
      const account = await budgeted(world, 1);
      assert.equal((await account.chat(...first)).status, 200, name);
      await account.limitTo(account.billUsd + 0.04);
      assert.equal((await account.chat(...second)).status, status, name);
    }
    assert.equal((await (await budgeted(world, 0.04)).chat([...start, ...next])).status, 402, "another key sent it");
  },

  async "a fallback is not bounded by another model's count"(world) {
    const account = await budgeted(world, 1),
      chain = { "x-fallback-chain": ["wordy"] },
      start = [user(plain(100))];
    assert.equal((await account.chat(start, chain)).status, 200);
    await account.limitTo(account.billUsd + 0.04);
    await world.answer(
      ({ body }) =>
        body.model === "plain" && [404, { error: { code: "model_not_found", message: "The model does not exist." } }],
    );
    assert.notEqual((await account.chat([...start, YES, user("Go on.")], chain)).status, 200);
    assert.deepEqual(
      world.calls.map(({ body }) => body.model),
      ["plain"],
    );
  },

  async "a provider counts a prompt that would not fit, also in a translation"(world) {
    const gemini = (text) => ({
      contents: [{ role: "user", parts: [{ text }] }],
      generationConfig: { maxOutputTokens: 10 },
    });
    const ways = [
      [
        MESSAGES,
        (text) => ({
          model: "claude",
          max_tokens: 10,
          metadata: { user_id: "u" },
          system: text,
          messages: [user("Hi")],
        }),
      ],
      [CHAT, (text) => ({ model: "claude", max_tokens: 10, messages: [user(text)] })],
      ["/v1/responses", (text) => ({ model: "gpt", max_output_tokens: 16, store: false, input: text })],
      ["/v1beta/models/gemini:generateContent", gemini],
      [MESSAGES, (text) => ({ model: "gemini", max_tokens: 10, messages: [user(text)] })],
    ];
    for (const [target, bodyOf] of ways) {
      for (const kB of [100, 900]) {
        const account = await budgeted(world, kB * 0.0005);
        const served = await account.ask(target, bodyOf(plain(kB)));
        assert.equal(served.status, 200, `${target} ${served.text}`);
        assert.equal((await account.ask(target, bodyOf(plain(kB)))).status, 200);
        await account.limitTo(account.billUsd + kB * 0.0005);
        assert.equal((await account.ask(target, bodyOf(dense(kB)))).status, 402);
        assert.deepEqual(world.calls.map(isCount), [true, false, false, true]);
      }
    }
  },

  async "it is not asked while much is left, or nothing"(world) {
    for (const [usd, status] of [
      [1, 200],
      [0.001, 402],
    ]) {
      const account = await budgeted(world, usd);
      assert.equal(
        (await account.ask(MESSAGES, { model: "claude", max_tokens: 10, messages: [user(plain(100))] })).status,
        status,
      );
      assert.equal(queries(world), 0);
    }
  },

  async "a prompt is counted if only its bytes reach the rates for long prompts, since a cut would keep that bound"(
    world,
  ) {
    for (const [kB, count] of [
      [150, 0],
      [250, 1],
    ]) {
      const account = await budgeted(world, 10),
        body = { model: "tiered", max_output_tokens: 16, input: [user(plain(kB))] };
      assert.deepEqual([(await account.ask("/v1/responses", body)).status, queries(world)], [200, count]);
    }
  },

  async "a document is counted once, and a file that is named or fetched is bounded by the window"(world) {
    const account = await budgeted(world, 0.2),
      ask = (...messages) => account.ask(MESSAGES, { model: "claude", max_tokens: 10, messages });
    assert.equal((await ask(user([PDF]))).status, 200);
    assert.equal((await ask(user([PDF]), YES, user("Go on."))).status, 200);
    assert.equal(queries(world), 1);
    assert.equal((await ask(user([PDF]), YES, user(Array(5).fill(PDF)))).status, 402);
    assert.equal((await ask(user([{ type: "document", source: { type: "file", file_id: "file_1" } }]))).status, 200);
    const fetched = user([{ type: "document", source: { type: "url", url: "https://example.com/a.pdf" } }]);
    const named = [user([{ type: "file", file: { file_id: "file_1" } }])];
    assert.deepEqual([(await ask(fetched)).status, (await account.chat(named)).status, queries(world)], [402, 402, 3]);
    await account.limitTo(2);
    assert.deepEqual([(await ask(fetched)).status, (await account.chat(named)).status], [200, 200]);
    const { error } = await account.chat(named, { model: "windowless" });
    assert.deepEqual([error.code, error.param], ["unbounded_input", "file_id"]);
  },

  async "a count that fails leaves the bound by size"(world) {
    const body = { model: "claude", max_tokens: 10, messages: [user([PDF])] };
    const failures = [
      () => [500, {}],
      () => [200, { input_tokens: -5 }],
      () => [200, "x".repeat(9000)],
      (call, response) => (response.destroy(), response),
    ];
    for (const failure of failures) {
      assert.equal((await (await budgeted(world, 0.2, failure)).ask(MESSAGES, body)).status, 402);
      assert.ok(queries(world) > 0);
    }
  },

  async "a client that leaves ends the count, and a key that is refused again and again gets no more counts"(world) {
    const closed = Promise.withResolvers(),
      leaving = new AbortController();
    const leaver = await budgeted(
      world,
      0.2,
      (call, response) => (response.on("close", closed.resolve), leaving.abort(), response),
    );
    await assert.rejects(
      leaver.ask(MESSAGES, { model: "claude", max_tokens: 10, messages: [user([PDF])] }, { signal: leaving.signal }),
    );
    await closed.promise;
    assert.equal(world.calls.length, 1);

    const account = await budgeted(world, 0.01),
      began = Date.now();
    for (let i = 0; i < 80; i++)
      assert.equal(
        (await account.ask(MESSAGES, { model: "claude", max_tokens: 10, system: `${i}`, messages: [user([PDF])] }))
          .status,
        402,
      );
    assert.ok(queries(world) > 0 && queries(world) <= 34 + (Date.now() - began) / 1000, `${queries(world)} counts`);
  },

  async "a hosted tool needs a reserve in each budget, holds the largest, and is booked in full"(world) {
    const account = await openAccount(world, { budget: { daily_usd: 1.5 } });
    const search = (tags = "") =>
      account.ask(MESSAGES, SEARCH, { headers: { "x-gateway-tags": `${tags}key=${account.id}` } });
    assert.match((await search()).error.message, /unbounded_reserve_usd/);
    await admin(world, "PATCH", `/admin/keys/${account.id}`, { budget: { unbounded_reserve_usd: 0.5 } });
    assert.equal((await search("job=strict,")).error.code, "unbounded_input");
    assert.match((await search("job=open,")).error.message, /needs up to 2\.01 USD/);
    assert.deepEqual([(await search()).status, (await search()).status, (await search()).status], [200, 200, 402]);
    const receipts = await receiptsTagged(world, `key=${account.id}`, 6);
    assert.equal(receipts.reduce((sum, { cost }) => sum + cost.total_usd, 0).toFixed(6), account.billUsd.toFixed(6));

    const unpriced = {
      ...SEARCH,
      tools: undefined,
      fallbacks: [{ model: "next-year" }],
      mcp_servers: [{ type: "url", url: "https://example.com", name: "a" }],
    };
    assert.equal((await account.ask(MESSAGES, unpriced)).error.code, "price_unknown");

    const runner = await openAccount(world, { budget: { unbounded_reserve_usd: 0.5 }, runs: { budget_usd: 1 } });
    const inRun = async () => (await runner.ask(MESSAGES, SEARCH, { headers: { "x-gateway-run": "one" } })).error?.code;
    assert.deepEqual([await inRun(), await inRun()], [undefined, "run_exceeded"]);
  },

  async "each tpm counts cache reads or not, as it says"(world) {
    const skips = { tpm: 60000, tpm_counts_cached: false };
    const team = async (id, limits) => (await admin(world, "POST", "/admin/teams", { id, limits }), id);
    // Turn n has 30,000 + 10,000 n tokens, of which all but the first turn's and 10,000 are cached.
    const cases = [
      [{ limits: { tpm: 60000 } }, 1, "key"],
      [{ limits: skips }, 3, "key"],
      [{ limits: skips, team: await team("wide", { tpm: 1000000 }) }, 3, "key"],
      [{ limits: skips, team: await team("narrow", { tpm: 100000 }) }, 2, "team"],
      [{ limits: { tpm: 1000000 }, team: await team("skips", skips) }, 3, "team"],
      [{}, 3, "Try again", "rationed"],
    ];
    for (const [settings, turns, refuser, name = "local"] of cases) {
      const account = await openAccount(world, settings),
        history = [user(plain(150))];
      let last;
      while ((last = await account.chat(history, { model: name })).status === 200) history.push(YES, user(plain(50)));
      assert.deepEqual([(history.length - 1) / 2, last.status], [turns, 429], JSON.stringify(settings));
      assert.ok(last.error.message.includes(refuser), last.text);
    }
  },

  async "a conversation above such a tpm is served at a node that has not seen it"(world) {
    const account = await openAccount(world, { limits: { tpm: 60000, tpm_counts_cached: false } });
    account.cachedTokens = 99000;
    const { status, headers } = await account.chat([user(plain(500))]);
    assert.deepEqual([status, headers["x-ratelimit-limit-tokens"]], [200, "60000"]);
    await eventually(
      async () => (await account.chat([user("Hi")])).status === 200,
      "the cached tokens to be given back",
    );
  },

  async "a replay decides as these calls were decided"(world) {
    const since = new Date().toISOString(),
      limits = { tpm: 60000, tpm_counts_cached: false };
    await admin(world, "POST", "/admin/teams", { id: "replayed", limits: { tpm: 1000000 } });
    const accounts = [{ budget: { daily_usd: 0.12 } }, { limits }, { limits, team: "replayed" }];
    for (const settings of accounts) {
      const account = await openAccount(world, settings),
        history = [user(plain(100))];
      while ((await account.chat(history)).status === 200) history.push(YES, user(plain(30)));
      assert.ok(history.length > 3);
    }
    const { replayed, differences } = (
      await admin(world, "POST", "/admin/what-if", { config: null, since, until: "2100-01-01T00:00:00Z" })
    ).json;
    assert.deepEqual([differences, replayed.what_if], [[], replayed.past]);
  },
};

export const suites = [{ name: "counted prompts", open: (build) => openScripted(build, CONFIGURATION), tests }];
