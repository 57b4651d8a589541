// Realtime sessions: what passes, what is billed, and how they end.
import assert from "node:assert/strict";
import OpenAI from "openai";
import { OpenAIRealtimeWebSocket } from "openai/realtime/websocket";
import { OpenAIRealtimeWS } from "openai/realtime/ws";
import { admin } from "../support/admin.mjs";
import { until } from "../support/harness.mjs";
import { openProjects } from "../support/http_project.mjs";
import { PROVIDER_KEY, RESPONSE_USD, connect, newKey, socketSettings } from "../support/sockets.mjs";

const CANCELLED_USD = (10 * 4 + 2 * 16) / 1e6;
const CREATE = { type: "response.create" };
const saying = (text) => ({
  type: "conversation.item.create",
  item: { type: "message", role: "user", content: [{ type: "input_text", text }] },
});
const transcribing = (model) => ({
  type: "session.update",
  session: { type: "realtime", audio: { input: { transcription: { model } } } },
});
const billOf = (receipts) => receipts.map(({ status, cost }) => [status, cost.total_usd]).sort((a, b) => a[0] - b[0]);

async function open(world, fields, model = "voice") {
  const key = await newKey(world, fields),
    socket = await connect(world, `/v1/realtime?model=${model}`, key);
  assert.ok(!socket.status, JSON.stringify(socket.error));
  await socket.until("session.created");
  return { ...key, socket, session: world.realtime.last };
}

function answer(socket, event, type) {
  socket.say(event);
  return socket.until(type);
}

async function spentUsd(world, id) {
  const row = async () =>
    (await admin(world, "GET", "/admin/budgets")).json.data.find((each) => JSON.stringify(each).includes(id));
  return (await until(async () => ((found) => !found.reserved_usd && found)(await row()), "nothing is reserved"))
    .spent_usd;
}

