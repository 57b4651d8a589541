// The shapes of a model's call: large requests, long streams, the caches and TLS. Most are translated, which costs more.
import {
  claude,
  claudeEvents,
  completion,
  events,
  frames,
  gemini,
  whole,
} from "../../../tools/tests/e2e/support/scripted.mjs";
import { ROUTED, UNGUARDED, call, stage } from "../stage.mjs";
import { base64, chatOf, chinese, fresh, piecesOf, prose, streamOf, times, user, words } from "../texts.mjs";

const HELLO = {
  openai: completion({ content: "Hello." }),
  anthropic: whole(claude([{ type: "text", text: "Hello." }])),
  gemini: whole(gemini([{ text: "Hello." }], "STOP")),
};
HELLO.secure = HELLO.openai;

const row = (name, size, unit, input, more) => ({
  scene: stage,
  run: call,
  floor: ROUTED,
  name,
  size,
  unit,
  input: (world, { size: drawn, random }) => input(drawn, random),
  ...more,
});
const chat = (model, messages, more) => ({ body: fresh(chatOf(model, messages, more)), answer: HELLO[model] });
const long = (model, bytes, random) => chat(model, [user(`NEW ${prose(random, bytes)}`)]);

const turns = (count, random) =>
  times(count, (n) => ({ role: n % 2 ? "assistant" : "user", content: words(random, 12) }));

const toolTurns = (count, random) =>
  times(count, (n) => [
    {
      role: "assistant",
      tool_calls: [{ id: `call_${n}`, type: "function", function: { name: "tool_0", arguments: '{"path":"a"}' } }],
    },
    { role: "tool", tool_call_id: `call_${n}`, content: words(random, 12) },
  ]).flat();

const tools = (count, random) =>
  times(count, (n) => {
    const properties = Object.fromEntries(
      times(8, (k) => [`field_${k}`, { type: "string", description: words(random, 20) }]),
    );
    return {
      type: "function",
      function: { name: `tool_${n}`, description: words(random, 60), parameters: { type: "object", properties } },
    };
  });

function escapedChinese(bytes, random) {
  const escape = (character) => `\\u${character.charCodeAt(0).toString(16)}`;
  return {
    body: chatOf("anthropic", [user(chinese(random, bytes / 2))]).replace(/[^ -~]/g, escape),
    answer: HELLO.anthropic,
  };
}

const picture = (bytes, random) =>
  chat("gemini", [user([{ type: "image_url", image_url: { url: `data:image/png;base64,${base64(random, bytes)}` } }])]);

const STREAMS = {
  openai: (texts) => streamOf(texts.map((content) => ({ content }))),
  anthropic(texts) {
    const [start, open, ...rest] = claudeEvents({ type: "text", text: "" });
    return events(
      start,
      open,
      ...texts.map((text) => ({ type: "content_block_delta", index: 0, delta: { type: "text_delta", text } })),
      ...rest,
    );
  },
  // Each of Gemini's events has the counts so far.
  gemini: (texts) =>
    events(
      ...texts.map((text, n) => ({
        ...gemini([{ text }], n === texts.length - 1 ? "STOP" : undefined),
        usageMetadata: { promptTokenCount: 7, candidatesTokenCount: n + 1 },
      })),
    ),
  bedrock: (texts) =>
    frames(
      { messageStart: { role: "assistant" } },
      ...texts.map((text) => ({ contentBlockDelta: { contentBlockIndex: 0, delta: { text } } })),
      { messageStop: { stopReason: "end_turn" } },
      { metadata: { usage: { inputTokens: 7, outputTokens: texts.length } } },
    ),
};
const stream = (model) =>
  row(`stream-${model}`, 400, "events", (count, random) => ({
    body: chatOf(model, [user("Write.")], { stream: true }),
    answer: STREAMS[model](piecesOf(prose(random, count * 12), 12)),
  }));

const responses = (store) => (bytes, random) => ({
  path: "/v1/responses",
  body: fresh(JSON.stringify({ model: "anthropic", input: `NEW ${prose(random, bytes)}`, store })),
  answer: HELLO.anthropic,
});

const counted = (bytes, random) => ({
  path: "/v1/messages/count_tokens",
  body: chatOf("openai", [user(prose(random, bytes))]),
  answer: whole({ input_tokens: 7 }),
});

const repeated = (bytes, random) => ({
  key: "cached",
  body: chatOf("quick", [user(prose(random, bytes))], { temperature: 0 }),
});
const missed = (bytes, random) => ({
  key: "cached",
  body: fresh(chatOf("quick", [user(`NEW ${prose(random, bytes)}`)], { temperature: 0 })),
});

// The encoder reads each question, since no two have the same words.
const question = (count, random) => ({
  key: "semantic",
  body: () => chatOf("quick", [user(`Which ${words(random, count)} ${words(random, 4)}?`)], { temperature: 0 }),
});
const UNCACHED = { ...UNGUARDED, name: "without the cache" };

const secure = (tls) => (bytes, random) => ({ ...long("secure", bytes, random), tls });

export const rows = [
  row("chat-prose", 50000, "bytes", (bytes, random) => long("anthropic", bytes, random)),
  row("chat-escaped-chinese", 50000, "bytes", escapedChinese),
  row("chat-short-messages", 500, "messages", (count, random) =>
    chat("anthropic", [...turns(count, random), user("NEW")]),
  ),
  row("chat-tool-calls", 200, "calls", (count, random) =>
    chat("gemini", [user("NEW"), ...toolTurns(count, random)], { tools: tools(1, random) }),
  ),
  row("chat-tools", 30, "tools", (count, random) => chat("gemini", [user("NEW")], { tools: tools(count, random) })),
  row("chat-picture", 500000, "bytes", picture),
  ...Object.keys(STREAMS).map(stream),
  row("responses-translated", 50000, "bytes", responses(false)),
  row("responses-stored", 500000, "bytes", responses(true)),
  row("count-tokens", 50000, "bytes", counted),
  row("cache-hit", 50000, "bytes", repeated),
  row("cache-miss", 50000, "bytes", missed),
  row("cache-sentence-encoder", 3, "words", question, { floor: UNCACHED }),
  row("tls-turn", 50000, "bytes", secure({})),
  row("tls-new-connection", 100, "bytes", secure({ agent: false }), { floor: undefined }),
];
