// One bad day of a gateway that serves a coding agent, as its operator sees it: at the webhook, in `tollgate status` and on the overview.
// The tests follow each other. The gateway's clocks move only as far as a test needs, so nobody waits for a minute.
import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import { once } from "node:events";
import { json } from "node:stream/consumers";
import { ownClock } from "../../faults/host.mjs";
import {
  LONG_TIMEOUTS,
  MASTER_KEY,
  freePort,
  post,
  run,
  startGateway,
  startMock,
  temporaryFolder,
  until,
} from "../support/harness.mjs";
import { admin, browserSuite } from "./browser.mjs";

const MODELS = Array.from({ length: 50 }, (_, n) => `claude-${n}`);
const AGENT = {
  "user-agent": "claude-cli/2.1.0 (external, cli)",
  "x-claude-code-session-id": "refactoring",
  "x-forwarded-for": "192.0.2.10",
};
const THIEF = { "user-agent": "python-requests/2.32", "x-forwarded-for": "203.0.113.9" };
const PRICE = "price: { input: 3, output: 15 }";
const minuteOf = (time) => new Date(time).toLocaleString("sv", { timeZone: "Asia/Kolkata" }).slice(11, 16); // in the browser's zone

async function serve(port, handle) {
  const server = http.createServer(handle).listen(port, "127.0.0.1");
  await once(server, "listening");
  return { stop: () => new Promise((closed) => server.close(closed).closeAllConnections()) };
}

const configuration = ({
  port,
  dataDir,
  hook,
  north,
  south,
  breakerFailures,
}) => `listen: [{ address: "127.0.0.1:${port}" }]
admin: { master_key: ${MASTER_KEY} }
data_dir: ${dataDir}/data
shards: 1
http: { trusted_proxies: [127.0.0.1] }
private_networks: { allow: [127.0.0.1] }
alerts: { webhook_url: "${hook}/gateway" }
routing: { retries: { pause_ms: 0 }, breaker: { consecutive_failures: ${breakerFailures} } }
providers:
${Object.entries({ north, south })
  .map(
    ([name, { base }]) =>
      `  - { name: ${name}, kind: anthropic, base_url: "${base}", credentials: [{ name: primary, api_key: upstream-secret }], ${LONG_TIMEOUTS} }`,
  )
  .join("\n")}
models:
  - { id: spare, provider: south, upstream_model: mock, ${PRICE} }
${MODELS.map((id, n) => `  - { id: ${id}, provider: north, upstream_model: mock-words-${n + 1}, fallback: [spare], ${PRICE} }`).join("\n")}
`;

async function open(build, breakerFailures) {
  const [port, hookPort, dataDir, clock] = [await freePort(), await freePort(), temporaryFolder(), ownClock()];
  assert.ok(clock.env, clock.why);
  const world = {
    build,
    port,
    dataDir,
    breakerFailures,
    base: `http://127.0.0.1:${port}`,
    hook: `http://127.0.0.1:${hookPort}`,
    north: await startMock(build),
    south: await startMock(build),
    aheadSeconds: 0,
  };
  const alerts = new Map(); // by their ids, since a delivery may be repeated
  const webhook = await serve(hookPort, async (request, response) => {
    const alert = await json(request);
    alerts.set(alert.id, { ...alert, path: request.url });
    response.writeHead(204, { connection: "close" }).end();
  });
  const gateway = await startGateway(build, {
    dataDir,
    config: configuration(world),
    env: { ...clock.env, FAKETIME_DONT_FAKE_MONOTONIC: "0" },
  });
  await admin(world, "POST", "teams", { id: "payments", alerts: { webhook_url: `${world.hook}/team` } });
  return Object.assign(world, {
    key: await admin(world, "POST", "keys", { name: "coding-agent", team: "payments" }),
    alerts: (type = "") => [...alerts.values()].filter((alert) => alert.type.startsWith(type)),
    pass: (seconds) => clock.set((world.aheadSeconds += seconds)),
    async close() {
      const { code } = await gateway.stop();
      await Promise.all([webhook, world.north, world.south].map((each) => each.stop()));
      clock.close();
      assert.equal(code, 0, gateway.child.output().slice(-4000));
      fs.rmSync(dataDir, { recursive: true, force: true });
    },
  });
}

