// The options of images, audio and embeddings, as the official SDKs send them: each passes, is translated, or is refused by name.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import OpenAI, { toFile } from "openai";
import { receiptOf } from "../support/admin.mjs";
import { hangUp, named, openAccount, booksOf } from "../support/billed.mjs";
import { KEY } from "../support/harness.mjs";
import { EVENTS, event, openScripted } from "../support/scripted_world.mjs";

const CONFIGURATION = `reservations: estimate
providers:
  - { name: openai, kind: openai, base_url: ORIGIN/v1, credentials: [{ api_key: secret }] }
  - { name: gemini, kind: gemini, base_url: ORIGIN/v1beta, credentials: [{ api_key: secret }] }
  - { name: strict, kind: gemini, base_url: ORIGIN/v1beta, unknown_fields: refuse, credentials: [{ api_key: secret }] }
  - { name: vertex, kind: vertex, project: p, location: global, base_url: ORIGIN/v1, credentials: [{ api_key: secret }] }
  - { name: cohere, kind: cohere, base_url: ORIGIN/v2, credentials: [{ api_key: secret }] }
  - { name: aws, kind: bedrock, base_url: ORIGIN, credentials: [{ api_key: secret, region: us-east-1 }] }
  - { name: ollama, kind: ollama, base_url: ORIGIN/v1 }
  - { name: vllm, kind: vllm, base_url: ORIGIN/v1 }
models:
  - { id: painter, provider: openai, upstream_model: gpt-image-2 }
  - { id: deployed, provider: openai, upstream_model: any-name, catalog_model: gpt-image-1.5 }
  - { id: old, provider: openai, upstream_model: dall-e-3 }
  - { id: voice, provider: openai, upstream_model: tts-1 }
  - { id: ears, provider: openai, upstream_model: gpt-4o-transcribe-diarize }
  - { id: gemini, provider: gemini, upstream_model: gemini-embedding-001 }
  - { id: strict, provider: strict, upstream_model: gemini-embedding-001 }
  - { id: vertex, provider: vertex, upstream_model: gemini-embedding-2 }
  - { id: predict, provider: vertex, upstream_model: text-embedding-005, price: { input: 0.1 } }
  - { id: cohere, provider: cohere, upstream_model: embed-v4.0 }
  - { id: titan, provider: aws, upstream_model: "amazon.titan-embed-text-v2:0" }
  - { id: ollama, provider: ollama, upstream_model: "qwen3:32b" }
  - { id: vllm, provider: vllm, upstream_model: qwen3 }
keys:
  - { name: app, secret: ${KEY} }
  - { name: narrow, secret: narrow-key-for-tests-0123456789, models: [painter] }
  - { name: masked, secret: masked-key-for-tests-0123456789, guardrails: { pii_detection_enabled: true, pii_action: mask } }
`;

// These have a gateway of their own: it asks for their lists of models, at a moment when other tests read the last call.
const WILDCARDS = `providers:
  - { name: aws, kind: bedrock, base_url: ORIGIN, credentials: [{ api_key: secret, region: us-east-1 }] }
  - { name: anthropic, kind: anthropic, base_url: ORIGIN/v1, credentials: [{ api_key: secret }] }
models:
  - { id: "aws/*", provider: aws }
  - { id: "anthropic/*", provider: anthropic }
keys:
  - { name: app, secret: ${KEY} }
`;

const client = (world, apiKey = KEY) => new OpenAI({ apiKey, baseURL: `${world.base}/v1`, maxRetries: 0 });
const file = (bytes = 100) => toFile(Buffer.alloc(bytes, "a"), "given.png");
const jsonSent = (world) => JSON.parse(world.calls.at(-1).body);
const formSent = ({ calls }) => new Response(calls.at(-1).body, { headers: calls.at(-1).headers }).formData();

const USAGE = { input_tokens: 100, output_tokens: 4000 },
  IMAGE_USD = 0.1205;
const DRAWN = [200, { created: 1, data: [{ b64_json: "aGF0" }], usage: USAGE }];
const partial = (kind = "image_generation") => named(`${kind}.partial_image`, { b64_json: "cGFydA==" });
const completed = (kind = "image_generation", b64_json = "aGF0") =>
  named(`${kind}.completed`, { b64_json, model: "gpt-image-2-2026-04-21", usage: USAGE });