const tests = {
  async "the official SDK talks through OpenAI and Azure, also with its key as a subprotocol"(world) {
    for (const [Socket, model, provider] of [
      [OpenAIRealtimeWS, "voice", "openai"],
      [OpenAIRealtimeWebSocket, "azure-voice", "azure"],
    ]) {
      const { key, receipts } = await newKey(world),
        socket = new Socket({ model }, new OpenAI({ baseURL: `ws://127.0.0.1:${world.port}/v1`, apiKey: key }));
      await socket.emitted("session.created");
      for (const event of [{ type: "session.update", session: { type: "realtime", model } }, saying("Hello."), CREATE])
        socket.send(event);
      assert.equal((await socket.emitted("response.done")).response.status, "completed");
      const [{ api, execution, cost }] = await receipts(1);
      assert.deepEqual(
        [
          api,
          execution.provider,
          execution.tokens.prompt,
          execution.tokens.cached,
          execution.tokens.completion,
          cost.total_usd,
        ],
        ["realtime", provider, 1000, 300, 300, RESPONSE_USD],
      );
      assert.ok(!JSON.stringify(world.realtime.last.headers).includes(key));
      socket.close();
      assert.equal(await world.realtime.last.ended, 1000);
      assert.deepEqual(billOf(await receipts(2)), [
        [101, 0],
        [200, RESPONSE_USD],
      ]);
    }
  },

  async "responses that the provider begins, and transcriptions, are billed apart"(world) {
    const { id, socket, session, receipts } = await open(world, { budget: { daily_usd: 5 } });
    for (const model of ["ear", "fine-ear"]) {
      await answer(socket, transcribing(model), "session.updated");
      socket.say({ type: "input_audio_buffer.append", audio: "A".repeat(2000000) });
      await answer(
        socket,
        { type: "input_audio_buffer.commit" },
        "conversation.item.input_audio_transcription.completed",
      );
    }
    session.respond();
    assert.deepEqual(
      (await socket.until("response.done")).before.map(({ type }) => type),
      ["response.created", "response.output_audio.delta", "response.output_audio_transcript.delta"],
    );
    assert.deepEqual(
      (await receipts(3)).map(({ execution, cost }) => [execution.model, cost.total_usd]),
      [
        ["ear", 0.003],
        ["fine-ear", 0.0004],
        ["voice", RESPONSE_USD],
      ],
    );
    socket.close();
    assert.equal(await spentUsd(world, id), 0.03194);
  },

  async "a spent budget keeps a response from the provider, and closes the session"(world) {
    const { id, key, socket, session } = await open(world, { budget: { daily_usd: 0.5 } });
    await answer(socket, CREATE, "response.done");
    const { status, error } = await answer(socket, { ...CREATE, event_id: "mine" }, "error");
    assert.deepEqual(
      [status, error.code, error.event_id, (await socket.ended).code, await session.ended],
      [402, "budget_exceeded", "mine", 1008, 1000],
    );
    assert.deepEqual([session.got.length, await spentUsd(world, id)], [1, RESPONSE_USD]);
    await admin(world, "PATCH", `/admin/keys/${id}`, { budget: { daily_usd: 0.4 } });
    assert.equal((await connect(world, "/v1/realtime?model=voice", { key })).status, 402);
  },

  async "a response that the provider begins beyond the budget is cancelled, and paid from the reserve"(world) {
    const { id, socket, session, receipts } = await open(world, { budget: { daily_usd: 0.45 } });
    session.holds = true;
    session.respond();
    assert.equal((await socket.until("response.done")).response.status, "cancelled");
    assert.deepEqual([(await socket.next()).error.code, (await socket.ended).code], ["budget_exceeded", 1008]);
    assert.deepEqual(
      [billOf(await receipts(2)), await spentUsd(world, id)],
      [
        [
          [101, CANCELLED_USD],
          [402, 0],
        ],
        CANCELLED_USD,
      ],
    );
  },

  async "under a budget, the output limit that is assumed of a model goes to the provider"(world) {
    const { socket, session } = await open(world, { budget: { daily_usd: 50 } }, "new-voice");
    const update = (more) =>
      answer(socket, { type: "session.update", session: { type: "realtime", ...more } }, "session.updated");
    for (const response of [undefined, null, {}, { max_output_tokens: "inf" }, { max_output_tokens: 9 }])
      await answer(socket, { ...CREATE, response }, "response.done");
    await update();
    await update({ max_output_tokens: 200 });
    await answer(socket, CREATE, "response.done");
    assert.deepEqual(
      session.got.map((event) => (event.response ?? event.session)?.max_output_tokens),
      [4096, 4096, 4096, 4096, 9, 4096, 200, undefined],
    );
    const free = await open(world, {}, "new-voice");
    await answer(free.socket, CREATE, "response.done");
    assert.equal(free.session.got[0].response, undefined);
  },

  async "a response gets the price and the discount of the deployment that serves the session"(world) {
    for (const model of ["cheap-voice", "two-voices"]) {
      const { socket, receipts } = await open(world, {}, model);
      await answer(socket, CREATE, "response.done");
      assert.equal(
        (await receipts(1))[0].cost.total_usd,
        (300 * 4 + 100 * 0.4 + 400 * 32 + 200 * 0.4 + 100 * 16 + 200 * 64) / 2e6,
      );
    }
  },

  async "deployments that differ only in their credential keep their own prices"(world) {
    const { socket, receipts } = await open(world, {}, "two-accounts");
    await answer(socket, CREATE, "response.done");
    assert.equal((await receipts(1))[0].cost.total_usd, RESPONSE_USD);
  },

  // The largest response costs 0.40 USD, and 40 at the spare.
  async "a session reserves for a spare that it can reach, and its responses do not"(world) {
    assert.equal(
      (await connect(world, "/v1/realtime?model=spared", await newKey(world, { budget: { daily_usd: 39 } }))).status,
      402,
    );
    for (const fields of [
      { budget: { daily_usd: 41 } },
      { budget: { daily_usd: 1 }, routing: { blocked_providers: ["azure"] } },
    ]) {
      const { socket } = await open(world, fields, "spared");
      socket.say(CREATE);
      assert.equal((await socket.next()).type, "response.created");
    }
  },

  async "a bound on the model counts its responses"(world) {
    const { socket } = await open(world, { budget: { models: [{ match: "voice", daily_usd: 0.5 }] } });
    await answer(socket, CREATE, "response.done");
    assert.equal((await answer(socket, CREATE, "error")).status, 402);
  },

  async "a revoked key cancels its response, pays for it, and closes"(world) {
    const { id, socket, session, receipts } = await open(world);
    session.holds = true;
    await answer(socket, CREATE, "response.created");
    await admin(world, "DELETE", `/admin/keys/${id}`);
    assert.equal((await socket.until("response.done")).response.status, "cancelled");
    assert.deepEqual([(await socket.next()).error.code, (await socket.ended).code], ["revoked_api_key", 1008]);
    assert.deepEqual(billOf(await receipts(2)), [
      [101, 0],
      [200, CANCELLED_USD],
    ]);
  },

  async "a client that leaves pays what the provider then reports"(world) {
    const { socket, session, receipts } = await open(world);
    session.holds = true;
    await answer(socket, CREATE, "response.created");
    socket.terminate();
    assert.deepEqual(billOf(await receipts(2)), [
      [101, 0],
      [200, CANCELLED_USD],
    ]);
  },

  async "a client that does not read pays what the provider reports too"(world) {
    const { id, socket, session, receipts } = await open(world);
    session.holds = true;
    await answer(socket, CREATE, "response.created");
    socket.pause();
    for (let n = 0; n < 80; n++)
      session.say("conversation.item.retrieved", { item: { content: [{ audio: "A".repeat(100000) }] } });
    session.finish();
    await admin(world, "DELETE", `/admin/keys/${id}`);
    assert.deepEqual(billOf(await receipts(2)), [
      [101, 0],
      [200, RESPONSE_USD],
    ]);
    socket.terminate();
  },

  async "large events keep their order, and end with their session"(world) {
    const { socket, session, receipts } = await open(world),
      audio = { type: "input_audio_buffer.append", audio: "A".repeat(300000) };
    const events = [
      audio,
      { type: "input_audio_buffer.commit" },
      saying("é".repeat(150000)),
      audio,
      { ...CREATE, event_id: "mine", response: { instructions: audio.audio } },
    ];
    socket.send(`{"type":"input_audio_buffer.append","audio":"${audio.audio}","type":"response.create"}`);
    for (const event of events) socket.say(event);
    assert.equal((await socket.next()).error.code, "invalid_json");
    await socket.until("response.done");
    assert.deepEqual(session.got, events);
    for (let n = 0; n < 8; n++) socket.say(audio);
    session.socket.terminate();
    assert.deepEqual(
      [(await socket.ended).code, billOf(await receipts(2))],
      [
        1011,
        [
          [101, 0],
          [200, RESPONSE_USD],
        ],
      ],
    );
  },

  // Events above 2 MiB are framed before they are checked.
  async "a very large event reaches the provider only as its guardrails have left it"(world) {
    const guardrails = { pii_detection_enabled: true, pii_action: "mask", deny_patterns: ["forbidden"] };
    const { socket, session } = await open(world, { guardrails }),
      say = (text) => saying(text + " word".repeat(450000));
    const audio = { type: "input_audio_buffer.append", audio: "A".repeat(2300000) };
    assert.equal((await answer(socket, say("forbidden"), "error")).error.code, "guardrail_blocked");
    for (const text of ["permitted", "I am b@bb.org."]) await answer(socket, say(text), "conversation.item.added");
    socket.say(audio);
    await answer(socket, saying("Done."), "conversation.item.added");
    assert.ok(
      JSON.stringify(session.got) ===
        JSON.stringify([say("permitted"), say("I am <EMAIL_1>."), audio, saying("Done.")]),
    );
  },

  async "a tool that the provider runs needs a key without a budget"(world) {
    const search = { type: "function", name: "search" },
      tools = [search, { type: "mcp", server_label: "docs", server_url: "https://mcp.example" }];
    const { socket, session } = await open(world, { budget: { daily_usd: 5 } });
    for (const event of [
      { type: "session.update", session: { tools } },
      { ...CREATE, response: { tools } },
    ]) {
      socket.say(event);
      assert.equal((await socket.next()).error?.code, "unbounded_input");
    }
    await answer(
      socket,
      { type: "session.update", session: { tools: [search, { name: "untyped" }] } },
      "session.updated",
    );
    assert.equal(session.got.length, 1);
    await answer((await open(world)).socket, { type: "session.update", session: { tools } }, "session.updated");
  },

  async "a provider that breaks off is charged by an estimate"(world) {
    const { socket, session, receipts } = await open(world);
    session.holds = true;
    await answer(socket, CREATE, "response.output_audio_transcript.delta");
    session.socket.terminate();
    assert.deepEqual([(await socket.next()).status, (await socket.ended).code], [502, 1011]);
    const { tokens } = (await receipts(2)).find(({ status }) => status === 200).execution;
    assert.deepEqual([tokens.estimated, tokens.completion], [true, 20 + 4]); // a second of audio, and its transcript
  },

  async "an exact limit keeps the rest of such a response's reservation"(world) {
    const { id, socket, session } = await open(world, { budget: { daily_usd: 100 } }),
      row = async () => (await admin(world, "GET", "/admin/budgets")).json.data.find((each) => each.id === id);
    session.holds = true;
    await answer(socket, CREATE, "response.output_audio_transcript.delta");
    const reservedUsd = (await row()).reserved_usd;
    session.socket.terminate();
    const takenUsd = (await spentUsd(world, id)) + (await row()).unaccounted_usd,
      { unaccounted_usd: heldUsd } = await row();
    assert.ok(heldUsd > 0 && takenUsd <= reservedUsd + 1e-9, `${heldUsd} and ${takenUsd} of ${reservedUsd}`);
  },

  async "a provider that ignores the cancel is not waited for"(world) {
    const { socket, session, receipts } = await open(world);
    session.holds = session.deaf = true;
    await answer(socket, CREATE, "response.created");
    socket.close();
    assert.ok((await receipts(2)).some(({ execution }) => execution.tokens.estimated));
  },

  async "the provider's close reaches the client, and its words about the credential do not"(world) {
    const first = await open(world);
    first.session.socket.close(4321, PROVIDER_KEY);
    assert.deepEqual(
      [await first.socket.ended, await first.session.ended],
      [{ code: 4321, reason: "The provider closed the session." }, 4321],
    );
    const { socket, session } = await open(world);
    session.say("error", {
      error: { code: "invalid_api_key", message: `Incorrect API key provided: ${PROVIDER_KEY}` },
    });
    const event = await socket.next();
    assert.ok(event.status === 502 && !JSON.stringify(event).includes(PROVIDER_KEY));
  },

  async "a response that the provider refuses gives its place back"(world) {
    const { socket, session } = await open(world, { limits: { concurrency: 3 } });
    session.holds = true;
    await answer(socket, CREATE, "response.created");
    for (let n = 0; n < 3; n++)
      assert.equal((await answer(socket, CREATE, "error")).error.code, "conversation_already_has_active_response");
  },

  async "a rate limit refuses one response, and the session goes on"(world) {
    const { socket } = await open(world, { limits: { concurrency: 1 } });
    assert.equal((await answer(socket, CREATE, "error")).status, 429);
    await answer(socket, saying("Hello."), "conversation.item.added");
  },

  async "a session cannot name what its key may not use"(world) {
    const { socket, session } = await open(world, { models: ["voice", "ear", "m"], budget: { daily_usd: 5 } });
    for (const [event, code] of [
      [transcribing("fine-ear"), "model_not_allowed"],
      [transcribing("whisper-2"), "model_not_found"],
      [transcribing("m"), "invalid_value"],
      [transcribing(undefined), "missing_required_parameter"],
      [{ type: "session.update", session: { model: "m" } }, "invalid_value"],
      [{ ...CREATE, response: { prompt: { id: "pmpt_1" } } }, "unbounded_input"],
      [{}, "invalid_json"],
    ])
      assert.equal((await answer(socket, event, "error")).error.code, code);
    socket.send('{"type":"input_audio_buffer.commit","type":"response.create"}');
    assert.deepEqual([(await socket.next()).error.code, session.got], ["invalid_json", []]);
  },

  async "a value keeps its placeholder throughout a session, and shares it with none"(world) {
    const guardrails = { pii_detection_enabled: true, pii_action: "mask" };
    const { socket, session } = await open(world, { guardrails });
    const rows = [
      ["I am ann@example.org.", "I am <EMAIL_1>."],
      ["Ask bob@example.org, not ann@example.org.", "Ask <EMAIL_2>, not <EMAIL_1>."],
      ["It was sent to <EMAIL_2>.", "It was sent to <EMAIL_2>."], // as the client has heard it
      ["DB_PASSWORD=k9-lemon-4471", "DB_PASSWORD=<API_KEY_1>"],
      ["Try k9-lemon-4471 again.", "Try <API_KEY_1> again."],
    ];
    for (const [said] of rows) await answer(socket, saying(said), "conversation.item.added");
    assert.deepEqual(
      session.got,
      rows.map(([, got]) => saying(got)),
    );
    // These outgrow the session's map, which then forgets the oldest values.
    const many = Array.from({ length: 3000 }, (_, n) => `user${n}@example.org`);
    for (const said of [many.join(" "), "I am new@example.org."])
      await answer(socket, saying(said), "conversation.item.added");
    const names = JSON.stringify(session.got.slice(rows.length)).match(/<EMAIL_\d+>/g);
    assert.equal(new Set([...names, "<EMAIL_1>", "<EMAIL_2>"]).size, many.length + 3);
    await answer(socket, { ...CREATE, response: { conversation: "none" } }, "response.done");
  },

  async "guardrails see the text of events"(world) {
    const guardrails = {
      pii_detection_enabled: true,
      pii_action: "mask",
      deny_patterns: ["forbidden"],
      allowed_tools: ["search"],
    };
    const { socket, session } = await open(world, { guardrails }),
      padding = " word".repeat(60000);
    await answer(
      socket,
      { type: "session.update", session: { instructions: "Write to ann@example.org." } },
      "session.updated",
    );
    await answer(socket, saying(`I am bob@example.org.${padding}`), "conversation.item.added");
    assert.deepEqual(
      [session.got[0].session.instructions, session.got[1]],
      ["Write to <EMAIL_1>.", saying(`I am <EMAIL_2>.${padding}`)],
    );
    for (const event of [
      saying("The forbidden word"),
      { ...CREATE, response: { instructions: "Say what is forbidden" } },
      { type: "new.event", text: "forbidden" },
      { type: "session.update", session: { tools: [{ type: "function", name: "shell" }] } },
    ])
      assert.equal((await answer(socket, event, "error")).error.code, "guardrail_blocked");
    assert.equal(session.got.length, 2);
    const item = { type: "message", role: "user", content: [{ type: "input_audio", audio: "AAAforbidden" }] };
    assert.deepEqual(
      (await answer(socket, { type: "conversation.item.create", item }, "conversation.item.added")).item,
      item,
    );
  },

  async "a handshake is refused, or tries the next deployment"(world) {
    for (const [query, fields, code] of [
      ["", {}, "missing_required_parameter"],
      ["model=none", {}, "model_not_found"],
      ["call_id=1", {}, "unsupported_feature"],
      ["model=ear", {}, "unsupported_feature"],
      ["model=missing", {}, "upstream_error"],
      ["model=voice", { models: ["m"] }, "model_not_allowed"],
      ["model=voice", { scopes: ["chat"] }, "scope_missing"],
      ["model=voice", { guardrails: { pii_responses: true } }, "guardrail_unsupported"],
    ])
      assert.equal(
        (await connect(world, `/v1/realtime?${query}`, await newKey(world, fields))).error?.code,
        code,
        query,
      );
    world.realtime.refusals = 1;
    const { socket, receipts } = await open(world, {}, "rescued");
    socket.close();
    assert.deepEqual(
      (await receipts(1))[0].fallback.attempts.map(({ status }) => status),
      [503],
    );
  },
};

