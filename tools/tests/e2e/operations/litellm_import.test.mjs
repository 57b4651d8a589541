// `tollgate import litellm`: what the old secrets can do afterwards, later runs, and failures on either side.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { receiptOf } from "../support/admin.mjs";
import { chat, run } from "../support/harness.mjs";
import {
  ORDINARY_KEY,
  importEnvironment,
  key,
  linking,
  member,
  model,
  runImport,
  secretOf,
  startLitellm,
  team,
  usd,
  user,
} from "../support/litellm_proxy.mjs";
import { startProvider } from "../support/scripted_provider.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const NAMES = ["small", "large", "gpt-4o", "openai/o3", "azure/hidden"];
const entry = (id) => ({ id, provider: "p", price: { input: 1, output: 2 }, aliases: id === "large" ? ["smart"] : [] });
const YAML = `
providers: [{ name: p, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }]
models: ${JSON.stringify(NAMES.map(entry))}
workspaces: [{ id: default, users: { from_body: true } }]
`;
const MODELS = [
  model("small", { access_groups: ["cheap"] }),
  model("large"),
  model("gpt-4o", { key: "gpt-4o", litellm_provider: "openai" }),
  model("openai/o3", { id: "wildcard" }),
  model("openai/o4", { id: "wildcard" }),
  model("azure/hidden"),
  model("smart", { id: "large" }),
];
const LATER = "2099-01-01T00:00:00.000000Z";
const NASTY = `"a' <b>\${HOME}</b>\n- x: #\u001b[2J\u0000\u202e%s`;

async function open(build) {
  const world = await openScripted(build, YAML);
  world.litellm = await startLitellm();
  world.closers.push(world.litellm);
  return world;
}

// The tests share a gateway, which thus has keys of other proxies.
const KEEP = ["--unlisted-keys", "keep"];

// The report gets said(name, verdict), which joins the messages.
async function imported(world, database, ...args) {
  world.litellm.database = { models: MODELS, ...database };
  const { code, stdout, stderr } = await runImport(world, world.litellm, [
    "--json",
    ...(args.includes(KEEP[0]) ? [] : KEEP),
    ...args,
  ]);
  assert.equal(code, 0, stderr);
  const report = JSON.parse(stdout);
  const said = (name, verdict) =>
    report.notes
      .filter((note) => note.name === name && note.verdict === verdict)
      .map((note) => note.message)
      .join("\n");
  return { ...report, said };
}

const get = async (world, target) => (await world.admin("GET", target)).json;
const allKeys = async (world) => (await get(world, "/keys?limit=1000")).data;
const stored = async (world, name) =>
  get(world, `/keys/${(await world.admin("POST", "/keys/lookup", { secret: secretOf(name) })).json.id}`);
const call = (world, name, id = "small", more = {}) =>
  world.ask("/v1/chat/completions", chat(id, { max_tokens: 10, ...more }), { key: secretOf(name) });
const statusOf = async (...args) => (await call(...args)).status;
const amounts = ({ budget }) => ["daily", "weekly", "monthly"].map((window) => budget?.[`${window}_usd`] ?? null);
const auditOf = async (world) =>
  (await get(world, "/audit?limit=1000")).data.filter(({ action }) => !/auth/.test(action));

async function callable(world, name) {
  const statuses = await Promise.all(NAMES.map((id) => statusOf(world, name, id)));
  return NAMES.filter((_, i) => statuses[i] === 200);
}

async function assertSettled(world, database, ...args) {
  const before = await auditOf(world);
  const { notes } = await imported(world, database, ...args);
  assert.deepEqual(
    notes.filter(({ verdict }) => ["taken", "differs"].includes(verdict)),
    [],
  );
  assert.deepEqual(await auditOf(world), before);
}

