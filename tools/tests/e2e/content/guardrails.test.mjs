// Personal data, seen from both sides: what reaches a provider that repeats what it is told, and what the client gets back.
import assert from "node:assert/strict";
import Anthropic from "@anthropic-ai/sdk";
import OpenAI from "openai";
import {
  CARD,
  DIALECTS,
  MAIL,
  MASK,
  NAMES,
  PERSONAL,
  PHONE,
  SEARCH,
  WAYS,
  ask,
  blocked,
  counts,
  guardrailSuite,
  hasHyperscan,
  hook,
  joined,
  keyWith,
  refusal,
  sent,
  stored,
  user,
} from "../support/guardrail_world.mjs";
import { KEY, MASTER_KEY, eventually, post } from "../support/harness.mjs";

const tests = {
  async "a secret in parts is hidden whole, and its random part wherever the request repeats it"(world) {
    const secret = "q7Rw2Xk9Lm4Tz8Vb3Nc6Hd1Jf5Gs0Pa",
      masks = await keyWith(world, MASK),
      redacts = await keyWith(world, SEARCH);
    const cases = [
      ["BOT_TOKEN=@", "7012345678:S"],
      ["APP_KEY=@", "base64:S="],
      ["api_key=@", "S,prod"],
      ["api_key=@", "Zk4Yp8Wn2Ue6Tr1Q|S"],
      ['{"token":"@"}', "S (prod)"],
      ["token=@", "S:tulip"],
    ];
    for (const [form, parts] of cases) {
      const value = parts.replace("S", secret),
        random = value.match(`${secret}=?`)[0];
      const write = (whole, part) => `Try ${part} in prod. ${form.replace("@", whole)} So "${whole}" or ${part} fails.`,
        text = write(value, random);
      await ask(world, redacts, text);
      assert.equal(sent(world).messages[0].content, write("[REDACTED_API_KEY]", "[REDACTED_API_KEY]"), parts);
      assert.deepEqual((await ask(world, masks, text, { stream: true })).both(), [text, text]);
      assert.equal(sent(world).messages[0].content.replace(/_\d>/g, ">"), write("<API_KEY>", "<API_KEY>"), parts);
    }
  },

  async "what follows a secret is still found"(world) {
    const key = await keyWith(world, SEARCH);
    for (const [between, value, kind] of [
      [",", CARD, "CREDIT_CARD"],
      ["|card=", CARD, "CREDIT_CARD"],
      [",", "+1 415 555 0132", "PHONE"],
    ]) {
      await ask(world, key, `token=q7Rw2Xk9Lm4Tz8Vb${between}${value}`);
      assert.equal(sent(world).messages[0].content, `token=[REDACTED_API_KEY]${between}[REDACTED_${kind}]`);
    }
  },

  async "a provider's error is screened, whole and in a stream"(world) {
    world.echo.fails = `No account for ${MAIL}`;
    for (const action of ["redact", "block"]) {
      const key = await keyWith(world, { pii_responses: true, pii_action: action });
      const embedded = await post(world, "/v1/embeddings", { model: "echo/chat", input: "Hi" }, { key });
      assert.equal((await embedded.json()).error.message, "No account for [REDACTED_EMAIL]");
      for (const way of WAYS) {
        const answer = await ask(world, key, "Hello there", way);
        assert.match(answer.raw, /No account for \[REDACTED_EMAIL\]/, JSON.stringify(way));
        assert.doesNotMatch(answer.raw + (await stored(world, answer)).text, PERSONAL);
      }
    }
  },

  async "with mask, clients get what they get without guardrails: every pair of dialects, every cut"(world) {
    const key = await keyWith(world, { ...MASK, pii_custom: [{ name: "code", pattern: 'Zeus\\s"\\d+"' }] });
    const text = `<EMAIL_1>é${CARD} <${MAIL}> Zeus\n"7" <CODE_1> <EM`;
    const cuts = [
      (all) => [...all],
      ...Array.from({ length: 125 }, (_, at) => (all) => [all.slice(0, at), all.slice(at)].filter(Boolean)),
    ];
    const pairs = NAMES.flatMap((dialect) => NAMES.map((provider) => ({ dialect, model: `echo/${provider}` })));
    const all = (secret, stream) =>
      Promise.all(pairs.map(async (pair) => (await ask(world, secret, text, { ...pair, stream })).both()));
    const plain = await all(KEY, true);
    assert.deepEqual(
      plain,
      pairs.map(() => [text, text]),
    );
    assert.equal(
      world.echo.got.filter((body) => "input" in JSON.parse(body)).length,
      NAMES.length,
      "one provider speaks Responses",
    );
    world.echo.reset();
    assert.deepEqual(await all(key, false), plain);
    for (world.echo.cut of cuts) assert.deepEqual(await all(key, true), plain);
    assert.doesNotMatch(world.echo.got.join(), PERSONAL);
  },

  async "the official SDKs take the events that are added"(world) {
    const apiKey = await keyWith(world, { ...MASK, pii_responses: true }),
      text = `Write to ${MAIL} today`;
    const openai = new OpenAI({ apiKey, baseURL: `${world.base}/v1` }),
      anthropic = new Anthropic({ apiKey, authToken: null, baseURL: world.base });
    const body = (name) => ({ model: `echo/${name}`, ...DIALECTS[name].body(text) });
    assert.equal(await openai.chat.completions.stream(body("chat")).finalContent(), text);
    assert.equal((await openai.responses.stream(body("responses")).finalResponse()).output[0].content[0].text, text);
    assert.equal(await anthropic.messages.stream(body("messages")).finalText(), text);
    const chunks = await Array.fromAsync(
      await openai.completions.create({ model: "echo/chat", prompt: text, stream: true }),
    );
    assert.equal(
      joined(chunks, (chunk) => chunk.choices[0].text),
      text,
    );
  },

  async "redact, flag and block count by kind, and tell no value"(world) {
    const text = `${MAIL}, ${CARD}, ${MAIL}`,
      by = async (action) => ask(world, await keyWith(world, { ...SEARCH, pii_action: action }), text);
    const [redact, flag, block] = [await by("redact"), await by("flag"), await by("block")];
    assert.deepEqual([redact.text, flag.text], ["[REDACTED_EMAIL], [REDACTED_CREDIT_CARD], [REDACTED_EMAIL]", text]);
    for (const answer of [redact, flag]) assert.deepEqual(await counts(world, answer), { email: 2, credit_card: 1 });
    assert.deepEqual(
      [refusal(block), world.echo.got.length, await counts(world, block)],
      [blocked("email"), 2, { email: 1 }],
    );
    assert.doesNotMatch(block.raw + world.gateway.child.output(), PERSONAL);
  },

  async "metrics count values, blocks and failures of hooks"(world) {
    const read = async () =>
      [
        ...(
          await (await fetch(`${world.base}/metrics`, { headers: { authorization: `Bearer ${MASTER_KEY}` } })).text()
        ).matchAll(/^tollgate_guardrail_\w+ (\d+)$/gm),
      ].map(([, count]) => Number(count));
    const before = await read();
    world.echo.hook = () => ({ status: 500 });
    await ask(
      world,
      await keyWith(world, { ...SEARCH, hooks: [hook(world, { on_failure: "open" })] }),
      `${MAIL} ${CARD}`,
    );
    await ask(world, await keyWith(world, { ...SEARCH, pii_action: "block" }), MAIL);
    await eventually(
      async () => (await read()).map((now, at) => now - before[at]).join() === "3,1,1,0",
      "they are counted",
    );
  },

  async "allowed values pass in requests and answers, and only whole"(world) {
    const token = `sk-test-${"a1B2c3D4".repeat(12)}`,
      text = `By <noreply@anthropic.com>, bob@example.com and E1234 with ${token}.`;
    const key = await keyWith(world, {
      ...SEARCH,
      pii_responses: true,
      pii_action: "block",
      pii_custom: [{ name: "staff", pattern: "E\\d{4}" }],
      pii_allowed_values: ["noreply@anthropic.com", "*@example.com", "E1234", token],
    });
    for (const way of WAYS) assert.deepEqual((await ask(world, key, text, way)).both(), [text, text]);
    for (const [other, kind] of [
      ["a.noreply@anthropic.com", "email"],
      ["bob@example.com.au", "email"],
      ["E1235", "staff"],
      [`${token}x`, "api_key"],
    ])
      assert.deepEqual(refusal(await ask(world, key, `${text} ${other}`)), blocked(kind));
  },

  async "every text that leaves is searched"(world) {
    const key = await keyWith(world, MASK),
      input = { [MAIL]: 4111111111111111, phone: PHONE };
    const written = JSON.stringify(input).replace("@", "\\u0040");
    const requests = [
      [
        "/v1/chat/completions",
        {
          user: MAIL,
          novel: [MAIL],
          messages: [
            user([{ type: "file", file: { filename: `${MAIL}.pdf`, file_data: "data:application/pdf;base64,AAAA" } }]),
            {
              role: "assistant",
              tool_calls: [{ id: "c", type: "function", function: { name: "note", arguments: written } }],
            },
            { role: "tool", tool_call_id: "c", content: written },
          ],
        },
      ],
      ["/v1/responses", { model: "echo/responses", instructions: MAIL, metadata: { id: MAIL }, input: [user(CARD)] }],
      ["/v1/embeddings", { input: [MAIL, CARD] }],
      ["/v1/images/generations", { prompt: MAIL }],
      ["/v1/completions", { prompt: MAIL, suffix: CARD }],
      [
        "/v1/messages",
        {
          model: "echo/messages",
          max_tokens: 9,
          system: MAIL,
          messages: [
            user([{ type: "document", source: { type: "text", media_type: "text/plain", data: CARD } }]),
            { role: "assistant", content: [{ type: "tool_use", id: "c", name: "note", input }] },
            user([{ type: "tool_result", tool_use_id: "c", content: MAIL }]),
          ],
        },
      ],
    ];
    for (const [target, body] of requests) {
      const answer = await post(world, target, { model: "echo/chat", ...body }, { key }),
        text = await answer.text();
      assert.equal(answer.status, 200, text);
      assert.doesNotMatch(text, /EMAIL_/);
      assert.doesNotMatch(world.echo.got.at(-1), PERSONAL);
    }
    assert.deepEqual(sent(world).messages[1].content[0].input, { "<EMAIL_1>": "<CREDIT_CARD_2>", phone: "<PHONE_1>" });
  },

  async "a form's fields and file name are masked, also behind a large recording"(world) {
    const body = new FormData(),
      headers = { authorization: `Bearer ${await keyWith(world, MASK)}` };
    const parts = {
      model: "echo/chat",
      response_format: "text",
      file: new File(["a".repeat(3 << 20)], `${MAIL}.mp3`),
      prompt: `"${CARD}"`,
    };
    for (const part of Object.entries(parts)) body.append(...part);
    body.append("language", new File(["en"], `${MAIL}.txt`));
    assert.equal(
      await (await fetch(`${world.base}/v1/audio/transcriptions`, { method: "POST", headers, body })).text(),
      parts.prompt,
    );
    assert.ok(world.echo.got[0].includes('filename="<EMAIL_1>.mp3"') && !PERSONAL.test(world.echo.got[0]));
  },

  async "a large body is masked, checked by hooks and restored off the shard"(world) {
    const key = await keyWith(world, { ...MASK, hooks: [hook(world), hook(world, { when: "response" })] });
    const text = Array.from({ length: 3000 }, (_, i) => `${"word ".repeat(40)}u${i}@example.org`).join("\n");
    world.echo.cut = (all) => all.match(/.{1,5000}/gs);
    for (const stream of [false, true])
      assert.ok((await ask(world, key, text, { stream })).both().every((said) => said === text));
    assert.ok(!PERSONAL.test(world.echo.got.join()));
  },

  async "answers are screened in every dialect"(world) {
    const [redact, block] = [
      await keyWith(world, { pii_responses: true }),
      await keyWith(world, { pii_responses: true, pii_action: "block" }),
    ];
    for (const way of WAYS) {
      const answer = await ask(world, redact, `Pay ${CARD}\n${MAIL}`, way),
        refused = await ask(world, block, `Pay ${CARD} now`, way);
      assert.deepEqual(answer.both(), Array(2).fill("Pay [REDACTED_CREDIT_CARD]\n[REDACTED_EMAIL]"));
      assert.deepEqual(await counts(world, answer), { credit_card: 2, email: 2 });
      assert.match(refused.raw, /kind 'credit_card'/);
      assert.doesNotMatch(refused.raw, /4111 |\[DONE\]|message_stop|response\.completed/);
      assert.deepEqual(
        [refused.text, (await stored(world, refused)).json.status],
        [way.stream ? "Pay " : undefined, 422],
      );
    }
  },
};

export const suites = hasHyperscan ? [guardrailSuite("guardrails, personal data", tests)] : [];
