// A company's gateway on the last day of a month: 500 people in 40 teams, 2,000 stored keys, and that month's receipts.
// The store is made once, below BUILD, and each run starts on it at the same time of libfaketime's clock.
import assert from "node:assert/strict";
import fs from "node:fs";
import { admin } from "../tools/tests/e2e/dashboard/browser.mjs";
import { headOf, openGateway } from "../tools/tests/e2e/support/gateway.mjs";
import { PATIENT, chat, postAndRead, run, startMock } from "../tools/tests/e2e/support/harness.mjs";

const PEOPLE = 500,
  TEAMS = 40,
  KEYS = 2000,
  OWNED_KEYS = 1500,
  SAMPLE_CALLS = 8000,
  REFUSED_KEY_EVERY = 101,
  REFUSED_PERSON_EVERY = 51,
  FILLED_AT_MS = Date.parse("2026-07-31T15:00:00Z"),
  SERVED_AT_MS = FILLED_AT_MS + 600_000,
  DAYS = 30;
const MODELS = ["north/large", "south/medium", "north/small", "south/medium", "auto"];

const faketime = ["x86_64-linux-gnu", "aarch64-linux-gnu"]
  .map((name) => `/usr/lib/${name}/faketime/libfaketimeMT.so.1`)
  .find((file) => fs.existsSync(file));

function clockAt(ms) {
  assert.ok(faketime, "libfaketime is not installed");
  const offsetS = Math.round((ms - Date.now()) / 1000);
  const FAKETIME = offsetS < 0 ? `${offsetS}` : `+${offsetS}`;
  return {
    offsetMs: 1000 * offsetS,
    env: { LD_PRELOAD: faketime, FAKETIME, FAKETIME_DONT_FAKE_MONOTONIC: "1", FAKETIME_DISABLE_SHM: "1" },
  };
}

// The simulator's prompts are short, so the prices are high: a call costs some cents, as an agent's turn does.
function configuration({ port, mock }, data) {
  const provider = (name) =>
    `  - { name: ${name}, kind: openai_compatible, base_url: "${mock.base}/v1", credentials: [{ name: primary, api_key: upstream-secret }] }`;
  return `${headOf({ port, data })}shards: 2
routing: { baseline_model: north/large, ${PATIENT} }
providers:
${["north", "south"].map(provider).join("\n")}
models:
  - { id: north/small, provider: north, upstream_model: mock, quality: 0.7, price: { input: 10, output: 50 } }
  - { id: north/large, provider: north, upstream_model: mock, quality: 0.95, price: { input: 150, output: 750 } }
  - { id: south/medium, provider: south, upstream_model: mock, quality: 0.85, price: { input: 60, output: 300 } }
  - { id: south/down, provider: south, upstream_model: mock-status-502, quality: 0.1, price: { input: 1, output: 4 } }
workspaces:
  - { id: default, budget: { monthly_usd: 120000 }, users: { budget: { monthly_usd: 400 } } }
`;
}

const personOf = (n) => `developer-${n % PEOPLE}@example.com`;
const teamOf = (n) => `team-${(n % PEOPLE) % TEAMS}`;

async function addTenants(world) {
  const keys = [];
  for (let n = 0; n < TEAMS; n++)
    await admin(world, "POST", "teams", { id: teamOf(n), display_name: `Team ${n}`, budget: { monthly_usd: 4000 } });
  for (let n = 0; n < KEYS; n++) {
    const whose = n < OWNED_KEYS ? { name: `agent-${n}`, user: personOf(n) } : { name: `application-${n}` };
    keys.push(await admin(world, "POST", "keys", { ...whose, team: teamOf(n), budget: { monthly_usd: 300 } }));
  }
  const lead = await admin(world, "POST", "tokens", { name: "lead", role: "admin", teams: [teamOf(7)] });
  return { keys, leadToken: lead.secret };
}

async function serveSample(world, keys) {
  for (let n = 0; n < SAMPLE_CALLS; n++) {
    const content = `Request ${n}. ${"Tell me about toll roads. ".repeat(1 + ((n * 37) % 211))}`;
    const model = n % 499 ? MODELS[(n + Math.floor(n / KEYS)) % MODELS.length] : "south/down";
    const body = { model, stream: n % 3 > 0, messages: [{ role: "user", content }] };
    await postAndRead(world, "/v1/chat/completions", body, { key: keys[n % KEYS].secret });
  }
}

// At the month's end, 20 keys and 10 people have run out of money, and their calls are refused.
async function exhaustSome(world, keys) {
  const budget = { monthly_usd: 10 };
  async function refuse({ secret }) {
    const { status } = await postAndRead(world, "/v1/chat/completions", chat("north/large"), { key: secret });
    assert.equal(status, 402);
  }
  for (let n = 7; n < KEYS; n += REFUSED_KEY_EVERY) {
    await admin(world, "PATCH", `keys/${keys[n].id}`, { budget });
    await refuse(keys[n]);
  }
  for (let n = 6; n < PEOPLE; n += REFUSED_PERSON_EVERY) {
    await admin(world, "PATCH", `people/${personOf(n)}?workspace=default`, { budget });
    for (let own = n; own < OWNED_KEYS; own += PEOPLE) await refuse(keys[own]);
  }
}

// The tenants' store is copied before it has receipts, and gets copies of those that its twin has served.
async function makeStore(world, folder, receipts) {
  const { env } = clockAt(FILLED_AT_MS),
    data = `${folder}/data`;
  fs.rmSync(folder, { recursive: true, force: true });
  await world.start(configuration(world, world.data), { env });
  const { keys, leadToken } = await addTenants(world);
  await world.stop();
  fs.cpSync(world.data, data, { recursive: true });
  await world.start(configuration(world, world.data), { env });
  await serveSample(world, keys);
  await world.stop();
  const args = [world.data, data, receipts, DAYS, 1, "--same-users"].map(String);
  const filled = await run(`${world.build}/backfill`, args, clockAt(FILLED_AT_MS).env);
  assert.equal(filled.code, 0, filled.stderr);
  await world.start(configuration(world, data), { env: clockAt(FILLED_AT_MS + 60_000).env });
  await exhaustSome(world, keys);
  await world.stop();
  const example = { key: keys[7].id, team: teamOf(7), person: personOf(7) };
  fs.writeFileSync(`${folder}/made.json`, JSON.stringify({ leadToken, example }));
}

// The world has `offsetMs` of its clock, the `leadToken` of a team's admin, and an `example` of that team's things.
export async function openCompany(build, receipts) {
  const mock = await startMock(build),
    world = Object.assign(await openGateway(build, undefined, { after: mock.stop }), { mock }),
    folder = `${build}/company-${receipts}`;
  if (!fs.existsSync(`${folder}/made.json`)) await makeStore(world, folder, receipts);
  const { env, offsetMs } = clockAt(SERVED_AT_MS);
  await world.start(configuration(world, `${folder}/data`), { env });
  return Object.assign(world, { offsetMs }, JSON.parse(fs.readFileSync(`${folder}/made.json`, "utf8")));
}
