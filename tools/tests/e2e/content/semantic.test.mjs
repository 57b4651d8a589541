// The semantic cache, with the real table alone and with a provider's vectors. semantic_encoder.test.mjs has the encoder.
import assert from "node:assert/strict";
import fs from "node:fs";
import { AS_ADMIN, KEY, OTHER_KEY, eventually, freePort, post, run } from "../support/harness.mjs";
import { chatAnswer, openWithProvider } from "../support/own_provider.mjs";

const TRAPS = new URL("../../../../bench/pairs/traps.jsonl", import.meta.url).pathname;
const CHECKED_KEY = "checked-key-for-tests-0123456789";
const ASKED = "How do I reset my password?",
  REWORDED = "how can I reset a password";
const VECTORS = { "Name a physician": [1, 0.2, 0], "Name a doctor": [1, 0, 0], "Name a plumber": [0, 1, 1] };

// The provider repeats the question, unless `reply` is set. It holds vectors back while `held` is an array.
async function open(build, semantic = "") {
  const world = { build, reply: null, held: null };
  const provide = (text, request, response) => {
    const { input, messages } = JSON.parse(text);
    if (messages) return world.reply ?? chatAnswer(`You asked: ${messages.at(-1).content}`);
    const data = [{ object: "embedding", index: 0, embedding: VECTORS[input] ?? ["no number"] }];
    const body = JSON.stringify({
      object: "list",
      data,
      model: "vectors",
      usage: { prompt_tokens: 3, total_tokens: 3 },
    });
    const send = () => response.setHeader("content-type", "application/json").end(body);
    if (world.held) world.held.push(send);
    else send();
  };
  return Object.assign(
    world,
    await openWithProvider(
      build,
      provide,
      `shards: 2
${semantic === null ? "" : `cache: { cache_enabled: true, semantic: { enabled: true, verify_percent: 0, encoder_file: none, ${semantic} } }`}
models:
  - { id: m, provider: openai, capabilities: [chat, streaming, tools], price: { input: 1, output: 1 } }
  - { id: vectors, provider: openai, price: { input: 1, output: 0 } }
workspaces: [{ id: other }, { id: checked, cache: { semantic: { verify_percent: 100 } } }]
keys:
  - { name: demo, secret: ${KEY} }
  - { name: other, secret: ${OTHER_KEY}, workspace: other }
  - { name: checked, secret: ${CHECKED_KEY}, workspace: checked }
`,
    ),
  );
}

let contexts = 0;

// Each client has a system prompt of its own, so none sees another's entries.
function client(world, defaults = {}) {
  const system = { role: "system", content: `Context ${contexts++}` };
  return async (content, expected, { body, path = "/v1/chat/completions", ...options } = {}) => {
    const turns = { [path === "/v1/responses" ? "input" : "messages"]: [system, { role: "user", content }] };
    const answer = await post(world, path, { model: "m", ...turns, ...body }, { ...defaults, ...options });
    const text = await answer.text(),
      status = answer.headers.get("x-gateway-cache");
    assert.deepEqual([answer.status, status], [200, expected ?? status], `${content}: ${text}`);
    return { text, status, id: answer.headers.get("x-request-id") };
  };
}

const figures = (world, workspace = "default") => world.admin("GET", `/admin/cache/semantic?workspace=${workspace}`);
const receipts = async (world) => (await world.admin("GET", "/admin/receipts?limit=20")).data;
const receipt = (world, { id }) =>
  eventually(() => world.admin("GET", `/admin/receipts/${id}`).then((found) => found.key_id && found), "the receipt");
const shadowOf = (world, { id }) =>
  eventually(
    async () => (await receipts(world)).find(({ routing }) => routing.reason?.endsWith(id)),
    "the shadow's receipt",
  );

async function matches(world, call, body) {
  return world.admin("POST", "/admin/cache/semantic/matches", { key: (await receipt(world, call)).key_id, ...body });
}

