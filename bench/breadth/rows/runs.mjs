// Agents' runs, of which a company has hundreds of thousands.
import { openWeek } from "../../../tools/tests/e2e/support/week.mjs";
import { admin, command, inParallel } from "../ask.mjs";
import { asCompany, companyCall } from "../company.mjs";
import { randomOf } from "../measure.mjs";

// Each call is a run of its own. They are real calls, since an earlier release's backfill makes no runs.
async function runs({ build, size, seed }) {
  const world = await openWeek(build, { receipts: 0, edit: asCompany }),
    random = randomOf(seed);
  await inParallel(size, (n) =>
    companyCall(world, n, random, { "x-gateway-run": `${random().toFixed(24).slice(2)}-${n}` }),
  );
  return world;
}
runs.isShared = true;

const exported = (world) => admin(world, "GET", "/spend?by=run&format=csv");
const common = { scene: runs, size: 8000, unit: "runs", floor: { name: "their CSV export", run: exported } };

export const rows = [
  { ...common, name: "runs-page", target: 2, run: (world) => admin(world, "GET", "/runs") },
  { ...common, name: "runs-command", run: (world) => command(world, "runs") },
  { ...common, name: "runs-spend-command", target: 3, run: (world) => command(world, "spend", "--by", "run") },
];
