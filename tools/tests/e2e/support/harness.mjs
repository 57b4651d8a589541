// What the end-to-end tests stand on: processes that are started on free ports and always ended, a list of tests, small helpers.
// A test is a name and an async function that gets a `world`: a gateway and a simulator of its own suite.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import { Agent, request as httpRequest } from "node:http";
import { enableCompileCache } from "node:module";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export const KEY = "demo-key-for-tests-0123456789";
export const OTHER_KEY = "other-key-for-tests-0123456789";
export const MASTER_KEY = "master-key-for-tests-0123456789";
export const AS_ADMIN = { headers: { authorization: `Bearer ${MASTER_KEY}` } }; // for fetch()

// Each file has a process of its own, and many of them import the providers' large SDKs.
enableCompileCache();

const running = new Set();

process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

// The kernel hands out none of these by itself, so no other test's connection takes a port while its gateway is down.
const FIRST_PORT = 11000, PORT_COUNT = 9000;
let nextPort = process.pid * 97;

// Resolves with the server, or with null when the address is in use.
function tryListen(address) {
  return new Promise((resolve, reject) => {
    const server = net.createServer();
    server.once("error", (error) => (error.code === "EADDRINUSE" ? resolve(null) : reject(error)));
    server.listen(address, () => resolve(server));
  });
}

// An abstract socket named after the port reserves it against other test processes until this one ends.
export async function freePort() {
  for (let tries = 0; tries < PORT_COUNT; tries++) {
    const port = FIRST_PORT + (nextPort++ % PORT_COUNT);
    const reservation = await tryListen({ path: `\0tollgate-test-port-${port}` });
    if (!reservation) continue;
    reservation.unref();
    const probe = await tryListen({ port, host: "127.0.0.1" });
    if (!probe) continue;
    await new Promise((closed) => probe.close(closed));
    return port;
  }
  throw new Error(`all ports from ${FIRST_PORT} to ${FIRST_PORT + PORT_COUNT - 1} are in use`);
}

// Starts a program and resolves when `ready` matches what it writes; rejects with its output when it ends before.
export function start(program, args, { ready, env = {} }) {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    child.output = () => output;
    child.ended = new Promise((done) => child.once("exit", (code, signal) => {
      running.delete(child);
      done({ code, signal });
    }));
    running.add(child);
    const onData = (data) => {
      output += data;
      const match = ready && output.match(ready);
      if (match) {
        ready = null;
        resolve({ child, match });
      }
    };
    child.stdout.on("data", onData);
    child.stderr.on("data", onData);
    child.once("error", reject);
    child.ended.then(({ code, signal }) => reject(new Error(`${path.basename(program)} ended (${code ?? signal}):\n${output}`)));
  });
}

export function run(program, args, env = {}) {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
    let stdout = "", stderr = "";
    child.stdout.on("data", (data) => (stdout += data));
    child.stderr.on("data", (data) => (stderr += data));
    child.once("error", reject);
    child.once("close", (code, signal) => resolve({ code, signal, stdout, stderr }));
  });
}

// The other threads go on serving until the one that takes SIGSTOP gets a processor, so this waits for all of them.
// The kernel's own workers do not count, and a thread may end at any time.
export function freeze({ pid }) {
  const tasks = `/proc/${pid}/task`;
  const hasEnded = ({ code }) => code === "ENOENT" || code === "ESRCH";
  const isStopped = (task) => fs.promises.readFile(`${tasks}/${task}/stat`, "utf8").then((stat) => /\) [Tt] |\(iou-/.test(stat), hasEnded);
  process.kill(pid, "SIGSTOP");
  return until(async () => (await Promise.all(fs.readdirSync(tasks).map(isStopped))).every(Boolean), "all threads have stopped");
}

// The process answers nothing during `body`, and then finds all that `body` has sent.
export async function whileStopped({ pid }, body) {
  try {
    await freeze({ pid });
    return await body();
  } finally {
    if (fs.existsSync(`/proc/${pid}`)) process.kill(pid, "SIGCONT"); // ESRCH would hide the error of `body`
  }
}