const DRAW = { model: "painter", prompt: "A bridge." };
const GIVEN = [{ image_url: "data:image/png;base64,aGF0" }]; // Only Python's SDK sends an edit as JSON.
const STREAMED = { ...DRAW, stream: true, partial_images: 1 };

const images = {
  async "generations and edits stream, and a partial image comes before the provider has finished"(world) {
    const large = "aGF0".repeat(1 << 20);
    for (const [kind, ask] of [
      ["image_generation", (sdk) => sdk.images.generate(STREAMED)],
      ["image_edit", async (sdk) => sdk.images.edit({ ...STREAMED, image: await file() })],
      ["image_edit", (sdk) => sdk.post("/images/edits", { body: { ...STREAMED, images: GIVEN }, stream: true })],
    ]) {
      const seen = [],
        first = Promise.withResolvers();
      await world.answer((call, response) => {
        response.writeHead(200, EVENTS).write(partial(kind));
        first.promise.then(() => response.end(completed(kind, large)));
        return response;
      });
      for await (const each of await ask(client(world))) first.resolve(seen.push(each));
      assert.deepEqual(
        seen.map(({ type }) => type),
        [`${kind}.partial_image`, `${kind}.completed`],
      );
      assert.ok(seen[1].b64_json === large && seen[1].model === "painter");
      assert.doesNotMatch(`${world.calls[0].body}`, /stream_options/);
    }
  },

  async "events keep their names, and each image of a stream is booked"(world) {
    for (const [n, count] of [
      [1, 1],
      [2, 2],
      [3, 2],
    ]) {
      await world.answer(() => [200, partial() + completed().repeat(count), EVENTS]);
      const { text, id } = await world.ask("/v1/images/generations", { ...STREAMED, n });
      assert.equal(text.match(/^event: image_generation\.completed\ndata: /gm).length, count);
      const { status, cost } = await receiptOf(world, id);
      assert.deepEqual([status, cost.total_usd, cost.incomplete], [200, IMAGE_USD * count, false]);
    }
  },

  async "a stream without its image is an error"(world) {
    for (const end of ["", "data: [DONE]\n\n", named("error", { error: { message: "No." } })]) {
      await world.answer(() => [200, partial() + end, EVENTS]);
      const stream = await client(world).images.generate(STREAMED);
      await assert.rejects(Array.fromAsync(stream), OpenAI.APIError);
    }
  },

  async "a stream whose body has been freed still ends with its cost"(world) {
    await world.answer((call, response) => {
      response.writeHead(200, EVENTS).write(partial());
      sleep(1200).then(() => response.end(completed())); // longer than the gateway keeps a body
      return response;
    });
    const { id } = await world.ask("/v1/images/generations", STREAMED);
    assert.equal((await receiptOf(world, id)).cost.total_usd, IMAGE_USD);
  },

  async "a client that leaves after a partial image pays for the whole one"(world) {
    for (const budgetUsd of [5, null]) {
      const account = await openAccount(world, budgetUsd);
      (await hangUp(world, account, "/v1/images/generations", STREAMED, partial())).response.end(completed());
      assert.equal((await booksOf(world, account)).receiptsUsd, IMAGE_USD);
    }
  },

  async "a model that does not stream answers in one piece"(world) {
    await world.answer(() => DRAWN);
    assert.equal((await world.ask("/v1/images/generations", STREAMED)).json.data[0].b64_json, "aGF0");
  },

  async "GPT image models get no response_format for what they do anyway"(world) {
    await world.answer(() => DRAWN);
    for (const [model, response_format, sent] of [
      ["painter", "b64_json", null],
      ["deployed", "b64_json", null],
      ["painter", "url", "url"],
      ["old", "b64_json", "b64_json"],
    ]) {
      const { headers } = await world.ask("/v1/images/generations", { ...DRAW, model, response_format });
      assert.equal(jsonSent(world).response_format ?? null, sent, model);
      assert.equal(headers["x-gateway-dropped"], sent ? undefined : "response_format");
      await client(world).images.edit({ ...DRAW, model, response_format, image: await file() });
      assert.equal((await formSent(world)).get("response_format"), sent, model);
    }
  },

  async "the largest edit passes whole"(world) {
    const fields = {
      ...{ prompt: "橋".repeat(32000), encrypted_edit_state: "QUJD".repeat(100000), background: "auto", n: 1 },
      ...{ complexity: "low", moderation: "low", output_format: "webp", output_compression: 50, quality: "max" },
      ...{ size: "auto", safety_identifier: "someone" },
    };
    await world.answer(() => DRAWN);
    const image = await Promise.all(Array.from({ length: 16 }, () => file()));
    await client(world).images.edit({ ...DRAW, ...fields, image, markup: await file(300000) });
    const form = await formSent(world);
    assert.deepEqual([form.getAll("image[]").length, form.get("markup").size], [16, 300000]);
    for (const [name, value] of Object.entries(fields)) assert.ok(form.get(name) === `${value}`, name);
  },

  async "a key's list of models holds for the author of an edited SVG image"(world) {
    const edit = { ...DRAW, output_format: "svg", svg: { model: "gpt-5.5" } };
    await world.answer(() => DRAWN);
    const sdk = client(world, "narrow-key-for-tests-0123456789"),
      refusal = { code: "model_not_allowed" };
    await assert.rejects(sdk.images.edit({ ...edit, image: await file() }), refusal);
    await assert.rejects(sdk.post("/images/edits", { body: { ...edit, images: GIVEN } }), refusal);
  },

  async "a stored edit cannot be continued with a credential that workspaces share"(world) {
    const edit = { ...DRAW, previous_request_id: "req_1" };
    await world.answer(() => DRAWN);
    assert.equal((await world.ask("/v1/images/edits", edit)).status, 200);
    await world.gateway.reload(`${world.config}workspaces: [{ id: other }]\n`);
    assert.equal((await world.ask("/v1/images/edits", edit)).code, "shared_credential");
    await world.gateway.reload(world.config);
  },
};

