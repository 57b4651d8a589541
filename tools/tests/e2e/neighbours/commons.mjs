// The world of the tests of shares: a gateway with one shard and 1 GiB, whose team `greedy` takes what it can.
// The team `honest` is in the same workspace, and the team `far` in another.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { json as readJson } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { zstdCompressSync } from "node:zlib";
import { admin } from "../support/admin.mjs";
import { CHAT, ask, must, outcome } from "../support/bounds_world.mjs";
import { send } from "../support/client.mjs";
import { MASTER_KEY, chat, freePort, startProcess, temporaryFolder, until } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { chatAnswer } from "../support/own_provider.mjs";
import { MiB } from "./templates.mjs";

export const MEMORY_BYTES = 1024 * MiB;
const STALL_MS = 50,
  SANITIZED_TIMES = 5;
export const boundMs = ({ isSanitized }, sanitizedTimes = SANITIZED_TIMES) =>
  STALL_MS * (isSanitized ? sanitizedTimes : 1);
const WORKSPACES = { greedy: "ours", honest: "ours", far: "theirs" };
const PROMPT = zstdCompressSync(
  JSON.stringify(chat("m", { max_tokens: 9, messages: [{ role: "user", content: "Read this file. ".repeat(19000) }] })),
);

// It is the provider and every webhook. A call whose `user` begins with "held" waits for release(), and /hung is never answered.
async function startOutside() {
  const outside = {
    posts: [],
    users: [],
    held: [],
    release: () => outside.held.splice(0).forEach((release) => release()),
  };
  const server = http.createServer({ keepAliveTimeout: 0 }, async (request, response) => {
    const [, place] = request.url.split("/");
    if (place === "hung") return void request.resume();
    const body = await (place === "open" ? once(request.resume(), "end") : readJson(request)).catch(() => ({}));
    if (place === "hook") outside.posts.push(body);
    if (body.user) outside.users.push(body.user);
    if (body.user?.startsWith("held")) await new Promise((release) => outside.held.push(release));
    response
      .setHeader("content-type", "application/json")
      .end(JSON.stringify(chatAnswer("Hello.", { prompt_tokens: 10, completion_tokens: 5 })));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(outside, {
    url: `http://127.0.0.1:${server.address().port}`,
    close: () => server.close().closeAllConnections(),
  });
}

// The overload rule is off, because it goes by the clock. Sanitizers map too much for any limit on memory.
function settingsOf(
  { port, folder, outside: { url }, issuer, isSanitized },
  { ours, admin: more, models = [], rules = [], settings },
) {
  const provider = (name, place, fields) => ({
    name,
    kind: "openai_compatible",
    base_url: `${url}/${place}/v1`,
    ...fields,
  });
  const providers = [
    provider("m", "open"),
    provider("claude", "open", { kind: "anthropic", credentials: [{ api_key: "k" }] }),
    provider("hosted", "open"),
    provider("dear", "open"),
    provider("hung", "hung"),
    provider("metered", "read", { credentials: [{ api_key: "k", limits: { tpm: 100000 } }] }),
    provider("narrow", "read", { max_concurrency: 1 }),
  ];
  return {
    listen: [{ address: `127.0.0.1:${port}` }],
    data_dir: `${folder}/data`,
    shards: 1,
    log: { access: false },
    drain_timeout_ms: 0,
    admin: { master_key: MASTER_KEY, ...(isSanitized && { stored_bytes: MEMORY_BYTES / 8 }), ...more },
    http: { overload_delay_ms: 3_600_000, memory_wait_ms: 0 }, // A full share shows at once.
    private_networks: { allow: ["127.0.0.1/32"] },
    providers,
    models: providers
      .map(({ name }) => ({
        id: name,
        provider: name,
        upstream_model: "up",
        price: { input: 1, output: name === "dear" ? 2000 : 1 },
        hosted: name === "hosted",
      }))
      .concat(models),
    workspaces: [
      { id: "ours", ...ours },
      {
        id: "theirs",
        alerts: { threshold_percent: 1, webhook_url: `${url}/hook` },
        auto_reload: { threshold_usd: 5, amount_usd: 50, webhook_url: `${url}/hook` },
      },
    ],
    teams: Object.entries(WORKSPACES).map(([id, workspace]) => ({ id, workspace })),
    keys: Object.entries(WORKSPACES).map(([team, workspace]) => ({ name: team, secret: team, workspace, team })),
    identity: {
      issuers: [
        {
          issuer: issuer.url,
          audience: "tollgate",
          keys: Object.keys(WORKSPACES)
            .map((team) => ({ claim: "groups", value: team, key: team }))
            .concat(rules),
        },
      ],
    },
    ...settings,
  };
}

// Runs `body` with a gateway of its own. `changesOf(world)` may give further fields of the workspace `ours`, more `models`,
// more `rules` of the issuer, and other `settings`.
export async function withCommons(build, changesOf, body) {
  const world = {
    port: await freePort(),
    folder: temporaryFolder(),
    outside: await startOutside(),
    issuer: await startIssuer(),
    isSanitized: /^CONFIG_SANITIZE(_THREADS)?=y/m.test(fs.readFileSync(`${build}/.config`, "utf8")),
  };
  const stop = async () =>
    assert.equal((await world.gateway.stop()).code, 0, world.gateway.child.output().slice(-4000));
  async function start(more) {
    const config = JSON.stringify(settingsOf(world, { ...changesOf(world), ...more }));
    world.gateway = await startProcess(build, {
      dataDir: world.folder,
      config,
      wrapper: world.isSanitized ? [] : ["prlimit", `--data=${MEMORY_BYTES}`],
    });
  }
  world.restart = (more) => stop().then(() => start(more));
  try {
    await start();
    await body(world);
    await stop();
  } finally {
    await Promise.all([world.gateway?.kill(), world.outside.close(), world.issuer.close()]);
    fs.rmSync(world.folder, { recursive: true });
  }
}

// ---- what callers do ----

export const postBytes = (world, key, body, headers) =>
  send(world, "POST", CHAT, { key, agent: false, body, headers: { "content-type": "application/json", ...headers } });
export const prompt = (world, key) => postBytes(world, key, PROMPT, { "content-encoding": "zstd" });

// A developer who is bound to the team, and so the weakest role that stores anything.
export async function leadOf(world, team, bounds = { teams: [team] }) {
  const { secret } = await must(admin(world, "POST", "/admin/tokens", { name: "lead", role: "developer", ...bounds }));
  const lead = (method, path, body) => ask(world, secret, method, `/admin${path}`, body);
  return Object.assign(lead, {
    makeKey: (fields) => lead("POST", "/keys", { name: "key", workspace: WORKSPACES[team], team, ...fields }),
  });
}

// New people of both other teams send an agent's prompt, an alert arrives, and the owner revokes one of the greedy team's keys.
export async function expectOthersServed(world) {
  for (const team of ["honest", "far"])
    assert.equal(
      outcome(await prompt(world, await world.issuer.token({ sub: randomUUID(), groups: [team] }))),
      "200",
      `a new person of ${team}`,
    );
  const poor = await must((await leadOf(world, "far")).makeKey({ budget: { daily_usd: 0.001 } }));
  await must(ask(world, poor.secret, "POST", CHAT, chat("m", { max_tokens: 9 })));
  await until(() => world.outside.posts.some(({ scope_id }) => scope_id === poor.id), "the other workspace's alert");
  const [{ id }] = (await must(admin(world, "GET", "/admin/keys?team=greedy&limit=1"))).data;
  assert.equal((await must(admin(world, "DELETE", `/admin/keys/${id}`))).status, "revoked");
}

// ---- processor time and memory ----

function timesOf(task) {
  const [runNs, waitNs] = fs.readFileSync(`${task}/schedstat`, "latin1").split(" ").map(Number);
  return { runMs: runNs / 1e6, waitMs: waitNs / 1e6 };
}

// A thread may end while the list is read.
function threadsOf({ gateway }) {
  const tasks = `/proc/${gateway.child.pid}/task`;
  return new Map(
    fs.readdirSync(tasks).flatMap((id) => {
      try {
        return [[id, { name: fs.readFileSync(`${tasks}/${id}/comm`, "latin1"), ...timesOf(`${tasks}/${id}`) }]];
      } catch {
        return [];
      }
    }),
  );
}

// What each of the gateway's threads used, and how long it waited for a processor, while `act` ran.
async function threadsDuring(world, act) {
  const before = threadsOf(world);
  await act();
  return [...threadsOf(world)].map(([id, { name, runMs, waitMs }]) => ({
    name,
    runMs: runMs - (before.get(id)?.runMs ?? 0),
    waitMs: waitMs - (before.get(id)?.waitMs ?? 0),
  }));
}

const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
export const usedMs = async (world, prefix, act) =>
  sum((await threadsDuring(world, act)).filter(({ name }) => name.startsWith(prefix)).map(({ runMs }) => runMs));

// The most that `act` cost a thread for which all tenants wait.
export async function sharedThreadMs(world, act) {
  const threads = (await threadsDuring(world, act)).filter(({ name }) => /^(shard|tenancy)/.test(name));
  assert.equal(threads.length, 2);
  return Math.max(...threads.map(({ runMs }) => runMs));
}

export const untilIdle = (world) =>
  until(async () => (await usedMs(world, "", () => sleep(500))) < 10, "the gateway is idle");

// The most that one thread used while `act` waited for the gateway. It waited for the machine instead while the test ran, or while the
// test or another thread had no processor, so that time is taken off. A busy machine can make the figure smaller, but not larger.
export async function stallMs(world, act) {
  const before = timesOf("/proc/thread-self"),
    threads = await threadsDuring(world, act),
    after = timesOf("/proc/thread-self");
  const elsewhereMs =
    after.runMs + after.waitMs - before.runMs - before.waitMs + sum(threads.map(({ waitMs }) => waitMs));
  return Math.max(...threads.map(({ runMs, waitMs }) => runMs + waitMs)) - elsewhereMs;
}

export const residentBytes = ({ gateway }) =>
  Number(/^RssAnon:\s*(\d+) kB/m.exec(fs.readFileSync(`/proc/${gateway.child.pid}/status`, "utf8"))[1]) * 1024;
