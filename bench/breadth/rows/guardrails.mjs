// Masking, restoring and the other guardrails of a call.
import { claude, claudeEvents, events } from "../../../tools/tests/e2e/support/scripted.mjs";
import { UNGUARDED, call, stage } from "../stage.mjs";
import { chatOf, fresh, numbers, piecesOf, prose, source, streamOf, table, times, user } from "../texts.mjs";

const DELTA_BYTES = 12;
const TOOLS = [{ type: "function", function: { name: "write", parameters: { type: "object" } } }];
const common = { scene: stage, run: call, floor: UNGUARDED };

function request(name, size, make, more) {
  const input = (world, { size, random }) => ({
    key: more?.key ?? "masked",
    body: fresh(chatOf("quick", [user(`NEW\n${make(random, size)}`)])),
  });
  return { ...common, name, size, unit: "bytes", input, ...more };
}

// The table is followed by as much of a conversation as it takes to have the request parsed in a lane.
function laterTurn(world, { size, random }) {
  const turns = times(size / 1000, () => user(prose(random, 4000)));
  return { key: "masked", body: fresh(chatOf("quick", [user(table(random, size)), ...turns, user("NEW")])) };
}

function stream(name, key, model, answerOf, target) {
  const body = chatOf(model, [user("Write to ann@example.org.")], {
    stream: true,
    max_tokens: 99999,
    ...(model === "openai" && { tools: TOOLS }),
  });
  const path = model === "anthropic" ? "/v1/messages" : undefined;
  const input = (world, { size, random }) => ({ key, path, body, answer: answerOf(random, size * DELTA_BYTES) });
  return { ...common, name, size: 2000, unit: "events", input, target };
}

const text = (random, bytes) => streamOf(piecesOf(prose(random, bytes), DELTA_BYTES).map((content) => ({ content })));

function toolCall(random, bytes) {
  const pieces = piecesOf(JSON.stringify({ content: source(random, bytes) }), DELTA_BYTES);
  const first = { index: 0, id: "call_1", type: "function", function: { name: "write", arguments: "" } };
  const calls = [first, ...pieces.map((piece) => ({ index: 0, function: { arguments: piece } }))];
  return streamOf(
    calls.map((each) => ({ tool_calls: [each] })),
    "tool_calls",
  );
}

function thinking(random, bytes) {
  const [start, open, ...rest] = claudeEvents({ type: "thinking", thinking: "", signature: "" });
  const deltas = [
    ...piecesOf(prose(random, bytes), DELTA_BYTES).map((piece) => ({ type: "thinking_delta", thinking: piece })),
    { type: "signature_delta", signature: "c2lnbmVk" },
  ].map((delta) => ({ type: "content_block_delta", index: 0, delta }));
  const all = [{ ...start, message: claude([], null) }, open, ...deltas, ...rest];
  return { ...events(), pieces: all.map((value) => `event: ${value.type}\n${events(value).pieces[0]}`) };
}

export const rows = [
  request("mask-numbers", 50000, numbers, { target: 10 }),
  request("mask-table", 220000, table),
  request("mask-prose", 50000, prose),
  request("mask-source", 50000, source),
  request("deny-patterns", 50000, prose, { key: "denying" }),
  { ...common, name: "mask-later-turn", size: 10000, unit: "bytes of a table", input: laterTurn, target: 3 },
  stream("mask-tool-stream", "masked", "openai", toolCall, 2.5),
  stream("mask-thinking-stream", "masked", "anthropic", thinking),
  stream("screen-text-stream", "screened", "openai", text, 2.4),
];