const tests = {
  async "teams, people and keys arrive with their terms, and neither a dry run nor a repeat writes"(world) {
    const usual = { budget_id: "usual", ...usd(40, "30d"), rpm_limit: 120 };
    const database = {
      budgets: [usual],
      windowUsage: { "1d": { current_spend: 0.02 } },
      modelGroups: [{ access_group: "cheap", budget: usd(7) }],
      users: [user("u1", usd(0)), user("u2"), user("u3")],
      teams: [
        team("core", {
          ...usd(500, "7d"),
          spend: 12.5,
          tpm_limit: 90000,
          metadata: { team_member_budget_id: "usual", tags: ["dept:core"] },
          team_memberships: [
            member("u1", usual),
            member("u2", usd(3, "24h")),
            member("u3", { temp_budget_increase: 10, temp_budget_expiry: LATER }),
          ],
        }),
      ],
      keys: [
        key("laptop", { team_id: "core", user_id: "u1", expires: "2099-01-01T00:00:00", metadata: { tags: ["beta"] } }),
        key("own", { user_id: "u1" }),
        key("app", {
          max_budget: 9,
          max_parallel_requests: 4,
          budget_limits: [usd(0.1, "1d")],
          ...linking({ ...usd(5, "1mo"), rpm_limit: 60 }),
        }),
        key("embeds", { allowed_routes: ["/v1/embeddings"], metadata: { model_rpm_limit: { small: 30, large: 50 } } }),
      ],
      customers: [
        member("c1", usd(0, "1d")),
        { ...member("c2"), blocked: true },
        member("u2@example.com", usd(999, "1d")),
      ],
      tags: [{ name: "job:nightly", ...linking(usd(30, "1d")) }],
    };
    assert.equal((await imported(world, database, "--dry-run")).keys.added, 4);
    assert.deepEqual(await auditOf(world), []);

    const { said } = await imported(world, database);
    const core = await get(world, "/teams/litellm-core"),
      laptop = await stored(world, "laptop"),
      app = await stored(world, "app");
    assert.deepEqual(
      [amounts(core), core.limits.tpm, amounts(core.users), core.users.limits.rpm],
      [[null, 500, null], 90000, [null, null, 40], 120],
    );
    assert.deepEqual([laptop.team, laptop.expires_at, laptop.tags], [core.id, LATER, { beta: "true", dept: "core" }]);
    assert.deepEqual([amounts(app), app.limits.rpm, app.limits.concurrency], [[0.1, null, 9], 60, 4]);
    const embeds = await stored(world, "embeds");
    assert.deepEqual([embeds.scopes, embeds.limits.rpm, embeds.status], [["embeddings"], 30, "active"]);
    const [own, raised] = await Promise.all(
      ["u2", "u3"].map((id) => get(world, `/people/${id}@example.com?team=${core.id}`)),
    );
    assert.deepEqual(
      [own.source, amounts(own), amounts(raised), raised.until],
      ["own_in_team", [3, null, null], [null, null, 50], LATER],
    );
    assert.equal((await get(world, "/workspaces/default")).tag_budgets[0].tag, "job=nightly");
    assert.equal(said("core", "spent"), "12.5 of 500 USD for 7d");
    assert.equal(said("app", "spent"), "0.02 of 0.1 USD for 1d");
    assert.match(said("cheap", "warning"), /budget is left out/);
    assert.match(said(null, "warning"), /customers' budgets do not bind/);

    const served = await call(world, "laptop", "small", { user: "c1" });
    assert.deepEqual([served.status, (await receiptOf(world, served.id)).user], [200, "u1@example.com"]);
    assert.equal(await statusOf(world, "own"), 402);
    for (const [name, status] of Object.entries({ c1: 402, c2: 403, c3: 200 }))
      assert.equal(await statusOf(world, "app", "small", { user: name }), status);
    await assertSettled(world, database);
    await imported(world, { tags: [{ name: "beta", ...linking(usd(1, "1d")) }] });
    assert.equal((await get(world, "/workspaces/default")).tag_budgets.length, 2);
  },

  async "each key can call the models that it could, and no others"(world) {
    const cases = [
      [{}, NAMES],
      [{ models: ["all-proxy-models"] }, NAMES],
      [{ models: ["cheap"] }, ["small"]],
      [{ models: ["openai/*"] }, ["gpt-4o", "openai/o3"]],
      [{ models: ["o3"] }, ["openai/o3"]],
      [{ models: ["retired", "smart", "hidden", "hid*", "smar*", "smal?"] }, []],
      [{ models: ["small"], access_group_ids: ["g"] }, ["small", "large"]],
      [{ access_group_ids: ["g"] }, NAMES],
      [{ team_id: "few", models: ["all-team-models"], access_group_ids: ["g"] }, ["small", "gpt-4o"]],
      [{ team_id: "few", user_id: "narrow" }, ["gpt-4o"]],
      [{ team_id: "few", user_id: "none" }, ["small", "gpt-4o"]],
      [{ user_id: "none" }, []],
      [{ user_id: "narrow", models: ["*ge", "small"] }, ["large"]],
      [{ org_id: "o" }, ["large"]],
      [{ team_id: "in-org" }, ["large"]],
      [{ project_id: "p" }, ["small"]],
      [{ user_id: "teams-only" }, ["small"]],
    ];
    const database = {
      groups: [{ access_group_id: "g", access_model_names: ["large"] }],
      organizations: [{ organization_id: "o", models: ["large"], ...linking(usd(100)) }],
      projects: [{ project_id: "p", models: ["small"] }],
      users: [
        user("narrow", { models: ["la*"] }),
        user("none", { models: ["no-default-models", "small"] }),
        user("teams-only", { models: ["all-team-models", "small"] }),
      ],
      teams: [
        team("few", {
          models: ["cheap", "gpt-*"],
          team_memberships: [member("narrow", { allowed_models: ["gpt-4o"] })],
        }),
        team("in-org", { organization_id: "o" }),
      ],
      keys: cases.map(([row], i) => key(`models-${i}`, row)),
    };
    const { said } = await imported(world, database, "--ignore-member", "organization_budgets");
    for (const [i, [row, names]] of cases.entries())
      assert.deepEqual(await callable(world, `models-${i}`), names, JSON.stringify(row));
    assert.match(said("models-5", "left out"), /retired.*no such model.*smart.*would also allow large/s);
    assert.match(said("models-8", "left out"), /^large of its access group/);
    assert.match(said("o", "warning"), /budget of 100 USD is left out/);
    await assertSettled(world, database, "--ignore-member", "organization_budgets");
    await imported(world, { teams: [team("few", { models: ["small"] })], keys: [key("late", { team_id: "few" })] });
    assert.deepEqual(await callable(world, "late"), ["small"]);
  },

  async "LiteLLM's two settings that tie a user to their teams apply"(world) {
    await imported(world, {
      settings: ["apply_user_budget_to_team_keys", "personal_key_model_access_from_teams"],
      users: [user("broke", usd(0, "30d")), user("joined", { teams: ["tied"] })],
      teams: [team("tied", { models: ["small"] })],
      keys: [key("broke", { user_id: "broke", team_id: "tied" }), key("joined", { user_id: "joined" })],
    });
    assert.deepEqual([await statusOf(world, "broke"), await callable(world, "joined")], [402, ["small"]]);
  },

  async "a user's rate limits and budgets for models bind their keys in teams too"(world) {
    const users = [
      user("slow", { rpm_limit: 1, tpm_limit: 9000 }),
      user("stopped", { tpm_limit: 0 }),
      user("per-model", { model_max_budget: { small: { budget_limit: 1 } } }),
      user("unbound", { ...usd(0), max_parallel_requests: 0 }),
    ];
    const database = {
      users,
      teams: [team("paced", { team_memberships: [member("slow", { rpm_limit: 50, tpm_limit: 8000 })] })],
      keys: users.map(({ user_id }) => key(user_id, { user_id, team_id: "paced" })),
    };
    await imported(world, database);
    const statuses = [];
    for (const name of ["slow", "slow", "stopped", "per-model", "unbound"]) statuses.push(await statusOf(world, name));
    assert.deepEqual(statuses, [200, 429, 401, 401, 200]);
    assert.equal((await get(world, "/people/slow@example.com?team=litellm-paced")).limits.tpm, 8000);
    await assertSettled(world, database);
  },

  async "a later run gives a member their budget, whatever else the gateway knows of them"(world) {
    const ids = ["has-called", "has-limits", "has-left"];
    const usual = { budget_id: "usual", ...usd(40, "30d") };
    const database = (budget, suffix) => ({
      budgets: [usual],
      teams: [
        team("known", {
          metadata: { team_member_budget_id: "usual" },
          team_memberships: ids.map((id) => member(id, budget)),
        }),
      ],
      keys: ids.map((id) => key(id + suffix, { user_id: id, team_id: "known" })),
    });
    await imported(world, database(usual, ""));
    for (const id of ids) await receiptOf(world, (await call(world, id)).id);
    await world.admin("PATCH", "/people/has-limits", { limits: { rpm: 100 } });
    await world.admin("PATCH", "/people/has-left", { disabled: true });
    await imported(world, database(usd(0, "30d"), "-2"));
    assert.equal(await statusOf(world, "has-left-2"), 403);
    await world.admin("PATCH", "/people/has-left", { disabled: false });
    assert.deepEqual(await Promise.all(ids.map((id) => statusOf(world, `${id}-2`))), [402, 402, 402]);
  },

  async "a member's own budget replaces the team's default, also one of another window"(world) {
    const usual = { budget_id: "tiny", ...usd(0.000001, "1d") },
      team_memberships = [member("monthly", usd(40, "30d")), member("daily", usual)];
    await imported(world, {
      budgets: [usual],
      teams: [team("windows", { metadata: { team_member_budget_id: "tiny" }, team_memberships })],
      keys: ["monthly", "daily"].map((id) => key(`window-${id}`, { user_id: id, team_id: "windows" })),
    });
    assert.deepEqual([await statusOf(world, "window-monthly"), await statusOf(world, "window-daily")], [200, 402]);
  },

  async "a team's permissions, of which LiteLLM lists only the id, close MCP and are reported"(world) {
    const permitted = { object_permission_id: "p", object_permission: null };
    const { said } = await imported(world, {
      teams: [team("tooled", { ...permitted, metadata: { allowed_tools: ["read"] } })],
      keys: [
        key("tooled", { team_id: "tooled" }),
        key("all tools", { ...permitted, object_permission: { mcp_servers: [] } }),
      ],
    });
    assert.deepEqual((await stored(world, "tooled")).endpoints, []);
    assert.notDeepEqual((await stored(world, "all tools")).endpoints, []);
    assert.match(said("tooled", "left out"), /allowed_tools.*object_permission/s);
    assert.equal(await statusOf(world, "tooled"), 200);
  },

  async "a restriction without an equal disables the key, at whichever level it stands"(world) {
    const restrictions = [
      usd(5),
      usd(5, "14d"),
      usd(5, "fortnight"),
      { rpm_limit: 0 },
      { tpm_limit: 0 },
      { max_parallel_requests: 0 },
      { tpd_limit: 9 },
      { model_max_budget: { small: { budget_limit: 1 } } },
      { metadata: { model_rpm_limit: { small: 0 } } },
    ];
    const rows = [
      { blocked: true },
      { team_id: "closed" },
      { team_id: "unlisted" },
      { org_id: "unlisted" },
      { user_id: "gone" },
      { aliases: { large: "small" } },
      { allowed_routes: ["/chat/completions"] },
    ];
    const users = [user("gone", { metadata: { scim_active: false } })],
      teams = [team("closed", { blocked: true })];
    for (const [i, terms] of restrictions.entries()) {
      users.push(user(`r${i}`, terms));
      teams.push(team(`r${i}`, terms), team(`m${i}`, { team_memberships: [member("m", terms)] }));
      rows.push(terms, linking(terms), { team_id: `r${i}` }, { team_id: `m${i}`, user_id: "m" });
      if (!("max_parallel_requests" in terms)) rows.push({ user_id: `r${i}` }); // LiteLLM does not enforce a user's.
    }
    const useless = [
      key("expired", { expires: "2020-01-01T00:00:00Z" }),
      key("manages", { allowed_routes: ["management_routes"] }),
    ];
    const { said, keys } = await imported(world, {
      users,
      teams,
      keys: [...useless, ...rows.map((row, i) => key(`unequal-${i}`, row))],
    });
    for (const [i, row] of rows.entries()) {
      assert.equal((await stored(world, `unequal-${i}`)).status, "disabled", JSON.stringify(row));
      assert.ok(said(`unequal-${i}`, "disabled"));
    }
    assert.ok(said("expired", "left out") && said("manages", "left out"));
    assert.equal(keys.added, rows.length);
  },

  async "--as-monthly keeps a budget's proportion or its remainder"(world) {
    const cases = [
      [usd(70, "14d"), 150],
      [usd(1, "1h"), 720],
      [usd(90, "3mo"), 30],
      [usd(40), 25],
      [usd(10), 0],
    ];
    await imported(
      world,
      { keys: cases.map(([row], i) => key(`monthly-${i}`, { ...row, spend: 15 })) },
      "--as-monthly",
    );
    for (const [i, [, amount]] of cases.entries()) {
      assert.deepEqual(amounts(await stored(world, `monthly-${i}`)), [null, null, amount]);
      assert.equal(await statusOf(world, `monthly-${i}`), amount ? 200 : 402);
    }
  },

  async "people without an address of their own keep their user_id, as all do with --person-id"(world) {
    const users = [
      user("twin-1", { user_email: "t@example.com" }),
      user("twin-2", { user_email: "t@example.com" }),
      user("bare", { user_email: null }),
    ];
    const keys = users.map(({ user_id }) => key(user_id, { user_id }));
    await imported(world, { users, keys: [...keys, key("of-master", { user_id: "default_user_id" })] });
    await imported(
      world,
      { users: [user("by-id")], keys: [key("by-id", { user_id: "by-id" })] },
      "--person-id",
      "user_id",
    );
    for (const name of ["twin-1", "twin-2", "bare", "by-id"]) assert.equal((await stored(world, name)).user, name);
    assert.ok(!(await stored(world, "of-master")).user);
  },

  async "a later run adds and disables, lists the other differences, and revives nothing"(world) {
    const names = ["blocked", "deleted", "raised", "paused", "revoked", "rotated", "rotated twice", "vanished"];
    await imported(world, { keys: names.map((name) => key(name)) });
    const at = Object.fromEntries((await allKeys(world)).map(({ name, id }) => [name, `/keys/${id}`]));
    await world.admin("PATCH", at.paused, { disabled: true });
    await world.admin("DELETE", at.revoked);
    for (const name of ["rotated", "rotated twice", "rotated twice"])
      assert.ok((await world.admin("POST", `${at[name]}/rotate`, { overlap_seconds: 0 })).json.secret);
    await world.admin("POST", "/keys", { name: "made here" });
    await world.restart();

    const { said, keys } = await imported(world, {
      keys: [
        key("blocked", { blocked: true }),
        key("raised", { rpm_limit: 7 }),
        ...["paused", "revoked", "rotated twice", "new"].map((name) => key(name)),
      ],
      deleted: ["deleted", "deleted", "rotated", "raised", "never here"].map((name) => key(name)),
    });
    const working = [];
    for (const name of [...names, "new", "never here"]) if ((await statusOf(world, name)) === 200) working.push(name);
    assert.deepEqual([working, keys.added], [["raised", "vanished", "new"], 1]);
    assert.equal((await get(world, at.rotated)).status, "active");
    assert.equal(said("deleted", "disabled"), "it is deleted at LiteLLM");
    assert.equal(said("raised", "differs"), "limits.rpm stays unset, and from LiteLLM it would be 7");
    assert.equal((await stored(world, "raised")).limits.rpm, 0);
    for (const name of ["paused", "revoked", "rotated"]) assert.ok(said(name, "differs"), name);
    assert.match(said("rotated twice", "left out"), /knows its secret/);
    assert.match(said("vanished", "warning"), /stays active, although LiteLLM does not list it/);
    const declared = (await allKeys(world)).filter((each) => each.declared).map(({ name }) => name);
    assert.deepEqual(
      [...names, ...declared, "made here"].filter((name) => said(name, "warning")),
      ["vanished"],
    );

    const undecided = await runImport(world, world.litellm);
    assert.deepEqual([undecided.code, /--unlisted-keys/.test(undecided.stderr)], [1, true]);
    await imported(world, world.litellm.database, "--unlisted-keys", "disable");
    assert.deepEqual([await statusOf(world, "vanished"), await statusOf(world, "new")], [401, 200]);
    assert.equal((await get(world, at.rotated)).status, "active");
    assert.equal((await runImport(world, world.litellm)).code, 0);
  },

  async "budgets keep what they have spent, and another run adds only what is new"(world) {
    const database = (spend) => ({
      users: [user("spender", { ...usd(10, "30d"), spend })],
      teams: [team("spending", { ...usd(10, "7d"), spend })],
      tags: [{ name: "spent", spend, ...linking(usd(10, "1d")) }],
      keys: [
        key("of spender", { user_id: "spender" }),
        key("of spending", { team_id: "spending" }),
        key("spent", { ...usd(10, "30d"), spend }),
        key("quarterly", { ...usd(30, "90d"), spend: 3 * spend }),
        key("over", { ...usd(10, "30d"), spend: 99, budget_reset_at: "2020-01-01T00:00:00Z" }),
      ],
    });
    const names = ["of spender", "of spending", "spent", "quarterly", "over"];
    const statuses = () => Promise.all(names.map((name) => statusOf(world, name)));
    for (const spend of [6, 6, 7]) await imported(world, database(spend), "--as-monthly");
    const { data } = await get(world, "/budgets");
    assert.deepEqual(
      ["litellm-spending", "spent=true", "spent", "quarterly", "over"].map(
        (name) => data.find((row) => row.id === name || row.name === name).spent_usd,
      ),
      [7, 7, 7, 7, 0],
    );
    assert.deepEqual(await statuses(), [200, 200, 200, 200, 200]);
    await imported(world, database(10), "--as-monthly");
    await world.restart();
    assert.deepEqual(await statuses(), [402, 402, 402, 402, 200]);
  },

  async "the budget of an organization or a project stops the import"(world) {
    for (const kind of ["organization", "project"]) {
      const groups = { [`${kind}s`]: [{ [`${kind}_id`]: "g", ...linking(usd(5, "30d")) }] };
      world.litellm.database = { models: MODELS, ...groups, keys: [key("grouped")] };
      const { code, stderr } = await runImport(world, world.litellm, KEEP);
      assert.deepEqual([code, stderr.includes(`${kind}_budgets (first at g)`)], [1, true], stderr);
      assert.equal(await statusOf(world, "grouped"), 401);
    }
  },

  async "a wrong key, a failed page or an unknown shape is an error, and nothing is written"(world) {
    const { litellm } = world,
      before = await auditOf(world);
    const keys = Array.from({ length: 101 }, (_, i) => key(`unread-${i}`));
    async function fails(pattern, tamper, env) {
      litellm.tamper = tamper;
      const { code, stderr } = await runImport(world, litellm, [], env);
      litellm.tamper = null;
      assert.equal(code, 1, stderr);
      assert.match(stderr, pattern);
      assert.doesNotMatch(stderr, /sk-/);
    }
    litellm.calls = [];
    await imported(world, { keys, teams: [team("unread")] }, "--dry-run");
    for (const { path: failing } of [...litellm.calls]) {
      await fails(/status 500.*nothing was imported/, (path) => (path === failing ? [500, {}] : null));
      if (failing.startsWith("/health/")) continue; // It gives only the version, for a warning.
      await fails(/unknown shape/, (path) => (path === failing ? [200, { items: [] }] : null));
    }
    const lastPage =
      (rows) =>
      (path, [, body]) =>
        path.endsWith("asc&page=2") ? [200, { ...body, keys: rows }] : null;
    await fails(/may not read \/management\/v1\/apps/, (path) => (path.endsWith("/apps") ? [403, {}] : null));
    for (const row of [
      { models: "small" },
      { models: undefined },
      { max_budget: "5" },
      { token: "sk-plain" },
      { expires: "soon" },
      { blocked: 1 },
      linking({ rpm_limit: {} }),
    ])
      await fails(/unknown shape/, lastPage([key("odd", row)]));
    for (const rows of [[], [keys[0]]]) await fails(/do not add up/, lastPage(rows));
    await fails(/expected JSON/, () => [200, "<html>"]);
    for (const secret of ["", "sk-wrong", ORDINARY_KEY])
      await fails(/LITELLM_MASTER_KEY/, null, { LITELLM_MASTER_KEY: secret });
    assert.deepEqual(await auditOf(world), before);
    const { secret } = (await world.admin("POST", "/tokens", { name: "weak", role: "developer" })).json;
    await fails(/may not import/, null, { TOLLGATE_MASTER_KEY: secret });
  },

  async "an import that is killed or refused at any write is completed by the next"(world) {
    let writesLeft, interrupt;
    const relay = await startProvider(async ({ path, body }, { req: { method } }) => {
      const isLast = method !== "GET" && !path.endsWith("/lookup") && writesLeft-- <= 0;
      if (isLast && !interrupt) return [507, { error: { message: "The disk is full." } }];
      const { status, text } = await world.admin(
        method,
        path.slice("/admin".length),
        method === "GET" ? undefined : body,
      );
      if (isLast) interrupt();
      return [status, text];
    });
    world.closers.push(relay);
    for (let round = 0; round < 6; round++) {
      const id = `cut-${round}`,
        kills = round < 3;
      const database = {
        teams: [team(id, { team_memberships: [member(id, usd(0, "1d"))] })],
        keys: [key(id, { team_id: id, user_id: id })],
      };
      world.litellm.database = database;
      const child = spawn(`${world.build}/tollgate`, ["import", "litellm", world.litellm.url], {
        env: importEnvironment({ base: relay.url }),
        stdio: "ignore",
      });
      [writesLeft, interrupt] = [round % 3, kills && (() => child.kill("SIGKILL"))];
      assert.deepEqual(await once(child, "exit"), kills ? [null, "SIGKILL"] : [1, null]);
      assert.notEqual(await statusOf(world, id), 200);
      await imported(world, database);
      assert.equal(await statusOf(world, id), 402);
      assert.equal((await allKeys(world)).filter(({ name }) => name === id).length, 1);
    }
  },

  async "--models writes the database's models with variables, and needs no gateway"(world) {
    const file = `${world.folder}/models.yaml`,
      own = { db_model: true };
    world.litellm.database = {
      models: [
        model("of-the-file"),
        model("bot", own, { litellm_credential_name: "shared", rpm: 50 }),
        model("twice", { ...own, id: "1" }, { extra_headers: { "x-token": "ab****yz", "x-note": `"#: \${HOME}` } }),
        model("twice", { ...own, id: "2" }),
        ...["openai/a", "openai/b"].map((name) => model(name, { ...own, id: "w" })),
        model("of-a-team", { ...own, team_id: "t" }),
        model(NASTY, own, { model: "openai/gpt-4o" }),
        model("alias-of-bot", { ...own, id: "bot" }),
      ],
      wildcards: { w: model("openai/*", own, { model: "openai/*" }) },
      credentials: [
        { credential_name: "shared", credential_values: { api_key: "sk****9b", api_base: `${world.origin}/v1` } },
      ],
    };
    const write = () => runImport(world, world.litellm, ["--models", file], { TOLLGATE_MASTER_KEY: "" });
    assert.match((await write()).stdout, /model of-a-team: left out/);
    assert.match((await write()).stderr, /exists/);
    const text = fs.readFileSync(file, "utf8"),
      variables = text.match(/DB_\w+/g);
    const names = text.match(/(?<=^ {2}- model_name: ).*/gm).map((name) => (name[0] === '"' ? JSON.parse(name) : name));
    assert.deepEqual(names, ["bot", "twice", "twice", "openai/*", NASTY.replace("\0", "\x1a")]);
    assert.deepEqual(variables.slice(0, 4), [
      "DB_SHARED_API_KEY",
      "DB_TWICE_X_TOKEN",
      "DB_TWICE_API_KEY",
      "DB_TWICE_API_KEY_2",
    ]);
    const { code, stdout, stderr } = await run(
      `${world.build}/tollgate`,
      ["adapt", file],
      Object.fromEntries(variables.map((name) => [name, "k"])),
    );
    assert.equal(code, 0, stderr);
    assert.ok(stdout.includes(world.origin) && stdout.includes("#: $${HOME}"), stdout);
  },
};

const DECLARED = "workspaces: [{ id: default, users: { budget: { monthly_usd: 5, time_zone: Asia/Tokyo } } }]\n";

const underDeclaredWorkspace = {
  async "budgets get the file's time zone, and the report warns if signing in gives other ids"(world) {
    for (const [settings, warns] of [
      ["user_claim: sub", true],
      ["user_claim: email", false],
      ["user_claim: email, user_prefix: corp-", true],
    ]) {
      const identity = `identity: { issuers: [{ issuer: "${world.origin}", audience: [gateway], ${settings} }] }\n`;
      await world.gateway.reload(world.config.replace(/workspaces:.*\n/, DECLARED + identity));
      const { said } = await imported(world, { keys: [key("zoned", usd(1, "1d"))] });
      assert.equal(/signing in/.test(said(null, "warning")), warns, settings);
    }
    assert.equal((await stored(world, "zoned")).budget.time_zone, "Asia/Tokyo");
  },

  async "the report names the models that a budget refuses for lack of a price"(world) {
    await world.gateway.reload(world.config.replace(/^models: \[/m, "$&{ id: own-llama, provider: p }, "));
    const { said } = await imported(world, {
      models: [...MODELS, model("own-llama")],
      keys: [key("budgeted", usd(9, "1d"))],
    });
    assert.equal((await call(world, "budgeted", "own-llama")).error.code, "price_unknown");
    assert.match(said("own-llama", "warning"), /has no price/);
    assert.equal(said("small", "warning"), "");
  },

  async "names stay text in the report and in its YAML"(world) {
    await world.gateway.reload(world.config.replace(/workspaces:.*\n/, DECLARED));
    const long = "ü".repeat(200),
      odd = `a/b?c#d"%20`;
    const database = {
      users: [user(NASTY), user(odd, usd(0, "1d"))],
      teams: [team(NASTY, { team_memberships: [member(NASTY, usd(9, "1d"))] })],
      keys: [
        key(NASTY, { team_id: NASTY, user_id: NASTY, models: [NASTY, "small"], metadata: { tags: [NASTY] } }),
        key(long, { user_id: odd }),
      ],
      tags: [{ name: NASTY, ...linking(usd(0, "1d")) }],
    };
    const { yaml, notes } = await imported(world, database, "--dry-run");
    const { code, stdout } = await runImport(world, world.litellm, KEEP);
    assert.equal(code, 0, stdout);
    assert.doesNotMatch(stdout.replaceAll("\n", ""), /[\p{Cc}\u202e]/u);
    assert.equal(stdout.split("\n").indexOf("workspaces:"), notes.length);
    assert.equal((await stored(world, NASTY)).name, `"a' <b>\${HOME}</b>_- x: #_[2J__%s`);
    assert.deepEqual([await statusOf(world, NASTY), await statusOf(world, long)], [200, 402]);
    await assertSettled(world, database);
    await world.gateway.reload(world.config.replace(/workspaces:.*\n/, () => yaml));
    assert.equal((await call(world, NASTY)).error.scope, "tag");
    assert.equal((await imported(world, database)).yaml, null);
  },
};

const restrictions = {
  // The file has the rows that a real LiteLLM 1.116.0 listed, without their nulls.
  async "what LiteLLM writes by default stops nothing, and disables no key"(world) {
    const database = {};
    const lines = fs.readFileSync(new URL("litellm_lists.jsonl", import.meta.url), "utf8").trim();
    for (const [list, row] of lines.split("\n").map((line) => JSON.parse(line)))
      (database[list] ??= []).push({ ...row, expires: row.expires && LATER });
    const { keys, notes } = await imported(world, database, "--dry-run");
    assert.equal(keys.added, database.keys.length);
    assert.deepEqual(
      notes.filter(({ verdict, message }) => verdict === "disabled" || /newer/.test(message)),
      [],
    );
  },

  async "an unknown member with a value stops the import before it writes, until it is named"(world) {
    const inKey = (more) => ({ keys: [key("holder", more)] }),
      novel = { novel: 0 };
    const places = [
      inKey(novel),
      inKey(linking(novel)),
      inKey({ budget_limits: [{ ...usd(1, "1d"), ...novel }] }),
      inKey({ object_permission: novel }),
      { users: [user("u", novel)] },
      { users: [user("u", { organization_memberships: [novel] })] },
      { teams: [team("t", { novel: ["x"] })] },
      { teams: [team("t", { team_memberships: [{ ...member("u"), ...novel }] })] },
      { teams: [team("t", { team_memberships: [member("u", novel)] })] },
      { organizations: [{ organization_id: "o", novel: { a: 1 } }] },
      { organizations: [{ organization_id: "o", members: [novel] }] },
      { projects: [{ project_id: "p", novel: true }] },
      { budgets: [{ budget_id: "b", novel: "x" }] },
      { customers: [{ ...member("c"), ...novel }] },
      { tags: [{ name: "t", ...novel }] },
      { settings: ["novel"] },
    ].map((database) => ["novel", database]);
    const lists = ["apps", "app_groups", "customer_organizations"].map((name) => [name, { [name]: [usd(5, "1d")] }]);
    for (const [i, [name, more]] of [...places, ...lists].entries()) {
      const database = { models: MODELS, ...more, keys: [key(`new-${i}`), ...(more.keys ?? [])] };
      const before = await auditOf(world);
      world.litellm.database = database;
      const { code, stderr } = await runImport(world, world.litellm, ["--ignore-member", "another"]);
      assert.equal(code, 1, JSON.stringify(more));
      assert.match(stderr, new RegExp(`LiteLLM has ${name} .*\\n.*nothing was imported.*--ignore-member`));
      assert.deepEqual(await auditOf(world), before);
      const { said } = await imported(world, database, "--ignore-member", name, "--ignore-member", "another");
      assert.match(said(null, "left out"), new RegExp(`LiteLLM's ${name} `));
      assert.equal(await statusOf(world, `new-${i}`), 200);
    }
  },

  async "empty members, metadata and the settings of LiteLLM's file stop nothing"(world) {
    const keys = [key("plain", { a: null, b: "", c: [], d: {}, e: false, metadata: { anything: 1 } })];
    await imported(world, { keys, settings: [{ field_name: "novel", field_value: 1, stored_in_db: false }] });
    assert.equal(await statusOf(world, "plain"), 200);
  },

  async "it says when LiteLLM is newer than it knows"(world) {
    for (const [version, isNewer] of [
      ["1.99.0", false],
      ["1.116.9", false],
      ["1.117.0", true],
      ["2.0.0", true],
    ])
      assert.equal(/is newer/.test((await imported(world, { version })).said(null, "warning")), isNewer, version);
  },

  async "a key works only from its allowed_ips"(world) {
    const database = {
      keys: [
        key("office", { allowed_ips: ["192.0.2.0/24", "2001:db8::1"] }),
        key("here", { allowed_ips: ["192.0.2.1", "127.0.0.9/8"] }),
        key("mapped", { allowed_ips: ["::ffff:127.0.0.0/120"] }),
        key("anywhere", { allowed_ips: [] }),
      ],
    };
    await imported(world, database);
    const codes = await Promise.all(database.keys.map(async (row) => (await call(world, row.key_alias)).code));
    assert.deepEqual(codes, ["ip_not_allowed", undefined, undefined, undefined]);
    await assertSettled(world, database);
    const { said } = await imported(world, { keys: [key("anywhere", { allowed_ips: ["192.0.2.1"] })] });
    assert.match(said("anywhere", "differs"), /allow_ips stays unset/);
  },

  async "no limit of tokens counts cache reads"(world) {
    const tpm = { tpm_limit: 2000 },
      usual = { budget_id: "paced", ...tpm };
    const database = {
      budgets: [usual],
      users: [user("tpm", tpm)],
      teams: [
        team("tpm", tpm),
        team("default", { metadata: { team_member_budget_id: "paced" } }),
        team("member", { team_memberships: [member("one", tpm)] }),
        team("free"),
      ],
      customers: [member("customer", tpm)],
      keys: [
        key("of-key", tpm),
        key("of-budget", linking(tpm)),
        key("of-model", { metadata: { model_tpm_limit: { small: 2000 } } }),
        key("of-team", { team_id: "tpm" }),
        key("of-default", { team_id: "default", user_id: "any" }),
        key("of-member", { team_id: "member", user_id: "one" }),
        key("of-user", { user_id: "tpm" }),
        key("of-user-in-team", { team_id: "free", user_id: "tpm" }),
        key("of-customer"),
      ],
    };
    await imported(world, database);
    const turn = (name) => statusOf(world, name, "small", { user: name === "of-customer" ? "customer" : undefined });
    const using = (cached_tokens) => () => {
      const choices = [{ index: 0, message: { role: "assistant", content: "Hi" }, finish_reason: "stop" }];
      const usage = { prompt_tokens: 100000, completion_tokens: 1, prompt_tokens_details: { cached_tokens } };
      return [200, { id: "c", choices, usage }];
    };
    await world.answer(using(99990));
    for (const { key_alias: name } of database.keys)
      assert.deepEqual([await turn(name), await turn(name), await turn(name)], [200, 200, 200], name);
    await world.answer(using(0));
    for (const { key_alias: name } of database.keys) {
      await turn(name);
      assert.equal(await turn(name), 429, name);
    }
    await world.answer();
    await assertSettled(world, database);
  },

  async "a user's further budgets bind their keys in teams if LiteLLM says so"(world) {
    for (const [name, settings, status] of [
      ["loose", [], 200],
      ["tied", ["apply_user_budget_to_team_keys"], 402],
    ]) {
      const users = [user(name, { budget_limits: [usd(0, "1d")] })];
      await imported(world, {
        settings,
        users,
        teams: [team(name)],
        keys: [key(name, { team_id: name, user_id: name })],
      });
      assert.equal(await statusOf(world, name), status);
    }
  },

  async "a user's max_parallel_requests, which LiteLLM does not enforce, is listed and limits nobody"(world) {
    const users = [user("wide", { max_parallel_requests: 0 })];
    const { said } = await imported(world, { users, keys: [key("wide", { user_id: "wide" })] });
    assert.match(said("wide@example.com", "left out"), /max_parallel_requests/);
    assert.equal(await statusOf(world, "wide"), 200);
  },
};

export const suites = [
  { name: "import from LiteLLM, with no restriction more or less", open, tests: restrictions },
  { name: "import from LiteLLM", open, tests },
  { name: "import from LiteLLM, under a declared workspace", open, tests: underDeclaredWorkspace },
];
