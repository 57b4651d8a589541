// No lack of memory, disk or descriptors ends the gateway, loses a receipt, or withholds what a provider has billed.
// A seed chooses the host and the order of the hardships. SCARCITY_SEEDS=1-20 tries more, and HARDSHIP=words only some.
import { seeded } from "../support/damage.mjs";
import { needRoot } from "../support/privileges.mjs";
import { HARDSHIPS } from "./hardships.mjs";
import { openWorld } from "./world.mjs";

const FILE_SYSTEMS = ["ext4", "xfs", "btrfs"],
  MEMORIES_MIB = [1024, 512];
const [FIRST, LAST = FIRST] = (process.env.SCARCITY_SEEDS ?? "1-6").split("-").map(Number);

async function play(world, seed) {
  const below = seeded(seed),
    names = Object.keys(HARDSHIPS).filter((name) => name.match(process.env.HARDSHIP ?? ""));
  while (names.length) {
    [world.hardship] = names.splice(below(names.length), 1);
    await HARDSHIPS[world.hardship](world, below);
    world.assertAlive();
  }
  await world.judge();
  await world.node.stop();
}

export const suites = Array.from({ length: LAST - FIRST + 1 }, (_, i) => {
  const seed = FIRST + i,
    fileSystem = FILE_SYSTEMS[seed % FILE_SYSTEMS.length],
    memoryMib = MEMORIES_MIB[seed % MEMORIES_MIB.length];
  return {
    name: `seed ${seed}, on ${fileSystem} with ${memoryMib} MiB`,
    open: (build) => (needRoot("mount an image"), openWorld(build, fileSystem, memoryMib)),
    tests: { "each billed call is delivered, and booked once": (world) => play(world, seed) },
  };
});
