// Recommendations from real calls over three weeks. route/admin/recommendations/tests/ has the thresholds of the rules.
import assert from "node:assert/strict";
import fs from "node:fs";
import { clusterSuite } from "../support/cluster_world.mjs";
import { openDated } from "../support/dated_world.mjs";
import { KEY, chat, eventually, post } from "../support/harness.mjs";
import { EASY, admin } from "../support/mixed_traffic.mjs";
import { openWeek } from "../support/week.mjs";

const configuration = (
  origin,
) => `routing: { baseline_model: large, shadow_percent: 100, score_always: true, max_latency_ms: 600000, rules: [] }
providers:
  - { name: api, kind: openai_compatible, base_url: "${origin}/v1", credentials: [{ name: a, api_key: x }] }
  - { name: rack, kind: openai_compatible, base_url: "${origin}/v1", credentials: [{ name: a, api_key: x }], gpu: { price_per_hour_usd: 2, max_concurrency: 4 } }
models:
  - { id: small, provider: api, upstream_model: mock, quality: 0.6, price: { input: 1, cached_input: 0.1, output: 1 } }
  - { id: large, provider: api, upstream_model: mock, quality: 0.95, price: { input: 1000, output: 1000 } }
  - { id: own, provider: rack, upstream_model: mock, quality: 0.1 }
keys:
  - { name: app, secret: app }
  - { name: undated, secret: undated }
`;

const list = async (world, query = "") => (await admin(world, "GET", `/recommendations${query}`)).data;
const ofKind = async (world, kind) => (await list(world)).filter((one) => one.kind === kind);
const decide = (world, { id }, verb, key) => admin(world, "POST", `/recommendations/${id}/${verb}`, undefined, key);

// Resolves with the last status.
async function call(world, key, model, times = 1, content = EASY) {
  const response = await post(
    world,
    "/v1/chat/completions",
    chat(model, { max_tokens: 40, messages: [{ role: "user", content }] }),
    { key },
  );
  await response.text();
  return times > 1 ? call(world, key, model, times - 1, content) : response.status;
}

async function open(build) {
  const world = await openDated(build, configuration);
  await world.startAt("2027-03-01T12:00:00Z");
  for (const [name, budget] of [["idle"], ["forgotten"], ["wide"], ["thrifty", { monthly_usd: 1, daily_usd: 50 }]])
    world[name] = await admin(world, "POST", "/keys", { name, budget });
  await call(world, world.idle.secret, "small");
  for (const day of [16, 17]) {
    await world.startAt(`2027-03-${day}T12:00:00Z`);
    await call(world, world.wide.secret, "small");
  }
  await world.startAt("2027-03-18T12:00:00Z");
  await admin(world, "POST", "/keys", { name: "young" });
  await call(world, world.wide.secret, "small", 100);
  assert.deepEqual(await ofKind(world, "wide_key"), [], "two days of use are too few");
  await call(world, world.thrifty.secret, "large", 6);
  await call(world, "app", "own", 3);
  await eventually(
    async () => (await call(world, "app", "auto")) && (await admin(world, "GET", "/routing/shadow")).compared >= 20,
    "shadows",
    120000,
  );
  await world.startAt("2027-03-20T00:01:00Z");
  return world;
}

