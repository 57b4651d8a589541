// Receipts as they are asked for, and what of a call they, the access log and the metrics have to agree on.
import assert from "node:assert/strict";
import {
  AS_ADMIN,
  KEY,
  MASTER_KEY,
  chat,
  eventually,
  openWorld,
  post,
  raw,
  run,
  sse,
  withKeepalives,
} from "../support/harness.mjs";
import { chatAnswer, openWithProvider } from "../support/own_provider.mjs";

const admin = { headers: { authorization: `Bearer ${MASTER_KEY}` } };

const list = async (world, query) => {
  const answer = await fetch(`${world.base}/admin/receipts?${query}`, admin);
  assert.equal(answer.status, 200, query);
  return (await answer.json()).data;
};

const command = (world, ...args) =>
  run(`${world.build}/tollgate`, ["receipts", "--url", world.base, "--json", ...args], {
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });

// The access log's line of a request: a JSON object among what the gateway wrote.
const logged = (world, id) =>
  eventually(() => {
    const line = world.gateway.child
      .output()
      .split("\n")
      .find((one) => one.startsWith("{") && one.includes(id));
    return line && JSON.parse(line);
  }, `the log line of ${id}`);

async function counted(world, label) {
  const text = await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text();
  return Number(
    text.match(new RegExp(`^tollgate_requests_total\\{api="chat.completions",class="${label}"\\} (\\d+)`, "m"))?.[1] ??
      0,
  );
}

const filters = {
  async "fallback and cache filter the list and the command"(world) {
    const ids = {};
    for (const model of ["test/mock", "test/rescued-from-500", "test/mock-status-400"]) {
      const answer = await post(world, "/v1/chat/completions", chat(model));
      await answer.text();
      ids[model] = answer.headers.get("x-request-id");
    }
    const found = async (query) => (await list(world, query)).map((receipt) => receipt.request_id);
    assert.deepEqual(await found("fallback=true"), [ids["test/rescued-from-500"]]);
    assert.deepEqual(await found("fallback=false"), [ids["test/mock-status-400"], ids["test/mock"]]);
    assert.deepEqual(await found("fallback=false&status=400"), [ids["test/mock-status-400"]]);
    assert.equal((await found("cache=bypass")).length, 3);
    for (const status of ["hit", "semantic", "miss"]) assert.deepEqual(await found(`cache=${status}`), []);
    for (const receipt of await list(world, "fallback=true")) assert.equal(receipt.fallback.used, true);

    const rescued = await command(world, "--fallback", "true");
    assert.equal(rescued.code, 0, rescued.stderr);
    assert.equal(JSON.parse(rescued.stdout).request_id, ids["test/rescued-from-500"]);
    const bypassed = await command(world, "--fallback", "false", "--cache", "bypass");
    assert.deepEqual(
      bypassed.stdout
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line).request_id),
      [ids["test/mock-status-400"], ids["test/mock"]],
    );
    assert.equal((await command(world, "--cache", "hit")).stdout, "");
  },

  async "a body that is refused on its way leaves a receipt under the id that its client was told"(world) {
    const text = await raw(
      world.port,
      `POST /v1/chat/completions HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${KEY}\r\n` +
        "Content-Type: application/json\r\nContent-Length: 99999999999\r\n\r\n",
    );
    assert.match(text, /^HTTP\/1\.1 413 /);
    const id = text.match(/^x-request-id: (\S+)\r$/im)[1];
    assert.ok(text.includes(`"request_id":"${id}"`), text);
    const receipt = await (await fetch(`${world.base}/admin/receipts/${id}`, admin)).json();
    assert.deepEqual([receipt.status, receipt.error.code], [413, text.match(/"code":"(\w+)"/)[1]]);
  },

  async "a filter that will not do is named"(world) {
    for (const [query, param] of [
      ["fallback=yes", "fallback"],
      ["fallback=", "fallback"],
      ["cache=warm", "cache"],
      ["cache=", "cache"],
      ["status=99", "status"],
      ["limit=0", "limit"],
      ["since=tuesday", "since"],
      ["until=2026-13-01", "until"],
      ["cursor=x", "cursor"],
      ["colour=red", "colour"],
      ["limit=5&fallback=maybe", "fallback"],
    ]) {
      const answer = await fetch(`${world.base}/admin/receipts?${query}`, admin);
      assert.equal(answer.status, 400, query);
      const { error } = await answer.json();
      assert.equal(error.type, "invalid_request_error", query);
      assert.equal(error.param, param, query);
    }
    for (const args of [
      ["--fallback", "yes"],
      ["--cache", "warm"],
      ["--id", "req_1", "--cache", "hit"],
    ])
      assert.equal((await command(world, ...args)).code, 2, args.join(" "));
  },

  "a stream that broke after its head left keeps its error's status everywhere": (world) =>
    withKeepalives(world, async () => {
      for (const [model, status] of [
        ["test/mock-cut", 502],
        ["test/mock-no-finish", 502],
        ["test/mock-error-event", 502],
        ["test/mock-stall-body", 504],
        ["test/mock-stall-head", 504],
      ]) {
        const before = await counted(world, "5xx");
        const answer = await post(world, "/v1/chat/completions", chat(model, { stream: true }));
        assert.equal(answer.status, 200, model);
        const id = answer.headers.get("x-request-id");
        const { events } = await sse(answer);
        assert.ok(
          JSON.parse(
            events
              .filter((event) => event.startsWith("data: "))
              .at(-1)
              .slice(6),
          ).error,
          model,
        );
        const receipt = (await list(world, "limit=1"))[0];
        assert.equal(receipt.request_id, id, model);
        assert.equal(receipt.status, status, model);
        assert.equal(receipt.routing.winner, null, model);
        assert.deepEqual(
          [receipt.error.code, receipt.error.kind],
          [status === 504 ? "upstream_timeout" : "upstream_error", receipt.fallback.attempts[0].error],
        );
        assert.equal(receipt.fallback.attempts.length, 1, model);
        assert.equal((await logged(world, id)).status, status, model);
        assert.equal(await counted(world, "5xx"), before + 1, model);
      }
    }),
};

