// What a request leaves unsaid, or says in its own API's words, means the same at the provider that gets it.
import assert from "node:assert/strict";
import { KEY, OTHER_KEY } from "../support/harness.mjs";
import { converse, gemini } from "../support/scripted.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const PRICE = "price: { input: 1, output: 2 }";
const OPUS = "global.anthropic.claude-opus-5-5",
  HAIKU = "global.anthropic.claude-haiku-4-5-20251001-v1:0";
const provider = (name, kind, path, more = "") =>
  `  - { name: ${name}, kind: ${kind}, base_url: "ORIGIN${path}", credentials: [{ api_key: upstream-secret${more} }] }`;
const served = (at, ...names) =>
  names.map((name) => `  - { id: "${at}/${name}", provider: ${at}, upstream_model: "${name}", ${PRICE} }`).join("\n");

const ALWAYS_REASONING = ["gpt-6.2-sol", "gpt-6.3-astra", "gpt-7-astra"],
  SAMPLING_AT_NONE = ["gpt-5.5", "gpt-5.6-sol", "gpt-6-luna", "gpt-6-sol", "gpt-6.1-terra", "gpt-7-luna"];
const WITHOUT_STOP = [
  "qwen.qwen3-32b-v1:0",
  "openai.gpt-oss-120b-1:0",
  "zai.glm-5",
  "moonshotai.kimi-k2.5",
  "us.openai.gpt-6.2-sol",
];
const NOVA = "us.amazon.nova-pro-v1:0";
const ERGO = "global.amazon.ergo-1.0";
const LUNA = "us.openai.gpt-6-luna";
const PROFILE = "arn:aws:bedrock:us-east-1:123456789012:application-inference-profile/abc";
const WITHOUT_CACHE_POINTS = [
  "qwen.qwen3-vl-235b-a22b",
  "us.moonshotai.kimi-k3",
  "minimax.minimax-m2.5",
  "nvidia.nemotron-super-3-120b",
  "us.writer.palmyra-x5-v1:0",
  "zai.glm-4.7",
];

const YAML = `
providers:
${provider("openai", "openai", "/v1")}
${provider("anthropic", "anthropic", "/v1")}
${provider("gemini", "gemini", "/v1beta")}
${provider("aws", "bedrock", "", ", region: us-east-1")}
${provider("mantle", "bedrock_mantle", "", ", region: us-east-1")}
models:
${served("openai", "gpt-4.1", ...ALWAYS_REASONING, ...SAMPLING_AT_NONE)}
${served("anthropic", "claude-sonnet-4-6", "claude-haiku-4-5", "claude-opus-5-5", "claude-opus-5-6", "claude-sonnet-5-6")}
${served("gemini", "gemini-2.5-flash", "gemini-4-neon", "gemini-4-hydrogen", "gemini-4-argon", "gemini-5-argon", "gemini-3.9-flash")}
${served("aws", NOVA, "anthropic.claude-unheard-of", "newcomer.first", "newcomer.second", ...WITHOUT_STOP)}
${served("aws", ERGO, LUNA, PROFILE, ...WITHOUT_CACHE_POINTS)}
${served("mantle", "qwen.qwen3-32b")}
  - { id: opus, provider: aws, upstream_model: ${OPUS} }
  - { id: older, provider: aws, upstream_model: "us.anthropic.claude-sonnet-4-20250514-v1:0" }
  - { id: own-limit, provider: aws, upstream_model: ${OPUS}, defaults: { inferenceConfig: { maxTokens: 9000 } } }
  - { id: own-effort, provider: gemini, upstream_model: gemini-2.5-flash, defaults: { generationConfig: { thinkingConfig: { thinkingBudget: 512 } } } }
  - { id: own-none, provider: openai, upstream_model: gpt-5.5, defaults: { reasoning: { effort: none } } }
  - { id: own-max, provider: openai, upstream_model: gpt-6.2-sol, defaults: { reasoning_effort: max } }
  - { id: own-high, provider: openai, upstream_model: gpt-5.5, defaults: { temperature: 1, reasoning_effort: high } }
  - id: opus-or-haiku
    deployments: [{ provider: aws, upstream_model: ${OPUS} }, { provider: aws, upstream_model: "${HAIKU}", weight: 0 }]
  - { id: without-profile, provider: aws, upstream_model: anthropic.claude-opus-5-5, fallback: [opus] }
  - { id: with-fallback, provider: anthropic, upstream_model: claude-sonnet-4-6, fallback: [openai/gpt-5.5] }
keys:
  - { name: app, secret: ${KEY} }
  - { name: poor, secret: ${OTHER_KEY}, budget: { daily_usd: 0.5 } }
`;

