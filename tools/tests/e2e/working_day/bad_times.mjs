// The judge's part on providers in trouble: how many turns are served, why one took longer, and what the providers had to bear.
// Both `direct` and `through` are days as company.mjs returns them.

const MARGIN = 0.01,
  WINDOW_S = 300;
export const SLACK_S = 2;
// The manual's defaults.
export const HEADERS_S = 60;
const ATTEMPTS_MAX = 3,
  LONG_TURN_BYTES = 32768,
  RETRY_SHARE = 0.2,
  RETRIES_MIN = 10,
  BUDGET_S = 10;
const RETRY_LAG_S = 3; // A retry is sent up to a pause and a step of the clock after it was allowed.

export const sum = (list, valueOf) => list.reduce((total, each) => total + valueOf(each), 0);
// The clock counts whole milliseconds, but 586.04 - 361.04 is less than 225.
export const roundedS = (seconds) => Math.round(1000 * seconds) / 1000;
export const nameOf = ({ person, turn }) =>
  `turn ${turn.id} of ${person.name} (${person.story ?? `${person.seat.agent} at ${person.seat.provider}`})`;

// A function from a turn's id to its attempts at the providers, in their order.
export function attemptsOf({ bill, refusals }) {
  const byTurn = Map.groupBy(
    [...refusals, ...bill].sort((a, b) => a.atS - b.atS),
    ({ turn }) => turn,
  );
  return (id) => byTurn.get(id) ?? [];
}

// ---- how many are served ----

const overlaps = ({ dayS, seconds }, fromS, toS) => dayS < toS && dayS + seconds >= fromS;

// The turns that met each trouble or a loop directly, and those of each five minutes.
function groupsOf({ outcomes, troubles }) {
  const all = [...outcomes.values()];
  const meeting = (models, fromS, toS) =>
    all.filter((each) => !each.person.loops && models.includes(each.person.seat.model) && overlaps(each, fromS, toS));
  const loops = Map.groupBy(
    all.filter(({ person }) => person.loops),
    ({ person }) => person,
  );
  const rows = [
    ...troubles.map(({ name, models, fromS, seconds }) => [name, meeting(models, fromS, fromS + seconds)]),
    ...[...loops].map(([{ story, seat }, turns]) => [
      `beside ${story}`,
      meeting(
        [seat.model],
        Math.min(...turns.map(({ dayS }) => dayS)),
        Math.max(...turns.map(({ dayS, seconds }) => dayS + seconds)),
      ),
    ]),
  ];
  const windows = [...Map.groupBy(all, ({ dayS }) => Math.floor(dayS / WINDOW_S))].sort(([a], [b]) => a - b);
  return [
    ...rows.filter(([, turns]) => turns.length),
    ...windows.map(([i, turns]) => [`minutes ${(i * WINDOW_S) / 60} to ${((i + 1) * WINDOW_S) / 60}`, turns]),
  ];
}

function countsOf(direct, through) {
  const lateIds = new Set(lateTurns(direct, through).flatMap(({ outcome, why }) => (why ? [] : [outcome.turn.id])));
  const [directAttempts, attempts] = [direct, through].map(attemptsOf);
  return groupsOf(direct).map(([name, turns]) => {
    const total = (valueOf) => sum(turns, ({ turn }) => valueOf(turn.id));
    const [directly, served] = [direct, through].map(({ outcomes }) => total((id) => outcomes.get(id).isWhole));
    const text =
      `${name}: of ${turns.length} turns, ${directly} are served directly and ${served} through the gateway, ` +
      `${total((id) => lateIds.has(id))} of them late without a reason; ` +
      `attempts: ${total((id) => directAttempts(id).length)} and ${total((id) => attempts(id).length)}`;
    return { directly, served, text };
  });
}

// ---- why a turn took longer ----

const failed = ({ status }) => status >= 429;
const broken = ({ cut, hung }) => cut && !hung;

// Each says how many seconds it accounts for, by what the providers have noted. The gateway's word alone is no reason.
const REASONS = {
  // The gateway's pauses are longer than Codex's, and each takes at least a step of the clock.
  "pauses after the provider's errors": ({ attempts }) =>
    sum([...attempts.filter((each) => failed(each) && !each.retry_after_s).keys()], (i) => 0.625 * 2 ** i + 0.4),
  "waits that the provider stated to this person": ({ outcome: { startS, seconds }, refusals }) =>
    sum(
      refusals.filter(({ atS, retry_after_s: waitS }) => waitS && atS + waitS >= startS && atS <= startS + seconds),
      ({ retry_after_s: waitS }) => waitS + 1,
    ),
  "a hang that began just after the direct turn": ({ attempts, directAttempts }) =>
    directAttempts.some(({ hung }) => hung) ? 0 : (HEADERS_S + 1) * attempts.filter(({ hung }) => hung).length,
  "a broken stream that the direct turn was spared": ({ outcome, attempts, directAttempts }) =>
    outcome.turn.fault && !directAttempts.some(broken) ? sum(attempts.filter(broken), ({ ms }) => ms / 1000 + 1) : 0,
};

