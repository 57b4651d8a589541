// Files and batches through the official JavaScript SDKs. store/batch_deaths.test.mjs kills the gateway meanwhile.
import assert from "node:assert/strict";
import crypto from "node:crypto";
import {
  LINE_NUSD,
  costOf,
  fileOf,
  line,
  many,
  nusd,
  openBatchWorld,
  refuses,
  request,
  secretOf,
} from "../support/batch_world.mjs";
import { raw, until } from "../support/harness.mjs";

const BUDGET = "budget: { monthly_usd: 10 }";
const NAMES = ["sized", "capped", "deleter", "doubt", "refused"];
const open = (build) =>
  openBatchWorld(
    build,
    {
      ...Object.fromEntries(NAMES.map((name) => [name, `workspace: one, ${BUDGET}`])),
      free: "workspace: one",
      lists: "workspace: lists",
      shared: `workspace: people, ${BUDGET}`,
      stranger: "workspace: two",
      poor: "workspace: one, budget: { monthly_usd: 0.001 }",
      bounded: "workspace: one, budget: { monthly_usd: 10, models: [{ match: big, monthly_usd: 0.006 }] }",
      narrow: "workspace: one, models: [known]",
      chatter: "workspace: one, scopes: [chat]",
      blocks: "workspace: one, guardrails: { pii_detection_enabled: true, pii_action: block }",
      redacts: "workspace: one, guardrails: { pii_detection_enabled: true, pii_action: redact }",
      masks: "workspace: one, guardrails: { pii_detection_enabled: true, pii_action: mask, deny_patterns: [falcon] }",
      screens: "workspace: one, guardrails: { pii_detection_enabled: true, pii_action: redact, pii_responses: true }",
    },
    `workspaces: [{ id: one }, { id: two }, { id: lists }, { id: people, users: { header: X-User, budget: { monthly_usd: 0.001 } } }]
reservations: worst_case
http: { max_file_bytes: 50000000, max_body_bytes: 2000000 }`,
  );

const note = (text = "A note") => new File([text], "note.txt");
const upload = (world, name, file, purpose = "batch") => world.openai(name).files.create({ file, purpose });
const stored = (world, { id }) => world.provider.files.get(id).content;
const storedLines = (world, file) =>
  stored(world, file)
    .toString()
    .trim()
    .split("\n")
    .map((text) => JSON.parse(text));
const create = (world, name, file, endpoint = "/v1/chat/completions") =>
  world.openai(name).batches.create({ input_file_id: file.id, endpoint, completion_window: "24h" });
const idsOf = async (list) => (await Array.fromAsync(list)).map(({ id }) => id);
const withFile = (file_id, model = "gpt") => ({
  model,
  messages: [{ role: "user", content: [{ type: "file", file: { file_id } }] }],
});
const MAIL = { messages: [{ role: "user", content: "Write to ada@example.com today." }] };

