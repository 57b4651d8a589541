// The suites of one working day. It is played directly, through one node and through three, and each promise is a test.
import assert from "node:assert/strict";
import { BUDGETS_END_PROMISES, asFarAsPlayed, budgetsEndReportOf } from "./budgets_end.mjs";
import { playDirectly, playThrough } from "./company.mjs";
import { drawDay } from "./draw.mjs";
import { addBudgetsEnds, addHardships } from "./hardships.mjs";
import {
  PROMISES,
  WORST_CASE_PROMISES,
  ownReasonsOf,
  partOf,
  reportOf,
  serviceShareOf,
  turnsLostToBytes,
  withinMoney,
} from "./judge.mjs";

const NODES = (process.env.NODES ?? "1,3").split(",").filter(Boolean).map(Number);
const SHOWN_MAX = 30,
  HAS_SERVICE = process.env.SERVICE === "azure";

// Each node has to learn a text by itself.
const servicePromises = (nodes) =>
  HAS_SERVICE && {
    *"the guardrail service gets little more than the new characters from each node"(_, day) {
      const { share, text } = serviceShareOf(day);
      if (!(share > 0.8 && share <= 1.2 * nodes)) yield text;
    },
  };

const promiseTest = (promise, check, seed) => [
  promise,
  ({ days }) => {
    const found = [...check(...days.map((day) => partOf(day, () => true)))];
    assert.ok(!found.length, [`SEED=${seed}: ${found.length} findings`, ...found.slice(0, SHOWN_MAX)].join("\n"));
  },
];

// Otherwise the comparison would hold for a day on which nothing works, or nothing goes wrong.
const DIRECT_TESTS = {
  "the agents finish their turns, and have the money for most"(day) {
    const all = [...day.outcomes.values()].filter(({ person }) => !person.isApplication && !person.runsOut),
      failed = all.filter(({ turn, isWhole }) => !turn.escS && !isWhole),
      paid = withinMoney(day).outcomes,
      paidCount = all.filter(({ turn }) => paid.has(turn.id)).length;
    console.log(
      `  agents have the money for ${paidCount} of ${all.length} turns, and for ${turnsLostToBytes(day)} more if Bedrock counted prompts`,
    );
    assert.ok(
      failed.length <= 0.001 * all.length,
      failed
        .slice(0, SHOWN_MAX)
        .map(({ turn, problems }) => `turn ${turn.id}: ${[...new Set(problems)]}`)
        .join("\n"),
    );
    assert.ok(paidCount > 0.75 * all.length, `${paidCount} of ${all.length} turns`);
    assert.ok(
      [...day.outcomes.values()].every(({ person, turn }) => !person.story || person.runsOut || paid.has(turn.id)),
      "each rare session is played to its end",
    );
  },
  "each application is served nine times in ten"({ outcomes }) {
    for (const [{ story, isApplication }, turns] of Map.groupBy(outcomes.values(), ({ person }) => person)) {
      const failed = turns.filter(({ isWhole }) => !isWhole);
      assert.ok(!isApplication || failed.length <= 0.1 * turns.length, `${story}: ${failed[0]?.problems}`);
    }
  },
  "the day meets each trouble, both providers' quotas, and a bound thought"({ outcomes, bill, refusals, troubles }) {
    const dayS = ({ turn, atS }) => atS - outcomes.get(turn).startS + outcomes.get(turn).dayS;
    for (const { name, models, fromS, seconds, status } of troubles) {
      const met = (status ? refusals : bill).filter(
        (line) => models.includes(line.model) && (line.hung || line.status === status),
      );
      assert.ok(met.filter((line) => dayS(line) >= fromS && dayS(line) <= fromS + seconds + 1).length >= 3, name);
    }
    const limited = refusals.filter((line) => line.by_quota).map(({ turn }) => outcomes.get(turn).person.seat.provider);
    assert.deepEqual([...new Set(limited)].sort(), ["anthropic", "openai"]);
    assert.ok(refusals.some(({ status }) => status === 400) && bill.some(({ thoughts }) => thoughts));
  },
};

// `directTests` get the day as it went without a gateway. Without `estimates`, the budgets are exact limits.
export function suitesOf(name, { estimates, nodeCounts = NODES, ...size }, directTests = {}) {
  const seed = Number(process.env.SEED ?? 1),
    draw = drawDay({ seed, ...size }),
    company = { people: draw.people, conditions: addHardships(draw, 60 * size.minutes) };
  const promises = { ...PROMISES, ...(estimates ? BUDGETS_END_PROMISES : WORST_CASE_PROMISES) };
  if (estimates) addBudgetsEnds(draw);
  let played;
  const directly = (build) => (played ??= playDirectly(build, company));

  const through = (suite, nodes) => ({
    name: suite,
    async open(build) {
      const planned = estimates ? await directly(build) : withinMoney(await directly(build));
      const day = await playThrough(build, company, nodes, {
        measure: planned.outcomes,
        hasService: HAS_SERVICE,
        estimates,
      });
      const direct = estimates ? asFarAsPlayed(planned, day) : planned;
      day.ownReasons = ownReasonsOf(day);
      console.log(
        [
          `${suite}, SEED=${seed}`,
          ...reportOf(direct, day),
          ...(estimates ? budgetsEndReportOf(direct, day) : []),
        ].join("\n  "),
      );
      return { days: [direct, day], close() {} };
    },
    tests: Object.fromEntries(
      Object.entries({ ...promises, ...servicePromises(nodes) }).map(([promise, check]) =>
        promiseTest(promise, check, seed),
      ),
    ),
  });

  return [
    {
      name: `${name}, directly`,
      open: async (build) => ({ ...(await directly(build)), close() {} }),
      tests: { ...directTests, ...DIRECT_TESTS },
    },
    ...nodeCounts.map((nodes) => through(`${name} on ${nodes === 1 ? "one node" : `${nodes} nodes`}`, nodes)),
  ];
}
