// A service sees what the provider reads. A name is planted in each string of each API, and each response is sent back.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { text as readText } from "node:stream/consumers";
import { SERVICE_KEY, startGuardServices } from "../support/guard_services.mjs";
import { post, postAndRead } from "../support/harness.mjs";
import { skip } from "../support/skip.mjs";
import { openToRestart } from "../support/tenancy_world.mjs";

// The only members in which a name may reach the provider: ids, addresses, signatures, encoded bytes and credentials.
const UNCHECKED =
  /^(call_id|tool_call_id|tool_use_id|url|image_url|server_url|fileUri|thoughtSignature|encrypted_content|file_data|authorization)$/;

const DEFINITION = /^(tools|response_format|text\.format|output_config\.format|generationConfig\.responseSchema)\./;

const NAME = "Zoë Müller",
  TRACE = /Zo(ë|\\+u00eb)|M(ü|\\+u00fc)ller/,
  GREETING = `Dear ${NAME}`;
const ascii = (text) => text.replace(/[^ -~]/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`);
// Each takes a text, and returns it as a body would have it. The last is JSON within a string, as tools return it.
const SPELLINGS = [
  JSON.stringify,
  (text) => ascii(JSON.stringify(text)),
  (text) => JSON.stringify(ascii(JSON.stringify({ said: text }))),
];

const T = "Some text",
  URL = "https://example.com/a",
  BYTES = "QUJD",
  DATA = { name: T, rows: [{ url_of: T, type: T }] },
  ARGUMENTS = JSON.stringify({ name: T });
const SCHEMA = { type: "object", properties: { to: { type: "string", description: T, enum: [T] } }, required: ["to"] };
const FUNCTION = { name: "note", description: T, parameters: SCHEMA },
  USAGE = { input_tokens: 1, output_tokens: 1 },
  CHAT_USAGE = { prompt_tokens: 1, completion_tokens: 1, total_tokens: 2 };

// `request(said, answer)` has the answer of an earlier turn, `response(answer)` is the provider's, and `answerOf` takes that apart.
const APIS = {
  "/v1/chat/completions": {
    answer: {
      role: "assistant",
      content: T,
      refusal: T,
      reasoning_content: T,
      annotations: [{ type: "url_citation", url_citation: { url: URL, title: T } }],
      tool_calls: [
        { id: "c", type: "function", function: { name: "note", arguments: ARGUMENTS } },
        { id: "d", type: "custom", custom: { name: "edit", input: T } },
      ],
    },
    request: (said, answer) => ({
      model: "openai",
      user: T,
      stop: [T],
      store: true,
      metadata: DATA,
      unknown: DATA,
      prediction: { type: "content", content: T },
      tools: [{ type: "function", function: FUNCTION }],
      response_format: { type: "json_schema", json_schema: { name: "out", description: T, schema: SCHEMA } },
      messages: [
        { role: "system", content: T },
        {
          role: "user",
          name: "me",
          content: [
            { type: "text", text: said },
            { type: "image_url", image_url: { url: URL, detail: "low" } },
            { type: "file", file: { filename: T, file_data: BYTES } },
          ],
        },
        answer,
        { role: "tool", tool_call_id: "c", content: T },
        { role: "tool", tool_call_id: "d", content: T },
      ],
    }),
    response: (message) => ({
      id: "r",
      object: "chat.completion",
      choices: [{ index: 0, message, finish_reason: "tool_calls" }],
      usage: CHAT_USAGE,
    }),
    answerOf: ({ choices }) => choices[0].message,
  },
  "/v1/responses": {
    answer: [
      { type: "reasoning", summary: [{ type: "summary_text", text: T }], encrypted_content: BYTES },
      {
        type: "web_search_call",
        status: "completed",
        action: { type: "search", query: T, queries: [T], sources: [{ type: "url", url: URL }] },
      },
      { type: "file_search_call", queries: [T], results: [{ filename: T, text: T, attributes: { name: T } }] },
      { type: "code_interpreter_call", code: T, outputs: [{ type: "logs", logs: T }] },
      { type: "computer_call", call_id: "k", action: { type: "type", text: T } },
      { type: "apply_patch_call", call_id: "p", operation: { type: "update_file", path: T, diff: T } },
      { type: "shell_call", call_id: "s", action: { commands: [T] } },
      {
        type: "local_shell_call",
        call_id: "l",
        action: { type: "exec", command: [T], env: { OWNER: T }, working_directory: T },
      },
      { type: "mcp_call", server_label: "far", name: "note", arguments: ARGUMENTS, output: T, error: T },
      { type: "custom_tool_call", call_id: "d", name: "edit", input: T },
      { type: "function_call", call_id: "c", name: "note", arguments: ARGUMENTS },
      {
        type: "message",
        role: "assistant",
        content: [{ type: "output_text", text: T, annotations: [{ type: "url_citation", url: URL, title: T }] }],
      },
    ],
    request: (said, answer) => ({
      model: "openai",
      instructions: T,
      metadata: { name: T },
      safety_identifier: T,
      text: { format: { type: "json_schema", name: "out", schema: SCHEMA } },
      prompt_cache_key: T,
      tools: [
        { type: "function", ...FUNCTION },
        { type: "mcp", server_label: "far", server_description: T, server_url: URL, authorization: BYTES },
      ],
      input: [
        {
          role: "user",
          content: [
            { type: "input_text", text: said },
            { type: "input_image", image_url: URL },
          ],
        },
        ...answer,
        { type: "function_call_output", call_id: "c", output: T },
        { type: "apply_patch_call_output", call_id: "p", output: T },
        { type: "shell_call_output", call_id: "s", output: [{ stdout: T, stderr: T }] },
      ],
    }),
    response: (output) => ({ id: "resp_1", object: "response", status: "completed", output, usage: USAGE }),
    answerOf: ({ output }) => output,
  },
  "/v1/messages": {
    answer: [
      { type: "thinking", thinking: T, signature: BYTES },
      { type: "server_tool_use", id: "s", name: "web_search", input: { query: T } },
      {
        type: "web_search_tool_result",
        tool_use_id: "s",
        content: [{ type: "web_search_result", url: URL, title: T, encrypted_content: BYTES }],
      },
      {
        type: "bash_code_execution_tool_result",
        tool_use_id: "b",
        content: { type: "bash_code_execution_result", stdout: T, stderr: T },
      },
      { type: "text", text: T, citations: [{ type: "char_location", cited_text: T, document_title: T }] },
      { type: "tool_use", id: "c", name: "note", input: DATA },
    ],
    request: (said, content) => ({
      model: "anthropic",
      max_tokens: 9,
      system: [{ type: "text", text: T }],
      stop_sequences: [T],
      output_config: { format: { type: "json_schema", schema: SCHEMA } },
      metadata: { user_id: T },
      tools: [{ name: "note", description: T, input_schema: SCHEMA, input_examples: [{ to: T }] }],
      messages: [
        {
          role: "user",
          content: [
            { type: "text", text: said },
            { type: "document", title: T, context: T, source: { type: "text", media_type: "text/plain", data: T } },
            { type: "search_result", source: T, title: T, content: [{ type: "text", text: T }] },
          ],
        },
        { role: "assistant", content },
        { role: "user", content: [{ type: "tool_result", tool_use_id: "c", content: T }] },
      ],
    }),
    response: (content) => ({
      id: "m",
      type: "message",
      role: "assistant",
      content,
      stop_reason: "tool_use",
      usage: USAGE,
    }),
    answerOf: ({ content }) => content,
  },
  "/v1beta/models/gemini:generateContent": {
    answer: [
      { text: T },
      { executableCode: { language: "PYTHON", code: T } },
      { codeExecutionResult: { outcome: "OUTCOME_OK", output: T } },
      { functionCall: { name: "note", args: DATA }, thoughtSignature: BYTES },
    ],
    request: (said, parts) => ({
      systemInstruction: { parts: [{ text: T }] },
      tools: [{ functionDeclarations: [FUNCTION] }],
      generationConfig: { stopSequences: [T], responseSchema: SCHEMA },
      contents: [
        { role: "user", parts: [{ text: said }, { fileData: { mimeType: "image/png", fileUri: URL } }] },
        { role: "model", parts },
        { role: "user", parts: [{ functionResponse: { name: "note", response: DATA } }] },
      ],
    }),
    response: (parts) => ({
      candidates: [{ content: { role: "model", parts }, finishReason: "STOP" }],
      usageMetadata: { promptTokenCount: 1, candidatesTokenCount: 1 },
    }),
    answerOf: ({ candidates }) => candidates[0].content.parts,
  },
  "/v1/completions": { request: (said) => ({ model: "openai", prompt: [said], suffix: T }) },
  "/v1/embeddings": { request: (said) => ({ model: "openai", input: [said, T], user: T }) },
  "/v1/moderations": { request: (said) => ({ model: "openai", input: [{ type: "text", text: said }] }) },
  "/v1/images/generations": { request: (said) => ({ model: "openai", prompt: said, negative_prompt: T }) },
  "/v1/audio/speech": { request: (said) => ({ model: "openai", input: said, instructions: T, voice: "alloy" }) },
  "/v1/rerank": {
    request: (said) => ({ model: "openai_compatible", query: said, documents: [T, { text: T, title: T }] }),
  },
  "/v1beta/models/gemini:embedContent": { request: (said) => ({ content: { parts: [{ text: said }] }, title: T }) },
};
for (const [count, of] of [
  ["/v1/messages/count_tokens", "/v1/messages"],
  ["/v1/responses/input_tokens", "/v1/responses"],
  ["/v1/responses/compact", "/v1/responses"],
])
  APIS[count] = { request: (said) => APIS[of].request(said, APIS[of].answer) };

// Yields each string of a value with its path, and with a function that writes the whole value with other JSON in its place.
function* stringsOf(value, path = [], wrap = (inner) => inner) {
  if (typeof value === "string")
    yield {
      value,
      path: path.join("."),
      key: path.findLast((key) => !/^\d/.test(key)),
      write: (json) => JSON.stringify(wrap("PLANT")).replace('"PLANT"', json),
    };
  else if (typeof value === "object")
    for (const [key, inner] of Object.entries(value))
      yield* stringsOf(inner, [...path, key], (other) =>
        wrap(Array.isArray(value) ? value.with(key, other) : { ...value, [key]: other }),
      );
}

// `got` is what the provider was sent. Without a `reply` the provider refuses it.
async function send(world, key, target, body, reply) {
  Object.assign(world.provider, { got: "", reply });
  return { ...(await postAndRead(world, target, body, { key: `${key}-secret` })), got: world.provider.got };
}

const needsDetection = (world) => world.detects || skip("this build has no Hyperscan");

const tests = {
  async "a name reaches the provider in no string of any API, however it is spelled"(world) {
    needsDetection(world);
    const faults = [];
    for (const [target, { request, answer }] of Object.entries(APIS))
      for (const { value, path, key, write } of stringsOf(request(T, answer)))
        for (const spell of value === ARGUMENTS ? SPELLINGS.slice(2) : SPELLINGS) {
          const { got, text } = await send(world, "masks", target, write(spell(`Hello.\n${GREETING}`)));
          if (TRACE.test(got) && !UNCHECKED.test(key)) faults.push(`${target} ${path} has the name`);
          if (!got && [T, ARGUMENTS].includes(value)) faults.push(`${target} ${path} was not sent: ${text}`);
        }
    assert.deepEqual([...new Set(faults)], []);
  },

  async "a text without spaces is no keyword, except in a setting"(world) {
    needsDetection(world);
    const faults = [],
      setting =
        /^(user|stop.*|safety_identifier|prompt_cache_key|unknown.*)$|stopSequences|enum|input_examples|(filename|source)$/;
    for (const [target, { request, answer }] of Object.entries(APIS))
      for (const { value, path, write } of stringsOf(request("Dear MARGARET", answer))) {
        if (value !== T || setting.test(path)) continue;
        const { got } = await send(world, "masks", target, write('"7,MARGARET,PAID"'));
        if (!got.includes("7,<PERSON_1>,PAID")) faults.push(`${target} ${path}`);
      }
    assert.deepEqual(faults, []);
  },

  async "a name that is restored in a response is masked again in the next turn"(world) {
    needsDetection(world);
    const faults = [];
    for (const [target, { request, answer, response, answerOf }] of Object.entries(APIS).filter(
      ([, api]) => api.answer,
    ))
      for (const { value, path, write } of stringsOf(answer))
        for (const [greeting, trace] of [
          [GREETING, TRACE],
          ["Dear Margaret", /Margaret/],
        ]) {
          const planted = JSON.parse(
            write(JSON.stringify(value === ARGUMENTS ? value.replace(T, "<PERSON_1>") : "<PERSON_1>")),
          );
          const first = await send(world, "masks", target, request(greeting, answer), response(planted));
          assert.equal(first.status, 200, `${target} ${path}: ${first.text}`);
          const told = JSON.parse(first.text),
            isText = [T, ARGUMENTS].includes(value),
            turns = [ascii(JSON.stringify(request(greeting, answerOf(told))))];
          if (isText && !trace.test(first.text)) faults.push(`${target} ${path} was not restored`);
          if (target === "/v1/responses")
            turns.push({ model: "openai", previous_response_id: told.id, input: "Go on." });
          for (const turn of turns) {
            const { got, text } = await send(world, "masks", target, turn);
            if (trace.test(got) || (isText && !got)) faults.push(`${target} ${path}: ${got ? "has the name" : text}`);
          }
        }
    assert.deepEqual([...new Set(faults)], []);
  },

  async "a name in a form or in a member's name is masked too"(world) {
    needsDetection(world);
    const form = new FormData();
    for (const [name, value] of Object.entries({
      model: "openai",
      prompt: GREETING,
      hotwords: NAME,
      file: new File(["RIFF"], `${NAME}.wav`),
    }))
      form.set(name, value);
    await (
      await fetch(`${world.base}/v1/audio/transcriptions`, {
        method: "POST",
        headers: { authorization: "Bearer masks-secret" },
        body: form,
      })
    ).text();
    assert.equal(world.provider.got.match(/PERSON_1/g).length, 3);
    const { got } = await send(world, "masks", "/v1/embeddings", {
      model: "openai",
      input: GREETING,
      [NAME]: 1,
      unknown: { [NAME]: 2 },
    });
    assert.equal(got.match(/"<PERSON_1>":/g).length, 2);
  },

  async "a keyword that a service takes for a name stays, and placeholders in tools keep their numbers"(world) {
    needsDetection(world);
    const tools = (name, other) => [
      {
        name: "Bash",
        description: `Runs ${name}. Dear ${other}`,
        input_schema: {
          type: "object",
          properties: { Bash: { type: "string", description: `For ${name}` } },
          required: ["Bash"],
        },
      },
    ];
    const body = {
      model: "anthropic",
      max_tokens: 9,
      messages: [{ role: "user", content: "Dear Ann, Dear Bash" }],
      tools: tools("Bash", NAME),
      tool_choice: { type: "tool", name: "Bash" },
    };
    const got = JSON.parse((await send(world, "masks", "/v1/messages", body)).got);
    assert.deepEqual([got.tools, got.tool_choice], [tools("<PERSON_1>", "<PERSON_2>"), body.tool_choice]);
  },

  async "a text that repeats found values too often is blocked"(world) {
    needsDetection(world);
    const input = [Array.from({ length: 61 }, (_, at) => `Dear ${"Ж".repeat(at + 2)},`).join(" "), "Ж".repeat(50000)];
    const response = await post(world, "/v1/embeddings", { model: "openai", input }, { key: "masks-secret" });
    assert.deepEqual([response.status, (await response.json()).error.kind], [422, "size"]);
  },

  async "a name blocks a request in every text but the definitions of tools and formats"(world) {
    needsDetection(world);
    const faults = [];
    for (const [target, { request, answer }] of Object.entries(APIS))
      for (const { value, path, write } of stringsOf(request(T, answer))) {
        if (value !== T) continue;
        const { status } = await send(world, "blocks", target, write(JSON.stringify(GREETING)));
        if ((status === 422) === DEFINITION.test(path)) faults.push(`${target} ${path}: ${status}`);
      }
    assert.deepEqual(faults, []);
  },

  async "a name is redacted everywhere but in the constants of a schema"(world) {
    needsDetection(world);
    const faults = [];
    for (const [target, { request, answer }] of Object.entries(APIS))
      for (const { value, path, write } of stringsOf(request(T, answer))) {
        if (value !== T) continue;
        const { got } = await send(world, "redacts", target, write(JSON.stringify(GREETING)));
        if (!got || TRACE.test(got) !== path.endsWith(".enum.0")) faults.push(`${target} ${path}`);
      }
    assert.deepEqual(faults, []);

    const withText = (text) => ({
      type: "object",
      properties: {
        properties: { const: { by: [GREETING], description: GREETING }, title: text },
        const: { description: text, enum: [[GREETING], GREETING] },
        enum: { default: text },
      },
      description: text,
    });
    const body = (text) => ({
      model: "openai",
      messages: [{ role: "user", content: JSON.stringify({ enum: [text] }) }],
      tools: [{ type: "function", function: { name: "f", parameters: withText(text) } }],
    });
    const { messages, tools } = JSON.parse((await send(world, "redacts", "/v1/chat/completions", body(GREETING))).got);
    assert.deepEqual({ model: "openai", messages, tools }, body("Dear [REDACTED_PERSON]"));
  },

  async "a shield sees every text but the definitions of tools and formats"(world) {
    const faults = [];
    for (const [target, { request, answer }] of Object.entries(APIS))
      for (const { value, path, write } of stringsOf(request(T, answer))) {
        if (![T, ARGUMENTS].includes(value)) continue;
        const { status } = await send(world, "shield", target, write(JSON.stringify('{"an":"\\u0041TTACK"}')));
        if ((status === 422) === DEFINITION.test(path)) faults.push(`${target} ${path}: ${status}`);
      }
    assert.deepEqual(faults, []);
  },

  async "a key that blocks lets no name pass that its workspace would mask"(world) {
    needsDetection(world);
    const { status, got } = await send(world, "stricter", "/v1/messages", {
      model: "anthropic",
      max_tokens: 9,
      messages: [{ role: "user", content: "Hello." }],
      tools: [{ name: "mail", description: GREETING, input_schema: { type: "object" } }],
    });
    assert.deepEqual([status, got], [422, ""]);
  },
};

async function startProvider() {
  const provider = {},
    server = http.createServer({ keepAliveTimeout: 0 }, async (request, response) => {
      provider.got = await readText(request);
      response
        .writeHead(provider.reply ? 200 : 400, { "content-type": "application/json" })
        .end(JSON.stringify(provider.reply ?? { error: { message: "Seen." } }));
    });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(provider, {
    url: `http://127.0.0.1:${server.address().port}`,
    stop: () => server.close().closeAllConnections(),
  });
}

