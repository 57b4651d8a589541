// What the cache does not keep or serve, by every route and in both forms.
import assert from "node:assert/strict";
import fs from "node:fs";
import { AS_ADMIN, KEY, eventually, post } from "../support/harness.mjs";
import { openWithProvider } from "../support/own_provider.mjs";

const SETTINGS = `  - { name: local, kind: openai_compatible, base_url: "PROVIDER_URL/local" }
shards: 1
cache: { cache_enabled: true, semantic: { enabled: true, verify_percent: 0, embedding_timeout_ms: 60000 } }
routing: { breaker: { consecutive_failures: 1000000, min_requests: 1000000 }, retries: { max_attempts: 1 } }
models: [{ id: local, provider: local }, { id: claude, provider: anthropic }, { id: gpt, provider: openai }]
keys: [{ name: app, secret: ${KEY} }]
`;

// A reply is a list of choices: { text, thought, args, finish }. Each dialect writes it as a body, or as a list of events.
const head = { id: "one", created: 1, model: "m" },
  usage = { prompt_tokens: 9, completion_tokens: 9 };
const halves = (text) => [text.slice(0, 2), text.slice(2)];

function asChat(choices, stream) {
  const message = ({ text = "", thought, args }) => ({
    role: "assistant",
    content: text,
    reasoning_content: thought,
    tool_calls:
      args === undefined
        ? undefined
        : [{ index: 0, id: "call_1", type: "function", function: { name: "send", arguments: args } }],
  });
  const finish = (choice) => choice.finish ?? (choice.args === undefined ? "stop" : "tool_calls");
  if (!stream)
    return {
      ...head,
      usage,
      choices: choices.map((choice, index) => ({ index, message: message(choice), finish_reason: finish(choice) })),
    };
  const deltas = (choice) => [
    message({ ...choice, text: "" }),
    ...(choice.pieces ?? halves(choice.text ?? "")).map((content) => ({ content })),
  ];
  return [
    ...choices.flatMap((choice, index) => [
      ...deltas(choice).map((delta) => ({ ...head, choices: [{ index, delta }] })),
      { ...head, choices: [{ index, delta: {}, finish_reason: finish(choice) }] },
    ]),
    { ...head, choices: [], usage },
    "[DONE]",
  ];
}

function asCompletion(choices, stream) {
  const all = choices.map(({ text = "", finish = "stop" }, index) => ({ index, text, finish_reason: finish }));
  return stream
    ? [...all.map((choice) => ({ ...head, choices: [choice] })), { ...head, choices: [], usage }, "[DONE]"]
    : { ...head, usage, choices: all };
}

function asMessage([{ text = "", args }], stream) {
  const message = {
    id: "msg_1",
    type: "message",
    role: "assistant",
    model: "m",
    usage: { input_tokens: 9, output_tokens: 9 },
  };
  const calls = args !== undefined,
    end = { stop_reason: calls ? "tool_use" : "end_turn" };
  const block = calls
    ? { type: "tool_use", id: "toolu_1", name: "send", input: {} }
    : { type: "text", text: stream ? "" : text };
  if (!stream) return { ...message, ...end, content: [block] };
  return [
    { type: "message_start", message: { ...message, content: [] } },
    { type: "content_block_start", index: 0, content_block: block },
    {
      type: "content_block_delta",
      index: 0,
      delta: calls ? { type: "input_json_delta", partial_json: args } : { type: "text_delta", text },
    },
    { type: "content_block_stop", index: 0 },
    { type: "message_delta", delta: end, usage: message.usage },
    { type: "message_stop" },
  ];
}

function asResponse([{ text = "", args, finish }], stream) {
  const calls = args !== undefined;
  const item = calls
    ? { type: "function_call", id: "fc_1", call_id: "call_1", name: "send", arguments: args }
    : { type: "message", id: "msg_1", role: "assistant", content: [{ type: "output_text", text, annotations: [] }] };
  const response = {
    id: "resp_1",
    object: "response",
    model: "m",
    status: finish ? "cancelled" : "completed",
    output: [item],
    usage: { input_tokens: 9, output_tokens: 9 },
  };
  if (!stream) return response;
  const place = { item_id: item.id, output_index: 0, content_index: 0 };
  return [
    { type: "response.created", response: { ...response, status: "in_progress", output: [] } },
    {
      type: "response.output_item.added",
      ...place,
      item: { ...item, ...(calls ? { arguments: "" } : { content: [] }) },
    },
    {
      type: calls ? "response.function_call_arguments.delta" : "response.output_text.delta",
      ...place,
      delta: args ?? text,
    },
    { type: "response.output_item.done", ...place, item },
    { type: "response.completed", response },
  ].map((event, i) => ({ ...event, sequence_number: i }));
}

