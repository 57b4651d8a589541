// A gateway with one shard and two workspaces, and the readings of its memory.
import assert from "node:assert/strict";
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { admin } from "../support/admin.mjs";
import { MASTER_KEY, freePort, start, temporaryFolder, whileStopped } from "../support/harness.mjs";
import { secretOf } from "../support/mcp_client.mjs";
import { startNeighbour } from "./neighbour.mjs";
import { KiB } from "./templates.mjs";
import { startUpstreams } from "./upstreams.mjs";

export const BAD_KEYS = {
  free: {},
  limited: { limits: { rpm: 1 } },
  guarded: { guardrails: { pii_detection_enabled: true, pii_action: "mask" } },
};
export const REFUSALS = ["401", "403", "500", "501", "close"];
export const sharedModel = (kind, refusal) => `${kind}-${refusal}`;

const NEVER_MS = 3_600_000,
  STOP_MS = 20;
// Under a limit on its mappings the gateway has to count pages that it has not touched, too. Sanitizers map too much for any limit.
const DATA_LIMIT_BYTES = 16 * 1024 ** 3;
const branch = (tag) => ({
  type: "object",
  properties: { child: { $ref: "#/$defs/node" }, tag: { const: tag } },
  required: ["tag"],
});
const SCHEMAS = {
  tree: { $ref: "#/$defs/node", $defs: { node: { anyOf: ["a", "b", "c", "d"].map(branch) } } },
  pattern: { type: "object", properties: { text: { type: "string", pattern: "[ab]*a[ab]{250}c" } } },
  list: { type: "object", properties: { text: { type: "string" }, list: { type: "array" } } },
};

function providersOf({ upstreams: { url, batches }, neighbour }) {
  const shared = ["openai", "openai_compatible"].flatMap((kind) =>
    REFUSALS.map((refusal) => [sharedModel(kind, refusal), kind, `${neighbour.providerUrl}/${refusal}/v1`]),
  );
  return [
    ["gpt", "openai", `${url}/v1`],
    ["gratis", "openai", `${url}/v1`],
    ["claude", "anthropic", url],
    ["gemini", "gemini", `${url}/v1beta`],
    ["local", "openai_compatible", `${url}/v1`],
    ["batch-gpt", "openai", `${batches.url}/openai/v1`],
    ["batch-claude", "anthropic", `${batches.url}/anthropic/v1`],
    ["quiet", "openai", `${neighbour.providerUrl}/500/v1`],
    ...shared,
  ];
}

// Each provider has one model of its own name. The overload rule is off, because it goes by the clock.
function settingsOf(world) {
  const providers = providersOf(world),
    { url, mcp } = world.upstreams;
  return {
    listen: [{ address: `127.0.0.1:${world.port}` }],
    admin: { master_key: MASTER_KEY },
    data_dir: `${world.folder}/data`,
    shards: 1,
    log: { access: false },
    telemetry: { metrics_public: true }, // for the flood of scrapes
    lockout: { failures: 0 },
    drain_timeout_ms: 0,
    routing: { retries: { pause_ms: 0 } },
    http: { overload_delay_ms: NEVER_MS, memory_wait_ms: 0 }, // A full share shows at once.
    providers: providers.map(([name, kind, base_url]) => ({
      name,
      kind,
      base_url,
      credentials: [{ api_key: `secret-${name}` }],
    })),
    models: providers.map(([id]) => ({
      id,
      provider: id,
      upstream_model: "up-model",
      price: id === "gratis" ? { input: 0, output: 0 } : { input: 1, output: 1 },
    })),
    workspaces: [{ id: "default" }, { id: "good" }],
    keys: [
      { name: "good", workspace: "good" },
      { name: "files", models: ["batch-*"] },
      ...Object.entries(BAD_KEYS).map(([name, key]) => ({ name, ...key })),
    ].map((key) => ({ ...key, secret: secretOf(key.name) })),
    projects: [
      {
        id: "forms",
        endpoints: Object.entries(SCHEMAS).map(([slug, input_schema]) => ({ slug, model: "gpt", input_schema })),
      },
      { id: "tools", kind: "mcp", servers: [{ name: "legacy", prefix: "", url: mcp.url }] },
      { id: "plain", kind: "http", routes: [{ name: "any", upstreams: [`${url}/plain`] }] },
    ],
  };
}

function shardOf(pid) {
  const tasks = fs.readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`);
  return (
    tasks.find((task) => fs.readFileSync(`${task}/comm`, "utf8") === "shard/0\n") ??
    assert.fail("no thread is called shard/0")
  );
}

// `heldBytes` is the sum of the gauge's series. The response also shows that the shard has seen what was sent before.
async function memoryOf(world) {
  const series = [...`${(await admin(world, "GET", "/metrics")).body}`.matchAll(/^tollgate_held_bytes\S* (\d+)/gm)];
  const status = fs.readFileSync(`/proc/${world.gateway.pid}/status`, "utf8");
  const bytesOf = (name) => Number(status.match(new RegExp(`^${name}:\\s*(\\d+) kB`, "m"))[1]) * KiB;
  return {
    heldBytes: series.reduce((sum, [, value]) => sum + Number(value), 0),
    residentBytes: bytesOf("RssAnon"),
    mappedBytes: bytesOf("VmData"),
  };
}

export async function openNeighbourhood(build) {
  const port = await freePort();
  const world = {
    port,
    base: `http://127.0.0.1:${port}`,
    upstreams: await startUpstreams(),
    neighbour: await startNeighbour(),
    isSanitized: /^CONFIG_SANITIZE(_THREADS)?=y/m.test(fs.readFileSync(`${build}/.config`, "utf8")),
    memory: () => memoryOf(world),
    watch: (act, model = "quiet") =>
      world.neighbour.during({ port, key: secretOf("good"), model, shard: world.shard }, act),
    // What `act` does is all there when the gateway next looks, and so is a chat of the neighbour's.
    whileStopped: (act) => whileStopped(world.gateway, () => Promise.all([act(), sleep(STOP_MS)])),
    restart: () => stop().then(begin),
    close: () => stop().finally(() => Promise.all([world.upstreams.close(), world.neighbour.close()])),
  };
  async function begin() {
    world.folder = temporaryFolder();
    const file = `${world.folder}/tollgate.yaml`,
      limits = world.isSanitized ? [] : [`--data=${DATA_LIMIT_BYTES}`];
    fs.writeFileSync(file, JSON.stringify(settingsOf(world), null, 1), { mode: 0o600 });
    world.gateway = (
      await start("prlimit", [...limits, `${build}/tollgate`, "run", "-c", file], { ready: /; ready/ })
    ).child;
    world.shard = shardOf(world.gateway.pid);
  }
  async function stop() {
    world.gateway.kill("SIGTERM");
    const { code, signal } = await world.gateway.ended;
    fs.rmSync(world.folder, { recursive: true });
    assert.equal(code, 0, `the gateway ended with ${code ?? signal}:\n${world.gateway.output().slice(-4000)}`);
  }
  await begin();
  return world;
}