// The turns that are whole on both days and took over 2 s longer. `why` is empty where nothing accounts for that.
export function lateTurns(direct, through) {
  const [directAttempts, attempts] = [direct, through].map(attemptsOf),
    refusalsOf = Map.groupBy(through.refusals, ({ turn }) => through.outcomes.get(turn).person);
  return [...through.outcomes].flatMap(([id, outcome]) => {
    const { isWhole, seconds } = direct.outcomes.get(id),
      delayS = roundedS(outcome.seconds - seconds);
    if (!isWhole || !outcome.isWhole || delayS <= SLACK_S) return [];
    const facts = {
      outcome,
      attempts: attempts(id),
      directAttempts: directAttempts(id),
      refusals: refusalsOf.get(outcome.person) ?? [],
    };
    const reasons = Object.entries({ ...REASONS, ...through.ownReasons })
      .map(([name, secondsOf]) => ({ name, seconds: secondsOf(facts) }))
      .filter((reason) => reason.seconds);
    const isExplained = delayS <= roundedS(SLACK_S + sum(reasons, (reason) => reason.seconds));
    return [{ ...facts, delayS, why: isExplained ? reasons.map(({ name }) => name).join(", and ") : "" }];
  });
}

// ---- what the providers had to bear ----

// Each request of a client, with the attempts that the gateway made for it.
function requestsOf(day) {
  const attempts = attemptsOf(day);
  return [...day.outcomes].flatMap(([id, outcome]) =>
    outcome.requests.map(({ startS, bytes }, i) => ({
      outcome,
      startS,
      isLong: bytes >= LONG_TURN_BYTES,
      attempts: attempts(id).filter(({ atS }) => atS >= startS && !(atS >= outcome.requests[i + 1]?.startS)),
    })),
  );
}

// A retry after a 429 or a correction is outside the budget, and so is a long turn's first repeat.
const budgetedRetriesOf = ({ attempts, isLong }) =>
  attempts.filter((_, i) => i > (isLong ? 1 : 0) && ![400, 429].includes(attempts[i - 1].status));

// Each thread counts by itself. Where people sign in, all together may reach twice the budget.
function* excessesOf(requests, threads) {
  const retries = requests.flatMap(budgetedRetriesOf),
    factor = requests.some(({ outcome }) => outcome.person.signsIn) ? 2 : 1;
  for (const { atS, model } of retries) {
    const count = retries.filter((each) => each.atS > atS - BUDGET_S && each.atS <= atS).length;
    const asked = requests.filter(({ startS }) => startS > atS - BUDGET_S - RETRY_LAG_S && startS <= atS).length;
    if (count > factor * ((threads - 1) * RETRIES_MIN + Math.max(RETRIES_MIN, RETRY_SHARE * asked)))
      yield `${model}: ${count} retries in ${BUDGET_S} s, for ${asked} requests`;
  }
}

export function badTimesReportOf(direct, through) {
  const byReason = Map.groupBy(lateTurns(direct, through), ({ why }) => why || "no reason");
  return [
    ...countsOf(direct, through).map(({ text }) => text),
    ...[...byReason].map(
      ([why, turns]) =>
        `late for ${why}: ${turns.length} turns, by up to ${Math.max(...turns.map(({ delayS }) => delayS)).toFixed(1)} s`,
    ),
  ];
}

export const listOf = (attempts, { startS }) =>
  attempts
    .map(
      ({ status, hung, account, atS }) =>
        `${status ?? (hung ? "hung" : 200)} of account ${account} at ${(atS - startS).toFixed(1)} s`,
    )
    .join(", ");

// Each yields what speaks against it.
export const BAD_TIMES_PROMISES = {
  *"in each trouble and each five minutes, as many turns are served as directly, less 1 %"(direct, through) {
    for (const { directly, served, text } of countsOf(direct, through))
      if (served < (1 - MARGIN) * directly) yield text;
  },
  *"each turn ends within 2 s of the direct one, or there is a reason"(direct, through) {
    for (const { outcome, delayS, why, attempts, directAttempts } of lateTurns(direct, through))
      if (!why)
        yield (
          `${nameOf(outcome)}: ${delayS.toFixed(1)} s later; attempts: ${listOf(attempts, outcome)}; ` +
          `directly: ${listOf(directAttempts, direct.outcomes.get(outcome.turn.id))}; the client saw: ${outcome.problems[0] ?? "no error"}`
        );
  },
  *"a provider gets no more attempts than the retry budget allows"(_, through) {
    const requests = requestsOf(through);
    for (const { outcome, attempts, isLong } of requests)
      if (attempts.filter(({ status }) => status !== 400).length > ATTEMPTS_MAX + isLong)
        yield `${nameOf(outcome)}: ${listOf(attempts, outcome)} for one request`;
    for (const ofModel of Map.groupBy(requests, ({ outcome }) => outcome.person.seat.model).values())
      yield* excessesOf(ofModel, through.threads);
  },
};
