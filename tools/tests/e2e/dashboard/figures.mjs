// What the pages show, against sums that the test makes of the receipts themselves.
import assert from "node:assert/strict";
import { chat, post } from "../support/harness.mjs";
import { admin, nusd } from "./browser.mjs";

const receiptsOf = (world, filter = "") => admin(world, "GET", `receipts?format=jsonl${filter}`);
const costOf = (receipts) => receipts.reduce((sum, receipt) => sum + receipt.cost.total_usd, 0n);
const costsBy = (receipts, name) =>
  new Map([...Map.groupBy(receipts, name)].map(([key, group]) => [key, costOf(group)]));
const local = (timestamp) => new Date(Date.parse(timestamp) + 5.5 * 3600e3).toISOString(); // in the browser's zone
const number = (value) => value.toLocaleString("en-US");

export const figures = {
  async "live: the totals are those of the calls, and a change is marked"(tab, world) {
    const since = (await admin(world, "GET", "status")).started_at;
    await tab.open("live");
    await admin(world, "POST", "teams", { id: "marked" });
    let calls = 0;
    for (const burst of [5, 14, 9]) {
      for (let n = 0; n < burst; n++, calls++)
        await (
          await post(world, "/v1/chat/completions", chat(n === 8 ? "south/down" : "north/large", { stream: true }))
        ).text();
      await tab.comesTo(() => tab.fact("Requests"), number(calls));
    }
    await tab.comesTo(async () => nusd(await tab.fact("Spend")), costOf(await receiptsOf(world, `&since=${since}`)));
    await tab.comesTo(() => tab.fact("Errors"), "7.1%");
    await tab.row("team.create").waitFor();
    await tab.click("Pause");
    const chart = tab.card("Latency"),
      legend = chart.locator(".legend"),
      { width } = await chart.locator(".u-over").boundingBox();
    assert.match(await legend.textContent(), /\d+ changes?$/);
    for (let x = width - 2; !(await legend.textContent()).includes("team.create marked"); x -= 4) {
      assert.ok(x > 0, "no place on the chart names the change");
      await chart.locator(".u-over").hover({ position: { x, y: 50 } });
    }
    await tab.inspect("live");
    await tab.click("Table", tab.card("Latency"));
    assert.ok((await tab.table("Latency")).some((row) => /^[\d.]+ (µs|ms|s)$/.test(row.p95)));
    await tab.click("Watch");
    await tab.sees("No call is under way.");
  },

  async "cost: total, rows, chart and CSV equal the receipts and /admin/spend to the nano-USD"(tab, world) {
    const receipts = await receiptsOf(world);
    await tab.open("cost");
    await tab.inspect("cost");
    await tab.click("30d");
    assert.equal(nusd(await tab.fact("Spend")), costOf(receipts));
    assert.equal(nusd(await tab.fact("Spend")), (await admin(world, "GET", "spend")).total.spend_usd);
    assert.equal(await tab.fact("Requests"), number(receipts.length));
    const saved = receipts.reduce((sum, { cost }) => sum + cost.savings_usd, 0n);
    assert.ok(saved > 0n);
    assert.equal(nusd(await tab.fact("Saved")), saved);
    for (const amounts of [
      (await tab.table("Breakdown")).map((row) => row.Saved),
      await tab.texts(tab.card("Savings").locator("dd")),
    ])
      assert.equal(
        amounts.reduce((sum, amount) => sum + nusd(amount), 0n),
        saved,
      );
    assert.match(await tab.fact("Forecast for this month"), /^\$[\d,]+\.\d\d$/);

    await tab.fill({ "Group by": ["user"], "Then by": ["team"] });
    const wanted = costsBy(receipts, ({ user, team }) => `${user ?? "No user"}, ${team ?? "No team"}`);
    assert.deepEqual(
      new Map((await tab.table("Breakdown")).map((row) => [`${row.User}, ${row.Team}`, nusd(row.Spend)])),
      wanted,
    );
    const [titles, ...lines] = (await tab.exportCsv())
      .trim()
      .split("\r\n")
      .map((line) => line.split(","));
    assert.deepEqual(
      lines.map((cells) => nusd(cells[titles.indexOf("spend_usd")])).sort(),
      [...wanted.values()].sort(),
    );

    await tab.click("Table");
    const days = await tab.table("Spend by day");
    assert.ok("All others" in days[0]);
    assert.deepEqual(
      new Map(
        days.map(({ "Time (local)": day, ...parts }) => [
          day,
          Object.values(parts).reduce((sum, part) => sum + nusd(part), 0n),
        ]),
      ),
      costsBy(receipts, ({ timestamp }) => local(timestamp).slice(0, 10)),
    );
    await tab
      .row(/user-3\s*support/)
      .locator("[data-title=Requests] a")
      .click();
    await tab.sees(
      `${number(receipts.filter(({ user, team }) => user === "user-3" && team === "support").length)} in all`,
    );
  },

  async "receipts: filters live in the address, and pages, histogram and CSV follow them"(tab, world) {
    await tab.open("receipts");
    await tab.inspect("receipts");
    await tab.click("30d");
    await tab.fill({ Status: ["2xx"], Model: "south/medium" });
    await tab.press("Enter");
    assert.equal(new URL(tab.page.url()).search, "?range=30d&status=2xx&model=south%2Fmedium");
    await tab.page.reload();
    await tab.click("Load more");
    const wanted = (await receiptsOf(world)).filter(
      ({ status, execution }) => status === 200 && execution.model === "south/medium",
    );
    assert.deepEqual(
      (await tab.table("Receipts")).map((row) => [row["Time (local)"].replace(" ", "T"), nusd(row.Cost)]),
      wanted.slice(0, 100).map(({ timestamp, cost }) => [local(timestamp).slice(0, 19), cost.total_usd]),
    );
    await tab.sees(`${number(wanted.length)} in all`);
    assert.equal((await tab.exportCsv()).trim().split("\n").length, wanted.length + 1);

    const plot = tab.page.locator(".u-over");
    const { width } = await plot.boundingBox();
    await plot.dragTo(plot, {
      sourcePosition: { x: width * 0.85, y: 10 },
      targetPosition: { x: width * 0.95, y: 10 },
      steps: 3,
    });
    await tab.page.waitForURL(/until=/);
    const [since, until] = ["since", "until"].map((name) => Date.parse(new URL(tab.page.url()).searchParams.get(name)));
    await tab.sees(
      `${number(wanted.filter(({ timestamp }) => Date.parse(timestamp) >= since && Date.parse(timestamp) < until).length)} in all`,
    );
    await tab.page.goBack();
    await tab.sees(`${number(wanted.length)} in all`);
  },

  async "a receipt shows its cost, its attempts and its candidates"(tab, world) {
    const [receipt] = await receiptsOf(world, "&fallback=true&status=200");
    await tab.open("receipts?fallback=true&status=200");
    await tab.top.locator("tbody a").first().click();
    assert.equal(nusd(await tab.fact("Cost")), receipt.cost.total_usd);
    assert.deepEqual(
      (await tab.table("Attempts")).filter((row) => row.Result).map((row) => parseInt(row.Result)),
      [...receipt.fallback.attempts.map(({ status }) => status), 200],
    );
    assert.deepEqual(
      (await tab.table("Candidates")).map((row) => row.Verdict),
      receipt.routing.candidates.map(({ verdict }) => verdict),
    );
    await tab.inspect("receipt");
    await tab.press("Escape");
    assert.doesNotMatch(tab.page.url(), /id=/);
  },

  async "budgets show what was spent in their window, the fullest first, and alerts can be changed"(tab, world) {
    const [answer] = await Promise.all([tab.page.waitForResponse(/admin\/budgets/), tab.open("budgets")]);
    const { starts_at } = (await answer.json()).data.find(({ scope }) => scope === "workspace");
    const row = (await tab.table("Budgets")).find((row) => row.Limit === "$500.00");
    assert.equal(nusd(row.Spent), costOf(await receiptsOf(world, `&workspace=default&since=${starts_at}`)));
    await tab.inspect("budgets");
    for (let n = 0; n < 20; n++)
      await admin(world, "POST", "teams", { id: `roomy-${n}`, budget: { daily_usd: n < 19 ? 1 : 0 } });
    await tab.press("r");
    const shown = await tab.table("Budgets");
    assert.deepEqual([shown.length, shown[0].Budget], [20, "roomy-19team in default"]);
    await tab.click("Show more");
    const used = (await tab.table("Budgets")).map((each) => parseFloat(each.Used));
    assert.deepEqual(
      [used.length, used],
      [(await admin(world, "GET", "budgets")).data.length, used.toSorted((a, b) => b - a)],
    );
    await admin(world, "POST", "workspaces", { id: "alerted" });
    await tab.go("Alerts");
    await tab.click("Edit", tab.row("alerted"));
    await tab.submit({ "Threshold (%)": "65", "Also send alerts about single people": false }, "Save");
    const { alerts } = await admin(world, "GET", "workspaces/alerted");
    assert.deepEqual([alerts.threshold_percent, alerts.people], [65, false]);
  },

  async "a balance keeps digits that a float would lose"(tab, world) {
    await tab.open("balances");
    for (const [button, amount] of [
      ["Deposit", "123456789.123456789"],
      ["Credit back", "0.000000005"],
    ]) {
      await tab.click(button);
      await tab.submit({ "Amount (USD)": amount, Reference: button }, button);
    }
    await tab.sees("The balance is now $123,456,789.12");
    assert.equal(await tab.fact("Balance"), "$123,456,789.123456794");
    assert.equal((await admin(world, "GET", "workspaces/default/balance")).balance_usd, 123456789123456794n);
    await tab.inspect("balances");
  },

  async "what if: a model at half its price saves half of what it cost"(tab, world) {
    const receipts = await receiptsOf(world);
    await tab.open("what-if?ask=yaml&range=30d");
    const text = await tab.field("Configuration in YAML").inputValue();
    await tab.submit(
      { "Configuration in YAML": text.replace("input: 15, output: 75", "input: 7.5, output: 37.5") },
      "Replay",
    );
    assert.equal(nusd(await tab.fact("It cost")), costOf(receipts));
    const large = costOf(receipts.filter(({ execution }) => execution.model === "north/large"));
    assert.equal(nusd(await tab.fact("Difference")), -large / 2n);
    await tab.inspect("what-if");
  },
};
