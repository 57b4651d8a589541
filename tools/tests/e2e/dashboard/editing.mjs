// Setting a gateway up in the browser, with no YAML typed.
import assert from "node:assert/strict";
import fs from "node:fs";
import { AWS_KEYS, CLIENT, SUBJECT_TOKEN, openCloud } from "../support/cloud.mjs";
import { KEY, MASTER_KEY, chat, freePort, post, run, start, temporaryFolder } from "../support/harness.mjs";
import { role, serviceAccount, writeFile } from "../support/identities.mjs";
import { admin, nusd } from "./browser.mjs";

// The environment is emptied, so that no provider's key of the machine is taken up.
export async function emptyFolder({ build, mock }, variables = []) {
  const folder = temporaryFolder();
  const address = `127.0.0.1:${await freePort()}`;
  const args = [
    "-i",
    "-C",
    folder,
    ...variables,
    `TOLLGATE_MASTER_KEY=${MASTER_KEY}`,
    `${build}/tollgate`,
    "run",
    "--no-config",
    "--listen",
    address,
  ];
  const serve = async () => (await start("env", args, { ready: /tollgate init/ })).child;
  let child = await serve();
  async function stop() {
    child.kill("SIGTERM");
    assert.equal((await child.ended).code, 0, child.output());
  }
  return {
    build,
    mock,
    folder,
    base: `http://${address}`,
    restart: () => stop().then(async () => (child = await serve())),
    close: () => stop().then(() => fs.rmSync(folder, { recursive: true })),
  };
}

// The gateway's variables lead each sign-in to the cloud's mock.
async function besideCloud(week) {
  const folder = temporaryFolder(),
    cloud = await openCloud(folder);
  const world = await emptyFolder(week, [
    `AWS_ENDPOINT_URL_STS=${cloud.url}`,
    `AZURE_AUTHORITY_HOST=${cloud.secureUrl}`,
  ]);
  return {
    ...world,
    cloud,
    close: () => world.close().finally(() => (cloud.close(), fs.rmSync(folder, { recursive: true }))),
  };
}

export const within = (open, test) => async (tab, week) => {
  tab.world = await open(week);
  try {
    await test(tab, tab.world);
    await tab.page.goto("about:blank");
  } finally {
    await tab.world.close();
  }
};

async function call(world, key, model) {
  const response = await post(world, "/v1/chat/completions", chat(model), { key, headers: { connection: "close" } });
  await response.text();
  return `${response.status} ${response.headers.get("x-gateway-decision")}`;
}

async function addProvider(tab, values) {
  await tab.click("Add provider");
  await tab.submit(values, "Test and add");
}

async function addModel(tab, Name, provider, upstream) {
  await tab.click("Add model");
  await tab.submit(
    {
      Name,
      Provider: [provider],
      "Name at the provider": upstream,
      "Input (USD a million)": "1",
      "Output (USD a million)": "2",
    },
    "Add",
  );
}

const UNVERIFIED = "Nothing was verified";
const column = async (tab, table, title) => (await tab.table(table)).map((row) => row[title]);

