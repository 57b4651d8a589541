// Requests that providers accept, in forms that are their own: the gateway refuses none and loses nothing of them.
import assert from "node:assert/strict";
import { KEY, chat, openWorld, post } from "../support/harness.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const sentTo = async (world, path) => (await fetch(`${world.mock.base}/mock/last?path=${path}`)).json();
const CHAT = "/v1/chat/completions",
  MISTRAL = `/mistral${CHAT}`;
const CAREFUL_KEY = "careful-key-for-tests-0123456789";
const user = (...content) => ({ role: "user", content });
const tool = { name: "f", parameters: { type: "object", properties: {} } };

async function succeeds(world, body, target = CHAT) {
  const response = await post(world, target, body),
    text = await response.text();
  assert.equal(response.status, 200, text);
  return { dropped: response.headers.get("x-gateway-dropped"), text };
}

async function countRequests(world, action) {
  const before = (await world.mock.stats()).requests;
  await action();
  return (await world.mock.stats()).requests - before;
}

const tests = {
  async "Mistral's tools, choice and seed reach Mistral, and are translated for others"(world) {
    const more = { tools: [{ function: tool }], tool_choice: "any", random_seed: 7 };
    assert.equal((await succeeds(world, chat("mistral/mistral-small-latest", more))).dropped, null);
    const sent = await sentTo(world, MISTRAL);
    assert.deepEqual(
      [sent.tools, sent.tool_choice, sent.random_seed],
      [[{ type: "function", function: tool }], "any", 7],
    );
    await succeeds(world, chat("claude/claude-sonnet-4-5", { ...more, tool_choice: { function: { name: "f" } } }));
    assert.deepEqual((await sentTo(world, "/v1/messages")).tool_choice, { type: "tool", name: "f" });
  },

  async "Mistral's parts: an image as a text, a document, thinking, and arguments as an object"(world) {
    const image = "data:image/png;base64,AAAA",
      document = { type: "document_url", document_url: "data:application/pdf;base64,AAAA", document_name: "a.pdf" };
    const thought = [
      { type: "thinking", thinking: [{ type: "text", text: "Hm." }] },
      { type: "text", text: "144" },
    ];
    const call = (given) => [
      { id: "abcdefghi", type: "function", function: { name: "f", arguments: given }, index: 0 },
    ];
    const messages = [
      user({ type: "image_url", image_url: image }, document),
      { role: "assistant", content: thought, tool_calls: call({ a: 1 }) },
      { role: "tool", tool_call_id: "abcdefghi", content: "Done." },
    ];
    assert.equal(
      (await succeeds(world, { model: "mistral/mistral-small-latest", messages, tools: [{ function: tool }] })).dropped,
      null,
    );
    assert.deepEqual((await sentTo(world, MISTRAL)).messages.slice(0, 2), [
      messages[0],
      { role: "assistant", content: thought, tool_calls: call('{"a":1}') },
    ]);
    assert.match(
      (await succeeds(world, { model: "claude/claude-sonnet-4-5", messages, tools: [{ function: tool }] })).dropped,
      /thinking/,
    );
    assert.deepEqual(
      (await sentTo(world, "/v1/messages")).messages[0].content.map(({ type }) => type),
      ["image", "document"],
    );
  },

  async "a document's address reaches Mistral, and Claude in its own form"(world) {
    const messages = [user({ type: "document_url", document_url: "https://a.example/b.pdf" })];
    await succeeds(world, { model: "mistral/mistral-small-latest", messages });
    assert.deepEqual((await sentTo(world, MISTRAL)).messages, messages);
    await succeeds(world, { model: "claude/claude-sonnet-4-5", messages });
    assert.deepEqual((await sentTo(world, "/v1/messages")).messages[0].content, [
      { type: "document", source: { type: "url", url: "https://a.example/b.pdf" } },
    ]);
  },

  async "a budget takes a document, which the context window bounds, and no recording by its address"(world) {
    const codeOf = async (part) =>
      (
        await (
          await post(
            world,
            CHAT,
            { model: "mistral/voxtral-small-latest", messages: [user(part)] },
            { key: CAREFUL_KEY },
          )
        ).json()
      ).error?.code;
    assert.equal(await codeOf({ type: "document_url", document_url: "data:application/pdf;base64,AAAA" }), undefined);
    assert.equal(await codeOf({ type: "document_url", document_url: "https://a.example/b.pdf" }), undefined);
    assert.equal(await codeOf({ type: "input_audio", input_audio: "https://a.example/b.mp3" }), "unbounded_input");
  },

  async "audio reaches Voxtral in both forms, and no other model of Mistral's"(world) {
    for (const [audio, sent = audio] of [
      [{ data: "UklGRgAA", format: "wav" }],
      ["UklGRgAA"],
      ["data:audio/wav;base64,UklGRgAA", "UklGRgAA"],
      ["https://a.example/b.mp3"],
    ]) {
      await succeeds(world, {
        model: "mistral/voxtral-small-latest",
        messages: [user({ type: "input_audio", input_audio: audio })],
      });
      assert.deepEqual((await sentTo(world, MISTRAL)).messages, [user({ type: "input_audio", input_audio: sent })]);
    }
    const refused = await post(world, CHAT, {
      model: "mistral/mistral-small-latest",
      messages: [user({ type: "input_audio", input_audio: "UklGRgAA" })],
    });
    assert.equal((await refused.json()).error.code, "unsupported_feature");
  },

  async "an old version of Azure gets the effort of a model that is known to take one"(world) {
    assert.equal((await succeeds(world, chat("azure/gpt-5-nano", { reasoning_effort: "low" }))).dropped, null);
    assert.equal((await succeeds(world, chat("azure/mock", { reasoning_effort: "low" }))).dropped, "reasoning_effort");
  },

  async "a server that refuses stream_options is asked once more without, and then at once"(world) {
    const streams = [
      ["databricks-a", CHAT, {}],
      ["databricks-b", CHAT, { stream_options: { include_usage: true } }],
      ["databricks-c", "/v1/messages", { max_tokens: 9 }],
    ];
    for (const [model, target, more] of streams) {
      const call = async () => {
        const { text } = await succeeds(world, chat(`own/${model}`, { stream: true, ...more }), target);
        if (more.stream_options) assert.match(text, /"usage":\{"prompt_tokens":[1-9]/);
      };
      assert.deepEqual([await countRequests(world, call), await countRequests(world, call)], [2, 1], model);
    }
  },

  async "a caller's own stream_options teach nothing"(world) {
    const body = chat("own/databricks-d", { stream: true, stream_options: { colour: "red" } });
    assert.equal(await countRequests(world, async () => assert.equal((await post(world, CHAT, body)).status, 400)), 1);
    assert.equal(await countRequests(world, () => succeeds(world, chat("own/databricks-d", { stream: true }))), 2);
  },

  async "GLM and Kimi get their thinking back in a tool loop"(world) {
    const messages = [
      user({ type: "text", text: "Go." }),
      {
        role: "assistant",
        content: [
          { type: "thinking", thinking: "Hm.", signature: "" },
          { type: "tool_use", id: "call_1", name: "f", input: {} },
        ],
      },
      user({ type: "tool_result", tool_use_id: "call_1", content: "Done." }),
    ];
    for (const model of ["own/kimi-k2.5", "own/zai-org/GLM-4.7"]) {
      await succeeds(
        world,
        { model, max_tokens: 9, messages, tools: [{ name: "f", input_schema: tool.parameters }] },
        "/v1/messages",
      );
      assert.equal((await sentTo(world, CHAT)).messages[1].reasoning_content, "Hm.", model);
    }
  },

  async "a last assistant message is history in OpenAI's APIs, unless a candidate can continue it"(world) {
    const said = "I read the test first.",
      turns = [
        { role: "user", content: "Mend it." },
        { role: "assistant", content: said },
      ];
    const lastSent = async () => {
      const { messages, contents } = await (await fetch(`${world.mock.base}/mock/last`)).json();
      return JSON.stringify((messages ?? contents).slice(-2));
    };
    for (const [target, body, more] of [
      [CHAT, { messages: turns }, []],
      ["/v1/responses", { input: turns }, ["mistral/mistral-small-latest", "own/kimi-k2.5"]],
    ]) {
      for (const model of ["claude/claude-sonnet-4-6", "google/gemini-2.5-pro", "cohere/command-a-03-2025", ...more]) {
        assert.match((await succeeds(world, { ...body, model }, target)).dropped, /messages\.order/);
        assert.match(await lastSent(), /I read the test first.*"user".*Continue\./, `${target} at ${model}`);
      }
      await succeeds(
        world,
        { ...body, model: "claude/claude-sonnet-4-6", "x-fallback-chain": ["claude/claude-sonnet-4-5"] },
        target,
      );
      assert.match(await lastSent(), /Mend it.*I read the test first/);
    }
    const thought = {
      type: "reasoning",
      summary: [{ type: "summary_text", text: "Hm." }],
      encrypted_content: "tollgate1.signature.c2lnbmVk",
    };
    for (const input of [
      [turns[0], thought],
      [...turns, thought],
    ]) {
      await succeeds(
        world,
        { model: "claude/claude-sonnet-4-6", input, reasoning: { effort: "high" } },
        "/v1/responses",
      );
      assert.doesNotMatch(await lastSent(), /thinking/);
    }
    for (const [target, last] of [
      [CHAT, { ...turns[1], prefix: true }],
      ["/v1/messages", turns[1]],
    ])
      assert.match(
        await (
          await post(world, target, { model: "google/gemini-2.5-pro", max_tokens: 99, messages: [turns[0], last] })
        ).text(),
        /cannot continue/,
      );
  },

  async "Copilot CLI's tool_choice for Gemini"(world) {
    const tools = [{ type: "function", function: { name: "read", parameters: { type: "object" } } }];
    await succeeds(
      world,
      { model: "google/gemini-2.5-pro", messages: [{ role: "user", content: "Go." }], tools, tool_choice: "validated" },
      CHAT,
    );
  },

  async "a turn that goes on after pause_turn is no prefill"(world) {
    const search = { type: "server_tool_use", id: "srvtoolu_1", name: "web_search", input: { query: "a" } };
    const ask = (model, thinking, last) =>
      succeeds(
        world,
        {
          model,
          max_tokens: 4096,
          thinking,
          messages: [
            user({ type: "text", text: "Go." }),
            { role: "assistant", content: [{ type: "thinking", thinking: "Hm.", signature: "c2lnbmVk" }, last] },
          ],
        },
        "/v1/messages",
      );
    const budget = { type: "enabled", budget_tokens: 1024 };
    for (const [model, thinking] of [
      ["claude/claude-sonnet-4-5", budget],
      ["claude/claude-sonnet-4-6", { type: "adaptive" }],
    ]) {
      assert.equal((await ask(model, thinking, search)).dropped, null);
      assert.deepEqual((await sentTo(world, "/v1/messages")).thinking, thinking);
    }
    assert.match((await ask("claude/claude-sonnet-4-5", budget, { type: "text", text: "It is" })).dropped, /thinking/);
  },
};

const provider = (name, kind, path) =>
  `  - { name: ${name}, kind: ${kind}, base_url: "http://127.0.0.1:MOCK${path}", credentials: [{ api_key: upstream-secret }] }\n`;
const models = [
  "mistral/mistral-small-latest",
  "mistral/voxtral-small-latest",
  "claude/claude-sonnet-4-5",
  "claude/claude-sonnet-4-6",
  "azure/gpt-5-nano",
  "google/gemini-2.5-pro",
  "cohere/command-a-03-2025",
  "azure/mock",
  "own/kimi-k2.5",
  "own/zai-org/GLM-4.7",
  ...[..."abcd"].map((letter) => `own/databricks-${letter}`),
];
const options = {
  extraProviders:
    provider("mistral", "mistral", "/mistral/v1") +
    provider("claude", "anthropic", "/v1") +
    provider("azure", "azure", "") +
    provider("google", "gemini", "/v1beta") +
    provider("cohere", "cohere", "/v2") +
    provider("own", "openai_compatible", "/v1"),
  extra: `  - { name: careful, secret: ${CAREFUL_KEY}, budget: { daily_usd: 100, unbounded_reserve_usd: 0 } }\n`,
  extraModels: models.map((id) => `  - { id: ${id}, provider: ${id.split("/")[0]} }\n`).join(""),
};

const SCRIPTED = `providers: [{ name: own, kind: openai_compatible, base_url: "ORIGIN/v1", credentials: [{ api_key: upstream-secret }] }]
models: [{ id: m, provider: own }]
keys: [{ name: tests, secret: ${KEY} }]
`;
const scriptedTests = {
  async "an error that quotes the caller's word stream_options teaches nothing"(world) {
    await world.answer(
      ({ body }) =>
        body.reasoning_effort && [400, { error: { message: `invalid reasoning value: '${body.reasoning_effort}'` } }],
    );
    assert.equal((await world.ask(CHAT, chat("m", { stream: true, reasoning_effort: "stream_options" }))).status, 200);
    await world.ask(CHAT, chat("m", { stream: true }));
    assert.deepEqual(
      world.calls.map(({ body }) => body.stream_options?.include_usage),
      [true, true, true],
    );
  },
};

export const suites = [
  { name: "accepted requests", open: (build) => openWorld(build, options), tests },
  { name: "refused stream options", open: (build) => openScripted(build, SCRIPTED), tests: scriptedTests },
];
