// What Claude Code after /login, and Codex with its catalog, know of their models and budgets. The gateway has the file
// that `tollgate init` writes, with an issuer, a fallback and the manual's provider for ChatGPT.
import "./isolation.mjs";
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { blocks, read } from "../e2e/docs/pages.mjs";
import { admin } from "../e2e/support/admin.mjs";
import { ask, must } from "../e2e/support/bounds_world.mjs";
import { keyRule, signIn } from "../e2e/support/company_world.mjs";
import { openGateway, yamlOf } from "../e2e/support/gateway.mjs";
import { MASTER_KEY, eventually, run } from "../e2e/support/harness.mjs";
import { startIssuer } from "../e2e/support/issuers.mjs";
import { EVENTS, startProvider } from "../e2e/support/scripted_provider.mjs";
import { agree, openTerminal } from "./terminal.mjs";

const OPUS = "claude-opus-5-6",
  GPT = "gpt-6.3-astra",
  PATCH = "*** Begin Patch\n*** Add File: NOTE\n+Hello\n*** End Patch\n",
  COMMAND = { command: `python3 -c "open('RAN', 'w')"` };

const stream = (events) => [
  200,
  events.map((each) => `event: ${each.type}\ndata: ${JSON.stringify(each)}\n\n`).join(""),
  EVENTS,
];

function asClaude({ model, stream: streams, tools, messages }, input_tokens) {
  const patches =
    tools?.some(({ name }) => name === "apply_patch") && !JSON.stringify(messages).includes("tool_result");
  const message = { id: "msg_1", type: "message", role: "assistant", model, content: [] },
    usage = { input_tokens: tools?.length ? input_tokens : 1, output_tokens: 1 },
    text = `Answer of ${model}.`;
  if (!streams) return [200, { ...message, content: [{ type: "text", text }], stop_reason: "end_turn", usage }];
  const [content_block, delta] = patches
    ? [
        { type: "tool_use", id: "toolu_1", name: "apply_patch", input: {} },
        { type: "input_json_delta", partial_json: JSON.stringify({ input: PATCH }) },
      ]
    : [
        { type: "text", text: "" },
        { type: "text_delta", text },
      ];
  return stream([
    { type: "message_start", message: { ...message, usage } },
    { type: "content_block_start", index: 0, content_block },
    { type: "content_block_delta", index: 0, delta },
    { type: "content_block_stop", index: 0 },
    { type: "message_delta", delta: { stop_reason: patches ? "tool_use" : "end_turn" }, usage },
    { type: "message_stop" },
  ]);
}

// This model always reasons, which takes 200 of its tokens.
function asGpt(body) {
  const said = JSON.stringify(body),
    isCut = (body.max_output_tokens ?? body.max_completion_tokens) <= 200,
    text = said.includes("</transcript>") ? "<severity>0</severity>" : `Answer of ${body.model}.`;
  if (body.messages) {
    const choice = { index: 0, finish_reason: isCut ? "length" : "stop" },
      message = { role: "assistant", content: isCut ? "" : text },
      whole = { id: "c", usage: { prompt_tokens: 9, completion_tokens: 64, total_tokens: 73 } };
    if (!body.stream) return [200, { ...whole, choices: [{ ...choice, message }] }];
    return [
      200,
      `data: ${JSON.stringify({ ...whole, choices: [{ ...choice, delta: message }] })}\n\ndata: [DONE]\n\n`,
      EVENTS,
    ];
  }
  const item =
    said.includes("Run it") && body.tools?.length && !said.includes("function_call_output")
      ? { type: "function_call", id: "fc_1", call_id: "call_1", name: "Bash", arguments: JSON.stringify(COMMAND) }
      : { type: "message", id: "msg_1", role: "assistant", content: [{ type: "output_text", text }] };
  const usage = { input_tokens: 9, output_tokens: 64, total_tokens: 73 },
    response = { id: "resp_1", object: "response", status: "completed", output: [item], usage };
  if (isCut)
    return [
      200,
      { ...response, status: "incomplete", incomplete_details: { reason: "max_output_tokens" }, output: [] },
    ];
  if (!body.stream) return [200, response];
  const at = { output_index: 0, item_id: item.id };
  return stream([
    { type: "response.created", response: { ...response, status: "in_progress", output: [] } },
    { type: "response.output_item.added", ...at, item: { ...item, arguments: "", content: [] } },
    item.name
      ? { type: "response.function_call_arguments.delta", ...at, delta: item.arguments }
      : { type: "response.output_text.delta", ...at, content_index: 0, delta: text },
    { type: "response.output_item.done", ...at, item },
    { type: "response.completed", response },
  ]);
}

function write(file, content) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}

