// A client's own credential. One server is every provider, hook and backend, and notes each request whole.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { admin, receiptOf } from "../support/admin.mjs";
import { KEY, MASTER_KEY, chat, eventually, post, run, temporaryFolder } from "../support/harness.mjs";
import { MODEL_ROUTES, answerModelRoute } from "../support/model_routes.mjs";
import { openWithProvider } from "../support/own_provider.mjs";
import { connect } from "../support/sockets.mjs";

const OWN = "sk-mine-Zq7canary9Xw2-0123456789",
  CHAT = "/v1/chat/completions",
  PRICE = "price: { input: 1, output: 10 }";
const FROM_CALLER = "{ name: own, from_caller: true, caller_prefixes: [sk-mine-] }",
  COMPANY = "{ name: company, api_key: company-secret }";
const provider = (name, kind, ...credentials) =>
  `  - { name: ${name}, kind: ${kind}, base_url: "PROVIDER_URL/${name}", credentials: [${credentials}] }`;
const KEYS = {
  broke: "budget: { daily_usd: 0.000000001, per_request_usd: 0.000000001 }",
  funded: "budget: { daily_usd: 100 }",
  limited: "limits: { rpm: 1 }",
  narrow: "models: [company]",
  runs: "runs: { max_calls: 2, budget_usd: 0.000000001 }",
  guarded: "guardrails: { deny_patterns: [forbidden], hooks: [{ url: PROVIDER_URL/hook }] }",
  cached: "cache: { cache_enabled: true, semantic: { enabled: true, embedding_model: gpt } }",
};
const SETTINGS = `${[
  provider("mixed", "openai", FROM_CALLER, COMPANY),
  provider("second", "openai", FROM_CALLER, COMPANY),
  provider("only", "openai", FROM_CALLER),
  provider("claude", "anthropic", COMPANY, FROM_CALLER),
  provider("google", "gemini", COMPANY, FROM_CALLER),
  provider("cohere", "cohere", COMPANY, FROM_CALLER),
].join("\n")}
models:
  - { id: gpt, provider: mixed, upstream_model: m, quality: 0.9, price: { input: 0.5, output: 5 } }
  - { id: claude, provider: claude, upstream_model: m, ${PRICE} }
  - { id: gemini, provider: google, upstream_model: m, ${PRICE} }
  - { id: ranker, provider: cohere, upstream_model: m, ${PRICE} }
  - { id: company, provider: openai, upstream_model: m, quality: 1, ${PRICE} }
  - { id: many, deployments: [{ provider: openai }, { provider: mixed }, { provider: second }], fallback: [company], ${PRICE} }
  - { id: ruled, provider: mixed, ${PRICE} }
  - { id: personal, provider: only, upstream_model: m }
routing:
  baseline_model: company
  shadow_percent: 100
  hedge: { enabled: true }
  trials: [{ model: gpt, shadow_model: company }]
  rules: [{ when: { model: ruled }, use: { model: gpt } }]
  breaker: { consecutive_failures: 1000, min_requests: 1000 }
private_networks: { allow: [127.0.0.1] }
workspaces: [{ id: default, platform_fee_percent: 10, retention: { store_prompts: true, store_responses: true } }]
projects:
  - { id: web, kind: http, routes: [{ name: all, path: /**, upstreams: [PROVIDER_URL/backend] }] }
  - { id: tools, kind: mcp, servers: [{ name: wiki, url: PROVIDER_URL/mcp }] }
keys:
  - { name: app, secret: ${KEY} }
${Object.entries(KEYS)
  .map(([name, more]) => `  - { name: ${name}, secret: ${name}-${KEY}, ${more} }`)
  .join("\n")}
`;

const got = [];
let fault = null;

function answer(text, request, response) {
  const { url, headers } = request;
  got.push({ url, headers, text, at: url.split("/")[1] });
  if (url === "/hook") return { action: "allow" };
  if (url === "/mcp" || url.startsWith("/backend")) return {};
  response.setHeader("x-request-id", `theirs-${got.length}`).setHeader("anthropic-ratelimit-unified-status", "allowed");
  if (!fault) return answerModelRoute(text, request, response);
  for (const [name, value] of Object.entries(fault.headers ?? {})) response.setHeader(name, value);
  const error = {
    message: `Not with ${headers.authorization}, or ${OWN.slice(0, 10)}.`,
    code: OWN,
    param: OWN,
    detail: encodeURIComponent(OWN),
    ...fault.error,
  };
  if (fault.status === 200)
    return void response
      .writeHead(200, { "content-type": "text/event-stream" })
      .end(`data: ${JSON.stringify({ error })}\n\n`);
  response.statusCode = fault.status;
  return { error };
}