// Resolves with the model that served, or else with the status.
async function turn(world, model, { key = world.key.secret, headers = AGENT } = {}) {
  const body = {
    model,
    max_tokens: 200,
    stream: true,
    system: "You are a coding agent.",
    tools: [{ name: "Read", input_schema: { type: "object" } }],
    messages: [
      { role: "user", content: "Rename the function." },
      { role: "assistant", content: [{ type: "tool_use", id: "toolu_1", name: "Read", input: { path: "main.c" } }] },
      {
        role: "user",
        content: [{ type: "tool_result", tool_use_id: "toolu_1", content: "int main(void);\n".repeat(100) }],
      },
    ],
  };
  const response = await post(world, "/v1/messages", body, { key, headers: { ...headers, connection: "close" } });
  await response.text();
  return response.ok ? response.headers.get("x-gateway-decision") : response.status;
}

const turns = (world, models) => Promise.all(models.map((model) => turn(world, model)));

// The deployments that the command names as down, and those that it names as failing.
async function statusOf({ build, base }) {
  const { code, stdout, stderr } = await run(`${build}/tollgate`, ["status", "--url", base], {
    TOLLGATE_MASTER_KEY: MASTER_KEY,
  });
  assert.equal(code, 0, stderr);
  assert.match(stdout, /serving/);
  const [down, failing] = stdout
    .split("deployments_failing:")
    .map((part) => part.match(/\b(north|south)\/primary\/[\w-]+/g) ?? []);
  return { down, failing };
}

async function statusDown(world) {
  const { down, failing } = await statusOf(world);
  assert.deepEqual(failing, []);
  return down;
}

// What stands between the overview's heading and its figures.
async function top(tab) {
  await tab.open("overview", tab.page.url().includes("/ui/") ? null : undefined);
  return tab.texts(tab.top.locator(".heading + .outages .banner"));
}

// A request wakes the gateway, which then reads its clock.
const untilAlerts = (world, type, count) =>
  until(
    async () => (await admin(world, "GET", "status")) && world.alerts(type).length >= count,
    `alert ${count} of ${type}`,
  );

// Minutes pass until the alerts of a type have counted so many deployments.
async function untilTold(world, type, deployments) {
  for (let told; (told = world.alerts(type)).reduce((sum, { count }) => sum + count, 0) < deployments;) {
    world.pass(65);
    await untilAlerts(world, type, told.length + 1);
  }
}

