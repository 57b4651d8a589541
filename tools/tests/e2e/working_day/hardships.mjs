// What makes a day hard: the providers' quotas and bad minutes, applications beside the agents, and agents with special needs.
// Most of it happens in the eleven minutes of the day's peak.
import { BATCH_TEXTS, QUESTION_LIMIT } from "./applications.mjs";
import { SEATS, times } from "./draw.mjs";

const PEAK_S = 660,
  MASKED_EVERY = 24;
// In seconds after the peak's start.
const BAD_SECOND_S = 35,
  SCRIPT_S = 60,
  HANG_S = 200,
  BAD_MINUTES_S = 300;

const seat = (agent, provider, model, fields) => ({ agent, provider, model, ...fields });
const WITH_FALLBACK = seat("Claude Code", "anthropic", "claude-sonnet-5-5", { fallback: SEATS.invoke });
// Codex cannot call Bedrock by itself. Its measure is the same turn of Claude Code.
const CODEX_AT_BEDROCK = { ...SEATS.converse, agent: "Codex", directly: "Claude Code" };
const CHATS = seat("OpenAI's SDK", "openai", "gpt-5.4-mini"),
  LONG_CHATS = { ...SEATS.openai, agent: "OpenAI's SDK" },
  HELP_DESK = seat("Anthropic's SDK", "anthropic", "claude-haiku-4-5", { tokenLimit: QUESTION_LIMIT }),
  SCRIPT = { ...SEATS.anthropic, agent: "a script", tokenLimit: QUESTION_LIMIT },
  INDEXER = seat("an indexer", "openai", "text-embedding-3-small");

// Tokens a minute for each account. OpenAI counts cached tokens too.
const QUOTAS = [
  ...[SEATS.anthropic, WITH_FALLBACK, HELP_DESK, CHATS].map(({ model }) => [model, 1000000]),
  [SEATS.openai.model, 10000000],
  [INDEXER.model, 500000],
];

// A status of 0 is a provider that sends no byte.
const troublesAt = (peakS) =>
  [
    { name: "a bad second", seats: [SEATS.anthropic, HELP_DESK], fromS: BAD_SECOND_S, seconds: 1, status: 529 },
    { name: "a hang", seats: [WITH_FALLBACK], fromS: HANG_S, status: 0 },
    { name: "bad minutes at Anthropic", seats: [SEATS.anthropic, HELP_DESK], percent: 30, status: 529 },
    { name: "bad minutes at OpenAI", seats: [SEATS.openai, CHATS], percent: 30, status: 500 },
  ].map(({ seats, fromS = BAD_MINUTES_S, seconds = 300, percent = 100, ...rest }) => ({
    ...rest,
    models: seats.map(({ model }) => model),
    fromS: peakS + fromS,
    seconds,
    percent,
  }));

export const STORIES = {
  parallelChats: "16 chats at once without a token limit",
  hang: "a provider hangs",
  codexAtBedrock: "Codex writes a long file with Claude at Converse",
  loadedTool: "a tool is loaded under masking",
};

// Each story has a team of its own, and so a row in the statement.
function storiesOf(draw, peakS) {
  const session = (atS, startTokens, turns) => ({
    startTokens,
    turns: turns.map((fields, i) => draw.turn({ ...fields, ...(i === 0 && { pauseS: peakS + atS }) })),
  });
  const add = (story, ofSeat, sessions, fields) =>
    draw.add(ofSeat, [sessions].flat(), { story, team: `alone-${draw.people.length}`, ...fields });
  return { session, add };
}

