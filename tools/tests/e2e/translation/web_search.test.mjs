// Each API's web search with the other makers' models, through the official SDKs. The simulator prints its bill.
import assert from "node:assert/strict";
import fs from "node:fs";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI from "openai";
import { receiptOf } from "../support/admin.mjs";
import { KEY, eventually, post, temporaryFolder } from "../support/harness.mjs";
import { chatAnswer, openWithProvider } from "../support/own_provider.mjs";
import { checkEach, openProviders } from "../support/providers.mjs";
import { openScripted } from "../support/scripted_world.mjs";

const GPT = "openai/gpt-5",
  GEMINI = "gemini/gemini-3.1-pro-preview",
  OLD_GEMINI = "gemini/gemini-2.5-flash",
  CLAUDE = "anthropic/claude-haiku-4-5";
const SEARCHERS = [GPT, "openai/gpt-4o", GEMINI, OLD_GEMINI, "vertex/gemini-3.1-pro-preview"];
const WITHOUT_SEARCH = [
  "bedrock/us.anthropic.claude-sonnet-4-6",
  "mantle/anthropic.claude-opus-5-5",
  "mantle/openai.gpt-5.5",
  "openai_compatible/llama3.2:3b",
];
const RESERVED_KEY = "reserved-key-for-tests-0123456789",
  STRICT_KEY = "strict-key-for-tests-0123456789",
  SMALL_KEY = "small-key-for-tests-0123456789";
const SEARCH_NUSD = 10_000_000,
  TOOL = { type: "web_search_20250305", name: "web_search" },
  FUNCTION = { name: "f", input_schema: { type: "object" } };
const QUESTION = { role: "user", content: "Look it up." },
  FOLLOW_UP = { role: "user", content: "Go on." };
const SCRIPT = [
  { when: "Look it up", searches: true, thinking_tokens: 20, text: "It is Bern." },
  { when: "Go on", text: "That is all." },
];

const client = (world, key = KEY) =>
  new Anthropic({ apiKey: key, authToken: null, baseURL: world.base, maxRetries: 0 });
const request = (model, more) => ({ model, max_tokens: 2000, messages: [QUESTION], tools: [TOOL], ...more });
const bill = (world) =>
  world.mock.child
    .output()
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line));
const lastSent = async (world) => (await fetch(`${world.mock.base}/mock/last`)).json();
const ofType = (message, type) => message.content.filter((block) => block.type === type);
const searchesOf = ({ cost }) => cost.items.find(({ kind }) => kind === "web_searches")?.quantity ?? 0;
const everyWay = (models, check) => (world) =>
  checkEach(models, (model) => checkEach([false, true], (stream) => check(world, model, stream)));

async function ask(world, body, { stream = true, key } = {}) {
  const { messages } = client(world, key);
  const { data, response } = await (stream ? messages.stream(body) : messages.create(body)).withResponse();
  const message = stream ? await data.finalMessage() : data;
  return {
    message,
    id: response.headers.get("x-request-id"),
    dropped: response.headers.get("x-gateway-dropped")?.split(",") ?? [],
  };
}

async function assertRefused(world, body, status, words, key) {
  const before = (await world.mock.stats()).requests;
  await assert.rejects(ask(world, body, { key }), { status, message: words });
  assert.equal((await world.mock.stats()).requests, before);
}

