// Walks the manual's list of billed units. The provider bills by a price list of its own, copied from the vendors' rates.
import assert from "node:assert/strict";
import fs from "node:fs";
import { receiptOf } from "../support/admin.mjs";
import { line, openBatchWorld } from "../support/batch_world.mjs";
import { chatAnswer, chatEnd, named, openAccount } from "../support/billed.mjs";
import { readFetched } from "../support/client.mjs";
import { KEY } from "../support/harness.mjs";
import { frames } from "../support/scripted.mjs";
import { EVENTS, chunk, event, openScripted } from "../support/scripted_world.mjs";

// USD for a million of each unit.
const EACH = 1e6;
const IMAGE_2 = { input: 5, cached: 1.25, imageIn: 8, cachedImage: 2, imageOut: 30 };
const SONNET = { input: 3, cached: 0.3, written: 3.75, writtenLong: 6, output: 15, searches: 0.01 * EACH };
const PRICES = {
  "gpt-5.5": { input: 5, cached: 0.5, output: 30, reasoning: 30, searches: 0.01 * EACH, files: 0.0025 * EACH },
  "gpt-5.5 long": { input: 10, output: 45 },
  "gpt-5.5 priority": { input: 12.5, output: 75 },
  "gpt-5.5 flex": { input: 2.5, output: 15 },
  "gpt-5.6-luna": { input: 0.2, written: 0.25, writtenLong: 0.5, output: 1.2 },
  "gpt-audio": { input: 2.5, audioIn: 32, output: 10, audioOut: 64 },
  "gpt-image-1.5": { input: 5, imageIn: 8, output: 10, imageOut: 32 },
  "gpt-image-2": IMAGE_2,
  "gpt-image-2.6-sunburst": IMAGE_2,
  "dall-e-3": { images: 0.04 * EACH },
  "tts-1": { characters: 15 },
  "gpt-4o-mini-tts": { input: 0.6, audioOut: 12 },
  "whisper-1": { seconds: 0.0001 * EACH },
  "gpt-4o-transcribe": { input: 2.5, audioIn: 6, output: 10 },
  "text-embedding-3-small": { input: 0.02 },
  "claude-sonnet-4-6": SONNET,
  "claude-opus-4-8": { input: 5, output: 25 },
  "global.anthropic.claude-sonnet-4-6": SONNET,
  "gemini-2.5-flash-lite": { input: 0.1, output: 0.4, searches: 0.035 * EACH, places: 0.025 * EACH },
  "gemini-3.1-flash-lite": {
    ...{ input: 0.25, cached: 0.025, audioIn: 0.5, cachedAudio: 0.05, output: 1.5, reasoning: 1.5 },
    ...{ searches: 0.014 * EACH, places: 0.014 * EACH },
  },
  "gemini-3.1-flash-image": { input: 0.5, imageIn: 0.5, output: 3, imageOut: 60 },
  "gemini-omni-1.2-flash": { input: 1.5, output: 9 },
  "embed-v4.0": { input: 0.12 },
  "rerank-v3.5": { reranks: 0.002 * EACH },
};
const billOf = (list, used) =>
  Object.entries(used).reduce((usd, [unit, count]) => usd + (count * PRICES[list][unit]) / 1e6, 0);

const KINDS = { claude: "anthropic", gemini: "gemini", global: "bedrock", embed: "cohere", rerank: "cohere" };
const WRITTEN = { "rerank-v3.5": ", price: { per_search: 0.002 }" };
const modelRow = (id) =>
  `  - { id: ${id}, provider: ${KINDS[id.match(/^[a-z]+/)[0]] ?? "openai"}, upstream_model: ${id}${WRITTEN[id] ?? ""} }\n`;
const providerRow = (kind) =>
  `  - { name: ${kind}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ api_key: secret${kind === "bedrock" ? ", region: us-east-1" : ""} }] }\n`;
const MODELS = Object.keys(PRICES).filter((id) => !id.includes(" ") && !id.includes("sunburst"));
const CONFIGURATION = `reservations: estimate
providers:\n${["openai", "anthropic", "gemini", "bedrock", "cohere"].map(providerRow).join("")}
models:\n${MODELS.map(modelRow).join("")}
keys: [{ name: app, secret: ${KEY} }]`;

