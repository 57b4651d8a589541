// What editors and clients of other gateways send: Cursor's forms, other providers' words for thinking, and LiteLLM's list of models.
import assert from "node:assert/strict";
import http from "node:http";
import { receiptOf } from "../support/admin.mjs";
import { KEY, OTHER_KEY, chat, openWorld, post } from "../support/harness.mjs";

const CHAT = "/v1/chat/completions",
  MAIL = "ann@example.org",
  PLACEHOLDER = "skip_thought_signature_validator";
const SCHEMA = { type: "object", properties: { city: { type: "string" } } };
const MODELS = {
  gpt: "provider: openai, upstream_model: gpt-5",
  codex: "provider: openai, upstream_model: gpt-5.1-codex",
  claude: "provider: anthropic, upstream_model: claude-sonnet-4-5",
  gemini: "provider: gemini, upstream_model: gemini-3.5-flash",
  older: "provider: gemini, upstream_model: gemini-2.5-flash",
  local: "provider: mock, upstream_model: mock",
  strict: "provider: strict, upstream_model: gpt-5",
};
const MORE_MODELS = {
  proxied: "provider: mock, upstream_model: gemini-3.5-flash, vendor: google, catalog_provider: gemini",
  caller: "provider: mock, upstream_model: mock-tool",
  listed:
    "provider: mock, upstream_model: mock, context_window: 9000, max_output_tokens: 700, capabilities: [chat, vision]",
  "countless-anthropic": "provider: countless-anthropic, upstream_model: claude-sonnet-4-5",
  "countless-openai": "provider: countless-openai, upstream_model: gpt-5",
  "countless-gemini": "provider: countless-gemini, upstream_model: gemini-2.5-flash",
};

async function open(build) {
  const countless = http.createServer((request, response) =>
    request.resume().on("end", () => response.writeHead(countless.status).end('{"detail":"No."}')),
  );
  await new Promise((listening) => countless.listen(0, "127.0.0.1", listening));
  const provider = (name, kind, port, more = "") =>
    `  - { name: ${name}, kind: ${kind}, base_url: "http://127.0.0.1:${port}/${kind === "gemini" ? "v1beta" : "v1"}", credentials: [{ api_key: k, limits: { rpm: 9999 } }]${more} }\n`;
  const world = await openWorld(build, {
    extraProviders:
      ["openai", "anthropic", "gemini"]
        .map((kind) => provider(kind, kind, "MOCK") + provider(`countless-${kind}`, kind, countless.address().port))
        .join("") + provider("strict", "openai", "MOCK", ", unknown_fields: refuse"),
    extraModels: Object.entries({ ...MODELS, ...MORE_MODELS })
      .map(([id, rest]) => `  - { id: ${id}, ${rest}, price: { input: 0.15, cached_input: 0.075, output: 1000 } }\n`)
      .join(""),
    extra: `  - { name: masked, secret: masked-key-0123456789, guardrails: { pii_detection_enabled: true, pii_action: mask } }
  - { name: poor, secret: poor-key-0123456789, budget: { daily_usd: 0.5 } }
  - { name: capped, secret: capped-key-0123456789, budget: { per_request_usd: 0.3009, reserve_output_tokens: 300 } }\n`,
  });
  return { ...world, countless, close: () => world.close().finally(() => countless.close()) };
}

// The client's response, and the body that the provider got.
async function call(world, body, key = KEY) {
  const answer = await post(world, CHAT, body, { key }),
    text = await answer.text();
  assert.equal(answer.status, 200, `${body.model}: ${text}`);
  const last = await world.mock.last(),
    raw = last.slice(last.indexOf("{"));
  return { text, raw, sent: JSON.parse(raw), dropped: answer.headers.get("x-gateway-dropped") ?? "", answer };
}

