// What a client has declined, and a provider sends all the same: thoughts, and the text behind a stop sequence.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { KEY, chat } from "../support/harness.mjs";
import { EVENTS, chunk, event, openScripted } from "../support/scripted_world.mjs";

const PRICE = "price: { input: 1000, output: 1000 }";
const YAML = `providers:
  - { name: openai, kind: openai, base_url: ORIGIN/v1, credentials: [{ api_key: sk-secret-0123 }] }
  - { name: anthropic, kind: anthropic, base_url: ORIGIN/v1, credentials: [{ api_key: sk-secret-0123 }] }
models:
  - { id: gpt, provider: openai, upstream_model: gpt-5, ${PRICE} }
  - { id: older, provider: openai, upstream_model: gpt-4o, ${PRICE} }
  - { id: codex, provider: openai, upstream_model: gpt-5-codex, ${PRICE} }
  - { id: claude, provider: anthropic, upstream_model: claude-sonnet-4-5, ${PRICE} }
keys: [{ name: app, secret: ${KEY} }]
`;
const CHAT = "/v1/chat/completions",
  USAGE = { input_tokens: 10, output_tokens: 90 };
const streamOf = (events) => [200, events.map((each) => event(each)).join(""), EVENTS];

// Each API answers with these pieces of text, and then has reached its limit.
function chatAnswer(pieces, stream) {
  const usage = { prompt_tokens: 10, completion_tokens: 90, total_tokens: 100 },
    message = { role: "assistant", content: pieces.join("") };
  if (!stream) return [200, { id: "c", choices: [{ index: 0, message, finish_reason: "length" }], usage }];
  const chunks = [...pieces.map((content) => chunk({ content })), chunk({}, "length"), event({ choices: [], usage })];
  return [200, `${chunks.join("")}data: [DONE]\n\n`, EVENTS];
}

function responsesAnswer(pieces, stream) {
  const item = {
      type: "message",
      id: "m",
      role: "assistant",
      content: [{ type: "output_text", text: pieces.join("") }],
    },
    ending = { status: "incomplete", incomplete_details: { reason: "max_output_tokens" } },
    response = { id: "resp_1", object: "response", ...ending, output: [item], usage: USAGE };
  if (!stream) return [200, response];
  return streamOf([
    { type: "response.created", response: { id: "resp_1", status: "in_progress", output: [] } },
    { type: "response.output_item.added", output_index: 0, item: { ...item, content: [] } },
    ...pieces.map((delta) => ({ type: "response.output_text.delta", output_index: 0, content_index: 0, delta })),
    { type: "response.incomplete", response },
  ]);
}

function messagesAnswer(pieces, stream) {
  const message = { id: "m", type: "message", role: "assistant", model: "up", usage: USAGE },
    thought = { type: "thinking", thinking: "Pondering", signature: "c2lnbmVk" };
  if (!stream)
    return [
      200,
      { ...message, content: [thought, { type: "text", text: pieces.join("") }], stop_reason: "max_tokens" },
    ];
  const block = (index, content_block, deltas) => [
    { type: "content_block_start", index, content_block },
    ...deltas.map((delta) => ({ type: "content_block_delta", index, delta })),
    { type: "content_block_stop", index },
  ];
  return streamOf([
    { type: "message_start", message: { ...message, content: [] } },
    ...block(0, { type: "thinking", thinking: "" }, [
      { type: "thinking_delta", thinking: thought.thinking },
      { type: "signature_delta", signature: thought.signature },
    ]),
    ...block(
      1,
      { type: "text", text: "" },
      pieces.map((text) => ({ type: "text_delta", text })),
    ),
    { type: "message_delta", delta: { stop_reason: "max_tokens" }, usage: USAGE },
    { type: "message_stop" },
  ]);
}

