// A stored conversation as a chat in every client API, and a run as its turns.
import assert from "node:assert/strict";
import { KEY, eventually, openWorld, post, startMock } from "../support/harness.mjs";
import { admin, browserSuite, nusd } from "./browser.mjs";

const RULES = "Be brief.",
  QUESTION = "Is it raining?\n<img src=x onerror=alert(1)>",
  RESULT = "Rain\nand wind";
const INPUT = { city: "Oslo", note: "two\nlines" },
  ARGUMENTS = JSON.stringify(INPUT);
const TOOL = { name: "get_weather", parameters: { type: "object", properties: { city: { type: "string" } } } };

// The second turn of a loop with a tool, as each API writes it.
const TURNS = {
  chat: (stream) => [
    "/v1/chat/completions",
    {
      model: "agent",
      stream,
      tools: [{ type: "function", function: TOOL }],
      messages: [
        { role: "system", content: RULES },
        { role: "user", content: QUESTION },
        {
          role: "assistant",
          content: null,
          tool_calls: [{ id: "call_1", type: "function", function: { name: TOOL.name, arguments: ARGUMENTS } }],
        },
        { role: "tool", tool_call_id: "call_1", content: RESULT },
        { role: "user", content: "And tomorrow?" },
      ],
    },
  ],
  messages: (stream) => [
    "/v1/messages",
    {
      model: "agent",
      stream,
      max_tokens: 200,
      system: [{ type: "text", text: RULES }],
      tools: [{ name: TOOL.name, input_schema: TOOL.parameters }],
      messages: [
        { role: "user", content: QUESTION },
        { role: "assistant", content: [{ type: "tool_use", id: "call_1", name: TOOL.name, input: INPUT }] },
        {
          role: "user",
          content: [
            { type: "tool_result", tool_use_id: "call_1", content: [{ type: "text", text: RESULT }] },
            { type: "text", text: "And tomorrow?" },
          ],
        },
      ],
    },
  ],
  responses: (stream) => [
    "/v1/responses",
    {
      model: "agent",
      stream,
      store: false,
      instructions: RULES,
      tools: [{ type: "function", ...TOOL }],
      input: [
        { role: "user", content: [{ type: "input_text", text: QUESTION }] },
        { type: "function_call", call_id: "call_1", name: TOOL.name, arguments: ARGUMENTS },
        { type: "function_call_output", call_id: "call_1", output: RESULT },
        { type: "message", role: "user", content: "And tomorrow?" },
      ],
    },
  ],
  gemini: (stream) => [
    `/v1beta/models/agent:${stream ? "streamGenerateContent?alt=sse" : "generateContent"}`,
    {
      systemInstruction: { parts: [{ text: RULES }] },
      tools: [{ functionDeclarations: [TOOL] }],
      contents: [
        { role: "user", parts: [{ text: QUESTION }] },
        { role: "model", parts: [{ functionCall: { name: TOOL.name, args: INPUT } }] },
        { role: "user", parts: [{ functionResponse: { name: TOOL.name, response: { output: "Rain" } } }] },
        { role: "user", parts: [{ text: "And tomorrow?" }] },
      ],
    },
  ],
};

async function open(build) {
  const extraModels = `  - { id: test/agent, aliases: [agent], provider: mock, upstream_model: mock-tool-parallel, price: { input: 2, output: 8 } }
  - { id: test/refusing, provider: mock, upstream_model: mock-status-400, price: { input: 2, output: 8 } }
  - { id: test/claude, provider: claude, upstream_model: claude-sonnet-4-5 }\n`;
  const extra = `  - { name: unstored, secret: unstored-key-for-tests-0123456789, workspace: other }
workspaces: [{ id: default, retention: { store_prompts: true, store_responses: true } }, { id: other }]\n`;
  const claude = await startMock(build, 0, ["--prompt-cache-seconds", "3600"]);
  const extraProviders = `  - { name: claude, kind: anthropic, base_url: "${claude.base}", credentials: [{ name: primary, api_key: upstream-secret }] }\n`;
  const world = await openWorld(build, { extraProviders, extraModels, extra });
  return { ...world, close: () => world.close().finally(claude.stop) };
}

// Returns the call's id and what its client got, once its content is stored.
async function call(world, target, body, options) {
  const response = await post(world, target, body, options),
    id = response.headers.get("x-request-id"),
    text = await response.text();
  await eventually(
    () => admin(world, "GET", `receipts/${id}${options?.key ? "" : "/content"}`).catch(() => null),
    "the content is stored",
  );
  return { id, text };
}

async function show(tab, id) {
  await tab.open(`receipts?id=${id}`, tab.page.url().includes("/ui/") ? null : undefined);
  await tab.click("Load stored content");
}

