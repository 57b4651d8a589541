// The agents of the tests, how a script has each run a command, and what their provider charges.

// List prices in nano-USD a token, apart from the gateway's catalog: input, read from the cache, written to it, output.
const PRICES = {
  "claude-opus-5-6": [4000, 200, 5000, 20000],
  "claude-opus-5-5": [4000, 200, 5000, 20000],
  "gpt-6.3-astra": [8000, 400, 10000, 40000],
  "gpt-5.5": [5000, 500, 0, 30000],
  "gemini-3.1-pro-preview": [2000, 200, 0, 12000],
  "qwen3.5": [100, 100, 0, 400],
};
const SEARCH_PRICES = { "gpt-6.3-astra": 10_000_000, "gemini-3.1-pro-preview": 14_000_000 };

export const CLAUDE = { heading: "Claude Code", shell: (command) => ({ tool: "Bash", input: { command } }) };
// The page's settings, and two providers that reach the other models by Messages and by Chat Completions.
function withOtherModels(text) {
  const settings = JSON.parse(text),
    { options } = settings.provider.anthropic,
    models = Object.fromEntries(Object.keys(PRICES).map((id) => [id, {}]));
  settings.provider.anthropic.whitelist = Object.keys(PRICES); // or a smaller model writes the title
  settings.provider.tollgate = { npm: "@ai-sdk/anthropic", options, models };
  settings.provider["tollgate-chat"] = { npm: "@ai-sdk/openai-compatible", options, models };
  return JSON.stringify(settings);
}
export const OPENCODE = {
  editSettings: withOtherModels,
  heading: "opencode",
  settingsFile: ".config/opencode/opencode.json",
  shell: (command) => ({ tool: "bash", input: { command, description: "A step of the task" } }),
};
export const CODEX = {
  heading: "Codex",
  settingsFile: ".codex/config.toml",
  shell: (cmd) => ({ tool: "exec_command", input: { cmd } }),
};
// For its newest models Codex has its tools in `additional_tools`, and the model calls them from JavaScript.
export const CODEX_6 = {
  ...CODEX,
  shell: (cmd) => ({ tool: "*exec", input: `text(await tools.exec_command(${JSON.stringify({ cmd })}))` }),
};
export const GEMINI_CLI = {
  heading: "Gemini CLI",
  settingsFile: ".gemini/settings.json",
  shell: (command) => ({ tool: "run_shell_command", input: { command } }),
};
// Chat Completions have no place for OpenAI's encrypted reasoning that Copilot CLI would send back.
export const COPILOT = {
  heading: "Copilot CLI",
  dropsSignatures: true,
  shell: (command) => ({ tool: "bash", input: { command, description: "A step of the task" } }),
};
export const AGENTS = [CLAUDE, CODEX_6, OPENCODE, GEMINI_CLI];

// opencode asks for a title beside its task.
export const TITLE = { when: "You are a title generator", text: "Copy an address" };

export function costOf({ model, input, cached, written, output, searches }) {
  const searchCost = searches ? searches * SEARCH_PRICES[model] : 0;
  return [input - cached - written, cached, written, output].reduce(
    (sum, tokens, i) => sum + tokens * PRICES[model][i],
    searchCost,
  );
}
