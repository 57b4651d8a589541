// Whose prompts and responses are stored, who may decide that, for how long, and whose each span is.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { metric, receiptOf } from "../support/admin.mjs";
import { chat, run, until } from "../support/harness.mjs";
import { CHAT, openTimed } from "../support/timed_world.mjs";

const DAY_S = 86400,
  CALLS_AT_ONCE = 50, // fewer than may wait for the store
  OLD_CALLS = 600; // more than a sweep takes in one step
// Each key has its place, its own setting, and whether its prompts and its responses are stored.
const KEYS = {
  plain: ["", false, false],
  app: ["retention: { store_prompts: true, store_responses: true }", true, true],
  member: ["team: open, tags: { job: night }", true, false],
  shy: ["team: open, retention: { store_prompts: false }", false, false],
  bold: ["team: closed, retention: { store_prompts: true, store_responses: true }", false, true],
  usual: ["workspace: all", true, true],
  spared: ["workspace: all, team: private", false, true],
  barred: ["workspace: none, team: eager, retention: { store_prompts: true }", false, false],
};
const secretOf = (name) => `${name}-key-for-tests-0123456789`;

async function open(build) {
  const exported = [],
    collector = http.createServer(async (request, response) => {
      exported.push(Buffer.concat(await request.toArray()));
      response.end();
    });
  await once(collector.listen(0, "127.0.0.1"), "listening");
  const world = await openTimed(
    build,
    `providers: [{ name: p, kind: openai_compatible, base_url: "ORIGIN/v1" }]
models: [{ id: m, provider: p }]
telemetry: { otlp_endpoint: "http://127.0.0.1:${collector.address().port}", otlp_interval_ms: 0, content: true }
workspaces:
  - { id: default, retention: { content_days: 7 } }
  - { id: all, retention: { store_prompts: true, store_responses: true } }
  - { id: none, retention: { store_prompts: false } }
teams:
  - { id: open, retention: { store_prompts: true } }
  - { id: closed, retention: { store_prompts: false } }
  - { id: private, workspace: all, retention: { store_prompts: false } }
  - { id: eager, workspace: none, retention: { store_prompts: true } }
keys:
${Object.entries(KEYS)
  .map(([name, [settings]]) => `  - { name: ${name}, secret: ${secretOf(name)}, ${settings} }`)
  .join("\n")}
`,
  );
  world.closers.push({ close: () => collector.close().closeAllConnections() });
  return Object.assign(world, { exported: () => Buffer.concat(exported).toString("latin1") });
}

async function call(world, key, content, more) {
  const { id, status } = await world.ask(CHAT, { model: "m", messages: [{ role: "user", content }], ...more }, { key });
  assert.equal(status, 200);
  await receiptOf(world, id);
  return id;
}

const contentOf = (world, id) => world.admin("GET", `/receipts/${id}/content`);
const rows = (world) => metric(world, "tollgate_sealed_rows");

const sweep = async (world) => {
  const today = new Date(1000 * world.nowS()).toISOString().slice(0, 10);
  assert.equal((await world.admin("POST", `/retention/sweep?confirm_date=${today}`)).status, 200);
};

// Goes on with the store that a backup restores, and returns the bytes of that backup's files.
async function restoreFromBackup(world) {
  const backups = fs.mkdtempSync(`${world.folder}/backups`);
  const tollgate = async (command) => {
    const { code, stderr } = await run(`${world.build}/tollgate`, [command, backups, "-d", world.data], world.env);
    assert.equal(code, 0, stderr);
  };
  await tollgate("backup");
  await world.stop();
  fs.rmSync(world.data, { recursive: true });
  await tollgate("restore");
  await world.start();
  return bytesIn(backups);
}

const bytesIn = (folder) =>
  fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => fs.readFileSync(`${entry.parentPath}/${entry.name}`, "latin1"))
    .join();

