// The page of a key's holder, at the clients' listener of a gateway whose admin API has another.
import assert from "node:assert/strict";
import { MASTER_KEY, chat, eventually, freePort, openWorld, post, run } from "../support/harness.mjs";
import { ROUTES, callAs, holdersConfiguration, secretOf } from "../support/holders.mjs";
import { startRealIssuer } from "../support/issuers.mjs";
import { admin, browserSuite, nusd } from "./browser.mjs";
import { walk, watchWrites } from "./walk.mjs";

const PYTHON = new URL("../../.venv/bin/python", import.meta.url).pathname;

async function open(build) {
  const [port, adminPort] = [await freePort(), await freePort()],
    home = [`http://127.0.0.1:${port}/ui/`];
  const issuer = await startRealIssuer({
    people: { ada: { email: "ada@example.org" }, eve: { email: "eve@example.org" } },
    clients: [{ client_id: "dashboard", redirect_uris: home, post_logout_redirect_uris: home }],
  });
  const extraModels = "  - { id: other/vectors, provider: mock, upstream_model: mock, capabilities: [embeddings] }\n";
  const world = await openWorld(build, {
    port,
    extraModels,
    admin: `  address: 127.0.0.1:${adminPort}\n`,
    extra: holdersConfiguration(issuer, ", client_id: dashboard").replace(
      "{ key: staff }",
      "{ key: staff, personal_keys: 1 }",
    ),
  });
  return {
    ...world,
    base: `http://127.0.0.1:${port}`,
    admins: { base: `http://127.0.0.1:${adminPort}` },
    close: () => world.close().finally(issuer.close),
  };
}

async function show(tab, name) {
  await tab.open("me", null);
  await tab.submit({ "Virtual key": secretOf(name) }, "Show");
}

async function signInAs(tab, world, name) {
  const { page } = tab;
  tab.expectFailure("404.*/admin/me");
  await eventually(async () => (await admin(world, "GET", "issuers")).data[0].token_endpoint, "discovery");
  await page.context().clearCookies(); // the issuer's, of an earlier test
  await tab.open("me", null);
  await page.getByRole("button", { name: /^Sign in with/ }).click();
  await page.locator("input[name=login]").fill(name);
  await page.getByRole("button", { name: "Enter" }).click();
  await tab.sees(`${name}@example.org · Team lab`);
  await tab.idle();
}

