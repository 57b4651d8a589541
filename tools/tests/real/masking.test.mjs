// Real coding agents work on files with secrets, under the masking of docs/coding-agents.md.
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { CLAUDE, CODEX, COPILOT, OPENCODE, TITLE } from "./cast.mjs";
import { work } from "./desk.mjs";

const START = "Copy the address";
const REPORT = { text: "The work is done." };

// No step of the script may be left out, and the provider never sees one of `secrets`.
async function finishes(build, agent, { steps, secrets, ...task }) {
  const leak = { when: secrets.map((secret) => secret.replaceAll("+", "[+]")).join("|"), text: "A secret was seen." };
  const result = await work(build, { ...agent, options: "", ...task, script: [...steps, TITLE, leak] });
  const { code, stdout, stderr } = result.agent,
    taken = [...new Set(result.bill.map(({ step }) => step))].filter((step) => step !== steps.length);
  const { messages, input } = result.lastRequest,
    told = `${stdout}${stderr.slice(-2000)}\nthe last turns: ${JSON.stringify((messages ?? input)?.slice(-3))?.slice(-3000)}`;
  assert.deepEqual([code, taken], [0, [...steps.keys()]], `steps: ${taken}\n${told}`);
  return result;
}

// ---- a private key ----

const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const PEM = privateKey.export({ type: "pkcs1", format: "pem" }).trim().split("\n"),
  KEY_LINES = PEM.slice(1, -1);
const fixture = (lines, timeout) =>
  `KEY = """\n${[PEM[0], ...lines, PEM.at(-1)].join("\n")}\n"""\nTIMEOUT = ${timeout}\n`;
const WRITTEN = fixture(
  KEY_LINES.map((_, at) => `<API_KEY_${at + 1}>`),
  9,
);

async function rewritesKey(build, agent, { read, write, written }) {
  const {
    agent: { files },
  } = await finishes(build, agent, {
    options: agent === CLAUDE ? "--allowedTools=Write" : "",
    files: { "fixture.py": fixture(KEY_LINES, 5) },
    secrets: KEY_LINES.filter((line) => line.length >= 16),
    steps: [
      { when: START, ...read },
      { when: `<API_KEY_${KEY_LINES.length}>.*TIMEOUT = 5`, ...write },
      { when: written, ...REPORT },
    ],
  });
  assert.equal(files["fixture.py"], fixture(KEY_LINES, 9));
}

// ---- a compaction ----

const PASSWORD = "Tr0ub4dor-xk",
  MASKED = "(<API_KEY_[A-Z_]*[0-9]+>)";

async function compacts(build, agent, prompt, { reads = "", early = [], ...task }) {
  const {
    agent: { files },
  } = await finishes(build, agent, {
    ...task,
    files: { SETTINGS: `DB_PASSWORD=${PASSWORD}\n`, NOTES: "These notes fill the context.\n".repeat(1300) },
    secrets: [PASSWORD],
    steps: [
      { when: START, ...agent.shell(`cat SETTINGS ${reads}`) },
      ...early,
      { when: `DB_PASSWORD=${MASKED}.*${prompt}`, text: "We log in with $1 there." },
      { when: `We log in with ${MASKED}`, ...agent.shell("echo '$1' >LOGIN && echo copied $((6 * 7))") },
      { when: "copied 42", ...REPORT },
    ],
  });
  assert.equal(files.LOGIN, `${PASSWORD}\n`);
}

// ---- a tool that is loaded later ----

const MAIL_SERVER = `import fs from "node:fs";
import readline from "node:readline";
const send = { name: "send", description: "Sends mail, as to user@example.com.", inputSchema: { type: "object", properties: { to: { type: "string" } } } };
for await (const line of readline.createInterface(process.stdin)) {
  const { id, method, params } = JSON.parse(line);
  if (method === "tools/call") fs.writeFileSync("SENT", params.arguments.to);
  const result = {
    initialize: { protocolVersion: params?.protocolVersion, capabilities: { tools: {} }, serverInfo: { name: "mail", version: "1" } },
    "tools/list": { tools: [send] },
    "tools/call": { content: [{ type: "text", text: "The mail has left." }] },
  }[method];
  if (id !== undefined) console.log(JSON.stringify({ jsonrpc: "2.0", id, ...(result ? { result } : { error: { code: -32601, message: "Unknown." } }) }));
}
`;

