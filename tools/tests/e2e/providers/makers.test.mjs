// Walks the manual's table of what each kind does differently, from each client API, against the simulator's makers.
import assert from "node:assert/strict";
import { DIALECTS } from "../support/dialects.mjs";
import { GEMINI } from "../support/gemini_dialect.mjs";
import { forgive, openWorld } from "../support/harness.mjs";
import { OPEN_MODELS, RATES, TABLE, THOUGHT, TOOLS, eachApi, loop, pathOf, say, send } from "../support/makers.mjs";
import { checkEach } from "../support/providers.mjs";

const TWO_TOOLS = [{ ...TOOLS[0], name: "other" }, ...TOOLS],
  UNFORCED = ["zai", "ollama"];
const PICTURE = { type: "image/png", image: "iVBORw0KGgo=" };

const OTHER_MODELS = {
  mimo: ["openai_compatible", "mimo-v2.5-pro"],
  "routed-claude": ["openrouter", "anthropic/claude-sonnet-4.6"],
  "routed-thinker": ["openrouter", "openai/gpt-oss-120b"],
  "kimi-k3": ["moonshot", "kimi-k3"],
  "glm-5.3": ["zai", "glm-5.3"],
  "qwen-plus": ["dashscope", "qwen3.6-plus"],
  blind: ["llamacpp", "smol"],
  claude: ["anthropic", "claude-sonnet-4-6"],
  "unnamed-cerebras": ["unnamed", "qwen-3-32b"],
};

function open(build) {
  const provider = (name, kind, path) =>
    `  - { name: ${name}, kind: ${kind}, base_url: "http://127.0.0.1:MOCK${path}", credentials: [{ api_key: k }] }\n`;
  const model = (id, [provider, upstream], more = "") =>
    `  - { id: ${id}, provider: ${provider}, upstream_model: "${upstream}", price: ${JSON.stringify(RATES)}${more} }\n`;
  const kinds = Object.keys(OPEN_MODELS);
  return openWorld(build, {
    extraProviders:
      kinds.map((kind) => provider(kind, kind, pathOf(kind))).join("") +
      provider("anthropic", "anthropic", "/v1") +
      provider("unnamed", "openai_compatible", "/cerebras/v1"),
    extraModels:
      kinds.map((kind) => model(kind, [kind, OPEN_MODELS[kind][0]])).join("") +
      Object.entries(OTHER_MODELS)
        .map((entry) => model(...entry))
        .join("") +
      model("blind-or-seeing", ["deepseek", "deepseek-v4-pro"], ", fallback: [moonshot]") +
      model("marked-qwen", OTHER_MODELS["qwen-plus"], ", prompt_cache: auto") +
      model("marked-routed-qwen", ["openrouter", "qwen/qwen3.6-plus"], ", prompt_cache: auto") +
      model("marked", OTHER_MODELS["routed-claude"], ", prompt_cache: auto"),
    mockArgs: ["--prompt-cache-seconds", "300"],
  });
}

const afterScreenshot = (api) => [
  ...say(api, "Look."),
  ...api.call([{ id: "call_1", name: "look", input: {} }]),
  ...(api === DIALECTS.chat
    ? [{ ...api.say("tool", [{ text: "Here." }, PICTURE])[0], tool_call_id: "call_1" }]
    : api.answer([{ id: "call_1", name: "look", parts: [{ text: "Here." }, PICTURE] }])),
];

// An agent's turns: a long system prompt, results that add up, and a screenshot. Claude Code marks its last message.
async function costOfSession(world, api, model, cache) {
  const history = say(api, `Begin at ${model} ${Math.random()}. [mock-tool]`);
  let usd = 0;
  for (let turn = 0; turn < 30; turn++) {
    const sent = structuredClone(history),
      rules = "Help with the code. ".repeat(2000);
    if (cache) sent.at(-1).content.at(-1).cache_control = cache;
    const system = cache ? [{ type: "text", text: rules, cache_control: cache }] : rules;
    const { turn: answer, calls, receipt } = await send(world, api, sent, { model, system, tools: TOOLS });
    const parts = [{ text: `Line of file ${turn}.\n`.repeat(200) }, ...(cache && turn === 9 ? [PICTURE] : [])];
    history.push(...answer, ...api.answer([{ id: calls[0].id, parts }]));
    usd += receipt.cost.total_usd;
  }
  return usd;
}

