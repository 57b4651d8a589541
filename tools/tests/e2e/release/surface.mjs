// What a build shows its users, as lists of strings: routes, metrics, response headers, commands, flags and the names of types.
import assert from "node:assert/strict";
import fs from "node:fs";
import { issue } from "../support/certificates.mjs";
import {
  AS_ADMIN,
  chat,
  configuration,
  freePort,
  post,
  run,
  startGateway,
  startMock,
  temporaryFolder,
} from "../support/harness.mjs";

// Every path in the route table of 0.1.0. The binary is asked which methods each one takes.
const PATHS = [
  "/healthz",
  "/readyz",
  "/metrics",
  "/api/project/slug",
  ...[
    "chat/completions",
    "completions",
    "responses",
    "responses/id",
    "responses/id/input_items",
    "messages",
    "messages/count_tokens",
    "embeddings",
    "moderations",
    "images/generations",
    "audio/speech",
    "audio/transcriptions",
    "models",
    "models/id",
    "receipts/id",
    "balance",
  ].map((rest) => `/v1/${rest}`),
  ...[
    "status",
    "receipts",
    "receipts/id",
    "receipts/id/explain",
    "receipts/id/content",
    "spend",
    "routing",
    "routing/explain",
    "routing/shadow",
    "deployments",
    "deployments/disable",
    "deployments/enable",
    "deployments/reset",
    "alerts",
    "keys",
    "keys/id",
    "keys/id/rotate",
    "teams",
    "teams/id",
    "workspaces",
    "workspaces/id",
    "workspaces/id/balance",
    "workspaces/id/transactions",
    "workspaces/id/deposits",
    "workspaces/id/refunds",
    "connections",
    "connections/id",
    "connections/id/test",
    "projects",
    "projects/id",
    "projects/id/endpoints/slug",
    "tokens",
    "tokens/id",
    "audit",
  ].map((rest) => `/admin/${rest}`),
];

// The gateway has a TLS listener too, since some metrics exist only with one.
export async function openSurface(build) {
  const dataDir = temporaryFolder(),
    mock = await startMock(build),
    port = await freePort();
  const cert = `${dataDir}/localhost.pem`,
    key = `${dataDir}/localhost.key`;
  issue(dataDir, "localhost");
  const config = configuration({
    port,
    mockPort: mock.port,
    dataDir: `${dataDir}/data`,
    extra: "  - { name: limited, secret: limited-key, limits: { rpm: 3, tpm: 1000000 } }\n",
  })
    .replace(", pause_ms: 0", "") // the releases before 0.3.0 lack it
    .replace(
      "listen:\n",
      `listen:\n  - { address: "127.0.0.1:${await freePort()}", tls: { cert: ${cert}, key: ${key} } }\n`,
    );
  const gateway = await startGateway(build, { dataDir, config });
  return {
    build,
    folder: dataDir,
    base: `http://127.0.0.1:${port}`,
    async close() {
      await gateway.stop();
      await mock.stop();
      fs.rmSync(dataDir, { recursive: true, force: true });
    },
  };
}

// Without a key a route answers 401, or 200 if it is open.
async function routes(world) {
  const found = [];
  for (const target of PATHS) {
    // GET, PATCH and DELETE of such a path reach the route of its parent, with an id that nothing has.
    const methods = /id\/(rotate|test|deposits|refunds)$/.test(target)
      ? ["POST"]
      : /id\/\w+$/.test(target)
        ? ["GET", "HEAD"]
        : ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"];
    for (const method of methods) {
      const response = await fetch(`${world.base}${target}`, { method });
      await response.arrayBuffer();
      if (response.status !== 404 && response.status !== 405) found.push(`${method} ${target} ${response.status}`);
    }
  }
  return found;
}

async function headers(world) {
  const found = [],
    chats = "/v1/chat/completions";
  for (const [name, status, target, body, key] of [
    ["unary", 200, chats, chat("test/mock"), "limited-key"],
    ["stream", 200, chats, chat("test/mock", { stream: true }), "limited-key"],
    ["messages", 200, "/v1/messages", chat("test/mock", { max_tokens: 5 }), "limited-key"],
    ["over a limit", 429, chats, chat("test/mock"), "limited-key"],
    ["unknown key", 401, chats, chat("test/mock"), "unknown-key"],
    ["provider's refusal", 400, chats, chat("test/mock-status-400")],
    ["wrong method", 405, "/v1/models", {}],
  ]) {
    const response = await post(world, target, body, { key });
    assert.equal(response.status, status, await response.text());
    for (const header of response.headers.keys()) if (header !== "connection") found.push(`${name}: ${header}`);
  }
  return found;
}

// "name type" for each family, "name{label}" for each label of a series.
async function metrics(world) {
  await (await post(world, "/v1/chat/completions", chat("test/mock", { stream: true }))).text();
  const text = await (await fetch(`${world.base}/metrics`, AS_ADMIN)).text();
  const found = new Set(text.match(/(?<=^# TYPE ).*/gm));
  for (const [, name, labels] of text.matchAll(/^(\w+)\{(.*)\} /gm))
    for (const [, label] of labels.matchAll(/(\w+)="[^"]*"/g)) found.add(`${name}{${label}}`);
  return [...found].sort();
}

// "command", "command verb" and "command --flag", as the help texts have them.
async function commands(world) {
  const help = async (...words) => (await run(`${world.build}/tollgate`, [...words, "--help"])).stdout;
  const found = new Set();
  for (const command of (await help()).match(/(?<=^ {2})[a-z]+/gm)) {
    const text = await help(command);
    const verbs = text.match(new RegExp(`(?<=tollgate ${command} )[a-z|]+`, "g")) ?? [];
    found.add(command);
    for (const word of [
      ...verbs.flatMap((verb) => verb.split("|")),
      ...(text.match(/(?<=[ [])--?[a-z][a-z-]*/g) ?? []),
    ])
      found.add(`${command} ${word}`);
  }
  return [...found];
}

const description = async (world) => (await fetch(`${world.base}/openapi.json`)).json();

// "METHOD path" and "METHOD path ?parameter", as the build describes itself. operations/openapi holds that description to the routes.
async function operations(world) {
  const { paths } = await description(world);
  return Object.entries(paths).flatMap(([target, methods]) =>
    Object.entries(methods).flatMap(([method, { parameters = [] }]) => {
      const operation = `${method.toUpperCase()} ${target}`;
      return [operation, ...parameters.filter((one) => one.in === "query").map(({ name }) => `${operation} ?${name}`)];
    }),
  );
}

// A generated client names its types after these.
const schemas = async (world) => Object.keys((await description(world)).components.schemas).sort();

export const SURFACE = { routes, headers, metrics, commands, operations, schemas };
