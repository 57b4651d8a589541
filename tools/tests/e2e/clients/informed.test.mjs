// What the gateway tells Claude Code and Codex of models, budgets, fallbacks and keys. tools/tests/real has the agents.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import Anthropic from "@anthropic-ai/sdk";
import { admin } from "../support/admin.mjs";
import { ask, must } from "../support/bounds_world.mjs";
import { openCompany, signIn } from "../support/company_world.mjs";

const CLAUDE_CODE = { "user-agent": "claude-cli/2.1.362 (external, cli)", "anthropic-version": "2023-06-01" },
  UNIFIED = "anthropic-ratelimit-unified-";

const model = (id, more) => ({
  id,
  provider: "mock",
  upstream_model: "mock",
  price: { input: 1000, output: 0 },
  ...more,
});
const makeKey = (world, name, more) => must(admin(world, "POST", "/admin/keys", { name, ...more }));
const say = (world, secret, name, headers = CLAUDE_CODE) =>
  ask(
    world,
    secret,
    "POST",
    "/v1/messages",
    { model: name, max_tokens: 9, stream: true, messages: [{ role: "user", content: "word ".repeat(20) }] },
    headers,
  );
const limitsOf = ({ headers }) =>
  Object.fromEntries(
    Object.entries(headers)
      .filter(([name]) => name.startsWith(UNIFIED))
      .map(([name, value]) => [name.slice(UNIFIED.length), value]),
  );