// ---- How each API reports what was used. Every unit in `used` is counted apart from the others. ----

const sum = (used, ...units) => units.reduce((count, unit) => count + (used[unit] ?? 0), 0);
const promptOf = (used) =>
  sum(used, "input", "cached", "written", "writtenLong", "audioIn", "cachedAudio", "imageIn", "cachedImage");
const outputOf = (used) => sum(used, "output", "reasoning", "audioOut", "imageOut");
const sse = (...pieces) => [200, pieces.join(""), EVENTS];
const HELLO = [{ role: "user", content: "Hello" }];
const PICTURE = "aGF0";

// A call has what its client sends, what the provider answers in one piece and as a stream, and the bill.
function chat(model, used, { list = model, more, inUsage } = {}) {
  const usage = {
    prompt_tokens: promptOf(used),
    completion_tokens: outputOf(used),
    prompt_tokens_details: { cached_tokens: used.cached, audio_tokens: used.audioIn },
    completion_tokens_details: { reasoning_tokens: used.reasoning, audio_tokens: used.audioOut },
    ...inUsage,
  };
  return {
    target: "/v1/chat/completions",
    body: { model, messages: HELLO },
    whole: [200, { ...chatAnswer(usage), model, ...more }],
    stream: sse(
      chunk({ content: "Hi" }),
      more ? chunk({}, "stop") + event({ choices: [], usage, ...more }) + "data: [DONE]\n\n" : chatEnd(usage),
    ),
    usd: billOf(list, used),
  };
}

function responses(model, used, { list = model, items = [], tools, more, moreUsd = 0 } = {}) {
  const text = { type: "message", id: "msg_1", role: "assistant", content: [{ type: "output_text", text: "Hi" }] };
  const begun = { id: "resp_1", object: "response", model, tools, status: "in_progress", output: [] };
  const usage = {
    input_tokens: promptOf(used),
    output_tokens: outputOf(used),
    input_tokens_details: {
      cached_tokens: used.cached,
      cache_write_tokens: sum(used, "written", "writtenLong"),
      cache_write_tokens_details: { ttl_30m_tokens: used.written, ttl_12h_tokens: used.writtenLong },
    },
    output_tokens_details: { reasoning_tokens: used.reasoning },
  };
  const response = { ...begun, status: "completed", output: [...items, text], usage, ...more };
  const opening = [
    named("response.created", { response: begun }),
    ...items.map((item, output_index) => named("response.output_item.done", { output_index, item })),
    named("response.output_text.delta", { output_index: items.length, delta: "Hi" }),
  ].join("");
  return {
    target: "/v1/responses",
    body: { model, input: "Hello", tools, max_output_tokens: 500 },
    whole: [200, response],
    opening,
    stream: sse(opening, named("response.completed", { response })),
    usd: billOf(list, used) + moreUsd,
  };
}

function messages(model, used, { inUsage, container, moreUsd = 0 } = {}) {
  const usage = {
    input_tokens: used.input,
    output_tokens: used.output,
    cache_read_input_tokens: used.cached,
    cache_creation_input_tokens: sum(used, "written", "writtenLong"),
    cache_creation: { ephemeral_5m_input_tokens: used.written, ephemeral_1h_input_tokens: used.writtenLong },
    server_tool_use: { web_search_requests: used.searches },
    ...inUsage,
  };
  const message = { id: "msg_1", type: "message", role: "assistant", model };
  return {
    target: "/v1/messages",
    body: { model, max_tokens: 500, messages: HELLO },
    whole: [200, { ...message, content: [{ type: "text", text: "Hi" }], stop_reason: "end_turn", container, usage }],
    stream: sse(
      named("message_start", { message: { ...message, content: [], usage: { input_tokens: used.input } } }),
      named("content_block_start", { index: 0, content_block: { type: "text", text: "" } }),
      named("content_block_delta", { index: 0, delta: { type: "text_delta", text: "Hi" } }),
      named("content_block_stop", { index: 0 }),
      named("message_delta", { delta: { stop_reason: "end_turn", container }, usage }),
      named("message_stop"),
    ),
    usd: billOf(model, used) + moreUsd,
  };
}

