// A receipt has what the provider bills, also where its response or the operator's price leaves something out.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { readFetched } from "../support/client.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { KEY, OTHER_KEY, chat } from "../support/harness.mjs";
import { claude, claudeEvents, gemini } from "../support/scripted.mjs";
import { startProvider } from "../support/scripted_provider.mjs";
import { EVENTS, chunk, event, openScripted } from "../support/scripted_world.mjs";

const CHAT = "/v1/chat/completions";
const SECRET = "credentials: [{ api_key: upstream-secret }]";
const DATED = "price_variants: [{ since: 2020-01-01, price: { input: 3.6, output: 18 } }]";
const YAML = `
providers:
  - { name: anthropic, kind: anthropic, base_url: "ORIGIN/v1", ${SECRET} }
  - { name: openai, kind: openai, base_url: "ORIGIN/v1", ${SECRET} }
  - { name: azure, kind: azure, base_url: "ORIGIN", ${SECRET} }
  - { name: gemini, kind: gemini, base_url: "ORIGIN/v1beta", ${SECRET} }
  - { name: mantle, kind: bedrock_mantle, base_url: "ORIGIN", credentials: [{ api_key: upstream-secret, region: us-east-1 }] }
  - { name: own, kind: openai_compatible, base_url: "ORIGIN/v1", ${SECRET} }
models:
  - { id: sonnet, provider: anthropic, upstream_model: claude-sonnet-4-6 }
  - { id: azure-gpt, provider: azure, upstream_model: gpt-5.5 }
  - { id: azure-mini, provider: azure, upstream_model: gpt-5-mini }
  - { id: gemini-pro, provider: gemini, upstream_model: gemini-3.1-pro-preview }
  - { id: gemma, provider: mantle, upstream_model: google.gemma-3-27b-it }
  - { id: astra, provider: openai, upstream_model: gpt-6-astra }
  - { id: sol, provider: openai, upstream_model: gpt-6.1-sol }
  - { id: mantle-astra, provider: mantle, upstream_model: openai.gpt-6-astra }
  - { id: mantle-sol, provider: mantle, upstream_model: openai.gpt-6.1-sol }
  - { id: mantle-newer, provider: mantle, upstream_model: openai.gpt-6.2-astra }
  - { id: local, provider: own, price: { input: 1, cached_input: 0.1, output: 2 } }
  - { id: ranker, provider: own, price: { input: 1, output: 2 } }
  - { id: dated, provider: anthropic, upstream_model: claude-opus-5-5, price: { input: 4, output: 20 }, ${DATED} }
  - { id: dated-unlisted, provider: anthropic, upstream_model: unlisted, price: { input: 4, cached_input: 0.2, output: 20 }, ${DATED} }
  - id: dated-written
    provider: anthropic
    upstream_model: claude-opus-5-5
    price: { input: 4, output: 20 }
    price_variants: [{ since: 2020-01-01, price: { input: 3.6, cached_input: 0, output: 18 } }]
  - id: own-priority
    provider: openai
    upstream_model: gpt-5.5
    price: { input: 5, output: 30 }
    price_variants: [{ service_tier: priority, price: { input: 10, output: 60 } }]
keys:
  - { name: app, secret: ${KEY} }
  - { name: budgeted, secret: ${OTHER_KEY}, budget: { daily_usd: 50 } }
`;

const HELLO = [{ role: "user", content: "Say hello." }];
const STREAMS = {
  messages: (model) => ["/v1/messages", { model, stream: true, max_tokens: 2000, messages: HELLO }],
  chat: (model) => [CHAT, { model, stream: true, messages: HELLO }],
  responses: (model) => ["/v1/responses", { model, stream: true, input: HELLO }],
  gemini: (model) => [
    `/v1beta/models/${model}:streamGenerateContent?alt=sse`,
    { contents: [{ parts: [{ text: "Hi" }] }] },
  ],
};

async function costOf(world, { status, text, id }) {
  assert.equal(status, 200, text);
  const { total_usd, incomplete } = (await receiptOf(world, id)).cost;
  return [total_usd, incomplete];
}

async function booked(world, answer, ...request) {
  await world.answer(() => answer);
  return costOf(world, await world.ask(...request));
}

const named = (value) => `event: ${value.type}\n${event(value)}`;
const CACHED = { input_tokens: 10, cache_read_input_tokens: 100000 };
const ZEROS = { input_tokens: 0, cache_read_input_tokens: 0, cache_creation_input_tokens: 0 };

