// Compares a day through the gateway with the same day played directly, by the providers' bills and what the agents were told.
import {
  BAD_TIMES_PROMISES,
  HEADERS_S,
  SLACK_S,
  attemptsOf,
  badTimesReportOf,
  listOf,
  nameOf,
  sum,
} from "./bad_times.mjs";
import { isRefused } from "./agents.mjs";
import { KEY_TPM, budgetUsd, moneyUsd } from "./company.mjs";
import { SEATS } from "./draw.mjs";

// List prices in USD for a million tokens. The judge does not take them from the gateway's catalog.
const RATES = [
  { model: /claude-opus-5-5/, fresh: 4, cached: 0.2, written: 5, output: 20 },
  { model: /claude-sonnet-5-5/, fresh: 2, cached: 0.1, written: 2.5, output: 10 },
  { model: /gpt-6.3-astra/, aboveTokens: 272000, fresh: 16, cached: 0.8, written: 20, output: 60 },
  { model: /gpt-6.3-astra/, fresh: 8, cached: 0.4, written: 10, output: 40 },
  { model: /claude-haiku-4-5/, fresh: 1, cached: 0.1, written: 1.25, output: 5 },
  { model: /gpt-5.4-mini/, fresh: 0.75, cached: 0.075, written: 0.75, output: 4.5 },
  { model: /text-embedding-3-small/, fresh: 0.02, cached: 0.02, written: 0.02, output: 0 },
];
export const TOLERANCE = 0.02,
  MONEY_WAIT = "a wait for the money of the person's other calls";
const THRESHOLD = 0.8,
  RESERVED_TOKENS = 16384; // of output, in a call's likely cost
const ROW_SLACK_USD = 0.1; // for a team of one, most of whose turns are cut
// The manual's bound of a cut stream, and how long the gateway reads on. The slack covers the clock's steps.
const TOP_TOKENS_PER_S = 1000,
  OUTPUT_TOKENS_MAX = 128000,
  READ_ON_S = 3600;
const MINUTE_S = 60,
  CLIENT_TIMEOUT_S = 600;
const HANDOVER_S = 4; // Calls that wait for money poll for it, and a node's notice of a wait lasts this long.
const FIRST_CHECK_S = 3; // A guardrail service needs 120 requests for a new conversation of 500 kB, eight in each step of the clock.

export const promptTokens = ({ fresh, cached, written }) => fresh + cached + written;
export const usdOf = (line, kind, tokens = line[kind]) =>
  (tokens *
    RATES.find(({ model, aboveTokens = -1 }) => model.test(line.model) && promptTokens(line) > aboveTokens)[kind]) /
  1e6;
export const costUsd = (line) => sum(["fresh", "cached", "written", "output"], (kind) => usdOf(line, kind));
// An attempt that hung is not billed, but nobody can know that before the invoice.
export const uncachedUsd = (line) => usdOf(line, "written", line.hung ? line.bytes / 4 : promptTokens(line));
// Bedrock's runtime counts no prompt of a new Claude beforehand, and Converse none before its end. At a node that has not
// seen the conversation, only a token for each byte is safe. The report says what that costs.
const uncountedUsd = (line) => usdOf(line, "written", line.bytes);
const toAdmitUsd = (line) =>
  ([SEATS.converse.model, SEATS.invoke.model].includes(line.model) ? uncountedUsd : uncachedUsd)(line);
// An attempt that hung has told no count either.
const toHoldUsd = (line) => (line.hung || line.model === SEATS.converse.model ? uncountedUsd : uncachedUsd)(line);
const mayHoldUsd = (line) =>
  line.cut
    ? toHoldUsd(line) +
      usdOf(line, "output", Math.min(OUTPUT_TOKENS_MAX, TOP_TOKENS_PER_S * (line.ms / 1000 + SLACK_S)))
    : 0;
// Bedrock sends a tool call in one piece. If that takes longer than any client waits, nobody sees what it has billed.
const wasHeldBack = ({ model, ms }) => model.includes("anthropic.") && ms / 1000 >= CLIENT_TIMEOUT_S - SLACK_S;
const takenUsd = (lines, { estimates }) => sum(lines, (line) => costUsd(line) + (estimates ? 0 : mayHoldUsd(line)));
export const usd = (amount) => `${amount.toFixed(2)} USD`;
const percent = (share) => `${(100 * share).toFixed(2)} %`;
export const quantile = (values, share) => values.toSorted((a, b) => a - b)[Math.floor(share * (values.length - 1))];

