// What coding agents put into a conversation besides messages: tools, searches for tools, summaries and system messages.
import assert from "node:assert/strict";
import { KEY, MASTER_KEY, post } from "../support/harness.mjs";
import { USUAL_MODELS, checkEach, idsOf, openProviders } from "../support/providers.mjs";
import { EVENTS, chunk, openScripted } from "../support/scripted_world.mjs";

const MODELS = {
  ...USUAL_MODELS,
  openai: ["gpt-4o", "gpt-5-codex"],
  openai_compatible: ["Qwen/Qwen3.5-9B"],
  together: ["Qwen/Qwen3.5-9B"],
  groq: ["openai/gpt-oss-120b"],
};
const OPENAI = "openai/gpt-4o",
  CLAUDE = "anthropic/claude-haiku-4-5",
  QWEN = "openai_compatible/Qwen/Qwen3.5-9B";
const translatedFrom = (own) => idsOf(MODELS).filter((id) => !id.startsWith(own));
const wholeAndStreamed = (models, check) =>
  checkEach(models, async (model) => {
    for (const stream of [false, true]) await check(model, stream);
  });

const SCHEMA = {
  type: "object",
  properties: { city: { type: "string" } },
  required: ["city"],
  additionalProperties: false,
};
const message = (role, text) => ({ type: "message", role, content: [{ type: "input_text", text }] });
const fn = (name, more) => ({
  type: "function",
  name,
  description: `Is ${name}.`,
  strict: false,
  parameters: SCHEMA,
  ...more,
});
const namespace = (name, ...tools) => ({ type: "namespace", name, description: "", tools });
const additional = (...tools) => ({ type: "additional_tools", id: "at_1", role: "developer", tools });
const EXEC = {
  type: "custom",
  name: "exec",
  description: "Runs code.",
  format: { type: "grammar", syntax: "lark", definition: "start: /.+/" },
};
const SEARCH = { type: "tool_search", execution: "client", description: "Finds tools.", parameters: SCHEMA };
const TRIGGER = { type: "compaction_trigger" };
const fromAgent = (task) => ({
  type: "agent_message",
  author: "/root",
  recipient: "/root/x",
  content: [
    { type: "input_text", text: "Message Type: NEW_TASK\n" },
    { type: "encrypted_content", encrypted_content: task },
  ],
});

async function send(world, path, body, options) {
  const response = await post(world, path, body, options),
    text = await response.text();
  const answer = { status: response.status, text, dropped: response.headers.get("x-gateway-dropped") ?? "" };
  return response.ok ? { ...answer, sent: await world.mock.last() } : { ...answer, error: JSON.parse(text).error };
}

// A stream's items are those that it closed, from which Codex builds its history.
async function respond(world, model, input, more = {}, options = undefined) {
  const answer = await send(world, "/v1/responses", { model, input, store: false, ...more }, options);
  assert.equal(answer.status, 200, answer.text);
  if (!more.stream) return { ...answer, ...JSON.parse(answer.text) };
  const events = [...answer.text.matchAll(/^data: (.*)/gm)].map((line) => JSON.parse(line[1])),
    { response } = events.at(-1);
  const itemsOf = (name) =>
    events.filter(({ type }) => type === `response.output_item.${name}`).map(({ item }) => item);
  assert.deepEqual(
    events.map((event) => event.sequence_number),
    [...events.keys()],
  );
  assert.deepEqual(itemsOf("done"), response.output);
  assert.deepEqual(
    itemsOf("added").map(({ id, type }) => [id, type]),
    response.output.map(({ id, type }) => [id, type]),
  );
  return { ...answer, ...response };
}

const callsOf = ({ output }) => output.filter((item) => item.call_id);
const offered = ({ sent }) => [...sent.matchAll(/Is (\w+)\./g)].map((match) => match[1]);
const bodyOf = ({ sent }) => JSON.parse(sent);
const summaryOf = ({ output }) => {
  assert.deepEqual(
    output.map(({ type }) => type),
    ["compaction"],
  );
  return /^tollgate1\.summary: (.+)/s.exec(output[0].encrypted_content)[1];
};
const HISTORY = [
  additional(namespace("functions", fn("wait"))),
  message("developer", "Be brief."),
  message("user", "Mend the build."),
  { type: "function_call", call_id: "call_wait", name: "wait", arguments: "{}" },
  { type: "function_call_output", call_id: "call_wait", output: "Waited." },
];

