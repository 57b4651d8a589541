// Holds what a search has found against the list of known breaches.
// A breach has a `law`, a `text` that says what happened, the names of what it needs in `with`, and perhaps `details`.
import assert from "node:assert/strict";
import { chosenSeeds } from "./draws.mjs";
import { KNOWN } from "./known.mjs";

export const knownAs = (breach) =>
  KNOWN.find(
    ({ law, text, with: patterns }) =>
      law === breach.law &&
      text.test(breach.text) &&
      patterns.every((pattern) => breach.with.some((name) => pattern.test(name))),
  );

const print = ({ law, text, with: names, details = "" }) =>
  `Law ${law}: ${text}, with: ${names.join("; ") || "nothing else"}\n${details.replace(/^(?=.)/gm, "    ")}`.trimEnd();

// Other seeds than the fixed ones need not meet each known breach.
export function judge(laws, breaches) {
  const met = new Set(breaches.map(knownAs)),
    listed = KNOWN.filter(({ law }) => laws.includes(law));
  const problems = [
    ...new Set(breaches.filter((breach) => !knownAs(breach)).map(print)),
    ...listed
      .filter((known) => !met.has(known) && !chosenSeeds())
      .map(({ what }) => `This breach is gone, so delete its row in known.mjs: ${what}`),
  ];
  for (const { what, mend } of listed.filter((known) => met.has(known))) console.log(`  KNOWN   ${what} ${mend}`);
  assert.ok(!problems.length, problems.join("\n"));
}
