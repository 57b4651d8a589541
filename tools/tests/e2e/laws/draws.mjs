// Seeded choices. Each depends on its own words alone, so a new row in a table changes no other choice of a seed.
import { hash } from "node:crypto";

// A number from 0 to below 1.
export const draw = (...words) => hash("sha256", words.join("\n"), "buffer").readUInt32BE() / 2 ** 32;

export const pick = (list, ...words) => list[Math.floor(draw(...words) * list.length)];

// `LAW_SEEDS=5-100` gives the seeds 5 to 100, and `LAW_SEEDS=7` one seed. Without it, the fixed seeds run.
export function chosenSeeds() {
  if (!process.env.LAW_SEEDS) return null;
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(process.env.LAW_SEEDS) ?? [];
  if (!first) throw new Error(`LAW_SEEDS is "${process.env.LAW_SEEDS}": expected a number, or a range such as 5-100`);
  return Array.from({ length: last - first + 1 }, (_, at) => Number(first) + at);
}

// The fewest of `items` for which `fails` still holds: no single one of the result can be left out.
export async function shrink(items, fails) {
  for (let size = items.length; size >= 1; size = size > 1 ? Math.ceil(size / 2) : 0)
    for (let at = 0; at < items.length;) {
      const rest = items.toSpliced(at, size);
      if (await fails(rest)) items = rest;
      else at += size;
    }
  return items;
}

// Gives what `work` gives for each item, with a few under way at once. Most of a gateway's start and stop is waiting.
export async function mapSome(items, work) {
  const results = [],
    entries = items.entries();
  const worker = async () => {
    for (const [at, item] of entries) results[at] = await work(item);
  };
  await Promise.all([worker(), worker(), worker()]);
  return results;
}
