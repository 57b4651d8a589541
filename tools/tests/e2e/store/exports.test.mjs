// Receipts and spend as they leave the store: the order of lists, exports as CSV and JSON lines, and the live stream.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { KEY, MASTER_KEY, OTHER_KEY, eventually, run } from "../support/harness.mjs";
import { startOn, watchedSuite } from "../support/watched.mjs";

const TWO_WORKSPACES = `  - { name: other, secret: ${OTHER_KEY}, workspace: brief }
workspaces: [{ id: default, retention: { receipts_days: 3650 } }, { id: brief, retention: { receipts_days: 1 } }]`;
const READ_CSV =
  "import csv, json; print(json.dumps(list(csv.DictReader(open(0, newline='', encoding='utf-8'), strict=True))))";

const ids = (receipts) => receipts.map(({ request_id }) => request_id);
const download = async (world, target) =>
  (await fetch(world.base + target, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).text();
const lines = async (world, target) =>
  (await download(world, target))
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));
const csv = async (world, target) =>
  JSON.parse(execFileSync("python3", ["-c", READ_CSV], { input: await download(world, target), maxBuffer: 1 << 26 }));

async function pages(world, target) {
  const all = [];
  for (let cursor = "0"; cursor;) {
    const page = await world.get(`${target}&cursor=${cursor}`);
    all.push(...page.data);
    cursor = page.next_cursor;
  }
  return all;
}

async function follow(world, query = "", headers = {}) {
  const answer = await fetch(`${world.base}/admin/receipts/stream${query}`, {
    headers: { authorization: `Bearer ${MASTER_KEY}`, ...headers },
  });
  assert.match(answer.headers.get("content-type"), /^text\/event-stream/);
  let text = "";
  const ended = answer.body.pipeTo(new WritableStream({ write: (bytes) => void (text += Buffer.from(bytes)) })).then(
    () => "whole",
    () => "broken",
  );
  return {
    ended,
    events: () =>
      [...text.matchAll(/^id: (\d+)\ndata: (.*)\n\n/gm)].map(([, id, data]) => ({ id, ...JSON.parse(data) })),
  };
}

const lists = watchedSuite("lists", {
  async "receipts are in the order of their timestamps, across pages, and filters keep fractions of a second"(world) {
    await world.start(world.settings("", { shards: 1 }));
    const calls = [];
    for (let i = 1; i <= 3; i++) {
      calls.unshift(world.call("held"));
      await eventually(() => world.held.length === i, "the call is held");
      calls.unshift(await world.call("ok"));
    }
    for (const i of [1, 3, 5]) {
      world.held.pop()();
      calls[i] = await calls[i];
    }
    const expected = calls.map(({ id }) => id),
      { key_id, timestamp } = await world.receipt(calls[2]);
    for (const query of ["limit=100", "limit=1", `limit=4&key=${key_id}`])
      assert.deepEqual(ids(await pages(world, `/admin/receipts?${query}`)), expected);
    for (const time of [timestamp, `${Math.floor(Date.parse(timestamp) / 1000)}${timestamp.slice(19, -1)}`]) {
      assert.deepEqual(ids(await pages(world, `/admin/receipts?since=${time}`)), expected.slice(0, 3));
      assert.deepEqual(ids(await pages(world, `/admin/receipts?until=${time}`)), expected.slice(3));
    }
  },

  async "a receipt is called expired although another workspace keeps its own longer, and a cursor outlives it"(world) {
    await startOn(world, "2027-03-01", world.settings(TWO_WORKSPACES, { shards: 1 }));
    const older = await world.call("ok"),
      brief = await world.call("ok", {}, {}, OTHER_KEY);
    await world.call("ok");
    const { next_cursor } = await world.get("/admin/receipts?limit=1");
    await startOn(world, "2027-03-09", world.settings(TWO_WORKSPACES));
    assert.equal((await world.ask("POST", "/admin/retention/sweep?confirm_date=2027-03-09")).status, 200);
    for (const page of ["", "/explain"])
      assert.equal((await world.get(`/admin/receipts/${brief.id}${page}`)).error.code, "receipt_expired");
    assert.equal(ids((await world.get(`/admin/receipts?cursor=${next_cursor}`)).data).at(-1), older.id);
  },

  async "a tag that a call names twice counts once"(world) {
    await world.start(world.settings());
    const { secret } = await (
      await fetch(`${world.base}/admin/keys`, {
        method: "POST",
        body: JSON.stringify({ name: "tagged", tags: { a: "1" } }),
        headers: { authorization: `Bearer ${MASTER_KEY}`, "content-type": "application/json" },
      })
    ).json();
    await world.call("ok", {}, { authorization: `Bearer ${secret}`, "x-gateway-tags": "a=1,b=2, b = 2,c=2" });
    for (const target of ["spend", "spend/breakdown"])
      assert.deepEqual(
        (await world.get(`/admin/${target}?by=tag`)).data.map((row) => row.spend_usd),
        [0.00002, 0.00002, 0.00002],
      );
  },

  async "the total by tag counts each tagged call once"(world) {
    await world.start(world.settings());
    for (const tags of ["a=1,b=2,c=3", "a=1"]) await world.call("ok", {}, { "x-gateway-tags": tags });
    await world.call("ok");
    for (const range of ["", "&from=2020-01-01"]) {
      const { total } = await world.get(`/admin/spend?by=tag${range}`);
      assert.deepEqual(
        [total.requests, total.prompt_tokens, total.completion_tokens, total.spend_usd],
        [2, 20, 10, 0.00004],
      );
    }
    await world.stop();
    assert.match((await run(`${world.build}/tollgate`, ["check", "--receipts", "-d", world.data])).stdout, /: sound/);
  },
});

