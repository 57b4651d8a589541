// A team's own tags, guardrails and routing: on every route, for keys and people, and out of its admin's reach.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { CALL_USD, settingsOf, those, walk } from "../support/every_call.mjs";
import { MASTER_KEY, chat, run, until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { MODEL_ROUTES } from "../support/model_routes.mjs";
import { newKey } from "../support/sockets.mjs";

const MASKING = { pii_detection_enabled: true, pii_action: "mask" };
const makeTeam = (world, id, fields) => must(admin(world, "POST", "/admin/teams", { id, ...fields }));
const change = (world, path, fields) => must(admin(world, "PATCH", `/admin/${path}`, fields));
const use = (world, key, headers, more) =>
  ask(world, key, "POST", CHAT, chat("gpt", { max_tokens: 100, ...more }), headers);
const tagged = (tags) => ({ "x-gateway-tags": tags });
const refusedBy = async (world, fields) =>
  those(await walk(world, (await newKey(world, fields)).key, "default"), false);

async function tollgate(world, line) {
  const env = { TOLLGATE_URL: world.base, TOLLGATE_MASTER_KEY: MASTER_KEY };
  const { code, stdout, stderr } = await run(`${world.build}/tollgate`, line.split(" "), env);
  assert.equal(code, 0, stderr);
  return stdout;
}

// What the provider got of a prompt with an address.
async function sentOf(world, key) {
  const { handle } = world.a;
  let sent;
  world.a.handle = async (asked, response) => {
    const chunks = await asked.toArray();
    sent = JSON.parse(Buffer.concat(chunks)).messages[0].content;
    return handle({ url: asked.url, toArray: () => chunks }, response);
  };
  await must(use(world, key, {}, { messages: [{ role: "user", content: "ann@example.org" }] }));
  world.a.handle = handle;
  return sent;
}

const tests = {
  async "every kind of call has one value of each tag: the team's, or the key's, or the header's first"(world) {
    await tollgate(world, "teams create tagged --tag centre=team");
    const { key, receipts } = await newKey(world, { team: "tagged", tags: { centre: "key", app: "key" } });
    const calls = await walk(world, key, "default", tagged("centre=header,app=header,job=first,job=second"));
    assert.deepEqual(those(calls, false), []);
    for (const { tags } of await receipts(calls.length))
      assert.deepEqual(tags, { centre: "team", app: "key", job: "first" });
  },

  async "a team's guardrails and lists refuse each kind of call that a key's refuse"(world) {
    const policies = {
      denied: { guardrails: { deny_patterns: ["Hello|Hi"] } },
      small: { guardrails: { max_input_bytes: 2 } },
      models: { routing: { blocked_models: ["*"] } },
      providers: { routing: { allowed_providers: ["ranker"] } },
    };
    for (const [id, policy] of Object.entries(policies)) {
      await makeTeam(world, id, policy);
      const refused = await refusedBy(world, { team: id });
      assert.ok(refused.length >= MODEL_ROUTES.length - 1, `${id}: ${refused}`);
      assert.deepEqual(refused, await refusedBy(world, policy), id);
    }
    assert.deepEqual(await refusedBy(world, { team: "staff" }), [], "another team is not affected");
    const { json } = await use(
      world,
      (await newKey(world, { team: "denied" })).key,
      {},
      { messages: [{ role: "user", content: "Hi" }] },
    );
    assert.equal(json.error.code, "guardrail_blocked");
  },

  async "they follow a change, hold for people who sign in, and survive a restart"(world) {
    await makeTeam(world, "payments");
    const { key } = await newKey(world, { team: "payments", guardrails: { pii_detection_enabled: false } });
    assert.equal(await sentOf(world, key), "ann@example.org");
    await tollgate(world, "teams update payments --pii-detection true --pii-action mask");
    await world.restart();
    assert.doesNotMatch(await sentOf(world, key), /ann@/, "a key cannot turn it off");
    assert.equal(await sentOf(world, (await newKey(world, { team: "staff" })).key), "ann@example.org");

    await world.reload({ teams: [{ id: "staff", tags: { centre: "staff" }, guardrails: MASKING }, { id: "thrifty" }] });
    const token = await world.issuer.token({ sub: "ann" });
    await until(async () => (await ask(world, token, "GET", "/v1/me")).status === 200, "the issuer's keys are known");
    assert.doesNotMatch(await sentOf(world, token), /ann@/);
    assert.deepEqual((await receiptOf(world, (await use(world, token, tagged("centre=x"))).id)).tags, {
      centre: "staff",
    });
    await world.reload();
  },

  async "a team's default model comes between the workspace's and the key's, and rules see its tags"(world) {
    await must(admin(world, "POST", "/admin/workspaces", { id: "w", routing: { default_model: "gemini" } }));
    await makeTeam(world, "chooser", { workspace: "w", routing: { default_model: "claude" }, tags: { tier: "low" } });
    const modelOf = async (fields, model) => {
      const { key } = await newKey(world, { workspace: "w", ...fields });
      return (await receiptOf(world, (await use(world, key, {}, { model })).id)).execution.model;
    };
    assert.deepEqual(
      [
        await modelOf({}),
        await modelOf({ team: "chooser" }),
        await modelOf({ team: "chooser", routing: { default_model: "gpt" } }),
      ],
      ["gemini", "claude", "gpt"],
    );
    const rule = (tier, model) => ({ when: { key_tag: { tier } }, use: { model } });
    await world.reload({ routing: { rules: [rule("high", "claude"), rule("low", "gemini")] } });
    const many = Object.fromEntries(Array.from({ length: 70 }, (_, i) => [`t${i}`, "x"]));
    for (const tags of [{}, many])
      assert.equal(await modelOf({ team: "chooser", tags: { ...tags, tier: "high" } }, "gpt"), "gemini");
    await world.reload();
    const wrong = await admin(world, "PATCH", "/admin/teams/chooser", { routing: { default_model: "none" } });
    assert.equal(wrong.json.error.param, "routing.default_model");
  },

  async "the team's admin can neither change them nor override them on a key"(world) {
    await makeTeam(world, "led", { tags: { centre: "1" }, guardrails: MASKING, routing: { fallback_enabled: false } });
    await makeTeam(world, "loose");
    const { secret } = await must(
      admin(world, "POST", "/admin/tokens", { name: "lead", role: "admin", teams: ["led", "loose"] }),
    );
    for (const name of ["tags", "guardrails", "routing"])
      assert.equal(
        outcome(await ask(world, secret, "PATCH", "/admin/teams/led", { [name]: null })),
        "403 out_of_bounds",
      );
    const create = (team, fields) => ask(world, secret, "POST", "/admin/keys", { name: "any", team, ...fields });
    for (const fields of [{ guardrails: { pii_action: "redact" } }, { routing: { fallback_enabled: true } }]) {
      assert.match((await create("led", fields)).json.error.message, /the team sets this/);
      const { id } = await must(create("loose", fields));
      assert.equal(
        outcome(await ask(world, secret, "PATCH", `/admin/keys/${id}`, { team: "led" })),
        "403 out_of_bounds",
      );
    }
    const own = await must(create("led", { tags: { centre: "2" }, guardrails: { pii_allowed_values: ["*"] } }));
    assert.doesNotMatch(await sentOf(world, own.secret), /ann@/);
    assert.deepEqual((await receiptOf(world, (await use(world, own.secret)).id)).tags, { centre: "1" });
  },

  async "the URL of a team's hook is whole only for those who may change it"(world) {
    const [hook, alerts] = ["https://hooks.example/token", "https://alerts.example/token"];
    await makeTeam(world, "hooked", { guardrails: { hooks: [{ url: hook }] }, alerts: { webhook_url: alerts } });
    const urlsOf = (team) => [team.guardrails.hooks[0].url, team.alerts.webhook_url];
    const cut = (url) => url.replace("token", "…");
    for (const [fields, urls] of [
      [{ role: "admin", teams: ["hooked"] }, [cut(hook), alerts]],
      [{ role: "billing", teams: ["hooked"] }, [cut(hook), cut(alerts)]],
      [{ role: "admin", workspaces: ["default"] }, [hook, alerts]],
    ]) {
      const { secret } = await must(admin(world, "POST", "/admin/tokens", { name: "reader", ...fields }));
      const views = [
        await must(ask(world, secret, "GET", "/admin/teams/hooked")),
        (await must(ask(world, secret, "GET", "/admin/teams"))).data.find(({ id }) => id === "hooked"),
      ];
      if (fields.role === "admin")
        views.push(await must(ask(world, secret, "PATCH", "/admin/teams/hooked", { display_name: "Hooked" })));
      for (const view of views) assert.deepEqual(urlsOf(view), urls, JSON.stringify(fields));
    }
  },

  async "a tag's budget counts a team's tag and a key's overridden one, but no header's"(world) {
    const budgetOf = (value, calls) => ({
      tag: `centre=${value}`,
      budget: { monthly_usd: Number((calls * CALL_USD).toFixed(2)) },
    });
    const tag_budgets = [budgetOf("team", 3), budgetOf("key", 1), budgetOf("header", 0)];
    await must(admin(world, "POST", "/admin/workspaces", { id: "counted", tag_budgets }));
    await makeTeam(world, "counted", { workspace: "counted" });
    const place = { workspace: "counted", team: "counted" };
    const [plain, own] = [await newKey(world, place), await newKey(world, { ...place, tags: { centre: "key" } })];
    await change(world, "teams/counted", { tags: { centre: "team" } });
    const refuser = async ({ key }) => (await use(world, key, tagged("centre=header"))).json.error?.scope_name;
    await receiptOf(world, (await use(world, own.key)).id);
    await world.restart();
    assert.deepEqual(
      [await refuser(own), await refuser(plain), await refuser(plain), await refuser(plain)],
      ["centre=key", undefined, undefined, "centre=team"],
    );
  },

  async "whatever tags callers send, a statement's rows add up to the provider's bill"(world) {
    await must(admin(world, "POST", "/admin/workspaces", { id: "books" }));
    await makeTeam(world, "books", { workspace: "books", tags: { centre: "4200" } });
    const long = "n".repeat(140);
    const headers = ["centre=1,centre=2", " centre = 3,centre=3", "centre,centre=,centre=4", `${long}a=1,${long}b=2`];
    const { handle } = world.a;
    let billed = 0;
    world.a.handle = (...call) => (billed++, handle(...call));
    for (const fields of [
      {},
      { team: "books" },
      { tags: { centre: "key" } },
      { team: "books", tags: { centre: "key" } },
    ]) {
      const { key, receipts } = await newKey(world, { workspace: "books", ...fields });
      for (const header of headers) await must(use(world, key, { ...tagged(header), "x-litellm-tags": "centre:5" }));
      await receipts(headers.length);
    }
    world.a.handle = handle;
    const callsBy = async (tag) => {
      const month = new Date().toISOString().slice(0, 7);
      const { body } = await ask(
        world,
        MASTER_KEY,
        "GET",
        `/admin/statement?month=${month}&by=tag&tag=${tag}&format=jsonl`,
      );
      const rows = `${body}`
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line))
        .filter(({ workspace }) => workspace === "books");
      return Object.fromEntries(rows.map((row) => [row.value ?? "", Math.round(row.spend_usd / CALL_USD)]));
    };
    assert.equal(billed, 16);
    assert.deepEqual(await callsBy("centre"), { "": 1, 1: 1, 3: 1, 5: 1, 4200: 8, key: 4 });
    assert.deepEqual(await callsBy(long), { "": 12, 1: 4 });
  },
};

export const suites = [
  {
    name: "a team's policy",
    open: (build) => openProjects(build, (world) => settingsOf(Object.assign(world, { build }))),
    tests,
  },
];