// A day with only the outcomes that `isKept` accepts.
export function partOf(day, isKept) {
  const outcomes = new Map([...day.outcomes].filter(([, outcome]) => isKept(outcome))),
    teams = new Set([...outcomes.values()].map(({ person }) => person.team));
  const [bill, refusals] = [day.bill, day.refusals].map((lines) => lines.filter(({ turn }) => outcomes.has(turn)));
  return { ...day, outcomes, bill, refusals, books: day.books?.filter(({ team }) => teams.has(team)) };
}

// The direct day up to each person's first turn that their money cannot cover, if its cache has expired. What a gateway may
// hold for cut attempts, and what it may read on for, counts as spent. `billed` is the day whose bill uses the money up.
export function withinMoney(day, promptUsd = toAdmitUsd, billed = day) {
  const { outcomes, bill } = day;
  const linesOf = Map.groupBy(bill, ({ turn }) => turn),
    billedLinesOf = Map.groupBy(billed.bill, ({ turn }) => turn),
    spentUsd = new Map(),
    kept = new Map();
  for (const outcome of [...outcomes.values()].sort((a, b) => a.startS - b.startS)) {
    const { person, turn } = outcome,
      lines = linesOf.get(turn.id) ?? [];
    const outputUsd = (line) => usdOf(line, "output", turn.words + turn.reasons);
    const beforeUsd =
      (spentUsd.get(person) ?? 0) +
      sum(
        lines.filter(({ cut }) => cut),
        (line) => mayHoldUsd(line) + outputUsd(line),
      );
    const hasMoney =
      (beforeUsd + sum(lines, (line) => promptUsd(line) + outputUsd(line))) * (1 + TOLERANCE) <= moneyUsd(person);
    spentUsd.set(person, hasMoney ? beforeUsd + sum(billedLinesOf.get(turn.id) ?? [], costUsd) : Infinity);
    if (hasMoney) kept.set(turn.id, outcome);
  }
  return partOf(day, ({ turn }) => kept.has(turn.id));
}

export const turnsLostToBytes = (day) => withinMoney(day, uncachedUsd).outcomes.size - withinMoney(day).outcomes.size;

const afterEsc = ({ outcomes, bill }) => bill.filter(({ turn }) => outcomes.get(turn).turn.escS);

function figuresOf(direct, through) {
  const escOutputUsd = (day) => sum(afterEsc(day), (line) => usdOf(line, "output"));
  return {
    directUsd: sum(direct.bill, costUsd),
    billUsd: sum(through.bill, costUsd),
    readOnUsd: Math.max(0, escOutputUsd(through) - escOutputUsd(direct)),
    delaysS: [...through.outcomes].map(([id, { seconds }]) => seconds - direct.outcomes.get(id).seconds),
  };
}

// The gateway's books beside the bill: their sum, and then each team, since errors of opposite signs would cancel in the sum.
function rowsOf({ outcomes, bill, books }) {
  const personOf = ({ turn }) => outcomes.get(turn).person,
    linesOf = Map.groupBy(bill, (line) => personOf(line).team);
  return [
    {
      name: "all teams",
      lines: bill,
      spendUsd: sum(books, (row) => row.spendUsd),
      heldUsd: sum(books, (row) => row.heldUsd),
    },
    ...[...linesOf].map(([team, lines]) => ({
      name: personOf(lines[0]).story ?? team,
      lines,
      ...books.find((row) => row.team === team),
    })),
  ];
}

// What the guardrail service has counted in a span of the day, against the characters that were new. Each of its two APIs gets every text.
export function serviceShareOf({ outcomes, azure }, fromS = 0, toS = Infinity) {
  const turns = [...outcomes.values()].filter(({ startS }) => startS >= fromS && startS < toS),
    lines = azure.bill.filter(({ atS }) => atS >= fromS && atS < toS);
  const most = Math.max(
    ...[...Map.groupBy(lines, ({ api }) => api).values()].map((ofApi) => sum(ofApi, ({ characters }) => characters)),
  );
  const share = most / sum(turns, ({ newCharacters }) => newCharacters),
    repeated = turns.filter(({ problems }) => problems.some((problem) => /guardrail/.test(problem)));
  return {
    share,
    text: `the service got ${share.toFixed(2)} times the new characters in ${lines.length} requests; it made agents repeat ${repeated.length} of ${turns.length} turns`,
  };
}

