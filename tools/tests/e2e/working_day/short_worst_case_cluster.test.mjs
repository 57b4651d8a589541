// The short working day under exact limits, on three nodes.
import { suitesOf } from "./day.mjs";

export const suites = suitesOf("a short day of worst cases", {
  people: 19,
  minutes: 11,
  estimates: false,
  nodeCounts: [3],
});