let providerCalls = 0;

// The prompt is a script for the provider: { status, code, message, param, idHeader }, or a word.
function fail(text, request, response) {
  providerCalls++;
  if (["/allow", "/deny"].includes(request.url)) return { action: request.url.slice(1) };
  const { content } = JSON.parse(text).messages[0];
  if (content === "wait") return null;
  if (!content.startsWith("{")) return chatAnswer("Hello.");
  const { status, idHeader, ...error } = JSON.parse(content);
  if (idHeader) response.setHeader(idHeader, `theirs-${providerCalls}`);
  response.statusCode = status;
  return { error };
}

const secretOf = (name) => `${name}-key-for-tests-0123456789`;
const KEYS = {
  plain: "",
  limited: "limits: { rpm: 1 }",
  poor: "team: poor",
  thrifty: "budget: { per_request_usd: 0.000000001 }",
  narrow: "models: [other]",
  prompts: "workspace: prompts",
  both: "workspace: both",
  guarded: "workspace: both, guardrails: { deny_patterns: [absent, forbidden, missing] }",
  ruled:
    "workspace: ruled, guardrails: { max_input_bytes: 500, allowed_tools: [ls], hooks: [{ url: PROVIDER_URL/allow }, { url: PROVIDER_URL/deny }] }",
};
const FAILING = `models:
${["m", "other", "forbidden"].map((id) => `  - { id: ${id}, provider: openai, upstream_model: ${id}, price: { input: 1, output: 1 } }`).join("\n")}
  - { id: unpriced, provider: openai, upstream_model: unpriced }
  - { id: twice, provider: openai, upstream_model: twice, fallback: [other] }
routing: { retries: { budget_percent: 100, pause_ms: 0 }, breaker: { consecutive_failures: 1000, min_requests: 1000 } }
workspaces:
  - { id: default }
  - { id: ruled, guardrails: { deny_patterns: [absent, banned word] } }
  - { id: prompts, retention: { store_prompts: true } }
  - { id: both, retention: { store_prompts: true, store_responses: true } }
teams: [{ id: poor, workspace: default, budget: { monthly_usd: 0.000000001 } }]
keys:
${Object.entries(KEYS)
  .map(([name, more]) => `  - { name: ${name}, secret: ${secretOf(name)}, ${more} }`)
  .join("\n")}
`;