const tests = {
  async "idle keys are those that are old enough and made no call"(world) {
    assert.deepEqual((await ofKind(world, "idle_key")).map(({ subject }) => subject).sort(), [
      world.idle.id,
      world.forgotten.id,
    ]);
  },

  async "shadows are no requests that a cheaper model would take over"(world) {
    assert.equal((await ofKind(world, "cheaper_model"))[0].evidence.simple_requests, 6);
  },

  async "every role may look, and an admin applies or dismisses, once"(world) {
    const found = await ofKind(world, "idle_key"),
      [idle, forgotten] = [world.idle, world.forgotten].map(({ id }) => found.find(({ subject }) => subject === id));
    for (const role of ["viewer", "billing", "developer", "admin"]) {
      const { secret } = await admin(world, "POST", "/tokens", { name: `the ${role}`, role }),
        status = role === "admin" ? 200 : 403;
      assert.equal((await admin(world, "GET", "/recommendations", undefined, secret)).http, 200);
      assert.deepEqual(
        [(await decide(world, idle, "apply", secret)).http, (await decide(world, forgotten, "dismiss", secret)).http],
        [status, status],
      );
    }
    assert.deepEqual(
      [await call(world, world.idle.secret, "small"), await call(world, world.forgotten.secret, "small")],
      [401, 200],
    );
    const audited = (await admin(world, "GET", "/audit")).data.filter(({ actor }) =>
      JSON.stringify(actor).includes("the admin"),
    );
    assert.deepEqual(audited.map(({ action }) => action).sort(), [
      "key.update",
      "recommendation.apply",
      "recommendation.dismiss",
    ]);
    assert.equal((await decide(world, forgotten, "apply")).error.code, "already_decided");
    assert.equal((await decide(world, { id: "rec_0" }, "apply")).error.code, "recommendation_not_found");
    assert.equal((await admin(world, "GET", "/recommendations?status=done")).http, 400);
  },

  async "a wide key is narrowed"(world) {
    const [wide, ...others] = await ofKind(world, "wide_key");
    assert.deepEqual(
      [wide.action, others],
      [{ method: "PATCH", path: `/admin/keys/${world.wide.id}`, body: { models: ["small"] } }, []],
    );
    assert.equal((await decide(world, wide, "apply")).status, "applied");
    assert.deepEqual(
      [await call(world, world.wide.secret, "small"), await call(world, world.wide.secret, "large")],
      [200, 403],
    );
  },

  async "a budget that will run out is raised, and its other windows stay"(world) {
    const [budget] = await ofKind(world, "budget_runs_out"),
      { spent_usd, runs_out_at } = budget.evidence;
    const days = (Date.parse(runs_out_at) - Date.parse("2027-03-18")) / 86400e3;
    assert.ok(Math.abs(days - 2 / spent_usd) < 0.5, JSON.stringify(budget));
    await decide(world, budget, "apply");
    const { monthly_usd, daily_usd } = (await admin(world, "GET", `/keys/${world.thrifty.id}`)).budget;
    assert.deepEqual([monthly_usd, daily_usd], [budget.action.body.budget.monthly_usd, 50]);
    assert.equal(await call(world, world.thrifty.secret, "large", Math.ceil(6 / spent_usd) - 5), 200);
  },

  async "a cheaper model that auto has tried needs no trial, and a server is set against the API"(world) {
    const [cheaper] = await ofKind(world, "cheaper_model"),
      [gpu] = await ofKind(world, "gpu_break_even");
    assert.deepEqual([cheaper.subject, cheaper.action, gpu.evidence.monthly_server_usd], ["small large", null, 1440]);
    for (const advice of [cheaper, gpu]) await decide(world, advice, "apply");
    world.config = fs.readFileSync(world.gateway.file, "utf8").replace("hour_usd: 2", "hour_usd: 1.5");
    await world.gateway.reload(world.config);
    await call(world, "app", "large", 5);
  },

  async "prompts that begin alike are found, and those that only end alike are not"(world) {
    const common = "You answer questions about toll roads. ".repeat(200);
    let n = 0;
    const found = await eventually(
      async () => {
        for (const end = n + 50; n < end; n++)
          await Promise.all([
            call(world, world.wide.secret, "small", 1, common + n),
            call(world, "app", "small", 1, n + common),
          ]);
        const all = await ofKind(world, "prompt_cache");
        return all.length && all;
      },
      "enough samples",
      120000,
    );
    assert.deepEqual(
      found.map(({ subject }) => subject),
      [`${world.wide.id} small`],
    );
  },

  async "ids and decisions outlive a restart, and each that was applied tells what it brought"(world) {
    const states = async () => (await list(world)).map(({ id, status, decided_at }) => [id, status, decided_at]),
      before = await states();
    await world.startAt("2027-03-20T06:00:00Z");
    assert.deepEqual(await states(), before);
    const brought = Object.fromEntries(
      (await list(world, "?status=applied")).map(({ kind, outcome }) => [kind, outcome]),
    );
    const { spend_usd } = (await admin(world, "GET", "/spend?by=key")).data.find(({ key }) => key === world.thrifty.id);
    assert.deepEqual(
      [brought.idle_key.value, brought.wide_key.value, brought.gpu_break_even.value, brought.cheaper_model.requests],
      [1, 2, 360, 5],
    );
    assert.ok(
      Math.abs(brought.budget_runs_out.value - (spend_usd - 1)) < 1e-10 && brought.cheaper_model.value > 0,
      JSON.stringify(brought),
    );
  },

  async "of simultaneous decisions on one recommendation, one holds"(world) {
    const keys = await Promise.all(["a", "b", "c"].map((name) => admin(world, "POST", "/keys", { name })));
    await world.startAt("2027-04-10T12:00:00Z");
    await call(world, "app", "small");
    const idle = await ofKind(world, "idle_key");
    for (const key of keys) {
      const advice = idle.find(({ subject }) => subject === key.id);
      const answers = await Promise.all(
        ["dismiss", "apply", "apply", "dismiss"].map((verb) => decide(world, advice, verb)),
      );
      assert.deepEqual(answers.map(({ http }) => http).sort(), [200, 409, 409, 409]);
      assert.equal(
        await call(world, key.secret, "small"),
        answers.some(({ status }) => status === "applied") ? 401 : 200,
      );
    }
  },
};

