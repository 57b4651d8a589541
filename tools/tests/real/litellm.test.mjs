// One application before LiteLLM's real proxy and before the gateway, which both get the same file.
import "./isolation.mjs";
import assert from "node:assert/strict";
import OpenAI from "openai";
import { admin } from "../e2e/support/admin.mjs";
import { MASTER_KEY, eventually, freePort, start, startMock } from "../e2e/support/harness.mjs";
import { userSuite } from "../e2e/support/user.mjs";

const PATIENCE_MS = 240000;
const messages = [{ role: "user", content: "Hi" }];
const metadata = { trace_id: "trace-1", session_id: "session-1", tags: ["job:nightly"], generation_name: "summary" };
const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
// Each call has its members, its headers, and the external id and the run that its receipt gets.
const CALLS = [
  [{ metadata, user: "ann" }, { traceparent }, "trace-1", "session-1"],
  [{ metadata, stream: true, stream_options: { include_usage: true } }, {}, "trace-1", "session-1"],
  [
    { metadata, store: false },
    { "x-litellm-call-id": "call-1", "x-litellm-session-id": "session-2", "x-litellm-tags": "beta" },
    "call-1",
    "session-2",
  ],
  [{ temperature: 0.5 }, { traceparent }, traceparent.split("-")[1], null],
];

async function startLitellm(user, build) {
  const port = await freePort(),
    base = `http://127.0.0.1:${port}`;
  const { child } = await start(
    "sh",
    [
      "-c",
      'echo started && exec "$0" "$@"',
      `${build}/real/litellm/bin/litellm`,
      "--config",
      user.at("config.yaml"),
      "--host",
      "127.0.0.1",
      "--port",
      String(port),
    ],
    { ready: /started/, env: { HOME: user.at(""), LITELLM_LOCAL_MODEL_COST_MAP: "True" } },
  );
  const isUp = () =>
    fetch(`${base}/health/liveliness`).then(
      ({ ok }) => ok,
      () => false,
    );
  await eventually(isUp, "LiteLLM's start", PATIENCE_MS);
  return { child, base };
}

const tests = {
  async "the provider gets the same members from both, and the gateway keeps the application's ids"(user, { build }) {
    const mock = await startMock(build);
    user.write(
      "config.yaml",
      `model_list:
  - { model_name: gpt, litellm_params: { model: openai/gpt-4.1, api_base: "${mock.base}/v1", api_key: k } }
general_settings: { master_key: ${MASTER_KEY} }
`,
    );
    const litellm = await startLitellm(user, build);
    const call = async (base, body, headers) => {
      const client = new OpenAI({ baseURL: `${base}/v1`, apiKey: MASTER_KEY, maxRetries: 0 });
      const { data, request_id } = await client.chat.completions
        .create({ model: "gpt", messages, ...body }, { headers })
        .withResponse();
      if (body.stream) await Array.fromAsync(data);
      return { request_id, sent: JSON.parse(await mock.last()) };
    };
    try {
      await user.serve(["-c", "config.yaml", "--listen", user.address]);
      await assert.rejects(
        call(mock.base, { model: "gpt-4.1", metadata: { a: "b" } }),
        /only allowed when 'store' is enabled/,
      );
      for (const [body, headers, ...names] of CALLS) {
        const theirs = await call(litellm.base, body, headers),
          ours = await call(user.base, body, headers);
        assert.deepEqual(ours.sent, theirs.sent);
        const { json } = await admin(user, "GET", `/admin/receipts/${ours.request_id}`);
        assert.deepEqual([json.external_id, json.run], names);
      }
    } finally {
      litellm.child.kill("SIGKILL");
      await mock.stop();
    }
  },
};

export const suites = [userSuite("litellm", tests)];