// Each message as its title, and then its texts and the titles of its parts.
const messages = (tab) =>
  tab.top
    .locator("li.message")
    .evaluateAll((all) =>
      all.map((each) => [...each.querySelectorAll("small, p, b, pre")].map((part) => part.textContent)),
    );

const tests = {
  async "the messages, tool calls and response are the same in every API, streamed or not"(tab, world) {
    const {
      choices: [{ message }],
    } = JSON.parse((await call(world, ...TURNS.chat(false))).text);
    const shown = ({ function: tool }) => [
      `Calls ${tool.name}`,
      Object.entries(JSON.parse(tool.arguments))
        .map((pair) => pair.join(": "))
        .join("\n"),
    ];
    assert.equal(message.tool_calls.length, 2);
    for (const [api, turn] of Object.entries(TURNS))
      for (const stream of [false, true]) {
        await show(tab, (await call(world, ...turn(stream))).id);
        assert.deepEqual(
          await messages(tab),
          [
            ["System", RULES],
            ["User", QUESTION],
            ["Assistant", "Calls get_weather", "city: Oslo\nnote:\ntwo\nlines"],
            ["Tool", "Result of get_weather", api === "gemini" ? '{\n  "output": "Rain"\n}' : RESULT],
            ["User", "And tomorrow?"],
            ["Response", ...(message.content ? [message.content] : []), ...message.tool_calls.flatMap(shown)],
          ],
          `${api}, stream: ${stream}`,
        );
      }
    await tab.inspect("conversation");
  },

  async "a long history is folded, an image is not spelled out, and a malformed request is still shown"(tab, world) {
    const image = { type: "image_url", image_url: { url: `data:image/png;base64,${"A".repeat(5000)}` } };
    const history = Array.from({ length: 20 }, (_, n) => ({
      role: n % 2 ? "assistant" : "user",
      content: `Message ${n}`,
    }));
    await show(
      tab,
      (
        await call(world, "/v1/chat/completions", {
          model: "test/mock",
          messages: [...history, { role: "user", content: [image] }],
        })
      ).id,
    );
    assert.deepEqual((await messages(tab)).slice(0, 2), [
      ["User", "Message 0"],
      ["Assistant", "Message 15"],
    ]);
    assert.ok(!(await tab.card("Conversation").textContent()).includes("A".repeat(100)));
    await tab.click("Show 14 earlier messages");
    assert.equal((await messages(tab)).length, 22);
    await show(
      tab,
      (
        await call(world, "/v1/chat/completions", {
          model: "test/mock",
          messages: [7, null, [], { role: "constructor", content: { a: 1 }, tool_calls: [null] }],
        })
      ).id,
    );
    assert.match((await messages(tab)).flat().join(" "), /User 7 .*"a": 1/s);
    const order = {
      id: "call_1",
      type: "function",
      function: { name: "refund", arguments: '{"order":12345678901234567891}' },
    };
    await show(
      tab,
      (
        await call(world, "/v1/chat/completions", {
          model: "test/mock",
          messages: [{ role: "assistant", tool_calls: [order] }],
        })
      ).id,
    );
    assert.deepEqual((await messages(tab))[0], ["Assistant", "Calls refund", "order: 12345678901234567891"]);
  },

  async "a failed call shows what the provider said, or that it is not stored"(tab, world) {
    const refused = [
      "/v1/chat/completions",
      { model: "test/refusing", messages: [{ role: "user", content: "Hello" }] },
    ];
    const { id, text } = await call(world, ...refused);
    await show(tab, id);
    await tab.sees(`The provider said: ${JSON.parse(text).error.message}`);
    await tab.inspect("conversation-refused");
    tab.expectFailure("404.*/content");
    await tab.open(
      `receipts?id=${(await call(world, ...refused, { key: "unstored-key-for-tests-0123456789" })).id}`,
      null,
    );
    await tab.sees("The workspace stores no prompts or responses");
    assert.equal(await tab.top.locator("button.primary").count(), 0);
    await tab.click("Load stored content");
    await tab.sees("The provider's own message, the prompt and the response of this call are not stored.");
  },

  async "a run shows each turn's cost and cached share, and a miss shows there, in its receipt, in Cost and to the holder"(
    tab,
    world,
  ) {
    const history = [],
      usages = [];
    for (let turn = 0; turn < 4; turn++) {
      history.push({ role: "user", content: `File ${turn}: ${"toll roads ".repeat(1500)}` });
      const body = { model: "test/claude", max_tokens: 50, cache_control: { type: "ephemeral" }, messages: history };
      const { content, usage } = JSON.parse(
        (await call(world, "/v1/messages", body, { key: KEY, headers: { "x-gateway-run": "task" } })).text,
      );
      history.push({ role: "assistant", content });
      usages.push({
        ...usage,
        prompt: usage.input_tokens + usage.cache_creation_input_tokens + usage.cache_read_input_tokens,
      });
    }
    const share = (cached, prompt) =>
      (cached / prompt).toLocaleString("en-US", { style: "percent", maximumFractionDigits: 1 });
    const total = (name) => usages.reduce((sum, usage) => sum + usage[name], 0);
    // Sonnet's list prices, in nano-USD a token.
    const cost = (usage) =>
      BigInt(
        3000 * usage.input_tokens +
          3750 * usage.cache_creation_input_tokens +
          300 * usage.cache_read_input_tokens +
          15000 * usage.output_tokens,
      );
    assert.ok(usages[3].cache_read_input_tokens > 0);
    await tab.open("runs?run=task");
    assert.deepEqual(
      (await tab.table("Calls")).map((row) => [row.Call.match(/Turn \d/)[0], row["From the cache"], nusd(row.Cost)]),
      usages.map((usage, at) => [`Turn ${at + 1}`, share(usage.cache_read_input_tokens, usage.prompt), cost(usage)]),
    );
    assert.deepEqual(
      [await tab.fact("Turns"), await tab.fact("From the cache")],
      ["4", share(total("cache_read_input_tokens"), total("prompt"))],
    );
    assert.equal(await tab.top.locator(".notice, [data-title=Miss]").count(), 0);

    history.push({ role: "user", content: "Go on." });
    const changed = {
      model: "test/claude",
      max_tokens: 50,
      cache_control: { type: "ephemeral" },
      tools: [{ name: "Read", input_schema: { type: "object" } }],
      messages: history,
    };
    const { id, text } = await call(world, "/v1/messages", changed, { key: KEY, headers: { "x-gateway-run": "task" } }),
      { usage } = JSON.parse(text);
    usages.push({
      ...usage,
      prompt: usage.input_tokens + usage.cache_creation_input_tokens + usage.cache_read_input_tokens,
    });
    const lost = BigInt((3750 - 300) * (usages[3].cache_read_input_tokens + usages[3].cache_creation_input_tokens));
    const missOf = ({ Miss }) => (Miss === "–" ? undefined : nusd(Miss.match(/^The tools changed(\S+) more$/)[1]));
    await tab.press("r");
    assert.deepEqual(
      [(await tab.table("Calls")).map(missOf), nusd(await tab.top.locator(".notice .money").getAttribute("title"))],
      [[...Array(4), lost], lost],
    );
    await tab.inspect("run-turns");

    await tab.open(`receipts?id=${id}`, null);
    const lines = (await tab.table("What was billed")).map((row) => [
      row.Item,
      Number(row.Quantity.replace(",", "")),
      row.Rate,
      nusd(row.Cost),
    ]);
    const billed = [
      ["Input", usage.input_tokens, "$3.00", 3000],
      ["Written to the prompt cache", usage.cache_creation_input_tokens, "$3.75", 3750],
      ["Output", usage.output_tokens, "$15.00", 15000],
    ];
    assert.deepEqual(lines, [
      ...billed
        .filter(([, tokens]) => tokens)
        .map(([item, tokens, rate, each]) => [item, tokens, rate, BigInt(tokens * each)]),
      ["Total", NaN, "–", cost(usage)],
    ]);
    await tab.inspect("receipt-billed");

    const cached = share(total("cache_read_input_tokens"), total("prompt"));
    await tab.open("cost?by=agent&run=task", null);
    assert.deepEqual(
      (await tab.table("Breakdown")).map((row) => [row.Agent, row.Cached]),
      [["node", cached]],
    );
    assert.deepEqual(
      (await tab.table("Prompt cache misses")).map((row) => [row.Team, row.Reason, row.Turns, nusd(row["Extra cost"])]),
      [["No team", "The tools changed", "1", lost]],
    );
    await tab.top.getByRole("link", { name: "The tools changed" }).click();
    await tab.sees("1 in all");

    await tab.open("me", null);
    await tab.submit({ "Virtual key": KEY }, "Show");
    await tab.sees("Your prompts and responses are stored for 90 days");
    assert.deepEqual(
      (await tab.table("Runs")).map((row) => [row.Run, row.Agent, row.Calls, row.Cached, nusd(row["Lost to misses"])]),
      [["task", "node", "5", cached, lost]],
    );
    await tab.top.getByRole("link", { name: "task" }).click();
    await tab.idle();
    assert.deepEqual((await tab.table("Requests")).map(missOf), [lost, ...Array(4)]);
    await tab.inspect("me-runs");
  },
};

export const suites = [browserSuite("conversations", open, tests)];
