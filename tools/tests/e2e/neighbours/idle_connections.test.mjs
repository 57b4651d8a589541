// What unused connections to upstreams may take of a gateway that has few file descriptors.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { MASTER_KEY, freePort, startProcess, temporaryFolder, until, whileStopped } from "../support/harness.mjs";
import { needRoot } from "../support/privileges.mjs";

const DESCRIPTORS = 400,
  ROOM = DESCRIPTORS / 4,
  UPSTREAMS = 6,
  BURST = 40;

// It never closes a connection, and answers once `together` requests are there.
async function startUpstream() {
  const upstream = { open: 0, together: 1 },
    waiting = [];
  upstream.server = http
    .createServer({ keepAliveTimeout: 0 }, (_, response) => {
      if (waiting.push(response) >= upstream.together) for (const each of waiting.splice(0)) each.end("{}");
    })
    .on("connection", (socket) => {
      upstream.open++;
      socket.on("close", () => upstream.open--);
    });
  await once(upstream.server.listen(0, "127.0.0.1"), "listening");
  return upstream;
}

async function call(world, at, agent = false) {
  const [response] = await once(
    http.get(`${world.base}/api/p/${at}`, { agent, headers: { authorization: "Bearer caller-secret" } }),
    "response",
  );
  await response.toArray();
  return response.statusCode;
}

async function burst(world, at, agent = false) {
  world.upstreams[at].together = BURST;
  assert.deepEqual(
    new Set(await Promise.all(Array.from({ length: BURST }, () => call(world, at, agent)))),
    new Set([200]),
  );
}

// The connections from clients that the gateway has accepted and not closed. State 0A is that of its listener.
function clientCount({ port }) {
  const local = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const rows = fs
    .readFileSync("/proc/net/tcp", "utf8")
    .trim()
    .split("\n")
    .map((line) => line.trim().split(/ +/));
  return rows.filter((row) => row[1].endsWith(local) && row[3] !== "0A" && row[9] !== "0").length;
}

const tests = {
  async "together they keep a quarter of the descriptors, and the oldest give way"(world) {
    for (let at = 0; at < UPSTREAMS; at++) await burst(world, at);
    await until(() => world.upstreams.reduce((sum, { open }) => sum + open, 0) === ROOM, "the surplus is closed");
    assert.deepEqual(
      world.upstreams.map(({ open }) => open),
      [0, 0, 0, ROOM - 2 * BURST, BURST, BURST],
    );
  },

  async "a call that finds no descriptor gets one of theirs"(world) {
    const agent = new http.Agent({ keepAlive: true });
    await burst(world, 0, agent);
    let isFull = false;
    const crowd = Array.from({ length: DESCRIPTORS }, () =>
      net
        .connect(world.port, "127.0.0.1")
        .on("error", () => {})
        .on("close", () => (isFull = true))
        .resume(),
    );
    try {
      await until(() => isFull, "connections are refused");
      // Clients leave a sixteenth of the descriptors to upstreams, which is less than a burst needs.
      await burst(world, 1, agent);
    } finally {
      for (const each of [agent, ...crowd]) each.destroy();
    }
  },

  // The kernel then has many completions to report before those of the closes.
  async "so do many calls that arrive in one turn"(world) {
    needRoot("count the gateway's descriptors");
    for (let at = 0; at < 3; at++) await burst(world, at);
    await until(() => world.upstreams.reduce((sum, { open }) => sum + open, 0) === ROOM, "the surplus is closed");
    await until(() => !clientCount(world), "the bursts' connections are closed");
    const free = DESCRIPTORS - fs.readdirSync(`/proc/${world.pid}/fd`).length,
      count = (world.upstreams[3].together = Math.floor((free + ROOM / 2) / 2));
    const sockets = Array.from({ length: count }, () => net.connect(world.port, "127.0.0.1"));
    await until(() => clientCount(world) >= count, "all are accepted");
    const request = "GET /api/p/3 HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer caller-secret\r\n\r\n";
    await whileStopped(world, () =>
      Promise.all(sockets.map((socket) => new Promise((written) => void socket.write(request, written)))),
    );
    try {
      await Promise.all(
        sockets.map(async (socket) => assert.match(String(await once(socket, "data")), /^HTTP\/1.1 200/)),
      );
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  },
};

async function open(build) {
  const dataDir = temporaryFolder(),
    port = await freePort(),
    upstreams = await Promise.all(Array.from({ length: UPSTREAMS }, startUpstream));
  const routes = upstreams.map(({ server }, at) => ({
    name: `r${at}`,
    path: `/${at}`,
    upstreams: [`http://127.0.0.1:${server.address().port}`],
  }));
  const settings = {
    listen: [{ address: `127.0.0.1:${port}` }],
    admin: { master_key: MASTER_KEY },
    data_dir: `${dataDir}/data`,
    shards: 1,
    drain_timeout_ms: 100,
    projects: [{ id: "p", kind: "http", routes }],
    keys: [{ name: "caller", secret: "caller-secret", scopes: ["endpoints"], endpoints: ["p/*"] }],
  };
  const gateway = await startProcess(build, {
    dataDir,
    config: JSON.stringify(settings),
    wrapper: ["prlimit", `--nofile=${DESCRIPTORS}`],
  });
  return {
    port,
    base: `http://127.0.0.1:${port}`,
    pid: gateway.child.pid,
    upstreams,
    async close() {
      for (const { server } of upstreams) server.close().closeAllConnections();
      assert.equal((await gateway.stop()).code, 0, gateway.child.output().slice(-4000));
      fs.rmSync(dataDir, { recursive: true });
    },
  };
}

export const suites = Object.entries(tests).map(([name, test]) => ({
  name: "unused connections to upstreams",
  open,
  tests: { [name]: test },
}));
