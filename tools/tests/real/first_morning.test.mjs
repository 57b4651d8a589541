// A developer from their first morning to their last day, as docs/connect-your-agent.md tells it, with Chromium, Claude Code and Codex.
import "./isolation.mjs";
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { admin, browserSuite } from "../e2e/dashboard/browser.mjs";
import { MASTER_KEY, chat, post, run, startMock } from "../e2e/support/harness.mjs";
import { openProjects } from "../e2e/support/http_project.mjs";
import { followRecipe } from "../e2e/support/issuers.mjs";
import { ADDRESS, ISSUERS } from "./issuers.mjs";
import { toKeycloak } from "./keycloak.mjs";
import { openTerminal } from "./terminal.mjs";

const ANSWER = /The model has answered/,
  PROMPT = /ready>/;
const AGENTS_OWN = ["anthropic/claude-opus-5-6", "openai/gpt-6.3-astra"];

// The developer has used both agents before, in other ways.
const ownFiles = (home) => ({
  ".claude/settings.json": JSON.stringify({
    env: { CLAUDE_CODE_USE_BEDROCK: "1" },
    hooks: { SessionStart: [{ hooks: [{ type: "command", command: "touch ~/hooked" }] }] },
  }),
  ".codex/config.toml": `model_reasoning_effort = "xhigh"\n[projects."${home}/work"]\ntrust_level = "trusted"\n`,
});

function furnish(home) {
  const profile = "PS1='ready> '; export ANTHROPIC_API_KEY=sk-ant-private"; // without a line feed at its end
  const state = { hasCompletedOnboarding: true, projects: { [`${home}/work`]: { hasTrustDialogAccepted: true } } };
  const files = {
    ...ownFiles(home),
    ".bashrc": profile,
    ".zshrc": profile,
    ".claude.json": JSON.stringify(state),
    "work/README": "",
    "script.json": JSON.stringify([{ when: ".", text: ANSWER.source }]),
  };
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(`${home}/${name}`), { recursive: true });
    fs.writeFileSync(`${home}/${name}`, text);
  }
}

