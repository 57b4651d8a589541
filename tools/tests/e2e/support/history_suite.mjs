// ClickHouse as the history: it answers as the nodes do, and they answer whenever it cannot. SEED repeats a run's draws.
import assert from "node:assert/strict";
import channels from "node:diagnostics_channel";
import fs from "node:fs";
import path from "node:path";
import { furnished, walk } from "./bounds_walk.mjs";
import { openAlone } from "./bounds_world.mjs";
import { withCluster } from "./cluster_world.mjs";
import {
  KEY,
  MASTER_KEY,
  chat,
  freePort,
  post,
  run,
  startGateway,
  startMock,
  temporaryFolder,
  until,
} from "./harness.mjs";
import { startIssuer } from "./issuers.mjs";
import { admin, mixedConfiguration, sendMixedTraffic } from "./mixed_traffic.mjs";
import { ownClock } from "../../faults/host.mjs";
import { TABLE, answersFrom, get, openWarehouse } from "../../engines/warehouse.mjs";

const SEED = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
let state = SEED;
const pick = (list) => list[((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) >>> 12) % list.length];

// How many calls the comparison makes at each of TIMES, how many queries it draws, and in how many filters of one query it tries a hostile text.
// `make test-engines` runs the thorough one.
export const QUICK = { calls: 40, queries: 50, filtersAQuery: Infinity };
export const THOROUGH = { calls: 200, queries: 400, filtersAQuery: 1 };

const HOSTILE = [
  "'",
  "\\",
  "\\'",
  "' OR '1'='1",
  "'); DROP TABLE tollgate_receipts; --",
  "{p0:String}",
  "$",
  "%",
  "%27",
  "\\N",
  "a\tb\nc",
  "\0",
  "&param_p0=41",
  'é"`',
  "",
];
const FILTERS = {
  key: (r) => r.key_id,
  workspace: (r) => r.workspace,
  team: (r) => r.team,
  user: (r) => r.user,
  run: (r) => r.run,
  project: (r) => r.endpoint?.split("/")[0],
  endpoint: (r) => r.endpoint,
  model: (r) => r.execution.model,
  provider: (r) => r.execution.provider,
  credential: ({ execution: { provider, credential } }) =>
    credential && pick([credential, `${provider}/${credential}`]),
  requested_model: (r) => r.routing.requested_model,
  api: (r) => r.api,
  tag: (r) => pick([...Object.entries(r.tags), []]).join("="),
  error_code: (r) => r.error?.code,
  agent: (r) => r.client.agent,
  address: (r) => r.client.address,
  personal_key: (r) => r.personal_key_id,
  external_id: (r) => r.external_id,
  prompt_cache_miss: (r) => r.prompt_cache.miss,
  guardrail: (r) => pick([...Object.keys(r.guardrails.redactions), Object.keys(r.guardrails.redactions).join(",")]),
};
const OTHER_FILTERS = {
  cache: (r) => r.cache.status ?? "hit",
  fallback: (r) => r.fallback.used,
  status: (r) => pick([r.status, `${`${r.status}`[0]}xx`]),
  min_latency_ms: (r) => r.execution.latency_ms,
  min_cost_usd: (r) => r.cost.total_usd.toFixed(9),
  since: (r) => r.timestamp,
  until: (r) => r.timestamp,
};
const SUMS = [
  "key",
  "workspace",
  "team",
  "user",
  "run",
  "project",
  "endpoint",
  "model",
  "provider",
  "tag",
  "error_code",
  "day",
];
const GROUPS = [
  ...SUMS,
  "api",
  "cache",
  "fallback",
  "status",
  "status_class",
  "guardrail",
  "hour",
  "minute",
  "agent",
  "address",
  "personal_key",
  "prompt_cache_miss",
  "credential",
  "requested_model",
];
const ZONES = [undefined, "UTC", "Asia/Kolkata", "America/Los_Angeles", "Europe/Berlin", "Pacific/Auckland"];
// They lie around two ends of months, and a change of Berlin's clocks.
const TIMES = [
  "2026-02-27T12:00:00Z",
  "2026-02-28T20:00:00Z",
  "2026-03-01T03:00:00Z",
  "2026-03-29T01:30:00Z",
  "2026-03-31T22:30:00Z",
];
const DAYS = TIMES.map((time) => time.slice(0, 10));