export async function startMock(build, port = 0, args = [], env = {}) {
  port ||= await freePort();
  const { child, match } = await start(`${build}/mockllm`, ["--listen", `127.0.0.1:${port}`, ...args], { ready: /listening on \S*:(\d+)/, env });
  const base = `http://127.0.0.1:${match[1]}`;
  return {
    child, base, port: Number(match[1]),
    stats: async () => (await fetch(`${base}/mock/stats`)).json(),
    // No call is answered until `body` is done.
    whileStopped: (body) => whileStopped(child, body),
    // Passes a call on for a test's relay. The simulator closes a connection without notice after an error in a stream, so
    // each call has its own. Without "keep-alive", the response would tell the relay's client to close too.
    forward({ url, method, headers }, body, response) {
      httpRequest(base + url, { method, headers: { connection: "keep-alive", ...headers }, agent: false },
        (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers))).end(body);
    },
    last: async () => (await fetch(`${base}/mock/last`)).text(),
    stop: async () => {
      child.kill("SIGTERM");
      await child.ended;
    },
  };
}

// Names that clients use; the simulator behaves as the upstream name says.
const FAULTS = ["mock", "mock-status-400", "mock-status-401", "mock-status-403", "mock-status-404", "mock-status-408", "mock-status-409",
  "mock-status-413", "mock-status-422", "mock-status-429", "mock-status-500", "mock-status-502", "mock-status-503", "mock-status-504",
  "mock-status-529", "mock-retry-after-7", "mock-refuse", "mock-reset", "mock-stall-head", "mock-stall-body", "mock-truncated",
  "mock-invalid-json", "mock-drip", "mock-cut", "mock-no-done", "mock-no-finish", "mock-error-event", "mock-large-300", "mock-no-usage", "mock-tool",
  "mock-split", "mock-slow-150", "mock-events-100", "mock-events-1000-paced-20", "mock-events-20000", "mock-events-3-paced-600"];

// What a provider says of a credential holds for all that uses it: these have one each.
const OF_CREDENTIALS = ["mock-status-401", "mock-status-403", "mock-status-429", "mock-retry-after-7"];

// A busy machine may keep any process waiting for seconds, so no timer of a gateway ends a call unless the test asks for that.
const LONG_MS = 60000;
export const LONG_TIMEOUTS = `timeouts: { connect_ms: ${LONG_MS} }`;

// A model that stalls has a provider of its own, where only the timeouts that it runs into are short.
export const STALLS = {
  "mock-stall-head": `timeouts: { connect_ms: ${LONG_MS}, head_ms: 500, first_token_ms: 500 }`,
  "mock-stall-body": `timeouts: { connect_ms: ${LONG_MS}, idle_ms: 500 }`,
};

// Most tests look at one failure at a time, over and over: no breaker opens, and each call may be tried again at once.
export const PATIENT = "retries: { budget_percent: 100, pause_ms: 0 }, breaker: { consecutive_failures: 1000000, min_requests: 1000000 }";

