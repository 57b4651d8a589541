// A request's schemas as a whole: no provider refuses them, none gets a narrower one, and the client keeps its names.
// Ajv judges the values. `SEED=2 DRAWS=200` tries others.
import assert from "node:assert/strict";
import { Ajv2020 } from "ajv/dist/2020.js";
import { DIALECTS } from "../support/dialects.mjs";
import { schemaDrawer } from "../support/drawn_schemas.mjs";
import { KEY, post } from "../support/harness.mjs";
import { idsOf, openProviders } from "../support/providers.mjs";
import { EVENTS, openScripted } from "../support/scripted_world.mjs";

const SEED = Number(process.env.SEED ?? 1),
  DRAWS = Number(process.env.DRAWS ?? 36);
const MODELS = {
  openai: ["gpt-4o", "gpt-5-codex"],
  anthropic: ["claude-haiku-4-5", "claude-opus-5-5", "claude-sonnet-4-0"],
  bedrock: ["us.anthropic.claude-sonnet-4-6"],
  vertex: ["claude-opus-5-5"],
  gemini: ["gemini-2.5-flash", "gemini-3.1-pro-preview"],
};
const PATHS = { chat: "/v1/chat/completions", messages: "/v1/messages", responses: "/v1/responses" };
// A strict schema passes unchanged in the provider's own API, so the provider may refuse it.
const OWN_APIS = { chat: /^openai\/gpt-4o/, responses: /^openai\//, messages: /^(anthropic|vertex)\// };
// So does a format in Messages, unless the model enforces none. A tool then stands in, and the request is rewritten.
function passesUnchanged(api, model, { strict, format }) {
  if (api === "messages" && format) return OWN_APIS[api].test(model) && !model.endsWith("/claude-sonnet-4-0");
  return OWN_APIS[api].test(model) && strict;
}
const FORMAT_TOOL = "tollgate_json_answer";
const ASKED = [{ role: "user", content: "Go on." }];

const validators = new Map();
function fits(schema, value) {
  const text = JSON.stringify(schema);
  const options = {
    strict: false,
    meta: false,
    validateSchema: false,
    validateFormats: false,
    code: { optimize: false },
  };
  if (!validators.has(text)) validators.set(text, new Ajv2020(options).compile(schema));
  return validators.get(text)(value);
}

// The calls are in the history, so the gateway itself gives their arguments the names that the provider knows.
function bodyOf(api, model, { tools, calls, format, strict = true }) {
  const dialect = DIALECTS[api],
    results = calls.map(({ id }) => ({ id, parts: [{ text: '{"$ref":"#/$defs/Address"}' }] }));
  const history = calls.length ? [...ASKED, ...dialect.call(calls), ...dialect.answer(results)] : ASKED;
  const body = dialect.body(history, { model, tools: tools.length ? tools : undefined, schema: format });
  for (const tool of body.tools ?? []) (tool.function ?? tool).strict = strict;
  Object.assign(body.response_format?.json_schema ?? body.text?.format ?? {}, { strict });
  return body;
}

// What the provider got, in any of the five dialects. Gemini reads oneOf as anyOf.
function readSent(text) {
  const body = JSON.parse(text.includes('"contents":') ? text.replaceAll('"oneOf":', '"anyOf":') : text);
  const declared = body.toolConfig?.tools ?? body.tools?.[0].functionDeclarations ?? body.tools ?? [];
  const tools = declared
    .map((tool) => tool.function ?? tool.toolSpec ?? tool)
    .map(({ name, strict, ...tool }) => ({
      name,
      strict,
      schema: tool.parameters ?? tool.input_schema ?? tool.parametersJsonSchema ?? tool.inputSchema.json,
    }));
  const parts = (body.messages ?? body.contents ?? body.input).flatMap(
    (turn) => turn.tool_calls ?? turn.parts ?? turn.content ?? turn,
  );
  const inputs = parts
    .map((part) => part.function ?? part.toolUse ?? part.functionCall ?? part)
    .map((call) => call.input ?? call.args ?? JSON.parse(call.arguments ?? "null"))
    .filter(Boolean);
  const quoted = body.outputConfig?.textFormat?.structure.jsonSchema.schema,
    gemini = body.generationConfig?.responseJsonSchema;
  const format =
    body.response_format?.json_schema ??
    body.text?.format ??
    body.output_config?.format ??
    ((quoted || gemini) && { schema: gemini ?? JSON.parse(quoted) });
  return { body, tools, inputs, format };
}

async function send(world, api, body) {
  const response = await post(world, PATHS[api], body),
    said = await response.text();
  // The simulator's answer does not follow every schema.
  assert.ok(response.status === 200 || JSON.parse(said).error.code === "schema_violation", said);
  return { dropped: response.headers.get("x-gateway-dropped")?.split(",") ?? [], ...readSent(await world.mock.last()) };
}

function withSentNames(value, schema) {
  const sentName = (name) =>
    Object.keys(schema.properties ?? {}).find(
      (sent) => sent.replace(/_[0-9a-f]{12}$/, "").replace(/_+/g, "_") === name.replace(/[^\w.-]+/g, "_"),
    );
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [sentName(name) ?? name, each]));
}

