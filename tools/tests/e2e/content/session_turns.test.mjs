// An endpoint's session keeps each turn that a client was answered: streamed, long, with tools, or beside another.
import assert from "node:assert/strict";
import { KEY, until } from "../support/harness.mjs";
import { EVENTS, chunk, openScripted } from "../support/scripted_world.mjs";

const YAML = `
providers: [{ name: p, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: m, provider: p, price: { input: 1, output: 2 } }]
keys: [{ name: app, secret: ${KEY} }]
projects: [{ id: app, endpoints: [{ slug: talk, model: m, sessions: { enabled: true } }] }]
`;
const streamOf = (deltas, reason) =>
  `${deltas.map((delta) => chunk(delta)).join("")}${chunk({}, reason)}data: [DONE]\n\n`;

async function say(world, body, session) {
  const answer = await world.ask("/api/app/talk", body, { headers: session ? { "x-session-id": session } : {} });
  assert.equal(answer.status, 200, answer.text);
  assert.doesNotMatch(answer.text, /"error"/);
  return answer.headers["x-session-id"];
}

// What the provider gets before the next question.
async function historyOf(world, session) {
  await world.answer();
  await say(world, { input: "next" }, session);
  return world.calls[0].body.messages.slice(0, -1);
}

const tests = {
  async "a stream's tool calls are kept with their ids, with or without a text"(world) {
    const calls = [
      { id: "call_1", type: "function", function: { name: "weather", arguments: '{"city":"Oslo"}' } },
      { id: "call_2", type: "custom", custom: { name: "shell", input: "ls" } },
    ];
    const pieces = [
      { index: 0, ...calls[0], function: { name: "weather", arguments: '{"city":' } },
      { index: 0, function: { arguments: '"Oslo"}' } },
      { index: 1, ...calls[1] },
    ].map((piece) => ({ tool_calls: [piece] }));
    for (const content of [null, "Let me look."]) {
      await world.answer(() => [200, streamOf([{ role: "assistant", content }, ...pieces], "tool_calls"), EVENTS]);
      assert.deepEqual(await historyOf(world, await say(world, { input: "first", stream: true })), [
        { role: "user", content: "first" },
        { role: "assistant", content, tool_calls: calls },
      ]);
    }
  },

  async "a streamed answer within the session's limits is kept, however long its events are"(world) {
    const DELTAS = 12000;
    const events = streamOf(Array(DELTAS).fill({ content: "a " }), "stop");
    assert.ok(events.length > 1 << 20);
    await world.answer(() => [200, events, EVENTS]);
    const session = await say(world, { input: "first", stream: true });
    const lengths = (await historyOf(world, session)).map(({ content }) => content.length);
    assert.deepEqual(lengths, ["first".length, 2 * DELTAS]);
  },

  async "a turn beyond the session's limits is kept until the next one"(world) {
    await world.answer();
    const session = await say(world, { input: "first" }),
      document = "word ".repeat(8000);
    await say(world, { input: document }, session);
    const contents = async () => (await historyOf(world, session)).map(({ content }) => content);
    assert.deepEqual(await contents(), [document, "Hello"]);
    assert.deepEqual(await contents(), ["next", "Hello"]);
  },

  async "calls that overlap all add their turns"(world) {
    await world.answer();
    const session = await say(world, { input: "first" });
    const inputs = Array.from({ length: 8 }, (_, at) => `beside ${at}`);
    await world.answer(async () => void (await until(() => world.calls.length === inputs.length, "all calls")));
    await Promise.all(inputs.map((input, at) => say(world, { input, stream: at % 2 === 1 }, session)));
    const history = await historyOf(world, session);
    const contents = (role) => history.filter((each) => each.role === role).map(({ content }) => content);
    assert.deepEqual(contents("user").sort(), [...inputs, "first"]);
    assert.deepEqual(contents("assistant"), Array(inputs.length + 1).fill("Hello"));
  },
};

export const suites = [{ name: "session turns", open: (build) => openScripted(build, YAML, { shards: 2 }), tests }];