export function reportOf(direct, through) {
  const { directUsd, billUsd, readOnUsd, delaysS } = figuresOf(direct, through),
    [{ spendUsd, heldUsd }] = rowsOf(through);
  const whole = ({ outcomes }) => sum([...outcomes.values()], ({ isWhole }) => isWhole);
  return [
    `${direct.outcomes.size} turns, of which ${whole(direct)} end whole directly and ${whole(through)} through the gateway`,
    `bill: ${usd(directUsd)} directly and ${usd(billUsd)} through the gateway, of which ${usd(readOnUsd)} were read on after Esc`,
    `statement: ${usd(spendUsd)}; unaccounted: ${usd(heldUsd)}, or ${percent(heldUsd / billUsd)} of the bill`,
    `added to a turn: ${[0.5, 0.99, 1].map((share) => quantile(delaysS, share).toFixed(1)).join(", ")} s (median, p99, most); alerts: ${through.alerts.length}`,
    `turns that lost thinking by a move to another account: ${sum(through.bill, ({ foreign_thoughts: count }) => count > 0)}`,
    ...(through.azure ? [serviceShareOf(through).text] : []),
    ...badTimesReportOf(direct, through),
  ];
}

export const linesByPerson = ({ outcomes, bill }) => Map.groupBy(bill, ({ turn }) => outcomes.get(turn).person);

// The causes are a deployment in trouble, a threshold, and a budget's end, which only a day with estimates reaches.
function hasCause({ type, text, models }, through) {
  const failures = [
    ...through.refusals.filter(({ status }) => status >= 429),
    ...through.bill.filter(({ hung }) => hung),
  ];
  if (type.startsWith("deployment."))
    return models.every((id) => failures.filter(({ model }) => model === id).length > 1);
  const [person, lines] =
    [...linesByPerson(through)].find(([{ name }]) => name === text.match(/person-\d+/)?.[0]) ?? [];
  if (!person) return false;
  const share = takenUsd(lines, through) / budgetUsd(person) + TOLERANCE,
    wasRefused = [...through.outcomes.values()].some((outcome) => outcome.person === person && isRefused(outcome)),
    hasEnded = through.estimates && (wasRefused || share >= 1);
  return { "budget.threshold": hasEnded || share >= THRESHOLD, "budget.exceeded": hasEnded }[type];
}

// A person's parallel calls wait for each other when their money does not cover the reservations of them all.
function waitForMoneyS({ outcome: { person, requests }, attempts, refusals }, lines, day) {
  return sum([...attempts.entries()], ([i, { atS: sentS }]) => {
    const request = requests.find(({ startS }) => startS > (attempts[i - 1]?.atS ?? -Infinity) && startS <= sentS);
    return request ? waitOfRequestS({ person, startS: request.startS, sentS, refusals }, lines, day) : 0;
  });
}

// A turn has its reservation from its first attempt on, also if the provider refused that and billed only a later one.
function waitOfRequestS({ person, startS, sentS, refusals }, lines, day) {
  const wasRefused = (line) => refusals.some(({ turn, atS }) => turn === line.turn && atS <= sentS);
  const before = lines.filter((line) => line.atS <= sentS || wasRefused(line)),
    inFlight = before.filter(({ atS, ms }) => atS + ms / 1000 >= startS);
  const outputUsd = (line, tokens) => usdOf(line, "output", person.seat.tokenLimit ?? tokens),
    likelyUsd = (line) => uncachedUsd(line) + outputUsd(line, RESERVED_TOKENS),
    halfUsd = (line) => (uncountedUsd(line) + outputUsd(line, OUTPUT_TOKENS_MAX)) / 2;
  const reservationUsd = (line) => (day.estimates ? Math.max(likelyUsd(line), halfUsd(line)) : 2 * halfUsd(line));
  const isShort = (rivals) =>
    rivals.length > 1 && takenUsd(before, day) + sum(rivals, reservationUsd) > moneyUsd(person);
  if (isShort(inFlight)) return sentS - startS;
  // A sibling that waits too, or has just ended, has no line in flight. It counts like this turn, but only for a few seconds.
  const siblings = [...day.outcomes.values()].filter(
    (other) =>
      other.person === person &&
      other.startS <= sentS &&
      other.startS + other.seconds > startS - HANDOVER_S &&
      !inFlight.some(({ turn }) => turn === other.turn.id),
  );
  return isShort([...inFlight, ...siblings.flatMap(() => inFlight.slice(-1))])
    ? Math.min(sentS - startS, HANDOVER_S)
    : 0;
}

