// The ways in. A call takes one row of each table, and the first row of a table is the plain way. Each leads to Opus.
import { execFile } from "node:child_process";
import fs from "node:fs";
import { promisify } from "node:util";
import { fetchWhole, send } from "../../support/client.mjs";
import { KEY } from "../../support/harness.mjs";
import { MODEL_ROUTES } from "../../support/model_routes.mjs";
import { SCIM_TOKEN, create, oktaUser } from "../../support/scim.mjs";
import { connect } from "../../support/sockets.mjs";
import { MODELS, PERSON, PLAIN, merge, providerOf } from "../company.mjs";
import { ALWAYS_DOWN, OPUS, PRICES } from "../provider.mjs";

const price = PRICES[OPUS];
const down = (more) => ({ provider: "beta", upstream_model: ALWAYS_DOWN, price: PRICES.small, ...more });
const rule = (model, more) => ({ routing: { rules: [{ when: { model, ...more }, use: { model: MODELS.opus } }] } });

// `model` is the name in the request, `body` has further members, and `settings` make that way exist.
// With `isSameEntry`, the caller asks for the very entry MODELS.opus.
export const NAMES = [
  { name: "the model's id", model: MODELS.opus, isSameEntry: true },
  { name: "a short name", model: OPUS, isSameEntry: true },
  {
    name: "an alias",
    model: "best",
    isSameEntry: true,
    settings: { models: { [MODELS.opus]: { aliases: ["best"] } } },
  },
  {
    name: "a public name",
    model: "Our best",
    isSameEntry: true,
    settings: { models: { [MODELS.opus]: { public_name: "Our best" } } },
  },
  {
    name: "an entry with that upstream name",
    model: "smart",
    settings: { models: { smart: { provider: "beta", upstream_model: OPUS, price } } },
  },
  {
    name: "a deployment with that upstream name",
    model: "balanced",
    settings: { models: { balanced: { deployments: [{ provider: "beta", upstream_model: OPUS }], price } } },
  },
  {
    name: "a wildcard",
    model: `any/${OPUS}`,
    settings: { models: { "any/*": { provider: "beta", upstream_model: "*", price } } },
  },
  { name: "a fallback", model: "shaky", settings: { models: { shaky: down({ fallback: [MODELS.opus] }) } } },
  {
    name: "a request's own fallback",
    model: "down",
    body: { "x-fallback-chain": [MODELS.opus] },
    settings: { models: { down: down() } },
  },
  { name: "a rule", model: "ruled", settings: merge({ models: { ruled: down() } }, rule("ruled")) },
  {
    name: "a percent rule",
    model: "tried",
    settings: merge({ models: { tried: down() } }, rule("tried", { percent: 100 })),
  },
  {
    name: "auto",
    model: "auto",
    settings: { models: { [MODELS.opus]: { quality: 1 } }, routing: { default_priority: "quality" } },
  },
  {
    name: "the default model",
    model: "",
    body: { model: undefined },
    settings: { routing: { default_model: MODELS.opus } },
  },
  ...Object.entries({ gamma: "openai", delta: "cohere", epsilon: "gemini" }).map(([provider, kind]) => ({
    name: `a provider of the kind ${kind}`,
    model: `opus-at-${kind}`,
    settings: {
      providers: providerOf(provider, kind, "main"),
      models: {
        [`opus-at-${kind}`]: {
          provider,
          upstream_model: OPUS,
          quality: 0,
          context_window: 10000,
          max_output_tokens: 100,
          price: {
            ...price,
            ...Object.fromEntries(
              ["image", "per_minute", "per_million_chars", "per_search"].map((unit) => [unit, 0.001]),
            ),
          },
        },
      },
    },
  })),
];

const chatOf = ({ model, text, body }) => ({
  model,
  max_tokens: 10,
  messages: [{ role: "user", content: text }],
  ...body,
});
const post = (call, path, body, headers) =>
  fetchWhole(call.node, path, body, { key: call.key, headers: { ...call.headers, ...headers } });

