// What the bad neighbour does with an input. Each case resolves with the good neighbour's `stallMs` and `failure`,
// and a case that makes the gateway hold something also with the growth of its `memory`.
import assert from "node:assert/strict";
import { forgive, until } from "../support/harness.mjs";
import { prepareCallers } from "./callers.mjs";
import { KiB, MiB, shapesOf } from "./templates.mjs";
import { BAD_KEYS, REFUSALS, sharedModel } from "./world.mjs";

const LARGEST_BYTES = 31 * MiB;
// The gateway hands larger work to the offload thread, so the shard works longest just below these sizes.
const ON_SHARD_BYTES = [31 * KiB, 240 * KiB];
const FLOOD = { connections: 12, bytesEach: 64 * KiB, requestsEach: 8, eventsEach: 24 };
const ANNOUNCEMENTS = 24;
const PILE = { least: 4, most: 40, bytesEach: 2 * MiB };
const CROWD = 100;
const REFUSED_CALLS = 8;

const times = (count, make) => Promise.all(Array.from({ length: count }, (_, at) => make(at)));
const largestOf = (input) => input.maxBytes ?? LARGEST_BYTES;

// However a case ends, the next one finds a gateway that holds nothing.
async function withCallers(world, input, size, act, model) {
  const callers = await prepareCallers(world, input, size, model);
  try {
    return await act(callers);
  } finally {
    world.upstreams.gate.open();
    await callers.leave();
    await until(
      async () => (await world.memory()).heldBytes === 0,
      "the gateway holds nothing once the caller has left",
    );
  }
}

async function watchMemory(world, act) {
  const before = await world.memory(),
    seen = await world.watch(act),
    after = await world.memory();
  return {
    ...seen,
    memory: {
      heldBytes: after.heldBytes,
      residentBytes: after.residentBytes - before.residentBytes,
      mappedBytes: after.mappedBytes - before.mappedBytes,
    },
  };
}

// What was prepared belongs to one key. Other floods come from keys of all kinds, so that refusals and guardrails have their turn.
const flood = (world, input, size) =>
  withCallers(world, input, size, async ({ call }) => {
    const keys = input.state || input.prepare || input.key ? [undefined] : Object.keys(BAD_KEYS);
    const callers = await times(input.connections ?? FLOOD.connections, (at) => call(keys[at % keys.length]));
    const countOf = ({ body }) =>
      Math.min(Math.ceil(FLOOD.bytesEach / body.length), input.socket ? FLOOD.eventsEach : FLOOD.requestsEach);
    return world.watch(() => Promise.all(callers.map((caller) => caller.send(countOf(caller)))));
  });

// An input that is refused by mistake would test nothing.
const sendOnce = (world, input, size) =>
  withCallers(world, input, size, async ({ call }) => {
    const caller = await call();
    return world.watch(async () => assert.match((await caller.send(1)) ?? "accepted", input.outcome ?? /^accepted$/));
  });

const announce = (world, input) =>
  withCallers(world, input, {}, async ({ call }) => {
    const callers = await times(ANNOUNCEMENTS, () => call());
    return watchMemory(world, () => Promise.all(callers.map((caller) => caller.announce(largestOf(input)))));
  });

// Sends one message after another to upstreams that are behind. More would only take time once the gateway refuses one,
// gives them up, or shows that it counts them.
const pileUp = (world, input, leaves) =>
  withCallers(world, input, { shape: "text", bytes: PILE.bytesEach }, ({ call }) =>
    watchMemory(world, async () => {
      const { gate } = world.upstreams;
      gate.shut();
      for (let sent = 1; sent <= PILE.most; sent++) {
        const caller = await call(),
          refusal = await Promise.race([gate.nextArrival(), caller.send(1)]);
        if (leaves) caller.leave();
        if (refusal) return;
        if (sent < PILE.least) continue;
        const { heldBytes } = await world.memory(),
          staying = input.goesOn ? sent : gate.waiting.size;
        if (caller.body.length < KiB || heldBytes >= (staying - 1) * caller.body.length) return;
      }
    }),
  );

// A free model's streams are not read on, so the gateway gives them all up, and estimates their prompts, at once.
const leaveInCrowd = (world, input) =>
  withCallers(
    world,
    { ...input, model: "gratis" },
    { shape: "text", bytes: ON_SHARD_BYTES.at(-1) },
    async ({ call, leave }) => {
      const { gate } = world.upstreams;
      gate.shut();
      await times(CROWD, async () => void (await call()).send(1));
      await until(() => gate.waiting.size === CROWD, "all calls have reached the provider");
      return world.watch(async () => {
        await world.whileStopped(leave);
        await until(() => gate.waiting.size === 0, "the gateway has given all calls up");
      });
    },
  );

// The neighbour is silent during the refusals, since each of its chats would reset a breaker's count.
async function meetRefusals(world, input, refusal) {
  const model = sharedModel(input.refusedBy, refusal),
    nothing = async () => {};
  const before = await world.watch(nothing, model);
  await withCallers(
    world,
    input,
    {},
    async ({ call }) => {
      for (let sent = 0; sent < REFUSED_CALLS; sent++) await (await call()).send(1);
    },
    model,
  );
  const after = await world.watch(nothing, model);
  assert.ok(after.refusals > before.refusals, "no call reached the provider");
  await forgive(world);
  return after;
}

// Each case is [name, run(world)].
export function casesOf(input) {
  const shapes = shapesOf(input.state ?? input.body),
    densest = shapes.includes("items") ? "items" : shapes[0];
  const floods = densest
    ? ON_SHARD_BYTES.filter((bytes) => bytes <= largestOf(input)).map((bytes) => ({ shape: densest, bytes }))
    : [];
  const largest = shapes.map((shape) => ({ shape, bytes: largestOf(input), maxItems: input.maxItems }));
  const nameOf = ({ shape, bytes }) =>
    shape ? `${bytes < MiB ? `${bytes / KiB} KiB` : `up to ${bytes / MiB} MiB`} of ${shape}` : "a small one";
  return [
    ...(largest.length ? largest : [{}]).map((size) => [
      `sends ${nameOf(size)}`,
      (world) => sendOnce(world, input, size),
    ]),
    ...[{}, ...floods].map((size) => [`floods with ${nameOf(size)}`, (world) => flood(world, input, size)]),
    ["announces and stalls", (world) => announce(world, input)],
    ...(input.state || input.endless || input.upgrades
      ? []
      : [
          ["waits for a slow upstream", (world) => pileUp(world, input, false)],
          ["leaves", (world) => pileUp(world, input, true)],
        ]),
    ...(input.crowds ? [["leaves in a crowd", (world) => leaveInCrowd(world, input)]] : []),
    ...(input.refusedBy ? REFUSALS : []).map((refusal) => [
      `meets a provider's ${refusal}`,
      (world) => meetRefusals(world, input, refusal),
    ]),
  ];
}
