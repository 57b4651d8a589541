// A month's statement: its rows add up to the receipts, to the nano-dollar, on one node and on a cluster.
import assert from "node:assert/strict";
import { ownClock } from "../../faults/host.mjs";
import { call, served, withMoney } from "../support/cluster_money.mjs";
import { KEY, MASTER_KEY, chat, post, run, until } from "../support/harness.mjs";
import { get, withClock } from "../support/money_clock.mjs";
import { openWeek } from "../support/week.mjs";

const MINUTE_MS = 60000,
  TOKEN_NUSD = 10000n;
const EXTRA = `  - { name: "=cmd()", secret: one-key, team: search }
  - { name: two, secret: two-key, team: search-2 }
  - { name: three, secret: three-key, workspace: default-2 }
workspaces: [{ id: default, platform_fee_percent: 2.3333 }, { id: default-2 }]
teams: [{ id: search }, { id: search-2 }]\n`;

function nusdOf(text) {
  const [whole, part = ""] = text.replace("-", "").split(".");
  return BigInt(whole + part.padEnd(9, "0")) * (text.startsWith("-") ? -1n : 1n);
}

async function rowsOf(node, target) {
  const answer = await get(node, target),
    text = await answer.text();
  assert.equal(answer.status, 200, text);
  const [head, ...lines] = text
    .trimEnd()
    .split("\r\n")
    .map((line) => line.replaceAll('"', "").split(","));
  return lines.map((cells) => Object.fromEntries(head.map((name, i) => [name, cells[i]])));
}

const addsUp =
  (nodeCount) =>
  ({ build }) => {
    const clock = ownClock(),
      setTime = (time) => clock.set(Math.round((Date.parse(time) - Date.now()) / 1000));
    setTime("2031-12-31T23:00Z");
    return withMoney(
      build,
      { nodes: nodeCount, cluster: { enabled: nodeCount > 1 }, env: clock.env, extra: EXTRA },
      async ({ nodes }) => {
        let turn = 0,
          total = 0n;
        const spend = async (key, tags) => {
          const { headers } = await served(nodes[turn++ % nodeCount], key, 7 + turn, {
            headers: tags && { "x-gateway-tags": tags },
          });
          total += nusdOf(headers.get("x-gateway-cost-usd"));
        };
        await spend("one-key", "job=a,site=x");
        await spend("one-key", "job=b");
        await spend("two-key", "job=a,job=b");
        await spend("two-key", "jobs=c");
        await spend("three-key");
        for (let i = 0; i < 540; i++) await spend("three-key", `many=${i}`); // more rows than one piece has
        const december = total;
        setTime("2032-01-01T01:00Z");
        await until(async () => (await get(nodes[0], "status")).headers.get("date").includes("Jan"), "it is January");
        turn = 0;
        await spend("one-key", "job=a");
        await until(
          async () => (await rowsOf(nodes[0], "statement?month=2032-01")).length === 1,
          "January has its call",
        );

        const names = async (query, ...columns) => {
          const rows = await rowsOf(nodes.at(-1), `statement?month=2031-12&${query}`);
          assert.equal(
            rows.reduce((sum, row) => sum + nusdOf(row.spend_usd), 0n),
            december,
            query,
          );
          return rows.map((row) => columns.map((column) => row[column]).join("/"));
        };
        assert.deepEqual(await names("", "workspace", "team", "requests"), [
          "default/search/2",
          "default/search-2/2",
          "default-2//541",
        ]);
        assert.deepEqual(await names("by=tag&tag=job", "workspace", "value"), [
          "default/",
          "default/a",
          "default/b",
          "default-2/",
        ]);
        assert.equal(new Set(await names("by=tag&tag=many", "workspace", "value")).size, 540 + 2);
        assert.deepEqual((await names("by=key", "key_name")).sort(), ["'=cmd()", "three", "two"]);
        for (const query of [
          "",
          "month=2031-13",
          "month=2031-1",
          "month=2031-12&by=tag",
          "month=2031-12&tag=job",
          "month=2031-12&by=model",
          "month=2031-12&format=json",
        ])
          assert.equal((await get(nodes[0], `statement?${query}`)).status, 400, query);
      },
    ).finally(clock.close);
  };

const sumOf = (rows) => rows.reduce((sum, row) => sum + nusdOf(row.spend_usd), 0n);

