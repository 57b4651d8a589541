// The exact cache: what hits and for whom, embeddings, the admin API, and a store that dies, is full or evicts.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { COST_USD, PROJECT, openCacheWorld, read, vectorOf } from "../support/cache_world.mjs";
import { DIALECTS } from "../support/dialects.mjs";
import { eventually } from "../support/harness.mjs";

const control = (value) => ({ headers: { "cache-control": value } });
const times = (count, make) => Promise.all(Array.from({ length: count }, (_, i) => make(i)));
const FORMS = Object.keys(DIALECTS).flatMap((name) => [
  [name, false],
  [name, true],
]);

async function askSdk(world, [name, stream], model, text) {
  const dialect = DIALECTS[name];
  const tools = model.endsWith("tool")
    ? [{ name: "weather", strict: false, schema: { type: "object", properties: {} } }]
    : undefined;
  const own = name === "responses" ? { store: true, include: undefined } : {};
  let cache;
  const answer = await dialect.send(
    world,
    dialect.body(dialect.say("user", [{ text }]), { model, stream, tools, system: "Be brief.", limit: 4000, ...own }),
    async (...request) => {
      const response = await fetch(...request);
      cache = response.headers.get("x-gateway-cache");
      return response;
    },
  );
  return {
    cache,
    text: answer.text,
    called: answer.called,
    calls: answer.calls.map((call) => [call.id, call.name, call.input]),
  };
}

