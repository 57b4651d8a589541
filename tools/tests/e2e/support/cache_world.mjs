// A gateway with its cache on, in front of a provider whose every answer is another one and which a test can hold back.
import { once } from "node:events";
import { fetchWhole } from "./client.mjs";
import { headOf, openGateway } from "./gateway.mjs";
import { KEY, MASTER_KEY, eventually, post, startMock } from "./harness.mjs";
import { startProvider } from "./scripted_provider.mjs";

const usage = { prompt_tokens: 100, completion_tokens: 50, total_tokens: 150 };
export const COST_USD = 0.0002;
export const PROJECT = "7d0f2f7e-8a53-4e0c-9a6e-1f7b7f5a2c11";

export const vectorOf = (text, length = 3) =>
  Array.from({ length }, (_, i) => [...String(text)].reduce((sum, c) => ((sum * 7) % 9973) + c.charCodeAt(0), i) / 8);

function embed({ input, dimensions }) {
  const data = [input]
    .flat()
    .map((text, index) => ({ object: "embedding", index, embedding: vectorOf(text, dimensions) }))
    .reverse();
  return {
    object: "list",
    model: "m",
    data,
    usage: { prompt_tokens: 10 * data.length, total_tokens: 10 * data.length },
  };
}

// What a test may plan for the next call: `gate` (a promise), `status`, `finish`, `breaks`, and `rest`, the pieces behind the first.
async function answer(body, response, number, { gate, status, finish = "stop", breaks, rest = ["é", "."] }) {
  const head = { id: `chatcmpl-${number}`, created: 1, model: "m", system_fingerprint: "fp_own" },
    first = `Answer ${number} `;
  const send = (more) =>
    response.write(`data: ${JSON.stringify({ ...head, object: "chat.completion.chunk", ...more })}\n\n`);
  const say = (delta, reason = null) => send({ choices: [{ index: 0, delta, finish_reason: reason }] });
  const end = (json) =>
    response.writeHead(status ?? 200, { "content-type": "application/json" }).end(JSON.stringify(json));
  if (body.stream && !status) {
    response.setHeader("content-type", "text/event-stream");
    say({ role: "assistant", content: first });
  }
  await gate;
  if (breaks) return response.end();
  if (status) return end({ error: { message: "No." } });
  if (body.input) return end(embed(body));
  if (!body.stream)
    return end({
      ...head,
      object: "chat.completion",
      usage,
      choices: [{ index: 0, message: { role: "assistant", content: first + rest.join("") }, finish_reason: finish }],
    });
  for (const content of rest) say({ content });
  say({}, finish);
  send({ choices: [], usage });
  return response.end("data: [DONE]\n\n");
}

const PRICE = "price: { input: 1, output: 2 }",
  SECRET = "credentials: [{ api_key: upstream-secret }]";

const configuration = (world, url, more) => `${headOf(world)}shards: 3
log: { access: false }
routing: { retries: { budget_percent: 100, pause_ms: 0 }, breaker: { consecutive_failures: 1000000, min_requests: 1000000 } }
providers:
  - { name: own, kind: openai_compatible, base_url: "${url}/v1", ${SECRET} }
  - { name: openai, kind: openai, base_url: "${world.mock.base}/v1", ${SECRET} }
  - { name: anthropic, kind: anthropic, base_url: "${world.mock.base}", ${SECRET} }
models:
  - { id: own/plain, provider: own, ${PRICE} }
  - { id: own/first, provider: own, fallback: [own/plain], ${PRICE} }
  - { id: gpt, provider: openai, upstream_model: mock, ${PRICE} }
  - { id: gpt-tool, provider: openai, upstream_model: mock-tool, ${PRICE} }
  - { id: claude, provider: anthropic, upstream_model: mock, ${PRICE} }
  - { id: claude-tool, provider: anthropic, upstream_model: mock-tool, ${PRICE} }
workspaces:
  - { id: other }
  - { id: private, retention: { conversation_store: false } }
  - { id: without, cache: { cache_enabled: false } }
keys:
  - { name: app, secret: ${KEY} }
  - { name: other, secret: other, workspace: other }
  - { name: private, secret: private, workspace: private }
  - { name: without, secret: without, workspace: without }
  - { name: with, secret: with, workspace: without, cache: { cache_enabled: true, exclude_models: [first] } }
  - { name: first-only, secret: first-only, models: [own/first] }
  - { name: not-own, secret: not-own, routing: { blocked_providers: [own] } }
  - { name: limited, secret: limited, limits: { rph: 2, tpm: 10 } }
  - { name: brief, secret: brief, cache: { ttl_seconds: 1 } }
  - { name: small, secret: small, cache: { max_bytes: 8000 } }
projects:
  - id: ${PROJECT}
    endpoints:
      - { slug: cached, model: own/plain, sessions: { enabled: true } }
      - { slug: fresh, model: own/plain, cache: { cache_enabled: false } }
${more}
`;

function addHelpers(world) {
  world.admin = async (method, target, body) =>
    (await fetchWhole(world, target, body, { method, key: MASTER_KEY, headers: { connection: "close" } })).json;
  world.metric = async (name) => {
    const page = await fetch(`${world.base}/metrics`, {
      headers: { authorization: `Bearer ${MASTER_KEY}`, connection: "close" },
    });
    return Number((await page.text()).match(`\ntollgate_cache_${name} (\\S+)`)[1]);
  };
  world.receipt = ({ headers }) =>
    eventually(async () => {
      const receipt = await world.admin("GET", `/admin/receipts/${headers.get("x-request-id")}`);
      return receipt.cache && receipt;
    }, "a receipt");
  // Each call has a connection of its own, so that they spread over the shards.
  world.post = (target, body, options = {}) =>
    post(world, target, body, { ...options, headers: { connection: "close", ...options.headers } });
  world.send = (content, more, options) =>
    world.post("/v1/chat/completions", { model: "own/plain", messages: [{ role: "user", content }], ...more }, options);
  world.ask = async (...request) => read(await world.send(...request));
  world.status = async (...request) => (await world.ask(...request)).cache;
}

export async function read(response) {
  const body = await response.text();
  const json = body.startsWith("{")
    ? [JSON.parse(body)]
    : [...body.matchAll(/^data: (\{.*)$/gm)].map(([, data]) => JSON.parse(data));
  const text = json
    .map(({ choices }) => (choices?.[0]?.message ?? choices?.[0]?.delta)?.content ?? choices?.[0]?.text ?? "")
    .join("");
  return {
    status: response.status,
    headers: response.headers,
    cache: response.headers.get("x-gateway-cache"),
    body,
    json,
    text,
  };
}

export const CACHE_ON = "disk_reserve_bytes: 0\ncache: { cache_enabled: true }";

export async function openCacheWorld(build) {
  const mock = await startMock(build),
    world = await openGateway(build, undefined, { after: mock.stop }),
    { start } = world;
  const provider = await startProvider(async ({ body }, response) => {
    await answer(body, response, world.seen.push({ body, closed: once(response, "close") }), world.plans.shift() ?? {});
    return response;
  });
  addHelpers(Object.assign(world, { mock, seen: [], plans: [], closers: [provider] }));
  world.start = (more = CACHE_ON) => start(configuration(world, provider.url, more));
  await world.start();
  return world;
}
