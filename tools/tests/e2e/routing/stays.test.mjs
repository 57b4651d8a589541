// A passing error does not cost a long conversation its prompt cache, and hang-ups do not eat a budget.
import assert from "node:assert/strict";
import { receiptOf } from "../support/admin.mjs";
import { ringKey } from "../support/cluster_world.mjs";
import { KEY, chat, freePort, until } from "../support/harness.mjs";
import { EVENTS, event, openScripted } from "../support/scripted_world.mjs";

const YAML = `providers:
  - { name: two, kind: openai_compatible, base_url: ORIGIN/v1, credentials: [{ name: a, api_key: a }, { name: b, api_key: b }] }
  - { name: one, kind: openai_compatible, base_url: ORIGIN/v1, credentials: [{ api_key: spare }] }
models:
  - { id: x, provider: two, fallback: [y] }
  - { id: z, provider: two }
  - { id: y, provider: one, price: { input: 5, output: 5 } }
keys:
  - { name: app, secret: ${KEY} }
  - { name: rich, secret: rich, budget: { monthly_usd: 5000 } }
  - { name: usual, secret: usual, budget: { monthly_usd: 50 } }
`;
const CHAT = "/v1/chat/completions";
const failing = (status, wait) => () => [status, { error: { message: "No." } }, wait && { "retry-after": wait }];
const hangUp = (call, response) => (response.socket.destroy(), response);
const inStream = (type) => () => [200, event({ error: { type, message: "No." } }), EVENTS];
const turns = (kB) => [
  { role: "user", content: "Mend it." },
  { role: "assistant", content: "Show me." },
  { role: "user", content: "Some code.".repeat(100 * kB) },
];
const ask = (world, model, messages, options) =>
  world.ask(CHAT, chat(model, { messages, stream: true, max_tokens: 100 }), options);

// After good turns, which earn retry budget, the next meets `count` faults. Resolves with the accounts that it reached.
async function pathOf(world, fault, count, messages = turns(40), model = "x") {
  await world.answer();
  for (let i = 0; i < 2; i++) await ask(world, model, messages);
  await world.answer((...call) => world.calls.length <= count && fault(...call));
  const { status } = await ask(world, model, messages);
  const names = { a: "other", b: "other", spare: "fallback", [world.calls[0].secret]: "own" };
  return `${world.calls.map(({ secret }) => names[secret]).join(" ")} ${status}`;
}

const replay = async (world, config) =>
  (await world.admin("POST", "/what-if", { config, limit: 100, until: "2100-01-01T00:00:00Z" })).json;

async function under(world, settings, test) {
  await world.gateway.reload(world.config.replace(/^routing: .*/m, `routing: { ${settings} }`));
  await test().finally(() => world.gateway.reload(world.config));
}

const COOLDOWN = "it stays although another call was told to wait";
const tests = {
  async "a long conversation is repeated once at its own account, and still reaches each fallback"(world) {
    for (const fault of [
      failing(529),
      failing(500),
      failing(429, "1"),
      failing(429),
      inStream("overloaded_error"),
      inStream("server_error"),
    ])
      assert.equal(await pathOf(world, fault, 1), "own own 200");
    assert.equal(await pathOf(world, failing(529), 1, turns(500)), "own own 200");
    assert.equal(await pathOf(world, failing(500), 3), "own own other fallback 200");
    assert.equal(await pathOf(world, failing(500), 9), "own own other fallback 502");
  },

  async "it is repeated twice where only the other accounts of a failing provider are left"(world) {
    for (const [status, count, path] of [
      [529, 2, "own own own 200"],
      [529, 3, "own own own other 200"],
      [500, 2, "own own own 200"],
      [500, 3, "own own own other 200"],
    ])
      assert.equal(await pathOf(world, failing(status), count, turns(40), "z"), path);
  },

  async "other calls and lasting errors go on at once"(world) {
    for (const messages of [turns(8), turns(40).slice(2)])
      assert.equal(await pathOf(world, failing(529), 1, messages), "own other 200");
    for (const fault of [failing(429, "30"), failing(503, "30"), failing(401), failing(404)])
      assert.equal(await pathOf(world, fault, 1), "own other 200");
  },

  async [COOLDOWN](world) {
    for (const wait of [2, 100]) {
      await world.answer();
      await ask(world, "x", turns(40));
      const own = world.calls[0].secret;
      // This turn of the same conversation fails everywhere, so that it does not move.
      await world.answer(
        ({ secret, body }) => !body.stream && (secret === own ? failing(429, `${wait}`)() : failing(400)()),
      );
      assert.equal((await world.ask(CHAT, chat("x", { messages: turns(8) }))).status, 400);
      assert.equal((await ask(world, "x", turns(40))).status, 200);
      assert.deepEqual(
        world.calls.map(({ secret }) => secret === own),
        [true, false, true],
      );
    }
  },

  async "a replay makes the same attempts, and follows a written max_attempts"(world) {
    await receiptOf(world, (await ask(world, "y", turns(1))).headers["x-request-id"]);
    const { replayed, differences } = await replay(world, null);
    assert.deepEqual([differences, replayed.what_if], [[], replayed.past]);
    const moved = (await replay(world, world.config.replace("pause_ms", "max_attempts: 3, pause_ms"))).differences;
    assert.equal(moved.filter(({ past, what_if: other }) => past.credential !== other.credential).length, 9);
  },

  async "it is not repeated before the wait that it was told itself"(world) {
    const timesMs = [];
    await world.answer();
    for (let i = 0; i < 2; i++) await ask(world, "x", turns(40));
    await world.answer(() => timesMs.push(performance.now()) === 1 && failing(429, "2")());
    assert.equal((await ask(world, "x", turns(40))).status, 200);
    assert.equal(world.calls[1].secret, world.calls[0].secret);
    assert.ok(timesMs[1] - timesMs[0] >= 2000, `${timesMs}`);
  },

  async "written settings keep their meaning, and an open breaker ends the stay"(world) {
    for (const [retries, expected, more = ""] of [
      ["max_attempts: 1", "own 502"],
      ["max_attempts: 3", "own other fallback 502"],
      ["max_attempts: 4, pause_ms: 0", "own own other fallback 502"],
      ["pause_ms: 60000", "own other fallback 502"],
      ["pause_ms: 0", "own other fallback 502", ", breaker: { consecutive_failures: 1 }"],
    ]) {
      await under(world, `retries: { budget_percent: 100, ${retries} }${more}`, async () =>
        assert.equal(await pathOf(world, failing(500), 9), expected, retries),
      );
    }
  },

  async "calls that are hung up on together are all repeated"(world) {
    const held = [];
    await world.answer((call, response) => void response.setHeader("connection", "close"));
    for (let i = 0; i < 3; i++) await ask(world, "y", turns(1));
    await world.answer((call, response) => held.length < 3 && (held.push(response), response));
    const answers = Array.from({ length: 3 }, () => ask(world, "y", turns(200), { key: "usual" }));
    await until(() => held.length === 3, "the provider has the calls");
    for (const response of held) hangUp(null, response);
    assert.deepEqual(
      (await Promise.all(answers)).map(({ status }) => status),
      [200, 200, 200],
    );
  },
};