function drawRequest({ below, top }) {
  const draw = (wild) => {
    const { schema, value } = top(wild);
    return { schema, values: [value(), value(), value()].filter((each) => fits(schema, each)) };
  };
  const many = !below(8),
    drawn = Array.from({ length: many ? 24 : below(4) }, () => draw(!many && below(4) > 0));
  const format = drawn.length && below(2) ? {} : draw(below(4) > 0);
  return {
    tools: drawn.map(({ schema }, at) => ({ name: `tool_${at}`, schema })),
    calls: drawn.flatMap(({ values }, at) =>
      values.map((input, n) => ({ id: `call_${at}_${n}`, name: `tool_${at}`, input })),
    ),
    format: format.schema,
    answers: format.values ?? [],
    strict: below(5) > 0,
  };
}

function checkSent(request, { tools, inputs, format, dropped }, model) {
  const schemaOf = (name) => tools.find((tool) => tool.name === name).schema;
  assert.equal(inputs.length, request.calls.length);
  for (const [at, { name }] of request.calls.entries())
    assert.ok(
      fits(schemaOf(name), inputs[at]),
      `${JSON.stringify(inputs[at])} does not fit ${JSON.stringify(schemaOf(name))}`,
    );
  for (const answer of request.answers) {
    const schema = format?.schema ?? schemaOf(FORMAT_TOOL);
    assert.ok(
      fits(schema, format ? answer : withSentNames(answer, schema)),
      `${JSON.stringify(answer)} does not fit ${JSON.stringify(schema)}`,
    );
  }
  if (request.format)
    assert.equal(
      !format,
      dropped.some((name) => /^(response_format|text.format|output_config)/.test(name)),
      dropped.join(),
    );
  if (request.strict && tools.some(({ name, strict }) => name !== FORMAT_TOOL && !strict))
    assert.ok(dropped.includes("strict"), `${model}: ${dropped}`);
}

const closed = (properties, required = Object.keys(properties)) => ({
  type: "object",
  properties,
  required,
  additionalProperties: false,
});
const several = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const alike = (count, schema) => Object.fromEntries(several(count, (at) => [`p${at}`, schema]));
const toolsOf = (schemas) => schemas.map((schema, at) => ({ name: `tool_${at}`, schema }));
const TEXT = { type: "string" },
  PLAIN = closed({ city: TEXT }),
  MAP = closed({ counts: { type: "object", additionalProperties: { type: "integer" } } });
const optional = (count) => closed(alike(count, TEXT), []),
  unions = (count) => closed(alike(count, { type: ["string", "null"] }));
const nested = (levels) => (levels ? closed({ inner: nested(levels - 1) }) : TEXT),
  among = (count) => closed({ one: { ...TEXT, enum: several(count, String) } });