const tests = {
  async "a key shows its own spend, budgets, calls and models, from the routes that are tested for it"(tab, world) {
    const asked = new Set(),
      ids = await callAs(world, { key: secretOf("alpha") });
    await callAs(world, { key: secretOf("beta") });
    const { cost } = await admin(world.admins, "GET", `receipts/${ids[0]}`);
    await tab.open("me", null);
    await tab.inspect("me-sign-in");
    tab.page.on(
      "request",
      (request) => request.resourceType() === "fetch" && asked.add(new URL(request.url()).pathname),
    );
    await tab.submit({ "Virtual key": secretOf("alpha") }, "Show");
    assert.deepEqual([nusd(await tab.fact("Spend")), await tab.fact("Requests")], [cost.total_usd, "2"]);
    assert.deepEqual(
      (await tab.table("Budgets")).map((row) => [row.Limit, row.Used.startsWith("Shared")]),
      [
        ["$5.00", false],
        ["$2.00", false],
        ["$50.00", true],
        ["$500.00", true],
      ],
    );
    assert.deepEqual(
      (await tab.table("Requests")).map((row) => [row["Time (local)"].match(/req_\w+/)[0], row.Error]),
      [
        [ids[1], "Model not found"],
        [ids[0], "–"],
      ],
    );
    assert.deepEqual(
      (await tab.table("Models")).map((row) => row.Model),
      ["test/mock", "test/rescued"],
    );
    assert.deepEqual(asked, new Set([...ROUTES.map((route) => route.split("?")[0]), "/v1/me/accounts"]));
    assert.ok(!(await tab.page.content()).includes(secretOf("alpha")));
    assert.equal(await tab.top.getByRole("button", { name: "Copy token" }).count(), 0);
    await tab.inspect("me");
    await tab.click("Sign out");
    await tab.submit({ "Virtual key": secretOf("blind") }, "Show");
    await tab.sees("lacks the scope receipts");
  },

  async "the settings for each SDK make a call, and those for agents name this gateway"(tab, world) {
    await show(tab, "beta");
    const env = { TOLLGATE_KEY: secretOf("beta"), NO_PROXY: "127.0.0.1" };
    for (const client of ["OpenAI SDK", "Anthropic SDK", "Gemini SDK"]) {
      await tab.fill({ Client: [client], Model: ["test/mock"] });
      const { code, stdout, stderr } = await run(PYTHON, ["-c", await tab.code()], env);
      assert.deepEqual([code, /^\w+ \w+/.test(stdout)], [0, true], `${client}: ${stderr}`);
    }
    for (const [client, names] of [
      ["Claude Code", "$ANTHROPIC_BASE_URL $ANTHROPIC_AUTH_TOKEN $ANTHROPIC_MODEL"],
      ["Gemini CLI", "$GOOGLE_GEMINI_BASE_URL $GEMINI_API_KEY $GEMINI_MODEL"],
    ]) {
      await tab.fill({ Client: [client] });
      assert.equal(
        (await run("sh", ["-c", (await tab.code()).replace(/\w+$/, `echo ${names}`)], env)).stdout,
        `${world.base} ${env.TOLLGATE_KEY} test/mock\n`,
      );
    }
    await tab.fill({ Client: ["Codex"] });
    const read =
      "import sys, tomllib; c = tomllib.loads(sys.argv[1]); print(c['model'], c['model_providers'][c['model_provider']]['base_url'])";
    assert.equal((await run(PYTHON, ["-c", read, await tab.code()])).stdout, `test/mock ${world.base}/v1\n`);
  },

  async "the settings and the playground offer only models that chat"(tab, world) {
    const { secret } = await admin(world.admins, "POST", "keys", {
      name: "mixed",
      models: ["other/vectors", "test/mock"],
    });
    await tab.open("me", null);
    await tab.submit({ "Virtual key": secret }, "Show");
    assert.equal((await tab.table("Models")).length, 2);
    assert.deepEqual(await tab.field("Model").locator("option").allTextContents(), ["test/mock"]);
    await tab.page.goto(`${world.admins.base}/ui/playground`);
    await tab.signIn(MASTER_KEY);
    const options = tab.field("Model", tab.card("First")).locator("option");
    await tab.comesTo(
      async () => (await options.allTextContents()).filter((id) => ["test/mock", "other/vectors"].includes(id)),
      ["test/mock"],
    );
  },

  async "a person signs in, and sees nothing of the key that she shares"(tab, world) {
    const { page } = tab;
    await callAs(world, { key: secretOf("staff") });
    await signInAs(tab, world, "ada");
    assert.equal(await tab.fact("Requests"), "0");
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await tab.click("Copy token");
    const token = await page.evaluate("navigator.clipboard.readText()"),
      { exp } = JSON.parse(Buffer.from(token.split(".")[1], "base64url"));
    assert.equal(Date.parse(await tab.card("Connect").locator("time").getAttribute("datetime")), exp * 1000);
    assert.ok(!((await page.content()) + page.url()).includes(token.split(".")[2]));
    await callAs(world, { key: token });
    await tab.click("30d");
    await page.reload();
    await tab.idle();
    assert.deepEqual([await tab.fact("Requests"), new URL(page.url()).search], ["2", "?range=30d"]);
    assert.deepEqual(
      (await tab.table("Budgets")).filter((row) => row.Spent !== "–").map((row) => row.Limit),
      ["$3.00"],
    );
    await tab.click("New key");
    await tab.submit({ Name: "laptop" }, "Create");
    const own = { key: await tab.code() };
    await tab.click("Close");
    await callAs(world, own);
    await tab.click("Refresh");
    assert.deepEqual(
      [await tab.fact("Requests"), (await tab.table("Your keys")).map((row) => [row.Name, row.Status])],
      ["4", [["laptop", "active"]]],
    );
    await tab.inspect("me-person");
    await tab.click("Revoke");
    await tab.click("Revoke");
    assert.equal((await post(world, "/v1/chat/completions", chat("test/mock"), own)).status, 401);
    await tab.click("Connect your agent");
    await tab.inspect("me-block");
    await tab.click("Show files for editors and Windows");
    await tab.inspect("me-files");
    const { env } = JSON.parse(await tab.top.locator("pre").first().textContent());
    await callAs(world, { key: env.ANTHROPIC_AUTH_TOKEN });
    await tab.click("Close");
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByRole("button", { name: "Leave" }).click();
    await tab.field("Virtual key").waitFor();
  },

  async "an agent's code outlasts the sign-in and waits for a click, and its name stays text"(tab, world) {
    const agent = "<b>agent</b>",
      headers = { "user-agent": agent, connection: "close" };
    const form = async (path, fields) =>
      (
        await fetch(`${world.base}/oauth/${path}`, { method: "POST", headers, body: new URLSearchParams(fields) })
      ).json();
    const { user_code, device_code } = await form("device_authorization", {}),
      poll = () => form("token", { grant_type: "urn:ietf:params:oauth:grant-type:device_code", device_code });
    tab.expectFailure("404.*/admin/me");
    await eventually(async () => (await admin(world, "GET", "issuers")).data[0].token_endpoint, "discovery");
    await tab.open(`me?user_code=${user_code}`, null);
    await tab.page.getByRole("button", { name: /^Sign in with/ }).click();
    await tab.page.locator("input[name=login]").fill("bob");
    await tab.page.getByRole("button", { name: "Enter" }).click();
    await tab.sees(agent);
    await tab.inspect("me-device-code");
    assert.equal((await poll()).error, "authorization_pending");
    await tab.click("Confirm");
    await callAs(world, { key: (await poll()).access_token });
  },

  async "each form and button of a person's page survives the mishaps"(tab, world) {
    // The walk refreshes more often than a holder may, so each figure is fetched once.
    const figures = new Map();
    await tab.page.route(/\/v1\/me(\/(spend|calls|runs|accounts)\b|$)/, async (route) => {
      const [path] = route.request().url().split("since=");
      const figure = figures.get(path) ?? route.fetch().then((response) => response.json());
      figures.set(path, figure);
      return route.fulfill({ json: await figure });
    });
    await signInAs(tab, world, "eve");
    await tab.page.context().grantPermissions(["clipboard-write"]);
    const writes = await watchWrites(tab);
    // The first walk makes a key, whose buttons the second finds.
    for (let round = 0; round < 2; round++) {
      await walk(tab, writes, () => tab.click("Refresh"));
      assert.equal((await tab.table("Your keys")).length, 1);
    }
  },
};

export const holderSuite = browserSuite("holder", open, tests);
