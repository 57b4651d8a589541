// Drives the dashboard in the Chromium of PATH as a user does: by the names of buttons, fields and tables.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { MASTER_KEY, eventually } from "../support/harness.mjs";

const PATIENCE_MS = Number(process.env.E2E_TIMEOUT_MS ?? 120000) / 2;
const DESKTOP = { width: 1280, height: 860 };
const PHONE = { width: 390, height: 844 };
const WIDE = { width: 1440, height: 900 };
// Each look takes a run of axe-core, so an ordinary run tries each size with one theme.
const LOOKS = process.env.ALL_LOOKS
  ? [
      [WIDE, "light"],
      [WIDE, "dark"],
      [PHONE, "light"],
      [PHONE, "dark"],
    ]
  : [
      [DESKTOP, "light"],
      [PHONE, "dark"],
    ];
// The browser asks no host but the gateway.
const FLAGS = [
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-proxy-server",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
];

export const API = /\/admin\/|\/v1\/me\b/; // the admins' and the holders'

export async function launch() {
  // The shell has the same engine, and takes less time because it draws no toolbar for each window.
  const inPath = (program) => process.env.PATH.split(":").map((folder) => path.join(folder, program));
  const executablePath = ["chromium-headless-shell", "chromium"].flatMap(inPath).find((file) => fs.existsSync(file));
  assert.ok(executablePath, "neither chromium-headless-shell nor chromium is in PATH");
  // Imported here, since main.mjs also loads this file when it runs other tests.
  const { chromium } = await import("playwright-core");
  return chromium.launch({ executablePath, args: FLAGS });
}

// Nano-USD from the page's "$1,234.5" or the API's 1234.5, without the dashboard's own code.
export function nusd(text) {
  const [whole, fraction = ""] = text.replace(/[$,]/g, "").split(".");
  return BigInt(whole + fraction.padEnd(9, "0"));
}

export async function admin({ base }, method, target, body) {
  const headers = { authorization: `Bearer ${MASTER_KEY}`, "content-type": "application/json", connection: "close" };
  const response = await fetch(`${base}/admin/${target}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${target}: ${text}`);
  const parse = (json) =>
    JSON.parse(json, (name, value, { source }) =>
      name.endsWith("_usd") && typeof value === "number" ? nusd(source) : value,
    );
  return target.includes("format=jsonl") ? text.split("\n").filter(Boolean).map(parse) : parse(text);
}

// Runs in the page. An amount counts with the exact figure of its title.
function exactTexts(elements) {
  return [elements].flat().map((element) => {
    const copy = element.cloneNode(true);
    for (const amount of copy.querySelectorAll(".money")) amount.textContent = amount.title;
    return copy.textContent;
  });
}

export class Tab {
  problems = [];
  expected = [];

  constructor(page, world) {
    Object.assign(this, { page, world });
    // What can be clicked: the uppermost dialog, or else the page.
    this.top = page.locator("main, dialog[open]").last();
    page.setDefaultTimeout(PATIENCE_MS);
    // Chromium reports each violation of the CSP as an error in the console.
    page.on(
      "console",
      (message) => message.type() === "error" && this.problems.push(`${message.text()} ${message.location().url}`),
    );
    page.on("pageerror", (error) => this.problems.push(error.stack));
  }

  // Chromium also logs each refused request, so a test names those that it provokes.
  expectFailure(pattern) {
    this.expected.push(new RegExp(`^Failed to load resource.*${pattern}`));
  }

  idle = () => this.page.locator("body:has(h1):not(:has([aria-busy=true]))").waitFor({ state: "attached" });
  sees = (text) => this.page.getByText(text).first().waitFor();
  card = (name) => this.top.locator(`section[aria-label=${JSON.stringify(name)}]`);
  row = (text) => this.top.locator("tbody tr", { hasText: text });
  field = (label, within = this.top) =>
    within.getByLabel(label, { exact: true }).and(within.locator("input, select, textarea"));
  fact = (label, within = this.top) =>
    within
      .locator(`dt:text-is("${label}") + dd`)
      .evaluate(exactTexts)
      .then(([text]) => text);
  texts = (locator) => locator.evaluateAll(exactTexts);
  code = (within = this.top) => within.locator(".code pre").first().textContent();
  title = () => this.page.locator("h1").textContent();

  async open(name, key = MASTER_KEY) {
    await this.page.goto(`${this.world.base}/ui/${name}`);
    if (key) await this.signIn(key);
    await this.idle();
  }

  signIn = (key) => this.submit({ "Master key or admin token": key }, "Sign in");

  // The titles of the pages that the menu offers, by its entries.
  menu = () => this.page.locator("nav a").evaluateAll((links) => links.map((link) => link.title.split(", ")));

  // Goes to a page through the menu, and through its entry's tabs.
  async go(title) {
    const tab = this.page.locator(".tabs").getByText(title, { exact: true });
    await this.page.locator("nav").waitFor({ state: "attached" });
    const menu = await this.menu();
    const entry = menu.findIndex((titles) => titles.includes(title));
    assert.ok(entry >= 0, `the menu does not offer ${title}`);
    const first = menu[entry][0] === title;
    if (first || !(await tab.count())) await this.page.locator("nav a").nth(entry).click();
    if (!first) await tab.click();
    await this.idle();
  }

  async click(name, within = this.top) {
    await within.getByRole("button", { name, exact: true }).first().click();
    await this.idle();
  }

  // Clicks an item of the menu of what cannot be undone.
  async choose(name, within) {
    await this.click("More", within);
    await this.click(name, within);
  }

