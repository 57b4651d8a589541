// How a test, or a suite's open(), says that this machine cannot run it. The runner prints SKIP, and counts no pass.
export class Skipped extends Error {}

export function skip(reason) {
  throw new Skipped(reason);
}
