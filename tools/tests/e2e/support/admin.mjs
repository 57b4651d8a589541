// What tests ask a gateway with the master key: the admin API, metrics and receipts. A `node` is anything with a `base` or a `port`.
import assert from "node:assert/strict";
import { send } from "./client.mjs";
import { MASTER_KEY, until } from "./harness.mjs";
import { assertItemized } from "./items.mjs";

// It opens a new connection, because the gateway may be closing an idle one.
export function admin(node, method, path, body) {
  const { hostname, port } = new URL(node.base ?? `http://127.0.0.1:${node.port}`);
  return send({ port }, method, path, {
    host: hostname,
    agent: false,
    key: MASTER_KEY,
    body: JSON.stringify(body),
    headers: { "content-type": "application/json" },
  });
}

// Of all scopes.
export async function budgetRefusals(node, window) {
  const series = new RegExp(`^tollgate_budget_refusals_total\\{scope="\\w+",window="${window}"\\} (\\d+)`, "gm");
  const counts = [...(await admin(node, "GET", "/metrics")).text.matchAll(series)].map(([, count]) => Number(count));
  return counts.reduce((sum, count) => sum + count);
}

// A name without labels finds the first series of that name. A series has to exist, unless `absent` gives its value.
export async function metric(node, series, { absent } = {}) {
  const lines = (await admin(node, "GET", "/metrics")).text.split("\n");
  const line = lines.find((each) => each.startsWith(`${series} `) || each.startsWith(`${series}{`));
  assert.ok(line || absent !== undefined, `there is no metric ${series}`);
  return line ? Number(line.split(" ").at(-1)) : absent;
}

// `call` is a request's id, or the response that fetch() gave. Without `wait` the receipt has to be there already.
export function receiptOf(node, call, { wait = true } = {}) {
  const id = call instanceof Response ? call.headers.get("x-request-id") : call;
  return until(async () => {
    const { status, json } = await admin(node, "GET", `/admin/receipts/${id}`);
    assert.ok(wait || status === 200, `${id} has no receipt: status ${status}`);
    return status === 200 && json;
  }, `the receipt of ${id}`).then(assertItemized);
}

// Resolves with the receipts that have the tag NAME=VALUE, once there are so many.
export const receiptsTagged = (node, tag, count = 1) =>
  until(async () => {
    const { data } = (await admin(node, "GET", `/admin/receipts?tag=${tag}`)).json;
    return data.length >= count && data;
  }, `${count} receipts of ${tag}`).then((receipts) => receipts.map(assertItemized));