export const editing = {
  "from an empty folder: two providers, a fallback, a key with a budget, and the cause of a failed call": within(
    emptyFolder,
    async (tab, world) => {
      const url = `${world.mock.base}/v1`,
        typed = ["sk-typed-first", "sk-typed-second"];
      await tab.page.goto(world.base);
      await tab.signIn(MASTER_KEY);
      assert.equal(await tab.title(), "Setup");
      await tab.go("Providers");
      await addProvider(tab, { Provider: ["openai"], "API key": typed[0], "Base URL": url });
      await addProvider(tab, { Provider: ["anthropic"], "API key": typed[1], "Base URL": world.mock.base });
      await addProvider(tab, {
        Provider: ["compatible"],
        Name: "unlisted",
        "Base URL": `${world.mock.base}/nothing/here`,
        "API key": "sk-typed-third",
      });
      await tab.sees("did not list its models");
      await tab.inspect("provider-form");
      await tab.click("Add anyway");
      await tab.choose("Delete", tab.row("unlisted"));
      await tab.click("Delete");
      assert.deepEqual(await column(tab, "Providers", "Provider"), [
        `openaiopenai · ${url}`,
        `anthropicanthropic · ${url}`,
      ]);
      assert.equal(await tab.page.locator("nav").getByText("Setup").count(), 0);
      assert.equal(await tab.top.getByRole("button", { name: "3 models", exact: true }).count(), 2); // those that the mock lists

      await tab.go("Models");
      await addModel(tab, "shaky", "openai", "mock-status-500");
      await addModel(tab, "steady", "anthropic", "mock");
      await tab.go("Keys");
      await tab.click("New key");
      await tab.submit({ Name: "shop", "USD a month": "5" }, "Create");
      const key = await tab.code();
      await tab.click("Close");
      assert.match(await call(world, key, "shaky"), /^502/);
      await tab.top.getByRole("link", { name: "shop" }).click();
      await tab.top.getByRole("link", { name: "Upstream error" }).click();
      await tab.table("Receipts");
      await tab.row("shaky").getByRole("link").first().click();
      await tab.page.locator("dialog[open]").waitFor();
      await tab.top
        .getByText(/upstream.error/)
        .first()
        .waitFor();
      await tab.top.getByText("500").first().waitFor();
      await tab.inspect("first-failure");
      await tab.click("Close");

      await tab.go("Models");
      await tab.click("Edit", tab.row("shaky"));
      await tab.fill({ Fallbacks: ["steady"] });
      await tab.inspect("model-form");
      await tab.click("Save");
      await tab.page.goto("about:blank");
      await world.restart();
      assert.equal(await call(world, key, "shaky"), "200 steady");
      assert.equal(
        (await admin(world, "GET", "keys")).data.find(({ name }) => name === "shop").budget.monthly_usd,
        nusd("5"),
      );
      const stored = fs.readFileSync(`${world.folder}/tollgate-data/config.yaml`, "utf8");
      assert.doesNotMatch(stored + JSON.stringify(await admin(world, "GET", "config")), /sk-typed/);

      await tab.open("providers", null);
      await tab.choose("Delete", tab.row("anthropic"));
      await tab.click("Delete");
      assert.deepEqual(
        (await admin(world, "GET", "models")).data
          .filter(({ from_wildcard }) => !from_wildcard)
          .map(({ id, fallback }) => [id, fallback]),
        [["shaky", []]],
      );
      await tab.go("Configuration");
      await tab.inspect("configuration-without-file");
      fs.chmodSync(`${world.folder}/tollgate-data/config.yaml`, 0o400);
      for (const title of ["Providers", "Models"]) {
        await tab.go(title);
        await tab.sees(/cannot be changed here.*config\.yaml/);
        assert.equal(await tab.top.getByRole("button", { name: /^(Add|Edit|Delete)/ }).count(), 0);
      }
      await tab.inspect("models-read-only");
    },
  ),

  "Vertex AI and each type of credential are set up in the form, and their secrets are never shown": within(
    besideCloud,
    async (tab, world) => {
      const { cloud, folder } = world,
        { secret: key } = await admin(world, "POST", "keys", { name: "k" });
      const client = { "Client id": CLIENT.id, "Client secret": CLIENT.secret },
        oauth2 = { Credential: ["OAuth 2 client"], "Token URL": `${cloud.url}/oauth/token`, ...client };
      const ownerOf = async (name) => {
        const body = await (
          await post(world, "/v1/chat/completions", chat(`${name}/m`), { key, headers: { connection: "close" } })
        ).json();
        return body.choices?.[0].message.content ?? body.error.code;
      };
      cloud.accept("sk-in-a-file", "file");
      await tab.open("providers");
      for (const [Name, service, path, values, owner] of [
        [
          "google",
          "vertex",
          "/llm",
          {
            "Google Cloud project": "shop",
            Location: "europe-west4",
            "Service account's key (JSON)": JSON.stringify(serviceAccount(cloud), null, 2),
          },
          /^key /,
        ],
        [
          "entra",
          "azure",
          "/llm/openai/v1",
          { Credential: ["Azure identity (Entra ID)"], "Tenant id": CLIENT.tenant, ...client, "CA file": cloud.ca },
          /^secret /,
        ],
        [
          "role",
          "bedrock",
          "",
          {
            Credential: ["AWS identity"],
            "Role to assume (ARN)": role("pod"),
            "Workload's token file": writeFile(folder, "subject", SUBJECT_TOKEN),
            "AWS region": "eu-west-1",
          },
          /^web > pod/,
        ],
        [
          "keys",
          "bedrock",
          "",
          {
            Credential: ["AWS access keys"],
            "Access key id": AWS_KEYS.id,
            "Secret access key": AWS_KEYS.secret,
            "AWS region": "eu-west-1",
          },
          /^keys/,
        ],
        [
          "file",
          "openai",
          "/llm/v1",
          { Credential: ["File with the key"], "Path of the file": writeFile(folder, "key", "sk-in-a-file") },
          /^file/,
        ],
        ["oauth", "compatible", "/llm/v1", { ...oauth2, "Client secret": "mistyped" }, /^upstream_auth_error/],
      ]) {
        await tab.click("Add provider");
        await tab.fill({ Provider: [service], Name, "Base URL": cloud.url + path, ...values });
        if (Name === "google" || Name === "entra") await tab.inspect(`provider-form-${Name}`);
        await tab.click("Test and add");
        const objection = { vertex: UNVERIFIED, bedrock: UNVERIFIED, compatible: "The test did not pass" }[service];
        if (objection) await tab.sees(objection).then(() => tab.click("Add anyway"));
        await tab.go("Models");
        await addModel(tab, `${Name}/m`, Name, "m");
        assert.match(await ownerOf(Name), owner);
        const { answer, error } = await admin(world, "POST", "models/test", { provider: Name, upstream_model: "m" });
        assert.match(answer ?? error.kind, Name === "oauth" ? /^credential$/ : owner);
        await tab.go("Providers");
      }
      assert.ok(cloud.calls.some(({ target }) => target.includes("/projects/shop/locations/europe-west4/")));
      await tab.sees(/provider oauth did not list its models.*401/);
      await tab.click("Dismiss");
      await tab.sees("Its credential cannot be renewed");
      await tab.inspect("providers-identities");

      await tab.click("Credentials", tab.row("oauth"));
      await tab.click("Edit");
      await tab.submit({ "New client secret": CLIENT.secret }, "Save");
      await tab.click("Edit");
      assert.deepEqual(
        [await tab.field("Client id").inputValue(), await tab.field("New client secret").inputValue()],
        [CLIENT.id, ""],
      );
      await tab.inspect("credential-form");
      await tab.submit({ Scope: "models", "New client secret": " " }, "Save");
      assert.match(await ownerOf("oauth"), /models/);
      await tab.click("Add credential");
      await tab.submit({ Name: "spare", ...oauth2 }, "Add");
      assert.deepEqual(await column(tab, "Credentials", "Key"), ["OAuth 2 client", "OAuth 2 client"]);
      const kept =
        fs.readFileSync(`${folder}/tollgate-data/config.yaml`, "utf8") +
        JSON.stringify(await admin(world, "GET", "config")) +
        (await tab.page.content());
      for (const secret of [CLIENT.secret, AWS_KEYS.secret, "PRIVATE KEY"]) assert.ok(!kept.includes(secret), secret);
    },
  ),

  // The browser answers the trial and the PATCH itself, so no gateway asks a metadata service. The unticked form proves that first.
  "the box for the metadata service writes identity.metadata, and only when it is ticked": within(
    emptyFolder,
    async (tab, world) => {
      const BOX = "Use the role of the machine or pod (metadata service)";
      let added, tried;
      await tab.page.route("**/admin/config/test", (route) => {
        tried = route.request().postDataJSON().changes[0].value;
        return route.fulfill({ json: { ok: true, verified: true } });
      });
      await tab.page.route("**/admin/config", (route) => {
        if (route.request().method() === "GET") return route.continue();
        added = route.request().postDataJSON().changes[0].value;
        return route.fulfill({ json: { warnings: [] } });
      });
      await tab.open("providers");
      for (const [source, service, values] of [
        ["aws", "bedrock", { Credential: ["AWS identity"] }],
        ["azure", "azure", { Credential: ["Azure identity (Entra ID)"] }],
        ["google", "vertex", { "Google Cloud project": "shop" }],
      ])
        for (const ticked of [false, true]) {
          await tab.click("Add provider");
          await tab.fill({ Provider: [service], "Base URL": world.mock.base, ...values, [BOX]: ticked });
          await tab.click("Test and add");
          assert.deepEqual(tried, added);
          assert.deepEqual(added.credentials, [{ identity: ticked ? { source, metadata: true } : { source } }]);
        }
    },
  ),

  "a provider that 210 models name is deleted by one change of the file": within(emptyFolder, async (tab, world) => {
    const add = (list, value) => ({ op: "add", path: [list], value }),
      versions = async () => (await admin(world, "GET", "config/history")).data.length;
    const models = Array.from({ length: 70 }, (_, n) => [
      { id: `own${n}`, provider: "old" },
      { id: `shared${n}`, deployments: [{ provider: "old" }, { provider: "new" }] },
      { id: `leaning${n}`, provider: "new", fallback: [`own${n}`] },
    ]).flat();
    const changes = [
      ...["old", "new"].map((name) => add("providers", { name, kind: "vllm", base_url: `${world.mock.base}/v1` })),
      { op: "set", path: ["models"], value: models },
    ];
    await admin(world, "PATCH", "config", { version: (await admin(world, "GET", "config")).version, changes });
    const before = await versions();
    await tab.open("providers");
    await tab.choose("Delete", tab.row("old"));
    await tab.click("Delete");
    const { data } = await admin(world, "GET", "models");
    assert.deepEqual(
      [data.length, new Set(data.flatMap(({ providers, fallback }) => [...providers, ...fallback])), await versions()],
      [140, new Set(["new"]), before + 1],
    );
  }),

  "a provider's connection settings are edited, and outlast other edits": within(emptyFolder, async (tab, world) => {
    async function edit(values) {
      await tab.click("Edit", tab.row("far"));
      await tab.submit(values, "Save");
      const { congestion, idle_connection_ms } = (await admin(world, "GET", "config")).document.providers.find(
        ({ name }) => name === "far",
      );
      return [congestion, idle_connection_ms];
    }
    await tab.open("providers");
    await addProvider(tab, {
      Provider: ["compatible"],
      Name: "far",
      "API key": "sk-far",
      "Base URL": `${world.mock.base}/v1`,
    });
    assert.deepEqual(await edit({ "TCP congestion control": "system", "Keep idle connections (ms)": "5000" }), [
      "system",
      5000,
    ]);
    assert.deepEqual(await edit({ "Max concurrency": "7" }), ["system", 5000]);
    assert.deepEqual(await edit({ "TCP congestion control": "", "Keep idle connections (ms)": "" }), [
      undefined,
      undefined,
    ]);
  }),

  "a rejected credential shows, and is replaced; a wildcard's model gets a fallback": within(
    emptyFolder,
    async (tab, world) => {
      const { secret } = await admin(world, "POST", "keys", { name: "k" });
      await tab.open("providers");
      await addProvider(tab, {
        Provider: ["compatible"],
        Name: "own",
        "API key": "sk-old",
        "Base URL": `${world.mock.base}/v1`,
      });
      await tab.go("Models");
      await addModel(tab, "locked", "own", "mock-status-401");
      const [first, second] = (await admin(world, "GET", "models")).data
        .filter((each) => each.from_wildcard)
        .map(({ id }) => id);
      await tab.click("Edit", tab.top.locator("tbody tr", { has: tab.page.getByText(first, { exact: true }) }));
      await tab.fill({ Fallbacks: [second] });
      await tab.fill({ Fallbacks: ["locked"] });
      await tab.click("Move locked up");
      await tab.submit({ "Input (USD a million)": "1" }, "Save");
      assert.equal(await tab.field("Output (USD a million)").getAttribute("aria-invalid"), "true");
      await tab.submit({ "Input (USD a million)": "" }, "Save");
      assert.deepEqual((await admin(world, "GET", "models")).data.find(({ id }) => id === first).fallback, [
        "locked",
        second,
      ]);

      assert.match(await call(world, secret, "locked"), /^502/);
      await tab.go("Providers");
      await tab.comesTo(
        async () =>
          (await tab.table("Providers")).map((row) => [
            row.State,
            row.Credentials,
            row["Last error"].split("Failing since")[0],
          ]),
        [["rejected", "default: rejected", "Credential rejected (401)"]],
      );
      await tab.inspect("providers-rejected");
      await tab.click("Credentials");
      await tab.click("Add credential");
      await tab.submit({ Name: "spare", "API key": "sk-spare", Weight: "0" }, "Add");
      await tab.click("Edit", tab.row("default"));
      await tab.submit({ "New API key": "sk-new" }, "Save");
      await tab.inspect("credentials");
      await tab.click("Delete", tab.row("spare"));
      await tab.click("Delete");
      assert.deepEqual(await column(tab, "Credentials", "Name"), ["default"]);
      assert.match(await call(world, secret, first), /^200/);
    },
  ),

  async "routing preferences of the gateway, a workspace and a key; a key's environment, tags and guardrails"(
    tab,
    world,
  ) {
    await tab.open("routing");
    await tab.submit({ "Fallback chain": ["north/small"], "Hedge after percentile": "90" }, "Save");
    await tab.click("Add a rule");
    await tab.fill({ "Has images": ["Yes"], "Then use the model": "north/large" });
    await tab.click("Save", tab.card("Circuit breaker and rules"));
    const {
      rules: [rule],
      hedge,
    } = await admin(world, "GET", "routing");
    assert.deepEqual([rule.when.has_images, rule.use.model, hedge.after_percentile], [true, "north/large", 90]);
    assert.equal(await call(world, KEY, "south/down"), "200 north/small");
    await tab.inspect("routing");

    await tab.go("Keys");
    await tab.click("New key");
    await tab.fill({
      Name: "tagged",
      Environment: ["dev"],
      Tags: "a=1, b=2",
      "Blocked providers": "south",
      "Denied patterns": "falcon",
    });
    await tab.click("Add a type");
    await tab.fill({ "Type's name": "staff", "Regular expression": "E[0-9]{6}" });
    await tab.inspect("key-policies");
    await tab.click("Create");
    const secret = await tab.code();
    await tab.click("Close");
    assert.match(secret, /^llm_gw_dev_/);
    assert.match(await call(world, secret, "north/small"), /^200/);
    await tab.click("Edit", tab.row("tagged"));
    await tab.submit({ Tags: "b=3", "Regular expression": "F[0-9]{6}" }, "Save");
    const { tags, routing, guardrails } = (await admin(world, "GET", "keys")).data.find(
      ({ name }) => name === "tagged",
    );
    assert.deepEqual(
      [tags, routing.blocked_providers, guardrails.deny_patterns, guardrails.pii_custom],
      [{ b: "3" }, ["south"], ["falcon"], [{ name: "staff", pattern: "F[0-9]{6}" }]],
    );

    await tab.go("Guardrails");
    await tab.click("Add a hook");
    await tab.submit(
      { URL: `${world.mock.base}/hook`, Checks: ["tool call"], "If it does not answer": ["Fail open"] },
      "Save",
    );
    assert.deepEqual(
      (await admin(world, "GET", "guardrails")).hooks.map(({ when, on_failure }) => [when, on_failure]),
      [["tool_call", "open"]],
    );
    await tab.inspect("guardrails-hook");
    await tab.click("Remove", tab.card("Hook 1"));
    await tab.click("Save");
    assert.deepEqual((await admin(world, "GET", "guardrails")).hooks, []);
  },

  async "a name from the file that reverses text is shown with a mark, also in a terminal"(tab, world) {
    const { version } = await admin(world, "GET", "config");
    await admin(world, "PATCH", "config", {
      version,
      changes: [{ op: "add", path: ["keys"], value: { name: "safe\u202egnp.exe", secret: "gw_virt_reversed" } }],
    });
    await tab.open("keys");
    await tab.sees("safe\ufffdgnp.exe");
    const { stdout } = await run(`${world.build}/tollgate`, ["keys", "list"], {
      TOLLGATE_URL: world.base,
      TOLLGATE_MASTER_KEY: MASTER_KEY,
    });
    assert.match(stdout, /safe\?gnp\.exe/);
  },

  "the workspace default is edited, and its balance reloads": within(emptyFolder, async (tab, world) => {
    await tab.open("workspaces");
    await tab.click("Edit", tab.row("default"));
    await tab.submit({ "USD a month": "75", "Store prompts": ["Yes"], "Enable fallbacks": ["No"] }, "Save");
    const { budget, retention, routing } = await admin(world, "GET", "workspaces/default");
    assert.deepEqual(
      [budget.monthly_usd, retention.store_prompts, routing.fallback_enabled],
      [nusd("75"), true, false],
    );
    await tab.open("balances", null); // with one workspace, the menu leaves it out
    await tab.click("Edit", tab.card("Automatic top-up"));
    await tab.submit(
      {
        "When the balance is below (USD)": "5",
        "Top-up amount (USD)": "50",
        "Webhook URL": "https://billing.invalid/charge",
      },
      "Save",
    );
    assert.equal(nusd(await tab.fact("Amount")), nusd("50"));
    await tab.inspect("balances-reload");
    await tab.click("Edit", tab.card("Automatic top-up"));
    await tab.submit({ "When the balance is below (USD)": "", "Top-up amount (USD)": "", "Webhook URL": "" }, "Save");
    await tab.sees("Off.");
  }),
};