const hits = {
  async "a hit is the provider's answer with its own id, free, and its saving is counted"(world) {
    const miss = await world.ask("first"),
      hit = await world.ask("first", { model: "plain", user: "someone" });
    assert.deepEqual([miss.cache, hit.cache, world.seen.length], ["miss", "hit", 1]);
    const own = { id: 0, created: 0, "x-llm-gateway": 0 };
    assert.deepEqual({ ...hit.json[0], ...own }, { ...miss.json[0], ...own });
    assert.notEqual(hit.json[0].id, miss.json[0].id);
    assert.equal(hit.json[0]["x-llm-gateway"].request_id, hit.headers.get("x-request-id"));
    assert.match(hit.headers.get("age"), /^\d+$/);
    assert.equal(hit.headers.get("x-gateway-decision"), "own/plain");
    const { cache, cost, routing } = await world.receipt(hit);
    assert.deepEqual(
      [cache, cost.total_usd, routing.winner],
      [{ status: "hit", similarity: null, savings_usd: COST_USD }, 0, "own/plain"],
    );
    assert.equal(await world.metric("savings_usd_total"), COST_USD);
    const figures = await world.admin("GET", "/admin/cache");
    assert.deepEqual([figures.entries, figures.hits, figures.misses, figures.savings_usd], [1, 1, 1, COST_USD]);
    await world.stop();
    await world.start();
    const [spend] = (await world.admin("GET", "/admin/spend?by=model")).data;
    assert.deepEqual([spend.spend_usd, spend.cache_savings_usd], [COST_USD, COST_USD]);
  },
  async "each dialect, whole or streamed, gets what each other stored"(world) {
    for (const model of ["gpt", "gpt-tool", "claude", "claude-tool"])
      for (const first of FORMS) {
        const stored = await askSdk(world, first, model, `asked as ${first}`);
        assert.equal(stored.cache, "miss");
        assert.ok(model.endsWith("tool") ? stored.calls.length : stored.text);
        for (const second of FORMS)
          assert.deepEqual(
            await askSdk(world, second, model, `asked as ${first}`),
            { ...stored, cache: "hit" },
            `${model}: ${first}, then ${second}`,
          );
      }
  },
  async "a replayed stream has usage for those who ask for it"(world) {
    const completion = async (prompt, more) =>
      read(await world.post("/v1/completions", { model: "gpt", prompt, ...more }));
    for (const ask of [world.ask, completion])
      for (const order of [
        [true, false, true],
        [false, true, false],
      ])
        for (const [i, wanted] of order.entries()) {
          const { cache, json, body } = await ask(`usage ${order}`, {
            stream: true,
            stream_options: { include_usage: wanted },
          });
          assert.equal(cache, i ? "hit" : "miss");
          assert.equal(json.filter(({ usage }) => usage?.total_tokens).length, Number(wanted));
          assert.equal(new Set(json.map(({ id, object }) => id + object)).size, 1);
          assert.match(body, /\n: x-llm-gateway .*\n\ndata: \[DONE\]\n\n$/);
        }
  },
  async "long streams, large requests, several choices and auto hit too"(world) {
    world.plans.push({ rest: Array(3000).fill("ü".repeat(50)) });
    for (const [text, more] of [
      ["long", {}],
      ["x".repeat(600000), {}],
      ["two", { model: "gpt", n: 2 }],
      ["any", { model: "auto" }],
    ]) {
      const miss = await world.ask(text, { ...more, stream: true }),
        again = await world.ask(text, { ...more, stream: true }),
        whole = await world.ask(text, more);
      assert.deepEqual([miss.cache, again.cache, whole.cache, again.text], ["miss", "hit", "hit", miss.text]);
      assert.equal(whole.json[0].choices.map(({ message }) => message.content).join("").length, miss.text.length);
    }
  },
  async "a cached response has its own metadata and can be continued, and a session keeps a cached turn"(world) {
    const respond = async (body) => read(await world.post("/v1/responses", { model: "own/plain", ...body }));
    await respond({ input: "go on", metadata: { of: "first" } });
    const {
      cache,
      json: [hit],
    } = await respond({ input: "go on", metadata: { of: "second" } });
    assert.deepEqual([cache, hit.metadata], ["hit", { of: "second" }]);
    await respond({ input: "more", previous_response_id: hit.id });
    assert.equal(world.seen.at(-1).body.messages[1].content, hit.output[0].content[0].text);
    const turn = async (headers) => read(await world.post(`/api/${PROJECT}/cached`, { input: "hello" }, { headers }));
    await turn();
    const second = await turn();
    assert.deepEqual(
      [second.cache, (await turn({ "x-session-id": second.headers.get("x-session-id") })).cache],
      ["hit", "miss"],
    );
    assert.equal(world.seen.at(-1).body.messages[1].content, second.text);
  },
  async "errors, cut answers, broken streams and unstored responses are not kept"(world) {
    for (const plan of [{ status: 400 }, { finish: "length" }, { finish: "content_filter" }, { breaks: true }]) {
      world.plans.push(plan);
      await world.ask(JSON.stringify(plan), { stream: true });
      assert.equal(await world.status(JSON.stringify(plan)), "miss");
    }
    await read(await world.post("/v1/responses", { model: "own/plain", input: "unstored", store: false }));
    assert.equal(await world.status("unstored"), "miss");
  },
  async "Cache-Control skips, refreshes on every shard, and bounds the age"(world) {
    const old = await world.ask("control");
    assert.equal(await world.status("control", {}, control("No-Store")), "bypass");
    await times(12, async () => assert.equal((await world.ask("control", {}, control("max-age=3000"))).text, old.text));
    for (const directive of ["no-cache", "private, max-age=0"]) {
      const fresh = await world.ask("control", {}, control(directive));
      assert.equal(fresh.cache, "miss");
      await times(12, async () => assert.equal((await world.ask("control")).text, fresh.text));
    }
    await world.ask("brief", {}, { key: "brief" });
    await eventually(async () => (await world.status("brief")) === "miss", "the entry expires");
    assert.equal(await world.status("control", {}, control("max-age=1")), "miss");
  },
  async "workspaces, keys and endpoints have their own entries and settings"(world) {
    await world.ask("whose");
    for (const [key, ...expected] of [
      ["other", "miss", "hit"],
      ["with", "miss", "hit"],
      ["without", "bypass"],
      ["private", "bypass"],
    ])
      for (const status of expected) assert.equal(await world.status("whose", {}, { key }), status, key);
    assert.equal(await world.status("whose", { model: "own/first" }, { key: "with" }), "bypass");
    assert.equal((await read(await world.post(`/api/${PROJECT}/fresh`, { input: "whose" }))).cache, "bypass");
    const made = await world.admin("POST", "/admin/keys", { name: "made", cache: { cache_enabled: false } });
    assert.equal(await world.status("whose", {}, { key: made.secret }), "bypass");
  },
  async "a hit needs the right to the model and the provider that answered"(world) {
    world.plans.push({ status: 500 });
    await world.ask("rights", { model: "own/first" });
    const hit = await world.ask("rights", { model: "own/first" });
    assert.deepEqual([hit.cache, hit.json[0].model], ["hit", "own/plain"]);
    assert.equal(await world.status("rights", { model: "own/first" }, { key: "first-only" }), "miss");
    assert.equal((await world.ask("first", {}, { key: "first-only" })).status, 403);
    assert.notEqual((await world.ask("first", {}, { key: "not-own" })).status, 200);
  },
  async "hits count as requests, and not as tokens"(world) {
    for (const status of [200, 200, 429])
      assert.equal((await world.ask("first", {}, { key: "limited" })).status, status);
  },
  async "a batch of embeddings pays for its new texts alone"(world) {
    for (const [count, dimensions] of [
      [2, 3],
      [60, 1536],
    ]) {
      const old = Array.from({ length: count }, (_, i) => `old ${i}`),
        added = old.map((text) => text.replace("old", "new"));
      const mixed = old.flatMap((text, i) => [added[i], text]);
      for (const [input, bought] of [
        [old, old],
        [mixed, added],
        [mixed, []],
        [old[1], []],
      ]) {
        const from = world.seen.length,
          texts = [input].flat();
        const {
          cache,
          json: [answer],
        } = await read(await world.post("/v1/embeddings", { model: "own/first", input, dimensions }));
        assert.deepEqual(
          [cache, world.seen.slice(from).flatMap(({ body }) => body.input)],
          [bought.length ? "miss" : "hit", bought],
        );
        assert.deepEqual(
          answer.data.toSorted((a, b) => a.index - b.index).map(({ embedding }) => embedding),
          texts.map((text) => vectorOf(text, dimensions)),
        );
        assert.equal(answer["x-llm-gateway"].cost_usd, bought.length / 1e5);
        if (texts.length > 1) assert.equal(answer.usage.prompt_tokens, 10 * texts.length);
      }
    }
    world.plans.push(...Array(3).fill({ status: 500 })); // with its repeats
    const failed = await read(
      await world.post("/v1/embeddings", { model: "own/first", input: ["old 0", "unseen"], dimensions: 3 }),
    );
    assert.equal(failed.status, 502, "a fallback's vectors do not join cached ones");
  },
  async "DELETE removes what its filters name, on every shard"(world) {
    const { entries } = await world.admin("GET", "/admin/cache");
    assert.equal((await world.admin("DELETE", "/admin/cache")).deleted, entries);
    const made = await world.admin("POST", "/admin/keys", { name: "purged" });
    const requests = {
      "prefix=a%20b": ["a b c"],
      "model=first": ["d", { model: "own/first" }],
      "workspace=other": ["e", {}, { key: "other" }],
      [`key=${made.id}`]: ["f", {}, { key: made.secret }],
    };
    for (const request of [["stays"], ...Object.values(requests)])
      for (let i = 0; i < 8; i++) await world.ask(...request);
    for (const query of ["modle=first", "key=", "key=a&key=b"])
      assert.equal((await world.admin("DELETE", `/admin/cache?${query}`)).error.code, "invalid_value");
    for (const [query, request] of Object.entries(requests)) {
      assert.equal((await world.admin("DELETE", `/admin/cache?${query}`)).deleted, 1, query);
      assert.deepEqual([await world.status(...request), await world.status("stays")], ["miss", "hit"]);
    }
    await world.admin("DELETE", "/admin/cache?model=fir*");
    assert.equal(await world.status(...requests["model=first"]), "miss", "a glob matches the short name too");
    assert.match(JSON.stringify(await world.admin("GET", "/admin/audit")), /cache\.purge/);
  },
  async "PATCH changes the settings"(world) {
    await world.admin("PATCH", "/admin/cache", { exclude_models: ["own/*"] });
    assert.deepEqual((await world.admin("GET", "/admin/cache")).exclude_models, ["own/*"]);
    assert.equal(await world.status("stays"), "bypass");
  },
};

