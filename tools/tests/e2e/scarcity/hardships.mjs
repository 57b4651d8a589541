// What a host runs out of. `below(n)` draws a number. The world judges all calls afterwards.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import crypto from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { whileStopped } from "../support/harness.mjs";
import { DESCRIPTORS, inWords } from "./world.mjs";

const MIB = 1 << 20,
  STORED = "/v1/responses";
const times = (count, make) => Array.from({ length: count }, make);
const ends = (world, calls) => world.until(() => calls.every(({ hasEnded }) => hasEnded), "the calls end");
const noise = (bytes) => crypto.createHash("shake128", { outputLength: bytes }).digest("base64url").slice(0, bytes);

// Resolves when all are at the provider, which ends them at end().
async function begin(world, count, fields) {
  const { promise: until, resolve } = Promise.withResolvers();
  const calls = times(count, () => world.call({ ...fields, until }));
  await world.until(() => calls.every((call) => call.billedCount || call.hasEnded), "the calls reach the provider");
  return { calls, answer: resolve, end: () => (resolve(), ends(world, calls)) };
}

// Streams to which the provider adds a numbered word every 50 ms. end() checks that each client has read them all.
async function beginTalking(world, count, fields) {
  function onPiece(piece) {
    this.longestPauseMs = Math.max(this.longestPauseMs ?? 0, Date.now() - (this.readMs ?? Infinity));
    this.readMs = Date.now();
    this.text = (this.text ?? "") + piece;
  }
  const { calls, end } = await begin(world, count, { ...fields, stream: true, onPiece }),
    said = [];
  const talk = setInterval(() => {
    said.push(`word-${said.length}`);
    for (const call of calls) call.say?.(said.at(-1));
  }, 50).unref();
  return {
    async end() {
      clearInterval(talk);
      await end();
      for (const call of calls) assert.ok(String(call.text?.match(/word-\d+/g)) === String(said), inWords(call));
      const longestMs = Math.max(...calls.map(({ longestPauseMs }) => longestPauseMs));
      console.log(`${world.hardship}, on ${world.fileSystem}: a stream paused for at most ${longestMs} ms`);
    },
  };
}

async function assertFlowing(world, { calls }) {
  const word = `word-${world.calls.length}`;
  for (const call of calls) call.say?.(word);
  await world.until(() => calls.every(({ tail }) => tail?.includes(word)), "the open streams go on");
}

// The database sets space aside for its log. Without most of that, the log fails soon, and before the write buffers are full.
function takeBackLog({ disk }) {
  for (const log of fs.globSync(`${disk.path}/data/db/*.log`))
    execFileSync("fallocate", ["--punch-hole", "--offset", `${fs.statSync(log).size + MIB}`, "--length", "1G", log]);
}

const largeTags = () => times(8, (_, i) => `tag${i}=${noise(1000)}`);

// Large receipts use up what the database has set aside.
async function callUntilRefused(world) {
  const tags = largeTags();
  for (let round = 0; round < 400; round++) {
    const calls = times(64, (_, i) => world.call({ tags, stream: i % 4 === 0, mayBeRefused: true }));
    await ends(world, calls);
    if (calls.some(({ status }) => status === 503)) return;
    if (round % 50 === 49) await world.disk.fill();
  }
  assert.fail("the full disk refuses no call");
}

// A stored response is served only if both databases take rows.
async function recovers(world) {
  const isServed = async () => (await world.call({ target: STORED, mayBeRefused: true }).ended).isWhole;
  await world.until(isServed, "the gateway serves again");
}

// Fills a disk that copies on write, and asks the gateway to stop while its files are in private memory.
export async function stopOnFullDisk(world) {
  const { child } = world.node.gateway,
    streams = await begin(world, 200, { stream: true, tags: largeTags() });
  takeBackLog(world);
  await world.disk.fill();
  await callUntilRefused(world);
  await world.disk.fill();
  await streams.end();
  await world.disk.fill();
  child.kill("SIGTERM");
  await world.until(() => /receipts wait in memory.*Free some space/.test(child.output()), "the stop waits for space");
  return child;
}