const tests = {
  async "a provider of 50 models dies: the agent is served, and the first minute has at most three alerts"(tab, world) {
    assert.deepEqual(await turns(world, MODELS), MODELS);
    assert.deepEqual([world.alerts(), await statusDown(world), await top(tab)], [[], [], []]);

    world.north.child.kill("SIGKILL");
    await world.north.child.ended;
    for (let first = 0; first < MODELS.length; first += 5) {
      assert.deepEqual(await turns(world, MODELS.slice(first, first + 5)), Array(5).fill("spare"));
      world.pass(2);
      if (!first) await untilAlerts(world, "deployment.down", 1);
      world.pass(2);
    }
    const [began] = (await admin(world, "GET", "receipts?format=jsonl&fallback=true"))
      .map(({ timestamp }) => timestamp)
      .sort();
    assert.equal(new Set(await statusDown(world)).size, MODELS.length);

    const rows = (await admin(world, "GET", "deployments")).data,
      [since] = rows.flatMap((row) => row.failing_since ?? []).sort();
    assert.ok(Math.abs(Date.parse(since) - Date.parse(began)) < 30000, `${since} for ${began}`);
    const [banner, ...others] = await top(tab);
    assert.match(
      banner,
      new RegExp(
        `^north is down for 50 modelsConnection refused, since (\\S+ )?${minuteOf(since)}\\. In the last five minutes 50 of 100 attempts failed, and 50 requests were served elsewhere\\.`,
      ),
    );
    assert.deepEqual(others, []);
    assert.equal(
      await tab.card("Failing providers").locator("li").textContent(),
      "northIn the last five minutes 50 requests were served elsewhere.50 deployments out of use",
    );
    await tab.inspect("overview-outage");
    await tab.go("Providers");
    assert.deepEqual(
      (await tab.table("Providers")).map((row) => [
        row.State,
        row["Last error"].replace(/[\d :-]+$/, ""),
        row["Failed in 5 min"],
      ]),
      [
        ["breaker open", "Connection refusedFailing since", "50%50 of 100 attempts50 served elsewhere"],
        ["in use", "–", "0%0 of 50 attempts"],
      ],
    );

    await untilTold(world, "deployment.down", MODELS.length);
    const early = world.alerts().filter(({ created_at }) => Date.parse(created_at) < Date.parse(began) + 60000);
    assert.ok(early.length >= 1 && early.length <= 3, JSON.stringify(early));
    assert.deepEqual(
      new Set(world.alerts().map(({ path, type, provider, error }) => [path, type, provider, error].join())),
      new Set(["/gateway,deployment.down,north,connect"]),
    );
    assert.match(early[0].text, /north.*refused/);
  },

  async "it returns, and all three say so"(tab, world) {
    world.north = await startMock(world.build, world.north.port);
    world.pass(60);
    for (let probe = 0; probe < 2; probe++) assert.deepEqual(await turns(world, MODELS), MODELS);
    await untilTold(world, "deployment.up", MODELS.length);
    for (const { provider, down_seconds } of world.alerts("deployment.up"))
      assert.ok(provider === "north" && down_seconds >= 60, `${provider}, ${down_seconds} s`);
    assert.deepEqual([await statusDown(world), await top(tab)], [[], []]);
  },

  async "its credential is rejected"(tab, world) {
    const { port } = world.north,
      body = JSON.stringify({ type: "error", error: { type: "authentication_error", message: "invalid x-api-key" } });
    await world.north.stop();
    world.north = await serve(port, (request, response) =>
      request.resume().on("end", () => response.writeHead(401, { "content-type": "application/json" }).end(body)),
    );
    assert.equal(await turn(world, MODELS[0]), "spare");
    assert.ok((await statusDown(world)).includes("north/primary/mock-words-1"));
    const [banner, ...others] = await top(tab);
    assert.match(
      banner,
      /^The credential primary of north is rejected for .*Credential rejected \(401\), since .* Replace it .* The provider said: invalid x-api-key/,
    );
    assert.deepEqual(others, []);
    await untilTold(world, "credential.rejected", 1);
    const [{ path, provider, text }, ...more] = world.alerts("credential.rejected");
    assert.deepEqual([path, provider, more], ["/gateway", "north", []]);
    assert.doesNotMatch(text + banner, /upstream-secret/);
    assert.doesNotMatch(text, /invalid x-api-key/);
    await admin(world, "POST", "deployments/reset", { deployment: "north/primary/mock-words-1" });
  },

  async "the agent's key leaks: it is found by its secret, traced, and rotated at once"(tab, world) {
    const { id, secret } = world.key,
      { total } = await admin(world, "GET", "spend");
    await admin(world, "PATCH", `keys/${id}`, {
      budget: { monthly_usd: Math.ceil(Number(total.spend_usd) / 1e7 + 2) / 100 },
    });
    const steal = () => turn(world, "spare", { key: secret, headers: THIEF });
    let stolen = 1;
    while ((await steal()) !== 402) stolen++;
    const alert = await until(() => world.alerts("budget.exceeded")[0], "the team's alert");
    assert.deepEqual([alert.path, alert.scope, alert.scope_id, await statusDown(world)], ["/team", "key", id, []]);

    // A page that came over plain http has no crypto.subtle.
    await tab.page.addInitScript("delete Crypto.prototype.subtle");
    const sent = [];
    tab.page.on("request", (request) => sent.push(`${request.url()} ${request.postData()}`));
    assert.deepEqual(await top(tab), []);
    assert.match(
      await tab.card("Budgets at risk").locator("li").textContent(),
      /^coding-agentIts own monthly budget has too little left\.Refusing since/,
    );
    await tab.go("Keys");
    await tab.fill({ Search: secret });
    await tab.sees("This is the secret of the key coding-agent");
    assert.deepEqual(
      [...sent, tab.page.url()].filter((text) => text.includes(secret.slice(0, 12))),
      [],
    );
    await tab.top.getByRole("link", { name: "coding-agent" }).click();
    await tab.idle();
    assert.deepEqual(
      (await tab.table("Addresses and clients")).map((row) => [row.Address, row.Client, Number(row.Requests)]),
      [
        ["192.0.2.10", "claude-cli", total.requests],
        ["203.0.113.9", "python-requests", stolen],
      ],
    );
    await tab.click("Rotate");
    await tab.submit({ "The old secret stops working": ["0"] }, "Rotate");
    const renewed = await tab.code();
    await admin(world, "PATCH", `keys/${id}`, { budget: null });
    assert.deepEqual([await steal(), await turn(world, "spare", { key: renewed })], [401, "spare"]);

    await tab.click("Close");
    await tab.go("Alerts");
    const listed = async () => (await tab.table("Sent alerts")).map((row) => [row.Alert, row.To, row.Result]).sort();
    await tab.comesTo(
      listed,
      world
        .alerts()
        .map(({ type, text, path }) => [type + text, path === "/team" ? "Team payments" : "Gateway", "delivered"])
        .sort(),
    );
    await tab.inspect("alerts");
  },
};