// Resolves with the response, its receipt, and the requests that the gateway made meanwhile.
async function call(
  world,
  body,
  { path: target = CHAT, key, headers = { authorization: `Bearer ${OWN}` }, failing = null } = {},
) {
  const count = got.length;
  fault = failing;
  const response = await post(world, target, body, {
    key: null,
    headers: { "x-gateway-key": key ? `${key}-${KEY}` : KEY, ...headers },
  });
  const text = await response.text();
  fault = null;
  const sent = got.slice(count).filter(({ url }) => url !== "/mcp"); // The gateway fetches that server's tools by itself.
  const receipt = response.ok || sent.length ? await receiptOf(world, response) : null; // Not every refusal gets one.
  return { status: response.status, headers: response.headers, text, receipt, sent };
}

const holdsOwn = (request) => JSON.stringify(request).includes(OWN);
const unshadowed = ({ sent }) => sent.filter(({ at }) => at !== "openai");

const tests = {
  async "on every route it reaches the provider in its own header, and a spent budget neither refuses nor counts the call"(
    world,
  ) {
    const carriers = [
      ["authorization", `Bearer ${OWN}`],
      ["x-api-key", OWN],
      ["api-key", OWN],
      ["x-goog-api-key", OWN],
    ];
    for (const [i, [target, body, type]] of MODEL_ROUTES.entries()) {
      const [name, value] = carriers[i % carriers.length];
      const { status, text, headers, receipt, sent } = await call(world, body, {
        path: target,
        key: "broke",
        headers: { [name]: value, "content-type": type },
      });
      assert.deepEqual([status, sent.length], [200, 1], `${target}: ${text}`);
      assert.deepEqual(
        carriers.map(([each]) => sent[0].headers[each]),
        carriers.map(([each]) => (each === name ? value : undefined)),
        target,
      );
      const { paid_by, total_usd, platform_fee_usd, savings_usd, savings_vs_default_usd } = receipt.cost;
      assert.deepEqual(
        [paid_by, total_usd, platform_fee_usd, savings_usd, savings_vs_default_usd, receipt.execution.credential],
        ["caller", 0, 0, 0, 0, "own"],
        target,
      );
      assert.deepEqual(
        [headers.get("x-gateway-provider-request-id"), receipt.execution.provider_request_id],
        [`theirs-${got.length}`, `theirs-${got.length}`],
        target,
      );
    }
    const { receipt } = await call(world, chat("gpt"), { key: "broke" });
    assert.deepEqual([receipt.execution.tokens.total, receipt.cost.list_usd], [1100, 0.001]);
    assert.equal((await call(world, chat("gpt"), { key: "broke", headers: {} })).status, 402);
  },

  async "a subscription's token keeps its companions, and its client learns what is left of it"(world) {
    const headers = {
      authorization: `Bearer ${OWN}`,
      "anthropic-beta": "oauth-2025-04-20",
      "chatgpt-account-id": "account-1",
    };
    for (const target of ["/v1/messages", CHAT]) {
      const response = await call(world, chat("claude", { max_tokens: 9 }), { path: target, headers });
      assert.deepEqual({ ...response.sent[0].headers, ...headers }, response.sent[0].headers);
      assert.equal(response.headers.get("anthropic-ratelimit-unified-status"), "allowed");
    }
    const paid = await call(world, chat("company"), { headers });
    assert.deepEqual(
      [paid.sent[0].headers["chatgpt-account-id"], paid.headers.get("anthropic-ratelimit-unified-status")],
      [undefined, null],
    );
  },

  async "either header carries the gateway's key, and none of the gateway's secrets is an own credential"(world) {
    for (const name of ["X-Gateway-Key", "x-litellm-api-key"]) {
      const headers = { authorization: `Bearer ${KEY}`, [name]: "of-another-gateway" };
      assert.match(
        await (await fetch(`${world.base}/v1/models`, { headers })).text(),
        new RegExp(`read from '${name}'`),
      );
    }
    for (const name of ["x-gateway-key", "x-litellm-api-key"])
      for (const value of [KEY, `Bearer ${KEY}`]) {
        const response = await post(world, CHAT, chat("personal"), { key: OWN, headers: { [name]: value } });
        assert.deepEqual([response.status, got.at(-1).headers.authorization], [200, `Bearer ${OWN}`]);
      }
    for (const headers of [
      {},
      { authorization: `bearer  ${KEY}` },
      { "x-api-key": KEY },
      { "api-key": `broke-${KEY}` },
      { authorization: `Bearer ${MASTER_KEY}` },
      { authorization: "Bearer" },
    ]) {
      const refused = await call(world, chat("personal"), { headers });
      assert.deepEqual(
        [refused.status, JSON.parse(refused.text).error.code, refused.sent],
        [401, "provider_credential_missing", []],
      );
      assert.equal((await call(world, chat("claude"), { headers })).sent[0].headers["x-api-key"], "company-secret");
    }
    assert.equal(
      (await post(world, CHAT, chat("personal"), { headers: { "x-api-key": OWN } })).status,
      401,
      "only X-Gateway-Key frees the other headers",
    );
    assert.equal((await post(world, CHAT, chat("gpt"), { headers: { "x-gateway-key": "wrong" } })).status, 401);
  },

  async "it goes to the model's first such provider, and a failure there tries no other"(world) {
    assert.deepEqual(
      (await call(world, chat("many"))).sent.map(({ at }) => at),
      ["mixed"],
    );
    const { status, sent } = await call(world, chat("many"), { failing: { status: 500 } });
    assert.deepEqual(
      [status, new Set(sent.map((request) => `${request.at} ${holdsOwn(request)}`))],
      [502, new Set(["mixed true"])],
    );
  },

  async "with auto, a rule or another provider it is dropped, and the gateway pays under its budgets"(world) {
    for (const model of ["auto", "ruled", "company"]) {
      const { status, receipt, sent } = await call(world, chat(model), { key: "funded" });
      assert.deepEqual(
        [status, receipt.cost.paid_by, receipt.cost.total_usd > 0, sent.some(holdsOwn)],
        [200, "gateway", true, false],
        model,
      );
      assert.equal((await call(world, chat(model), { key: "broke" })).status, 402);
    }
    await eventually(
      async () => (await admin(world, "GET", "/admin/receipts?tag=shadow=true")).json.data.length,
      "the shadow of auto",
    );
  },

  async "a stream that breaks holds nothing of a budget"(world) {
    const budget = async () =>
      (await admin(world, "GET", "/admin/budgets")).json.data.find(({ name }) => name === "broke");
    await call(world, chat("gpt", { stream: true }), { key: "broke", failing: { status: 200 } });
    await call(world, chat("gpt"), { key: "broke", failing: { status: 201 } });
    const { spent_usd, reserved_usd, unaccounted_usd } = await budget();
    assert.deepEqual([spent_usd, reserved_usd, unaccounted_usd], [0, 0, 0]);
  },

  async "the provider's 401, 403 and 429 reach that client at once, and no other"(world) {
    const headers = {
      "retry-after": "18000",
      "x-ratelimit-remaining-requests": "0",
      "x-ratelimit-reset-requests": "50s",
      "anthropic-ratelimit-unified-reset": "1900000000",
    };
    for (const status of [401, 403, 429]) {
      const response = await call(world, chat("many"), { failing: { status, headers, error: { code: "their_code" } } });
      assert.deepEqual(
        [response.status, unshadowed(response).length, response.receipt.error.code],
        [status, 1, "their_code"],
      );
      assert.match(JSON.parse(response.text).error.message, /^Not with Bearer \[redacted\]/);
      for (const [name, value] of Object.entries(headers)) assert.equal(response.headers.get(name), value);
      assert.equal((await call(world, chat("many"))).status, 200);
    }
    await call(world, chat("many", { stream: true }), {
      failing: { status: 200, error: { code: "rate_limit_exceeded" } },
    });
    assert.deepEqual(
      (await admin(world, "GET", "/admin/deployments")).json.data.filter(({ state }) => state !== "in_use"),
      [],
    );
  },

  async "rate limits, model lists, guardrails and max_calls apply"(world) {
    const statuses = async (count, body, key, more) => {
      const list = [];
      while (list.length < count)
        list.push((await call(world, body, { key, headers: { "x-api-key": OWN, ...more } })).status);
      return list;
    };
    assert.deepEqual(await statuses(2, chat("gpt"), "limited"), [200, 429]);
    assert.deepEqual(await statuses(1, chat("gpt"), "narrow"), [403]);
    assert.deepEqual(await statuses(3, chat("gpt"), "runs", { "x-gateway-run": "one" }), [200, 200, 402]);
    assert.deepEqual(
      await statuses(1, chat("gpt", { messages: [{ role: "user", content: "forbidden" }] }), "guarded"),
      [422],
    );
    assert.deepEqual(
      (await call(world, chat("gpt"), { key: "guarded" })).sent.map(({ at }) => at),
      ["hook", "mixed"],
    );
  },

  async "it neither fills nor reads the cache"(world) {
    const cache = async (model, headers) =>
      (await call(world, chat(model, { temperature: 0 }), { key: "cached", headers })).receipt.cache.status;
    assert.deepEqual(
      [await cache("claude"), await cache("claude", {}), await cache("claude", {}), await cache("claude")],
      ["bypass", "miss", "hit", "bypass"],
    );
    assert.deepEqual(
      [await cache("company"), await cache("company")],
      ["miss", "hit"],
      "a dropped credential leaves the cache on",
    );
    assert.ok(
      got.some(({ url, headers }) => url === "/mixed/embeddings" && headers.authorization === "Bearer company-secret"),
      "the embedder was asked",
    );
  },

  async "a WebSocket's turns use it, but files, batches and realtime do not"(world) {
    const headers = { "x-gateway-key": KEY },
      socket = await connect(world, "/v1/responses", { key: OWN, headers });
    socket.say({ type: "response.create", model: "claude", input: "Hello." });
    await eventually(
      () => got.at(-1).at === "claude" && got.at(-1).text.includes('"stream":true') && holdsOwn(got.at(-1)),
      "the turn",
    );
    socket.terminate();
    const realtime = await connect(world, "/v1/realtime?model=personal", { key: OWN, headers });
    assert.deepEqual([realtime.status, realtime.error.code], [401, "provider_credential_missing"]);
    const upload = async (purpose, more) => {
      const body = new FormData();
      body.append("purpose", purpose);
      body.append(
        "file",
        new Blob([`${JSON.stringify({ custom_id: "1", method: "POST", url: CHAT, body: chat("personal") })}\n`]),
        "a.jsonl",
      );
      const response = await fetch(`${world.base}/v1/files`, {
        method: "POST",
        body,
        headers: { ...headers, authorization: `Bearer ${OWN}`, ...more },
      });
      return [response.status, (await response.json()).error.code];
    };
    assert.deepEqual(await upload("user_data", { "x-gateway-provider": "only" }), [401, "provider_credential_missing"]);
    assert.deepEqual(await upload("batch"), [401, "provider_credential_missing"]);
  },

  async "HTTP routes and MCP servers get neither key"(world) {
    const headers = { "x-gateway-key": KEY, "x-litellm-api-key": KEY, accept: "application/json, text/event-stream" };
    assert.equal((await post(world, "/api/web/page", {}, { key: OWN, headers })).status, 200);
    await (
      await post(world, "/mcp/tools", { jsonrpc: "2.0", id: 1, method: "tools/list" }, { key: OWN, headers })
    ).text();
    await eventually(() => got.some(({ at }) => at === "mcp"), "a request at the MCP server");
  },

  // This one judges all that the tests above have left behind too.
  async "it is in no log, receipt, stored content, export, file or other party's request"(world) {
    const contents = [];
    for (const status of [400, 401, 404, 429, 500, 200]) {
      const { text, headers, receipt } = await call(world, chat("many", { stream: status === 200 }), {
        failing: { status, headers: { "x-request-id": OWN, "x-codex-note": OWN } },
      });
      assert.ok(!JSON.stringify([text, [...headers]]).includes(OWN), text);
      const content = await eventually(
        async () =>
          (await admin(world, "GET", `/admin/receipts/${receipt.request_id}/content`)).json.request_id &&
          (await admin(world, "GET", `/admin/receipts/${receipt.request_id}/content`)).json,
        "the stored content",
      );
      assert.equal(
        content.provider_message === null,
        status === 401,
        `${status}: a rejection may quote a part of the credential`,
      );
      contents.push(content);
    }
    const paths = [
      "/metrics",
      "/admin/receipts?limit=1000",
      "/admin/receipts?format=csv",
      "/admin/audit",
      "/admin/deployments",
      "/admin/calls",
      "/admin/status",
      "/admin/config",
      "/admin/cache",
    ];
    const pages = await Promise.all(
      paths.map(async (target) => {
        const { status, body } = await admin(world, "GET", target);
        assert.equal(status, 200, target);
        return [target, body];
      }),
    );
    const files = fs
      .readdirSync(world.dataDir, { recursive: true })
      .map((name) => path.join(world.dataDir, name))
      .filter((name) => fs.statSync(name, { throwIfNoEntry: false })?.isFile())
      .map((name) => [name, fs.readFileSync(name)]);
    assert.ok(
      files.some(([, bytes]) => bytes.includes("theirs-")),
      "the files show what receipts hold",
    );
    assert.match(world.gateway.child.output(), /chat\/completions/, "the access log is on");
    for (const [name, bytes] of [
      ...pages,
      ...files,
      ["the log", world.gateway.child.output()],
      ["stored content", JSON.stringify(contents)],
    ])
      assert.ok(!bytes.includes("canary"), name);
    assert.deepEqual(
      new Set(got.filter(holdsOwn).map(({ at }) => at)),
      new Set(["mixed", "only", "claude", "google", "cohere"]),
    );
    assert.deepEqual(
      got.filter(
        (request) =>
          JSON.stringify(request).includes(KEY) ||
          (holdsOwn(request) && JSON.stringify(request).includes("company-secret")),
      ),
      [],
    );
    assert.match(
      fs.readFileSync(`/proc/${world.gateway.child.pid}/limits`, "utf8"),
      /Max core file size\s+0\s+0/,
      "a crash writes no dump",
    );
  },

  async "check refuses a secret beside from_caller, and a hosted model"({ build }) {
    const folder = temporaryFolder(),
      file = `${folder}/tollgate.yaml`;
    const check = (credentials, model) => {
      fs.writeFileSync(
        file,
        `admin: { master_key: ${MASTER_KEY} }\nproviders: [{ name: p, kind: openai, credentials: [${credentials}] }]\nmodels: [{ id: m, ${PRICE}, ${model} }]\n`,
        { mode: 0o600 },
      );
      return run(`${build}/tollgate`, ["check", "-c", file]);
    };
    assert.match(
      (await check("{ from_caller: true, api_key: secret }", "provider: p")).stdout,
      /from_caller is given with api_key/,
    );
    assert.match(
      (await check([COMPANY, FROM_CALLER], "provider: p, hosted: true")).stdout,
      /a hosted model is served by the credential own/,
    );
    assert.equal(
      (await check([COMPANY, FROM_CALLER], "deployments: [{ provider: p, credential: company }], hosted: true")).code,
      0,
    );
    fs.rmSync(folder, { recursive: true });
  },
};

