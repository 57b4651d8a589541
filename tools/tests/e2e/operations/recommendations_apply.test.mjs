// Applying and undoing recommendations, and the weekly run. recommendations.test.mjs has what the rules find.
import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import { clusterSuite } from "../support/cluster_world.mjs";
import { openDated } from "../support/dated_world.mjs";
import {
  AS_ADMIN,
  MASTER_KEY,
  chat,
  eventually,
  freePort,
  post,
  startGateway,
  startMock,
  temporaryFolder,
} from "../support/harness.mjs";
import { EASY, admin } from "../support/mixed_traffic.mjs";

const ODD_NAME = "o'dd: #1 [x]";
const provider = (name, origin) =>
  `  - { name: ${name}, kind: openai_compatible, base_url: "${origin}/v1", credentials: [{ name: a, api_key: upstream-secret }] }`;
const configuration = (origin, lister) => `routing:
  max_latency_ms: 600000   # patient
  breaker: { consecutive_failures: 1000000, min_requests: 1000000 }
providers:
${provider("north", origin)}
${provider("south", origin)}
${provider("far", lister)}
models:
  # The cheap one.
  - { id: small, provider: south, upstream_model: mock, quality: 0.7, price: { input: 1, output: 1 } }
  - { id: large, provider: south, upstream_model: mock, quality: 0.95, price: { input: 100, output: 100 } }
  - id: \${DOWN}
    provider: north   # often down
    upstream_model: mock-status-500
    quality: 0.7
    price: { input: 1, output: 1 }

  # Whatever it lists.
  - id: far/*
    provider: far
    quality: 0.7
    price: { input: "\${PRICE:-1}", output: 1 }
keys:
  - { name: app, secret: app }
  - name: "${ODD_NAME}"
    secret: odd
`;

