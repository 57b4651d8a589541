// A stream breaks in a tool call that follows a sentence. Codex then sends its input again, with that sentence at the end.
import assert from "node:assert/strict";
import { chunk, claudeEvents, events, gemini } from "../e2e/support/scripted.mjs";
import { CLAUDE, CODEX } from "./cast.mjs";
import { workThrough } from "./relay.mjs";

const text = "I read the file first.";
const BEGINNINGS = {
  "claude-opus-5-5": (name) => claudeEvents({ type: "text", text }, { type: "tool_use", id: "toolu_1", name, input: {} }).slice(0, 4),
  "gemini-3.1-pro-preview": () => [gemini([{ text }]), gemini([{ text: "Which one?", thought: true }])],
  "qwen3.5": (name) => [chunk({ content: text }), chunk({ tool_calls: [{ index: 0, id: "call_1", type: "function", function: { name, arguments: "{" } }] })],
};

async function goesOn(build, agent, model) {
  const call = agent.shell("cp TEAM OWNER && echo copied $((6 * 7))");
  const script = [{ when: "Copy the address", ...call }, { when: "copied 42", text: "It is copied." }];
  let count = 0;
  const { agent: { code, stdout, stderr, files } } = await workThrough(build, { ...agent, options: `--model ${model}`, files: { TEAM: "Ada\n" }, script },
    (whole, response) => (count++ ? response.end(whole.join("")) : response.write(events(...BEGINNINGS[model](call.tool)).pieces.join(""), () => response.socket.end())));
  assert.deepEqual([code, files.OWNER, count], [0, "Ada\n", 3], `${stdout}${stderr.slice(-2000)}`);
}

export const suites = [CLAUDE, CODEX].flatMap((agent) => Object.keys(BEGINNINGS).map((model) => ({
  name: `${agent.heading} after a broken stream of ${model}`,
  open: (build) => ({ build, close() {} }),
  tests: { "the task is done": ({ build }) => goesOn(build, agent, model) },
})));