export function configuration({ port, mockPort, dataDir, durability = "process", shards = 1, admin = "", http = "", keepaliveMs = LONG_MS,
  overloadDelayMs = LONG_MS, drainMs = 3000, extraProviders = "", extraModels = "", extra = "" }) {
  const served = (name) => (OF_CREDENTIALS.includes(name)
    ? `deployments: [{ provider: mock-credentials, credential: of-${name}, upstream_model: ${name} }]`
    : `provider: ${name in STALLS ? name : "mock"}, upstream_model: ${name}`);
  const stalling = Object.entries(STALLS).map(([name, timeouts]) => `  - name: ${name}
    kind: openai_compatible
    base_url: http://127.0.0.1:${mockPort}/v1
    credentials: [{ name: primary, api_key: upstream-secret }]
    ${timeouts}
`);
  const models = FAULTS.map((name) =>
    `  - { id: test/${name}, ${served(name)}, aliases: [${name}], price: { input: 0.15, cached_input: 0.075, output: 0.60 } }`);
  return `listen:
  - address: 127.0.0.1:${port}
admin:
  master_key: ${MASTER_KEY}
${admin}data_dir: ${dataDir}
durability: ${durability}
shards: ${shards}
log: { level: info, format: json, access: true }
${/^lockout:/m.test(extra) ? "" : "lockout: { failures: 0 }\n"}http: { keepalive_ms: ${keepaliveMs}, overload_delay_ms: ${overloadDelayMs}${http} }
drain_timeout_ms: ${drainMs}
${/^routing:/m.test(extra) ? "" : `routing: { ${PATIENT} }\n`}providers:
  - name: mock
    kind: openai_compatible
    base_url: http://127.0.0.1:${mockPort}/v1
    credentials: [{ name: primary, api_key: upstream-secret }]
    ${LONG_TIMEOUTS}
  - name: mock-credentials
    kind: openai_compatible
    base_url: http://127.0.0.1:${mockPort}/v1
    credentials: [${OF_CREDENTIALS.map((name) => `{ name: of-${name}, api_key: upstream-secret }`).join(", ")}]
    ${LONG_TIMEOUTS}
${stalling.join("")}  - name: nowhere
    kind: openai_compatible
    base_url: http://127.0.0.1:1/v1
    credentials: [{ name: primary, api_key: upstream-secret }]
${extraProviders.replaceAll("MOCK", mockPort)}models:
${models.join("\n")}
  - { id: test/nowhere, provider: nowhere, upstream_model: mock, price: { input: 1, output: 1 } }
  - { id: test/rescued, provider: nowhere, upstream_model: mock, fallback: [test/mock], price: { input: 1, output: 1 } }
  - { id: test/rescued-from-500, provider: mock, upstream_model: mock-status-500, fallback: [test/mock], price: { input: 1, output: 1 } }
  - { id: test/rescued-from-refuse, provider: mock, upstream_model: mock-refuse, fallback: [test/mock], price: { input: 1, output: 1 } }
  - { id: test/unpriced, provider: mock, upstream_model: mock }
${extraModels}keys:
  - { name: demo, secret: ${KEY} }
  - { name: narrow, secret: ${OTHER_KEY}, models: ["test/mock"], scopes: [chat, models] }
${extra}`;
}

// A suite may put something else in the place of each single gateway, as tools/tests/balancer does.
export const standIn = { start: null };

export const startGateway = (build, options) => (standIn.start ?? startProcess)(build, options);

// A `wrapper` that passes a listening socket, as systemd does. Node has no exec.
export const withSocket = (port) => ["python3", "-c", `
import os, socket, sys
s = socket.create_server(("127.0.0.1", ${port}))
os.dup2(s.fileno(), 3)
os.set_inheritable(3, True)
os.execve(sys.argv[1], sys.argv[1:], {**os.environ, "LISTEN_FDS": "1", "LISTEN_PID": str(os.getpid())})`];