const tests = {
  async "a false at any place holds, and the store, its backup, the spans and the key's holder agree"(world) {
    const ids = {};
    for (const name of Object.keys(KEYS))
      ids[name] = [
        await call(world, secretOf(name), `TYPED~BY~${name}`, { metadata: { trace_id: "OWN#LABEL" } }),
        await call(world, secretOf(name), `TYPED~BY~${name}`, { stream: true }),
      ];
    const expectedRows = 2 * Object.values(KEYS).filter(([, prompts, responses]) => prompts || responses).length;
    await until(async () => (await rows(world)) >= expectedRows, "the stored rows");
    await until(
      () => world.exported().split("gen_ai.operation.name").length > 2 * Object.keys(KEYS).length,
      "all spans",
    );
    // Content is encrypted, so each row is read through the gateway, and none may be left over.
    const expectStored = async (files) => {
      assert.ok(files.includes("OWN#LABEL"), "compression hides such words from this search");
      assert.ok(!files.includes("TYPED~BY"), "a prompt lies in the open");
      assert.equal(await rows(world), expectedRows);
      for (const [name, [, prompts, responses]] of Object.entries(KEYS))
        for (const id of ids[name]) {
          const { json, text } = await contentOf(world, id);
          assert.deepEqual([text.includes(`TYPED~BY~${name}`), !!json.response], [prompts, responses], name);
        }
    };
    await world.stop();
    const files = bytesIn(world.data);
    await world.start();
    await expectStored(files);
    await expectStored(await restoreFromBackup(world));
    for (const [name, [, prompts, responses]] of Object.entries(KEYS)) {
      assert.equal(world.exported().includes(`TYPED~BY~${name}`), prompts, name);
      const { json } = await world.ask("/v1/me", undefined, { key: secretOf(name), method: "GET" });
      const days = json.key.workspace === "all" ? 90 : 7;
      assert.deepEqual(json.retention, {
        store_prompts: prompts,
        store_responses: responses,
        content_days: prompts || responses ? days : null,
      });
    }
  },

  async "both spans of a call name its workspace, team, key, tags and external id"(world) {
    const before = world.exported().length;
    const { key_id } = await receiptOf(
      world,
      await call(world, secretOf("member"), "Hi", { metadata: { trace_id: "own-id" } }),
    );
    const count = (name, value) =>
      world
        .exported()
        .slice(before)
        .match(new RegExp(`tollgate\\.${name}.{4}${value}`, "gs"))?.length;
    await until(() => count("external_id", "own-id") === 2, "both spans");
    assert.deepEqual(
      [count("workspace", "default"), count("team", "open"), count("key_id", key_id), count("tags", "job=night")],
      [2, 2, 2, 2],
    );
  },

  async "a provider's error, which may quote the prompt, is stored only with the prompt"(world) {
    await world.answer(() => [400, { error: { message: "Invalid content: a salary" } }]);
    const stored = async (name) => {
      const body = { model: "m", messages: [{ role: "user", content: "a salary" }] },
        { id } = await world.ask(CHAT, body, { key: secretOf(name) });
      await receiptOf(world, id);
      return async () => (await contentOf(world, id)).text.includes("salary");
    };
    const [spared, usual] = [await stored("spared"), await stored("usual")];
    await until(usual, "the later call's content");
    assert.equal(await spared(), false);
    await world.answer();
  },

  async "only an admin of the whole gateway decides what is stored"(world) {
    const tokenOf = async (settings) => (await world.admin("POST", "/tokens", { name: "t", ...settings })).json.secret;
    const retention = { store_prompts: true };
    await world.admin("POST", "/teams", { id: "made", retention: { store_prompts: false } });
    const { id } = (await world.admin("POST", "/keys", { name: "made" })).json;
    const stored = (await world.admin("POST", "/keys", { name: "stored", retention })).json;
    const member = (await world.admin("POST", "/keys", { name: "member", team: "open" })).json;
    for (const settings of [{ role: "developer" }, { role: "admin", workspaces: ["default"] }]) {
      const key = await tokenOf(settings),
        ask = async (method, path, body) => (await world.ask(`/admin${path}`, body, { method, key })).status;
      for (const request of [
        ["POST", "/keys", { name: "new", retention }],
        ["PATCH", `/keys/${id}`, { retention }],
        ["PATCH", `/keys/${id}`, { team: "open" }],
        ["PATCH", `/keys/${member.id}`, { team: null }],
        ["PATCH", `/keys/${member.id}`, { team: "made" }],
        ["PATCH", `/keys/${stored.id}`, { team: "made" }],
        ["PATCH", `/keys/${stored.id}`, { retention: null }],
        ["PATCH", "/teams/made", { retention: { store_prompts: null } }],
        ["DELETE", "/teams/made"],
      ])
        assert.equal(await ask(...request), 403, JSON.stringify([settings, request]));
      assert.equal(await ask("PATCH", `/keys/${stored.id}`, { limits: { rpm: 99 } }), 200);
    }
    await world.admin("POST", "/teams", { id: "also", retention });
    const lead = await tokenOf({ role: "admin", teams: ["open", "made", "also"] }),
      move = async (team) =>
        (await world.ask(`/admin/keys/${member.id}`, { team }, { method: "PATCH", key: lead })).status;
    assert.deepEqual([await move("made"), await move("also")], [403, 200]);
    const key = await tokenOf({ role: "admin" }),
      isStored = async () =>
        (await world.ask("/v1/me", undefined, { key: stored.secret, method: "GET" })).json.retention.store_prompts;
    await world.admin("PATCH", `/keys/${stored.id}`, { team: "made" });
    await world.restart();
    assert.equal(await isStored(), false);
    await world.ask("/admin/teams/made", { retention: null }, { method: "PATCH", key });
    assert.equal(await isStored(), true);
  },

  async "after content_days prompts are gone and receipts remain, also if it was set later"(world) {
    await world.admin("POST", "/workspaces", { id: "later", retention: { store_prompts: true } });
    const { secret } = (await world.admin("POST", "/keys", { name: "later", workspace: "later" })).json;
    const ids = [await call(world, secretOf("app"), "Hi"), await call(world, secret, "Hi")];
    const statuses = (suffix) =>
      Promise.all(ids.map(async (id) => (await world.admin("GET", `/receipts/${id}${suffix}`)).status));
    await world.pass(6 * DAY_S);
    assert.deepEqual(await statuses("/content"), [200, 200]);
    await world.pass(2 * DAY_S);
    assert.deepEqual(await statuses("/content"), [404, 200]);
    await world.admin("PATCH", "/workspaces/later", { retention: { content_days: 7 } });
    assert.deepEqual(
      [await statuses("/content"), await statuses("")],
      [
        [404, 404],
        [200, 200],
      ],
    );
    await sweep(world);
    await world.admin("PATCH", "/workspaces/later", { retention: { content_days: null } });
    assert.deepEqual(await statuses("/content"), [404, 404]);
    await restoreFromBackup(world);
    assert.deepEqual(
      [await statuses("/content"), await statuses("")],
      [
        [404, 404],
        [200, 200],
      ],
    );
  },

  async "a workspace's stored false bars its keys also after a restart"(world) {
    await world.admin("POST", "/workspaces", { id: "barring", retention: { store_responses: false } });
    const retention = { store_prompts: true, store_responses: true },
      { secret } = (await world.admin("POST", "/keys", { name: "both", workspace: "barring", retention })).json;
    await world.restart();
    const { json } = await world.ask("/v1/me", undefined, { key: secret, method: "GET" });
    assert.deepEqual([json.retention.store_prompts, json.retention.store_responses], [true, false]);
  },
};