const claudeTool = (name, more) => ({ name, description: `Is ${name}.`, input_schema: SCHEMA, ...more });
const CLAUDE_TOOLS = [
  claudeTool("Edit", { defer_loading: true }),
  claudeTool("ToolSearch"),
  claudeTool("Placeholder", { defer_loading: true }),
];
const claude = (world, model, body) => send(world, "/v1/messages", { model, max_tokens: 99, ...body });
const used = (name, content) => [
  { role: "user", content: "Edit it." },
  { role: "assistant", content: [{ type: "tool_use", id: "toolu_1", name, input: {} }] },
  { role: "user", content: [{ type: "tool_result", tool_use_id: "toolu_1", content }] },
];

const tests = {
  "additional_tools are tools, and their calls come back in the client's form": (world) =>
    wholeAndStreamed(translatedFrom("openai/"), async (model, stream) => {
      const input = [
        additional(namespace("functions", EXEC), namespace("clock", fn("sleep")), {
          type: "web_search",
          external_web_access: false,
        }),
        message("user", "Go. [mock-tool-parallel]"),
      ];
      const first = await respond(world, model, input, { stream }),
        calls = callsOf(first);
      assert.deepEqual(
        calls.map((call) => [call.type, call.namespace, call.name]),
        [
          ["custom_tool_call", undefined, "exec"],
          ["function_call", "clock", "sleep"],
        ],
      );
      assert.match(first.dropped, /web_search/);
      calls[0].namespace = "functions";
      const results = calls.map(({ type, call_id }) => ({ type: `${type}_output`, call_id, output: "Done. [mock]" }));
      const second = await respond(world, model, [...input, ...first.output, ...results], { stream });
      assert.equal(second.output[0].type, "message");
      assert.doesNotMatch(second.sent, /functions__/);
    }),

  "a tool that is declared again is offered once, as it was defined last": async (world) => {
    const again = fn("wait", { description: "Is later." });
    const answer = await respond(world, QWEN, [
      additional(fn("wait"), fn("sleep")),
      message("user", "Go."),
      additional(again, namespace("clock", fn("sleep"))),
    ]);
    assert.deepEqual(
      bodyOf(answer).tools.map((tool) => tool.function.name),
      ["wait", "sleep", "clock__sleep"],
    );
    assert.deepEqual(offered(answer), ["later", "sleep", "sleep"]);
  },

  "a namespace's name is bounded, since each of its tools repeats it": async (world) => {
    const input = (bytes) => [additional(namespace("n".repeat(bytes), fn("wait"))), message("user", "Go.")];
    await respond(world, QWEN, input(256));
    assert.match(
      (await send(world, "/v1/responses", { model: QWEN, input: input(257) })).error.message,
      /256 bytes at most/,
    );
  },

  "a request with additional_tools falls back to another kind": async (world) => {
    const answer = await respond(world, "down/gpt", [additional(fn("wait")), message("user", "Go.")]);
    assert.deepEqual([answer.model, offered(answer)], [CLAUDE, ["wait"]]);
  },

  "a client's tool search is called, and what it finds is offered": (world) =>
    wholeAndStreamed(translatedFrom("openai/"), async (model, stream) => {
      const hidden = (name) => fn(name, { defer_loading: true }),
        tools = [SEARCH, hidden("found"), hidden("unfound")];
      const input = [message("user", "Go. [mock-tool]")],
        first = await respond(world, model, input, { tools, stream });
      const [{ id, call_id, ...call }] = callsOf(first);
      assert.deepEqual(call, {
        type: "tool_search_call",
        execution: "client",
        arguments: { city: "Bern" },
        status: "completed",
      });
      assert.match(id, /^tsc_/);
      assert.deepEqual(offered(first), []);
      const output = {
        type: "tool_search_output",
        call_id,
        execution: "client",
        tools: [hidden("found"), namespace("goals", hidden("update"))],
      };
      const second = await respond(
        world,
        model,
        [...input, ...first.output, output, message("user", "[mock-tool-parallel]")],
        { tools, stream },
      );
      assert.deepEqual(offered(second), ["found", "update"]);
      assert.match(second.sent, /available now:\\nfound\\ngoals__update/);
      assert.deepEqual(
        callsOf(second).map(({ type, name }) => name ?? type),
        ["tool_search_call", "found"],
      );
    }),

  "without a search at the client, deferred tools are offered at once": async (world) => {
    const answer = await respond(world, CLAUDE, "Go.", {
      tools: [{ type: "tool_search" }, fn("hidden", { defer_loading: true })],
    });
    assert.deepEqual([offered(answer), answer.dropped], [["hidden"], "tool_search"]);
  },

  "a stored conversation keeps its tools and its search": async (world) => {
    const first = await respond(world, CLAUDE, [additional(SEARCH, fn("wait")), message("user", "Go. [mock-tool]")], {
      store: true,
    });
    const output = { type: "tool_search_output", call_id: callsOf(first)[0].call_id, execution: "client", tools: [] };
    const second = await respond(world, CLAUDE, [output], { previous_response_id: first.id });
    assert.deepEqual(offered(second), ["wait"]);
    assert.match(second.sent, /"name":"tool_search","input":\{"city":"Bern"\}.*No tools were found/);
    await respond(world, OPENAI, [output], { previous_response_id: first.id });
  },

  "a compaction gives one item with the model's summary, which later requests read": (world) =>
    wholeAndStreamed(translatedFrom("openai/"), async (model, stream) => {
      const first = await respond(world, model, [...HISTORY, TRIGGER], { stream, tool_choice: "required" }),
        summary = summaryOf(first);
      assert.match(summary, /^(\w{5} ){26}$/);
      assert.match(first.sent, /Waited.*write a summary/);
      for (const next of [model, OPENAI]) {
        const second = await respond(world, next, [...HISTORY.slice(0, 3), ...first.output], { stream });
        assert.ok(second.sent.includes(summary));
        assert.doesNotMatch(second.sent, /tollgate1|compaction/);
      }
    }),

  "thoughts are no part of a summary, and an answer without text is no summary": async (world) => {
    const asking = (text, stream) => ({ model: QWEN, input: [message("system", text), ...HISTORY, TRIGGER], stream });
    for (const stream of [false, true])
      assert.match(summaryOf(await respond(world, "thinking/m", [...HISTORY, TRIGGER], { stream })), /^(\w{5} ){26}$/);
    const whole = await send(world, "/v1/responses", { ...asking("Go.", false), model: "calling/m" });
    assert.equal(whole.status, 502, whole.text);
    const streamed = await send(world, "/v1/responses", { ...asking("Go.", true), model: "calling/m" });
    assert.match(streamed.text, /response\.failed.*wrote no summary/s);
    assert.doesNotMatch(streamed.text, /"compaction"/);
    const listed = await fetch(`${world.base}/admin/receipts?limit=1`, {
      headers: { authorization: `Bearer ${MASTER_KEY}` },
    });
    const [{ status, error, execution }] = (await listed.json()).data;
    assert.deepEqual([status, error?.message], [502, "The model wrote no summary. Try again."]);
    assert.ok(execution.tokens.completion > 0);
  },

  "OpenAI's own compaction passes, and no other kind goes on without it": async (world) => {
    for (const stream of [false, true]) {
      const { output } = await respond(world, OPENAI, [...HISTORY, TRIGGER], { stream });
      assert.match(output[0].encrypted_content, /^gAAAA/);
      assert.match((await respond(world, OPENAI, [message("user", "Go."), ...output])).sent, /gAAAAsummary/);
      const { status, error } = await send(world, "/v1/responses", {
        model: CLAUDE,
        input: [message("user", "Go."), ...output],
      });
      assert.deepEqual([status, error.code, error.param], [400, "unsupported_feature", "input.compaction"]);
    }
    const { error } = await send(world, "/v1/responses", { model: CLAUDE, input: [TRIGGER, message("user", "Go.")] });
    assert.match(error.message, /compaction_trigger has to be the last/);
  },

  "the cache leaves a compaction alone": async (world) => {
    const made = await post(
      world,
      "/admin/keys",
      { name: "cached", cache: { cache_enabled: true } },
      { key: MASTER_KEY },
    );
    const options = { key: (await made.json()).secret };
    for (const model of [CLAUDE, CLAUDE, OPENAI, OPENAI]) {
      const { output } = await respond(world, model, [message("user", "Go."), TRIGGER], { stream: true }, options);
      assert.deepEqual(
        output.map(({ type }) => type),
        ["compaction"],
      );
    }
  },

  "a stored conversation goes on from its summary": (world) =>
    checkEach([CLAUDE, OPENAI], async (model) => {
      const first = await respond(world, model, [...HISTORY, TRIGGER], { store: true });
      const second = await respond(world, model, "Go on.", { previous_response_id: first.id });
      assert.match(second.sent, /Be brief.*Mend the build.*summary.*Go on/);
      assert.doesNotMatch(second.sent, /Waited|compaction_trigger|write a summary/);
      assert.deepEqual(offered(second), ["wait"]);
    }),

  "a summary and a sub-agent's task are masked like any other text": async (world) => {
    const made = await post(
      world,
      "/admin/keys",
      { name: "masked", guardrails: { pii_detection_enabled: true, pii_action: "mask" } },
      { key: MASTER_KEY },
    );
    const options = { key: (await made.json()).secret };
    const said = "ann@example.org wants it mended.";
    for (const item of [{ type: "compaction", encrypted_content: `tollgate1.summary: ${said}` }, fromAgent(said)])
      for (const model of [CLAUDE, OPENAI])
        assert.match((await respond(world, model, [item], {}, options)).sent, /<\w+> wants it mended/);
  },

  "a sub-agent gets its task, unless OpenAI has encrypted it": async (world) => {
    await checkEach(idsOf(MODELS), async (model) => {
      const { sent } = await respond(world, model, [fromAgent("Count the files.")]);
      assert.match(sent, /NEW_TASK.*Count the files/);
      assert.doesNotMatch(sent, /"encrypted_content"/);
    });
    assert.match((await respond(world, OPENAI, [fromAgent("gAAAAtask")])).sent, /"encrypted_content":"gAAAAtask"/);
    assert.equal(
      (await send(world, "/v1/responses", { model: CLAUDE, input: [fromAgent("gAAAAtask")] })).error.code,
      "unsupported_feature",
    );
  },

  "an item changes the effort, and nothing else": async (world) => {
    const input = [message("user", "Go."), { type: "configuration_update", reasoning: { effort: "high" } }];
    assert.equal(
      bodyOf(await respond(world, "groq/openai/gpt-oss-120b", input, { reasoning: { effort: "low" } }))
        .reasoning_effort,
      "high",
    );
    const { error } = await send(world, "/v1/responses", {
      model: CLAUDE,
      input: [...input, { type: "configuration_update", tools: { replace: [] } }],
    });
    assert.equal(error.param, "input.configuration_update");
  },

  "a deferred tool is offered once it is referred to, or was called": (world) =>
    checkEach(translatedFrom("anthropic"), async (model) => {
      const ask = async (messages) => {
        const answer = await claude(world, model, { messages, tools: CLAUDE_TOOLS });
        assert.equal(answer.status, 200, answer.text);
        assert.doesNotMatch(answer.sent, /defer_loading|tool_reference/);
        return answer;
      };
      const reference = { type: "tool_reference", tool_name: "Edit" },
        referred = await ask(used("ToolSearch", [reference, reference]));
      assert.deepEqual(offered(referred), ["Edit", "ToolSearch"]);
      assert.match(referred.sent, /The tool Edit is available now/);
      assert.deepEqual(offered(await ask(used("ToolSearch", "None."))), ["ToolSearch"]);
      assert.deepEqual(offered(await ask(used("Edit", "Done."))), ["Edit", "ToolSearch"]);
      const content = [
        { type: "tool_reference", name: "Edit" },
        { type: "tool_definition", definition: claudeTool("Late") },
      ].map((tool) => ({ type: "tool_addition", tool }));
      assert.deepEqual(
        offered(
          await ask([
            { role: "user", content: "Go." },
            { role: "system", content },
          ]),
        ),
        ["Edit", "ToolSearch", "Late"],
      );
    }),

  "references pass to Anthropic as they are": async (world) => {
    const answer = await claude(world, CLAUDE, {
      messages: used("ToolSearch", [{ type: "tool_reference", tool_name: "Edit" }]),
      tools: CLAUDE_TOOLS,
    });
    assert.deepEqual(bodyOf(answer).tools, CLAUDE_TOOLS);
    assert.match(answer.sent, /tool_reference/);
  },

  "Claude Code's web search is refused where nobody would search": async (world) => {
    const { status, error } = await claude(world, QWEN, {
      messages: [{ role: "user", content: "Search." }],
      tools: [{ type: "web_search_20250305", name: "web_search" }],
    });
    assert.equal(status, 400);
    assert.match(error.message, /has no web search/);
  },

  "open models get one system message, and later ones as the user's": (world) =>
    checkEach([QWEN, "together/Qwen/Qwen3.5-9B"], async (model) => {
      const turns = (answer) => bodyOf(answer).messages.map(({ role, content }) => `${role}: ${content}`);
      const expected = ["system: One.\n\nTwo.\n\nThree.", "user: Go.", "user: Later."],
        text = (said) => ({ type: "text", text: said });
      const input = [
        message("developer", "Two."),
        message("system", "Three."),
        message("user", "Go."),
        message("developer", "Later."),
      ];
      const codex = await respond(world, model, input, { instructions: "One." });
      assert.deepEqual([turns(codex), codex.dropped], [expected, "messages.system"]);
      const messages = [
        { role: "user", content: "Go." },
        { role: "system", content: "Later." },
      ];
      assert.deepEqual(
        turns(await claude(world, model, { system: ["One.", "Two.", "Three."].map(text), messages })),
        expected,
      );
      assert.match((await send(world, "/v1/chat/completions", { model, messages })).text, /must be at the beginning/);
    }),
};

