// What the gateway reads of a request is what its provider reads, so no way of writing one gets past a budget.
import assert from "node:assert/strict";
import { KEY, post, postAndRead } from "../support/harness.mjs";
import { chatAnswer, expectRefusal, openWithProvider } from "../support/own_provider.mjs";

const SEEDS = 100,
  CALLS = 24,
  BUDGET_MICRO_USD = 20000,
  WINDOW = 3000;
const FIRST_SEED = Number(process.env.SEED ?? 1);
const MESSAGES = '"messages":[{"role":"user","content":"Hi"}]';
const CHAT = "/v1/chat/completions",
  COMPLETIONS = "/v1/completions",
  RESPONSES = "/v1/responses",
  CLAUDE = "/v1/messages";
const ENDPOINT = "/api/p/talk",
  EMBEDDINGS = "/v1/embeddings";
const STARTS = {
  [CHAT]: `"model":"gpt",${MESSAGES}`,
  [COMPLETIONS]: '"model":"gpt","prompt":"Hi"',
  [RESPONSES]: '"model":"gpt","input":"Hi","store":false',
  [CLAUDE]: `"model":"claude",${MESSAGES},"max_tokens":5`,
  [ENDPOINT]: '"input":"Hi"',
};
const settings = `shards: 2
reservations: worst_case
models:
  - { id: gpt, provider: openai, price: { input: 1, output: 4, audio_output: 40 },
      price_variants: [{ service_tier: priority, price: { input: 5, output: 20, audio_output: 200 } }] }
  - { id: claude, provider: anthropic, price: { input: 1, output: 4, cache_write_1h: 8 } }
  - { id: gemini, provider: gemini, context_window: 100000, price: { input: 0.1, output: 1, audio_input: 1 } }
  - { id: vectors, provider: openai, context_window: ${WINDOW}, price: { input: 1, output: 0 } }
projects: [{ id: p, endpoints: [{ slug: talk, model: gpt }] }]
keys:
  - { name: free, secret: ${KEY} }
${Array.from(
  { length: SEEDS },
  (_, i) =>
    `  - { name: racer-${i}, secret: racer-${i}, budget: { monthly_usd: ${BUDGET_MICRO_USD / 1e6}, reserve_output_tokens: 100 } }`,
).join("\n")}
`;

let spentMicroUsd = 0;

// A provider that writes for ever unless it has a limit. It writes a piece when its client has the one before.
const writers = new Map();
function beginStream(body, response) {
  const [name, pieceTokens] = body.messages[0].content.split(" "),
    event = (choice) => `data: ${JSON.stringify({ id: "c", model: "m", choices: [{ index: 0, ...choice }] })}\n\n`;
  let left = body.max_tokens ?? body.max_completion_tokens ?? Infinity;
  response.setHeader("content-type", "text/event-stream");
  writers.set(name, () => {
    const tokens = Math.min(left, pieceTokens);
    left -= tokens;
    spentMicroUsd += 4 * tokens * (body.n ?? 1);
    if (!tokens) return response.end(`${event({ delta: {}, finish_reason: "length" })}data: [DONE]\n\n`);
    return response.write(
      Array.from({ length: body.n ?? 1 }, (_, index) =>
        event({ index, delta: { content: "word".repeat(tokens) } }),
      ).join(""),
    );
  });
  spentMicroUsd += body.messages[0].content.length;
  writers.get(name)();
  return null;
}

async function readStream(world, key, name, pick) {
  const messages = [{ role: "user", content: `${name} ${pick([15, 30])}` }];
  const more = pick([
    {},
    {},
    { max_tokens: 0 },
    { max_tokens: null },
    { max_output_tokens: 5 },
    { n: 2 },
    { max_tokens: 40 },
  ]);
  const answer = await post(world, CHAT, { model: "gpt", stream: true, messages, ...more }, { key });
  let text = "",
    pieces = 0;
  for await (const part of answer.body.pipeThrough(new TextDecoderStream())) {
    text += part;
    for (; pieces < text.split('"index":0,"delta":{"content":"word').length - 1 && !text.includes('"length"'); pieces++)
      writers.get(name)();
  }
  assert.match(text, /"finish_reason":"length"|budget_exceeded/);
}