const exported = watchedSuite("exports", {
  async "an export of many pieces has every receipt once, and a client may leave in the middle"(world) {
    fs.mkdirSync(world.data);
    assert.equal(
      (
        await run(`${world.build}/lookup`, [
          "--dir",
          world.data,
          "--receipts",
          "5000",
          "--lookups",
          "1",
          "--per-second",
          "3000",
        ])
      ).code,
      0,
    );
    await startOn(world, "2026-01-02", world.settings(TWO_WORKSPACES));
    const listed = await pages(world, "/admin/receipts?limit=1000");
    assert.equal(new Set(ids(listed)).size, await world.metric("tollgate_store_receipts_total"));
    assert.deepEqual(await lines(world, "/admin/receipts?format=jsonl"), listed);
    assert.deepEqual(
      (await csv(world, "/admin/receipts?format=csv&limit=1234")).map((row) => [
        row.request_id,
        row.timestamp,
        Number(row.total_usd),
      ]),
      listed.slice(0, 1234).map((one) => [one.request_id, one.timestamp, one.cost.total_usd]),
    );
    for (const target of [
      "/admin/receipts?format=jsonl",
      "/admin/receipts/stream",
      "/admin/receipts/stream?cursor=1",
    ]) {
      await (await fetch(world.base + target, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).body.cancel();
      assert.equal((await world.ask("HEAD", target)).status, 200);
    }
    await eventually(async () => (await world.metric("tollgate_requests_in_flight")) === 0, "they have ended");
    const replay = await follow(world, `?cursor=1&limit=${listed.length}`);
    await replay.ended;
    assert.deepEqual(ids(replay.events()).sort(), ids(listed).sort());
  },

  async "clients' text stays text, and filters and roles hold"(world) {
    await world.start(world.settings(TWO_WORKSPACES));
    const texts = ["=1+1", "+1", "-1", "@A1", "\t=1", " =1", 'a","b\r\nc é'];
    for (const [i, model] of texts.entries()) await world.call(model, {}, {}, i % 2 ? KEY : OTHER_KEY);
    assert.deepEqual(
      (await csv(world, "/admin/receipts?format=csv")).map((row) => row.requested_model).sort(),
      texts.map((text) => (text[0] === "a" ? text : `'${text}`)).sort(),
    );
    assert.deepEqual(
      (await csv(world, "/admin/receipts?format=csv&workspace=brief")).map((row) => row.workspace),
      Array(4).fill("brief"),
    );
    await world.call("ok", {}, { "x-gateway-tags": "job=@SUM(A1)" });
    assert.equal((await csv(world, "/admin/usage?by=tag"))[0].value, "'@SUM(A1)");
    const viewer = (await world.ask("POST", "/admin/tokens", { name: "v", role: "viewer" })).json.secret;
    for (const target of [
      "/admin/receipts?format=csv",
      "/admin/spend?format=csv",
      "/admin/usage",
      "/admin/receipts/stream",
    ])
      for (const [key, status] of [
        [KEY, 401],
        [null, 401],
        [viewer, 200],
      ])
        assert.equal((await world.ask("HEAD", target, undefined, key)).status, status);
    for (const target of [
      "receipts?format=xml",
      "receipts/stream?format=csv",
      "usage?format=json",
      "spend?format=csv&cursor=1",
      "usage?by=hosted",
    ])
      assert.equal((await world.get(`/admin/${target}`)).error.code, "invalid_query");
  },

  async "spend and usage agree with the pages of JSON, over all days and some"(world) {
    const days = ["2027-03-01", "2027-03-02", "2027-05-01"];
    for (const [index, day] of days.entries()) {
      await startOn(world, day, world.settings(TWO_WORKSPACES));
      for (let call = 0; call < 70; call++)
        await world.call(
          "ok",
          {},
          { "x-gateway-tags": Array.from({ length: 8 }, (_, tag) => `t${tag}=${call + 30 * index}`).join() },
        );
    }
    const sorted = (rows) => rows.map((row) => Object.values(row).join()).sort();
    for (const by of ["tag", "model", "day", "team"]) {
      for (const range of ["", `&from=${days[1]}`, `&to=${days[1]}`, "&from=2028-01-01"])
        assert.deepEqual(
          sorted(await lines(world, `/admin/spend?format=jsonl&by=${by}${range}`)),
          sorted(await pages(world, `/admin/spend?by=${by}${range}`)),
        );
      const daily = [];
      for (const day of days.slice(1))
        daily.push(
          ...(await pages(world, `/admin/spend?by=${by}&from=${day}&to=${day}`)).map((row) => ({
            day,
            ...row,
            unpriced_calls: 0,
          })),
        );
      const rows = await csv(world, `/admin/usage?by=${by}&from=${days[1]}`);
      assert.equal(rows.length, { tag: 1120, model: 2, day: 2, team: 0 }[by]);
      assert.deepEqual([Object.keys(rows[0] ?? {}), sorted(rows)], [Object.keys(daily[0] ?? {}), sorted(daily)]);
    }
  },
});

const stream = watchedSuite("stream of receipts", {
  async "it has each call that ends, ends with a drain, and resumes after the restart"(world) {
    await world.start(world.settings(TWO_WORKSPACES));
    await world.call("ok");
    const long = world.call("held");
    await eventually(() => world.held.length, "the call is held");
    const all = await follow(world),
      brief = await follow(world, "?workspace=brief");
    const other = await world.call("ok", {}, {}, OTHER_KEY);
    await eventually(() => all.events().length, "the first event");
    world.held[0]();
    await eventually(() => all.events().length === 2, "the second event");
    await world.start(world.settings());
    assert.deepEqual([await all.ended, await brief.ended], ["whole", "whole"]);
    assert.deepEqual([ids(all.events()), ids(brief.events())], [[other.id, (await long).id], [other.id]]);
    const later = await world.call("ok"),
      resumed = await follow(world, "?limit=2", { "last-event-id": all.events()[0].id });
    await resumed.ended;
    assert.deepEqual(ids(resumed.events()), [(await long).id, later.id]);
  },

  async "it ends with its admin token"(world) {
    await world.start(world.settings());
    const token = (await world.ask("POST", "/admin/tokens", { name: "v", role: "viewer" })).json;
    const followed = await follow(world, "", { authorization: `Bearer ${token.secret}` });
    await world.ask("DELETE", `/admin/tokens/${token.id}`);
    await world.call("ok");
    assert.deepEqual([await followed.ended, followed.events()], ["broken", []]);
  },
});

export const suites = [lists, exported, stream];
