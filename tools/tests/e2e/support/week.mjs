// A gateway with a past. A first gateway serves a sample of real calls, and `backfill` spreads copies of their receipts over days.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { openGateway } from "./gateway.mjs";
import { KEY, MASTER_KEY, PATIENT, post, run, startMock } from "./harness.mjs";

const SAMPLE_CALLS = 120;
const KEYS = {
  web: KEY,
  helpdesk: "helpdesk-key-for-tests-0123456789",
  batch: "batch-key-for-tests-0123456789",
  lab: "lab-key-for-tests-0123456789",
  idle: "idle-key-for-tests-0123456789",
};

function weekConfiguration({ port, mock, dataDir, shards }) {
  const provider = (name) =>
    `  - { name: ${name}, kind: openai_compatible, base_url: "${mock.base}/v1", credentials: [{ name: primary, api_key: upstream-secret }] }`;
  return `listen:
  - address: 127.0.0.1:${port}
admin:
  master_key: ${MASTER_KEY}
data_dir: ${dataDir}
shards: ${shards}
lockout: { failures: 0 }
routing: { baseline_model: north/large, ${PATIENT} }
providers:
${["north", "south"].map(provider).join("\n")}
models:
  - { id: north/small, provider: north, upstream_model: mock, quality: 0.7, context_window: 128000, price: { input: 0.15, output: 0.6 } }
  - { id: north/large, provider: north, upstream_model: mock-events-100, quality: 0.95, context_window: 400000, price: { input: 15, output: 75 } }
  - { id: south/medium, provider: south, upstream_model: mock, quality: 0.85, context_window: 200000, price: { input: 3, output: 15 } }
  - { id: south/flaky, provider: south, upstream_model: mock-status-500, quality: 0.1, fallback: [north/small], price: { input: 1, output: 4 } }
  - { id: south/down, provider: south, upstream_model: mock-status-502, quality: 0.1, price: { input: 1, output: 4 } }
workspaces:
  - id: default
    budget: { monthly_usd: 500 }
    users: { header: X-User }
    tag_budgets: [{ tag: job=nightly, budget: { weekly_usd: 100 } }]
  - { id: research, platform_fee_percent: 5 }
teams:
  - { id: search, budget: { weekly_usd: 200 } }
  - { id: support }
projects:
  - id: texts
    endpoints:
      - { slug: summarize, model: south/medium, user_template: "Summarise: {{input}}", budget: { monthly_usd: 100 } }
keys:
  - { name: web, secret: ${KEYS.web}, team: search }
  - { name: helpdesk, secret: ${KEYS.helpdesk}, team: support, cache: { cache_enabled: true } }
  - { name: batch, secret: ${KEYS.batch}, tags: { job: nightly }, budget: { daily_usd: 50 } }
  - { name: lab, secret: ${KEYS.lab}, workspace: research, models: ["north/*"] }
  - { name: idle, secret: ${KEYS.idle} }
`;
}

// Every kind of call is in the sample, whatever the seed.
function sampleCall(n) {
  const text = `Request ${n}. ${"Tell me about toll roads. ".repeat(1 + ((n * 37) % 90))}`;
  const headers = { "x-user": `user-${n % 7}`, "x-gateway-tags": `feature=${["chat", "search", "digest"][n % 3]}` };
  const ask = (key, model, more) => [
    "/v1/chat/completions",
    { model, messages: [{ role: "user", content: text }], ...more },
    { key: KEYS[key], headers },
  ];
  const rare = [ask("web", "south/down"), ask("lab", "south/medium"), ask("web", "no-such-model")];
  const usual = [
    ask("web", "north/small", { stream: true }),
    ask("web", "auto"),
    ask("web", "south/medium", { stream: true }),
    ask("web", n % 3 ? "north/large" : "south/flaky"),
    ask("helpdesk", "south/medium", { temperature: 0, messages: [{ role: "user", content: `Question ${n % 3}?` }] }),
    ask("batch", "north/small"),
    ask("lab", "north/large"),
    ["/api/texts/summarize", { input: text }, { headers }],
  ];
  return rare[n] ?? usual[n % usual.length];
}

async function usualTraffic(world) {
  for (let n = 0; n < SAMPLE_CALLS; n++) await (await post(world, ...sampleCall(n))).text();
}

// `edit` changes the configuration, and `traffic` makes the sample's calls. Only receipts go over from the first gateway.
export async function openWeek(
  build,
  {
    seed = 1,
    receipts = 3000,
    days = 7,
    runs,
    externalIds,
    shards = 1,
    edit = (yaml) => yaml,
    traffic = usualTraffic,
    env,
  } = {},
) {
  const mock = await startMock(build),
    world = await openGateway(build, undefined, { env, after: mock.stop });
  const { port, data } = world,
    sample = path.join(world.folder, "sample");
  Object.assign(world, { mock, config: edit(weekConfiguration({ port, mock, dataDir: data, shards })), keys: KEYS });
  console.log(`          ${receipts} receipts over ${days} days, seed ${seed}`);
  if (receipts) {
    await world.start();
    await traffic(world);
    await world.stop();
    fs.renameSync(data, sample);
    const filled = await run(
      `${build}/backfill`,
      [sample, data, receipts, days, seed, runs ?? [], externalIds ? "--external-ids" : []].flat().map(String),
    );
    assert.equal(filled.code, 0, filled.stderr);
  }
  await world.start();
  return world;
}