function ofModelRoute([path, body, type]) {
  const isStream = body.includes('"stream":true'),
    models = /"(gpt|claude|gemini|ranker)"|(?<=\r\n\r\n)gpt/;
  return {
    name: `${path.replace("/gemini:", "/MODEL:")}${isStream ? " as a stream" : ""}`,
    send({ node, key, headers, model, text, body: more }) {
      const told = body.replace(/(Say h|H)ello\./g, text),
        isJson = type.includes("json"),
        members = isJson && { ...JSON.parse(told), ...(models.test(body) && { model }), ...more };
      return send(node, "POST", path.replace("/gemini:", `/${encodeURIComponent(model)}:`), {
        key,
        headers: { ...headers, "content-type": type },
        body: isJson ? JSON.stringify(members) : told.replace(models, model),
      });
    },
  };
}

async function overSocket({ node, key, headers }, path, ...events) {
  const socket = await connect(node, path, { key, headers });
  if (socket.error) return;
  const isEnd = (data) => /^(error|response\.(done|completed|failed))$/.test(JSON.parse(data).type);
  socket.on("message", (data) => isEnd(data) && socket.close());
  events.forEach(socket.say);
  await socket.ended;
}

async function openAiBatch(call) {
  const line = { custom_id: "a", method: "POST", url: "/v1/chat/completions", body: chatOf(call) },
    body = new FormData();
  body.set("purpose", "batch");
  body.set("file", new Blob([`${JSON.stringify(line)}\n`]), "lines.jsonl");
  const headers = { authorization: `Bearer ${call.key}`, ...call.headers },
    { id } = await (await fetch(`${call.node.base}/v1/files`, { method: "POST", headers, body })).json();
  if (id) await post(call, "/v1/batches", { input_file_id: id, endpoint: line.url, completion_window: "24h" });
}

// An endpoint has its own model, so it stands for an API and a name together.
const endpoint = (name, slug, fields) => ({
  name,
  isEndpoint: true,
  settings: { projects: { texts: { endpoints: { [slug]: fields } } } },
  send: (call) => post(call, `/api/texts/${slug}`, { input: call.text, max_tokens: 10 }),
});

// `send(call)` makes the call and waits for its end.
export const APIS = [
  ...new Map(MODEL_ROUTES.map(ofModelRoute).map((api) => [api.name, api])).values(),
  {
    name: "Azure's path",
    send: (call) => post(call, `/openai/deployments/${encodeURIComponent(call.model)}/chat/completions`, chatOf(call)),
  },
  { name: "LiteLLM's path", send: (call) => post(call, "/chat/completions", chatOf(call)) },
  {
    name: "a WebSocket of responses",
    send: (call) => overSocket(call, "/v1/responses", { type: "response.create", model: call.model, input: call.text }),
  },
  {
    name: "a realtime session",
    send: (call) =>
      overSocket(
        call,
        `/v1/realtime?model=${encodeURIComponent(call.model)}`,
        {
          type: "conversation.item.create",
          item: { type: "message", role: "user", content: [{ type: "input_text", text: call.text }] },
        },
        { type: "response.create" },
      ),
  },
  {
    name: "a batch of messages",
    send: (call) =>
      post(
        call,
        "/v1/messages/batches",
        { requests: [{ custom_id: "a", params: chatOf(call) }] },
        { "anthropic-version": "2023-06-01" },
      ),
  },
  { name: "a batch in a file", send: openAiBatch },
  endpoint("an endpoint", "plain", { model: MODELS.opus, system_prompt: "Be brief.", user_template: "{{input}}" }),
  endpoint("an endpoint with all its options", "full", {
    model: MODELS.opus,
    input_schema: { type: "string" },
    streaming_enabled: false,
    sessions: { enabled: true, ttl_seconds: 60, max_messages: 10, max_tokens: 1000 },
    limits: { rpm: 100000, rph: 100000 },
    cache: { cache_enabled: true },
    guardrails: { pii_detection_enabled: false, pii_action: "flag" },
  }),
  endpoint("an endpoint's failover", "failing", { model: "down", failover: [`beta/main:${OPUS}`] }),
  endpoint("an endpoint's rule", "ruled", { model: "down", rules: [{ use: { model: MODELS.opus } }] }),
];