async function command(world, line) {
  const { code, stdout, stderr } = await run(`${world.build}/tollgate`, line.split(" "), {
    TOLLGATE_URL: world.base,
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(code, 0, stdout + stderr);
}

async function open(build, name, shell) {
  const world = await openProjects(build, () => ({})),
    home = fs.mkdtempSync(`${fs.realpathSync(`${build}/real`)}/home-`); // Codex refuses a home under /tmp
  furnish(home);
  const mock = await startMock(build, 0, ["--script", `${home}/script.json`]),
    kinds = ["anthropic", "openai"],
    teams = ["web", "mobile"];
  world.closers.push({ close: mock.stop }, { close: () => fs.rmSync(home, { recursive: true, maxRetries: 10 }) });
  Object.assign(world, { build, name, shell, home, mock, base: `http://127.0.0.1:${world.port}` });
  world.issuer = await ISSUERS[name](world);
  for (const team of teams) await command(world, `teams create ${team} --monthly-usd 5000 --user-monthly-usd 400`);
  const rules = teams.map(
    (team) => `{ claim: groups, value: ${world.issuer.groupOf(team)}, team: ${team}, personal_keys: 3 }`,
  );
  await followRecipe(world, "Keycloak", world.issuer.url, {
    edit: (yaml) => yaml.replace(/keys: \[\{ claim.*/, `keys: [${rules}]`),
    sections: {
      providers: kinds.map((kind) => ({
        name: kind,
        kind,
        base_url: `${mock.base}/v1`,
        credentials: [{ api_key: "made-up" }],
      })),
      models: ["anthropic/claude-haiku-4-5", "openai/gpt-5.5", ...AGENTS_OWN].map((id) => ({
        id,
        provider: id.split("/")[0],
        upstream_model: id.split("/")[1],
      })),
      unbounded_reserve_usd: 1,
    },
  });
  return world;
}

async function signIn(tab, world) {
  await tab.page.context().clearCookies();
  await tab.open("me", null);
  await toKeycloak(tab);
  await world.issuer.enter(tab);
  await tab.card("Your keys").waitFor();
  await tab.idle();
}

// Each step is what to enter and what the screen then shows. The last screen is kept under `title`.
async function inTerminal({ build, home, shell, name }, title, steps) {
  const terminal = openTerminal(build, home, shell);
  try {
    await terminal.shows(PROMPT);
    for (const [text, ...patterns] of steps) {
      await terminal.enter(text);
      for (const pattern of patterns) await terminal.shows(pattern);
    }
    terminal.keep(`morning-${name}-${title}`);
  } finally {
    terminal.close();
  }
}

async function bothSay(world, title, pattern) {
  await inTerminal(world, `${title}-claude`, [["claude -p Hello; echo ended $?", pattern, /ended \d/]]);
  await inTerminal(world, `${title}-codex`, [
    ["codex exec --skip-git-repo-check Hello; echo ended $?", pattern, /ended \d/],
  ]);
}

async function assertServed(world, team) {
  const { data } = await admin(world, "GET", `receipts?team=${team}`),
    models = data.map(({ execution }) => execution.model);
  assert.deepEqual([...new Set(data.map(({ user }) => user))], [ADDRESS]);
  for (const model of AGENTS_OWN) assert.ok(models.includes(model), `${model} is not in ${models}`);
}

const tests = {
  async "a newcomer connects in four steps, sees their budget, renews, changes teams and is offboarded"(tab, world) {
    const look = (title) => tab.inspect(`morning-${world.name}-${title}`),
      own = (name) => fs.readFileSync(`${world.home}/${name}`, "utf8");
    const theKey = async () => (await admin(world, "GET", "personal-keys")).data[0];
    tab.expectFailure("403.*/admin/me");
    await signIn(tab, world);
    await look("1-signed-in");
    await tab.click("Connect your agent");
    await look("2-block");
    const block = await tab.code(),
      first = await theKey();
    assert.doesNotMatch(block, /ANTHROPIC_MODEL|^model =/m);
    await inTerminal(world, "3-claude", [
      [block, /^Connected\./m],
      ["clear; claude", /Claude Code v/, /\$0\.00 of \$400\.00 monthly \(0%\) \| key expires in 30 days/],
      ["Hello", ANSWER, /\$0\.(?!00)\d\d of \$400\.00/],
    ]);
    for (const [name, text] of Object.entries(ownFiles(world.home))) assert.equal(own(name), text);
    assert.ok(fs.existsSync(`${world.home}/hooked`), "the developer's own hook has run");
    for (const name of ["shell", "status", "claude.json"])
      assert.equal(fs.statSync(`${world.home}/.config/tollgate/${name}`).mode & 0o77, 0);

    await command(world, `people update ${ADDRESS} --monthly-usd 5`);
    await inTerminal(world, "4-codex", [
      ["codex", /gpt-6\.3-astra xhigh/i],
      ["Hello", ANSWER],
      ["/status", /Monthly limit:.* 9\d% left/],
    ]);
    await assertServed(world, "web");
    await inTerminal(world, "4-opencode", [
      ["opencode run Hello; echo ended $?", /claude-opus-5-6/, ANSWER, /ended 0/],
    ]);

    await tab.click("Close");
    await tab.click("Renew");
    assert.ok((await theKey()).expires_at > first.expires_at);
    await world.issuer.move("mobile");
    await tab.page.evaluate(() => sessionStorage.clear());
    await signIn(tab, world);
    await look("5-moved");
    assert.deepEqual(
      (await tab.table("Your keys")).map((row) => row.Team),
      ["mobile"],
    );
    await bothSay(world, "6-renewed", ANSWER);
    await assertServed(world, "mobile");

    // A second paste adds no second line to the profile, and leaves a status line of the developer's own.
    fs.writeFileSync(
      `${world.home}/.claude/settings.json`,
      JSON.stringify({ statusLine: { type: "command", command: "echo a line of my own" } }),
    );
    await inTerminal(world, "7-again", [
      [block, /^Connected\./m],
      ["claude", /a line of my own/],
    ]);
    assert.equal(own(`.${path.basename(world.shell)}rc`).match(/tollgate/g).length, 1);

    await command(world, `people offboard ${ADDRESS}`);
    const bill = world.mock.child.output(),
      token = await tab.page.evaluate(() => sessionStorage.getItem("tollgate.secret"));
    await bothSay(world, "8-offboarded", new RegExp(`revoked.*${world.base}/ui/me`));
    for (const [target, body] of [
      ["/v1/chat/completions", chat("gpt-5.5")],
      ["/v1/me/keys", { name: "another" }],
    ])
      assert.equal((await (await post(world, target, body, { key: token })).json()).error.code, "user_disabled");
    assert.equal(world.mock.child.output(), bill);
  },
};

export const suites = [
  ["demo", "/bin/bash"],
  ["Keycloak", "/bin/zsh"],
].map(([name, shell]) =>
  browserSuite(`the first morning with the ${name} issuer`, (build) => open(build, name, shell), tests),
);
