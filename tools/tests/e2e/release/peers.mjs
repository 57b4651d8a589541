// The servers that the stores name besides the provider simulator, from release 0.2.0 on: a provider of batches, an MCP server, an HTTP API,
// a provider whose responses are cached, an issuer, a receipt sink and a billing system.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { json } from "node:stream/consumers";
import { openBatchProvider } from "../support/batch_provider.mjs";
import { chat, until } from "../support/harness.mjs";
import { startMcpServer, tool } from "../support/mcp_server.mjs";
import { chatAnswer } from "../support/own_provider.mjs";
import { ask } from "./stores.mjs";

// The stores hold the peers' URL, so its port is fixed. freePort() never gives these, and a second run on the machine waits for its turn.
export const STORE_PORT = 10455,
  CLUSTER_PORT = 10456;
export const ACCOUNT_TOKEN = "account-token";

const tryListen = (server, port) =>
  once(server.listen(port, "127.0.0.1"), "listening").then(
    () => true,
    (error) => {
      if (error.code !== "EADDRINUSE") throw error;
      return false;
    },
  );

export function saveProvider({ files, batches }, file) {
  const texts = [...files].map(([id, one]) => [id, { ...one, content: one.content.toString() }]);
  fs.writeFileSync(file, `${JSON.stringify({ files: texts, batches: [...batches] })}\n`);
}

function loadProvider(provider, file) {
  const { files, batches } = JSON.parse(fs.readFileSync(file));
  for (const [id, one] of files) provider.files.set(id, { ...one, content: Buffer.from(one.content) });
  for (const [id, one] of batches) provider.batches.set(id, one);
}

// Resolves with the secret that the device flow gives an agent of the person with this token.
export async function signInAgent(world, key, team) {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const oauth = async (rest, fields) =>
    (await ask(world, { target: `/oauth/${rest}`, headers, body: `${new URLSearchParams(fields)}` })).body;
  const { user_code, device_code } = await oauth("device_authorization", { surface: "claude_code" });
  await ask(world, { target: `/v1/me/device-codes/${user_code}`, key, body: { team } });
  const granted = await oauth("token", { grant_type: "urn:ietf:params:oauth:grant-type:device_code", device_code });
  assert.ok(granted.access_token, JSON.stringify(granted));
  return granted.access_token;
}

// Questions that need more than one request, or whose answer has to show that something is absent.
const stepsOf = (world, peers) => ({
  // The sink gets receipts in order, so all stored ones come before that of a new call.
  async "what the sink still gets"() {
    const only = ["headers.x-request-id"],
      answer = await ask(world, { target: "/v1/chat/completions", key: "demo-key", body: chat("test/mock"), only });
    await until(() => peers.sunk.includes(answer[only[0]]), "the sink has a new receipt");
    return { receipts: [...new Set(peers.sunk)].filter((id) => id !== answer[only[0]]).sort() };
  },

  async "the open batch ends"({ id, key }) {
    const budget = async () => (await ask(world, { target: "/v1/me", key })).body.budgets[0];
    peers.provider.end(id);
    await ask(world, { target: `/v1/batches/${id}`, key });
    await until(async () => (await budget()).reserved_usd === 0, "the batch is booked");
    return { spent_usd: (await budget()).spent_usd };
  },

  async "the names that a report shows"({ key }) {
    const { data } = (await ask(world, { target: "/admin/spend?by=user", key })).body;
    return { names: Object.fromEntries(data.map(({ user, user_name }) => [user, user_name ?? null])) };
  },

  async "an agent signs in again"({ key, team, earlier }) {
    const statusOf = async (secret) => (await ask(world, { target: "/v1/me", key: secret })).status;
    const later = await signInAgent(world, key, team);
    return { earlier: await statusOf(earlier), later: await statusOf(later) };
  },

  // The gateway asks for a top-up after a call.
  async "the top-ups are credited"({ key, usd }) {
    await until(async () => {
      await ask(world, { target: "/v1/chat/completions", key, body: chat("own/hosted", { max_tokens: 5 }) });
      return (await ask(world, { target: "/v1/balance", key })).body.credited_usd === usd;
    }, `${usd} USD are credited`);
    return { charges: [...peers.charges] };
  },
});

// `saved` is a file of saveProvider(). The issuer is down unless `documents` has its paths, so that only stored keys can verify a token.
// The billing system notes the ids in `charges`, and gives no verdict beyond `chargesMax` of them.
export async function addPeers(world, saved, port = STORE_PORT) {
  const provider = await openBatchProvider(),
    mcp = await startMcpServer({ tools: [tool("find")] });
  const peers = {
    url: `http://127.0.0.1:${port}`,
    provider,
    documents: {},
    sunk: [],
    sinkIsUp: true,
    charges: new Set(),
    chargesMax: Infinity,
  };
  if (saved) loadProvider(provider, saved);
  const server = http.createServer(async (request, response) => {
    const { url, headers } = request,
      reply = (status, body = {}) =>
        response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    if (url === "/mcp") return headers["x-api-key"] === "mcp-secret" ? mcp.serve(request, response) : reply(401);
    if (url === "/accounts")
      return headers.authorization === `Bearer ${ACCOUNT_TOKEN}` ? mcp.serve(request, response) : reply(401);
    if (url === "/billing")
      return reply(peers.charges.add((await json(request)).id).size <= peers.chargesMax ? 200 : 503);
    if (url === "/v1/chat/completions") return reply(200, chatAnswer("Hello."));
    if (url.startsWith("/api")) return reply(headers["x-api-key"] === "http-secret" ? 200 : 401);
    if (url !== "/sink" || !peers.sinkIsUp) return reply(peers.documents[url] ? 200 : 503, peers.documents[url]);
    let lines = "";
    request
      .on("data", (piece) => (lines += piece))
      .on("end", () => {
        peers.sunk.push(
          ...lines
            .trim()
            .split("\n")
            .map((line) => JSON.parse(line).request_id),
        );
        reply(200);
      });
  });
  await until(() => tryListen(server, port), `port ${port} is free`);
  world.env.BATCH_URL = provider.url;
  world.steps = stepsOf(world, peers);
  world.peers = Object.assign(peers, {
    async close() {
      provider.close();
      await mcp.close();
      await new Promise((closed) => server.close(closed).closeAllConnections());
    },
  });
}
