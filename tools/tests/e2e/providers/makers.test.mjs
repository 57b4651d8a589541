// Walks the manual's table of what each kind does differently, from each client API, against the simulator's makers.
import assert from "node:assert/strict";
import { read } from "../docs/pages.mjs";
import { receiptOf } from "../support/admin.mjs";
import { DIALECTS } from "../support/dialects.mjs";
import { GEMINI } from "../support/gemini_dialect.mjs";
import { forgive, openWorld } from "../support/harness.mjs";
import { checkEach } from "../support/providers.mjs";

const APIS = { ...DIALECTS, gemini: GEMINI };
const THOUGHT = "I have to name lanes.";
const RATES = { input: 1, cached_input: 0.1, cache_write: 1.25, output: 2 };
const TOOLS = [
  { name: "look", description: "Looks.", schema: { type: "object", properties: { city: { type: "string" } } } },
];
const PICTURE = { type: "image/png", image: "iVBORw0KGgo=" };

// A model that reasons and can do without, and the path of its provider in the simulator.
const PLACES = {
  deepseek: ["deepseek-v4-pro"],
  zai: ["glm-5.2"],
  moonshot: ["kimi-k2.6"],
  dashscope: ["qwen3.7-max"],
  openrouter: ["qwen/qwen3.6-plus"],
  xai: ["grok-4.3"],
  perplexity: ["any"],
  fireworks: ["accounts/fireworks/models/minimax-m3"],
  cerebras: ["zai-glm-4.7"],
  groq: ["qwen/qwen3.6-27b", "/groq/openai"],
  together: ["Qwen/Qwen3.6-27B"],
  vllm: ["Qwen/Qwen3.6-27B"],
  llamacpp: ["qwen3.6-27b"],
  ollama: ["thinker:8b"],
  openai_compatible: ["Qwen/Qwen3.6-27B", "/sglang"],
};
const OTHER_MODELS = {
  mimo: ["openai_compatible", "mimo-v2.5-pro"],
  "routed-claude": ["openrouter", "anthropic/claude-sonnet-4.6"],
  "routed-thinker": ["openrouter", "openai/gpt-oss-120b"],
  "kimi-k3": ["moonshot", "kimi-k3"],
  "glm-5.3": ["zai", "glm-5.3"],
  claude: ["anthropic", "claude-sonnet-4-6"],
  "unnamed-cerebras": ["unnamed", "qwen-3-32b"],
};

const names = (cell) => Array.from(cell.matchAll(/`(\w+)`/g), ([, name]) => name);
const TABLE = read("docs/reference/providers.md")
  .match(/^\| `kind` \| Earlier reasoning .*\n.*\n((?:\|.*\n)+)/m)[1]
  .trim()
  .split("\n")
  .map((line) => line.split("|").slice(1, 4).map(names))
  .flatMap(([kinds, [member], [off]]) => kinds.map((kind) => ({ kind, member, off })));

const pathOf = (kind) => `${PLACES[kind][1] ?? `/${kind}`}/v1`;

function open(build) {
  const provider = (name, kind, path) =>
    `  - { name: ${name}, kind: ${kind}, base_url: "http://127.0.0.1:MOCK${path}", credentials: [{ api_key: k }] }\n`;
  const model = (id, [provider, upstream], more = "") =>
    `  - { id: ${id}, provider: ${provider}, upstream_model: "${upstream}", price: ${JSON.stringify(RATES)}${more} }\n`;
  const kinds = Object.keys(PLACES);
  return openWorld(build, {
    extraProviders:
      kinds.map((kind) => provider(kind, kind, pathOf(kind))).join("") +
      provider("anthropic", "anthropic", "/v1") +
      provider("unnamed", "openai_compatible", "/cerebras/v1"),
    extraModels:
      kinds.map((kind) => model(kind, [kind, PLACES[kind][0]])).join("") +
      Object.entries(OTHER_MODELS)
        .map((entry) => model(...entry))
        .join("") +
      model("blind-or-seeing", ["deepseek", "deepseek-v4-pro"], ", fallback: [moonshot]") +
      model("marked", OTHER_MODELS["routed-claude"], ", prompt_cache: auto"),
    mockArgs: ["--prompt-cache-seconds", "300"],
  });
}

