// Claude counts the tokens of each refusal, but bills one that precedes all output only in some categories.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { KEY, chat } from "../support/harness.mjs";
import { AWS_KEYS, frameOf } from "../support/invoke_world.mjs";
import { EVENTS, event, openScripted } from "../support/scripted_world.mjs";

const YAML = `
providers:
  - { name: p, kind: anthropic, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }
  - { name: aws, kind: bedrock, base_url: "ORIGIN", credentials: [${JSON.stringify(AWS_KEYS)}] }
models:
  - { id: claude, provider: p, upstream_model: up, price: { input: 1, output: 2 } }
  - { id: converse, provider: aws, upstream_model: us.anthropic.claude-opus-5-5, price: { input: 1, output: 2 } }
keys: [{ name: app, secret: ${KEY}, budget: { daily_usd: 100 } }]
`;
const PROMPT_TOKENS = 100000;
const REQUESTS = [
  ["/v1/messages", chat("claude", { max_tokens: 100 })],
  ["/v1/chat/completions", chat("claude")],
  ["/v1/responses", { model: "claude", input: "Hello" }],
];
const FREE = [null, "cyber", "cryptanalysis", "general_harms"];
const BILLED = ["bio", "frontier_llm", "reasoning_extraction"];

const tokens = (output_tokens) => ({ input_tokens: PROMPT_TOKENS, output_tokens });
const refusal = (category) => ({ stop_reason: "refusal", stop_details: { type: "refusal", category } });

function answerOf(ending, usage, stream) {
  const content = usage.output_tokens ? [{ type: "text", text: "Well" }] : [];
  const message = { id: "m", type: "message", role: "assistant", model: "up" };
  if (!stream) return [200, { ...message, content, ...ending, usage }];
  const events = [
    { type: "message_start", message: { ...message, content: [], usage: tokens(1) } },
    ...content.flatMap((content_block) => [
      { type: "content_block_start", index: 0, content_block },
      { type: "content_block_stop", index: 0 },
    ]),
    { type: "message_delta", delta: ending, usage: { ...usage, input_tokens: undefined } },
    { type: "message_stop" },
  ];
  return [200, events.map((each) => event(each)).join(""), EVENTS];
}

async function expectCost(world, ending, usage, usd) {
  await world.answer(({ body }) => answerOf(ending, usage, body.stream));
  for (const [path, body] of REQUESTS)
    for (const stream of [false, true]) {
      const { status, id } = await world.ask(path, { ...body, stream });
      const { cost, execution } = await receiptOf(world, id);
      assert.deepEqual(
        [status, cost.total_usd, cost.incomplete, execution.tokens.prompt],
        [200, usd, false, PROMPT_TOKENS],
        JSON.stringify([path, stream, ending]),
      );
    }
}

// Converse passes on those of Claude's own members that the request names.
function converseAnswer({ path, body }, stopReason, category, outputTokens) {
  const usage = { inputTokens: PROMPT_TOKENS, outputTokens },
    { stop_details } = refusal(category),
    stream = path.endsWith("-stream");
  const isAsked = body.additionalModelResponseFieldPaths?.includes(stream ? "/delta/stop_details" : "/stop_details"),
    own = stream ? { delta: { stop_details } } : { stop_details },
    ending = { stopReason, additionalModelResponseFields: isAsked ? own : undefined };
  if (!stream) return [200, { output: { message: { role: "assistant", content: [] } }, ...ending, usage }];
  const events = { messageStart: { role: "assistant" }, messageStop: ending, metadata: { usage } },
    frames = Object.entries(events).map(([name, json]) => frameOf("event", name, json));
  return [200, Buffer.concat(frames), { "content-type": "application/vnd.amazon.eventstream" }];
}

const tests = {
  async "a refusal before any output is free in the categories that are not billed"(world) {
    for (const category of FREE) await expectCost(world, refusal(category), tokens(0), 0);
    const { data } = (await world.admin("GET", "/budgets")).json;
    assert.equal(data[0].spent_usd, 0);
  },

  async "it is billed in the other categories, without a category, and after output"(world) {
    for (const category of BILLED) await expectCost(world, refusal(category), tokens(0), 0.1);
    await expectCost(world, { stop_reason: "refusal" }, tokens(0), 0.1);
    await expectCost(world, refusal("cyber"), tokens(5), 0.10001);
  },

  async "the same holds at Converse"(world) {
    for (const [reason, category, outputTokens, usd] of [
      ...FREE.map((category) => ["content_filtered", category, 0, 0]),
      ["refusal", "cyber", 0, 0],
      ["content_filtered", "bio", 0, 0.1],
      ["content_filtered", undefined, 0, 0.1],
      ["content_filtered", "cyber", 5, 0.10001],
      ["guardrail_intervened", "cyber", 0, 0.1],
    ])
      for (const stream of [false, true]) {
        await world.answer((call) => converseAnswer(call, reason, category, outputTokens));
        const { status, id, text } = await world.ask("/v1/chat/completions", chat("converse", { stream }));
        assert.deepEqual(
          [status, text.includes('"content_filter"'), (await receiptOf(world, id)).cost.total_usd],
          [200, true, usd],
          JSON.stringify([reason, category, stream, text]),
        );
      }
  },

  async "a compaction before a free refusal is billed"(world) {
    const iterations = [
      { type: "compaction", input_tokens: 0, output_tokens: 1000 },
      { type: "message", ...tokens(0) },
    ];
    await expectCost(world, refusal("cyber"), { ...tokens(0), iterations }, 0.002);
  },
};

export const suites = [{ name: "refusals", open: (build) => openScripted(build, YAML), tests }];
