// Sums over any span: `tollgate spend` within days, and breakdowns and histograms once receipts have expired.
import assert from "node:assert/strict";
import { served } from "../support/cluster_money.mjs";
import { KEY, MASTER_KEY, run, until } from "../support/harness.mjs";
import { get, withClock } from "../support/money_clock.mjs";

const EXTRA = `  - { name: one, secret: one-key, team: search }
  - { name: kept, secret: kept-key, workspace: long }
workspaces:
  - { id: default, users: { header: x-user }, retention: { receipts_days: 5 } }
  - { id: long, retention: { receipts_days: 3000 } }
teams: [{ id: search }]\n`;
const TIMES = ["2031-12-14T09:10", "2031-12-15T03:10", "2031-12-15T23:20", "2031-12-16T12:00"];
const RANGE = "since=2031-12-01&until=2032-01-01";
const json = async (node, target) => (await get(node, target)).json();

// Three calls at each of the times, of which two are in the workspace that keeps its receipts briefly.
const withCalls = (build, nodeCount, body) =>
  withClock(build, nodeCount, EXTRA, Date.parse(`${TIMES[0]}Z`), async (nodes, setClock) => {
    const goTo = (time) => setClock(Date.parse(`${time}Z`));
    for (const [i, time] of TIMES.entries()) {
      await goTo(time);
      const headers = { "x-gateway-tags": `job=${i % 2},site=x`, "x-user": `person-${i % 3}`, "x-gateway-run": "r" };
      for (const [k, key] of [KEY, "one-key", "kept-key"].entries())
        await served(nodes[k % nodeCount], key, 7 + i, { headers: k ? headers : {} });
    }
    await until(async () => (await json(nodes[0], `spend/breakdown?${RANGE}`)).total.requests === 12, "all are booked");
    const sweep = async (date) => {
      await goTo(`${date}T12:00`);
      for (const node of nodes) await node.admin("POST", `/admin/retention/sweep?confirm_date=${date}`);
    };
    await body(nodes, sweep);
  });

function spendAt(build, node) {
  const env = { TOLLGATE_MASTER_KEY: MASTER_KEY };
  return async (...args) => {
    const result = await run(`${build}/tollgate`, ["spend", "--url", node.base, ...args], env);
    assert.equal(result.code, 0, result.stderr);
    return result;
  };
}

const outlastReceipts =
  (nodeCount) =>
  ({ build }) =>
    withCalls(build, nodeCount, async (nodes, sweep) => {
      const [node] = nodes;
      const whole = [
        ...["by=model&then=day", "by=user&then=key", "by=team&then=provider&format=csv", "team=search&by=day"],
        ...["team=&by=key", "user=person-1&model=till/own", "workspace=long&by=tag", "by=status&key=nobody"],
      ].map((query) => `spend/breakdown?${RANGE}&${query}`);
      whole.push(`receipts/histogram?${RANGE}&step_seconds=86400`, "spend/breakdown?since=2031-12-15T01:00:00Z");
      const answers = () => Promise.all(whole.map(async (target) => [target, await (await get(node, target)).text()]));
      const counts = async (query) => {
        const { total, expired_requests } = await json(node, `spend/breakdown?${query}`);
        return [total.requests, expired_requests];
      };
      const before = await answers();
      // A sweep that the clock's jump has started may still go by the earlier date.
      await until(async () => {
        await sweep("2032-01-10");
        return (await json(node, `receipts?${RANGE}`)).data.length === 4;
      }, "only the other workspace's receipts are left");
      assert.deepEqual(await answers(), before);

      for (const query of ["by=tag", "by=model&then=status", "status=200", "min_cost_usd=0.000001"])
        assert.deepEqual(await counts(`${RANGE}&${query}`), [4, 8], query);
      // The key without a person has one sum for both its calls of the 15th.
      for (const query of [`${RANGE}&by=hour`, `${RANGE}&by=day&time_zone=Europe/Berlin`])
        assert.deepEqual(await counts(query), [10, 2], query);
      assert.deepEqual(await counts("since=2031-12-15T12:00:00Z"), [5, 2]);
      assert.equal((await json(node, `receipts/histogram?${RANGE}&step_seconds=3600`)).expired_requests, 2);
      const csv = await get(node, `spend/breakdown?${RANGE}&by=tag&format=csv`);
      assert.equal(csv.headers.get("x-gateway-expired-requests"), "8");
      const { stdout, stderr } = await spendAt(build, node)("--since", "2031-12-15T12:00:00Z", "--json");
      assert.deepEqual([JSON.parse(stdout).total.requests, /count whole/.test(stderr)], [9, true]);

      // Without their sums, as after an earlier release has erased them, the totals tell how many are missing.
      await until(async () => {
        await sweep("2033-04-01");
        return (await counts(RANGE))[0] === 4;
      }, "the sums have expired");
      assert.deepEqual(await counts(RANGE), [4, 8]);
      assert.deepEqual(await counts("team=search"), [0, 4]);
      assert.deepEqual(await counts("workspace=long"), [4, undefined]);
      assert.deepEqual(await counts("since=2031-12-17"), [0, undefined]);
    });

const tests = {
  "sums outlast their receipts, or say how many requests they lack": outlastReceipts(1),
  "also in a cluster": outlastReceipts(2),

  "`spend` counts from and to the time that it is given, in the forms that it has for days": ({ build }) =>
    withCalls(build, 1, async ([node]) => {
      const spend = spendAt(build, node);
      const requests = async (...args) => JSON.parse((await spend("--json", ...args)).stdout).total.requests;
      assert.equal(await requests("--since", "2031-12-15T12:00:00Z"), 6);
      assert.equal(await requests("--since", "2031-12-15T12:00:00Z", "--until", "2031-12-15"), 3);
      assert.equal(await requests("--until", "2031-12-15T12:00:00Z", "--team", "search"), 2);
      for (const by of "workspace team key project model provider tag user run error_code day".split(" "))
        for (const form of [[], ["--json"], ["--format", "csv"], ["--format", "jsonl"]]) {
          const [ofTime, ofDay] = await Promise.all(
            ["2031-12-14T22:00:00Z", "2031-12-15"].map((since) => spend("--by", by, "--since", since, ...form)),
          );
          assert.equal(ofTime.stdout, ofDay.stdout, `${by} ${form}`);
        }
    }),

  "`spend` from a time to the same time sums that day, as `--since 1d --until 1d` does yesterday": ({ build }) =>
    withCalls(build, 1, async ([node]) => {
      const spend = spendAt(build, node),
        between = (time, form) => spend("--since", time, "--until", time, ...form);
      const forms = [["--json"], ["--format", "csv"], ["--by", "credential", "--json"], []];
      assert.equal(JSON.parse((await between("2031-12-15", forms[0])).stdout).total.requests, 6);
      for (const form of forms)
        assert.equal((await between("2031-12-15T12:00:00Z", form)).stdout, (await between("2031-12-15", form)).stdout);
    }),
};

export const suites = [{ name: "sums over any span", open: (build) => ({ build, close() {} }), tests }];
