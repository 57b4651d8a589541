// Laws 1 and 3: a setting that restricts nothing changes nothing, and the receipts are the bill.
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { judge, knownAs } from "./breaches.mjs";
import { merge, textOf } from "./company.mjs";
import { chosenSeeds, draw, mapSome, shrink } from "./draws.mjs";
import { historyOf, play } from "./history.mjs";
import { ANSWER } from "./provider.mjs";
import { auditReports } from "./reports.mjs";
import { FEATURES } from "./table/features.mjs";

// With fewer features in a run, more seeds are needed to cover all pairs. With more, they hide each other's effects.
const SHARE_ON = 0.55;

const featuresOf = (seed) => FEATURES.filter(({ name }) => draw(seed, name) < SHARE_ON);
const pairsOf = (features) => features.flatMap((a, at) => features.slice(at + 1).map((b) => `${a.name}\n${b.name}`));
const coveredBy = (seeds) => new Set(seeds.flatMap((seed) => pairsOf(featuresOf(seed)))).size;
const PAIR_COUNT = pairsOf(FEATURES).length;

// The first seeds that add a pair, until all pairs are covered.
function fixedSeeds() {
  const missing = new Set(pairsOf(FEATURES)),
    seeds = [];
  for (let seed = 1; missing.size; seed++)
    if (pairsOf(featuresOf(seed)).filter((pair) => missing.delete(pair)).length) seeds.push(seed);
  return seeds;
}

const chargesOf = (bill, number) =>
  bill.filter(({ call }) => call === number).map(({ credential, model, usd }) => `${credential} ${model} ${usd} USD`);

function compare(calls, plain, featured, heldBytes) {
  function withHeldText(answer, { text }) {
    const isHeld =
      answer.errors.length && text.startsWith(answer.text) && text.length - answer.text.length <= heldBytes;
    return isHeld ? { ...answer, text } : answer;
  }
  return calls.flatMap(({ number }, at) =>
    Object.entries({
      "a client gets another answer": ({ answers }) => withHeldText(answers[at], plain.answers[at]),
      "a provider bills another amount": ({ bill }) => chargesOf(bill, number),
    })
      .map(([text, read]) => [text, read(plain), read(featured)])
      .filter(([, without, within]) => !isDeepStrictEqual(without, within))
      .map(([text, without, within]) => ({
        law: 1,
        text,
        details: `call ${number} without: ${JSON.stringify(without)}\ncall ${number} with:    ${JSON.stringify(within)}`,
      })),
  );
}

// A trial is what can shrink: the `features` that are on, the kinds of `faults` that happen, and the `calls`.
const namesOf = ({ features, faults }) => [
  ...features.map(({ name }) => name),
  ...faults.map((name) => `a provider ${name}`),
];
const without = ({ features, faults, calls }, isDropped) => ({
  features: features.filter(({ name }) => !isDropped(name)),
  faults: faults.filter((name) => !isDropped(`a provider ${name}`)),
  calls,
});
const callsOf = ({ calls, faults }) =>
  calls.map((call) => ({ ...call, faults: call.faults.filter((name) => faults.includes(name)) }));

class Search {
  breaches = [];
  #plainRuns = new Map();

  constructor(build) {
    this.build = build;
  }

  // With `only`, it does no more than it needs to find that breach again.
  async #try(trial, only) {
    const calls = callsOf(trial),
      inBoth = trial.features.filter(({ isInBoth }) => isInBoth),
      playPlain = () => play(this.build, calls, inBoth, () => []);
    const [plain, featured] = await Promise.all([
      only?.law !== 3 && this.#plainRuns.getOrInsertComputed(JSON.stringify([calls, inBoth]), playPlain),
      play(this.build, calls, trial.features, (company, responses) => auditReports(company, responses, only?.text)),
    ]);
    // Two runs that refuse everything would be equal too.
    for (const [at, { faults }] of plain ? calls.entries() : [])
      assert.ok(
        faults.length || plain.answers[at].text.endsWith(ANSWER),
        `A call without a fault got ${JSON.stringify(plain.answers[at])}.`,
      );
    const heldBytes = Math.max(0, ...trial.features.map((feature) => feature.heldBytes ?? 0));
    const found = [...(plain ? compare(calls, plain, featured, heldBytes) : []), ...featured.found];
    return found.map((breach) => ({ ...breach, with: namesOf(trial) }));
  }

  // Reports the breach with the fewest features, faults and calls that still show it. Resolves with what it needs.
  async #shrink(seed, trial, first) {
    let breach = first;
    console.log(`  With the seed ${seed}, ${first.text}. Shrinking that may take a minute.`);
    for (const part of ["faults", "features", "calls"]) {
      const fails = async (rest) => {
        const found = (await this.#try({ ...trial, [part]: rest }, first)).find(({ text }) => text === first.text);
        return found && (breach = found);
      };
      trial = { ...trial, [part]: await shrink(trial[part], fails) };
    }
    const calls = callsOf(trial).map((call) => `${JSON.stringify({ ...call, name: undefined, text: undefined })}\n`),
      settings = textOf(merge({}, ...trial.features.map((feature) => feature.settings)));
    this.breaches.push({ ...breach, details: `${breach.details}\nLAW_SEEDS=${seed}\n${calls.join("")}${settings}` });
    console.log(`  It needs: ${breach.with.join("; ") || "nothing else"}.`);
    return namesOf(trial);
  }

  // After a breach, the seed goes on without one thing that this breach needs, so that it hides no other.
  async run(seed) {
    const calls = historyOf(seed);
    let trial = { features: featuresOf(seed), faults: [...new Set(calls.flatMap(({ faults }) => faults))], calls };
    const reported = new Set(); // These need no feature and no fault, so they stay.
    for (let found; (found = (await this.#try(trial)).filter(({ text }) => !reported.has(text))).length;) {
      const known = found.filter(knownAs),
        patterns = known.flatMap((breach) => knownAs(breach).with.slice(0, 1)),
        unknown = found.find((breach) => !knownAs(breach));
      this.breaches.push(...known);
      const needed = patterns.length || !unknown ? [] : (await this.#shrink(seed, trial, unknown)).slice(0, 1);
      if (!patterns.length && !unknown) return;
      if (!patterns.length && !needed.length) reported.add(unknown.text);
      trial = without(trial, (name) => needed.includes(name) || patterns.some((pattern) => pattern.test(name)));
    }
  }
}

const tests = {
  async "harmless settings change no answer and no bill, and each report equals the bill"({ build }) {
    const seeds = chosenSeeds() ?? fixedSeeds(),
      search = new Search(build);
    console.log(
      `  ${seeds.length} seeds cover ${coveredBy(seeds)} of the ${PAIR_COUNT} pairs of ${FEATURES.length} features.`,
    );
    await mapSome(seeds, (seed) => search.run(seed));
    judge([1, 3], search.breaches);
  },

  async "a list shrinks to what its failure needs"() {
    const items = Array.from({ length: 50 }, (_, at) => at);
    assert.deepEqual(await shrink(items, (rest) => rest.includes(7) && rest.includes(41)), [7, 41]);
    assert.deepEqual(await shrink(items, () => true), []);
  },
};

export const suites = [{ name: "histories", open: (build) => ({ build, close() {} }), tests }];
