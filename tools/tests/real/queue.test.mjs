// Waiting for room in front of the real llama.cpp with four slots: one key sends 200 calls at once, and another one at a time.
import "./isolation.mjs";
import assert from "node:assert/strict";
import fs from "node:fs";
import { KEY, eventually, freePort, start } from "../e2e/support/harness.mjs";
import { operatorSuite } from "../e2e/support/operator.mjs";

const SLOTS = 4,
  FLOOD = 200,
  PERSON_KEY = "person-key";
// Every call is as long as the others, so that "one call's time" has a meaning.
const bodyOf = (number) => ({
  model: "smol",
  max_tokens: 8,
  ignore_eos: true,
  temperature: 0,
  messages: [{ role: "user", content: `Count on from ${number}.` }],
});
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];
const sum = (values) => values.reduce((all, value) => all + value, 0);
const refusedOf = (calls) => calls.filter(({ ok }) => !ok).length;

// `servedMs` is the engine's own time for the call, so the rest is a wait, wherever it was spent.
async function call(base, key, number) {
  const began = performance.now();
  const answer = await fetch(`${base}/v1/chat/completions`, {
    method: "POST",
    headers: { authorization: `Bearer ${key}`, "content-type": "application/json" },
    body: JSON.stringify(bodyOf(number)),
  });
  const { timings } = await answer.json(),
    tookMs = performance.now() - began;
  const servedMs = answer.ok ? timings.prompt_ms + timings.predicted_ms : 0;
  return { ok: answer.ok, servedMs, waitMs: tookMs - servedMs };
}

// The time in which the engine's only computing thread ran, or was ready to run.
const busyMs = (engine) =>
  sum(fs.readFileSync(`/proc/${engine.pid}/schedstat`, "utf8").split(" ").slice(0, 2).map(Number)) / 1e6;

async function load(name, base, engine) {
  const began = performance.now(),
    busyBeforeMs = busyMs(engine),
    person = [];
  let flooding = true;
  const flood = Promise.all(Array.from({ length: FLOOD }, (_, number) => call(base, KEY, number))).finally(
    () => (flooding = false),
  );
  await Promise.race([flood, eventually(() => busyMs(engine) - busyBeforeMs > 500, "the engine works", 60000)]);
  do person.push(await call(base, PERSON_KEY, FLOOD + person.length));
  while (flooding);
  const flooded = await flood,
    all = [...flooded, ...person],
    tookMs = performance.now() - began;
  const figures = {
    seconds: tookMs / 1000,
    floodRefused: refusedOf(flooded),
    personCalls: person.length,
    personRefused: refusedOf(person),
    personWaitMs: median(person.map(({ waitMs }) => waitMs)),
    personLongestWaitMs: Math.max(...person.map(({ waitMs }) => waitMs)),
    callMs: median(all.filter(({ ok }) => ok).map(({ servedMs }) => servedMs)),
    busyPercent: (100 * (busyMs(engine) - busyBeforeMs)) / tookMs,
    slotsPercent: (100 * sum(all.map(({ servedMs }) => servedMs))) / (SLOTS * tookMs),
  };
  console.log(
    `          ${name}: ${Object.entries(figures)
      .map(([what, value]) => `${what} ${Math.round(value * 10) / 10}`)
      .join(", ")}`,
  );
  return figures;
}

const configOf = (world, base, waitMs) =>
  world.config(`  - { name: person, secret: ${PERSON_KEY} }
providers: [{ name: local, kind: openai_compatible, base_url: "${base}/v1", max_concurrency: ${SLOTS} }]
models: [{ id: local/smol, provider: local, upstream_model: smol, price: { input: 1, output: 2 } }]
routing: { max_wait_ms: ${waitMs} }`);

// Each load gets a new engine, whose slots remember no prompt.
async function withEngine(world, use) {
  const port = await freePort(),
    base = `http://127.0.0.1:${port}`;
  const args = [
    "-m",
    `${world.build}/real/chat.gguf`,
    "-t",
    1,
    "--port",
    port,
    "--alias",
    "smol",
    "-c",
    2048,
    "-np",
    SLOTS,
    "--cache-ram",
    0,
  ];
  const { child } = await start(`${world.build}/real/llama/bin/llama-server`, args, {
    ready: /./,
    env: { HOME: world.folder },
  });
  try {
    await eventually(
      () =>
        fetch(`${base}/health`).then(
          (answer) => answer.ok,
          () => false,
        ),
      "llama.cpp is ready",
      60000,
    );
    return await use(base, child);
  } finally {
    child.kill();
    await child.ended;
  }
}

const through = (world, name, waitMs) =>
  withEngine(world, async (base, engine) => {
    await world.start(configOf(world, base, waitMs));
    return load(name, world.base, engine);
  });

export const suites = [
  operatorSuite("queue", {
    // One call waits behind the flood. The few others meet only its start or its end, so the median is left to chance.
    async "sent directly, the second key waits behind the whole flood"(world) {
      const { personLongestWaitMs, callMs } = await withEngine(world, (base, engine) => load("directly", base, engine));
      assert.ok(personLongestWaitMs > 10 * callMs);
    },

    async "without waiting, most of the flood is refused"(world) {
      assert.ok((await through(world, "without waiting", 0)).floodRefused > FLOOD / 2);
    },

    async "with waiting, the second key waits less than one call, the engine stays busy and nothing is refused"(world) {
      const { floodRefused, personRefused, personWaitMs, callMs, busyPercent } = await through(
        world,
        "with waiting",
        300000,
      );
      assert.equal(floodRefused + personRefused, 0);
      assert.ok(personWaitMs <= callMs);
      assert.ok(busyPercent > 95);
    },
  }),
];