function converse(used, more) {
  const model = "global.anthropic.claude-sonnet-4-6";
  const usage = {
    inputTokens: used.input,
    outputTokens: used.output,
    cacheReadInputTokens: used.cached,
    cacheWriteInputTokens: sum(used, "written", "writtenLong"),
    cacheDetails: used.writtenLong && [{ ttl: "1h", inputTokens: used.writtenLong }],
  };
  const { type, pieces } = frames(
    { messageStart: { role: "assistant" } },
    { contentBlockDelta: { contentBlockIndex: 0, delta: { text: "Hi" } } },
    { messageStop: { stopReason: "end_turn" } },
    { metadata: { usage, ...more } },
  );
  return {
    target: "/v1/chat/completions",
    body: { model, messages: HELLO },
    whole: [200, { output: { message: { content: [{ text: "Hi" }] } }, stopReason: "end_turn", usage, ...more }],
    stream: [200, Buffer.concat(pieces), { "content-type": type }],
    usd: billOf(model, used),
  };
}

function gemini(model, used, groundingMetadata) {
  const modalities = (audio, image) => [
    { modality: "AUDIO", tokenCount: audio },
    { modality: "IMAGE", tokenCount: image },
  ];
  const usageMetadata = {
    promptTokenCount: promptOf(used),
    cachedContentTokenCount: sum(used, "cached", "cachedAudio"),
    candidatesTokenCount: sum(used, "output", "imageOut"),
    thoughtsTokenCount: used.reasoning,
    promptTokensDetails: modalities(sum(used, "audioIn", "cachedAudio"), used.imageIn),
    cacheTokensDetails: modalities(used.cachedAudio),
    candidatesTokensDetails: modalities(0, used.imageOut),
  };
  const answer = (more, usageMetadata) => ({
    candidates: [{ content: { role: "model", parts: [{ text: "Hi" }] }, ...more }],
    usageMetadata,
    modelVersion: model,
  });
  return {
    target: `/v1beta/models/${model}:generateContent`,
    streamTarget: `/v1beta/models/${model}:streamGenerateContent?alt=sse`,
    body: { contents: [{ role: "user", parts: [{ text: "Hello" }] }] },
    asksForStream: {},
    whole: [200, answer({ groundingMetadata, finishReason: "STOP" }, usageMetadata)],
    stream: sse(event(answer({ groundingMetadata })), event(answer({ finishReason: "STOP" }, usageMetadata))),
    usd: billOf(model, used),
  };
}

const drawnTokens = (used) => ({
  input_tokens: promptOf(used),
  output_tokens: outputOf(used),
  input_tokens_details: {
    text_tokens: sum(used, "input", "cached"),
    image_tokens: sum(used, "imageIn", "cachedImage"),
  },
  output_tokens_details: used.output && { text_tokens: used.output, image_tokens: used.imageOut },
  cached_tokens: sum(used, "cached", "cachedImage"),
  cached_tokens_details: { cached_text_tokens: used.cached, cached_image_tokens: used.cachedImage },
});

const TALK = { input: 1650, output: 200 };
const DRAWING = { type: "image_generation_call", id: "ig_1", status: "completed", result: PICTURE, quality: "high" };
const AUTHOR = { model: "gpt-5.5-2026-04-23", input_tokens: 2000, output_tokens: 9000, reasoning_tokens: 4000 };
const AUTHOR_USD = billOf("gpt-5.5", { input: 2000, output: 9000 });

const imageTool = (model, used, { list = model, tier, author } = {}) =>
  responses("gpt-5.5", TALK, {
    list: tier && `gpt-5.5 ${tier}`,
    tools: [{ type: "image_generation", model }],
    items: [{ ...DRAWING, svg_usage: author }],
    more: { service_tier: tier, tool_usage: { image_gen: drawnTokens(used), web_search: { num_requests: 0 } } },
    moreUsd: billOf(list, used) + (author ? AUTHOR_USD : 0),
  });