const urlOf = (route, query) =>
  `${route}?${Object.entries(query)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
    .join("&")}`;
const moveTo = (clock, time) => clock.set(Math.round((Date.parse(time) - Date.now()) / 1000));
const linesOf = ({ text }) => text.split("\n").slice(0, -1);

async function call(node, key = KEY, headers = {}, body = chat("small")) {
  const reply = await post(node, "/v1/chat/completions", body, { key, headers });
  await reply.text();
  return reply.headers.get("x-request-id");
}

// A gateway with a clock of its own. `use(sinks)` reloads it.
async function withGateway(build, house, body) {
  const clock = ownClock(),
    dataDir = temporaryFolder(),
    mock = await startMock(build),
    issuer = await startIssuer(),
    port = await freePort();
  assert.ok(clock.env, clock.why);
  const config = (sinks) => `listen: [{ address: "127.0.0.1:${port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${dataDir}/data
shards: 1
drain_timeout_ms: 200
receipt_sinks: ${JSON.stringify(sinks)}
identity: { issuers: [{ issuer: "${issuer.url}", audience: tollgate, name_claim: name, keys: [{ claim: groups, value: all, key: people }] }] }
${mixedConfiguration(mock.base).replace("name: north,", "$& region: eu,").replace("name: south,", "$& region: us,")}  - { name: people, secret: people, team: shared }
  - { name: guarded, secret: guarded, workspace: guests, guardrails: { pii_detection_enabled: true } }
`;
  const world = { port, base: `http://127.0.0.1:${port}`, house, issuer };
  world.passTo = async (time) => {
    moveTo(clock, time);
    await until(
      async () => Date.parse((await fetch(`${world.base}/healthz`)).headers.get("date")) > Date.parse(time) - 2000,
      "the gateway's clock steps",
    );
  };
  world.use = async (sinks) => {
    const before = house.statements.length;
    await world.gateway.reload(config(sinks));
    await until(
      () => !Object.keys(sinks).length || house.statements.slice(before).some((sql) => sql.startsWith("CREATE")),
      "the new sink starts",
    );
  };
  world.restart = async () => {
    await world.gateway.stop();
    world.gateway = await startGateway(build, { dataDir, config: config(house.sinks()), env: clock.env });
  };
  try {
    moveTo(clock, TIMES[0]);
    world.gateway = await startGateway(build, { dataDir, config: config(house.sinks()), env: clock.env });
    await answersFrom(world, "clickhouse");
    await body(world);
    assert.equal((await world.gateway.stop()).code, 0, world.gateway.child.output().slice(-4000));
  } finally {
    await Promise.all([world.gateway?.kill(), mock.stop(), issuer.close()]);
    clock.close();
    fs.rmSync(dataDir, { recursive: true, force: true });
  }
}

// ---- drawn receipts and drawn queries ----

async function drawReceipts(world, calls) {
  for (const time of TIMES) {
    await world.passTo(time);
    await sendMixedTraffic(world, { seed: SEED + Date.parse(time) / 1000, calls, clients: 8 });
    for (let i = 0; i < 30; i++) {
      const sub = pick(["ada", "bo", "cy"]),
        now = Date.parse(time) / 1000,
        content = pick(["Hi", "I am ada@example.com", "ada@example.com, 4111 1111 1111 1111"]);
      const person = await world.issuer.token({
        sub,
        name: `${sub}, "the" O'Great`,
        groups: ["all"],
        iat: now - 60,
        nbf: now - 60,
        exp: now + 3600,
      });
      const headers = {
        "x-gateway-run": pick(["r1", "r2"]),
        "x-client-request-id": pick(["a", "it's"]),
        "x-gateway-tags": pick(["job=a,site=x", "site=y,job=b,odd=it's", "site=x", "odd=a\\b"]),
        "user-agent": pick(["claude-cli/2.0", "');DROP", "=1+1"]),
      };
      await call(
        world,
        pick([person, "guarded", "free"]),
        pick([headers, headers, {}]),
        chat("small", { messages: [{ role: "user", content }] }),
      );
    }
  }
  await until(async () => !(await get(world, "/admin/calls")).json.data.length, "the last call ends");
  await world.use({});
  return linesOf(await get(world, "/admin/receipts?format=jsonl")).map((line) => JSON.parse(line));
}

