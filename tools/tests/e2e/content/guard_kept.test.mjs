// Personal data in what the gateway keeps: sessions, conversations, stored content and the cache.
import assert from "node:assert/strict";
import {
  CARD,
  MAIL,
  MASK,
  PERSONAL,
  PHONE,
  SEARCH,
  WAYS,
  ask,
  eventsOf,
  guardrailSuite,
  hasHyperscan,
  keyWith,
  sent,
  stored,
} from "../support/guardrail_world.mjs";
import { eventually, post } from "../support/harness.mjs";
import { admin } from "../support/tenancy_world.mjs";

const tests = {
  async "a session keeps its placeholders beyond the messages that it drops"(world) {
    const made = await admin(world, "PUT", "/admin/projects/p", {
      endpoints: [
        {
          slug: "talk",
          model: "echo/chat",
          guardrails: MASK,
          system_prompt: "You help {{input.who}}.",
          user_template: "{{input.text}}",
          sessions: { enabled: true, max_messages: 2 },
        },
      ],
    });
    assert.equal(made.status, 201, made.text);
    const headers = {};
    for (const text of [`My phone is ${PHONE}`, "Hello", "Hello", `It is ${PHONE}, or bob@example.org`]) {
      const answer = await post(world, "/api/p/talk", { input: { who: MAIL, text } }, { headers });
      headers["x-session-id"] = answer.headers.get("x-session-id");
      assert.equal((await answer.json()).choices[0].message.content, text);
    }
    assert.equal(sent(world).messages.at(-1).content, "It is <PHONE_1>, or <EMAIL_2>");
    assert.doesNotMatch(world.echo.got.join(), PERSONAL);
  },

  async "a conversation is masked alike in each turn, and kept redacted with redact"(world) {
    const key = await keyWith(world, MASK),
      redact = await keyWith(world, SEARCH),
      way = { dialect: "responses", store: true };
    world.echo.says = "Saved <PHONE_1>";
    const first = await ask(world, key, `Call ${PHONE}`, { ...way, stream: true });
    const input = [{ type: "function_call_output", call_id: "call_1", output: "Done" }];
    const second = await ask(world, key, input, {
      ...way,
      previous_response_id: eventsOf(first.raw).at(-1).response.id,
    });
    assert.equal(second.text, `Saved ${PHONE}`);
    assert.deepEqual(
      sent(world).messages.map((message) => message.content),
      ["Call <PHONE_1>", "Saved <PHONE_1>", "Done"],
    );
    const { id } = JSON.parse((await ask(world, redact, MAIL, way)).raw);
    assert.match(
      (await admin(world, "GET", `/v1/responses/${id}/input_items`, undefined, redact)).text,
      /REDACTED_EMAIL/,
    );
  },

  async "stored content has the masked text, and a replay the client's"(world) {
    await admin(world, "POST", "/admin/workspaces", {
      id: "keeps",
      guardrails: MASK,
      retention: { store_prompts: true, store_responses: true },
    });
    const key = await keyWith(world, {}, { workspace: "keeps" }),
      invalid = await ask(world, key, MAIL, { stream: "yes" });
    for (const stream of [false, true]) {
      const way = { stream, headers: { "idempotency-key": `${stream}` } };
      const { text } = await stored(world, await ask(world, key, MAIL, way), "/content");
      assert.ok(text.match(/<EMAIL_1>/g).length > 1 && !PERSONAL.test(text), text);
      assert.equal((await ask(world, key, MAIL, way)).text, MAIL);
    }
    for (const way of WAYS.filter(({ stream }) => stream)) {
      const { tool_calls } = (await stored(world, await ask(world, key, MAIL, way), "/content")).json;
      assert.deepEqual(
        tool_calls.map((call) => [call.name, JSON.parse(call.arguments)]),
        [["note", { said: "<EMAIL_1>" }]],
        JSON.stringify(way),
      );
    }
    assert.equal(
      (await admin(world, "GET", `/admin/receipts/${invalid.headers.get("x-request-id")}/content`)).status,
      404,
    );
  },

  async "the cache has the masked text: each caller gets their own values back"(world) {
    const key = await keyWith(world, { ...MASK, pii_responses: true }, { cache: { cache_enabled: true } });
    await ask(world, key, `Greet ${MAIL}`);
    for (const stream of [false, true]) {
      const hit = await eventually(async () => {
        const answer = await ask(world, key, "Greet bob@example.org", { stream });
        return answer.headers.get("x-gateway-cache") === "hit" && answer;
      }, "a hit");
      assert.deepEqual(hit.both(), Array(2).fill("Greet bob@example.org"));
    }
    world.echo.says = CARD;
    for (let i = 0; i < 3; i++)
      assert.notEqual((await ask(world, key, "Invent a card")).headers.get("x-gateway-cache"), "hit");
  },

  async "a question that the admin API has embedded for a key is masked"(world) {
    const made = await admin(world, "POST", "/admin/keys", {
      name: "asks",
      guardrails: MASK,
      cache: { semantic: { embedding_model: "echo/chat" } },
    });
    await admin(world, "POST", "/admin/cache/semantic/matches", { key: made.json.id, text: `Greet ${MAIL}` });
    await eventually(() => world.echo.got.length, "the provider is asked");
    assert.equal(sent(world).input, "Greet <EMAIL_1>");
  },
};

export const suites = hasHyperscan ? [guardrailSuite("guardrails, what is kept", tests)] : [];