function images(route, model, used, author) {
  const usage = used.images ? undefined : drawnTokens(used),
    kind = route === "edits" ? "image_edit" : "image_generation";
  return {
    target: `/v1/images/${route}`,
    body: { model, prompt: "A bridge." },
    file: route === "edits" && "image",
    whole: [200, { created: 1, data: [{ b64_json: PICTURE }], usage, svg_usage: author }],
    stream:
      usage &&
      !author &&
      sse(
        named(`${kind}.partial_image`, { b64_json: PICTURE }),
        named(`${kind}.completed`, { b64_json: PICTURE, usage }),
      ),
    usd: billOf(model, used) + (author ? AUTHOR_USD : 0),
  };
}

const transcription = (model, used, usage) => ({
  target: "/v1/audio/transcriptions",
  body: { model },
  file: "file",
  whole: [200, { text: "Hi", usage }],
  stream: sse(
    event({ type: "transcript.text.delta", delta: "Hi" }),
    event({ type: "transcript.text.done", text: "Hi", usage }),
  ),
  usd: billOf(model, used),
});

const plain = (target, model, body, used, ...answer) => ({
  target,
  body: { model, ...body },
  whole: [200, ...answer],
  usd: billOf(model, used),
});

// ---- The list ----

const SPOKEN = { voice: "alloy", input: "a".repeat(400) };
const PLACE = { maps: { title: "A bridge" } };
const withItem = (item) => responses("gpt-5.5", TALK, { items: [{ id: "call_1", status: "completed", ...item }] });

