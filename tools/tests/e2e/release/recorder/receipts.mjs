// Writes receipts of each kind, also expired ones and those that a crash leaves behind.
import assert from "node:assert/strict";
import { metric } from "../../support/admin.mjs";
import { chat, eventually } from "../../support/harness.mjs";
import { WRITTEN_AT, ask } from "../stores.mjs";
import { isAtLeast } from "./arguments.mjs";
import { FORM, admin, call, form, refused, send, served } from "./requests.mjs";

// In that time zone, the expired calls were made in November.
const FROM_SUMMARIES = [
  ...["key&then=model", "tag&tag=job", "tag&tag=job&then=model"].map(
    (by) => `statement?month=2026-11&time_zone=America/Los_Angeles&format=jsonl&by=${by}`,
  ),
  ...["credential", "status"].map((by) => `spend/breakdown?since=2026-12-01&until=2026-12-02&by=${by}`),
].map((rest) => ({ target: `/admin/${rest}` }));

// Leaves a gap in the chain, counters of an earlier day, and the notice that a key is about to expire.
// From release 0.7.0 on it also leaves summaries, which are finer on a month's first day.
export async function writeExpired(world) {
  const sums = isAtLeast("0.7.0");
  await world.start(sums ? "2026-12-01T03:00:00Z" : "2026-12-02T12:00:00Z");
  await admin(world, "POST", "workspaces", { id: "brief", retention: { receipts_days: 7 } });
  const { secret } = await admin(world, "POST", "keys", {
    name: "brief",
    workspace: "brief",
    expires_at: "2026-12-18T00:00:00Z",
  });
  const expired = { target: `/v1/receipts/${(await send(world, call(secret))).headers["x-request-id"]}`, key: secret };
  if (sums) await send(world, { ...call(secret), headers: { "x-gateway-tags": "job=brief" } });
  await world.gateway.stop();
  await world.start(WRITTEN_AT);
  if (isAtLeast("0.2.0")) await admin(world, "POST", `retention/sweep?confirm_date=${WRITTEN_AT.slice(0, 10)}`, {}); // it doubts a clock that jumps
  await eventually(async () => (await ask(world, expired)).status === 404, "the receipt expires");
  await eventually(() => /key.*expir/.test(world.gateway.child.output()), "the key's expiry is announced");
  return [refused(expired), ...(sums ? FROM_SUMMARIES : [])];
}

export async function writeReceipts(world, key) {
  const model = "test/mock";
  for (const [api, body, headers] of [
    ["completions", { model, prompt: "Hello" }],
    ["embeddings", { model, input: "Hello" }],
    ["moderations", { model, input: "Hello" }],
    ["messages", chat(model, { max_tokens: 5 })],
    ["messages/count_tokens", chat(model)],
    ["images/generations", { model, prompt: "A gate" }],
    ["audio/speech", { model, input: "Hello", voice: "alloy" }],
    ["audio/transcriptions", form(['"model"', model], ['"file"; filename="a.wav"', "sound"]), FORM],
  ])
    await send(world, { target: `/v1/${api}`, key: "demo-key", body, headers });
  for (const name of ["auto", "test/best", "test/rescued"]) await send(world, call("demo-key", name));
  for (let i = 0; i < 2; i++) await send(world, call(key, "own/hosted")); // free, then partly paid
  await send(world, { ...call(key, model, { stream: true }), headers: { "x-gateway-tags": "job=nightly" } });
  await send(world, call("demo-key", "test/failing"), 400);
  await send(world, call("demo-key", "größer"), 404);
  await send(world, call("daily-key"));
  return [refused(call("daily-key")), { target: "/v1/balance", key }, served(call(key, "own/hosted"))];
}

// The receipts of a call that waited, one that a rule blocked, one that its caller paid and one with a provider's message; and a stored interaction.
export async function writeNewFields(world) {
  const { secret: key } = await admin(world, "POST", "keys", {
    name: "patient",
    workspace: "acme",
    queue_weight: 3,
    routing: { max_wait_ms: 5000 },
    limits: { rpm: 60, smooth: true, tpm: 100000, tpm_counts_cached: false },
    budget: { monthly_usd: 5, unbounded_reserve_usd: 0.5 },
  });
  const guarded = await admin(world, "POST", "keys", { name: "denying", guardrails: { deny_patterns: ["forbidden"] } });
  await send(world, call(key, "test/failing"), 400);
  await send(
    world,
    call(guarded.secret, "test/mock", { messages: [{ role: "user", content: "It is forbidden." }] }),
    422,
  );
  await send(world, { ...call("the-callers-own", "self-paid"), headers: { "x-gateway-key": key } });
  const { id } = (
    await send(world, {
      target: "/v1beta/interactions",
      key: "demo-key",
      body: { model: "test/mock", input: "Remember this." },
    })
  ).body;
  return [{ target: `/v1beta/interactions/${id}`, key: "demo-key" }];
}

// From release 0.7.0 on: the receipt of a call that waited for money which another had reserved.
export async function writeMoneyWait(world) {
  const { id, secret } = await admin(world, "POST", "keys", { name: "waiting", budget: { monthly_usd: 0.0007 } });
  const calls = [];
  await world.mock.whileStopped(async () => {
    for (let i = 0; i < 3; i++) calls.push(send(world, call(secret, "test/mock", { max_tokens: 1000 })));
    await eventually(() => metric(world, "tollgate_queue_requests"), "a call waits");
  });
  await Promise.all(calls);
  const hasWaited = ({ execution }) => execution.money_wait;
  await eventually(
    async () => (await admin(world, "GET", `receipts?key=${id}`)).data.some(hasWaited),
    "it has a receipt",
  );
  return [{ target: `/admin/receipts?key=${id}` }];
}

const dear = (model) => call("budget-key", model, { max_tokens: 1000 });

// By default, the call holds two thirds of a budget. `cut` resolves once a crash has ended it.
export async function beginStalled(world, request = dear("test/stalling")) {
  const cut = assert.rejects(ask(world, request));
  await eventually(async () => (await world.mock.last()).includes("mock-stall-head"), "the call reaches the provider");
  return { cut };
}

// Kills the gateway while a call is stalled and receipts wait in a journal.
export async function writeCrash(world) {
  const { cut } = await beginStalled(world);
  for (let i = 0; i < 3; i++) await send(world, call("demo-key"));
  await world.gateway.kill();
  await cut;
  assert.match(
    await world.check("--receipts"),
    /wait in journals/,
    "the journals were committed before the kill: record again",
  );
  // From release 0.7.0 on, the stalled call gets a receipt, and holds no money.
  if (isAtLeast("0.7.0")) return [{ target: "/v1/me", key: "budget-key", only: ["body.budgets"] }];
  return [refused(dear("test/failing"))];
}