const tests = {
  "the client gets each search with its sources, and the text with its citations": everyWay(
    SEARCHERS,
    async (world, model, stream) => {
      const { message } = await ask(world, request(model), { stream }),
        atOpenAI = model.startsWith("openai");
      const calls = ofType(message, "server_tool_use"),
        results = ofType(message, "web_search_tool_result"),
        [text, ...more] = ofType(message, "text");
      assert.deepEqual(
        calls.map(({ name, input }) => `${name}: ${input.query}`),
        atOpenAI ? ["web_search: lanes; tolls", "web_search: gates"] : ["web_search: lanes; tolls; lanes"],
      );
      assert.deepEqual(
        results.map((result) => result.tool_use_id),
        [...new Set(calls.map(({ id }) => id))],
      );
      assert.deepEqual(
        results[0].content.map(({ type, url, title }) => [type, url, title]),
        [
          ["web_search_result", "https://a.example/", atOpenAI ? "https://a.example/" : "A"],
          ["web_search_result", "https://b.example/", "https://b.example/"],
        ],
      );
      assert.deepEqual([text.text, more, message.stop_reason], ["It is Bern.", [], "end_turn"]);
      assert.deepEqual(
        text.citations.map(({ url }) => url),
        atOpenAI ? ["https://a.example/"] : ["https://a.example/", "https://b.example/"],
      );
    },
  ),

  "the receipt and the usage have what the provider billed": everyWay(SEARCHERS, async (world, model, stream) => {
    const before = bill(world).length,
      { message, id } = await ask(world, request(model), { stream });
    const line = await eventually(() => bill(world)[before], "the provider's bill"),
      { cost } = await receiptOf(world, id);
    assert.equal(line.searches, model.startsWith("openai") ? 4 : model === OLD_GEMINI ? 1 : 2);
    assert.deepEqual(
      [message.usage.server_tool_use.web_search_requests, Math.round(cost.total_usd * 1e9), cost.incomplete],
      [line.searches, 1000 * line.input + 2000 * line.output + SEARCH_NUSD * line.searches, false],
    );
  }),

  "so has that of a client of Google's own API": (world) =>
    checkEach(["generateContent", "streamGenerateContent?alt=sse"], async (method) => {
      const response = await post(world, `/v1beta/models/${GEMINI}:${method}`, {
        contents: [{ parts: [{ text: "Look it up." }] }],
        tools: [{ googleSearch: {} }],
      });
      assert.match(await response.text(), /groundingChunks/);
      const receipt = await receiptOf(world, response.headers.get("x-request-id"));
      assert.deepEqual([searchesOf(receipt), receipt.cost.incomplete], [2, false]);
    }),

  "and of OpenAI's, where only tool_usage tells that two calls ran four searches": everyWay(
    [GPT],
    async (world, model, stream) => {
      const { responses } = new OpenAI({ apiKey: KEY, baseURL: `${world.base}/v1`, maxRetries: 0 });
      const { data, response } = await responses
        .create({ model, input: "Look it up.", tools: [{ type: "web_search" }], stream })
        .withResponse();
      const whole = stream ? (await Array.fromAsync(data)).at(-1).response : data;
      const receipt = await receiptOf(world, response.headers.get("x-request-id"));
      assert.equal(whole.output.filter(({ action }) => action?.type === "search").length, 2);
      assert.deepEqual(
        [whole.tool_usage.web_search.num_requests, searchesOf(receipt), receipt.cost.incomplete],
        [4, 4, false],
      );
    },
  ),

  async "OpenAI gets every restriction"(world) {
    const location = { type: "approximate", city: "Bern", country: "CH" };
    for (const domains of [{ allowed_domains: ["a.example"] }, { blocked_domains: ["c.example"] }]) {
      const tools = [
        { ...TOOL, allowed_domains: [], blocked_domains: null, ...domains, max_uses: 8, user_location: location },
      ];
      const { dropped } = await ask(world, request(GPT, { tools, tool_choice: { type: "tool", name: "web_search" } })),
        sent = await lastSent(world);
      assert.deepEqual(
        [sent.tools, sent.max_tool_calls, sent.tool_choice, dropped],
        [[{ type: "web_search", filters: domains, user_location: location }], 8, "required", []],
      );
    }
  },

  async "and the choice among the search and functions"(world) {
    for (const [choice, expected] of [
      [{ type: "tool", name: "web_search" }, { type: "web_search" }],
      [
        { type: "tool", name: "f" },
        { type: "function", name: "f" },
      ],
      [{ type: "any" }, "required"],
      [{ type: "none" }, "none"],
    ]) {
      await ask(world, request(GPT, { tools: [TOOL, FUNCTION], tool_choice: choice }));
      const sent = await lastSent(world);
      assert.deepEqual([sent.tools.map(({ type }) => type), sent.tool_choice], [["function", "web_search"], expected]);
    }
  },

  async "and an effort with which it searches"(world) {
    const { dropped } = await ask(world, request(GPT, { output_config: { effort: "minimal" } }));
    assert.deepEqual([(await lastSent(world)).reasoning, dropped], [{ effort: "low" }, ["reasoning_effort"]]);
  },

  async "the header names what Google cannot be told"(world) {
    const tools = [{ ...TOOL, allowed_domains: [], max_uses: 8, user_location: { type: "approximate", city: "Bern" } }];
    const { dropped } = await ask(world, request(GEMINI, { tools, tool_choice: { type: "any" } }));
    assert.deepEqual(dropped.sort(), ["max_uses", "tool_choice", "user_location"]);
    await ask(world, request(GEMINI, { messages: [FOLLOW_UP], tool_choice: { type: "none" } }));
    assert.equal((await lastSent(world)).tools, undefined);
  },

  "a search that Google cannot limit goes to a fallback, or is refused": (world) =>
    checkEach(
      [[{ ...TOOL, allowed_domains: ["a.example"] }], [{ ...TOOL, blocked_domains: ["a.example"] }], [TOOL, FUNCTION]],
      async (tools) => {
        await assertRefused(world, request(GEMINI, { tools }), 400, /cannot be limited by domain/);
        await ask(world, request(GEMINI, { tools, "x-fallback-chain": [GPT] }));
        assert.equal((await lastSent(world)).model, "gpt-5");
      },
    ),

  "so does one at a provider that has none": (world) =>
    checkEach(WITHOUT_SEARCH, async (model) => {
      await assertRefused(world, request(model), 400, /has no web search/);
      const before = (await world.mock.stats()).requests,
        { message } = await ask(world, request(model, { "x-fallback-chain": [GEMINI] }));
      assert.deepEqual(
        [ofType(message, "web_search_tool_result").length, (await world.mock.stats()).requests],
        [1, before + 1],
      );
    }),

  "a budget reserves for a search as it does at Claude": (world) =>
    checkEach([CLAUDE, GPT, GEMINI], async (model) => {
      await assertRefused(world, request(model), 400, /unbounded_reserve_usd/, STRICT_KEY);
      await assertRefused(world, request(model), 402, /budget/, SMALL_KEY);
      await ask(world, request(model, { messages: [FOLLOW_UP] }), { key: RESERVED_KEY });
      await ask(world, request(model, { messages: [FOLLOW_UP], tools: undefined }), { key: SMALL_KEY });
    }),

  "the conversation goes on with any model": everyWay([GPT, GEMINI], async (world, first, stream) => {
    const {
      message: { content },
    } = await ask(world, request(first), { stream });
    const messages = [QUESTION, { role: "assistant", content }, FOLLOW_UP];
    await checkEach([GPT, GEMINI, CLAUDE, "openai_compatible/llama3.2:3b"], async (model) => {
      const { message, dropped } = await ask(
        world,
        request(model, { messages, tools: WITHOUT_SEARCH.includes(model) ? undefined : [TOOL] }),
      );
      const sent = JSON.stringify(await lastSent(world));
      assert.equal(ofType(message, "text")[0].text, "That is all.");
      assert.match(sent, /It is Bern/);
      assert.doesNotMatch(sent, /tollgate|gAAAA/);
      assert.ok(dropped.includes("web_search_tool_result"), dropped.join());
    });
    await checkEach([GPT, GEMINI, CLAUDE], async (model) => {
      assert.ok((await client(world).messages.countTokens({ model, messages, tools: [TOOL] })).input_tokens > 0);
    });
  }),

  async "Claude gets its own searches back, and no other model goes on with its paused turn"(world) {
    const content = [
      { type: "server_tool_use", id: "srvtoolu_01", name: "web_search", input: { query: "a" } },
      {
        type: "web_search_tool_result",
        tool_use_id: "srvtoolu_01",
        content: [{ type: "web_search_result", url: "https://a.example/", title: "A", encrypted_content: "c2VhbGVk" }],
      },
      { type: "text", text: "It is Bern." },
    ];
    const messages = [QUESTION, { role: "assistant", content }, FOLLOW_UP];
    await ask(world, request(CLAUDE, { messages }));
    assert.deepEqual((await lastSent(world)).messages, messages);
    await ask(world, request(GPT, { messages }));
    await assertRefused(world, request(GPT, { messages: messages.slice(0, 2) }), 400, /does not know a part/);
  },

  async "Claude Code's billing line reaches only Anthropic"(world) {
    const line = "x-anthropic-billing-header: cc_version=2.1.358.a1b; cch=00a1b;",
      rules = 'Say "yes".';
    for (const system of [
      [
        { type: "text", text: line },
        { type: "text", text: rules },
      ],
      `${line}\n${rules}`,
      line,
    ])
      await checkEach([GPT, GEMINI, CLAUDE], async (model) => {
        await ask(world, { model, max_tokens: 2000, system, messages: [FOLLOW_UP] });
        const sent = JSON.stringify(await lastSent(world));
        assert.deepEqual(
          [sent.includes("cch="), sent.includes(JSON.stringify(rules).slice(1, -1))],
          [model === CLAUDE, system !== line],
        );
      });
  },
};