const drawn = {
  async "what fits a drawn schema fits what each provider gets, and none refuses it"(world) {
    console.log(`# seed ${SEED}`);
    const drawer = schemaDrawer(SEED),
      seen = { values: 0, strict: 0, loose: 0, formats: 0, formatTools: 0, renamed: 0 };
    for (let draw = 0; draw < DRAWS; draw++) {
      const request = drawRequest(drawer),
        api = Object.keys(PATHS)[draw % 3];
      for (const model of idsOf(MODELS)) {
        if (passesUnchanged(api, model, request)) continue;
        try {
          const sent = await send(world, api, bodyOf(api, model, request));
          checkSent(request, sent, model);
          seen.values += request.calls.length + request.answers.length;
          for (const { name, strict } of sent.tools)
            seen[name === FORMAT_TOOL ? "formatTools" : strict ? "strict" : "loose"]++;
          seen.formats += Boolean(sent.format);
          seen.renamed += sent.dropped.includes("tools.parameters");
        } catch (error) {
          assert.fail(
            `seed ${SEED}, draw ${draw}, ${api} to ${model}: ${error.message}\n${JSON.stringify(request).slice(0, 3000)}`,
          );
        }
      }
    }
    console.log(`# ${JSON.stringify(seen)}`);
    assert.ok(Object.values(seen).every(Boolean), "the draws reach every way");
  },

  async "schemas stay strict up to each limit, and the simulator refuses what is beyond it"(world) {
    const CLAUDE = "anthropic/claude-haiku-4-5",
      GPT = "openai/gpt-4o";
    for (const [model, schemas, format, kept] of [
      [CLAUDE, several(21, () => PLAIN), PLAIN, 20],
      [CLAUDE, [optional(20), optional(4), optional(1)], undefined, 2],
      [CLAUDE, [optional(4), optional(1)], optional(20), 1],
      [CLAUDE, [unions(6), unions(1)], unions(10), 1],
      [CLAUDE, [PLAIN, MAP], PLAIN, 1],
      [CLAUDE, [PLAIN, closed({ parts: { type: "array", items: { $ref: "#" } } })], PLAIN, 1],
      [
        GPT,
        [...several(30, () => unions(3)), closed({ parts: { type: "array", items: { $ref: "#" } } }), optional(1)],
        PLAIN,
        31,
      ],
      [GPT, [nested(10), nested(11)], undefined, 1],
      [GPT, [among(1000), among(1001)], undefined, 1],
      [GPT, [closed(alike(5000, TEXT)), closed(alike(5001, TEXT))], undefined, 1],
    ]) {
      const request = { tools: toolsOf(schemas), calls: [], format },
        own = model === GPT ? "chat" : "messages";
      for (const api of Object.keys(PATHS)) {
        if (OWN_APIS[api].test(model)) {
          assert.equal((await post(world, PATHS[api], bodyOf(api, model, request))).status, 400);
          continue;
        }
        const sent = await send(world, api, bodyOf(api, model, request));
        assert.deepEqual(
          sent.tools.map(({ strict }) => strict),
          schemas.map((_, at) => at < kept),
          `${api} to ${model}`,
        );
        assert.deepEqual(sent.format?.schema, format);
      }
      const direct = await post(world.mock, PATHS[own], bodyOf(own, model.split("/")[1], request), {
        headers: { "x-api-key": KEY, "anthropic-version": "2023-06-01" },
      });
      assert.equal(direct.status, 400);
      assert.match(await direct.text(), /schema|strict/i);
    }
  },

  async "a model that refuses a forced tool is offered the format's, and none that the client forbade"(world) {
    const body = {
      ...bodyOf("chat", "anthropic/claude-opus-5-5", { tools: toolsOf([PLAIN]), calls: [], format: MAP }),
      tool_choice: "none",
    };
    const sent = await send(world, "chat", body);
    assert.deepEqual(
      [sent.body.tool_choice.type, sent.tools],
      ["auto", [{ name: FORMAT_TOOL, strict: undefined, schema: MAP }]],
    );
  },

  async "thinking by a budget gives way to the format's tool"(world) {
    const body = {
      ...bodyOf("messages", "anthropic/claude-sonnet-4-0", { tools: [], calls: [], format: MAP }),
      thinking: { type: "enabled", budget_tokens: 2000 },
    };
    const sent = await send(world, "messages", body);
    assert.deepEqual(
      [sent.body.tool_choice.name, sent.body.thinking, sent.dropped.includes("thinking")],
      [FORMAT_TOOL, undefined, true],
    );
  },

  async "a choice at the top goes from a namespace's tool too, and its branches' properties stay"(world) {
    const parameters = { oneOf: [closed({ id: TEXT, name: TEXT }), closed({ id: { type: "integer" }, name: TEXT })] };
    const tools = [
      {
        type: "namespace",
        name: "app",
        description: "An app.",
        tools: [{ type: "function", name: "update", parameters }],
      },
    ];
    const response = await post(world, PATHS.responses, { model: "openai/gpt-5-codex", input: "Go on.", tools });
    assert.equal(response.status, 200, await response.text());
    const { properties, description } = JSON.parse(await world.mock.last()).tools[0].tools[0].parameters;
    assert.deepEqual(properties, { id: { anyOf: [TEXT, { type: "integer" }] }, name: TEXT });
    assert.equal(description, `{oneOf: ${JSON.stringify(parameters.oneOf)}}`);
  },

  async "a system message alone gets a turn"(world) {
    for (const model of idsOf(MODELS).filter((id) => !id.startsWith("openai"))) {
      const { body, dropped } = await send(world, "chat", {
        model,
        messages: [{ role: "system", content: "Give this talk a title." }],
      });
      assert.deepEqual(
        [(body.messages ?? body.contents).map(({ role }) => role), dropped],
        [["user"], ["messages.order"]],
        model,
      );
    }
  },
};

