// An issuer's first synchronisation: a lookup and a POST for each user, one at a time, while a person makes calls.
//
// usage: node scim.mjs BUILD [USERS=5000] [NODES=1]
import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { send } from "../tools/tests/e2e/support/client.mjs";
import { openCluster } from "../tools/tests/e2e/support/cluster_world.mjs";
import { chat } from "../tools/tests/e2e/support/harness.mjs";
import { startIssuer } from "../tools/tests/e2e/support/issuers.mjs";
import {
  create,
  entraLookup,
  entraUser,
  expect,
  issuerOf,
  scim,
  scimConfig,
} from "../tools/tests/e2e/support/scim.mjs";

const [build, users = 5000, nodes = 1] = process.argv.slice(2);
const STEPS = 5,
  QUIET_MS = 4000,
  PAUSE_MS = 5,
  BOUND_S = 60;

const issuer = await startIssuer();
const config = (node) => scimConfig(node, [issuerOf(issuer)], { log: { access: false } });
const cluster = await openCluster(build, { nodes: Number(nodes), config, cluster: { enabled: nodes > 1 } });
const [node] = cluster.nodes;
const call = {
  key: await issuer.token({ sub: "caller" }),
  agent: new http.Agent({ keepAlive: true }),
  headers: { "content-type": "application/json" },
  body: JSON.stringify(chat("m", { max_tokens: 5 })),
};

// Of the first node, in all its threads.
function processorS() {
  const [userTicks, systemTicks] = fs.readFileSync(`/proc/${node.gateway.child.pid}/stat`, "utf8").split(" ").slice(13);
  return (Number(userTicks) + Number(systemTicks)) / 100;
}

// Calls for as long as `work` lasts, and prints how long both took.
async function beside(name, work) {
  const began = performance.now(),
    tookMs = [];
  const usedS = processorS();
  let seconds;
  const working = work().finally(() => (seconds = (performance.now() - began) / 1000));
  while (seconds === undefined) {
    const sent = performance.now();
    assert.equal((await send(node, "POST", "/v1/chat/completions", call)).status, 200);
    tookMs.push(performance.now() - sent);
    await sleep(PAUSE_MS);
  }
  await working;
  const at = (share) => tookMs.toSorted((a, b) => a - b)[Math.floor(share * (tookMs.length - 1))].toFixed(1);
  console.log(
    `${name}: ${seconds.toFixed(1)} s, processor ${(processorS() - usedS).toFixed(1)} s; ${tookMs.length} calls, median ${at(0.5)} ms, p99 ${at(0.99)} ms`,
  );
  return seconds;
}

async function synchronise(from, to) {
  for (let n = from; n < to; n++) {
    const name = `person-${n}@example.com`;
    assert.equal((await expect(200, scim(node, "GET", entraLookup("userName", name)))).totalResults, 0);
    await create(node, entraUser(name, `object-${n}`));
  }
}

try {
  let seconds = 0;
  await create(node, { userName: "leaver", active: false }); // so that each call is checked
  await beside("warm-up", () => sleep(QUIET_MS / 4));
  await beside("before", () => sleep(QUIET_MS));
  for (let step = 0; step < STEPS; step++) {
    const [from, to] = [step, step + 1].map((n) => Math.floor((n * users) / STEPS));
    seconds += await beside(`users ${from + 1} to ${to}`, () => synchronise(from, to));
  }
  await beside("afterwards", () => sleep(QUIET_MS));
  assert.equal((await expect(200, scim(node, "GET", "Users?count=0"))).totalResults, Number(users) + 1);
  console.log(`${users} users in ${seconds.toFixed(1)} s`);
  assert.ok(seconds < (BOUND_S * users) / 5000, "5,000 users take under a minute");
} finally {
  call.agent.destroy();
  await cluster.close().finally(() => issuer.close());
}
