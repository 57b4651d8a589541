// A file over what the admin API has stored: retention, the dry run, the export, and each example of the manual.
import assert from "node:assert/strict";
import fs from "node:fs";
import { ownClock } from "../../faults/host.mjs";
import { PAGES, blocks, read } from "../docs/pages.mjs";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must } from "../support/bounds_world.mjs";
import { withCluster } from "../support/cluster_world.mjs";
import {
  KEY,
  MASTER_KEY,
  chat,
  freePort,
  run,
  startGateway,
  startMock,
  temporaryFolder,
  until,
} from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";

const DAY_S = 86400,
  MODEL = "openai/gpt-4o-mini",
  WORKSPACE = "/admin/workspaces/default";
const RETENTION = { receipts_days: 400, kept_bytes: 5e9 },
  ONLY_ALERTS = { workspaces: [{ id: "default", alerts: { threshold_percent: 90 } }] };
const yaml = (sections) =>
  Object.entries(sections)
    .map(([name, value]) => `${name}: ${JSON.stringify(value)}\n`)
    .join("");
const api = (node, method, path, body) => must(admin(node, method, path, body));
const sweep = async (node) =>
  (await api(node, "POST", `/admin/retention/sweep?confirm_date=${new Date().toISOString()}`, {})).erased.receipts;
const call = async (node, key = KEY) =>
  (await receiptOf(node, (await ask(node, key, "POST", CHAT, chat(MODEL, { max_tokens: 5 }), { "x-user": "u" })).id))
    .request_id;

async function retentionAt(node) {
  const { receipts_days, kept_bytes } = (await api(node, "GET", WORKSPACE)).retention;
  return { receipts_days, kept_bytes };
}

const providerAt = (mock, name) => ({
  name,
  kind: "openai_compatible",
  region: "eu",
  base_url: `${mock.base}/v1`,
  credentials: [{ api_key: "upstream" }],
});
const modelOf = (id) => ({ id, provider: "openai", upstream_model: "mock", price: { input: 1, output: 1 } });
const sectionsOf = ({ port, store, mock }) => ({
  listen: [{ address: `127.0.0.1:${port}` }],
  admin: { master_key: MASTER_KEY },
  data_dir: store,
  shards: 1,
  log: { access: false },
  telemetry: { metrics: false },
  private_networks: { allow: ["127.0.0.1/32"] },
  providers: ["openai", "other"].map((name) => providerAt(mock, name)),
  models: [MODEL, "openai/text-embedding-3-small"].map(modelOf),
  keys: [{ name: "app", secret: KEY }],
});

// The test gets a gateway whose store has one receipt, which is 120 days old.
const alone =
  (test) =>
  async ({ build, mock, issuer, clock }) => {
    const folder = temporaryFolder(),
      world = { mock, issuer, pastEnv: clock.env, port: await freePort(), store: `${folder}/data` };
    const stop = async () =>
      world.gateway && assert.equal((await world.gateway.stop()).code, 0, world.gateway.child.output().slice(-2000));
    const text = (sections) => yaml({ ...sectionsOf(world), ...sections });
    Object.assign(world, {
      write: (sections, more = "") => fs.writeFileSync(world.gateway.file, text(sections) + more),
      reload: (sections) => (world.write(sections), api(world, "POST", "/admin/reload")),
      command: (...args) =>
        run(`${build}/tollgate`, args, {
          TOLLGATE_URL: `http://127.0.0.1:${world.port}`,
          TOLLGATE_MASTER_KEY: MASTER_KEY,
        }),
      async start(sections, env) {
        await stop();
        world.gateway = await startGateway(build, { dataDir: folder, config: text(sections), env });
      },
    });
    try {
      await world.start({}, clock.env);
      world.oldReceipt = await call(world);
      await world.start();
      await test(world);
    } finally {
      await stop().finally(() => fs.rmSync(folder, { recursive: true, force: true }));
    }
  };