function section(heading) {
  const text = read("docs/coding-agents.md")
    .split(/^#+ /m)
    .find((each) => each.startsWith(`${heading}\n`));
  return Object.fromEntries(blocks(text).map((block) => [block.kind, block.text]));
}

async function configure(world) {
  const script = (call) => {
    world.calls.push(call);
    if (call.path.includes("/models")) return [404, {}];
    if (!call.path.includes("/messages")) return asGpt(call.body);
    if (world.isDown) return [529, { type: "error", error: { type: "overloaded_error", message: "Overloaded" } }];
    return asClaude(call.body, world.promptTokens);
  };
  Object.assign(world, { calls: [], promptTokens: 1, issuer: await startIssuer() });
  const provider = await startProvider(script),
    url = `${provider.url}/v1`;
  world.closers.push(provider, world.issuer);
  const env = {
    ANTHROPIC_API_KEY: "made-up",
    ANTHROPIC_BASE_URL: url,
    OPENAI_API_KEY: "made-up",
    OPENAI_BASE_URL: url,
  };
  const options = ["--output", "-", "--listen", `127.0.0.1:${world.port}`, "--data-dir", world.data];
  const { stdout } = await run(`${world.build}/tollgate`, ["init", ...options], env);
  const [, chatgpt, itsModels] = /providers:\n(.*\n)models:\n(.*\n)/.exec(section("Codex with a ChatGPT sign-in").yaml);
  const opus = `  - { id: anthropic/${OPUS}, provider: anthropic, upstream_model: ${OPUS}, fallback: [openai/${GPT}] }\n`;
  const identity = { issuers: [{ issuer: world.issuer.url, audience: "tollgate", keys: [keyRule("web")] }] };
  return (
    stdout
      .replace(/master_key: .*/, `master_key: ${MASTER_KEY}`)
      .replaceAll(/\$\{\w+_API_KEY\}/g, "made-up")
      .replace("providers:\n", `$&${chatgpt.replace("https://chatgpt.com", provider.url)}`)
      .replace(/^models:\n( {2}- .*\n)+/m, `$&${opus}${itsModels}`) + yamlOf({ teams: [{ id: "web" }], identity })
  );
}

async function open(build) {
  const world = await openGateway(build, configure),
    home = fs.mkdtempSync(`${fs.realpathSync(`${build}/real`)}/home-`);
  const projects = { [`${home}/work`]: { hasTrustDialogAccepted: true } },
    managed = { forceLoginMethod: "gateway", forceLoginGatewayUrl: world.base, permissions: { deny: ["Write"] } };
  write(`${home}/.bashrc`, "PS1='ready> '\n");
  write(`${home}/work/README`, "");
  write(`${home}/.claude.json`, JSON.stringify({ hasCompletedOnboarding: true, projects }));
  write(`${home}/etc/claude-code/managed-settings.json`, JSON.stringify(managed));
  assert.ok(process.ppid <= 1, "start these tests with tools/tests/real/run");
  execFileSync("mount", ["-t", "overlay", "overlay", "-o", `ro,lowerdir=${home}/etc:/etc`, "/etc"]);
  world.closers.push(
    { close: () => execFileSync("umount", ["--lazy", "/etc"]) },
    { close: () => fs.rmSync(home, { recursive: true, maxRetries: 10 }) },
  );
  return Object.assign(world, { home });
}

async function inTerminal(world, title, command, body) {
  const terminal = openTerminal(world.build, world.home, "/bin/bash");
  try {
    await terminal.shows(/ready>/);
    await terminal.enter(command);
    await body(terminal);
  } finally {
    terminal.keep(`informed-${title}`);
    terminal.close();
  }
}

async function setTeam(world, team) {
  fs.writeFileSync(world.file, world.config.replace(/^teams: .*\n/m, yamlOf({ teams: [{ id: "web", ...team }] })));
  await must(admin(world, "POST", "/admin/reload"));
}

async function codex(world, heading, more) {
  const { secret } = await must(admin(world, "POST", "/admin/keys", { name: heading }));
  write(`${world.home}/.codex/config.toml`, section(heading).toml.replaceAll("http://127.0.0.1:8080", world.base));
  const env = { HOME: world.home, TOLLGATE_KEY: secret },
    program = `${world.build}/real/agents/bin/codex`;
  const result = await run(program, more, env);
  assert.equal(result.code, 0, result.stderr);
  return result;
}

const exec = (world) => [
  "exec",
  "--skip-git-repo-check",
  "--cd",
  `${world.home}/work`,
  "--sandbox",
  "danger-full-access",
  "Go.",
];

const tests = {
  "Claude Code signs in, and takes the newest Opus": (world) =>
    inTerminal(world, "login", "claude", async (terminal) => {
      await terminal.shows(/Not logged in/);
      await terminal.enter("/login");
      await terminal.shows(/enter to connect/);
      terminal.press("Enter");
      await agree(terminal, "Yes, trust this gateway");
      const [code] = await terminal.shows(/\b[B-Z]{4}-[B-Z]{4}\b/);
      world.key = await must(ask(world, await signIn(world, "ada"), "POST", `/v1/me/device-codes/${code}`, {}));
      await agree(terminal, "Yes, continue");
      await terminal.shows(/Press Enter to continue/);
      terminal.press("Enter");
      await agree(terminal, "Yes, I trust these settings");
      await terminal.shows(/Opus 5\.6/);
    }),

  async "or the newest Sonnet, where its team may use no Opus"(world) {
    await setTeam(world, { models: ["claude-sonnet-*", "claude-haiku-*"] });
    await inTerminal(world, "sonnet", "claude Hello", (terminal) => terminal.shows(/Answer of claude-sonnet-5-6/));
    await setTeam(world, {});
  },

  async "it warns before a budget ends"(world) {
    await setTeam(world, { users: { budget: { monthly_usd: 1000, models: [{ match: "*opus*", monthly_usd: 100 }] } } });
    world.promptTokens = 900_000;
    await inTerminal(world, "budget", "claude Hello", async (terminal) => {
      await terminal.shows(new RegExp(`Answer of ${OPUS}`));
      world.promptTokens = 1;
      const { budgets } = await must(ask(world, await signIn(world, "ada"), "GET", "/v1/me"));
      const monthly_usd = Math.round((budgets.find(({ match }) => match).spent_usd / 0.825) * 100) / 100;
      await setTeam(world, { users: { budget: { models: [{ match: "*opus*", monthly_usd }] } } });
      await terminal.enter("/clear");
      await sleep(1000);
      await terminal.enter("Again");
      await terminal.shows(/used 82% of/);
      assert.doesNotMatch(terminal.screen(), /fallback/);
    });
    await setTeam(world, {});
  },

  async "it names a fallback of another maker, and auto mode runs that model's command"(world) {
    world.isDown = true;
    await inTerminal(world, "fallback", "claude --permission-mode auto 'Run it'", async (terminal) => {
      await terminal.shows(/enter to continue/); // Claude Code says that it now checks commands by itself
      terminal.press("Enter");
      await terminal.shows(new RegExp(`used its fallback openai/${GPT}`));
      assert.ok(fs.existsSync(`${world.home}/work/RAN`), terminal.screen());
      const tools = world.calls.findLast(({ body }) => body.tools?.length).body.tools.map(({ name }) => name);
      assert.deepEqual([tools.includes("Edit"), tools.includes("Write")], [true, false], "the machine's rule holds");
    }).finally(() => (world.isDown = false));
  },

  "it asks for /login once its key is revoked": (world) =>
    inTerminal(world, "revoked", "claude Hello", async (terminal) => {
      await terminal.shows(/Answer of/);
      await must(ask(world, await signIn(world, "ada"), "DELETE", `/v1/me/keys/${world.key.id}`));
      await terminal.enter("Again");
      await terminal.shows(/Please run \/login/);
    }),

  async "Codex knows Claude's window, has it think, and applies its patch"(world) {
    const heading = "With other makers' models",
      { models } = JSON.parse((await codex(world, heading, ["debug", "models"])).stdout);
    assert.equal(models.find(({ slug }) => slug === OPUS)?.context_window, 1_000_000);
    await eventually(
      async () => (await codex(world, heading, exec(world))).stdout.includes(OPUS),
      "Claude is up again",
      90000,
    );
    const { body } = world.calls.at(-1);
    assert.deepEqual([body.model, body.thinking.type], [OPUS, "adaptive"]);
    assert.match(body.system[0].text, /^You are a coding agent that runs in Codex/);
    assert.equal(fs.readFileSync(`${world.home}/work/NOTE`, "utf8"), "Hello\n");
  },

  async "Codex passes a developer's ChatGPT sign-in on"(world) {
    const part = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
    const claims = { exp: 4e9, "https://api.openai.com/auth": { chatgpt_account_id: "a1", chatgpt_plan_type: "pro" } },
      token = `${part({ alg: "none" })}.${part(claims)}.made-up`,
      tokens = { id_token: token, access_token: token, refresh_token: "made-up", account_id: "a1" };
    write(`${world.home}/.codex/auth.json`, JSON.stringify({ auth_mode: "chatgpt", tokens, last_refresh: new Date() }));
    assert.match((await codex(world, "Codex with a ChatGPT sign-in", exec(world))).stdout, new RegExp(GPT));
    const { path, secret, headers } = world.calls.at(-1);
    assert.deepEqual([path, secret, headers["chatgpt-account-id"]], ["/backend-api/codex/responses", token, "a1"]);
    const { data } = await must(admin(world, "GET", "/admin/receipts?limit=1"));
    assert.equal(data[0].cost.paid_by, "caller");
  },
};

export const suites = [{ name: "informed agents", open, tests }];
