// /metrics: who may read it, and Prometheus' text format 0.0.4 line by line.
import assert from "node:assert/strict";
import { AS_ADMIN, KEY, MASTER_KEY, chat, freePort, openWorld, post } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";

const LABEL = String.raw`[a-z_]+="(?:[^"\\]|\\["\\n])*"`;
const SAMPLE = new RegExp(String.raw`^((\w+)(?:\{${LABEL}(?:,${LABEL})*\})?) (-?\d+(?:\.\d+)?)$`);
const SUFFIXES = { counter: [""], gauge: [""], histogram: ["_bucket", "_sum", "_count"] };

// Returns the value of each series.
function readMetrics(page) {
  const families = new Set(),
    series = new Map();
  for (const block of page.split(/^(?=# HELP )/m)) {
    const [help, typeLine, ...samples] = block.split("\n"),
      [, , family, type] = typeLine.split(" ");
    assert.match(typeLine, /^# TYPE (tollgate|process)_\w+ (counter|gauge|histogram)$/);
    assert.match(help, new RegExp(String.raw`^# HELP ${family} [^\\]+$`));
    assert.ok(!families.has(family), `${family} is there twice`);
    families.add(family);
    assert.equal(samples.pop(), "", "the last line ends");
    let below = 0;
    for (const line of samples) {
      const [, key, name, value] = line.match(SAMPLE) ?? assert.fail(`no sample: ${line}`);
      assert.ok(
        SUFFIXES[type].some((suffix) => name === family + suffix),
        `${name} is not of ${family}`,
      );
      assert.ok(!series.has(key), `${key} is there twice`);
      series.set(key, Number(value));
      if (name !== `${family}_bucket`) continue;
      assert.ok(Number(value) >= below, `buckets fall at ${line}`);
      below = key.endsWith('"+Inf"}') ? 0 : Number(value);
    }
  }
  for (const [key, value] of series)
    if (key.endsWith('"+Inf"}'))
      assert.equal(
        series.get(
          key
            .replace("_bucket", "_count")
            .replace(/,?le="\+Inf"/, "")
            .replace("{}", ""),
        ),
        value,
      );
  return series;
}

const format = {
  name: "metrics, format",
  open: (build) =>
    openWorld(build, {
      shards: 2,
      extraModels: String.raw`  - { id: odd, provider: mock, upstream_model: "a\tb\"c\\é\nd" }
  - { id: same-as-mock, provider: mock, upstream_model: mock }
`,
    }),
  tests: {
    async "every line is well formed, and every series is there once"(world) {
      for (const model of ["mock", "mock-status-500", "mock-invalid-json"])
        for (const stream of [false, true])
          await (await post(world, "/v1/chat/completions", chat(model, { stream }))).text();
      const series = readMetrics(await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text());
      assert.equal(series.get('tollgate_deployment_attempts_total{deployment="mock/primary/a\tb\\"c\\\\é\\nd"}'), 0);
      assert.ok(series.get('tollgate_upstream_failures_total{kind="status"}') >= 2);
    },
  },
};

const access = operatorSuite("metrics, access", {
  async "a token is required of everybody, from the reload on"(world) {
    await world.start();
    assert.equal((await world.ask("GET", "/metrics", undefined, MASTER_KEY)).status, 200);
    await world.reload(world.config("telemetry: { metrics_token: scraper }"));
    for (const key of [null, "scrape", "scraperscraper", KEY, MASTER_KEY])
      assert.equal((await world.ask("GET", "/metrics", undefined, key)).status, 401);
    assert.equal((await world.ask("GET", "/metrics", undefined, "scraper")).status, 200);
    assert.equal((await world.ask("GET", "/admin/status", undefined, "scraper")).status, 401);
  },

  async "metrics_on: admin takes it off the other listeners"(world) {
    const address = `127.0.0.1:${await freePort()}`;
    await world.start(world.config("telemetry: { metrics_on: admin }", { admin: `, address: ${address}` }));
    assert.equal((await world.ask("GET", "/metrics")).status, 404);
    assert.equal((await world.ask("GET", "/readyz")).status, 200);
    assert.match(await (await fetch(`http://${address}/metrics`, AS_ADMIN)).text(), /^tollgate_store_writable 1$/m);
  },
});

export const suites = [format, access];