const MARK = { type: "ephemeral" };
const blocks = (said) => [
  { role: "user", content: [{ type: "text", text: `Ask ${said}` }] },
  {
    role: "assistant",
    content: [
      { type: "text", text: "Looking." },
      { type: "tool_use", id: "toolu_1", name: "weather", input: { city: `Oslo ${said}` } },
    ],
  },
  {
    role: "user",
    content: [
      {
        type: "tool_result",
        tool_use_id: "toolu_1",
        content: [{ type: "text", text: `Sunny ${said}` }],
        cache_control: MARK,
      },
    ],
  },
];
const FORMS = {
  "Anthropic's": (said, limit) => ({
    system: [{ type: "text", text: `Rules ${said}`, cache_control: MARK }],
    messages: blocks(said),
    max_tokens: limit,
    tools: [{ name: "weather", input_schema: SCHEMA }],
    tool_choice: { type: "auto" },
  }),
  "blocks alone": (said, limit) => ({
    messages: [{ role: "system", content: `Rules ${said}` }, ...blocks(said)],
    max_completion_tokens: limit,
    tools: [{ type: "function", function: { name: "weather", parameters: SCHEMA } }],
  }),
  "Responses'": (said, limit) => ({
    instructions: `Rules ${said}`,
    max_output_tokens: limit,
    store: false,
    include: ["reasoning.encrypted_content"],
    metadata: { cursorRequestId: "1" },
    input: [
      { role: "user", content: `Ask ${said}` },
      {
        type: "function_call",
        call_id: "call_1",
        name: "weather",
        arguments: JSON.stringify({ city: `Oslo ${said}` }),
      },
      { type: "function_call_output", call_id: "call_1", output: `Sunny ${said}` },
    ],
    tools: [{ type: "function", name: "weather", parameters: SCHEMA }],
    tool_choice: "auto",
  }),
};
const limitOf = (sent) =>
  sent.max_tokens ?? sent.max_completion_tokens ?? sent.max_output_tokens ?? sent.generationConfig?.maxOutputTokens;

