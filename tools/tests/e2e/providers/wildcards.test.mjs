// Wildcards, plain names, a catalog file and `tollgate catalog`, with a provider whose list of models the test controls.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import https from "node:https";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { issue } from "../support/certificates.mjs";
import {
  KEY,
  MASTER_KEY,
  OTHER_KEY,
  chat,
  eventually,
  freePort,
  post,
  run,
  startGateway,
  temporaryFolder,
} from "../support/harness.mjs";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const named = (...ids) => ({ data: ids.map((id) => ({ id })) });

// It has a name and TLS, as real ones do: a reload must get through both under the system call filter.
async function startProvider(folder) {
  issue(folder, "localhost");
  const [cert, key] = ["pem", "key"].map((ending) => fs.readFileSync(path.join(folder, `localhost.${ending}`)));
  const provider = {
    asked: [],
    lists: {
      "/openai/models": named("gpt-4o-mini", "gpt-next"),
      "/local/models": named("llama3:8b", "@cf/meta/llama", "gpt-4o-mini", "auto", "bad name", "bad\r\nname", 7),
      "/claude/models": { ...named("claude-one"), has_more: true, last_id: "claude-one" },
      "/claude/models?after_id=claude-one": { ...named("claude-two"), has_more: false, last_id: "claude-two" },
      "/google/models": { models: [{ name: "models/gemini-one" }], nextPageToken: "a=" },
      "/google/models?pageToken=a%3D": { models: [{ name: "models/gemini-two" }] },
    },
  };
  provider.server = https.createServer({ cert, key }, async (request, response) => {
    const send = (status, body) =>
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    const { authorization, "x-api-key": anthropic, "x-goog-api-key": google } = request.headers;
    if (!request.url.startsWith("/local") && !(authorization ?? anthropic ?? google)?.endsWith("upstream-secret"))
      return send(401, {});
    if (request.method === "GET") {
      provider.asked.push({ url: request.url, ms: performance.now() });
      await provider.held;
      return send(provider.lists[request.url] ? 200 : 503, provider.lists[request.url] ?? {});
    }
    if (request.url.endsWith("/transcriptions")) return request.resume().on("end", () => send(200, { text: "Hello" }));
    const { model, service_tier } = JSON.parse(Buffer.concat(await request.toArray()));
    const message = { role: "assistant", content: `${request.url.split("/")[1]} ${model}` };
    return send(200, {
      id: "c",
      object: "chat.completion",
      created: 1,
      model,
      service_tier,
      choices: [{ index: 0, message, finish_reason: "stop" }],
      usage: { prompt_tokens: 1000, completion_tokens: 100, total_tokens: 1100 },
    });
  });
  await once(provider.server.listen(0, "127.0.0.1"), "listening");
  return provider;
}

const catalogWith = (rows) => `source: "our contract"\nproviders:\n- name: openai\n  models: [${rows}]\n`;

async function open(build) {
  const dataDir = temporaryFolder(),
    provider = await startProvider(dataDir),
    port = await freePort();
  const catalog = path.join(dataDir, "catalog.yaml"),
    url = `https://localhost:${provider.server.address().port}`;
  const at = (name) => `name: ${name}, base_url: "${url}/${name}", tls: { ca: ${dataDir}/issuer.pem }`;
  const keyed = (name, kind) => `{ ${at(name)}, kind: ${kind}, credentials: [{ api_key: upstream-secret }] }`;
  fs.writeFileSync(catalog, catalogWith(""));
  const gateway = await startGateway(build, {
    dataDir,
    config: `
listen: [{ address: "127.0.0.1:${port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${dataDir}/data
shards: 1
log: { format: human }
catalog: { file: ${catalog} }
providers:
  - ${keyed("openai", "openai")}
  - ${keyed("claude", "anthropic")}
  - ${keyed("google", "gemini")}
  - { ${at("local")}, kind: openai_compatible }
models:
  - { id: "openai/*", provider: openai, upstream_model: "*" }
  - { id: "claude/*", provider: claude }
  - { id: "google/*", provider: google }
  - { id: "local/*", provider: local, price: { input: 1, output: 0 } }
  - { id: "@cf/own/small", provider: local, hosted: true, free_tokens_per_month: 500, price: { input: 0.5, output: 2 } }
keys:
  - { name: all, secret: ${KEY} }
  - { name: capped, secret: ${OTHER_KEY}, budget: { per_request_usd: 0.012 } }
`,
  });
  return {
    build,
    gateway,
    provider,
    catalog,
    base: `http://127.0.0.1:${port}`,
    async close() {
      const { code } = await gateway.stop();
      provider.server.close();
      assert.equal(code, 0, gateway.child.output());
      fs.rmSync(dataDir, { recursive: true });
    },
  };
}

