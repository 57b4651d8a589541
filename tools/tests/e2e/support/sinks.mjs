// What the tests of receipt sinks share, over the world of watched.mjs.
import assert from "node:assert/strict";
import { run, until } from "./harness.mjs";

export const withSink = (world, members) => world.settings(`receipt_sinks: { far: { interval_ms: 10, ${members} } }`);
export const sinkMetric = (world, name) => world.metric(`tollgate_sink_${name}{sink="far"}`);
export const confirmed = (world, count) =>
  until(async () => (await sinkMetric(world, "receipts_total")) >= count, `${count} confirmed receipts`);
export const failing = (world) => until(() => sinkMetric(world, "failures_total"), "a failed batch");
export const idsOf = (receipts) => receipts.map((receipt) => receipt.request_id).sort();

// Resolves with their ids, sorted.
export async function makeCalls(world, count) {
  const calls = await Promise.all(Array.from({ length: count }, () => world.call("ok")));
  assert.deepEqual(
    calls.filter(({ status }) => status !== 200),
    [],
  );
  return calls.map(({ id }) => id).sort();
}

export async function readTopic(broker) {
  const { code, stdout, stderr } = await run("kcat", ["-C", "-b", broker, "-t", "tollgate.receipts", "-e", "-q", "-J"]);
  assert.equal(code, 0, stderr);
  return stdout
    .split("\n")
    .slice(0, -1)
    .map((line) => {
      const { key, payload } = JSON.parse(line),
        receipt = JSON.parse(payload);
      assert.equal(key, receipt.id ?? receipt.request_id);
      return receipt;
    });
}
