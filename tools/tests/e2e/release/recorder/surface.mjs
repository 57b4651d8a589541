// Records what the release shows its users, and the names of its settings.
import fs from "node:fs";
import path from "node:path";
import { findSettings } from "../settings.mjs";
import { SURFACE, openSurface } from "../surface.mjs";
import { build, checkout, output } from "./arguments.mjs";

export async function recordSurface() {
  const world = await openSurface(build),
    surface = {};
  for (const [name, observe] of Object.entries(SURFACE)) surface[name] = await observe(world);
  fs.writeFileSync(path.join(output, "surface.json"), `${JSON.stringify(surface, null, 2)}\n`);
  await world.close();
}

// The release's manual gives the names, as code or in headings, and its program tells where each one belongs.
export async function recordSettings() {
  const manual = fs.readFileSync(path.join(checkout, "docs/reference/configuration.md"), "utf8");
  const world = await openSurface(build),
    names = [...new Set(manual.match(/(?<=`)[a-z]\w*(?=`)|(?<=^#+ (?:\w+\.)*)[a-z]\w*/gm))].sort();
  const lines = (await findSettings(world, names)).map((one) => `${JSON.stringify(one)}\n`);
  fs.writeFileSync(path.join(output, "settings.jsonl"), lines.join(""));
  await world.close();
}
