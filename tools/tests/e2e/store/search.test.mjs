// Filters, histograms, breakdowns and budgets over a week, against what the test adds up from the receipts themselves.
import assert from "node:assert/strict";
import { MASTER_KEY, run } from "../support/harness.mjs";
import { assertLatencies } from "../support/percentiles.mjs";
import { openWeek } from "../support/week.mjs";

const RECEIPTS = 9000; // one segment of the index, and receipts after it
const nano = (usd) => Math.round(usd * 1e9);
const sum = (rows, of) => rows.reduce((total, row) => total + of(row), 0);
const cost = (receipt) => nano(receipt.cost.total_usd);

const DIMENSIONS = {
  key: (r) => r.key_id,
  workspace: (r) => r.workspace,
  team: (r) => r.team,
  user: (r) => r.user,
  project: (r) => r.endpoint?.split("/")[0],
  endpoint: (r) => r.endpoint,
  model: (r) => r.execution.model,
  provider: (r) => r.execution.provider,
  api: (r) => r.api,
  cache: (r) => r.cache.status,
  fallback: (r) => String(r.fallback.used),
  status: (r) => String(r.status),
  tag: (r) => Object.entries(r.tags).map((pair) => pair.join("=")),
  day: (r) => r.timestamp.slice(0, 10),
  hour: (r) => r.timestamp.slice(0, 13),
};

function valuesOf(dimension, receipt) {
  const values = [DIMENSIONS[dimension](receipt) ?? null].flat();
  return values.length ? values : [null];
}

function filters({ receipts }) {
  const equal = Object.keys(DIMENSIONS)
    .filter((name) => name !== "day" && name !== "hour")
    .map((name) => {
      const value = receipts.flatMap((receipt) => valuesOf(name, receipt)).findLast(Boolean);
      return [`${name}=${encodeURIComponent(value)}`, (r) => valuesOf(name, r).includes(value)];
    });
  const until = receipts[4000].timestamp;
  return [
    ...equal,
    ["status=5xx", (r) => r.status >= 500],
    ["user=nobody", () => false],
    ["team=", (r) => !r.team],
    [`until=${until}`, (r) => r.timestamp < until],
    ["min_latency_ms=1900", (r) => r.execution.latency_ms >= 1900],
    ["min_cost_usd=0.01&workspace=research", (r) => cost(r) >= 1e7 && r.workspace === "research"],
  ];
}

