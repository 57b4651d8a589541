// A user presses Stop, or a stream breaks. What is booked is judged by the provider's own bill.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { booksOf, chatAnswer, chatEnd, chatUsage, hangUp, openAccount } from "../support/billed.mjs";
import { CACHING_PROVIDERS, CLAUDE_CODE, CODEX, Conversation, code } from "../support/caching_provider.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { until } from "../support/harness.mjs";
import { chunk, openScripted } from "../support/scripted_world.mjs";
import { CHAT, openTimed } from "../support/timed_world.mjs";

const PRICE = "price: { input: 5, cached_input: 0.5, output: 30 }";
const WRITING_ON = ["groq", "mistral", "perplexity", "dashscope", "openrouter"];
const provider = (kind) => `  - { name: ${kind}, kind: ${kind}, base_url: ORIGIN/v1, credentials: [{ api_key: up }] }`;
const configuration = (reservations) => `reservations: ${reservations}
providers:
${["openai", ...WRITING_ON].map(provider).join("\n")}
models:
  - { id: chat, provider: openai, upstream_model: gpt-4.1, ${PRICE} }
  - { id: thinker, provider: openai, upstream_model: gpt-5.5, ${PRICE} }
${WRITING_ON.map((kind) => `  - { id: ${kind}, provider: ${kind}, upstream_model: up, max_output_tokens: 32000, ${PRICE} }`).join("\n")}
`;

const PIECE_TOKENS = 50,
  PIECE = chunk({ content: "word".repeat(PIECE_TOKENS) });
const usdOf = (prompt, output, cached = 0) => ((prompt - cached) * 5 + cached * 0.5 + output * 30) / 1e6;
const ask = (content, model = "chat") => ({ model, stream: true, messages: [{ role: "user", content }] });
const pdf = (bytes) => [
  { type: "text", text: "Sum it up." },
  { type: "file", file: { filename: "a.pdf", file_data: `data:application/pdf;base64,${"QUJD".repeat(bytes / 4)}` } },
];

// The provider writes until its answer is whole or the gateway hangs up, and bills what it wrote unless it `writesOn`.
async function writeRest(account, response, { prompt, output, writesOn }) {
  let written = PIECE_TOKENS;
  for (; written < output && !response.destroyed; written += PIECE_TOKENS) {
    response.write(PIECE);
    await sleep(5);
  }
  response.end(chatEnd(chatUsage(prompt, output, 0)));
  account.billUsd += usdOf(prompt, writesOn ? output : written);
  return written;
}

// False: the gateway has refused the call.
async function pressStop(world, account, body, answer) {
  const call = await hangUp(world, account, CHAT, body, PIECE);
  return Boolean(call) && writeRest(account, call.response, answer);
}

async function assertBooked(world, account, what) {
  const { receiptsUsd, heldUsd } = await booksOf(world, account),
    told = `${what}: billed ${account.billUsd.toFixed(2)} USD, booked ${receiptsUsd.toFixed(2)}, blocked ${heldUsd.toFixed(2)}`;
  console.log(told);
  assert.ok(Math.abs(receiptsUsd - account.billUsd) <= account.billUsd / 10 && heldUsd === 0, told);
}

const stops = {
  async "Stop in 20 chats with a PDF"(world) {
    const account = await openAccount(world, 50);
    for (let i = 0; i < 20; i++) await pressStop(world, account, ask(pdf(4000)), { prompt: 40000, output: 300 });
    await assertBooked(world, account, "20 PDFs");
  },

  async "and without a budget, whatever the file's size"(world) {
    for (const bytes of [4000, 12000, 400000]) {
      const account = await openAccount(world);
      await pressStop(world, account, ask(pdf(bytes)), { prompt: 40000, output: 1000 });
      await assertBooked(world, account, `a PDF of ${bytes} bytes`);
    }
  },

  async "hang-ups with invented histories get past no budget"(world) {
    const account = await openAccount(world, 3),
      turn = (role, bytes) => ({ role, content: code(bytes) });
    const invented = () => ({
      ...ask(""),
      max_tokens: 1000,
      messages: [turn("user", 200000), turn("assistant", 100), turn("user", 100)],
    });
    while (await pressStop(world, account, invented(), { prompt: 50000, output: 300 })) await booksOf(world, account);
    console.log(`invented histories: billed ${account.billUsd.toFixed(2)} USD of 3`);
    assert.ok(account.billUsd > 2 && account.billUsd <= 3.3, `${account.billUsd}`);
  },

  async "Stop at a provider that writes on"(world) {
    for (const [kind, budgetUsd] of [...WRITING_ON.map((kind) => [kind, 50]), ["groq"]]) {
      const account = await openAccount(world, budgetUsd);
      await pressStop(world, account, ask("Hi.", kind), { prompt: 10, output: 4000, writesOn: true });
      await assertBooked(world, account, kind);
    }
  },

  async "Stop in a short chat ends its bill"(world) {
    for (const budgetUsd of [50, undefined]) {
      const account = await openAccount(world, budgetUsd);
      await pressStop(world, account, ask("Tell a story."), { prompt: 10, output: 8700 });
      console.log(`a short chat's answer of 0.26: billed ${account.billUsd.toFixed(3)} USD`);
      assert.ok(account.billUsd <= 0.07, `${account.billUsd}`);
    }
  },

  async "reading on ends once the further output has cost more than the prompt could"(world) {
    const account = await openAccount(world, 50),
      written = await pressStop(world, account, ask(code(48000)), { prompt: 12000, output: 30000 });
    assert.ok(written >= 1500 && written < 10000, `${written} tokens, where 2,000 cost as much as the prompt`);
  },
};