const BOOKED = {
  "Input and output": [
    chat("gpt-5.5", TALK),
    responses("gpt-5.5", TALK),
    messages("claude-sonnet-4-6", TALK),
    converse(TALK),
    gemini("gemini-3.1-flash-lite", TALK),
  ],
  Reasoning: [
    chat("gpt-5.5", { ...TALK, reasoning: 900 }),
    responses("gpt-5.5", { ...TALK, reasoning: 900 }),
    gemini("gemini-3.1-flash-lite", { ...TALK, reasoning: 900 }),
  ],
  "Cache reads": [
    chat("gpt-5.5", { ...TALK, cached: 90000 }),
    responses("gpt-5.5", { ...TALK, cached: 90000 }),
    messages("claude-sonnet-4-6", { ...TALK, cached: 90000 }),
    converse({ ...TALK, cached: 90000 }),
    gemini("gemini-3.1-flash-lite", { ...TALK, cached: 90000 }),
  ],
  "Cache writes": [
    responses("gpt-5.6-luna", { ...TALK, written: 90000 }),
    messages("claude-sonnet-4-6", { ...TALK, written: 90000 }),
    converse({ ...TALK, written: 90000 }),
  ],
  "Longer-lived cache writes": [
    responses("gpt-5.6-luna", { ...TALK, written: 9000, writtenLong: 9000 }),
    messages("claude-sonnet-4-6", { ...TALK, written: 9000, writtenLong: 9000 }),
    converse({ ...TALK, written: 9000, writtenLong: 9000 }),
  ],
  "Long prompts": [responses("gpt-5.5", { input: 300000, output: 9000 }, { list: "gpt-5.5 long" })],
  "Service tiers": [
    chat("gpt-5.5", TALK, { list: "gpt-5.5 priority", more: { service_tier: "priority" } }),
    responses("gpt-5.5", TALK, { list: "gpt-5.5 flex", more: { service_tier: "flex" } }),
  ],
  "Audio in a chat": [
    chat("gpt-audio", { ...TALK, audioIn: 900, audioOut: 900 }),
    gemini("gemini-3.1-flash-lite", { ...TALK, audioIn: 9000, cachedAudio: 90000 }),
  ],
  "Images in a chat": [gemini("gemini-3.1-flash-image", { ...TALK, imageIn: 560, imageOut: 1120 })],
  "Claude's further model calls": [
    messages("claude-sonnet-4-6", TALK, {
      inUsage: {
        iterations: [
          { type: "message", input_tokens: 1650, output_tokens: 200 },
          { type: "advisor_message", model: "claude-opus-4-8", input_tokens: 1650, output_tokens: 200 },
        ],
      },
      moreUsd: billOf("claude-opus-4-8", TALK),
    }),
  ],
  "Web searches": [
    responses("gpt-5.5", { ...TALK, searches: 4 }, { more: { tool_usage: { web_search: { num_requests: 4 } } } }),
    messages("claude-sonnet-4-6", { ...TALK, searches: 2 }, { container: { id: "free_beside_a_search" } }),
    gemini("gemini-3.1-flash-lite", { ...TALK, searches: 2 }, { webSearchQueries: ["a", "b"] }),
    gemini("gemini-2.5-flash-lite", { ...TALK, searches: 1 }, { webSearchQueries: ["a", "b"] }),
  ],
  "File searches": [
    responses("gpt-5.5", { ...TALK, files: 2 }, { items: Array(2).fill({ type: "file_search_call" }) }),
  ],
  "Google Maps": [
    gemini("gemini-3.1-flash-lite", { ...TALK, places: 1 }, { groundingChunks: [PLACE] }),
    gemini("gemini-3.1-flash-lite", { ...TALK, places: 2 }, { groundingChunks: [PLACE], retrievalQueries: ["a", "b"] }),
    gemini("gemini-2.5-flash-lite", { ...TALK, places: 1 }, { groundingChunks: [PLACE], webSearchQueries: ["a", "b"] }),
    gemini("gemini-2.5-flash-lite", { ...TALK, places: 1, searches: 1 }, { groundingChunks: [PLACE, { web: {} }] }),
  ],
  "The image tool": [
    imageTool("gpt-image-2", { input: 100, imageOut: 7000 }),
    imageTool("gpt-image-2", { input: 100, cached: 9000, imageIn: 3000, cachedImage: 9000, imageOut: 1000 }),
    imageTool("gpt-image-1.5", { input: 100, output: 900, imageOut: 4000 }),
    imageTool(undefined, { input: 100, imageOut: 7000 }, { list: "gpt-image-2.6-sunburst" }),
    imageTool("gpt-image-2", { input: 100, imageOut: 7000 }, { tier: "flex" }),
  ],
  "The author of an SVG image": [
    imageTool("gpt-image-2", { input: 100, imageOut: 7000 }, { author: AUTHOR }),
    images("generations", "gpt-image-2", { input: 100, imageOut: 7000 }, AUTHOR),
    images("edits", "gpt-image-2", { input: 100, imageIn: 900, imageOut: 7000 }, AUTHOR),
  ],
  "Generated and edited images": [
    images("generations", "gpt-image-1.5", { input: 100, imageOut: 4000 }),
    images("generations", "gpt-image-1.5", { input: 100, output: 900, imageOut: 4000 }),
    images("edits", "gpt-image-2", { input: 100, imageIn: 9000, imageOut: 4000 }),
    images("generations", "dall-e-3", { images: 1 }),
  ],
  Speech: [
    plain("/v1/audio/speech", "tts-1", SPOKEN, { characters: 400 }, "sound", { "content-type": "audio/mpeg" }),
    {
      target: "/v1/audio/speech",
      body: { model: "gpt-4o-mini-tts", ...SPOKEN },
      asksForStream: { stream_format: "sse" },
      stream: sse(
        event({ type: "speech.audio.delta", audio: PICTURE }),
        event({ type: "speech.audio.done", usage: { input_tokens: 90, output_tokens: 2000 } }),
      ),
      usd: billOf("gpt-4o-mini-tts", { input: 90, audioOut: 2000 }),
    },
  ],
  Transcriptions: [
    transcription("whisper-1", { seconds: 9 }, { type: "duration", seconds: 9 }),
    transcription(
      "gpt-4o-transcribe",
      { input: 400, audioIn: 100, output: 50 },
      { input_tokens: 500, output_tokens: 50, input_token_details: { text_tokens: 400, audio_tokens: 100 } },
    ),
  ],
  Embeddings: [
    plain(
      "/v1/embeddings",
      "text-embedding-3-small",
      { input: "Hello" },
      { input: 9000 },
      { data: [{ index: 0, embedding: [1] }], usage: { prompt_tokens: 9000 } },
    ),
    plain(
      "/v1/embeddings",
      "embed-v4.0",
      { input: "Hello" },
      { input: 9000 },
      { embeddings: { float: [[1]] }, meta: { billed_units: { input_tokens: 9000 } } },
    ),
  ],
  Rerank: [
    plain(
      "/v1/rerank",
      "rerank-v3.5",
      { query: "a", documents: Array(150).fill("b") },
      { reranks: 2 },
      { results: [], meta: { billed_units: { search_units: 2 } } },
    ),
  ],
  "A reported cost": [{ ...chat("gpt-5.5", TALK, { inUsage: { cost: 0.25 } }), usd: 0.25 }],
};

