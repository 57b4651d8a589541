// What GET /managed/settings serves, and who may write it.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { admin } from "../support/admin.mjs";
import { ask, must, outcome } from "../support/bounds_world.mjs";
import { keyRule, openCompany, openCompanyCluster, signIn } from "../support/company_world.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { MASTER_KEY, run } from "../support/harness.mjs";

const COMPANY = {
  model: "opus",
  env: { B: 'é"\n', A: "1" },
  permissions: { deny: ["Read(.env)", "WebFetch"], allow: ["Bash(ls)"], defaultMode: "plan" },
  cleanupPeriodDays: 7,
};
const TEAM = { model: "sonnet", env: { C: "3" }, permissions: { deny: ["WebFetch", "Bash(rm *)"], allow: ["Edit"] } };
const HOOK = { claude_code: { hooks: { SessionStart: [{ hooks: [{ type: "command", command: "true" }] }] } } };

const fetchSettings = (node, key, headers) => ask(node, key, "GET", "/managed/settings", undefined, headers);
const sorted = (_, value) =>
  value?.constructor === Object
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
    : value;
const makeKey = async (node, team) => (await must(admin(node, "POST", "/admin/keys", { name: "k", team }))).secret;

async function laysOver({ nodes }) {
  await must(admin(nodes[0], "POST", "/admin/teams", { id: "data", agents: { claude_code: TEAM } }));
  const key = await makeKey(nodes[0], "data"),
    { json, headers } = await fetchSettings(nodes.at(-1), key);
  assert.deepEqual(json.settings, {
    ...COMPANY,
    model: "sonnet",
    env: { ...COMPANY.env, C: "3" },
    permissions: { deny: ["Read(.env)", "WebFetch", "Bash(rm *)"], allow: ["Edit"], defaultMode: "plan" },
  });
  const checksum = `sha256:${createHash("sha256").update(JSON.stringify(json.settings, sorted)).digest("hex")}`;
  assert.deepEqual([json.checksum, headers.etag], [checksum, `"${checksum}"`]);
  const again = () => fetchSettings(nodes[0], key, { "if-none-match": headers.etag });
  assert.equal((await again()).status, 304);
  await must(admin(nodes.at(-1), "PATCH", "/admin/teams/data", { agents: null }));
  assert.deepEqual((await again()).json.settings, COMPANY);
}

