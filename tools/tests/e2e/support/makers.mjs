// The manual's table of what the makers of open models do differently, and a tool loop in each client API.
import assert from "node:assert/strict";
import { read } from "../docs/pages.mjs";
import { receiptOf } from "./admin.mjs";
import { DIALECTS } from "./dialects.mjs";
import { GEMINI } from "./gemini_dialect.mjs";
import { checkEach } from "./providers.mjs";

const APIS = { ...DIALECTS, gemini: GEMINI };
export const THOUGHT = "I have to name lanes.";
export const RATES = { input: 1, cached_input: 0.1, cache_write: 1.25, output: 2 };
export const TOOLS = [
  { name: "look", description: "Looks.", schema: { type: "object", properties: { city: { type: "string" } } } },
];

// A model that reasons and can do without, and the path of its provider in the simulator.
export const OPEN_MODELS = {
  deepseek: ["deepseek-v4-pro"],
  zai: ["glm-5.2"],
  moonshot: ["kimi-k2.6"],
  dashscope: ["qwen3.7-max"],
  openrouter: ["qwen/qwen3.6-plus"],
  xai: ["grok-4.3"],
  perplexity: ["any"],
  fireworks: ["accounts/fireworks/models/minimax-m3"],
  cerebras: ["zai-glm-4.7"],
  groq: ["qwen/qwen3.6-27b", "/groq/openai"],
  together: ["Qwen/Qwen3.6-27B"],
  vllm: ["Qwen/Qwen3.6-27B"],
  llamacpp: ["qwen3.6-27b"],
  ollama: ["thinker:8b"],
  openai_compatible: ["Qwen/Qwen3.6-27B", "/sglang"],
};

const names = (cell) => Array.from(cell.matchAll(/`(\w+)`/g), ([, name]) => name);
export const TABLE = read("docs/reference/providers.md")
  .match(/^\| `kind` \| Earlier reasoning .*\n.*\n((?:\|.*\n)+)/m)[1]
  .trim()
  .split("\n")
  .map((line) => line.split("|").slice(1, 4).map(names))
  .flatMap(([kinds, [member], [off]]) => kinds.map((kind) => ({ kind, member, off })));

export const pathOf = (kind) => `${OPEN_MODELS[kind][1] ?? `/${kind}`}/v1`;

export async function send(world, api, history, options) {
  let headers;
  const answer = await api.send(world, api.body(history, options), async (...request) => {
    const response = await fetch(...request);
    ({ headers } = response);
    return response;
  });
  const receipt = await receiptOf(world, headers.get("x-request-id"));
  const dropped = headers.get("x-gateway-dropped") ?? "";
  return { ...answer, receipt, dropped, sent: JSON.parse(await world.mock.last()) };
}

export const say = (api, text) => api.say("user", [{ text }]);
export const eachApi = (check) => checkEach(Object.keys(APIS), (name) => check(APIS[name], name));

// Two calls of a tool, and then a text. Returns each turn's answer.
export async function loop(world, api, model, options) {
  const history = say(api, "[mock-thinking-tool-cached]"),
    answers = [];
  for (const next of ["[mock-thinking-tool-cached]", "[mock-thinking-cached]", ""]) {
    const answer = await send(world, api, history, { model, tools: TOOLS, ...options });
    assert.match(answer.thought, /^I (have to )?name lanes\.$/);
    assert.equal(answer.called, next !== "");
    history.push(...answer.turn, ...api.answer(answer.calls.map((call) => ({ ...call, parts: [{ text: next }] }))));
    answers.push(answer);
  }
  assert.ok(answers[2].text);
  return answers;
}
