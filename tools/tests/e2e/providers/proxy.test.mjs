// The outbound proxy. This file runs itself once for each case, in the namespaces of proxy_world.mjs.
import assert from "node:assert/strict";
import fs from "node:fs";
import { KEY, chat, eventually, run, start } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";
import { ADDRESS, LOGIN, runCase, runInNamespaces } from "./proxy_world.mjs";

const SECURE = { base_url: "https://llm.example/v1" },
  KNOWN = { base_url: "https://known.example/v1" };
const call = (world, model, more) => world.ask("POST", "/v1/chat/completions", chat(model, more), KEY);

// Returns the tunnels that the calls opened at both proxies.
async function tunnelsOf(world, ...models) {
  for (const model of models) {
    const { status, text } = await call(world, model);
    assert.equal(status, 200, `${model}: ${text}`);
  }
  return [world.proxy.tunnels.splice(0), world.other.tunnels.splice(0)];
}

async function assertStreams(world, provider) {
  const streams = await Promise.all(Array.from({ length: 8 }, () => call(world, `${provider}-long`, { stream: true })));
  for (const { status, text } of streams) {
    assert.equal(status, 200, text);
    assert.ok(text.split("\n\n").length > 2000 && text.endsWith("data: [DONE]\n\n"), text.slice(-300));
  }
}
const longModel = (provider) => ({
  id: `${provider}-long`,
  provider,
  upstream_model: "mock-events-2000",
  price: { input: 1, output: 1 },
});

// A new key spends 0.000037 USD. Its budget is then lowered, so that it refuses with more than half gone, which raises two alerts.
async function raiseAlert(world, workspace) {
  const { json } = await world.ask("POST", "/admin/keys", { name: "poor", workspace, budget: { daily_usd: 100 } });
  assert.equal((await world.ask("POST", "/v1/chat/completions", chat("local"), json.secret)).status, 200);
  assert.equal((await world.ask("PATCH", `/admin/keys/${json.id}`, { budget: { daily_usd: 0.00006 } })).status, 200);
  assert.equal((await world.ask("POST", "/v1/chat/completions", chat("local"), json.secret)).status, 402);
}

