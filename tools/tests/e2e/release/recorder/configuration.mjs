// Adds the servers of peers.mjs to the configuration, through the release's own editor.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { SignJWT } from "jose";
import { makeKey } from "../../support/issuers.mjs";
import { SCIM_TOKEN } from "../../support/scim.mjs";
import { ASKED_AT } from "../stores.mjs";
import { isAtLeast, output } from "./arguments.mjs";
import { admin } from "./requests.mjs";

const add = (list, value) => ({ op: "add", path: [list], value });
const set = (name, value) => ({ op: "set", path: name.split("."), value });
const remove = (name) => ({ op: "remove", path: name.split(".") });

async function changeConfiguration(world, changes) {
  await admin(world, "PATCH", "config", { version: (await admin(world, "GET", "config")).version, changes });
}

const LONG_RETENTION = { receipts_days: 400, kept_bytes: 5e9 };

export async function addPeersToConfiguration(world, ownSections = []) {
  const { url } = world.peers,
    rule = { claim: "groups", value: "staff", key: "demo" },
    price = { input: 2, output: 8 };
  const people = isAtLeast("0.3.0") ? { name_claim: "name", keys: [{ ...rule, personal_keys: 2 }] } : { keys: [rule] };
  if (isAtLeast("0.5.0"))
    people.keys.push({ claim: "groups", value: "fellows", team: "fellows", workspace: "campus", personal_keys: 1 });
  if (isAtLeast("0.7.0"))
    Object.assign(people, {
      roles: [{ claim: "groups", value: "platform", role: "admin" }],
      scim: { token: SCIM_TOKEN },
    });
  await changeConfiguration(world, [
    add("providers", {
      name: "openai",
      kind: "openai",
      base_url: "${BATCH_URL}/openai/v1",
      credentials: [{ name: "a", api_key: "secret-a" }],
    }),
    add("models", { id: "batched", provider: "openai", upstream_model: "up-gpt", quality: 0, price }),
    add("models", { id: "listed", provider: "openai", upstream_model: "gpt-4o-mini", quality: 0 }),
    add("providers", { name: "fixed", kind: "openai_compatible", base_url: `${url}/v1` }), // the URL is part of the cache's key
    add("models", { id: "cached", provider: "fixed", quality: 0, price }),
    ...(isAtLeast("0.3.0")
      ? [
          add("providers", {
            name: "theirs",
            kind: "openai_compatible",
            base_url: "${MOCK_URL}/v1",
            credentials: [{ name: "own", from_caller: true }],
          }),
          add("models", { id: "self-paid", provider: "theirs", upstream_model: "mock", quality: 0, price }),
          add("models", {
            id: "own/unmetered",
            provider: "mock",
            upstream_model: "mock-no-usage",
            hosted: true,
            quality: 0,
            price,
          }),
        ]
      : []),
    ...(isAtLeast("0.5.0")
      ? [
          add("models", {
            id: "dear",
            provider: "mock",
            upstream_model: "mock",
            quality: 0,
            price: { input: 0, output: 100000 },
          }),
          set("workspaces", [{ id: "archive", retention: LONG_RETENTION }]),
        ]
      : []),
    ...(isAtLeast("0.7.0")
      ? [
          add("models", {
            id: "own/stalling",
            provider: "mock",
            upstream_model: "mock-stall-head",
            hosted: true,
            quality: 0,
            price,
          }),
        ]
      : []),
    set("webhooks", { allow: ["127.0.0.1"] }),
    ...ownSections,
    set("identity", { issuers: [{ issuer: url, audience: "tollgate", ...people }] }),
  ]);
  // From here on, only the store knows of the long retention.
  if (isAtLeast("0.5.0")) await changeConfiguration(world, [set("workspaces", [{ id: "archive" }])]);
  if (isAtLeast("0.7.0")) {
    await declareStoredTeam(world);
    await admin(world, "PATCH", "routing", { retries: { max_attempts: 3 } });
    await changeConfiguration(world, [...WRITTEN_DEFAULTS, ...oldSpellings(url)]);
  }
}

// The team's budget carries over. Its limit does not, and only the store knows that the file once wrote one.
async function declareStoredTeam(world) {
  await admin(world, "POST", "teams", { id: "declared", budget: { monthly_usd: 40 }, limits: { rpm: 9 } });
  await changeConfiguration(world, [set("teams", [{ id: "declared", limits: { rpm: 5 } }])]);
  await changeConfiguration(world, [set("teams", [{ id: "declared" }])]);
}

// Each of these numbers is its setting's default in 0.7.0, and yet means something else there than no number does.
const WRITTEN_DEFAULTS = [
  set("http.body_timeout_ms", 30000),
  set("routing.breaker.consecutive_failures", 5),
  add("providers", {
    name: "timed",
    kind: "openai_compatible",
    base_url: "${MOCK_URL}/v1",
    timeouts: { connect_ms: 2000, first_token_ms: 60000, idle_ms: 60000, total_ms: 600000 },
  }),
];

// Besides `webhooks`, these are what the files of later releases must not have, and a stored configuration may.
const oldSpellings = (url) => [
  set("projects", [
    {
      id: "spelled",
      kind: "mcp",
      servers: [{ name: "wiki", url: `${url}/accounts`, identity: { source: "user_oauth", callback: "own" } }],
    },
    {
      id: "reserving",
      endpoints: [
        {
          slug: "short",
          model: "test/mock",
          budget: { monthly_usd: 5, reserve_output_tokens: 1024, reserve_output_set: true },
        },
      ],
    },
  ]),
];

// A gateway's file has to suit later releases too, so only its history keeps the old spellings.
async function leaveOldSpellings(world) {
  await changeConfiguration(world, [set("telemetry.otlp_header", "X-Receiver: recorded")]);
  await changeConfiguration(world, [
    ...["telemetry", "projects", "webhooks"].map(remove),
    set("private_networks", { allow: ["127.0.0.1"] }),
  ]);
}

// The release's editor adds the peers to the file, which leaves an encrypted secret in it, and a history.
export async function writeConfiguration(world) {
  await addPeersToConfiguration(world, [
    set("receipt_sinks", { archive: { url: `${world.peers.url}/sink`, interval_ms: 10 } }),
  ]);
  if (isAtLeast("0.7.0")) await leaveOldSpellings(world);
  world.config = fs.readFileSync(world.gateway.file, "utf8");
  assert.match(world.config, /encrypted:/);
  fs.writeFileSync(path.join(output, "tollgate.yaml"), world.config);
}

// Resolves with one person's token. `peers.tokenOf(claims)` signs those of others.
export async function writeIssuer({ peers }) {
  const { alg, kid, privateKey, jwk } = await makeKey();
  peers.documents = {
    "/keys": { keys: [jwk] },
    "/.well-known/openid-configuration": { issuer: peers.url, jwks_uri: `${peers.url}/keys` },
  };
  const common = { iss: peers.url, aud: "tollgate", exp: Date.parse(ASKED_AT) / 1000 + 3600 };
  peers.tokenOf = (claims) => new SignJWT({ ...common, ...claims }).setProtectedHeader({ alg, kid }).sign(privateKey);
  return peers.tokenOf({ sub: "ada", name: "Ada Byron", groups: ["staff"] });
}
