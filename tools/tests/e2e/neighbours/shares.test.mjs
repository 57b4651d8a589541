// Goes down the list of what is shared in tools/build/tidy/shared.txt.
// The weakest role takes all that it can of one resource, and then the other teams and the owner must still be served.
// The cases judge by counts, bytes and threads' processor time.
//
// SHARES=1 prints the figures.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { admin, metric } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { open, read, send } from "../support/client.mjs";
import { chat, until } from "../support/harness.mjs";
import { startMcpServer, tool } from "../support/mcp_server.mjs";
import { Skipped } from "../support/skip.mjs";
import {
  MEMORY_BYTES,
  boundMs,
  expectOthersServed,
  leadOf,
  postBytes,
  prompt,
  residentBytes,
  stallMs,
  usedMs,
  withCommons,
} from "./commons.mjs";
import { KiB, MiB } from "./templates.mjs";

const TRIES = 3; // a fault exceeds a bound each time, and chance does not

const times = (count, make) => Promise.all(Array.from({ length: count }, (_, at) => make(at)));
const show = (figure) => process.env.SHARES && console.log(`          ${figure}`);
const chatOf = (content, model = "m") =>
  JSON.stringify(chat(model, { max_tokens: 9, messages: [{ role: "user", content }] }));
const fresh = (text) => chatOf(`${randomUUID()} ${text}`); // guardrails remember a text that they have searched
const small = (world, key, model, more, headers) =>
  ask(world, key, "POST", CHAT, chat(model, { max_tokens: 9, ...more }), headers);
const patterns = (count) => ({
  pii_detection_enabled: true,
  pii_action: "mask",
  pii_custom: Array.from({ length: count }, (_, n) => ({ name: `p${n}`, pattern: "[a-c]+" })),
});
const greedyKey = async (world, fields) => (await must((await leadOf(world, "greedy")).makeKey(fields))).secret;

// Calls `take` until it is refused, and resolves with what it got and the refusal.
async function takeAll(most, take) {
  const taken = [];
  while (taken.length < most) {
    const response = await take(taken.length);
    if (response.status >= 300) return { taken, refusal: outcome(response) };
    taken.push(response.json);
  }
  return assert.fail(`${most} were taken, and none was refused`);
}

async function expectWithin(world, what, measure) {
  const figures = [];
  while (figures.length < TRIES && !(figures.at(-1) <= boundMs(world))) figures.push(Math.round(await measure()));
  show(`${what}: ${figures.join(", ")} ms`);
  assert.ok(figures.at(-1) <= boundMs(world), `${what}: ${figures.join(", ")} ms`);
}

// ---- threads ----

// The two other teams' agents send prompts for as long as the greedy team's requests take, of which there are two at once.
const behind = (expected, fields, bodyOf, headers) => async (world) => {
  const keys = await times(2, () => greedyKey(world, fields)),
    outcomes = [];
  await expectWithin(world, "an agent's longest stall", async () => {
    let isOver = false,
      longestMs = 0;
    const greedy = Promise.all(keys.map((key) => postBytes(world, key, bodyOf(), headers))).finally(
      () => (isOver = true),
    );
    while (!isOver)
      for (const team of ["honest", "far"])
        longestMs = Math.max(longestMs, await stallMs(world, () => must(prompt(world, team))));
    outcomes.push(...(await greedy).map(outcome));
    return longestMs;
  });
  assert.ok(outcomes.includes(expected), `${outcomes}`);
};

// JSON may end in white space. Each piece of it is a frame or a member of its own, with its own tables.
function inPieces(compress, pieceBytes, count) {
  const blanks = Buffer.from(
    Array.from({ length: pieceBytes }, (_, n) => " \t\r\n"[Math.imul(n * n + n, 2654435761) >>> 30]).join(""),
  );
  return Buffer.concat([compress(chatOf("Hi.")), ...Array(count).fill(compress(blanks))]);
}

const ZSTD = { "content-encoding": "zstd" },
  GZIP = { "content-encoding": "gzip" };
