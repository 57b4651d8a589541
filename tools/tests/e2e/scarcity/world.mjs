// A gateway on a small host, its clients, and a provider that keeps its own bill. Each call has a number, which is in its
// prompt, in a tag, and in the tokens that the provider bills for it.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { admin } from "../support/admin.mjs";
import { chatAnswer, chatEnd, chatUsage } from "../support/billed.mjs";
import { open, send } from "../support/client.mjs";
import { openCluster } from "../support/cluster_world.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { KEY, PATIENT, eventually } from "../support/harness.mjs";
import { EVENTS, chunk } from "../support/scripted_provider.mjs";
import { openCgroup, openDisk } from "./host.mjs";

export const DESCRIPTORS = 1024;
const DISK_MIB = 1536,
  PATIENCE_MS = 30000,
  EDGE_BYTES = 2000;
const promptTokens = (number) => 1000 + number;
const VECTOR = Buffer.from(`[${Array(3072).fill("-0.012345678901234567")}]`);

// The prompt's further bytes go between the two parts.
const BODIES = {
  "/v1/chat/completions": (mark, { model = "m", stream = false }) => [
    `{"model":"${model}","stream":${stream},"messages":[{"role":"user","content":"${mark}`,
    '"}]}',
  ],
  "/v1/responses": (mark) => [`{"model":"m","input":"${mark}`, '"}'],
  "/v1/embeddings": (mark, { texts }) => [
    `{"model":"e","encoding_format":"float","input":["${mark}`,
    `"${',"text"'.repeat(texts - 1)}]}`,
  ],
};

const providerOf = (world) =>
  `kind: openai_compatible, base_url: "http://127.0.0.1:${world.provider.address().port}/v1", credentials: [{ api_key: made-up }]`;

// The timeouts of `hasty` are shorter than a freeze.
const configuration = (world, keyCount, { port, data }) => `${headOf({ port, data })}shards: 2
log: { access: false }
routing: { ${PATIENT} }
http: { overload_delay_ms: 600000, head_timeout_ms: 600000 }
providers:
  - { name: p, ${providerOf(world)} }
  - { name: hasty, ${providerOf(world)}, timeouts: { connect_ms: 3000, first_token_ms: 3000, idle_ms: 3000 } }
models:
  - { id: m, provider: p, price: { input: 1, output: 1 } }
  - { id: hasty, provider: hasty, price: { input: 1, output: 1 } }
  - { id: e, provider: p, price: { input: 1, output: 0 } }
keys:
  - { name: all, secret: ${KEY}, budget: { monthly_usd: 1000000 }, runs: { max_calls: 1000000 } }
${Array.from({ length: keyCount }, (_, i) => `  - { name: key-${i}, secret: secret-of-the-key-number-${i} }\n`).join("")}`;

// Keeps the beginning and the end of what arrives, since the whole may be large.
function edgesOf(message, seen = {}) {
  Object.assign(seen, { bytes: 0, head: "", tail: "" });
  message.on("data", (piece) => {
    seen.bytes += piece.length;
    seen.onPiece?.(piece);
    if (seen.head.length < EDGE_BYTES) seen.head += piece.subarray(0, EDGE_BYTES);
    seen.tail = (seen.tail + piece.subarray(-EDGE_BYTES)).slice(-EDGE_BYTES);
  });
  return once(message, "end").then(() => seen);
}

function writeEmbeddings(response, { number, texts }) {
  for (let index = 0; index < texts; index++) {
    response.write(`${index ? "," : '{"object":"list","data":['}{"object":"embedding","index":${index},"embedding":`);
    response.write(VECTOR);
    response.write("}");
  }
  const usage = { prompt_tokens: promptTokens(number), total_tokens: promptTokens(number) };
  response.end(`],"model":"e","usage":${JSON.stringify(usage)}}`);
}

async function serve(calls, request, response) {
  const seen = await edgesOf(request).catch(() => null);
  if (!seen) return;
  const call = calls[seen.head.match(/call (\d+);/)[1]],
    usage = chatUsage(promptTokens(call.number), 1, 0);
  call.billedCount++;
  response.writeHead(200, call.stream ? EVENTS : { "content-type": "application/json" });
  call.say = (content) => response.write(chunk({ content }));
  if (call.stream) call.say("Hello");
  await call.until;
  if (call.texts) writeEmbeddings(response, call);
  else response.end(call.stream ? chatEnd(usage) : JSON.stringify(chatAnswer(usage)));
}

