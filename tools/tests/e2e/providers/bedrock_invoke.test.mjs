// Messages for Claude at Bedrock go to InvokeModel. Whatever Converse serves is still served.
import assert from "node:assert/strict";
import { admin, receiptOf } from "../support/admin.mjs";
import { KEY, MASTER_KEY, OTHER_KEY, eventually, run } from "../support/harness.mjs";
import { AWS_KEYS, PROFILE, openInvokeWorld, refusal, streamOf } from "../support/invoke_world.mjs";

const OPUS = "us.anthropic.claude-opus-5-5",
  SONNET = "us.anthropic.claude-sonnet-4-6",
  OLD = "anthropic.claude-3-haiku-20240307-v1:0";
const CLAUDES = [
  OPUS,
  SONNET,
  "eu.anthropic.claude-haiku-4-5-20251001-v1:0",
  "us.anthropic.claude-3-7-sonnet-20250219-v1:0",
  OLD,
];
const STREAMED = "fine-grained-tool-streaming-2025-05-14",
  DANGEROUS = "dangerous-tool-use-2026-09-03",
  LONG = "context-1m-2025-08-07";
const GUARDRAIL = { guardrailIdentifier: "abc", guardrailVersion: "1" },
  MARK = { type: "ephemeral" };
const TOOL = { name: "weather", input_schema: { type: "object", properties: {} } },
  EAGER = { eager_input_streaming: true };
const CLEAR_TOOLS = { type: "clear_tool_uses_20250919" },
  CLEAR_THINKING = { type: "clear_thinking_20251015", keep: "all" };
const SAFEGUARDS = [{ type: "dangerous_tool_use", classifier_context: { scope: "any" } }];

const user = (content) => ({ role: "user", content }),
  says = (...content) => ({ messages: [user(content)] });
const text = (words, more) => ({ type: "text", text: words, ...more });
const refusing =
  (status) =>
  ({ api }) =>
    api === "invoke" && refusal(status);
const tried = (id, upstream_model, more) => ({
  id,
  provider: "proxy",
  upstream_model,
  claude_api: "try_invoke",
  ...more,
});

const configOf = (base_url) => ({
  admin: { master_key: MASTER_KEY },
  shards: 1,
  keys: [
    { name: "free", secret: KEY },
    { name: "bounded", secret: OTHER_KEY, models: ["tried/*", "converse/*"], budget: { daily_usd: 500 } },
  ],
  providers: [
    ...Object.entries({
      proxy: {},
      strict: { claude_api: "invoke" },
      extra: {
        claude_api: "invoke",
        extra_betas: ["new-2027"],
        extra_fields: ["novel", "model", CLEAR_THINKING.type],
        unknown_fields: "drop",
      },
    }).map(([name, more]) => ({ name, kind: "bedrock", base_url, credentials: [AWS_KEYS], ...more })),
    { name: "anthropic", kind: "anthropic", base_url: `${base_url}/v1`, credentials: [{ api_key: "made-up" }] },
  ],
  models: [
    ...CLAUDES.flatMap((name) => [
      tried(`tried/${name}`, name),
      { id: `converse/${name}`, provider: "proxy", upstream_model: name },
    ]),
    ...["strict", "extra"].map((id) => ({ id, provider: id, upstream_model: OPUS })),
    { id: "anthropic", provider: "anthropic", upstream_model: "claude-sonnet-4-6" },
    {
      id: "long",
      provider: "proxy",
      upstream_model: SONNET,
      defaults: { additionalModelRequestFields: { anthropic_beta: [LONG] } },
    },
    tried("guarded", SONNET, { defaults: { guardrailConfig: GUARDRAIL } }),
    tried("backed", SONNET, { fallback: ["anthropic"] }),
    tried("profile", PROFILE, { catalog_model: SONNET }),
    tried("nova", "us.amazon.nova-pro-v1:0"),
    tried("warned", "us.anthropic.claude-opus-4-8"),
  ],
});

const USE = { type: "tool_use", id: "call.1", name: "weather", input: {} },
  RESULT = { type: "tool_result", tool_use_id: "call.1", content: "Sun" };
