// The promise of the releases: their stores and backups open whole, and the latest one's routes, headers, metrics, flags and settings stay.
// release/record.mjs recorded each folder of release/ from that release's binary. A later build may add to it, but not take away.
import assert from "node:assert/strict";
import fs from "node:fs";
import { assertItemized } from "../support/items.mjs";
import {
  LATEST,
  RELEASES,
  assertKept,
  dropFreshAudit,
  openRecording,
  readLines,
  recorded,
  restore,
} from "./recordings.mjs";
import { respelled } from "./respell.mjs";
import { assertSettingsKept } from "./settings.mjs";
import { ASKED_AT, ask } from "./stores.mjs";
import { SURFACE, openSurface } from "./surface.mjs";

async function assertSound(world) {
  await world.check("--receipts");
  await world.check("--ledger");
}

// This cursor of every-row names a place that the archive does not have yet. It depends on which journal is replayed first, and the
// release left that to the directory's order.
const IN_A_JOURNAL = "262145";

// Today's cursor and the release's both lead to exactly the rest of the list.
async function assertCursorsKept(world, target, now, then) {
  const list = async (more) =>
    (await ask(world, { target: `${target}&limit=1000${more}` })).body.data.map(({ request_id }) => request_id);
  const rest = (await list("")).slice(now.data.length);
  assert.deepEqual(await list(`&cursor=${now.next_cursor}`), rest, target);
  if (then.next_cursor !== IN_A_JOURNAL) assert.deepEqual(await list(`&cursor=${then.next_cursor}`), rest, target);
}

async function assertAnswers(world, lines) {
  await world.start(ASKED_AT);
  for (const [index, { question, answer }] of lines.entries()) {
    const now = await ask(world, question),
      target = question.target ?? question.step;
    for (const one of [now, answer]) dropFreshAudit(question, one);
    // Release 0.1.0 listed receipts in the order of their commits, so a cursor may name another one now.
    if (/^\/admin\/receipts(\?|$)/.test(target)) {
      answer.body.data.sort((a, b) => b.timestamp.localeCompare(a.timestamp));
      if (answer.body.next_cursor) await assertCursorsKept(world, target, now.body, answer.body);
      for (const { body } of [now, answer]) body.next_cursor &&= typeof body.next_cursor;
    }
    // A key that had all nine scopes of its release has the later ones too.
    if (target.startsWith("/admin/keys"))
      for (const key of answer.body.data ?? [answer.body])
        if (key.scopes?.length === 9) key.scopes.push("files", "batches", "realtime", "rerank");
    // The releases replayed a batch's line at the standard rates, and so found a difference without any change.
    if (answer["body.differences"])
      answer["body.differences"] = answer["body.differences"].filter(
        ({ requested_model: model, past, what_if: replayed }) =>
          !(model === "batched" && replayed.cost_usd === 2 * past.cost_usd),
      );
    assertKept(now, answer, `line ${index + 1}: ${target}: answer`);
  }
}

const NEW_FILTERS = {
  agent: (receipt) => receipt.client.agent,
  address: (receipt) => receipt.client.address,
  personal_key: (receipt) => receipt.personal_key_id ?? null,
  prompt_cache_miss: (receipt) => receipt.prompt_cache.miss,
  credential: ({ execution: { provider, credential } }) => (credential ? `${provider}/${credential}` : null),
  requested_model: (receipt) => receipt.routing.requested_model,
};

// The store has the release's receipts now, and those of the recorded calls that were made again. Resolves with the release's.
async function assertExplained(world) {
  const get = async (target) => (await ask(world, { target })).body;
  const all = (await get("/admin/receipts?limit=1000")).data.map(assertItemized);
  const old = all.filter(({ timestamp }) => Date.parse(timestamp) < Date.parse(ASKED_AT) - 60000),
    fresh = all.filter((one) => !old.includes(one));
  assert.ok(old.length && fresh.every(({ cost }) => cost.items));
  const since = all.at(-1).timestamp; // Earlier receipts have expired, and some breakdowns still count them.
  for (const [name, valueOf] of Object.entries(NEW_FILTERS)) {
    const groups = Map.groupBy(all, valueOf),
      { data, total } = await get(`/admin/spend/breakdown?by=${name}&since=${since}`);
    assert.deepEqual(
      new Map(data.map((row) => [row.name, row.requests])),
      new Map([...groups].map(([value, rows]) => [value, rows.length])),
    );
    assert.equal(
      total.cached_tokens,
      all.reduce((sum, { execution }) => sum + execution.tokens.cached, 0),
    );
    for (const [value, rows] of groups)
      assert.deepEqual((await get(`/admin/receipts?limit=1000&${name}=${value ?? ""}`)).data, rows);
  }
  return old;
}