function isWhole({ status, failure, stream, texts = 0, bytes, tail }) {
  if (status !== 200 || failure || /"error":\s*{/.test(tail)) return false;
  return stream ? tail.endsWith("data: [DONE]\n\n") : tail.trimEnd().endsWith("}") && bytes > texts * VECTOR.length;
}

export const inWords = (call) =>
  `call ${call.number} (${call.hardship}) got ${call.failure ?? `${call.status} ${call.tail?.slice(-400)}`}`;

class World {
  calls = [];
  agent = new http.Agent({ keepAlive: true });

  // `until` delays the provider's answer, and `onPiece` gets what the client reads. A call that `mayBeRefused` need not be served unless it is billed.
  call({ target = "/v1/chat/completions", prompt = "", tags = [], agent = this.agent, ...fields } = {}) {
    const number = this.calls.length,
      call = { number, billedCount: 0, hardship: this.hardship, ...fields };
    const [before, after] = BODIES[target](`call ${number};`, call);
    const headers = {
      "content-type": "application/json",
      "content-length": before.length + prompt.length + after.length,
      "x-gateway-run": `run-${number % 50}`,
      "x-gateway-tags": [`call=${number}`, ...tags].join(),
    };
    const node = call.node ?? this.cluster?.nodes[number % this.cluster.nodes.length] ?? this.node;
    const request = open(node, "POST", target, { agent, headers });
    request.write(before);
    request.write(prompt);
    call.ended = once(request.end(after), "response")
      .then(([response]) => edgesOf(response, Object.assign(call, { status: response.statusCode })))
      .catch((error) => (call.failure = error.code))
      .then(() => Object.assign(call, { hasEnded: true, isWhole: isWhole(call) }));
    this.calls.push(call);
    return call;
  }

  assertAlive() {
    const { exitCode, signalCode, output } = this.node.gateway.child;
    assert.equal(exitCode ?? signalCode, null, `${this.hardship}: the gateway has ended\n${output().slice(-1500)}`);
  }

  async until(check, what) {
    await eventually(() => this.hasEnded() || check(), `${this.hardship}: ${what}`, PATIENCE_MS);
    this.assertAlive();
  }

  hasEnded() {
    const { exitCode, signalCode } = this.node.gateway.child;
    return (exitCode ?? signalCode) !== null;
  }

  statusOf(path) {
    const options = { agent: false, signal: AbortSignal.timeout(PATIENCE_MS) };
    return send(this.node, "GET", path, options).then(
      ({ status }) => status,
      (error) => error.code,
    );
  }

  start() {
    const wrapper = [...this.cgroup.wrapper, "prlimit", `--nofile=${DESCRIPTORS}`];
    return this.node.start(configuration(this, 0, this), { wrapper });
  }

  reload(keyCount) {
    return this.node.gateway.reload(configuration(this, keyCount, this));
  }

  // Compares the provider's bill with what the clients got, and with the receipts.
  async judge() {
    await this.until(() => this.calls.every(({ hasEnded }) => hasEnded), "all calls end");
    const { status, text } = await admin(this.node, "GET", "/admin/receipts?format=jsonl");
    assert.equal(status, 200, text);
    const paid = text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line))
      .filter(({ cost }) => cost.total_usd > 0);
    const booked = Map.groupBy(paid, ({ tags }) => Number(tags.call));
    const faults = this.calls.flatMap((call) => {
      const tokens = (booked.get(call.number) ?? []).map(({ execution }) => execution.tokens.prompt);
      if (String(tokens) !== String(call.billedCount ? promptTokens(call.number) : "") || call.billedCount > 1)
        return `billed ${call.billedCount} times, and booked with [${tokens}] tokens: ${inWords(call)}`;
      if (call.isWhole) return call.billedCount ? [] : `not billed: ${inWords(call)}`;
      if (call.billedCount || !call.mayBeRefused) return `${call.billedCount ? "billed" : "refused"}: ${inWords(call)}`;
      return call.failure || /'[a-z_.]+'|RLIMIT_NOFILE/.test(call.tail) ? [] : `no setting is named: ${inWords(call)}`;
    });
    assert.ok(!faults.length, `${faults.length} of ${this.calls.length} calls:\n${faults.slice(0, 6).join("\n")}`);
  }

  async close() {
    this.agent.destroy();
    this.provider?.close().closeAllConnections();
    await this.disk?.thaw().catch(() => {});
    for (const node of this.cluster?.nodes ?? []) await node.kill();
    await this.node?.gateway?.kill();
    await Promise.all([this.disk?.close(), this.cgroup?.close(), this.cluster?.close()]);
    if (this.node?.folder) fs.rmSync(this.node.folder, { recursive: true });
  }
}

async function openWith(fields, startNodes) {
  const world = Object.assign(new World(), fields);
  try {
    world.disk = await openDisk(world.fileSystem, DISK_MIB);
    world.data = `${world.disk.path}/data`;
    world.provider = http.createServer({ keepAliveTimeout: 0 }, (...both) => serve(world.calls, ...both));
    await once(world.provider.listen(0, "127.0.0.1"), "listening");
    await startNodes(world);
  } catch (error) {
    await world.close();
    throw error;
  }
  return world;
}

export const openWorld = (build, fileSystem, memoryMib) =>
  openWith({ fileSystem, memoryMib }, async (world) => {
    world.cgroup = await openCgroup(memoryMib);
    world.node = await openGateway(build);
    world.port = world.node.port;
    await world.start();
  });

// Three voters get the calls in turn. The first owns the workspace, and has the disk.
export const openClusterWorld = (build, fileSystem) =>
  openWith({ fileSystem }, async (world) => {
    const config = ({ name, port, data }) => configuration(world, 0, { port, data: name === "n1" ? world.data : data });
    world.cluster = await openCluster(build, { nodes: 3, voters: true, config, cluster: { lease_wait_ms: 2000 } });
    [world.node] = world.cluster.nodes;
  });