const afterCall = (...content) => ({
  tools: [TOOL],
  messages: [user("Hi"), { role: "assistant", content: [USE] }, user(content)],
});
const file = (media_type) =>
  says(text("Read"), { type: "document", source: { type: "base64", media_type, data: "YSxi" } });

// Each request, and the APIs that get it for all but the oldest Claude.
const REQUESTS = [
  [{ temperature: 0.5, top_p: 0.5, top_k: 3, metadata: { user_id: "ada@example.org" } }, "invoke"],
  [
    {
      system: [text("Rules", { cache_control: { ...MARK, scope: "global" } })],
      thinking: { type: "adaptive" },
      output_config: { effort: "max" },
    },
    "invoke",
  ],
  [
    { messages: [user("Hi"), { role: "system", content: [text("Later")], output_config: { effort: "low" } }] },
    "invoke",
  ],
  [
    {
      output_config: { format: { type: "json_schema", schema: { ...TOOL.input_schema, additionalProperties: false } } },
    },
    "invoke",
  ],
  [{ speed: "fast", service_tier: "auto", inference_geo: "us", context_management: { edits: [] } }, "invoke"],
  [
    {
      fallbacks: [{ model: "unpriced" }],
      tools: [TOOL, { type: "advisor_20260301", name: "advisor", model: "unpriced", max_uses: 1, max_tokens: 9 }],
    },
    "invoke",
  ],
  [{ tools: [{ ...TOOL, ...EAGER, input_examples: [{}] }], mcp_servers: [] }, "invoke"],
  [says(text("A long file. ".repeat(40000))), "invoke"],
  [afterCall(RESULT), "invoke"],
  [file("application/pdf"), "invoke"],
  [file("text/csv"), "converse"],
  [{ cache_control: MARK }, "converse"],
  [afterCall(text("First"), RESULT), "invoke converse"],
  [afterCall(text("A long file. ".repeat(40000)), RESULT), "invoke converse"],
  [says(...[1, 2, 3, 4, 5].map((n) => text(`Part ${n}`, { cache_control: MARK }))), "invoke converse"],
  [{ stop_sequences: ["\n"] }, "invoke converse"],
];

// Each object of the request begins with the members of `first`, and ends with those of `last`.
function everyLevel(first, last) {
  const object = (members) => ({ ...first, ...members, ...last }),
    cache_control = object(MARK);
  return object({
    system: [object(text("a,{[", { cache_control }))],
    metadata: object({}),
    thinking: object({ type: "adaptive" }),
    tools: Array.from({ length: 30 }, (_, i) => object({ ...TOOL, name: `t${i}` })),
    tool_choice: object({ type: "auto" }),
    output_config: object({ effort: "low" }),
    messages: [
      object(user("Hi")),
      object({ role: "assistant", content: [object({ ...USE, id: "a", input: { novel: 1 } })] }),
      user([object({ ...RESULT, tool_use_id: "a", content: [object(text("Sun", { cache_control }))] })]),
    ],
  });
}

const ANSWER = {
  id: "msg_1",
  type: "message",
  role: "assistant",
  model: "claude-sonnet-4-6-20260217",
  content: [text("Fine.")],
  stop_reason: "end_turn",
  usage: { input_tokens: 1000, output_tokens: 100 },
};
const answered = () => ({ status: 200, type: "application/json", body: JSON.stringify(ANSWER) });

