// A gateway whose processes replace each other, in front of a provider whose streams end when the test says so.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { KEY, MASTER_KEY, chat, freePort, run, temporaryFolder, until } from "./harness.mjs";
import { chatAnswer } from "./own_provider.mjs";

export const CHAT = "/v1/chat/completions";
export const DONE = /data: \[DONE\]\n\n$/;

export function isRunning(pid) {
  try {
    return (
      !/\) Z /.test(fs.readFileSync(`/proc/${pid}/stat`, "utf8")) || fs.readdirSync(`/proc/${pid}/task`).length > 1
    );
  } catch {
    return false;
  }
}

// Resolves at the answer's head; `text` resolves at its end, with null if it broke. Unlike fetch, it never tries again.
export function begin(base, target, body, { key = KEY, headers, ...options } = {}) {
  return new Promise((resolve, reject) => {
    const request = (base.startsWith("https") ? https : http).request(
      base + target,
      {
        method: body ? "POST" : "GET",
        agent: false,
        headers: { authorization: `Bearer ${key}`, "content-type": "application/json", ...headers },
        ...options,
      },
      (answer) =>
        resolve({
          status: answer.statusCode,
          headers: answer.headers,
          id: answer.headers["x-request-id"],
          reused: request.reusedSocket,
          text: answer.toArray().then(
            (pieces) => Buffer.concat(pieces).toString(),
            () => null,
          ),
        }),
    );
    request.on("error", reject).end(Buffer.isBuffer(body) ? body : JSON.stringify(body));
  });
}

export async function call(...args) {
  const answer = await begin(...args),
    text = await answer.text;
  return { ...answer, text, json: text?.startsWith("{") ? JSON.parse(text) : null };
}

// Clients that call until stop(). Every other one keeps its connection.
export function startLoad(base, { clients = 4, body = (n) => chat("m", { stream: n % 3 === 0 }), pauseMs = 2 } = {}) {
  const load = { answered: [], failed: [], slowestMs: 0 };
  let stopped = false;
  const client = async (_, index) => {
    const agent = new http.Agent({ keepAlive: index % 2 === 0 });
    for (let n = index; !stopped; n++) {
      const sent = body(n),
        began = performance.now();
      const { status, text, id } = await call(base, CHAT, sent, { agent }).catch((error) => ({ status: error.code }));
      load.slowestMs = Math.max(load.slowestMs, performance.now() - began);
      if (status === 200 && text && (!sent.stream || DONE.test(text))) load.answered.push(id);
      else load.failed.push(`${status} ${text?.slice(-200)}`);
      await new Promise((next) => setTimeout(next, pauseMs));
    }
    agent.destroy();
  };
  const running = Promise.all(Array.from({ length: clients }, client));
  load.more = (count = 10) => {
    const wanted = load.answered.length + count;
    return until(() => load.answered.length >= wanted, "more answers");
  };
  load.stop = () => {
    stopped = true;
    return running;
  };
  return load;
}

// Returns how many receipts there are in all.
export async function expectReceiptsOnce(base, ids) {
  const seen = new Set();
  for (let cursor = ""; cursor !== null;) {
    const { json } = await call(base, `/admin/receipts?limit=1000${cursor && `&cursor=${cursor}`}`, undefined, {
      key: MASTER_KEY,
    });
    for (const { request_id: id } of json.data) {
      assert.ok(!seen.has(id), `${id} has two receipts`);
      seen.add(id);
    }
    cursor = json.next_cursor ?? null;
  }
  assert.deepEqual(
    ids.filter((id) => !seen.has(id)),
    [],
    "answered calls without a receipt",
  );
  return seen.size;
}

export async function expectSound(build, data) {
  for (const what of ["--receipts", "--ledger"]) {
    const { code, stdout, stderr } = await run(`${build}/tollgate`, ["check", what, "-d", data]);
    assert.equal(code, 0, stdout + stderr);
  }
}

// A stream whose last message is "hold" waits after its first event, until its gate is called with its tokens.
async function startProvider() {
  const gates = [],
    provider = { gates };
  provider.server = http.createServer(async (request, response) => {
    const pieces = await request.toArray().catch(() => null);
    if (!pieces) return;
    const { stream, messages } = (provider.last = JSON.parse(Buffer.concat(pieces)));
    const { content } = messages.at(-1);
    const event = (more) =>
      `data: ${JSON.stringify({ id: "c", object: "chat.completion.chunk", created: 1, model: "m", ...more })}\n\n`;
    const end = (tokens = 1) =>
      response.end(
        `${event({ choices: [{ index: 0, delta: {}, finish_reason: "stop" }] })}${event({
          choices: [],
          usage: { prompt_tokens: 1, completion_tokens: tokens },
        })}data: [DONE]\n\n`,
      );
    response.setHeader("content-type", stream ? "text/event-stream" : "application/json");
    if (!stream) return void response.end(JSON.stringify(chatAnswer(content)));
    response.write(event({ choices: [{ index: 0, delta: { role: "assistant", content: "Well" } }] }));
    if (content === "hold") gates.push(end);
    else end();
  });
  provider.server.keepAliveTimeout = 0;
  await once(provider.server.listen(0, "127.0.0.1"), "listening");
  return provider;
}