function drawQuery(receipts) {
  const like = pick(receipts),
    filters = Object.entries({ ...FILTERS, ...OTHER_FILTERS });
  const filter = Object.fromEntries(
    Array.from({ length: pick([0, 1, 1, 2, 3]) }, () => pick(filters)).map(([name, of]) => [name, of(like) ?? ""]),
  );
  const groups = {
    by: pick(GROUPS),
    then: pick([undefined, pick(GROUPS)]),
    time_zone: pick(ZONES),
    limit: pick([undefined, 3]),
    ...filter,
  };
  const days = {
    by: pick(SUMS),
    from: pick(DAYS),
    to: pick([undefined, ...DAYS.slice(2)]),
    limit: pick([undefined, undefined, 2]),
  };
  return pick([
    () => urlOf("/admin/receipts", { ...filter, format: pick(["csv", "jsonl"]) }),
    () => urlOf("/admin/receipts", { ...filter, limit: pick([97, 1000]) }),
    () =>
      urlOf("/admin/receipts/histogram", {
        ...filter,
        since: pick(DAYS),
        until: "2026-04-01",
        step_seconds: pick([undefined, 3600, 99999]),
      }),
    () => urlOf("/admin/receipts/latency", { ...groups, buckets: pick([undefined, true]) }),
    () => urlOf("/admin/spend/breakdown", { ...groups, format: pick(["json", "csv"]) }),
    () => urlOf("/admin/spend", { ...days, format: pick(["json", "json", "csv", "jsonl"]) }),
    () => urlOf("/admin/usage", { ...days, format: pick(["csv", "jsonl"]) }),
    () =>
      urlOf("/admin/statement", {
        month: pick(["2026-03", "2026-03", "2026-04"]),
        time_zone: pick(ZONES),
        format: pick(["csv", "jsonl"]),
        ...pick([
          { by: "team" },
          { by: "key" },
          { by: "workspace" },
          { by: "tag", tag: pick(["job", "site", "none"]) },
        ]),
      }),
    () => `/admin/receipts/${like.request_id}`,
  ])();
}

// A whole list, page by page. Receipts of the same microsecond may come in any order.
async function readAll(world, target, key, source) {
  const first = await get(world, target, key),
    isList = /^\/(admin\/receipts|v1\/me\/calls)\?/.test(target);
  const expectSource = (answer) =>
    assert.deepEqual([answer.status, answer.source], [200, source], `${target} ${answer.text.slice(0, 300)}`);
  if (first.status === 404 && /receipts\/req_/.test(target)) return first.json.error.code;
  expectSource(first);
  if (!isList) return first.text;
  const rows = first.json ? first.json.data.map((row) => JSON.stringify(row)) : linesOf(first);
  for (let page = first; page.json?.next_cursor; rows.push(...page.json.data.map((row) => JSON.stringify(row))))
    expectSource((page = await get(world, `${target}&cursor=${page.json.next_cursor}`, key)));
  return { times: rows.map((row) => row.match(/2026-\S{21}Z/)?.[0]), rows: rows.toSorted() };
}

