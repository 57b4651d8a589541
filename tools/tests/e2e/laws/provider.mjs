// The providers of the search, which keep a bill of their own. They are its judge, so they know nothing of the gateway.
// A prompt begins with "[call N]", by which they find the faults that the history has planned for that call.
import { once } from "node:events";
import http from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { WebSocketServer } from "ws";
import { chatEnd, chatUsage, named } from "../support/billed.mjs";
import { answerModelRoute } from "../support/model_routes.mjs";
import { EVENTS, chunk } from "../support/scripted_provider.mjs";

export const OPUS = "claude-opus-5-5";
export const ALWAYS_DOWN = "always-down";
export const ANSWER = "has answered that."; // It follows the name of the model.
export const COSTLY = "[costly]"; // Such a prompt has 100,000 tokens.

// USD for a million tokens, by the provider's name of the model.
export const PRICES = {
  [OPUS]: { input: 10, output: 12 },
  "claude-sonnet-5-5": { input: 3, output: 4 },
  large: { input: 5, output: 6 },
  small: { input: 1, output: 2 },
};

const OUTPUT_TOKENS = 8;
const SILENCE_MS = 2000; // A connection that closes within a second counts as one whose request never arrived.
const JSON_TYPE = { "content-type": "application/json" };

const CHAT = {
  whole: (text, input, output) => ({
    id: "c",
    object: "chat.completion",
    model: "up",
    choices: text ? [{ index: 0, message: { role: "assistant", content: text }, finish_reason: "stop" }] : [],
    usage: chatUsage(input, output, 0),
  }),
  opening: () => chunk({ role: "assistant" }),
  text: (text) => chunk({ content: text }),
  end: (input, output) => chatEnd(chatUsage(input, output, 0)),
  error: { error: { message: "The server had an error.", type: "server_error" } },
};

const message = (content, usage, reason) => ({
  id: "msg_1",
  type: "message",
  role: "assistant",
  model: "up",
  content,
  stop_reason: reason,
  usage,
});

const MESSAGES = {
  whole: (text, input, output) =>
    message(text ? [{ type: "text", text }] : [], { input_tokens: input, output_tokens: output }, "end_turn"),
  opening: (input) => named("message_start", { message: message([], { input_tokens: input, output_tokens: 0 }, null) }),
  text: (text) =>
    named("content_block_start", { index: 0, content_block: { type: "text", text: "" } }) +
    named("content_block_delta", { index: 0, delta: { type: "text_delta", text } }),
  end: (input, output) =>
    named("content_block_stop", { index: 0 }) +
    named("message_delta", { delta: { stop_reason: "end_turn" }, usage: { output_tokens: output } }) +
    named("message_stop"),
  error: { type: "error", error: { type: "api_error", message: "Internal server error" } },
};

const refuse = (status) => ({
  act: ({ response, dialect }) => response.writeHead(status, JSON_TYPE).end(JSON.stringify(dialect.error)),
});

// It closes the connection only when the bytes are on their way.
const breakOff = (response, bytes) => response.writeHead(200, EVENTS).write(bytes, () => response.socket.end());

// What a provider does with an attempt. `output` is the tokens that it bills beside the prompt; without that, the attempt
// is free. With `isUncounted`, its count never leaves. A fault with `stream` happens only to streams, or only to others.
export const BEHAVIOURS = {
  answers: {
    output: OUTPUT_TOKENS,
    act({ response, dialect, isStream, text, input }) {
      if (!isStream)
        return response.writeHead(200, JSON_TYPE).end(JSON.stringify(dialect.whole(text, input, OUTPUT_TOKENS)));
      return response
        .writeHead(200, EVENTS)
        .end(dialect.opening(input) + dialect.text(text) + dialect.end(input, OUTPUT_TOKENS));
    },
  },
  "fails with 500": refuse(500),
  "is overloaded": refuse(503),
  "sends an empty answer": {
    stream: false,
    output: 0,
    act: ({ response, dialect, input }) =>
      response.writeHead(200, JSON_TYPE).end(JSON.stringify(dialect.whole("", input, 0))),
  },
  "breaks off before any content": {
    stream: true,
    output: 0,
    isUncounted: true,
    act: ({ response, dialect, input }) => breakOff(response, dialect.opening(input)),
  },
  "breaks off in its content": {
    stream: true,
    output: OUTPUT_TOKENS,
    isUncounted: true,
    act: ({ response, dialect, input, text }) => breakOff(response, dialect.opening(input) + dialect.text(text)),
  },
  "closes a silent connection": {
    output: 60,
    isUncounted: true,
    act: ({ response }) => sleep(SILENCE_MS).then(() => response.destroy()),
  },
};

const batchOf = (path, id) =>
  path.includes("/messages/")
    ? { id: `msgbatch_${id}`, type: "message_batch", processing_status: "in_progress" }
    : { id: `batch_${id}`, object: "batch", status: "validating" };

