// Applications written for LiteLLM: their tags and end users count, and its own fields reach no provider.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import Anthropic from "@anthropic-ai/sdk";
import { admin, receiptOf } from "../support/admin.mjs";
import { KEY, MASTER_KEY, chat, post } from "../support/harness.mjs";
import { chatAnswer } from "../support/own_provider.mjs";
import { userSuite } from "../support/user.mjs";

const CHAT = "/v1/chat/completions",
  LONG = "word ".repeat(60000); // read on another thread
const WORKSPACE = "/admin/workspaces/default";
const USAGE = { input_tokens: 1, output_tokens: 1 };
const ANSWERS = {
  messages: {
    id: "msg_1",
    type: "message",
    role: "assistant",
    content: [{ type: "text", text: "Hi" }],
    stop_reason: "end_turn",
    usage: USAGE,
  },
  embeddings: {
    object: "list",
    data: [{ object: "embedding", index: 0, embedding: [1] }],
    usage: { prompt_tokens: 1, total_tokens: 1 },
  },
  transcriptions: { text: "Hi" },
};

// Prompts are free, and an output token costs 0.001 USD.
const ownFile = (user, workspace) => `listen: [{ address: "${user.address}" }]
data_dir: store
admin: { master_key: ${MASTER_KEY} }
keys: [{ name: app, secret: ${KEY} }]
providers:
  - { name: p, kind: openai_compatible, base_url: "\${PROVIDER}/v1" }
  - { name: a, kind: anthropic, base_url: "\${PROVIDER}", credentials: [{ api_key: k }] }
models:
  - { id: m, provider: p, price: &price { input: 0, output: 1000 } }
  - { id: claude, provider: a, price: *price }
  - { id: vectors, provider: p, capabilities: [embeddings], price: *price }
  - { id: ears, provider: p, capabilities: [transcription], price: *price }
workspaces: [{ id: default, ${workspace} }]`;

const litellmFile = (settings) => `model_list:
  - { model_name: m, litellm_params: { model: openai/m, api_base: os.environ/PROVIDER, input_cost_per_token: 0, output_cost_per_token: 0.001 } }
general_settings: { master_key: ${MASTER_KEY} }
litellm_settings: { ${settings} }`;

async function outcome(user, answer) {
  const text = await answer.text();
  return {
    ...(await admin(user, "GET", `/admin/receipts/${answer.headers.get("x-request-id")}`)).json,
    status: answer.status,
    text,
  };
}

const caller =
  (user, key) =>
  async (body, headers = {}, path = CHAT) =>
    outcome(user, await post(user, path, body, { key, headers }));

async function serveOwn(user, workspace = "") {
  user.write("tollgate.yaml", ownFile(user, workspace));
  await user.serve([]);
  return caller(user, KEY);
}

function serveLitellm(user, settings) {
  user.write("config.yaml", litellmFile(settings));
  return user.serve(["-c", "config.yaml", "--listen", user.address]);
}

async function transcribe(user, fields) {
  const body = new FormData();
  for (const [name, value] of Object.entries({ model: "ears", ...fields, file: new File(["sound"], "a.mp3") }))
    body.append(name, value);
  return outcome(
    user,
    await fetch(`${user.base}/v1/audio/transcriptions`, {
      method: "POST",
      headers: { authorization: `Bearer ${KEY}` },
      body,
    }),
  );
}

const USER_HEADERS = ["x-litellm-customer-id", "x-litellm-end-user-id"];