async function expectSameAnswers(world, { calls, queries, filtersAQuery }) {
  const { house } = world,
    receipts = await drawReceipts(world, calls);
  for (const has of [
    (r) => r.user_name,
    (r) => r.run,
    (r) => r.guardrails.redactions.email,
    (r) => r.tags.odd,
    (r) => r.fallback.used,
    (r) => r.endpoint,
    (r) => r.execution.ttft_ms,
  ])
    assert.ok(receipts.some(has), `no receipt with ${has}`);
  assert.deepEqual([...new Set(receipts.map(({ timestamp }) => timestamp.slice(0, 10)))].sort(), DAYS);
  await world.use(house.sinks());
  await house.holds(receipts.length);
  await house.sql(`SYSTEM STOP MERGES ${TABLE}`);
  const [{ rows }] = await house.sql(`SELECT count() AS rows FROM ${TABLE}`);
  await world.use({ again: house.sinks({ batch_bytes: 500000 }).warehouse }); // a new name sends doubles of all
  await house.holds(rows + receipts.length, "");
  await answersFrom(world, "clickhouse");
  for (const person of ["ada", "bo"])
    await admin(world, "PATCH", `/people/${person}`, { budget: { daily_usd: 1, weekly_usd: 2, monthly_usd: 3 } });

  const tokenOf = async (bounds) =>
    (await admin(world, "POST", "/tokens", { name: "lead", role: "admin", ...bounds })).secret;
  const keys = [
    MASTER_KEY,
    MASTER_KEY,
    await tokenOf({ teams: ["shared"] }),
    await tokenOf({ workspaces: ["guests"] }),
  ];
  const asks = Array.from({ length: queries }, () => [drawQuery(receipts), pick(keys)]);
  for (const key of new Set(keys))
    for (const target of ["/admin/receipts?format=csv", "/admin/statement?month=2026-03&by=key"])
      asks.push([target, key]);
  for (const key of new Set(keys))
    for (const target of [
      "people?order=used",
      "people?team=shared&search=o'g",
      "statement?month=2026-03&by=user",
      "statement?month=2026-03&by=user&then=model&time_zone=Asia/Kolkata",
      ...["model", "user", "provider", "credential", "requested_model"].flatMap((then) => [
        `statement?month=2026-03&then=${then}`,
        `statement?month=2026-03&by=tag&tag=job&then=${then}`,
      ]),
      `spend?by=model&team=shared&user=ada&from=${DAYS[1]}`,
    ])
      asks.push([`/admin/${target}`, key]);
  for (const target of ["people/ada", `people?team=${encodeURIComponent(HOSTILE[4])}`])
    asks.push([`/admin/${target}`, MASTER_KEY]);
  for (const text of HOSTILE) {
    for (const filters = Object.keys(FILTERS).map((name) => [name, text]); filters.length;)
      asks.push([
        urlOf(
          pick(["/admin/receipts", "/admin/spend/breakdown"]),
          Object.fromEntries(filters.splice(0, filtersAQuery)),
        ),
        pick(keys),
      ]);
    if (text) asks.push([urlOf("/admin/statement", { month: "2026-03", by: "tag", tag: text }), MASTER_KEY]);
  }
  for (const key of ["free", "member", "cached"])
    for (const target of [
      ...["model", "day", "hour"].map((by) => `spend?by=${by}&time_zone=Asia/Kolkata`),
      "calls?since=2026-03-31",
    ])
      asks.push([`/v1/me/${target}`, key]);
  for (let i = 0; i < 10; i++) asks.push([`/v1/receipts/${pick(receipts).request_id}`, "guest"]);

  const answers = [];
  for (const [target, key] of asks) answers.push(await readAll(world, target, key, "clickhouse"));
  await world.use({});
  for (const [i, [target, key]] of asks.entries())
    assert.deepEqual(answers[i], await readAll(world, target, key, null), target);
  assert.deepEqual(
    [house.errors, house.statements.filter((sql) => /DROP|OR '1'|é|Kolkata|guests/.test(sql))],
    [[], []],
  );
}

// ---- when the nodes answer ----