export async function startProcess(build, { dataDir, args = [], config, env = {}, wrapper = [] }) {
  const file = path.join(dataDir, "tollgate.yaml");
  fs.writeFileSync(file, config, { mode: 0o600 });
  const [program, ...rest] = [...wrapper, `${build}/tollgate`, "run", "-c", file, ...args];
  const { child } = await start(program, rest, { ready: /; ready("\})?\n/, env });
  return {
    child, file,
    // Resolves when every shard has the new configuration.
    reload: (text) => {
      const before = child.output().length;
      fs.writeFileSync(file, text);
      child.kill("SIGHUP");
      return eventually(() => child.output().includes("configuration reloaded", before), "the reload", 60000);
    },
    stop: async () => {
      child.kill("SIGTERM");
      return child.ended;
    },
    kill: async () => {
      child.kill("SIGKILL");
      return child.ended;
    },
  };
}

export function temporaryFolder() {
  return fs.mkdtempSync(path.join(os.tmpdir(), "tollgate-e2e-"));
}

export async function openWorld(build, options = {}) {
  const dataDir = temporaryFolder();
  const mock = await startMock(build, 0, options.mockArgs);
  const port = await freePort();
  const config = configuration({ port, mockPort: mock.port, dataDir: path.join(dataDir, "data"), ...options });
  const gateway = await startGateway(build, { dataDir, config, args: options.args, env: options.env });
  return {
    build, dataDir, mock, gateway, port, base: `http://127.0.0.1:${port}`,
    close: async () => {
      const { code, signal } = await gateway.stop();
      await mock.stop();
      assert.equal(code, 0, `the gateway ended with ${code ?? signal}:\n${gateway.child.output().slice(-4000)}`);
      fs.rmSync(dataDir, { recursive: true, force: true });
    },
  };
}

// Runs `body` while a silent stream gets a comment every 50 ms. With the first one the response's head leaves.
export async function withKeepalives(world, body) {
  const config = fs.readFileSync(world.gateway.file, "utf8");
  await world.gateway.reload(config.replace(/keepalive_ms: \d+/, "keepalive_ms: 50"));
  try {
    return await body();
  } finally {
    await world.gateway.reload(config);
  }
}

export function post(world, target, body, { key = KEY, headers = {}, ...rest } = {}) {
  return fetch(`${world.base}${target}`, {
    method: "POST",
    headers: { "content-type": "application/json", ...(key ? { authorization: `Bearer ${key}` } : {}), ...headers },
    body: typeof body === "string" ? body : JSON.stringify(body),
    ...rest,
  });
}

const agent = new Agent({ keepAlive: true });

// As post(), for tests that make calls by the hundred: it reads the whole response, which takes less processor time than fetch() does.
export function postAndRead(world, target, body, { key = KEY, headers = {} } = {}) {
  return new Promise((resolve, reject) => {
    const request = httpRequest(`${world.base}${target}`,
      { method: "POST", agent, headers: { "content-type": "application/json", authorization: `Bearer ${key}`, ...headers } });
    request.on("error", reject).on("response", (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (data) => (text += data)).on("error", reject)
        .on("end", () => resolve({ status: response.statusCode, text, header: (name) => response.headers[name] ?? null }));
    }).end(typeof body === "string" ? body : JSON.stringify(body));
  });
}

// Puts back into use what was learnt to be left alone, for the next call to meet the same provider as the last.
export async function forgive(world) {
  const headers = { authorization: `Bearer ${MASTER_KEY}`, "content-type": "application/json" };
  const list = async () => (await (await fetch(`${world.base}/admin/deployments`, { headers })).json()).data;
  for (const { deployment, state } of await list())
    if (state !== "in_use") await fetch(`${world.base}/admin/deployments/enable`, { method: "POST", headers, body: JSON.stringify({ deployment }) });
  await eventually(async () => (await list()).every(({ state }) => state === "in_use"), "all shards know");
}

export const chat = (model, more = {}) => ({ model, messages: [{ role: "user", content: "Say hello." }], ...more });

// Sends bytes as they are and resolves with all that came back until the peer closes, `until` matches, or 5 s have gone by.
export function raw(port, pieces, until = null) {
  return new Promise((resolve, reject) => {
    const socket = net.connect(port, "127.0.0.1");
    let text = "";
    const timer = setTimeout(() => finish(), 5000);
    const finish = () => {
      clearTimeout(timer);
      socket.destroy();
      resolve(text);
    };
    socket.on("connect", async () => {
      for (const piece of [].concat(pieces)) {
        if (!socket.writable) break;
        socket.write(typeof piece === "string" ? Buffer.from(piece, "latin1") : piece);
        await new Promise((next) => setImmediate(next));
      }
    });
    socket.on("data", (data) => {
      text += data.toString("latin1");
      if (until && until.test(text)) finish();
    });
    socket.on("end", finish);
    socket.on("error", (error) => (text ? finish() : (clearTimeout(timer), reject(error))));
  });
}

const PAUSE_MIN_MS = 10, PAUSE_MAX_MS = 200;

// Asks again until `check` is true: for what another process has to notice first. A request costs this process a millisecond or two,
// so each pause is a tenth of the time that has passed.
export async function eventually(check, what, timeoutMs = 10000) {
  const beganMs = performance.now();
  for (;;) {
    const waitedMs = performance.now() - beganMs, value = await check();
    if (value) return value;
    if (waitedMs > timeoutMs) throw new Error(`did not happen in ${timeoutMs} ms: ${what}`);
    await sleep(Math.min(Math.max(waitedMs / 10, PAUSE_MIN_MS), PAUSE_MAX_MS));
  }
}

// Three quarters of a test's timeout, so that a test which fails can still say what it has waited for.
const UNTIL_TIMEOUT_MS = 0.75 * Number(process.env.E2E_TIMEOUT_MS ?? 120000);

// As eventually(), for what may take long: a cluster's agreement, an upgrade or a batch.
export const until = (check, what) => eventually(check, what, UNTIL_TIMEOUT_MS);

export async function sse(response) {
  const text = await response.text();
  return { text, events: text.split("\n\n").filter(Boolean) };
}
