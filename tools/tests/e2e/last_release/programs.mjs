// The last release's program, as tools/tests/last_release/build keeps it, and the date on which both programs run.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { ownClock } from "../../faults/host.mjs";

// Returns the folder, which the harness takes in the place of a build.
export function lastRelease(build) {
  const name =
    process.env.LAST_RELEASE || fs.readFileSync(new URL("../../last_release/commit", import.meta.url), "utf8").trim();
  const { stdout } = spawnSync("git", ["rev-parse", "--verify", `${name}^{commit}`], { cwd: import.meta.dirname });
  const folder = path.join(build, "last_release", `${stdout}`.trim());
  assert.ok(
    fs.existsSync(`${folder}/tollgate`),
    `the release ${name} is not built; run: tools/tests/last_release/build ${build}`,
  );
  return folder;
}

export const MONTH = new Date().toISOString().slice(0, 7);
export const NOON_MS = Date.parse(`${MONTH}-15T12:00:00Z`);
let clock;

// The environment of gateways whose clocks start at noon in the middle of that month, so that no budget's window ends during a test.
export function atNoon() {
  if (clock?.env) return clock.env;
  clock = ownClock();
  assert.ok(clock.env, clock.why);
  clock.set(Math.round((NOON_MS - Date.now()) / 1000));
  process.once("exit", clock.close);
  return clock.env;
}