const WEB = { type: "web_search" },
  OWN_FUNCTION = { type: "function", name: "f", parameters: { type: "object" } };
const PDF = "https://a.example/paper.pdf";
const openai = (world, key = KEY) => new OpenAI({ apiKey: key, baseURL: `${world.base}/v1`, maxRetries: 0 });

async function respond(world, body, { stream = true, key } = {}) {
  const { responses } = openai(world, key),
    request = { input: [QUESTION], tools: [WEB], ...body };
  return stream ? responses.stream(request).finalResponse() : responses.create(request);
}

// The SDK's helper for streams keeps only the last chunk's annotations.
async function complete(world, body, stream) {
  const { data, response } = await openai(world)
    .chat.completions.create({ messages: [QUESTION], web_search_options: {}, stream, ...body })
    .withResponse();
  const pieces = stream
    ? (await Array.fromAsync(data)).map(({ choices }) => choices[0].delta)
    : [data.choices[0].message];
  return {
    text: pieces.map(({ content }) => content ?? "").join(""),
    citations: pieces.flatMap(({ annotations }) => annotations ?? []).map(({ url_citation }) => url_citation),
    id: response.headers.get("x-request-id"),
  };
}

const cited = (text, citations) =>
  citations.map(({ url, start_index, end_index }) => [url, [...text].slice(start_index, end_index).join("")]);