const asVectors = (vectors) => ({ model: "m", usage, data: vectors.map((embedding, index) => ({ index, embedding })) });
const WRITERS = {
  "chat/completions": asChat,
  completions: asCompletion,
  messages: asMessage,
  responses: asResponse,
  embeddings: asVectors,
};

async function open(build) {
  const world = { count: 0 };
  const provide = (text, request, response) => {
    const written = Object.entries(WRITERS).find(([end]) => request.url.endsWith(end))[1](
      world.reply,
      JSON.parse(text).stream,
    );
    if (!Array.isArray(written)) return written;
    const line = (event) =>
      `${event.type ? `event: ${event.type}\n` : ""}data: ${typeof event === "string" ? event : JSON.stringify(event)}\n\n`;
    response.setHeader("content-type", "text/event-stream").end(written.map(line).join(""));
    return null;
  };
  return Object.assign(world, await openWithProvider(build, provide, SETTINGS));
}

const SCHEMA = { type: "object", properties: {} };
const chatBody = (system, content) => ({
  messages: [
    { role: "system", content: system },
    { role: "user", content },
  ],
});
const APIS = {
  "chat/completions": {
    body: chatBody,
    json: { response_format: { type: "json_object" } },
    tools: [{ type: "function", function: { name: "send", parameters: SCHEMA } }],
  },
  messages: {
    body: (system, content) => ({ system, max_tokens: 99, messages: [{ role: "user", content }] }),
    json: { output_config: { format: { type: "json_schema", schema: SCHEMA } } },
    tools: [{ name: "send", input_schema: SCHEMA }],
  },
  responses: {
    body: (instructions, input) => ({ instructions, input }),
    json: { text: { format: { type: "json_object" } } },
    tools: [{ type: "function", name: "send", parameters: SCHEMA }],
  },
  completions: { body: (system, prompt) => ({ prompt: system + prompt }) },
};
const CHATS = ["chat/completions", "messages", "responses"];
const ASKED = "How do I reset my password?",
  REWORDED = "how can I reset a password";

async function status(world, api, body) {
  const answer = await post(world, `/v1/${api}`, body);
  await answer.text();
  return answer.headers.get("x-gateway-cache");
}

// What an equal request finds, and then a similar one, after the provider has replied so. Each pair has a context of its own.
async function findings(world, api, reply, fields) {
  const system = `Context ${world.count++}`,
    ask = (text) => status(world, api, { ...APIS[api].body(system, text), ...fields });
  world.reply = reply;
  await ask(ASKED);
  return [await ask(ASKED), await ask(REWORDED)];
}

// In each form and by each route, the cache keeps the `good` reply and none of the `bad` ones.
async function expectKept(world, routes, good, bad, { fields = () => ({}), streams = [false, true] } = {}) {
  for (const [api, model] of routes)
    for (const stream of streams) {
      const all = { model, stream, ...fields(APIS[api]) },
        where = `${api} to ${model}, stream: ${stream}`;
      const similar = api === "completions" || good[0].args !== undefined ? "miss" : "semantic";
      assert.deepEqual(await findings(world, api, good, all), ["hit", similar], where);
      for (const reply of bad)
        assert.deepEqual(
          await findings(world, api, reply, all),
          ["miss", "miss"],
          `${where}: ${JSON.stringify(reply)}`,
        );
    }
}

const TO_LOCAL = CHATS.map((api) => [api, "local"]),
  TO_CLAUDE = CHATS.map((api) => [api, "claude"]);
const NATIVE_RESPONSES = ["responses", "gpt"],
  COMPLETIONS = ["completions", "local"],
  FINE = { text: "Fine." };

async function heldBytes(world) {
  return Number(
    (await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text()).match(/\ntollgate_cache_serving_bytes (\d+)/)[1],
  );
}

