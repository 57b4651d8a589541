// A developer's desk as docs/coding-agents.md sets it up: the page's gateway, masking and key, and an agent with the page's settings.
// Only the providers' addresses differ. They are those of a scripted simulator.
import "./isolation.mjs";
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { blocks, captures, read } from "../e2e/docs/pages.mjs";
import { MASTER_KEY, eventually, run, start, startGateway } from "../e2e/support/harness.mjs";

const GATEWAY = "http://127.0.0.1:8080",
  PROVIDER = "http://127.0.0.1:8000";
const AGENT_TIMEOUT_S = 240;

function section(heading, url = GATEWAY) {
  const text = read("docs/coding-agents.md")
    .split(/^#+ /m)
    .find((each) => each.startsWith(`${heading}\n`));
  assert.ok(text, `the page has no heading "${heading}"`);
  return Object.fromEntries(blocks(text).map((block) => [block.kind, block.text.replaceAll(GATEWAY, url)]));
}

function simulated(config) {
  const paths = { anthropic: "v1", openai: "v1", gemini: "v1beta" };
  return config.replace(
    /kind: (anthropic|openai|gemini),/g,
    (found, kind) => `${found} base_url: "${PROVIDER}/${paths[kind]}",`,
  );
}

async function getJson(url) {
  return (await fetch(url, { headers: { authorization: `Bearer ${MASTER_KEY}`, connection: "close" } })).json();
}

function write(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
}

// The environment of a program whose clocks are ahead by the seconds in the file ~/clock.
function clockOf(home) {
  write(`${home}/clock`, "+0\n");
  return {
    LD_PRELOAD: "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    FAKETIME_TIMESTAMP_FILE: `${home}/clock`,
    FAKETIME_NO_CACHE: "1",
    FAKETIME_DISABLE_SHM: "1",
  };
}

// `keyOptions` change the page's key. The commands `before` and `after` stand around the agent's own. With `directUrl` it calls that in the gateway's place.
async function runAgent(
  build,
  home,
  {
    heading,
    settingsFile,
    editSettings = (text) => text,
    options,
    files,
    boundsRuns,
    keyOptions,
    before = "",
    after = "",
    env: own,
    directUrl,
    timeoutS = AGENT_TIMEOUT_S,
  },
) {
  const { sh, toml, json } = section(heading, directUrl),
    work = `${home}/work`;
  if (settingsFile) {
    assert.ok(
      read("docs/coding-agents.md").includes(`\`~/${settingsFile}\``),
      `the page does not name ${settingsFile}`,
    );
    write(`${home}/${settingsFile}`, editSettings(toml ?? json));
  }
  fs.mkdirSync(work);
  for (const [name, text] of Object.entries(files)) write(`${work}/${name}`, text);
  const bounds = boundsRuns ? `${section("Stop a loop").sh.trim()} ${boundsRuns} >/dev/null\n` : "";
  const key = `${section("The gateway").sh}${keyOptions ? `tollgate keys update agent ${keyOptions} >/dev/null\n` : ""}${bounds}`;
  const settings = sh.trim().split("\n"),
    command = settings.pop();
  const commands = [
    `cd ${work}`,
    "git init -q",
    `${key}unset TOLLGATE_MASTER_KEY`,
    ...settings,
    before,
    `${command} ${options}`,
    after,
  ].join("\n");
  const env = {
    ...own,
    HOME: home,
    PATH: `${build}:${build}/real/agents/bin:${path.dirname(process.execPath)}:${process.env.PATH}`,
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  };
  const result = await run("timeout", ["--signal=KILL", timeoutS, "bash", "-ec", commands], env);
  const names = fs.readdirSync(work).filter((name) => name !== ".git");
  return {
    ...result,
    files: Object.fromEntries(names.map((name) => [name, fs.readFileSync(`${work}/${name}`, "utf8")])),
  };
}

// Resolves with what the agent printed and left behind, the gateway's receipts and key, and the provider's bill.
export async function work(build, task) {
  // Codex refuses a home under /tmp.
  const home = fs.mkdtempSync(`${build}/real/home-`);
  let provider, gateway;
  try {
    write(`${home}/script.json`, JSON.stringify(task.script));
    const clock = task.skipsTime ? clockOf(home) : {};
    const cache = task.cachesPrompts ? ["--prompt-cache-seconds", "300"] : [];
    ({ child: provider } = await start(
      `${build}/mockllm`,
      ["--listen", new URL(PROVIDER).host, "--script", `${home}/script.json`, ...cache],
      { ready: /listening/, env: clock },
    ));
    const { editConfig = (text) => text } = task;
    const masking = `${section("The gateway").yaml}${section("Masking").yaml}`;
    const config = `${editConfig(simulated(masking))}${task.moreConfig ?? ""}data_dir: ${home}/data\n`;
    gateway = await (task.startGateway ?? startGateway)(build, {
      dataDir: home,
      config,
      env: {
        ...clock,
        TOLLGATE_MASTER_KEY: MASTER_KEY,
        ...Object.fromEntries(captures(config, /(\w+_API_KEY)/g).map((name) => [name, "made-up"])),
      },
    });
    const agent = await runAgent(build, home, task);
    const bill = () =>
      provider
        .output()
        .split("\n")
        .filter((line) => line.startsWith("{"))
        .map((line) => JSON.parse(line));
    const receipts = await eventually(async () => {
      const { data } = await getJson(`${GATEWAY}/admin/receipts?limit=1000`);
      return (task.isDirect || data.length >= bill().length) && data.reverse();
    }, "a receipt for each answer of the provider");
    const { data: budgets } = await getJson(`${GATEWAY}/admin/budgets`);
    const metrics = await (
      await fetch(`${GATEWAY}/metrics`, { headers: { authorization: `Bearer ${MASTER_KEY}`, connection: "close" } })
    ).text();
    const sockets = Number(metrics.match(/^tollgate_pages_total\{class="1xx"\} (\d+)/m)?.[1] ?? 0);
    return {
      agent,
      sockets,
      receipts,
      budgets,
      bill: bill(),
      lastRequest: await getJson(`${PROVIDER}/mock/last`).catch(() => ({})),
    };
  } finally {
    await gateway?.stop();
    provider?.kill();
    await provider?.ended;
    fs.rmSync(home, { recursive: true, force: true });
  }
}