const citationsOf = (model) =>
  model === CLAUDE
    ? [["https://a.example/", "It is Bern."]]
    : [
        ["https://a.example/", "I"],
        ["https://b.example/", "I"],
      ];

const openaiTests = {
  "Responses has each search with its sources, and one text with its citations": everyWay(
    [CLAUDE, GEMINI, OLD_GEMINI],
    async (world, model, stream) => {
      const { output, status } = await respond(world, { model }, { stream });
      const { content } = output.findLast(({ type }) => type === "message"),
        sources = ["https://a.example/", "https://b.example/"];
      assert.deepEqual(
        output
          .filter(({ type }) => type === "web_search_call")
          .map(({ status, action }) => [status, action.type, action.query, action.sources.map(({ url }) => url)]),
        model === CLAUDE
          ? [
              ["completed", "search", "lanes", sources],
              ["failed", "search", "tolls", []],
            ]
          : [["completed", "search", "lanes; tolls; lanes", sources]],
      );
      assert.deepEqual(
        [status, content.map(({ text }) => text), cited(content[0].text, content[0].annotations)],
        ["completed", [model === CLAUDE ? "Voilà: It is Bern. Adieu." : "It is Bern."], citationsOf(model)],
      );
    },
  ),

  "a chat completion has the citations, and its receipt the fee": everyWay(
    [CLAUDE, GEMINI, OLD_GEMINI],
    async (world, model, stream) => {
      const before = bill(world).length,
        { text, citations, id } = await complete(world, { model }, stream);
      const line = await eventually(() => bill(world)[before], "the provider's bill"),
        { cost } = await receiptOf(world, id);
      assert.equal(text, model === CLAUDE ? "Grüezi. Voilà: It is Bern. Adieu." : "It is Bern.");
      assert.deepEqual(cited(text, citations), citationsOf(model));
      assert.deepEqual(
        [line.searches > 0, Math.round(cost.total_usd * 1e9), cost.incomplete],
        [true, 1000 * line.input + 2000 * line.output + SEARCH_NUSD * line.searches, false],
      );
    },
  ),

  async "Claude gets every restriction"(world) {
    const place = { city: "Bern", country: "CH" },
      user_location = { type: "approximate", ...place };
    const tools = [{ ...WEB, filters: { allowed_domains: ["a.example"] }, user_location }];
    await respond(world, { model: CLAUDE, tools, max_tool_calls: 3, tool_choice: WEB });
    const sent = await lastSent(world);
    assert.deepEqual(
      [sent.tools, sent.tool_choice],
      [[{ ...TOOL, allowed_domains: ["a.example"], user_location, max_uses: 3 }], { type: "tool", name: "web_search" }],
    );
    for (const [approximate, expected] of [
      [place, { ...TOOL, user_location }],
      [{}, TOOL],
    ]) {
      await complete(world, {
        model: CLAUDE,
        web_search_options: { user_location: { type: "approximate", approximate } },
      });
      assert.deepEqual((await lastSent(world)).tools, [expected]);
    }
  },

  "a request that has no other tool goes to a fallback that searches, or is refused": (world) =>
    checkEach(
      WITHOUT_SEARCH.filter((model) => !model.includes("openai.gpt")),
      async (model) => {
        const refusal = { status: 400, message: /has no web search/ };
        await assert.rejects(respond(world, { model }), refusal);
        if (!model.startsWith("openai_compatible")) await assert.rejects(complete(world, { model }), refusal);
        assert.match((await respond(world, { model, "x-fallback-chain": [CLAUDE] })).output_text, /It is Bern/);
        if (!model.startsWith("mantle")) await respond(world, { model, input: [FOLLOW_UP], tool_choice: "none" });
      },
    ),

  async "an agent's search beside its functions reaches Claude, and is never the cause of a refusal"(world) {
    const offered = async (model, tools, key) => {
      await respond(world, { model, input: [FOLLOW_UP], tools }, { key });
      return /web_search_2|googleSearch/.test(JSON.stringify(await lastSent(world)));
    };
    assert.equal(await offered(CLAUDE, [OWN_FUNCTION, WEB]), true);
    assert.equal(await offered(CLAUDE, [OWN_FUNCTION, WEB], RESERVED_KEY), true);
    assert.equal(await offered(CLAUDE, [OWN_FUNCTION, WEB], STRICT_KEY), false);
    assert.equal(await offered(CLAUDE, [OWN_FUNCTION, { ...WEB, external_web_access: false }]), false);
    assert.equal(await offered(CLAUDE, [{ ...OWN_FUNCTION, name: "web_search" }, WEB]), false);
    for (const model of [GEMINI, WITHOUT_SEARCH[0], WITHOUT_SEARCH[3]])
      assert.equal(await offered(model, [OWN_FUNCTION, WEB]), false, model);
  },

  "a budget reserves for a search that is asked for": (world) =>
    checkEach([CLAUDE, GEMINI], async (model) => {
      await assert.rejects(respond(world, { model }, { key: STRICT_KEY }), /unbounded_reserve_usd/);
      await assert.rejects(respond(world, { model }, { key: SMALL_KEY }), { status: 402 });
      await respond(world, { model }, { key: RESERVED_KEY });
    }),

  "the conversation goes on with any model": everyWay([CLAUDE, GEMINI], async (world, first, stream) => {
    const { output, id } = await respond(world, { model: first }, { stream });
    await checkEach([GPT, GEMINI, CLAUDE], async (model) => {
      for (const body of [
        { input: [QUESTION, ...output, FOLLOW_UP] },
        { input: [FOLLOW_UP], previous_response_id: id },
      ]) {
        assert.equal((await respond(world, { model, ...body })).output_text, "That is all.");
        const sent = JSON.stringify(await lastSent(world));
        assert.match(sent, /It is Bern/);
        assert.doesNotMatch(sent, /ws_/);
      }
    });
  }),

  async "a document's URL reaches each provider that fetches it"(world) {
    const user = (...content) => [{ role: "user", content }];
    const asks = [
      (model) =>
        respond(world, {
          model,
          tools: [],
          input: user({ type: "input_text", text: "Go on." }, { type: "input_file", file_url: PDF }),
        }),
      ...["file_id", "file_data"].map(
        (name) => (model) =>
          complete(
            world,
            {
              model,
              web_search_options: undefined,
              messages: user({ type: "text", text: "Go on." }, { type: "file", file: { [name]: PDF } }),
            },
            true,
          ),
      ),
      (model) =>
        ask(world, {
          model,
          max_tokens: 2000,
          messages: user({ type: "text", text: "Go on." }, { type: "document", source: { type: "url", url: PDF } }),
        }),
    ];
    for (const send of asks) {
      await send(CLAUDE);
      assert.deepEqual((await lastSent(world)).messages[0].content[1], {
        type: "document",
        source: { type: "url", url: PDF },
      });
      await send(GEMINI);
      assert.deepEqual((await lastSent(world)).contents[0].parts[1], {
        fileData: { fileUri: PDF, mimeType: "application/pdf" },
      });
      await assert.rejects(send(WITHOUT_SEARCH[0]), { status: 400, message: /by URL/ });
    }
  },
};

