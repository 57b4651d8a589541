// Where no other candidate is left, a call's attempts go to the deployment that failed it.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { AS_ADMIN, KEY, chat, eventually, post } from "../support/harness.mjs";
import { EVENTS, chunk, openScripted } from "../support/scripted_world.mjs";

// For each model, the words of its rate limit, and the seconds that the client is told.
const WAITS = {
  seconds: ["Please try again in 41.054s. Visit us.", "42"],
  minutes: ["Please try again in 1m30s.", "90"],
  instant: ["Please try again in 28ms.", "1"],
  azure: ["Try again in 35 seconds.", "35"],
  vague: ["Try again in a while.", "1"],
  other: ["Try again in 2 days.", "1"],
};

const YAML = `providers:
  - { name: one, kind: openai_compatible, base_url: ORIGIN/v1 }
  - { name: brief, kind: openai_compatible, base_url: ORIGIN/v1, timeouts: { total_ms: 30000 } }
  - { name: rationed, kind: openai_compatible, base_url: ORIGIN/v1, credentials: [{ api_key: k, limits: { rpm: 2 } }] }
models:
${["x", "y", "storm", ...Object.keys(WAITS)].map((id) => `  - { id: ${id}, provider: one, upstream_model: ${id}, price: { input: 0, output: 1000 } }`).join("\n")}
  - { id: backed, provider: one, upstream_model: backed, fallback: [y] }
  - { id: brief, provider: brief, upstream_model: brief }
  - { id: rationed, provider: rationed, upstream_model: rationed }
keys:
  - { name: app, secret: ${KEY} }
  - { name: rich, secret: rich, budget: { monthly_usd: 100 } }
  - { name: poor, secret: poor, budget: { monthly_usd: 0.25 } }
`;

const ask = (world, model, more, options) =>
  world.ask("/v1/chat/completions", chat(model, { max_tokens: 100, ...more }), options);
const failing = (status, headers) => () => [status, { error: { message: "No." } }, headers];
const hangUp = (call, response) => (response.socket.destroy(), response);
const breakOff = (call, response) => (
  response
    .writeHead(200, call.body.stream ? EVENTS : { "content-length": 99 })
    .write(call.body.stream ? chunk({ role: "assistant" }) : "{", () => response.socket.end()),
  response
);
const told = (world, { status, headers }) => [status, headers["x-should-retry"], world.calls.length];

// A call that needs no second attempt earns retry budget for one that does.
async function earn(world, model) {
  await world.answer();
  for (let i = 0; i < 3; i++) await ask(world, model);
}

const tests = {
  async "408, 5xx and a broken connection are repeated until the attempts are used up"(world) {
    for (const stream of [false, true])
      for (const [fault, status] of [
        [failing(500), 502],
        [failing(408), 504],
        [failing(504), 504],
        [hangUp, 502],
        [breakOff, 502],
      ]) {
        await earn(world, "x");
        await world.answer((...call) => world.calls.length < 3 && fault(...call));
        const served = await ask(world, "x", { stream }, { key: "rich" });
        assert.deepEqual(told(world, served), [200, undefined, 3], served.text);
        assert.match(served.text, /Hello/);
        await world.answer(fault);
        const failed = await ask(world, "x", { stream });
        assert.deepEqual(
          [
            failed.status,
            failed.headers["x-should-retry"],
            (await receiptOf(world, failed.error.request_id, { wait: false })).fallback.attempts.length,
          ],
          [status, "false", 3],
        );
      }
  },

  async "what the gateway does not repeat, the client may"(world) {
    for (const [fault, status] of [
      [failing(409), 409],
      [failing(429), 429],
      [failing(500, { "retry-after": "9" }), 502],
      [() => [200, "{"], 502],
    ]) {
      await world.answer(fault);
      assert.deepEqual(told(world, await ask(world, "x")), [status, undefined, 1]);
    }
  },

  async "a rate limit in a stream keeps the wait that its message names"(world) {
    for (const [model, [words, wait]] of Object.entries(WAITS)) {
      const error = { code: "rate_limit_exceeded", message: `Rate limit reached. ${words}` };
      await world.answer((call, response) =>
        response.writeHead(200, EVENTS).end(`data: ${JSON.stringify({ error })}\n\n`),
      );
      const { status, headers } = await ask(world, model, { stream: true });
      assert.deepEqual([status, headers["retry-after"]], [429, wait], words);
    }
  },

  async "a 503 is repeated, but not again for an SDK's own repeat"(world) {
    await earn(world, "x");
    for (const [count, attempts] of [
      ["0", 3],
      ["1", 1],
    ]) {
      await world.answer(failing(503));
      assert.deepEqual(told(world, await ask(world, "x", {}, { headers: { "x-stainless-retry-count": count } })), [
        503,
        undefined,
        attempts,
      ]);
    }
  },

  async "a fallback goes first, and one that cannot serve leaves the last attempt to the model"(world) {
    await world.answer(({ body }) =>
      body.model === "y" ? failing(409)() : world.calls.length === 1 && failing(500)(),
    );
    assert.deepEqual(
      [(await ask(world, "backed")).status, world.calls.map(({ body }) => body.model)],
      [200, ["backed", "y", "backed"]],
    );
  },

  // Each attempt may cost 0.10 USD. With a written max_attempts, nothing but the budget stops the third.
  async "an attempt that is not charged takes nothing of the budget from its repeats"(world) {
    for (const fault of [failing(500), (_, response) => (setTimeout(() => response.destroy(), 600), response)]) {
      await earn(world, "x");
      await world.answer(fault);
      assert.deepEqual(told(world, await ask(world, "x", {}, { key: "poor" })), [502, "false", 3]);
    }
  },

  async "each attempt must fit the credential's limits"(world) {
    await world.answer(failing(500));
    assert.deepEqual(told(world, await ask(world, "rationed")), [502, "false", 2]);
  },

  async "Claude Code may go on retrying"(world) {
    const options = { key: "rich", headers: { "user-agent": "claude-cli/2.1.358 (external, cli)" } };
    for (const fault of [failing(500), breakOff]) {
      await earn(world, "x");
      await world.answer(fault);
      assert.deepEqual(told(world, await ask(world, "x", {}, options)), [502, undefined, 3]);
    }
  },

  async "a replay makes the same repeats, or fewer"(world) {
    const replay = async (config) =>
      (await world.admin("POST", "/what-if", { config, limit: 100, until: "2100-01-01T00:00:00Z" })).json;
    const { replayed, differences } = await replay(null);
    assert.deepEqual([differences, replayed.what_if], [[], replayed.past]);
    const fewer = await replay(world.config.replace("pause_ms", "max_attempts: 2, pause_ms"));
    const third = (await world.admin("GET", "/receipts?limit=1000")).json.data
      .filter(({ status, fallback }) => status === 200 && fallback.attempts.length === 2)
      .filter(({ fallback }) => !Object.values(fallback.attempts[0]).includes("send")); // A reused connection's end uses no attempt.
    assert.ok(third.length > 0);
    assert.equal(
      fewer.differences.filter(({ past, what_if: other }) => past.status === 200 && other.status >= 500).length,
      third.length,
    );
  },
};

