// Agents store more than the disk has room for, beside an application whose conversations have only begun.
import assert from "node:assert/strict";
import crypto from "node:crypto";
import { smallDisk } from "../../faults/host.mjs";
import { metric } from "../support/admin.mjs";
import { send } from "../support/client.mjs";
import { headOf, openGateway } from "../support/gateway.mjs";
import { PATIENT, until } from "../support/harness.mjs";
import { needNamespaces } from "../support/privileges.mjs";
import { startProvider } from "../support/scripted_provider.mjs";

const DISK_MIB = 640,
  QUOTA_BYTES = (DISK_MIB << 20) / 2,
  AGENTS = 20,
  APPLICATION = AGENTS;
const times = (count, make) => Array.from({ length: count }, make);
const secretOf = (number) => `secret-of-the-key-number-${number}`;
const respond = (world, number, bytes, more) =>
  send(world, "POST", "/v1/responses", {
    key: secretOf(number),
    body: JSON.stringify({ model: "m", input: crypto.randomBytes(bytes / 2).toString("hex"), ...more }),
    headers: { "content-type": "application/json" },
  });

async function open(build) {
  await needNamespaces();
  const disk = await smallDisk(DISK_MIB),
    provider = await startProvider(() => void provider.calls.pop(), { raw: true });
  const configure = (world) => {
    world.closers.push(provider);
    return `${headOf({ port: world.port, data: `${disk.path}/data` })}shards: 1
routing: { ${PATIENT} }
http: { overload_delay_ms: 600000 }
providers: [{ name: p, kind: openai_compatible, base_url: "${provider.url}/v1", credentials: [{ api_key: made-up }] }]
models: [{ id: m, provider: p, price: { input: 1, output: 1 } }]
keys: ${JSON.stringify(times(AGENTS + 1, (_, i) => ({ name: `key-${i}`, secret: secretOf(i) })))}`;
  };
  return openGateway(build, configure, { after: disk.close });
}

const tests = {
  async "the conversations all continue, and the content leaves the disk to receipts"(world) {
    const ids = [];
    for (let i = 0; i < 100; i++) ids.push((await respond(world, APPLICATION, 50_000)).json.id);
    for (let i = 0; i < 200; i++) assert.equal((await respond(world, i % AGENTS, 500_000)).status, 200);
    assert.ok((await metric(world, "tollgate_sealed_bytes")) <= QUOTA_BYTES / 8);
    const next = await Promise.all(ids.map((id) => respond(world, APPLICATION, 10, { previous_response_id: id })));
    assert.equal(next.filter(({ status }) => status === 200).length, ids.length);
    await until(() => world.said().includes("stored content is deleted before it expires"), "the log warns");
  },

  async "a flood of more than the disk holds is served, and each response says whether it was stored"(world) {
    const sent = [];
    await Promise.all(
      times(AGENTS, async (_, agent) => {
        for (let i = 0; i < 70; i++) {
          const { status, headers, json } = await respond(world, agent, 500_000, { store: true });
          assert.deepEqual([status, json.store], [200, !headers["x-gateway-stored"]]);
          sent.push(json.store);
        }
      }),
    );
    console.log(`# ${sent.filter(Boolean).length} of ${sent.length} were stored`);
  },

  async "the 404 names the quota and its size"(world) {
    const { error } = await respond(world, APPLICATION, 10, { previous_response_id: "resp_1" });
    assert.match(error.message, new RegExp(`'retention.kept_bytes' \\(${QUOTA_BYTES}\\)`));
  },
};

export const suites = [{ name: "a tight disk", open, tests }];