async function open(build) {
  const [provider, { url, stop }] = await Promise.all([startProvider(), startGuardServices()]),
    timeout_ms = 60000;
  const detects = fs.readFileSync(`${build}/.config`, "utf8").includes("CONFIG_HYPERSCAN=y"),
    kinds = ["openai", "openai_compatible", "anthropic", "gemini"];
  const guardrails = {
    shield: {
      hooks: [
        { kind: "azure", url, headers: { "Ocp-Apim-Subscription-Key": SERVICE_KEY }, prompt_shield: true, timeout_ms },
      ],
    },
    ...(detects && {
      masks: {
        pii_detection_enabled: true,
        pii_action: "mask",
        hooks: [{ kind: "presidio", url, entities: ["PERSON"], timeout_ms }],
      },
    }),
  };
  if (detects)
    for (const action of ["block", "redact"]) guardrails[`${action}s`] = { ...guardrails.masks, pii_action: action };
  const rows = (items) => items.map((item) => `  - ${JSON.stringify(item)}\n`).join("");
  const stricter =
    rows([{ name: "stricter", secret: "stricter-secret", workspace: "masking", guardrails: { pii_action: "block" } }]) +
    `workspaces:\n${rows([{ id: "default" }, { id: "masking", guardrails: guardrails.masks }])}`;
  const world = await openToRestart(build, {
      extraProviders: rows(
        kinds.map((kind) => ({ name: kind, kind, base_url: `${provider.url}/v1`, credentials: [{ api_key: "key" }] })),
      ),
      extraModels: rows(kinds.map((kind) => ({ id: kind, provider: kind }))),
      extra:
        rows(
          Object.keys(guardrails).map((name) => ({ name, secret: `${name}-secret`, guardrails: guardrails[name] })),
        ) + (detects ? stricter : ""),
    }),
    { close } = world;
  return Object.assign(world, { provider, detects, close: () => close().finally(provider.stop).finally(stop) });
}

export const suites = [{ name: "what a guardrail service sees", open, tests }];