// Here `usd` is the part of the bill that the response counts.
const INCOMPLETE = {
  "Containers, which are billed by their time": [
    withItem({ type: "code_interpreter_call", container_id: "cntr_1" }),
    withItem({ type: "shell_call", environment: { type: "container_reference", container_id: "cntr_1" } }),
    messages("claude-sonnet-4-6", TALK, { container: { id: "container_1" } }),
  ],
  "Searches of your data at Vertex AI": [gemini("gemini-3.1-flash-lite", TALK, { retrievalQueries: ["a"] })],
  "Generated video": [gemini("gemini-omni-1.2-flash", TALK)],
  "Bedrock's optimized latency": [converse(TALK, { performanceConfig: { latency: "optimized" } })],
};

async function ask(world, call, mode, options) {
  const streams = mode === "stream",
    body = { ...call.body, ...(streams && (call.asksForStream ?? { stream: true })) };
  await world.answer(() => call[mode]);
  if (!call.file) return world.ask((streams && call.streamTarget) || call.target, body, options);
  const form = new FormData();
  for (const [name, value] of Object.entries(body)) form.append(name, value);
  form.append(call.file, new File([Buffer.alloc(40000)], "given"));
  const headers = { authorization: `Bearer ${KEY}` };
  return readFetched(await fetch(world.base + call.target, { method: "POST", headers, body: form }));
}

function assertBooked({ cost }, usd, incomplete, what) {
  assert.ok(Math.abs(cost.total_usd / usd - 1) < 0.01, `${what}: billed ${usd}, booked ${JSON.stringify(cost)}`);
  assert.equal(cost.incomplete, incomplete, what);
}

const walk = (calls, incomplete) => async (world) => {
  for (const [index, call] of calls.entries())
    for (const mode of ["whole", "stream"].filter((mode) => call[mode])) {
      const answer = await ask(world, call, mode),
        what = `call ${index}, ${mode}`;
      assert.equal(answer.status, 200, `${what}: ${answer.text}`);
      const receipt = await receiptOf(world, answer.id);
      assert.equal(receipt.status, 200, `${what}: ${answer.text}`);
      assertBooked(receipt, call.usd, incomplete, what);
    }
};
const walks = (table, incomplete) =>
  Object.fromEntries(Object.entries(table).map(([unit, calls]) => [`unit: ${unit}`, walk(calls, incomplete)]));
const [DRAWS] = BOOKED["The image tool"];