async function assertKept(node, what) {
  assert.deepEqual([await sweep(node), await retentionAt(node)], [0, RETENTION], what);
  await api(node, "GET", `/admin/receipts/${node.oldReceipt}`);
}

// ---- a store in which everything is set ----

const ODD = '${HOME} $${x} "a": #b ü\u2028 encrypted:00';
const LIMITS = { rpm: 6e5, rph: 7e6, rpd: 8e7, tpm: 9e8, concurrency: 11, smooth: true, tpm_counts_cached: false };
const AMOUNTS = { daily_usd: 11.000000001, weekly_usd: 22, monthly_usd: 33 };
const OF_PERSON = { ...AMOUNTS, per_request_usd: 4, unbounded_reserve_usd: 0, reserve_output_tokens: 2048 };
const BUDGET = { ...OF_PERSON, time_zone: "Europe/Berlin", models: [{ match: "openai/*", ...AMOUNTS }] };

async function storeEverything(world) {
  const url = (name) => `${world.mock.base}/${name}/hidden-token?a=$b&c='d'`,
    alerts = (name) => ({ webhook_url: url(name), webhook_format: "teams" });
  const guardrails = {
    pii_detection_enabled: true,
    pii_action: "mask",
    pii_types: ["email"],
    pii_custom: [{ name: "badge", pattern: "B\\d{6}" }],
    pii_allowed_values: ["*@example.com"],
    pii_responses: true,
    deny_patterns: ["forbidden"],
    allowed_tools: ["read"],
    max_input_bytes: 99999,
    languages: ["en"],
    hooks: [{ url: url("hook"), on_failure: "open" }],
  };
  const workspace = {
    display_name: ODD,
    plan: "pro",
    budget: BUDGET,
    limits: LIMITS,
    platform_fee_percent: 2.5,
    allow_ips: ["127.0.0.0/8"],
    residency: "eu",
    users: {
      header: "x-user",
      from_body: true,
      required: true,
      max: 77,
      budget: { ...BUDGET, time_zone: "Asia/Tokyo" },
      limits: LIMITS,
    },
    tag_budgets: [{ tag: "job=nightly", budget: { ...OF_PERSON, reserve_output_tokens: 1024 } }],
    alerts: { ...alerts("workspace"), threshold_percent: 55, people: false },
    retention: {
      ...RETENTION,
      audit_days: 300,
      store_prompts: true,
      store_responses: true,
      content_days: 3,
      conversation_store: false,
      responses_ttl_seconds: 5,
      client_addresses: false,
    },
    auto_reload: { threshold_usd: 1, amount_usd: 2, webhook_url: url("reload") },
    prompt_cache: "off",
    guardrails,
    cache: {
      cache_enabled: false,
      ttl_seconds: 7,
      exclude_models: ["x"],
      max_bytes: 0,
      semantic: {
        enabled: false,
        similarity_threshold: 0.5,
        embedding_model: "openai/text-embedding-3-small",
        verify_percent: 3,
      },
    },
    routing: {
      default_model: MODEL,
      default_priority: "cost",
      quality_threshold: 0.5,
      max_latency_ms: 9000,
      max_wait_ms: 0,
      allowed_providers: ["openai"],
      blocked_providers: ["other"],
      allowed_models: ["openai/*"],
      blocked_models: ["*embedding*"],
      fallback_enabled: false,
      fallback_chain: [MODEL],
    },
  };
  const team = (id) => ({
    id,
    display_name: ODD,
    budget: BUDGET,
    limits: LIMITS,
    models: ["openai/*"],
    users: { budget: { ...OF_PERSON, models: BUDGET.models }, limits: LIMITS },
    alerts: alerts(id),
    agents: { claude_code: { model: MODEL } },
    tags: { centre: "4712" },
    retention: { store_prompts: false, store_responses: true },
    guardrails,
    routing: workspace.routing,
    people_key: {
      runs: { budget_usd: 5, max_calls: 6, max_minutes: 0.5, required: true },
      tags: { cost_center: "4711" },
      prompt_cache: "auto",
    },
  });
  await api(world, "PATCH", WORKSPACE, workspace);
  await api(world, "POST", "/admin/workspaces", { id: "acme", ...workspace });
  for (const id of ["search", "a-b", "a_b"]) await api(world, "POST", "/admin/teams", team(id));
  await api(world, "POST", "/admin/teams", { id: "null", workspace: "acme" });
  await api(world, "POST", "/admin/projects", { id: "texts", endpoints: [{ slug: "stored", model: MODEL }] });
  await api(world, "PATCH", "/admin/guardrails", { ...guardrails, pii_action: "flag" });
  await api(world, "PATCH", "/admin/cache", { ttl_seconds: 77 });
  await api(world, "PATCH", "/admin/routing", { default_priority: "quality", max_wait_ms: 7 });
  await api(world, "PATCH", "/admin/people/u?team=search", { budget: { monthly_usd: 9 } });
}