function claudeStream(...usages) {
  const [start, ...rest] = claudeEvents({ type: "text", text: "Hello" });
  const ends = usages.map((usage) => ({ type: "message_delta", delta: { stop_reason: "end_turn" }, usage }));
  const blocks = rest.filter(({ type }) => type.startsWith("content_block"));
  start.message.usage = { ...CACHED, output_tokens: 1 };
  return [200, [start, ...blocks, ...ends, { type: "message_stop" }].map(named).join(""), EVENTS];
}

function completion(model, service_tier, cached_tokens = 0) {
  const choices = [{ index: 0, message: { role: "assistant", content: "Hi" }, finish_reason: "stop" }];
  const usage = { prompt_tokens: 50000, completion_tokens: 1000, prompt_tokens_details: { cached_tokens } };
  return [200, { id: "c", model, service_tier, choices, usage }];
}

const tests = {
  async "zeros in a later usage of Messages leave the earlier counts, for every client"(world) {
    for (const [api, request] of Object.entries(STREAMS))
      for (const usages of [
        [{ ...ZEROS, output_tokens: 500 }],
        [{ output_tokens: 500 }, { ...ZEROS, output_tokens: 0 }],
      ])
        assert.deepEqual(await booked(world, claudeStream(...usages), ...request("sonnet")), [0.03753, false], api);
  },

  async "a single count of Messages may fall to zero"(world) {
    const stream = claudeStream({ ...ZEROS, input_tokens: 1000, output_tokens: 500 });
    assert.deepEqual(await booked(world, stream, ...STREAMS.messages("sonnet")), [0.0105, false]);
  },

  async "zeros in a later usage of OpenAI or Gemini leave the earlier counts too"(world) {
    const usage = (prompt_tokens, completion_tokens) =>
      event({ id: "c", choices: [], usage: { prompt_tokens, completion_tokens } });
    const chunks = `${chunk({ content: "Hi" })}${chunk({}, "stop")}${usage(1000, 500)}${usage(0, 0)}data: [DONE]\n\n`;
    const part = (finish, promptTokenCount, candidatesTokenCount) =>
      event({ ...gemini([{ text: "Hi" }], finish), usageMetadata: { promptTokenCount, candidatesTokenCount } });
    const parts = part(undefined, 1000, 500) + part("STOP", 0, 0);
    for (const [api, request] of Object.entries(STREAMS)) {
      assert.deepEqual(await booked(world, [200, chunks, EVENTS], ...request("local")), [0.002, false], api);
      assert.deepEqual(await booked(world, [200, parts, EVENTS], ...request("gemini-pro")), [0.008, false], api);
    }
  },

  async "the priority tier costs its own rates at Azure, Google and Bedrock"(world) {
    const usageMetadata = { promptTokenCount: 50000, candidatesTokenCount: 1000, trafficType: "ON_DEMAND_PRIORITY" };
    for (const [model, answer, usd] of [
      ["azure-gpt", completion("gpt-5.5-2026-04-23", "priority"), 0.7],
      ["azure-mini", completion("gpt-5-mini", "priority"), 0.0261],
      ["gemma", completion("google.gemma-3-27b-it", "priority"), 0.02079],
      ["gemini-pro", [200, { ...gemini([{ text: "Hi" }], "STOP"), usageMetadata }], 0.2016],
    ])
      assert.deepEqual(await booked(world, answer, CHAT, chat(model)), [usd, false], model);
  },

  async "a request may ask Azure for that tier under a budget"(world) {
    const request = [CHAT, chat("azure-gpt", { service_tier: "priority", max_tokens: 1000 }), { key: OTHER_KEY }];
    assert.deepEqual(await booked(world, completion("gpt-5.5", "priority"), ...request), [0.7, false]);
  },

  async "the tier ultrafast costs its own rates at OpenAI and Bedrock, and a budget allows it"(world) {
    const service_tier = "ultrafast",
      output = [{ type: "message", id: "m", role: "assistant", content: [{ type: "output_text", text: "Hi" }] }],
      usage = { input_tokens: 50000, output_tokens: 1000 },
      answer = [200, { id: "resp_1", object: "response", status: "completed", service_tier, output, usage }];
    for (const key of [KEY, OTHER_KEY])
      for (const [model, usd] of [
        ["astra", 3.3],
        ["sol", 0.66],
        ["mantle-astra", 3.63],
        ["mantle-sol", 0.726],
        ["mantle-newer", Date.now() < Date.UTC(2027, 2, 1) ? 1.452 : 2.904],
      ]) {
        const body = { model, input: HELLO, max_output_tokens: 1000, service_tier };
        assert.deepEqual(await booked(world, answer, "/v1/responses", body, { key }), [usd, false], model);
      }
  },

  async "a written variant gets the rates that it leaves out"(world) {
    const answer = [200, { ...claude([{ type: "text", text: "Hi" }]), usage: { ...CACHED, output_tokens: 500 } }];
    const usdOf = async (model) => (await booked(world, answer, CHAT, chat(model)))[0];
    for (const model of ["dated", "dated-unlisted"]) assert.equal(await usdOf(model), 0.027036, model);
    assert.equal(await usdOf("dated-written"), 0.009036);
    assert.equal((await booked(world, completion("gpt-5.5", "priority", 40000), CHAT, chat("own-priority")))[0], 0.2);
  },

  async "a reranker's bare list becomes Cohere's results"(world) {
    const rerank = async (list) => {
      await world.answer(() => [200, list]);
      return world.ask("/v1/rerank", { model: "ranker", query: "Which is a river?", documents: ["Oslo", "The Rhine"] });
    };
    const answer = await rerank([
      { score: 0.9, document: "The Rhine", index: 1, meta_info: { id: "a" } },
      { index: 0, score: -1e-3 },
    ]);
    assert.ok((await costOf(world, answer))[0] > 0);
    assert.deepEqual(answer.json.results, [
      { index: 1, relevance_score: 0.9, document: { text: "The Rhine" }, meta_info: { id: "a" } },
      { index: 0, relevance_score: -1e-3 },
    ]);
    assert.deepEqual((await rerank([])).json.results, []);
    for (const list of [[0.9, 0.1], [{ index: 0 }], [{ index: 0, score: "high" }]])
      assert.equal((await rerank(list)).status, 502);
  },
};