const storedKey = (fields) => async (company) =>
  (await company.api("POST", "/keys", { name: `stored-${fields.user ?? "app"}`, ...fields })).secret;
const signIn = (company) => company.token({ groups: ["web"] });
const inWeb = { workspace: "default", team: "web" };

// `open(company)` gives the key. The other members say which restrictions bind the caller: `isPerson` for the person
// of PERSON, and `isNamed` if a shared key only claims their name.
export const CALLERS = [
  { name: "a declared key", ...inWeb, open: () => KEY },
  { name: "a stored key", ...inWeb, open: storedKey({ team: "web" }) },
  { name: "a token", ...inWeb, isPerson: true, open: signIn },
  {
    name: "a personal key",
    ...inWeb,
    isPerson: true,
    open: async (company) =>
      (await fetchWhole(company.nodes[0], "/v1/me/keys", { name: "laptop" }, { key: await signIn(company) })).json
        .secret,
  },
  { name: "a key under their subject", ...inWeb, isPerson: true, open: storedKey({ team: "web", user: PERSON.sub }) },
  { name: "a key under their address", ...inWeb, isPerson: true, open: storedKey({ team: "web", user: PERSON.email }) },
  {
    name: "a key under their address with other capitals",
    ...inWeb,
    isPerson: true,
    open: storedKey({ team: "web", user: PERSON.email.toUpperCase() }),
  },
  {
    name: "their key in another workspace",
    workspace: "research",
    isPerson: true,
    open: storedKey({ workspace: "research", user: PERSON.sub }),
  },
  ...Object.entries({ subject: PERSON.sub, address: PERSON.email }).map(([id, user]) => ({
    name: `a front end that names their ${id}`,
    workspace: "default",
    isPerson: true,
    isNamed: true,
    headers: { "x-user": user },
    open: () => "the-front-end's-key",
  })),
];

// As the manual does it: in the gateway's folder.
const tollgate = ({ build, nodes }, ...words) =>
  promisify(execFile)(`${build}/tollgate`, words, { cwd: nodes[0].dataDir });

// `before(company)` happens before the restriction, and `reach(company)` after it. The calls then go to the last node.
// The places without `settings` follow each other at one gateway.
export const PLACES = [
  { name: "the same node", reach() {} },
  { name: "a restart", reach: (company) => company.restart() },
  {
    name: "a restore of an earlier backup",
    needsStoredBlock: true,
    before: (company) => tollgate(company, "backup", "backups"),
    async reach(company) {
      const [node] = company.nodes,
        restored = `${node.data}-restored`;
      await node.stop();
      await tollgate(company, "restore", "backups", "-d", restored);
      fs.rmSync(node.data, { recursive: true });
      fs.renameSync(restored, node.data);
      await node.start();
    },
  },
  { name: "another node", settings: { cluster: { enabled: true } }, reach: (company) => company.agreed() },
];

const PEOPLE = {
  workspaces: { default: { users: { header: "x-user" } }, research: {} },
  keys: { front: { secret: "the-front-end's-key" } },
  identity: {
    issuers: {
      ISSUER: {
        audience: "tollgate",
        name_claim: "email",
        keys: [{ claim: "groups", value: "web", team: "web", personal_keys: 3, personal_keys_days: 30 }],
        scim: { token: SCIM_TOKEN, id_from: "userName" },
      },
    },
  },
};

export const WITH_ALL_WAYS = merge(PLAIN, PEOPLE, ...[...NAMES, ...APIS].map(({ settings }) => settings));

// Gives each caller its key, after the issuer has announced the person.
export async function openCallers(company) {
  company.scimUser = await create(company.nodes[0], oktaUser(PERSON.email, "an-id-that-no-token-has"));
  company.keys = new Map();
  for (const caller of CALLERS) company.keys.set(caller.name, await caller.open(company));
}
