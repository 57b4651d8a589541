// Models that the operator runs: servers that cost by the hour, hosted models beside others, and private issuers.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import https from "node:https";
import { issue } from "../support/certificates.mjs";
import { OTHER_KEY, eventually, freePort } from "../support/harness.mjs";
import { PRICE, watchedSuite } from "../support/watched.mjs";

const gpu = (name, usd) =>
  `  - { name: ${name}, $AT, gpu: { price_per_hour_usd: ${usd}, max_concurrency: 4 }, timeouts: { total_ms: 100000 } }\n`;
const own = (id, provider, more = "") =>
  `  - { id: ${id}, provider: ${provider}, upstream_model: ok, quality: 0.99${more} }\n`;
const FREE = ", price: { input: 0, output: 0 }";

const hourly = watchedSuite("own servers, hourly price", {
  async "a call costs its time on one place, unless the model has a price"(world) {
    const models = own("unpriced", "g") + own("priced", "g", `, ${PRICE}`);
    await world.start(
      world.settings("workspaces: [{ id: default, platform_fee_percent: 100 }]", {
        providers: gpu("g", 14400),
        models,
        routing: ", baseline_model: ok",
      }),
    ); // 1 USD a second
    for (const stream of [false, true]) {
      const call = await world.call("unpriced", { stream }),
        { cost } = await world.receipt(call);
      assert.equal(
        Math.floor(Math.round(cost.provider_cost_usd * 1e9) / 1000),
        (await world.logged(call.id)).provider_us,
      );
      assert.deepEqual([cost.platform_fee_usd, cost.incomplete], [cost.provider_cost_usd, false]);
      assert.equal(Math.round((cost.savings_vs_default_usd + cost.total_usd) * 1e9), 40000);
      assert.equal(Number(call.text.match(/"cost_usd":([\d.]+)/)[1]), cost.total_usd);
    }
    assert.equal((await world.receipt(await world.call("priced"))).cost.provider_cost_usd, 0.00002);
  },

  async "a budget reserves the provider's whole total_ms"(world) {
    const settings = (usd) =>
      world.settings(`  - { name: b, secret: ${OTHER_KEY}, budget: { monthly_usd: ${usd} } }`, {
        providers: gpu("g", 14400),
        models: own("unpriced", "g"),
      });
    await world.start(settings(99.99));
    assert.equal((await world.call("unpriced", {}, {}, OTHER_KEY)).status, 402);
    await world.reload(settings(100));
    assert.match(
      (await world.call("unpriced", { stream: true }, {}, OTHER_KEY)).text,
      /"finish_reason":"stop"[^]*\[DONE\]/,
    );
  },

  async "a price of 0 stands, so a key without money is served as by release 0.1.0"(world) {
    await world.start(
      world.settings(`  - { name: b, secret: ${OTHER_KEY}, budget: { daily_usd: 0, per_request_usd: 0.01 } }`, {
        providers: gpu("g", 3.5),
        models: own("free", "g", FREE),
      }),
    );
    const { status, cost } = await world.receipt(await world.call("free", {}, {}, OTHER_KEY));
    assert.deepEqual([status, cost.total_usd], [200, 0]);
  },

  async "per_request_usd bounds the reservation and the charge, and refuses nothing"(world) {
    await world.start(
      world.settings(
        `  - { name: b, secret: ${OTHER_KEY}, budget: { monthly_usd: 0.000002, per_request_usd: 0.000001 } }
workspaces: [{ id: default, platform_fee_percent: 100 }]`,
        { providers: gpu("g", 14400), models: own("unpriced", "g") },
      ),
    );
    for (const stream of [false, true]) {
      const { status, finish_reason, cost } = await world.receipt(
        await world.call("unpriced", { stream }, {}, OTHER_KEY),
      );
      assert.deepEqual(
        [status, finish_reason, cost.total_usd, cost.platform_fee_usd, cost.incomplete],
        [200, "stop", 0.000001, 0.0000005, true],
      );
    }
    assert.equal((await world.call("unpriced", {}, {}, OTHER_KEY)).status, 402);
  },

  async "auto weighs it against prices by the token"(world) {
    for (const [usd, winner] of [
      [1000, "bought"],
      [0.001, "own"],
    ]) {
      await world.start(
        world.settings("", {
          providers: gpu("g", usd),
          models: own("own", "g") + own("bought", "p", `, ${PRICE}`),
          routing: ", allowed_models: [own, bought]",
        }),
      );
      assert.equal((await world.receipt(await world.call("auto"))).routing.winner, winner);
    }
  },
});

const ABLE = `, ${PRICE}, capabilities: [chat, streaming, prefill]`;
const HOSTED = {
  models: own("sold", "p", `${ABLE}, hosted: true`) + own("able", "q", ABLE),
  providers: "  - { name: q, $AT }",
  shards: 1,
  routing: ", stream_recovery: continue, hedge: { enabled: true }",
};

const hosted = watchedSuite("own servers, a hosted model", {
  async "streams are continued, also if it is a candidate"(world) {
    await world.start(world.settings("", HOSTED));
    assert.match((await world.call("cut", { stream: true, "x-fallback-chain": ["able"] })).text, /\[DONE\]/);
    assert.match((await world.call("cut", { stream: true, "x-fallback-chain": ["able", "sold"] })).text, /\[DONE\]/);
  },

  async "other models are hedged"(world) {
    await world.start(world.settings("", HOSTED));
    for (let i = 0; i < 45; i++) await world.call("ok");
    const call = world.call("ok", { messages: [{ role: "user", content: "hold" }], "x-fallback-chain": ["able"] });
    await eventually(() => world.held.length && world.metric("tollgate_hedges_total"), "a hedge");
    world.held[0]();
    assert.equal((await call).status, 200);
  },
});

const issuers = watchedSuite("own servers, issuers", {
  async "an expired one in a file is skipped, and vouches for nobody"(world) {
    const at = (name) => `${world.folder}/${name}`,
      read = (name) => fs.readFileSync(at(name), "utf8");
    issue(world.folder, "localhost");
    execFileSync(
      "openssl",
      ["x509", "-in", at("issuer.pem"), "-signkey", at("issuer.key"), "-days", "0", "-out", at("expired.pem")],
      { stdio: "pipe" },
    );
    const expiredMs = Date.now() + 1000; // OpenSSL 3.5 makes no certificate that ends before it begins
    await eventually(() => Date.now() > expiredMs, "the issuer's end");
    const port = await world.listen(
      https.createServer({ cert: read("localhost.pem"), key: read("localhost.key") }, world.provide),
    );
    const secure = `{ address: "127.0.0.1:${await freePort()}", tls: { cert: ${at("localhost.pem")}, key: ${at("localhost.key")}, client_ca: ${at("ca.pem")} } }`;
    const settings = world
      .settings("", {
        models: own("safe", "s"),
        providers: `  - { name: s, kind: openai_compatible, base_url: "https://localhost:${port}/v1", tls: { ca: ${at("ca.pem")} } }`,
      })
      .replace("listen: [", `listen: [${secure}, `);
    for (const [files, status] of [
      [["expired.pem", "issuer.pem"], 200],
      [["issuer.pem", "expired.pem"], 200],
      [["expired.pem"], 502],
    ]) {
      fs.writeFileSync(at("ca.pem"), files.map(read).join(""));
      await world.start(settings);
      assert.equal((await world.call("safe")).status, status, files.join());
    }
    await world.logged("tls of provider s: an issuer has expired");
    fs.writeFileSync(at("ca.pem"), "no certificate");
    assert.equal((await world.reload(settings)).status, 400);
  },
});

export const suites = [hourly, hosted, issuers];
