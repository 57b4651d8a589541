// Measures one row of rows/ at one size. README.md describes a row.
import { holdMsOf, memoryOf, sum } from "./meters.mjs";
import { HOLD_MS_MAX } from "./table.mjs";

const ROUNDS_MAX = 5,
  ROUNDS_MS = 600, // no further round begins after so much processor time
  ROUND_MS = 10, // a cheaper operation is repeated within a round
  REPEATS_MAX = 20,
  HOLDS = 3;

const median = (numbers) => numbers.toSorted((a, b) => a - b)[(numbers.length - 1) >> 1];

// Numbers from 0 up to 1.
export function randomOf(seed) {
  let state = seed;
  return () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
}

function bind(meter, { before, run }, world, input) {
  const prepare = async () => before?.(world, input),
    once = () => run(world, input);
  async function round(repeats) {
    const own = [];
    await prepare();
    const cost = await meter.cost(async () => {
      for (let i = 0; i < repeats; i++) own.push((await once())?.figureMs);
    });
    return own[0] === undefined || meter.unit !== "ms" ? cost / repeats : median(own);
  }
  // Only the clock needs the cost of this round, and counting is slow.
  const warmUp = () => (meter.unit === "ms" ? round(1) : prepare().then(once));
  return { prepare, once, round, warmUp, repeatsMax: before ? 1 : REPEATS_MAX };
}

// The first round has only warmed up.
async function costOf(meter, { round, repeatsMax }, first) {
  if (meter.unit !== "ms") return round(1);
  const repeats = Math.min(Math.ceil(ROUND_MS / first), repeatsMax),
    costs = [];
  do costs.push(await round(repeats));
  while (costs.length < ROUNDS_MAX && sum(costs) < ROUNDS_MS);
  return median(costs);
}

// The thread's clock also runs while the host interrupts it, so the least of a few holds counts.
async function holdOf({ prepare, once }, cost) {
  const holds = [];
  do {
    await prepare();
    holds.push(await holdMsOf(once));
  } while (holds.length < HOLDS && holds.at(-1) > (holds.length * cost < ROUNDS_MS ? 1 : HOLD_MS_MAX));
  return Math.min(...holds);
}

export async function measure(meter, row, world, { size, seed, isLarge }) {
  const input = await row.input?.(world, { size, random: randomOf(seed) });
  const operation = bind(meter, row, world, input);
  let first;
  const memory = await memoryOf(async () => (first = await operation.warmUp()));
  const cost = await costOf(meter, operation, first);
  if (!isLarge) return { small: cost };
  const floor = row.floor && bind(meter, row.floor, world, input);
  return {
    large: cost,
    passedBytes: input?.passedBytes,
    floor: floor && (await costOf(meter, floor, await floor.warmUp())),
    ...(meter.unit === "ms" && { ...memory, holdMs: await holdOf(operation, cost) }),
  };
}