const defaults = {
  async "a breaker counts a call's failures once, and does not stop its repeats"(world) {
    await world.answer(failing(500));
    for (let calls = 1; calls <= 5; calls++)
      assert.deepEqual(told(world, await ask(world, "storm")), [502, "false", 3 * calls]);
    assert.deepEqual(told(world, await ask(world, "storm")), [502, undefined, 16]);
  },

  async "the retry budget stops them, but not the client's"(world) {
    for (const attempts of [3, 3, 3, 3, 3, 1]) {
      await world.answer();
      await ask(world, "x");
      await world.answer(failing(500));
      assert.deepEqual(told(world, await ask(world, "x")), [502, attempts > 1 ? "false" : undefined, attempts]);
    }
  },
};

// The provider has answered, and the gateway has taken note of that.
async function pause(world, more, options) {
  const failures = async () =>
    (await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text()).match(/^tollgate_\w+\{.*"status"\} \d+$/m)?.[0];
  const before = await failures();
  await world.answer(failing(500));
  const answer = post(world, "/v1/chat/completions", chat("x", { max_tokens: 100, ...more }), options).catch(
    () => null,
  );
  await eventually(async () => (await failures()) !== before, "the failure");
  return { answer };
}

const paused = {
  async "no pause outlasts total_ms"(world) {
    await world.answer(failing(500));
    assert.deepEqual(told(world, await ask(world, "brief")), [502, undefined, 1]);
  },

  async "a client that leaves during the pause ends the call, and pays nothing"(world) {
    const leave = new AbortController();
    await pause(world, {}, { key: "rich", signal: leave.signal });
    leave.abort();
    const receipt = await eventually(
      async () => (await world.admin("GET", "/receipts")).json.data.find(({ status }) => status === 499),
      "the receipt",
    );
    assert.deepEqual([receipt.cost.total_usd, world.calls.length], [0, 1]);
  },

  async "so does a key that is revoked"(world) {
    for (const stream of [false, true]) {
      const { id, secret } = (await world.admin("POST", "/keys", { name: `brief-${stream}` })).json;
      const { answer } = await pause(world, { stream }, { key: secret });
      await world.admin("DELETE", `/keys/${id}`);
      assert.deepEqual([(await answer).status, world.calls.length], [401, 1]);
    }
  },

  async "and the end of a drain"(world) {
    const { answer } = await pause(world, {}, { key: "rich" });
    assert.equal((await world.gateway.stop()).code, 0);
    assert.deepEqual([(await answer)?.ok ?? false, world.calls.length], [false, 1]);
  },
};

export const suites = [
  { name: "repeats", open: (build) => openScripted(build, YAML), tests },
  {
    name: "repeats under a breaker and a retry budget",
    open: (build) => openScripted(build, YAML, { routing: "retries: { pause_ms: 0 }" }),
    tests: defaults,
  },
  {
    name: "repeats' pause",
    open: (build) => openScripted(build, `${YAML}drain_timeout_ms: 100\n`, { routing: "retries: { pause_ms: 60000 }" }),
    tests: paused,
  },
];
