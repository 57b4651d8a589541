// Signed thinking under guardrails: it goes back as it was signed, and hides no personal data.
import assert from "node:assert/strict";
import {
  DIALECTS,
  MAIL,
  MASK,
  NAMES,
  SEARCH,
  eventsOf,
  guardrailSuite,
  hasHyperscan,
  joined,
  keyWith,
  sent,
  user,
} from "../support/guardrail_world.mjs";
import { KEY, post } from "../support/harness.mjs";
import { admin } from "../support/tenancy_world.mjs";

// What a client of each dialect sends back of an answer, whole or as events.
const TURNS = {
  chat(raw, stream) {
    if (!stream) return [JSON.parse(raw).choices[0].message];
    const deltas = eventsOf(raw).map((event) => event.choices?.[0]?.delta ?? {});
    return [
      {
        role: "assistant",
        content: joined(deltas, (delta) => delta.content),
        reasoning_content: joined(deltas, (delta) => delta.reasoning_content),
        thinking_blocks: deltas.flatMap((delta) => delta.thinking_blocks ?? []),
      },
    ];
  },
  messages(raw, stream) {
    const content = stream ? [] : JSON.parse(raw).content;
    for (const { index, content_block: block, delta } of eventsOf(raw)) {
      if (block) content[index] = block;
      for (const name of ["text", "thinking", "signature"]) if (delta?.[name]) content[index][name] += delta[name];
    }
    return [{ role: "assistant", content }];
  },
  responses: (raw, stream) => (stream ? eventsOf(raw).at(-1).response : JSON.parse(raw)).output,
};

async function converse(world, key, turns, dialect, stream) {
  const body = dialect === "responses" ? { input: turns, store: false } : { messages: turns, max_tokens: 99 };
  const response = await post(world, DIALECTS[dialect].path, { model: "echo/messages", stream, ...body }, { key }),
    raw = await response.text();
  assert.equal(response.status, 200, raw);
  return TURNS[dialect](raw, stream);
}

const tests = {
  async "signed thinking goes back as it was signed, in every dialect and under every action"(world) {
    Object.assign(world.echo, {
      says: "Done.",
      thinks: ["First é.", 'Tell <EMAIL_1>, and try "jane@example.com".', "Last."],
    });
    const signed = world.echo.thinks.map((thinking, at) => ({ type: "thinking", thinking, signature: `c2ln${at}` }));
    for (const guardrails of [
      MASK,
      SEARCH,
      { ...MASK, pii_responses: true },
      { pii_responses: true },
      { ...SEARCH, pii_action: "block" },
    ]) {
      const key = await keyWith(world, guardrails),
        question = user(guardrails.pii_action === "mask" ? MAIL : "Hi");
      for (const [dialect, stream] of NAMES.flatMap((name) => [
        [name, false],
        [name, true],
      ])) {
        const turn = await converse(world, key, [question], dialect, stream),
          about = JSON.stringify({ guardrails, dialect, stream, turn });
        assert.equal(JSON.stringify(turn).includes("jane@"), !guardrails.pii_responses, about);
        assert.ok(about.includes("c2ln0"), "a thought without a value keeps its signature");
        if (guardrails.pii_action === "block")
          for (const message of turn)
            if (message.reasoning_content) message.reasoning_content = stream ? "First é." : "";
        await converse(world, key, [question, ...turn, user("Go on.")], dialect, stream);
        assert.deepEqual(sent(world).messages[1].content.slice(0, 3), signed, about);
      }
    }
  },

  async "signed thinking goes back by previous_response_id"(world) {
    Object.assign(world.echo, { says: "Done.", thinks: ["Try jane@example.com."] });
    for (const guardrails of [MASK, { ...SEARCH, pii_responses: true }]) {
      const key = await keyWith(world, guardrails),
        body = { model: "echo/messages", input: MAIL };
      const { id } = await (await post(world, "/v1/responses", body, { key })).json();
      assert.equal((await post(world, "/v1/responses", { ...body, previous_response_id: id }, { key })).status, 200);
      assert.deepEqual(sent(world).messages[1].content[0], {
        type: "thinking",
        thinking: "Try jane@example.com.",
        signature: "c2ln0",
      });
    }
  },

  async "no value leaves by passing for signed thinking"(world) {
    await admin(world, "POST", "/admin/workspaces", { id: "other", guardrails: MASK });
    const key = await keyWith(world, MASK),
      other = await keyWith(world, {}, { workspace: "other" });
    Object.assign(world.echo, { says: "Done.", thinks: ["Try jane@example.com."] });
    const [
      {
        content: [{ signature }, text],
      },
    ] = await converse(world, key, [user("Hi")], "messages", false);
    const send = async (secret, claimed) => {
      await converse(
        world,
        secret,
        [
          user("Hi"),
          { role: "assistant", content: [{ type: "thinking", thinking: MAIL, signature: claimed }, text] },
          user("So?"),
        ],
        "messages",
        false,
      );
      return sent(world).messages[1].content.map((block) => block.thinking ?? block.text);
    };
    assert.deepEqual(await send(key, "c2ln0"), ["<EMAIL_1>", "Done."]);
    assert.deepEqual(await send(key, signature), ["Try jane@example.com.", "Done."]);
    for (const [secret, claimed] of [
      [other, signature],
      [key, signature.slice(0, -8)],
      [key, "tollgate1.sealed."],
      [key, `tollgate1.sealed.${MAIL}`],
      [KEY, signature],
    ])
      assert.deepEqual(await send(secret, claimed), ["Done."]);
  },
};

export const suites = hasHyperscan ? [guardrailSuite("guardrails, signed thinking", tests)] : [];