// The manual gives a virtual key a `tpm`. Whether a prompt is cached shows only afterwards, so the turn's own counts in full.
function waitForTpmS({ outcome: { person, startS, problems }, attempts }, lines) {
  const recent = lines.filter(({ atS, ms }) => atS < startS + 1 && atS + ms / 1000 > startS - MINUTE_S);
  const tokens = sum(recent, (line) => line.fresh + line.written + line.output) + promptTokens(attempts.at(-1));
  const wasLimited = problems.some((problem) => problem.includes('"code":"rate_limit_exceeded"'));
  return !person.signsIn && wasLimited && tokens > KEY_TPM ? MINUTE_S + SLACK_S : 0;
}

// Reasons for a late turn that only a company's gateway has. bad_times.mjs has the others.
export function ownReasonsOf(through) {
  const linesOf = linesByPerson(through);
  return {
    [MONEY_WAIT]: (facts) => waitForMoneyS(facts, linesOf.get(facts.outcome.person), through),
    "the key's own tpm": (facts) => waitForTpmS(facts, linesOf.get(facts.outcome.person)),
    "the guardrail service": ({ outcome: { problems, seconds } }) =>
      through.azure ? (problems.some((problem) => /guardrail/.test(problem)) ? seconds : FIRST_CHECK_S) : 0,
  };
}

function dearestCutOf(lines, { outcomes }) {
  const [line] = lines.filter(({ cut }) => cut).sort((a, b) => costUsd(b) - costUsd(a));
  return line ? `${nameOf(outcomes.get(line.turn))}, ${usd(costUsd(line))}, ${line.cached} tokens cached` : "none";
}

