// A gateway on a recorded store, and the questions that it is asked. record.mjs and release/release.test.mjs share both.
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
  const folder = temporaryFolder(), data = path.join(folder, "data"), mock = await startMock(build), port = await freePort();
  const config = fs.readFileSync(path.join(here, "tollgate.yaml"), "utf8");
  const env = { ...clock.env, PORT: port, MASTER_KEY, DATA_DIR: data, MOCK_URL: mock.base };
  if (archive) await tar("-xzf", archive, "-C", folder);
  const world = {
    folder, data, mock, base: `http://127.0.0.1:${port}`,
    async start(time) {
      clock.set(Math.round((Date.parse(time) - Date.now()) / 1000));
      world.gateway = await startGateway(build, { dataDir: folder, config, env });
    },
    async check(flag) {
      const { code, stdout, stderr } = await run(`${build}/tollgate`, ["check", flag, "-d", data]);
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, /: sound$/m);
      return stdout;
    },
    async close() {
      await world.gateway?.stop();
      await mock.stop();
      clock.close();
      fs.rmSync(folder, { recursive: true, force: true });
    },
  };
  return world;
}

// A question is a request, and in `only` the dotted paths of the parts of its answer that do not change from run to run.
// The path `upstream` is what the provider was sent.
export async function ask(world, { target, body, method = body ? "POST" : "GET", key = MASTER_KEY, headers, only = ["body"] }) {
  const response = await fetch(`${world.base}${target}`, { method, body: typeof body === "string" ? body : JSON.stringify(body),
    headers: { authorization: `Bearer ${key}`, "content-type": "application/json", ...headers } });
  const text = await response.text();
  const whole = { headers: Object.fromEntries(response.headers), body: /json/.test(response.headers.get("content-type")) ? JSON.parse(text) : text };
  if (only.some((part) => part.startsWith("upstream"))) whole.upstream = JSON.parse(await world.mock.last());
  const pick = (part) => part.split(".").reduce((value, name) => value?.[name], whole);
  return { status: response.status, ...Object.fromEntries(only.map((part) => [part, pick(part)])) };
}
