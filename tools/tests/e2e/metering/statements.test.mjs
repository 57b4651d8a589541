// A month's statement: its rows add up to the receipts, to the nano-dollar, on one node and on a cluster.
import assert from "node:assert/strict";
import { ownClock } from "../../faults/host.mjs";
import { served, until, withMoney } from "../support/cluster_money.mjs";
import { MASTER_KEY } from "../support/harness.mjs";

const EXTRA = `  - { name: "=cmd()", secret: one-key, team: search }
  - { name: two, secret: two-key, team: search-2 }
  - { name: three, secret: three-key, workspace: default-2 }
workspaces: [{ id: default, platform_fee_percent: 2.3333 }, { id: default-2 }]
teams: [{ id: search }, { id: search-2 }]\n`;

function nusdOf(text) {
  const [whole, part = ""] = text.replace("-", "").split(".");
  return BigInt(whole + part.padEnd(9, "0")) * (text.startsWith("-") ? -1n : 1n);
}

const get = (node, target) => fetch(`${node.base}/admin/${target}`, { headers: { authorization: `Bearer ${MASTER_KEY}` } });

async function rowsOf(node, target) {
  const answer = await get(node, target), text = await answer.text();
  assert.equal(answer.status, 200, text);
  const [head, ...lines] = text.trimEnd().split("\r\n").map((line) => line.replaceAll('"', "").split(","));
  return lines.map((cells) => Object.fromEntries(head.map((name, i) => [name, cells[i]])));
}

const addsUp = (nodeCount) => ({ build }) => {
  const clock = ownClock(), setTime = (time) => clock.set(Math.round((Date.parse(time) - Date.now()) / 1000));
  setTime("2031-12-31T23:00Z");
  return withMoney(build, { nodes: nodeCount, cluster: { enabled: nodeCount > 1 }, env: clock.env, extra: EXTRA }, async ({ nodes }) => {
    let turn = 0, total = 0n;
    const spend = async (key, tags) => {
      const { headers } = await served(nodes[turn++ % nodeCount], key, 7 + turn, { headers: tags && { "x-gateway-tags": tags } });
      total += nusdOf(headers.get("x-gateway-cost-usd"));
    };
    await spend("one-key", "job=a,site=x");
    await spend("one-key", "job=b");
    await spend("two-key", "job=a,job=b");
    await spend("two-key", "jobs=c");
    await spend("three-key");
    for (let i = 0; i < 36; i++) await spend("three-key", Array.from({ length: 15 }, (_, k) => `many=${i}.${k}`).join(",")); // more rows than one piece has
    const december = total;
    setTime("2032-01-01T01:00Z");
    await until("it is January", async () => (await get(nodes[0], "status")).headers.get("date").includes("Jan"));
    turn = 0;
    await spend("one-key", "job=a");
    await until("January has its call", async () => (await rowsOf(nodes[0], "statement?month=2032-01")).length === 1);

    const names = async (query, ...columns) => {
      const rows = await rowsOf(nodes.at(-1), `statement?month=2031-12&${query}`);
      assert.equal(rows.reduce((sum, row) => sum + nusdOf(row.spend_usd), 0n), december, query);
      return rows.map((row) => columns.map((column) => row[column]).join("/"));
    };
    assert.deepEqual(await names("", "workspace", "team", "requests"), ["default/search/2", "default/search-2/2", "default-2//37"]);
    assert.deepEqual(await names("by=tag&tag=job", "workspace", "value"), ["default/", "default/a", "default/b", "default-2/"]);
    assert.equal(new Set(await names("by=tag&tag=many", "workspace", "value")).size, 36 * 15 + 2);
    assert.deepEqual((await names("by=key", "key_name")).sort(), ["'=cmd()", "three", "two"]);
    for (const query of ["", "month=2031-13", "month=2031-1", "month=2031-12&by=tag", "month=2031-12&tag=job", "month=2031-12&by=model", "month=2031-12&format=json"])
      assert.equal((await get(nodes[0], `statement?${query}`)).status, 400, query);
  }).finally(clock.close);
};

export const suites = [
  { name: "statements", open: (build) => ({ build, close() {} }), tests: { "the rows add up on one node": addsUp(1), "and on two": addsUp(2) } },
];
