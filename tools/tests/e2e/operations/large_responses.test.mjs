// A large response that only passes is held about once, however it arrives.
import assert from "node:assert/strict";
import { createCipheriv } from "node:crypto";
import { gzipSync } from "node:zlib";
import { basicsOf, openGateway, yamlOf } from "../support/gateway.mjs";
import { MIB, ask, peakBytes, secretOf, skipIfSanitized } from "../support/memory_world.mjs";
import { startProvider } from "../support/scripted_provider.mjs";

const PICTURE_BYTES = 18 * MIB,
  COPIES_MAX = 1.5;

// Like a real picture, these bytes do not compress.
const zeros = Buffer.alloc(16),
  picture = createCipheriv("aes-128-ctr", zeros, zeros).update(Buffer.alloc(PICTURE_BYTES)).toString("base64");
const answerOf = (b64_json) => Buffer.from(JSON.stringify({ created: 1, data: [{ b64_json }] }));

async function open(build) {
  skipIfSanitized({ build });
  return openGateway(build, async (world) => {
    world.closers.push((world.provider = await startProvider()));
    return yamlOf({
      ...basicsOf(world),
      shards: 1,
      http: { overload_delay_ms: 600_000 },
      providers: [{ name: "p", kind: "openai_compatible", base_url: `${world.provider.url}/v1` }],
      models: [{ id: "painter", provider: "p", price: { input: 1, output: 1 } }],
      keys: [{ name: "t0", secret: secretOf("t0") }],
    });
  });
}

async function expectPicture(world, b64_json, { isChunked, pack }) {
  const body = pack?.(answerOf(b64_json)) ?? answerOf(b64_json);
  world.provider.script = (_, response) =>
    response
      .writeHead(200, {
        "content-type": "application/json",
        ...(pack && { "content-encoding": "gzip" }),
        ...(!isChunked && { "content-length": body.length }),
      })
      .end(body);
  const { status, json } = await ask(world, "/v1/images/generations", { model: "painter", prompt: "Draw." });
  assert.equal(status, 200);
  assert.ok(json.data[0].b64_json === b64_json, "the picture is unchanged");
}

const heldOnce = (arrival) => async (world) => {
  await world.restart();
  await expectPicture(world, "AAAA", arrival);
  const before = peakBytes(world);
  await expectPicture(world, picture, arrival);
  const copies = (peakBytes(world) - before) / picture.length;
  assert.ok(copies <= COPIES_MAX, `${copies.toFixed(2)} copies`);
};

const pack = (bytes) => gzipSync(bytes, { level: 1 });
const inTwoMembers = (bytes) => Buffer.concat([bytes.subarray(0, 5 * MIB), bytes.subarray(5 * MIB)].map(pack));

const tests = {
  "with its length": heldOnce({}),
  "in chunks": heldOnce({ isChunked: true }),
  compressed: heldOnce({ pack }),
  "compressed in two members, and in chunks": heldOnce({ isChunked: true, pack: inTwoMembers }),
};

export const suites = [{ name: "a picture of 24 MiB needs at most 1.5 times its size", open, tests }];
