// An application finds its calls by its own ids, and learns from a receipt what the provider called its error.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { KEY, chat, run } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";
import { accessTo } from "../support/verify.mjs";

const CHAT = "/v1/chat/completions";
const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736",
  traceparent = `00-${TRACE}-00f067aa0ba902b7-01`;
const BOUNDED_KEY = "bounded-key-for-tests-0123456789";
const YAML = `
providers:
  - { name: openai, kind: openai, base_url: "ORIGIN/v1", credentials: &secret [{ api_key: upstream-secret }] }
  - { name: azure, kind: azure, base_url: "ORIGIN", credentials: *secret }
  - { name: proxy, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: *secret }
models:
  - { id: openai, provider: openai, upstream_model: gpt-4.1, price: &price { input: 1, output: 2 } }
  - { id: azure, provider: azure, upstream_model: gpt-4.1, price: *price }
  - { id: proxy, provider: proxy, price: *price }
keys:
  - { name: app, secret: ${KEY} }
  - { name: bounded, secret: ${BOUNDED_KEY}, runs: { max_calls: 1 } }
`;

const call = async (world, headers, more, key) =>
  receiptOf(world, (await world.ask(CHAT, chat("openai", more), { headers, key })).id);
const found = async (world, id) =>
  (await world.admin("GET", `/receipts?external_id=${encodeURIComponent(id)}`)).json.data.map((r) => r.request_id);

async function command(world, ...words) {
  const result = await run(`${world.build}/tollgate`, words, accessTo(world));
  assert.equal(result.code, 0, result.stderr);
  return result.stdout;
}

const tests = {
  async "OpenAI and Azure get a chat's metadata only with store"(world) {
    const metadata = { trace_id: "t" };
    for (const [model, store, passes] of [
      ["openai", undefined, false],
      ["openai", false, false],
      ["openai", true, true],
      ["azure", undefined, false],
      ["azure", true, true],
      ["proxy", undefined, true],
    ]) {
      await world.answer();
      const { status, headers } = await world.ask(CHAT, chat(model, { metadata, store }));
      assert.deepEqual(
        [status, world.calls[0].body.metadata, headers["x-gateway-dropped"]],
        passes ? [200, metadata, undefined] : [200, undefined, "metadata"],
        `${model} ${store}`,
      );
    }
    await world.answer();
    await world.ask("/v1/responses", { model: "openai", input: "Hi", store: false, metadata });
    assert.deepEqual(world.calls[0].body.metadata, metadata, "the Responses API takes it without store");
  },

  async "the external id is the first of its four sources"(world) {
    const metadata = { trace_id: "of-body" };
    for (const [expected, headers, more] of [
      ["of-client", { traceparent, "x-litellm-call-id": "of-call", "X-Client-Request-Id": "of-client" }, { metadata }],
      ["of-call", { "x-client-request-id": "", "x-litellm-call-id": "of-call", traceparent }, { metadata }],
      ["of-body", { traceparent }, { metadata }],
      ["of-body", {}, { metadata: { ...metadata, tags: ["a"] }, num_retries: 1 }],
      ["of-body", {}, { metadata, messages: [{ role: "user", content: "word ".repeat(60000) }] }],
      [TRACE, { traceparent }, { metadata: { trace_id: 7 } }],
      [undefined, { traceparent: "00-none" }],
      [undefined, {}, { metadata: "text" }],
    ])
      assert.equal((await call(world, headers, more)).external_id, expected, JSON.stringify(headers));
  },

  async "a refused call has its id too"(world) {
    const { id } = await world.ask(CHAT, chat("absent"), { headers: { "x-litellm-call-id": "refused" } });
    await receiptOf(world, id);
    assert.deepEqual(await found(world, "refused"), [id]);
  },

  async "the API and the command find an id of any text, and exports keep it text"(world) {
    const [odd, long] = ['=1+1 "a", <b>\u001b[2J\n&x=ü', `a${"ü".repeat(200)}`];
    const [first, second] = [
      await call(world, {}, { metadata: { trace_id: odd } }),
      await call(world, {}, { metadata: { trace_id: long } }),
    ];
    assert.deepEqual([first.external_id, second.external_id], [odd, long.slice(0, 128)]);
    assert.deepEqual([await found(world, odd), await found(world, long)], [[first.request_id], [second.request_id]]);
    assert.deepEqual(await found(world, "=1+1"), []);
    const listed = await command(world, "receipts", "--external-id", odd, "--json");
    assert.deepEqual(listed.match(/req_\w+/g), [first.request_id]);
    assert.ok(!(await command(world, "receipts", first.request_id)).includes("\u001b"));
    const { text } = await world.admin("GET", `/receipts?format=csv&external_id=${encodeURIComponent(odd)}`);
    assert.match(text, /,external_id\b.*\r\n.*,"'=1\+1 ""a"", <b>/);
  },

  async "LiteLLM's session names the run, unless the call has one"(world) {
    const metadata = { session_id: "of-body" };
    for (const [expected, headers, more] of [
      ["own", { "x-litellm-session-id": "of-header", "x-gateway-run": "own" }, { metadata }],
      ["of-header", { "x-litellm-session-id": "of-header" }, { metadata }],
      ["of-body", {}, { metadata }],
      [null, {}, { metadata: { session_id: "two\nlines" } }],
    ])
      assert.equal((await call(world, headers, more)).run, expected);
    const twice = [await call(world, {}, { metadata }, BOUNDED_KEY), await call(world, {}, { metadata }, BOUNDED_KEY)];
    assert.deepEqual([twice[0].error, twice[1].error.code], [null, "run_exceeded"]);
  },

  async "a receipt has the provider's identifiers of its error, and never its words"(world) {
    const message = "You wrote: private";
    const namesOf = async (status, error) => {
      await world.answer(() => [status, { error: { message, ...error } }]);
      const receipt = await call(world);
      assert.doesNotMatch(JSON.stringify(receipt), /private|upstream-secret/);
      return [
        receipt.request_id,
        receipt.error.provider_code,
        receipt.error.provider_type,
        receipt.error.provider_param,
      ];
    };
    const [id, ...names] = await namesOf(400, {
      code: "bad_value",
      type: "invalid_request_error",
      param: "messages[0].name",
    });
    assert.deepEqual(names, ["bad_value", "invalid_request_error", "messages[0].name"]);
    assert.match(
      await command(world, "explain", id),
      /code: bad_value\n.*messages\[0\]\.name.*retention\.store_prompts/s,
    );
    assert.deepEqual((await namesOf(500, { code: message, type: "server_error", param: "p".repeat(65) })).slice(1), [
      undefined,
      "server_error",
      undefined,
    ]);
    assert.equal((await namesOf(401, { code: "invalid_api_key", type: "upstream-secret" }))[1], "invalid_api_key");
  },
};

export const suites = [{ name: "own ids", open: (build) => openScripted(build, YAML), tests }];