const offloadThreads = {
  "tiny blocks of zstd": behind("400 invalid_encoding", {}, () => inPieces(zstdCompressSync, 1, 1e6), ZSTD),
  "tiny blocks of gzip": behind("400 invalid_encoding", {}, () => inPieces(gzipSync, 1, 1e6), GZIP),
  "the smallest blocks that are accepted": behind("200", {}, () => inPieces(gzipSync, KiB, 30000), GZIP),
  "the most values, translated": behind("502 upstream_error", {}, () =>
    chatOf(Array(60000).fill({ type: "text", text: "é\n".repeat(100) }), "claude"),
  ),
  "a text that is full of numbers": behind(
    "200",
    { guardrails: { pii_detection_enabled: true, pii_action: "mask" } },
    () => fresh("1 2-".repeat(MiB / 2)),
  ),
  "patterns that all match every byte": behind("422 guardrail_blocked", { guardrails: patterns(128) }, () =>
    fresh("abc".repeat(MiB / 3)),
  ),
  "as many such patterns as are accepted": behind("200", { guardrails: patterns(8) }, () =>
    fresh("abc".repeat(MiB / 3)),
  ),

  async "a key beyond its rpm with new Idempotency-Keys"(world) {
    const key = await greedyKey(world, { limits: { rpm: 1 } }),
      bomb = zstdCompressSync(chatOf(" ".repeat(30 * MiB)));
    const repeat = () =>
      postBytes(world, key, zstdCompressSync(chatOf("Hi.")), { ...ZSTD, "idempotency-key": "first" });
    await must(repeat());
    await expectWithin(world, "twenty refusals", () =>
      usedMs(world, "offload/", async () => {
        for (let n = 0; n < 20; n++)
          assert.equal(
            outcome(await postBytes(world, key, bomb, { ...ZSTD, "idempotency-key": randomUUID() })),
            "429 rate_limit_exceeded",
          );
      }),
    );
    assert.equal((await repeat()).headers["idempotent-replayed"], "true");
  },
};

const workerThreads = {
  async "patterns that all match every byte, from a key beyond its rpm"(world) {
    const key = await greedyKey(world, { guardrails: patterns(128), limits: { rpm: 1 } });
    await must(postBytes(world, key, chatOf("No.")));
    await expectWithin(world, "four chats of 30 kB", () =>
      usedMs(world, "shard/", async () => {
        for (let n = 0; n < 4; n++)
          assert.equal(outcome(await postBytes(world, key, fresh("abc".repeat(10000)))), "429 rate_limit_exceeded");
      }),
    );
  },

  async "the same patterns in the admin API's test"(world) {
    const lead = await leadOf(world, "greedy"),
      { id } = await must(lead.makeKey({ guardrails: patterns(128) }));
    await expectWithin(world, "four tests of 8 kB", () =>
      usedMs(world, "shard/", () =>
        times(4, () => must(lead("POST", "/guardrails/test", { key: id, text: "abc".repeat(2700) }))),
      ),
    );
  },
};

// ---- what admins store ----

const ADDRESSES = ["127.0.0.1", ...Array.from({ length: 4400 }, (_, n) => `10.0.${n >> 7}.${n & 127}`)];

