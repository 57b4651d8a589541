// Claude Code and opencode sign in by themselves, as docs/rollout.md and docs/connect-your-agent.md tell it.
import "./isolation.mjs";
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { admin, browserSuite } from "../e2e/dashboard/browser.mjs";
import { read } from "../e2e/docs/pages.mjs";
import { eventually, startMock } from "../e2e/support/harness.mjs";
import { openProjects } from "../e2e/support/http_project.mjs";
import { followRecipe } from "../e2e/support/issuers.mjs";
import { CLAUDE, OPENCODE, TITLE } from "./cast.mjs";
import { ADDRESS, ISSUERS } from "./issuers.mjs";
import { toKeycloak } from "./keycloak.mjs";
import { agree, openTerminal } from "./terminal.mjs";

const PROMPT = /ready>/,
  USER_CODE = /\b[B-Z]{4}-[B-Z]{4}\b/,
  TEAMS = ["web", "mobile"];
const PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==";

const SCRIPT = [
  { when: ".", text: "Nothing to do." },
  // Claude Code also asks for the task's title, without tools.
  { when: 'Task of Claude.*"name":"Bash"', ...CLAUDE.shell("cp TEAM OWNER && echo copied-$((6*7))-$WAVE") },
  { when: "Task of opencode", ...OPENCODE.shell("cp TEAM OWNER && echo copied-$((6*7))-opencode") },
  { when: "copied-42-([a-z]+)", text: "The task is done by $1." },
  { when: '"type":"image"', text: "The picture has arrived." },
  TITLE,
];

function write(file, content) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}

function furnish(home) {
  write(`${home}/.bashrc`, "PS1='ready> '\n");
  write(`${home}/work/TEAM`, "The web team\n");
  write(`${home}/work/dot.png`, Buffer.from(PNG, "base64"));
  write(`${home}/script.json`, JSON.stringify(SCRIPT));
  write(
    `${home}/.claude.json`,
    JSON.stringify({ hasCompletedOnboarding: true, projects: { [`${home}/work`]: { hasTrustDialogAccepted: true } } }),
  );
}

// Claude Code reads this setting only below /etc. The mount is the tests' own, since `run` gives them a namespace for it.
function manage({ home, base, closers }) {
  const [text] = read("docs/rollout.md").match(/\{ "forceLoginMethod".*?\}/);
  write(`${home}/etc/claude-code/managed-settings.json`, text.replace("https://gateway.example.com", base));
  assert.ok(process.ppid <= 1, "start these tests with tools/tests/real/run");
  execFileSync("mount", ["-t", "overlay", "overlay", "-o", `ro,lowerdir=${home}/etc:/etc`, "/etc"]);
  closers.unshift({ close: () => execFileSync("umount", ["--lazy", "/etc"]) });
}