function addApplications(draw, peakS, dayS) {
  const { session, add } = storiesOf(draw, peakS);
  const call = (atS, fields) => session(atS, 0, [{ newTokens: 200, words: 100, tool: false, ...fields }]);
  const rush = (fromS) => times(128, (_, i) => call(fromS + 0.5 + Math.floor(i / 16)));
  const allDay = times(Math.floor(dayS / 30), (_, i) => call(30 * i - peakS));
  const batch = (fields) => ({ pauseS: 0, newTokens: 50 * BATCH_TEXTS, words: 0, tool: false, ...fields });
  const upload = () => ({ pauseS: 0, newTokens: 50000, words: 100, tool: false });
  const withKey = { signsIn: false, isApplication: true },
    looping = { isApplication: true, loops: true };
  add("short chats without a token limit", CHATS, [...allDay, ...rush(BAD_MINUTES_S + 100)], withKey);
  add("a help desk", HELP_DESK, [...rush(BAD_SECOND_S - 2), ...rush(BAD_MINUTES_S + 150)], withKey);
  add(
    STORIES.parallelChats,
    LONG_CHATS,
    times(16, () => call(100, { words: 2000 })),
    withKey,
  );
  add(
    "a looping script",
    SCRIPT,
    times(16, () => session(SCRIPT_S, 0, times(5, upload))),
    looping,
  );
  add(
    "batches of embeddings",
    INDEXER,
    times(4, () =>
      session(
        SCRIPT_S,
        0,
        times(3, () => batch({ dimensions: 64 })),
      ),
    ),
    looping,
  );
  add(
    "a full batch of embeddings as numbers",
    INDEXER,
    session(20, 0, [batch({ dimensions: 1536, asNumbers: true })]),
    withKey,
  );
}

function addAgents(draw, peakS) {
  const { session, add } = storiesOf(draw, peakS);
  const busy = (count) => times(count, () => ({ pauseS: 2 })),
    thinking = (count, fields) => times(count, () => ({ pauseS: 2, reasons: 100, ...fields }));
  const looking = (screenshots) => session(100, 25000, [{}, { screenshots }, {}]);
  add("a colleague of the script", SEATS.anthropic, session(BAD_SECOND_S - 15, 60000, busy(14)));
  for (const each of [SEATS.anthropic, SEATS.openai])
    add(`${each.agent} in the bad minutes`, each, session(BAD_MINUTES_S - 10, 40000, busy(14)));
  for (const atS of [-15, 100, 250]) add(STORIES.hang, WITH_FALLBACK, session(HANG_S + atS, 40000, busy(4)));
  for (const each of [SEATS.anthropic, SEATS.invoke, SEATS.converse]) {
    const turns = [...thinking(2), ...thinking(1, { compactedTokens: 25000 }), ...thinking(3)];
    add(`a compaction at ${each.provider}`, each, session(0, 30000, turns));
  }
  add(STORIES.codexAtBedrock, CODEX_AT_BEDROCK, session(0, 25000, [{}, { words: 6000 }, {}]));
  add("five screenshots at 2 Mbit/s", SEATS.openai, looking(5), { uplinkBytesPerS: 250000 });
  add("two screenshots at 1 Mbit/s", SEATS.anthropic, looking(2), { uplinkBytesPerS: 125000 });
  add("17 screenshots", SEATS.openai, session(200, 25000, [{ screenshots: 17 }]));
  const loading = [...thinking(2), ...thinking(1, { loadsTool: true }), ...thinking(2)];
  add(STORIES.loadedTool, SEATS.anthropic, session(0, 40000, loading), { signsIn: false, isMasked: true });
}

// Adds to the drawn people, and returns the providers' conditions.
export function addHardships(draw, dayS) {
  const peakS = Math.max(0, Math.round((dayS - PEAK_S) / 2));
  for (const [i, person] of draw.people.filter(({ story }) => !story).entries())
    if (i % MASKED_EVERY === 1)
      Object.assign(person, { team: "masked", isMasked: true, signsIn: false, leftUsd: undefined });
  addApplications(draw, peakS, dayS);
  addAgents(draw, peakS);
  return { quotas: QUOTAS, troubles: troublesAt(peakS) };
}

// People whose money ends in the middle of their work, which a short day would not draw.
export function addBudgetsEnds(draw) {
  const { session, add } = storiesOf(draw, 0);
  const writing = (count, words) => times(count, () => ({ pauseS: 2, words, tool: false })),
    ending = (leftUsd) => ({ leftUsd, runsOut: true });
  for (const each of Object.values(SEATS)) {
    const leftUsd = { invoke: 0.3, openai: 1.2 }[each.provider] ?? 0.6;
    add(`the money ends at ${each.provider}`, each, session(0, 30000, writing(10, 3000)), ending(leftUsd));
  }
  const subagents = times(6, () => session(0, 25000, writing(6, 3000)));
  add("the money ends among six subagents", SEATS.anthropic, session(150, 25000, [{ subagents }]), ending(2));
  add("the money ends in a long answer", SEATS.converse, session(0, 25000, writing(2, 30000)), ending(0.6));
}
