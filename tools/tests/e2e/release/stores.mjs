// A gateway on a recorded store, and the questions that it is asked. record.mjs and suites.mjs share both.
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { ownClock } from "../../faults/host.mjs";
import { MASTER_KEY, freePort, run, startGateway, startMock, temporaryFolder } from "../support/harness.mjs";

export const here = path.dirname(fileURLToPath(import.meta.url));

// The gateway's clock starts at these times whatever the date is, so nothing in a store expires as it ages.
export const WRITTEN_AT = "2026-12-15T12:00:00Z";
export const ASKED_AT = "2026-12-15T12:10:00Z";

export async function tar(...args) {
  const { code, stderr } = await run("tar", args);
  assert.equal(code, 0, stderr);
}

// Unpacks `archive`, if there is one. The gateway is not started yet.
export async function openStore(build, archive) {
  const clock = ownClock();
  assert.ok(clock.env, clock.why);
  const folder = temporaryFolder(),
    data = path.join(folder, "data"),
    mock = await startMock(build),
    port = await freePort();
  const config = fs.readFileSync(path.join(here, "tollgate.yaml"), "utf8");
  const env = { ...clock.env, PORT: port, MASTER_KEY, DATA_DIR: data, MOCK_URL: mock.base };
  if (archive) await tar("-xzf", archive, "-C", folder);
  const world = {
    folder,
    data,
    mock,
    config,
    env,
    base: `http://127.0.0.1:${port}`,
    setClock: (time) => clock.set(Math.round((Date.parse(time) - Date.now()) / 1000)),
    async start(time) {
      if (time) world.setClock(time);
      world.gateway = await startGateway(build, { dataDir: folder, config: world.config, env });
    },
    async crash() {
      await world.gateway.kill();
      await world.start();
    },
    async command(...words) {
      const { code, stdout, stderr } = await run(`${build}/tollgate`, [...words, "-d", data], clock.env);
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    },
    async check(flag) {
      const stdout = await world.command("check", flag);
      assert.match(stdout, /: sound$/m);
      return stdout;
    },
    async close() {
      await world.gateway?.stop();
      await world.peers?.close();
      await mock.stop();
      clock.close();
      fs.rmSync(folder, { recursive: true, force: true });
    },
  };
  return world;
}

function parse(text, type) {
  if (/ndjson/.test(type))
    return text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
  return text && /json/.test(type) ? JSON.parse(text) : text;
}

// A question is a request, and in `only` the dotted paths of the parts of its answer that do not change from run to run.
// The path `upstream` is what the provider was sent. A question with a `step` is one of peers.mjs instead.
export async function ask(world, question) {
  if (question.step) return world.steps[question.step](question);
  const { target, body, method = body ? "POST" : "GET", key = MASTER_KEY, headers, only = ["body"] } = question;
  const response = await fetch(`${world.base}${target}`, {
    method,
    body: typeof body === "string" ? body : JSON.stringify(body),
    headers: { authorization: `Bearer ${key}`, "content-type": "application/json", ...headers },
  });
  const whole = {
    headers: Object.fromEntries(response.headers),
    body: parse(await response.text(), response.headers.get("content-type")),
  };
  if (only.some((part) => part.startsWith("upstream"))) whole.upstream = JSON.parse(await world.mock.last());
  const pick = (part) => part.split(".").reduce((value, name) => value?.[name], whole);
  return { status: response.status, ...Object.fromEntries(only.map((part) => [part, pick(part)])) };
}