const UNFITTING = `${[
  ["quiet", "openai"],
  ["claude", "anthropic"],
  ["deepseek", "deepseek"],
  ["local", "openai_compatible"],
]
  .map(([name, kind]) =>
    provider(name, kind, "{ name: own, from_caller: true }", ...(name === "local" ? [] : [COMPANY])),
  )
  .join("\n")}
models:
  - { id: either, deployments: [{ provider: quiet }, { provider: claude }], ${PRICE} }
${["quiet", "deepseek", "local"].map((name) => `  - { id: ${name}, provider: ${name}, ${PRICE} }`).join("\n")}
keys: [{ name: app, secret: ${KEY} }]
`;

const ignored = {
  async "the log warns once for each provider, and only if no provider of the model took the credential"(world) {
    const status = async (model, secret) =>
      (await call(world, chat(model, { max_tokens: 9 }), { path: "/v1/messages", headers: { "x-api-key": secret } }))
        .status;
    const warnings = () =>
      world.gateway.child
        .output()
        .split("\n")
        .filter((line) => /was ignored.*caller_prefixes/.test(line));
    assert.deepEqual([await status("quiet", KEY), await status("either", "sk-ant-canary")], [200, 200]);
    assert.deepEqual(
      [await status("deepseek", OWN), await status("deepseek", OWN), await status("local", OWN)],
      [200, 200, 401],
    );
    await eventually(() => warnings().length >= 2, "the warnings");
    assert.deepEqual(
      warnings()
        .map((line) => /quiet|claude|deepseek|local/.exec(line)[0])
        .sort(),
      ["deepseek", "local"],
    );
    assert.doesNotMatch(world.gateway.child.output(), /canary/);
  },
};

export const suites = [
  {
    name: "an own credential that does not fit",
    open: (build) => openWithProvider(build, answer, UNFITTING),
    tests: ignored,
  },
  {
    name: "own credential",
    open: async (build) => ({ build, ...(await openWithProvider(build, answer, SETTINGS, { access: true })) }),
    tests,
  },
];
