// Large settings and calls that the last release takes. A new limit or share must not refuse or cut them.
import assert from "node:assert/strict";
import fs from "node:fs";
import { LATEST } from "../release/recordings.mjs";
import { respell } from "../release/respell.mjs";
import { admin } from "../support/admin.mjs";
import { ask, must, outcome } from "../support/bounds_world.mjs";
import { SERVICE_KEY, startGuardServices } from "../support/guard_services.mjs";
import { MASTER_KEY, freePort, startMock, startProcess, temporaryFolder } from "../support/harness.mjs";
import { startMcpServer, tool } from "../support/mcp_server.mjs";
import { lastRelease } from "./programs.mjs";

const listOf = (length, make) => Array.from({ length }, (_, n) => make(n));
const MODELS = listOf(40, (n) => `vendor/large-model-${n}`);
const TOOLS = listOf(3000, (n) => `issue_tracker_search_in_project_${n}_by_label`);

function settingsOf({ port, folder, mock, services }) {
  const credentials = [{ api_key: SERVICE_KEY }];
  const hooks = [{ kind: "openai", provider: "moderator", timeout_ms: 60000 }];
  return {
    listen: [{ address: `127.0.0.1:${port}` }],
    data_dir: `${folder}/data`,
    shards: 1,
    admin: { master_key: MASTER_KEY, stored_bytes: 1 << 20 },
    http: { overload_delay_ms: 3_600_000 },
    private_networks: { allow: ["127.0.0.1/32"] },
    providers: [
      { name: "mock", kind: "openai", base_url: `${mock.base}/v1`, credentials },
      { name: "moderator", kind: "openai", base_url: `${services.url}/v1`, credentials },
    ],
    models: ["m", ...MODELS].map((id) => ({ id, provider: "mock", upstream_model: "mock" })),
    keys: [
      { name: "plain", secret: "plain" },
      { name: "guarded", secret: "guarded", guardrails: { hooks } },
    ],
  };
}

// Runs `body` with a gateway on a new store. `world.runAs(program)` starts another program on that store.
async function withGateway(shared, program, body) {
  const world = { ...shared, port: await freePort(), folder: temporaryFolder() };
  world.runAs = async (next) => {
    await world.gateway?.stop();
    world.gateway = await startProcess(next, { dataDir: world.folder, config: JSON.stringify(settingsOf(world)) });
  };
  try {
    await world.runAs(program);
    return await body(world);
  } finally {
    await world.gateway?.kill();
    fs.rmSync(world.folder, { recursive: true });
  }
}

const inBoth = async (shared, body) => [
  await withGateway(shared, shared.release, body),
  await withGateway(shared, shared.build, body),
];

const tests = {
  async "a server's tools under many globs with inner wildcards"(shared) {
    const servers = [
      { name: "s", url: shared.server.url, tools: listOf(1000, (n) => `issue_tracker_*_in_project_${7 * n}_by_*`) },
    ];
    const [then, now] = await inBoth(shared, async (world) => {
      await must(admin(world, "POST", "/admin/projects", { id: "p", kind: "mcp", servers }));
      const list = { jsonrpc: "2.0", id: 1, method: "tools/list" };
      return (
        await must(ask(world, "plain", "POST", "/mcp/p", list, { accept: "application/json, text/event-stream" }))
      ).result.tools;
    });
    assert.equal(now.length, Math.ceil(TOOLS.length / 7));
    assert.deepEqual(now, then);
  },

  async "keys with a list of models in a workspace's share"(shared) {
    const [then, now] = await inBoth(shared, async (world) => {
      const { secret } = await must(
        admin(world, "POST", "/admin/tokens", { name: "lead", role: "admin", workspaces: ["default"] }),
      );
      const makeKey = () =>
        ask(world, secret, "POST", "/admin/keys", { name: "key", workspace: "default", models: MODELS });
      let count = 0;
      while (count < 200 && (await makeKey()).status === 201) count++;
      assert.equal(outcome(await makeKey()), "409 too_many");
      return count;
    });
    // A key's own struct grows a little with each release.
    assert.ok(then > 50 && now >= 0.95 * then, `${now} keys fit, where ${then} did`);
  },

  "a project of a thousand rules, which both programs read again": (shared) =>
    withGateway(shared, shared.build, async (world) => {
      const rules = listOf(100, (n) => ({ when: { input_tokens: { gt: n } }, use: { model: "m" } }));
      const schema = { type: "object", properties: { note: { default: null } } };
      const endpoints = listOf(10, (n) => ({ slug: `e${n}`, model: "m", rules, output_schema: schema }));
      await must(admin(world, "POST", "/admin/projects", { id: "p", endpoints }));
      await must(admin(world, "PATCH", "/admin/projects/p/endpoints/e0", { model: MODELS[0] }));
      const stored = await must(admin(world, "GET", "/admin/projects/p"));
      assert.deepEqual(stored.endpoints[0].output_schema, schema);
      for (const program of [shared.release, shared.build]) {
        await world.runAs(program);
        const shown = await must(admin(world, "GET", "/admin/projects/p"));
        if (program === shared.release) respell(shown, LATEST);
        assert.deepEqual(shown, stored);
      }
    }),

  async "a check of over 4,096 requests passes at the second attempt"(shared) {
    const body = {
      model: "m",
      messages: [{ role: "user", content: listOf(41000, (n) => ({ type: "text", text: `text ${n}` })) }],
    };
    await inBoth(shared, async (world) => {
      const attempt = async () => outcome(await ask(world, "guarded", "POST", "/v1/chat/completions", body));
      assert.deepEqual([await attempt(), await attempt()], ["503 guardrail_unavailable", "200"]);
    });
  },
};

async function open(build) {
  const release = lastRelease(build);
  const [mock, services, server] = await Promise.all([
    startMock(build),
    startGuardServices(),
    startMcpServer({ tools: TOOLS.map((name) => tool(name)), pageSize: 2500 }),
  ]);
  return {
    build,
    release,
    mock,
    services,
    server,
    close: () => Promise.all([mock.stop(), services.stop(), server.close()]),
  };
}

export const suites = [{ name: "last release, large", open, tests }];
