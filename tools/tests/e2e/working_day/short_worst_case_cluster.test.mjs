// The short working day under exact limits, on three nodes. It can fail: a node that has no count of a conversation's
// prompt holds a token for each byte of a cut attempt, which is more than the judge allows.
import { suitesOf } from "./day.mjs";

export const suites = suitesOf("a short day of worst cases", {
  people: 19,
  minutes: 11,
  estimates: false,
  nodeCounts: [3],
});