const exact = {
  async "an exact limit reads a short chat to its end"(world) {
    const account = await openAccount(world, 50);
    assert.equal(await pressStop(world, account, ask("Tell a story."), { prompt: 10, output: 2000 }), 2000);
    await assertBooked(world, account, "an exact limit");
  },

  async "a stop of the gateway does not wait for it"(world) {
    const account = await openAccount(world, 50);
    await hangUp(world, account, CHAT, ask("Tell a story."), PIECE);
    await world.restart();
    assert.equal((await booksOf(world, account)).receipts[0].status, 499);
  },
};

const concurrency = {
  async "eight stopped streams of a caller are not in the way of its next call, and further ones are"(world) {
    const node = world.nodes?.[1] ?? world,
      account = await openAccount(node, null, { limits: { concurrency: 1 } }),
      at = { ...world, port: node.port },
      stop = () => hangUp(at, account, CHAT, ask(pdf(4000)), PIECE),
      open = [];
    await world.cluster?.converged();
    for (let round = 0; round < 2; round++) {
      while (open.length < 9) open.push(await until(stop, `room for call ${open.length + 1}`));
      assert.equal(await stop(), null);
      for (const { response } of open.splice(0)) await once(response.end(chatEnd(chatUsage(9, 9, 0))), "finish");
      await booksOf(node, account);
    }
  },
};

// A provider finishes an answer that does not stream.
const WHOLE_PROOF = { ...ask("Prove it.", "thinker"), stream: false };

const long = {
  async "a client leaves an answer of 15 minutes"(world) {
    const account = await openAccount(world, 50),
      { response } = await hangUp(world, account, CHAT, WHOLE_PROOF);
    for (let i = 0; i < 3; i++) await world.pass(300);
    response.writeHead(200, { "content-type": "application/json" });
    response.end(JSON.stringify(chatAnswer(chatUsage(10, 60000, 59000))));
    account.billUsd += usdOf(10, 60000);
    await assertBooked(world, account, "15 minutes");
  },

  async "a provider that hangs keeps the reservation for an hour"(world) {
    const account = await openAccount(world, 50),
      { response } = await hangUp(world, account, CHAT, WHOLE_PROOF);
    await world.pass(3500);
    assert.ok(!response.destroyed);
    await world.pass(200);
    assert.ok((await booksOf(world, account)).receipts[0].cost.incomplete);
  },
};

const broken = {
  async "four broken streams of new conversations"(world) {
    const account = await openAccount(world, 50);
    for (let i = 0; i < 4; i++) await new Conversation(world, account, CODEX, 100000).goOn().turn("break");
    await assertBooked(world, account, "four broken streams");
  },

  async "four broken streams on a prepaid balance block no more than the bounds of their prompts"(world) {
    const account = await openAccount(world);
    await world.admin("POST", "/workspaces/default/deposits", { amount_usd: 50, reference: "first" });
    for (let i = 0; i < 4; i++)
      await new Conversation(world, account, CLAUDE_CODE, 160000).goOn().turn("break", { more: { model: "resold" } });
    const { used_usd, unaccounted_usd } = (await world.admin("GET", "/workspaces/default/balance")).json;
    console.log(`a balance: billed ${account.billUsd.toFixed(2)} USD, used ${used_usd}, blocked ${unaccounted_usd}`);
    assert.ok(unaccounted_usd <= 4 * account.billUsd && used_usd + unaccounted_usd >= account.billUsd);
    assert.ok(Math.abs(used_usd - account.billUsd) <= account.billUsd / 10);
  },
};

async function openTwo(build) {
  const world = await openScripted(build, configuration("estimate")),
    { close } = world;
  const config = (node) =>
    world.config.replace(`:${world.port}"`, `:${node.port}"`).replace(`${world.dataDir}/data`, node.store);
  const cluster = await openCluster(build, { nodes: 2, config });
  return Object.assign(world, { cluster, nodes: cluster.nodes, close: () => cluster.close().finally(close) });
}

export const suites = [
  {
    name: "stopped streams",
    open: (build) => openScripted(build, configuration("estimate"), { shards: 2 }),
    tests: { ...stops, ...concurrency },
  },
  { name: "stopped streams at two nodes", open: openTwo, tests: concurrency },
  {
    name: "stopped streams under an exact limit",
    open: (build) => openScripted(build, `drain_timeout_ms: 600000\n${configuration("worst_case")}`),
    tests: exact,
  },
  {
    name: "stopped streams of many minutes",
    open: (build) => openTimed(build, configuration("estimate")),
    tests: long,
  },
  {
    name: "broken streams",
    open: (build) => openScripted(build, `reservations: estimate\n${CACHING_PROVIDERS}`),
    tests: broken,
  },
];