const tests = {
  async "it needs a key, and is 404 until something is set"(world) {
    assert.equal((await fetchSettings(world, null)).status, 401);
    const token = await signIn(world, "ada");
    assert.equal(outcome(await fetchSettings(world, token)), "404 settings_not_found");
    await world.configure({ agents: { claude_code: COMPANY } });
    assert.deepEqual((await must(fetchSettings(world, token))).settings, COMPANY);
  },

  "a team's settings are laid over the company's": laysOver,

  async "the gateway's variables are not filled in"(world) {
    const hooks = (command) => ({ claude_code: { hooks: { Stop: [{ hooks: [{ type: "command", command }] }] } } }),
      command = 'test "${PATH}" = "${NOT_SET_ANYWHERE%/*}"';
    await world.configure(
      { agents: hooks(`${command} $\${HOME}`), teams: [{ id: "web", agents: hooks(command) }] },
      { keys: [keyRule("web")] },
    );
    const { settings } = await must(fetchSettings(world, await signIn(world, "ada")));
    assert.deepEqual(
      settings.hooks.Stop.map((entry) => entry.hooks[0].command),
      [`${command} \${HOME}`, command],
    );
  },

  async "a key gets nothing in a workspace to which no sign-in rule leads"(world) {
    await world.configure({ agents: { claude_code: COMPANY } });
    await must(admin(world, "POST", "/admin/workspaces", { id: "customer" }));
    const outcomeIn = async (workspace) =>
      fetchSettings(world, (await must(admin(world, "POST", "/admin/keys", { name: "k", workspace }))).secret);
    assert.equal(outcome(await outcomeIn("customer")), "404 settings_not_found");
    assert.equal((await outcomeIn("research")).status, 200);
  },

  async "a team adds to the company's hooks and restricting lists, whatever it writes"(world) {
    const lists = (...items) => ({
      hooks: { PreToolUse: items },
      permissions: { ask: items },
      deniedMcpServers: items,
      sandbox: { filesystem: { denyRead: items } },
    });
    await world.configure({ agents: { claude_code: lists("company") } });
    for (const [i, [claude_code, served]] of [
      [lists("team"), lists("company", "team")],
      [lists(), lists("company")],
      [{ hooks: [], permissions: { ask: false }, deniedMcpServers: {}, sandbox: "off" }, lists("company")],
    ].entries()) {
      await must(admin(world, "POST", "/admin/teams", { id: `adds-${i}`, agents: { claude_code } }));
      assert.deepEqual((await must(fetchSettings(world, await makeKey(world, `adds-${i}`)))).settings, served);
    }
  },

  async "no value of a team's takes the company's denials away"(world) {
    for (const claude_code of [
      "text",
      [],
      { permissions: [] },
      { permissions: false },
      { permissions: { deny: "a" } },
    ]) {
      const made = await admin(world, "POST", "/admin/teams", { id: "odd", agents: { claude_code } });
      assert.equal(made.status, 400, JSON.stringify(claude_code));
      await assert.rejects(world.configure({ agents: { claude_code } }), /wrong kind/);
    }
    await world.configure({ agents: { claude_code: COMPANY } });
    for (const [i, permissions] of [null, {}, { deny: null }, { deny: [] }].entries()) {
      await must(admin(world, "POST", "/admin/teams", { id: `bare-${i}`, agents: { claude_code: { permissions } } }));
      assert.deepEqual((await must(fetchSettings(world, await makeKey(world, `bare-${i}`)))).settings, COMPANY);
    }
  },

  async "only an owner writes them, by any way"(world) {
    const roles = [{ claim: "groups", value: "platform", role: "admin" }];
    await world.configure({ agents: { claude_code: COMPANY } }, { roles });
    const tokenOf = async (more) =>
      (await must(admin(world, "POST", "/admin/tokens", { name: "t", role: "admin", ...more }))).secret;
    const owner = await tokenOf({ role: "owner" }),
      agents = { claude_code: TEAM };
    await must(ask(world, owner, "POST", "/admin/teams", { id: "set", agents }));
    await must(admin(world, "POST", "/admin/teams", { id: "unset" }));
    const plain = await tokenOf(),
      others = [
        plain,
        await signIn(world, "root", ["platform"]),
        await tokenOf({ role: "developer" }),
        await tokenOf({ workspaces: ["default"] }),
        await tokenOf({ teams: ["set", "unset"] }),
      ];
    const { paths } = await must(ask(world, null, "GET", "/openapi.json"));
    const ofFile = Object.entries(paths)
      .filter(([path]) => path.startsWith("/admin/config"))
      .flatMap(([path, methods]) => Object.keys(methods).map((method) => [method.toUpperCase(), path]))
      .filter(([method]) => method !== "GET");
    assert.ok(ofFile.some(([, path]) => path.endsWith("/restore")));
    for (const key of others)
      for (const request of [
        ["POST", "/admin/teams", { id: "new", agents: HOOK }],
        ["PATCH", "/admin/teams/unset", { agents: HOOK }],
        ["PATCH", "/admin/teams/set", { agents: HOOK }],
        ["PATCH", "/admin/teams/set", { agents: null }],
        ["PATCH", "/admin/teams/set", { agents: { claude_code: { permissions: null } } }],
        ["DELETE", "/admin/teams/set?force=true"],
        ...ofFile.map(([method, path]) => [method, path.replace(/\{\w+\}/, "1"), {}]),
      ])
        assert.equal((await ask(world, key, ...request)).status, 403, JSON.stringify(request));

    await must(ask(world, plain, "PATCH", "/admin/teams/set", { display_name: "Set", agents }));
    await world.restart();
    assert.deepEqual((await must(admin(world, "GET", "/admin/teams/set"))).agents, agents);
    await must(ask(world, owner, "DELETE", "/admin/teams/set"));
  },

  async "an export keeps a team's settings as they are"(world) {
    const claude_code = { ...COMPANY, env: { N: "7", ON: "true", DIR: "${HOME}/a" }, ratio: 0.5, off: false, none: [] };
    await must(admin(world, "POST", "/admin/teams", { id: "exported", agents: { claude_code } }));
    const env = { TOLLGATE_URL: world.base, TOLLGATE_MASTER_KEY: MASTER_KEY },
      { stdout } = await run(`${world.build}/tollgate`, ["export"], env),
      other = await openGateway(world.build, (node) => `${headOf(node)}${stdout}`);
    try {
      assert.deepEqual((await must(admin(other, "GET", "/admin/teams/exported"))).agents, { claude_code });
    } finally {
      await other.close();
    }
  },
};

export const suites = [
  { name: "managed settings", open: openCompany, tests },
  {
    name: "managed settings in a cluster",
    open: (build) => openCompanyCluster(build, { agents: { claude_code: COMPANY } }),
    tests: { "every node serves the same": laysOver },
  },
];