const HELLO = [{ role: "user", content: "Say hello." }];
const CLIENTS = {
  chat: (model) => ["/v1/chat/completions", { model, messages: HELLO }],
  responses: (model) => ["/v1/responses", { model, input: HELLO }],
  gemini: (model) => [`/v1beta/models/${model}:generateContent`, { contents: [{ parts: [{ text: "Say hello." }] }] }],
  messages: (model) => ["/v1/messages", { model, max_tokens: 2000, messages: HELLO }],
};
const WITHOUT_LIMIT = ["chat", "responses", "gemini"];
const SCHEMA = { type: "object", properties: {}, additionalProperties: false };
const INVALID = { "x-amzn-errortype": "ValidationException" };
const OWN_TOOL = { type: "function", name: "f", parameters: SCHEMA };

function answer({ path }) {
  if (path.endsWith("/converse")) return [200, converse({ text: "Hello" }).pieces[0]];
  return path.includes(":generateContent") ? [200, gemini([{ text: "Hello" }], "STOP")] : undefined;
}

async function ask(world, api, model, more, { key, script = answer } = {}) {
  const [path, body] = CLIENTS[api](model);
  await world.answer(script);
  const response = await world.ask(path, { ...body, ...more }, { key });
  return { ...response, sent: world.calls.at(-1)?.body, dropped: response.headers["x-gateway-dropped"] ?? "" };
}

async function sent(...call) {
  const response = await ask(...call);
  assert.equal(response.status, 200, response.text);
  return response.sent;
}

const effortOf = (body) => body.reasoning_effort ?? body.reasoning?.effort;