const storedMemory = {
  async "large keys"(world) {
    const lead = await leadOf(world, "greedy"),
      before = residentBytes(world);
    const { taken, refusal } = await takeAll(400, () => lead.makeKey({ allow_ips: ADDRESSES }));
    show(`${taken.length} keys took ${Math.round((residentBytes(world) - before) / MiB)} MiB`);
    assert.equal(refusal, "409 too_many");
    assert.ok(world.isSanitized || residentBytes(world) - before < MEMORY_BYTES / 8);
    await world.restart();
    assert.equal(outcome(await lead.makeKey({ allow_ips: ADDRESSES })), "409 too_many");
    await must((await leadOf(world, "honest")).makeKey({ allow_ips: ADDRESSES }));
    await must(postBytes(world, "far", chatOf("x".repeat(8 * MiB))));
  },

  async "keys that are made and revoked leave memory, and are still shown whole"(world) {
    const lead = await leadOf(world, "greedy"),
      fields = { allow_ips: ADDRESSES, models: ["m"], guardrails: patterns(1), tags: { a: "b" }, queue_weight: 7 };
    await world.restart({ admin: { stored_bytes: 4 * MiB } });
    const revoked = [];
    for (let n = 0; n < 12; n++)
      revoked.push(await must(lead("DELETE", `/keys/${(await must(lead.makeKey(fields))).id}`)));
    assert.deepEqual(revoked[0].allow_ips, ADDRESSES);
    for (const reopen of [() => {}, world.restart]) {
      await reopen();
      assert.deepEqual((await must(lead("GET", "/keys?status=revoked"))).data, revoked);
      for (const method of ["GET", "DELETE"])
        assert.deepEqual(await must(lead(method, `/keys/${revoked[0].id}`)), revoked[0]);
    }
  },

  async "what is stored beyond a share works, and only more is refused"(world) {
    const lead = await leadOf(world, "greedy"),
      keys = await times(12, () => must(lead.makeKey({ allow_ips: ADDRESSES })));
    await world.restart({ admin: { stored_bytes: MiB } });
    for (const { secret } of keys) await must(small(world, secret, "m"));
    assert.equal(outcome(await lead.makeKey()), "409 too_many");
    assert.equal(outcome(await lead("PATCH", `/keys/${keys[0].id}`, { guardrails: patterns(1) })), "409 too_many");
    await must(lead("PATCH", `/keys/${keys[0].id}`, { name: "a longer name", disabled: true }));
    await must(lead("POST", `/keys/${keys[1].id}/rotate`));
    await must(lead("DELETE", `/keys/${keys[2].id}`));
    await must(admin(world, "POST", "/admin/keys", { name: "the owner's", workspace: "ours", team: "greedy" }));
  },

  async "settings for ever new people"(world) {
    const adminOf = (team) => leadOf(world, team, { role: "admin", teams: [team] });
    const lead = await adminOf("greedy"),
      set = (n, body) => lead("PATCH", `/people/person-${n}?team=greedy`, body);
    await world.restart({ admin: { stored_bytes: MiB } });
    assert.equal((await takeAll(400, (n) => set(n, { budget: { daily_usd: 1 } }))).refusal, "409 too_many");
    await must(set(1, { disabled: true }));
    await must((await adminOf("honest"))("PATCH", "/people/ann?team=honest", { disabled: true }));
    for (const n of [1, 2]) await must(lead("DELETE", `/people/person-${n}?team=greedy`));
    await must(set("another", { disabled: true }));
  },

  async "ever new names of a budget's models"(world) {
    const lead = await leadOf(world, "greedy"),
      { id } = await must(lead.makeKey());
    await world.restart({ admin: { stored_bytes: MiB } });
    const bounds = (round) => ({
      budget: { models: Array.from({ length: 16 }, (_, n) => ({ match: `m-${round}-${n}`, daily_usd: 1 })) },
    });
    assert.equal((await takeAll(30, (round) => lead("PATCH", `/keys/${id}`, bounds(round)))).refusal, "409 too_many");
  },

  async "ever new addresses of a route"(world) {
    const lead = await leadOf(world, null, { workspaces: ["ours"] });
    const routes = (round, path = "") => [
      {
        name: "r",
        path: "/",
        upstreams: Array.from({ length: 16 }, (_, n) => `http://h-${round}-${n}.invalid${path}`),
      },
    ];
    await must(lead("POST", "/projects", { id: "moving", workspace: "ours", kind: "http", routes: routes(0) }));
    await world.restart({ admin: { stored_bytes: MiB } });
    for (let count = 0; count < 20; count++)
      await must(lead("PATCH", "/projects/moving", { routes: routes(0, `/v${count}`) }));
    assert.equal(
      (await takeAll(30, (round) => lead("PATCH", "/projects/moving", { routes: routes(round) }))).refusal,
      "409 too_many",
    );
  },
};

const auditLog = {
  async "changes of a large key"(world) {
    const lead = await leadOf(world, "greedy"),
      tags = { filler: "x".repeat(60000) },
      { id } = await must(lead.makeKey({ tags }));
    assert.equal(
      (await takeAll(400, (n) => lead("PATCH", `/keys/${id}`, { name: `name ${n}` }))).refusal,
      "429 too_many_changes",
    );
    await must(lead("DELETE", `/keys/${id}`));
  },
};