// Resolves with the account that has served a turn of this task.
async function accountOf(world, model, task) {
  const { status } = await ask(world, model, turns(40).with(0, { role: "user", content: `Task ${task}` }));
  assert.equal(status, 200);
  return world.calls.at(-1).secret;
}

const returning = {
  async "a conversation returns to its account after a turn elsewhere, unless that has reached its limit"(world) {
    for (const [model, fault, count, returns] of [
      ["z", failing(529), 3, true],
      ["x", failing(500), 3, true],
      ["x", failing(429, "30"), 2, true],
      ["z", failing(429, "30"), 1, false],
    ])
      for (let task = 0; task < 6; task++) {
        await world.answer();
        const own = await accountOf(world, model, task);
        await world.answer(() => world.calls.length <= count && fault());
        assert.notEqual(await accountOf(world, model, task), own);
        await world.answer();
        assert.equal((await accountOf(world, model, task)) === own, returns, `${model} after ${count} failures`);
      }
  },

  async "it stays there while the breakers of all accounts are open"(world) {
    await under(world, "retries: { pause_ms: 0, budget_percent: 100 }", async () => {
      const accounts = [];
      await world.answer();
      while (new Set(accounts).size < 2) accounts.push(await accountOf(world, "z", accounts.length));
      await world.answer(({ body }) => !body.stream && failing(529)());
      for (let i = 0; i < 12; i++) await world.ask(CHAT, chat("z"));
      assert.deepEqual((await world.admin("GET", "/status")).json.deployments_down.sort(), ["two/a/z", "two/b/z"]);
      for (const [task, own] of accounts.entries()) assert.equal(await accountOf(world, "z", task), own);
      await receiptOf(world, (await ask(world, "y", turns(1))).id);
      assert.deepEqual((await replay(world, null)).differences, []);
    });
  },
};

const scarce = {
  async "the repeat takes no fallback's share of the retry budget"(world) {
    for (let i = 0; i < 10; i++) assert.equal(await pathOf(world, failing(500), 2), "own own other 200");
  },
};

const lowered = {
  async "it allows as many retries as it says, and leaves them to the fallbacks"(world) {
    for (let i = 0; i < 10; i++) assert.equal(await pathOf(world, failing(500), 1), "own other 200");
    assert.equal(await pathOf(world, failing(429, "1"), 1), "own own 200");
  },
};

// A node of a cluster finds a conversation's account by a hash.
async function openNode(build) {
  const world = await openScripted(
    build,
    `${YAML}cluster: { enabled: true, node: n1, home: n1, bind: "127.0.0.1:${await freePort()}", keys: ["${ringKey()}"] }\n`,
  );
  await until(async () => (await fetch(`${world.base}/readyz`)).ok, "the node is ready");
  return world;
}

export const suites = [
  { name: "stays in a cluster", open: openNode, tests: { [COOLDOWN]: tests[COOLDOWN] } },
  { name: "stays", open: (build) => openScripted(build, YAML), tests },
  { name: "its own account", open: (build) => openScripted(build, YAML), tests: returning },
  {
    name: "stays under a retry budget",
    open: (build) => openScripted(build, YAML, { routing: "retries: { pause_ms: 0 }" }),
    tests: scarce,
  },
  {
    name: "a lowered retry budget",
    open: (build) => openScripted(build, YAML, { routing: "retries: { budget_percent: 19 }" }),
    tests: lowered,
  },
];
