// The benchmark of breadth: README.md.
import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { measure } from "./measure.mjs";
import { openClock, openCounter } from "./meters.mjs";
import { lineOf, tableOf } from "./table.mjs";

const USAGE = "usage: bench/breadth/run BUILD [--seed N] [--scale FACTOR] [--instructions] [--list] [NAME-PART...]";
const LARGE = 10;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: "1" },
    scale: { type: "string", default: "1" },
    instructions: { type: "boolean" },
    list: { type: "boolean" },
  },
});
const [build, ...parts] = positionals,
  seed = Number(values.seed),
  scale = Number(values.scale);

const files = fs.globSync(`${import.meta.dirname}/rows/*.mjs`).sort();
const rows = (await Promise.all(files.map((file) => import(file))))
  .flatMap((area) => area.rows)
  .filter(({ name }) => !parts.length || parts.some((part) => name.includes(part)));
if (!build || !rows.length || !(seed >= 1 && scale > 0)) {
  console.error(rows.length ? USAGE : `No row has such a name.\n${USAGE}`);
  process.exit(2);
}
if (values.list) {
  console.log(rows.map(({ name }) => name).join("\n"));
  process.exit(0);
}

const sizeOf = ({ size }, isLarge) => Math.ceil(size * scale) * (isLarge ? LARGE : 1);
const targetOf = ({ target }) => (values.instructions ? undefined : target); // Targets are for time.
const meter = values.instructions ? openCounter() : openClock();
const results = new Map(rows.map((row) => [row, { row, size: sizeOf(row, true), target: targetOf(row) }]));
const print = console.log;
console.log = console.error; // The tests' library tells what it does, and the standard output is for the table.

function fail(row, error) {
  results.get(row).error = error;
  process.exitCode = 1;
  console.error(`${row.name}: ${error.stack.slice(0, 1000)}`);
}

async function measureScene(together, sizes) {
  const world = await together[0].scene({ build: path.resolve(build), size: sizeOf(together[0], sizes[0]), seed });
  for (const row of together)
    for (const isLarge of sizes) {
      const size = sizeOf(row, isLarge);
      await measure(meter, row, world, { size, seed, isLarge }).then(
        (figures) => Object.assign(results.get(row), figures),
        (error) => fail(row, error),
      );
      if (isLarge) console.error(lineOf(results.get(row)));
    }
  await world.close();
}

// A row of calls has gateways of its own only for the sake of its memory, and a start under valgrind is slow.
const opensOnce = (scene) => values.instructions && scene.fitsAnySize;

for (const together of Map.groupBy(rows, (row) =>
  row.scene.isShared || opensOnce(row.scene) ? row.scene : row,
).values())
  for (const sizes of opensOnce(together[0].scene) ? [[false, true]] : [[false], [true]])
    await measureScene(together, sizes).catch((error) => together.forEach((row) => fail(row, error)));
meter.close();
print(`Costs are in ${meter.unit}, with the seed ${seed}.\n\n${tableOf([...results.values()])}`);
process.exit();
