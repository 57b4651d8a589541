// `tollgate upgrade`: what clients, receipts and budgets see while processes replace each other, and when that goes wrong.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import net from "node:net";
import path from "node:path";
import { issue } from "../support/certificates.mjs";
import { source } from "../docs/pages.mjs";
import {
  CHAT,
  DONE,
  call,
  expectReceiptsOnce,
  expectSound,
  generationsSuite,
  isRunning,
} from "../support/generations.mjs";
import { MASTER_KEY, chat, freePort, run, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { Client } from "../support/mcp_client.mjs";
import { LEGACY, MODERN, startMcpServer, tool } from "../support/mcp_server.mjs";
import { needRoot } from "../support/privileges.mjs";
import { PROVIDER_KEY, connect, startRealtimeProvider } from "../support/sockets.mjs";

const ended = (pid) => until(() => !isRunning(pid), `the end of process ${pid}`);
const journals = (world) => fs.readdirSync(world.data).filter((name) => /^journal-\d+$/.test(name));
const newKey = async (world, more) => (await world.admin("/admin/keys", { name: "made", ...more })).json;
const personalKeysOf = ({ url }) =>
  `identity: { issuers: [{ issuer: "${url}", audience: tollgate, keys: [{ key: app, personal_keys: 3 }] }] }`;
const HOSTED =
  "  - { id: own/paid, provider: own, upstream_model: m, hosted: true, price: { input: 0, output: 1000 } }";

// A successor that the test moves step by step: see tools/tollgate/daemon/predecessor.c.
const MESSAGE = { ok: 1, refused: 2, takeOver: 5, prepared: 7 };
const version = (folder, name) => Number(source(folder).match(new RegExp(`${name}_VERSION = (\\d+)`))[1]);
const VERSIONS = {
  channel: version("tools/tollgate/client", "CHANNEL"),
  schema: version("store", "SCHEMA"),
  receipt: version("store", "RECEIPT"),
};

async function askForStore(world, { channel, schema, receipt } = VERSIONS) {
  const socket = net.connect(path.join(world.data, "run/control")).on("error", () => {});
  const send = (...numbers) => socket.write(Buffer.from(Uint32Array.from([channel, ...numbers]).buffer));
  let bytes = Buffer.alloc(0);
  socket.on("data", (piece) => (bytes = Buffer.concat([bytes, piece])));
  send(MESSAGE.takeOver, 8, schema, receipt);
  for (;;) {
    await until(() => bytes.length >= 12 && bytes.length >= 12 + bytes.readUInt32LE(8), "the gateway's message");
    const type = bytes.readUInt32LE(4),
      end = 12 + bytes.readUInt32LE(8),
      body = bytes.toString("utf8", 12, end);
    bytes = bytes.subarray(end);
    if (type === MESSAGE.ok || type === MESSAGE.refused) return { socket, refusal: body };
    if (body.startsWith("c")) send(MESSAGE.prepared, 0);
  }
}

const underLoad = (durability) => async (world) => {
  const more = `durability: ${durability}`,
    first = await world.start({ more }),
    load = world.load(),
    streams = [];
  for (const shards of [3, 1, 2]) {
    streams.push(await world.hold(), await world.hold());
    world.configure({ more, shards });
    await world.upgrade();
    await load.more();
  }
  for (const stream of streams) {
    assert.ok(isRunning(stream.pid));
    assert.match(await stream.end(), DONE);
    if (durability !== "relaxed") assert.equal((await world.admin(`/admin/receipts/${stream.id}`)).status, 200);
  }
  await load.stop();
  assert.deepEqual(load.failed, []);
  assert.equal(await first.ended, 0);
  await until(() => journals(world).length === (durability === "relaxed" ? 0 : 2), "the old journals' removal");
  const ids = [...load.answered, ...streams.map(({ id }) => id)];
  assert.equal(await expectReceiptsOnce(world.base, ids), ids.length);
  await world.stop();
  await expectSound(world.build, world.data);
};

const upgrades = {
  "three under load: no call fails, streams of all generations end, each receipt is there once": underLoad("process"),
  "the same with durability power": underLoad("power"),
  "the same with durability relaxed": underLoad("relaxed"),

  async "an idle connection's next request is served by the newest process, with its address and certificate"(world) {
    const at = (name) => path.join(world.folder, name),
      read = (name) => fs.readFileSync(at(name));
    const secure = fs
      .readFileSync(path.join(world.build, "include/generated/autoconf.h"), "utf8")
      .includes("CONFIG_TLS 1");
    issue(world.folder, "both", { names: "IP:127.0.0.1" });
    const adminPort = await freePort(),
      adminBase = `http://127.0.0.1:${adminPort}`;
    await world.start({
      admin: `, address: "127.0.0.1:${adminPort}"`,
      tls: secure ? `, tls: { cert: ${at("both.pem")}, key: ${at("both.key")}, client_ca: ${at("issuer.pem")} }` : "",
    });
    if (secure) world.base = world.base.replace("http", "https");
    const client = () =>
      new (secure ? https : http).Agent({
        keepAlive: true,
        localAddress: "127.0.0.7",
        ca: read("issuer.pem"),
        cert: read("both.pem"),
        key: read("both.key"),
      });
    const agent = client(),
      afterStream = client(),
      operator = { key: MASTER_KEY, agent: new http.Agent({ keepAlive: true }) };
    await world.call("/readyz", undefined, { agent });
    await call(adminBase, "/admin/status", undefined, operator);
    const stream = await world.hold({}, { agent: afterStream });
    await world.upgrade();
    await world.upgrade();

    const made = await call(adminBase, "/admin/keys", { name: "late", allow_ips: ["127.0.0.7"] }, operator);
    assert.deepEqual([made.status, made.reused], [201, true], made.text);
    const content = Array.from({ length: 150000 }, (_, i) => i).join(" ");
    const answer = await world.call(
      CHAT,
      { model: "m", messages: [{ role: "user", content }] },
      { agent, key: made.json.secret },
    );
    assert.deepEqual(
      [answer.status, answer.reused, answer.headers.connection],
      [200, true, "close"],
      answer.text.slice(0, 300),
    );
    assert.ok(answer.json.choices[0].message.content === content);
    if (secure)
      assert.match(
        (await call(adminBase, `/admin/receipts/${answer.id}`, undefined, operator)).json.client_certificate,
        /CN=both/,
      );
    await stream.end();
    const wrongDoor = await world.admin("/admin/status", undefined, { agent: afterStream });
    assert.deepEqual([wrongDoor.status, wrongDoor.reused], [404, true]);
    await ended(stream.pid);
  },

  async "what old streams reserve stays reserved, and is then spent or free"(world) {
    await world.start({ models: HOSTED });
    await world.admin("/admin/workspaces/default/deposits", { amount_usd: 1 });
    const accounts = [
      { model: "m", key: (await newKey(world, { budget: { monthly_usd: 1 } })).secret },
      { model: "own/paid" },
    ];
    const ask = ({ model, key }, tokens) => world.statusOrWait(chat(model, { max_tokens: tokens }), { key });
    const expectLeft = async (tokens, beyond = 402) => {
      for (const account of accounts)
        assert.deepEqual([await ask(account, tokens + 1), await ask(account, tokens)], [beyond, 200], account.model);
    };
    const streams = [];
    for (const tokens of [500, 300]) {
      for (const { model, key } of accounts) streams.push(await world.hold({ model, max_tokens: tokens }, { key }));
      world.configure({ models: HOSTED, shards: 1 }); // which settles before it answers
      await world.upgrade();
    }
    await expectLeft(200, "waits");
    for (const stream of streams) await stream.end(100);
    for (const stream of streams) await ended(stream.pid);
    await expectLeft(799);
    await world.stop();
    await world.start({ models: HOSTED });
    await expectLeft(798);
  },

  async "an old stream of a user who has a budget only in the successor leaves nothing unaccounted"(world) {
    const users = (more) => ({
      shards: 1,
      more: `workspaces: [{ id: default, budget: { monthly_usd: 9 }, users: { header: X-User${more} } }]`,
    });
    const budgeted = users(", budget: { monthly_usd: 1 }"),
      ann = { headers: { "x-user": "ann" } };
    const ask = (tokens) => world.statusOrWait(chat("m", { max_tokens: tokens }), ann);
    await world.start(users(""));
    const stream = await world.hold({ max_tokens: 500 }, ann);
    world.configure(budgeted);
    await world.upgrade();
    assert.deepEqual([await ask(501), await ask(1)], ["waits", 200]);
    await stream.end(100);
    await ended(stream.pid);
    await world.stop();
    await world.start(budgeted);
    assert.deepEqual([await ask(900), await ask(899)], [402, 200]);
  },

  async "old streams keep their turns and idempotent answers, and end with their keys"(world) {
    await world.start();
    const first = (await world.call("/v1/responses", { model: "m", input: "one", store: true })).json;
    const turn = await world.hold({ input: "hold", store: true, previous_response_id: first.id }, {}, "/v1/responses");
    const idempotent = { headers: { "idempotency-key": "once" } },
      claimed = await world.hold({}, idempotent);
    const again = () =>
      world.call(CHAT, { model: "m", stream: true, messages: [{ role: "user", content: "hold" }] }, idempotent);
    const key = await newKey(world),
      doomed = await world.hold({}, { key: key.secret });
    await world.upgrade();
    await world.upgrade();

    await world.admin(`/admin/keys/${key.id}`, undefined, { method: "DELETE" });
    assert.match(await doomed.text, /revoked_api_key/);
    assert.equal((await again()).json.error.code, "idempotency_in_progress");
    assert.equal(await claimed.end(), (await again()).text);
    const [, id] = (await turn.end()).match(/"id":"(resp_\w+)"/);
    await world.call("/v1/responses", { model: "m", input: "three", previous_response_id: id });
    assert.deepEqual(
      world.provider.last.messages.map(({ content }) => content),
      ["one", "one", "hold", "Well", "three"],
    );
  },

  async "old streams end when their user is disabled"(world) {
    await world.start({ more: "workspaces: [{ id: default, users: { header: x-user } }]\nteams: [{ id: lab }]" });
    const { secret: key } = (await world.admin("/admin/keys", { name: "lab", team: "lab" })).json,
      streams = {};
    for (const name of ["ann", "bob", "cyd"])
      streams[name] = await world.hold({}, { key, headers: { "x-user": name } });
    await world.upgrade();
    for (const target of ["ann", "bob?team=lab"])
      await world.admin(`/admin/people/${target}`, { disabled: true }, { method: "PATCH" });
    for (const name of ["ann", "bob"]) assert.match(await streams[name].text, /user_disabled/);
    assert.match(await streams.cyd.end(), DONE);
  },

  async "old streams end with their personal key"(world) {
    const issuer = await startIssuer();
    try {
      await world.start({ more: personalKeysOf(issuer) });
      const token = await issuer.token({ sub: "ann" }),
        make = async (name) => (await world.call("/v1/me/keys", { name }, { key: token })).json;
      const leaked = await make("leaked"),
        doomed = await world.hold({}, { key: leaked.secret });
      const spared = [await world.hold({}, { key: (await make("kept")).secret }), await world.hold({}, { key: token })];
      await world.upgrade();
      await world.admin(`/admin/personal-keys/${leaked.id}`, undefined, { method: "DELETE" });
      assert.match(await doomed.text, /revoked_api_key/);
      for (const stream of spared) assert.match(await stream.end(), DONE);
    } finally {
      issuer.close();
    }
  },

  async "old endless calls end with a rotated secret, and old responses finish"(world) {
    await world.start({
      more: `projects: [{ id: web, kind: http, routes: [{ name: all, path: "/**", idle_timeout_ms: 600000,
      upstreams: ["http://127.0.0.1:${world.provider.server.address().port}"] }] }]`,
    });
    const { id, secret: leaked } = await newKey(world),
      endless = (key) => world.hold({ messages: [{ content: "hold" }] }, { key }, "/api/web/live");
    const doomed = await endless(leaked),
      response = await world.hold({}, { key: leaked }),
      other = await newKey(world, { name: "other" });
    const { secret } = (await world.admin(`/admin/keys/${id}/rotate`, { overlap_seconds: 3600 })).json;
    const spared = [response, await endless(secret), await endless(other.secret)];
    await world.upgrade();
    await world.admin(`/admin/keys/${other.id}/rotate`, { overlap_seconds: 3600 });
    await world.admin(`/admin/keys/${id}`, { previous_secret_until: null }, { method: "PATCH" });
    assert.equal(await doomed.text, null);
    for (const stream of spared) assert.match(await stream.end(), DONE);
  },

  async "old realtime sessions end with their secret, and no others do"(world) {
    const [issuer, realtime] = await Promise.all([startIssuer(), startRealtimeProvider()]);
    try {
      await world.start({
        more: personalKeysOf(issuer),
        providers: `  - { name: live, kind: openai, base_url: "${realtime.url}/v1", credentials: [{ name: main, api_key: ${PROVIDER_KEY} }] }`,
        models: "  - { id: voice, provider: live, upstream_model: gpt-realtime, price: { input: 4, output: 16 } }",
      });
      const token = await issuer.token({ sub: "ann" }),
        make = async (name) => (await world.call("/v1/me/keys", { name }, { key: token })).json;
      const open = (key) => connect(world, "/v1/realtime?model=voice", { key });
      const rotate = async ({ id }, overlap_seconds) =>
        (await world.admin(`/admin/keys/${id}/rotate`, { overlap_seconds })).json.secret;
      const personal = await make("leaked"),
        leaked = await newKey(world),
        other = await newKey(world, { name: "other" });
      const inBrowser = await connect(world, "/v1/realtime?model=voice", {
        key: null,
        protocols: ["realtime", `openai-insecure-api-key.${leaked.secret}`],
      });
      const doomed = [
        [await open(personal.secret), "revoked_api_key"],
        [inBrowser, "invalid_api_key"],
      ];
      const spared = await Promise.all(
        [token, (await make("kept")).secret, other.secret, await rotate(leaked, 3600)].map(open),
      );
      await world.upgrade();
      await rotate(other, 3600);
      await world.upgrade();
      await world.admin(`/admin/personal-keys/${personal.id}`, undefined, { method: "DELETE" });
      await world.admin(`/admin/keys/${leaked.id}`, { previous_secret_until: null }, { method: "PATCH" });
      for (const [session, code] of doomed) {
        assert.equal((await session.until("error")).error.code, code);
        assert.equal((await session.ended).code, 1008);
      }
      for (const session of spared) {
        session.say({ type: "response.create" });
        await session.until("response.done");
        session.close();
      }
    } finally {
      issuer.close();
      realtime.close();
    }
  },

  async "a response in the background ends with its personal key, in an old process too"(world) {
    const issuer = await startIssuer();
    try {
      await world.start({ more: personalKeysOf(issuer) });
      const token = await issuer.token({ sub: "ann" });
      const start = async (name) => {
        const key = (await world.call("/v1/me/keys", { name }, { key: token })).json;
        const { id } = (
          await world.call("/v1/responses", { model: "m", input: "hold", background: true }, { key: key.secret })
        ).json;
        return {
          gate: await until(() => world.provider.gates.pop(), "the provider's gate"),
          revoke: () => world.admin(`/admin/personal-keys/${key.id}`, undefined, { method: "DELETE" }),
          is: (status) =>
            until(
              async () => (await world.call(`/v1/responses/${id}`, undefined, { key: token })).json.status === status,
              `${name} ${status}`,
            ),
        };
      };
      const early = await start("early"),
        late = await start("late"),
        kept = await start("kept");
      await early.revoke();
      await early.is("failed");
      await world.upgrade();
      await late.revoke();
      await late.is("failed");
      kept.gate();
      await kept.is("completed");
    } finally {
      issuer.close();
    }
  },

  async "MCP streams of notifications end, since their old process would see no revocation"(world) {
    const server = await startMcpServer({ tools: [tool("t")] });
    try {
      await world.start({ more: `projects: [{ id: tools, kind: mcp, servers: [{ name: s, url: "${server.url}" }] }]` });
      const headers = { authorization: `Bearer ${(await newKey(world)).secret}` };
      const clients = await Promise.all(
        [MODERN, LEGACY].map((revision) => new Client(world.base, "tools", revision, { headers }).connect()),
      );
      const [current, legacy] = await Promise.all(clients.map((client) => client.listen()));
      assert.deepEqual([current.status, legacy.status], [200, 200]);
      await world.upgrade();
      assert.equal((await current.ended).result.resultType, "complete");
      await legacy.ended;
      for (const client of clients) {
        const again = await client.listen();
        assert.equal(again.status, 200);
        again.close();
      }
    } finally {
      server.close();
    }
  },

  async "a response in the background ends in its old process"(world) {
    await world.start();
    const { id } = (await world.call("/v1/responses", { model: "m", input: "hold", background: true })).json,
      pid = world.pid;
    const status = async () => (await world.call(`/v1/responses/${id}`, undefined, { method: "GET" })).json.status;
    const gate = await until(() => world.provider.gates.pop(), "the provider's gate");
    await world.upgrade();
    assert.equal(await status(), "in_progress");
    gate();
    await ended(pid);
    assert.equal(await status(), "completed");
  },

  async "an old stream outlasts drain_timeout_ms, and a stop of the gateway reaches it"(world) {
    const first = await world.start({ more: "drain_timeout_ms: 0" }),
      stream = await world.hold(),
      cut = await world.hold();
    world.configure();
    await world.upgrade();
    await world.upgrade();
    assert.match(await stream.end(), DONE);
    process.kill(world.pid, "SIGTERM");
    assert.equal(await cut.text, null);
    await first.allEnded;
    assert.equal(journals(world).length, 2);
    assert.deepEqual(fs.readdirSync(path.join(world.data, "run")), []);
  },
};

const failures = {
  async "a new process that does not start leaves the old one serving"(world) {
    await world.start({ env: { TOLLGATE_KEK: "a-key-for-tests-0123456789-0123456789" } });
    const load = world.load(),
      stream = await world.hold();
    const expectFailure = async (why) => {
      const { code, stderr } = await world.command("upgrade", "-d", world.data);
      assert.equal(code, 1);
      assert.match(stderr, why);
    };
    world.configure({ more: "nonsense: 1" });
    await expectFailure(/the configuration has errors/);
    world.configure({ data: `${world.data}-other` });
    await expectFailure(/no gateway listens/);
    world.configure();
    fs.renameSync(world.program, `${world.program}.away`);
    await expectFailure(/cannot run .*No such file/);
    fs.renameSync(`${world.program}.away`, world.program);
    for (const other of [
      { channel: VERSIONS.channel + 1 },
      { schema: VERSIONS.schema + 1 },
      { receipt: VERSIONS.receipt - 1 },
    ])
      assert.match((await askForStore(world, { ...VERSIONS, ...other })).refusal, /needs a restart/);

    // This one fails late: it has the store by the time that it cannot open a connection's key.
    const connection = await world.admin("/admin/connections", {
      provider: "own",
      name: "mine",
      api_key: "upstream-secret-0123456789",
    });
    assert.equal(connection.status, 201, connection.text);
    const late = world.spawn({
      args: ["--take-over"],
      env: { TOLLGATE_KEK: "another-key-for-tests-0123456789-0123456789" },
    });
    assert.equal(await late.ready(), false);
    assert.match(late.said, /cannot be opened/);
    assert.equal((await world.call("/v1/responses", { model: "m", input: "kept", store: true })).status, 200);

    assert.equal((await world.command("upgrade", "-c", world.file)).code, 0);
    assert.match(await stream.end(), DONE);
    await load.stop();
    assert.deepEqual(load.failed, []);
    await expectReceiptsOnce(world.base, [...load.answered, stream.id]);
  },

  async "while nobody has the store, streams end and new calls wait"(world) {
    await world.start();
    const agent = new http.Agent({ keepAlive: true }),
      stream = await world.hold();
    await world.call("/readyz", undefined, { agent });
    const { socket } = await askForStore(world);
    const waiting = [world.call(CHAT, chat("m")), world.call(CHAT, chat("m"), { agent })];
    assert.match(await stream.end(), DONE);
    socket.destroy();
    const answers = await Promise.all(waiting);
    assert.deepEqual(
      answers.map(({ status }) => status),
      [200, 200],
    );
    assert.equal(
      await expectReceiptsOnce(
        world.base,
        [stream, ...answers].map(({ id }) => id),
      ),
      3,
    );
  },

  async "old streams outlive a killed successor, and the next start takes their receipts"(world) {
    await world.start({ more: "durability: power" });
    const streams = [await world.hold(), await world.hold()];
    await world.upgrade();
    process.kill(world.pid, "SIGKILL");
    await ended(world.pid);
    assert.match(await streams[0].end(), DONE);
    await world.start();
    assert.match(await streams[1].end(), DONE);
    assert.equal(
      await expectReceiptsOnce(
        world.base,
        streams.map(({ id }) => id),
      ),
      2,
    );
  },

  async "a relayed call ends with its client, and a killed old process frees no money"(world) {
    const old = await world.start({ shards: 1, more: "reservations: worst_case" }),
      agent = new http.Agent({ keepAlive: true });
    const { id, secret: key } = await newKey(world, { budget: { monthly_usd: 1 } });
    await world.hold({ max_tokens: 600 }, { key });
    await world.call("/readyz", undefined, { agent });
    await world.upgrade();
    const relayed = await world.hold({}, { agent });
    assert.ok(relayed.reused);
    agent.destroy();
    await until(async () => (await world.admin(`/admin/receipts/${relayed.id}`)).json.status === 499, "the receipt");
    old.kill("SIGKILL");
    await until(() => journals(world).length === 1, "the old journal's removal");
    assert.notEqual(await world.statusOrWait(chat("m", { max_tokens: 401 }), { key }), 200);
    await world.stop();
    await world.start({ shards: 1, more: "reservations: worst_case" });
    // The interrupted call's receipt has output for the time that it ran, and the rest of its reservation is held.
    const { spent_usd } = (await world.admin("/admin/budgets")).json.data.find((row) => row.id === id),
      [, held] = (await world.admin("/metrics")).text.match(/^tollgate_budget_unaccounted_usd\{scope="key"\} (.*)$/m);
    assert.equal((spent_usd + Number(held)).toFixed(4), "0.6000", `${spent_usd} are spent, and ${held} held`);
  },

  async "either side is killed at any moment: every answered call has one receipt"(world) {
    const rounds = Number(process.env.HANDOVER_KILLS ?? 4),
      takeOver = { args: ["--take-over"] };
    await world.start();
    const load = world.load(),
      began = performance.now();
    let old = await world.start(takeOver);
    const tookMs = performance.now() - began;
    for (let round = 0; round < rounds; round++) {
      const next = world.spawn(takeOver),
        [victim, other] = round % 2 ? [old, next] : [next, old];
      await new Promise((go) => setTimeout(go, tookMs * (0.4 + (0.8 * round) / rounds)));
      victim.kill("SIGKILL");
      await victim.ended;
      await next.ready();
      const serves = await world.admin("/admin/receipts?limit=1").then(
        ({ status }) => status === 200,
        () => false,
      );
      if (!serves) other.kill("SIGKILL");
      if (!serves) await other.ended;
      old = serves ? other : await world.start();
      await load.more();
    }
    await load.stop();
    await expectReceiptsOnce(world.base, load.answered);
    await world.stop();
    await expectSound(world.build, world.data);
  },

  async "only the gateway's user reaches its sockets"(world) {
    await world.start({ shards: 1 });
    const control = path.join(world.data, "run/control");
    assert.equal(fs.statSync(path.dirname(control)).mode & 0o77, 0);
    await once(
      net
        .connect(control)
        .on("error", () => {})
        .resume()
        .end("nonsense"),
      "close",
    );
    assert.equal((await world.call("/readyz")).status, 200);
    needRoot("become another user");
    for (const opened of [world.folder, world.data, path.dirname(control), control]) fs.chmodSync(opened, 0o777);
    const { stdout } = await run(process.execPath, [
      "-e",
      "process.setuid(65534); net.connect(process.argv[1]).pipe(process.stdout)",
      control,
    ]);
    assert.match(stdout, /only root and the gateway's own user/);
  },
};

export const suites = [generationsSuite("upgrades", upgrades), generationsSuite("upgrades that fail", failures)];