function assertLaterFieldsNull(receipts) {
  for (const { cost, execution, client, prompt_cache, fallback } of receipts) {
    const fields = [
      cost.items,
      execution.tokens.cache_write,
      execution.service_tier,
      execution.start_ms,
      client.address,
      client.agent,
      prompt_cache.miss,
      prompt_cache.miss_usd,
      ...fallback.attempts.flatMap(({ start_ms, cause }) => [start_ms, cause]),
    ];
    assert.deepEqual(new Set(fields), new Set([null]));
  }
}

async function assertSoundAfterStop(world) {
  assert.equal((await world.gateway.stop()).code, 0, world.gateway.child.output());
  await assertSound(world);
}

const storeSuite = (release, name) => ({
  name: `release, store ${release}/${name}`,
  open: (build) => openRecording(build, release, name),
  tests: {
    "it is sound as the release left it": assertSound,
    "it gives the answers that the release gave": (world) =>
      assertAnswers(world, respelled(release, readLines(release, `${name}.jsonl`))),
    ...(RELEASES[release].itemizes
      ? { "its receipts are found by their fields, and new ones are itemized": assertExplained }
      : {
          "its receipts have null in later fields and are found by them, and new ones are itemized": (world) =>
            assertExplained(world).then(assertLaterFieldsNull),
        }),
    "it is sound after new calls": assertSoundAfterStop,
  },
});

// backups.jsonl has only the answers that differ from the store's, since a backup leaves some files out.
function linesAfterRestore(release, state) {
  const lines = readLines(release, "every-row.jsonl");
  for (const { backup, line, answer } of readLines(release, "backups.jsonl"))
    if (backup === state) lines[line - 1].answer = answer;
  return respelled(release, lines);
}

const backupSuite = (release, state) => ({
  name: `release, backup of a ${state} ${release}`,
  open: (build) => openRecording(build, release, "backups"),
  tests: {
    "it is restored, and sound": (world) => restore(world, state).then(() => assertSound(world)),
    "it gives the answers that the release gave after a restore": (world) =>
      assertAnswers(world, linesAfterRestore(release, state)),
    "it is sound after new calls": assertSoundAfterStop,
  },
});

// What has gone since the latest release. Each counts only if the changelog's newest entry names it.
const REMOVED = [];
const NEWEST_CHANGES = fs.readFileSync(recorded("../../../../CHANGELOG.md"), "utf8").split(`\n## ${LATEST}\n`)[0];
const isRemoved = (one) => REMOVED.some((name) => one.split(" ").includes(name) && NEWEST_CHANGES.includes(name));

// Routes are probed without a key, which /metrics now needs on loopback too.
const withMetricsClosed = (one) => one.replace(/^(\w+ \/metrics) 200$/, "$1 401");

const surfaceTests = (release) =>
  Object.entries(JSON.parse(fs.readFileSync(recorded(release, "surface.json"), "utf8"))).map(([name, then]) => [
    `its ${name} are all there`,
    async (world) => {
      const now = await SURFACE[name](world);
      assert.deepEqual(
        then.map(withMetricsClosed).filter((one) => !now.includes(one) && !isRemoved(one)),
        [],
      );
    },
  ]);

const settingsTest = (release) => [
  "its settings are all there",
  (world) => assertSettingsKept(world, readLines(release, "settings.jsonl")),
];

export const storeSuites = (release) => RELEASES[release].stores.map((name) => storeSuite(release, name));
export const backupSuites = (release) => RELEASES[release].backups.map((state) => backupSuite(release, state));
export const surfaceSuite = (release) => ({
  name: `release, surface ${release}`,
  open: openSurface,
  tests: Object.fromEntries([...surfaceTests(release), settingsTest(release)]),
});