const tests = {
  async "Cursor's forms reach every provider in its own form, and are answered as chats"(world) {
    for (const [name, form] of Object.entries(FORMS))
      for (const model of Object.keys(MODELS)) {
        const { text, raw, sent, dropped } = await call(world, { model, ...form("me", 2000) }),
          which = `${name} at ${model}: ${raw}`;
        assert.deepEqual(
          [JSON.parse(text).object, limitOf(sent), /system/.test(dropped)],
          ["chat.completion", 2000, false],
          which,
        );
        for (const word of ["Rules me", "Ask me", "Oslo me", "Sunny me", '"city"'])
          assert.ok(raw.includes(word), which);
        assert.equal(/tool_use|input_schema/.test(raw), model === "claude", which);
        assert.equal(raw.includes("function_call_output"), model === "codex", which);
        const stream = await call(world, {
          model,
          ...form("me", 2000),
          stream: true,
          stream_options: { include_usage: true },
        });
        assert.match(stream.text, /chat\.completion\.chunk[^]*"prompt_tokens"[^]*data: \[DONE\]/, which);
      }
  },

  async "Claude gets Cursor's cache marks and its choice of a tool"(world) {
    const { sent } = await call(world, {
      model: "claude",
      ...FORMS["Anthropic's"]("me", 99),
      tool_choice: { type: "tool", name: "weather", disable_parallel_tool_use: true },
    });
    assert.deepEqual(
      [sent.system[0].cache_control, sent.messages[2].content[0].cache_control, sent.tool_choice],
      [MARK, MARK, { type: "tool", name: "weather", disable_parallel_tool_use: true }],
    );
  },

  async "a custom tool in Responses' form keeps its grammar, also among a chat's tools"(world) {
    const tools = [
      { type: "custom", name: "get_weather", format: { type: "grammar", syntax: "lark", definition: "start: PATCH" } },
    ];
    for (const rest of [{ input: "Patch it." }, { messages: [{ role: "user", content: "Patch it." }] }]) {
      const { text, sent } = await call(world, { model: "caller", tools, ...rest });
      assert.match(sent.tools[0].function.description, /start: PATCH/);
      assert.equal(JSON.parse(text).choices[0].message.tool_calls[0].custom.name, "get_weather");
    }
  },

  async "guardrails, caps and budgets hold for Cursor's forms"(world) {
    for (const [name, form] of Object.entries(FORMS))
      for (const model of ["gpt", "claude", "local"]) {
        const { raw } = await call(world, { model, ...form(MAIL, 99) }, "masked-key-0123456789");
        assert.ok(raw.includes("Sunny") && !raw.includes(MAIL), `${name}: ${raw}`);
        assert.equal(
          (await post(world, CHAT, { model, ...form("me", 600) }, { key: "poor-key-0123456789" })).status,
          402,
          name,
        );
        assert.equal(limitOf((await call(world, { model, ...form("me") }, "capped-key-0123456789")).sent), 300, name);
      }
    // The limit of the other API is not sent, so it bounds nothing.
    assert.equal(
      limitOf((await call(world, { model: "local", input: "Hi", max_tokens: 5 }, "capped-key-0123456789")).sent),
      300,
    );
    const { answer } = await call(world, { model: "local", input: "Hi" });
    assert.ok((await receiptOf(world, answer)).cost.total_usd > 0);
  },

  async "what cannot be served in Cursor's forms is refused"(world) {
    const nested = { role: "tool", tool_call_id: "a", content: [{ type: "tool_result", tool_use_id: "a" }] };
    const bodies = [
      [{ input: "Hi", previous_response_id: "resp_1" }, "previous_response_id"],
      [{ input: [{ type: "item_reference", id: "msg_1" }] }, "input"],
      [{ input: 7 }, "input"],
      [{ system: [], messages: [nested] }, "messages"],
      [{ system: [], messages: [{ role: "assistant", content: [{ type: "tool_use" }] }] }, "messages"],
      [{}, "messages"],
    ];
    for (const [body, param] of bodies)
      for (const model of ["local", "claude"]) {
        const answer = await post(world, CHAT, { model, ...body });
        assert.deepEqual([answer.status, (await answer.json()).error.param], [400, param], JSON.stringify(body));
      }
  },

  async "other providers' words for thinking reach each model"(world) {
    const google = (thinking_config) => ({ extra_body: { google: { thinking_config } } });
    const rows = [
      // the request; Claude's budget, Gemini 2.5's budget, and OpenAI's effort
      [{ thinking: { type: "enabled", budget_tokens: 3000 } }, 3000, 3000, "medium"],
      [{ thinking: { type: "enabled" } }, 4096, 4096, "medium"],
      [{ reasoning: { effort: "low" } }, 1024, 1024, "low"],
      [{ reasoning: { max_tokens: 9000, enabled: true } }, 9000, 9000, "high"],
      [{ reasoning: { enabled: true } }, 4096, 4096, "medium"],
      [{ reasoning: { enabled: false } }, undefined, 0, "minimal"],
      [google({ thinking_level: "low", include_thoughts: true }), 1024, 1024, "low"],
      [google({ thinking_budget: 800 }), 1024, 800, "low"],
      [google({ thinking_budget: 0 }), undefined, 0, "minimal"],
      [{ reasoning: { max_tokens: 20000 } }, 10000, 20000, "high"],
      [{ thinking: { type: "enabled", budget_tokens: 0 } }, undefined, 0, "minimal"],
    ];
    for (const [fields, ...wanted] of rows) {
      const sent = async (model) => (await call(world, chat(model, { max_tokens: 20000, ...fields }))).sent;
      const gpt = await sent("strict"),
        [member] = Object.keys(fields);
      assert.deepEqual(
        [
          (await sent("claude")).thinking.budget_tokens,
          (await sent("older")).generationConfig.thinkingConfig.thinkingBudget,
          gpt.reasoning_effort,
        ],
        wanted,
        JSON.stringify(fields),
      );
      assert.deepEqual([gpt[member], (await sent("local"))[member]], [undefined, fields[member]]);
    }
    const hidden = await call(
      world,
      chat("gemini", { reasoning: { effort: "low", exclude: true }, ...google({ include_thoughts: false }) }),
    );
    assert.equal(hidden.dropped, "");
    assert.equal((await post(world, CHAT, chat("claude", { reasoning: { max_tokens: "9" } }))).status, 400);
  },

  async "what does not ask for thinking buys none"(world) {
    for (const fields of [
      { thinking: "off" },
      { thinking: {} },
      { thinking: { type: "none" } },
      { extra_body: { max_tokens: 5000 } },
    ]) {
      const { sent, dropped } = await call(world, chat("claude", { max_tokens: 20000, ...fields }));
      assert.deepEqual(
        [sent.thinking, dropped],
        [undefined, fields.thinking ? "thinking" : "max_tokens"],
        JSON.stringify(fields),
      );
    }
  },

  async "Gemini 3 at a server of chat completions gets a signature for each turn's first call"(world) {
    const use = (id, more) => ({ id, type: "function", function: { name: "weather", arguments: "{}" }, ...more });
    const turn = (...calls) => [
      { role: "assistant", tool_calls: calls },
      ...calls.map(({ id }) => ({ role: "tool", tool_call_id: id, content: "Sunny" })),
    ];
    const messages = [
      { role: "user", content: "Hi" },
      ...turn(use("a"), use("b")),
      ...turn(use("c", { extra_content: { google: { thought_signature: "c2ln" } } }), use("d")),
    ];
    const signatures = async (model, more) =>
      (await call(world, { model, messages, ...more })).sent.messages
        .flatMap((message) => message.tool_calls ?? [])
        .map((each) => each.extra_content?.google.thought_signature);
    for (const more of [{}, { system: [] }]) {
      // passed on, and translated
      assert.deepEqual(await signatures("proxied", more), [PLACEHOLDER, undefined, "c2ln", undefined]);
      assert.deepEqual(await signatures("local", more), [undefined, undefined, "c2ln", undefined]);
    }
  },

  async "a count is estimated where a server lacks the route, but not where it fails"(world) {
    const counts = (text) => [
      ["/v1/messages/count_tokens", { model: "countless-anthropic", messages: [{ role: "user", content: text }] }],
      ["/v1/responses/input_tokens", { model: "countless-openai", input: text }],
      ["/v1beta/models/countless-gemini:countTokens", { contents: [{ parts: [{ text }] }] }],
    ];
    for (const [status, text] of [
      [404, "Hi"],
      [405, "Hi"],
      [404, "word ".repeat(60000)],
      [500, "Hi"],
    ])
      for (const [path, body] of counts(text)) {
        world.countless.status = status;
        const answer = await post(world, path, body),
          counted = await answer.json();
        assert.equal(answer.status, status === 500 ? 502 : 200, path);
        if (!answer.ok) continue;
        assert.ok(
          counted["x-llm-gateway"].estimated && (counted.input_tokens ?? counted.totalTokens) > text.length / 4,
        );
        assert.equal((await receiptOf(world, answer)).cost.total_usd, 0);
      }
  },

  async "a name with [1m] means its model, for those who may use that"(world) {
    assert.equal((await call(world, chat("claude[1m]"))).sent.model, "claude-sonnet-4-5");
    const status = async (model) => (await post(world, CHAT, chat(model), { key: OTHER_KEY })).status;
    assert.deepEqual(
      [await status("mock[1m]"), await status("claude[1m]"), await status("[1m]"), await status("mock[1m][1m]")],
      [200, 403, 404, 404],
    );
  },

  async "/model/info lists a key's models with limits and prices, and nothing of their providers"(world) {
    const get = (path, key) => fetch(world.base + path, { headers: { authorization: `Bearer ${key}` } });
    const text = await (await get("/v1/model/info", KEY)).text();
    assert.deepEqual(
      JSON.parse(text).data.find((each) => each.model_name === "listed"),
      {
        model_name: "listed",
        litellm_params: { model: "listed" },
        model_info: {
          id: "listed",
          mode: "chat",
          max_input_tokens: 9000,
          max_output_tokens: 700,
          max_tokens: 700,
          input_cost_per_token: 0.15e-6,
          output_cost_per_token: 0.001,
          cache_read_input_token_cost: 0.075e-6,
          cache_creation_input_token_cost: null,
          supports_function_calling: false,
          supports_vision: true,
          supports_reasoning: false,
          supports_prompt_caching: true,
        },
      },
    );
    assert.equal(
      JSON.parse(text).data.find((each) => each.model_name === "test/unpriced").model_info.input_cost_per_token,
      null,
    );
    assert.doesNotMatch(text, /127\.0\.0\.1|upstream-secret/);
    assert.deepEqual(
      (await (await get("/model/info", OTHER_KEY)).json()).data.map((each) => each.model_name),
      ["test/mock"],
    );
    assert.equal((await get("/model/info", "wrong")).status, 401);
  },
};

export const suites = [{ name: "editors", open, tests }];