async function open(build, name) {
  const world = await openProjects(build, () => ({})),
    home = fs.mkdtempSync(`${fs.realpathSync(`${build}/real`)}/home-`);
  furnish(home);
  const mock = await startMock(build, 0, ["--script", `${home}/script.json`]);
  world.closers.push({ close: mock.stop }, { close: () => fs.rmSync(home, { recursive: true, maxRetries: 10 }) });
  Object.assign(world, { build, name, home, mock, base: `http://127.0.0.1:${world.port}` });
  world.issuer = await ISSUERS[name](world);
  await world.issuer.move(...TEAMS);
  for (const id of TEAMS) await admin(world, "POST", "teams", { id });
  const rules = TEAMS.map(
    (team) => `{ claim: groups, value: ${world.issuer.groupOf(team)}, team: ${team}, personal_keys: 3 }`,
  );
  await followRecipe(world, "Keycloak", world.issuer.url, {
    edit: (yaml) => yaml.replace(/keys: \[\{ claim.*/, `keys: [${rules}]`),
    sections: {
      providers: [
        { name: "anthropic", kind: "anthropic", base_url: `${mock.base}/v1`, credentials: [{ api_key: "made-up" }] },
      ],
      models: ["claude-haiku-4-5", "claude-sonnet-5-5", "claude-opus-5-5"].map((id) => ({ id, provider: "anthropic" })),
      agents: {
        claude_code: {
          promptCacheTtl: "1h",
          permissions: { allow: ["Bash"], defaultMode: "default" },
          env: { WAVE: "first" },
        },
      },
    },
  });
  manage(world);
  return world;
}

async function inTerminal({ build, home, name }, title, body) {
  const terminal = openTerminal(build, home, "/bin/bash");
  try {
    await terminal.shows(PROMPT);
    await body(terminal);
  } finally {
    terminal.keep(`sign-in-${name}-${title}`);
    terminal.close();
  }
}

const command = (world, title, line, ...patterns) =>
  inTerminal(world, title, async (terminal) => {
    await terminal.enter(`${line}; echo ended $?`);
    for (const pattern of [/ended \d/, ...patterns]) await terminal.shows(pattern);
  });

const keysOf = async (world) => (await admin(world, "GET", "personal-keys")).data;

// Opens the terminal's link in a browser that has no session yet.
async function confirm(tab, world, terminal, agent, team) {
  const [code] = await terminal.shows(USER_CODE),
    before = await keysOf(world);
  const [, page] = await terminal.shows(new RegExp(`${world.base}/ui/(me\\?user_code=\\S*)`));
  await tab.page.context().clearCookies();
  await tab.open(page, null);
  await toKeycloak(tab);
  await world.issuer.enter(tab);
  if (!page.includes(code)) await tab.submit({ "The code that your agent shows": code.toLowerCase() }, "Continue");
  for (const text of [code, agent, ADDRESS]) await tab.sees(text);
  await tab.fill({ "Team that pays": [team] });
  await tab.inspect(`sign-in-${world.name}-${agent.replace(" ", "-")}`);
  assert.deepEqual(await keysOf(world), before, "the page waits for the click");
  await tab.click("Confirm");
  await tab.sees("Your agent is signed in");
  return (await keysOf(world)).at(-1);
}

// After its settings are approved, Claude Code shows its prompt before it reads keys again.
async function doTask(terminal, wave) {
  await terminal.shows(/for shortcuts/);
  async function type() {
    terminal.press("T");
    await sleep(500);
    return /^❯\sT/m.test(terminal.screen());
  }
  await eventually(type, "Claude Code reads keys", 60000);
  await terminal.enter("ask of Claude");
  await terminal.shows(new RegExp(`The task is done by ${wave}`));
}

async function assertTaskDone(world, key, team) {
  assert.equal(fs.readFileSync(`${world.home}/work/OWNER`, "utf8"), "The web team\n");
  fs.rmSync(`${world.home}/work/OWNER`);
  const { data } = await admin(world, "GET", `receipts?personal_key=${key.id}`);
  assert.deepEqual([...new Set(data.map((each) => `${each.user} ${each.team}`))], [`${ADDRESS} ${team}`]);
  // Claude Code tries its new key on a call without a stream, which a script does not answer.
  assert.deepEqual([...new Set(data.filter(({ stream }) => stream).map(({ status }) => status))], [200]);
}

const tests = {
  async "Claude Code signs in, does a task, gets a changed setting and signs out"(tab, world) {
    tab.expectFailure("403.*/admin/me");
    let key;
    await inTerminal(world, "claude-login", async (terminal) => {
      await terminal.enter("claude");
      await terminal.shows(/Not logged in/);
      await terminal.enter("/login");
      await terminal.shows(/enter to connect/);
      terminal.press("Enter");
      await agree(terminal, "Yes, trust this gateway");
      key = await confirm(tab, world, terminal, "Claude Code", "mobile");
      await terminal.shows(new RegExp(`Signed in to Cloud gateway as ${ADDRESS}`));
      await agree(terminal, "Yes, continue");
      await terminal.shows(/Press Enter to continue/);
      terminal.press("Enter");
      await agree(terminal, "Yes, I trust these settings");
      await doTask(terminal, "first");
    });
    await assertTaskDone(world, key, "mobile");

    const claude_code = { model: "claude-sonnet-5-5", env: { WAVE: "second" } };
    await admin(world, "PATCH", "teams/mobile", { agents: { claude_code } });
    await inTerminal(world, "claude-changed", async (terminal) => {
      await terminal.enter("claude");
      await agree(terminal, "Yes, I trust these settings");
      await terminal.shows(/Sonnet 5\.5/);
      await doTask(terminal, "second");
      await assertTaskDone(world, key, "mobile");
      await terminal.enter("/logout");
      await eventually(async () => !(await keysOf(world)).length, "the key is revoked", 60000);
    });
  },

  async "opencode signs in, does a task, sends an image, gets changed models and signs out"(tab, world) {
    tab.expectFailure("403.*/admin/me");
    let key;
    await inTerminal(world, "opencode-login", async (terminal) => {
      await terminal.enter(`opencode auth login ${world.base}; echo ended $?`);
      key = await confirm(tab, world, terminal, "opencode", "web");
      await terminal.shows(/Logged into[^]*ended 0/);
    });
    await command(world, "opencode-task", "opencode run 'Task of opencode'", /claude-opus-5-5/, /done by opencode/);
    await assertTaskDone(world, key, "web");
    await command(world, "opencode-image", "opencode run Describe -f dot.png", /The picture has arrived/);

    await admin(world, "PATCH", "teams/web", { models: ["claude-sonnet-*"] });
    await command(world, "opencode-changed", "opencode run Hello", /claude-sonnet-5-5/, /Nothing to do/);

    await inTerminal(world, "opencode-logout", async (terminal) => {
      await terminal.enter("opencode auth logout; echo ended $?");
      await terminal.shows(/127\.0\.0\.1/);
      terminal.press("Enter");
      await terminal.shows(/Logout successful[^]*ended 0/);
    });
    await command(world, "opencode-gone", "opencode models tollgate", /Provider not found/);
  },
};

export const suites = ["demo", "Keycloak"].map((name) =>
  browserSuite(`agents sign in with the ${name} issuer`, (build) => open(build, name), tests),
);