// A world of its own has no other rows, which would expire meanwhile.
const lowering = {
  async "a lowered lifetime erases older content with the second sweep, and younger content in its time"(world) {
    const secrets = {};
    for (const id of ["content", "receipts", "kept"]) {
      await world.admin("POST", "/workspaces", { id, retention: { store_prompts: true } });
      secrets[id] = (await world.admin("POST", "/keys", { name: id, workspace: id })).json.secret;
    }
    const callAll = () => Promise.all(Object.values(secrets).map((secret) => call(world, secret, "Hi")));
    const rowsComeTo = (count) => until(async () => (await rows(world)) === count, `${count} rows`);
    // Sweeps start on a tick each second. At this pace the test times out before a week has passed.
    const passUntilRows = (count, id) =>
      until(async () => {
        await world.pass(1800);
        await sleep(1000);
        await contentOf(world, id); // wakes the thread that erases
        return (await rows(world)) === count;
      }, `${count} rows`);
    await callAll();
    for (let made = CALLS_AT_ONCE; made <= OLD_CALLS; made += CALLS_AT_ONCE) {
      await Promise.all(
        Array.from({ length: CALLS_AT_ONCE }, () => world.ask(CHAT, chat("m"), { key: secrets.content })),
      );
      await rowsComeTo(made + 3);
    }
    await world.pass(8 * DAY_S);
    const young = await callAll();
    await rowsComeTo(OLD_CALLS + 6);
    await sweep(world);
    await world.admin("PATCH", "/workspaces/content", { retention: { content_days: 7 } });
    await world.admin("PATCH", "/workspaces/receipts", { retention: { receipts_days: 7 } });
    await world.restart();
    await passUntilRows(4, young[2]);
    for (const id of young) assert.equal((await contentOf(world, id)).status, 200);
    await world.pass(7 * DAY_S);
    await sweep(world);
    await passUntilRows(2, young[2]);
    assert.equal((await contentOf(world, young[2])).status, 200);
    assert.equal((await world.admin("GET", `/receipts/${young[0]}`)).status, 200);
  },
};

export const suites = [
  { name: "storing", open, tests },
  { name: "storing, lowered", open, tests: lowering },
];
