// What the gateway does around a chat: schemas, stored conversations, policies and hooks.
import { claude, completion, whole } from "../../../tools/tests/e2e/support/scripted.mjs";
import { ask, inParallel } from "../ask.mjs";
import { UNGUARDED, call, row, stage, stageWith } from "../stage.mjs";
import { chatOf, fresh, prose, times, user, words } from "../texts.mjs";
import { HELLO } from "./chats.mjs";

const objectOf = (properties) => ({
  type: "object",
  properties,
  required: Object.keys(properties),
  additionalProperties: false,
});
const SCHEMA = objectOf({
  rows: {
    type: "array",
    items: objectOf({ id: { type: "integer" }, name: { type: "string" }, kind: { enum: ["a", "b"] } }),
  },
});
const rowsOf = (count, random) =>
  JSON.stringify({ rows: times(count, (id) => ({ id, name: words(random, 4), kind: "b" })) });

const endpoints = stageWith(({ projects }) =>
  projects.push({
    id: "texts",
    endpoints: [
      { slug: "checked", model: "openai", output_schema: SCHEMA },
      { slug: "talk", model: "quick", sessions: { enabled: true } },
    ],
  }),
);

const outputSchema = (count, random) => ({
  path: "/api/texts/checked",
  body: '{"input":"List."}',
  answer: completion({ content: rowsOf(count, random) }),
});

const strictSchema = (count, random) => ({
  body: chatOf("anthropic", [user("List.")], {
    response_format: { type: "json_schema", json_schema: { name: "rows", strict: true, schema: SCHEMA } },
  }),
  answer: whole(claude([{ type: "text", text: rowsOf(count, random) }])),
});

const post = (world, path, body, headers) => ask(world, "POST", path, { key: "plain", body, headers });

// The history is at its limit, so each further turn costs the same.
async function session(bytes, random, world) {
  const body = JSON.stringify({ input: prose(random, bytes) });
  const headers = { "x-session-id": (await post(world, "/api/texts/talk", body)).headers["x-session-id"] };
  await inParallel(30, () => post(world, "/api/texts/talk", body, headers), 1);
  return { path: "/api/texts/talk", body, headers };
}

// The floor sends the whole history itself.
const RESENT = {
  name: "with the history in the request",
  run: (world, { input }) =>
    call(world, { path: "/v1/responses", body: JSON.stringify({ model: "anthropic", input, store: false }) }),
};

async function chain(count, random, world) {
  const input = times(count, () => user(prose(random, 2000)));
  let previous_response_id;
  world.answer = HELLO.anthropic;
  for (const { content } of input)
    previous_response_id = (
      await post(world, "/v1/responses", { model: "anthropic", input: content, previous_response_id })
    ).json.id;
  return {
    path: "/v1/responses",
    body: JSON.stringify({ model: "anthropic", input: "More.", previous_response_id }),
    input,
  };
}

async function conversation(count, random, world) {
  const input = times(count, () => user(words(random, 40))),
    { id } = (await post(world, "/v1/conversations", {})).json;
  for (let n = 0; n < count; n += 20)
    await post(world, `/v1/conversations/${id}/items`, { items: input.slice(n, n + 20) });
  world.answer = HELLO.anthropic;
  return {
    path: "/v1/responses",
    body: JSON.stringify({ model: "anthropic", input: "More.", conversation: id }),
    input,
  };
}

const turn =
  (more, model = "quick") =>
  (bytes, random) => ({ body: fresh(chatOf(model, [user(`NEW ${prose(random, bytes)}`)])), ...more });
const PLAIN = { ...UNGUARDED, name: "a plain key" };

const policies = stageWith((settings) => {
  const budget = { monthly_usd: 1e5, models: [{ match: "*qui*", monthly_usd: 1e4 }] };
  settings.teams.push({
    id: "ruled",
    tags: { cost_center: "4100" },
    routing: { allowed_providers: ["quick"] },
    users: { budget },
  });
  settings.keys.push({ name: "person", secret: "person", team: "ruled", user: "ann" });
  settings.routing = { rules: [{ when: { team: "ruled", model: "quick", percent: 100 }, use: { model: "quick" } }] };
});

const hooked = stageWith(({ keys }, { origin }) =>
  keys.push({
    name: "hooked",
    secret: "hooked",
    guardrails: { hooks: [{ url: `${origin}/check`, when: "request", timeout_ms: 30000, on_failure: "close" }] },
  }),
);

let calls = 0;
const IDEMPOTENT = (world, input) => call(world, { ...input, headers: { "idempotency-key": `call-${calls++}` } });

const tableAlone = (drawn) => stage(drawn, ({ cache }) => (cache.semantic.encoder_file = "none"));

async function unlike(count, random, world) {
  const question = () =>
    times(6, () =>
      Math.floor(random() * 36 ** 6)
        .toString(36)
        .replace(/\d/g, "e"),
    ).join(" ");
  const input = { key: "semantic", body: () => chatOf("quick", [user(question())], { temperature: 0 }) };
  await inParallel(count, () => call(world, input));
  return input;
}

const catalog = ({ build, size }) =>
  stage({ build }, ({ models }) => models.push(...times(size, (n) => ({ ...models[0], id: `model-${n}` }))));
catalog.isShared = true;
const listing = (name, path) =>
  row(name, 100, "models", () => ({ method: "GET", path, expected: /model-/ }), { scene: catalog, floor: undefined });

export const rows = [
  row("schema-of-endpoint", 200, "rows", outputSchema, { scene: endpoints }),
  row("schema-translated", 200, "rows", strictSchema),
  row("stored-session", 300, "bytes in a turn", session, { scene: endpoints }),
  row("stored-chain", 30, "turns", chain, { floor: RESENT }),
  row("stored-conversation", 200, "items", conversation, { floor: RESENT }),
  row("policies", 50000, "bytes", turn({ key: "person" }), { scene: policies, floor: PLAIN }),
  row("hook", 50000, "bytes", turn({ key: "hooked", answer: whole({ action: "allow" }) }), {
    scene: hooked,
    floor: PLAIN,
  }),
  row("idempotency", 50000, "bytes", turn(), { run: IDEMPOTENT, floor: { name: "without its key", run: call } }),
  row("auto", 50000, "bytes", turn({}, "auto")),
  row("cache-semantic-table", 300, "entries", unlike, {
    scene: tableAlone,
    floor: { ...UNGUARDED, name: "without the cache" },
  }),
  listing("models-list", "/v1/models"),
  listing("models-for-codex", "/v1/me/codex"),
  listing("models-for-opencode", "/v1/me/opencode"),
];