const tests = {
  async "guardrails see a file's name"(world) {
    const named = (name, content = "A note") => new File([content], name),
      lines = await fileOf([line("a")]).text();
    for (const [name, sent] of [
      ["for ada@example.com.jsonl", "for [REDACTED_EMAIL].jsonl"],
      ["plain.jsonl", "plain.jsonl"],
    ])
      for (const key of ["masks", "redacts"])
        for (const file of [
          await upload(world, key, named(name, lines)),
          await upload(world, key, named(name), "user_data"),
          await world.anthropic(key).files.upload({ file: named(name) }),
        ]) {
          assert.equal(world.provider.files.get(file.id).object.filename, sent);
          assert.match(stored(world, file).toString(), /^A note$|"custom_id":"a"/);
        }
    const count = world.provider.files.size;
    await refuses(upload(world, "blocks", named("ada@example.com.txt"), "user_data"), 422, /guardrail_blocked/);
    await refuses(upload(world, "masks", named("falcon.jsonl", lines)), 422, /guardrail_blocked/);
    assert.equal(world.provider.files.size, count);
  },

  async "guardrails block a custom_id, and never change one"(world) {
    const lines = [line("a"), line("ada@example.com")];
    await refuses(upload(world, "blocks", fileOf(lines)), 422, /Line 2.*email/);
    await refuses(upload(world, "masks", fileOf([line("falcon")])), 422, /Line 1/);
    await refuses(
      world.anthropic("masks").messages.batches.create({ requests: [request("falcon")] }),
      422,
      /requests.0/,
    );
    assert.equal(storedLines(world, await upload(world, "masks", fileOf(lines)))[1].custom_id, "ada@example.com");
  },

  async "a line loses a stop that its model rejects, and is not refused"(world) {
    await world.gateway.reload(world.config.replace("up-long", "up-long, catalog_model: gpt-5"));
    const file = await upload(world, "free", fileOf([line("a", { model: "long", stop: "END" })]));
    await world.gateway.reload(world.config);
    const [{ body }] = storedLines(world, file);
    assert.deepEqual([body.model, body.stop], ["up-long", undefined]);
  },

  async "an output file is listed with its size"(world) {
    const { id } = await world.submit("sized", many(3, line)),
      client = world.openai("sized");
    world.provider.end(id);
    const { output_file_id } = await client.batches.retrieve(id);
    await world.booked("sized");
    const listed = (await Array.fromAsync(client.files.list())).find((file) => file.id === output_file_id);
    assert.equal(listed.bytes, stored(world, listed).length);
  },

  async "a file is uploaded, read, downloaded and deleted unchanged, in both APIs"(world) {
    const bytes = crypto.randomBytes(20e6),
      openai = world.openai("free").files,
      anthropic = world.anthropic("free").files;
    const first = await openai.create({ file: note(bytes), purpose: "user_data" }),
      second = await anthropic.upload({ file: note(bytes) });
    assert.deepEqual(await openai.retrieve(first.id), first);
    assert.deepEqual(await anthropic.retrieveMetadata(second.id), second);
    for (const response of [await openai.content(first.id), await anthropic.download(second.id)])
      assert.ok(bytes.equals(Buffer.from(await response.arrayBuffer())));
    await refuses(openai.retrieve(second.id), 404, /file_not_found/);
    assert.equal((await openai.delete(first.id)).deleted, true);
    assert.equal((await anthropic.delete(second.id)).type, "file_deleted");
    await refuses(openai.retrieve(first.id), 404, /file_not_found/);
    assert.ok(!world.provider.files.has(first.id) && !(await idsOf(openai.list())).includes(first.id));
  },

  async "the head of an empty download does not end it, since its end waits for the receipt"(world) {
    const { id } = await upload(world, "free", note(""), "user_data"),
      response = await world.openai("free").files.content(id);
    assert.deepEqual([response.headers.get("content-length"), await response.text()], [null, ""]);
  },

  async "a file goes to the provider that a header names, whose complaints pass, but not about its credential"(world) {
    const at = (provider) =>
      world
        .openai("free", { defaultHeaders: { "X-Gateway-Provider": provider } })
        .files.create({ file: note(), purpose: "vision" });
    assert.equal(world.provider.files.get((await at("azure")).id).owner, "secret-azure");
    await refuses(at("anthropic"), 400, /unknown_provider/);
    await refuses(at("wrong"), 502, /status 401\.$/);
    await refuses(upload(world, "free", note(), "nonsense"), 400, /'purpose' is not valid/);
    await refuses(upload(world, "chatter", note(), "vision"), 403, /scope_missing/);
  },

  async "a form is read wherever its pieces end, and one that is malformed or too large stores nothing"(world) {
    const part = (name, content) =>
      `--edge\r\nContent-Disposition: form-data; name="${name}"${name === "file" ? '; filename="f"' : ""}\r\n\r\n${content}\r\n`;
    const send = (body, cut, length = body.length) =>
      raw(
        Number(new URL(world.base).port),
        [
          `POST /v1/files HTTP/1.1\r\nHost: a\r\n` +
            `Authorization: Bearer ${secretOf("free")}\r\nConnection: close\r\nContent-Type: multipart/form-data; boundary=edge\r\nContent-Length: ${length}\r\n\r\n`,
          body.slice(0, cut),
          body.slice(cut),
        ].filter(Boolean),
      );
    const form = `${part("file", JSON.stringify(line("a")))}${part("purpose", "batch")}--edge--\r\n`;
    for (let cut = 1; cut < form.length; cut += 23) assert.match(await send(form, cut), /^HTTP\/1.1 200/);
    const before = world.provider.files.size,
      plain = part("purpose", "vision");
    for (const body of [
      `${plain}--edge--\r\n`,
      plain + part("file", "x"),
      `${plain}${part("file", "x")}${part("file", "y")}--edge--\r\n`,
      `${plain}${part("file", "x")}${part("purpose", "batch")}--edge--\r\n`,
      `${part("long", "x".repeat(9000))}${form}`,
      part("fil\\e", "x") + form,
    ])
      assert.match(await send(body, body.length - 12), /^HTTP\/1.1 400[^]*invalid_form/);
    assert.match(await send("", 0, 50000001), /^HTTP\/1.1 413[^]*max_file_bytes/);
    assert.equal(world.provider.files.size, before);
  },

  async "lists go by pages, also behind what was deleted"(world) {
    const openai = world.openai("lists").files,
      anthropic = world.anthropic("lists"),
      files = [],
      theirs = [],
      batches = [];
    for (let i = 0; i < 5; i++) {
      files.push((await openai.create({ file: note(), purpose: i ? "user_data" : "vision" })).id);
      theirs.push((await anthropic.files.upload({ file: note() })).id);
      batches.push((await anthropic.messages.batches.create({ requests: [request("a")] })).id);
    }
    assert.deepEqual(await idsOf(openai.list({ limit: 2, order: "asc" })), files);
    assert.deepEqual(await idsOf(openai.list({ purpose: "vision" })), [files[0]]);
    assert.deepEqual(await idsOf(anthropic.files.list({ limit: 2 })), theirs.toReversed());
    assert.deepEqual(await idsOf(anthropic.beta.files.list({ ids: [theirs[1], files[1]] })), [theirs[1]]);
    assert.deepEqual(await idsOf(anthropic.messages.batches.list({ limit: 2 })), batches.toReversed());
    assert.deepEqual(
      (await anthropic.messages.batches.list({ limit: 2, before_id: batches[1] })).data.map(({ id }) => id),
      [batches[3], batches[2]],
    );
    for await (const { id } of openai.list({ limit: 2 })) await openai.delete(id);
    assert.deepEqual(await idsOf(openai.list()), []);
    await refuses(openai.list({ limit: 0 }), 400, /limit/);
  },

  async "another workspace can neither list nor use an id"(world) {
    const batch = await world.submit("free", [line("a")]),
      theirs = await world.anthropic("free").messages.batches.create({ requests: [request("a")] });
    const file = await world.anthropic("free").files.upload({ file: note() }),
      openai = world.openai("stranger"),
      anthropic = world.anthropic("stranger");
    for (const { id } of [batch, theirs]) world.provider.end(id);
    const { output_file_id } = await world.openai("free").batches.retrieve(batch.id);
    for (const list of [openai.files, openai.batches, anthropic.files, anthropic.messages.batches])
      assert.deepEqual(await idsOf(list.list()), []);
    for (const id of [batch.input_file_id, output_file_id])
      for (const verb of ["retrieve", "content", "delete"]) await refuses(openai.files[verb](id), 404, /no file/);
    for (const verb of ["retrieve", "cancel"]) await refuses(openai.batches[verb](batch.id), 404, /no batch/);
    for (const verb of ["retrieve", "cancel", "delete"])
      await refuses(anthropic.messages.batches[verb](theirs.id), 404, /no batch/);
    for (const verb of ["retrieveMetadata", "download", "delete"])
      await refuses(anthropic.files[verb](file.id), 404, /no file/);
    await refuses(anthropic.get(`/v1/messages/batches/${theirs.id}/results`), 404, /no batch/);
    await refuses(create(world, "stranger", { id: batch.input_file_id }), 404, /no file/);
    await refuses(openai.files.list({ after: batch.input_file_id }), 400, /not in the list/);
    await refuses(openai.chat.completions.create(withFile(batch.input_file_id)), 403, /shared_credential/);
    await refuses(upload(world, "stranger", fileOf([line("a", withFile(batch.input_file_id))])), 403, /Line 1: /);
  },

  async "a chat or a line that names its workspace's file goes to that file's credential"(world) {
    const client = world.openai("free"),
      { id } = await upload(world, "free", note(), "user_data"),
      { owner } = world.provider.files.get(id);
    for (let i = 0; i < 12; i++) await client.chat.completions.create(withFile(id));
    assert.deepEqual([...new Set(world.provider.chats.slice(-12))], [owner]);
    const file = await upload(world, "free", fileOf(many(3, (name) => line(name, withFile(id)))));
    assert.deepEqual([world.provider.files.get(file.id).owner, storedLines(world, file).length], [owner, 3]);
    for (let i = 0; i < 12; i++)
      await upload(
        world,
        "free",
        fileOf([line("plain", { messages: [{ role: "user", content: `Hello ${i}` }] }), line("a", withFile(id))]),
      );
    const { id: file_id } = await world.anthropic("free").files.upload({ file: note() });
    await world
      .anthropic("free")
      .messages.create({
        model: "claude",
        max_tokens: 9,
        messages: [{ role: "user", content: [{ type: "document", source: { type: "file", file_id } }] }],
      });
    const both = (other) =>
      client.chat.completions.create({
        model: "gpt",
        messages: [...withFile(id).messages, ...withFile(other).messages],
      });
    await refuses(both("file-of-somebody"), 403, /shared_credential/);
    await refuses(both(file_id), 400, /files_apart/);
    await refuses(
      client.chat.completions.create({ ...withFile(id), prompt: { id: "pmpt_1" } }),
      403,
      /shared_credential/,
    );
    await refuses(client.chat.completions.create(withFile(id, "blue")), 400, /credential that stores the file/);
    await client.files.delete(id);
    await refuses(client.chat.completions.create(withFile(id)), 403, /shared_credential/);
  },

  async "a batch whose creation seems to have failed is found and booked, unless the provider has refused it"(world) {
    const failWith = async (status, attempt) => {
      world.provider.pause = (stage) =>
        stage === attempt && Promise.reject(Object.assign(new Error("Sorry."), { status }));
      await refuses(
        world.anthropic("doubt").messages.batches.create({ requests: many(7, request) }),
        502,
        new RegExp(`status ${status}`),
      );
      world.provider.pause = null;
    };
    await failWith(529, "upload");
    assert.equal((await world.budget("doubt")).reserved_usd, 0);
    await failWith(500, "create");
    world.provider.end([...world.provider.batches.keys()].at(-1));
    assert.equal(costOf(await world.booked("doubt")), 7 * LINE_NUSD);
  },

  async "the end user and the tags of the creation pay for the lines"(world) {
    const client = world.anthropic("shared", { defaultHeaders: { "X-User": "ada", "X-Gateway-Tags": "job=nightly" } });
    const send = () => client.messages.batches.create({ requests: [request("a")] }),
      { id } = await send();
    await refuses(send(), 402, /User \S+ has used/);
    world.provider.end(id);
    const [{ user, tags }] = await world.booked("shared");
    assert.deepEqual([user, tags], ["ada", { job: "nightly" }]);
    await send();
  },

  async "results cannot be deleted before they are booked"(world) {
    const client = world.openai("deleter"),
      { id } = await world.submit("deleter", many(4, line)),
      held = Promise.withResolvers();
    world.provider.pause = (stage) => stage === "results" && held.promise;
    world.provider.end(id);
    const { output_file_id } = await client.batches.retrieve(id);
    await refuses(client.files.delete(output_file_id), 409, /batch_not_booked/);
    world.provider.pause = null;
    held.resolve();
    assert.equal((await world.booked("deleter")).length, 4);
    await client.files.delete(output_file_id);
  },

  async "a line that fails its checks is named, and the provider stores nothing"(world) {
    const before = world.provider.files.size,
      good = many(2000, line);
    for (const [name, bad, status, pattern] of [
      ["free", line("a", { model: "none" }), 404, /model_not_found/],
      ["free", line("a", { model: "known" }), 400, /one model/],
      ["free", line("a", { model: "claude" }), 400, /never translated/],
      ["free", line("a", { stream: true }), 400, /cannot stream/],
      ["free", line("a", { previous_response_id: "resp_1" }), 400, /continue a response/],
      ["free", line("a", {}, "/v1/responses"), 400, /same 'url'/],
      ["free", line("a", {}, "/v1/fine_tuning/jobs"), 400, /'url' has to be/],
      ["free", { ...line("a"), custom_id: 1 }, 400, /custom_id/],
      ["free", [], 400, /custom_id/],
      ["blocks", line("a", MAIL), 422, /email/],
    ])
      await refuses(
        upload(world, name, fileOf([...good, bad])),
        status,
        new RegExp(`(?=.*Line 2001: ).*${pattern.source}`),
      );
    await refuses(upload(world, "narrow", fileOf(good)), 403, /model_not_allowed.*Line 1: /);
    await refuses(upload(world, "screens", fileOf(good)), 400, /check responses/);
    await refuses(upload(world, "free", fileOf([line("a"), line("a")])), 400, /duplicate_custom_id/);
    await refuses(upload(world, "free", fileOf([])), 400, /no lines/);
    await refuses(upload(world, "free", note("{")), 400, /Line 1: This is not JSON/);
    const one = JSON.stringify(line("a"));
    for (const [text, cause] of [
      [`[${one}]`, /Line 1: This begins a JSON array/],
      [`[\n${one}\n]`, /Line 1: This begins a JSON array/],
      [`${one}, \r\n`, /Line 1: .*ends with a comma/],
      [`${one}\n{"a":1,}`, /Line 2: This is not JSON, at byte 7: /],
    ])
      await refuses(upload(world, "free", note(text)), 400, cause);
    await refuses(upload(world, "free", fileOf([line("a", { user: "x".repeat(2100000) })])), 413, /max_body_bytes/);
    assert.equal(world.provider.files.size, before);
  },

  async "the same for Anthropic's list of requests"(world) {
    const before = world.provider.batches.size,
      send = (name, body) => world.anthropic(name).messages.batches.create(body);
    await refuses(send("blocks", { requests: [request("a"), request("b", MAIL)] }), 422, /requests\.1: /);
    await refuses(send("free", { requests: [request("a", { model: "gpt" })] }), 400, /never translated/);
    for (const body of [{ requests: [] }, { requests: [request("a"), 1] }, { requests: [request("a")], more: 1 }, {}])
      await refuses(send("free", body), 400, /has to be/);
    await refuses(send("refused", { requests: [request("no spaces")] }), 400, /should match pattern/);
    assert.deepEqual([world.provider.batches.size, (await world.budget("refused")).reserved_usd], [before, 0]);
  },

  async "guardrails edit each line, also where 'purpose' follows a large file"(world) {
    const file = await upload(world, "redacts", fileOf(many(9000, (id) => line(id, MAIL))));
    assert.ok(storedLines(world, file).length === 9000 && !stored(world, file).includes("ada@"));
    await refuses(upload(world, "redacts", fileOf(many(9000, line)), "user_data"), 400, /before 'file'/);
  },

  async "a key cannot run a file that was not checked as it requires"(world) {
    const file = await upload(world, "free", fileOf([line("a")]));
    await refuses(create(world, "narrow", file), 403, /model_not_allowed/);
    await refuses(create(world, "blocks", file), 400, /stricter guardrails/);
    await refuses(create(world, "refused", file), 400, /uploaded without one/);
    await refuses(create(world, "free", file, "/v1/embeddings"), 400, /'endpoint' has to be/);
    await refuses(
      create(world, "free", await upload(world, "free", fileOf([line("a")]), "user_data")),
      400,
      /purpose 'batch'/,
    );
  },

  async "a budget caps an output that has no known end, and reserves a known one whole"(world) {
    const unlimited = (model) => fileOf([line("a", { model, max_tokens: undefined })]);
    const capOf = async (name, model) =>
      storedLines(world, await upload(world, name, unlimited(model)))[0].body.max_completion_tokens;
    assert.deepEqual([await capOf("free", "gpt"), await capOf("capped", "known")], [undefined, undefined]);
    assert.ok((await capOf("capped", "gpt")) > 0);
    await create(world, "capped", await upload(world, "capped", unlimited("known")));
    assert.ok(nusd((await world.budget("capped")).reserved_usd) > 1000 * 4000);
  },

  async "a batch has to fit its budgets, and keeps calls from its money until it has ended"(world) {
    const client = world.openai("poor"),
      before = world.provider.batches.size;
    await refuses(world.submit("poor", many(3, line)), 402, /budget/);
    assert.equal(world.provider.batches.size, before);
    const { id } = await world.submit("poor", [line("a")]),
      call = () => client.chat.completions.create(line("", { max_tokens: 50 }).body);
    await refuses(call(), 402, /budget/);
    world.provider.end(id);
    await world.booked("poor");
    await call();
  },

  async "a bound by model counts that model's lines"(world) {
    const send = (...models) =>
      world
        .anthropic("bounded")
        .messages.batches.create({ requests: models.map((model, at) => request(`r${at}`, { model })) });
    await refuses(send("claude", "big", "big"), 402, /budget/);
    await until(
      async () => (await world.budget("bounded")).reserved_usd === 0,
      "the release of the first model's part",
    );
    await send("claude", "big", "claude", "claude");
    await refuses(send("big"), 402, /budget/);
  },
};

export const suites = [{ name: "batches", open, tests }];
