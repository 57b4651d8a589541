// Runs for slow.test.mjs. Streams outlast a cluster's leases many times, and the other nodes must not hand out what they hold.
//
// usage: node slow_cluster.mjs BUILD
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, openCalls, saying, untilServed } from "../e2e/support/cluster_calls.mjs";

const STREAM_MS = 660_000,
  RUN = { "x-gateway-run": "task" };
const keys = {
  single: { limits: { concurrency: 1 } },
  budgeted: { budget: { monthly_usd: 10 } },
  bounded: { runs: { budget_usd: 10 } },
};
const world = await openCalls(process.argv[2], 3, {
  keys,
  reservations: "worst_case",
  providers: [{ name: "own", timeouts: { idle_ms: 2 * STREAM_MS } }],
  models: [{ id: "m", provider: "own", price: { input: 1000, output: 1 } }],
});
// Its prompt may cost 6 USD, so no key has room for two.
const body = saying("x".repeat(6000), { max_tokens: 100 }),
  names = Object.keys(keys),
  [home, second, third] = world.nodes;

const streams = [];
for (const key of names) streams.push(await world.hold(key === "single" ? second : third, key, body, RUN));
await third.handOver();
for (const endMs = performance.now() + STREAM_MS; performance.now() < endMs;) {
  await sleep(60_000);
  await Promise.all(
    world.nodes.flatMap((node) =>
      names.map(async (key) => {
        const { status } = await ask(node, key, body, RUN);
        assert.ok([402, 429].includes(status), `${key} got ${status} at ${node.name}`);
      }),
    ),
  );
}
assert.equal(world.seen.length, streams.length);
for (const stream of streams) assert.match(await stream.end(), /"stop".*\[DONE\]/s);
for (const key of names) await untilServed(home, key, body, RUN);
await world.close();
process.exit(0);
