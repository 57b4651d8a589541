// Real coding agents read a screenshot in the middle of a task, at simulated makers whose models can or cannot see.
import assert from "node:assert/strict";
import { CLAUDE, CODEX, OPENCODE, TITLE } from "./cast.mjs";
import { work } from "./desk.mjs";

const PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";
const MAKERS = [
  { kind: "deepseek", upstream: "deepseek-v4-pro" },
  { kind: "zai", upstream: "glm-5.2" },
  { kind: "dashscope", upstream: "qwen3.7-max" },
  { kind: "openrouter", upstream: "qwen/qwen3.6-plus", sees: true },
];

// opencode is told that the model sees, as a developer who switches between models has it.
function withModel(text) {
  const settings = JSON.parse(text),
    models = { other: { modalities: { input: ["text", "image"], output: ["text"] } } };
  settings.provider.chat = { npm: "@ai-sdk/openai-compatible", options: settings.provider.anthropic.options, models };
  return JSON.stringify(settings);
}

const AGENTS = [
  { ...CLAUDE, options: "--model other", look: { tool: "Read", input: { file_path: "shot.png" } } },
  { ...CODEX, options: "--model other", look: { tool: "view_image", input: { path: "shot.png" } } },
  {
    ...OPENCODE,
    editSettings: withModel,
    options: "--model chat/other",
    look: { tool: "read", input: { filePath: "shot.png" } },
  },
];

const configured = ({ kind, upstream }) => {
  const provider = `{ name: maker, kind: ${kind}, base_url: "http://127.0.0.1:8000/${kind}/v1", credentials: [{ api_key: k }] }`;
  const model = `{ id: other, provider: maker, upstream_model: "${upstream}", price: { input: 1, output: 2 } }`;
  return (text) => text.replace(/^providers:\n/m, `$&  - ${provider}\n`).replace(/^models:\n/m, `$&  - ${model}\n`);
};

async function finishes(build, agent, maker) {
  const steps = [
    { when: "Copy the address", ...agent.look },
    { when: '"role":"tool"', ...agent.shell("echo seen >OWNER && echo copied $((6 * 7))") },
    { when: "copied 42", text: "The task is done." },
  ].map((step) => ({ thinking_tokens: 100, ...step }));
  const { agent: result, ...seen } = await work(build, {
    ...agent,
    files: { "shot.png": Buffer.from(PNG, "base64") },
    script: [...steps, TITLE],
    editConfig: configured(maker),
  });
  const { messages = [] } = seen.lastRequest,
    told = `${result.stdout}${result.stderr.slice(-2000)}\n${JSON.stringify(messages.slice(-5)).slice(-2000)}`;
  assert.deepEqual([result.code, result.files.OWNER], [0, "seen\n"], told);
  assert.match(result.stdout, /The task is done/);
  assert.ok(
    seen.receipts.every(({ status, fallback }) => status === 200 && !fallback.attempts.length),
    told,
  );
  assert.match(JSON.stringify(messages), maker.sees ? /"image_url"/ : /which this model cannot read/, told);
  assert.deepEqual(
    messages.filter((turn) => turn.tool_calls).map((turn) => turn.reasoning_content ?? turn.reasoning),
    ["Let me think.", "Let me think."],
  );
}

const tests = Object.fromEntries(
  AGENTS.flatMap((agent) =>
    MAKERS.map((maker) => [
      `${agent.heading} reads a screenshot at ${maker.kind}`,
      ({ build }) => finishes(build, agent, maker),
    ]),
  ),
);

export const suites = [{ name: "agents at other makers", open: (build) => ({ build, close() {} }), tests }];