const tests = {
  async "an empty response is not kept"(world) {
    await expectKept(
      world,
      [...TO_LOCAL, ...TO_CLAUDE, NATIVE_RESPONSES, COMPLETIONS],
      [FINE],
      [[{ text: "" }], [{ text: " \n" }], [{ thought: "Hm." }]],
    );
  },
  async "an aborted response is not kept, whatever a translation calls its end"(world) {
    const bad = ["abort", "insufficient_system_resource"].map((finish) => [{ text: "The first half", finish }]);
    await expectKept(world, [...TO_LOCAL, COMPLETIONS], [{ ...FINE, finish: "eos_token" }], bad);
    await expectKept(world, [NATIVE_RESPONSES], [FINE], [bad[0]]);
  },
  async "a tool call with broken arguments is not kept"(world) {
    const options = { fields: ({ tools }) => ({ tools }) },
      good = [{ args: '{"to":"sales"}' }],
      bad = [[{ args: '{"to": "sal' }], [{ args: "[1]" }]];
    await expectKept(world, [...TO_LOCAL, NATIVE_RESPONSES], good, bad, options);
    await expectKept(world, TO_LOCAL, [{ args: "" }], [], options);
    await expectKept(world, TO_CLAUDE, good, bad, { ...options, streams: [true] });
  },
  async "a text that is not the JSON that was asked for is not kept"(world) {
    const bad = [[{ text: '{"to": ' }], [{ text: "```json\n{}\n```" }]];
    await expectKept(world, [...TO_LOCAL, NATIVE_RESPONSES], [{ text: '{"to": "é"}\n' }], bad, {
      fields: ({ json }) => json,
    });
  },
  async "one unsound choice spoils the response"(world) {
    const bad = [{ text: "" }, { text: "Half", finish: "abort" }].flatMap((choice) => [
      [FINE, choice],
      [choice, FINE],
    ]);
    await expectKept(world, [TO_LOCAL[0], COMPLETIONS], [FINE, FINE], bad, { fields: () => ({ n: 2 }) });
  },
  async "an empty vector is not kept, and its neighbours are"(world) {
    const embed = (...input) => status(world, "embeddings", { model: "local", input });
    world.reply = [[1], []];
    await embed("full", "empty");
    world.reply = [[2]];
    assert.deepEqual([await embed("full"), await embed("empty"), await embed("empty")], ["hit", "miss", "hit"]);
  },
  async "readers of a large stream get all of it, from memory or from the store, and free it"(world) {
    for (const count of [100, 1500]) {
      const body = { model: "local", stream: true, ...chatBody(`Long ${count}`, "Go on.") };
      world.reply = [{ pieces: Array(count).fill("x".repeat(900)) }];
      assert.equal(await status(world, "chat/completions", body), "miss");
      await Promise.all(
        Array.from({ length: 6 }, async () => {
          const answer = await post(world, "/v1/chat/completions", { ...body, stream: false });
          assert.deepEqual(
            [
              answer.headers.get("x-gateway-cache"),
              (await answer.json()).choices[0].message.content === "x".repeat(count * 900),
            ],
            ["hit", true],
          );
        }),
      );
      await eventually(async () => (await heldBytes(world)) === 0, "the copy is freed");
    }
  },
  async "another base_url voids that provider's entries alone"(world) {
    const ask = (model, text) => status(world, "chat/completions", { model, ...chatBody("Moved", text) });
    const embed = () => status(world, "embeddings", { model: "local", input: "moved" });
    const round = async (text) => {
      world.reply = [FINE];
      const chats = [await ask("local", text), await ask("claude", text)];
      world.reply = [[1]];
      return [...chats, await embed()];
    };
    await round(ASKED);
    assert.deepEqual(await round(REWORDED), ["semantic", "semantic", "hit"]);
    await world.gateway.reload(fs.readFileSync(world.gateway.file, "utf8").replace('/local"', '/other"'));
    assert.deepEqual(await round(REWORDED), ["miss", "semantic", "miss"]);
    assert.deepEqual(await round(REWORDED), ["hit", "semantic", "hit"]);
  },
};

export const suites = [{ name: "what the cache keeps", open, tests }];