const calls = {
  "the manual lists the units that are tested here, and no others"() {
    const page = fs.readFileSync(new URL("../../../../docs/reference/providers.md", import.meta.url), "utf8");
    const rows = page.match(/### Billed units\n(.*?)\n#/s)[1].matchAll(/^\| (?!Unit )(.*?) \|/gm);
    assert.deepEqual(
      [...rows].map(([, unit]) => unit),
      Object.keys({ ...BOOKED, ...INCOMPLETE }),
    );
  },
  ...walks(BOOKED, false),
  ...walks(INCOMPLETE, true),

  async "a replay books all of these alike"(world) {
    assert.deepEqual((await world.admin("POST", "/what-if", { config: null })).json.differences, []);
  },

  async "a budget stops the image tool"(world) {
    const { options } = await openAccount(world, 1);
    let served = 0;
    while (served < 10 && (await ask(world, DRAWS, "whole", options)).status === 200) served++;
    assert.equal(served, Math.ceil(1 / DRAWS.usd));
  },

  async "an image model without a price costs what the default one does"(world) {
    const call = imageTool("painter-9", { input: 100, imageOut: 7000 }, { list: "gpt-image-2.6-sunburst" });
    call.whole[1].model = "gpt-5.6-luna";
    call.body.model = "gpt-5.6-luna";
    const usd = call.usd - billOf("gpt-5.5", TALK) + billOf("gpt-5.6-luna", TALK);
    assertBooked(await receiptOf(world, (await ask(world, call, "whole")).id), usd, true, "painter-9");
  },

  async "an image of the tool is estimated if its stream breaks before the counts"(world) {
    const answer = await ask(world, { ...DRAWS, stream: sse(DRAWS.opening) }, "stream");
    assertBooked(await receiptOf(world, answer.id), billOf("gpt-image-2", { imageOut: 7024 }), true, answer.text);
  },

  async "an image of the tool is estimated if its provider sends no counts"(world) {
    const call = withItem(DRAWING),
      usd = call.usd + billOf("gpt-image-2", { imageOut: 7024 });
    for (const mode of ["whole", "stream"])
      assertBooked(await receiptOf(world, (await ask(world, call, mode)).id), usd, true, mode);
  },

  async "an image whose stream breaks is estimated by its quality"(world) {
    for (const [quality, tokens] of [
      ["high", 7024],
      ["low", 1056],
    ]) {
      const call = images("generations", "gpt-image-2", {}),
        stream = sse(named("image_generation.partial_image", { b64_json: PICTURE }));
      const answer = await ask(world, { ...call, body: { ...call.body, quality }, stream }, "stream");
      const { cost } = await receiptOf(world, answer.id);
      assert.ok(Math.abs(cost.total_usd - billOf("gpt-image-2", { imageOut: tokens })) < 0.0001, JSON.stringify(cost));
    }
  },

  async "file searches are booked if their stream breaks or fails"(world) {
    const [call] = BOOKED["File searches"],
      failed = named("response.failed", { response: { error: { code: "server_error", message: "No." }, output: [] } });
    for (const end of ["", failed]) {
      const answer = await ask(world, { ...call, stream: sse(call.opening, end) }, "stream");
      const { cost } = await receiptOf(world, answer.id);
      assert.ok(cost.total_usd > 0.005 && cost.total_usd < 0.006, JSON.stringify(cost));
    }
  },

  async "a budget reserves what an image of high quality costs"(world) {
    const call = images("generations", "gpt-image-2", { input: 100, imageOut: 7024 });
    for (const [usd, status] of [
      [0.2, 402],
      [0.22, 200],
    ])
      assert.equal((await ask(world, call, "whole", (await openAccount(world, usd)).options)).status, status);
  },

  async "an image that is refused inside its stream gets the reason, and costs nothing"(world) {
    const call = images("generations", "gpt-image-2", {}),
      message = "Not this one.";
    for (const error of [
      { error: { type: "image_generation_user_error", code: "invalid_image_file", message } },
      { code: "moderation_blocked", message },
    ]) {
      const answer = await ask(world, { ...call, stream: sse(named("error", error)) }, "stream");
      assert.deepEqual([answer.status, answer.json.error.message], [400, message]);
      assert.equal((await receiptOf(world, answer.id)).cost.total_usd, 0);
    }
  },
};

const lines = {
  async "the image tool costs half in a batch"(world) {
    const model = "  - { id: gpt-5.5, provider: openai, upstream_model: up-gpt-5.5, catalog_model: gpt-5.5 }\n";
    await world.gateway.reload(world.config.replace("models:\n", `models:\n${model}`));
    const { id } = await world.submit("painter", [{ ...line("a", {}, DRAWS.target), body: DRAWS.body }]);
    world.provider.end(id);
    world.provider.files.get(world.provider.batches.get(id).object.output_file_id).content = Buffer.from(
      `${JSON.stringify({ custom_id: "a", response: { status_code: 200, body: DRAWS.whole[1] } })}\n`,
    );
    await world.openai("painter").batches.retrieve(id);
    assertBooked((await world.booked("painter"))[0], DRAWS.usd / 2, false, "the line");
  },
};

export const suites = [
  { name: "billed units", open: (build) => openScripted(build, CONFIGURATION, { raw: true }), tests: calls },
  {
    name: "billed units in batches",
    open: (build) => openBatchWorld(build, { painter: "budget: { monthly_usd: 9, unbounded_reserve_usd: 1 }" }),
    tests: lines,
  },
];
