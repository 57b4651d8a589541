// Large requests of each client's dialect, and large answers of each provider's.
import { chat } from "./harness.mjs";
import * as scripted from "./scripted.mjs";

// Lines, since a text with escapes takes one more copy to read.
export const textOf = (bytes) => `${"a".repeat(99)}\n`.repeat(bytes / 101);

// An agent's round takes about 450 bytes in a request of Messages.
const INPUT = { path: "src/main.c" },
  ARGUMENTS = JSON.stringify(INPUT),
  RESULT = "line\n".repeat(39),
  name = "read";

// `request(model, turns, stream)` gives the path and the body. The others give turns.
export const CLIENTS = {
  chat: {
    request: (model, messages, stream) => ["/v1/chat/completions", chat(model, { messages, stream })],
    say: (content) => [{ role: "user", content }],
    round: (id) => [
      { role: "assistant", tool_calls: [{ id, type: "function", function: { name, arguments: ARGUMENTS } }] },
      { role: "tool", tool_call_id: id, content: RESULT },
    ],
  },
  messages: {
    request: (model, messages, stream) => ["/v1/messages", { model, messages, stream, max_tokens: 99 }],
    say: (content) => [{ role: "user", content }],
    round: (id) => [
      { role: "assistant", content: [{ type: "tool_use", id, name, input: INPUT }] },
      { role: "user", content: [{ type: "tool_result", tool_use_id: id, content: RESULT }] },
    ],
  },
  responses: {
    request: (model, input, stream) => ["/v1/responses", { model, input, stream, store: false }],
    say: (content) => [{ role: "user", content }],
    round: (call_id) => [
      { type: "function_call", call_id, name, arguments: ARGUMENTS },
      { type: "function_call_output", call_id, output: RESULT },
    ],
  },
  gemini: {
    request: (model, contents, stream) => [
      `/v1beta/models/${model}:${stream ? "streamGenerateContent?alt=sse" : "generateContent"}`,
      { contents },
    ],
    say: (text) => [{ role: "user", parts: [{ text }] }],
    round: (id) => [
      { role: "model", parts: [{ functionCall: { id, name, args: INPUT } }] },
      { role: "user", parts: [{ functionResponse: { id, name, response: { output: RESULT } } }] },
    ],
  },
  interactions: {
    request: (model, input, stream) => ["/v1/interactions", { model, input, stream, store: false }],
    say: (text) => [{ type: "user_input", content: [{ type: "text", text }] }],
    round: (id) => [
      { type: "function_call", id, name, arguments: INPUT },
      { type: "function_result", call_id: id, name, result: RESULT },
    ],
  },
};

export const sessionOf = (client, roundCount) => [
  ...client.say("Hi"),
  ...Array.from({ length: roundCount }, (_, i) => client.round(`call_${String(i).padStart(16, "0")}`)).flat(),
];

const message = (text) => ({ type: "message", id: "m", role: "assistant", content: [{ type: "output_text", text }] });
const place = { item_id: "m", output_index: 0, content_index: 0 },
  COHERE_USAGE = { tokens: { input_tokens: 7, output_tokens: 3 } };

// `whole(text)` and `stream(text)` give answers as those of scripted.mjs. A stream has the text in one delta.
export const PROVIDERS = {
  chat: {
    kind: "openai_compatible",
    whole: (content) => scripted.completion({ content }),
    stream: (content) => scripted.events(scripted.chunk({ content }), scripted.chunk({}, "stop"), "[DONE]"),
  },
  messages: {
    kind: "anthropic",
    whole: (text) => scripted.whole(scripted.claude([{ type: "text", text }])),
    stream: (text) =>
      scripted.events(
        ...scripted
          .claudeEvents({ type: "text", text: "" })
          .toSpliced(2, 0, { type: "content_block_delta", index: 0, delta: { type: "text_delta", text } }),
      ),
  },
  responses: {
    kind: "openai",
    model: "gpt-5.1-codex",
    whole: (text) => scripted.whole(scripted.response(message(text))),
    stream: (text) =>
      scripted.events(
        { type: "response.created", response: { ...scripted.response(), status: "in_progress" } },
        { type: "response.output_item.added", output_index: 0, item: { ...message(""), content: [] } },
        { type: "response.output_text.delta", ...place, delta: text },
        { type: "response.output_text.done", ...place, text },
        { type: "response.output_item.done", output_index: 0, item: message(text) },
        { type: "response.completed", response: scripted.response(message(text)) },
      ),
  },
  gemini: {
    kind: "gemini",
    whole: (text) => scripted.whole(scripted.gemini([{ text }], "STOP")),
    stream: (text) => scripted.events(scripted.gemini([{ text }], "STOP")),
  },
  converse: {
    kind: "bedrock",
    credential: { region: "eu-west-1" },
    whole: (text) => scripted.converse({ text }),
    stream: (text) =>
      scripted.frames(
        { messageStart: { role: "assistant" } },
        { contentBlockDelta: { contentBlockIndex: 0, delta: { text } } },
        { contentBlockStop: { contentBlockIndex: 0 } },
        { messageStop: { stopReason: "end_turn" } },
        { metadata: { usage: { inputTokens: 7, outputTokens: 3 } } },
      ),
  },
  cohere: {
    kind: "cohere",
    whole: (text) =>
      scripted.whole({
        id: "c",
        finish_reason: "COMPLETE",
        message: { role: "assistant", content: [{ type: "text", text }] },
        usage: COHERE_USAGE,
      }),
    stream: (text) =>
      scripted.events(
        { type: "message-start", id: "c", delta: { message: { role: "assistant" } } },
        { type: "content-delta", index: 0, delta: { message: { content: { text } } } },
        { type: "message-end", delta: { finish_reason: "COMPLETE", usage: COHERE_USAGE } },
      ),
  },
};

// The model `at-NAME` is served by the provider NAME.
export const settingsOfProviders = (url) => ({
  providers: Object.entries(PROVIDERS).map(([name, { kind, credential }]) => ({
    name,
    kind,
    base_url: `${url}/v1`,
    credentials: [{ api_key: "upstream", ...credential }],
  })),
  models: Object.entries(PROVIDERS).map(([provider, { model = "up" }]) => ({
    id: `at-${provider}`,
    provider,
    upstream_model: model,
    price: { input: 1, output: 1 },
  })),
});

// Turns such an answer into what the script of a scripted provider returns.
export const replyOf = ({ type, pieces }) => [
  200,
  Buffer.concat(pieces.map((piece) => Buffer.from(piece))),
  { "content-type": type },
];