const BEDROCK_KEYS = "access_key_id: AKIDEXAMPLE, secret_access_key: mock-secret, region: eu-west-1";
const modelRow = (id) =>
  `  - { id: "${id}", provider: ${id.split("/")[0]}, upstream_model: "${id.split("/")[1]}", price: { input: 1, cached_input: 1, output: 2, web_search: 0.01 } }\n`;

async function openSimulated(build) {
  const folder = temporaryFolder();
  fs.writeFileSync(`${folder}/script.json`, JSON.stringify(SCRIPT));
  try {
    return await openProviders(
      build,
      { openai: [], gemini: [], vertex: [], anthropic: [], bedrock: [], openai_compatible: [] },
      {
        mockArgs: ["--script", `${folder}/script.json`],
        extraProviders: `  - { name: mantle, kind: bedrock_mantle, base_url: "http://127.0.0.1:MOCK", credentials: [{ ${BEDROCK_KEYS} }] }\n`,
        extraModels: [...SEARCHERS, ...WITHOUT_SEARCH, CLAUDE].map(modelRow).join(""),
        extra: `  - { name: reserved, secret: ${RESERVED_KEY}, budget: { daily_usd: 2, unbounded_reserve_usd: 1 } }
  - { name: small, secret: ${SMALL_KEY}, budget: { daily_usd: 0.9, unbounded_reserve_usd: 1 } }
  - { name: strict, secret: ${STRICT_KEY}, budget: { daily_usd: 2, unbounded_reserve_usd: 0 } }\n`,
      },
    );
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

// What the simulator does not play: the question names the items of the response.
const MANY = Array.from({ length: 3000 }, (_, i) => ({ type: "url", url: `https://a.example/"${i}"` }));
const searchItem = (status, sources) => ({
  id: "ws_1",
  type: "web_search_call",
  status,
  action: { type: "search", query: 'a "b"\n', sources },
});
const ITEMS = { failed: searchItem("failed"), many: searchItem("completed", MANY), broken: searchItem("completed") };

function playItems(text, _, response) {
  const {
      input: [{ content: name }],
      stream,
    } = JSON.parse(text),
    item = ITEMS[name];
  const whole = { id: "resp_1", status: "completed", output: [item], usage: { input_tokens: 9, output_tokens: 9 } };
  if (!stream) return whole;
  const last =
    name === "broken"
      ? { type: "error", code: "server_error", message: "It broke." }
      : { type: "response.completed", response: whole };
  const events = [
    { type: "response.created", response: { id: "resp_1" } },
    { type: "response.output_item.done", item },
    last,
  ];
  response
    .setHeader("content-type", "text/event-stream")
    .end(events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join(""));
  return undefined;
}

const playing = (name) => request(GPT, { messages: [{ role: "user", content: name }] });

const oddTests = {
  "a search that failed is an error, and a long list of sources is whole": everyWay([GPT], async (world, _, stream) => {
    const [call, failed] = (await ask(world, playing("failed"), { stream })).message.content;
    assert.deepEqual(
      [call.input.query, failed.content],
      ['a "b"\n', { type: "web_search_tool_result_error", error_code: "unavailable" }],
    );
    const [, many] = (await ask(world, playing("many"), { stream })).message.content;
    assert.deepEqual(
      many.content.map(({ url }) => url),
      MANY.map(({ url }) => url),
    );
  }),

  async "a search is billed though its stream breaks"(world) {
    const response = await post(world, "/v1/messages", { ...playing("broken"), stream: true });
    assert.match(await response.text(), /event: error/);
    assert.equal(searchesOf(await receiptOf(world, response.headers.get("x-request-id"))), 1);
  },
};

// Google counts the results of all its tools together, and bills all but those of the search.
const OTHER_TOOLS = {
  none: {},
  page: { urlContextMetadata: { urlMetadata: [{ retrievedUrl: "https://a.example/" }] } },
  code: {
    content: { role: "model", parts: [{ executableCode: { language: "PYTHON", code: "1" } }, { text: "Bern." }] },
  },
  files: { groundingMetadata: { webSearchQueries: ["a"], groundingChunks: [{ retrievedContext: { text: "Bern." } }] } },
};

// Image models can search for images too.
const QUERIES = {
  images: { imageSearchQueries: ["a", "", "b", "a"] },
  both: { webSearchQueries: ["a"], imageSearchQueries: ["b", "c"] },
};

function playResults(text, { url }, response) {
  if (url.includes("responses"))
    return { id: "resp_1", status: "completed", output: [ITEMS.broken], usage: { input_tokens: 9, output_tokens: 2 } };
  const asked = JSON.parse(text).contents[0].parts[0].text,
    other = OTHER_TOOLS[asked],
    content = { role: "model", parts: [{ text: "Bern." }] };
  const last = { content, finishReason: "STOP", groundingMetadata: QUERIES[asked] ?? { webSearchQueries: ["a"] } };
  const usageMetadata = {
    promptTokenCount: 9,
    toolUsePromptTokenCount: 4000,
    candidatesTokenCount: 2,
    totalTokenCount: 4011,
  };
  if (!url.includes("stream")) return { candidates: [{ ...last, ...other }], usageMetadata };
  const events = [{ candidates: [{ content, ...other }] }, { candidates: [last], usageMetadata }];
  response
    .setHeader("content-type", "text/event-stream")
    .end(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(""));
  return undefined;
}

const METHODS = ["generateContent", "streamGenerateContent?alt=sse", "streamGenerateContent"];

async function billed(world, method, text, wanted) {
  const response = await post(world, `/v1beta/models/${GEMINI}:${method}`, {
    contents: [{ parts: [{ text }] }],
    tools: [{ googleSearch: {} }],
  });
  assert.match(await response.text(), /"toolUsePromptTokenCount":4000/);
  return (await receiptOf(world, response.headers.get("x-request-id"))).cost.items.find(({ kind }) => kind === wanted)
    ?.quantity;
}

const UNLISTED = "openai/gpt-5.3-codex";

const billTests = {
  async "what Google Search retrieves is free, unless another tool's results are counted with it"(world) {
    for (const method of METHODS)
      for (const other of Object.keys(OTHER_TOOLS))
        assert.equal(await billed(world, method, other, "input"), other === "none" ? 9 : 4009, `${method} ${other}`);
  },

  async "Google's searches for images are billed as those for pages"(world) {
    for (const method of METHODS)
      for (const [asked, searches] of [
        ["images", 2],
        ["both", 3],
      ])
        assert.equal(await billed(world, method, asked, "web_searches"), searches, `${method} ${asked}`);
  },

  async "a search without a rate is free only at a free model, or if the price says so"(world) {
    for (const [model, searches, incomplete] of [
      [UNLISTED, 1, true],
      ["written", 1, true],
      ["free", 0, true],
      ["waived", 0, false],
    ]) {
      const response = await post(world, "/v1/responses", { model, input: "News?", tools: [{ type: "web_search" }] });
      assert.equal(response.status, 200, await response.text());
      const receipt = await receiptOf(world, response.headers.get("x-request-id"));
      assert.deepEqual(
        [searchesOf(receipt), receipt.cost.total_usd > SEARCH_NUSD / 1e9, receipt.cost.incomplete],
        [searches, searches > 0, incomplete],
        model,
      );
    }
  },
};

const BILL_SETTINGS = `models:\n${modelRow(GEMINI)}  - { id: ${UNLISTED}, provider: openai }
  - { id: written, provider: openai, upstream_model: gpt-5.3-codex, price: { input: 1, output: 2 } }
  - { id: free, provider: openai, upstream_model: gpt-5.3-codex, price: { input: 0, output: 0 } }
  - { id: waived, provider: openai, upstream_model: gpt-5.3-codex, price: { input: 1, output: 2, web_search: 0 } }
keys: [{ name: demo, secret: ${KEY} }]
`;

// These models search at each request, and their responses do not say so.
const SEARCH_MODELS = ["openai/gpt-5-search-api", "openai/gpt-4o-mini-search-preview", "written"];

function playChat(text, _, response) {
  const whole = chatAnswer("Bern."),
    { message, ...choice } = whole.choices[0];
  if (!JSON.parse(text).stream) return whole;
  const chunk = { ...whole, object: "chat.completion.chunk", choices: [{ ...choice, delta: message }] };
  response.setHeader("content-type", "text/event-stream").end(`data: ${JSON.stringify(chunk)}\n\ndata: [DONE]\n\n`);
  return undefined;
}

const SEARCH_MODEL_SETTINGS = `models:
${["openai/gpt-4o-mini", ...SEARCH_MODELS.slice(0, 2)].map((id) => `  - { id: ${id}, provider: openai }`).join("\n")}
  - { id: written, provider: openai, upstream_model: gpt-5-search-api, price: { input: 1, output: 2 } }
keys: [{ name: demo, secret: ${KEY} }, { name: small, secret: ${SMALL_KEY}, budget: { daily_usd: 0.025 } }]
`;

const searchModelTests = {
  "each request is billed one search": everyWay(
    [...SEARCH_MODELS, "openai/gpt-4o-mini"],
    async (world, model, stream) => {
      const response = await post(world, "/v1/chat/completions", { model, stream, messages: [QUESTION] });
      assert.equal(response.status, 200, await response.text());
      assert.equal(
        searchesOf(await receiptOf(world, response.headers.get("x-request-id"))),
        SEARCH_MODELS.includes(model) ? 1 : 0,
      );
    },
  ),

  async "a budget serves as many requests as it can pay searches"(world) {
    const chat = () =>
      openai(world, SMALL_KEY).chat.completions.create({
        model: SEARCH_MODELS[0],
        max_tokens: 10,
        messages: [QUESTION],
      });
    await chat();
    await chat();
    await assert.rejects(chat(), /budget/);
  },
};

// Claude pauses a long search for its own clients to go on.
function playPause(text, _, response) {
  const result = { type: "web_search_tool_result", tool_use_id: "srvtoolu_1", content: [] },
    usage = { input_tokens: 9, output_tokens: 9 };
  const call = { type: "server_tool_use", id: "srvtoolu_1", name: "web_search", input: { query: "Bern" } };
  const content = text.includes(FOLLOW_UP.content) ? [call] : [result, { type: "text", text: "So far" }];
  if (!JSON.parse(text).stream) return { id: "msg_1", content, stop_reason: "pause_turn", usage };
  const events = [
    { type: "message_start", message: { id: "msg_1", usage } },
    ...content.flatMap((content_block, index) => [
      { type: "content_block_start", index, content_block },
      { type: "content_block_stop", index },
    ]),
    { type: "message_delta", delta: { stop_reason: "pause_turn" }, usage },
    { type: "message_stop" },
  ];
  response
    .setHeader("content-type", "text/event-stream")
    .end(events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join(""));
  return undefined;
}

const pauseTests = {
  "it is an incomplete response, with or without a result": everyWay([CLAUDE], async (world, model, stream) => {
    for (const question of [QUESTION, FOLLOW_UP]) {
      const answer = await openai(world).responses.create({ model, input: [question], tools: [WEB], stream });
      assert.equal((stream ? (await Array.fromAsync(answer)).at(-1).response : answer).status, "incomplete");
      const chat = await post(world, "/v1/chat/completions", {
        model,
        messages: [question],
        web_search_options: {},
        stream,
      });
      assert.match(await chat.text(), /"finish_reason":"length"/);
    }
  }),
};

// How each says that the organisation has turned Claude's search off.
const TURNED_OFF = {
  anthropic: {
    type: "error",
    error: { type: "invalid_request_error", message: "Web search is not enabled for this organization." },
  },
  vertex: {
    error: {
      code: 400,
      status: "FAILED_PRECONDITION",
      message:
        "Organization Policy constraint constraints/vertexai.allowedPartnerModelFeatures violated for `projects/1` " +
        "attempting to use a disallowed feature web_search for Partner model claude-haiku-4-5.",
    },
  },
};
const TURNED_OFF_SETTINGS = `providers:
  - { name: anthropic, kind: anthropic, base_url: ORIGIN, credentials: [{ api_key: anthropic }] }
  - { name: vertex, kind: vertex, project: p, base_url: ORIGIN, credentials: [{ api_key: vertex }] }
models:
${modelRow(CLAUDE)}${modelRow("vertex/claude-haiku-4-5")}keys: [{ name: demo, secret: ${KEY} }]
`;

const turnedOffTests = {
  "an agent goes on without its optional search, and a request that needs one gets the refusal": (world) =>
    checkEach(Object.keys(TURNED_OFF), async (provider) => {
      const content = [{ type: "text", text: "Hello" }],
        answer = { id: "msg_1", content, stop_reason: "end_turn", usage: { input_tokens: 9, output_tokens: 1 } };
      const searches = ({ body }) => body.tools.some(({ type }) => type === TOOL.type);
      await world.answer((call) => (searches(call) ? [400, TURNED_OFF[provider]] : [200, answer]));
      const ask = (tools) => world.ask("/v1/responses", { model: `${provider}/claude-haiku-4-5`, input: "Go.", tools });
      for (let turn = 0; turn < 2; turn++) {
        const { status, text, headers } = await ask([OWN_FUNCTION, WEB]);
        assert.deepEqual([status, headers["x-gateway-dropped"]], [200, "web_search"], text);
      }
      const { status, error } = await ask([WEB]);
      assert.deepEqual([status, error.message], [400, TURNED_OFF[provider].error.message]);
      assert.deepEqual(world.calls.map(searches), [true, false, false, true]);
    }),
};

export const suites = [
  {
    name: "web search that is turned off",
    open: (build) => openScripted(build, TURNED_OFF_SETTINGS),
    tests: turnedOffTests,
  },
  {
    name: "web search that Claude pauses",
    open: (build) =>
      openWithProvider(build, playPause, `models:\n${modelRow(CLAUDE)}keys: [{ name: demo, secret: ${KEY} }]\n`),
    tests: pauseTests,
  },
  {
    name: "web search, OpenAI's search models",
    open: (build) => openWithProvider(build, playChat, SEARCH_MODEL_SETTINGS),
    tests: searchModelTests,
  },
  {
    name: "web search, the bill",
    open: (build) => openWithProvider(build, playResults, BILL_SETTINGS),
    tests: billTests,
  },
  { name: "web search", open: openSimulated, tests },
  { name: "web search for OpenAI's clients", open: openSimulated, tests: openaiTests },
  {
    name: "web search, odd responses",
    open: (build) =>
      openWithProvider(build, playItems, `models:\n${modelRow(GPT)}keys: [{ name: demo, secret: ${KEY} }]\n`),
    tests: oddTests,
  },
];
