// Streams that take minutes, under the default timeouts. Each test plays the provider, and moves the gateway's clock.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { KEY, chat, until } from "../support/harness.mjs";
import { frames, gemini } from "../support/scripted.mjs";
import { EVENTS, chunk, event } from "../support/scripted_world.mjs";
import { CHAT, WORD, begin, openTimed } from "../support/timed_world.mjs";

const provider = (name, kind, more = "") => `  - { name: ${name}, kind: ${kind}, base_url: "ORIGIN/${name}", ${more}
      credentials: [{ api_key: upstream-secret${kind === "bedrock" ? ", region: us-east-1" : ""} }] }`;
const WRITTEN = "timeouts: { first_token_ms: 60000, idle_ms: 60000, total_ms: 600000 },";
const SETTINGS = `providers:
${provider("usual", "openai_compatible")}
${provider("written", "mistral", WRITTEN)}
${provider("hourly", "openai_compatible", "gpu: { price_per_hour_usd: 1 },")}
${provider("aws", "bedrock")}
${provider("google", "gemini")}
models:
  - { id: plain, provider: usual, capabilities: [chat, responses, streaming, tools] }
  - { id: thinker, provider: usual, capabilities: [chat, responses, streaming, reasoning], fallback: [plain], price: { input: 1, output: 2 } }
  - { id: unknown, provider: usual }
  - { id: written, provider: written }
  - { id: hourly, provider: hourly }
  - { id: claude, provider: aws, upstream_model: "us.anthropic.claude-sonnet-4-6" }
  - { id: gemini, provider: google, upstream_model: gemini-2.0-flash }
  - { id: rescued, provider: google, upstream_model: gemini-2.0-flash, fallback: [plain] }
  - { id: plain-first, provider: usual, capabilities: [chat, streaming, tools], fallback: [plain] }
keys: [{ name: tests, secret: ${KEY} }]
`;
const TOOLS = { tools: [{ type: "function", function: { name: "write", parameters: { type: "object" } } }] };

const SERVED = "Hello",
  CUT = "upstream_timeout";