// The provider numbers its answers, so each tells what it was the answer to.
async function askAndCheck(world, question, options) {
  const { text, cache } = await world.ask(question, { stream: question.length % 2 === 0 }, options);
  assert.equal(world.seen[text.match(/^Answer (\d+) é\.$/)[1] - 1].body.messages[0].content, question);
  return cache;
}

const store = {
  async "entries are sealed, and survive SIGKILL under load"(world) {
    await times(20, (i) => askAndCheck(world, `sealed question ${i}`));
    assert.equal((await world.admin("GET", "/admin/cache")).entries, 20);
    const load = times(100, (i) => world.ask(`load ${i}`).catch(() => null));
    await eventually(() => world.seen.length > 40, "calls are under way");
    await world.gateway.kill();
    await load;
    const kept = path.join(world.folder, "data", "kept");
    for (const file of fs.readdirSync(kept))
      assert.doesNotMatch(fs.readFileSync(path.join(kept, file), "latin1"), /sealed question|Answer \d/);
    await world.start();
    await times(20, async (i) => assert.equal(await askAndCheck(world, `sealed question ${i}`), "hit"));
    await times(100, (i) => askAndCheck(world, `load ${i}`));
  },
  async "a key with a share pushes out its own entries alone"(world) {
    const before = await world.admin("GET", "/admin/cache");
    await times(40, (i) => askAndCheck(world, `small ${i}`, { key: "small" }));
    const added = (await world.admin("GET", "/admin/cache")).bytes - before.bytes;
    assert.ok(added > 4000 && added <= 8000, `${added} bytes`);
  },
  async "on a full disk old entries hit, and new calls are served"(world) {
    await world.stop();
    await world.start(`disk_reserve_bytes: ${2 ** 50}\ncache: { cache_enabled: true }`);
    assert.equal(await askAndCheck(world, "sealed question 1"), "hit");
    assert.equal(await askAndCheck(world, "no room"), "miss");
    await eventually(() => world.metric("store_failures_total"), "the write fails");
  },
  async "eviction under load keeps the bound, and every answer is its question's"(world) {
    await world.stop();
    await world.start("disk_reserve_bytes: 0\ncache: { cache_enabled: true, max_bytes: 30000 }");
    await times(8, async (lane) => {
      for (let i = 0; i < 50; i++) await askAndCheck(world, `evicted ${(lane * 5 + i * i) % 67}`);
    });
    const { bytes } = await world.admin("GET", "/admin/cache");
    assert.ok(bytes > 20000 && bytes <= 30000, `${bytes} bytes`);
    assert.equal(await askAndCheck(world, "sealed question 1"), "miss");
  },
};

export const suites = [
  { name: "cache", open: openCacheWorld, tests: hits },
  { name: "cache's store", open: openCacheWorld, tests: store },
];