const tests = {
  async "auto mode's members and known betas arrive, and the verdict comes back"({ ask }) {
    const fields = {
      ...says(text("[mock-tool-frames]")),
      tools: [TOOL],
      safeguards: SAFEGUARDS,
      context_management: { edits: [CLEAR_TOOLS] },
    };
    const betas = [
      "claude-code-20250219",
      "context-management-2025-06-27",
      "advanced-tool-use-2025-11-20",
      "tool-search-tool-2025-10-19",
      DANGEROUS,
    ];
    for (const stream of [false, true]) {
      const response = await ask("strict", { ...fields, stream }, { betas });
      assert.deepEqual(response.sent, {
        ...fields,
        max_tokens: 2000,
        anthropic_version: "bedrock-2023-05-31",
        anthropic_beta: [betas[1], betas[3], DANGEROUS],
      });
      assert.deepEqual(
        [response.way, response.dropped, response.calls[0].headers["anthropic-beta"]],
        ["200 invoke", [betas[0]], undefined],
      );
      assert.match(response.text, /"id":("toolu_\w+").*"safeguard_results".*\1:\{"type":"evaluated"/s);
    }
    assert.deepEqual((await ask("strict", {}, { betas: [DANGEROUS] })).dropped, [DANGEROUS]);
  },

  async "an unknown member at any level is left out and named, unless the provider lists it"({ ask }) {
    const { sent: known } = await ask("strict", everyLevel()),
      novel = { novel: { a: [1, "},"] } },
      two = { 'x"\n': 1, y: "," };
    for (const indent of [0, 2]) {
      for (const [first, last, names] of [
        [novel, {}, ["novel"]],
        [{}, two, ["x??", "y"]],
        [two, { ...novel, z: null }, ["novel", "x??", "y"]],
      ]) {
        const { way, sent, dropped } = await ask("strict", everyLevel(first, last), { indent });
        assert.deepEqual([way, sent, dropped], ["200 invoke", known, names]);
      }
    }
    const { sent, dropped } = await ask("extra", everyLevel(novel), { betas: ["new-2027", "new"], answer: answered });
    assert.deepEqual([sent, dropped], [{ ...known, ...everyLevel(novel), anthropic_beta: ["new-2027"] }, ["new"]]);
  },

  async "only the context edits that Bedrock is known to take are sent"({ ask }) {
    const betas = ["context-management-2025-06-27"],
      editing = (...edits) => ({ thinking: { type: "adaptive" }, context_management: { edits } });
    for (const [edits, kept] of [
      [[CLEAR_THINKING]],
      [[CLEAR_THINKING, CLEAR_TOOLS, CLEAR_THINKING], { edits: [CLEAR_TOOLS] }],
    ]) {
      const { way, sent, dropped } = await ask("strict", editing(...edits), { betas });
      assert.deepEqual([way, sent.context_management, dropped], ["200 invoke", kept, [CLEAR_THINKING.type]]);
    }
    for (const context_management of [null, 1, [], {}, { edits: 1 }, { edits: [1, {}] }])
      assert.deepEqual(
        (await ask("strict", { context_management }, { betas, answer: answered })).sent.context_management,
        context_management,
      );
    assert.deepEqual(
      (await ask("extra", editing(CLEAR_THINKING), { betas, answer: answered })).sent.context_management.edits,
      [CLEAR_THINKING],
    );
  },

  async "a refusal inside a stream is repeated through Converse, unless content came before it"({ ask }) {
    const start = { type: "message_start", message: { ...ANSWER, content: [] } },
      content = { type: "content_block_start", index: 0, content_block: text("Once") };
    for (const message of ["invalid beta flag", "The provided request is not valid"]) {
      for (const [model, before, way] of [
        ["backed", [], "200 invoke converse"],
        ["backed", [start, content], "200 invoke"],
        ["strict", [], "400 invoke"],
      ]) {
        const answer = ({ api }) =>
          api === "invoke" && streamOf([...before, { exception: "validationException", message }]);
        assert.equal((await ask(model, { stream: true }, { answer })).way, way);
      }
    }
  },

  async "usage in the last event loses nothing that an earlier one told"(world) {
    const totals = { input_tokens: 1000, output_tokens: 100, cache_creation_input_tokens: 10000 };
    const usage = { ...totals, cache_creation: { ephemeral_5m_input_tokens: 0, ephemeral_1h_input_tokens: 10000 } };
    const iterations = [
      { type: "compaction", input_tokens: 100000, output_tokens: 1000 },
      { type: "message", ...usage },
    ];
    for (const [more, usd] of [
      [{}, 0.07095],
      [{ iterations }, 0.41745],
    ]) {
      for (const last of [undefined, totals]) {
        const events = [
          { type: "message_start", message: { ...ANSWER, content: [], usage } },
          { type: "content_block_start", index: 0, content_block: text("Fine.") },
          { type: "content_block_stop", index: 0 },
          { type: "message_delta", delta: { stop_reason: "end_turn" }, usage: { ...totals, ...more } },
          { type: "message_stop", usage: last, "amazon-bedrock-invocationMetrics": {} },
        ];
        const response = await world.ask(
          `tried/${SONNET}`,
          { stream: true, context_management: { edits: [{ type: "compact_20260112" }] } },
          { betas: ["compact-2026-01-12"], answer: () => streamOf(events) },
        );
        assert.equal(
          (await receiptOf(world, response.header("x-request-id"))).cost.total_usd,
          usd,
          JSON.stringify(events.slice(-2)),
        );
      }
    }
  },

  async "each request that Converse serves is served, for each Claude and under a budget"({ ask }) {
    for (const [i, [fields, apis]] of REQUESTS.entries()) {
      for (const [m, model] of CLAUDES.entries()) {
        const request = { ...fields, stream: (i + m) % 2 === 0 },
          options = { key: OTHER_KEY, betas: ["interleaved-thinking-2025-05-14"] };
        const after = await ask(`tried/${model}`, request, options),
          what = `request ${i} for ${model}: ${after.text.slice(0, 300)}`;
        if (model !== OLD) assert.equal(after.way, `200 ${apis}`, what);
        if (after.way === "200 invoke") continue;
        // A tool stands in for the oldest Claude's format, and the simulator's call of it breaks the schema.
        if (model === OLD && fields.output_config?.format && after.way === "422 invoke") {
          assert.equal(JSON.parse(after.text).error.code, "schema_violation", what);
          continue;
        }
        const before = await ask(`converse/${model}`, request, options);
        assert.deepEqual([after.status, after.sent], [before.status, before.sent], what);
      }
    }
  },

  async "a guardrail, another maker's model and other APIs stay with Converse"({ ask }) {
    assert.deepEqual(
      (await ask("guarded")).calls.map(({ api, json }) => [api, json.guardrailConfig]),
      [["converse", GUARDRAIL]],
    );
    assert.equal((await ask("nova")).way, "200 converse");
    assert.equal((await ask(`converse/${OPUS}`)).way, "200 converse");
    assert.equal((await ask("strict", {}, { target: "/v1/chat/completions" })).way, "200 converse");
    assert.equal((await ask("strict", {}, { target: "/v1/messages/count_tokens" })).way, "200 ");
  },

  async "what Bedrock cannot do goes to the fallback"({ ask }) {
    const answer = ({ api }) => (api === "messages" ? answered() : refusal(400));
    const tools = (type) => ({ tools: [{ type, name: type.slice(0, -9) }] });
    for (const fields of [
      tools("web_search_20250305"),
      tools("code_execution_20250825"),
      { container: "c" },
      { mcp_servers: [{}] },
      says({ type: "image", source: { type: "url", url: "https://a.example/a.png" } }),
    ])
      assert.equal((await ask("backed", fields, { answer })).way, "200 messages", JSON.stringify(fields));
    assert.equal((await ask("backed", tools("bash_20250124"))).way, "200 invoke");
    assert.equal((await ask("backed", tools("bash_20250124"), { answer })).way, "200 invoke messages");
    assert.equal((await ask("backed", { ...says(text("[mock-error-first]")), stream: true })).calls[1].api, "messages");
  },

  async "a refusal is repeated through Converse unless the operator wrote invoke, and the log warns once"({
    ask,
    gateway,
  }) {
    for (const status of [400, 403, 404])
      for (const stream of [false, true])
        assert.equal((await ask("warned", { stream }, { answer: refusing(status) })).way, "200 invoke converse");
    assert.equal((await ask("warned", {}, { answer: () => refusal(400) })).way, "400 invoke converse");
    assert.equal((await ask("warned")).way, "200 invoke");
    assert.equal((await ask("strict", {}, { answer: refusing(400) })).way, "400 invoke");
    assert.equal((await ask("warned", {}, { answer: refusing(429) })).way, "429 invoke");
    await eventually(() => /has to wait.*opus-4-8/.test(gateway.child.output()), "the last call's record");
    assert.equal(gateway.child.output().match(/InvokeModel refused.*opus-4-8/g).length, 1);
  },

  async "a call has its region's price, also through a profile and with the cache's tokens in the last event"(world) {
    const events = [
      { type: "message_start", message: { ...ANSWER, content: [] } },
      { type: "content_block_start", index: 0, content_block: text("Fine.") },
      { type: "content_block_stop", index: 0 },
      { type: "message_delta", delta: { stop_reason: "end_turn" }, usage: { output_tokens: 100 } },
      {
        type: "message_stop",
        usage: { cache_read_input_tokens: 10000 },
        "amazon-bedrock-invocationMetrics": { inputTokenCount: 1000 },
      },
    ];
    for (const model of [`tried/${SONNET}`, "profile"]) {
      assert.equal(Number((await world.ask(model, {}, { answer: answered })).header("x-gateway-cost-usd")), 0.00495);
      const response = await world.ask(model, { stream: true }, { answer: () => streamOf(events) });
      assert.equal((await receiptOf(world, response.header("x-request-id"))).cost.total_usd, 0.00825);
    }
  },

  async "a free refusal stays free when the last event counts again"(world) {
    const delta = { stop_reason: "refusal", stop_details: { type: "refusal", category: "cyber" } };
    const events = [
      { type: "message_start", message: { ...ANSWER, content: [] } },
      { type: "message_delta", delta, usage: { output_tokens: 0 } },
      { type: "message_stop", usage: { cache_read_input_tokens: 10000 }, "amazon-bedrock-invocationMetrics": {} },
    ];
    const response = await world.ask(`tried/${SONNET}`, { stream: true }, { answer: () => streamOf(events) });
    const { status, cost, execution } = await receiptOf(world, response.header("x-request-id"));
    assert.deepEqual([status, cost.total_usd, execution.tokens.cached], [200, 0, 10000]);
  },

  async "streamed arguments are asked for only if the client wants them"({ ask }) {
    const betasOf = ({ status, sent }) => [status, (sent.additionalModelRequestFields ?? sent).anthropic_beta];
    const eager = { tools: [{ ...TOOL, ...EAGER }] },
      call = { name: "weather", parameters: TOOL.input_schema, ...EAGER };
    for (const model of ["strict", `converse/${OPUS}`]) {
      for (const [fields, options] of [
        [eager],
        [{ tools: [TOOL] }, { betas: [STREAMED] }],
        [eager, { betas: [STREAMED] }],
        [{ anthropic_beta: [STREAMED] }],
        [{ tools: [{ type: "function", function: call }] }, { target: "/v1/chat/completions" }],
        [{ input: "Hi", messages: undefined, tools: [{ type: "function", ...call }] }, { target: "/v1/responses" }],
      ])
        assert.deepEqual(betasOf(await ask(model, { ...fields, stream: true }, options)), [200, [STREAMED]]);
      assert.deepEqual(
        betasOf(await ask(model, { tools: [{ ...TOOL, eager_input_streaming: false }], stream: true })),
        [200, undefined],
      );
    }
    assert.deepEqual(betasOf(await ask("long", eager)), [200, [STREAMED, LONG]]);
    assert.deepEqual(betasOf(await ask("nova", eager)), [200, undefined]);
    for (const expected of ["200 converse converse", "200 converse"]) {
      const { way, dropped } = await ask(`converse/${OLD}`, eager);
      assert.ok(way === expected && dropped.includes(STREAMED), `${way}: ${dropped}`);
    }
  },

  async "a replay plans these calls"(world) {
    await receiptOf(world, (await world.ask("profile", {}, { answer: refusing(400) })).header("x-request-id"));
    const { replayed, differences } = (await admin(world, "POST", "/admin/what-if", {})).json;
    assert.deepEqual([differences, replayed.what_if], [[], replayed.past]);
  },
};

const featureTests = {
  async "a broken stream is continued at InvokeModel"({ ask }) {
    const begun = streamOf([
      { type: "message_start", message: { ...ANSWER, content: [] } },
      { type: "content_block_start", index: 0, content_block: text("Once") },
    ]);
    const response = await ask(
      "broken",
      { stream: true },
      { answer: ({ json }) => json.messages.length === 1 && begun },
    );
    assert.deepEqual([response.way, response.sent.messages[1].role], ["200 invoke invoke", "assistant"]);
    assert.match(response.text, /Once.*message_stop/s);
  },

  async "the cache keeps a response"({ ask }) {
    for (const stream of [false, true])
      for (const way of ["200 invoke", "200 "])
        assert.equal((await ask("broken", { ...says(text(`Say ${stream}`)), temperature: 0, stream })).way, way);
  },
};

const withFeatures = (url) => ({
  ...configOf(url),
  keys: [{ name: "free", secret: KEY }],
  routing: { stream_recovery: "continue" },
  cache: { cache_enabled: true },
  models: [tried("broken", CLAUDES[2], { fallback: ["spare"] }), tried("spare", CLAUDES[3])],
});

const liteLlmFile = (url) => ({
  general_settings: { master_key: KEY },
  model_list: Object.entries({
    plain: { model: `bedrock/${SONNET}` },
    converse: { model: `bedrock/converse/${SONNET}` },
    "bedrock/*": { model: "bedrock/*" },
    profile: { model: `bedrock/${SONNET}`, model_id: PROFILE },
    unset: { model: `bedrock/${SONNET}`, model_id: "os.environ/UNSET_PROFILE" },
    arn: { model: `bedrock/${PROFILE}`, base_model: SONNET },
    vectors: { model: "bedrock/cohere.embed-english-v3", model_id: `${PROFILE}4` },
  }).map(([model_name, more]) => ({
    model_name,
    litellm_params: { ...more, api_key: "bedrock-api-key-mock", aws_bedrock_runtime_endpoint: url },
  })),
});

const route = ({ status, calls }) => [status, ...calls.map(({ api, model }) => `${api} ${model}`)];

const liteLlmTests = {
  async "each model gets the API that LiteLLM uses, at one provider"({ ask, build, gateway }) {
    for (const [model, call] of Object.entries({
      plain: `invoke ${SONNET}`,
      converse: `converse ${SONNET}`,
      [`bedrock/${OPUS}`]: `invoke ${OPUS}`,
      profile: `invoke ${PROFILE}`,
      unset: `invoke ${SONNET}`,
      arn: `converse ${PROFILE}`,
    })) {
      const response = await ask(model);
      assert.deepEqual(route(response), [200, call]);
      assert.ok(response.header("x-gateway-cost-usd") > 0, model);
    }
    assert.equal((await run(`${build}/tollgate`, ["adapt", gateway.file])).stdout.match(/kind: "?bedrock/g).length, 1);
    assert.equal((await ask("plain", {}, { answer: refusing(404) })).way, "200 invoke converse");
  },

  async "a call that model_id refuses goes to the plain model"({ ask, gateway }) {
    for (const status of [400, 403, 404]) {
      const answer = ({ model }) => model.startsWith(PROFILE) && refusal(status);
      assert.deepEqual(route(await ask("profile", {}, { answer })), [200, `invoke ${PROFILE}`, `converse ${SONNET}`]);
      assert.deepEqual(route(await ask("profile", {}, { answer, target: "/v1/chat/completions" })), [
        200,
        `converse ${PROFILE}`,
        `converse ${SONNET}`,
      ]);
      const { status: served, calls } = await ask("vectors", { input: "Hi" }, { answer, target: "/v1/embeddings" });
      assert.deepEqual([served, ...calls.map(({ json }) => json.texts)], [200, ["Hi"], ["Hi"]]);
    }
    await eventually(() => gateway.child.output().includes("with the plain model"), "the warning");
  },

  async "where a policy allows only the profile, a client's mistake stays its own"({ ask }) {
    const answer = ({ model }) =>
      model === PROFILE ? refusal(400, "Input is too long for requested model.") : refusal(403);
    for (let i = 0; i < 6; i++) {
      const response = await ask("profile", {}, { answer });
      assert.deepEqual(
        [response.way, JSON.parse(response.text).error.code],
        ["400 invoke converse", "context_length_exceeded"],
      );
    }
    const inStream = ({ model }) =>
      model === PROFILE ? streamOf([{ exception: "validationException", message: "No." }]) : refusal(403);
    assert.equal((await ask("profile", { stream: true }, { answer: inStream })).way, "400 invoke converse");
    assert.equal((await ask("profile")).way, "200 invoke");
  },
};

export const suites = [
  { name: "InvokeModel", open: (build) => openInvokeWorld(build, configOf), tests },
  {
    name: "InvokeModel with recovery and a cache",
    open: (build) => openInvokeWorld(build, withFeatures),
    tests: featureTests,
  },
  { name: "InvokeModel in a LiteLLM file", open: (build) => openInvokeWorld(build, liteLlmFile), tests: liteLlmTests },
];