const promptTokensOf = (text) =>
  text.includes(COSTLY) ? 100000 : Math.ceil(/\[call \d+\][^"]*|$/.exec(text)[0].length / 4);

class Providers {
  // Each request that has a prompt: its `provider`, `credential`, `model`, `call` and `text`, and whether it `isPaid`.
  received = [];
  // Each billed attempt of a chat: its `provider`, `credential`, `model`, `call`, `behaviour`, `usd` and `isUncounted`.
  bill = [];
  // The receipts that a sink has sent.
  receipts = [];
  // The names of BEHAVIOURS for the attempts of each call.
  faults = new Map();
  #files = new Map();
  #gate = null;

  // No chat is answered until release().
  hold() {
    this.#gate = Promise.withResolvers();
  }

  release() {
    this.#gate?.resolve();
  }

  #receive({ url, headers }, text) {
    const model = /(?:\/models\/|\?model=|"model": ?"|name="model"\r\n\r\n)([\w.-]+)/.exec(`${url} ${text}`)?.[1];
    const credential = headers["x-api-key"] ?? headers.authorization?.replace("Bearer ", "");
    const call = Number(/\[call (\d+)\]/.exec(text)?.[1]),
      isPaid = !/(count|input)_?tokens/i.test(url);
    const entry = { provider: url.split("/")[1], credential, model, call, text, isPaid };
    this.received.push(entry);
    return entry;
  }

  async #chat(request, response, { text, ...attempt }) {
    const { model, call } = attempt,
      planned = this.faults.get(call)?.shift(),
      behaviour = model === ALWAYS_DOWN ? "fails with 500" : (planned ?? "answers"),
      { output, isUncounted, act } = BEHAVIOURS[behaviour],
      price = PRICES[model] ?? PRICES.small;
    const input = promptTokensOf(text);
    if (output !== undefined)
      this.bill.push({ ...attempt, behaviour, isUncounted, usd: (input * price.input + output * price.output) / 1e6 });
    await this.#gate?.promise;
    const dialect = request.url.endsWith("/messages") ? MESSAGES : CHAT;
    act({ response, dialect, input, isStream: /"stream": ?true/.test(text), text: `${model} ${ANSWER}` });
  }

  // A file's lines count as received when a batch names it.
  #otherAnswer(request, text, response) {
    const path = request.url.split("?")[0];
    if (path.startsWith("/hook")) return { action: "allow" };
    if (path.startsWith("/sink"))
      this.receipts.push(
        ...text
          .trim()
          .split("\n")
          .map(JSON.parse)
          .filter(({ cost }) => cost),
      );
    if (!path.includes("/v1/") || path.startsWith("/otlp")) return {};
    if (request.method === "GET") return /batches\/./.test(path) ? batchOf(path, path.split("_").at(-1)) : { data: [] };
    if (path.endsWith("/files")) {
      const id = `file-${this.#files.size}`;
      this.#files.set(id, text);
      return { id, object: "file", bytes: text.length, created_at: 1, filename: "lines.jsonl", purpose: "batch" };
    }
    const { call } = this.#receive(request, this.#files.get(/"input_file_id": ?"([^"]+)/.exec(text)?.[1]) ?? text);
    if (/\/(chat|embed)$|:streamGenerateContent$/.test(path)) return void response.writeHead(400).end(); // It has arrived, which is enough.
    if (path.endsWith("_tokens")) return { input_tokens: promptTokensOf(text) };
    return path.endsWith("/batches") ? batchOf(path, call) : answerModelRoute(text, request, response);
  }

  async serve(request, response) {
    const pieces = await request.toArray().catch(() => null);
    if (!pieces) return;
    const text = Buffer.concat(pieces).toString();
    if (/\/(chat\/completions|messages)$/.test(request.url))
      return this.#chat(request, response, this.#receive(request, text));
    const json = this.#otherAnswer(request, text, response);
    if (json) response.writeHead(200, JSON_TYPE).end(JSON.stringify(json));
  }

  // A realtime session's items count as received when a response is asked for.
  serveSession(socket, request) {
    const say = (type, more) => socket.send(JSON.stringify({ type, event_id: "e", ...more }));
    const model = new URL(request.url, "http://provider").searchParams.get("model");
    let items = "";
    socket.on("error", () => {});
    socket.on("message", (data) => {
      items += data;
      if (JSON.parse(data).type !== "response.create") return;
      this.#receive(request, items);
      const usage = { total_tokens: 11, input_tokens: 10, output_tokens: 1 };
      say("response.created", { response: { id: "resp_1", status: "in_progress" } });
      say("response.done", { response: { id: "resp_1", status: "completed", output: [], usage } });
    });
    say("session.created", { session: { type: "realtime", id: "sess_1", model } });
  }
}

// A provider's URL is `url`, its name and "/v1". The paths /hook, /sink and /otlp stand for a company's own services.
export async function startProviders() {
  const providers = new Providers(),
    server = http.createServer({ keepAliveTimeout: 0 }, (request, response) => providers.serve(request, response)),
    sockets = new WebSocketServer({ server });
  sockets.on("connection", (socket, request) => providers.serveSession(socket, request));
  await once(server.listen(0, "127.0.0.1"), "listening");
  return Object.assign(providers, {
    url: `http://127.0.0.1:${server.address().port}`,
    close() {
      for (const socket of sockets.clients) socket.terminate();
      server.close().closeAllConnections();
    },
  });
}