// A provider that lists one model and fails every call. While `held` is a list, its listings wait there.
async function startLister() {
  const lister = { held: null };
  const server = http.createServer((request, response) => {
    const answer = () =>
      response
        .writeHead(request.method === "GET" ? 200 : 500, { "content-type": "application/json" })
        .end('{"data":[{"id":"lab/one","max_model_len":77000}]}');
    request.resume().on("end", () => (lister.held && request.method === "GET" ? lister.held.push(answer) : answer()));
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  return Object.assign(lister, {
    base: `http://127.0.0.1:${server.address().port}`,
    stop: () => server.close().closeAllConnections(),
  });
}

const list = async (world) => (await admin(world, "GET", "/recommendations")).data;
const decide = (world, { id }, verb, key) => admin(world, "POST", `/recommendations/${id}/${verb}`, undefined, key);
const statusOf = async (world, { id }) => (await list(world)).find((one) => one.id === id)?.status;
const file = (world) => fs.readFileSync(world.gateway.file, "utf8");
const refusal = ({ http: status, error }) => [status, error?.code];

async function find(world, kind, subject) {
  const all = await list(world),
    found = all.find((one) => one.kind === kind && one.subject.split(" ").includes(subject) && one.status === "open");
  assert.ok(found, `no ${kind} for ${subject} in ${all.map((one) => `${one.kind} ${one.subject}`)}`);
  return found;
}

// Resolves with the last status.
async function call(world, key, model, times = 1) {
  const response = await post(
    world,
    "/v1/chat/completions",
    chat(model, { max_tokens: 40, messages: [{ role: "user", content: EASY }] }),
    { key },
  );
  await response.text();
  return times > 1 ? call(world, key, model, times - 1) : response.status;
}

async function open(build) {
  const dataDir = temporaryFolder(),
    mock = await startMock(build),
    lister = await startLister(),
    port = await freePort();
  const world = {
    lister,
    base: `http://127.0.0.1:${port}`,
    config: `listen: [{ address: "127.0.0.1:${port}" }]\nadmin: { master_key: ${MASTER_KEY} }\ndata_dir: ${dataDir}/data\nlog: { access: false }\nshards: 2\n${configuration(mock.base, lister.base)}`,
    start: async (config) => (world.gateway = await startGateway(build, { dataDir, config, env: { DOWN: "down" } })),
    async close() {
      const { code } = await world.gateway.stop().finally(() => Promise.all([mock.stop(), lister.stop()]));
      fs.rmSync(dataDir, { recursive: true, force: true });
      assert.equal(code, 0, world.gateway.child.output().slice(-4000));
    },
  };
  await world.start(world.config);
  world.empty = await admin(world, "GET", "/recommendations");
  world.stored = await admin(world, "POST", "/keys", { name: "stored" });
  world.odd = (await admin(world, "GET", "/keys")).data.find(({ name }) => name === ODD_NAME);
  await Promise.all([
    call(world, world.stored.secret, "small", 30),
    call(world, "odd", "small", 30),
    call(world, "app", "large", 40),
    call(world, "app", "down", 8),
    call(world, "app", "far/lab/one", 8),
  ]);
  return world;
}

// Starts a decision, and resolves once the gateway has stored it as unconfirmed and is about to replace the file.
async function interrupt(world, found, verb) {
  world.lister.held = [];
  const answer = decide(world, found, verb).catch(() => null);
  const { held } = world.lister;
  await eventually(() => held.length, "the reload", 60000);
  world.lister.held = null;
  return { answer, resume: held[0] };
}

const tests = {
  async "without evidence, each type says what is missing"({ empty }) {
    assert.deepEqual(
      empty.missing.map(({ type }) => type),
      ["cost", "performance", "reliability", "usage"],
    );
    for (const { message } of empty.missing) assert.equal(message, "There are no receipts from the last 30 days.");
  },

  async "a stored key gets its old value back, keeps what else was changed, and refuses if the same was"(world) {
    const cache = await find(world, "cache", world.stored.id),
      path = `/keys/${world.stored.id}`,
      before = (await admin(world, "GET", path)).cache;
    assert.deepEqual(
      [cache.type, cache.change],
      [
        "usage",
        {
          in_file: false,
          made: false,
          settings: [{ path: `keys[${world.stored.id}].cache.cache_enabled`, operation: "set", value: true }],
        },
      ],
    );
    assert.deepEqual(refusal(await decide(world, cache, "undo")), [409, "not_decided"]);
    await decide(world, cache, "apply");
    await admin(world, "PATCH", path, { cache: { cache_enabled: false, ttl_seconds: 77 } });
    const refused = await decide(world, cache, "undo");
    assert.deepEqual([...refusal(refused), await statusOf(world, cache)], [409, "setting_changed", "applied"]);
    assert.match(refused.error.message, /\.cache_enabled has been changed since/);
    await admin(world, "PATCH", path, { cache: { cache_enabled: true } });
    assert.deepEqual((await decide(world, cache, "check")).action.body, { cache: { cache_enabled: null } });
    assert.equal((await decide(world, cache, "undo")).status, "open");
    assert.deepEqual((await admin(world, "GET", path)).cache, { ...before, ttl_seconds: 77 });
    assert.deepEqual(
      (await admin(world, "GET", "/audit?limit=2")).data.map(({ action }) => action),
      ["recommendation.undo", "key.update"],
    );
    await decide(world, cache, "dismiss");
    await decide(world, cache, "undo");
    assert.equal(await statusOf(world, cache), "open");
  },

  async "a trial shadows the simple requests until it is undone, and other trials stay"(world) {
    const trial = await find(world, "cheaper_model", "trial"),
      ended = { model: "large", shadow_model: "down", until: "2020-01-01T00:00:00.000000Z" };
    const shadows = async () => (await admin(world, "GET", "/receipts?tag=shadow%3Dtrue")).data.length;
    const { secret } = await admin(world, "POST", "/tokens", { name: "starts trials", role: "admin" });
    assert.deepEqual(
      [trial.quality, (await decide(world, trial, "apply", secret)).status, file(world)],
      ["unverified", "applied", world.config],
    );
    await admin(world, "PATCH", "/routing", { trials: [...(await admin(world, "GET", "/routing")).trials, ended] });
    await call(world, "app", "large", 3);
    await eventually(async () => (await shadows()) === 3, "three shadows", 60000);
    assert.equal((await admin(world, "GET", "/routing/shadow")).agreed, 3);
    await decide(world, trial, "undo", secret);
    assert.deepEqual((await admin(world, "GET", "/routing")).trials, [ended]);
    await call(world, "app", "large", 3);
    assert.equal(await shadows(), 3);
  },

  async "the file gets the lines that the check showed, and nothing else changes"(world) {
    const fallback = await find(world, "fallback", "down"),
      { diff } = await decide(world, fallback, "check");
    assert.deepEqual([diff.match(/^[+-] .*/gm), file(world)], [["+    fallback:", '+      - "small"'], world.config]);
    const answers = await Promise.all([1, 2, 3].map(() => decide(world, fallback, "apply")));
    assert.deepEqual(answers.map((answer) => answer.http).sort(), [200, 409, 409]);
    assert.equal(
      file(world),
      world.config.replace("output: 1 }\n\n", 'output: 1 }\n    fallback:\n      - "small"\n\n'),
    );
    assert.equal(await call(world, "app", "down"), 200);
    assert.deepEqual(
      (await admin(world, "GET", "/audit?limit=3")).data.map(({ action }) => action),
      ["recommendation.apply", "configuration.apply", "recommendation.prepare_apply"],
    );

    const applied = file(world),
      edit = (text) => `# Edited later.\n${text.replace("600000", "500000")}`;
    fs.writeFileSync(world.gateway.file, edit(applied));
    for (const verb of ["check", "undo"])
      assert.deepEqual(refusal(await decide(world, fallback, verb)), [409, "config_changed"], "an edit waits");
    assert.deepEqual([file(world), await statusOf(world, fallback)], [edit(applied), "applied"]);
    await world.gateway.reload(applied.replace('- "small"', "- large"));
    assert.deepEqual(refusal(await decide(world, fallback, "undo")), [409, "setting_changed"]);
    await world.gateway.kill();
    await world.start(edit(applied));
    assert.deepEqual([(await decide(world, fallback, "undo")).status, file(world)], ["open", edit(world.config)]);
    assert.equal(await call(world, "app", "down"), 502);
    await world.gateway.reload(world.config);
  },

  async "a key of the file is found by its name, and a wildcard's model gets an entry that keeps its names"(world) {
    const found = [await find(world, "cache", world.odd.id), await find(world, "fallback", "far/lab/one")];
    for (const one of found) assert.equal((await decide(world, one, "apply")).status, "applied");
    assert.ok(
      file(world).endsWith("    secret: odd\n    cache:\n      cache_enabled: true\n") &&
        file(world).includes('{ input: "${PRICE:-1}", output: 1 }, context_window: 77000, aliases'),
      file(world),
    );
    assert.deepEqual(
      [
        (await admin(world, "GET", `/keys/${world.odd.id}`)).cache.cache_enabled,
        await call(world, "app", "lab/one"),
        await call(world, "app", "one"),
      ],
      [true, 200, 200],
    );
    for (const one of found) await decide(world, one, "undo");
    assert.equal(file(world), world.config);
  },

  async "only an owner changes the file, and a read-only one is left to the operator"(world) {
    const fallback = await find(world, "fallback", "down"),
      { secret } = await admin(world, "POST", "/tokens", { name: "no owner", role: "admin" });
    for (const verb of ["check", "apply"])
      assert.deepEqual(refusal(await decide(world, fallback, verb, secret)), [403, "role_missing"]);
    await decide(world, fallback, "apply");
    assert.deepEqual(refusal(await decide(world, fallback, "undo", secret)), [403, "role_missing"]);
    await decide(world, fallback, "undo");
    fs.chmodSync(world.gateway.file, 0o400);
    assert.deepEqual(
      [...refusal(await decide(world, fallback, "apply")), await statusOf(world, fallback)],
      [409, "config_read_only", "open"],
    );
    assert.equal((await decide(world, fallback, "apply?manual=yes")).http, 400);
    const marked = await decide(world, fallback, "apply?manual=true", secret);
    assert.deepEqual(
      [marked.status, marked.change.made, (await decide(world, fallback, "undo", secret)).status],
      ["applied", false, "open"],
    );
    fs.chmodSync(world.gateway.file, 0o600);
    assert.equal(file(world), world.config);
  },

  async "a trial that cannot be applied to the file is refused, and one that it has is only marked"(world) {
    const declared = world.config.replace(
      "routing:\n",
      "routing:\n  trials:\n    - { model: down, shadow_model: small }\n",
    );
    await world.gateway.reload(declared);
    const trial = await find(world, "cheaper_model", "trial"),
      { secret } = await admin(world, "POST", "/tokens", { name: "marks", role: "admin" });
    const isRefused = async (code, key) => {
      const before = file(world),
        [, refused] = refusal(await decide(world, trial, "apply", key));
      assert.deepEqual([refused, await statusOf(world, trial), file(world)], [code, "open", before]);
    };
    const onlyMarks = async (why) => {
      const before = file(world),
        marked = await decide(world, trial, "apply");
      assert.deepEqual(
        [marked.http, marked.change?.made, await statusOf(world, trial), file(world)],
        [200, false, "applied", before],
      );
      assert.match(marked.not_changed, new RegExp(`^Nothing was changed.*${why}`, "s"));
      assert.deepEqual([(await decide(world, trial, "undo")).status, file(world)], ["open", before]);
    };
    await isRefused("role_missing", secret);
    fs.chmodSync(world.gateway.file, 0o400);
    await isRefused("config_read_only");
    fs.chmodSync(world.gateway.file, 0o600);
    fs.writeFileSync(world.gateway.file, declared);
    const made = await decide(world, trial, "apply"),
      byHand = file(world);
    assert.deepEqual(
      [made.change.made, made.not_changed, (await decide(world, trial, "undo")).status],
      [true, undefined, "open"],
    );
    fs.writeFileSync(world.gateway.file, byHand);
    await onlyMarks("has the change already");
    await world.gateway.reload(
      world.config.replace("routing:\n", "routing:\n  rules: [{ when: { model: large }, use: { model: small } }]\n"),
    );
    await onlyMarks("rule names large already");
    await world.gateway.reload(world.config);
  },

  async "no model is proposed that a key may not use, even if that key has made no request"(world) {
    const { id } = await admin(world, "POST", "/keys", { name: "large alone", models: ["large"] });
    assert.deepEqual(
      (await list(world)).filter(({ kind }) => kind === "cheaper_model"),
      [],
    );
    await admin(world, "PATCH", `/keys/${id}`, { models: ["down"] });
    await find(world, "cheaper_model", "trial");
  },

  async "a trial sends nothing to a model that the key may not use"(world) {
    const trial = await find(world, "cheaper_model", "trial");
    const shadows = async (key) =>
      (await admin(world, "GET", "/receipts?tag=shadow%3Dtrue")).data.filter(({ key_id }) => key_id === key.id);
    await decide(world, trial, "apply");
    const key = await admin(world, "POST", "/keys", { name: "comes later", models: ["large"] });
    assert.equal(await call(world, key.secret, "large"), 200);
    await eventually(async () => (await shadows(key)).length, "the shadow's receipt", 60000);
    assert.deepEqual(
      (await shadows(key)).map(({ status }) => status),
      [403],
    );
    await admin(world, "PATCH", `/keys/${key.id}`, { disabled: true });
    await decide(world, trial, "undo");
  },

  async "a wildcard's model gets no entry that would let auto choose it"(world) {
    const unrated = world.config.replace("far\n    quality: 0.7\n", "far\n");
    await world.gateway.reload(unrated);
    const found = await find(world, "fallback", "far/lab/one");
    await decide(world, found, "apply");
    const model = (await admin(world, "GET", "/models")).data.find(({ id }) => id === "far/lab/one");
    assert.deepEqual([model.from_wildcard, model.by_name_only], [false, true]);
    await decide(world, found, "undo");
    assert.equal(file(world), unrated);
    await world.gateway.reload(world.config);
  },

  async "a file with a byte order mark, CRLF and no last line break gets the same bytes back"(world) {
    const saved = `\ufeff# Café\n${world.config.trimEnd()}`.replaceAll("\n", "\r\n");
    await world.gateway.reload(saved);
    const found = [
      await find(world, "cache", world.odd.id),
      await find(world, "fallback", "far/lab/one"),
      await find(world, "fallback", "down"),
    ];
    for (const one of found) assert.equal((await decide(world, one, "apply")).change?.made, true);
    assert.doesNotMatch(file(world), /[^\r]\n/);
    for (const one of found) await decide(world, one, "undo");
    assert.equal(file(world), saved);
    await world.gateway.reload(world.config);
  },

  async "a file that has a mistake, or that is edited during the click, stays as it is"(world) {
    const fallback = await find(world, "fallback", "down"),
      wrong = `${world.config}colour: red\n`,
      edited = `${world.config}# Just now.\n`;
    fs.writeFileSync(world.gateway.file, wrong);
    assert.deepEqual(
      [...refusal(await decide(world, fallback, "apply")), file(world)],
      [400, "invalid_configuration", wrong],
    );
    fs.writeFileSync(world.gateway.file, world.config);
    const { answer, resume } = await interrupt(world, fallback, "apply");
    fs.writeFileSync(world.gateway.file, edited);
    resume();
    assert.deepEqual(
      [...refusal(await answer), file(world), await statusOf(world, fallback)],
      [409, "config_changed", edited, "open"],
    );
    fs.writeFileSync(world.gateway.file, world.config);
  },

  async "after a crash, a recommendation is applied exactly if the file has its change"(world) {
    const fallback = await find(world, "fallback", "down");
    for (const [verb, before, after] of [
      ["apply", "open", "applied"],
      ["undo", "applied", "open"],
    ]) {
      await interrupt(world, fallback, verb);
      await world.gateway.kill();
      const draft = fs.readFileSync(`${world.gateway.file}.tollgate-draft`, "utf8");
      await world.start(file(world));
      assert.equal(await statusOf(world, fallback), before);
      await world.gateway.kill();
      await world.start(draft); // as if the crash had come just after the file was replaced
      assert.equal(await statusOf(world, fallback), after);
    }
    assert.equal(file(world), world.config);
  },
};

const weekly = {
  async "the run comes a day after the first receipt and then weekly, whatever restarts there are"(world) {
    const status = async () => (await admin(world, "GET", "/status")).recommendations;
    const ranOn = (day) =>
      eventually(async () => (await status()).weekly_run_at?.startsWith(day), `a run on ${day}`, 60000);
    // The gateway looks whether a run is due a quarter of a second after its start.
    const staysAt = async (time) => {
      await world.startAt(time);
      await eventually(async () => (await admin(world, "GET", "/status")).uptime_s >= 1, "a second", 60000);
      return status();
    };
    await world.startAt("2027-03-01T12:00:00Z");
    await call(world, "app", "large", 40);
    assert.deepEqual(await staysAt("2027-03-02T11:00:00Z"), { open: 0, weekly_run_at: null });
    await world.startAt("2027-03-02T13:00:00Z");
    await ranOn("2027-03-02");
    const first = await status(),
      metrics = await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text();
    assert.match(metrics, /^tollgate_recommendations_open\{type="cost"\} 1$/m);
    await eventually(
      () => new RegExp(`there are recommendations.*open\\W+${first.open}`).test(world.gateway.child.output()),
      "the log line",
      60000,
    );
    assert.deepEqual(await staysAt("2027-03-09T12:00:00Z"), first);
    await decide(world, await find(world, "cheaper_model", "trial"), "dismiss");
    await eventually(async () => (await status()).open === first.open - 1, "one fewer", 60000);
    await world.startAt("2027-03-09T14:00:00Z");
    await ranOn("2027-03-09");
    await world.startAt("2027-03-05T12:00:00Z"); // the clock is set back
    await ranOn("2027-03-05");
  },
};

const clustered = {
  async "a change through the admin API reaches the other node, and so does its undo"({ nodes: [one, other] }) {
    const { id, secret } = await admin(one, "POST", "/keys", { name: "repeats" });
    const enabled = async () => (await admin(other, "GET", `/keys/${id}`)).cache.cache_enabled;
    await call(one, secret, "test/mock", 30);
    const cache = await find(one, "cache", id);
    assert.deepEqual([(await decide(one, cache, "apply")).unconfirmed, await enabled()], [[], true]);
    assert.deepEqual([(await decide(one, cache, "undo")).unconfirmed, await enabled()], [[], null]);
  },
};

const openWeekly = (build) =>
  openDated(build, (origin) => configuration(origin, origin).replace(/ {2}- id: \$[^]*keys:/, "keys:"));

export const suites = [
  { name: "recommendations, applying", open, tests },
  { name: "recommendations, weekly", open: openWeekly, tests: weekly },
  clusterSuite("recommendations, applying in a cluster", {}, clustered),
];
