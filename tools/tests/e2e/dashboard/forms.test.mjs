// The forms of models, sign-in, guardrails and what-if in Chromium, judged by what providers get and clients are told.
import assert from "node:assert/strict";
import fs from "node:fs";
import { KEY, chat, eventually } from "../support/harness.mjs";
import { discovery, startIssuer } from "../support/issuers.mjs";
import { openScripted } from "../support/scripted_world.mjs";
import { admin, browserSuite, nusd } from "./browser.mjs";

const PRICE = "price: { input: 1000, output: 1000 }";
const CONFIG = `providers:
  - { name: north, kind: openai_compatible, base_url: ORIGIN/north/v1, credentials: [{ api_key: sk-north-secret }] }
  - { name: south, kind: anthropic, base_url: ORIGIN/south/v1, credentials: [{ api_key: sk-south-secret }] }
  - { name: short, kind: openai_compatible, base_url: ORIGIN/short }
models:
  - { id: north/chat, provider: north, ${PRICE} }
  - { id: north/dear, provider: north, ${PRICE} }
  - { id: cheap, provider: north, price: { input: 100, output: 100 } }
keys: [{ name: app, secret: ${KEY} }]
`;

const say = (world, model, content, key = KEY) =>
  world.ask("/v1/chat/completions", { ...chat(model), max_tokens: 1, messages: [{ role: "user", content }] }, { key });
// The gateway also asks for a wildcard's models, again and again while that fails.
const chats = (world) => world.calls.filter(({ path }) => !path.endsWith("/models"));
const places = (world) => [...new Set(chats(world).map(({ path, body }) => `${path} ${body.model}`))].sort();
const rows = async (tab, table) => (await tab.table(table)).map((row) => Object.values(row).join(" "));
const within = (tab, title, values) => tab.fill(values, tab.card(title));

async function placesOf(world, model, count) {
  await world.answer();
  for (let n = 0; n < count; n++) assert.equal((await say(world, model, `Hello ${n}`)).status, 200);
  return places(world);
}

