// The promise of the releases: their stores open whole, and the routes, headers, metrics and flags of 0.1.0 stay.
// release/record.mjs recorded each folder of release/ from that release's binary. A later build may add to it, but not take away.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { ASKED_AT, ask, here, openStore } from "./stores.mjs";
import { SURFACE, openSurface } from "./surface.mjs";

const recorded = (name) => path.join(here, name);

// Objects may have gained members; everything else is equal.
function assertKept(now, then, where) {
  if (!(now instanceof Object && then instanceof Object)) {
    assert.equal(now, then, `${where} is ${JSON.stringify(now)}, and was ${JSON.stringify(then)}`);
    return;
  }
  assertKept(now.length, then.length, `${where}.length`);
  for (const [name, value] of Object.entries(then)) assertKept(now[name], value, `${where}.${name}`);
}

async function assertSound(world) {
  await world.check("--receipts");
  await world.check("--ledger");
}

// This cursor of every-row names a place that the archive does not have yet. It depends on which journal is replayed first, and the
// release left that to the directory's order.
const IN_A_JOURNAL = "262145";

// Today's cursor and the release's both lead to exactly the rest of the list.
async function assertCursorsKept(world, target, now, then) {
  const list = async (more) => (await ask(world, { target: `${target}&limit=1000${more}` })).body.data.map(({ request_id }) => request_id);
  const rest = (await list("")).slice(now.data.length);
  assert.deepEqual(await list(`&cursor=${now.next_cursor}`), rest, target);
  if (then.next_cursor !== IN_A_JOURNAL) assert.deepEqual(await list(`&cursor=${then.next_cursor}`), rest, target);
}

const storeSuite = (name) => ({
  name: `release, store ${name}`,
  open: (build) => openStore(build, recorded(`${name}.tar.gz`)),
  tests: {
    "it is sound as the release left it": assertSound,

    async "it gives the answers that the release gave"(world) {
      await world.start(ASKED_AT);
      for (const [index, line] of fs.readFileSync(recorded(`${name}.jsonl`), "utf8").trim().split("\n").entries()) {
        const { question, answer } = JSON.parse(line);
        const now = await ask(world, question);
        // The questions before it try ended keys and read stored content, which 0.1.0 did not audit and 0.1.1 dates anew.
        if (question.target === "/admin/audit" && now.body?.data)
          for (const { body } of [now, answer]) body.data = body.data.filter(({ action }) => !/^(auth|content)\./.test(action));
        // Release 0.1.0 listed receipts in the order of their commits, so a cursor may name another one now.
        if (/^\/admin\/receipts(\?|$)/.test(question.target)) {
          answer.body.data.sort((a, b) => b.timestamp.localeCompare(a.timestamp));
          if (answer.body.next_cursor) await assertCursorsKept(world, question.target, now.body, answer.body);
          for (const { body } of [now, answer]) body.next_cursor &&= typeof body.next_cursor;
        }
        // A key that had all nine scopes of its release has the later ones too.
        if (question.target.startsWith("/admin/keys"))
          for (const key of answer.body.data ?? [answer.body]) if (key.scopes?.length === 9) key.scopes.push("files", "batches", "realtime", "rerank");
        assertKept(now, answer, `${name}.jsonl:${index + 1}: ${question.target}: answer`);
      }
    },

    async "it is sound after new calls"(world) {
      assert.equal((await world.gateway.stop()).code, 0, world.gateway.child.output());
      await assertSound(world);
    },
  },
});

const surfaceTest = ([name, then]) => [`its ${name} are all there`, async (world) => {
  const now = await SURFACE[name](world);
  assert.deepEqual(then.filter((one) => !now.includes(one)), []);
}];

export const suites = [
  ...["0.1.0/every-row", "0.1.0/receipts-v1", "0.1.0/receipts-v2", "0.1.1/every-row"].map(storeSuite),
  { name: "release, surface", open: openSurface,
    tests: Object.fromEntries(Object.entries(JSON.parse(fs.readFileSync(recorded("0.1.0/surface.json"), "utf8"))).map(surfaceTest)) },
];
