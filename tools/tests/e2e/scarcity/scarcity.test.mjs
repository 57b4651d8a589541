// No lack of memory, disk or descriptors ends the gateway, loses a receipt, or withholds what a provider has billed.
// A seed chooses the host and the order of the hardships. SCARCITY_SEEDS=1-20 tries more, and HARDSHIP=words only some.
import assert from "node:assert/strict";
import { seeded } from "../support/damage.mjs";
import { needRoot } from "../support/privileges.mjs";
import { HARDSHIPS, stopOnFullDisk } from "./hardships.mjs";
import { openClusterWorld, openWorld } from "./world.mjs";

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

const ofSeeds = Array.from({ length: LAST - FIRST + 1 }, (_, i) => {
  const seed = FIRST + i,
    fileSystem = FILE_SYSTEMS[seed % FILE_SYSTEMS.length],
    memoryMib = MEMORIES_MIB[seed % MEMORIES_MIB.length];
  return {
    name: `seed ${seed}, on ${fileSystem} with ${memoryMib} MiB`,
    open: (build) => (needRoot("mount an image"), openWorld(build, fileSystem, memoryMib)),
    tests: { "each billed call is delivered, and booked once": (world) => play(world, seed) },
  };
});

const ofCluster = {
  name: "a cluster whose owner is on ext4",
  open: (build) => (needRoot("mount an image"), openClusterWorld(build, "ext4")),
  tests: {
    async "a freeze breaks no stream and loses no receipt"(world) {
      world.hardship = "a disk that is frozen for five seconds";
      await HARDSHIPS[world.hardship](world, seeded(FIRST));
      await world.cluster.joined();
      await world.judge();
    },
  },
};

const ofStops = {
  name: "a stop on a full btrfs",
  open: (build) => (needRoot("mount an image"), openWorld(build, "btrfs", MEMORIES_MIB[0])),
  tests: {
    async "waits for free space, and then has lost no receipt"(world) {
      const child = await stopOnFullDisk(world);
      await world.disk.free();
      assert.equal((await child.ended).code, 0, child.output());
      await world.start();
      await world.judge();
    },

    // btrfs may give back reserved space at any time, so the last attempt to write can succeed.
    async "loses no receipt in silence, if a second signal ends it"(world) {
      const child = await stopOnFullDisk(world);
      child.kill("SIGTERM");
      const { code } = await child.ended;
      if (/still full.*at most the estimates are left/.test(child.output())) return assert.equal(code, 1);
      assert.equal(code, 0, child.output());
      await world.disk.free();
      await world.start();
      await world.judge();
    },
  },
};

export const suites = [...ofSeeds, ofCluster, ofStops];