const tests = {
  async "LiteLLM's headers name the end user, after the file's own header and before the body"(user) {
    await serveLitellm(user, "max_end_user_budget: 0.001, user_header_name: x-user");
    const call = caller(user, MASTER_KEY);
    for (const header of USER_HEADERS) {
      const named = (name, more) => call(chat("m", { user: "body", max_tokens: 1 }), { [header]: name, ...more });
      const [first, second] = [await named(header), await named(header)];
      assert.deepEqual([first.user, first.status, second.status], [header, 200, 402]);
      assert.equal((await named("a", { "x-user": "own" })).user, "own");
      assert.equal((await named("")).user, "body");
      assert.match((await named("long".repeat(99))).user, /^sha256:/);
    }
  },

  async "those headers also name somebody without a budget, who can be disabled"(user) {
    await serveLitellm(user, "");
    const call = () => caller(user, MASTER_KEY)(chat("m", { user: "body" }), { [USER_HEADERS[0]]: "ada" });
    assert.equal((await call()).user, "ada");
    await admin(user, "PATCH", "/admin/people/ada", { disabled: true });
    assert.equal((await call()).status, 403);
  },

  async "without a LiteLLM file those headers name nobody"(user) {
    const call = await serveOwn(user, "users: { from_body: true }");
    for (const header of USER_HEADERS)
      assert.equal((await call(chat("m", { user: "body" }), { [header]: "ada" })).user, "body");
  },

  async "Anthropic's SDK works with a base URL that ends in /anthropic"(user) {
    await serveOwn(user);
    const client = new Anthropic({ apiKey: KEY, baseURL: `${user.base}/anthropic`, maxRetries: 0 });
    assert.equal((await client.beta.messages.create(chat("claude", { max_tokens: 9 }))).content[0].text, "Hi");
    assert.ok((await client.messages.countTokens(chat("m"))).input_tokens > 0);
    assert.equal((await client.models.retrieve("claude")).type, "model");
    assert.deepEqual((await client.messages.batches.list()).data, []);
  },

  async "tags of the header and of the body count once, and a tag's budget holds"(user) {
    const call = await serveOwn(user, "tag_budgets: [{ tag: job=night, budget: { monthly_usd: 0.0005 } }]");
    const tags = [
      "url:http://h/?a=b",
      "both",
      "x=1:2",
      "list:a,b",
      "nul\0:\n",
      ":nameless",
      "",
      7,
      "y".repeat(9000),
      "last",
    ];
    const { status, tags: counted } = await call(
      chat("m", { metadata: { tags }, litellm_metadata: { tags: ["more"] } }),
      { "x-litellm-tags": "a, b: c ,both,,", "x-gateway-tags": "own=1" },
    );
    assert.deepEqual(
      [status, counted],
      [
        200,
        {
          own: "1",
          a: "true",
          b: "c",
          both: "true",
          url: "http://h/?a=b",
          x: "1:2",
          list: "a_b",
          nul_: "_",
          last: "true",
          more: "true",
        },
      ],
    );
    assert.equal((await admin(user, "GET", "/admin/receipts?tag=both=true")).json.data.length, 1);
    assert.equal(
      Object.keys((await call(chat("m", { metadata: { tags: Array.from({ length: 5000 }, (_, i) => `t${i}`) } }))).tags)
        .length,
      16,
    );
    assert.equal((await call(chat("m", { max_tokens: 1, metadata: { tags: ["job:night"] } }))).status, 402);
    assert.equal((await call(chat("m", { max_tokens: 1 }), { "x-litellm-tags": "job:night" })).status, 402);
  },

  async "LiteLLM's own fields reach no provider, and all others do"(user, { seen }) {
    const call = await serveOwn(user);
    const many = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`litellm_${i}`, i]));
    const own = { num_retries: 2, ...many, metadata: { tags: ["t"] } };
    for (const [path, body] of [
      [CHAT, chat("m")],
      [CHAT, chat("claude")],
      [CHAT, { model: "m", messages: [{ role: "user", content: LONG }] }],
      ["/v1/messages", chat("claude", { max_tokens: 5 })],
      ["/v1/responses", { model: "m", input: "Hi" }],
      ["/v1/embeddings", { model: "vectors", input: "Hi" }],
    ]) {
      await call(body, {}, path);
      const plain = seen.at(-1),
        { status, tags, text } = await call({ ...own, ...body }, {}, path);
      assert.deepEqual(
        [status, tags, JSON.parse(seen.at(-1))],
        [200, { t: "true" }, JSON.parse(plain)],
        `${path} ${text}`,
      );
    }
    for (const [metadata, passed] of [
      [
        { a: "{", tags: [], b: "2" },
        { a: "{", b: "2" },
      ],
      [{ tags: "a text" }, { tags: "a text" }],
    ]) {
      assert.deepEqual((await call(chat("m", { metadata, num_retries: 1, litellm: 1 }))).tags, {});
      assert.deepEqual(JSON.parse(seen.at(-1)), chat("m", { metadata: passed, litellm: 1 }));
    }
    assert.equal((await transcribe(user, { num_retries: "2", litellm_trace_id: "t", language: "de" })).status, 200);
    assert.deepEqual(
      seen
        .at(-1)
        .match(/(?<= name=")\w+/g)
        .sort(),
      ["file", "language", "model"],
    );
  },

  async "with a LiteLLM file, a server of any kind gets a chat's metadata only with store"(user, { seen }) {
    await serveLitellm(user, "");
    for (const store of [undefined, true]) {
      await caller(user, MASTER_KEY)(chat("m", { metadata: { a: "b" }, store }));
      assert.deepEqual(JSON.parse(seen.at(-1)).metadata, store && { a: "b" });
    }
  },

  async "the body names the end user only where the workspace says so"(user) {
    assert.equal((await (await serveOwn(user, "users: { header: X-User }"))(chat("m", { user: "u" }))).user, undefined);
  },

  async "users.from_body: each field, the header first, and a hash for what is no label"(user, { seen }) {
    const call = await serveOwn(user, "users: { from_body: true, header: X-User }");
    const hashed = (name) => `sha256:${createHash("sha256").update(name).digest("hex")}`;
    for (const [more, name, headers] of [
      [{ user: 'ü"1', safety_identifier: "s" }, 'ü"1'],
      [{ user: "", safety_identifier: "s" }, "s"],
      [{ user: "u" }, "h", { "x-user": "h" }],
      [{ user: "x".repeat(128) }, "x".repeat(128)],
      ...["x".repeat(129), "a\0b", " a"].map((odd) => [{ user: odd }, hashed(odd)]),
      [{ user: null }],
      [{ metadata: { user_id: "free text" } }],
      [{ user: "large", messages: [{ role: "user", content: LONG }] }, "large"],
    ]) {
      const receipt = await call({ ...chat("m"), ...more }, headers);
      assert.deepEqual([receipt.status, receipt.user], [200, name]);
    }
    assert.equal(JSON.parse(seen.at(-1)).user, "large");
    assert.equal(
      (await call(chat("claude", { max_tokens: 5, metadata: { user_id: "a" } }), {}, "/v1/messages")).user,
      "a",
    );
    assert.equal((await call({ model: "m", input: "Hi", user: "r" }, {}, "/v1/responses")).user, "r");
    assert.equal((await call({ model: "vectors", input: "Hi", user: "e" }, {}, "/v1/embeddings")).user, "e");
    assert.equal((await transcribe(user, { user: "f" })).user, "f");
  },

  async "new users who arrive together keep their own requests"(user, { seen }) {
    const call = await serveOwn(
      user,
      "users: { from_body: true, limits: { rpm: 100 } }, guardrails: { deny_patterns: [forbidden] }",
    );
    const names = Array.from({ length: 40 }, (_, i) => `user-${i}`);
    const receipts = await Promise.all(
      names.map((name, i) =>
        call({ model: "m", user: name, messages: [{ role: "user", content: i % 2 ? "forbidden" : name }] }),
      ),
    );
    assert.deepEqual(
      receipts.map((receipt) => (receipt.status === 200 ? receipt.user : receipt.status)),
      names.map((name, i) => (i % 2 ? 422 : name)),
    );
    for (const body of seen.slice(-20).map((text) => JSON.parse(text)))
      assert.equal(body.messages[0].content, body.user);
  },

  async "users.required and users.max count the body's users, and no other kind of call slips by"(user) {
    const call = await serveOwn(user, "users: { from_body: true, required: true, max: 1, limits: { rpm: 100 } }");
    const codes = [];
    for (const name of [undefined, "a", "b", "a"])
      codes.push(JSON.parse((await call(chat("m", { user: name }))).text).error?.code);
    assert.deepEqual(codes, ["invalid_user", undefined, "too_many_users", undefined]);
    assert.match(
      (await call({ input_file_id: "file-1", endpoint: CHAT, completion_window: "24h" }, {}, "/v1/batches")).text,
      /invalid_user/,
    );
  },

  async "without a limit or a budget no name is refused, and a later budget knows what each has spent"(user) {
    const call = await serveOwn(user, "users: { from_body: true }"),
      ask = (name) => call(chat("m", { user: name, max_tokens: 1 }));
    const set = async (users) => assert.equal((await admin(user, "PATCH", WORKSPACE, { users })).json.error, undefined);
    await set({ max: 2 });
    for (const name of ["a", "b", "c", "d"])
      assert.deepEqual(await ask(name).then((receipt) => [receipt.status, receipt.user]), [200, name]);
    await set({ budget: { monthly_usd: 0.0015 } });
    assert.deepEqual([(await ask("a")).status, (await ask("e")).status, (await ask("f")).status], [402, 200, 403]);
    await set({ budget: { monthly_usd: null } });
    assert.equal((await ask("e")).status, 200);
    await set({ budget: { monthly_usd: 0.0025 } });
    assert.equal((await ask("e")).status, 402);
  },

  async "a large recording still passes as it arrives, and may name its user afterwards"(user, { provider }) {
    await serveOwn(user, "users: { from_body: true }");
    await admin(user, "POST", "/admin/workspaces", { id: "elsewhere" });
    assert.equal(
      (await admin(user, "PATCH", "/admin/people/late?workspace=elsewhere", { disabled: true })).status,
      200,
    );
    const part = (name, more = "") => `--b\r\nContent-Disposition: form-data; name="${name}"${more}\r\n\r\n`;
    const first = `${part("model")}ears\r\n${part("file", '; filename="a.mp3"')}${LONG}`,
      last = `\r\n${part("user")}late\r\n--b--\r\n`;
    const headers = {
      authorization: `Bearer ${KEY}`,
      "content-type": "multipart/form-data; boundary=b",
      "content-length": first.length + last.length,
    };
    const request = http.request(`${user.base}/v1/audio/transcriptions`, { method: "POST", headers }),
      answered = once(request, "response");
    answered.catch(() => {}); // if the wait below fails
    request.write(first);
    await once(provider, "request", { signal: AbortSignal.timeout(30000) });
    request.end(last);
    const [response] = await answered;
    await response.toArray();
    assert.deepEqual(
      [response.statusCode, (await receiptOf(user, response.headers["x-request-id"])).user],
      [200, "late"],
    );
  },

  async "a LiteLLM file gives each user max_end_user_budget, in its timezone"(user) {
    await serveLitellm(user, "max_end_user_budget: 0.0015, max_budget: 9, timezone: Asia/Tokyo");
    const statuses = [];
    for (const name of ["a", "a", "b"])
      statuses.push((await caller(user, MASTER_KEY)(chat("m", { user: name, max_tokens: 1 }))).status);
    assert.deepEqual(statuses, [200, 402, 200]);
    const { budget, users } = (await admin(user, "GET", WORKSPACE)).json;
    assert.deepEqual([budget.time_zone, users.budget.time_zone], ["Asia/Tokyo", "Asia/Tokyo"]);
  },

  async "a LiteLLM file without workspace settings names users, and leaves the workspace to the admin API"(user) {
    const gateway = await serveLitellm(user, ""),
      call = caller(user, MASTER_KEY);
    assert.equal((await call(chat("m", { user: "a" }))).user, "a");
    assert.equal(
      (await admin(user, "PATCH", WORKSPACE, { budget: { monthly_usd: 0.0001 } })).json.budget?.monthly_usd,
      0.0001,
    );
    await gateway.stop();
    await serveLitellm(user, "");
    const { status, user: name } = await call(chat("m", { user: "b", max_tokens: 1 }));
    assert.deepEqual([status, name], [402, "b"]);
  },

  async "its translation keeps a stored budget too, until the file names the budget"(user) {
    const gateway = await serveLitellm(user, ""),
      patch = async (monthly_usd) => (await admin(user, "PATCH", WORKSPACE, { budget: { monthly_usd } })).json;
    const status = async () => (await caller(user, MASTER_KEY)(chat("m", { max_tokens: 1 }))).status;
    await patch(0.0001);
    await gateway.stop();
    const translated = await user.shell(`tollgate adapt config.yaml --listen ${user.address}`);
    user.write("tollgate.yaml", translated);
    await user.serve([]);
    assert.deepEqual([await status(), (await patch(0.0002)).budget?.monthly_usd], [402, 0.0002]);
    const more = translated.replace(/^( *)from_body: true/m, "$&\n$1max: 5");
    user.write("tollgate.yaml", more);
    await user.shell("tollgate reload");
    assert.equal(await status(), 402);
    user.write("tollgate.yaml", more.replace(/^( *)id: default/m, "$&\n$1budget: { monthly_usd: 5 }"));
    await user.shell("tollgate reload");
    assert.equal(await status(), 200);
  },
};

async function open() {
  const seen = [];
  const provider = http.createServer(async (request, response) => {
    seen.push(Buffer.concat(await request.toArray()).toString());
    response
      .setHeader("content-type", "application/json")
      .end(JSON.stringify(ANSWERS[request.url.split("/").at(-1)] ?? chatAnswer("Hi")));
  });
  await once(provider.listen(0, "127.0.0.1"), "listening");
  const close = () => {
    provider.closeAllConnections();
    provider.close();
  };
  return { seen, provider, env: { PROVIDER: `http://127.0.0.1:${provider.address().port}` }, close };
}

export const suites = [userSuite("applications written for LiteLLM", tests, open)];