// A token of the answer costs 0.001 USD.
const configurationOf = (
  world,
  { more = "", shards = 2, tls = "", admin = "", data = world.data, providers = "", models = "" } = {},
) => `
listen: [{ address: "127.0.0.1:${world.port}"${tls} }]
admin: { master_key: ${MASTER_KEY}${admin} }
data_dir: ${data}
shards: ${shards}
log: { access: false }
providers:
  - { name: own, kind: openai_compatible, base_url: "http://127.0.0.1:${world.provider.server.address().port}/v1", timeouts: { idle_ms: 120000 } }
${providers}
models:
  - { id: own/m, aliases: [m], provider: own, upstream_model: m, price: { input: 0, output: 1000 } }
${models}
keys: [{ name: app, secret: ${KEY} }]
${more}
`;

// Each process that the test starts leads a process group, which its successors inherit, as they do its standard error.
const groups = new Set();

function signalGroup(child, signal) {
  try {
    if (groups.has(child)) process.kill(-child.pid, signal);
  } catch (error) {
    if (error.code !== "ESRCH") throw error;
  }
}

process.on("exit", () => groups.forEach((child) => signalGroup(child, "SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

async function openGenerations(build) {
  const folder = temporaryFolder(),
    port = await freePort(),
    children = [],
    loads = [];
  const world = {
    build,
    folder,
    port,
    base: `http://127.0.0.1:${port}`,
    provider: await startProvider(),
    said: "",
    data: path.join(folder, "data"),
    file: path.join(folder, "tollgate.yaml"),
    program: path.join(folder, "tollgate"),
    configure: (options) => fs.writeFileSync(world.file, configurationOf(world, options)),
    spawn({ args = [], env, wrapper = [] } = {}) {
      const [program, ...words] = [...wrapper, world.program, "run", "-c", world.file, ...args];
      const child = spawn(program, words, {
        env: { ...process.env, ...env },
        detached: true,
        stdio: ["ignore", "ignore", "pipe"],
      });
      child.said = "";
      child.stderr.on("data", (text) => {
        child.said += text;
        world.said += text;
      });
      child.ended = once(child, "exit").then(([code, signal]) => code ?? signal);
      child.allEnded = once(child, "close").then(() => groups.delete(child));
      child.ready = async () => {
        await until(() => /; ready/.test(child.said) || !groups.has(child), "the start");
        return /; ready/.test(child.said);
      };
      groups.add(child);
      children.push(child);
      return child;
    },
    async start(options) {
      world.configure(options);
      const child = world.spawn(options);
      assert.ok(await child.ready(), child.said);
      world.pid = child.pid;
      return child;
    },
    command: (...words) => run(`${build}/tollgate`, words),
    async upgrade() {
      const { code, stdout, stderr } = await world.command("upgrade", "-d", world.data);
      assert.equal(code, 0, stderr + world.said);
      world.pid = Number(stdout.match(/process (\d+)/)[1]);
    },
    call: (...args) => call(world.base, ...args),
    admin: (target, body, options) => world.call(target, body, { key: MASTER_KEY, ...options }),
    // Resolves with a chat's status, or with "waits" after it has left the queue again.
    async statusOrWait(body, options) {
      const leaving = new AbortController(),
        waits = async () => /^tollgate_queue_requests [1-9]/m.test((await world.admin("/metrics")).text);
      let status;
      world.call(CHAT, body, { ...options, signal: leaving.signal }).then(
        (answer) => (status = answer.status),
        () => {},
      );
      await until(async () => status || (await waits()), "the call ends or waits");
      if (status) return status;
      leaving.abort();
      await until(async () => !(await waits()), "the call has left");
      return "waits";
    },
    async hold(more, options, target = CHAT) {
      const stream = await begin(
        world.base,
        target,
        {
          model: "m",
          stream: true,
          ...(target === CHAT && { messages: [{ role: "user", content: "hold" }] }),
          ...more,
        },
        options,
      );
      if (stream.status !== 200) assert.fail(await stream.text);
      const gate = await until(() => world.provider.gates.pop(), "the provider's gate");
      return { ...stream, pid: world.pid, end: (tokens) => gate(tokens) && stream.text };
    },
    load: (options) => loads[loads.push(startLoad(world.base, options)) - 1],
    async stop(signal = "SIGINT") {
      await Promise.all(
        children.map((child) => {
          signalGroup(child, signal);
          return child.allEnded;
        }),
      );
    },
    async close(signal) {
      const stopping = loads.map((load) => load.stop());
      world.provider.server.close().closeAllConnections();
      await Promise.all([world.stop(signal), ...stopping]);
      fs.rmSync(folder, { recursive: true });
      assert.doesNotMatch(world.said, /Sanitizer|Assertion|runtime error/);
    },
  };
  fs.symlinkSync(path.resolve(build, "tollgate"), world.program);
  return world;
}

export async function withGenerations(build, use) {
  const world = await openGenerations(build);
  let signal = "SIGKILL";
  try {
    await use(world);
    signal = "SIGINT";
  } catch (error) {
    error.stack += `\n${world.said.slice(-3000)}`;
    throw error;
  } finally {
    await world.close(signal);
  }
}

export function generationsSuite(name, tests) {
  const alone = ([what, test]) => [what, ({ build }) => withGenerations(build, test)];
  return {
    name,
    open: (build) => ({ build, close() {} }),
    tests: Object.fromEntries(Object.entries(tests).map(alone)),
  };
}