const BOOKKEEPING = ["declared", "built_in", "created_at", "updated_at"];
const leavesOf = (value, path) =>
  value && typeof value === "object" && Object.keys(value).length
    ? Object.entries(value).flatMap(([name, inner]) =>
        BOOKKEEPING.includes(name) ? [] : leavesOf(inner, `${path}.${name}`),
      )
    : [[path, JSON.stringify(value)]];

// Each value that the admin API shows, by its path.
async function inForce(world) {
  const leaves = [];
  for (const kind of ["workspaces", "teams", "projects"])
    for (const item of (await api(world, "GET", `/admin/${kind}`)).data)
      leaves.push(...leavesOf(item, `${kind}.${item.id}`));
  for (const section of ["routing", "cache", "guardrails"])
    leaves.push(...leavesOf(await api(world, "GET", `/admin/${section}`), section));
  return new Map(leaves);
}

// ---- the manual's examples ----

// Only these sections can meet what is stored. The others would bind addresses, or send to other hosts.
const APPLIED = [
  "workspaces",
  "teams",
  "keys",
  "plans",
  "projects",
  "routing",
  "cache",
  "guardrails",
  "identity",
  "public_url",
  "alerts",
  "refusal_note",
  "unbounded_reserve_usd",
];

// The simulator takes the place of each host and provider, and the gateway reads the YAML.
// No example is an edit of the one before, so each has secrets and people of its own.
async function sectionsOfExample(world, text, place) {
  fs.writeFileSync(world.gateway.file, text);
  const { document } = await api(world, "GET", "/admin/config"),
    own = sectionsOf(world);
  const local = JSON.parse(
    JSON.stringify(document)
      .replace(/\b(?:https?|wss?):\/\/[^/"]+/g, world.mock.base)
      .replace(/\$\{(\w+)[^}]*\}/g, "example-value-of-$1"),
  );
  for (const key of local.keys ?? []) key.secret &&= `${place}-${key.secret}`;
  local.identity?.issuers?.forEach((issuer, n) => (issuer.user_prefix = `${place}-${n}#`));
  const models = new Set(
    [...own.models, ...(local.models ?? [])].map(({ id }) => id).filter((id) => id && !id.includes("*")),
  );
  return {
    ...Object.fromEntries(Object.entries(local).filter(([name]) => APPLIED.includes(name))),
    models: [...models].map(modelOf),
  };
}

const isBelow = (path, parent) => `${path}.`.startsWith(`${parent}.`);

const tests = {
  "a default shortens no stored retention, at a reload or a start, but a written value does": alone(async (world) => {
    await api(world, "PATCH", WORKSPACE, { retention: RETENTION });
    await world.reload(ONLY_ALERTS);
    await assertKept(world, "after a reload");
    await world.start(ONLY_ALERTS);
    await assertKept(world, "after a start");
    const { effects } = await world.reload({
      workspaces: [{ ...ONLY_ALERTS.workspaces[0], retention: { receipts_days: 90 } }],
    });
    assert.deepEqual(
      [effects, await sweep(world)],
      [[{ path: "workspaces.default.retention.receipts_days", before: "400", after: "90" }], 1],
    );
  }),

  ...Object.fromEntries(
    [false, true].map((hasRow) => [
      `a retention outlives its line in the file, ${hasRow ? "over" : "without"} a stored row`,
      alone(async (world) => {
        if (hasRow) await api(world, "PATCH", WORKSPACE, { display_name: "Stored" });
        await world.reload({ workspaces: [{ id: "default", retention: RETENTION }] });
        const { warnings } = await world.reload(ONLY_ALERTS);
        assert.match(warnings.join(), /default keeps its earlier retention.receipts_days of 400/);
        for (const [step, sections] of [
          ["start", ONLY_ALERTS],
          ["reload", {}],
          ["start", {}],
        ]) {
          await world[step](sections);
          await assertKept(world, `${step} with ${JSON.stringify(sections)}`);
        }
        await api(world, "PATCH", WORKSPACE, { display_name: "Changed" });
        await assertKept(world, "after a change of something else");
        await api(world, "PATCH", WORKSPACE, { retention: { receipts_days: hasRow ? 90 : null } });
        assert.equal(await sweep(world), 1);
      }),
    ]),
  ),

  "a workspace that takes over an earlier one's receipts also takes its retention": alone(async (world) => {
    const create = async (more) =>
      (await api(world, "POST", "/admin/workspaces?force=true", { id: "acme", ...more })).retention;
    await world.start(
      {
        workspaces: [{ id: "acme", retention: RETENTION }],
        keys: [{ name: "old", secret: "acme-key", workspace: "acme" }],
      },
      world.pastEnv,
    );
    const receipt = `/admin/receipts/${await call(world, "acme-key")}`;
    await world.start();
    for (const earlier of ["one that has left the file", "a deleted one"]) {
      const { receipts_days, kept_bytes } = await create();
      await world.start();
      await sweep(world);
      assert.deepEqual(
        [(await admin(world, "GET", receipt)).status, { receipts_days, kept_bytes }],
        [200, RETENTION],
        earlier,
      );
      await api(world, "DELETE", "/admin/workspaces/acme");
    }
    await create({ retention: { receipts_days: 90 } });
    assert.equal(await sweep(world), 1);
  }),

  "in a cluster, a node that was away keeps the retention too, and the status names it meanwhile": ({ build, clock }) =>
    withCluster(
      build,
      {
        env: clock.env,
        cluster: { shared_config: false },
        config: (node) => yaml({ ...sectionsOf(node), ...node.sections }),
      },
      async ({ nodes, nodes: [first, second] }) => {
        const dead = async () => (await api(first, "GET", "/admin/status")).nodes_dead.join();
        for (const node of nodes) node.oldReceipt = await call(node);
        assert.equal(await dead(), "");
        await second.kill();
        await until(async () => (await dead()) === "n2", "the status names the node");
        await api(first, "PATCH", WORKSPACE, { retention: RETENTION });
        await first.stop();
        for (const node of nodes)
          await Object.assign(node, { sections: ONLY_ALERTS, options: { ...node.options, env: {} } }).start();
        await until(
          async () => (await retentionAt(second)).receipts_days === 400 && !(await dead()),
          "the node is back, and has the stored row",
        );
        for (const node of nodes) await assertKept(node, node.name);
      },
    ),

  "a dry run names what stops working, and changes nothing": alone(async (world) => {
    const rule = { claim: "groups", value: "engineering", team: "search", personal_keys: 2 };
    const identity = (keys, roles = []) => ({
      issuers: [{ issuer: world.issuer.url, audience: "tollgate", keys, roles }],
    });
    await api(world, "POST", "/admin/teams", {
      id: "search",
      budget: { monthly_usd: 5 },
      alerts: { webhook_url: `${world.mock.base}/hidden-token` },
    });
    assert.deepEqual((await world.reload({ identity: identity([rule]), teams: [{ id: "brief" }] })).warnings, []);
    const signedIn = await world.issuer.token({ department: "x" }),
      token = await api(world, "POST", "/admin/tokens", { name: "lead", role: "admin", teams: ["search"] });
    const keys = [await api(world, "POST", "/admin/keys", { name: "k", team: "brief" })];
    for (const name of ["one", "two"]) keys.push(await must(ask(world, signedIn, "POST", "/v1/me/keys", { name })));
    const working = async () =>
      (
        await Promise.all([
          ...keys.map(({ secret }) => ask(world, secret, "GET", "/v1/models")),
          ask(world, token.secret, "GET", "/admin/teams/search"),
        ])
      ).filter(({ status }) => status === 200).length;
    const audit = await api(world, "GET", "/admin/audit");

    world.write({
      teams: [{ id: "search", budget: null, alerts: null }],
      identity: identity(
        [{ claim: "department", value: "y", team: "serach" }, rule],
        [{ role: "admin", teams: ["saerch"] }],
      ),
    });
    const dry = await world.command("reload", "--dry-run");
    for (const line of [
      /in use, which takes --force: the key \S+ \(k\) has the team brief/,
      /^1 virtual key stops/m,
      /^2 personal keys stop/m,
      /token "lead" .* loses the team search/,
      /the team serach, which does not exist/,
      /a role in the team saerch/,
    ])
      assert.match(dry.stderr, line);
    assert.match(
      dry.stdout,
      /^ {2}teams.search.budget.monthly_usd: 5 -> null\n {2}teams.search.alerts.webhook_url: "http:\/\/[\d.:]+\/…" -> null\nNothing was reloaded/m,
    );
    const { warnings } = await api(world, "POST", "/admin/config/check", {
      text: fs.readFileSync(world.gateway.file, "utf8"),
    });
    assert.deepEqual(warnings.map(({ message }) => message).sort(), dry.stderr.trim().split("\n").sort());
    assert.deepEqual([dry.code, await working(), await api(world, "GET", "/admin/audit")], [0, 4, audit]);
    assert.deepEqual([(await world.command("reload")).code, await working()], [1, 4]);
    assert.deepEqual([(await world.command("reload", "--force")).stderr, await working()], [dry.stderr, 0]);

    await world.gateway.reload(yaml(sectionsOf(world)));
    assert.match(world.gateway.child.output(), /teams.search.budget.monthly_usd: null -> 5/);
    assert.doesNotMatch(world.gateway.child.output(), /hidden-token/);
    world.write({ colour: "red" });
    const wrong = await world.command("reload", "--dry-run");
    assert.deepEqual([wrong.code, /unknown field "colour"/.test(wrong.stderr)], [1, true]);
  }),

  "exporting, declaring and reloading changes no setting and no spend": alone(async (world) => {
    assert.deepEqual(await world.command("export"), { code: 0, signal: null, stdout: "", stderr: "" });
    await storeEverything(world);
    await call(world, (await api(world, "POST", "/admin/keys", { name: "k", team: "search" })).secret);
    await api(world, "POST", "/admin/tokens", { name: "lead", role: "admin", teams: ["search"] });
    await api(world, "POST", "/admin/tokens", { name: "unharmed", role: "admin", workspaces: ["default"] });
    const exported = await world.command("export"),
      variables = (await world.command("export", "--variables")).stdout;
    assert.doesNotMatch(exported.stdout, /hidden-token|encrypted:/);
    assert.deepEqual(exported.stderr.match(/(?<=admin token ")\w+/g), ["lead"]);
    const shell = await run("env", ["-i", "sh", "-ac", `${variables}exec /usr/bin/env`]);
    await world.start(
      {},
      Object.fromEntries([...shell.stdout.matchAll(/^(\w+_URL\w*)=(.*)$/gm)].map((match) => match.slice(1))),
    );

    const money = async () => [
      (await api(world, "GET", "/admin/budgets")).data.map((row) => JSON.stringify(row)).sort(),
      await api(world, "GET", "/admin/people/u?team=search"),
    ];
    const before = await inForce(world),
      moneyBefore = await money();
    assert.ok(moneyBefore[0].map(JSON.parse).some(({ scope, spent_usd }) => scope === "team" && spent_usd > 0));
    world.write({}, exported.stdout);
    const { effects, warnings } = await api(world, "POST", "/admin/reload"),
      after = await inForce(world);
    assert.deepEqual([effects, warnings.filter((line) => /keeps its/.test(line))], [[], []]);
    assert.deepEqual(
      [...before].filter(
        ([path, value]) =>
          after.get(path) !== (/^(workspaces|teams).*url$/.test(path) && value !== "null" ? '"${…}"' : value),
      ),
      [],
    );
    assert.deepEqual([await money(), (await world.command("export")).stdout], [moneyBefore, ""]);
    await assertKept(world);
  }),

  "no example of the manual loses a receipt, or a setting that its dry run has not named": alone(async (world) => {
    await api(world, "POST", "/admin/teams", { id: "plain" });
    const defaults = await inForce(world);
    await storeEverything(world);
    const stored = await inForce(world);
    const unset = [...defaults].filter(
      ([path, value]) => /^(workspaces|teams)/.test(path) && stored.get(path.replace("plain", "search")) === value,
    );
    // A field with a value cannot be in `unlimited` too.
    const cannotBeSet = /\.(id|object|workspace|unlimited)$|^teams.plain.users.budget.time_zone/;
    assert.deepEqual(
      unset.filter(([path]) => !cannotBeSet.test(path)),
      [],
      "storeEverything() lacks these settings",
    );

    const examples = PAGES.flatMap((page) =>
      blocks(read(page))
        .filter(({ kind }) => ["yaml", "yaml path"].includes(kind))
        .map(({ text, line }) => ({ text, place: `${page}:${line}` })),
    );
    let lostCount = 0;
    for (const { text, place } of examples) {
      world.write(await sectionsOfExample(world, text, place));
      const dry = await admin(world, "POST", "/admin/reload/check");
      assert.equal(dry.status, 200, `${place}: ${dry.body}`);
      assert.deepEqual((await api(world, "POST", "/admin/reload")).effects, dry.json.effects, place);
      const now = await inForce(world),
        named = dry.json.effects.map(({ path }) => path).filter((path) => !path.startsWith("keys."));
      const lost = [...stored.keys()].filter((path) => now.get(path) !== stored.get(path));
      assert.deepEqual(
        lost.filter((path) => !named.some((each) => isBelow(path, each))),
        [],
        `${place} loses these in silence`,
      );
      assert.deepEqual(
        named.filter(
          (each) =>
            ![...stored.keys(), ...now.keys()].some(
              (path) => isBelow(path, each) && now.get(path) !== stored.get(path),
            ),
        ),
        [],
        `${place} keeps these`,
      );
      if (!text.includes("receipts_days")) await assertKept(world, place); // a written retention is meant to erase
      await world.reload({});
      lostCount += lost.length;
    }
    await assertKept(world);
    assert.ok(lostCount > 0);
    console.log(`${examples.length} examples replaced ${lostCount} values`);
  }),
};

async function open(build) {
  const mock = await startMock(build),
    issuer = await startIssuer(),
    clock = ownClock();
  assert.ok(clock.env, clock.why);
  clock.set(-120 * DAY_S);
  return { build, mock, issuer, clock, close: () => Promise.all([mock.stop(), issuer.close(), clock.close()]) };
}

export const suites = [{ name: "a file over stored settings", open, tests }];
