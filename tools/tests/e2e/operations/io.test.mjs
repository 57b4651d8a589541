// A gateway in a container: the choice between io_uring and epoll, and the cgroup's limits. `make test-epoll` runs every suite on epoll.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { inCgroup } from "../support/cgroup.mjs";
import { CHAT, DONE, expectReceiptsOnce, generationsSuite, isRunning } from "../support/generations.mjs";
import { KEY, chat, run, until, whileStopped } from "../support/harness.mjs";
import { needNamespaces, needRoot } from "../support/privileges.mjs";
import { skip } from "../support/skip.mjs";

const denying = (...options) => [path.join(import.meta.dirname, "../../without_io_uring"), ...options];
const warnings = (text) => text.match(/using epoll instead of.*/g) ?? [];
const ioOf = async (world) => (await world.admin("/admin/status")).json.io;
const check = (world, [program, ...words] = ["env"]) =>
  run(program, [...words, world.program, "check", "-c", world.file]);

async function expectServedOnEpoll(world) {
  assert.equal(await ioOf(world), "epoll");
  const content = "x".repeat(1 << 20),
    { status, json } = await world.call(CHAT, chat("m", { messages: [{ role: "user", content }] }));
  assert.equal(status, 200);
  assert.ok(json.choices[0].message.content === content);
  assert.match(await (await world.hold()).end(), DONE);
}