const mcpLists = {
  async "servers with the longest lists"(world) {
    if (world.isSanitized) throw new Skipped("sanitizers map too much for a limit on memory");
    const long = await startMcpServer({
      tools: Array.from({ length: 70 }, (_, n) => tool(`t${n}`, undefined, { description: "x".repeat(100000) })),
    });
    const add = async (id, workspace, count) =>
      must(
        (await leadOf(world, null, { workspaces: [workspace] }))("POST", "/projects", {
          id,
          workspace,
          kind: "mcp",
          servers: Array.from({ length: count }, (_, n) => ({ name: `s${n}`, url: long.url })),
        }),
      );
    const list = (id, key) =>
      ask(
        world,
        key,
        "POST",
        `/mcp/${id}`,
        { jsonrpc: "2.0", id: 1, method: "tools/list" },
        { accept: "application/json, text/event-stream" },
      );
    try {
      await add("long", "ours", 20);
      await list("long", "greedy");
      await until(
        () => world.gateway.child.output().includes("have used up their share of memory"),
        "a list is refused",
      );
      await add("modest", "theirs", 1);
      assert.match(`${(await list("modest", "far")).body}`, /t0"/);
    } finally {
      long.close();
    }
  },
};

// ---- memory for calls ----

// `begin` sends a large request that does not end. Smaller ones then take what room those have left.
const hoarding = (expected, begin) => async (world) => {
  if (world.isSanitized) throw new Skipped("sanitizers map too much for a limit on memory");
  const requests = [];
  try {
    for (const bytes of [4 * MiB, 256 * KiB]) {
      const refusals = [],
        body = chatOf("x".repeat(bytes), "hung");
      while (!refusals.includes(expected)) {
        const request = open(world, "POST", CHAT, { key: "greedy", agent: false });
        assert.ok(requests.push(request) < 600, `${refusals}`);
        await Promise.race([
          read(request).then(
            (response) => refusals.push(outcome(response)),
            () => {},
          ),
          new Promise((sent) => begin(request, body, sent)),
        ]);
        await admin(world, "GET", "/healthz");
      }
    }
    for (const team of ["honest", "far"])
      await must(send(world, "POST", CHAT, { key: team, body: chatOf("x".repeat(MiB)), localAddress: "127.0.0.2" }));
  } finally {
    for (const request of requests) request.destroy();
  }
};

const heldMemory = {
  "calls that wait for their provider": hoarding("429 held_per_workspace", (request, body, sent) =>
    request.end(body, sent),
  ),
  "bodies that never end": hoarding("429 held_per_workspace", (request, body, sent) => request.write(body, sent)),
};

// ---- a provider's quota ----

const PATIENT = { routing: { max_wait_ms: 600000 } };
const waiting = (world, count) =>
  until(async () => (await metric(world, "tollgate_queue_requests")) === count, `${count} calls wait`);

// Resolves once the provider has the call, with a function that lets it end.
async function occupy(world, model, more) {
  const response = small(world, "far", model, { user: "held", ...more });
  await until(() => world.outside.users.includes("held"), "the provider has the call");
  return () => (world.outside.release(), must(response));
}

const quota = {
  async "a waiting call that is larger than its share holds nobody back"(world) {
    const key = await greedyKey(world, PATIENT),
      patient = (await must((await leadOf(world, "far")).makeKey(PATIENT))).secret;
    const release = await occupy(world, "metered", { max_tokens: 1000 }),
      large = small(world, key, "metered", { max_tokens: 99000 });
    await waiting(world, 1);
    for (const other of ["honest", "far", patient])
      for (const max_tokens of [9, 45000, 60000])
        assert.equal(outcome(await small(world, other, "metered", { max_tokens })), "200");
    const next = small(world, key, "metered");
    await waiting(world, 2); // its own key's calls keep their order
    await release();
    await Promise.all([must(large), must(next)]);
  },

  async "nor does one whose team has taken its share already"(world) {
    const key = await greedyKey(world, PATIENT),
      release = await occupy(world, "metered", { max_tokens: 70000 });
    const calls = [1, 2, 3].map((n) => small(world, key, "metered", { max_tokens: 34000, user: `held ${n}` }));
    await waiting(world, 3);
    await release();
    await waiting(world, 1);
    await until(
      async () => (await small(world, "far", "metered")).status === 200,
      "the third call has had its turn, and lets others pass",
    );
    for (let n = 0; n < 20; n++) await must(small(world, "far", "metered", { max_tokens: 20000 }));
    assert.equal(world.outside.held.length, 2);
    world.outside.release();
    await until(() => world.outside.held.length, "the third call arrives");
    world.outside.release();
    await Promise.all(calls.map(must));
  },

  async "a waiting call that fits its share gets its turn before others"(world) {
    const key = await greedyKey(world, PATIENT),
      release = await occupy(world, "metered", { max_tokens: 70000 });
    const large = small(world, key, "metered", { max_tokens: 40000 });
    await waiting(world, 1);
    assert.equal(outcome(await small(world, "far", "metered", { max_tokens: 20000 })), "429 upstream_rate_limited");
    await release();
    await must(large);
  },

  async "more keys and higher weights gain a team nothing, and the operator's weight counts"(world) {
    const lead = await leadOf(world, "greedy"),
      made = (team, workspace, queue_weight) =>
        must(admin(world, "POST", "/admin/keys", { name: team, team, workspace, queue_weight, ...PATIENT }));
    const greedy = await times(6, () => must(lead.makeKey({ queue_weight: 1000, ...PATIENT }))),
      given = await made("greedy", "ours", 1);
    await must(lead("PATCH", `/keys/${given.id}`, { queue_weight: 1000 }));
    const callers = [
      ...[...greedy, given].map((key) => ["greedy", key, 4]),
      ["honest", await made("honest", "ours", 1), 20],
      ["far", await made("far", "theirs", 2), 30],
    ];
    await world.restart();
    const release = await occupy(world, "narrow");
    const calls = callers.flatMap(([user, { secret }, count]) =>
      Array.from({ length: count }, () => must(small(world, secret, "narrow", { user }))),
    );
    await waiting(world, calls.length);
    await Promise.all([release(), ...calls]);
    const first = world.outside.users.slice(1, 41);
    for (const [team, due] of [
      ["greedy", 10],
      ["honest", 10],
      ["far", 20],
    ])
      assert.ok(Math.abs(first.filter((user) => user === team).length - due) <= 2, first.join(" "));
  },
};

// ---- users and alerts ----

const asUser = (world, key, user) => small(world, key, "m", {}, { "x-user": user });
const withUsers = (users, test, more = () => {}) =>
  Object.assign(test, { changesOf: (world) => ({ ours: { users: { header: "x-user", ...users }, ...more(world) } }) });

const places = {
  "requests of a key that has reached its limit take none": withUsers(
    { max: 40, budget: { daily_usd: 5 } },
    async (world) => {
      const key = await greedyKey(world, { limits: { rpm: 1 } });
      await must(asUser(world, key, "served"));
      const refused = await times(60, (n) =>
        small(world, key, "m", {}, { "x-user": `refused-${n}`, ...(n % 2 && { "idempotency-key": `${n}` }) }),
      );
      assert.deepEqual([...new Set(refused.map(({ status }) => status))], [429]);
      assert.equal((await takeAll(60, (n) => asUser(world, "honest", `honest-${n}`))).taken.length, 39);
    },
  ),

  "a request that counts in no limit does not for a new user either": withUsers(
    { budget: { daily_usd: 5 } },
    async (world) => {
      const key = await greedyKey(world, { limits: { rpm: 1 } });
      for (const user of ["a", "b", "c"])
        await must(ask(world, key, "POST", "/v1/messages/count_tokens", chat("m"), { "x-user": user }));
      await must(asUser(world, key, "d"));
    },
  ),

  "a team's keys take all that they get": withUsers({ max: 100, budget: { daily_usd: 5 } }, async (world) => {
    const counts = [];
    for (let round = 0; round < 8; round++) {
      const key = await greedyKey(world),
        { taken, refusal } = await takeAll(200, () => asUser(world, key, randomUUID()));
      assert.equal(refusal, "403 too_many_users");
      counts.push(taken.length);
    }
    assert.ok(counts[0] === 100 && counts[1] > 0 && counts.at(-1) === 0, `${counts}`);
    await must(asUser(world, "honest", "somebody new"));
  }),
};

const alerts = {
  "a webhook that never answers": withUsers(
    { budget: { daily_usd: 0.5 } },
    async (world) => {
      for (let round = 0; round < 11; round++)
        await times(100, (n) => must(small(world, "greedy", "dear", {}, { "x-user": `user-${round}-${n}` })));
      await small(world, "far", "hosted");
      await until(
        () => world.outside.posts.some(({ amount_usd }) => amount_usd === 50),
        "the other workspace's top-up",
      );
      assert.match(world.gateway.child.output(), /too many wait for this workspace's webhook/);
    },
    ({ outside }) => ({ alerts: { threshold_percent: 1, webhook_url: `${outside.url}/hung` } }),
  ),
};

// ---- the list ----

const CASES = {
  "Offload threads": offloadThreads,
  "Worker threads": workerThreads,
  "Memory for stored keys and projects": storedMemory,
  "The audit log": auditLog,
  "Lists of MCP servers": mcpLists,
  "Memory held for calls": heldMemory,
  "A provider's quota": quota,
  "Places for users": places,
  "Pending alerts": alerts,
};

const tests = {
  "each row of the list that names this test has cases"() {
    const list = fs.readFileSync(new URL("../../../build/tidy/shared.txt", import.meta.url), "utf8");
    const entries = list.split("\n\n").filter((entry) => entry.includes("`neighbours/shares`"));
    assert.deepEqual(entries.map((entry) => entry.split("\n")[0]).sort(), Object.keys(CASES).sort());
  },

  ...Object.fromEntries(
    Object.entries(CASES).flatMap(([resource, cases]) =>
      Object.entries(cases).map(([name, take]) => [
        `${resource}: ${name}`,
        ({ build }) =>
          withCommons(build, take.changesOf ?? (() => {}), async (world) => {
            await take(world);
            await expectOthersServed(world);
          }),
      ]),
    ),
  ),
};

export const suites = [{ name: "shares", open: (build) => ({ build, close() {} }), tests }];