const builtIn = {
  async "a reworded question gets the stored answer, whole or streamed"(world) {
    const ask = client(world);
    await ask(ASKED, "miss");
    const calls = world.seen.length,
      hit = await ask(REWORDED, "semantic");
    assert.equal(JSON.parse(hit.text).choices[0].message.content, `You asked: ${ASKED}`);
    assert.match((await ask(REWORDED, "semantic", { body: { stream: true } })).text, /my password[^]*\[DONE\]/);
    assert.equal(world.seen.length, calls);
    const { cache, cost } = await receipt(world, hit);
    assert.deepEqual([cache.status, cache.similarity, cost.total_usd], ["semantic", 1, 0]);
  },

  async "all but the question must be equal"(world) {
    const ask = client(world);
    await ask(ASKED, "miss");
    await ask(REWORDED, "miss", { key: OTHER_KEY });
    await ask(REWORDED, "miss", { body: { max_tokens: 50 } });
    await client(world)(REWORDED, "miss");
  },

  async "no-cache refreshes without a second entry"(world) {
    const ask = client(world),
      headers = { "cache-control": "no-cache" };
    await ask(ASKED, "miss");
    await ask(REWORDED, "semantic");
    const { entries } = await figures(world);
    await ask(ASKED, "miss", { headers });
    await ask(REWORDED, "semantic");
    assert.equal((await figures(world)).entries, entries);
    await ask(REWORDED, "miss", { headers });
  },

  async "a tool call is not given to another question"(world) {
    const ask = client(world);
    const tool_calls = [{ id: "call_1", type: "function", function: { name: "reset", arguments: "{}" } }];
    world.reply = {
      ...chatAnswer(""),
      choices: [{ index: 0, message: { role: "assistant", tool_calls }, finish_reason: "tool_calls" }],
    };
    await ask(ASKED, "miss").finally(() => (world.reply = null));
    await ask(ASKED, "hit");
    await ask(REWORDED, "miss");
  },

  async "the preview names what refuses a match, and a purge ends it"(world) {
    const ask = client(world),
      text = "What are the best exercises for stiff rowers?";
    const stored = await ask("What is the best exercise for stiff rowers?", "miss");
    for (const [body, refusal] of [
      [{ text }, null],
      [{ text, threshold: 0.999 }, "threshold"],
      [{ text: "What is not the best exercise for stiff rowers?", threshold: 0.5 }, "negation"],
    ]) {
      const [best] = (await matches(world, stored, body)).data;
      assert.deepEqual([best.request_id, best.match, best.refused_by], [stored.id, !refusal, refusal]);
    }
    for (const [param, value] of [
      ["key", 5],
      ["key", "vk_none"],
      ["text", ""],
      ["threshold", 2],
      ["threshold", "high"],
    ])
      assert.equal((await matches(world, stored, { text, [param]: value })).error.param, param);
    assert.deepEqual((await matches(world, stored, { text: "?" })).data, []);
    await world.admin("DELETE", "/admin/cache");
    assert.deepEqual((await matches(world, stored, { text })).data, []);
    await ask(text, "miss");
  },

  async "a hit that is asked again stays if it agrees, and else teaches its neighbourhood"(world) {
    const ask = client(world, { key: CHECKED_KEY });
    const verified = (count) =>
      eventually(async () => (await figures(world, "checked")).verified === count, "the comparison");
    world.reply = chatAnswer("Hold the button for 10 seconds.");
    await ask(ASKED, "miss");
    world.reply = chatAnswer("Keep holding the button for 10 seconds.");
    const hit = await ask(REWORDED, "semantic", { body: { stream: true, stream_options: { include_usage: true } } });
    await verified(1);
    assert.equal(JSON.parse(world.seen.at(-1)).messages[1].content, REWORDED);
    assert.deepEqual((await shadowOf(world, hit)).tags, { cache_verification: "true" });
    world.reply = chatAnswer("Hold the button for 30 seconds.");
    await ask(REWORDED, "semantic", { path: "/v1/responses" });
    await verified(2);
    world.reply = null;
    assert.equal((await figures(world, "checked")).false_hit_rate, 0.5);
    assert.equal((await figures(world)).false_hit_rate, null);
    assert.match(
      await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text(),
      /^tollgate_cache_semantic_false_hits_total\{workspace="checked"\} 1$/m,
    );
    await eventually(async () => (await ask(ASKED)).status === "miss", "the entry is dropped");
    assert.equal((await matches(world, hit, { text: REWORDED })).data[0].refused_by, "learned");
    await ask(REWORDED, "miss");
  },

  async "none of the 200 traps hits, and 19 of 20 paraphrases do"(world) {
    const lacksItsArticle = "Explica funcionamiento de las vacunas.";
    const pairs = fs
      .readFileSync(TRAPS, "utf8")
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
    for (const { a, b, same } of pairs) {
      const ask = client(world);
      await ask(a, "miss");
      await ask(b, same && b !== lacksItsArticle ? "semantic" : "miss");
    }
    const { stdout } = await run(`${world.build}/pairs`, ["curve", TRAPS, "--table"]);
    assert.match(stdout, /^220 pairs, 20 labelled the same[^]*\| 0\.80 \| 95\.0 % \| 0 of 19 /);
  },

  async "of the 60 blind traps only the English plural passes the guards"(world) {
    const { stdout } = await run(`${world.build}/pairs`, [
      "each",
      TRAPS.replace(/traps\.jsonl$/, "blind_$&"),
      "--table",
    ]);
    const rows = stdout
      .trim()
      .split("\n")
      .map((line) => line.split("\t"));
    assert.equal(rows.length, 60);
    assert.deepEqual(
      rows.filter(([, , guard]) => guard === "-").map((row) => row[4]),
      ['"Delete the files in the backup folder"'],
    );
  },
};

