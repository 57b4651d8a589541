// Restarts and backups under load. Each scenario prints its figures, and fails if a call failed or a receipt is lost or doubled.
//
// usage: node restarts.mjs BUILD upgrades [COUNT=30] [STREAMS=1000]    `tollgate upgrade` every 10 s
//        node restarts.mjs BUILD haproxy [ROUNDS=3] [ANNOUNCE_MS=5000] two gateways restart in turn behind HAProxy
//        node restarts.mjs BUILD backups [COUNT=20]                    each is restored, checked and served
import assert from "node:assert/strict";
import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { backUpUnderLoad } from "../tools/tests/e2e/support/backups.mjs";
import {
  call,
  expectReceiptsOnce,
  expectSound,
  isRunning,
  startLoad,
  withGenerations,
} from "../tools/tests/e2e/support/generations.mjs";
import { chat, freePort, start, startMock, until } from "../tools/tests/e2e/support/harness.mjs";

const [build, scenario, ...numbers] = process.argv.slice(2);
const UPGRADE_EVERY_MS = 10000,
  STREAM_SECONDS = [2, 7, 17, 29, 43];

const streamsOf = (seconds) => (n) => chat(`mock/${seconds[n % seconds.length]}s`, { stream: true });
const settingsFor = (mock, more) => ({
  providers: `  - { name: mock, kind: openai_compatible, base_url: "${mock.base}/v1", credentials: [{ api_key: upstream-secret }] }`,
  models: STREAM_SECONDS.map(
    (s) =>
      `  - { id: mock/${s}s, provider: mock, upstream_model: mock-events-${s}-paced-1000, price: { input: 1, output: 1 } }`,
  ).join("\n"),
  more: `http: { max_connections_per_ip: 10000 }\nworkspaces: [{ id: default, budget: { monthly_usd: 1000000 } }]\n${more}`,
});

async function report(calls, streams) {
  await Promise.all([calls.stop(), streams.stop()]);
  console.log(
    `calls: ${calls.answered.length} answered, ${calls.failed.length} failed, the slowest took ${Math.round(calls.slowestMs)} ms`,
  );
  console.log(`long streams: ${streams.answered.length} whole, ${streams.failed.length} refused or broken`);
  assert.deepEqual([...new Set([...calls.failed, ...streams.failed])].slice(0, 5), []);
  return [...calls.answered, ...streams.answered];
}

// HAProxy never retries, so each failure reaches a client.
const haproxyConfiguration = (port, gateways) => `global
  log stderr format raw daemon notice
defaults
  mode http
  log global
  retries 0
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen gateways
  bind 127.0.0.1:${port}
  option httpchk GET /readyz
${gateways.map((gateway, i) => `  server g${i} 127.0.0.1:${gateway.port} check inter 1s fall 2 rise 1\n`).join("")}`;

const scenarios = {
  async upgrades(world, mock, count = 30, clients = 1000) {
    await world.start(settingsFor(mock, ""));
    const calls = world.load({ clients: 8, pauseMs: 20 }),
      streams = world.load({ clients, body: streamsOf(STREAM_SECONDS) });
    const pids = [world.pid],
      began = performance.now();
    let mostAlive = 0;
    for (let i = 1; i <= count; i++) {
      await sleep(Math.max(0, began + i * UPGRADE_EVERY_MS - performance.now()));
      if (i === 1) calls.slowestMs = 0; // without the burst in which all streams began
      await world.upgrade();
      pids.push(world.pid);
      mostAlive = Math.max(mostAlive, pids.filter(isRunning).length);
    }
    console.log(
      `${count} upgrades in ${Math.round((performance.now() - began) / 1000)} s with ${clients} live streams; up to ${mostAlive} processes at once`,
    );
    const ids = await report(calls, streams);
    const pauses = [...world.said.matchAll(/ in (\d+) ms, and finishes/g)]
      .map(([, ms]) => Number(ms))
      .sort((a, b) => a - b);
    console.log(
      `new calls waited ${pauses[pauses.length >> 1]} ms at the median hand-over, and ${pauses.at(-1)} ms at the longest`,
    );
    await until(() => pids.filter(isRunning).length === 1, "the old processes' end");
    assert.equal(await expectReceiptsOnce(world.base, ids), ids.length);
    await world.stop();
    await expectSound(build, world.data);
    await world.start(settingsFor(mock, ""));
    assert.match((await world.admin("/metrics")).text, /^tollgate_budget_unaccounted_usd\{scope="workspace"\} 0$/m);
    console.log(`receipts: ${ids.length}, each once; the store is sound, and no money is unaccounted`);
  },

  haproxy: (first, mock, rounds = 3, announceMs = 5000) =>
    withGenerations(build, async (second) => {
      const gateways = [first, second],
        settings = settingsFor(mock, `drain_announce_ms: ${announceMs}`);
      const port = await freePort(),
        base = `http://127.0.0.1:${port}`,
        file = `${first.folder}/haproxy.cfg`;
      for (const gateway of gateways) await gateway.start(settings);
      fs.writeFileSync(file, haproxyConfiguration(port, gateways));
      const { child: haproxy } = await start("haproxy", ["-V", "-db", "-f", file], { ready: /polling/ });
      await until(() => call(base, "/readyz").catch(() => false), "HAProxy's start");
      const calls = startLoad(base, { clients: 8, pauseMs: 20 }),
        streams = startLoad(base, { clients: 50, body: streamsOf([2, 7]) });
      for (let i = 0; i < 2 * rounds; i++) {
        const logged = haproxy.output().length;
        await calls.more(200);
        await gateways[i % 2].stop("SIGTERM");
        await until(() => haproxy.output().includes(`g${i % 2} is DOWN`, logged), "HAProxy takes the gateway out");
        await gateways[i % 2].start(settings);
        await until(() => haproxy.output().includes(`g${i % 2} is UP`, logged), "HAProxy takes the gateway back");
      }
      console.log(`${2 * rounds} restarts with drain_announce_ms ${announceMs}`);
      await report(calls, streams).finally(() => haproxy.kill());
    }),

  async backups(world, _, count = 20) {
    const backups = await backUpUnderLoad(world, count, 8);
    console.table(backups, ["receipts", "bytes", "newBytes"]);
    console.log(`${count} backups restored; receipts, ledger and kept content check in each`);
  },
};

if (!Object.hasOwn(scenarios, scenario)) {
  console.error("usage: node restarts.mjs BUILD upgrades|haproxy|backups [NUMBER...]");
  process.exit(2);
}
const mock = await startMock(build);
await withGenerations(build, (world) => scenarios[scenario](world, mock, ...numbers.map(Number)));
await mock.stop();
