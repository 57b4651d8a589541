// Times the searches of a real gateway over a week of receipts, and what watchers of the live stream cost its shard.
// Exits with 1 if a page or a histogram takes 300 ms or more.
//
// With --external-ids each receipt has such an id, and it only times lookups by those, which must take under 100 ms.
//
// usage: tools/tests/node bench/search.mjs BUILD [RECEIPTS] [--external-ids]
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MASTER_KEY } from "../tools/tests/e2e/support/harness.mjs";
import { openWeek } from "../tools/tests/e2e/support/week.mjs";

const LIMIT_MS = 300,
  LOOKUP_LIMIT_MS = 100,
  RUNS = 3,
  WATCH_S = 10;
const externalIds = process.argv.includes("--external-ids");
const [build, receipts = "10000000"] = process.argv.slice(2).filter((word) => !word.startsWith("--"));
const world = await openWeek(path.resolve(build), { receipts: Number(receipts), externalIds });

async function ask(target) {
  const response = await fetch(`${world.base}/admin/${target}`, { headers: { authorization: `Bearer ${MASTER_KEY}` } });
  assert.equal(response.status, 200, target);
  return response;
}

function processorMs(thread) {
  const tasks = `/proc/${world.gateway.child.pid}/task`,
    read = (id, file) => fs.readFileSync(`${tasks}/${id}/${file}`, "utf8");
  const found = fs.readdirSync(tasks).find((id) => read(id, "comm").startsWith(thread));
  return found ? parseInt(read(found, "schedstat")) / 1e6 : 0; // The reader starts with the first query.
}

async function waitForIndex() {
  let before;
  do {
    before = processorMs("store-writer");
    await sleep(3000);
  } while (processorMs("store-writer") - before > 1);
  console.log(`indexing: ${((1000 * before) / receipts).toFixed(2)} us of processor time a receipt`);
}

// The slowest run counts, and the first has no warm-up.
async function time(target) {
  let wallMs = 0,
    readerMs = 0,
    answer;
  for (let run = 0; run < RUNS; run++) {
    const used = processorMs("store-reader"),
      began = performance.now();
    answer = await (await ask(target)).json();
    wallMs = Math.max(wallMs, performance.now() - began);
    readerMs = Math.max(readerMs, processorMs("store-reader") - used);
  }
  return { answer, wallMs, text: `${wallMs.toFixed(0)} (${readerMs.toFixed(0)})` };
}

async function timeSearches() {
  const names = async (by) =>
    (await (await ask(`spend/breakdown?by=${by}&limit=65536`)).json()).data
      .filter(({ name }) => name)
      .sort((a, b) => b.requests - a.requests)
      .map(({ name }) => `${by}=${encodeURIComponent(name)}`);
  const filters = [
    "",
    "status=5xx",
    "status=418",
    "cache=semantic",
    "min_latency_ms=2000",
    "min_latency_ms=99999",
    "min_cost_usd=0.01",
    "min_cost_usd=99",
    `until=${Math.floor(Date.now() / 1000) - 6 * 86400}`,
    "workspace=research&team=search",
    "model=north/small&status=502&tag=job=nightly",
  ];
  for (const by of [
    "key",
    "workspace",
    "team",
    "user",
    "project",
    "endpoint",
    "model",
    "provider",
    "api",
    "tag",
    "cache",
    "fallback",
    "status",
  ]) {
    const found = await names(by);
    filters.push(...new Set([found[0], found.at(-1)]), ...(/cache|fallback|status/.test(by) ? [] : [`${by}=absent`]));
  }
  console.log(
    "\nms on the clock (ms of the reader's processor time)\n\n| filter | matches | first page | histogram |\n|---|---:|---:|---:|",
  );
  for (const filter of filters) {
    const page = await time(`receipts?${filter}`),
      histogram = await time(`receipts/histogram?${filter}`);
    console.log(
      `| ${filter} | ${histogram.answer.data.reduce((sum, row) => sum + row.requests, 0)} | ${page.text} | ${histogram.text} |`,
    );
    if (Math.max(page.wallMs, histogram.wallMs) >= LIMIT_MS) process.exitCode = 1;
  }
  for (const query of ["by=model&then=day", "by=key&then=tag", "by=user&then=model"])
    console.log(`breakdown ${query}: ${(await time(`spend/breakdown?${query}`)).text}`);
  for (const query of ["by=model", "by=hour&time_zone=Europe/Berlin", "by=user"])
    console.log(`latency ${query}: ${(await time(`receipts/latency?${query}`)).text}`);
}

// The last number is no receipt's.
async function timeLookups() {
  for (const number of [0, Math.floor(receipts / 2), receipts - 1, Number(receipts)]) {
    const { answer, wallMs, text } = await time(`receipts?external_id=trace-${String(number).padStart(26, "0")}`);
    assert.equal(answer.data.length, number < receipts ? 1 : 0);
    console.log(`external id of receipt ${number}: ${text} ms on the clock (of the reader's processor time)`);
    if (wallMs >= LOOKUP_LIMIT_MS) process.exitCode = 1;
  }
}

// One key asks for as much as its rate allows, in the names of its users. Then another holder opens their page.
async function timeHolders() {
  const own = async (key, target, headers) => {
    const response = await fetch(`${world.base}/v1/me/${target}`, {
      headers: { authorization: `Bearer ${world.keys[key]}`, ...headers },
    });
    await response.text();
    return response.status;
  };
  const page = async () => {
    const used = processorMs("store-reader");
    assert.deepEqual(
      await Promise.all(["spend", "spend?by=day", "calls"].map((target) => own("lab", target))),
      [200, 200, 200],
    );
    return (processorMs("store-reader") - used).toFixed(0);
  };
  await page();
  const aloneMs = await page();
  const busy = Array.from({ length: 196 }, (_, i) => own("web", "spend?by=hour", { "x-user": `user-${i % 7}` }));
  await Promise.race(busy);
  console.log(
    `a holder's page waits for ${aloneMs} ms of the reader's processor time alone, and for ${await page()} ms beside a busy key`,
  );
  console.log(
    `of that key's ${busy.length} requests, ${(await Promise.all(busy)).filter((status) => status === 200).length} were served`,
  );
}

async function timeWatchers(count) {
  const streams = await Promise.all(Array.from({ length: count }, async () => (await ask("live")).body.getReader()));
  const reading = streams.map(async (stream) => {
    while (!(await stream.read()).done);
  });
  await sleep(5000);
  const before = processorMs("shard");
  await sleep(1000 * WATCH_S);
  console.log(
    `${count} watchers: the shard works ${((processorMs("shard") - before) / WATCH_S).toFixed(2)} ms a second`,
  );
  await Promise.all([...streams.map((stream) => stream.cancel()), ...reading]);
}

try {
  await waitForIndex();
  if (externalIds) {
    await timeLookups();
  } else {
    await timeSearches();
    await timeHolders();
    for (const count of [0, 1, 100]) await timeWatchers(count);
  }
} finally {
  await world.close();
}
