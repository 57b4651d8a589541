// What a turn of one long conversation costs the gateway, by `previous_response_id`: processor time of all its threads, and
// the size of its databases. Each turn adds 1 kB.
//
// usage: node conversation.mjs BUILD
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { openWorld, post } from "../tools/tests/e2e/harness.mjs";

const TURNS = 1000, TURNS_A_LINE = 100;
const world = await openWorld(path.resolve(process.argv[2]));
const tasks = `/proc/${world.gateway.child.pid}/task`, data = path.join(world.dataDir, "data");
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const processorNs = () => sum(fs.readdirSync(tasks).map((task) => parseInt(fs.readFileSync(`${tasks}/${task}/schedstat`, "utf8"))));
const databaseBytes = () => sum(fs.readdirSync(data, { recursive: true }).filter((name) => /\.(sst|log)$/.test(name))
  .map((name) => fs.statSync(path.join(data, name), { throwIfNoEntry: false })?.size ?? 0));

for (let turn = 1, id, beforeNs = processorNs(); turn <= TURNS; turn++) {
  const response = await post(world, "/v1/responses", { model: "mock", input: "word ".repeat(200), previous_response_id: id });
  assert.equal(response.status, 200);
  ({ id } = await response.json());
  if (turn % TURNS_A_LINE) continue;
  const turnMs = (processorNs() - beforeNs) / TURNS_A_LINE / 1e6;
  console.log(`up to turn ${turn}: ${turnMs.toFixed(2)} ms a turn, ${(databaseBytes() / 1e6).toFixed(1)} MB`);
  beforeNs = processorNs();
}
await world.close();