const tests = {
  "each filter lists and counts the same receipts": async (world) => {
    for (const [query, matches] of filters(world)) {
      const expected = world.receipts.filter(matches),
        ids = (rows) => rows.map((r) => r.request_id);
      const first = await world.get(`/admin/receipts?limit=20&${query}`);
      const second = first.next_cursor
        ? (await world.get(`/admin/receipts?limit=20&${query}&cursor=${first.next_cursor}`)).data
        : [];
      assert.deepEqual(ids([...first.data, ...second]), ids(expected.slice(0, 40)), query);

      const histogram = await world.get(
        `/admin/receipts/histogram?since=${world.receipts.at(-1).timestamp}&step_seconds=3600&${query}`,
      );
      const hours = Map.groupBy(expected, DIMENSIONS.hour);
      assert.equal(
        sum(histogram.data, (row) => row.requests),
        expected.length,
        query,
      );
      for (const { time, requests, errors } of histogram.data) {
        const inside = hours.get(time.slice(0, 13)) ?? [];
        assert.deepEqual(
          [requests, errors],
          [inside.length, inside.filter((r) => r.status >= 400).length],
          `${query} at ${time}`,
        );
      }
    }
  },

  "a breakdown equals the receipts and the spend to the nano-USD": async (world) => {
    const names = Object.keys(DIMENSIONS),
      { total } = await world.get("/admin/spend");
    for (const [by, then] of [...names.map((name, i) => [name, names[(i + 5) % names.length]]), ["tag", "tag"]]) {
      const pairs = world.receipts.flatMap((r) =>
        valuesOf(by, r).flatMap((a) => valuesOf(then, r).map((b) => ({ name: `${a} ${b}`, r }))),
      );
      const expected = [...Map.groupBy(pairs, ({ name }) => name)].map(([name, rows]) => [
        name,
        rows.length,
        sum(rows, ({ r }) => r.execution.tokens.prompt),
        sum(rows, ({ r }) => cost(r)),
      ]);
      const answer = await world.get(`/admin/spend/breakdown?by=${by}&then=${then}&limit=60000`);
      assert.deepEqual(
        answer.data
          .map((row) => [`${row.name} ${row.then}`, row.requests, row.prompt_tokens, nano(row.spend_usd)])
          .sort(),
        expected.sort(),
      );
      assert.deepEqual(answer.total, {
        ...total,
        cached_tokens: sum(world.receipts, (r) => r.execution.tokens.cached),
        cache_write_tokens: sum(world.receipts, (r) => r.execution.tokens.cache_write),
        prompt_cache_miss_usd: 0,
      });
    }
    const {
      data: [top],
      has_more,
    } = await world.get("/admin/spend/breakdown?by=model&limit=1");
    assert.deepEqual([top.name, has_more], ["north/large", true]);
    assert.deepEqual((await world.text("/admin/spend/breakdown?by=model&format=csv")).split("\r\n").slice(0, 2), [
      "model,requests,prompt_tokens,completion_tokens,spend_usd,cache_savings_usd,cache_cost_usd,routing_savings_usd,routing_cost_usd,prompt_cache_savings_usd,savings_usd," +
        "cached_tokens,cache_write_tokens,prompt_cache_miss_usd,unpriced_calls",
      `"north/large",${top.requests},${top.prompt_tokens},${top.completion_tokens},${top.spend_usd},0,0,0,0,0,0,${top.cached_tokens},0,0,0`,
    ]);
  },

  "latencies and errors agree with the receipts, in each group and under each filter": async (world) => {
    assert.ok(
      world.receipts.some(({ execution }) => execution.ttft_ms > 64),
      "no time would be rounded",
    );
    for (const by of Object.keys(DIMENSIONS)) {
      const { data, total } = await world.get(`/admin/receipts/latency?by=${by}`);
      const groups = Map.groupBy(
        world.receipts.flatMap((r) => valuesOf(by, r).map((name) => ({ name, r }))),
        ({ name }) => name,
      );
      assert.deepEqual(
        data.map((row) => row.requests),
        [...groups.values()].map((group) => group.length).sort((a, b) => b - a),
      );
      for (const row of data)
        assertLatencies(
          row,
          groups.get(row.name).map(({ r }) => r),
          `${by} ${row.name}`,
        );
      assertLatencies(total, world.receipts, by);
    }
    for (const [query, matches] of filters(world))
      assertLatencies(
        (await world.get(`/admin/receipts/latency?${query}`)).total,
        world.receipts.filter(matches),
        query,
      );
    const { data, has_more } = await world.get("/admin/receipts/latency?by=key&then=model&limit=1&buckets=true");
    assertLatencies(
      data[0],
      world.receipts.filter((r) => r.key_id === data[0].name && r.execution.model === data[0].then),
      "a pair",
    );
    assert.deepEqual(
      [data.length, has_more, sum(data[0].latency_ms.buckets, ([, count]) => count)],
      [1, true, data[0].latency_ms.count],
    );
  },

  "exports have the name beside a key's id": async (world) => {
    const names = new Map((await world.get("/admin/keys")).data.map(({ id, name }) => [`"${id}"`, `"${name}"`]));
    for (const target of [
      "receipts?limit=200",
      "spend?by=key",
      "usage?by=key",
      "spend/breakdown?by=key",
      "spend/breakdown?by=day&then=key",
    ]) {
      const [head, ...rows] = (await world.text(`/admin/${target}&format=csv`))
        .trim()
        .split("\r\n")
        .map((line) => line.match(/"(?:[^"]|"")*"|[^,]+|(?<=,)(?=,)/g));
      const idAt = head.findIndex((title) => /^key(_id)?$/.test(title));
      assert.ok(rows.length > 3, target);
      for (const row of rows)
        assert.deepEqual([row.length, row[head.indexOf("key_name")]], [head.length, names.get(row[idAt])], target);
    }
  },

  "a bad parameter is named": async (world) => {
    for (const target of [
      "receipts?status=6xx",
      "receipts?min_cost_usd=-1",
      "receipts?by=key",
      "receipts/histogram?step_seconds=1",
      "receipts/histogram?step_seconds=0",
      "receipts/histogram?since=2026-02-01&until=2026-01-01",
      "spend/breakdown?then=colour",
      "spend/breakdown?format=jsonl",
      "spend/breakdown?time_zone=Mars/Olympus",
      "receipts/latency?time_zone=Europe",
      "receipts/latency?buckets=1",
      `names?ids=${"x,".repeat(201)}`,
      "keys?search=%00",
      `keys?search=${"x".repeat(257)}`,
      "teams?search=x",
      "budgets?cursor=9.x",
      "models?team=search",
    ]) {
      const { error } = await world.get(`/admin/${target}`);
      assert.deepEqual([error.code, error.param], ["invalid_query", target.match(/\?(\w+)/)[1]]);
    }
  },

  "each budget has spent what the receipts of its window cost": async (world) => {
    const { data, next_cursor } = await world.get("/admin/budgets");
    assert.deepEqual(
      [data.map((row) => `${row.scope} ${row.name ?? row.id} ${row.window} ${row.limit_usd}`), next_cursor],
      [
        [
          "workspace default monthly 500",
          "tag job=nightly weekly 100",
          "team search weekly 200",
          "endpoint texts/summarize monthly 100",
          "key batch daily 50",
        ],
        null,
      ],
    );
    for (const row of data) {
      const inside = world.receipts.filter(
        (r) => r.timestamp >= row.starts_at && r.timestamp < row.resets_at && valuesOf(row.scope, r).includes(row.id),
      );
      assert.equal(nano(row.spent_usd), sum(inside, cost), row.scope);
    }
  },

  "models have their prices and their keys": async (world) => {
    const users = async (model) => (await world.get(`/admin/models/keys?model=${model}`)).data;
    assert.deepEqual((await users("south/medium")).map((key) => key.name).sort(), ["batch", "helpdesk", "idle", "web"]);
    const lab = (await users("north/small")).find((key) => key.name === "lab");
    assert.deepEqual(
      (await world.get(`/admin/models?key=${lab.id}`)).data.map((m) => [
        m.id,
        m.providers,
        m.price.output,
        m.context_window,
      ]),
      [
        ["north/small", ["north"], 0.6, 128000],
        ["north/large", ["north"], 75, 400000],
      ],
    );
  },

  "the store and its index verify": async (world) => {
    await world.gateway.stop();
    const { code, stdout } = await run(`${world.build}/tollgate`, [
      "check",
      "--receipts",
      "-d",
      `${world.dataDir}/data`,
    ]);
    assert.equal(code, 0, stdout);
  },
};

