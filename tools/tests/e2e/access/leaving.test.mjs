// Whatever a caller sends on to a provider has passed its guardrails, its model lists and the check of whose objects it names.
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import OpenAI from "openai";
import { admin } from "../support/admin.mjs";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { batchClients, fileOf, line, refuses, request, secretOf } from "../support/batch_world.mjs";
import { send } from "../support/client.mjs";
import { openProjects } from "../support/http_project.mjs";
import { startIssuer } from "../support/issuers.mjs";
import { MODEL_ROUTES, answerModelRoute } from "../support/model_routes.mjs";
import { PROVIDER_KEY, connect, startRealtimeProvider } from "../support/sockets.mjs";

const MAIL = "ann@example.org",
  BUCKET = "gs://bucket/a";
const BLOCK = { pii_detection_enabled: true, pii_action: "block" };
const KEYS = {
  plain: {},
  staff: {},
  narrow: { models: ["stored", "voice", "ear"] },
  blocks: { guardrails: BLOCK },
  redacts: { guardrails: { ...BLOCK, pii_action: "redact" } },
  screens: { guardrails: { pii_responses: true } },
  once: { limits: { rpd: 1 } },
  twice: { limits: { rpd: 2 } },
  thrice: { limits: { rpd: 3 } },
};
const keysOf = (keys) => Object.entries(keys).map(([name, more]) => ({ name, secret: secretOf(name), ...more }));
const SECOND_WORKSPACE = { workspaces: [{ id: "other" }], keys: keysOf({ ...KEYS, stranger: { workspace: "other" } }) };

