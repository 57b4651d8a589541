// Opens each page of the dashboard in Chromium, as an owner and as a team's admin of the company in company.mjs, and times it
// until all its data shows. Exits with 1 if a page takes a second or more. It leaves screenshots in BUILD/screenshots.
// With PAGES=keys,people it opens only those, and lists their requests.
//
// usage: tools/tests/node bench/dashboard.mjs BUILD [RECEIPTS]
import fs from "node:fs";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Tab, launch } from "../tools/tests/e2e/dashboard/browser.mjs";
import { MASTER_KEY } from "../tools/tests/e2e/support/harness.mjs";
import { openCompany } from "./company.mjs";

const LIMIT_MS = 1000,
  QUIET_MS = 250,
  REPORTS = ["runs", "recommendations", "what-if"]; // They read every receipt of their range.
const [build, receipts = "2000000"] = process.argv.slice(2);
const only = process.env.PAGES?.split(",");
const world = await openCompany(path.resolve(build), Number(receipts));
const browser = await launch();
const devtools = await browser.newBrowserCDPSession();

function gatewayMs() {
  const tasks = `/proc/${world.gateway.child.pid}/task`;
  return fs
    .readdirSync(tasks)
    .reduce((sum, id) => sum + parseInt(fs.readFileSync(`${tasks}/${id}/schedstat`)) / 1e6, 0);
}

async function browserMs() {
  const { processInfo } = await devtools.send("SystemInfo.getProcessInfo");
  return processInfo.reduce((sum, { cpuTime }) => sum + 1000 * cpuTime, 0);
}

// A new store is indexed and compacted first.
async function waitForRest() {
  let before;
  do {
    before = gatewayMs();
    await sleep(2000);
  } while (gatewayMs() - before > 40);
}

// Runs in the page. It gets the gateway's date, and notes when the last busy part of it has been drawn.
function watchPage(offsetMs) {
  const { Date: RealDate, MutationObserver, document, requestAnimationFrame } = globalThis;
  const now = () => RealDate.now() + offsetMs;
  globalThis.Date = new Proxy(RealDate, {
    construct: (_, values) => new RealDate(...(values.length ? values : [now()])),
    get: (_, name) => (name === "now" ? now : RealDate[name]),
  });
  let wasBusy = true;
  new MutationObserver(() => {
    const isBusy = !document.querySelector("h1") || !!document.querySelector("[aria-busy=true]");
    if (wasBusy && !isBusy) requestAnimationFrame(() => setTimeout(() => (globalThis.shownMs = performance.now())));
    wasBusy = isBusy;
  }).observe(document, { subtree: true, childList: true, attributeFilter: ["aria-busy"] });
  performance.setResourceTimingBufferSize(10000);
}

// One part of a page may start to load when another has ended.
async function shownMs(tab) {
  for (let last; ;) {
    await tab.idle();
    const now = await tab.page.evaluate("globalThis.shownMs");
    if (now && now === last) return now;
    last = now;
    await sleep(QUIET_MS);
  }
}

async function time(tab, address) {
  await tab.page.goto("about:blank");
  const before = [gatewayMs(), await browserMs()];
  await tab.page.goto(`${world.base}/ui/${address}`);
  const wallMs = await shownMs(tab);
  const used = [gatewayMs() - before[0], (await browserMs()) - before[1]];
  const entries = await tab.page.evaluate(() => performance.getEntriesByType("resource").map((each) => each.toJSON()));
  return { wallMs, used, requests: entries.filter(({ name }) => name.includes("/admin/")) };
}

const addressesIn = (tab, selector) =>
  tab.page.locator(selector).evaluateAll((links) => links.map(({ href }) => href.split("/ui/")[1]));

// Each page is timed at its first opening. Its tabs lead to further ones.
async function timePages(role, secret) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, timezoneId: "Europe/Berlin" });
  await context.addInitScript(watchPage, world.offsetMs);
  const tab = new Tab(await context.newPage(), world);
  await tab.open("tokens", secret);
  const { key, team, person } = world.example;
  const details = [`key?id=${key}`, `team?workspace=default&id=${team}`, `person?workspace=default&user=${person}`];
  const addresses = new Set(only ?? [...(await addressesIn(tab, "nav a")), ...details]);
  for (const address of addresses) {
    const [name] = address.split("?");
    if (REPORTS.includes(name)) continue;
    const { wallMs, used, requests } = await time(
      tab,
      only ? (details.find((each) => each.startsWith(`${name}?`)) ?? name) : address,
    );
    const kilobytes = requests.reduce((sum, { decodedBodySize }) => sum + decodedBodySize, 0) / 1000;
    const figures = [wallMs, ...used, requests.length, kilobytes].map((figure) => figure.toFixed(0));
    console.log(`| ${[name, role, ...figures].join(" | ")} |`);
    if (wallMs >= LIMIT_MS || tab.problems.length) process.exitCode = 1;
    for (const problem of tab.problems.splice(0)) console.error(problem);
    for (const { startTime, duration, name: url } of only ? requests : [])
      console.error(
        `    at ${startTime.toFixed(0)} for ${duration.toFixed(0)} ms: ${url.slice(world.base.length, 200)}`,
      );
    await tab.page.screenshot({ path: `${build}/screenshots/company-${role}-${name}.png`, caret: "initial" });
    for (const further of only ? [] : await addressesIn(tab, ".tabs a")) addresses.add(further);
  }
  await context.close();
}

try {
  await waitForRest();
  console.log(
    "| Page | As | ms | Gateway's CPU, ms | Browser's CPU, ms | Requests | kB |\n|---|---|--:|--:|--:|--:|--:|",
  );
  await timePages("owner", MASTER_KEY);
  await timePages("lead", world.leadToken);
} finally {
  await browser.close();
  await world.close();
}