const tests = {
  async "a stream with tools or reasoning may be silent for ten minutes, unless idle_ms is written"(world) {
    for (const [model, more, seconds, expected] of [
      ["plain", TOOLS, 540, SERVED],
      ["thinker", {}, 540, SERVED],
      ["unknown", {}, 540, SERVED],
      ["plain", TOOLS, 601, CUT],
      ["plain", {}, 61, CUT],
      ["plain", { tools: [] }, 61, CUT],
      ["written", TOOLS, 61, CUT],
    ]) {
      const call = await begin(world, chat(model, more));
      await call.say();
      await world.pass(seconds);
      assert.equal(await call.finish(), expected, `${model} ${JSON.stringify(more)} after ${seconds} s`);
    }
  },

  async "the tools of each API count, also with a prompt of 500 kB"(world) {
    const text = "A line of code. ".repeat(32000),
      { name, parameters } = TOOLS.tools[0].function,
      model = "plain";
    for (const [path, body] of [
      [
        "/v1/messages",
        {
          model,
          max_tokens: 128000,
          messages: [{ role: "user", content: text }],
          tools: [{ name, input_schema: parameters }],
        },
      ],
      ["/v1/responses", { model, input: text, tools: [{ type: "function", name, parameters }] }],
      [
        "/v1beta/models/plain:streamGenerateContent?alt=sse",
        { contents: [{ parts: [{ text }] }], tools: [{ functionDeclarations: [{ name }] }] },
      ],
    ]) {
      const call = await begin(world, body, { path });
      for (let i = 0; i < 2; i++) await call.say().then(() => world.pass(400));
      assert.equal(await call.finish(), SERVED, path);
    }
  },

  async "Claude at Bedrock writes a file for 90 s"(world) {
    const delta = (text) => ({ contentBlockDelta: { contentBlockIndex: 0, delta: { text } } });
    const { type, pieces } = frames(
      { messageStart: { role: "assistant" } },
      delta("word"),
      delta("written file"),
      { contentBlockStop: { contentBlockIndex: 0 } },
      { messageStop: { stopReason: "end_turn" } },
      { metadata: { usage: { inputTokens: 7, outputTokens: 3 } } },
    );
    const call = await begin(world, chat("claude", TOOLS));
    await call.say(Buffer.concat(pieces.slice(0, 2)), { "content-type": type });
    await world.pass(90);
    assert.equal(await call.finish(Buffer.concat(pieces.slice(2))), "written file");
  },

  async "a stream flows for two hours, unless total_ms is written or its time has a price"(world) {
    for (const [model, pauses, seconds, expected] of [
      ["unknown", 14, 500, SERVED],
      ["unknown", 15, 500, CUT],
      ["plain", 22, 30, SERVED],
      ["written", 21, 30, CUT],
      ["hourly", 2, 301, CUT],
    ]) {
      const call = await begin(world, chat(model));
      for (let i = 0; i < pauses; i++) await call.say().then(() => world.pass(seconds));
      assert.equal(await call.finish(), expected, `${model} after ${pauses * seconds} s`);
    }
    const silent = await begin(world, chat("thinker"));
    await world.pass(601);
    assert.deepEqual([await silent.finish(), world.calls.at(-1).body.model], [SERVED, "plain"]);
  },

  async "a tool call in one piece may take ten minutes, once the headers have come or no fallback is left"(world) {
    const whole = event(gemini([{ text: "written file" }], "STOP"));
    for (const [model, more, hasHeaders, expected] of [
      ["gemini", TOOLS, false, "written file"],
      ["rescued", TOOLS, true, "written file"],
      ["rescued", TOOLS, false, SERVED],
      ["rescued", {}, true, SERVED],
      ["written", TOOLS, true, CUT],
      ["plain-first", TOOLS, true, SERVED],
    ]) {
      const call = await begin(world, chat(model, more));
      if (hasHeaders) call.upstream.writeHead(200, EVENTS).flushHeaders();
      await world.pass(500);
      assert.equal(await call.finish(whole), expected, `${model} ${JSON.stringify(more)} ${hasHeaders}`);
    }
  },

  async "a provider that hangs behind its headers still has its fallback"(world) {
    const call = await begin(world, chat("rescued", TOOLS));
    call.upstream.writeHead(200, EVENTS).flushHeaders();
    await world.pass(601);
    assert.match(await call.ended, /Hello/);
  },

  async "a client that leaves after ten minutes is billed by a usage that is on its way"(world) {
    const leaving = new AbortController(),
      call = await begin(world, chat("thinker"), { signal: leaving.signal });
    for (let i = 0; i < 2; i++) await call.say().then(() => world.pass(400));
    await call.say(chunk({ content: "word" }, "stop"));
    leaving.abort();
    await assert.rejects(call.ended);
    await world.pass(0);
    call.upstream.end(
      `${event({ choices: [], usage: { prompt_tokens: 7, completion_tokens: 54321 } })}data: [DONE]\n\n`,
    );
    assert.equal((await receiptOf(world, call.response)).execution.tokens.completion, 54321);
  },

  async "reading on ends a minute after the last word or after an hour, and opens no breaker"(world) {
    const messages = [{ role: "user", content: "word ".repeat(8000) }]; // Its count is worth far more than these words.
    for (const [finish, pauses, seconds] of [
      ["stop", 1, 61],
      [null, 7, 540],
    ]) {
      const leaving = new AbortController(),
        call = await begin(world, chat("thinker", { messages }), { signal: leaving.signal });
      await call.say(chunk({ content: "word" }, finish));
      leaving.abort();
      await assert.rejects(call.ended);
      await world.pass(1);
      for (let i = 0; i < pauses; i++) {
        assert.equal(call.upstream.closed, false, `after ${i * seconds} s`);
        if (!finish) call.upstream.write(WORD);
        await world.pass(seconds);
      }
      await until(() => call.upstream.closed, "the gateway hangs up");
      assert.equal((await world.ask(CHAT, chat("thinker"))).json.model, "thinker");
    }
  },

  async "only Codex gets an event in a long silence, and a fallback can still take over"(world) {
    for (const [headers, expected] of [
      [{ originator: "codex_exec" }, 2],
      [{ "user-agent": "codex_cli_rs/0.177.3" }, 2],
      [{}, 0],
    ]) {
      const call = await begin(world, { model: "thinker", input: "Think." }, { path: "/v1/responses", headers });
      call.upstream.writeHead(200, EVENTS).write(chunk({ role: "assistant" }));
      for (let i = 0; i < 18; i++) await world.pass(30);
      call.upstream.destroy();
      const [before, after] = (await call.ended).split("event: response.created\n");
      assert.equal(before.split("event: response.in_progress\n").length - 1, expected);
      assert.match(after, /Hello.*response\.completed/s);
    }
  },
};

export const suites = [{ name: "long streams", open: (build) => openTimed(build, SETTINGS), tests }];
