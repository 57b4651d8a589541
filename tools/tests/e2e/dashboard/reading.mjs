// Reading the past: percentiles and causes, ranges and time zones, amounts, and names among many keys.
import assert from "node:assert/strict";
import { chat, post } from "../support/harness.mjs";
import { admin, nusd } from "./browser.mjs";

const AHEAD_MS = 5.5 * 3600e3; // of the tests' browser
const receiptsOf = (world, filter = "") => admin(world, "GET", `receipts?format=jsonl${filter}`);
const number = (value) => value.toLocaleString("en-US");
const shownMs = (text) => parseFloat(text) * { ms: 1, s: 1000 }[text.split(" ")[1]];
const address = (tab) => Object.fromEntries(new URL(tab.page.url()).searchParams);

export const reading = {
  async "latency: the percentiles and errors of each key are those of its receipts, and a cause leads to its calls"(
    tab,
    world,
  ) {
    const receipts = await receiptsOf(world),
      { data: keys } = await admin(world, "GET", "keys");
    await tab.open("latency");
    await tab.inspect("latency");
    await tab.click("30d");
    await tab.fill({ "Group by": ["key"] });
    const rows = await tab.table("Latencies");
    assert.equal(rows.length, 4);
    for (const row of rows) {
      const own = receipts.filter(({ key_id }) => key_id === keys.find(({ name }) => name === row.Key).id);
      const times = own
        .filter(({ status }) => status < 400)
        .map(({ execution }) => execution.latency_ms)
        .sort((a, b) => a - b);
      const exact = times[Math.ceil(times.length * 0.95) - 1];
      assert.ok(Math.abs(shownMs(row["Latency p95"]) - exact) <= 0.021 * exact, `${row["Latency p95"]} for ${exact}`); // three digits add 0.5 %
      assert.equal(row.Requests, number(own.length));
      assert.ok(Math.abs(parseFloat(row.Errors) - 100 * (1 - times.length / own.length)) <= 0.05, row.Errors);
    }
    const failed = receipts.filter(({ error }) => error?.code === "model_not_found");
    await tab.top.getByRole("link", { name: "Model not found" }).click();
    await tab.sees(`${number(failed.length)} in all`);
    assert.equal((await tab.table("Receipts"))[0].Error, `Model not found${failed[0].error.message}`);
    await tab.inspect("failed");
  },

  async "a month and a free range begin at the zone's midnight, or at that of UTC"(tab, world) {
    const receipts = await receiptsOf(world),
      clock = (receipt, aheadMs) => new Date(Date.parse(receipt.timestamp) + aheadMs).toISOString();
    const count = (aheadMs, prefix) =>
      number(receipts.filter((receipt) => clock(receipt, aheadMs).startsWith(prefix)).length);
    const month = clock(receipts.at(-1), AHEAD_MS).slice(0, 7),
      day = clock(receipts[1500], AHEAD_MS).slice(0, 10);
    await tab.open("cost?by=day");
    const [asked] = await Promise.all([
      tab.page.waitForRequest(/by=day.*Calcutta|by=day.*Kolkata/),
      tab.fill({ Month: [month] }),
    ]);
    assert.equal(Date.parse(new URL(asked.url()).searchParams.get("since")), Date.parse(month) - AHEAD_MS);
    assert.equal(await tab.fact("Requests"), count(AHEAD_MS, month));
    await tab.click("Custom");
    await tab.submit({ "From (local)": `${day}T00:00`, "Before (local)": "2000-01-01T00:00" }, "Apply");
    await tab.sees("has to begin before it ends");
    await tab.inspect("range");
    await tab.submit({ "Before (local)": new Date(Date.parse(day) + 86400e3).toISOString().slice(0, 16) }, "Apply");
    assert.deepEqual(
      (await tab.table("Breakdown")).map((row) => [row.Day, row.Requests]),
      [[day, count(AHEAD_MS, day)]],
    );
    await tab.inspect("cost-range");
    await tab.click("30d");
    await tab.click("Use UTC");
    assert.equal((await tab.table("Breakdown")).find((row) => row.Day === day).Requests, count(0, day));
    await tab.go("Requests");
    assert.equal((await tab.table("Receipts"))[0]["Time (UTC)"], clock(receipts[0], 0).slice(0, 19).replace("T", " "));
    await tab.click("Use UTC");
  },

  async "a URL and the free range take yesterday, a day and a month, and an end includes them"(tab, world) {
    const dayOf = (ms) => new Date(ms + AHEAD_MS).toISOString().slice(0, 10),
      days = (await receiptsOf(world)).map(({ timestamp }) => dayOf(Date.parse(timestamp)));
    const count = (first, last) => number(days.filter((day) => day >= first && day <= last).length);
    const [first, last, month] = [days[2000], days[1000], days[2000].slice(0, 7)];
    const expectRequests = (expected) => tab.comesTo(() => tab.fact("Requests"), expected);
    await tab.open("cost?by=day");
    await tab.click("Custom");
    await tab.submit({ "Or a whole day or month": "2026-02-30" }, "Apply");
    await tab.sees("is no day or month");
    await tab.submit({ "Or a whole day or month": first }, "Apply");
    await expectRequests(count(first, first));
    for (const [query, expected] of [
      [`since=${first}&until=${last}`, count(first, last)],
      [`since=${first.replaceAll("-", "")}&until=today`, count(first, "9")],
      [`since=${month}&until=${month}`, count(month, `${month}-31`)],
      [`range=${last}`, count(last, last)],
    ]) {
      await tab.open(`cost?by=day&${query}`, null);
      await expectRequests(expected);
    }
    for (const page of ["cost", "audit"]) {
      const yesterday = () => Date.parse(dayOf(Date.now())) - AHEAD_MS - 86400e3,
        before = yesterday(); // midnight may pass
      const [asked] = await Promise.all([
        tab.page.waitForRequest(/admin.*since=.*until=/),
        tab.open(`${page}?since=yesterday&until=yesterday`, null),
      ]);
      const [since, until] = ["since", "until"].map((name) => Date.parse(new URL(asked.url()).searchParams.get(name)));
      assert.ok([before, yesterday()].includes(since) && until === since + 86400e3, asked.url());
    }
  },

  async "a replay tells its range in the zone in which it was chosen"(tab) {
    await tab.open("what-if?ask=yaml");
    await tab.click("7d");
    await tab.click("Replay");
    await tab.sees(/receipts between \S+ 00:00:00 and .* local time\./);
    await tab.click("Use UTC");
    await tab.click("Replay");
    await tab.sees(/receipts between \S+ 00:00:00 and .* UTC\./);
    await tab.click("Use UTC");
  },

  async "a host without the browser's zone gives UTC"(tab) {
    tab.expectFailure("400");
    await tab.page.route(/time_zone=/, (route) =>
      route.continue({ url: route.request().url().replace("Asia", "Mars") }),
    );
    await tab.open("cost?by=day");
    await tab.sees("Days are in UTC.");
    await tab.sees("does not know the time zone");
    await tab.row("$").first().waitFor();
  },

  async "an amount shows cents, and its title every digit"(tab, world) {
    await tab.open("cost?range=30d");
    const amount = tab.top.locator(".tiles .money").first(),
      { total } = await admin(world, "GET", "spend");
    assert.match(await amount.textContent(), /^\$[\d,]+\.\d\d$/);
    assert.deepEqual(
      [nusd(await amount.textContent()), nusd(await amount.getAttribute("title"))],
      [((total.spend_usd + 5000000n) / 10000000n) * 10000000n, total.spend_usd],
    );
  },

  async "a key beyond the first thousand is found by its name, and named on each page"(tab, world) {
    const { text, version } = await admin(world, "GET", "config");
    const more = Array.from({ length: 1500 }, (_, n) => `  - { name: many${n}, secret: one-of-many-keys-${n} }\n`).join(
      "",
    );
    await admin(world, "PUT", "config", { text: text.replace(/^keys:\n/m, `$&${more}`), version });
    const { next_cursor } = await admin(world, "GET", "keys?limit=1000");
    const { id, name } = (await admin(world, "GET", `keys?cursor=${next_cursor}`)).data.find((key) =>
      /^many\d{4}$/.test(key.name),
    );
    await admin(world, "POST", "connections", { name: "our own", provider: "north", api_key: "upstream-secret" });
    await (
      await post(world, "/v1/chat/completions", chat("north/large"), { key: `one-of-many-keys-${name.slice(4)}` })
    ).text();
    await admin(world, "PATCH", `keys/${id}`, { disabled: true });

    await tab.open("keys");
    await tab.fill({ Search: name.toUpperCase() });
    assert.deepEqual(
      (await tab.table("Keys")).map((row) => row.Status),
      ["disabled"],
    );
    await tab.go("Audit");
    assert.equal((await tab.table("Audit"))[0].Object, name + id);
    await tab.inspect("audit-names");
    await tab.go("Requests");
    await tab.click("More filters");
    for (const [typed, hint] of [
      ["many1", null],
      ["many", "Several keys match"],
      ["nobody", "No key matches"],
      [name, null],
    ]) {
      await tab.fill({ Key: typed });
      await tab.press("Enter");
      if (hint) await tab.sees(hint);
    }
    await tab.comesTo(() => address(tab).key, id);
    await tab.page.reload();
    await tab.idle();
    assert.deepEqual(
      [await tab.field("Key").inputValue(), (await tab.table("Receipts")).map((row) => row.Key)],
      [name, [name]],
    );
    await tab.top.locator("tbody a").first().click();
    await tab.comesTo(() => tab.fact("Credential"), "our own");
    await tab.open(`cost?by=key&key=${id}`, null);
    assert.deepEqual(
      (await tab.table("Breakdown")).map((row) => row.Key),
      [name],
    );
    assert.match(await tab.exportCsv(), new RegExp(`"${id}",.*,"${name}"`));
  },
};