const tests = {
  async "Anthropic's list has Claude's plain ids, the newest first and Opus 4.6 last, in pages of any size"(world) {
    const ids = [
      "a/claude-opus-4-6",
      "a/other",
      "claude-sonnet-4-20250514",
      "a/claude-sonnet-4-6",
      "a/claude-opus-5-6",
      "b/claude-opus-5-6",
    ];
    await world.configure({ models: ids.map((id) => model(id)) });
    const { secret } = await makeKey(world, "lister"),
      { models } = new Anthropic({ apiKey: secret, authToken: null, baseURL: world.base });
    const expected = [
      "claude-opus-5-6",
      "b/claude-opus-5-6",
      "claude-sonnet-4-6",
      "claude-sonnet-4-20250514",
      "a/other",
      "claude-opus-4-6",
    ];
    for (const limit of [1, 4, 1000])
      assert.deepEqual(
        (await Array.fromAsync(models.list({ limit }))).map(({ id }) => id),
        expected,
      );
    assert.equal((await models.list({ before_id: "claude-opus-4-6", limit: 1 })).data[0].id, "a/other");
    assert.deepEqual(
      (await must(ask(world, secret, "GET", "/v1/models"))).data.map(({ id }) => id),
      ids,
    );
  },

  async "Claude Code is told the fullest of its key's budgets for the model, and no other client is"(world) {
    await world.configure({ models: [model("opus"), model("sonnet")] });
    const { id, secret } = await makeKey(world, "spender", {
      budget: { monthly_usd: 1e5, models: [{ match: "opus", daily_usd: 1e5 }] },
    });
    const spentUsd = async () =>
      (await must(ask(world, secret, "GET", "/v1/me"))).budgets.find(({ match }) => match).spent_usd;
    const first = limitsOf(await say(world, secret, "opus"));
    assert.deepEqual(
      [first.status, first["overage-utilization"], first["overage-surpassed-threshold"]],
      ["allowed", "0.00", undefined],
    );
    for (let i = 0; i < 100; i++) await say(world, secret, "opus");
    for (const [share, threshold] of [
      ["0.82", "0.75"],
      ["0.96", "0.95"],
    ]) {
      const daily_usd = Number(((await spentUsd()) / `${share}1`).toFixed(6));
      await must(admin(world, "PATCH", `/admin/keys/${id}`, { budget: { models: [{ match: "opus", daily_usd }] } }));
      const { reset, ...rest } = limitsOf(await say(world, secret, "opus"));
      assert.deepEqual(rest, {
        status: "allowed_warning",
        "overage-status": "allowed_warning",
        "representative-claim": "overage",
        "overage-utilization": share,
        "overage-surpassed-threshold": threshold,
        "overage-reset": reset,
      });
      assert.ok(reset % 86400 === 0 && reset * 1000 - Date.now() <= 86400e3, reset);
    }
    assert.equal(limitsOf(await say(world, secret, "sonnet")).status, "allowed");
    assert.deepEqual(limitsOf(await say(world, secret, "sonnet", {})), {});
    assert.deepEqual(limitsOf(await say(world, (await makeKey(world, "free")).secret, "opus")), {});
  },

  async "a person is told their own budget for the model, and not their team's"(world) {
    const users = { budget: { models: [{ match: "opus", monthly_usd: 1 }] } };
    const teams = [
      { id: "web", users, budget: { daily_usd: 0.5 } },
      { id: "mobile" },
      { id: "lab", workspace: "research" },
    ];
    await world.configure({ models: [model("opus"), model("sonnet")], teams });
    const { secret } = await must(ask(world, await signIn(world, "bob"), "POST", "/v1/me/keys", { name: "laptop" }));
    await say(world, secret, "opus");
    const { spent_usd } = (await must(ask(world, secret, "GET", "/v1/me"))).budgets.find(({ match }) => match);
    assert.equal(
      limitsOf(await say(world, secret, "opus"))["overage-utilization"],
      (Math.floor(spent_usd * 100 + 1e-6) / 100).toFixed(2),
    );
    assert.deepEqual(limitsOf(await say(world, secret, "sonnet")), {});
  },

  async "the served hook names a fallback that has answered, and no alias"(world) {
    const { secret } = await must(ask(world, await signIn(world, "ada"), "POST", "/v1/me/keys", { name: "laptop" }));
    const settings = (key) => ask(world, key, "GET", "/managed/settings");
    const agents = { claude_code: { promptCacheTtl: "1h" } };
    const models = [
      model("down", { upstream_model: "mock-status-503", fallback: ["spare"] }),
      model("spare", { aliases: ["alias"] }),
    ];
    await world.configure({ models });
    assert.equal((await settings(secret)).status, 404, "served settings would replace the machine's own policy");
    await world.configure({ agents });
    assert.deepEqual((await must(settings(secret))).settings, agents.claude_code);
    await world.configure({ agents, models });
    assert.deepEqual((await must(settings((await makeKey(world, "app")).secret))).settings, agents.claude_code);
    const [{ command }] = (await must(settings(secret))).settings.hooks.Stop[0].hooks,
      transcript_path = `${world.folder}/a transcript.jsonl`;
    const shown = async (name) => {
      const { message } = JSON.parse(/^data: (.*"message_start".*)/m.exec((await say(world, secret, name)).text)[1]);
      fs.appendFileSync(transcript_path, `${JSON.stringify({ message, type: "assistant" })}\n`);
      return execFileSync("sh", ["-c", command], { input: JSON.stringify({ transcript_path }), encoding: "utf8" });
    };
    assert.match(JSON.parse(await shown("down")).systemMessage, /fallback spare /);
    assert.equal(await shown("alias"), "");
    assert.doesNotMatch((await say(world, secret, "down", {})).text, /x-gateway-fallback/);
  },

  async "the gateway's own 401 has its id only in a header"(world) {
    const { status, json, headers } = await say(world, "gw_virt_revoked", "m");
    assert.deepEqual([status, Object.keys(json), Boolean(headers["request-id"])], [401, ["type", "error"], true]);
  },

  async "Codex's catalog has the key's models that take tools, each by its own facts"(world) {
    const provider = (name, kind) => ({
      name,
      kind,
      base_url: `${world.mock.base}/v1`,
      credentials: [{ api_key: "up" }],
    });
    await world.configure({
      providers: [provider("mock", "openai_compatible"), provider("claude", "anthropic")],
      models: [
        model("a/small", { context_window: 8000, capabilities: ["chat", "streaming", "tools"] }),
        model("a/talker", { capabilities: ["chat"] }),
        model("a/claude-haiku-4-5", { upstream_model: "claude-haiku-4-5", provider: "claude" }),
        model("b/forbidden"),
      ],
    });
    const { secret } = await makeKey(world, "codex", { models: ["a/*"] }),
      { models } = await must(ask(world, secret, "GET", "/v1/me/codex?client_version=0.183.0"));
    assert.deepEqual(
      models.map((each) => [
        each.slug,
        each.context_window,
        each.input_modalities,
        each.supported_reasoning_levels.length,
      ]),
      [
        ["small", 8000, ["text"], 0],
        ["claude-haiku-4-5", 200000, ["text", "image"], 3],
      ],
    );
  },
};

export const suites = [{ name: "informed agents", open: openCompany, tests }];