const get = async (world, target, key = KEY) =>
  (await fetch(world.base + target, { headers: { authorization: `Bearer ${key}` } })).json();
const ask = async (world, model, more, key) =>
  (await post(world, "/v1/chat/completions", chat(model, more), { key })).json();
const summary = async (...question) => (await ask(...question))["x-llm-gateway"];
const listed = async (world) => (await get(world, "/v1/models")).data.map(({ id }) => id);

// Returns what the gateway said about it.
async function reload({ gateway: { child } }) {
  const before = child.output().length;
  child.kill("SIGHUP");
  await eventually(
    () => /configuration (reloaded|was not changed)/.test(child.output().slice(before)),
    "the reload",
    60000,
  );
  return child.output().slice(before);
}

const tests = {
  async "a wildcard serves what the catalog or the provider lists, also by its plain name"(world) {
    for (const [name, id, served] of [
      ["openai/gpt-4.1", "openai/gpt-4.1", "openai gpt-4.1"],
      ["gpt-4o-mini", "openai/gpt-4o-mini", "openai gpt-4o-mini"],
      ["gpt-next", "openai/gpt-next", "openai gpt-next"],
      ["local/gpt-4o-mini", "local/gpt-4o-mini", "local gpt-4o-mini"],
      ["llama3:8b", "local/llama3:8b", "local llama3:8b"],
      ["@cf/meta/llama", "local/@cf/meta/llama", "local @cf/meta/llama"],
    ]) {
      const answer = await ask(world, name);
      assert.deepEqual([answer.model, answer.choices?.[0].message.content], [id, served]);
    }
    for (const name of ["openai/gpt-never", "openai/*", "local/bad", "local/name"])
      assert.equal((await ask(world, name)).error.code, "model_not_found");
    const ids = await listed(world);
    for (const id of ["claude/claude-two", "google/gemini-two"]) assert.ok(ids.includes(id), id);
    assert.ok(!ids.includes("claude/claude-haiku-4-5"), "the provider does not list it");
    assert.equal(ids.filter((id) => id.startsWith("local/")).length, 4);
  },

  async "auto chooses among what the providers list"(world) {
    const ids = await listed(world),
      { request_id: id } = await summary(world, "auto");
    const { candidates } = (await get(world, `/v1/receipts/${id}`)).routing;
    assert.ok(candidates.length > 0);
    assert.deepEqual(
      candidates.filter(({ model }) => !ids.includes(model)),
      [],
    );
  },

  async "a quality that nobody knows is shown so, and is why auto has no candidate"(world) {
    const known = Object.fromEntries(
      (await get(world, "/admin/models", MASTER_KEY)).data.map((model) => [model.id, model.quality_known]),
    );
    assert.deepEqual([known["openai/gpt-4o-mini"], known["openai/gpt-next"]], [true, false]);
    for (const [models, said] of [
      [["openai/gpt-next"], /their quality is not known/],
      [["nobody/*"], /may use no model here/],
    ]) {
      const { secret } = await (
        await post(world, "/admin/keys", { name: "narrow-auto", models }, { key: MASTER_KEY })
      ).json();
      assert.match(
        (await (await post(world, "/v1/chat/completions", chat("auto"), { key: secret })).json()).error.message,
        said,
      );
    }
  },

  async "the list tells price, hosted name and allowance"(world) {
    assert.deepEqual((await get(world, "/v1/models/gpt-4o-mini")).price, {
      input: 0.15,
      cached_input: 0.075,
      output: 0.6,
    });
    assert.equal((await get(world, "/v1/models/gpt-next")).price, undefined);
    const { hosted_name: name, free_tokens_per_month: free } = await get(world, "/v1/models/@cf/own/small");
    assert.deepEqual([name, free], ["pr/small", 500]);
  },

  async "a cost that lacks a price says so, in summary and receipt"(world) {
    for (const [model, incomplete] of [
      ["gpt-next", true],
      ["gpt-4o-mini", undefined],
    ]) {
      const { request_id: id, cost_incomplete: told } = await summary(world, model);
      assert.equal(told, incomplete);
      assert.equal((await get(world, `/v1/receipts/${id}`)).cost.incomplete, incomplete ?? false);
    }
  },

  async "the priority tier is charged and reserved only where it is asked for"(world) {
    const priority = { service_tier: "priority", max_tokens: 1000 };
    assert.equal((await summary(world, "gpt-4o", { max_tokens: 1000 }, OTHER_KEY)).cost_usd, 0.0035);
    assert.equal((await summary(world, "gpt-4o", priority)).cost_usd, 0.00595);
    assert.equal((await summary(world, "llama3:8b", priority)).cost_incomplete, true);
    assert.match((await ask(world, "gpt-4o", priority, OTHER_KEY)).error.code, /budget/);
  },

  async "SIGHUP reads the catalog file again, and a wrong one changes nothing"(world) {
    fs.writeFileSync(world.catalog, catalogWith('{ names: "gpt-4.1 gpt-ours", price: { input: 1, output: 0 } }'));
    await reload(world);
    await eventually(async () => (await summary(world, "gpt-ours"))?.cost_usd === 0.001, "the file's model");
    assert.equal((await get(world, "/v1/models/gpt-4.1")).max_output_tokens, 32768);
    const { stdout } = await run(`${world.build}/tollgate`, ["catalog", "-c", world.gateway.file, "gpt-4.1"]);
    assert.match(stdout, /from our contract\n +price: \{"input":1,"output":0\}/);
    assert.doesNotMatch(stdout, /price_variants/);
    for (const [text, said] of [
      [catalogWith("{ names: a, prise: {} }"), /catalog\.yaml:4:\d+: .*did you mean "price"/],
      [catalogWith("null"), /"names" is missing/],
      ["source: s\nproviders: [{ name: openai, models: text }]", /catalog\.yaml:2:/],
      ["", /"source" is missing/],
    ]) {
      fs.writeFileSync(world.catalog, text);
      assert.match(await reload(world), said);
    }
    assert.equal((await summary(world, "gpt-4.1-2025-04-14")).cost_usd, 0.001);
    fs.writeFileSync(world.catalog, catalogWith(""));
  },

  async "a reload asks again; a provider that fails keeps its last list, and a long one is cut"(world) {
    delete world.provider.lists["/openai/models"];
    world.provider.lists["/local/models"] = named(...Array.from({ length: 5000 }, (_, i) => `m${i}`));
    const said = await reload(world);
    assert.match(said, /provider openai did not list its models \(it responded with status 503\)/);
    assert.match(said, /local\/\* lacks some models/);
    await eventually(async () => (await listed(world)).includes("local/m0"), "the new list");
    assert.ok(!(await listed(world)).includes("local/m4095"));
    assert.equal((await ask(world, "gpt-next")).model, "openai/gpt-next");
    assert.equal((await ask(world, "llama3:8b")).error.code, "model_not_found");
  },

  async "a server of one's own keeps a name that the catalog only guesses for Z.ai, but takes none from OpenAI"(world) {
    const { gateway, provider } = world,
      before = fs.readFileSync(gateway.file, "utf8");
    const [line] = before.match(/^ {2}- { name: local,.*$/m);
    Object.assign(provider.lists, {
      "/local-engine/models": named("glm-4.6:latest", "glm-4.5", "gpt-4.1", "gpt-next"),
      "/local-listing/models": named("glm-4.6", "glm-4.5"),
    });
    // Each provider is a path and a kind. "local-silent" lists nothing. Returns who serves each name.
    const served = async (providers, ...names) => {
      const declared = providers.map(([at, kind]) =>
        line
          .replaceAll(/(name: |\d\/)local\b/g, `$1${at}`)
          .replace("openai_compatible", `${kind}, credentials: [{ api_key: upstream-secret }]`),
      );
      const models = providers.map(([at]) => `  - { id: "${at}/*", provider: ${at} }`);
      await gateway.reload(
        before.replace(
          /providers:\n.*(?=keys:)/s,
          `providers:\n${declared.join("\n")}\nmodels:\n${models.join("\n")}\n`,
        ),
      );
      return Promise.all(names.map(async (name) => (await ask(world, name)).model.split("/")[0].replace("local-", "")));
    };
    const ollama = ["local-engine", "ollama"],
      compatible = ["local-engine", "openai_compatible"],
      listing = ["local-listing", "zai"];
    try {
      for (const engine of [ollama, compatible])
        assert.deepEqual(await served([["local-silent", "zai"], engine], "glm-4.6", "glm-4.5", "glm-4.7"), [
          "engine",
          "engine",
          "silent",
        ]);
      assert.deepEqual(await served([ollama, listing], "glm-4.6", "glm-4.5"), ["engine", "engine"]);
      assert.deepEqual(await served([listing, ollama], "glm-4.6", "glm-4.5"), ["listing", "listing"]);
      // Release 0.1.1 gave this name to the first provider, also where OLLAMA_API_BASE or LiteLLM's file named the server.
      for (const engine of [ollama, compatible, ["local-engine", "vllm"], ["local-engine", "llamacpp"]])
        assert.deepEqual(await served([["openai", "openai"], engine], "gpt-4.1"), ["openai"], engine[1]);
    } finally {
      await gateway.reload(before);
    }
  },

  async "tollgate catalog names the source of each field"(world) {
    const catalog = (...words) => run(`${world.build}/tollgate`, ["catalog", ...words]);
    const { stdout } = await catalog("bedrock/us.anthropic.claude-sonnet-4-6");
    assert.match(stdout, /from tollgate\n.*thinking: adaptive.*from genai-prices .*"input":3\.3,.*from models\.dev/s);
    assert.deepEqual((await catalog("gpt-4o")).stdout.match(/^\w+(?=\/)/gm), ["openai", "azure"]);
    assert.match((await catalog()).stdout, /^ +groq +llama/m);
    assert.deepEqual([(await catalog("nothing")).code, (await catalog("a", "b")).code], [1, 2]);
  },

  async "the committed prices and usages are what the installed package gives"(world) {
    const read = (file) => fs.readFileSync(path.join(root, file), "utf8"),
      folder = temporaryFolder(),
      data = path.join(folder, "data.json");
    const ofPackage = (what) =>
      run(path.join(root, "tools/tests/python"), [path.join(root, "tools/generate/catalog/price_package.py"), what]);
    const isCurrent = (file, { stdout, stderr }) =>
      assert.ok(stdout === read(file), `${file} is stale: see docs/internals/data.md\n${stderr}`);
    const prices = "route/providers/catalog/data/prices.yaml",
      [, source, day] = read(prices).match(/^source: "(.*), (.*)"$/m);
    fs.writeFileSync(data, (await ofPackage("data")).stdout);
    isCurrent(
      prices,
      await run(`${world.build}/tollgate`, ["catalog", "convert", data, "--source", source, "--day", day]),
    );
    isCurrent("route/metering/money/tests/usages.txt", await ofPackage("usages"));
    fs.rmSync(folder, { recursive: true });
  },
};

const release = (world, name, at = "openai") => world.provider.lists[`/${at}/models`].data.push({ id: name });
const askedOf = (world) => world.provider.asked.filter(({ url }) => url === "/openai/models");
const newKey = async (world, fields) =>
  (await post(world, "/admin/keys", { name: "new-models", ...fields }, { key: MASTER_KEY })).json();

// Runs `body` while the provider holds its lists back, once a call has made the gateway ask for them.
async function whileListing(world, call, body) {
  const { promise, resolve } = Promise.withResolvers();
  world.provider.held = promise;
  const before = world.provider.asked.length,
    answer = call();
  try {
    await eventually(() => world.provider.asked.length > before, "the gateway asks for a list");
    await body();
  } finally {
    resolve();
  }
  return answer;
}

const released = {
  async "a model that the provider has released since the start is served at its first call, by each name"(world) {
    for (const [name, at, asked] of [
      ["gpt-new", "openai", "openai/gpt-new"],
      ["gpt-newer", "openai", "gpt-newer"],
      ["smol:latest", "local", "smol"],
    ]) {
      release(world, name, at);
      const content = "a".repeat(name === "gpt-new" ? 1 << 20 : 1),
        answer = await ask(world, asked, { messages: [{ role: "user", content }] });
      assert.equal(answer.choices?.[0].message.content, `${at} ${name}`, JSON.stringify(answer));
      assert.ok((await listed(world)).includes(`${at}/${name}`));
    }
  },

  async "so is a recording that would pass on as it arrives"(world) {
    release(world, "whisper-new", "local");
    const body = new FormData();
    body.append("model", "local/whisper-new");
    body.append("file", new Blob([Buffer.alloc(4 << 20)]), "a.wav");
    const headers = { authorization: `Bearer ${KEY}` },
      response = await fetch(`${world.base}/v1/audio/transcriptions`, { method: "POST", headers, body });
    assert.equal(response.status, 200, await response.text());
  },

  async "lists of models, prices and budgets hold for it"(world) {
    const { secret } = await newKey(world, { models: ["openai/gpt-4*"] });
    release(world, "gpt-forbidden");
    assert.equal((await ask(world, "gpt-forbidden", {}, secret)).error.code, "model_not_allowed");
    release(world, "gpt-unpriced");
    assert.equal((await ask(world, "gpt-unpriced", {}, OTHER_KEY)).error.code, "price_unknown");
    release(world, "priced", "local");
    assert.equal((await summary(world, "local/priced", {}, OTHER_KEY)).cost_usd, 0.001);
    release(world, "too-dear", "local");
    const messages = [{ role: "user", content: "word ".repeat(50_000) }];
    assert.equal((await ask(world, "local/too-dear", { messages }, OTHER_KEY)).error.code, "budget_exceeded");
  },

  async "a key that is narrowed or revoked during the wait is not served"(world) {
    for (const [method, change, code] of [
      ["PATCH", { models: ["local/*"] }, /model_not_allowed/],
      ["PATCH", { budget: { daily_usd: 0 } }, /budget_exceeded|price_unknown/],
      ["DELETE", undefined, /revoked_api_key/],
    ]) {
      const { id, secret } = await newKey(world),
        name = `gpt-${id.toLowerCase()}`;
      const { error } = await whileListing(
        world,
        () => ask(world, name, {}, secret),
        async () => {
          assert.ok((await post(world, `/admin/keys/${id}`, change, { method, key: MASTER_KEY })).ok);
          release(world, name);
        },
      );
      assert.match(error.code, code);
    }
  },

  async "a call that cannot wait for the lists has them fetched for its repeat"(world) {
    release(world, "gpt-in-chain");
    const chained = () => ask(world, "gpt-next", { "x-fallback-chain": ["gpt-in-chain"] });
    await eventually(async () => (await chained()).choices, "the chain is known");
  },

  async "invented names add no model and no configuration, and share a round of lists a second"(world) {
    const before = await listed(world),
      said = world.gateway.child.output().length;
    world.provider.asked.length = 0;
    for (let wave = 0; wave < 3; wave++) {
      world.provider.lists["/openai/models"].data.reverse();
      const answers = await Promise.all(Array.from({ length: 50 }, (_, i) => ask(world, `gpt-invented-${wave}-${i}`)));
      assert.deepEqual(new Set(answers.map(({ error }) => error.code)), new Set(["model_not_found"]));
    }
    const times = askedOf(world).map(({ ms }) => ms);
    assert.ok(times.length >= 3 && times.every((ms, i) => !i || ms - times[i - 1] >= 1000), `${times}`);
    assert.deepEqual(await listed(world), before);
    assert.doesNotMatch(world.gateway.child.output().slice(said), /has listed its models/);
  },

  async "no other call waits for the lists"(world) {
    const config = fs.readFileSync(world.gateway.file, "utf8").replace(/models:\n.*(?=keys:)/s, "");
    await world.gateway.reload(`${config}models: [{ id: "openai/gpt-*", provider: openai }]
routing: { rules: [{ when: { model: gpt-cheap }, use: { model: openai/gpt-4o-mini } }] }
`);
    let ended = false;
    await whileListing(
      world,
      () => ask(world, "gpt-invented").finally(() => (ended = true)),
      async () => {
        for (const name of ["gpt-next", "gpt-cheap"]) assert.ok((await ask(world, name)).choices, name);
        assert.equal((await ask(world, "no-gpt")).error.code, "model_not_found");
        assert.ok(!ended);
      },
    );
  },
};

const configured = fs.readFileSync(path.join(process.argv[2], "include/generated/autoconf.h"), "utf8");
const hasTls = configured.includes("CONFIG_TLS 1");

export const suites = hasTls
  ? [
      { name: "wildcards", open, tests },
      { name: "wildcards and new models", open, tests: released },
    ]
  : [];
