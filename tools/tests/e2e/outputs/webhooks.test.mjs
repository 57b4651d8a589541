// Where webhooks may go. Every URL here leads to the test's own server; webhook_rule_test.c covers other addresses.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { issue } from "../support/certificates.mjs";
import { chat, eventually } from "../support/harness.mjs";
import { operatorSuite } from "../support/operator.mjs";
import { here, tar } from "../release/stores.mjs";

// Release 0.1.0 wrote this store for one POST /admin/workspaces: the workspace "old", with STORED_URL as both of its webhooks.
const STORE = path.join(here, "0.1.0/webhooks.tar.gz"),
  STORED_URL = new URL("http://127.83.0.1:10999/old");
const ALLOW = "private_networks: { allow: [127.0.0.1] }\n";
const CHAT = "/v1/chat/completions";
const ANSWER = {
  id: "c",
  choices: [{ index: 0, message: { role: "assistant", content: "Hi" }, finish_reason: "stop" }],
  usage: { prompt_tokens: 8999, completion_tokens: 1 },
};

const withReceiver =
  (test, { hostname = "127.0.0.1", port = 0 } = {}) =>
  async (world) => {
    const calls = [],
      server = http.createServer((request, response) => {
        if (request.url === CHAT)
          return response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(ANSWER));
        calls.push(request.url);
        response.writeHead(request.url === "/moved" ? 307 : 200, { location: "/elsewhere" }).end();
      });
    await eventually(
      () => once(server.listen(port, hostname), "listening").catch(() => false),
      "the port is free",
      60000,
    );
    const url = (target, host = hostname) => `http://${host}:${server.address().port}${target}`;
    const config = (more = "") =>
      world.config(`providers: [{ name: p, kind: openai_compatible, base_url: "${url("/v1")}" }]
models: [{ id: m, provider: p, price: { input: 1000, output: 1000 } }]
${more}`);
    try {
      await test(world, { calls, url, config });
    } finally {
      server.close();
      server.closeAllConnections();
    }
  };

// A new key spends 9 USD of 10, which passes the threshold.
async function raiseAlert(world, workspace = "default") {
  const { json } = await world.ask("POST", "/admin/keys", { name: "poor", workspace, budget: { daily_usd: 10 } });
  assert.equal((await world.ask("POST", CHAT, chat("m"), json.secret)).status, 200);
}

async function assertRefused(world, workspace) {
  const before = world.said().length;
  await raiseAlert(world, workspace);
  await eventually(() => world.said().slice(before).includes("a webhook was refused"), "the refusal in the log");
}

const setAlerts = (world, url, workspace = "default") =>
  world.ask("PATCH", "/admin/alerts", { workspace, webhook_url: url });

export const suites = [
  operatorSuite("webhooks", {
    "the API refuses a private address on each way to set one": withReceiver(async (world, { url, config }) => {
      await world.start(config());
      const answers = [
        await setAlerts(world, url("/")),
        await setAlerts(world, url("/", "[::ffff:127.0.0.1]")),
        await world.ask("POST", "/admin/workspaces", { id: "new", alerts: { webhook_url: url("/") } }),
        await world.ask("PATCH", "/admin/workspaces/default", { auto_reload: { webhook_url: url("/") } }),
      ];
      for (const { status, text } of answers) assert.match(`${status} ${text}`, /^400 .*private_networks\.allow/);
    }),

    "a name is judged after resolution, also after a restart and beside a declared webhook": withReceiver(
      async (world, { calls, url, config }) => {
        await world.start(config());
        assert.equal((await setAlerts(world, url("/set", "localhost"))).status, 200);
        await world.start(
          config(`workspaces: [{ id: declared, alerts: { webhook_url: "${url("/declared", "localhost")}" } }]`),
        );
        await raiseAlert(world, "declared");
        await eventually(() => calls.includes("/declared"), "the declared webhook");
        await assertRefused(world);
        assert.equal(calls.includes("/set"), false);
      },
    ),

    "private_networks.allow lets it through until a reload, and no redirect is followed": withReceiver(
      async (world, { calls, url, config }) => {
        await world.start(config(ALLOW));
        await setAlerts(world, url("/moved", "localhost"));
        await raiseAlert(world);
        await eventually(() => calls.length >= 2, "a second call");
        await world.reload(config());
        await assertRefused(world);
        assert.deepEqual(new Set(calls), new Set(["/moved"]));
      },
    ),

    // The file names nothing with TLS, so the system's issuers are read for this webhook, behind the seccomp filter.
    "an HTTPS webhook is bound likewise, and tells nothing to an unknown issuer's server": withReceiver(
      async (world, { config }) => {
        issue(world.folder, "localhost");
        const read = (ending) => fs.readFileSync(path.join(world.folder, `localhost.${ending}`)),
          seen = [];
        const server = https.createServer({
          key: read("key"),
          cert: read("pem"),
          SNICallback: (name, goOn) => seen.push(name) && goOn(),
        });
        for (const event of ["connection", "tlsClientError", "request"]) server.on(event, () => seen.push(event));
        await once(server.listen(0, "127.0.0.1"), "listening");
        try {
          await world.start(config());
          assert.equal((await setAlerts(world, `https://127.0.0.1:${server.address().port}/`)).status, 400);
          assert.equal((await setAlerts(world, `https://localhost:${server.address().port}/`)).status, 200);
          await assertRefused(world);
          assert.deepEqual(seen, []);
          await world.reload(config(ALLOW));
          await raiseAlert(world);
          await eventually(() => seen.includes("tlsClientError"), "the handshake's end");
          assert.deepEqual(new Set(seen), new Set(["connection", "localhost", "tlsClientError"]));
        } finally {
          server.close();
        }
      },
    ),

    "one that release 0.1.0 stored is bound likewise": withReceiver(async (world, { calls, config }) => {
      await tar("-xzf", STORE, "-C", world.folder);
      await world.start(config());
      assert.equal(
        (await world.ask("PATCH", "/admin/alerts", { workspace: "old", threshold_percent: 50 })).status,
        200,
      );
      const audit = JSON.stringify(await world.ask("GET", "/admin/audit?action=workspace.create"));
      assert.ok(
        audit.includes(`${STORED_URL.origin}/…`) && !audit.includes(STORED_URL.href),
        "the release's audit record shows no path",
      );
      await assertRefused(world, "old");
      assert.deepEqual(calls, []);
      await world.start(config(`private_networks: { allow: [${STORED_URL.hostname}] }`));
      await raiseAlert(world, "old");
      await eventually(() => calls.includes("/old"), "the stored webhook");
    }, STORED_URL),
  }),
];