const tests = {
  async "Claude at Converse gets its longest output as the limit, from each API that needs none"(world) {
    for (const api of WITHOUT_LIMIT)
      assert.equal((await sent(world, api, "opus")).inferenceConfig?.maxTokens, 128000, api);
  },

  async "each deployment gets a limit that it has"(world) {
    const script = (call) => (call.path.includes("opus") ? [500, { message: "Down." }] : answer(call));
    assert.equal((await sent(world, "chat", "opus-or-haiku", {}, { script })).inferenceConfig?.maxTokens, 64000);
  },

  async "an older Claude gets a limit that fits beside its prompt"(world) {
    const limitOf = async (model, words) => {
      const messages = [{ role: "user", content: "and ".repeat(words) }];
      return (await sent(world, "chat", model, { messages })).inferenceConfig?.maxTokens;
    };
    assert.equal(await limitOf("older", 1000), 64000);
    const lowered = await limitOf("older", 80000);
    assert.ok(lowered > 4096 && lowered < 64000, `${lowered} tokens`);
    assert.equal(await limitOf("older", 190000), undefined);
    assert.equal(await limitOf("opus", 190000), 128000);
  },

  async "Converse gets no limit that is a guess, and keeps the client's and the operator's"(world) {
    const limitOf = async (model, more) => (await sent(world, "chat", model, more)).inferenceConfig?.maxTokens;
    assert.equal(await limitOf("aws/anthropic.claude-unheard-of"), undefined);
    assert.equal(await limitOf(`aws/${NOVA}`), undefined);
    assert.equal(await limitOf("opus", { max_tokens: 50 }), 50);
    assert.equal(await limitOf("own-limit"), 9000);
  },

  async "under a budget, Converse gets no higher limit than the money pays for"(world) {
    for (const api of WITHOUT_LIMIT) {
      const { status, headers, sent: body } = await ask(world, api, "opus", {}, { key: OTHER_KEY });
      const { maxTokens } = body.inferenceConfig;
      assert.deepEqual([status, maxTokens], [200, Number(headers["x-gateway-output-cap"])]);
      assert.ok(maxTokens * 20e-6 <= 0.5, `${maxTokens} tokens`);
    }
  },

  async "Converse gets `strict` only where it is true"(world) {
    const strictOf = async (model, strict) =>
      (await sent(world, "responses", model, { tools: [{ ...OWN_TOOL, strict }] })).toolConfig.tools[0].toolSpec.strict;
    assert.equal(await strictOf(`aws/${NOVA}`, false), undefined);
    assert.equal(await strictOf(`aws/${NOVA}`, true), undefined);
    assert.equal(await strictOf("opus", true), true);
  },

  async "a model that always reasons gets its lowest effort, also in a later generation"(world) {
    for (const name of ALWAYS_REASONING)
      for (const effort of ["none", "minimal"]) {
        assert.equal(effortOf(await sent(world, "chat", `openai/${name}`, { reasoning_effort: effort })), "low", name);
        assert.equal(effortOf(await sent(world, "responses", `openai/${name}`, { reasoning: { effort } })), "low");
      }
  },

  async "a later generation of GPT gets its tools through Responses, and no `stop`"(world) {
    await sent(world, "chat", "openai/gpt-7-astra", { tools: [{ type: "function", function: OWN_TOOL }] });
    assert.equal(world.calls[0].path, "/v1/responses");
    assert.equal((await sent(world, "chat", "openai/gpt-7-astra", { stop: ["END"] })).stop, undefined);
  },

  async "GPT gets the effort max through Responses, since Chat Completions refuses it"(world) {
    const wayOf = async (...call) => [effortOf(await sent(world, ...call)), world.calls[0].path];
    const asking = {
      chat: (effort) => ({ reasoning_effort: effort }),
      messages: (effort) => ({ thinking: { type: "adaptive" }, output_config: { effort } }),
    };
    for (const [api, more] of Object.entries(asking)) {
      for (const name of ["gpt-5.6-sol", "gpt-6-luna", ...ALWAYS_REASONING]) {
        assert.deepEqual(await wayOf(api, `openai/${name}`, more("max")), ["max", "/v1/responses"], `${api} ${name}`);
        assert.deepEqual(await wayOf(api, `openai/${name}`, more("xhigh")), ["xhigh", "/v1/chat/completions"]);
      }
      assert.deepEqual(await wayOf(api, "openai/gpt-5.5", more("max")), ["xhigh", "/v1/chat/completions"]);
    }
    assert.deepEqual(await wayOf("chat", "own-max", {}), ["max", "/v1/responses"]);
    assert.deepEqual(await wayOf("chat", "own-max", asking.chat("low")), ["low", "/v1/chat/completions"]);
  },

  async "GPT-5.5 gets tools with an effort through Responses, also if the effort is a default"(world) {
    const chat = { tools: [{ type: "function", function: OWN_TOOL }] },
      messages = { tools: [{ name: "f", input_schema: SCHEMA }] };
    for (const [api, model, more, effort, path] of [
      ["chat", "own-high", chat, "high", "/v1/responses"],
      ["messages", "own-high", messages, "high", "/v1/responses"],
      ["chat", "own-high", { ...chat, reasoning_effort: "none" }, "none", "/v1/chat/completions"],
      ["chat", "own-high", {}, "high", "/v1/chat/completions"],
      [
        "messages",
        "openai/gpt-5.5",
        { ...messages, thinking: { type: "adaptive" } },
        undefined,
        "/v1/chat/completions",
      ],
    ])
      assert.deepEqual([effortOf(await sent(world, api, model, more)), world.calls[0].path], [effort, path], api);
  },

  async "a model that samples at the effort none keeps `temperature` there, and only there"(world) {
    const efforts = {
      chat: (effort) => ({ reasoning_effort: effort }),
      responses: (effort) => ({ reasoning: { effort } }),
    };
    for (const name of SAMPLING_AT_NONE)
      for (const [api, asking] of Object.entries(efforts))
        for (const effort of ["none", "low", undefined]) {
          const { temperature } = await sent(world, api, `openai/${name}`, { temperature: 0.2, ...asking(effort) });
          assert.equal(temperature, effort === "none" ? 0.2 : undefined, `${name} ${api} ${effort}`);
        }
    assert.equal((await sent(world, "responses", "own-none", { temperature: 0.2 })).temperature, 0.2);
  },

  async "Gemini gets a level that it has, and the client hears of another"(world) {
    for (const [name, effort, level, isTold] of [
      ["gemini-4-neon", "none", "LOW", true],
      ["gemini-5-argon", "minimal", "LOW", true],
      ["gemini-4-hydrogen", "xhigh", "XHIGH", false],
      ["gemini-4-neon", "max", "XHIGH", true],
      ["gemini-4-argon", "xhigh", "HIGH", true],
      ["gemini-3.9-flash", "xhigh", "HIGH", true],
    ]) {
      const { sent: body, dropped } = await ask(world, "chat", `gemini/${name}`, { reasoning_effort: effort });
      const found = [body.generationConfig.thinkingConfig.thinkingLevel, dropped.includes("reasoning_effort")];
      assert.deepEqual(found, [level, isTold], `${name} ${effort}`);
    }
    const generationConfig = { thinkingConfig: { thinkingLevel: "XHIGH" } };
    assert.equal(effortOf(await sent(world, "gemini", "openai/gpt-5.5", { generationConfig })), "xhigh");
  },

  async "Converse gets no `stop` or `temperature` that it refuses for a model, but Mantle does"(world) {
    const options = { stop: ["END"], temperature: 0.2 };
    for (const name of WITHOUT_STOP) {
      const { sent: body, dropped } = await ask(world, "chat", `aws/${name}`, options);
      assert.deepEqual(body.inferenceConfig, name.includes("gpt-6") ? undefined : { temperature: 0.2 }, name);
      assert.match(dropped, /stop/);
    }
    assert.deepEqual((await sent(world, "chat", `aws/${NOVA}`, options)).inferenceConfig.stopSequences, ["END"]);
    assert.equal((await sent(world, "chat", `aws/${ERGO}`, options)).inferenceConfig, undefined);
    assert.deepEqual((await sent(world, "chat", "mantle/qwen.qwen3-32b", options)).stop, ["END"]);
  },

  async "Converse gets an agent's cache marks, and their lifetimes, only for a model that takes them"(world) {
    const marked = [{ type: "text", text: "Say hello.", cache_control: { type: "ephemeral", ttl: "1h" } }];
    const pointsOf = async (name) => {
      const body = await sent(world, "messages", `aws/${name}`, {
        system: marked,
        messages: [{ role: "user", content: marked }],
      });
      return [...body.system, ...body.messages[0].content].flatMap((block) => block.cachePoint ?? []);
    };
    for (const name of [...WITHOUT_CACHE_POINTS, ...WITHOUT_STOP]) assert.deepEqual(await pointsOf(name), [], name);
    assert.deepEqual(await pointsOf(NOVA), Array(2).fill({ type: "default" }));
    assert.deepEqual(await pointsOf(PROFILE), Array(2).fill({ type: "default", ttl: "1h" }));
  },

  async "a tool's image follows its result where Converse refuses it inside"(world) {
    const image = { type: "image", source: { type: "base64", media_type: "image/png", data: "iVBORw0KGgo=" } };
    const messages = [
      ...HELLO,
      { role: "assistant", content: [{ type: "tool_use", id: "a", name: "f", input: {} }] },
      { role: "user", content: [{ type: "tool_result", tool_use_id: "a", content: [image] }] },
    ];
    const placesOf = async (name) => {
      const [result, next] = (await sent(world, "messages", `aws/${name}`, { messages })).messages[2].content;
      return { inside: "image" in result.toolResult.content[0], behind: Boolean(next?.image) };
    };
    for (const name of [LUNA, "qwen.qwen3-vl-235b-a22b", "moonshotai.kimi-k2.5"])
      assert.deepEqual(await placesOf(name), { inside: false, behind: true }, name);
    for (const name of [NOVA, PROFILE]) assert.deepEqual(await placesOf(name), { inside: true, behind: false }, name);
  },

  async "a GPT at Converse gets the effort none, if it has that"(world) {
    const ownOf = async (api, name, more) => (await sent(world, api, `aws/${name}`, more)).additionalModelRequestFields;
    assert.deepEqual(await ownOf("chat", LUNA, { reasoning_effort: "none" }), { reasoning: { effort: "none" } });
    assert.deepEqual(await ownOf("messages", LUNA, { max_tokens: 64 }), { reasoning: { effort: "none" } });
    assert.equal(await ownOf("chat", LUNA), undefined);
    for (const name of WITHOUT_STOP)
      assert.equal(await ownOf("chat", name, { reasoning_effort: "none" }), undefined, name);
  },

  async "Converse's refusal of a sampling field is repeated without it"(world) {
    for (const [model, field, more] of [
      ["aws/newcomer.first", "temperature", { temperature: 0.2 }],
      ["aws/newcomer.second", "topP", { top_p: 0.5 }],
    ]) {
      const message = `This model doesn't support the ${field} field. Remove ${field} and try again.`;
      const script = (call) => (call.body.inferenceConfig?.[field] ? [400, { message }, INVALID] : answer(call));
      await sent(world, "chat", model, more, { script });
      assert.equal(world.calls.length, 2);
    }
  },

  async "a model that Bedrock serves only through a profile goes to its fallback"(world) {
    const message =
      "Invocation of model ID anthropic.claude-opus-5-5 with on-demand throughput isn’t supported. " +
      "Retry your request with the ID or ARN of an inference profile that contains this model.";
    const script = (call) => (call.path.startsWith("/model/anthropic.") ? [400, { message }, INVALID] : answer(call));
    await sent(world, "chat", "without-profile", {}, { script });
    assert.match(world.calls.at(-1).path, /global/);
  },

  async "a call goes to its fallback when Anthropic has disabled the organization"(world) {
    const error = { type: "invalid_request_error", message: "This organization has been disabled." };
    const script = (call) => (call.path === "/v1/messages" ? [400, { type: "error", error }] : answer(call));
    assert.equal((await sent(world, "messages", "with-fallback", {}, { script })).model, "gpt-5.5");
  },

  async "a short request of Messages without `thinking` gets no reasoning where a model can do without"(world) {
    const short = (model, more) => sent(world, "messages", model, { max_tokens: 1024, ...more });
    assert.equal(effortOf(await short("openai/gpt-5.5")), "none");
    assert.deepEqual((await short("gemini/gemini-2.5-flash")).generationConfig.thinkingConfig, { thinkingBudget: 0 });
    assert.equal(effortOf(await short("openai/gpt-5.5", { max_tokens: 1025 })), undefined);
    assert.equal(effortOf(await short("openai/gpt-5.5", { output_config: { effort: "high" } })), "high");
    assert.equal(effortOf(await short("openai/gpt-5.5", { thinking: { type: "adaptive" } })) === "none", false);
    for (const model of ["openai/gpt-4.1", "openai/gpt-6.3-astra"])
      assert.equal(effortOf(await short(model)), undefined);
    assert.deepEqual((await short("own-effort")).generationConfig.thinkingConfig, { thinkingBudget: 512 });
    assert.equal((await short("anthropic/claude-haiku-4-5")).thinking, undefined);
    assert.equal(effortOf(await sent(world, "chat", "openai/gpt-5.5", { max_tokens: 64 })), undefined);
  },

  async "a request with only tools that OpenAI runs skips the providers that would drop them"(world) {
    for (const tool of [
      { type: "web_search", external_web_access: false },
      { type: "file_search" },
      { type: "code_interpreter" },
    ])
      for (const tool_choice of [
        undefined,
        "auto",
        "required",
        tool,
        { type: "allowed_tools", mode: "required", tools: [tool] },
      ]) {
        const more = { tools: [tool], tool_choice };
        for (const model of [
          "anthropic/claude-sonnet-4-6",
          "gemini/gemini-2.5-flash",
          "opus",
          "mantle/qwen.qwen3-32b",
        ]) {
          const { status, code } = await ask(world, "responses", model, more);
          assert.deepEqual([status, code, world.calls.length], [400, "unsupported_feature", 0], model);
        }
        assert.deepEqual((await sent(world, "responses", "with-fallback", more)).tools, [tool]);
        assert.equal(world.calls.length, 1);
      }
  },
};

export const suites = [{ name: "same meaning", open: (build) => openScripted(build, YAML), tests }];
