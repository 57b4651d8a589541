// No key hurts another: whatever one workspace does with any route or message, another workspace's small chats succeed and are not held up,
// and the memory that it takes is counted.
//
// NEIGHBOURS=PATTERN runs only the cases whose names match, once each, and prints their figures.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { admin, metric } from "../support/admin.mjs";
import { casesOf } from "./behaviours.mjs";
import { prepareCallers } from "./callers.mjs";
import { MESSAGES } from "./messages.mjs";
import { ROUTES } from "./routes.mjs";
import { clientMessages } from "./sources.mjs";
import { MiB } from "./templates.mjs";
import { openNeighbourhood } from "./world.mjs";

const ENTRIES = { ...ROUTES, ...MESSAGES };
const CHOSEN = process.env.NEIGHBOURS && new RegExp(process.env.NEIGHBOURS);

// A stretch may take 10 ms, and a chat needs the shard up to four times. The rest is for the kernel, which updates a running thread's time
// only at its ticks. Sanitizers make the same work several times slower.
const STALL_MS = 50,
  SANITIZED_STALL_MS = 250;
// A counted byte may take three: as it came, parsed, and translated. Allocators and the database keep some memory whoever calls.
const BYTES_PER_HELD_BYTE = 3,
  SPARE_BYTES = 48 * MiB;
// A fault exceeds a bound each time, and chance does not.
const TRIES = CHOSEN ? 1 : 3;
// On a shared host the same work takes up to three times its usual processor time, for many seconds on end. So a stall of less than twice
// the bound gets more tries, with a pause before each. One try must still keep the bound.
const TRIES_OF_A_NEAR_MISS = CHOSEN ? 1 : 15,
  PAUSE_MS = 3000;
const SCRAPES = 200;

const inMiB = (bytes) => `${Math.round(bytes / MiB)} MiB`;
const figuresOf = ({ stallMs, memory }) =>
  `a stall of ${Math.round(stallMs)} ms${
    memory
      ? `, ${inMiB(memory.heldBytes)} counted, ${inMiB(memory.residentBytes)} more resident, ${inMiB(memory.mappedBytes)} more mapped`
      : ""
  }`;

// Sanitizers keep freed memory, so under them its growth says nothing.
function isWithinBounds({ isSanitized }, { stallMs, memory }) {
  if (stallMs > (isSanitized ? SANITIZED_STALL_MS : STALL_MS)) return false;
  return (
    !memory ||
    isSanitized ||
    Math.max(memory.residentBytes, memory.mappedBytes) <= BYTES_PER_HELD_BYTE * memory.heldBytes + SPARE_BYTES
  );
}

// Resolves with the case's fault, or null. After a fault the gateway is started anew, so that no other try inherits it.
async function judge(world, name, run) {
  const tries = [];
  let clearMisses = 0;
  while (clearMisses < TRIES && tries.length < TRIES_OF_A_NEAR_MISS) {
    if (tries.length >= TRIES) await sleep(PAUSE_MS);
    const seen = await run(world).catch((error) => ({ error }));
    if (CHOSEN && !seen.error) console.log(`          ${name}: ${figuresOf(seen)}`);
    if (!seen.error && !seen.failure && isWithinBounds(world, seen)) {
      if (tries.length >= TRIES) console.log(`          ${name} kept its bound only after ${tries.join("; then ")}`);
      return null;
    }
    await world.restart();
    if (seen.error) return `${name}: ${seen.error.message}`;
    if (seen.failure) return `${name}: the neighbour's chat got ${seen.failure}`;
    tries.push(figuresOf(seen));
    if (!isWithinBounds(world, { ...seen, stallMs: seen.stallMs / 2 })) clearMisses++;
  }
  return `${name}: ${tries.join("; then ")}`;
}

function testOf(title, input) {
  const cases = casesOf(input).filter(([name]) => !CHOSEN || CHOSEN.test(`${title}: ${name}`));
  return cases.length
    ? [
        [
          title,
          async (world) => {
            const faults = [];
            for (const [name, run] of cases) faults.push(await judge(world, name, run));
            if (faults.some(Boolean)) assert.fail(faults.filter(Boolean).join("\n"));
          },
        ],
      ]
    : [];
}

const tests = {
  async "every route and every message of a client has an entry"(world) {
    assert.deepEqual(Object.keys(ENTRIES).sort(), (await clientMessages(world)).sort());
  },

  async "the gateway says how many bytes it holds"(world) {
    assert.ok(
      (await admin(world, "GET", "/metrics")).body.includes("# TYPE tollgate_held_bytes gauge"),
      "there is no gauge tollgate_held_bytes",
    );
  },

  async "health checks do not wait behind scrapes"(world) {
    const requests = [...Array(SCRAPES).fill("GET /metrics"), "GET /healthz", "GET /readyz"],
      callers = [],
      answered = [];
    for (const request of requests) callers.push(await (await prepareCallers(world, { request }, {})).call());
    await world.memory(); // the shard has accepted them all
    const replies = [];
    await world.whileStopped(() =>
      callers.forEach((caller, at) => replies.push(caller.send(1).finally(() => answered.push(requests[at])))),
    );
    assert.deepEqual(new Set(await Promise.all(replies)), new Set([null]));
    const place = answered.findLastIndex((request) => request !== "GET /metrics");
    assert.ok(place < SCRAPES / 2, `a health check got response ${place + 1} of ${requests.length}`);
  },

  // Such scrapes have no connection and no workspace, so nothing else would limit their number.
  async "a waiting scrape is dropped when its client leaves"(world) {
    const served = () => metric(world, 'tollgate_pages_total{class="2xx"}'),
      { call, leave } = await prepareCallers(world, { request: "GET /metrics" }, {}),
      callers = [];
    while (callers.length < SCRAPES) callers.push(await call());
    const before = await served();
    await world.whileStopped(() => {
      for (const caller of callers) caller.send(1);
      return leave();
    });
    await world.memory(); // this scrape has waited behind all that were kept
    const count = (await served()) - before;
    assert.ok(count > 0 && count < SCRAPES / 2, `${count} of ${SCRAPES} pages were made for nobody`);
  },

  ...Object.fromEntries(
    Object.entries(ENTRIES).flatMap(([name, entry]) =>
      [entry]
        .flat()
        .flatMap((input) =>
          testOf(Array.isArray(entry) && input.name ? `${name}, ${input.name}` : name, { request: name, ...input }),
        ),
    ),
  ),
};

export const suites = [{ name: "neighbours", open: openNeighbourhood, tests }];