// With few calls, or many worker threads, a breaker opens late.
const beforeBreakers = {
  async "a provider that only fails is at the top of the overview, and a run shows its fallbacks and retries"(
    tab,
    world,
  ) {
    assert.equal(await turn(world, MODELS[0]), MODELS[0]);
    await world.north.stop();
    assert.deepEqual([await turn(world, MODELS[0]), await top(tab)], ["spare", []]);
    world.pass(15);
    assert.deepEqual(
      [await turn(world, MODELS[0]), await statusOf(world)],
      ["spare", { down: [], failing: ["north/primary/mock-words-1"] }],
    );
    assert.match(
      (await top(tab)).join(),
      /^north is failing for claude-0Connection refused, since .* 2 of 3 attempts failed, and 2 requests were served elsewhere/,
    );

    await world.south.stop();
    assert.equal(await turn(world, "spare"), 502);
    await tab.go("Providers");
    assert.deepEqual(
      (await tab.table("Providers")).map((row) => row.State),
      ["degraded", "in use"],
    );
    world.pass(15);
    assert.equal(await turn(world, "spare"), 502);
    await tab.comesTo(async () => (await tab.table("Providers")).map((row) => row.State), ["degraded", "failing"]);

    await tab.open("runs?run=refactoring", null);
    assert.deepEqual(
      (await tab.table("Calls")).map((row) => row.Status),
      ["200", "200fallback", "200fallback", "502retried", "502retried"],
    );
    await tab.inspect("run-fallbacks");
    [world.north, world.south] = [
      await startMock(world.build, world.north.port),
      await startMock(world.build, world.south.port),
    ];
    assert.deepEqual([await turns(world, [MODELS[0], "spare"]), await top(tab)], [[MODELS[0], "spare"], []]);
  },

  async "every request that a rate limit sends elsewhere is counted"(tab, world) {
    world.pass(400);
    await world.north.stop();
    world.north = await serve(world.north.port, (request, response) =>
      request.resume().on("end", () => response.writeHead(429, { "retry-after": "60" }).end()),
    );
    for (let n = 0; n < 3; n++) assert.equal(await turn(world, MODELS[1]), "spare");
    await tab.open("overview");
    assert.match(
      await tab.card("Failing providers").locator("li", { hasText: "north" }).textContent(),
      /3 requests were served elsewhere/,
    );
  },
};

export const suites = [
  browserSuite("a bad day", (build) => open(build, 1), tests),
  browserSuite("a bad day before any breaker opens", (build) => open(build, 100), beforeBreakers),
];