// Resolves with the first response to two requests of 10 MiB that each lack their last byte.
async function firstRefusal(world) {
  const bytes = 10 << 20,
    head = `POST ${CHAT} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${KEY}\r\nContent-Length: ${bytes + 1}\r\n\r\n`;
  let text = "";
  const sockets = [1, 2].map(() =>
    net
      .connect(world.port, "127.0.0.1")
      .on("error", () => {})
      .on("data", (piece) => (text += piece)),
  );
  for (const socket of sockets) socket.write(head + " ".repeat(bytes));
  try {
    return await until(() => text.includes("}") && text, "a refusal");
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

// The nice value and the time slice of each thread, by its name.
function schedulingOf(pid) {
  return Object.fromEntries(
    fs.readdirSync(`/proc/${pid}/task`).map((thread) => {
      const read = (name) => fs.readFileSync(`/proc/${pid}/task/${thread}/${name}`, "utf8");
      return [
        read("comm").trim(),
        { nice: os.getPriority(Number(thread)), sliceNs: Number(read("sched").match(/^se\.slice +: +(\d+)/m)?.[1]) },
      ];
    }),
  );
}

function grantsSlices() {
  const [major, minor] = os.release().split(".").map(Number);
  return (major > 6 || (major === 6 && minor >= 12)) && fs.existsSync("/proc/self/sched");
}

// While the gateway is stopped, `gone` clients come and leave, and one more sends a call. Its connection takes the last descriptor.
async function callBehindClosedConnections(world, { pid }, gone) {
  const connect = async () => {
    const socket = net.connect(world.port, "127.0.0.1");
    await once(socket, "connect");
    return socket;
  };
  const socket = await whileStopped({ pid }, async () => {
    const open = new Set(fs.readdirSync(`/proc/${pid}/fd`).map(Number));
    const limit = Array.from({ length: open.size + gone + 1 }, (_, n) => n).filter((n) => !open.has(n))[gone] + 1;
    assert.equal((await run("prlimit", ["--pid", String(pid), `--nofile=${limit}:`])).code, 0);
    for (let i = 0; i < gone; i++) await once((await connect()).destroy(), "close");
    const last = await connect(),
      body = JSON.stringify(chat("m"));
    const head = `POST ${CHAT} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${KEY}\r\nContent-Type: application/json\r\nConnection: close`;
    await new Promise(
      (written) => void last.write(`${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`, written),
    );
    return last;
  });
  return Buffer.concat(await socket.toArray()).toString();
}

const REFUSALS = [
  [denying(), /forbidden here: .*io_uring_disabled.*seccomp profile/],
  [denying("--calls", "io_uring_enter"), /forbidden here/],
  [denying("--action", "ENOSYS"), /missing here: .*Linux 6\.1.*emulator/],
  [denying("--action", "EINVAL", "--calls", "io_uring_setup"), /too old: .*Linux 6\.1/],
];

const tests = {
  async "where io_uring is denied, check and run say why once, and the gateway serves on epoll"(world) {
    const [[wrapper, reason]] = REFUSALS,
      { said } = await world.start({ wrapper });
    assert.equal(warnings(said).length, 1);
    assert.match(warnings(said)[0], reason);
    assert.match(said, /, epoll; ready/);
    await expectServedOnEpoll(world);
    await Promise.all(
      REFUSALS.map(async ([filter, expected]) => {
        const { code, stdout } = await check(world, filter);
        assert.equal(code, 0);
        assert.match(stdout, /: good: .*; this host would use epoll instead of /);
        assert.match(stdout, expected);
      }),
    );
  },

  async "io: epoll never calls io_uring, and does not warn"(world) {
    const wrapper = denying("--action", "kill"),
      { said } = await world.start({ wrapper, more: "io: epoll" });
    assert.deepEqual(warnings(said), []);
    await expectServedOnEpoll(world);
    assert.match((await check(world, wrapper)).stdout, /1 keys; this host would use epoll\n$/);
    world.configure({ more: "io: auto" });
    assert.deepEqual((await world.admin("/admin/reload", {})).json.warnings, ["io changed, which needs a restart"]);
  },

  async "io: io_uring refuses to start without it, unless --io says otherwise"(world) {
    world.configure({ more: "io: io_uring" });
    const refused = world.spawn({ wrapper: denying() });
    assert.equal(await refused.ready(), false);
    assert.equal(await refused.ended, 1);
    assert.match(refused.said, /cannot start: .*io_uring is forbidden here.*io: auto/);
    assert.match((await check(world, denying())).stdout, /this host could not start/);
    const wrong = await world.command("run", "--io", "select");
    assert.deepEqual([wrong.code, /expected auto, io_uring or epoll/.test(wrong.stderr)], [2, true]);
    await world.start({ wrapper: denying(), more: "io: io_uring", args: ["--io", "epoll"] });
    assert.equal(await ioOf(world), "epoll");
  },

  // Where the tests themselves may not use io_uring, `auto` is epoll too.
  async "an upgrade changes between them under load, and loses no call"(world) {
    await world.start();
    const auto = await ioOf(world),
      load = world.load(),
      streams = [];
    assert.match((await check(world)).stdout, new RegExp(`would use ${auto}`));
    for (const [io, shards] of [
      ["epoll", 3],
      ["auto", 1],
      ["epoll", 2],
    ]) {
      streams.push(await world.hold());
      world.configure({ more: `io: ${io}`, shards });
      await world.upgrade();
      await load.more();
      assert.equal(await ioOf(world), io === "auto" ? auto : io);
    }
    for (const stream of streams) assert.match(await stream.end(), DONE);
    await load.stop();
    await until(() => !streams.some(({ pid }) => isRunning(pid)), "the end of the old processes");
    assert.deepEqual(load.failed, []);
    await expectReceiptsOnce(world.base, [...load.answered, ...streams.map(({ id }) => id)]);
  },

  async "a call gets a descriptor that closed connections give back, and 503 if there is none"(world) {
    needRoot("count the gateway's descriptors");
    for (const [gone, expected] of [
      [1, /^HTTP\/1.1 200/],
      [6, /^HTTP\/1.1 200/],
      [0, /^HTTP\/1.1 503.*gateway_exhausted/s],
    ]) {
      const child = await world.start({ shards: 1, data: `${world.data}-${gone}` });
      assert.match(await callBehindClosedConnections(world, child, gone), expected, `behind ${gone}`);
      child.kill("SIGKILL");
      await child.allEnded;
    }
  },

  async "worker threads ask for a short time slice, and keep their nice value"(world) {
    const { pid } = await world.start({ wrapper: ["nice", "-n", "3"] });
    if (!grantsSlices()) skip("it needs Linux 6.12");
    const threads = schedulingOf(pid),
      nice = Math.min(os.getPriority() + 3, 19);
    for (const name of ["shard/0", "shard/1"]) assert.deepEqual(threads[name], { nice, sliceNs: 100000 });
    assert.ok(threads["store-writer/0"].sliceNs > 100000);
  },

  async "the gateway serves where it may not choose its time slice"(world) {
    await world.start({ wrapper: denying("--calls", "sched_setattr") });
    assert.equal((await world.call(CHAT, chat("m"))).status, 200);
  },

  async "shards and the default bounds on bodies follow the cgroup, and a bound that is set stays"(world) {
    await needNamespaces();
    const wrapper = inCgroup(world, { "cpu.max": "50000 100000\n", "memory.max": `${256 << 20}\n` });
    assert.match((await world.start({ wrapper, shards: 0 })).said, / 1 shard sized for 256 MiB, /);
    world.configure({ shards: 0, more: `http: { max_receiving_bytes: ${256 << 20} }` });
    assert.equal((await world.admin("/admin/reload", {})).status, 200);
    assert.match(await firstRefusal(world), /^HTTP\/1.1 429.*receiving_per_workspace/s);
    world.configure({
      shards: 0,
      more: `http: { max_receiving_bytes_per_workspace: ${128 << 20}, max_receiving_bytes_per_ip: ${16 << 20} }`,
    });
    assert.equal((await world.admin("/admin/reload", {})).status, 200);
    assert.match(await firstRefusal(world), /^HTTP\/1.1 429.*receiving_per_ip/s);
  },
};

export const suites = [generationsSuite("io", tests)];
