// For tests in which a scripted provider keeps its own bill: a key's account, its judge, and what such a provider writes.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { admin, metric, receiptsTagged } from "./admin.mjs";
import { eventually } from "./harness.mjs";
import { EVENTS, chunk, event } from "./scripted_world.mjs";

const near = (a, b) => Math.abs(a - b) < 1e-9;

// A key with a budget of its own, and what its provider has billed.
export async function openAccount(world, budgetUsd, more = {}) {
  const budget = budgetUsd ? { monthly_usd: budgetUsd } : undefined;
  const { id, secret } = (await admin(world, "POST", "/admin/keys", { name: "test", budget, ...more })).json;
  const tag = `account=${id}`;
  return {
    id,
    budgetUsd,
    tag,
    billUsd: 0,
    unseenUsd: 0,
    mayHoldUsd: 0,
    uncoveredUsd: 0,
    calls: 0,
    options: { key: secret, headers: { "x-gateway-tags": tag } },
  };
}

export const waitingCount = (world) => metric(world, "tollgate_queue_requests");

export async function booksOf(world, account) {
  const receipts = await receiptsTagged(world, `${account.tag}&limit=1000`, account.calls);
  const row = await eventually(async () => {
    const found = (await admin(world, "GET", "/admin/budgets")).json.data.find(({ id }) => id === account.id) ?? {};
    return !found.reserved_usd && found;
  }, "the reservations to be settled");
  return {
    receipts,
    receiptsUsd: receipts.reduce((sum, { cost }) => sum + cost.total_usd, 0),
    heldUsd: row.unaccounted_usd ?? 0,
  };
}

// The receipts are within the budget, and equal the bill unless one is incomplete. An exact limit then holds the rest of
// the bill, but no more than `mayHoldUsd`. `uncoveredUsd` is what the manual leaves out of that promise.
// Then the complete ones still do not exceed it, and estimates are near it. They may lack only `unseenUsd`: what the
// provider billed for output that it never sent, or for a request that it dropped without a response.
export async function judge(world, account) {
  const books = await booksOf(world, account),
    { billUsd, budgetUsd } = account;
  const told = `billed ${billUsd.toFixed(4)} of ${budgetUsd} USD; receipts ${books.receiptsUsd.toFixed(4)}, unaccounted ${books.heldUsd}`;
  books.exact = !books.receipts.some(({ cost }) => cost.incomplete);
  assert.ok(billUsd > 0 && books.receiptsUsd <= (budgetUsd ?? Infinity), told);
  const isExact = budgetUsd && world.config?.includes("reservations: worst_case");
  assert.ok(books.heldUsd <= (isExact ? account.mayHoldUsd : 0), `${told}, of ${account.mayHoldUsd} allowed`);
  assert.ok(
    !isExact || billUsd - account.uncoveredUsd <= Math.min(books.receiptsUsd + books.heldUsd, budgetUsd) + 1e-9,
    told,
  );
  const completeUsd = books.receipts.reduce((sum, { cost }) => sum + (cost.incomplete ? 0 : cost.total_usd), 0);
  assert.ok(near(billUsd, completeUsd) || (!books.exact && completeUsd < billUsd), `${told}, complete ${completeUsd}`);
  const estimatedUsd = books.receiptsUsd - completeUsd,
    dueUsd = billUsd - completeUsd;
  assert.ok(
    books.exact || (estimatedUsd >= 0.75 * (dueUsd - account.unseenUsd) && estimatedUsd <= 1.5 * dueUsd),
    `${told}, estimates ${estimatedUsd} for ${dueUsd}, of which ${account.unseenUsd} unseen`,
  );
  return books;
}

export const limitOf = (body) => body.max_completion_tokens ?? body.max_tokens ?? body.max_output_tokens ?? Infinity;
export const chatUsage = (prompt, output, reasoning) => ({
  prompt_tokens: prompt,
  completion_tokens: output,
  total_tokens: prompt + output,
  completion_tokens_details: { reasoning_tokens: reasoning },
});
export const chatEnd = (usage) => `${chunk({}, "stop")}${event({ choices: [], usage })}data: [DONE]\n\n`;
export const chatAnswer = (usage) => ({
  id: "c",
  choices: [{ index: 0, message: { role: "assistant", content: "Hi" }, finish_reason: "stop" }],
  usage,
});

// Sends a call whose provider writes `opening`, and hangs up at that or, without one, once the provider has the request.
// Resolves with the provider's request and open response; or with null, if the gateway refused the call.
export async function hangUp(world, account, target, body, opening) {
  const json = JSON.stringify(body),
    arrived = Promise.withResolvers();
  await world.answer((call, response) => {
    if (opening) response.writeHead(200, EVENTS).write(opening);
    arrived.resolve({ ...call, response });
    return response;
  });
  const socket = net.connect(world.port, "127.0.0.1"),
    first = once(socket, "data");
  socket.write(
    `POST ${target} HTTP/1.1\r\nHost: gateway\r\nAuthorization: Bearer ${account.options.key}\r\nX-Gateway-Tags: ${account.tag}\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${json.length}\r\n\r\n${json}`,
  );
  const head = await (opening ? first : Promise.race([first, arrived.promise.then(() => "HTTP/1.1 200")]));
  await once(socket.end(), "close");
  if (!`${head}`.startsWith("HTTP/1.1 200")) return null;
  account.calls++;
  return arrived.promise;
}

export const named = (type, members) => `event: ${type}\n${event({ type, ...members })}`;
export const claudeThought = (signatureBytes) =>
  named("content_block_start", { index: 0, content_block: { type: "thinking", thinking: "" } }) +
  named("content_block_delta", { index: 0, delta: { type: "thinking_delta", thinking: "A summary." } }) +
  (signatureBytes
    ? named("content_block_delta", {
        index: 0,
        delta: { type: "signature_delta", signature: "A".repeat(signatureBytes) },
      }) + named("content_block_stop", { index: 0 })
    : "");
export const claudeText = (index) =>
  named("content_block_start", { index, content_block: { type: "text", text: "" } }) +
  named("content_block_delta", { index, delta: { type: "text_delta", text: "Hello" } });
export const claudeEnd = (index, tokens) =>
  named("content_block_stop", { index }) +
  named("message_delta", { delta: { stop_reason: "end_turn" }, usage: { output_tokens: tokens } }) +
  named("message_stop");