async function failed(world, key, script, { model = "m", signal, tools } = {}) {
  const content = typeof script === "string" ? script : JSON.stringify(script);
  const answer = await post(
    world,
    "/v1/chat/completions",
    { model, max_tokens: 9, tools, messages: [{ role: "user", content }] },
    { key: secretOf(key), signal },
  );
  const id = answer.headers.get("x-request-id");
  const providerId = answer.headers.get("x-gateway-provider-request-id");
  return { id, providerId, told: (await answer.json()).error, ...(await world.admin("GET", `/admin/receipts/${id}`)) };
}

const contentOf = (world, id) => world.admin("GET", `/admin/receipts/${id}/content`);
const storedOf = (world, id) =>
  eventually(async () => ((content) => !content.error && content)(await contentOf(world, id)), "the stored content");

const errors = {
  async "a refusal has the client's code and message, and names what refused"(world) {
    assert.equal((await failed(world, "limited", "Hello.")).error, null);
    for (const [key, model, code, kind, scope] of [
      ["limited", "m", "rate_limit_exceeded", "rpm", "key"],
      ["poor", "m", "budget_exceeded", "monthly", "team"],
      ["thrifty", "m", "budget_exceeded", "per_request", "key"],
      ["narrow", "m", "model_not_allowed", null, null],
      ["plain", "none", "model_not_found", null, null],
    ]) {
      const { id, told, error } = await failed(world, key, "Hello.", { model });
      assert.deepEqual(error, { code, kind, message: told.message, scope, param: told.param, rule: null });
      assert.deepEqual((await world.admin("GET", `/admin/receipts/${id}/explain`)).error, error);
    }
  },

  async "a provider's words are kept only with stored content, and without secrets"(world) {
    for (const [status, code, kind] of [
      [400, "invalid_value", "refused_request"],
      [500, "upstream_error", "status"],
      [503, "upstream_overloaded", "overloaded"],
    ])
      for (const key of ["plain", "prompts", "both", "guarded"]) {
        const receipt = await failed(world, key, {
          status,
          code: "invalid_value",
          message: "A private word and upstream-secret.",
        });
        assert.deepEqual([receipt.error.code, receipt.error.kind, receipt.error.scope], [code, kind, null]);
        assert.doesNotMatch(JSON.stringify({ ...receipt, told: null }), /private/);
        if (key === "plain") assert.equal((await contentOf(world, receipt.id)).error.code, "content_not_kept");
        else assert.equal((await storedOf(world, receipt.id)).provider_message, "A private word and [redacted].", key);
      }
    const rejected = await failed(
      world,
      "both",
      { status: 403, message: "The key upstr***cret is wrong." },
      { model: "forbidden" },
    );
    assert.deepEqual([rejected.error.code, rejected.error.message], ["upstream_auth_error", rejected.told.message]);
    assert.equal((await storedOf(world, rejected.id)).provider_message, null);
    const { error } = await failed(world, "guarded", "A forbidden word.");
    assert.deepEqual(error, {
      code: "guardrail_blocked",
      kind: "deny_pattern",
      message: "A guardrail blocked this call.",
      scope: null,
      param: null,
      rule: "key.guardrails.deny_patterns[1]",
    });
  },

  async "a provider's param and its id of the request are kept everywhere, and the client gets both"(world) {
    for (const idHeader of ["x-request-id", "Request-Id", "x-amzn-RequestId", "apim-request-id"])
      for (const key of ["plain", "guarded"]) {
        const receipt = await failed(world, key, {
          status: 400,
          message: "Invalid schema.",
          param: "tools[0].function.parameters",
          idHeader,
        });
        assert.deepEqual(
          [receipt.error.param, receipt.told.param],
          ["tools[0].function.parameters", "tools[0].function.parameters"],
        );
        assert.deepEqual(
          [receipt.execution.provider_request_id, receipt.providerId],
          [`theirs-${world.seen.length}`, `theirs-${world.seen.length}`],
        );
      }
    const retried = await failed(world, "plain", { status: 500, idHeader: "x-request-id" }, { model: "twice" });
    assert.ok(retried.fallback.attempts.length > 1);
    assert.equal(retried.execution.provider_request_id, `theirs-${world.seen.length}`, "it is the last attempt's");
    const without = await failed(world, "plain", "Hello.");
    assert.deepEqual(
      [without.execution.provider_request_id, without.providerId, without.cost.paid_by, without.cost.list_usd],
      [null, null, "gateway", null],
    );
  },

  async "a blocked request's receipt names the rule, at its level"(world) {
    const tools = [{ type: "function", function: { name: "rm" } }];
    for (const [content, more, rule] of [
      ["A banned\\u0020word.", {}, "workspace.guardrails.deny_patterns[1]"],
      ["x".repeat(501), {}, "key.guardrails.max_input_bytes"],
      ["Hello.", { tools }, "key.guardrails.allowed_tools"],
      ["Hello.", {}, "key.guardrails.hooks[1]"],
    ]) {
      const { told, error } = await failed(world, "ruled", content, more);
      assert.deepEqual([error.rule, JSON.stringify(told).includes("guardrails.")], [rule, false]);
    }
  },

  async "a provider's code that is no name gives way to the type"(world) {
    for (const code of [null, "", "a private word", "x".repeat(65)])
      assert.equal(
        (await failed(world, "plain", { status: 400, code, message: "No." })).error.code,
        "invalid_request_error",
      );
  },

  async "a client that left"(world) {
    const leaving = new AbortController(),
      calls = world.seen.length;
    const call = failed(world, "plain", "wait", { model: "unpriced", signal: leaving.signal });
    await eventually(() => world.seen.length > calls, "the call at the provider");
    leaving.abort();
    await assert.rejects(call);
    const receipt = await eventually(async () => (await list(world, "status=499"))[0], "its receipt");
    assert.equal(receipt.error.code, "client_closed_request");
  },

  async "the code filters and sums, in the API, in exports and in the commands"(world) {
    const script = { status: 400, code: "rare_code", message: "No." };
    const ids = [(await failed(world, "plain", script)).id, (await failed(world, "plain", script)).id].sort();
    assert.deepEqual((await list(world, "error_code=rare_code")).map((receipt) => receipt.request_id).sort(), ids);
    assert.deepEqual([...new Set((await list(world, "error_code=")).map((receipt) => receipt.status))], [200]);
    for (const days of ["", "&from=2020-01-01"])
      assert.equal(
        (await world.admin("GET", `/admin/spend?by=error_code${days}`)).data.find(
          (row) => row.error_code === "rare_code",
        ).requests,
        2,
      );
    assert.equal(
      (await world.admin("GET", "/admin/spend/breakdown?by=error_code")).data.find((row) => row.name === "rare_code")
        .requests,
      2,
    );
    const tollgate = async (...args) =>
      (await run(`${world.build}/tollgate`, [...args, "--url", world.base], { TOLLGATE_MASTER_KEY: MASTER_KEY }))
        .stdout;
    assert.equal(
      (await tollgate("receipts", "--status", "4xx", "--error-code", "rare_code")).match(/rare_code$/gm).length,
      2,
    );
    assert.doesNotMatch(await tollgate("receipts", "--status", "5xx"), /rare_code/);
    assert.match(
      await tollgate("receipts", "--error-code", "rare_code", "--format", "csv"),
      /,error_code,error_kind,error_scope,error_message,savings_usd,run,key_name,connection_name,paid_by,list_usd,provider_request_id,user_name,upstream_model,external_id,attempts_usd\r\n.*,"rare_code","refused_request","","The provider refused the request.",0,"","\w+","","gateway",,"","","m","",""\r\n/,
    );
    assert.match(await tollgate("spend", "--by", "error_code"), /^rare_code\s+2\s/m);
    assert.match(
      await tollgate("explain", "--receipt", (await failed(world, "poor", "Hello.")).id),
      /^asked for m\nfailed with 402 budget_exceeded, kind monthly, scope team: Team poor has used 0 of its monthly budget/m,
    );
  },
};

export const suites = [
  { name: "receipts", open: (build) => openWorld(build), tests: filters },
  {
    name: "errors in receipts",
    open: async (build) => ({ build, ...(await openWithProvider(build, fail, FAILING)) }),
    tests: errors,
  },
];