const tests = {
  async "a model is tested before it is added, balanced over two providers, and pointed elsewhere"(tab, world) {
    await world.answer(
      ({ path, body, secret }) =>
        (!path.includes("/v1/") || body.model === "gpt-tpyo") && [
          404,
          { error: { message: `No ${body.model} for ${secret}.` } },
        ],
    );
    await tab.open("models");
    await tab.click("Add model");
    await tab.submit({ Name: "new", Provider: ["short"] }, "Test");
    await tab.sees(`${world.origin}/short/chat/completions`);
    await tab.sees("Try adding /v1");
    await tab.submit({ Provider: ["north"], "Name at the provider": "gpt-tpyo" }, "Test");
    await tab.sees("north answered 404. No gpt-tpyo for [redacted].");
    await tab.inspect("model-test-failed");
    await tab.fill({ "Name at the provider": "gpt-typo" });
    assert.equal(await tab.top.getByRole("alert").count(), 0);
    await tab.click("Test");
    await tab.sees(/north answered in .*“Hello”/);
    await tab.sees("No price is saved for this model");
    assert.doesNotMatch(await tab.top.textContent(), /had no usage/);
    await world.answer(() => [
      200,
      { choices: [{ index: 0, message: { role: "assistant", content: "Hello" }, finish_reason: "stop" }] },
    ]);
    await tab.click("Test");
    await tab.sees("The answer had no usage");
    assert.deepEqual([world.calls.at(-1).body.model, world.calls.at(-1).secret], ["gpt-typo", "sk-north-secret"]);
    await tab.click("Add");
    assert.deepEqual(await placesOf(world, "new", 1), ["/north/v1/chat/completions gpt-typo"]);
    assert.deepEqual(await tab.top.locator("tr", { hasText: "no price" }).locator("b").allTextContents(), ["new"]);
    const { secret } = await admin(world, "POST", "keys", { name: "capped", budget: { daily_usd: 5 } });
    assert.match((await say(world, "new", "Hello", secret)).error.message, /price/);

    const edit = () => tab.click("Edit", tab.row("north/chat"));
    await edit();
    await tab.click("Add a deployment");
    await within(tab, "Deployment 2", { Provider: ["south"], "Name at the provider": "claude", Weight: "3" });
    await tab.click("Test", tab.card("Deployment 2"));
    await tab.sees(/south answered in .*“Hello”/);
    await tab.sees("75% of requests");
    await tab.inspect("model-deployments");
    await tab.click("Save");
    assert.deepEqual(
      (await admin(world, "GET", "config")).document.models[0].deployments.map(({ weight }) => weight),
      [undefined, 3],
    );
    await world.answer();
    await eventually(
      async () => (await say(world, "north/chat", "Hello")) && places(world).length === 2,
      "calls at both",
    );
    assert.deepEqual(places(world), ["/north/v1/chat/completions chat", "/south/v1/messages claude"]);
    await edit();
    await within(tab, "Deployment 2", { Weight: "0" });
    await tab.click("Save");
    assert.deepEqual(await placesOf(world, "north/chat", 12), ["/north/v1/chat/completions chat"]);
    await edit();
    await tab.click("Remove", tab.card("Deployment 2"));
    await tab.submit({ Provider: ["south"] }, "Save");
    assert.deepEqual(await placesOf(world, "north/chat", 1), ["/south/v1/messages chat"]);
  },

  async "a base URL without its version is shown, with the mend"(tab, world) {
    await world.answer(({ path }) => (path === "/lost/v1/models" ? [200, { data: [{ id: "m" }] }] : [404, {}]));
    await tab.open("providers");
    await tab.click("Add provider");
    await tab.submit(
      { Provider: ["compatible"], Name: "lost", "API key": "sk-lost", "Base URL": `${world.origin}/lost` },
      "Test and add",
    );
    const said = await tab.top.getByRole("alert").textContent();
    assert.ok(said.includes(`at ${world.origin}${world.calls[0].path}: it responded with status 404`), said);
    await tab.click("Cancel");
    await tab.submit({ "Base URL": said.split(" ").at(-1) }, "Test and add");

    await tab.go("Models");
    await tab.click("Edit", tab.row("lost/m"));
    await tab.submit({ Provider: ["north"] }, "Save");
    assert.deepEqual(await placesOf(world, "lost/m", 1), ["/north/v1/chat/completions m"]);
  },

  async "an issuer is added from a recipe; its secret is never shown, and its people keep their names"(tab, world) {
    const { issuer } = world,
      email = "developer@example.com"; // the id in the recipe for Keycloak
    const me = async (groups) =>
      world.ask("/admin/me", undefined, { method: "GET", key: await issuer.token({ email, groups }) });
    const caller = async () =>
      (await world.ask("/v1/me", undefined, { method: "GET", key: await issuer.token({ email, groups: ["staff"] }) }))
        .json.user;
    const redeems = async () =>
      (
        await world.ask("/admin/issuers/token", {
          issuer: issuer.url,
          grant_type: "refresh_token",
          refresh_token: "good",
        })
      ).status;
    await admin(world, "POST", "teams", { id: "leads" });
    await tab.open("sign-in-settings");
    await tab.inspect("sign-in-settings-empty");
    await tab.click("Add issuer");
    await tab.fill({ "Or acts as the key": ["app"], Issuer: issuer.url, "Client secret": issuer.clientSecret });
    await tab.click("Add");
    await tab.sees("Who may administer: replace <GROUP>");
    await within(tab, "Role rule 1", { "Has the value": "platform", "Only these teams": "leads" });
    await within(tab, "Key rule 1", { "Has the value": "staff", "Personal keys each": "2" });
    await tab.inspect("issuer-form");
    await tab.click("Add");
    await discovery(world);
    const { role, bounds } = (await me(["platform"])).json;
    assert.deepEqual([role, bounds, (await me(["staff"])).status], ["admin", { teams: ["leads"] }, 403]);
    assert.equal(
      (
        await world.ask("/v1/me/keys", undefined, {
          method: "GET",
          key: await issuer.token({ email, groups: ["staff"] }),
        })
      ).json.max,
      2,
    );
    const name = await caller();
    assert.ok(name);

    await tab.click("Edit");
    assert.equal(await tab.field("New client secret").inputValue(), "");
    await tab.submit({ Role: ["viewer"], "Only these teams": "" }, "Save");
    await discovery(world);
    assert.deepEqual([(await me(["platform"])).json.role, await redeems()], ["viewer", 200]);
    const kept = fs.readFileSync((await admin(world, "GET", "config")).path, "utf8") + (await tab.page.content());
    assert.doesNotMatch(kept, /s\+cret/);

    const scim = async (key) => (await world.ask("/scim/v2/Users", undefined, { method: "GET", key })).status;
    const [first, second] = ["first-scim-token-0123456789", "second-scim-token-0123456789"];
    for (const [fields, statuses] of [
      [{ Token: first }, [200, 401]],
      [{ "Attribute with the value of the user claim": ["externalId"] }, [200, 401]],
      [{ "New token": second }, [401, 200]],
    ]) {
      await tab.click("SCIM");
      await tab.submit(fields, "Save");
      assert.deepEqual([await scim(first), await scim(second)], statuses);
    }
    await caller();
    await tab.page.reload();
    for (const text of ["On, by externalId", "SCIM cannot offboard 1 of those"]) await tab.sees(text);
    const shown = [await admin(world, "GET", "config"), await admin(world, "GET", "audit"), await tab.page.content()];
    const printed = JSON.stringify(shown, (_, value) => (typeof value === "bigint" ? `${value}` : value));
    assert.doesNotMatch(printed + fs.readFileSync(shown[0].path, "utf8"), /scim-token/);
    await tab.click("SCIM");
    await tab.submit({ "Turn SCIM off, which lifts its blocks": true }, "Save");
    assert.equal(await scim(second), 401);

    await tab.click("Add issuer");
    await tab.fill({ "Start from": ["Entra ID"] });
    await tab.fill({ Issuer: `${issuer.url}/second`, "Client id": "abc", "Belongs to the team": ["leads"] });
    for (const rule of ["Role rule 1", "Key rule 1"]) await within(tab, rule, { "Has the value": "engineer" });
    await tab.click("Add");
    const { audience, scopes } = (await admin(world, "GET", "config")).document.identity.issuers[1];
    assert.deepEqual([audience, scopes.at(-1), await caller()], [["abc"], "api://abc/use", name]);
    await tab.inspect("sign-in-settings");
    await tab.click("Edit");
    await tab.submit({ "Remove the client secret": true }, "Save");
    assert.notEqual(await redeems(), 200);
    for (let left = 2; left; left--) {
      await tab.click("Delete");
      await tab.click("Delete");
    }
    assert.equal((await me(["platform"])).status, 401);
  },

  async "guardrails: a tried text fares as a call does, and the counts lead to the requests"(tab, world) {
    const text = "Write to ann@example.org or call +44 20 7946 0958.";
    await tab.open("guardrails");
    await tab.inspect("guardrails-empty");
    await tab.submit(
      { "Detect PII in requests": true, "Action on PII": ["mask"], "Denied patterns": "eagle\nfalcon" },
      "Save",
    );
    await world.answer();
    await tab.submit({ Text: text }, "Try");
    assert.equal(chats(world).length, 0);
    for (const each of [text, "Ask bob@example.org.", "Nothing"]) await say(world, "cheap", each);
    assert.equal(await tab.top.locator(".answer").textContent(), chats(world)[0].body.messages[0].content);
    assert.match(chats(world)[0].body.messages[0].content, /<EMAIL_1>.*<PHONE_1>/);
    await tab.submit({ Text: "Project Falcon" }, "Try");
    await tab.sees(
      `Blocked: Denied pattern 2. The client would be told: ${(await say(world, "cheap", "Project Falcon")).error.message}`,
    );
    const { secret } = await admin(world, "POST", "keys", { name: "strict", guardrails: { pii_action: "block" } });
    assert.equal((await say(world, "cheap", text, secret)).status, 422);

    await tab.open("guardrails", null);
    assert.deepEqual(await rows(tab, "Masked, redacted or flagged"), ["Email 2", "Phone 1"]);
    assert.deepEqual((await rows(tab, "Blocked")).sort(), ["Denied pattern 2guardrails.deny_patterns[1] 1", "Email 1"]);
    await tab.submit({ Text: text, "As the key": ["strict"] }, "Try");
    await tab.sees("Blocked: Email.");
    await tab.submit({ "As the key": ["app"] }, "Try");
    await tab.inspect("guardrails-counts");
    for (const [card, cause, count] of [
      ["Masked, redacted or flagged", "Email", 2],
      ["Blocked", "Denied pattern 2", 1],
    ]) {
      await tab.card(card).getByRole("link", { name: cause }).click();
      await tab.comesTo(async () => (await tab.table("Receipts")).length, count);
      await tab.go("Guardrails");
    }
    assert.doesNotMatch(world.gateway.child.output() + (await world.admin("GET", "/audit")).text, /ann@example/);
  },

  async "what if: another model, price or budget, without YAML"(tab, world) {
    const { id, secret } = await admin(world, "POST", "keys", { name: "spender" });
    const since = new Date().toISOString();
    await world.answer();
    for (const key of [secret, secret, KEY]) assert.equal((await say(world, "dear", "Hello", key)).status, 200);
    const costs = async () => [nusd(await tab.fact("It cost")), nusd(await tab.fact("It would have cost"))];
    const refused = async () =>
      (await tab.table("Replayed")).find(({ Measure }) => Measure === "Refused by a budget")["What if"];
    await tab.open(`what-if?since=${since}`);
    await tab.submit({ "Requests for": ["north/dear"], "Had gone to": ["cheap"] }, "Replay");
    assert.deepEqual(await costs(), [nusd("0.033"), nusd("0.0033")]);
    assert.equal(await tab.page.getByText("The replay ignores").count(), 0);
    await tab.inspect("what-if-model");
    await tab.click("Another price");
    await tab.submit(
      { Model: ["north/dear"], "Input (USD a million)": "500", "Output (USD a million)": "0" },
      "Replay",
    );
    assert.deepEqual(await costs(), [nusd("0.033"), nusd("0.015")]);
    await tab.click("Another budget");
    for (const [values, count] of [
      [{ Key: ["spender"], "USD a month": "0.000001" }, "2"],
      [{ Key: ["app"] }, "1"],
      [{ "Budget of a": ["workspace"], Workspace: ["default"] }, "3"],
    ]) {
      await tab.submit(values, "Replay");
      assert.equal(await refused(), count);
    }
    await tab.inspect("what-if-budget");
    assert.equal((await admin(world, "GET", `keys/${id}`)).budget.monthly_usd, null);
    assert.equal((await say(world, "dear", "Hello", secret)).status, 200);
  },

  // A refused request is an error in the console, which fails the test.
  async "a bound admin's pages ask for nothing that is refused"(tab, world) {
    await admin(world, "POST", "workspaces", { id: "shop" });
    await admin(world, "POST", "teams", { id: "search", workspace: "shop" });
    await admin(world, "POST", "keys", { name: "finder", workspace: "shop", team: "search" });
    await admin(world, "POST", "projects", { id: "texts", workspace: "shop" });
    await admin(world, "PUT", "projects/texts/endpoints/sum", { model: "cheap" });
    await world.answer();
    for (const [bounds, opener] of [
      [{ teams: ["search"] }, "View"],
      [{ workspaces: ["shop"] }, "Edit"],
    ]) {
      await tab.open(
        "models",
        (await admin(world, "POST", "tokens", { name: opener, role: "admin", ...bounds })).secret,
      );
      await tab.click("Keys", tab.row("cheap"));
      assert.ok((await rows(tab, "Keys")).every((row) => row.endsWith("shop search")));
      await tab.click("Close");
      for (const title of ["Models", "Routing", "Cache", "Guardrails"]) {
        await tab.go(title);
        assert.equal(await tab.top.getByRole("button", { name: /^(Save|Edit|Add model|Remove entries)$/ }).count(), 0);
      }
      await tab.submit({ Text: "Hello", "As the key": ["finder"] }, "Try");
      await tab.sees("It passes unchanged.");
      await tab.go("Cache");
      if (bounds.teams) await tab.inspect("cache-bound");
      if (bounds.workspaces) {
        await tab.go("Providers");
        await tab.click("New connection");
        await tab.submit({ Name: "own", Workspace: ["shop"], Provider: ["south"], "API key": "sk-own" }, "Create");
      }
      await tab.go("Endpoints");
      await tab.click(opener);
      await tab.click("Close");
      await tab.go("Playground");
      await tab.click("Create one for an hour");
      await tab.fill({ Model: ["cheap"] }, tab.card("First"));
      await tab.fill({ Model: [""] }, tab.card("Second"));
      await tab.submit({ Prompt: "Hi" }, "Run");
      assert.equal(await tab.top.locator(".answer").textContent(), "Hello");
      await tab.click("Sign out", tab.page);
    }
  },

  async "sizes have units"(tab, world) {
    await tab.open("cache");
    assert.equal(await tab.field("Max size").inputValue(), "1 GiB");
    await tab.submit({ "Max size": "2" }, "Save");
    await tab.sees("expected a size with");
    await tab.submit({ "Max size": "1.5gib" }, "Save");
    assert.deepEqual(
      [(await admin(world, "GET", "cache")).max_bytes, await tab.field("Max size").inputValue()],
      [1.5 * 2 ** 30, "1536 MiB"],
    );
    await tab.go("Guardrails");
    await tab.submit({ "Max request size": "2 KiB" }, "Save");
    assert.match((await say(world, "cheap", "a".repeat(2048))).error.message, /2048 bytes/);
  },

  async "the routes behind the forms refuse what they cannot use"(_, world) {
    await world.answer();
    const budget = { scope: "workspace", id: "default" };
    for (const [target, body, param] of [
      ["/guardrails/test", { text: "é".repeat(4097) }, "text"],
      ["/guardrails/test", { text: 1 }, "text"],
      ["/guardrails/test", { text: "a", key: "none" }, "key"],
      ["/models/test", { provider: "none", upstream_model: "m" }, "provider"],
      ["/models/test", { provider: "north", upstream_model: "m".repeat(257) }, "upstream_model"],
      ["/models/test", { provider: "north", upstream_model: "m", credential: "none" }, "credential"],
      ...[{ scope: "token" }, { id: "none" }, { daily_usd: -1 }, { daily_usd: "1" }, { dayly_usd: 1 }].map((wrong) => [
        "/what-if",
        { budget: { ...budget, ...wrong } },
        "budget",
      ]),
    ])
      assert.equal((await world.admin("POST", target, body)).error?.param, param, JSON.stringify(body));
    assert.equal(chats(world).length, 0);
    await world.answer(() => [200, "<html>"]);
    assert.equal(
      (await world.admin("POST", "/models/test", { provider: "north", upstream_model: "m" })).json.ok,
      false,
    );
  },
};

async function open(build) {
  const world = await openScripted(build, CONFIG),
    issuer = await startIssuer(),
    { close } = world;
  return Object.assign(world, { issuer, close: () => close().finally(issuer.close) });
}

export const suites = [browserSuite("forms", open, tests)];
