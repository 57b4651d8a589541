// A gateway before a provider that repeats what it is told in each dialect, and the ways to ask it under guardrails.
import assert from "node:assert/strict";
import fs from "node:fs";
import { startEcho } from "./echo_provider.mjs";
import { eventually, post, startGateway } from "./harness.mjs";
import { admin, openToRestart } from "./tenancy_world.mjs";

export const MAIL = "ann@example.org",
  CARD = "4111 1111 1111 1111",
  PHONE = "415-555-0132";
export const PERSONAL = /example\.org|4111 ?1111|555-0132|Zeus/;
export const SEARCH = { pii_detection_enabled: true },
  MASK = { ...SEARCH, pii_action: "mask" };
const SCHEMA = { type: "object", properties: { said: { type: "string" } } };
export const user = (content) => ({ role: "user", content });
export const joined = (events, pick) => events.map((event) => pick(event) ?? "").join("");
const deltasOf = (events, type) =>
  joined(events, (event) => (event.type === `response.${type}.delta` ? event.delta : ""));

// Each reads an answer, whole or as events, into its text and its tool's arguments.
export const DIALECTS = {
  chat: {
    path: "/v1/chat/completions",
    body: (text) => ({
      messages: [user(text)],
      tools: [{ type: "function", function: { name: "note", parameters: SCHEMA } }],
    }),
    whole: ({ choices: [{ message }] }) => [message.content, message.tool_calls[0].function.arguments],
    events: (all) => [
      joined(all, (e) => e.choices?.[0].delta.content),
      joined(all, (e) => e.choices?.[0].delta.tool_calls?.[0].function.arguments),
    ],
  },
  messages: {
    path: "/v1/messages",
    body: (text) => ({ max_tokens: 99, messages: [user(text)], tools: [{ name: "note", input_schema: SCHEMA }] }),
    whole: ({ content }) => [content[0].text, JSON.stringify(content[1].input)],
    events: (all) => [joined(all, (e) => e.delta?.text), joined(all, (e) => e.delta?.partial_json)],
  },
  responses: {
    path: "/v1/responses",
    body: (input) => ({ input, store: false, tools: [{ type: "function", name: "note", parameters: SCHEMA }] }),
    whole: ({ output }) => [output[0].content[0].text, output[1].arguments],
    events(all) {
      const read = [deltasOf(all, "output_text"), deltasOf(all, "function_call_arguments")];
      if (all.at(-1).type !== "response.completed") return read;
      assert.deepEqual(
        all.map((event) => event.sequence_number),
        [...all.keys()],
      );
      assert.deepEqual(this.whole(all.at(-1).response), read);
      return read;
    },
  },
};
export const NAMES = Object.keys(DIALECTS);
export const WAYS = NAMES.flatMap((dialect) =>
  [false, true].map((stream) => ({ dialect, stream, model: `echo/${dialect}` })),
);
WAYS.push(...["messages", "responses"].map((dialect) => ({ dialect, stream: true, model: "echo/chat" })));
export const eventsOf = (raw) => [...raw.matchAll(/^data: (\{.*)$/gm)].map((match) => JSON.parse(match[1]));

export async function ask(world, key, text, { dialect = "chat", headers, ...more } = {}) {
  const way = DIALECTS[dialect];
  const response = await post(world, way.path, { model: "echo/chat", ...way.body(text), ...more }, { key, headers });
  const raw = await response.text(),
    answer = { raw, status: response.status, headers: response.headers };
  if (!response.ok) return { ...answer, error: JSON.parse(raw).error };
  const [said, written] = more.stream ? way.events(eventsOf(raw)) : way.whole(JSON.parse(raw));
  return { ...answer, text: said, written, both: () => [said, JSON.parse(written).said] };
}

export async function keyWith(world, guardrails, more = {}) {
  const made = await admin(world, "POST", "/admin/keys", { name: "guarded", guardrails, ...more });
  assert.equal(made.status, 201, made.text);
  return made.json.secret;
}

export const stored = (world, answer, part = "") =>
  eventually(async () => {
    const found = await admin(world, "GET", `/admin/receipts/${answer.headers.get("x-request-id")}${part}`);
    return found.status === 200 && found;
  }, "it is stored");
export const counts = async (world, answer) => (await stored(world, answer)).json.guardrails.redactions;
export const sent = (world) => JSON.parse(world.echo.got.at(-1));
export const refusal = ({ status, error }) => [status, error?.code, error?.kind];
export const blocked = (kind) => [422, "guardrail_blocked", kind];
export const hook = (world, more) => ({ url: `http://127.0.0.1:${world.echo.port}/hook`, timeout_ms: 60000, ...more });

async function open(build) {
  const echo = await startEcho(),
    kinds = { chat: "openai_compatible", messages: "anthropic", responses: "openai" };
  const world = await openToRestart(build, {
    extra: "private_networks: { allow: [127.0.0.1] }\n",
    extraProviders: joined(
      NAMES,
      (name) =>
        `  - { name: ${name}, kind: ${kinds[name]}, base_url: "http://127.0.0.1:${echo.port}/v1", credentials: [{ name: a, api_key: b }] }\n`,
    ),
    extraModels: joined(
      NAMES,
      (name) =>
        `  - { id: echo/${name}, provider: ${name}${name === "responses" ? ", upstream_model: gpt-5-codex" : ""} }\n`,
    ),
  });
  const { close } = world;
  return Object.assign(world, {
    echo,
    close: () => close().finally(echo.stop),
    async restart(config) {
      assert.equal((await world.gateway.stop()).code, 0);
      world.gateway = await startGateway(build, { dataDir: world.dataDir, config });
    },
  });
}

const fresh = (tests) =>
  Object.fromEntries(Object.entries(tests).map(([name, test]) => [name, (world) => world.echo.reset() && test(world)]));
export const hasHyperscan = fs.readFileSync(`${process.argv[2]}/.config`, "utf8").includes("CONFIG_HYPERSCAN=y");

/** A suite in which each test begins with a provider that has got nothing. */
export const guardrailSuite = (name, tests) => ({ name, open, tests: fresh(tests) });