const sample = (bytes) => `data:audio/wav;base64,${Buffer.alloc(bytes, "4111111111111111").toString("base64")}`;

const audio = {
  async "samples of speakers pass, before and after the recording, however that is forwarded"(world) {
    const speakers = (bytes) => ({
      known_speaker_names: ["Ann", "Bo", "Cy", "Di"],
      known_speaker_references: Array(4).fill(sample(bytes)),
    });
    await world.answer(() => [200, { text: "Hi", usage: { input_tokens: 10, output_tokens: 5 } }]);
    for (const key of [KEY, "masked-key-for-tests-0123456789"])
      for (const bytes of [16000, 64000, 1920000])
        for (const order of [(file) => ({ ...speakers(bytes), file }), (file) => ({ file, ...speakers(bytes) })]) {
          await client(world, key).audio.transcriptions.create({ model: "ears", ...order(await file(900000)) });
          const form = await formSent(world),
            samples = form.getAll("known_speaker_references[]");
          assert.ok(samples.length === 4 && samples.every((each) => each === sample(bytes)), `${bytes}`);
          assert.equal(await form.get("file").text(), "a".repeat(900000));
        }
  },

  async "a hundred keywords pass"(world) {
    const keywords = Array.from({ length: 100 }, (_, at) => `word${at}`);
    await world.answer(() => [200, { text: "Hi" }]);
    await client(world).audio.transcriptions.create({ model: "ears", keywords, file: await file() });
    assert.deepEqual((await formSent(world)).getAll("keywords[]"), keywords);
  },

  async "speech comes as events, or as audio from a model that has none"(world) {
    const body = { model: "voice", voice: "alloy", input: "Hello", stream_format: "sse" };
    const events = [event({ type: "speech.audio.delta", audio: "aGF0" }), event({ type: "speech.audio.done" })];
    await world.answer(() => [200, events.join(""), EVENTS]);
    const { text } = await world.ask("/v1/audio/speech", body);
    assert.ok(text.startsWith(events[0]) && text.endsWith(events[1]), text);
    assert.deepEqual(jsonSent(world), { ...body, model: "tts-1" });
    await world.answer(() => [200, "sound", { "content-type": "audio/mpeg" }]);
    const sound = await world.ask("/v1/audio/speech", body);
    assert.deepEqual([sound.text, sound.headers["content-type"]], ["sound", "audio/mpeg"]);
  },
};

// For each model: its provider's answer, and the options among what that provider got.
const without = (object, ...names) =>
  Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));
