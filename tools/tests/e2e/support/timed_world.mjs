// A scripted world whose clock a test moves, and streams that the test writes piece by piece.
import assert from "node:assert/strict";
import fs from "node:fs";
import { ownClock } from "../../faults/host.mjs";
import { MASTER_KEY, post, until } from "./harness.mjs";
import { EVENTS, STREAM, chunk, openScripted } from "./scripted_world.mjs";
import { skip } from "./skip.mjs";

export const CHAT = "/v1/chat/completions",
  WORD = chunk({ content: "word" });

// A step of the clock within a turn looks like a turn that was held up, and the shard then postpones its timers.
function areShardsAsleep(pid) {
  try {
    return fs
      .readdirSync(`/proc/${pid}/task`)
      .every((id) => !/\(shard\/\d+\) [RD]/.test(fs.readFileSync(`/proc/${pid}/task/${id}/stat`, "utf8")));
  } catch {
    return !fs.existsSync(`/proc/${pid}`); // a thread or the process has ended
  }
}

export async function openTimed(build, yaml, routing = "breaker: { consecutive_failures: 1 }") {
  const clock = ownClock();
  if (!clock.env) skip(clock.why);
  const env = { ...clock.env, FAKETIME_DONT_FAKE_MONOTONIC: "0" };
  const world = await openScripted(build, `http: { keepalive_timeout_ms: 86400000 }\n${yaml}`, { env, routing });
  let offsetS = 0;
  // The first request wakes the only shard. It takes a step of the clock for a pause, and so serves its sockets before its
  // timers. Another thread answers the second request, and the shard opens that letter only after its due timers have run.
  // A step of over a day closes idle connections, so a request may fail.
  const ask = (path) =>
    fetch(world.base + path, { headers: { authorization: `Bearer ${MASTER_KEY}` } }).then(
      (response) => response.text(),
      () => null,
    );
  const settle = async () => {
    for (const path of ["/healthz", "/admin/receipts?limit=1"]) await until(() => ask(path), "the gateway answers");
  };
  const pass = async (seconds) => {
    await settle();
    await until(() => areShardsAsleep(world.gateway.child.pid), "the shards sleep");
    clock.set((offsetS += seconds));
    await settle();
  };
  const { close } = world;
  return Object.assign(world, {
    pass,
    clock,
    env,
    nowS: () => Date.now() / 1000 + offsetS,
    close: () => close().finally(clock.close),
  });
}

// Resolves once the provider has the request. The test writes that response, and any later attempt is served at once.
export async function begin(world, body, { path = CHAT, ...options } = {}) {
  const call = { text: "" },
    asked = Promise.withResolvers();
  await world.answer((_, response) => {
    asked.resolve();
    return !call.upstream && (call.upstream = response);
  });
  call.ended = post(world, path, { ...body, stream: true }, options).then(async (response) => {
    call.response = response;
    for await (const piece of response.body) call.text += Buffer.from(piece);
    return call.text;
  });
  call.say = async (bytes = WORD, headers = EVENTS) => {
    const before = call.text.length;
    if (!call.upstream.headersSent) call.upstream.writeHead(200, headers);
    call.upstream.write(bytes);
    await until(
      () => /word|"error"/.test(call.text.slice(before)) || call.text.includes('"error"'),
      "the client has the word",
    );
  };
  call.finish = async (bytes = STREAM) => {
    if (!call.upstream.headersSent) call.upstream.writeHead(200, EVENTS);
    call.upstream.end(bytes);
    return /upstream_timeout|Hello|written file/.exec(await call.ended)?.[0] ?? call.text;
  };
  await Promise.race([asked.promise, call.ended.then(assert.fail)]);
  return call;
}