// Each yields what speaks against it.
export const PROMISES = {
  ...BAD_TIMES_PROMISES,
  *"with a fallback, an attempt at a hanging provider ends after a minute"(_, through) {
    for (const { turn, ms, hung } of through.bill)
      if (hung && ms / 1000 > HEADERS_S + SLACK_S)
        yield `${nameOf(through.outcomes.get(turn))}: it hung for ${Math.round(ms / 1000)} s`;
  },
  // A drawn session may differ from the direct one by an Esc or a broken stream, so it is held to what its agent sent.
  *"the model gets as much of its earlier thinking as directly"(direct, through) {
    const [directAttempts, attempts] = [direct, through].map(attemptsOf);
    for (const [id, outcome] of through.outcomes) {
      const { thoughts, foreign_thoughts: foreign } = attempts(id).at(-1) ?? {};
      const expected = Math.max(
        outcome.thoughtCount,
        (outcome.person.story && directAttempts(id).at(-1)?.thoughts) || 0,
      );
      if (outcome.isWhole && thoughts + foreign < expected)
        yield `${nameOf(outcome)}: ${thoughts} blocks of ${expected}`;
    }
  },
  *"each turn that ends whole directly ends whole"(direct, through) {
    // A conversation that has moved to another account has cost more, so one person's money may end a turn earlier.
    const paid = withinMoney(direct, toAdmitUsd, through).outcomes,
      lacksMoney = ({ turn, problems }) => !through.estimates && !paid.has(turn.id) && problems[0]?.startsWith("402");
    const lost = [...through.outcomes.values()].filter(
        ({ turn, isWhole }) => direct.outcomes.get(turn.id).isWhole && !isWhole,
      ),
      failed = lost.filter((outcome) => !lacksMoney(outcome));
    if (lost.length > failed.length) console.log(`  refused at the end of their money: ${lost.length - failed.length}`);
    for (const [first, ...more] of Map.groupBy(failed, ({ person }) => person).values())
      yield `${nameOf(first)}, and ${more.length} more: ${first.problems[0] ?? "a part is missing"}`;
  },
  *"the gateway cuts no attempt of a healthy provider"(direct, through) {
    for (const [id, lines] of Map.groupBy(
      through.bill.filter(({ cut, hung }) => cut && !hung),
      ({ turn }) => turn,
    )) {
      const outcome = through.outcomes.get(id),
        directly = direct.bill.filter(({ turn, cut, hung }) => cut && !hung && turn === id);
      const isPlanned = Boolean(outcome.turn.escS || outcome.turn.fault?.startsWith("breaks"));
      if (lines.length > Math.max(directly.length, isPlanned))
        yield `${nameOf(outcome)}: cut after ${lines.map(({ ms }) => Math.round(ms / 1000)).join(", ")} s`;
    }
  },
  // Subagents near the end of a budget wait for each other.
  *"19 turns in 20 of the agents take no longer"(...days) {
    const [direct, through] = days.map((day) => partOf(day, ({ person }) => !person.isApplication && !person.runsOut));
    const delayS = quantile(figuresOf(direct, through).delaysS, 0.95);
    if (delayS > SLACK_S + (through.azure ? FIRST_CHECK_S : 0)) yield `one in 20 takes ${delayS} s longer`;
  },
  *"the bill is at most 2 % above the direct one"(...days) {
    const endsAlike = ({ turn: { id, escS } }) =>
      !days[0].outcomes.get(id).isUnpaid &&
      (escS || days[0].outcomes.get(id).isWhole === days[1].outcomes.get(id).isWhole);
    const [direct, through] = days.map((day) => partOf(day, endsAlike));
    const { directUsd, billUsd, readOnUsd } = figuresOf(direct, through);
    if (billUsd - readOnUsd <= (1 + TOLERANCE) * directUsd) return;
    yield `${usd(billUsd - readOnUsd)} against ${usd(directUsd)}`;
    const [directAttempts, attempts] = [direct, through].map(attemptsOf),
      billedUsd = (lines) =>
        sum(
          lines.filter(({ status }) => !status),
          costUsd,
        );
    for (const [id, outcome] of through.outcomes) {
      const moreUsd = billedUsd(attempts(id)) - billedUsd(directAttempts(id));
      if (moreUsd > ROW_SLACK_USD && !outcome.turn.escS)
        yield `${nameOf(outcome)} costs ${usd(moreUsd)} more, ${outcome.dayS.toFixed()} s into the day; attempts: ${listOf(attempts(id), outcome)}`;
    }
  },
  *"reading on after Esc lasts at most an hour"(_, through) {
    for (const { turn, ms } of afterEsc(through)) {
      const outcome = through.outcomes.get(turn);
      if (ms / 1000 > Math.max(READ_ON_S, outcome.turn.escS) + SLACK_S)
        yield `${nameOf(outcome)}: the attempt took ${ms} ms`;
    }
  },
  *"the statement is within 2 % of the bill"(_, through) {
    for (const { name, lines, spendUsd } of rowsOf(through)) {
      const billUsd = sum(lines, costUsd),
        hiddenUsd = sum(
          lines.filter(({ cut }) => cut),
          (line) => usdOf(line, "output", wasHeldBack(line) ? line.output : line.thinking),
        );
      const hungUsd = sum(
        lines.filter(({ hung }) => hung),
        uncachedUsd,
      );
      // A node that has not seen a conversation books its broken turn as uncached.
      const unseenUsd = sum(
        lines.filter(({ cut, turn }) => cut && through.outcomes.get(turn).meetsNewNode),
        (line) => usdOf(line, "written", line.cached) - usdOf(line, "cached"),
      );
      if (
        !(
          Math.max(spendUsd - billUsd - hungUsd - unseenUsd, billUsd - hiddenUsd - spendUsd) <=
          Math.max(TOLERANCE * billUsd, ROW_SLACK_USD)
        )
      )
        yield `${name}: ${usd(spendUsd)} for a bill of ${usd(billUsd)}; the dearest cut attempt: ${dearestCutOf(lines, through)}`;
    }
  },
  *"no alert is raised without a cause"(_, through) {
    for (const alert of through.alerts) if (!hasCause(alert, through)) yield `${alert.type}: ${alert.text}`;
  },
};

// budgets_end.mjs has those of the other mode.
export const WORST_CASE_PROMISES = {
  *"only what cut attempts can have cost is unaccounted"(_, through) {
    for (const { name, lines, heldUsd } of rowsOf(through))
      if (!(heldUsd <= sum(lines, mayHoldUsd)))
        yield `${name}: ${usd(heldUsd)}, where ${usd(sum(lines, mayHoldUsd))} are allowed`;
  },
  *"nobody is billed beyond their budget"(_, through) {
    for (const [person, lines] of linesByPerson(through))
      if (sum(lines, costUsd) > moneyUsd(person))
        yield `${person.name}: ${usd(sum(lines, costUsd))} of ${usd(moneyUsd(person))}`;
  },
};