function wav(seconds, bytesPerS, claimedBytesPerS = bytesPerS) {
  const file = Buffer.alloc(44 + seconds * bytesPerS);
  file.write("RIFF....WAVEfmt ");
  file.writeUInt32LE(16, 16);
  file.writeUInt32LE(claimedBytesPerS, 28);
  file.write("data", 36);
  file.writeUInt32LE(seconds * bytesPerS, 40);
  return file;
}

// A frame of 128 kbit/s at 48 kHz has 384 bytes, and lasts 24 ms.
const mp3 = (seconds) => Buffer.alloc(seconds * 16000, Buffer.from("fffb9400".padEnd(2 * 384, "0"), "hex"));

// A large form passes as it arrives if `model` comes first, and is gathered otherwise.
async function secondsBooked(world, file, response_format, { modelFirst = true, said = "Hello." } = {}) {
  const fields = Object.entries({ model: "whisper", response_format, file: new File([file], "talk") }),
    body = new FormData();
  for (const [name, value] of modelFirst ? fields : fields.toReversed()) body.append(name, value);
  world.provider.script = () => [200, response_format === "json" ? { text: said } : said];
  const options = { method: "POST", body, headers: { authorization: `Bearer ${KEY}` } };
  const [usd] = await costOf(world, await fetch(`${world.base}/v1/audio/transcriptions`, options).then(readFetched));
  return Math.round(usd * 100);
}

const recordings = {
  async "a recording without a reported duration costs the file's own"(world) {
    for (const format of ["text", "srt", "vtt", "json"])
      for (const modelFirst of [true, false])
        for (const file of [wav(24, 32000), mp3(24)])
          assert.equal(await secondsBooked(world, file, format, { modelFirst }), 24, `${format} ${modelFirst}`);
  },

  async "it costs by its size if the file has none, or one that cannot hold the transcript"(world) {
    assert.equal(await secondsBooked(world, Buffer.alloc(400000, "noise"), "text"), 100);
    for (const format of ["text", "json"])
      assert.equal(await secondsBooked(world, wav(60, 8000, 4e9), format, { said: "word ".repeat(150) }), 120);
  },

  async "it costs no more than was reserved for its size"(world) {
    assert.equal(await secondsBooked(world, wav(1, 75000, 1), "text"), 101);
  },
};

async function openTranscriber(build) {
  const provider = await startProvider(undefined, { raw: true });
  const settings = `
providers: [{ name: p, kind: openai, base_url: "${provider.url}/v1", ${SECRET} }]
models: [{ id: whisper, provider: p, upstream_model: up, price: { per_minute: 0.6 } }]
keys: [{ name: app, secret: ${KEY} }]
`;
  return Object.assign(await openGateway(build, (world) => headOf(world) + settings), {
    provider,
    closers: [provider],
  });
}

export const suites = [
  { name: "booked as billed", open: (build) => openScripted(build, YAML), tests },
  { name: "recordings", open: openTranscriber, tests: recordings },
];
