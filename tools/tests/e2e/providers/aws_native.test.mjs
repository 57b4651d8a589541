// AWS's services with the vendors' own APIs, under a role. clouds_python.test.mjs compares the requests with those of the SDKs.
import assert from "node:assert/strict";
import fs from "node:fs";
import { AWS_KEYS, openCloud } from "../support/cloud.mjs";
import { chat, post, temporaryFolder, until } from "../support/harness.mjs";
import { awsPool, providerOf, waysOf, withGateway } from "../support/identities.mjs";

// In USD, for the mock's 1,000 tokens in and 100 out.
const COSTS = {
  "mantle/anthropic.claude-opus-5-5": 0.0066,
  "mantle/anthropic.claude-haiku-4-5": 0.00165,
  "mantle/openai.gpt-5.5": 0.0088,
  "platform/claude-opus-5-5": 0.006,
};

const BETAS = "claude-code-20250219,context-management-2025-06-27,interleaved-thinking-2025-05-14";
const OF_CLAUDE_CODE = {
  max_tokens: 2000,
  stream: true,
  messages: [{ role: "user", content: "Hi" }],
  context_management: { edits: [{ type: "clear_thinking_20251015", keep: "all" }] },
};

const costOf = (admin, headers) =>
  until(
    async () => JSON.parse(await admin(`/admin/receipts/${headers.get("x-request-id")}`)).cost?.provider_cost_usd,
    "the receipt",
  );

async function open(build) {
  const folder = temporaryFolder(),
    cloud = await openCloud(folder);
  const { identity, env, owner } = waysOf(cloud, folder).find(({ name }) => name === "aws: web identity"),
    credentials = [{ identity }];
  const providers = [
    { name: "mantle", kind: "bedrock_mantle", base_url: cloud.url, credentials },
    {
      name: "platform",
      kind: "anthropic_aws",
      base_url: `${cloud.url}/v1`,
      headers: { "anthropic-workspace-id": "wrkspc_1" },
      credentials,
    },
  ];
  const models = Object.keys(COSTS).map((id) => ({ id, provider: id.split("/")[0] }));
  return {
    build,
    folder,
    cloud,
    env,
    owner,
    providers,
    models,
    close: async () => [cloud.close(), fs.rmSync(folder, { recursive: true })],
  };
}

const tests = {
  "a role signs for each, and a call costs what that service takes": (world) =>
    withGateway(world, { ...world, more: { models: world.models } }, async ({ call, admin }) => {
      for (const [model, usd] of Object.entries(COSTS)) {
        const { owner, headers, error } = await call(model);
        assert.deepEqual(
          [error, owner, world.cloud.calls.at(-1).verified.region],
          [undefined, world.owner, "eu-west-1"],
          model,
        );
        assert.equal(await costOf(admin, headers), usd, model);
      }
      world.cloud.revoke(world.owner);
      assert.equal((await call("platform/claude-opus-5-5")).owner, world.owner, "rejected keys are renewed");
    }),

  "Mantle is asked at the path of each model's family"(world) {
    const models = ["openai.gpt-oss-120b", "mistral.ministral-3-8b-instruct", "xai.grok-4.3", "google.gemma-4-31b"].map(
      (id) => ({ id, provider: "mantle" }),
    );
    return withGateway(world, { ...world, more: { models } }, async (gateway) => {
      for (const { id } of models) {
        assert.equal((await gateway.call(id)).owner, world.owner, id);
        assert.ok(
          (await (await post(gateway, "/v1/responses", { model: id, input: "Hi" })).text()).includes(world.owner),
          id,
        );
      }
    });
  },

  "streams cost the same, passed or translated, and keep their betas and context_management": (world) =>
    withGateway(world, { ...world, more: { models: world.models } }, async (gateway) => {
      const stream = async (target, body, headers) => {
        const response = await post(gateway, target, body, { headers }),
          text = await response.text();
        assert.ok(
          response.headers.get("content-type").startsWith("text/event-stream") &&
            text.includes(world.owner) &&
            !text.includes('"error":{'),
          text,
        );
        assert.equal(await costOf(gateway.admin, response.headers), COSTS[body.model], `${body.model} at ${target}`);
        return world.cloud.calls.at(-1);
      };
      for (const model of Object.keys(COSTS)) {
        await stream("/v1/chat/completions", chat(model, { stream: true }));
        await stream("/v1/responses", { model, input: "Hi", stream: true, store: false });
        const { json, headers } = await stream(
          "/v1/messages?beta=true",
          { model, ...OF_CLAUDE_CODE },
          { "anthropic-version": "2023-06-01", "anthropic-beta": BETAS },
        );
        if (model.includes("claude"))
          assert.deepEqual(
            [json, headers["anthropic-beta"]],
            [{ model: model.split("/")[1], ...OF_CLAUDE_CODE }, BETAS],
          );
      }
    }),

  "a connection has an API key or a key pair, and its test names a model": (world) =>
    withGateway(world, { ...world, more: { models: world.models } }, async ({ admin }) => {
      world.cloud.accept("own-key-of-a-workspace", "own");
      for (const provider of ["mantle", "platform"])
        for (const [owner, secret] of [
          ["own", { api_key: "own-key-of-a-workspace" }],
          ["keys", { access_key_id: AWS_KEYS.id, secret_access_key: AWS_KEYS.secret }],
        ]) {
          const { id } = JSON.parse(
            await admin("/admin/connections", {
              name: `${provider}-${owner}`,
              workspace: "default",
              provider,
              ...secret,
            }),
          );
          const result = JSON.parse(await admin(`/admin/connections/${id}/test`, {}));
          assert.deepEqual(
            [result.ok, world.cloud.calls.at(-1).verified?.owner],
            [true, owner],
            JSON.stringify(result),
          );
        }
    }),

  async "Google's file for AWS works with a role, which has a session token"(world) {
    const providers = [
      providerOf(world.cloud, "p", { identity: { source: "google", credentials_json: awsPool(world.cloud) } }),
    ];
    await withGateway(world, { providers, env: world.env }, async ({ ownerOf }) =>
      assert.equal(await ownerOf("p"), `${world.owner} > pool`),
    );
  },

  async "a proxy variable that is ignored is named in the log, with what is expected"(world) {
    const providers = [providerOf(world.cloud, "p", { api_key: "unused" })],
      nowhere = "127.0.0.1:1";
    for (const [env, warning] of [
      [{ ALL_PROXY: `socks5://${nowhere}` }, /ALL_PROXY is ignored.*expected http:\/\/HOST/],
      [{ http_proxy: `http://${nowhere}` }, /http_proxy is ignored/],
      [{ HTTPS_PROXY: `https://${nowhere}` }, /HTTPS_PROXY is ignored.*expected http:\/\/HOST\[:PORT\]/],
      [{ HTTP_PROXY: `http://${nowhere}`, HTTPS_PROXY: `http://${nowhere}` }, /^(?![^]*is ignored)/],
    ])
      await withGateway(world, { providers, env }, async ({ gateway }) =>
        assert.match(gateway.child.output(), warning),
      );
  },
};

export const suites = [{ name: "native APIs at AWS", open, tests }];