async function send(world, api, history, options) {
  let headers;
  const answer = await api.send(world, api.body(history, options), async (...request) => {
    const response = await fetch(...request);
    ({ headers } = response);
    return response;
  });
  const receipt = await receiptOf(world, headers.get("x-request-id"));
  const dropped = headers.get("x-gateway-dropped") ?? "";
  return { ...answer, receipt, dropped, sent: JSON.parse(await world.mock.last()) };
}

const say = (api, text) => api.say("user", [{ text }]);
const eachApi = (check) => checkEach(Object.keys(APIS), (name) => check(APIS[name], name));

// The simulator answers a request alike each time, so a direct call shows its bill.
async function billOf(world, kind, sent) {
  const response = await fetch(`${world.mock.base}${pathOf(kind)}/chat/completions`, {
    method: "POST",
    headers: { authorization: "Bearer k" },
    body: JSON.stringify(sent),
  });
  const text = await response.text();
  const count = (name) => Number(text.match(new RegExp(`"(?:${name})":(\\d+)`))?.[1] ?? 0);
  const cached = count("cached_tokens|prompt_cache_hit_tokens");
  const written = count("cache_write_tokens|cache_creation_input_tokens");
  const input = (count("prompt_tokens") - cached - written) * RATES.input;
  return (
    (input + cached * RATES.cached_input + written * RATES.cache_write + count("completion_tokens") * RATES.output) /
    1e6
  );
}

// Two calls of a tool, and then a text. Returns each turn's answer.
async function loop(world, api, model, options) {
  const history = say(api, "[mock-thinking-tool-cached]"),
    answers = [];
  for (const next of ["[mock-thinking-tool-cached]", "[mock-thinking-cached]", ""]) {
    const answer = await send(world, api, history, { model, tools: TOOLS, ...options });
    assert.deepEqual([answer.thought, answer.called], [THOUGHT, next !== ""]);
    history.push(...answer.turn, ...api.answer(answer.calls.map((call) => ({ ...call, parts: [{ text: next }] }))));
    answers.push(answer);
  }
  assert.ok(answers[2].text);
  return answers;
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
    assert.deepEqual(TABLE.map(({ kind }) => kind).sort(), Object.keys(PLACES).sort());
  },

  ...Object.fromEntries(
    TABLE.flatMap(({ kind, member, off }) => [
      [
        `${kind}: a tool loop gets its reasoning back, and is booked as it is billed`,
        (world) =>
          eachApi(async (api, name) => {
            const answers = await loop(world, api, kind, { stream: name !== "chat" });
            const earlier = answers[2].sent.messages.filter(({ role }) => role === "assistant");
            // A chat passes with the name that the provider gave.
            const returned = earlier.map((turn) =>
              member && name !== "chat" ? turn[member] : (turn.reasoning_content ?? turn.reasoning),
            );
            if (member || name !== "chat") assert.deepEqual(returned, Array(2).fill(member && THOUGHT));
            for (const { receipt, sent } of answers)
              assert.ok(Math.abs(receipt.cost.total_usd - (await billOf(world, kind, sent))) < 2e-9, "the bill");
          }),
      ],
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
            const forced = await send(world, api, say(api, "Look."), { model: kind, tools: TOOLS, force: true });
            assert.equal(forced.calls[0].name, "look");
            const { text } = await send(world, api, say(api, "[mock-json]"), { model: kind, schema: TOOLS[0].schema });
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

  // Last, since an empty account's credential is out of use afterwards.
  "a rate limit is no empty account, and an empty account is no rate limit": (world) =>
    checkEach(Object.keys(PLACES), async (model) => {
      const api = DIALECTS.chat;
      await forgive(world);
      await assert.rejects(send(world, api, say(api, "[mock-status-429]"), { model }), { status: 429 });
      await forgive(world);
      await assert.rejects(send(world, api, say(api, "[mock-status-402]"), { model }), /no credit left/);
    }),
};

export const suites = [{ name: "makers", open, tests }];