// The body gets goTo(), which sets the clock of all nodes.
// The clocks change in the first three of these months.
const MONTHS = [
  ["Europe/Berlin", "2031-03", "2031-02-28T23:00Z", "2031-03-31T22:00Z"],
  ["Pacific/Chatham", "2031-09", "2031-08-31T11:15Z", "2031-09-30T10:15Z"],
  ["America/St_Johns", "2031-11", "2031-11-01T02:30Z", "2031-12-01T03:30Z"],
  ["Asia/Kathmandu", "2032-02", "2032-01-31T18:15Z", "2032-02-29T18:15Z"],
];

const agreesWithBudget =
  (nodeCount) =>
  ({ build }) =>
    withClock(build, nodeCount, EXTRA, Date.parse("2031-02-20T12:00Z"), async (nodes, goTo) => {
      let turn = 0;
      for (const [zone, month, start, end] of MONTHS) {
        const made = await nodes[0].admin("POST", "/admin/keys", {
          name: zone,
          team: "search",
          budget: { monthly_usd: 9, time_zone: zone },
        });
        const spendAt = async (atMs) => {
          await goTo(atMs);
          const node = nodes[turn++ % nodeCount],
            tokens = 2 ** turn % 1009,
            headers = { "x-gateway-tags": `site=x,job=${zone}` };
          let answer;
          await until(
            async () => (answer = await call(node, made.json.secret, tokens, { headers })).ok,
            "a call is served",
          ); // a cluster's time follows late
          await served(nodes[turn % nodeCount], "three-key", 1);
          return nusdOf(answer.headers.get("x-gateway-cost-usd"));
        };
        await spendAt(Date.parse(start) - 10 * MINUTE_MS);
        let spent = 0n;
        for (const atMs of [
          Date.parse(start) + 2000,
          Date.parse(`${month}-15T12:00Z`),
          Date.parse(end) - 10 * MINUTE_MS,
        ])
          spent += await spendAt(atMs);
        await until(
          async () =>
            (await nodes[0].admin("GET", "/admin/budgets")).json.data.find(({ id }) => id === made.json.id)
              .spent_usd ===
            Number(spent) / 1e9,
          "the budget shows it",
        );
        await spendAt(Date.parse(end) + 2000);
        for (const [by, column, name] of [
          ["team", "team", "search"],
          ["tag&tag=job", "value", zone],
          ["key", "key_name", zone],
          ["workspace", "workspace", "default"],
        ]) {
          const rows = await rowsOf(nodes.at(-1), `statement?month=${month}&by=${by}&time_zone=${zone}`);
          assert.deepEqual(
            [rows.length, sumOf(rows.filter((row) => row[column] === name)), sumOf(rows)],
            [2, spent, spent + 3n * TOKEN_NUSD],
            `${zone} by ${by}`,
          );
        }
        const printed = await run(
          `${build}/tollgate`,
          ["statement", month, "--time-zone", zone, "--url", nodes[0].base],
          { TOLLGATE_MASTER_KEY: MASTER_KEY },
        );
        assert.equal(
          printed.stdout,
          await (await get(nodes[0], `statement?month=${month}&time_zone=${zone}`)).text(),
          printed.stderr,
        );
      }
      for (const zone of ["Mars/Olympus", "", "../UTC", "right/UTC"])
        assert.equal(
          (await (await get(nodes[0], `statement?month=2031-03&time_zone=${zone}`)).json()).error.param,
          "time_zone",
        );
    });

const ZONES = ["", "&time_zone=Europe/Berlin", "&time_zone=Asia/Kathmandu", "&time_zone=America/Los_Angeles"];
const SPLITS = [
  "by=team&then=model",
  "by=key&then=user",
  "by=user&then=provider",
  "by=workspace",
  "by=tag&tag=job",
].concat(
  ["model", "user", "credential"].map((then) => `by=tag&tag=site&then=${then}`),
  "by=team&then=credential",
);