const clustered = {
  async "a node says that it has only its own receipts, replays those exactly, and judges no key"({
    nodes: [one, other],
  }) {
    await call(other, KEY, "test/rescued-from-500");
    await call(one, KEY, "test/mock", 100);
    const replay = await admin(one, "POST", "/what-if", { config: one.text() }),
      { coverage, data } = await admin(one, "GET", "/recommendations");
    assert.deepEqual(
      [
        replay.coverage.whole,
        replay.coverage.receipts,
        replay.differences,
        coverage.whole,
        coverage.receipts,
        data.map(({ kind }) => kind),
      ],
      [false, 100, [], false, 100, ["cache"]],
    );
  },
};

const visitedAgain = {
  async "a further visit adds the new receipts, and finds what a reading of all receipts finds"(world) {
    const visit = async () => {
      const { coverage, data } = await admin(world, "GET", "/recommendations");
      const repeats = data.find(({ kind, subject }) => kind === "cache" && subject === id);
      return { since: coverage.since, found: [coverage.receipts, data.map((one) => one.id)], repeats };
    };
    const { id } = (await admin(world, "GET", "/keys")).data.find(({ name }) => name === "idle");
    const repeat = (times) => call(world, world.keys.idle, "south/medium", times);
    await repeat(6);
    const first = await visit();
    await repeat(14);
    const second = await visit();
    assert.deepEqual([second.since, second.found[0]], [first.since, first.found[0] + 14]);
    assert.ok(!first.repeats && second.repeats);
    await world.gateway.reload(world.config);
    const whole = await visit();
    assert.notEqual(whole.since, first.since);
    assert.deepEqual([second.found, second.repeats.evidence], [whole.found, whole.repeats.evidence]);

    await decide(world, whole.repeats, "apply?manual=true");
    for (const requests of [3, 6]) {
      await repeat(3);
      assert.equal((await visit()).repeats.outcome.requests, requests);
    }
  },
};

const carried = {
  async "undoing a raise gives a declared team the budget back that it had carried over"(world) {
    const amount = async () => (await admin(world, "GET", "/teams/t")).budget.monthly_usd;
    await world.startAt("2027-03-18T12:00:00Z");
    await admin(world, "POST", "/teams", { id: "t", budget: { monthly_usd: 1 } });
    await call(world, (await admin(world, "POST", "/keys", { name: "k", team: "t" })).secret, "large", 6);
    world.config += "teams: [{ id: t }]\n";
    await world.startAt("2027-03-20T00:01:00Z");
    const [raise] = await ofKind(world, "budget_runs_out");
    assert.equal((await decide(world, raise, "apply")).http, 200);
    assert.ok((await amount()) > 1);
    assert.equal((await decide(world, raise, "undo")).http, 200);
    assert.equal(await amount(), 1);
  },
};

export const suites = [
  { name: "recommendations, carried over", open: (build) => openDated(build, configuration), tests: carried },
  { name: "recommendations, again", open: openWeek, tests: visitedAgain },
  { name: "recommendations", open, tests },
  clusterSuite("recommendations, cluster", {}, clustered),
];