async function settings(world) {
  const { providers, models } = await socketSettings(world);
  providers.push({ ...providers.find(({ name }) => name === "openai"), name: "cheap", discount_percent: 50 });
  providers.push({
    ...providers.find(({ name }) => name === "openai"),
    name: "accounts",
    credentials: ["a", "b"].map((name) => ({ name, api_key: PROVIDER_KEY })),
  });
  const voice = { ...models.find(({ id }) => id === "voice"), provider: undefined };
  const spare = { weight: 0, price: { input: 400, output: 1600, audio_input: 3200, audio_output: 6400 } };
  models.push(
    { ...voice, id: "spared", deployments: [{ provider: "openai" }, { provider: "azure", ...spare }] },
    {
      ...voice,
      id: "two-accounts",
      deployments: [
        { provider: "accounts", credential: "a", ...spare },
        { provider: "accounts", credential: "b" },
      ],
    },
  );
  models.push(
    {
      id: "new-voice",
      provider: "openai",
      upstream_model: "gpt-realtime",
      catalog_provider: "mistral",
      price: { input: 4, output: 16 },
    },
    {
      id: "two-voices",
      deployments: [
        { provider: "cheap", upstream_model: "gpt-realtime-mini", weight: 0 },
        { provider: "cheap", upstream_model: "gpt-realtime" },
      ],
    },
    {
      id: "cheap-voice",
      upstream_model: "gpt-realtime",
      deployments: [{ provider: "cheap" }, { provider: "openai", weight: 0 }],
    },
  );
  return Object.assign(world.settings, { reservations: "worst_case" });
}

export const suites = [{ name: "realtime", open: (build) => openProjects(build, settings), tests }];