const tests = {
  "the table has a row for each kind of the simulator"() {
    assert.deepEqual(TABLE.map(({ kind }) => kind).sort(), Object.keys(OPEN_MODELS).sort());
  },

  ...Object.fromEntries(
    TABLE.flatMap(({ kind, off }) => [
      ...(off
        ? [
            [
              `${kind}: thinking can be declined`,
              (world) =>
                eachApi(async (api, name) => {
                  const declined = name === "messages" ? { thinking: { type: "disabled" } } : { effort: "none" };
                  const answer = await send(world, api, say(api, "[mock-thinking]"), { model: kind, ...declined });
                  assert.equal(answer.thought, "");
                  if (name === "messages") assert.ok(off in answer.sent);
                }),
            ],
          ]
        : []),
      [
        `${kind}: a forced tool and a schema are served`,
        (world) =>
          eachApi(async (api) => {
            // A model that cannot be forced calls the first tool, if the prompt asks for a call.
            const prompt = say(api, UNFORCED.includes(kind) ? "[mock-tool]" : "Look.");
            const forced = await send(world, api, prompt, { model: kind, tools: TOOLS, force: true });
            assert.equal(forced.calls[0].name, "look");
            // A chat passes, and so gets what a direct call gets.
            if (api !== DIALECTS.chat) {
              const named = await send(world, api, prompt, { model: kind, tools: TWO_TOOLS, force: "look" });
              assert.equal(named.calls[0].name, "look");
            }
            const plan = say(api, kind === "zai" ? "[mock-tool]" : "[mock-json]");
            const { text } = await send(world, api, plan, { model: kind, schema: TOOLS[0].schema });
            assert.deepEqual(JSON.parse(text), { city: "Bern" });
          }),
      ],
    ]),
  ),

  "a model that insists gets its reasoning back at any server": (world) => eachApi((api) => loop(world, api, "mimo")),

  async "a server that refuses earlier reasoning is asked again without it, and then remembered"(world) {
    const answers = await loop(world, DIALECTS.messages, "unnamed-cerebras");
    assert.deepEqual(
      answers.map(({ receipt }) => receipt.fallback.attempts.length),
      [0, 1, 0],
    );
  },

  async "a model that always thinks is served, whether the catalog knows that or not"(world) {
    const api = DIALECTS.messages;
    await checkEach(["kimi-k3", "glm-5.3", "routed-thinker"], async (model) => {
      const answer = await send(world, api, say(api, "[mock-thinking]"), { model, thinking: { type: "disabled" } });
      assert.deepEqual([answer.thought, answer.dropped], [THOUGHT, "thinking"]);
    });
  },

  async "a model that always thinks is not told its tool's name, and Z.ai gets no choice at all"(world) {
    const api = DIALECTS.messages,
      ask = (model, more) => send(world, api, say(api, "[mock-tool]"), { model, tools: TWO_TOOLS, ...more });
    const kimi = await ask("kimi-k3", { force: "look" });
    assert.deepEqual([kimi.calls[0].name, kimi.sent.tool_choice, kimi.dropped], ["look", "required", ""]);
    const forced = await ask("zai", { force: "look" });
    assert.deepEqual([forced.sent.tool_choice, forced.dropped], [undefined, "tool_choice"]);
    const { sent } = await ask("zai", { tool_choice: { type: "none" } });
    assert.deepEqual([sent.tools, sent.tool_choice], [undefined, undefined]);
  },

  async "a client's own switch for thinking stays"(world) {
    const api = DIALECTS.chat,
      own = { model: "deepseek", thinking: { type: "enabled" }, tools: TOOLS, force: true };
    await assert.rejects(send(world, api, say(api, "Look."), own), /Thinking mode does not support/);
  },

  "a tool's screenshot becomes a sentence for a model that cannot see": (world) =>
    checkEach(["deepseek", "zai", "dashscope"], (model) =>
      eachApi(async (api) => {
        const { sent, dropped } = await send(world, api, afterScreenshot(api), { model, tools: TOOLS });
        assert.match(JSON.stringify(sent.messages.at(-1)), /"role":"tool".*Here\..*this model cannot read/);
        assert.match(dropped, /tool_result\.media/);
      }),
    ),

  "so it does once a server has refused it, but a user's own image gets the server's refusal": (world) =>
    eachApi(async (api) => {
      for (const stream of [false, true]) {
        const ask = (history) => send(world, api, history, { model: "blind", tools: TOOLS, stream });
        const { sent, dropped, receipt } = await ask(afterScreenshot(api));
        assert.match(JSON.stringify(sent.messages.at(-1)), /"role":"tool".*Here\..*this model cannot read/);
        assert.match(dropped, /tool_result\.media/);
        assert.equal(receipt.fallback.attempts.length, 1);
        await assert.rejects(ask([...afterScreenshot(api), ...api.say("user", [PICTURE])]), /provide the mmproj/);
      }
    }),

  async "so it does where opencode and Gemini CLI send it beside the result"(world) {
    const called = (api) => [...say(api, "Look."), ...api.call([{ id: "call_1", name: "look", input: {} }])];
    const result = (api) => api.answer([{ id: "call_1", name: "look", parts: [{ text: "Here." }] }])[0];
    const { chat } = DIALECTS;
    const attached = chat.say("user", [{ text: "Attached media from tool result:" }, PICTURE]);
    const beside = { role: "user", parts: [...result(GEMINI).parts, ...GEMINI.say("user", [PICTURE])[0].parts] };
    for (const [api, history] of [
      [chat, [...called(chat), result(chat), ...attached]],
      [GEMINI, [...called(GEMINI), beside]],
    ])
      assert.match(
        (await send(world, api, history, { model: "deepseek", tools: TOOLS })).dropped,
        /tool_result\.media/,
      );
  },

  "a fallback that sees gets the screenshot, and a user's own image is refused": (world) =>
    eachApi(async (api) => {
      const { sent } = await send(world, api, afterScreenshot(api), { model: "blind-or-seeing", tools: TOOLS });
      assert.match(JSON.stringify(sent), /"kimi-k2.6".*image_url|image_url.*"kimi-k2.6"/);
      const history = [...afterScreenshot(api), ...api.say("user", [PICTURE])];
      await assert.rejects(send(world, api, history, { model: "deepseek", tools: TOOLS }), /takes no images/);
    }),

  "an answer that a maker gives up is an error, or keeps the maker's word": (world) =>
    checkEach(["deepseek", "zai", "vllm", "openai_compatible"], (model) =>
      eachApi(async (api, name) => {
        for (const stream of [false, true]) {
          const call = (plan) => send(world, api, say(api, plan), { model, stream, tools: TOOLS });
          if (name === "chat" && !stream) assert.equal((await call("[mock-gives-up-tool]")).called, false);
          else await assert.rejects(call("[mock-gives-up-tool]"), /did not complete/);
          if (name === "chat") assert.match((await call("[mock-gives-up]")).receipt.finish_reason, /abort|_/);
          else await assert.rejects(call("[mock-gives-up]"), /did not complete/);
        }
      }),
    ),

  async "thirty turns with Claude cost at OpenRouter what they cost at Anthropic"(world) {
    const mark = { type: "ephemeral" };
    const direct = await costOfSession(world, DIALECTS.messages, "claude", mark);
    const routed = await costOfSession(world, DIALECTS.messages, "routed-claude", mark);
    console.log(`# ${routed.toFixed(5)} USD at OpenRouter, ${direct.toFixed(5)} USD at Anthropic`);
    assert.ok(Math.abs(routed / direct - 1) < 0.02);
  },

  async "prompt_cache: auto marks a conversation with Claude at OpenRouter"(world) {
    const unmarked = await costOfSession(world, DIALECTS.responses, "routed-claude");
    for (const api of [DIALECTS.responses, DIALECTS.chat])
      assert.ok((await costOfSession(world, api, "marked")) < unmarked / 4);
  },

  async "Qwen gets cache marks where it caches nothing without them, and only there"(world) {
    const unmarked = await costOfSession(world, DIALECTS.responses, "qwen-plus");
    assert.ok((await costOfSession(world, DIALECTS.messages, "qwen-plus", { type: "ephemeral" })) < unmarked / 3);
    for (const model of ["marked-qwen", "marked-routed-qwen"])
      for (const api of [DIALECTS.responses, DIALECTS.chat])
        assert.ok((await costOfSession(world, api, model)) < unmarked / 4, model);
    const api = DIALECTS.messages,
      system = [{ type: "text", text: "Help.", cache_control: { type: "ephemeral", ttl: "1h" } }];
    const markAt = async (model) =>
      (await send(world, api, say(api, "Look."), { model, system })).sent.messages[0].content[0].cache_control;
    assert.deepEqual([await markAt("qwen-plus"), await markAt("dashscope")], [{ type: "ephemeral" }, undefined]);
  },

  // Last, since an empty account's credential is out of use afterwards.
  "a rate limit is no empty account, and an empty account is no rate limit": (world) =>
    checkEach(Object.keys(OPEN_MODELS), async (model) => {
      const api = DIALECTS.chat;
      await forgive(world);
      await assert.rejects(send(world, api, say(api, "[mock-status-429]"), { model }), { status: 429 });
      await forgive(world);
      await assert.rejects(send(world, api, say(api, "[mock-status-402]"), { model }), /no credit left/);
    }),
};

export const suites = [{ name: "makers", open, tests }];