// ---- the way back, from a Claude that fills each parameter by its place ---------------------------------------------

const YAML = `providers: [{ name: one, kind: anthropic, base_url: ORIGIN/v1, credentials: [{ name: a, api_key: sk-secret-0123 }] }]
models:
  - { id: claude, provider: one, upstream_model: claude-haiku-4-5 }
  - { id: older, provider: one, upstream_model: claude-sonnet-4-0 }
keys: [{ name: app, secret: ${KEY} }]
`;
const INPUT = {
  "filter[city]": 'a "b", c: {',
  plain: { "filter[city]": ["filter[city]"] },
  'Stra\u00dfe "1"': 1,
  [`long_${"x".repeat(70)}`]: null,
  "filter(city)": 2,
};
const SCHEMA = {
  type: "object",
  properties: Object.fromEntries(Object.keys(INPUT).map((name) => [name, {}])),
  required: Object.keys(INPUT),
};
const sentInput = ({ tools }) =>
  Object.fromEntries(Object.keys(tools[0].input_schema.properties).map((name, at) => [name, Object.values(INPUT)[at]]));

function callTwice(body, pieceLength) {
  const calls = [0, 1].map((at) => ({
    type: "tool_use",
    id: `toolu_${at}`,
    name: body.tools[0].name,
    input: sentInput(body),
  }));
  const message = {
    id: "msg_1",
    type: "message",
    role: "assistant",
    model: "up",
    content: [],
    usage: { input_tokens: 9, output_tokens: 5 },
  };
  if (!body.stream) return [200, { ...message, content: calls, stop_reason: "tool_use" }];
  const pieces = JSON.stringify(sentInput(body), null, 1).match(new RegExp(`.{1,${pieceLength}}`, "gs"));
  const events = [
    { type: "message_start", message },
    ...calls.flatMap((call, index) => [
      { type: "content_block_start", index, content_block: { ...call, input: {} } },
      ...pieces.map((piece) => ({
        type: "content_block_delta",
        index,
        delta: { type: "input_json_delta", partial_json: piece },
      })),
      { type: "content_block_stop", index },
    ]),
    { type: "message_delta", delta: { stop_reason: "tool_use" }, usage: message.usage },
    { type: "message_stop" },
  ];
  return [200, events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join(""), EVENTS];
}

async function inEveryWay(world, check) {
  for (const pieceLength of [0, 1, 7, 1000]) {
    await world.answer(({ body }) => callTwice(body, pieceLength));
    await check(pieceLength > 0);
  }
}

const restored = {
  "calls have the client's names, and go back with the provider's": (world) =>
    inEveryWay(world, async (stream) => {
      for (const [api, dialect] of Object.entries(DIALECTS)) {
        const options = { model: "claude", tools: [{ name: "find", schema: SCHEMA }], stream };
        const { calls, turn } = await dialect.send(world, dialect.body(ASKED, options));
        assert.deepEqual(
          calls.map(({ input }) => input),
          [INPUT, INPUT],
          api,
        );
        const history = [
          ...ASKED,
          ...turn,
          ...dialect.answer(calls.map(({ id }) => ({ id, parts: [{ text: "Done." }] }))),
        ];
        for (const item of history.flatMap((each) => each.tool_calls?.map((call) => call.function) ?? each))
          item.arguments &&= item.arguments.replace("\u00df", "\\u00df"); // as Python writes it
        await dialect.send(world, dialect.body(history, options));
        const { body } = world.calls.at(-1);
        assert.deepEqual(
          body.messages[1].content.map(({ input }) => input),
          [sentInput(body), sentInput(body)],
          api,
        );
        assert.deepEqual(body.tools[0].input_schema.required, Object.keys(sentInput(body)));
        for (const name of Object.keys(sentInput(body))) assert.match(name, /^[\w.-]{1,64}$/);
      }
    }),

  "so have the calls for a client of Gemini's API": (world) =>
    inEveryWay(world, async (stream) => {
      const request = {
        contents: [{ parts: [{ text: "Go on." }] }],
        tools: [{ functionDeclarations: [{ name: "find", parametersJsonSchema: SCHEMA }] }],
      };
      const { text } = await world.ask(
        `/v1beta/models/claude:${stream ? "streamGenerateContent?alt=sse" : "generateContent"}`,
        request,
      );
      const answers = stream ? [...text.matchAll(/^data: (.*)/gm)].map(([, data]) => data) : [text];
      const parts = answers.flatMap((answer) => JSON.parse(answer).candidates[0].content?.parts ?? []);
      assert.deepEqual(
        parts.flatMap(({ functionCall }) => functionCall?.args ?? []),
        [INPUT, INPUT],
      );
    }),

  "so has the text that a format's tool gives": (world) =>
    inEveryWay(world, async (stream) => {
      for (const [api, dialect] of Object.entries(DIALECTS)) {
        const model = api === "messages" ? "older" : "claude"; // a later one gets that API's format unchanged
        const { text, calls } = await dialect.send(world, dialect.body(ASKED, { model, schema: SCHEMA, stream }));
        assert.deepEqual([JSON.parse(text), calls], [INPUT, []], api);
      }
    }),
};