// The dearest reading that real servers have: the last name wins, "100" is a number, and what is not positive is no limit.
function bill(text, { url }, response) {
  if (url.includes("/audio/")) return { text: "Hello" };
  const body = JSON.parse(text);
  if (body.contents) return { candidates: [{ content: { parts: [{ text: "Hello" }] }, finishReason: "STOP" }] };
  if (body.stream) return beginStream(body, response);
  const limits = { [CHAT]: [body.max_tokens, body.max_completion_tokens], [RESPONSES]: [body.max_output_tokens] }[
    url
  ] ?? [body.max_tokens];
  const most = (values, otherwise) =>
    Math.min(Math.max(0, ...values.map((value) => Math.ceil(value) || 0)) || otherwise, 20000);
  const prompts = Array.isArray(body.prompt) ? body.prompt.length : 1;
  const output =
    url === EMBEDDINGS
      ? 0
      : (most(limits, 20000) + (body.prediction?.content.length ?? 0)) * most([body.n, body.best_of], 1) * prompts;
  const fetches =
    body.web_search_options ||
    body.mcp_servers ||
    body.prompt?.id ||
    [body.tools].flat().some((tool) => tool?.type === "web_search");
  const input =
    JSON.stringify([body.messages, body.input, body.prompt, url === CLAUDE && body.system]).length +
    (fetches && url !== EMBEDDINGS ? 30000 : 0);
  const forAnHour = url === CLAUDE && text.includes('"1h"') ? input : 0,
    spoken = url === CHAT && body.audio ? output : 0;
  const tier = [CHAT, RESPONSES].includes(url) ? { service_tier: body.service_tier } : {};
  spentMicroUsd += (input + 7 * forAnHour + 4 * output + 36 * spoken) * (tier.service_tier === "priority" ? 5 : 1);
  const cached = forAnHour
    ? { cache_creation_input_tokens: forAnHour, cache_creation: { ephemeral_1h_input_tokens: forAnHour } }
    : {};
  const usage = { input_tokens: input - forAnHour, output_tokens: output, ...cached },
    content = [{ type: "text", text: "Hello" }];
  const item = { type: "message", role: "assistant", content: [{ type: "output_text", text: "Hello" }] };
  if (url === CLAUDE)
    return { id: "msg_1", type: "message", role: "assistant", model: "m", content, stop_reason: "end_turn", usage };
  if (url === RESPONSES)
    return { id: "resp_1", object: "response", status: "completed", model: "m", output: [item], usage, ...tier };
  if (url === EMBEDDINGS)
    return {
      object: "list",
      data: body.input.map((_, index) => ({ index, embedding: [0.5] })),
      usage: { prompt_tokens: input },
    };
  return {
    ...chatAnswer("Hello", {
      prompt_tokens: input,
      completion_tokens: output,
      completion_tokens_details: { audio_tokens: spoken },
    }),
    ...tier,
  };
}

function picker(seed) {
  let state = seed;
  return (list) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return list[(state >>> 12) % list.length];
  };
}

const escaped = (member) => `"\\u00${member.charCodeAt(1).toString(16)}${member.slice(2)}`;

function oddRequest(pick) {
  const tokens = () =>
    pick([
      "5",
      "5",
      "300",
      "1e3",
      "2e4",
      "900.0",
      "9000E-1",
      "0",
      "-0",
      "-1",
      '"20000"',
      "5.5",
      "null",
      "4294967301",
      "1e30",
    ]);
  const limit = () => `"${pick(["max_tokens", "max_completion_tokens", "max_output_tokens"])}":${tokens()}`;
  const answers = () => `"${pick(["n", "best_of"])}":${pick(["1", "3", "1e2", "8.0", '"50"', "4294967297"])}`;
  const extra = () =>
    pick([
      '"tools":[]',
      '"tools":[{"type":"function","type":"web_search"}]',
      '"tools":{"type":"web_search"}',
      '"tools":[{"type":"web_search"}]',
      '"web_search_options":null,"web_search_options":{}',
      '"mcp_servers":[{"type":"url"}]',
      '"user":"a","user":"b"',
      '"service_tier":"pri\\u006frity"',
      '"service_tier":"flex","service_tier":"priority"',
      '"modalities":["audio"],"audio":{"voice":"alloy"}',
      `"system":[{"type":"text","text":"${"x".repeat(2000)}","cache_control":{"type":"ephemeral",${pick(["", '"ttl":"5m",'])}"ttl":"1h"}}]`,
      `"prediction":{"type":"content","content":"${"x".repeat(3000)}"}`,
    ]);
  const list = (text) => JSON.stringify(Array(pick([2, 12])).fill(text));
  const [path, start] = pick([
    ...Object.entries(STARTS),
    [CHAT, `"model":"claude",${MESSAGES}`],
    [CLAUDE, `"model":"gpt",${MESSAGES},"max_tokens":${tokens()}`],
    [COMPLETIONS, `"model":"gpt","prompt":${list("Hi")}`],
    [EMBEDDINGS, `"model":"vectors","input":${list("x".repeat(WINDOW - 100))}`],
    [RESPONSES, '"model":"gpt","store":false,"prompt":{"id":"pmpt_1"}'],
  ]);
  const members = Array.from({ length: pick([1, 1, 2, 3]) }, () =>
    pick([String, String, escaped])(pick([limit, limit, answers, extra, extra])()),
  );
  return [path, `{${start},${members}}`];
}