const GOOGLE = [{ embeddings: [{ values: [1] }] }, ({ requests }) => without(requests[0], "model", "content")];
const EMBEDDERS = {
  gemini: GOOGLE,
  strict: GOOGLE,
  vertex: [GOOGLE[0], ({ requests }) => requests[0].embedContentConfig],
  predict: [
    { predictions: [{ embeddings: { values: [1] } }] },
    ({ instances, parameters }) => ({ ...without(instances[0], "content"), ...parameters }),
  ],
  cohere: [{ embeddings: { float: [[1]] } }, (body) => without(body, "model", "texts", "embedding_types")],
  titan: [{ embedding: [1] }, (body) => without(body, "inputText")],
};
const DOCUMENT = "RETRIEVAL_DOCUMENT";
const OPTIONS = [
  ["gemini", { task_type: DOCUMENT, title: "A" }, { taskType: DOCUMENT, title: "A" }],
  ["strict", { task_type: DOCUMENT, title: "A" }, { taskType: DOCUMENT, title: "A" }],
  ["gemini", { input_type: "search_document" }, { taskType: DOCUMENT }],
  [
    "gemini",
    { input_type: "query", output_dimensionality: 8 },
    { taskType: "RETRIEVAL_QUERY", outputDimensionality: 8 },
  ],
  ["gemini", { input_type: "query", task_type: DOCUMENT }, { taskType: DOCUMENT }, "input_type"],
  ["gemini", { input_type: "image", truncate: "END" }, {}, "input_type,truncate"],
  ["vertex", { input_type: "passage", auto_truncate: false }, { taskType: DOCUMENT, autoTruncate: false }],
  ["predict", { input_type: "document", title: "A" }, { task_type: DOCUMENT, title: "A" }],
  ["predict", { task_type: DOCUMENT, auto_truncate: false }, { task_type: DOCUMENT, autoTruncate: false }],
  [
    "cohere",
    { task_type: "RETRIEVAL_QUERY", output_dimension: 8 },
    { input_type: "search_query", output_dimension: 8 },
  ],
  ["cohere", { truncate: "NONE", max_tokens: 9 }, { input_type: "search_document", truncate: "NONE", max_tokens: 9 }],
  ["cohere", { task_type: "FACT_VERIFICATION", title: "A" }, { input_type: "search_document" }, "task_type,title"],
  ["titan", { normalize: false, task_type: DOCUMENT }, { normalize: false }, "task_type"],
];

const others = {
  async "an option of embeddings reaches its provider in that one's words, or is named as dropped"(world) {
    for (const [model, options, wanted, dropped] of OPTIONS) {
      const [answer, optionsOf] = EMBEDDERS[model];
      await world.answer(() => [200, answer]);
      const { status, headers, text } = await world.ask("/v1/embeddings", { model, input: "One.", ...options });
      assert.equal(status, 200, text);
      assert.deepEqual([optionsOf(jsonSent(world)), headers["x-gateway-dropped"]], [wanted, dropped], model);
    }
  },

  async "a wrong option of embeddings is refused by its name"(world) {
    for (const param of ["task_type", "output_dimensionality"]) {
      const { status, error } = await world.ask("/v1/embeddings", { model: "gemini", input: "One.", [param]: [] });
      assert.deepEqual([status, error.param], [400, param]);
    }
  },

  async "Ollama stops thinking when it is asked to"(world) {
    const body = { max_tokens: 2000, messages: [{ role: "user", content: "Hello" }], thinking: { type: "disabled" } };
    await world.answer();
    for (const [model, effort] of [
      ["ollama", "none"],
      ["vllm", undefined],
    ]) {
      await world.ask("/v1/messages", { ...body, model });
      assert.equal(jsonSent(world).reasoning_effort, effort);
    }
  },
};

const wildcards = {
  async "a plain name goes to the wildcard whose provider can have it"(world) {
    await world.answer();
    const body = { model: "claude-opus-5-6", max_tokens: 9, messages: [{ role: "user", content: "Hello" }] };
    assert.equal((await world.ask("/v1/messages", body)).headers["x-gateway-decision"], "anthropic/claude-opus-5-6");
  },
};

export const suites = [
  {
    name: "options of media",
    open: (build) => openScripted(build, CONFIGURATION, { raw: true }),
    tests: { ...images, ...audio, ...others },
  },
  { name: "wildcards of two providers", open: (build) => openScripted(build, WILDCARDS), tests: wildcards },
];