// The routes with a body that MODEL_ROUTES lacks, and why the walk may leave each out.
const NOT_WALKED = [
  [/^\/v1\/(files|batches|messages\/batches)/, "has tests of its own below"],
  [/^\/v1\/conversations/, "is stored here, and leaves as a part of a request for a response"],
  [/^\/(api|mcp)\//, "is a project's"],
  [/^\/(v1\/me\/(keys$|device-codes\/)|oauth\/)/, "makes or ends a key here, and sends nothing on"],
  [/^\/(openai|v1beta|v1\/models|v1\/publishers|v1\/projects|v1beta1)\//, "is another path of a route that is walked"],
];

const client = (world, apiKey) => new OpenAI({ apiKey, baseURL: `http://127.0.0.1:${world.port}/v1`, maxRetries: 0 });
const upload = (openai, lines) => openai.files.create({ file: fileOf(lines), purpose: "batch" });
const uploadNote = async (openai) =>
  (await openai.files.create({ file: new File(["A note."], "note.txt"), purpose: "user_data" })).id;
const create = (openai, { id }, more) =>
  openai.batches.create({ input_file_id: id, endpoint: "/v1/chat/completions", completion_window: "24h", ...more });
const stored = (more) => line("a", { model: "stored", ...more });
const naming = (file_id) => ({ messages: [{ role: "user", content: [{ type: "file", file: { file_id } }] }] });
const item = (part) => ({ type: "conversation.item.create", item: { type: "message", role: "user", content: [part] } });
const field = (name, value) => `--b\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n${value}\r\n`;
const post = (world, key, [path, body, type = "application/json"]) =>
  send(world, "POST", path, { key, body, headers: { "content-type": type } });

// Each route's request, with a member that no API defines. Gemini's embeddings are written anew, so theirs does not leave.
const routesWith = (name, value) =>
  MODEL_ROUTES.filter(([path]) => !path.endsWith(":embedContent")).map(([path, body, type]) => [
    path,
    type.includes("json")
      ? JSON.stringify({ ...JSON.parse(body), novel: [{ [name]: value }] })
      : field(`novel[0][${name}]`, value) + body,
    type,
  ]);

async function expectEverywhere(world, key, routes, status, words = "") {
  world.a.seen = [];
  const wrong = [];
  for (const route of routes) {
    const answer = await post(world, key, route);
    if (answer.status !== status || !answer.body.includes(words)) wrong.push(`${route[0]}: ${answer.status}`);
  }
  assert.deepEqual(wrong, []);
  assert.equal(world.a.seen.length, status === 200 ? routes.length : 0);
}

// Resolves with the code of the gateway's error for each event, or with the event as the provider got it.
async function sendEvents(world, key, events) {
  const socket = await connect(world, "/v1/realtime?model=voice", { key }),
    outcomes = [];
  await socket.until("session.created");
  const { got } = world.realtime.last;
  for (const event of events) {
    const before = got.length,
      errors = [];
    socket.say(event);
    socket.say({ type: "input_audio_buffer.commit" });
    for (let next; (next = await socket.next()).type !== "input_audio_buffer.committed";)
      if (next.type === "error") errors.push(next.error.code);
    outcomes.push(got.length - before > 1 ? got[before] : errors[0]);
  }
  socket.close();
  return outcomes;
}

const tests = {
  async "the walk has every route that takes a body"(world) {
    const { paths } = (await send(world, "GET", "/openapi.json")).json;
    const missing = Object.keys(paths).filter(
      (path) =>
        paths[path].post?.requestBody &&
        !path.startsWith("/admin/") &&
        !MODEL_ROUTES.some(([walked]) => walked === path) &&
        !NOT_WALKED.some(([pattern]) => pattern.test(path)),
    );
    assert.deepEqual(missing, []);
  },

  async "no route passes a person's file for anybody else, although the workspace has the credential to itself"(world) {
    const id = await uploadNote(client(world, world.ada));
    for (const key of [world.bob, secretOf("plain")])
      await expectEverywhere(world, key, routesWith("file_id", id), 403, "another workspace or person");
    await expectEverywhere(world, world.bob, routesWith("file_id", "file-made-at-the-provider"), 200);
    await refuses(upload(client(world, world.bob), [stored(naming(id))]), 403, /Line 1: .*another workspace or person/);
    await refuses(
      world
        .anthropic("plain")
        .messages.batches.create({ requests: [request("a", { model: "stored-claude", ...naming(id) })] }),
      403,
      /another workspace or person/,
    );
    assert.deepEqual(await sendEvents(world, world.bob, [item({ type: "input_file", file_id: id })]), [
      "shared_credential",
    ]);
    const socket = await connect(world, "/v1/responses", { key: world.bob });
    socket.say({
      type: "response.create",
      model: "gpt",
      input: [{ role: "user", content: [{ type: "input_file", file_id: id }] }],
    });
    assert.equal((await socket.next()).error?.code, "shared_credential");
    socket.close();
  },

  async "a file that is not the caller's is found at every place among the caller's own"(world) {
    const foreign = await uploadNote(client(world, world.ada)),
      own = [await uploadNote(client(world, world.bob)), await uploadNote(client(world, world.bob))];
    const ask = (ids) =>
      post(world, world.bob, [
        "/v1/chat/completions",
        JSON.stringify({ model: "stored", messages: ids.flatMap((id) => naming(id).messages) }),
      ]);
    async function expectRefusedAtEveryPlace(id, words) {
      const before = world.batches.chats.length;
      for (let place = 0; place <= own.length; place++) {
        const { status, body } = await ask(own.toSpliced(place, 0, id));
        assert.deepEqual(
          [place, status, body.includes(words), world.batches.chats.length],
          [place, 403, true, before],
          `${body}`,
        );
      }
      assert.equal((await ask(own)).status, 200);
    }
    await expectRefusedAtEveryPlace(foreign, "another workspace or person");
    await world.reload(SECOND_WORKSPACE);
    await expectRefusedAtEveryPlace("file-made-at-the-provider", "other workspaces use too");
  },

  async "the cache does not give one person what another has asked of a file"(world) {
    const ask = (key, id) =>
      post(world, key, ["/v1/chat/completions", JSON.stringify({ model: "stored", temperature: 0, ...naming(id) })]);
    await world.reload({ cache: { cache_enabled: true } });
    const id = await uploadNote(client(world, world.ada)),
      before = world.batches.chats.length;
    assert.deepEqual(
      [(await ask(world.ada, id)).status, (await ask(world.ada, id)).status, world.batches.chats.length - before],
      [200, 200, 1],
    );
    assert.deepEqual([(await ask(world.bob, id)).status, (await ask(secretOf("plain"), id)).status], [403, 403]);
  },

  async "a file cannot hide behind many others, or in a form that is passed on as it comes"(world) {
    const id = await uploadNote(client(world, world.ada)),
      others = (count) => Array.from({ length: count }, (_, at) => `file-${at}`);
    const ask = async (file_ids) =>
      (
        await post(world, world.bob, [
          "/v1/responses",
          JSON.stringify({
            model: "gpt",
            input: "a",
            tools: [{ type: "code_interpreter", container: { type: "auto", file_ids } }],
          }),
        ])
      ).code;
    assert.deepEqual(
      [await ask(others(1024)), await ask([...others(1023), id]), await ask([...others(1024), id])],
      [undefined, "shared_credential", "too_many_files"],
    );
    const [path, form, type] = MODEL_ROUTES.find(([each]) => each.endsWith("/transcriptions")),
      large = form.replace("RIFF", "R".repeat(2000000));
    world.a.seen = [];
    assert.equal((await post(world, world.bob, [path, field("file_id", id) + large, type])).code, "shared_credential");
    assert.notEqual(
      (await post(world, world.bob, [path, large.replace("--b--", `${field("file_id", id)}--b--`), type])).status,
      200,
    );
    assert.equal(
      (await post(world, world.bob, [path, field("x-routing-hints", JSON.stringify({ file_id: id })) + large, type]))
        .status,
      200,
    );
    assert.ok(!world.a.seen.some(({ text }) => text?.includes(id)));
  },

  async "a look-up of many files is admitted first, and counts once"(world) {
    const id = await uploadNote(client(world, world.ada)),
      many = Array.from({ length: 100 }, (_, at) => `file-${at}`);
    const ask = async (name, file_ids) =>
      (
        await post(world, secretOf(name), [
          "/v1/responses",
          JSON.stringify({
            model: "gpt",
            input: "a",
            tools: [{ type: "code_interpreter", container: { type: "auto", file_ids } }],
          }),
        ])
      ).status;
    assert.deepEqual([await ask("once", [...many, id]), await ask("once", [...many, id])], [403, 429]);
    assert.deepEqual([await ask("twice", many), await ask("twice", many), await ask("twice", many)], [200, 200, 429]);
    const codes = await sendEvents(
      world,
      secretOf("thrice"),
      Array(4).fill(item({ type: "input_file", file_ids: [...many, id] })),
    );
    assert.deepEqual([codes[0], codes[3]], ["shared_credential", "rate_limit_exceeded"]);
  },

  async "no route passes a bucket or a stored object at a shared credential, and each passes their mention"(world) {
    await world.reload(SECOND_WORKSPACE);
    const key = secretOf("plain");
    for (const [name, value] of [
      ["image_url", BUCKET],
      ["file_id", "file-1"],
      ["outputUriPrefix", BUCKET],
    ])
      await expectEverywhere(world, key, routesWith(name, value), 403, "other workspaces use too");
    await expectEverywhere(world, key, routesWith("note", `file_id ${BUCKET}`), 200);
    await expectEverywhere(
      world,
      key,
      [
        [
          "/v1/responses",
          {
            model: "gpt",
            input: "a",
            instructions: [{ role: "user", content: [{ type: "input_file", file_id: "file-1" }] }],
          },
        ],
        [
          "/v1/images/edits",
          { model: "gpt", prompt: "a", images: [{ image_url: "https://a.invalid/a" }], image: { file_id: "file-1" } },
        ],
        ["/v1/moderations", { model: "gpt", input: [{ type: "image_url", image_url: { url: BUCKET } }] }],
        [
          "/v1beta/models/gemini:generateContent",
          { contents: [{ parts: [{ text: "a" }] }], output_config: { output_uri_prefix: BUCKET } },
        ],
      ].map(([path, body]) => [path, JSON.stringify(body)]),
      403,
      "other workspaces use too",
    );
    const file = await upload(world.openai("plain"), [stored()]);
    for (const more of [
      { input_blob: "https://a.invalid/in.jsonl" },
      { output_folder: { url: "https://a.invalid/out" } },
    ])
      await refuses(create(world.openai("plain"), file, more), 403, /shared_credential/);
    await create(world.openai("plain"), file, { metadata: { file_id: "file-1" } });
  },

  async "realtime events meet the same search, and may name their session's own items"(world) {
    await world.reload(SECOND_WORKSPACE);
    const refused = [
      item({ type: "input_file", file_id: "file-1" }),
      item({ type: "input_image", image_url: BUCKET }),
      { type: "session.update", session: { tools: [{ type: "file_search", vector_store_ids: ["vs_1"] }] } },
      { type: "session.update", session: { prompt: { id: "pmpt_1" } } },
      { type: "input_audio_buffer.append", audio: "AAAA", file_id: "file-1" },
      { ...item({ type: "input_text", text: "word ".repeat(60000) }), file_id: "file-1" },
    ];
    const own = {
      type: "response.create",
      event_id: "a",
      response: { conversation: "none", input: [{ type: "item_reference", id: "item_1" }] },
    };
    assert.deepEqual(await sendEvents(world, secretOf("plain"), [...refused, own]), [
      ...refused.map(() => "shared_credential"),
      own,
    ]);
  },

  async "a transcription's model is checked in both spellings"(world) {
    const update = (session) => ({ type: "session.update", session }),
      newer = (model) => ({ audio: { input: { transcription: { model } } } });
    const older = { input_audio_transcription: { model: "fine-ear" } };
    assert.deepEqual(
      await sendEvents(world, secretOf("narrow"), [
        update(newer("fine-ear")),
        update(older),
        update({ ...newer("ear"), ...older }),
      ]),
      ["model_not_allowed", "model_not_allowed", "invalid_value"],
    );
  },

  async "guardrails see every member of every route and event"(world) {
    await expectEverywhere(world, secretOf("blocks"), routesWith("note", MAIL), 422, "email");
    const events = (text) => [
      { type: "input_audio_buffer.append", audio: "AAAA", note: text },
      { type: "input_audio_buffer.append", audio: text },
      { type: "input_audio_buffer.clear", audio: text },
      { type: "response.cancel", response_id: text },
      { type: "conversation.item.delete", item_id: text },
      { type: "conversation.item.truncate", item_id: "item_1", audio_end_ms: text },
      { ...item({ type: "input_text", text: "Hello." }), previous_item_id: text },
      { note: [text], type: "session.update", session: {} },
      { type: "session.update", session: { instructions: text }, event_id: text },
      { type: "response.create", event_id: text },
    ];
    assert.deepEqual(
      await sendEvents(world, secretOf("blocks"), events(MAIL)),
      events().map(() => "guardrail_blocked"),
    );
    assert.deepEqual(await sendEvents(world, secretOf("redacts"), events(MAIL)), events("[REDACTED_EMAIL]"));
    assert.deepEqual(await sendEvents(world, secretOf("blocks"), events("a b")), events("a b"));
    const file = await upload(world.openai("blocks"), [stored()]);
    await refuses(create(world.openai("blocks"), file, { metadata: { for: MAIL } }), 422, /email/);
    assert.deepEqual((await create(world.openai("redacts"), file, { metadata: { for: MAIL } })).metadata, {
      for: "[REDACTED_EMAIL]",
    });
  },

  async "a file has to be uploaded again when the guardrails have become stricter"(world) {
    const openai = world.openai("plain"),
      before = await upload(openai, [stored({ user: MAIL })]);
    await world.reload({ guardrails: BLOCK });
    await refuses(create(openai, before), 400, /stricter guardrails/);
    const after = await upload(openai, [stored()]);
    await world.restart();
    await create(world.openai("blocks"), after);
    await world.reload({ guardrails: { ...BLOCK, deny_patterns: ["new"] } });
    await refuses(create(openai, after), 400, /stricter guardrails/);
    await world.reload({ guardrails: { pii_responses: true } });
    await refuses(create(openai, after), 400, /check responses/);
    await world.reload();
    await create(openai, before);
  },

  async "a file is held to the model lists and the workspaces of the day of its batch"(world) {
    const openai = world.openai("plain"),
      falling = (model) => upload(openai, [stored(), { ...stored({ models: [model] }), custom_id: "b" }]);
    await refuses(create(world.openai("narrow"), await falling("up-dear")), 403, /model_not_allowed/);
    await create(world.openai("narrow"), await falling("up-stored"));
    await create(openai, await falling("up-dear"));
    const file = await upload(openai, [stored(naming("file-made-at-the-provider"))]);
    await create(openai, file);
    await world.reload(SECOND_WORKSPACE);
    await refuses(create(openai, file), 403, /shared_credential/);
  },

  async "a key whose guardrails check responses gets no results but vectors"(world) {
    const screens = world.openai("screens"),
      outputOf = async (name, lines) => {
        const { id } = await world.submit(name, lines);
        world.batches.end(id);
        return (await screens.batches.retrieve(id)).output_file_id;
      };
    const output = await outputOf("plain", [stored()]);
    await refuses(screens.files.content(output), 403, /guardrail_unsupported/);
    assert.match(await (await world.openai("blocks").files.content(output)).text(), /Done/);
    const vectors = await outputOf("screens", [
      { ...line("a", {}, "/v1/embeddings"), body: { model: "stored", input: "a" } },
    ]);
    assert.match(await (await screens.files.content(vectors)).text(), /embedding/);
    const { id } = await world
      .anthropic("plain")
      .messages.batches.create({ requests: [request("a", { model: "stored-claude" })] });
    world.batches.end(id);
    await refuses(world.anthropic("screens").messages.batches.results(id), 403, /check responses/);
  },

  async "a disabled deployment gets no new batch, and those that it has go on"(world) {
    const openai = world.openai("plain"),
      file = await upload(openai, [stored()]),
      { id } = await create(openai, file);
    const set = async (verb, model) =>
      assert.equal(
        (await admin(world, "POST", `/admin/deployments/${verb}`, { deployment: `store/a/${model}` })).status,
        200,
      );
    await set("disable", "up-stored");
    try {
      await refuses(create(openai, file), 503, /no_deployment/);
      assert.equal((await openai.batches.cancel(id)).status, "cancelling");
      world.batches.end(id, { status: "cancelled" });
      assert.match(
        await (await openai.files.content((await openai.batches.retrieve(id)).output_file_id)).text(),
        /Done/,
      );
    } finally {
      await set("enable", "up-stored");
    }
    await set("disable", "up-dear");
    await create(openai, file);
    await set("enable", "up-dear");
  },

  async "large lines pass whole and in order, and are checked as small ones are"(world) {
    const text = (at) => `${at} word`.repeat(at % 2 ? 10 : 100000),
      id = await uploadNote(client(world, world.ada));
    const lines = Array.from({ length: 6 }, (_, at) => ({
      ...stored({ messages: [{ role: "user", content: text(at) }] }),
      custom_id: `line-${at}`,
    }));
    const sent = world.batches.files
      .get((await upload(world.openai("plain"), lines)).id)
      .content.toString()
      .trim()
      .split("\n")
      .map((each) => JSON.parse(each));
    assert.ok(
      sent.length === lines.length &&
        sent.every(({ custom_id, body }, at) => custom_id === `line-${at}` && body.messages[0].content === text(at)),
    );
    await refuses(upload(world.openai("plain"), [...lines, stored({ user: text(0), ...naming(id) })]), 403, /Line 7: /);
    await refuses(upload(world.openai("plain"), [...lines, { ...lines[0], method: "GET" }]), 400, /Line 7: 'method'/);
    const requests = lines.map(({ custom_id, body }) =>
      request(custom_id, { model: "stored-claude", messages: body.messages }),
    );
    const { status, json } = await post(world, secretOf("plain"), [
      "/v1/messages/batches",
      JSON.stringify({ requests }, null, 2),
    ]);
    assert.equal(status, 200);
    assert.ok(
      isDeepStrictEqual(
        world.batches.batches.get(json.id).lines.map(({ params }) => params.messages),
        requests.map(({ params }) => params.messages),
      ),
    );
  },
};

async function settings(world) {
  const [batches, realtime, issuer] = await Promise.all([openBatchProvider(), startRealtimeProvider(), startIssuer()]);
  world.closers.push(batches, realtime, issuer);
  const [ada, bob] = await Promise.all(["ada", "bob"].map((sub) => issuer.token({ sub })));
  Object.assign(world, batchClients(`http://127.0.0.1:${world.port}`), { batches, realtime, ada, bob });
  world.a.handle = async (incoming, response) => {
    const seen = world.a.seen.at(-1),
      pieces = await incoming.toArray().catch(() => null);
    const json = pieces && answerModelRoute((seen.text = Buffer.concat(pieces).toString()), incoming, response);
    if (json) response.setHeader("content-type", "application/json").end(JSON.stringify(json));
  };
  const provider = (name, kind, base_url, api_key = "secret-a") => ({
    name,
    kind,
    base_url,
    credentials: [{ name: "a", api_key }],
  });
  const model = (id, at, upstream_model = `up-${id}`) => ({
    id,
    provider: at,
    upstream_model,
    price: { input: 1, output: 1 },
  });
  return {
    providers: [
      provider("store", "openai", `${batches.url}/openai/v1`),
      provider("store-claude", "anthropic", `${batches.url}/anthropic/v1`),
      ...["openai", "anthropic", "gemini", "cohere"].map((kind) => provider(kind, kind, world.a.url)),
      provider("live", "openai", `${realtime.url}/v1`, PROVIDER_KEY),
    ],
    models: [
      model("stored", "store"),
      model("dear", "store"),
      model("stored-claude", "store-claude"),
      model("gpt", "openai"),
      model("claude", "anthropic"),
      model("gemini", "gemini"),
      model("ranker", "cohere"),
      model("voice", "live", "gpt-realtime"),
      model("ear", "live", "whisper-1"),
      model("fine-ear", "live", "gpt-4o-transcribe"),
    ],
    identity: {
      issuers: [
        { issuer: issuer.url, audience: "tollgate", keys: [{ claim: "groups", value: "engineering", key: "staff" }] },
      ],
    },
    keys: keysOf(KEYS),
  };
}

// Each test finds the settings as they were at the start.
export const suites = [
  {
    name: "leaving",
    open: (build) => openProjects(build, settings),
    tests: Object.fromEntries(
      Object.entries(tests).map(([title, test]) => [title, (world) => world.reload().then(() => test(world))]),
    ),
  },
];
