// Arize's Phoenix as the receiver of traces, read back through its own API.
import "./isolation.mjs";
import assert from "node:assert/strict";
import fs from "node:fs";
import { fetchWhole } from "../e2e/support/client.mjs";
import { KEY, eventually, freePort, post, start, temporaryFolder } from "../e2e/support/harness.mjs";
import { answerModelRoute } from "../e2e/support/model_routes.mjs";
import { openWithProvider } from "../e2e/support/own_provider.mjs";

const PATIENCE_MS = 240000;

// Phoenix finds its price by the model that a response names.
function answer(text, request, response) {
  const body = answerModelRoute(text, request, response);
  return request.url.endsWith("/responses") ? { ...body, model: "gpt-4.1" } : body;
}

async function open(build) {
  const folder = temporaryFolder(),
    port = await freePort(),
    url = `http://127.0.0.1:${port}`;
  const env = {
    HOME: folder,
    PHOENIX_WORKING_DIR: folder,
    PHOENIX_HOST: "127.0.0.1",
    PHOENIX_PORT: String(port),
    PHOENIX_GRPC_PORT: String(await freePort()),
    PHOENIX_TELEMETRY_ENABLED: "false",
    PHOENIX_ALLOW_EXTERNAL_RESOURCES: "false",
  };
  // The shell's word is the sign of life, since Phoenix's own comes only after its imports and migrations.
  const { child } = await start("sh", ["-c", 'echo started && exec "$0" serve', `${build}/real/phoenix/bin/phoenix`], {
    ready: /started/,
    env,
  });
  await eventually(
    () =>
      fetch(`${url}/healthz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    "Phoenix's start",
    PATIENCE_MS,
  );
  const world = await openWithProvider(
    build,
    answer,
    `models:
  - { id: gpt, provider: openai, upstream_model: gpt-4.1, price: { input: 1, output: 2 } }
  - { id: claude, provider: anthropic, price: { input: 1, output: 2 } }
keys: [{ name: app, secret: ${KEY}, team: support }]
teams: [{ id: support, retention: { store_prompts: true, store_responses: true } }]
telemetry:
  otlp_endpoint: "${url}"
  otlp_interval_ms: 0
  content: true
  resource_attributes: { openinference.project.name: support } # as the manual's Collector sets it
`,
  );
  const get = async (target) =>
    (await fetchWhole({ base: url, port }, target, undefined, { method: "GET" })).json?.data ?? [];
  const close = async () => {
    await world.close();
    child.kill("SIGKILL");
    await child.ended;
    fs.rmSync(folder, { recursive: true });
  };
  const costs = async () => {
    const query = "{ projects(first: 9) { edges { node { name costSummary { total { cost } } } } } }";
    const { json } = await fetchWhole({ base: url, port }, "/graphql", { query });
    return Object.fromEntries(json.data.projects.edges.map(({ node }) => [node.name, node.costSummary.total.cost]));
  };
  return { ...world, get, costs, close };
}

const tests = {
  async "a run is one session, with the messages of its calls"(world) {
    const user = (content) => ({ role: "user", content });
    const used = [
      { role: "assistant", content: [{ type: "tool_use", id: "t1", name: "look", input: { at: "sky" } }] },
      user([{ type: "tool_result", tool_use_id: "t1", content: "It is blue." }]),
    ];
    for (const [run, target, body] of [
      ["run-1", "/v1/chat/completions", { model: "gpt", stream: true, messages: [user("First.")] }],
      [
        "run-1",
        "/v1/messages",
        { model: "claude", max_tokens: 9, system: "Be brief.", messages: [user("Second."), ...used] },
      ],
      ["run-1", "/v1/responses", { model: "gpt", input: "Third." }],
      ["run-2", "/v1/responses", { model: "gpt", input: "Another." }],
    ])
      assert.match(await (await post(world, target, body, { headers: { "x-gateway-run": run } })).text(), /Hello/);

    const spans = await eventually(
      async () => {
        const all = await world.get("/v1/projects/support/spans");
        return all.length === 8 && all;
      },
      "eight spans",
      PATIENCE_MS,
    );
    const sessions = await world.get("/v1/projects/support/sessions");
    assert.deepEqual(sessions.map(({ session_id: id, traces }) => [id, traces.length]).sort(), [
      ["run-1", 3],
      ["run-2", 1],
    ]);

    const traces = sessions.find(({ session_id: id }) => id === "run-1").traces.map(({ trace_id: id }) => id);
    const calls = spans
      .filter((span) => span.parent_id && traces.includes(span.context.trace_id))
      .sort((a, b) => a.start_time.localeCompare(b.start_time));
    const shown = ({ attributes }, list, member) =>
      [0, 1, 2, 3].flatMap((i) => attributes[`llm.${list}_messages.${i}.message.${member}`] ?? []);
    assert.deepEqual(
      calls.map((span) => [span.span_kind, shown(span, "input", "content"), shown(span, "output", "content")]),
      [
        ["LLM", ["First."], ["Hello."]],
        ["LLM", ["Be brief.", "Second.", "It is blue."], ["Hello."]],
        ["LLM", ["Third."], ["Hello."]],
      ],
    );
    for (const { attributes } of spans) assert.equal(attributes["tollgate.team"], "support");
    for (const { attributes } of calls) {
      const [prompt, completion] = ["prompt", "completion"].map((kind) => attributes[`llm.token_count.${kind}`]);
      assert.equal(attributes["gen_ai.usage.cost"], (prompt + 2 * completion) / 1e6);
    }
    await eventually(async () => (await world.costs()).support > 0, "a cost at Phoenix's own prices", 60000);
    assert.deepEqual(shown(calls[1], "input", "role"), ["system", "user", "assistant", "tool"]);
    assert.deepEqual(shown(calls[1], "input", "tool_calls.0.tool_call.function.name"), ["look"]);
  },
};

export const suites = [{ name: "phoenix", open, tests }];