const provided = {
  async "a client may leave while its vector is under way"(world) {
    const leaving = new AbortController();
    world.held = [];
    const left = assert.rejects(client(world)("Name a plumber", "miss", { signal: leaving.signal }), {
      name: "AbortError",
    });
    await eventually(() => world.held.length, "the provider is asked");
    leaving.abort();
    await left;
    const gone = await eventually(
      async () => (await receipts(world)).find(({ status }) => status === 499),
      "the call ends",
    );
    world.held.pop()();
    world.held = null;
    assert.equal((await shadowOf(world, { id: gone.request_id })).status, 200);
  },

  async "the model's vectors decide, and are billed once"(world) {
    const ask = client(world, { headers: { "x-gateway-tags": "job=a" } });
    const first = await ask("Name a physician", "miss"),
      { api, routing, cost, tags } = await shadowOf(world, first);
    assert.deepEqual(
      [api, routing.strategy, cost.total_usd, tags.job],
      ["embeddings", "cache_embedding", 0.000003, "a"],
    );
    await ask("Name a plumber", "miss");
    await ask("Name a doctor", "semantic");
    const calls = world.seen.length;
    await ask("Name a doctor", "semantic");
    assert.equal((await matches(world, first, { text: "Name a doctor" })).data[0].similarity, 0.981);
    assert.equal(world.seen.length, calls);
  },

  async "many calls at once each get their own answer"(world) {
    await Promise.all(
      Array.from({ length: 40 }, async (_, i) => {
        const ask = client(world, { key: i % 2 ? OTHER_KEY : CHECKED_KEY });
        const [first, second] = i % 3 ? ["physician", "doctor"] : ["doctor", "physician"];
        await ask(`Name a ${first}`, "miss");
        assert.ok((await ask(`Name a ${second}`, "semantic")).text.includes(first));
      }),
    );
  },

  async "a malformed vector is a miss"(world) {
    const call = await client(world)(ASKED, "miss");
    assert.equal((await figures(world)).embedding_failures, 1);
    assert.equal((await matches(world, call, { text: ASKED })).error.code, "embedding_failed");
  },
};

const late = {
  async "a vector that misses its deadline is a miss"(world) {
    world.held = [];
    const call = await client(world)("Name a doctor", "miss");
    assert.equal((await figures(world)).embedding_failures, 1);
    (await eventually(() => world.held.pop(), "the provider is asked"))();
    assert.equal((await shadowOf(world, call)).status, 200);
  },
};

const small = {
  async "max_entries drops the oldest question and keeps its exact entry"(world) {
    const [oldest, newest] = [client(world), client(world)];
    await oldest(ASKED, "miss");
    await newest(ASKED, "miss");
    await newest(REWORDED, "semantic");
    await oldest(REWORDED, "miss");
    await oldest(ASKED, "hit");
  },

  async "a table_file that is no table stops the start"(world) {
    const file = `${world.gateway.file}.wrong`,
      config = fs.readFileSync(world.gateway.file, "utf8");
    fs.writeFileSync(
      file,
      config
        .replace("max_entries: 1", `table_file: ${file}`)
        .replace("/data\n", "/other\n")
        .replace(`:${world.port}`, `:${await freePort()}`),
      { mode: 0o600 },
    );
    const { code, stderr } = await run(`${world.build}/tollgate`, ["run", "-c", file]);
    assert.equal(code, 1);
    assert.match(stderr, /table_file.*not an embedder table/);
  },
};

const unconfigured = {
  async "an unknown embedding_model is refused"(world) {
    const cache = { semantic: { embedding_model: "vektors" } },
      file = `${world.gateway.file}.unknown`;
    for (const change of [
      ["PATCH", "/admin/cache", cache],
      ["POST", "/admin/keys", { name: "new", cache }],
      ["POST", "/admin/workspaces", { id: "new", cache }],
    ])
      assert.match((await world.admin(...change)).error.message, /vektors/);
    fs.writeFileSync(
      file,
      fs.readFileSync(world.gateway.file, "utf8").replace("verify_percent: 100", "embedding_model: vektors"),
    );
    const { code, stdout, stderr } = await run(`${world.build}/tollgate`, ["check", "-c", file]);
    assert.equal(code, 1);
    assert.match(stdout + stderr, /vektors/);
  },

  async "table_file and encoder_file are refused, since they would have no effect"(world) {
    for (const name of ["table_file", "encoder_file"]) {
      const { error } = await world.admin("PATCH", "/admin/cache", { semantic: { [name]: "other" } });
      assert.match(error.message, new RegExp(`${name}.*configuration file`));
    }
  },

  async "the admin API turns it on"(world) {
    const ask = client(world);
    await world.admin("PATCH", "/admin/cache", {
      cache_enabled: true,
      semantic: { enabled: true, embedding_timeout_ms: 60000 },
    });
    await ask(ASKED, "miss");
    await ask(REWORDED, "semantic");
  },
};

export const suites = [
  { name: "semantic", open: (build) => open(build), tests: builtIn },
  {
    name: "semantic, provided",
    open: (build) => open(build, "embedding_model: vectors, embedding_timeout_ms: 60000"),
    tests: provided,
  },
  {
    name: "semantic, late",
    open: (build) => open(build, "embedding_model: vectors, embedding_timeout_ms: 20"),
    tests: late,
  },
  { name: "semantic, small", open: (build) => open(build, "max_entries: 1"), tests: small },
  { name: "semantic, unconfigured", open: (build) => open(build, null), tests: unconfigured },
];