const send = (world, path, more, key = KEY) => post(world, path, `{${STARTS[path]},${more}}`, { key });

function sendForm(world, fields) {
  const part = (name, value) => `--b\r\nContent-Disposition: form-data; ${name}\r\n\r\n${value}\r\n`;
  const body = [['name="model"', "gpt"], ['name="file"; filename="a.wav"', "sound"], ...fields]
    .map((field) => part(...field))
    .join("");
  return post(world, "/v1/audio/transcriptions", `${body}--b--\r\n`, {
    headers: { "content-type": "multipart/form-data; boundary=b" },
  });
}

const tests = {
  "a repeated name that costs or authorises is refused by name, in every dialect": async (world) => {
    for (const path of Object.keys(STARTS)) {
      for (const name of ["max_tokens", "max_output_tokens", "n", "best_of", "tools", "service_tier", "store"])
        await expectRefusal(
          await send(world, path, `"${name}":null,${escaped(`"${name}":9`)}`),
          400,
          "duplicate_field",
          name,
        );
      await expectRefusal(
        await send(world, path, '"tools":[{},{"type":"function","type":"web_search"}]'),
        400,
        "duplicate_field",
        "tools[1].type",
      );
    }
    assert.deepEqual(world.seen, []);
  },

  "any other repeated name goes on once, with its first value": async (world) => {
    for (const path of Object.keys(STARTS)) {
      const answer = await send(
        world,
        path,
        `${[CHAT, ENDPOINT].includes(path) ? '"store":true,' : ""}` +
          '"metadata":{"type":"first","\\u0074ype":"second"},"metadata":{"third":"3"}',
      );
      assert.equal(answer.status, 200, await answer.text());
      assert.match(world.seen.at(-1), /"metadata":\{"type":"first"\}/);
      assert.doesNotMatch(world.seen.at(-1), /second|third/);
    }
    await (await post(world, ENDPOINT, '{"input":{"type":"first","type":"second"}}')).text();
    assert.equal(JSON.parse(world.seen.at(-1)).messages[0].content, '{"type":"first"}');
  },

  "counts and tools of a wrong type or sign are refused; other fields are the provider's to judge": async (world) => {
    const wrong = [
      ["max_completion_tokens", '"5"', "invalid_type"],
      ["max_output_tokens", "-1", "invalid_value"],
      ["n", "0", "invalid_value"],
      ["n", "1.5", "invalid_value"],
      ["best_of", "true", "invalid_type"],
      ["tools", "{}", "invalid_type"],
      ["tools", "[1]", "invalid_type"],
      ["stream", '"true"', "invalid_type"],
    ];
    for (const path of Object.keys(STARTS))
      for (const [name, value, code] of wrong)
        await expectRefusal(await send(world, path, `"${name}":${value}`), 400, code, name);
    assert.equal((await send(world, CHAT, '"temperature":"warm","n":null,"tools":null,"max_tokens":2e1')).status, 200);
  },

  "a form names its model once and plainly, and may repeat the name of a list": async (world) => {
    await expectRefusal(await sendForm(world, [['name="model"', "dear"]]), 400, "duplicate_field", "model");
    await expectRefusal(await sendForm(world, [['name="mo\\del"', "dear"]]), 400, "invalid_multipart");
    await expectRefusal(await sendForm(world, [["name=\"x\"; name*=utf-8''model", "dear"]]), 400, "invalid_multipart");
    assert.equal(
      (
        await sendForm(world, [
          ['name="include[]"', "one"],
          ['name="include[]"', "two"],
        ])
      ).status,
      200,
    );
    assert.match(world.seen.at(-1), /one.*two/s);
  },

  "every field that costs money is in the reservation": async (world) => {
    const dear = [
      [CHAT, '"max_tokens":2e4'],
      [CHAT, '"max_completion_tokens":5,"max_tokens":20000'],
      [CHAT, '"max_tokens":60,"n":1e2'],
      [CHAT, '"max_tokens":4294967301'],
      [COMPLETIONS, '"max_tokens":60,"best_of":100.0'],
      [RESPONSES, '"max_tokens":5,"max_output_tokens":20000'],
    ];
    for (const [path, more] of dear) assert.equal((await send(world, path, more, "racer-0")).status, 402, more);
    const messages = [{ role: "user", content: [{ type: "file", file: { file_id: "file-1" } }] }];
    await expectRefusal(
      await post(world, CHAT, { model: "gpt", messages }, { key: "racer-0" }),
      400,
      "unbounded_input",
      "file_id",
    );
  },

  "sound behind a URL does not get past a budget": async (world) => {
    const { secret: key } = await world.admin("POST", "/admin/keys", {
      name: "media",
      budget: { per_request_usd: 0.06, reserve_output_tokens: 9 },
    });
    const ask = (model, type, url) =>
      post(world, CHAT, { model, messages: [{ role: "user", content: [{ type, [type]: { url } }] }] }, { key });
    for (const [url, status] of [
      ["https://a.test/b.png?c", 200],
      ["data:image/png;base64,AAAA", 200],
      ["https://a.test/b.mp3", 402],
      ["https://a.test/watch?v=.png", 402],
      ["data:audio/wav;base64,AAAA", 402],
    ])
      assert.equal((await ask("gemini", "image_url", url)).status, status, url);
    assert.equal((await ask("gpt", "image_url", "https://a.test/b")).status, 200);
    for (const type of ["audio_url", "video_url"])
      await expectRefusal(await ask("gpt", type, "https://a.test/b"), 400, "unbounded_input", "messages");
  },

  [`racing streams without a cap end within the budget, seeds ${FIRST_SEED} to ${FIRST_SEED + SEEDS - 1}`]: async (
    world,
  ) => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const pick = picker(seed),
        budgetMicroUsd = pick([4000, 8000]);
      const { secret } = await world.admin("POST", "/admin/keys", {
        name: "streams",
        budget: { monthly_usd: budgetMicroUsd / 1e6, reserve_output_tokens: 300 },
      });
      spentMicroUsd = 0;
      await Promise.all(Array.from({ length: 6 }, (_, name) => readStream(world, secret, String(name), pick)));
      assert.ok(
        spentMicroUsd > 0 && spentMicroUsd <= budgetMicroUsd,
        `seed ${seed} spent ${spentMicroUsd} of ${budgetMicroUsd}`,
      );
    }
  },

  [`racing odd requests never spend more than the budget at the provider, seeds ${FIRST_SEED} to ${FIRST_SEED + SEEDS - 1}`]:
    async (world) => {
      const counts = { 200: 0, 400: 0, 402: 0 };
      let mostMicroUsd = 0;
      for (let i = 0; i < SEEDS; i++) {
        const pick = picker(FIRST_SEED + i);
        spentMicroUsd = world.seen.length = 0;
        await Promise.all(
          Array.from({ length: CALLS }, async () => {
            const answer = await postAndRead(world, ...oddRequest(pick), { key: `racer-${i}` });
            assert.ok(answer.status in counts, `seed ${FIRST_SEED + i}: ${answer.text}`);
            counts[answer.status]++;
          }),
        );
        assert.ok(
          spentMicroUsd <= BUDGET_MICRO_USD,
          `seed ${FIRST_SEED + i} spent ${spentMicroUsd}:\n${world.seen.join("\n").replace(/x{9,}/g, "…")}`,
        );
        mostMicroUsd = Math.max(mostMicroUsd, spentMicroUsd);
      }
      assert.ok(
        Object.values(counts).every((count) => count > SEEDS) && mostMicroUsd > 0.8 * BUDGET_MICRO_USD,
        JSON.stringify([counts, mostMicroUsd]),
      );
      assert.equal(world.gateway.child.output().match(/cost more than was reserved.*/g), null);
    },
};

export const suites = [{ name: "read is sent", open: (build) => openWithProvider(build, bill, settings), tests }];