  // The second click comes when the page has done all for the first, and must not add to `writes.count`.
  async doubleClick(button, writes = { count: 0 }) {
    const label = await button.textContent();
    await button.click();
    // What the click has opened may send a request by itself. Preact starts that in a task after the next frame.
    await this.page.evaluate(() => new Promise((done) => globalThis.requestAnimationFrame(() => setTimeout(done))));
    await this.idle();
    const before = writes.count;
    await this.page.mouse.down({ clickCount: 2 });
    await this.page.mouse.up({ clickCount: 2 });
    await this.idle();
    assert.equal(writes.count, before, `the second click on ${label} has sent something`);
  }

  // Shows the repeats of each error on Requests.
  async unfold() {
    const folded = this.top.locator(".repeats");
    while (await folded.count()) await folded.first().click();
  }

  async reload() {
    await this.page.reload();
    await this.idle();
  }

  // Each GET of the API fails, until the function that this returns is called.
  async failReads({ afterWrite = false } = {}) {
    let fails = !afterWrite;
    function answer(route) {
      const reads = route.request().method() === "GET";
      fails ||= !reads;
      return fails && reads ? route.fulfill({ status: 503, body: "" }) : route.fallback();
    }
    this.expectFailure("503");
    await this.page.route(API, answer);
    return () => this.page.unroute(API, answer);
  }

  async press(...keys) {
    for (const key of keys) await this.page.keyboard.press(key);
    await this.idle();
  }

  // A boolean sets a checkbox, and a list of one chooses an option.
  async fill(values, within) {
    for (const [label, value] of Object.entries(values)) {
      const field = this.field(label, within);
      const fold = field.locator("xpath=ancestor::details[not(@open)]/summary");
      if (await fold.count()) await fold.click();
      if (typeof value === "boolean") await field.setChecked(value);
      else await (Array.isArray(value) ? field.selectOption(value) : field.fill(value));
    }
    await this.idle();
  }

  async submit(values, button) {
    await this.fill(values);
    await this.click(button);
  }

  // The rows, as texts by the titles of their columns.
  table(label) {
    return this.top.locator(`table[aria-label="${label}"]`).evaluate((shown) => {
      const table = shown.cloneNode(true);
      for (const amount of table.querySelectorAll(".money")) amount.textContent = amount.title;
      const [titles, ...rows] = [...table.rows].map((row) => [...row.cells].map((cell) => cell.textContent.trim()));
      return rows.map((cells) => Object.fromEntries(cells.map((text, index) => [titles[index], text])));
    });
  }

  // For what the page learns by itself, without a click.
  async comesTo(read, wanted) {
    let last;
    await eventually(async () => isDeepStrictEqual((last = await read()), wanted), "the value", PATIENCE_MS).catch(() =>
      assert.deepEqual(last, wanted),
    );
  }

  async exportCsv() {
    const [download] = await Promise.all([this.page.waitForEvent("download"), this.click("Export CSV")]);
    return fs.readFileSync(await download.path(), "utf8");
  }

  async #look(name, viewport, colorScheme) {
    const { page } = this;
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    const found = await page.locator("html").evaluate(async (html) => {
      const { violations } = await globalThis.axe.run({ preload: false, resultTypes: ["violations"] });
      const overflows = [html, ...html.querySelectorAll("dialog, .table")].filter(
        (box) => box.scrollWidth > box.clientWidth,
      );
      return [
        ...violations.map(({ id, nodes: [node] }) => `${id}: ${node.html} ${node.failureSummary}`),
        ...overflows.map((box) => `${box.querySelector(":scope > table")?.ariaLabel ?? box.tagName} is too wide`),
      ];
    });
    this.problems.push(...found.map((problem) => `${name}, ${viewport.width}, ${colorScheme}: ${problem}`));
    await page.screenshot({
      path: `${this.world.build}/screenshots/${name}-${viewport.width}-${colorScheme}.png`,
      caret: "initial",
    });
  }

  // Runs axe-core and keeps a screenshot in each of the looks.
  async inspect(name) {
    if (await this.page.evaluate(() => !globalThis.axe))
      await this.page.evaluate((await import("axe-core")).default.source);
    await this.page.evaluate("scrollTo(0, 0)");
    for (const [viewport, colorScheme] of LOOKS) await this.#look(name, viewport, colorScheme);
    await this.page.setViewportSize(DESKTOP);
  }
}

// Each test gets a new tab, which is signed out, and fails on anything in its console.
export function browserSuite(name, openWorld, tests) {
  async function open(build) {
    const world = await openWorld(build);
    const browser = await launch();
    const context = await browser.newContext({ viewport: DESKTOP, timezoneId: "Asia/Kolkata" });
    return { world, context, close: () => browser.close().finally(() => world.close()) };
  }

  const inTab =
    (test) =>
    async ({ world, context }) => {
      const tab = new Tab(await context.newPage(), world);
      try {
        await test(tab, world);
        assert.deepEqual(
          tab.problems.filter((problem) => !tab.expected.some((pattern) => pattern.test(problem))),
          [],
        );
      } catch (error) {
        error.stack += `\nconsole: ${tab.problems.join("\n")}\nalerts: ${await tab.page.getByRole("alert").allTextContents()}`;
        throw error;
      } finally {
        for (const page of context.pages()) await page.close();
      }
    };
  return {
    name: `dashboard, ${name}`,
    open,
    tests: Object.fromEntries(Object.entries(tests).map(([what, test]) => [what, inTab(test)])),
  };
}