const outlastsReceipts =
  (nodeCount) =>
  ({ build }) =>
    withClock(
      build,
      nodeCount,
      EXTRA.replace("platform_fee_percent: 2.3333", "retention: { receipts_days: 1 }"),
      Date.parse("2031-12-15T12:00Z"),
      async (nodes, goTo) => {
        const times = [
          "2031-12-15T12:10",
          "2031-12-31T18:05",
          "2031-12-31T18:20",
          "2031-12-31T23:20",
          "2032-01-01T07:50",
        ];
        for (const [i, time] of times.entries()) {
          await goTo(Date.parse(`${time}Z`));
          const headers = { "x-gateway-tags": `job=${i % 2},site=x`, "x-user": `person-${i % 3}` };
          for (const key of [KEY, "one-key", "one-key", "three-key"])
            await served(nodes.at(-1), key, 7 + i, { headers });
        }
        const targets = ["2031-12", "2032-01"].flatMap((month) =>
          ZONES.flatMap((zone) => SPLITS.map((split) => `statement?month=${month}&${split}${zone}`)),
        );
        const statements = async () => {
          const all = {};
          for (const target of targets) all[target] = await rowsOf(nodes[0], target);
          return all;
        };
        const sweepOn = async (date) => {
          await goTo(Date.parse(`${date}T12:00Z`));
          return (await nodes.at(-1).admin("POST", `/admin/retention/sweep?confirm_date=${date}`)).json.erased.receipts;
        };
        await goTo(Date.parse("2032-01-10T11:00Z"));
        const before = await statements();
        assert.equal(await sweepOn("2032-01-10"), 15, "the other workspace keeps its receipts");
        assert.deepEqual(await statements(), before);
        await sweepOn("2033-01-31");
        assert.deepEqual(await statements(), before);
        // A sweep that the clock's jump has started may still go by the earlier date.
        await until(async () => {
          await sweepOn("2033-04-01");
          return (await get(nodes[0], "statement?month=2031-12&then=model")).status === 409;
        }, "the sums have expired");
        for (const query of ["then=model", "time_zone=Europe/Berlin"]) {
          const answer = await get(nodes[0], `statement?month=2031-12&${query}`);
          assert.deepEqual([answer.status, (await answer.json()).error.code], [409, "receipts_expired"]);
        }
        assert.ok((await rowsOf(nodes[0], "statement?month=2031-12&time_zone=Europe/London")).length, "whole days");
      },
    );

// Enough receipts for the index, and enough values for several pieces.
async function agreesWithReceipts({ build }) {
  const world = await openWeek(build, {
    receipts: 30000,
    days: 70,
    traffic: async (sample) => {
      for (let i = 0; i < 60; i++) {
        const tags = Array.from({ length: 12 }, (_, k) => `many=${i}.${k}`).join(",");
        await (
          await post(sample, "/v1/chat/completions", chat("north/small"), {
            key: i % 2 ? KEY : sample.keys.lab,
            headers: { "x-gateway-tags": tags },
          })
        ).text();
      }
    },
  });
  try {
    const now = new Date(),
      firstMs = (back) => Date.UTC(now.getUTCFullYear(), now.getUTCMonth() - back);
    const [since, until] = [1, 0].map((back) => (firstMs(back) - 345 * MINUTE_MS) / 1000);
    const figures = (rows, name) =>
      rows.map((row) => [name(row), row.requests, row.prompt_tokens, row.spend_usd, row.savings_usd].join()).sort();
    for (const [by, query, name] of [
      ["key", "key", (row) => row.key],
      ["tag", "tag&tag=many", (row) => `many=${row.value}`],
    ]) {
      const rows = await rowsOf(
        world,
        `statement?month=${new Date(firstMs(1)).toISOString().slice(0, 7)}&by=${query}&time_zone=Asia/Kathmandu`,
      );
      const expected = await rowsOf(
        world,
        `spend/breakdown?by=${by}&since=${since}&until=${until}&format=csv&limit=9999`,
      );
      assert.ok(expected.length > 1);
      assert.deepEqual(
        figures(
          rows.filter((row) => row.value !== ""),
          name,
        ),
        figures(expected, (row) => row[by]),
      );
    }
  } finally {
    await world.close();
  }
}

const tests = {
  "the rows add up on one node": addsUp(1),
  "and on two": addsUp(2),
  "a month in a time zone agrees with the budget on one node": agreesWithBudget(1),
  "a month in a time zone agrees with the budget on two": agreesWithBudget(2),
  "a month in a time zone agrees with many receipts": agreesWithReceipts,
  "it outlasts its receipts by 13 months": outlastsReceipts(1),
  "also if they were another node's": outlastsReceipts(2),
};

export const suites = [{ name: "statements", open: (build) => ({ build, close() {} }), tests }];