const ANSWERS = { completions: chatAnswer, responses: responsesAnswer, messages: messagesAnswer };
const answerWith = (world, pieces) =>
  world.answer(({ path, body }) => ANSWERS[path.split("/").at(-1)](pieces, body.stream));
const eventsOf = (text) => [...text.matchAll(/^data: (\{.*)/gm)].map(([, data]) => JSON.parse(data));

async function ask(world, model, fields) {
  const { status, text, id } = await world.ask(CHAT, chat(model, fields));
  assert.equal(status, 200, text);
  const choices = (fields.stream ? eventsOf(text) : [JSON.parse(text)]).flatMap((each) => each.choices);
  const said = choices.map(({ delta, message }) => (delta ?? message).content ?? "").join("");
  return { text, id, said, finish: choices.at(-1).finish_reason };
}

const piecesOf = (text, size) => text.match(new RegExp(`.{1,${size}}`, "gsu"));

const tests = {
  async "declined thoughts stay away"(world) {
    const google = (include_thoughts) => ({ extra_body: { google: { thinking_config: { include_thoughts } } } });
    await answerWith(world, ["Yes."]);
    for (const stream of [false, true])
      for (const [fields, shown] of [
        [{ reasoning: { effort: "low", exclude: true } }, false],
        [{ reasoning: { effort: "low", exclude: false } }, true],
        [{ reasoning_effort: "low", ...google(false) }, false],
        [{ reasoning_effort: "low", ...google(true) }, true],
      ]) {
        const { text, said } = await ask(world, "claude", { ...fields, stream });
        assert.deepEqual(
          [said, /Pondering|thinking_blocks|reasoning_content/.test(text), world.calls.at(-1).body.thinking.type],
          ["Yes.", shown, "enabled"],
          JSON.stringify([fields, stream]),
        );
      }
  },

  async "the text ends at a stop that the provider does not get, however it is divided"(world) {
    for (const [text, stop, said, finish = "stop"] of [
      ["One EN two END three END", "END", "One EN two "],
      ["aaab and more", ["aab"], "a"],
      ["One abcd", ["abcd", "bc"], "One a"],
      ["Gr\u00fc\u00dfe \u{1f6d1} danach", ["\u{1f6d1}"], "Gr\u00fc\u00dfe "],
      ["END at once", ["END"], ""],
      ["It ends in EN", ["END"], "It ends in EN", "length"],
    ])
      for (const model of ["gpt", "codex"])
        for (const size of [0, 1, 2, 5, 100]) {
          await answerWith(world, piecesOf(text, size || 100));
          const got = await ask(world, model, { stop, stream: size > 0 }),
            { cost } = await receiptOf(world, got.id);
          assert.deepEqual(
            [got.said, got.finish, world.calls[0].body.stop, cost.total_usd],
            [said, finish, undefined, 0.1],
            JSON.stringify([text, model, size]),
          );
        }
  },

  async "so it does at a blank one, which Claude refuses, and for a client of Messages"(world) {
    await answerWith(world, ["One", " line\n", "Another"]);
    for (const stream of [false, true]) {
      assert.equal((await ask(world, "claude", { stop: ["\n", "END"], stream })).said, "One line");
      assert.deepEqual(world.calls.at(-1).body.stop_sequences, ["END"]);
      const body = chat("gpt", { max_tokens: 100, stop_sequences: ["\nAn"], stream }),
        { text } = await world.ask("/v1/messages", body);
      const blocks = stream ? eventsOf(text).map(({ delta }) => delta) : JSON.parse(text).content;
      assert.equal(blocks.map((block) => block?.text ?? "").join(""), "One line");
    }
  },

  async "a provider that gets the stop is trusted with it"(world) {
    await answerWith(world, ["One END two"]);
    const { said } = await ask(world, "older", { stop: "END" });
    assert.deepEqual([said, world.calls[0].body.stop], ["One END two", "END"]);
  },
};

export const suites = [{ name: "declined", open: (build) => openScripted(build, YAML), tests }];
