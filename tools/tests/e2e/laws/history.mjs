// A seeded history of calls with the providers' faults, and what it leaves at the clients and on the bill.
import { waitingCount } from "../support/billed.mjs";
import { fetchWhole } from "../support/client.mjs";
import { until } from "../support/harness.mjs";
import { MODELS, PERSON, PLAIN, merge, withCompany } from "./company.mjs";
import { draw, pick } from "./draws.mjs";
import { BEHAVIOURS } from "./provider.mjs";

// The faults of each model's calls. More would use up its retries, and the order of the calls would then decide.
const FAULT_COUNTS = [0, 1, 1, 2],
  PROMPT_BYTES = 24000;
const WORDS = "the test fails when we run it with this file and that change so please find out why it does".split(" ");

// Each gives the path and the body of a call.
const APIS = {
  chat: ({ name: model, text, stream, limit }) => [
    "/v1/chat/completions",
    { model, stream, max_tokens: limit, messages: [{ role: "user", content: text }] },
  ],
  messages: ({ name: model, text, stream, limit }) => [
    "/v1/messages",
    { model, stream, max_tokens: limit, messages: [{ role: "user", content: text }] },
  ],
  responses: ({ name: model, text, stream, limit }) => [
    "/v1/responses",
    { model, stream, max_output_tokens: limit, input: text },
  ],
  gemini: ({ name, text, stream, limit }) => [
    `/v1beta/models/${encodeURIComponent(name)}:${stream ? "streamGenerateContent?alt=sse" : "generateContent"}`,
    { generationConfig: { maxOutputTokens: limit }, contents: [{ parts: [{ text }] }] },
  ],
};

function promptOf(seed, number) {
  const sentences = Array.from({ length: 8 }, (_, sentence) =>
    Array.from({ length: 12 }, (_, word) => pick(WORDS, seed, number, sentence, word)).join(" "),
  );
  return `[call ${number}] `.padEnd(PROMPT_BYTES, `${sentences.join(". ")}. `);
}

export function historyOf(seed) {
  const models = Object.values(MODELS);
  return Array.from({ length: FAULT_COUNTS.length * models.length }, (_, number) => {
    const choose = (list, what) => pick(list, seed, number, what);
    const stream = draw(seed, number, "stream") < 0.5,
      model = models[(seed + number) % models.length],
      faultCount = FAULT_COUNTS[Math.floor(number / models.length)],
      possible = Object.keys(BEHAVIOURS).filter((name) => name !== "answers" && BEHAVIOURS[name].stream !== !stream);
    return {
      number,
      model,
      name: model,
      stream,
      api: choose(Object.keys(APIS), "api"),
      limit: choose([1000, 128000], "limit"),
      text: promptOf(seed, number),
      faults: Array.from({ length: faultCount }, (_, attempt) => choose(possible, attempt)),
    };
  });
}

// What a client learns from a response, in any API: the same text in other pieces is the same answer.
function answerOf({ status, text, json }) {
  const answer = { status, text: "", ends: [], errors: [] };
  const visit = (name, value) => {
    if (typeof value === "string" && /^(content|text|delta)$/.test(name)) answer.text += value;
    else if (typeof value === "string" && /^(finish_?reason|stop_reason|status)$/i.test(name)) answer.ends.push(value);
    else if (value && name === "error") answer.errors.push(value.code ?? value.type);
    return value;
  };
  for (const data of json ? [text] : (text.match(/(?<=^data: )\{.*/gm) ?? [])) JSON.parse(data, visit);
  return answer;
}

async function send(company, features, planned) {
  let call = {
    ...planned,
    headers: { "x-user": PERSON.email, "x-gateway-run": "task", "x-gateway-tags": "job=nightly,task=large" },
  };
  for (const feature of features) call = merge(call, (await feature.call?.(call, company)) || {});
  const node = company.nodes[call.number % company.nodes.length];
  return fetchWhole(node, ...APIS[call.api](call), { key: call.key, headers: call.headers });
}

export const settingsOf = (features) => merge(PLAIN, ...features.map(({ settings }) => settings));

// Sends all calls at once. Resolves with their `answers`, the `bill`, and what `inspect(company, responses)` gives as `found`.
export function play(build, history, features, inspect) {
  return withCompany(build, settingsOf(features), async (company) => {
    const { providers, nodes } = company;
    for (const feature of features) await feature.before?.(company);
    await company.agreed();
    for (const { number, faults } of history) providers.faults.set(number, [...faults]);

    const events = features.filter(({ during }) => during),
      ended = new Set();
    if (events.length) providers.hold();
    const calls = history.map((call) => send(company, features, call).finally(() => ended.add(call.number)));
    const isUnderWay = async () => {
      const waiting = (await Promise.all(nodes.map(waitingCount))).reduce((sum, count) => sum + count);
      const arrived = new Set(providers.received.filter(({ isPaid }) => isPaid).map(({ call }) => call));
      return waiting + arrived.union(ended).size >= history.length;
    };
    if (events.length) await until(isUnderWay, "each call waits, is at a provider or has ended");
    for (const { during } of events) await during(company);
    providers.release();

    const responses = await Promise.all(calls);
    return { answers: responses.map(answerOf), bill: providers.bill, found: await inspect(company, responses) };
  });
}