export const HARDSHIPS = {
  async "a full disk"(world, below) {
    const streams = await begin(world, 10 + below(20), { stream: true }),
      stored = await begin(world, 1 + below(4), { target: STORED }),
      lasting = await beginTalking(world, 4);
    if (world.fileSystem !== "xfs" || world.memoryMib > 512) takeBackLog(world);
    await world.disk.fill();
    await callUntilRefused(world);
    await assertFlowing(world, streams);
    await Promise.all([streams.end(), stored.end()]);
    assert.equal(await world.statusOf("/healthz"), 200);
    await world.disk.free();
    await recovers(world);
    await lasting.end();
  },

  // The streams are too many for a worker thread to read all in its first turn after the thaw.
  async "a disk that is frozen for five seconds"(world, below) {
    const streams = await beginTalking(world, 120, { model: "hasty" });
    const load = setInterval(() => world.call({ model: "hasty", stream: below(2) === 0 }), 50);
    try {
      const first = world.calls.length;
      await world.until(() => world.calls[first + 20]?.hasEnded, "the load is served");
      await world.disk.freeze();
      const late = times(8, () => world.call({ node: world.node }));
      await sleep(5000); // The freeze's length is the subject.
      const endedEarly = late.filter(({ hasEnded }) => hasEnded);
      await world.disk.thaw();
      assert.deepEqual(endedEarly.map(inWords), [], "a crash would lose receipts");
      const next = world.calls.length;
      await world.until(() => world.calls[next + 20]?.hasEnded, "the load is served again");
    } finally {
      clearInterval(load);
      await streams.end();
    }
    await ends(world, world.calls);
  },

  async "a freeze while the gateway is paused"(world) {
    await whileStopped(world.node.gateway.child, () => world.disk.freeze().then(world.disk.thaw));
    await recovers(world);
  },

  async "idle connections"(world, below) {
    const agent = new http.Agent({ keepAlive: true, maxSockets: 1 }),
      prompt = Buffer.from(noise(MIB));
    await world.call({ target: STORED, agent }).ended;
    const sockets = times(DESCRIPTORS + below(100), () => net.connect(world.port, "127.0.0.1").on("error", () => {}));
    try {
      await Promise.allSettled(sockets.map((socket) => once(socket, "connect")));
      for (let i = 0; i < world.memoryMib / 32; i++) await ends(world, [world.call({ target: STORED, agent, prompt })]);
      const isServed = async () => (await world.call({ agent: false, mayBeRefused: true }).ended).isWhole;
      await world.until(isServed, "a new caller is served");
    } finally {
      for (const each of [agent, ...sockets]) each.destroy();
    }
    await world.until(async () => (await world.statusOf("/readyz")) === 200, "the gateway is ready");
  },

  async "reloads beside streams"(world, below) {
    const streams = [];
    for (let count = 3 + below(4); count--; streams.push(await begin(world, 1, { stream: true })))
      await world.reload(1000 + below(1000));
    for (const each of streams) await each.end();
  },

  // The second wave is larger than the memory, and the provider answers only when no more of it arrives.
  async "large calls, then a slow provider"(world, below) {
    const text = Buffer.alloc(25 * MIB, "The test fails. ");
    const large = (bytes, fields) => world.call({ prompt: text.subarray(0, bytes), mayBeRefused: true, ...fields });
    for (let round = 0; round < 2; round++)
      await ends(
        world,
        times(6, (_, i) => large((i < 2 ? 25 : 1 + below(5)) * MIB, i % 2 ? { target: STORED } : {})),
      );
    const { promise: until, resolve } = Promise.withResolvers();
    const calls = times(world.memoryMib / 4 + 8, () => large(4 * MIB, { until, agent: false }));
    let count = 0,
      changedMs = Date.now();
    await world.until(() => {
      const decided = calls.filter((call) => call.billedCount || call.hasEnded).length;
      if (decided > count) [count, changedMs] = [decided, Date.now()];
      return count === calls.length || (count && Date.now() - changedMs > 1000);
    }, "the calls are at the provider, refused or waiting");
    resolve();
    await ends(world, calls);
  },

  // With 1 GiB, each answer has 68 MB.
  async "large embeddings"(world) {
    const texts = Math.floor((1000 * world.memoryMib) / 1024);
    await ends(
      world,
      times(6, () => world.call({ target: "/v1/embeddings", texts })),
    );
  },

  async "a start on a full disk"(world) {
    await world.node.stop();
    await world.disk.fill();
    const failure = await world.start().then(
      () => world.node.stop(),
      ({ message }) => message,
    );
    if (failure) assert.match(failure, /ended \(1\)[^]*cannot start: .*(No space left|disk full)/);
    await world.disk.free();
    world.agent.destroy();
    await world.start();
    await recovers(world);
  },
};
