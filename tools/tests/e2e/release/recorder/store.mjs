// Records the stores of one gateway, and their backups.
import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { BACKUP_STATES, dropFreshAudit, openRecording, readLines, restore } from "../recordings.mjs";
import { ASKED_AT, WRITTEN_AT, ask, openStore } from "../stores.mjs";
import { build, checkout, output, release } from "./arguments.mjs";
import { writeEverything, writeWithFacts, writeWithPeers, writeWithPeople } from "./every_row.mjs";
import { lineOf, pack } from "./files.mjs";
import { admin, call, send, served } from "./requests.mjs";

// Release 0.1.0 upgrades an older store, but leaves its receipts in their old versions.
async function upgrade(world) {
  fs.rmSync(path.join(world.data, "said.json"));
  await world.start(WRITTEN_AT);
  await send(world, call("demo-key"));
  await world.gateway.stop();
  return [served(call("demo-key"))];
}

// The questions that fit any store and change nothing.
async function lookUps(world) {
  const receipts = (await admin(world, "GET", "receipts")).data,
    workspaces = (await admin(world, "GET", "workspaces")).data;
  return [
    "receipts",
    "receipts?fallback=true",
    `receipts/${receipts[0].request_id}`,
    `receipts/${receipts.at(-1).request_id}`,
    ...new Set(receipts.map(({ key_id }) => `receipts?key=${key_id}&limit=1`)),
    ...receipts
      .filter(({ routing }) => routing.score !== null)
      .map(({ request_id }) => `receipts/${request_id}/explain`),
    ...receipts
      .filter(({ workspace }) => workspace === "acme")
      .map(({ request_id }) => `receipts/${request_id}/content`),
    ...["workspace", "team", "key", "project", "endpoint", "model", "provider", "tag", "day"].map(
      (by) => `spend?by=${by}`,
    ),
    "spend?by=key&from=2026-11-01&to=2026-12-14",
    ...workspaces.flatMap(({ id }) => [`workspaces/${id}/balance`, `workspaces/${id}/transactions`]),
    "keys",
    "teams",
    "workspaces",
    "tokens",
    "connections",
    "projects",
    "routing",
    "alerts",
    "audit",
  ].map((rest) => ({ target: `/admin/${rest}` }));
}

async function recordStore(name, write, from) {
  const archive = path.join(output, `${name}.tar.gz`),
    writing = await openStore(build, from),
    questions = await write(writing);
  await pack(archive, writing.folder, ["data"]);
  await writing.close();

  const world = await openRecording(build, release, name),
    lines = [];
  await world.start(ASKED_AT);
  for (const question of [...(await lookUps(world)), ...questions])
    lines.push(lineOf(question, await ask(world, question)));
  fs.writeFileSync(path.join(output, `${name}.jsonl`), lines.join(""));
  await world.close();
}

export async function recordStores() {
  await recordStore(
    "every-row",
    { "0.1.0": writeEverything, "0.1.1": writeWithFacts, "0.2.0": writeWithPeers }[release] ?? writeWithPeople,
  );
  if (release !== "0.1.0") return;
  await recordStore("receipts-v1", upgrade, path.join(checkout, "store/tests/schemas/schema-1.tar.gz"));
  await recordStore("receipts-v2", upgrade, path.join(checkout, "store/tests/schemas/schema-6.tar.gz"));
}

export async function recordBackups() {
  const source = await openRecording(build, release, "every-row"),
    lines = [];
  source.setClock("2026-12-15T12:04:00Z");
  await source.command("backup", path.join(source.folder, "stopped"));
  if (source.peers) source.peers.sinkIsUp = false;
  await source.start("2026-12-15T12:05:00Z");
  await source.command("backup", path.join(source.folder, "running"));
  await pack(path.join(output, "backups.tar.gz"), source.folder, BACKUP_STATES);
  await source.close();

  for (const backup of BACKUP_STATES) {
    const world = await openRecording(build, release, "backups");
    await restore(world, backup);
    await world.start(ASKED_AT);
    for (const [index, { question, answer: before }] of readLines(release, "every-row.jsonl").entries()) {
      const answer = await ask(world, question);
      for (const one of [answer, before]) dropFreshAudit(question, one);
      if (!isDeepStrictEqual(answer, before)) lines.push(`${JSON.stringify({ backup, line: index + 1, answer })}\n`);
    }
    await world.close();
  }
  fs.writeFileSync(path.join(output, "backups.jsonl"), lines.join(""));
}