const model = (id, provider, upstream, more = "") =>
  `  - { id: ${id}, provider: ${provider}, upstream_model: ${upstream}, price: { input: 1, output: 2 }${more} }\n`;
const extraModels =
  model("down/gpt", "openai", "mock-status-500", `, fallback: [${CLAUDE}]`) +
  model("thinking/m", "anthropic", "mock-thinking") +
  model("calling/m", "openai_compatible", "mock-tool");

const MASKED = `providers: [{ name: own, kind: openai_compatible, base_url: ORIGIN/v1, credentials: [{ name: one, api_key: upstream-secret }] }]
models: [{ id: m, provider: own, upstream_model: up, price: { input: 1, output: 2 } }]
keys: [{ name: masked, secret: ${KEY}, guardrails: { pii_detection_enabled: true, pii_action: mask } }]
`;

// Placeholders are numbered anew in each request, so a summary must not keep them.
const masking = {
  "the values come back in a summary": async (world) => {
    await world.answer(({ body }) => {
      const said = `${/<\w+>/.exec(body.messages[0].content)[0]} asked.`,
        message = { role: "assistant", content: said };
      if (!body.stream) return [200, { id: "c", choices: [{ index: 0, message, finish_reason: "stop" }] }];
      return [
        200,
        `${[...said].map((content) => chunk({ content })).join("")}${chunk({}, "stop")}data: [DONE]\n\n`,
        EVENTS,
      ];
    });
    for (const stream of [false, true]) {
      const { text } = await world.ask("/v1/responses", {
        model: "m",
        stream,
        input: [message("user", "I am ann@example.org."), TRIGGER],
      });
      const summaries = [...text.matchAll(/tollgate1\.summary: ([^"]+)/g)].map((match) => match[1]);
      assert.deepEqual(summaries, Array(stream ? 2 : 1).fill("ann@example.org asked."));
    }
  },
};

// The gateway writes a stream that may be continued, also in the provider's own dialect.
const recovering = {
  "OpenAI's own compaction passes": tests["OpenAI's own compaction passes, and no other kind goes on without it"],
};

export const suites = [
  {
    name: "agent items with stream recovery",
    open: (build) => openProviders(build, MODELS, { extra: "routing: { stream_recovery: continue }\n" }),
    tests: recovering,
  },
  { name: "agent items", open: (build) => openProviders(build, MODELS, { extraModels }), tests },
  { name: "agent items with masking", open: (build) => openScripted(build, MASKED), tests: masking },
];
