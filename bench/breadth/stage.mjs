// The scene of the rows of calls: one shard, each kind of provider, and an HTTP route that passes the same bytes unread.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import { issue } from "../../tools/tests/e2e/support/certificates.mjs";
import { headOf, openGateway, yamlOf } from "../../tools/tests/e2e/support/gateway.mjs";
import { freePort } from "../../tools/tests/e2e/support/harness.mjs";
import { completion } from "../../tools/tests/e2e/support/scripted.mjs";
import { sum } from "./meters.mjs";

export const CHAT = "/v1/chat/completions";
const KINDS = ["openai", "anthropic", "gemini", "bedrock", "cohere"];
const MASKS = { pii_detection_enabled: true, pii_action: "mask" };

// A key's secret is its name.
const KEYS = {
  plain: { team: "ours" },
  teammate: { team: "ours" },
  stranger: { team: "theirs" },
  masked: { team: "ours", guardrails: MASKS },
  screened: { guardrails: { pii_responses: true, pii_action: "redact" } },
  denying: { guardrails: { deny_patterns: ["ignore (all )?previous instructions", "internal use only"] } },
  cached: { cache: { cache_enabled: true } },
  semantic: { cache: { cache_enabled: true, semantic: { enabled: true } } },
  routed: { scopes: ["endpoints"], endpoints: ["plain/*"] },
};

// An answer is one of scripted.mjs, or a function from the request's body to one. Its bytes are joined only once.
const joined = new WeakMap();
function bytesOf(answer) {
  if (!joined.has(answer)) joined.set(answer, Buffer.concat(answer.pieces.map((piece) => Buffer.from(piece))));
  return joined.get(answer);
}

const HELLO = completion({ content: "Hello." });

// Calls of the model `quick` get a short answer, and all others get world.answer.
function provide(world) {
  return async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    const given = request.url.startsWith("/quick") ? HELLO : (world.answer ?? HELLO);
    const answer = typeof given === "function" ? given(body) : given;
    if (answer.encoding) response.setHeader("content-encoding", answer.encoding);
    if (answer.stream) response.writeHead(200, { "content-type": answer.type });
    else response.setHeader("content-type", answer.type);
    response.end(bytesOf(answer));
  };
}

function settingsOf(origin, secureOrigin, folder) {
  const provider = (name, kind, base_url, more) => ({
    name,
    kind,
    base_url,
    credentials: [{ api_key: "upstream-secret", ...(kind === "bedrock" && { region: "eu-west-1" }) }],
    ...more,
  });
  const providers = [
    ...KINDS.map((kind) => provider(kind, kind, `${origin}/v1`)),
    provider("quick", "openai", `${origin}/quick`),
    provider("secure", "openai", `${secureOrigin}/v1`, {
      tls: { ca: `${folder}/issuer.pem`, server_name: "localhost" },
    }),
  ];
  const model = (id, name, upstream_model) => ({ id, provider: name, upstream_model, price: { input: 1, output: 2 } });
  return {
    shards: 1,
    log: { access: false },
    http: { overload_delay_ms: 86400000 },
    cache: { semantic: { embedding_timeout_ms: 60000 } },
    providers,
    models: [
      ...providers.map(({ name }) => model(name, name, "up")),
      model("titan", "bedrock", "amazon.titan-embed-text-v2:0"),
    ],
    teams: [{ id: "ours" }, { id: "theirs" }],
    projects: [{ id: "plain", kind: "http", routes: [{ name: "all", path: "/**", upstreams: [origin] }] }],
    keys: Object.entries(KEYS).map(([name, more]) => ({ name, secret: name, ...more })),
  };
}

// `extend(settings, world)` may add to both.
export const stageWith = (extend) => Object.assign((drawn) => stage(drawn, extend), { fitsAnySize: true });
stage.fitsAnySize = true;

export function stage({ build }, extend) {
  return openGateway(build, async (world) => {
    const { folder } = world;
    issue(folder, "localhost");
    const [cert, key] = ["pem", "key"].map((ending) => `${folder}/localhost.${ending}`);
    const servers = [
      http.createServer(provide(world)),
      https.createServer({ cert: fs.readFileSync(cert), key: fs.readFileSync(key) }, provide(world)),
    ];
    for (const server of servers)
      await once(Object.assign(server, { keepAliveTimeout: 0 }).listen(0, "127.0.0.1"), "listening");
    world.closers.push(...servers);
    world.secure = { port: await freePort(), servername: "localhost", ca: fs.readFileSync(`${folder}/issuer.pem`) };
    const [port, securePort] = servers.map((server) => server.address().port);
    const secureListener = JSON.stringify({ address: `127.0.0.1:${world.secure.port}`, tls: { cert, key } });
    world.origin = `http://127.0.0.1:${port}`;
    const settings = settingsOf(world.origin, `https://127.0.0.1:${securePort}`, folder);
    await extend?.(settings, world);
    return headOf(world).replace("}]", `}, ${secureListener}]`) + yamlOf(settings);
  });
}

// Unlike ask(), this keeps only the end of the response, so that a large one does not keep other calls waiting here.
// It fails unless that end has `expected`, which every API's usage has by default.
export async function call(world, { path = CHAT, key = "plain", expected = /token/i, ...more }) {
  const { method = "POST", body, answer, headers, tls } = more;
  if (answer) world.answer = answer;
  const request = (tls ? https : http).request({
    host: "127.0.0.1",
    port: world.port,
    method,
    path,
    headers: { authorization: `Bearer ${key}`, "content-type": "application/json", ...headers },
    ...(tls && { ...world.secure, ...tls }),
  });
  const [response] = await once(request.end(typeof body === "function" ? body() : body), "response");
  let pieces = [];
  for await (const piece of response) pieces = [...pieces.slice(-2), piece];
  const end = Buffer.concat(pieces).toString("latin1");
  assert.ok(
    response.statusCode === 200 && expected.test(end) && !/"error": ?\{/.test(end),
    `${response.statusCode} ${end.slice(-400)}`,
  );
}

export const ROUTED = {
  name: "through a route",
  run: (world, input) => call(world, { ...input, path: "/api/plain/v1", key: "routed", expected: /$/, tls: undefined }),
};
export const UNGUARDED = { name: "without guardrails", run: (world, input) => call(world, { ...input, key: "plain" }) };

// A row of one call, whose options `input(size, random, world)` gives.
export const row = (name, size, unit, input, more) => ({
  scene: stage,
  run: call,
  floor: ROUTED,
  name,
  size,
  unit,
  input(world, { size: drawn, random }) {
    world.answer = undefined;
    return input(drawn, random, world);
  },
  ...more,
});

// The most processor time that the gateway's `threads` use during one of the calls that are made while `long` lasts.
export async function longestWait(world, long, short, threads = /./) {
  const folder = `/proc/${world.gateway.child.pid}/task`;
  const read = (file) => fs.readFileSync(`${folder}/${file}`, "utf8");
  const usedMs = () =>
    sum(
      fs
        .readdirSync(folder)
        .map((id) => (threads.test(read(`${id}/comm`)) ? parseInt(read(`${id}/schedstat`)) / 1e6 : 0)),
    );
  let lasts = true,
    figureMs = 0;
  const done = call(world, long).finally(() => (lasts = false));
  while (lasts) {
    const before = usedMs();
    await call(world, short);
    figureMs = Math.max(figureMs, usedMs() - before);
  }
  await done;
  return { figureMs };
}
