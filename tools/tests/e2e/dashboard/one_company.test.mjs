// The dashboard of a company with one workspace, on its first afternoon.
import assert from "node:assert/strict";
import { KEY, chat, eventually } from "../support/harness.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { openScripted } from "../support/scripted_world.mjs";
import { admin, browserSuite, nusd } from "./browser.mjs";

const DENIED =
  "User: arn:aws:sts::123456789012:assumed-role/gateway/session is not authorized to perform: <b>bedrock:InvokeModel</b>";

async function open(build) {
  const issuer = await startIssuer();
  const world = await openScripted(
    build,
    `
private_networks: { allow: [127.0.0.1] }
reservations: worst_case
providers: [{ name: cloud, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: small, provider: cloud, price: { input: 1, output: 2 } }]
keys: [{ name: app, secret: ${KEY} }]
identity:
  issuers:
    - issuer: "\${COMPANY_ISSUER:-${issuer.url}}"
      audience: tollgate
      name_claim: email
      keys: [{ claim: groups, value: search, team: search, personal_keys: 1 }]
`,
  );
  world.closers.push(issuer);
  await admin(world, "POST", "teams", { id: "search", users: { budget: { daily_usd: 5 } } });
  const key = await issuer.token({ aud: "tollgate", sub: "u-1", email: "member@example.com", groups: ["search"] });
  assert.equal((await world.ask("/v1/me/keys", { name: "laptop" }, { key })).status, 201);
  assert.equal((await world.ask("/v1/chat/completions", chat("small"), { key })).status, 200);
  return world;
}

const tests = {
  async "an outage has the provider's words and offers a fallback, and nothing speaks of tenants"(tab, world) {
    await world.answer(() => [403, { error: { message: DENIED } }]);
    for (let i = 0; i < 3; i++) await world.ask("/v1/chat/completions", chat("small"));
    await tab.open("overview");
    await tab.sees(DENIED);
    await tab.inspect("company-outage");
    await tab.top.getByRole("link", { name: "Set a fallback" }).click();
    await tab.row("small").waitFor();
    await tab.go("Providers");
    await tab.sees(DENIED);
    await tab.inspect("company-providers");
    assert.deepEqual(
      [await tab.card("Connections").count(), (await tab.menu()).flat().includes("Balances")],
      [0, false],
    );
    await tab.click("Add provider");
    assert.deepEqual((await tab.field("Provider").locator("option").allTextContents()).slice(0, 3), [
      "Amazon Bedrock",
      "Anthropic",
      "Azure OpenAI",
    ]);
    await world.answer();
  },

  async "the gateway's webhook is set on Alerts, and a change of its format keeps the URL"(tab, world) {
    await tab.open("alerts");
    for (const values of [{ Webhook: `${world.origin}/hook/secret` }, { "Webhook's format": ["text"] }]) {
      await tab.click("Edit", tab.card("The gateway"));
      await tab.submit(values, "Save");
    }
    await world.answer(() => [200, {}]);
    await tab.click("Test", tab.card("The gateway"));
    assert.deepEqual([world.calls[0].path, Object.keys(world.calls[0].body)], ["/hook/secret", ["text"]]);
    await tab.inspect("company-alerts");
  },

  async "Keys ends with the revoked keys and lists personal ones, and Audit finds their maker"(tab, world) {
    await admin(world, "DELETE", `keys/${(await admin(world, "POST", "keys", { name: "old" })).id}`);
    await admin(world, "POST", "keys", { name: "new" });
    await tab.open("keys");
    assert.equal((await tab.table("Keys")).at(-1).Status, "revoked");
    assert.equal((await tab.table("Personal keys"))[0].Person, "member@example.com");
    await tab.inspect("company-keys");
    await tab.go("Audit");
    await tab.fill({ Who: "member" });
    await tab.press("Enter");
    assert.deepEqual(
      (await tab.table("Audit")).map((row) => row.What),
      ["personal_key.create"],
    );
    await tab.inspect("company-audit");
    await tab.click("Choose a time");
    for (const [at, time] of ["2020-01-01T00:00", "2020-01-02T00:00"].entries())
      await tab.top.locator("input").nth(at).fill(time);
    await tab.click("Apply");
    await tab.sees("No record matches.");
  },

  async "the rules of sign-in are tried on a person"(tab) {
    await tab.open("sign-in-settings");
    await tab.click("Test the rules");
    await tab.submit({ groups: "staff, search" }, "Test");
    assert.deepEqual(
      [await tab.fact("May administer"), await tab.fact("May call models")],
      ["No, since no rule matches", "Rule 1: the team search, and 1 personal key"],
    );
    await tab.inspect("company-rules");
  },

  async "the first MCP server needs no project beforehand"(tab, world) {
    await tab.open("mcp");
    await tab.inspect("company-mcp");
    await tab.click("New server");
    await tab.submit({ Name: "wiki", URL: `${world.origin}/mcp` }, "Create");
    assert.equal((await admin(world, "GET", "projects/tools")).servers[0].name, "wiki");
  },

  async "a lead is told why they cannot raise a budget that an admin has set"(tab, world) {
    await admin(world, "PATCH", "people/u-1", { budget: { daily_usd: 9 } });
    await tab.open(
      "people",
      (await admin(world, "POST", "tokens", { name: "lead", role: "admin", teams: ["search"] })).secret,
    );
    await tab.sees("A workspace's admin set this budget, and can raise it.");
    await tab.inspect("company-lead");
    await tab.top.getByRole("link", { name: "member@example.com" }).click();
    await tab.sees("an admin with more rights can raise it.");
  },

  async "money that a cut call holds stands beside the spend, until it is released"(tab, world) {
    await admin(world, "PATCH", "workspaces/default", { users: { header: "x-user", budget: { monthly_usd: 0.1 } } });
    const { secret } = await admin(world, "POST", "keys", { name: "nightly", budget: { monthly_usd: 0.1 } });
    const caller = { key: secret, headers: { "x-user": "ida" } };
    const call = () => world.ask("/v1/chat/completions", chat("small", { max_tokens: 45000 }), caller);
    await world.answer((_, response) => world.calls.length > 1 && response);
    assert.equal((await call()).status, 200);
    const cut = call().catch(() => {});
    await eventually(() => world.calls.length === 2, "the second call at the provider");
    await world.crash();
    await cut;
    const budget = (await admin(world, "GET", "budgets")).data.find(({ name }) => name === "nightly");
    const amounts = [budget.spent_usd, nusd("0.1"), budget.unaccounted_usd];
    assert.ok(budget.spent_usd > 0n && budget.unaccounted_usd >= nusd("0.09"));

    await tab.open("overview");
    for (const name of ["nightly", "ida"]) {
      const [text] = await tab.texts(tab.card("Budgets at risk").locator("li", { hasText: name }));
      assert.deepEqual(
        /(\$[\d.]+) of the .* (\S+), and (\S+) unaccounted/.exec(text)?.slice(1).map(nusd),
        amounts,
        text,
      );
    }
    await tab.inspect("company-unaccounted");
    await tab.go("Budgets");
    const row = (await tab.table("Budgets")).find(({ Budget }) => Budget.includes("nightly"));
    assert.deepEqual([row.Spent, row.Limit, row.Unaccounted].map(nusd), amounts);
    await tab.click("Release unaccounted money");
    await tab.click("Release");
    await tab.go("Overview");
    await tab.sees("No budget is at risk");
  },
};

export const suites = [browserSuite("one company", open, tests)];
