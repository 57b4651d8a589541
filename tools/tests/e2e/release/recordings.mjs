// The files of a release's folder, opened as record.mjs and the tests of this folder need them.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { addPeers } from "./peers.mjs";
import { ASKED_AT, here, openStore } from "./stores.mjs";

export const recorded = (...names) => path.join(here, ...names);

// A workspace that is not stored has no retention of its own, so it shows today's defaults. Those releases wrote `false`
// where nobody had said what to store.
function withNewDefaults(member, value) {
  if (value?.object !== "workspace" || ["before", "after"].includes(member)) return value; // the audit log stays
  const { retention } = value;
  for (const name of ["store_prompts", "store_responses"]) if (retention[name] === false) retention[name] = null;
  if (!value.declared && value.updated_at !== null) return value;
  if (retention.responses_ttl_seconds === 86400) retention.responses_ttl_seconds = 30 * 86400;
  if (retention.kept_bytes === 2 ** 30) retention.kept_bytes = null;
  return value;
}

export const readLines = (...names) =>
  fs
    .readFileSync(recorded(...names), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line, withNewDefaults));

// Objects may have gained members; everything else is equal.
export function assertKept(now, then, where) {
  if (!(now instanceof Object && then instanceof Object)) {
    assert.equal(now, then, `${where} is ${JSON.stringify(now)}, and was ${JSON.stringify(then)}`);
    return;
  }
  assertKept(now.length, then.length, `${where}.length`);
  for (const [name, value] of Object.entries(then)) assertKept(now[name], value, `${where}.${name}`);
}

// Earlier questions try ended keys and read stored content, which 0.1.0 did not audit and later releases date anew at each run.
export function dropFreshAudit({ target }, { body }) {
  if (target === "/admin/audit" && body?.data)
    body.data = body.data.filter(({ action }) => !/^(auth|content)\./.test(action));
}

// A release that has a configuration of its own also has the servers that it names.
export async function openRecording(build, release, name) {
  const world = await openStore(build, recorded(release, `${name}.tar.gz`));
  world.setClock(ASKED_AT);
  if (fs.existsSync(recorded(release, "tollgate.yaml"))) {
    world.config = fs.readFileSync(recorded(release, "tollgate.yaml"), "utf8");
    world.config = world.config.replace(/^webhooks:/m, "private_networks:"); // as the upgrade steps ask
    await addPeers(world, recorded(release, "provider.json"));
  }
  return world;
}

// The release made a backup of its store every-row in each of these states of the gateway.
export const BACKUP_STATES = ["stopped", "running"];

// What is recorded of each release, from the oldest on. Only the latest has a surface and settings.
export const RELEASES = {
  "0.1.0": { stores: ["every-row", "receipts-v1", "receipts-v2"], backups: [] },
  "0.1.1": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true },
  "0.2.0": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true },
  "0.3.0": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true },
  "0.4.0": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true, itemizes: true },
  "0.5.0": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true, itemizes: true },
  "0.6.0": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true, itemizes: true },
  "0.7.0": { stores: ["every-row"], backups: BACKUP_STATES, cluster: true, itemizes: true },
};
export const LATEST = Object.keys(RELEASES).at(-1);

export async function restore(world, state) {
  assert.match(await world.command("restore", path.join(world.folder, state)), /restored/);
}