const cases = {
  async "tunnels are pooled by route, the proxy resolves the name, and a reload changes the route"(world) {
    const { proxy, other } = world;
    const providers = {
      secure: SECURE,
      plain: { base_url: "http://llm.example/v1" },
      v6: { base_url: "http://[2001:db8::1]/v1" },
      known: KNOWN,
      none: { ...KNOWN, proxy: "none" },
      own: { ...KNOWN, proxy: other.url },
      bypassed: { base_url: "https://gpu.internal/v1" },
      local: { base_url: "http://localhost/v1" },
      ownLocal: { base_url: "http://localhost/v1", proxy: other.url },
      misnamed: { base_url: "https://wrong.example/v1" },
    };
    const config = (url) =>
      world.config(providers, { proxy: { url, bypass: [".internal"] }, models: [longModel("secure")] });
    await world.start(config(proxy.url), { HTTPS_PROXY: other.url });
    assert.deepEqual(await tunnelsOf(world, "secure", "secure", "plain", "plain", "v6"), [
      ["llm.example:443", "llm.example:80", "[2001:db8::1]:80"],
      [],
    ]);
    assert.deepEqual(await tunnelsOf(world, "none", "bypassed", "local"), [[], []]);
    assert.deepEqual(await tunnelsOf(world, "known", "own", "ownLocal"), [
      ["known.example:443"],
      ["known.example:443", "localhost:80"],
    ]);
    await assertStreams(world, "secure");
    assert.match((await call(world, "misnamed")).json.error.message, /^No secure connection to the provider/);
    await tunnelsOf(world);
    await world.gateway.reload(config(other.url));
    assert.deepEqual(await tunnelsOf(world, "secure"), [[], ["llm.example:443"]]);
    await world.gateway.reload(config("http://me:wrong@proxy.example:3129"));
    assert.match(
      (await call(world, "secure")).text,
      /proxy proxy.example:3129 rejected the user and password \(status 407\)/,
    );
    assert.deepEqual(world.queries, []);
  },

  async "the variables apply to https alone, also to a list of models and to a download"(world) {
    const providers = {
      secure: SECURE,
      plain: { base_url: "http://known.example/v1" },
      bypassed: { base_url: "https://gpu.internal/v1" },
    };
    const variables = { https_proxy: world.proxy.url, NO_PROXY: "x, internal" };
    await world.start(world.config(providers, { models: [{ id: "all/*", provider: "secure" }] }), variables);
    assert.deepEqual(await tunnelsOf(world, "plain", "bypassed"), [["llm.example:443"], []]);
    assert.match((await world.ask("GET", "/v1/models", undefined, KEY)).text, /"all\/mock/);
    assert.deepEqual(await tunnelsOf(world, "secure"), [["llm.example:443"], []]);
    const { stderr } = await run(
      `${world.build}/tollgate`,
      ["catalog", "update", "https://llm.example/data.json", "--url", world.base],
      { HTTPS_PROXY: "proxy.example:3128", TOLLGATE_MASTER_KEY: "unused" },
    );
    assert.match(stderr, /proxy proxy.example:3128 wants a user and a password \(status 407\)/);
    await world.gateway.stop();
    await world.start(world.config({ ...providers, local: { base_url: "http://localhost/v1" } }), {
      ALL_PROXY: world.proxy.url,
      HTTP_PROXY: world.other.url,
      NO_PROXY: "internal",
    });
    await tunnelsOf(world);
    assert.deepEqual(await tunnelsOf(world, "secure", "plain", "bypassed", "local"), [["llm.example:443"], []]);
    await world.gateway.stop();
    const socks = { ALL_PROXY: `socks5://${LOGIN}@proxy.example` };
    await assert.rejects(world.start(world.config({ known: KNOWN }), socks), /ALL_PROXY names a proxy that cannot be/);
    await world.start(world.config({ known: KNOWN }, { proxy: { url: "none" } }), socks);
    assert.equal((await call(world, "known")).status, 200);
  },

  async "a failure names the proxy, costs nothing and fails over, and nothing shows the password"(world) {
    const { proxy } = world,
      via = (url, more) => ({ ...SECURE, proxy: url, ...more });
    await world.start(
      world.config(
        {
          secure: SECURE,
          local: { base_url: "http://localhost/v1" },
          slow: via(proxy.url, { timeouts: { connect_ms: 100 } }),
          dead: via(`http://${LOGIN}@127.0.0.1:1`),
          nameless: via(`http://${LOGIN}@nowhere.example:1`),
        },
        {
          proxy: { url: proxy.url },
          models: [{ id: "rescued", provider: "secure", fallback: ["local"], price: { input: 1, output: 1 } }],
        },
      ),
    );
    const says = (text) => (socket) => socket.end(text);
    for (const [model, answer, status, kind, words] of [
      [
        "secure",
        says("HTTP/1.1 403 Forbidden\r\n\r\n"),
        502,
        "connect",
        "proxy.example:3128 refused the tunnel (status 403)",
      ],
      [
        "secure",
        says("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 1\r\n\r\nx"),
        502,
        "connect",
        "proxy.example:3128 could not open the tunnel (status 502)",
      ],
      ["secure", says("SSH-2.0\r\n"), 502, "connect", "proxy.example:3128 sent an invalid response to CONNECT"],
      [
        "secure",
        says("HTTP/1.1 200 OK\r\n\r\nHTTP/1.1 200 OK\r\n\r\n"),
        502,
        "connect",
        "proxy.example:3128 sent an invalid response to CONNECT",
      ],
      ["secure", says("HTTP/1.1 200"), 502, "connect", "proxy.example:3128 closed the connection"],
      ["slow", () => {}, 504, "connect_timeout", "proxy.example:3128 did not open the tunnel in time"],
      ["dead", null, 502, "connect", "127.0.0.1:1 could not be reached (Connection refused)"],
      ["nameless", null, 502, "resolve", "nowhere.example:1 has a name that could not be resolved"],
    ]) {
      proxy.answer = answer;
      const response = await call(world, model),
        message = `The provider could not be reached: proxy ${words}.`;
      assert.deepEqual([response.status, response.json.error.message], [status, message]);
      const receipt = await eventually(
        async () =>
          (await world.ask("GET", "/admin/receipts?limit=1")).json.data.find(({ error }) => error?.message === message),
        "the receipt",
      );
      assert.deepEqual([receipt.error.kind, Number(receipt.cost.total_usd)], [kind, 0]);
    }
    proxy.answer = says("HTTP/1.1 403 Forbidden\r\n\r\n");
    assert.equal((await call(world, "rescued")).status, 200);

    const connection = { workspace: "default", provider: "secure", name: "own", api_key: "a-key-of-the-workspace" };
    assert.match(
      (await world.ask("POST", "/admin/connections", { ...connection, proxy: world.other.url })).text,
      /unknown.*proxy/,
    );
    const { id } = (await world.ask("POST", "/admin/connections", connection)).json;
    assert.match(
      (await world.ask("POST", `/admin/connections/${id}/test`)).json.error.message,
      /proxy proxy.example:3128 refused the tunnel/,
    );
    for (const page of [
      "/admin/status",
      "/admin/config",
      "/admin/deployments",
      "/admin/receipts",
      "/admin/audit",
      "/metrics",
    ]) {
      const { status, text } = await world.ask("GET", page);
      assert.deepEqual([page, status, /hush|bWU6aHVzaC/.test(text)], [page, 200, false]);
    }
  },

  async "webhooks, hooks, sinks and traces use it, and follow a reload"(world) {
    const config = (url) =>
      world.config(
        { local: { base_url: "http://localhost/v1" } },
        {
          proxy: { url },
          workspaces: [{ id: "declared", alerts: { webhook_url: "http://alerts.example:81/alert" } }],
          guardrails: { hooks: [{ url: "http://hooks.example:81/hook", timeout_ms: 30000 }] },
          receipt_sinks: { all: { url: "http://sink.example:81/sink" } },
          telemetry: { otlp_endpoint: "http://otlp.example:81", otlp_interval_ms: 1000 },
        },
      );
    await world.start(config(world.proxy.url));
    for (const proxy of [world.proxy, world.other]) {
      await world.gateway.reload(config(proxy.url));
      await raiseAlert(world, "declared");
      await eventually(
        () =>
          ["alerts", "hooks", "sink", "otlp"].every(
            (name) =>
              proxy.tunnels.includes(`${name}.example:81`) &&
              world.received.some((line) => line.startsWith(`${name}.example:81/`)),
          ),
        "a request of each kind",
        30000,
      );
    }
    assert.deepEqual([world.received.filter((line) => line.startsWith("Basic")), world.queries], [[], []]);
    await world.gateway.reload(config("http://proxy.example:3128"));
    await call(world, "local");
    await eventually(
      () => world.said().includes("proxy proxy.example:3128 wants a user and a password"),
      "the cause in the log",
    );
  },

  async "an HTTP route follows the same rules, also when it was set through the admin API"(world) {
    const project = (id, host) => ({ id, kind: "http", routes: [{ name: "any", upstreams: [`http://${host}:81`] }] });
    const config = (allow) =>
      world.config(
        {},
        { proxy: { url: world.proxy.url }, private_networks: { allow }, projects: [project("file", "llm.example")] },
      );
    const ask = async (id) => [
      (await world.ask("GET", `/api/${id}/x`, undefined, KEY)).status,
      ...world.proxy.tunnels.splice(0),
      ...world.received.splice(0),
    ];
    await world.start(config([]));
    for (const [id, host] of [
      ["far", "known.example"],
      ["near", "proxy.example"],
      ["lost", "lost.example"],
    ])
      assert.equal((await world.ask("POST", "/admin/projects", project(id, host))).status, 201);
    assert.deepEqual(await ask("file"), [200, "llm.example:81", "llm.example:81/x"]);
    for (const id of ["far", "near", "lost"]) assert.deepEqual(await ask(id), [502]);
    await world.gateway.reload(config([ADDRESS, "127.0.0.1"]));
    assert.deepEqual(await ask("far"), [200, `${ADDRESS}:81`, "known.example:81/x"]);
    assert.deepEqual(await ask("near"), [200, "proxy.example:81/x"]);
  },

  async "the proxy gets the checked address of a URL that was set through the admin API"(world) {
    const config = (allow) =>
      world.config(
        { local: { base_url: "http://localhost/v1" } },
        { proxy: { url: world.proxy.url }, private_networks: { allow } },
      );
    const alert = async (host, seen) => {
      assert.equal(
        (await world.ask("PATCH", "/admin/alerts", { workspace: "default", webhook_url: `http://${host}:81/set` }))
          .status,
        200,
      );
      await raiseAlert(world, "default");
      const haveArrived = () => world.received.filter((line) => line === `${host}:81/set`).length === 2;
      await eventually(seen ?? haveArrived, `the webhooks to ${host}`);
      return [...new Set(world.proxy.tunnels.splice(0))];
    };
    await world.start(config([]));
    assert.deepEqual(
      await alert("known.example", () => world.said().match(/a webhook was refused/g)?.length === 2),
      [],
    );
    await world.gateway.reload(config([ADDRESS, "127.0.0.1"]));
    assert.deepEqual(await alert("known.example"), [`${ADDRESS}:81`]);
    assert.deepEqual(await alert("proxy.example"), [], "the proxy's loopback is another host's");
  },

  async "tinyproxy carries streams to a provider with TLS"(world) {
    fs.writeFileSync(
      `${world.folder}/tinyproxy.conf`,
      "Listen 127.0.0.1\nPort 8888\nTimeout 60\nBasicAuth me hush-1\nConnectPort 443\nLogLevel Info\n",
    );
    const { child } = await start("tinyproxy", ["-d", "-c", `${world.folder}/tinyproxy.conf`], {
      ready: /Accepting connections/,
    });
    await world.start(
      world.config(
        {
          known: KNOWN,
          port: { base_url: "http://known.example/v1" },
          anonymous: { ...KNOWN, proxy: "http://127.0.0.1:8888" },
        },
        { proxy: { url: "http://me:hush%2D1@127.0.0.1:8888" }, models: [longModel("known")] },
      ),
    );
    await assertStreams(world, "known");
    await eventually(() => child.output().includes("CONNECT known.example:443"), "the tunnel in tinyproxy's log");
    assert.match((await call(world, "port")).text, /refused the tunnel \(status 403\)/);
    assert.match((await call(world, "anonymous")).text, /wants a user and a password \(status 407\)/);
  },
};

if (process.argv[1] === import.meta.filename) await runCase(cases);

export const suites = [
  operatorSuite(
    "proxy",
    Object.fromEntries(
      Object.keys(cases).map((name) => [name, (world) => runInNamespaces(import.meta.filename, world, name)]),
    ),
  ),
];
