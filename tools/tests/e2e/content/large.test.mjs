// What is large takes another thread, and comes to the same as what is small.
import assert from "node:assert/strict";
import net from "node:net";
import { AS_ADMIN, KEY, MASTER_KEY, eventually, post } from "../support/harness.mjs";
import { chatAnswer, openWithProvider } from "../support/own_provider.mjs";

const CHAT = "/v1/chat/completions";
const settings = `shards: 1
disk_reserve_bytes: 0
routing: { default_model: gpt }
models: [{ id: gpt, provider: openai, price: { input: 1, output: 4 } }, { id: claude, provider: anthropic }]
projects:
  - id: p
    endpoints:
      - { slug: talk, model: gpt, sessions: { enabled: true, max_tokens: 1000000 } }
      - { slug: typed, model: gpt, output_schema: { type: array } }
keys: [{ name: app, secret: ${KEY} }, { name: rich, secret: rich-key, budget: { monthly_usd: 1000 } }]`;

const lines = (count) => Array.from({ length: count }, (_, i) => `line "${i}"\n`).join("");
const LARGE = lines(40000);
const saying = (content, more) => ({ model: "gpt", messages: [{ role: "user", content }], ...more });
const sent = (world) => JSON.parse(world.seen.at(-1));

// Repeats the last message, without Content-Length.
function echo(text, { url }, response) {
  const usage = { input_tokens: 1, output_tokens: 1 };
  if (url === "/v1/messages")
    return {
      id: "m",
      type: "message",
      role: "assistant",
      content: [{ type: "text", text: "Yes" }],
      stop_reason: "end_turn",
      usage,
    };
  const { messages, user } = JSON.parse(text),
    { content } = messages.at(-1);
  response.writeHead(user === "refused" ? 400 : 200, { "content-type": "application/json" });
  response.write(
    JSON.stringify(user === "refused" ? { error: { message: "Not this." }, content } : chatAnswer(content, null)),
  );
  response.end();
  return null;
}

async function expectEcho(answer, content) {
  const text = await answer.text();
  assert.equal(answer.status, 200, text.slice(0, 300));
  assert.ok(JSON.parse(text).choices[0].message.content === content);
  return answer.headers;
}

const tests = {
  "an answer of unknown length is joined from its parts, and so is an error": async (world) => {
    await expectEcho(await post(world, CHAT, saying(lines(300000)), { key: "rich-key" }), lines(300000));
    assert.equal(
      (await (await post(world, CHAT, saying(LARGE, { user: "refused" }))).json()).error.message,
      "Not this.",
    );
  },

  "a body gets its default model and loses a repeated name": async (world) => {
    await expectEcho(
      await post(world, CHAT, `{"user":"a","user":"b","messages":${JSON.stringify(saying(LARGE).messages)}}`),
      LARGE,
    );
    assert.deepEqual([sent(world).model, sent(world).user], ["gpt", "a"]);
  },

  "an Idempotency-Key knows all of its body, and replays all of its answer": async (world) => {
    const ask = (content) => post(world, CHAT, saying(content), { headers: { "idempotency-key": "large" } });
    await expectEcho(await ask(LARGE), LARGE);
    assert.equal((await expectEcho(await ask(LARGE), LARGE)).get("idempotent-replayed"), "true");
    assert.equal((await ask(`${LARGE}!`)).status, 409);
  },

  "a conversation grows large and goes on": async (world) => {
    const said = ["one", "two", LARGE, "four", "five", "six"];
    let id;
    for (const input of said)
      ({ id } = await (
        await post(world, "/v1/responses", { model: "claude", input, previous_response_id: id })
      ).json());
    assert.ok(
      sent(world)
        .messages.map(({ content }) => content[0].text ?? content)
        .join() === said.join(",Yes,"),
    );
  },

  "an endpoint keeps a session and checks an answer": async (world) => {
    const first = await expectEcho(await post(world, "/api/p/talk", { input: LARGE }), LARGE);
    await expectEcho(
      await post(world, "/api/p/talk", { input: "Hi" }, { headers: { "x-session-id": first.get("x-session-id") } }),
      "Hi",
    );
    assert.ok(
      sent(world)
        .messages.map(({ content }) => content)
        .join() === [LARGE, LARGE, "Hi"].join(),
    );
    await expectEcho(await post(world, "/api/p/typed", { input: JSON.stringify([LARGE]) }), JSON.stringify([LARGE]));
    assert.equal((await post(world, "/api/p/typed", { input: LARGE })).status, 422);
  },

  "tokens are estimated, and a route is explained": async (world) => {
    assert.ok(
      (await (await post(world, "/v1/messages/count_tokens", saying(LARGE))).json()).input_tokens > LARGE.length / 4,
    );
    const [{ id }] = (await world.admin("GET", "/admin/keys")).data;
    assert.equal(
      (await post(world, `/admin/routing/explain?key=${id}`, saying(LARGE), { key: MASTER_KEY })).status,
      200,
    );
  },

  "clients that leave behind their last byte leave nothing in flight": async (world) => {
    const body = JSON.stringify(saying(LARGE, { max_tokens: 9 }));
    await Promise.all(
      [CHAT, "/v1/messages", "/api/p/talk"].map(
        (path) =>
          new Promise((resolve) => {
            const head = `POST ${path} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${KEY}\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n`;
            net
              .connect(world.port, "127.0.0.1")
              .on("error", resolve)
              .on("close", resolve)
              .resume()
              .end(head + body);
          }),
      ),
    );
    const metrics = async () => (await fetch(`${world.base}/metrics`, AS_ADMIN)).text();
    await eventually(async () => /^tollgate_requests_in_flight 0$/m.test(await metrics()), "no request but the scrape");
  },
};

export const suites = [{ name: "large", tests, open: (build) => openWithProvider(build, echo, settings) }];
