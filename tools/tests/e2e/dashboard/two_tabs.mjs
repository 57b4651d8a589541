// Finds each form of a page that edits something, and has two tabs change one of its fields: in different parts, and in the same.
import assert from "node:assert/strict";
import { Tab } from "./browser.mjs";
import { buttonOf, dialogs, labelsOf } from "./walk.mjs";

const OPENERS = /\n(Edit|Rename|End users)$/;
const SAVE = { name: /^Save( endpoint)?$/ };
const TRIES = 3; // fields of one form, since a value that suits a kind may not suit the field

// By the kind of field: what the first tab types and what the second does, and what stands between a list's items.
const WHOLE = { usd: ["7", "8"], limit: ["7", "8"], number: ["7", "8"], text: ["seven", "eight"], prose: ["7", "8"] };
const PARTS = {
  headers: ["X-First: 1", "X-Second: 2", "\n"],
  tags: ["first=1", "second=2", ", "],
  lines: ["first", "second", "\n"],
  list: ["first", "second", ", "],
};

const controlsOf = (form, kind) => form.locator(`.field.${kind} > :is(input, textarea):enabled`);
const formsOf = (tab) => tab.top.locator("form", { has: tab.page.getByRole("button", SAVE) });

// `way` is the label of a button that opens the form, or the number of a form on the page.
async function openForm(tab, way) {
  if (typeof way === "string") await (await buttonOf(tab, way)).click().then(tab.idle);
  const form = formsOf(tab).nth(typeof way === "string" ? 0 : way);
  await form.locator("details").evaluateAll((all) => all.forEach((each) => (each.open = true)));
  return form;
}

// Shows the page as it is stored, without a draft.
async function reset(tab) {
  for (const discard of await tab.top.getByRole("button", { name: "Cancel", exact: true }).all()) await discard.click();
  while (await dialogs(tab)) await tab.press("Escape");
  await tab.page.evaluate(() => sessionStorage.removeItem("tollgate.drafts"));
  await tab.reload();
}

// Resolves with whether the gateway has stored something.
async function save(tab, form) {
  const before = tab.stored;
  await form.getByRole("button", SAVE).click().then(tab.idle);
  return tab.stored > before;
}

// Resolves with false if the gateway does not take the first tab's value.
async function race([first, second], way, kind, at, [theirs, mine, between]) {
  const forms = [await openForm(first, way), await openForm(second, way)];
  const [one, two] = forms.map((form) => controlsOf(form, kind).nth(at));
  const began = await one.inputValue(),
    typed = (text) => (between && began && began !== "*" ? began + between + text : text);
  const where = `${await first.title()}, ${String(way).trim()}, ${await one.evaluate((input) => input.labels[0].textContent)}`;
  await one.fill(typed(theirs));
  if (began === theirs || !(await save(first, forms[0]))) return false;
  await two.fill(typed(mine));
  assert.equal(await save(second, forms[1]), false, `${where} was written without a question`);
  await second.click(between ? "Keep both" : "Keep mine", forms[1]);
  assert.ok(await save(second, forms[1]), `${where} was not written after the answer`);
  await first.reload();
  const shown = await controlsOf(await openForm(first, way), kind)
    .nth(at)
    .inputValue();
  for (const text of between ? [theirs, mine] : [mine])
    assert.ok(shown.includes(text.split(":")[0]), `${where}: ${shown}`);
  console.log(`          ${where.replaceAll("\n", " ")}`);
  return true;
}

// Resolves with false if the form has fields of these kinds, and none takes the values.
async function raceAny(tabs, way, kinds) {
  const form = await openForm(tabs[0], way),
    fields = [];
  for (const kind of Object.keys(kinds))
    for (let at = 0, count = await controlsOf(form, kind).count(); at < count; at++) fields.push([kind, at]);
  while (await dialogs(tabs[0])) await tabs[0].press("Escape");
  for (const [kind, at] of fields.slice(0, TRIES)) {
    const raced = await race(tabs, way, kind, at, kinds[kind]);
    for (const tab of tabs) await reset(tab);
    if (raced) return true;
  }
  return !fields.length;
}

// Resolves with the forms of the page in which nothing could be tried.
async function racePage(tabs) {
  const [tab] = tabs,
    untried = [];
  const openers = [...new Set(await labelsOf(tab))].filter((label) => OPENERS.test(label));
  for (const way of [...Array(await formsOf(tab).count()).keys(), ...openers])
    for (const kinds of [PARTS, WHOLE])
      if (!(await raceAny(tabs, way, kinds))) untried.push(`${await tab.title()}: ${String(way).replace("\n", " ")}`);
  return untried;
}

async function twoTabs(tab, world) {
  const tabs = [new Tab(await tab.page.context().newPage(), world), tab];
  for (const each of tabs) {
    each.stored = 0;
    each.expectFailure("(400|409|412)");
    each.page.on("dialog", (dialog) => dialog.accept());
    each.page.on("response", (response) => {
      if (response.ok() && ["PATCH", "PUT"].includes(response.request().method())) each.stored++;
    });
    await each.open("keys");
  }
  return tabs;
}

const ofPages =
  (...titles) =>
  async (tab, world) => {
    const tabs = await twoTabs(tab, world);
    for (const title of titles) {
      for (const each of tabs) await each.go(title);
      assert.deepEqual(await racePage(tabs), []);
    }
  };

export const races = { "the forms of Guardrails and Cache lose nothing": ofPages("Guardrails", "Cache") };
