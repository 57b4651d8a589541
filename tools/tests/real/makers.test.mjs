// Real coding agents read a screenshot in the middle of a task, at simulated makers whose models can or cannot see,
// and at the real llama.cpp and Ollama with a model that cannot.
import assert from "node:assert/strict";
import fs from "node:fs";
import { eventually, run, start, temporaryFolder } from "../e2e/support/harness.mjs";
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

const configured = ({ kind, upstream, url = `http://127.0.0.1:8000/${kind}` }) => {
  const provider = `{ name: maker, kind: ${kind}, base_url: "${url}/v1", credentials: [{ api_key: k }] }`;
  const model = `{ id: other, provider: maker, upstream_model: "${upstream}", price: { input: 1, output: 2 } }`;
  return (text) => text.replace(/^providers:\n/m, `$&  - ${provider}\n`).replace(/^models:\n/m, `$&  - ${model}\n`);
};

const stepsOf = (agent, afterLook) => [
  { when: "Copy the address", ...agent.look },
  { when: afterLook, ...agent.shell("echo seen >OWNER && echo copied $((6 * 7))") },
  { when: "copied 42", text: "The task is done." },
];

const doTask = (build, agent, maker, steps) =>
  work(build, {
    ...agent,
    files: { "shot.png": Buffer.from(PNG, "base64") },
    script: [...steps, TITLE],
    editConfig: configured(maker),
  });

async function finishes(build, agent, maker) {
  const steps = stepsOf(agent, '"role":"tool"').map((step) => ({ thinking_tokens: 100, ...step }));
  const { agent: result, ...seen } = await doTask(build, agent, maker, steps);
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

const ENGINE = "http://127.0.0.1:8001";
const OLLAMA_TEMPLATE = `{{ range .Tools }}{{ .Function }}{{ end }}{{ range .Messages }}{{ .Role }}: {{ .Content }}
{{ if .ToolCalls }}<tool_call>{{ range .ToolCalls }}{"name": "{{ .Function.Name }}", "arguments": {{ .Function.Arguments }}}{{ end }}</tool_call>{{ end }}
{{ end }}assistant: `;

async function startEngine(program, args, env) {
  const { child } = await start(program, args, { ready: /./, env });
  const isReady = async () => (await fetch(`${ENGINE}/v1/models`).catch(() => ({}))).ok;
  await eventually(isReady, `${program} is ready`, 60000);
  return child;
}

const ENGINES = {
  llamacpp(real, folder) {
    const template = ["--chat-template-file", `${import.meta.dirname}/tools.jinja`];
    const args = ["-m", `${folder}/model.gguf`, "-t", 1, "-c", 4096, "--port", new URL(ENGINE).port, ...template];
    return startEngine(`${real}/llama/bin/llama-server`, args, { HOME: folder });
  },

  async ollama(real, folder) {
    const program = `${real}/ollama/bin/ollama`,
      env = { HOME: folder, OLLAMA_HOST: ENGINE, OLLAMA_NO_CLOUD: "1" };
    const child = await startEngine(program, ["serve"], env);
    const file = `FROM ${folder}/model.gguf\nPARAMETER num_thread 1\nTEMPLATE """${OLLAMA_TEMPLATE}"""\n`;
    fs.writeFileSync(`${folder}/Modelfile`, file);
    const { code, stderr } = await run(program, ["create", "scripted", "-f", `${folder}/Modelfile`], env);
    assert.equal(code, 0, stderr);
    return child;
  },
};

// The gateway does not know the model, which goes on only once it has read what stands for the screenshot. llama.cpp
// refuses the image, so that is the gateway's sentence. Ollama takes it, and writes a tag into the prompt.
const STAND_INS = { llamacpp: "which this model cannot read", ollama: "img-0" };

async function finishesAtEngine(build, agent, kind) {
  const steps = stepsOf(agent, STAND_INS[kind]),
    folder = temporaryFolder();
  const script = [...steps, TITLE].map(({ when, text, tool, input }) => ({
    when,
    says: text ?? `<tool_call>\n{"name": "${tool}", "arguments": ${JSON.stringify(input)}}\n</tool_call>`,
  }));
  const args = [`${import.meta.dirname}/scripted_gguf.py`, JSON.stringify(script), `${folder}/model.gguf`];
  const made = await run(`${build}/real/python/bin/python`, args);
  assert.equal(made.code, 0, made.stderr);
  const engine = await ENGINES[kind](`${build}/real`, folder);
  try {
    const maker = { kind, upstream: "scripted", url: ENGINE };
    const { agent: result } = await doTask(build, { ...agent, timeoutS: 60 }, maker, steps);
    const told = `${result.stdout}${result.stderr.slice(-2000)}\n${engine.output().slice(-2000)}`;
    assert.deepEqual([result.code, result.files.OWNER], [0, "seen\n"], told);
    assert.match(result.stdout, /The task is done/);
  } finally {
    engine.kill();
    await engine.ended;
    fs.rmSync(folder, { recursive: true });
  }
}

const tests = Object.fromEntries(
  AGENTS.flatMap((agent) => [
    ...MAKERS.map((maker) => [
      `${agent.heading} reads a screenshot at ${maker.kind}`,
      ({ build }) => finishes(build, agent, maker),
    ]),
    ...Object.keys(ENGINES).map((kind) => [
      `${agent.heading} reads a screenshot at the real ${kind}`,
      ({ build }) => finishesAtEngine(build, agent, kind),
    ]),
  ]),
);

export const suites = [{ name: "agents at other makers", open: (build) => ({ build, close() {} }), tests }];
