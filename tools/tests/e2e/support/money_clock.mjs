// One node or a cluster as in cluster_money.mjs, under a clock of the test's own.
import { ownClock } from "../../faults/host.mjs";
import { withMoney } from "./cluster_money.mjs";
import { MASTER_KEY, until } from "./harness.mjs";

const MINUTE_MS = 60000;

export const get = (node, target) =>
  fetch(`${node.base}/admin/${target}`, { headers: { authorization: `Bearer ${MASTER_KEY}` } });

export function withClock(build, nodeCount, extra, firstMs, body) {
  const clock = ownClock(),
    set = (atMs) => clock.set(Math.round((atMs - Date.now()) / 1000));
  set(firstMs);
  return withMoney(
    build,
    { nodes: nodeCount, cluster: { enabled: nodeCount > 1 }, env: clock.env, extra },
    ({ nodes }) =>
      body(nodes, async (atMs) => {
        set(atMs);
        for (const node of nodes)
          await until(
            async () => Math.abs(Date.parse((await get(node, "status")).headers.get("date")) - atMs) < 5 * MINUTE_MS,
            "the clock has stepped",
          );
      }),
  ).finally(clock.close);
}