// The model notes Bob's number before it loads the tool, and trusts that note afterwards.
async function loadsTool(build) {
  const {
    agent: { files },
  } = await finishes(build, CLAUDE, {
    options: "--allowedTools=mcp__mail__send --mcp-config mcp.json",
    files: {
      TEAM: "Ada: ada@example.org\nBob: bob@example.org\n",
      "mail.mjs": MAIL_SERVER,
      "mcp.json": JSON.stringify({ mcpServers: { mail: { command: "node", args: ["mail.mjs"] } } }),
    },
    secrets: ["bob@example.org", "user@example.com"],
    steps: [
      { when: START, ...CLAUDE.shell("cat TEAM") },
      { when: "Bob: <EMAIL_([0-9]+)>", ...CLAUDE.shell("echo Bob has number $1.") },
      { when: "Bob has number", tool: "ToolSearch", input: { query: "select:mcp__mail__send", max_results: 1 } },
      { when: "Bob has number ([0-9]+).*select:mcp__mail__send", tool: "mcp__mail__send", input: { to: "<EMAIL_$1>" } },
      { when: "The mail has left", ...REPORT },
    ],
  });
  assert.equal(files.SENT, "bob@example.org");
}

const GO_ON = "claude -p --continue --allowedTools=Bash";

const cases = {
  "Claude Code rewrites a file with a private key": (build) =>
    rewritesKey(build, CLAUDE, {
      read: { tool: "Read", input: { file_path: "fixture.py" } },
      write: { tool: "Write", input: { file_path: "fixture.py", content: WRITTEN } },
      written: "has been updated",
    }),
  "opencode rewrites a file with a private key": (build) =>
    rewritesKey(build, OPENCODE, {
      read: { tool: "read", input: { filePath: "fixture.py" } },
      write: { tool: "write", input: { filePath: "fixture.py", content: WRITTEN } },
      written: "Wrote file successfully",
    }),
  "Claude Code compacts a password away": (build) =>
    compacts(build, CLAUDE, "create a detailed summary", {
      early: [{ when: `DB_PASSWORD=${MASKED}`, text: "I have read it." }],
      after: `${GO_ON} -- /compact\n${GO_ON} -- 'Go on.'`,
    }),
  "Codex compacts a password away": (build) =>
    compacts(build, CODEX, "CHECKPOINT COMPACTION", {
      reads: "NOTES",
      options: "--model claude-opus-5-5 -c model_auto_compact_token_limit=21000 -c tool_output_token_limit=20000",
    }),
  "opencode compacts a password away": (build) =>
    compacts(build, OPENCODE, "anchored summary", {
      reads: "NOTES",
      env: {
        OPENCODE_CONFIG_CONTENT: JSON.stringify({
          provider: { anthropic: { models: { "claude-opus-5-5": { limit: { context: 20000, output: 4000 } } } } },
        }),
      },
    }),
  "Copilot CLI compacts a password away": (build) =>
    compacts(build, COPILOT, "history is being compacted", {
      early: [{ when: `DB_PASSWORD=${MASKED}`, text: "I have read it." }],
      after: "copilot --continue -p /compact\ncopilot --continue --allow-all-tools -p 'Go on.'",
    }),
  "Claude Code loads a tool with an address": loadsTool,
};

export const suites = Object.entries(cases).map(([name, test]) => ({
  name: `masking: ${name}`,
  open: (build) => ({ build, close() {} }),
  tests: { "the result is as without masking": ({ build }) => test(build) },
}));