// ---- what a request keeps beside a format that cannot be enforced ----------------------------------------------------

const BOTH_YAML = `providers:
  - { name: one, kind: anthropic, base_url: ORIGIN/v1, credentials: [{ api_key: sk-secret-0123 }] }
  - { name: two, kind: openai, base_url: ORIGIN/v1, credentials: [{ api_key: sk-secret-0123 }] }
models:
  - { id: claude, provider: one, upstream_model: claude-sonnet-4-6 }
  - { id: older, provider: one, upstream_model: claude-sonnet-4-0 }
  - { id: gpt, provider: two, upstream_model: gpt-5 }
keys: [{ name: app, secret: ${KEY} }]
`;
const OPEN = { ...PLAIN, additionalProperties: true };
const withFormat = (api, model, format, more) => ({ ...bodyOf(api, model, { tools: [], calls: [], format }), ...more });

async function received(world, api, body) {
  const { status, code, text } = await world.ask(PATHS[api], body);
  assert.ok(status === 200 || code === "schema_violation", text); // the provider only says "Hello"
  return world.calls.at(-1).body;
}

const kept = {
  async "in the provider's own API, strict schemas pass unchanged"(world) {
    const tools = toolsOf([optional(30), MAP, closed({ count: { type: "integer", minimum: 1 } })]);
    for (const [api, model] of [
      ["chat", "gpt"],
      ["responses", "gpt"],
      ["messages", "claude"],
    ]) {
      const body = bodyOf(api, model, { tools, calls: [], format: { ...MAP, required: [] } });
      const sent = await received(world, api, body);
      for (const name of ["tools", "response_format", "text", "output_config"])
        assert.equal(JSON.stringify(sent[name]), JSON.stringify(body[name]), `${api}: ${name}`);
    }
  },

  async "a request that is rewritten in its own API keeps its place, speed and tier"(world) {
    const way = { inference_geo: "us", speed: "fast", service_tier: "standard_only" };
    const sent = await received(world, "messages", withFormat("messages", "older", MAP, way));
    assert.deepEqual(sent, { ...sent, ...way, tool_choice: { type: "tool", name: FORMAT_TOOL } });
    const flex = { messages: ASKED, reasoning: { effort: "low" }, service_tier: "flex" };
    assert.equal((await received(world, "chat", { model: "gpt", ...flex })).service_tier, "flex");
    assert.equal((await received(world, "chat", { model: "claude", ...flex })).service_tier, undefined);
  },

  async "where no tool can stand in for a format, open objects are closed and maps are refused"(world) {
    const list = (items) => ({ type: "array", items });
    for (const [api, wrap] of [
      ["chat", list],
      ["chat", (schema) => ({ anyOf: [list(schema), { type: "null" }] })],
      ["responses", (schema) => ({ $ref: "#/$defs/all", $defs: { all: list(schema) } })],
    ]) {
      const sent = await received(world, api, withFormat(api, "claude", wrap(OPEN)));
      assert.match(
        JSON.stringify(sent.output_config?.format) ?? "",
        /"additionalProperties":false/,
        JSON.stringify(sent),
      );
      assert.equal((await world.ask(PATHS[api], withFormat(api, "claude", wrap(MAP)))).status, 400);
    }
  },

  async "a tool whose top is rewritten keeps its defaults and examples"(world) {
    const value = { definitions: [1], properties: 3 },
      properties = { form: { default: value, examples: [value] } };
    const sent = await received(
      world,
      "messages",
      bodyOf("messages", "claude", { tools: toolsOf([{ properties }]), calls: [], strict: false }),
    );
    assert.deepEqual(sent.tools[0].input_schema, { type: "object", properties });
  },
};

export const suites = [
  { name: "beside a format", open: (build) => openScripted(build, BOTH_YAML), tests: kept },
  { name: "schemas", open: (build) => openProviders(build, MODELS), tests: drawn },
  { name: "names of parameters", open: (build) => openScripted(build, YAML), tests: restored },
];