const SUM = `/admin/spend?by=key&from=${DAYS[0]}`;
const isQuery = (statement) => /^SELECT (?!max\(block)/.test(statement);

async function expectFrom(node, source, targets, key) {
  const answers = [];
  for (const target of targets) {
    answers.push(await get(node, target, key));
    assert.deepEqual([answers.at(-1).status, answers.at(-1).source], [200, source], target);
  }
  return answers.map(({ text }) => text);
}

async function expectFallbacks(world) {
  const { house } = world,
    id = await call(world, "free");
  const targets = [
    SUM,
    `${SUM}&format=csv`,
    "/admin/receipts",
    "/admin/receipts?format=csv",
    `/admin/receipts/${id}`,
    "/admin/receipts/latency",
    "/admin/people",
  ];
  await house.holds(1);
  await answersFrom(world, "clickhouse");
  const answers = await expectFrom(world, "clickhouse", targets);
  await expectFrom(world, "nodes", [
    "/admin/spend",
    "/admin/spend?from=2026-02-26",
    "/admin/statement?month=2026-02",
    "/admin/spend/breakdown?since=2026-02-26",
  ]);
  await expectFrom(world, null, [`/admin/receipts/${id}/explain`, "/admin/budgets"]);

  for (const fail of [
    (response) => response.writeHead(500).end("Code: 241. Secret"),
    (response) => response.destroy(),
    (response) => response.end("\x7f<html>"),
  ]) {
    house.intercept = (_, statement, response) =>
      isQuery(statement) && !statement.includes("_progress") && fail(response);
    assert.deepEqual(await expectFrom(world, "nodes", targets), answers);
  }
  assert.match(world.gateway.child.output(), /status 500, ClickHouse's code 241"/);

  // Queries that hang hold up neither a call nor a further query, and outlast a reload.
  const hanging = [];
  house.intercept = (_, statement, response) => isQuery(statement) && hanging.push(response);
  const waiting = Array.from({ length: 32 }, () => get(world, SUM));
  await until(() => hanging.length === 32, "32 queries hang");
  assert.deepEqual(await expectFrom(world, "nodes", targets), answers);
  await call(world, "free");
  await world.use(house.sinks({ timeout_ms: 1500 }));
  for (const response of hanging.splice(0)) response.writeHead(503).end();
  for (const { status, source } of await Promise.all(waiting)) assert.deepEqual([status, source], [200, "nodes"]);
  await until(async () => (await expectFrom(world, "nodes", [SUM])) && hanging.length, "a query times out");

  house.intercept = null;
  await world.use(house.sinks());
  await house.holds(2);
  await answersFrom(world, "clickhouse");
  const { next_cursor } = (await get(world, "/admin/receipts?limit=1")).json;
  await house.sql(`DELETE FROM ${TABLE} WHERE request_id = '${id}'`);
  assert.deepEqual(await expectFrom(world, "nodes", [`/admin/receipts/${id}`]), [answers[4]]);
  house.intercept = (_, statement, response) => isQuery(statement) && response.destroy();
  assert.deepEqual(await expectFrom(world, "nodes", [`/admin/receipts?cursor=${next_cursor}`]), [answers[2]]);

  // The gateway stops without waiting for a query that hangs.
  await world.use(house.sinks({ timeout_ms: 86400000 }));
  hanging.length = 0;
  house.intercept = (_, statement, response) => isQuery(statement) && hanging.push(response);
  await until(() => {
    get(world, SUM).catch(() => {});
    return hanging.length;
  }, "a query hangs");
}

async function expectResidency(world) {
  const { house } = world,
    secrets = {};
  const make = async (target, body) => assert.equal((await admin(world, "POST", target, body)).http, 201);
  await world.use(house.sinks({ region: "eu-west" }));
  for (const region of ["eu", "us"]) {
    await make("/workspaces", { id: region, residency: region });
    secrets[region] = (await admin(world, "POST", "/keys", { name: region, workspace: region })).secret;
  }
  const [, withheld] = [await call(world, secrets.eu), await call(world, secrets.us), await call(world, "free")];
  await house.holds(2);
  await answersFrom(world, "nodes");
  assert.deepEqual(await house.sql(`SELECT workspace FROM ${TABLE} ORDER BY workspace`), [
    { workspace: "default" },
    { workspace: "eu" },
  ]);
  await expectFrom(world, "clickhouse", ["/admin/receipts?workspace=eu"]);
  await expectFrom(world, "clickhouse", ["/v1/me/calls"], secrets.eu);
  for (const text of await expectFrom(world, "nodes", [
    "/admin/receipts",
    "/admin/receipts?workspace=us",
    `/admin/receipts/${withheld}`,
  ]))
    assert.ok(text.includes(withheld));
  await expectFrom(world, "nodes", [`/v1/me/spend?since=${DAYS[0]}`], secrets.us);

  await world.use(house.sinks({ table: "nowhere" })); // the same name, and yet it starts at the oldest receipt
  await answersFrom(world, "clickhouse", "/admin/receipts?workspace=default");
  assert.deepEqual(await house.sql("SELECT workspace FROM nowhere"), [{ workspace: "default" }]);
}

async function expectDeletedWithheld(world) {
  const { house } = world;
  await world.use({});
  await admin(world, "POST", "/workspaces", { id: "gone", residency: "eu" });
  const key = await admin(world, "POST", "/keys", { name: "gone", workspace: "gone" }),
    [id] = [await call(world, key.secret), await call(world, "free")];
  await admin(world, "DELETE", `/keys/${key.id}`);
  assert.ok((await admin(world, "DELETE", "/workspaces/gone?force=true")).http < 300);
  await world.restart();
  await house.holds(1);
  await answersFrom(world, "clickhouse", "/admin/receipts?workspace=default");
  assert.deepEqual(await house.sql(`SELECT DISTINCT workspace FROM ${TABLE}`), [{ workspace: "default" }]);
  assert.ok((await expectFrom(world, "nodes", ["/admin/receipts"]))[0].includes(id));
}

// No request of the gateway fails meanwhile, as when another node is the first to create dropped tables anew.
async function expectRefilled(world) {
  const { house } = world,
    tables = [TABLE, `${TABLE}_progress`],
    reported = async () => (await house.sql(`SELECT max(block) AS block FROM ${tables[1]}`))[0].block;
  const callAndReport = async () => {
    const before = await reported();
    await call(world, "free");
    await until(async () => (await reported()) > before, "the receipt is reported");
  };
  await callAndReport();
  for (const table of tables) await house.sql(`CREATE TABLE ${table}_backup CLONE AS ${table}`);
  await callAndReport();
  for (const table of tables) await house.sql(`EXCHANGE TABLES ${table} AND ${table}_backup`);
  await house.holds(2);
}

// The running totals still have what expired before the table got it, although the table has older receipts.
async function expectExpiryNoticed(world) {
  await world.use({});
  assert.equal((await admin(world, "POST", "/workspaces", { id: "brief", retention: { receipts_days: 5 } })).http, 201);
  const { secret } = await admin(world, "POST", "/keys", { name: "brief", workspace: "brief" });
  const [, expired] = [await call(world, "free"), await call(world, secret)];
  await world.passTo(TIMES[2]);
  await call(world, "free");
  await admin(world, "PATCH", "/workspaces/brief", { retention: { receipts_days: 1 } });
  const swept = await admin(world, "POST", `/retention/sweep?confirm_date=${DAYS[2]}`, {});
  assert.equal(swept.http, 200, JSON.stringify(swept));
  await until(async () => (await get(world, `/admin/receipts/${expired}`)).status === 404, "a receipt expires");
  await world.use(world.house.sinks());
  await answersFrom(world, "clickhouse", `/admin/spend?from=${DAYS[2]}`);
  assert.equal(JSON.parse(await expectFrom(world, "nodes", [SUM])).total.requests, 3);
}

// ---- a cluster ----

async function expectSurvival(cluster, house) {
  const [survivor, ...lost] = cluster.nodes,
    ids = [],
    statement = "/admin/statement?month=2026-03&by=key&time_zone=America/Los_Angeles";
  for (const node of cluster.nodes) for (let i = 0; i < 20; i++) ids.push(await call(node, KEY, {}, chat("test/mock")));
  await house.holds(ids.length);
  await answersFrom(survivor, "clickhouse", statement);
  const targets = [statement, "/admin/spend/breakdown?by=model", ...ids.map((id) => `/admin/receipts/${id}`)];
  const answers = await expectFrom(survivor, "clickhouse", targets),
    page = (await get(survivor, "/admin/receipts?limit=50")).json;
  assert.match(answers[0], /,60,\d+,\d+,0\.\d+,/);
  await expectFrom(survivor, "nodes", ["/admin/receipts?node=n2"]);

  house.intercept = (target, _, response) => target.startsWith("/n3") && response.destroy();
  await answersFrom(survivor, "nodes");
  const [ofNodes, breakdown] = await expectFrom(survivor, "nodes", targets.slice(0, 2));
  assert.deepEqual([ofNodes, JSON.parse(breakdown)], [answers[0], JSON.parse(answers[1])]);
  await expectFrom(survivor, "nodes", ["/v1/me/calls"], KEY);
  const rest = (await get(survivor, `/admin/receipts?cursor=${page.next_cursor}`)).json,
    { next_cursor } = (await get(survivor, "/admin/receipts?limit=5")).json;
  assert.deepEqual(
    [...new Set([...page.data, ...rest.data].map(({ request_id }) => request_id))].sort(),
    ids.toSorted(),
  );

  for (const node of lost) {
    await node.kill();
    fs.rmSync(node.store, { recursive: true });
  }
  await until(
    async () => (await survivor.status()).members.filter((member) => member.state === "dead").length === 2,
    "two nodes count as dead",
  );
  await answersFrom(survivor, "clickhouse");
  assert.deepEqual(await expectFrom(survivor, "clickhouse", targets), answers);
  await expectFrom(survivor, "nodes", [`/admin/receipts?cursor=${next_cursor}`]);
}

// A row of 1970 lets the table answer the walk's sums over all time.
async function walkWithTable(build, house) {
  const world = await furnished(openAlone)(build),
    sources = {};
  const note = ({ request, response: { statusCode, headers } }) => {
    if (statusCode === 200 && /^\/admin\/(receipts(\?|$|\/[hl])|spend|usage|statement)/.test(request.path))
      (sources[headers["x-gateway-source"]] ??= []).push(request.path);
  };
  try {
    await world.reload({ receipt_sinks: house.sinks() });
    await answersFrom(world, "clickhouse");
    await house.sql(`INSERT INTO ${TABLE} (request_id, timestamp, workspace) VALUES ('req_0', 1, 'foreign-space')`);
    channels.subscribe("http.client.response.finish", note);
    for (const kind of ["teams", "workspaces"]) await walk(world, kind);
    assert.deepEqual(Object.keys(sources), ["clickhouse"], `${sources.nodes}`);
  } finally {
    channels.unsubscribe("http.client.response.finish", note);
    await world.close();
  }
}

const withHouse =
  (test) =>
  async ({ build, house }) => {
    await house.reset();
    try {
      await test(build, house);
    } catch (error) {
      console.log(house.errors.slice(0, 3).join("\n"));
      throw error;
    }
  };
const alone = (test) => withHouse((build, house) => withGateway(build, house, test));

const testsOf = (size) => ({
  [`the table and the nodes give the same answers, with each receipt sent twice (SEED=${SEED})`]: alone((world) =>
    expectSameAnswers(world, size),
  ),
  "the nodes answer after an error or a timeout, and for what the table lacks": alone(expectFallbacks),
  "a workspace with residency stays in its region, and the nodes answer for it": alone(expectResidency),
  "a workspace that was deleted before a restart is withheld": alone(expectDeletedWithheld),
  "a table that is restored from a backup is refilled": alone(expectRefilled),
  "the nodes answer a sum of receipts that expired before they were sent": alone(expectExpiryNoticed),
  "the walk with a team's token and a workspace's": withHouse(walkWithTable),

  "the nodes answer while one is behind, and the table when all disks but one are lost": withHouse((build, house) => {
    const clock = ownClock(),
      nodes = ["/n1", "/n2", "/n3"].map((prefix) => ({
        extra: `receipt_sinks: ${JSON.stringify(house.sinks({}, prefix))}`,
      }));
    moveTo(clock, "2026-03-01T12:00:00Z");
    return withCluster(build, { nodes, env: clock.env }, (cluster) => expectSurvival(cluster, house)).finally(
      clock.close,
    );
  }),

  "the audit log has a table of its own, also after ClickHouse has failed": alone(async (world) => {
    const { house } = world;
    await world.use(house.sinks({ audit: true }));
    house.intercept = (_target, _statement, response) => response.writeHead(500).end();
    await admin(world, "POST", "/teams", { id: "audited" });
    house.intercept = null;
    const [record] = (await get(world, "/admin/audit?action=team.create")).json.data;
    const find = () => house.sql(`SELECT * FROM ${TABLE}_audit FINAL WHERE id = '${record.id}'`).catch(() => []);
    const row = await until(async () => (await find())[0], "the record");
    assert.deepEqual(
      [row.action, row.object, row.workspace, JSON.parse(row.actor), row.before, JSON.parse(row.after)],
      ["team.create", "audited", "default", record.actor, "", record.after],
    );
    assert.deepEqual(
      house.errors.filter((error) => !error.includes("SELECT")),
      [],
    );
  }),
  "the audit log of a workspace with residency stays in its region": alone(async (world) => {
    const { house } = world;
    const make = async (workspace, residency) => {
      await admin(world, "POST", "/workspaces", { id: workspace, residency });
      await admin(world, "POST", "/teams", { id: `${workspace}-team`, workspace });
    };
    await world.use({});
    await admin(world, "POST", "/workspaces", { id: "gone", residency: "us" });
    await admin(world, "DELETE", "/workspaces/gone?force=true");
    await world.restart();
    await world.use(house.sinks({ audit: true, region: "eu-west" }));
    for (const [workspace, residency] of [["us", "us"], ["eu", "eu"], ["anywhere"]]) await make(workspace, residency);
    const read = () =>
      house.sql(`SELECT * FROM ${TABLE}_audit FINAL WHERE workspace != '' ORDER BY id`).catch(() => []);
    await until(async () => (await read()).at(-1)?.object === "anywhere-team", "the last record");
    assert.deepEqual(
      (await read()).map(({ action, object, before, after }) => [action, object, !!(before || after)]),
      [
        ["workspace.create", "gone", false],
        ["workspace.delete", "gone", false],
        ["workspace.create", "eu", true],
        ["team.create", "eu-team", true],
        ["workspace.create", "anywhere", true],
        ["team.create", "anywhere-team", true],
      ],
    );
  }),
  "a table gets the columns that it lacks, and has every field of a receipt": alone(async (world) => {
    const { house } = world,
      id = await call(world, "free", { "x-gateway-tags": "a=b" });
    await house.holds(1);
    await house.sql(`ALTER TABLE ${TABLE} DROP COLUMN cost_total_usd`);
    await house.sql(`DROP TABLE ${TABLE}_progress`);
    await until(
      async () => (await house.sql(`SELECT cost_total_usd FROM ${TABLE} FINAL`).catch(() => []))[0]?.cost_total_usd,
      "the column is back, and filled",
    );
    const [row] = await house.sql(`SELECT * FROM ${TABLE} FINAL`),
      { timestamp, ...receipt } = (await get(world, `/admin/receipts/${id}`)).json;
    const expectColumns = (object, prefix) =>
      Object.entries(object).forEach(([name, value]) => {
        const cell = row[prefix + name];
        if (cell === undefined) expectColumns(value ?? assert.fail(`no column ${prefix}${name}`), `${prefix}${name}_`);
        else
          assert.deepEqual(Array.isArray(value) ? JSON.parse(cell) : cell === "" ? null : cell, value, prefix + name);
      });
    expectColumns(receipt, "");
    assert.equal(`${row.timestamp.replace(" ", "T")}Z`, timestamp);
  }),
});

// The tests share one ClickHouse, whose start takes longer than most of them.
async function openClickHouse(build) {
  const { code, stderr } = await run(path.join(import.meta.dirname, "../../engines/fetch_clickhouse"), [build]);
  assert.equal(code, 0, stderr);
  const house = await openWarehouse(build);
  return { build, house, close: house.close };
}

export const suiteOf = (size) => ({ name: "history", open: openClickHouse, tests: testsOf(size) });
