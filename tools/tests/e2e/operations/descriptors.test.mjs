// Clients and upstreams leave the store its descriptors, and idle strangers make room for callers.
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { send } from "../support/client.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { KEY, PATIENT, chat, until } from "../support/harness.mjs";
import { startProvider } from "../support/scripted_provider.mjs";

const LIMIT = 512,
  CHAT = "/v1/chat/completions";
const times = (count, make) => Array.from({ length: count }, make);
const post = (world, target, body, agent) =>
  send(world, "POST", target, { agent, body: JSON.stringify(body), headers: { "content-type": "application/json" } });

async function open(build, io, limit = LIMIT) {
  const provider = await startProvider(),
    world = await openGateway(build);
  world.closers.push(provider);
  const config = `${headOf(world)}shards: 1
io: ${io}
routing: { ${PATIENT} }
http: { overload_delay_ms: 600000, head_timeout_ms: 600000 }
providers: [{ name: p, kind: openai_compatible, base_url: "${provider.url}/v1", credentials: [{ api_key: made-up }] }]
models: [{ id: m, provider: p, price: { input: 1, output: 1 } }]
keys: [{ name: caller, secret: ${KEY} }]`;
  await world.start(config, { wrapper: ["prlimit", `--nofile=${limit}`] });
  return Object.assign(world, { provider });
}

// Opens connections that have each made a call, until one is refused. Resolves with their agents and that response.
async function connectUntilRefused(world) {
  for (const agents = []; agents.length < LIMIT;) {
    agents.push(new http.Agent({ keepAlive: true }));
    const response = await post(world, CHAT, chat("m"), agents.at(-1));
    if (response.status !== 200) return { agents, response };
  }
  assert.fail("no connection was refused");
}

const tests = {
  async "callers and their upstreams are refused before the store lacks a descriptor"(world) {
    const { agents, response } = await connectUntilRefused(world),
      { promise: released, resolve } = Promise.withResolvers();
    try {
      assert.equal(response.code, "connections_exhausted");
      assert.match(response.error.message, new RegExp(`RLIMIT_NOFILE \\(${LIMIT}\\)`));
      Object.assign(world.provider, { calls: [], script: () => released });
      const stored = post(world, "/v1/responses", { model: "m", input: "remember" }, agents[0]),
        refused = [];
      await until(() => world.provider.calls.length, "the first call is at the provider");
      const calls = agents.slice(1, 101).map(async (agent) => refused.push(await post(world, CHAT, chat("m"), agent)));
      await until(() => world.provider.calls.length + refused.length === 101, "all calls are decided");
      assert.deepEqual([...new Set(refused.map(({ code }) => code))], ["gateway_exhausted"]);
      resolve();
      await Promise.all(calls);
      // The first stored response makes a database, while the upstream connections are still open.
      const { id } = (await stored).json;
      assert.equal((await send(world, "GET", `/v1/responses/${id}`, { agent: agents[0] })).status, 200);
    } finally {
      resolve();
      for (const agent of agents) agent.destroy();
    }
  },

  async "connections that never send a request do not keep a caller out"(world) {
    const sockets = times(LIMIT, () => net.connect(world.port, "127.0.0.1").on("error", () => {}));
    try {
      await Promise.allSettled(sockets.map((socket) => once(socket, "connect")));
      const isServed = async () => (await post(world, CHAT, chat("m"), false).catch(() => null))?.status === 200;
      await until(isServed, "a new caller is served");
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  },
};

// On epoll, the count at rest does not depend on the kernel.
const smallLimit = {
  name: "a limit of 70",
  open: (build) => open(build, "epoll", 70),
  tests: {
    async "the reserve leaves the last descriptors to a call"(world) {
      assert.equal((await post(world, CHAT, chat("m"), false)).status, 200);
    },
  },
};

export const suites = [
  ...["auto", "epoll"].map((io) => ({ name: `io: ${io}`, open: (build) => open(build, io), tests })),
  smallLimit,
];
