// What the gateways of a scene use: processor time or instructions, memory, and the longest turn of a shard.
// Every gateway that the tests' library starts is seen here, so any of its worlds can be a scene.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import readline from "node:readline";
import { run, standIn, startProcess, temporaryFolder } from "../../tools/tests/e2e/support/harness.mjs";

const NS_PER_MS = 1e6;
const children = [];

export const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const pids = () => children.filter((child) => child.exitCode === null && !child.signalCode).map(({ pid }) => pid);

function watchStarts(adapt) {
  standIn.start = async (build, options) => {
    const gateway = await startProcess(build, adapt(options));
    children.push(gateway.child);
    return gateway;
  };
}

function startHelper(...args) {
  const child = spawn("python3", ["-B", `${import.meta.dirname}/../meter.py`, ...args], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = readline.createInterface(child.stdout)[Symbol.asyncIterator]();
  return { child, line: async () => (await lines.next()).value ?? assert.fail(`meter.py ${args[0]} has ended`) };
}

// A meter's cost(body) resolves with what the gateways use for `body`, including the work that it leaves to their other threads.
export function openClock() {
  const helper = startHelper("clock");
  async function read() {
    const all = pids();
    helper.child.stdin.write(`${all.join(" ")}\n`);
    return new Map((await helper.line()).split(" ").map((ns, i) => [all[i], ns / NS_PER_MS]));
  }
  watchStarts((options) => options);
  return {
    unit: "ms",
    async cost(body) {
      const before = await read();
      await body();
      return sum([...(await read())].map(([pid, ms]) => ms - (before.get(pid) ?? 0)));
    },
    close: () => helper.child.stdin.end(),
  };
}

// Valgrind lets no other thread run while one waits in io_uring, so these gateways use epoll.
export function openCounter() {
  const folder = temporaryFolder(),
    clock = openClock();
  const wrapper = ["valgrind", "-q", "--tool=callgrind", "--fair-sched=yes", `--callgrind-out-file=${folder}/%p`];
  const tell = (command) =>
    Promise.all(pids().map(async (pid) => assert.equal((await run("vgdb", [`--pid=${pid}`, command])).code, 0)));
  function takeDump(name) {
    const count = fs.readFileSync(`${folder}/${name}`, "latin1").match(/^totals: (\d+)/m)[1];
    fs.rmSync(`${folder}/${name}`);
    return count / 1e6;
  }
  watchStarts((options) => ({ ...options, wrapper, config: `${options.config}\nio: epoll\n` }));
  return {
    unit: "M instr.",
    async cost(body) {
      await clock.cost(() => {});
      await tell("zero");
      await clock.cost(body);
      await tell("dump");
      const dumps = fs.readdirSync(folder).filter((name) => name.includes("."));
      return sum(dumps.map(takeDump));
    },
    close() {
      clock.close();
      fs.rmSync(folder, { recursive: true });
    },
  };
}

const mibOf = (pid, name) => fs.readFileSync(`/proc/${pid}/status`, "utf8").match(`${name}:\\s*(\\d+)`)[1] / 1024;

// The most resident memory of any gateway during `body`, and how far that is above what it had before.
export async function memoryOf(body) {
  const before = new Map(pids().map((pid) => [pid, mibOf(pid, "VmRSS")]));
  for (const pid of pids()) fs.writeFileSync(`/proc/${pid}/clear_refs`, "5");
  await body();
  return {
    peakMib: Math.max(...pids().map((pid) => mibOf(pid, "VmHWM"))),
    riseMib: Math.max(...pids().map((pid) => mibOf(pid, "VmHWM") - (before.get(pid) ?? 0))),
  };
}

const shardsOf = (pid) =>
  fs
    .globSync(`/proc/${pid}/task/*`)
    .filter((task) => fs.existsSync(`${task}/comm`) && fs.readFileSync(`${task}/comm`, "utf8").startsWith("shard"));

// The longest turn of any shard during `body`.
export async function holdMsOf(body) {
  const tracers = pids()
    .flatMap(shardsOf)
    .map((task) => startHelper("hold", task));
  try {
    await Promise.all(tracers.map(({ line }) => line()));
    await body();
  } finally {
    for (const { child } of tracers) child.kill();
  }
  return Math.max(...(await Promise.all(tracers.map(({ line }) => line())))) / NS_PER_MS;
}