async function open(build, past = { receipts: RECEIPTS }) {
  const world = await openWeek(build, past);
  world.text = async (target) =>
    (await fetch(world.base + target, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).text();
  world.get = async (target) => JSON.parse(await world.text(target));
  world.receipts = (await world.text("/admin/receipts?format=jsonl"))
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.equal(world.receipts.length, past.receipts);
  return world;
}

// A year has both changes of daylight saving time. Lord Howe changes by half an hour.
const zones = {
  "days, hours and minutes follow a time zone": async (world) => {
    for (const timeZone of ["Europe/Berlin", "America/St_Johns", "Australia/Lord_Howe"]) {
      const format = new Intl.DateTimeFormat("sv-SE", { timeZone, dateStyle: "short", timeStyle: "short" });
      const clocks = world.receipts.map((r) => format.format(Date.parse(r.timestamp)).replace(" ", "T"));
      for (const [route, by, length] of [
        ["spend/breakdown", "day", 10],
        ["spend/breakdown", "minute", 16],
        ["receipts/latency", "hour", 13],
      ]) {
        const { data } = await world.get(`/admin/${route}?by=${by}&time_zone=${timeZone}&limit=60000`);
        const expected = [...Map.groupBy(clocks, (clock) => clock.slice(0, length))].map(([name, group]) => [
          name,
          group.length,
        ]);
        assert.deepEqual(
          new Map(data.map((row) => [row.name, row.requests])),
          new Map(expected),
          `${timeZone} by ${by}`,
        );
      }
    }
  },
};

export const suites = [
  { name: "search", open, tests },
  { name: "search, in time zones", open: (build) => open(build, { receipts: 1000, days: 366 }), tests: zones },
];
